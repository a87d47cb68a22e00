//! Fingerprints, which tell each table file from any other: `docs/internals/formats/store.md`.
//!
//! The engine accepts any intact table file in the place of another: one of the same store, an
//! older one, or one of another partition. Its list has a checksum of each whole file, but checking
//! that takes reading everything. So each table has a *fingerprint*, a hash of the end of its file:
//! properties that contain the table's number and time of creation, and the table of contents. The
//! cost of verifying a store when it opens therefore depends only on the number of files.
//!
//! Fingerprints are written after the version to which they belong, and never synced: they save
//! time, but are not needed. A table without one (from an earlier release, or written right before
//! a crash) is read completely and compared with the checksum in the list: at once if there is
//! little to read, otherwise in the background ([`crate::check`]).

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use lsm_tree::AbstractTree;
use skep_state::StateError;
use xxhash_rust::xxh3::{Xxh3Default, xxh3_128};

use crate::archive::{self, Reader};
use crate::blocks;
use crate::directory::Layout;
use crate::error::{self, Unreadable};
use crate::manifest::TableEntry;

const MAGIC: &[u8; 8] = b"SKEPTAB\n";
const VERSION: u32 = 1;
const CHECKSUM_BYTES: usize = 16;
/// Maximum size of a file's end: the properties contain the first and the last key, and little
/// else.
const END_BYTES_MAX: u64 = 1 << 20;
/// How the table's number is stored in its properties: name and value, each after its length.
const NUMBER: &[u8] = b"\x08table_id\x08";

/// Fingerprints of a store's tables, by the table's number and the checksum of the whole file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Prints(BTreeMap<(u64, u128), u128>);

impl Prints {
    /// Reads the latest fingerprints, if their file is intact.
    pub(crate) fn read(layout: &Layout) -> Prints {
        let bytes = fs::read(layout.prints()).unwrap_or_default();
        Prints::decode(&bytes).unwrap_or_default()
    }

    fn decode(bytes: &[u8]) -> Option<Prints> {
        let (content, checksum) =
            bytes.split_at_checked(bytes.len().checked_sub(CHECKSUM_BYTES)?)?;
        if xxh3_128(content).to_le_bytes() != checksum {
            return None;
        }
        let mut reader = Reader(content.strip_prefix(MAGIC)?);
        if reader.u32()? != VERSION {
            return None;
        }
        let mut prints = BTreeMap::new();
        while !reader.0.is_empty() {
            prints.insert((reader.u64()?, reader.u128()?), reader.u128()?);
        }
        Some(Prints(prints))
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&VERSION.to_le_bytes());
        for ((id, checksum), print) in &self.0 {
            bytes.extend_from_slice(&id.to_le_bytes());
            bytes.extend_from_slice(&checksum.to_le_bytes());
            bytes.extend_from_slice(&print.to_le_bytes());
        }
        bytes.extend_from_slice(&xxh3_128(&bytes).to_le_bytes());
        bytes
    }

    fn write(&self, layout: &Layout) -> std::io::Result<()> {
        let path = layout.prints();
        let temporary = path.with_extension("new");
        fs::write(&temporary, self.encode())?;
        fs::rename(&temporary, &path)
    }

    /// Verifies the end of every table file. Returns the tables without a fingerprint.
    pub(crate) fn check(
        &self,
        layout: &Layout,
        tables: &[TableEntry],
    ) -> Result<Vec<TableEntry>, StateError> {
        let mut unknown = Vec::new();
        for table in tables {
            let path = layout.table(table.id);
            let (number, print) = look(layout, table.id).map_err(|error| error.of(&path))?;
            let known = self.0.get(&(table.id, table.checksum));
            match number {
                Some(number) if number == table.id => {}
                Some(number) => {
                    let reason =
                        format!("table {number} lies in its place; files were swapped or renamed");
                    return Err(not_it(&path, reason));
                }
                None => return Err(not_it(&path, "another file lies in its place".to_owned())),
            }
            match known {
                Some(known) if *known == print => {}
                Some(_) => {
                    let reason =
                        "another file lies in its place: an older one, or another partition's";
                    return Err(not_it(&path, reason.to_owned()));
                }
                None => unknown.push(*table),
            }
        }
        Ok(unknown)
    }

    /// Updates the fingerprints to the current tables, except for those still to be read.
    pub(crate) fn update(
        &mut self,
        layout: &Layout,
        tree: &lsm_tree::AnyTree,
        is_unread: impl Fn(u64) -> bool,
    ) {
        let mut now = BTreeMap::new();
        for table in tree.current_version().iter_tables() {
            let key = (table.id(), table.checksum().into_u128());
            let known = self.0.get(&key).copied();
            let print = known.or_else(|| match is_unread(key.0) {
                true => None,
                false => look(layout, key.0).ok().map(|(_, print)| print),
            });
            now.extend(print.map(|print| (key, print)));
        }
        if now != self.0 {
            self.0 = now;
            if let Err(error) = self.write(layout) {
                tracing::warn!(%error, store = %layout.root().display(), "the checksums of new files could not be saved; the next start reads these files completely");
            }
        }
    }
}

/// The error for a file that is damaged or is not the expected one.
fn not_it(path: &Path, reason: String) -> StateError {
    let damaged = File::open(path)
        .map_err(Unreadable::Io)
        .and_then(|file| blocks::find_damaged_block(&file));
    match damaged {
        Ok(Some(offset)) => error::corrupt_at(path, offset, "checksum does not match"),
        _ => error::corrupt(path, reason),
    }
}

/// Reads a table's number from its file, and computes its fingerprint.
fn look(layout: &Layout, id: u64) -> Result<(Option<u64>, u128), Unreadable> {
    let file = File::open(layout.table(id))?;
    let size = file.metadata()?.len();
    let sections = archive::sections(&file)?;
    let properties = sections.iter().find(|section| section.name == b"meta");
    let from = properties.map_or(size, |section| section.from);
    if size - from > END_BYTES_MAX || from == size {
        return Err(Unreadable::damaged(from, "the properties can't be read"));
    }
    let mut end = vec![0; (size - from) as usize];
    file.read_exact_at(&mut end, from)?;
    let mut hasher = Xxh3Default::new();
    hasher.update(&size.to_le_bytes());
    hasher.update(&end);
    // Search from the end, since the keys before it may contain any bytes.
    let at = end
        .windows(NUMBER.len())
        .rposition(|window| window == NUMBER);
    let number = at.and_then(|at| Reader(&end[at + NUMBER.len()..]).u64());
    Ok((number, hasher.digest128()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_is_still_written_and_read() {
        let mut bytes = b"SKEPTAB\n\x01\0\0\0".to_vec();
        bytes.extend_from_slice(&1_u64.to_le_bytes());
        for number in [2_u128, 3] {
            bytes.extend_from_slice(&number.to_le_bytes());
        }
        bytes.extend_from_slice(&xxh3_128(&bytes).to_le_bytes());
        let prints = Prints([((1, 2), 3)].into());
        assert_eq!(prints.encode(), bytes);
        assert_eq!(Prints::decode(&bytes), Some(prints));
    }

    #[test]
    fn prints_are_read_as_they_were_written_or_not_at_all() {
        let prints = Prints([((1, 2), 3), ((4, u128::MAX), 6)].into());
        let bytes = prints.encode();
        assert_eq!(Prints::decode(&bytes), Some(prints));
        for length in 0..bytes.len() {
            assert_eq!(Prints::decode(&bytes[..length]), None, "length {length}");
        }
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Prints::decode(&damaged), None, "bit {bit}");
        }
    }
}
