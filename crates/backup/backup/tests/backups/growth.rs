//! Backups and restore points of a cluster that grows from two partitions to four.

use std::sync::Arc;

use bytes::Bytes;
use skep_backup::history::*;
use skep_backup::journal::*;
use skep_backup::*;
use skep_blob::BlobRef;
use skep_protocol::{CutId, GROWTH_KEY, Growth, LogEntry, Position, WriteOp};

use crate::journal::{CLUSTER, Log, at, back_up, store};
use crate::support;

/// The last cut with two partitions.
const BEFORE: i64 = 12_000;
/// The index after the batch of partition 1 that follows that cut, and raises the count.
const GROWN: u64 = 4;

/// Logs with a batch and a cut each second. Partition 3 runs before it is counted, and partition 4
/// has its first batch after the first cut that counts it.
fn logs() -> Vec<Log> {
    let begins = [10_000, 10_000, 11_000, 14_000];
    let log = |(id, begin): (u32, i64)| {
        let mut log = Log::new(id);
        log.lead(begin - 1);
        (begin..=16_000)
            .step_by(1_000)
            .for_each(|time| log.record(time));
        log
    };
    let mut logs = Vec::from_iter((1..).zip(begins).map(log));
    let entry = &mut logs[0].entries[GROWN as usize - 1];
    let LogEntry::Batch(mut batch) = LogEntry::decode(entry).unwrap() else {
        unreachable!("only the first entry is an epoch");
    };
    let growth = Growth {
        partition_count: 4,
        previous_count: 2,
    };
    let write = WriteOp::Put(growth.to_value());
    batch.writes.push((Bytes::from_static(&GROWTH_KEY), write));
    *entry = LogEntry::Batch(batch).encode();
    logs
}

async fn begin(store: &BlobRef, timeline: Timeline) {
    let owner = StoreOwner {
        cluster: "test".to_owned(),
        key: timeline.log.clone(),
        place: String::new(),
        revision: None,
    };
    let recorded = Recorded::read(&**store, 0, &RetryPolicy::never())
        .await
        .unwrap();
    let retry = RetryPolicy::never();
    let begun = recorded.begin(&**store, timeline, owner, &retry).await;
    begun.unwrap();
}

/// A backup after the first second, and the archives of the first `archived` partitions.
async fn cluster(archived: usize) -> (BlobRef, Vec<Log>) {
    let (store, logs) = (store().1, logs());
    begin(&store, Timeline::new(Cause::Start, CLUSTER, 0)).await;
    back_up(&store, 7, CLUSTER, [&logs[0], &logs[1]], [1, 1]).await;
    let ranges = [(0, GROWN), (GROWN, logs[0].next())];
    logs[0].store(&store, CLUSTER, &ranges).await;
    for log in &logs[1..archived] {
        log.store(&store, CLUSTER, &[(0, log.next())]).await;
    }
    (store, logs)
}

async fn planner(store: &BlobRef, partition_count: u32) -> Planner<'_> {
    let search = Search {
        partition_count,
        ..Search::any(100_000, RetryPolicy::never())
    };
    Planner::open(&**store, search).await.unwrap()
}

async fn find(store: &BlobRef, wanted: Wanted) -> Moment {
    let mut planner = planner(store, 4).await;
    planner.plan(wanted.into()).await.unwrap().moment
}

/// The number of batches of each partition between the base and the cut.
async fn batches(store: &BlobRef, moment: &Moment) -> Vec<u64> {
    let mut all = Vec::new();
    for manifest in moment.manifests() {
        let (partition, mut skip) = (manifest.identity.partition, |_| Ok(()));
        let read = read_journal(store, moment, partition, &RetryPolicy::never(), &mut skip).await;
        all.push(read.unwrap().batches);
    }
    all
}

