//! A primary of two partitions, as its backup store shows it. Every batch begins with a cut.

use bytes::Bytes;
use skep_backup::history::{Cause, Origin, Recorded, Timeline};
use skep_backup::journal::{JournalName, LogHash, LogPlace, SegmentDraft, append};
use skep_backup::{BackupId, PartitionId, PartitionIdentity, RetryPolicy, StoreOwner};
use skep_blob::BlobRef;
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, CutId, Epoch, FEATURE_LEVEL_KEY, FeatureLevel, Index,
    LogEntry, Position, Sequence, WriteOp,
};

use crate::restore::tests::{BEGAN, Pairs, Random, TIMELINE, back_up_at, identity, writes};

/// The batch that raises the feature level to 3.
const BARRIER: u64 = 10;
/// The batch that ends with checkpoint 8. Backup 7 is from before the first one.
pub const CHECKPOINT: u64 = 20;
/// The batch that raises partition 2 to a level that no release knows.
pub const TOO_NEW: u64 = 35;

pub fn cut(batch: u64) -> i64 {
    BEGAN + batch as i64 * 1000
}

/// The restore point before a batch; 0 for the backup itself.
pub fn origin(backup: u64, batch: u64, partition_count: u32) -> Origin {
    Origin {
        backup_id: BackupId::new(backup),
        cut: if batch == 0 { 0 } else { cut(batch) },
        from: Some(TIMELINE.to_owned()),
        partition_count,
    }
}

pub fn promotion(origin: &Origin) -> Timeline {
    Timeline {
        number: 2,
        origin: Some(origin.clone()),
        incarnation: Some("ab".repeat(16)),
        ..Timeline::new(Cause::Promotion, "second", 0)
    }
}

/// Stores backup 7 and the archive. Returns the states at checkpoint 8.
pub async fn fill(store: &BlobRef) -> [Pairs; 2] {
    begin(store).await;
    [partition(store, 1).await, partition(store, 2).await]
}

/// Records the first timeline.
pub async fn begin(store: &BlobRef) {
    let (retry, now) = (RetryPolicy::never(), BEGAN as u64 - 1);
    let owner = StoreOwner {
        cluster: "test".to_owned(),
        key: TIMELINE.to_owned(),
        place: String::new(),
        revision: None,
    };
    let recorded = Recorded::read(&**store, now, &retry).await.unwrap();
    let first = Timeline::new(Cause::Start, TIMELINE, now);
    recorded
        .begin(&**store, first, owner, &retry)
        .await
        .unwrap();
}

pub async fn back_up_checkpoint(store: &BlobRef, states: [Pairs; 2]) {
    for (id, state) in (1..).zip(states) {
        let identity = PartitionIdentity {
            backup_id: BackupId::new(8),
            state_version: 3,
            ..identity(id)
        };
        back_up_at(store, identity, state, CHECKPOINT).await;
    }
}

async fn partition(store: &BlobRef, id: u32) -> Pairs {
    let (mut random, mut state) = (Random(id.into()), Pairs::new());
    writes(&mut random, &mut state, 0);
    let first = PartitionIdentity {
        state_version: 2,
        ..identity(id)
    };
    back_up_at(store, first, state.clone(), 0).await;
    let place = LogPlace {
        next: Index(101),
        epoch: Epoch(3),
        sequence: Sequence(5),
        position: Position(9),
        time: BEGAN,
        cut: CutId::NONE,
        hash: LogHash::NONE,
    };
    let journal = JournalName::first(TIMELINE, PartitionId(id));
    let (mut draft, mut frozen) = (SegmentDraft::after(PartitionId(id), place), Pairs::new());
    for number in 1..=40 {
        let mut writes = writes(&mut random, &mut state, cut(number));
        let level = |level| {
            (
                Bytes::from_static(&FEATURE_LEVEL_KEY),
                WriteOp::Put(FeatureLevel(level).encode()),
            )
        };
        let mut checkpoint = CheckpointId::NONE;
        match number {
            BARRIER => writes.insert(0, level(3)),
            TOO_NEW if id == 2 => writes.insert(0, level(999)),
            CHECKPOINT => (checkpoint, frozen) = (CheckpointId::new(8), state.clone()),
            _ => {}
        }
        let header = BatchHeader {
            epoch: Epoch(3),
            sequence: Sequence(5 + number),
            time: cut(number),
            first_position: Position(10),
            checkpoint,
        };
        let batch = Batch {
            header,
            records: Vec::new(),
            writes,
        };
        draft.add(&LogEntry::Batch(batch).encode()).unwrap();
        if number % 8 == 0 {
            let segment = draft.finish().unwrap();
            append(&**store, &journal, &segment, &RetryPolicy::never())
                .await
                .unwrap();
            draft = SegmentDraft::after(PartitionId(id), draft.end());
        }
    }
    frozen
}
