//! A primary that grows from two partitions to four, followed and restored.

use bytes::Bytes;
use skep_backup::PartitionId;
use skep_backup::journal::{JournalName, LogPlace, SegmentDraft, append};
use skep_data_dir::read_layout;
use skep_engine::tables::growth::AWAITING_KEY;
use skep_protocol::{
    Batch, BatchHeader, CutId, Epoch, EpochEntry, FeatureLevel, GROWTH_KEY, Growth, Index,
    LogEntry, Sequence, WriteOp,
};

use super::*;
use crate::restore::tests::{BEGAN, Random, TIMELINE, back_up_at, identity, writes};

/// The batch of partition 1 that raises the count.
const GROWTH: u64 = 4;
/// The first batch of each partition. That of partition 4 follows the first cut that counts it.
const FIRST: [u64; 4] = [1, 1, 3, 7];
/// The batch in which the new partitions learn of the growth, and the one that ends their copy.
const ANNOUNCED: u64 = 8;
const COPIED: u64 = 10;
const LAST: u64 = 12;

fn bookkeeping_writes(id: u32, number: u64) -> Vec<(Bytes, WriteOp)> {
    let growth = Growth {
        partition_count: 4,
        previous_count: 2,
    };
    let awaiting = |op| (Bytes::from_static(&AWAITING_KEY), op);
    let level = WriteOp::Put(FeatureLevel(4).encode());
    match (id, number) {
        (1, GROWTH) | (2.., ANNOUNCED) => {
            let count = WriteOp::Put(growth.to_value());
            vec![(Bytes::from_static(&GROWTH_KEY), count)]
        }
        (3.., COPIED) => vec![awaiting(WriteOp::Delete)],
        (3.., _) if number == FIRST[id as usize - 1] => vec![
            (Bytes::from_static(&FEATURE_LEVEL_KEY), level),
            awaiting(WriteOp::Insert(Bytes::new())),
        ],
        _ => Vec::new(),
    }
}

/// Archives a partition. Returns its tables before each batch.
async fn archive(store: &BlobRef, id: u32) -> Vec<Pairs> {
    let (mut random, mut state) = (Random(id.into()), Pairs::new());
    let mut draft = SegmentDraft::after(PartitionId(id), LogPlace::EMPTY);
    if id <= 2 {
        writes(&mut random, &mut state, 0);
        back_up_at(store, identity(id), state.clone(), 0).await;
        let place = LogPlace {
            next: Index(101),
            epoch: Epoch(3),
            sequence: Sequence(5),
            position: Position(9),
            time: BEGAN,
            ..LogPlace::EMPTY
        };
        draft = SegmentDraft::after(PartitionId(id), place);
    } else {
        let (nonce, time) = (1, BEGAN);
        let epoch = LogEntry::Epoch(EpochEntry { nonce, time });
        draft.add(&epoch.encode()).unwrap();
    }
    let (first, journal) = (
        FIRST[id as usize - 1],
        JournalName::first(TIMELINE, PartitionId(id)),
    );
    let mut before = vec![state.clone(); first as usize];
    for number in first..=LAST {
        before.push(state.clone());
        let mut writes = writes(&mut random, &mut state, cut(number));
        writes.extend(bookkeeping_writes(id, number));
        writes.sort_by(|one, other| one.0.cmp(&other.0));
        let end = draft.end();
        let header = BatchHeader {
            epoch: end.epoch,
            sequence: Sequence(end.sequence.0 + 1),
            time: cut(number),
            first_position: end.position.next(),
            checkpoint: CheckpointId::NONE,
        };
        let records = Vec::new();
        let batch = LogEntry::Batch(Batch {
            header,
            records,
            writes,
        });
        draft.add(&batch.encode()).unwrap();
        if draft.is_full() || number % 3 == 0 {
            let (segment, retry) = (draft.finish().unwrap(), RetryPolicy::never());
            append(&**store, &journal, &segment, &retry).await.unwrap();
            draft = SegmentDraft::after(PartitionId(id), draft.end());
        }
    }
    before
}