#[tokio::test]
async fn every_cut_has_the_partitions_that_the_first_counts() {
    let (store, _) = cluster(4).await;
    for (time, expected) in [
        (11_000, &[0, 0][..]),
        (12_999, &[1, 1]),
        (13_000, &[2, 2, 2, 0]),
        (16_000, &[5, 5, 5, 2]),
    ] {
        let moment = find(&store, at(time)).await;
        assert_eq!((moment.time_ms, &moment.gap), (time / 1_000 * 1_000, &None));
        assert_eq!(batches(&store, &moment).await, expected, "{time}");
    }
    let mut small = planner(&store, 2).await;
    assert!(small.plan(at(12_000).into()).await.is_ok());
    let refused = small.plan(at(13_000).into()).await.unwrap_err();
    assert!(refused.to_string().contains("partitionsCount to 4"));
    let overview = small.overview(0).await.unwrap();
    let ranges = Vec::from_iter(overview.ranges.iter().map(|it| (it.from_ms, it.to_ms)));
    assert_eq!((ranges, overview.gaps.len()), (vec![(10_000, 16_000)], 0));
}

#[tokio::test]
async fn a_late_archive_ends_the_range_before_the_growth() {
    let (store, logs) = cluster(3).await;
    let moment = find(&store, Wanted::Newest).await;
    let found = (moment.cut, moment.partition_count(), moment.gap);
    assert_eq!(found, (Some(CutId(BEFORE)), 2, None));
    // Its second segment arrives before its first.
    logs[3].store(&store, CLUSTER, &[(2, 4)]).await;
    let moment = find(&store, Wanted::Newest).await;
    assert_eq!(moment.cut, Some(CutId(BEFORE)));
    assert_eq!(moment.gap.unwrap().partition, PartitionId(4));
    logs[3].store(&store, CLUSTER, &[(0, 2)]).await;
    assert_eq!(find(&store, Wanted::Newest).await.time_ms, 16_000);
}

#[tokio::test]
async fn a_standby_steps_across_a_growth_when_all_have_archived() {
    for stride in [Stride::Short, Stride::Normal, Stride::Whole] {
        let ((store, logs), recent) = (cluster(3).await, RecentSegments::default());
        let mut planner = planner(&store, 2).await;
        let early = planner.goal(None, 10_500).unwrap();
        let rebase = planner.rebase(&early, &recent).await.unwrap().unwrap();
        let mut cursor = rebase.cursor;
        let mut follow = async |planner: &Planner<'_>, time_ms| {
            let goal = planner.goal(None, time_ms).unwrap();
            while let Next::Step(step) = (planner.next((&cursor, &goal), stride, &recent))
                .await
                .unwrap()
            {
                cursor = step.to;
            }
            (cursor.cut, cursor.partition_count, cursor.clone())
        };
        let (cut, count, _) = follow(&planner, u64::MAX).await;
        assert_eq!((cut, count), (BEFORE, 2), "{stride:?}");
        logs[3].store(&store, CLUSTER, &[(0, 4)]).await;
        for (time_ms, expected) in [(12_999, (BEFORE, 2)), (13_500, (13_000, 4))] {
            let (cut, count, _) = follow(&planner, time_ms).await;
            assert_eq!((cut, count), expected, "{stride:?}");
        }
        let (.., followed) = follow(&planner, u64::MAX).await;
        let newest = planner.goal(None, u64::MAX).unwrap();
        let rebase = planner.rebase(&newest, &recent).await.unwrap().unwrap();
        assert_eq!((followed.cut, &followed), (16_000, &rebase.cursor));
    }
}

#[tokio::test]
async fn an_archive_that_never_begins_becomes_a_gap() {
    let ((store, mut logs), recent) = (cluster(3).await, RecentSegments::default());
    logs[0].record(90_000);
    let last = logs[0].next() - 1;
    logs[0].store(&store, CLUSTER, &[(last, last + 1)]).await;
    let gap = find(&store, Wanted::Newest).await.gap.unwrap();
    assert_eq!((gap.partition, gap.after_ms), (PartitionId(4), 12_000));
    let mut planner = planner(&store, 2).await;
    let goal = planner.goal(None, u64::MAX).unwrap();
    let rebase = planner.rebase(&goal, &recent).await.unwrap().unwrap();
    let next = planner.next((&rebase.cursor, &goal), Stride::Normal, &recent);
    assert!(matches!(next.await, Ok(Next::Gap(why)) if why.contains("3 to 4")));
}

