//! Log entries whose batches are not compressed. The journal of backups compresses many of them
//! together, which takes a fraction of the bytes.
//!
//! **Invariant**: an entry that was unpacked and packed again decodes to the same as before; its
//! bytes may differ.

use bytes::Bytes;

use crate::wire::{Reader, put_varint};
use crate::{BatchHeader, DecodeError, LogEntry};

/// Version and kind of an entry.
const KIND_BYTES: usize = 2;
/// Largest body of a batch, as in `batch.rs`.
const BODY_BYTES_MAX: usize = 64 << 20;
/// A length of LZ4 from which more bytes of it follow.
const LZ4_LENGTH_MORE: usize = 15;

impl LogEntry {
    /// The batch with its body as it is; `None` if the entry is no batch. Its header can be read
    /// like that of any entry.
    pub fn unpack(entry: &[u8]) -> Result<Option<Vec<u8>>, DecodeError> {
        if LogEntry::decode_header(entry)?.is_none() {
            return Ok(None);
        }
        let (header, length, packed) = split(entry)?;
        let body = lz4_flex::block::decompress(packed, length)
            .map_err(|error| DecodeError::invalid("batch", error))?;
        let mut unpacked = Vec::with_capacity(header.len() + 5 + body.len());
        unpacked.extend_from_slice(header);
        put_varint(&mut unpacked, length as u64);
        unpacked.extend_from_slice(&body);
        Ok(Some(unpacked))
    }

    /// The entry of an unpacked batch. Its body is stored in the form of LZ4, but not compressed:
    /// whoever reads the journal decodes it at once.
    pub fn pack(unpacked: &[u8]) -> Result<Bytes, DecodeError> {
        let (header, length, body) = split(unpacked)?;
        check_whole(length, body)?;
        let mut entry = Vec::with_capacity(unpacked.len() + body.len() / 255 + 8);
        entry.extend_from_slice(header);
        put_varint(&mut entry, length as u64);
        entry.push((length.min(LZ4_LENGTH_MORE) as u8) << 4);
        if let Some(mut more) = length.checked_sub(LZ4_LENGTH_MORE) {
            while more >= 255 {
                entry.push(255);
                more -= 255;
            }
            entry.push(more as u8);
        }
        entry.extend_from_slice(body);
        Ok(entry.into())
    }

    /// Number of records in an unpacked batch.
    pub fn count_records(unpacked: &[u8]) -> Result<u64, DecodeError> {
        let (_, length, body) = split(unpacked)?;
        check_whole(length, body)?;
        Reader::new(body).varint("record count")
    }
}

fn check_whole(length: usize, body: &[u8]) -> Result<(), DecodeError> {
    match length == body.len() {
        true => Ok(()),
        false => Err(DecodeError::invalid("batch", "its length is wrong")),
    }
}

/// The header of a batch, the length of its body, and what follows.
fn split(batch: &[u8]) -> Result<(&[u8], usize, &[u8]), DecodeError> {
    let fields = batch.get(KIND_BYTES..);
    let reader = &mut Reader::new(fields.ok_or(DecodeError::Truncated { what: "batch" })?);
    BatchHeader::decode(reader)?;
    let header = &batch[..batch.len() - reader.rest().len()];
    let length = reader.varint("batch length")? as usize;
    if length > BODY_BYTES_MAX {
        let reason = format!("its body of {length} bytes exceeds {BODY_BYTES_MAX}");
        return Err(DecodeError::invalid("batch", reason));
    }
    Ok((header, length, reader.rest()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, BatchHeader, CheckpointId, Epoch, EpochEntry, Position, Sequence, WriteOp};

    fn batch(bytes: usize) -> LogEntry {
        let header = BatchHeader {
            epoch: Epoch(3),
            sequence: Sequence(900),
            time: 1_700_000_000_000,
            first_position: Position(17),
            checkpoint: CheckpointId { number: 7, base: 2 },
        };
        let value = (0..bytes).map(|n| (n / 3) as u8).collect::<Vec<_>>();
        let writes = vec![(Bytes::from_static(b"k"), WriteOp::Put(value.into()))];
        LogEntry::Batch(Batch {
            header,
            records: Vec::new(),
            writes,
        })
    }

    #[test]
    fn unpacked_batches_come_back_as_they_were() {
        for bytes in [0, 1, 8, 9, 10, 11, 12, 200, 262, 263, 264, 265, 266, 70_000] {
            let entry = batch(bytes);
            let encoded = entry.encode();
            let unpacked = LogEntry::unpack(&encoded).unwrap().unwrap();
            assert_eq!(LogEntry::count_records(&unpacked), Ok(0));
            let header = LogEntry::decode_header(&unpacked);
            assert_eq!(header, LogEntry::decode_header(&encoded));
            let packed = LogEntry::pack(&unpacked).unwrap();
            assert_eq!(LogEntry::decode(&packed).unwrap(), entry, "{bytes}");
        }
    }

    #[test]
    fn only_batches_are_unpacked() {
        let epoch = LogEntry::Epoch(EpochEntry { nonce: 1, time: 2 }).encode();
        assert_eq!(LogEntry::unpack(&epoch), Ok(None));
        assert!(LogEntry::pack(&batch(9).encode()).is_err(), "compressed");
    }
}