async fn site() -> (Site, Vec<Vec<Pairs>>) {
    let site = Site::empty();
    archive::begin(&site.store).await;
    let mut states = Vec::new();
    for id in 1..=4 {
        states.push(archive(&site.store, id).await);
    }
    (site, states)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_has_the_partitions_of_its_point() {
    let (site, states) = site().await;
    for batch in [GROWTH + 1, ANNOUNCED + 1, LAST] {
        let config = site.config(&batch.to_string(), 4);
        let restored = site.restore(&config, &origin(7, batch, 4)).await.unwrap();
        assert_eq!(restored.added, 0);
        for ((id, mut found), expected) in (1..).zip(stored(&config)).zip(&states) {
            let is_awaiting = found.contains_key(&AWAITING_KEY[..]);
            assert_eq!(is_awaiting, id > 2 && batch <= COPIED, "{id} {batch}");
            found.retain(|key, _| matches!(key[..], [2..82, _]));
            assert_eq!(found, expected[batch as usize], "{id} {batch}");
        }
        let state = inspect_data_dir(&config.data.directory).unwrap();
        assert!(matches!(state, DataDirState::Restored(it) if it.message_partitions == Some(2)));
    }
    let (config, point) = (site.config("before", 4), origin(7, GROWTH, 4));
    assert_eq!(site.restore(&config, &point).await.unwrap().added, 2);
    let (config, point) = (site.config("small", 3), origin(7, GROWTH + 1, 3));
    let refused = site.restore(&config, &point).await.unwrap_err();
    assert!(refused.to_string().contains("partitionsCount to 4"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_growth_that_the_planner_misses_fails_the_restore() {
    let (site, _) = site().await;
    let listed = skep_blob::list_sorted(&*site.store, "journal", 100).await;
    for path in listed.unwrap().into_iter().map(|meta| meta.path) {
        if let Some(plain) = path.strip_suffix("-4.log") {
            let object = site.store.get(&path).await.unwrap();
            site.store
                .put(&format!("{plain}.log"), object)
                .await
                .unwrap();
            site.store.delete(&[path]).await.unwrap();
        }
    }
    let (config, point) = (site.config("restored", 2), origin(7, LAST, 2));
    let restored = site.restore(&config, &point).await.map(drop);
    let data = site.loaded(&site.config("standby", 2), 2).await;
    for failed in [restored, go(&data, &point).await.map(drop)] {
        assert!(failed.unwrap_err().to_string().contains("counts 4"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_grows_in_place_and_seals_like_a_restore() {
    let (site, _) = site().await;
    for (configured, loaded, batch) in [
        (2, 2, GROWTH + 1),
        (2, 2, LAST),
        (3, 2, LAST),
        (5, 2, ANNOUNCED + 1),
        (2, GROWTH + 1, LAST),
    ] {
        let name = format!("{configured}-{loaded}-{batch}");
        let data = site.loaded(&site.config(&name, configured), loaded).await;
        let (token, count) = (data.token(), configured.max(4));
        let point = origin(7, batch, count);
        assert!(go(&data, &point).await.unwrap());
        assert_eq!(data.partitions().len() as u32, count, "{name}");
        data.close();
        drop(data);
        // It starts with the old configuration, as after a crash before the layout was stored.
        let config = site.config(&name, configured);
        let stored = read_layout(&config.data.directory).unwrap();
        let data = site.open(&config);
        let layout = config.cluster.layout();
        assert_eq!(stored.as_ref(), (configured < 4).then_some(&*layout));
        assert!(stored.is_none_or(|it| it.routing.message_partitions == 2));
        assert_eq!(
            data.cursor().map(|at| CutId(at.cut)),
            Some(CutId(cut(batch)))
        );
        assert_eq!((data.token(), data.record.lock().generation), (token, 1));
        site.assert_seals_like_a_restore(data, &point).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_gets_the_partitions_of_its_promotion() {
    let (site, _) = site().await;
    let data = site.loaded(&site.config("data", 2), 2).await;
    let point = origin(7, 2, 4);
    assert!(data.seal(&promotion(&point), 0).await.is_err());
    assert_eq!((data.cursor(), data.partitions().len()), (None, 4));
    site.assert_seals_like_a_restore(data, &point).await;
}
