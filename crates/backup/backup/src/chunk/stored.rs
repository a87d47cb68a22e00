//! The stored form of a chunk: a header and the canonical encoding, compressed.
//!
//! Header (24 bytes, little-endian): magic `SKPS`, version u16, codec u8 (1 = zstd), zero u8, raw
//! length u32, payload length u32, CRC-32C of the payload u32, CRC-32C of the 20 bytes before u32.
//! The header contains everything that a manifest needs to know about an object that another node
//! has stored.

use std::io::{self, Write};

use bytes::Bytes;
use skep_governor::{PIECE_BYTES, give_way, is_governed, read_in_pieces};

use super::{ChunkError, ChunkHash};
use crate::limits::RAW_BYTES_MAX;

const MAGIC: [u8; 4] = *b"SKPS";
const VERSION: u16 = 1;
const CODEC_ZSTD: u8 = 1;

/// Length of the header, for ranged reads.
pub const STORED_HEADER_BYTES: usize = 24;

/// The header of a stored chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredHeader {
    /// Length of the canonical encoding.
    pub raw_bytes: u32,
    /// Length of the payload, which follows the header.
    pub payload_bytes: u32,
    /// CRC-32C of the payload.
    pub payload_checksum: u32,
}

impl StoredHeader {
    /// Length of the whole object.
    pub fn stored_bytes(&self) -> u64 {
        STORED_HEADER_BYTES as u64 + u64::from(self.payload_bytes)
    }

    /// Decodes the header at the beginning of `stored`.
    pub fn decode(stored: &[u8]) -> Result<Self, ChunkError> {
        let malformed = ChunkError::Malformed;
        let header = stored
            .first_chunk::<STORED_HEADER_BYTES>()
            .ok_or(malformed("shorter than its header"))?;
        if header[..4] != MAGIC {
            return Err(malformed("wrong magic"));
        }
        let number = |at: usize| {
            u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]])
        };
        let (expected, found) = (number(20), crc32c::crc32c(&header[..20]));
        if expected != found {
            return Err(ChunkError::Checksum { expected, found });
        }
        let version = u16::from_le_bytes([header[4], header[5]]);
        if version > VERSION {
            return Err(ChunkError::TooNew { found: version });
        }
        if header[6] != CODEC_ZSTD {
            return Err(malformed("unknown codec"));
        }
        if number(8) as usize > RAW_BYTES_MAX {
            return Err(malformed("longer than a chunk may be"));
        }
        Ok(Self {
            raw_bytes: number(8),
            payload_bytes: number(12),
            payload_checksum: number(16),
        })
    }

    fn encode(&self) -> [u8; STORED_HEADER_BYTES] {
        let mut header = [0; STORED_HEADER_BYTES];
        header[..4].copy_from_slice(&MAGIC);
        header[4..6].copy_from_slice(&VERSION.to_le_bytes());
        header[6] = CODEC_ZSTD;
        header[8..12].copy_from_slice(&self.raw_bytes.to_le_bytes());
        header[12..16].copy_from_slice(&self.payload_bytes.to_le_bytes());
        header[16..20].copy_from_slice(&self.payload_checksum.to_le_bytes());
        let checksum = crc32c::crc32c(&header[..20]);
        header[20..].copy_from_slice(&checksum.to_le_bytes());
        header
    }
}

/// Compresses a canonical encoding; returns the stored form and its header.
pub fn compress(encoding: &[u8], level: i32) -> Result<(Bytes, StoredHeader), ChunkError> {
    assert!(
        encoding.len() <= RAW_BYTES_MAX,
        "a chunk of {} bytes",
        encoding.len()
    );
    let bound = zstd::zstd_safe::compress_bound(encoding.len());
    let mut stored = Vec::with_capacity(STORED_HEADER_BYTES + bound);
    stored.resize(STORED_HEADER_BYTES, 0);
    let refused = |e: io::Error| ChunkError::Decompress(e.to_string());
    compress_to(&mut stored, encoding, level).map_err(refused)?;
    let payload = &stored[STORED_HEADER_BYTES..];
    let header = StoredHeader {
        raw_bytes: encoding.len() as u32,
        payload_bytes: payload.len() as u32,
        payload_checksum: crc32c::crc32c(payload),
    };
    stored[..STORED_HEADER_BYTES].copy_from_slice(&header.encode());
    // The compression bound is generous; uploads in flight should hold no more memory than they
    // send.
    stored.shrink_to_fit();
    Ok((stored.into(), header))
}

