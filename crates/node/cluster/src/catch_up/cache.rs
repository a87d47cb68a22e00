//! Stores received chunks, so that an interrupted transfer can continue.
//!
//! The files are named by hash, and need not be durable: a chunk is verified whenever it is read, and
//! fetched again if it is damaged.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use skep_backup::{ChunkHash, chunk};
use skep_governor::write_in_pieces;

use crate::catch_up::replica::Chunks;

/// The stored chunks of one partition.
#[derive(Debug)]
pub struct ChunkCache(PathBuf);

impl ChunkCache {
    /// Opens or creates the directory.
    pub fn open(directory: &Path) -> io::Result<ChunkCache> {
        fs::create_dir_all(directory)?;
        Ok(ChunkCache(directory.to_owned()))
    }

    fn path(&self, hash: ChunkHash) -> PathBuf {
        self.0.join(hash.to_string())
    }
}

impl Chunks for ChunkCache {
    fn get(&self, hash: ChunkHash) -> Option<Bytes> {
        let path = self.path(hash);
        let stored = fs::read(&path).ok()?;
        match chunk::decompress(&stored, hash) {
            Ok(encoding) => Some(encoding),
            Err(_) => {
                // The chunk will be fetched and written again.
                let _ = fs::remove_file(&path);
                None
            }
        }
    }

    fn put(&self, hash: ChunkHash, stored: &[u8]) -> io::Result<()> {
        let written = File::create(self.path(hash)).and_then(|file| write_in_pieces(&file, stored));
        if written.is_err() {
            // The disk may be full.
            let _ = fs::remove_file(self.path(hash));
        }
        written
    }

    fn remove(&self) -> io::Result<()> {
        match fs::remove_dir_all(&self.0) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn a_chunk_is_found_again_unless_it_is_damaged() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("1.chunks");
        let cache = ChunkCache::open(&path).unwrap();
        let encoding = b"some content".repeat(10);
        let hash = ChunkHash::of(&encoding);
        let (stored, _) = chunk::compress(&encoding, 1).unwrap();
        assert_eq!(cache.get(hash), None);
        cache.put(hash, &stored).unwrap();
        let again = ChunkCache::open(&path).unwrap();
        assert_eq!(again.get(hash).unwrap(), encoding);
        again.put(hash, &stored[..stored.len() - 1]).unwrap();
        assert_eq!(cache.get(hash), None);
        assert_eq!(fs::read_dir(&path).unwrap().count(), 0);
        cache.remove().unwrap();
        cache.remove().unwrap();
        assert!(!path.exists());
    }
}
