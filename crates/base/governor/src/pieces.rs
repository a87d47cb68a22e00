//! A paced reader and writer.

use std::fs::File;
use std::io::{self, Read, Write as _};

use crate::unsynced::Unsynced;
use crate::work::give_way;

/// So many bytes are copied in about a tenth of a millisecond.
pub const PIECE_BYTES: usize = 64 << 10;

/// Reads `length` bytes, or fewer if there are no more. Background work may pause in between.
pub fn read_in_pieces(mut reader: impl Read, length: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(length);
    while bytes.len() < length {
        give_way();
        let piece = PIECE_BYTES.min(length - bytes.len());
        if (&mut reader).take(piece as u64).read_to_end(&mut bytes)? < piece {
            break;
        }
    }
    Ok(bytes)
}

/// Writes to a file. Background work may pause in between, and syncs as [`Unsynced`] says.
pub fn write_in_pieces(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    let mut unsynced = Unsynced::default();
    for piece in bytes.chunks(PIECE_BYTES) {
        give_way();
        file.write_all(piece)?;
        if unsynced.add(piece.len()) {
            file.sync_data()?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reading_ends_at_the_length_or_with_the_bytes() {
        let all: Vec<u8> = (0..PIECE_BYTES * 2 + 7)
            .map(|at| (at % 251) as u8)
            .collect();
        for length in [0, 1, PIECE_BYTES, PIECE_BYTES + 1, all.len(), all.len() * 2] {
            let read = read_in_pieces(&all[..], length).expect("memory can be read");
            assert_eq!(read, all[..length.min(all.len())], "{length}");
        }
    }
}