/// Begins a cluster of four partitions at a cut, which has two more cuts.
async fn restore(store: &BlobRef, cut: i64, begins: [(u64, i64); 4]) {
    let origin = Origin {
        backup_id: BackupId::new(7),
        cut,
        from: Some(CLUSTER.to_owned()),
        partition_count: 4,
    };
    let timeline = Timeline {
        origin: Some(origin),
        ..Timeline::new(Cause::Restore, "c2", 20_000)
    };
    begin(store, timeline).await;
    for (id, begin) in (1..).zip(begins) {
        let mut log = Log::from(id, FIRST_OF_RESTORED.0, begin, cut);
        log.lead(20_000);
        log.record(21_000);
        log.record(22_000);
        log.store(store, "c2", &[(2, log.next())]).await;
    }
}

async fn shared_with_parent(store: &BlobRef, partition: u32) -> Option<Position> {
    let ancestry = Ancestry {
        store: Arc::clone(store),
        history: planner(store, 4).await.recorded().history.clone(),
        log: "c2".to_owned(),
        partition: PartitionId(partition),
    };
    ancestry.agreement(CLUSTER).await.unwrap()
}

#[tokio::test]
async fn a_timeline_from_after_a_growth_needs_no_new_backup() {
    let (store, _) = cluster(4).await;
    restore(&store, 15_000, [(1, 5), (1, 5), (1, 4), (1, 1)]).await;
    let moment = find(&store, Wanted::Newest).await;
    assert_eq!((moment.time_ms, &moment.gap), (22_000, &None));
    assert_eq!(batches(&store, &moment).await, [5, 5, 5, 2]);
    assert_eq!(shared_with_parent(&store, 3).await, Some(Position(4)));
}

#[tokio::test]
async fn an_undone_growth_leaves_no_records_to_its_successor() {
    let (store, _) = cluster(4).await;
    restore(&store, BEFORE, [(1, 2); 4]).await;
    assert_eq!(shared_with_parent(&store, 2).await, Some(Position(2)));
    assert_eq!(shared_with_parent(&store, 3).await, Some(Position(0)));
}

#[tokio::test]
async fn a_copy_has_the_archives_of_added_partitions() {
    let ((from, _), to) = (cluster(4).await, store().1);
    let options = CopyOptions {
        verify_within: None,
        parallelism: 2,
        holder: "copy".to_owned(),
        now_ms: 1_000,
        retry: RetryPolicy::never(),
    };
    let copied = copy_backup(&from, &to, BackupId::new(7), &support::Silent, &options);
    copied.await.unwrap();
    let moment = find(&to, Wanted::Newest).await;
    assert_eq!(batches(&to, &moment).await, [5, 5, 5, 2]);
}

/// Stores the part of a partition that knows of so many partitions.
async fn back_up_part(store: &BlobRef, backup: u64, partition: u32, partition_count: u32) {
    let content = support::content(support::pairs(1, 1));
    let mut request = support::request(backup, partition, &content);
    request.identity.partition_count = partition_count;
    request.identity.message_partitions = (partition_count > 2).then_some(2);
    support::back_up_one(store, &request).await.unwrap();
}

#[tokio::test]
async fn a_backup_has_the_partitions_that_the_first_counts() {
    use BackupState::{Completed, Incomplete};
    let store = store().1;
    // Partition 3 runs before backup 1, and is counted before backup 2, which only the first knows.
    for (backup, partition, count, expected) in [
        (1, 3, 3, Incomplete),
        (1, 1, 2, Incomplete),
        (1, 2, 2, Completed),
        (2, 2, 2, Incomplete),
        (2, 1, 4, Incomplete),
        (2, 4, 4, Incomplete),
        (2, 3, 3, Completed),
    ] {
        back_up_part(&store, backup, partition, count).await;
        let id = BackupId::new(backup);
        for present in [2, 4] {
            let status = read_status(&*store, id, present, 0, &RetryPolicy::never()).await;
            assert_eq!(status.unwrap().state, expected, "{backup} {partition}");
        }
        let cluster = complete_backup(&*store, id, &RetryPolicy::never())
            .await
            .unwrap();
        assert_eq!(cluster.is_some(), expected == Completed);
    }
    let listed = list_backups(&*store, 4, 0, &RetryPolicy::never())
        .await
        .unwrap();
    let listed = Vec::from_iter(listed.iter().map(|it| (it.state, it.details.len())));
    assert_eq!(listed, [(Completed, 2), (Completed, 4)]);
    assert_eq!(support::verify(&store, 1).await.unwrap().partitions, 2);
    assert_eq!(support::verify(&store, 2).await.unwrap().partitions, 4);
}