fn compress_to(out: &mut Vec<u8>, encoding: &[u8], level: i32) -> io::Result<()> {
    let mut compressor = zstd::stream::write::Encoder::new(out, level)?;
    compressor.set_pledged_src_size(Some(encoding.len() as u64))?;
    for piece in encoding.chunks(PIECE_BYTES) {
        give_way();
        compressor.write_all(piece)?;
    }
    compressor.finish().map(drop)
}

/// Checks and decompresses a stored object; returns the canonical encoding.
pub fn decompress(stored: &[u8], expected: ChunkHash) -> Result<Bytes, ChunkError> {
    let header = StoredHeader::decode(stored)?;
    let payload = &stored[STORED_HEADER_BYTES..];
    if payload.len() != header.payload_bytes as usize {
        return Err(ChunkError::Malformed("length differs from its header"));
    }
    let found = crc32c::crc32c(payload);
    if found != header.payload_checksum {
        return Err(ChunkError::Checksum {
            expected: header.payload_checksum,
            found,
        });
    }
    // The length also limits how much a forged payload can expand to.
    let raw = match is_governed() {
        true => decompress_in_pieces(payload, header.raw_bytes as usize),
        // No command can come, so it saves a copy.
        false => zstd::bulk::decompress(payload, header.raw_bytes as usize),
    };
    let raw = raw.map_err(|e| ChunkError::Decompress(e.to_string()))?;
    let found = ChunkHash::of(&raw);
    if found != expected {
        return Err(ChunkError::Hash { expected, found });
    }
    Ok(raw.into())
}

fn decompress_in_pieces(payload: &[u8], length: usize) -> io::Result<Vec<u8>> {
    read_in_pieces(zstd::stream::read::Decoder::with_buffer(payload)?, length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_flipped_bit_is_noticed() {
        let encoding = b"some content some content some content".repeat(20);
        let hash = ChunkHash::of(&encoding);
        let (stored, header) = compress(&encoding, 1).unwrap();
        assert_eq!(header.stored_bytes(), stored.len() as u64);
        assert_eq!(decompress(&stored, hash).unwrap(), encoding);
        for bit in 0..stored.len() * 8 {
            let mut damaged = stored.to_vec();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(decompress(&damaged, hash).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn packing_and_unpacking_can_pause_after_each_piece() {
        use skep_governor::testkit::places_to_pause;
        const PIECES: usize = 40;
        let mut encoding = vec![0; PIECES * PIECE_BYTES];
        blake3::Hasher::new().finalize_xof().fill(&mut encoding);
        let (stored, packing) = places_to_pause(|| compress(&encoding, 1).unwrap().0);
        let unpack = || decompress_in_pieces(&stored[STORED_HEADER_BYTES..], encoding.len());
        let (raw, unpacking) = places_to_pause(|| unpack().unwrap());
        assert_eq!(raw, encoding);
        assert_eq!([packing, unpacking], [PIECES; 2]);
    }

    #[test]
    fn another_chunk_under_the_name_is_noticed() {
        let (stored, _) = compress(b"one", 1).unwrap();
        let wanted = ChunkHash::of(b"two");
        assert!(matches!(
            decompress(&stored, wanted),
            Err(ChunkError::Hash { .. })
        ));
    }

    #[test]
    fn the_name_does_not_depend_on_the_compression() {
        let encoding = b"abc".repeat(1000);
        let (fast, _) = compress(&encoding, 1).unwrap();
        let (dense, _) = compress(&encoding, 19).unwrap();
        let hash = ChunkHash::of(&encoding);
        assert_eq!(decompress(&fast, hash), decompress(&dense, hash));
    }
}
