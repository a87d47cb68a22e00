//! The entries of the raft log: epochs and batches (docs/internals/formats/batch.md).
//!
//! **Invariants**: a batch is applied completely or not at all; its writes are in key order, one
//! per key; a checkpoint can only be its last record.

mod encoder;

use bytes::Bytes;

use crate::wire::{Reader, put_i64};
use crate::{
    BatchRecords, CUT_KEY, CheckpointId, Cut, DecodeError, Epoch, FeatureLevel, GROWTH_KEY, Growth,
    Position, Record, Sequence,
};

pub use encoder::BatchEncoder;

/// Format version of log entries.
const ENTRY_VERSION: u8 = 1;
const KIND_EPOCH: u8 = 1;
const KIND_BATCH: u8 = 2;
/// Codes of the writes.
const INSERT: u8 = 0;
const PUT: u8 = 1;
const DELETE: u8 = 2;
/// A put of [`crate::FEATURE_LEVEL_KEY`]. Releases without feature levels stop at this code.
const BARRIER: u8 = 3;
/// Largest decompressed body of a batch.
const BODY_BYTES_MAX: usize = 64 << 20;

/// An entry of a partition's Raft log.
#[derive(Debug, Clone, PartialEq)]
pub enum LogEntry {
    /// The start of a new leader's epoch.
    Epoch(EpochEntry),
    /// The records and state changes of evaluated commands.
    Batch(Batch),
}

/// A new leader's first entry. Applying it raises the partition's epoch by one; batches of earlier
/// epochs are fenced from then on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochEntry {
    /// Random number by which the leader recognizes its own entry.
    pub nonce: u64,
    /// The leader's clock, in epoch milliseconds.
    pub time: i64,
}

/// Identifies a batch and its place in the partition; the epoch fence uses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchHeader {
    /// Epoch of the leader that evaluated the batch.
    pub epoch: Epoch,
    /// Number of the batch within the epoch.
    pub sequence: Sequence,
    /// The leader's clock, in epoch milliseconds; never lower than in the previous batch, unless
    /// a test sets the clock.
    pub time: i64,
    /// Position of the first record.
    pub first_position: Position,
    /// The checkpoint that the last record creates, or [`CheckpointId::NONE`].
    pub checkpoint: CheckpointId,
}

impl BatchHeader {
    /// The epoch fence: whether this batch is applied when the last applied one has this epoch and
    /// sequence. Any other batch was evaluated on a different state, and every reader skips it.
    pub fn follows(&self, epoch: Epoch, sequence: Sequence) -> bool {
        self.epoch == epoch && self.sequence == sequence.next()
    }
}

/// One change of the state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WriteOp<V = Bytes> {
    /// Sets the value of a key that did not exist.
    Insert(V),
    /// Sets the value of a key.
    Put(V),
    /// Deletes a key.
    Delete,
}

/// Records and state writes that are applied together.
#[derive(Debug, Clone, PartialEq)]
pub struct Batch {
    /// Epoch, sequence and position.
    pub header: BatchHeader,
    /// The records, in order.
    pub records: Vec<Record>,
    /// The state changes, in key order, one per key.
    pub writes: Vec<(Bytes, WriteOp)>,
}

/// The effect of a batch on a replica.
#[derive(Debug)]
pub struct BatchChanges<K> {
    /// Number of its records.
    pub records: usize,
    /// The state changes, in key order, one per key.
    pub writes: Vec<(K, WriteOp)>,
}

impl LogEntry {
    /// Encodes the entry.
    pub fn encode(&self) -> Bytes {
        match self {
            LogEntry::Epoch(entry) => {
                let mut out = vec![ENTRY_VERSION, KIND_EPOCH];
                out.extend_from_slice(&entry.nonce.to_le_bytes());
                put_i64(&mut out, entry.time);
                out.into()
            }
            LogEntry::Batch(batch) => {
                let mut encoder = BatchEncoder::default();
                encoder.add(&batch.records);
                let writes = batch.writes.iter();
                encoder.finish(
                    &batch.header,
                    writes.map(|(key, op)| (&key[..], op.clone())),
                )
            }
        }
    }

