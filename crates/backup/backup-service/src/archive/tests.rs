//! The lag, and where an archive resumes, for logs in memory.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use bytes::Bytes;
use skep_backup::RetryPolicy;
use skep_backup::journal::{CommittedLog, JournalWriter, LogHash, LogPlace};
use skep_blob::MemoryBlobStore;
use skep_protocol::{
    Batch, BatchHeader, CUT_KEY, CheckpointId, Cut, CutId, Epoch, Index, Key, LogEntry,
    MessageIntent, OperationReference, Position, Record, RecordType, Sequence, WriteOp, values,
};

use crate::archive::lag::{ArchivedCut, ESTIMATE_MS_MIN, Lag};

struct MemoryLog {
    first: u64,
    entries: Vec<Bytes>,
    end: LogPlace,
}

/// One batch a second for each letter: `w` is work, `c` a cut, `b` the checkpoint of a backup, and
/// `f` a fenced checkpoint. The first one has the time 1,000.
fn log(letters: &str) -> MemoryLog {
    let mut end = LogPlace {
        next: Index(letters.len() as u64),
        epoch: Epoch(2),
        sequence: Sequence(5),
        position: Position(0),
        time: 0,
        cut: CutId::NONE,
        hash: LogHash::NONE,
    };
    let record = Record {
        record_type: RecordType::Event,
        intent: MessageIntent::Published.into(),
        key: Key(7),
        source_position: Position::NONE,
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: skep_protocol::Tenant::default(),
        hierarchy: skep_protocol::Hierarchy::default(),
        rejection: None,
        value: values::Message::default().into(),
    };
    let mut entries = Vec::new();
    for letter in letters.chars() {
        end.time += 1_000;
        let header = BatchHeader {
            epoch: if letter == 'f' { Epoch(1) } else { end.epoch },
            sequence: end.sequence.next(),
            time: end.time,
            first_position: end.position.next(),
            checkpoint: match letter {
                'b' | 'f' => CheckpointId::new(1),
                _ => CheckpointId::NONE,
            },
        };
        let (id, is_last) = (CutId(end.time), false);
        let cut = WriteOp::Put(Cut { id, is_last }.encode());
        let (records, writes) = match letter {
            'c' => (Vec::new(), vec![(Bytes::from_static(&CUT_KEY), cut)]),
            _ => (vec![record.clone()], Vec::new()),
        };
        if letter != 'f' {
            end.sequence = header.sequence;
            end.position.0 += records.len() as i64;
        }
        entries.push(
            LogEntry::Batch(Batch {
                header,
                records,
                writes,
            })
            .encode(),
        );
    }
    MemoryLog {
        first: 0,
        entries,
        end,
    }
}

impl CommittedLog for MemoryLog {
    fn first(&self) -> std::io::Result<Index> {
        Ok(Index(self.first))
    }

    fn end(&self) -> Index {
        self.end.next
    }

    fn read(&self, from: Index, to: Index) -> std::io::Result<Vec<(Index, Bytes)>> {
        let entry = |index| (Index(index), self.entries[index as usize].clone());
        Ok((from.0.max(self.first)..to.0).take(2).map(entry).collect())
    }
}

const SECOND_ENTRY: ArchivedCut = ArchivedCut {
    id: CutId(2_000),
    index: Index(1),
};

#[test]
fn lag_is_the_age_of_the_first_work_after_the_archived_cut() {
    for (letters, partitions, first, expected) in [
        ("wc", 2, 0, 0),
        ("wccc", 1, 0, 0),
        ("wccc", 2, 0, 57_000),
        ("wcccwwc", 1, 0, 55_000),
        ("wcccwwc", 1, 6, 58_000),
    ] {
        let mut lag = Lag::new(partitions, false);
        lag.set_archived(Some(SECOND_ENTRY));
        let log = MemoryLog {
            first,
            ..log(letters)
        };
        assert_eq!(lag.measure(&log, 60_000), expected, "{letters}");
    }
}

#[test]
fn unknown_lag_is_never_zero() {
    let measure = |letters, now| Lag::new(1, false).measure(&log(letters), now);
    assert_eq!(measure("", 60_000), ESTIMATE_MS_MIN);
    assert_eq!(measure("cw", 60_000), 59_000);
    assert_eq!(measure("cw", 5), ESTIMATE_MS_MIN, "the clock went back");
}

#[test]
fn archived_cut_survives_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("1.archived");
    assert_eq!(ArchivedCut::load(&path).unwrap(), None);
    SECOND_ENTRY.save(&path).unwrap();
    assert_eq!(ArchivedCut::load(&path).unwrap(), Some(SECOND_ENTRY));
}

#[tokio::test]
async fn archive_resumes_after_the_first_usable_checkpoint() {
    let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
    for (letters, next, cut) in [
        ("wwcw", 4, None),
        ("wwbcwbcw", 3, Some(6)),
        ("wfcwbcw", 5, Some(5)),
        // The first backup was taken while the leader made no cuts.
        ("wbwwbcw", 5, Some(5)),
    ] {
        let (log, of) = (log(letters), ("t", skep_backup::PartitionId(1)));
        let found = JournalWriter::find(&store, of, None, &log, &retry);
        let (mut writer, _) = found.await.unwrap();
        assert!(writer.resume(&log, log.end).unwrap());
        assert_eq!(writer.next_index(), Index(next), "{letters}");
        let part = writer.next_part(&log, log.end(), 1 << 20).unwrap();
        assert_eq!(part.and_then(|part| part.cut_index), cut.map(Index));
    }
}
