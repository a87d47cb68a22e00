//! Cuts: moments at which the logs of all partitions fit together, without a backup.
//!
//! A batch that begins with a cut has it among its writes, so that nothing else in the log changes.
//! The cut lies right before the batch (docs/internals/continuous.md).

use bytes::Bytes;
use prost::Message;

use crate::{CutId, DecodeError};

/// Where a partition's state has its latest cut: below the prefix of the checkpoints, which the
/// backups of every version leave out.
pub const CUT_KEY: [u8; 2] = [82, 1];

/// The cut right before a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cut {
    /// Its id, higher than those before it in the partition.
    pub id: CutId,
    /// Whether the batch takes in something from a partition that makes no cuts. The partition's
    /// later cuts then fit together with nothing until its next checkpoint.
    pub is_last: bool,
}

#[derive(Clone, PartialEq, Message)]
struct Stored {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(bool, tag = "2")]
    is_last: bool,
}

impl Cut {
    /// The value below [`CUT_KEY`].
    pub fn encode(self) -> Bytes {
        let stored = Stored {
            id: self.id.0,
            is_last: self.is_last,
        };
        stored.encode_to_vec().into()
    }

    /// Decodes the value below [`CUT_KEY`].
    pub fn decode(bytes: &[u8]) -> Result<Cut, DecodeError> {
        let stored = Stored::decode(bytes).map_err(|error| DecodeError::invalid("cut", error))?;
        if stored.id <= CutId::NONE.0 {
            return Err(DecodeError::invalid("cut", "its id is not positive"));
        }
        Ok(Cut {
            id: CutId(stored.id),
            is_last: stored.is_last,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Batch, BatchHeader, CheckpointId, EpochEntry, Key, LogEntry, MessageIntent,
        OperationReference, Position, Record, RecordType, Sequence, WriteOp, values,
    };

    const CUT: Cut = Cut {
        id: CutId(1_700_000_000_123),
        is_last: false,
    };

    /// A batch with a record, and with these writes.
    fn batch(writes: Vec<(Bytes, WriteOp)>) -> LogEntry {
        let record = Record {
            record_type: RecordType::Event,
            intent: MessageIntent::Published.into(),
            key: Key(7),
            source_position: Position(16),
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: crate::Tenant::default(),
            hierarchy: crate::Hierarchy::default(),
            rejection: None,
            value: values::Message::default().into(),
        };
        LogEntry::Batch(Batch {
            header: BatchHeader {
                epoch: crate::Epoch(3),
                sequence: Sequence(1),
                time: 1_700_000_000_000,
                first_position: Position(17),
                checkpoint: CheckpointId::NONE,
            },
            records: vec![record],
            writes,
        })
    }

    fn with_cut(cut: Cut) -> LogEntry {
        let set = |key: &[u8], value: Bytes| (Bytes::copy_from_slice(key), WriteOp::Put(value));
        let last = (Bytes::from_static(&[90]), WriteOp::Delete);
        batch(vec![
            set(&[10], Bytes::from_static(b"1")),
            set(&CUT_KEY, cut.encode()),
            last,
        ])
    }

    #[test]
    fn a_log_entry_tells_its_cut() {
        for cut in [
            CUT,
            Cut {
                is_last: true,
                ..CUT
            },
        ] {
            let entry = with_cut(cut).encode();
            assert_eq!(LogEntry::cut(&entry).unwrap(), Some(cut));
        }
        let around = [[82].as_slice(), &[82, 1, 0], &[82, 2]];
        let others = around.map(|key| (Bytes::copy_from_slice(key), WriteOp::Delete));
        assert_eq!(LogEntry::cut(&batch(others.into()).encode()).unwrap(), None);
        let epoch = LogEntry::Epoch(EpochEntry { nonce: 7, time: 1 });
        assert_eq!(LogEntry::cut(&epoch.encode()).unwrap(), None);
        assert_eq!(LogEntry::cut(&[]).unwrap(), None);
    }

    #[test]
    fn a_damaged_batch_or_cut_is_an_error_and_never_a_panic() {
        let entry = with_cut(CUT).encode();
        for end in 2..entry.len() {
            assert!(LogEntry::cut(&entry[..end]).is_err(), "cut at {end}");
        }
        let value = CUT.encode();
        for end in 0..value.len() {
            assert!(Cut::decode(&value[..end]).is_err(), "cut at {end}");
        }
        assert!(Cut::decode(&[8, 0]).is_err(), "no id");
    }

    #[test]
    fn cuts_of_version_1_can_be_read() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../testdata/golden/batch-v1-cut.bin"
        );
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, with_cut(CUT).encode()).unwrap();
        }
        let bytes = std::fs::read(path).unwrap();
        assert_eq!(LogEntry::decode(&bytes).unwrap(), with_cut(CUT));
        assert_eq!(LogEntry::cut(&bytes).unwrap(), Some(CUT));
    }
}