    /// Decodes only the header of a batch; returns `None` for other entries.
    pub fn decode_header(bytes: &[u8]) -> Result<Option<BatchHeader>, DecodeError> {
        match bytes {
            [ENTRY_VERSION, KIND_BATCH, rest @ ..] => {
                BatchHeader::decode(&mut Reader::new(rest)).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// The records of a batch, for exporters; other entries have none.
    pub fn records(bytes: &[u8]) -> Result<BatchRecords, DecodeError> {
        let mut records = BatchRecords::default();
        records.load(bytes)?;
        Ok(records)
    }

    /// The cut right before a batch, if it has one; other entries have none.
    pub fn cut(bytes: &[u8]) -> Result<Option<Cut>, DecodeError> {
        LogEntry::written(bytes, &CUT_KEY, Cut::decode)
    }

    /// The rise of the partition count in a batch, if it has one; other entries have none.
    pub fn growth(bytes: &[u8]) -> Result<Option<Growth>, DecodeError> {
        LogEntry::written(bytes, &GROWTH_KEY, Growth::from_value)
    }

    /// The value that a batch writes below a key.
    fn written<T>(
        bytes: &[u8],
        wanted: &[u8],
        decode: fn(&[u8]) -> Result<T, DecodeError>,
    ) -> Result<Option<T>, DecodeError> {
        let mut records = LogEntry::records(bytes)?;
        let reader = &mut records.writes()?;
        while !reader.is_empty() {
            let code = reader.u8("write")?;
            let key = reader.bytes("write key")?;
            let value = match code {
                DELETE => None,
                _ => Some(reader.bytes("write value")?),
            };
            // Writes are in key order.
            if key >= wanted {
                let value = value.filter(|_| key == wanted);
                return value.map(decode).transpose();
            }
        }
        Ok(None)
    }

    /// The state changes of a batch, for those who need no records; other entries have none.
    pub fn writes(bytes: &[u8]) -> Result<Vec<(Bytes, WriteOp)>, DecodeError> {
        let mut records = LogEntry::records(bytes)?;
        decode_writes(&mut records.writes()?, Bytes::copy_from_slice)
    }

    /// What a replica needs to apply a batch, with keys made by `key`. No value of a record is
    /// decoded.
    pub fn changes<K>(
        bytes: &[u8],
        key: impl Fn(&[u8]) -> K,
    ) -> Result<BatchChanges<K>, DecodeError> {
        let mut records = LogEntry::records(bytes)?;
        Ok(BatchChanges {
            records: records.remaining(),
            writes: decode_writes(&mut records.writes()?, key)?,
        })
    }

    /// Decodes an entry.
    pub fn decode(bytes: &[u8]) -> Result<LogEntry, DecodeError> {
        let reader = &mut Reader::new(bytes);
        match reader.u8("log entry version")? {
            ENTRY_VERSION => {}
            code => {
                return Err(DecodeError::Unknown {
                    what: "log entry version",
                    code: u64::from(code),
                });
            }
        }
        match reader.u8("log entry kind")? {
            KIND_EPOCH => {
                let mut nonce = [0u8; 8];
                for byte in &mut nonce {
                    *byte = reader.u8("epoch nonce")?;
                }
                Ok(LogEntry::Epoch(EpochEntry {
                    nonce: u64::from_le_bytes(nonce),
                    time: reader.i64("epoch time")?,
                }))
            }
            KIND_BATCH => Ok(LogEntry::Batch(Batch::decode(reader)?)),
            code => Err(DecodeError::Unknown {
                what: "log entry kind",
                code: u64::from(code),
            }),
        }
    }
}

impl BatchHeader {
    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<BatchHeader, DecodeError> {
        Ok(BatchHeader {
            epoch: Epoch(reader.varint("batch epoch")?),
            sequence: Sequence(reader.varint("batch sequence")?),
            time: reader.i64("batch time")?,
            first_position: Position(reader.i64("batch position")?),
            checkpoint: CheckpointId::decode(reader)?,
        })
    }
}

impl Batch {
    fn decode(reader: &mut Reader<'_>) -> Result<Batch, DecodeError> {
        let header = BatchHeader::decode(reader)?;
        let body = decode_body(reader)?;
        let reader = &mut Reader::new(&body);
        let records = decode_records(reader)?;
        let writes = decode_writes(reader, Bytes::copy_from_slice)?;
        Ok(Batch {
            header,
            records,
            writes,
        })
    }
}

/// Decompresses the body of a batch into the start of `buffer`; other entries have none.
pub(crate) fn decompress_body<'a>(
    entry: &[u8],
    buffer: &'a mut Vec<u8>,
) -> Result<Option<&'a [u8]>, DecodeError> {
    let [ENTRY_VERSION, KIND_BATCH, rest @ ..] = entry else {
        return Ok(None);
    };
    let reader = &mut Reader::new(rest);
    BatchHeader::decode(reader)?;
    let length = body_length(reader)?;
    if buffer.len() < length {
        buffer.resize(length, 0);
    }
    let length = lz4_flex::block::decompress_into(reader.rest(), &mut buffer[..length])
        .map_err(|error| DecodeError::invalid("batch", error))?;
    Ok(Some(&buffer[..length]))
}

fn body_length(reader: &mut Reader<'_>) -> Result<usize, DecodeError> {
    let length = reader.varint("batch length")? as usize;
    if length > BODY_BYTES_MAX {
        return Err(DecodeError::invalid(
            "batch",
            format!("its body of {length} bytes exceeds {BODY_BYTES_MAX}"),
        ));
    }
    Ok(length)
}

/// Decompresses the body.
fn decode_body(reader: &mut Reader<'_>) -> Result<Vec<u8>, DecodeError> {
    let length = body_length(reader)?;
    lz4_flex::block::decompress(reader.rest(), length)
        .map_err(|error| DecodeError::invalid("batch", error))
}

/// Decodes the records, which come first in the body.
fn decode_records(reader: &mut Reader<'_>) -> Result<Vec<Record>, DecodeError> {
    let count = reader.varint("record count")?;
    let mut records = Vec::new();
    for _ in 0..count {
        records.push(Record::decode(reader)?);
    }
    Ok(records)
}

/// Decodes the writes, which end the body. Values are copied: a slice would keep the whole body in
/// memory for as long as its row is in the overlay.
fn decode_writes<K>(
    reader: &mut Reader<'_>,
    to_key: impl Fn(&[u8]) -> K,
) -> Result<Vec<(K, WriteOp)>, DecodeError> {
    let mut writes = Vec::new();
    while !reader.is_empty() {
        let (key, op) = decode_write(reader)?;
        writes.push((to_key(key), op));
    }
    Ok(writes)
}

fn decode_write<'a>(reader: &mut Reader<'a>) -> Result<(&'a [u8], WriteOp), DecodeError> {
    let code = reader.u8("write")?;
    let key = reader.bytes("write key")?;
    let op = match code {
        INSERT => WriteOp::Insert(Bytes::copy_from_slice(reader.bytes("write value")?)),
        PUT => WriteOp::Put(Bytes::copy_from_slice(reader.bytes("write value")?)),
        DELETE => WriteOp::Delete,
        BARRIER => match FeatureLevel::decode(reader.bytes("write value")?)? {
            level if level <= FeatureLevel::LATEST => WriteOp::Put(level.encode()),
            level => {
                return Err(DecodeError::Unknown {
                    what: "feature level",
                    code: u64::from(level.0),
                });
            }
        },
        code => {
            return Err(DecodeError::Unknown {
                what: "write",
                code: u64::from(code),
            });
        }
    };
    Ok((key, op))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::put_varint;
    use crate::{CheckpointIntent, Intent, Key, Need, OperationReference, RecordType, values};

    fn batch() -> Batch {
        Batch {
            header: BatchHeader {
                epoch: Epoch(3),
                sequence: Sequence(9),
                time: 1_700_000_000_000,
                first_position: Position(17),
                checkpoint: CheckpointId::new(5),
            },
            records: vec![Record {
                record_type: RecordType::Event,
                intent: Intent::Checkpoint(CheckpointIntent::Created),
                key: Key::NONE,
                source_position: Position(16),
                operation_reference: OperationReference(70),
                actor: None,
                tenant: crate::Tenant::default(),
                hierarchy: crate::Hierarchy::default(),
                rejection: None,
                value: values::Checkpoint {
                    checkpoint_id: 5,
                    checkpoint_position: 17,
                    failure_reason: String::new(),
                    generation: 0,
                    base: 0,
                }
                .into(),
            }],
            writes: vec![
                (
                    Bytes::from_static(b"a"),
                    WriteOp::Insert(Bytes::from_static(b"1")),
                ),
                (
                    Bytes::from_static(b"b"),
                    WriteOp::Put(Bytes::from_static(b"2")),
                ),
                (Bytes::from_static(b"c"), WriteOp::Delete),
            ],
        }
    }

    #[test]
    fn entries_come_back_as_they_were() {
        for entry in [
            LogEntry::Batch(batch()),
            LogEntry::Epoch(EpochEntry { nonce: 7, time: -3 }),
        ] {
            assert_eq!(LogEntry::decode(&entry.encode()).unwrap(), entry);
        }
    }

    #[test]
    fn entries_of_version_1_can_be_read() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../testdata/golden/batch-v1.bin"
        );
        let entry = LogEntry::Batch(batch());
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, entry.encode()).unwrap();
        }
        let bytes = std::fs::read(path).unwrap();
        assert_eq!(LogEntry::decode(&bytes).unwrap(), entry);
        let LogEntry::Batch(batch) = entry else {
            unreachable!()
        };
        assert_eq!(LogEntry::decode_header(&bytes).unwrap(), Some(batch.header));
        let mut records = LogEntry::records(&bytes).unwrap();
        for record in &batch.records {
            let read = records.next(|_, _| Need::All).unwrap();
            assert_eq!(read, Some((record.intent, Some(record))));
        }
        assert_eq!(records.next(|_, _| Need::All).unwrap(), None);
        assert_eq!(LogEntry::writes(&bytes).unwrap(), batch.writes);
        let changes = LogEntry::changes(&bytes, Bytes::copy_from_slice).unwrap();
        assert_eq!((changes.records, changes.writes), (1, batch.writes));
    }

    #[test]
    fn records_are_decoded_as_far_as_they_are_needed() {
        let mut batch = batch();
        let rejected = Record {
            record_type: RecordType::CommandRejection,
            rejection: Some(crate::Rejection::not_found("no")),
            ..batch.records[0].clone()
        };
        batch.records.push(rejected);
        batch.records.push(batch.records[0].clone());
        let expected = batch.records[0].clone();
        let bytes = LogEntry::Batch(batch).encode();
        let mut records = LogEntry::records(&bytes).unwrap();
        let (_, header) = records.next(|_, _| Need::Header).unwrap().unwrap();
        let header = header.unwrap();
        assert_eq!(header.source_position, expected.source_position);
        assert_eq!(header.value, values::Checkpoint::default().into());
        let skipped = records.next(|record_type, _| {
            assert_eq!(record_type, RecordType::CommandRejection);
            Need::Nothing
        });
        assert_eq!(skipped.unwrap(), Some((expected.intent, None)));
        let last = records.next(|_, _| Need::All).unwrap();
        assert_eq!(last, Some((expected.intent, Some(&expected))));
    }

    #[test]
    fn a_used_encoder_gives_the_bytes_of_plain_encoding() {
        let mut encoder = BatchEncoder::default();
        for count in [3, 0, 200, 6_000, 5, 30_000, 1] {
            let Batch {
                header, records, ..
            } = batch();
            let records = (0..count).map(|number| Record {
                key: Key(number),
                value: values::Checkpoint {
                    checkpoint_id: number / 3,
                    ..Default::default()
                }
                .into(),
                ..records[0].clone()
            });
            let records: Vec<Record> = records.collect();
            let mut body = Vec::new();
            put_varint(&mut body, count as u64);
            records.iter().for_each(|record| record.encode(&mut body));
            body.extend([PUT, 1, b'k', 1, b'v']);

            records.chunks(7).for_each(|some| encoder.add(some));
            let entry = encoder.finish(&header, [(&b"k"[..], WriteOp::Put(b"v"))]);
            assert!(
                entry.ends_with(&lz4_flex::block::compress(&body)),
                "{count}"
            );
            let writes = vec![("k".into(), WriteOp::Put("v".into()))];
            assert_eq!(
                LogEntry::decode(&entry),
                Ok(LogEntry::Batch(Batch {
                    header,
                    records,
                    writes
                }))
            );
        }
    }

    #[test]
    fn a_cut_entry_is_an_error_and_never_a_panic() {
        let bytes = LogEntry::Batch(batch()).encode();
        for end in 0..bytes.len() {
            assert!(LogEntry::decode(&bytes[..end]).is_err(), "cut at {end}");
        }
    }

    #[test]
    fn oversized_batch_length_is_refused_before_allocation() {
        let mut bytes = vec![ENTRY_VERSION, KIND_BATCH, 1, 1, 0, 0, 0];
        put_varint(&mut bytes, u64::MAX >> 1);
        assert!(LogEntry::decode(&bytes).is_err());
    }
}
