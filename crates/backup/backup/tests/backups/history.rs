//! Timelines and the planner. The simulator tries random histories; these are the named cases.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use skep_admin::BranchMark;
use skep_backup::history::*;
use skep_backup::journal::*;
use skep_backup::*;
use skep_blob::BlobRef;
use skep_blob::testkit::{Op, RecordingBlobStore};
use skep_protocol::{CutId, Index};

use crate::journal::{
    CLUSTER, Log, at, back_up, back_up_pairs, cluster, origin, read, restored, store,
};
use crate::support::PURGED;

pub async fn begin(store: &BlobRef, timeline: Timeline) {
    let retry = RetryPolicy::never();
    let owner = StoreOwner {
        cluster: "orders".to_owned(),
        key: timeline.log.clone(),
        place: "here".to_owned(),
        revision: None,
    };
    let recorded = Recorded::read(&**store, 0, &retry).await.unwrap();
    recorded
        .begin(&**store, timeline, owner, &retry)
        .await
        .unwrap()
        .unwrap();
}

async fn planner(store: &BlobRef) -> Planner<'_> {
    Planner::open(&**store, Search::any(0, RetryPolicy::never()))
        .await
        .unwrap()
}

/// The timeline and time of a restore, or its exit code.
async fn point(store: &BlobRef, wanted: Wanted, timeline: Option<u32>) -> Result<(u32, u64), u8> {
    let plan = planner(store).await.plan(Target { wanted, timeline }).await;
    let plan = plan.map_err(|error| error.exit_code())?;
    read(store, &plan.moment).await.unwrap();
    Ok((plan.timeline, plan.moment.time_ms))
}

/// Work until 19 s with backup 7, then a restore to this cut, which works until 33 s and takes
/// backup 8.
async fn branched(store: &BlobRef, cut: i64, began_ms: u64) {
    begin(store, Timeline::new(Cause::Start, CLUSTER, 9_000)).await;
    let (first, second) = (cluster(20_000), restored(1, 0));
    back_up(store, 7, CLUSTER, first.each_ref(), [2, 2]).await;
    begin(store, origin("c2", began_ms, cut, CLUSTER)).await;
    back_up(store, 8, "c2", second.each_ref(), [4, 4]).await;
    for (first, second) in first.iter().zip(&second) {
        first.store(store, CLUSTER, &[(0, first.next())]).await;
        second.store(store, "c2", &[(2, second.next())]).await;
    }
}

/// What a rule that keeps only the last backup deletes, and what is protected from it.
async fn expiry(store: &BlobRef) -> [Vec<u64>; 2] {
    let rules = |all: &[&BackupStatus]| {
        all.iter()
            .rev()
            .skip(1)
            .rev()
            .map(|one| one.backup_id)
            .collect()
    };
    let expiry = planner(store).await.expiry(&rules).await.unwrap();
    [expiry.superfluous, expiry.foreign].map(|ids| ids.iter().map(|id| id.number).collect())
}

#[tokio::test]
async fn a_rollback_without_a_backup_does_not_stand_for_the_abandoned_work() {
    let (_, store) = store();
    branched(&store, 13_000, 29_000).await;
    let rollback = Some(skep_backup::history::Rollback {
        from: "c2".to_owned(),
        ends: [(1, 3), (2, 3)].into(),
        time_ms: 30_000,
        has_all_work: false,
    });
    begin(
        &store,
        Timeline {
            rollback,
            ..Timeline::new(Cause::TakeOver, "c3", 40_000)
        },
    )
    .await;
    assert_eq!(point(&store, Wanted::Newest, None).await, Err(17));
    assert_eq!(point(&store, at(41_000), None).await, Err(17));
    assert_eq!(
        point(&store, Wanted::Newest, Some(2)).await,
        Ok((2, 33_000))
    );
}

#[tokio::test]
async fn rejected_work_is_recognised_without_the_time_of_its_rollback() {
    for (time_ms, has_archive) in [(12_500, true), (0, true), (39_000, true), (39_000, false)] {
        let (_, store) = store();
        begin(&store, Timeline::new(Cause::Start, CLUSTER, 9_000)).await;
        let logs = cluster(20_000);
        back_up(&store, 7, CLUSTER, logs.each_ref(), [2, 2]).await;
        back_up(&store, 8, CLUSTER, logs.each_ref(), [14, 14]).await;
        for log in logs.iter().filter(|_| has_archive) {
            log.store(&store, CLUSTER, &[(0, 7), (7, log.next())]).await;
        }
        let rollback = Some(skep_backup::history::Rollback {
            from: CLUSTER.to_owned(),
            ends: [(1, 7), (2, 7)].into(),
            time_ms,
            has_all_work: false,
        });
        begin(
            &store,
            Timeline {
                rollback,
                ..Timeline::new(Cause::TakeOver, "c2", 40_000)
            },
        )
        .await;
        amend(&store, CLUSTER, |it| it.mark = Some(BranchMark::Rejected)).await;
        let rejected = at(if has_archive { 13_200 } else { 18_000 });
        assert!(point(&store, at(12_200), None).await.is_ok());
        assert_eq!(point(&store, rejected, None).await, Err(17), "{time_ms}");
        assert!(point(&store, rejected, Some(1)).await.is_ok());
    }
}

#[tokio::test]
async fn a_later_log_that_does_not_continue_the_base_is_a_gap() {
    let (_, store) = store();
    begin(&store, Timeline::new(Cause::Start, CLUSTER, 9_000)).await;
    let logs = cluster(20_000);
    back_up(&store, 7, CLUSTER, logs.each_ref(), [2, 2]).await;
    for log in &logs {
        log.store(&store, CLUSTER, &[(0, log.next())]).await;
    }
    let gap = async || {
        planner(&store)
            .await
            .coverage(CLUSTER)
            .await
            .unwrap()
            .unwrap()
            .gap
    };
    assert_eq!(gap().await, None);

    // The volumes were rolled back to before the backup.
    let later = JournalName::first(CLUSTER, PartitionId(1)).next();
    let segment = logs[0].segment(0, 2).1.unwrap().finish().unwrap();
    append(&*store, &later, &segment, &RetryPolicy::never())
        .await
        .unwrap();
    assert!(gap().await.unwrap().reason.contains("another log"));
}

#[tokio::test]
async fn the_recorded_order_decides_what_is_newest_whatever_the_clocks_say() {
    let (_, store) = store();
    branched(&store, 13_000, 29_000).await;
    begin(&store, Timeline::new(Cause::Undo, CLUSTER, 20_000)).await;
    assert_eq!(point(&store, Wanted::Newest, None).await, Ok((3, 19_000)));
    assert_eq!(
        planner(&store).await.latest_backup(),
        Some(BackupId::new(7))
    );
    let notes = planner(&store).await.newest().await.unwrap().notes;
    assert!(
        notes[0]
            .text
            .contains("--timeline=2 --to=1970-01-01T00:00:33Z"),
        "{notes:?}"
    );
    assert_eq!(
        point(&store, Wanted::Newest, Some(2)).await,
        Ok((2, 33_000))
    );
    assert_eq!(point(&store, at(12_000), Some(2)).await, Ok((1, 12_000)));
    assert_eq!(point(&store, Wanted::Newest, Some(9)).await, Err(10));

    begin(&store, Timeline::new(Cause::Undo, "c2", 40_000)).await;
    assert_eq!(point(&store, Wanted::Newest, None).await, Ok((4, 33_000)));
    assert_eq!(point(&store, at(12_000), None).await, Ok((1, 12_000)));
}

#[tokio::test]
async fn a_time_that_two_timelines_contain_is_ambiguous() {
    let (_, store) = store();
    branched(&store, 13_000, 15_000).await;
    assert_eq!(point(&store, at(17_000), None).await, Err(17));
    assert_eq!(point(&store, at(17_000), Some(1)).await, Ok((1, 17_000)));
    assert_eq!(point(&store, at(17_000), Some(2)).await, Ok((2, 13_000)));
}

#[tokio::test]
async fn work_that_a_wrong_clock_dated_too_late_is_not_passed_over() {
    // The store's clock may be wrong, too.
    for (ahead_ms, slow_ms) in [(0, 0), (0, 90_000), (600_000, 0), (600_000, 90_000)] {
        let (memory, store) = store();
        begin(&store, Timeline::new(Cause::Start, CLUSTER, 9_000)).await;
        let mut logs = cluster(12_000);
        back_up(&store, 7, CLUSTER, logs.each_ref(), [2, 2]).await;
        let (mut stored, mut store_ms) = (0, slow_ms);
        for (time, error) in [(100_000, 0), (130_000, ahead_ms), (160_000, ahead_ms)] {
            memory.advance(Duration::from_millis(time - store_ms));
            store_ms = time;
            for log in &mut logs {
                log.work((time + error) as i64, (time + error) as i64);
                log.store(&store, CLUSTER, &[(stored, log.next())]).await;
            }
            stored = logs[0].next();
        }
        let planned = planner(&store).await.plan(at(150_000).into()).await;
        match planned {
            Ok(plan) => assert_eq!((ahead_ms, plan.moment.time_ms), (0, 130_000)),
            Err(error) => {
                let text = error.to_string();
                assert!(text.contains("--to=1970-01-01T00:12:10Z"), "{text}");
                assert_eq!(point(&store, at(150_000), Some(1)).await, Ok((1, 100_000)));
            }
        }
    }
}

#[tokio::test]
async fn retention_keeps_the_last_backup_before_a_partition_went_back() {
    for (position, expected) in [(100, [vec![7], vec![]]), (5, [vec![], vec![7]])] {
        let (_, store) = store();
        begin(&store, Timeline::new(Cause::Start, CLUSTER, 9_000)).await;
        for (id, time, positions) in [(7, 10_000, [100, 100]), (8, 20_000, [200, position])] {
            let mut logs = [1, 2].map(|at| Log::from(at, 0, (1, positions[at as usize - 1]), 0));
            logs.iter_mut().for_each(|log| log.lead(time));
            back_up(&store, id, CLUSTER, logs.each_ref(), [0, 0]).await;
        }
        assert_eq!(expiry(&store).await, expected);
    }
}

const HOUR_MS: u64 = 3_600_000;

/// Hourly work with backups at 2, 20 and 60 h. The archive has a gap from 5 to 20 h, and the
/// cluster is purged at 10 h.
async fn purged() -> BlobRef {
    let (memory, store) = store();
    begin(&store, Timeline::new(Cause::Start, CLUSTER, 1)).await;
    let mut logs = [Log::new(1), Log::new(2)];
    logs.iter_mut().for_each(|log| log.lead(1));
    for hour in 1..=61 {
        memory.advance(Duration::from_millis(HOUR_MS));
        for log in &mut logs {
            let time = (hour * HOUR_MS) as i64;
            log.work(time, time);
            if !(6..20).contains(&hour) {
                log.store(&store, CLUSTER, &[(hour, hour + 1)]).await;
            }
        }
        if hour == 2 {
            back_up(&store, hour, CLUSTER, logs.each_ref(), [hour; 2]).await;
        } else if hour == 20 || hour == 60 {
            let pairs = [(PURGED.to_vec(), (10 * HOUR_MS).to_be_bytes().to_vec())];
            back_up_pairs(
                &store,
                hour,
                CLUSTER,
                logs.each_ref(),
                [hour; 2],
                pairs.into(),
            )
            .await;
        }
    }
    store
}

#[tokio::test]
async fn a_restore_names_the_other_side_of_a_purge() {
    let store = purged().await;
    let mut planner = planner(&store).await;
    for plan in [
        planner.newest().await,
        planner.plan_backup(BackupId::new(20)).await,
    ] {
        let notes = plan.unwrap().notes;
        let hint = "before the purge, use --timeline=1 --to=1970-01-01T05:00:00Z";
        assert!(notes[0].text.ends_with(hint), "{notes:?}");
    }
    for (hour, warns) in [(9, false), (11, true)] {
        let plan = planner.plan(at(hour * HOUR_MS).into()).await.unwrap();
        let notes = format!("{:?}", plan.notes);
        assert_eq!(plan.moment.time_ms, 5 * HOUR_MS);
        assert_eq!(notes.contains("purged data back"), warns, "{notes}");
        assert!(notes.contains("next restore point is backup 20"), "{notes}");
    }
}

#[tokio::test]
async fn retention_keeps_the_archive_up_to_a_purge() {
    let (store, now_ms) = (purged().await, 62 * HOUR_MS);
    assert_eq!(expiry(&store).await, [vec![20], vec![2]]);
    let trimmed = trim(&*store, now_ms, now_ms, &RetryPolicy::never()).await;
    assert!(trimmed.unwrap().segments > 2);
    assert_eq!(
        point(&store, at(9 * HOUR_MS), None).await,
        Ok((1, 5 * HOUR_MS))
    );
}

/// The rules for logs of release 6db3a4c5 rely on clocks.
#[tokio::test]
async fn a_timeline_of_a_lost_revision_is_not_taken_for_an_old_one() {
    let (_, store) = store();
    begin(&store, Timeline::new(Cause::Start, CLUSTER, 9_000)).await;
    let mut restored = origin("c2", 29_000, 13_000, CLUSTER);
    restored.members = vec!["c2".to_owned()];
    begin(&store, restored).await;
    let revision = ["history/0000000002.json".to_owned()];
    store.delete(&revision).await.unwrap();
    let planner = planner(&store).await;
    let inferred = planner.recorded().history.current().unwrap();
    assert_eq!((inferred.log.as_str(), inferred.legacy), ("c2", false));
}

#[tokio::test]
async fn retention_keeps_the_way_to_work_that_the_present_lacks() {
    for (cut, expected) in [(13_000, [vec![], vec![7]]), (19_000, [vec![7], vec![]])] {
        let (_, store) = store();
        branched(&store, cut, 29_000).await;
        assert_eq!(expiry(&store).await, expected);

        begin(&store, Timeline::new(Cause::EmptyStart, "c3", 40_000)).await;
        assert_eq!(point(&store, Wanted::Newest, None).await, Ok((2, 33_000)));
        back_up(&store, 9, "c3", cluster(12_000).each_ref(), [2, 2]).await;
        assert_eq!(point(&store, Wanted::Newest, None).await, Err(17));
        assert_eq!(expiry(&store).await, [vec![], vec![7, 8]]);
        let notes = planner(&store)
            .await
            .plan(at(50_000).into())
            .await
            .unwrap()
            .notes;
        assert!(
            notes[0].text.starts_with("Timeline 2 has other work"),
            "{notes:?}"
        );
    }
}

async fn amend(store: &BlobRef, log: &str, change: impl FnOnce(&mut Timeline)) {
    let retry = RetryPolicy::never();
    let mut recorded = Recorded::read(&**store, 0, &retry).await.unwrap();
    change(recorded.history.last_of_mut(log).unwrap());
    assert!(recorded.amend(&**store, &retry).await.unwrap());
}

#[tokio::test]
async fn a_restore_elsewhere_keeps_its_base_for_a_week_or_until_it_is_chosen() {
    let (_, store) = store();
    branched(&store, 19_000, 29_000).await;
    amend(&store, "c2", |it| it.place = Some("test".to_owned())).await;
    assert_eq!(expiry(&store).await, [vec![], vec![7]]);

    amend(&store, CLUSTER, |it| it.mark = Some(BranchMark::Rejected)).await;
    assert_eq!(expiry(&store).await, [vec![7], vec![]]);

    amend(&store, CLUSTER, |it| it.mark = None).await;
    let mut logs = [1, 2].map(|at| Log::from(at, 0, (1, 9_000), 0));
    logs.iter_mut()
        .for_each(|log| log.lead((8 * 24 * HOUR_MS).cast_signed()));
    back_up(&store, 9, "c2", logs.each_ref(), [0, 0]).await;
    assert_eq!(expiry(&store).await, [vec![7, 8], vec![]]);
}

/// Each hour has one entry and one segment. Backups are taken at 2 h, 6 h and so on.
#[tokio::test]
async fn the_state_at_each_move_stays_restorable_for_a_week() {
    let ((memory, store), retry) = (store(), RetryPolicy::never());
    begin(&store, Timeline::new(Cause::Start, CLUSTER, 1)).await;
    let mut logs = [Log::new(1), Log::new(2)];
    logs.iter_mut().for_each(|log| log.lead(1));
    for hour in 1..=18 {
        memory.advance(Duration::from_millis(HOUR_MS));
        let time_ms = hour * HOUR_MS;
        for log in &mut logs {
            log.work(time_ms.cast_signed(), time_ms.cast_signed());
            log.store(&store, CLUSTER, &[(hour, hour + 1)]).await;
        }
        if hour % 4 == 2 {
            back_up(&store, hour, CLUSTER, logs.each_ref(), [hour; 2]).await;
        } else if hour == 4 || hour == 12 {
            let mut moved = Timeline::new(Cause::TakeOver, CLUSTER, time_ms + 1);
            moved.resumed_ms = Some(time_ms);
            amend(&store, CLUSTER, |it| {
                it.place = Some(format!("until {hour}"))
            })
            .await;
            begin(&store, moved).await;
        }
    }
    assert_eq!(expiry(&store).await, [vec![6, 14], vec![2, 10]]);
    let trimmed = trim(&*store, 19 * HOUR_MS, 19 * HOUR_MS, &retry).await;
    assert!(trimmed.unwrap().segments > 2);
    for (timeline, hour) in [(1, 4), (2, 12)] {
        let end = point(&store, Wanted::Newest, Some(timeline)).await;
        assert_eq!(end, Ok((timeline, hour * HOUR_MS)));
    }

    logs.iter_mut()
        .for_each(|log| log.lead((8 * 24 * HOUR_MS).cast_signed()));
    back_up(&store, 19, CLUSTER, logs.each_ref(), [19; 2]).await;
    assert_eq!(expiry(&store).await, [vec![2, 6, 10, 14, 18], vec![]]);
}

#[tokio::test]
async fn a_fork_is_ambiguous_even_if_only_one_branch_is_restorable() {
    let (_, store) = store();
    branched(&store, 19_000, 29_000).await;
    begin(&store, Timeline::new(Cause::TakeOver, "c3", 40_000)).await;
    begin(&store, Timeline::new(Cause::TakeOver, "c2", 50_000)).await;
    assert_eq!(point(&store, Wanted::Newest, None).await, Ok((4, 33_000)));
    amend(&store, "c3", |it| it.mark = Some(BranchMark::Open)).await;
    assert_eq!(point(&store, Wanted::Newest, None).await, Err(17));
}

#[tokio::test]
async fn the_history_survives_damage_to_any_one_of_its_objects() {
    let (memory, store) = store();
    branched(&store, 13_000, 29_000).await;
    begin(&store, Timeline::new(Cause::Undo, CLUSTER, 40_000)).await;
    for path in memory.paths() {
        if ["history/", "timelines/", "owner"]
            .iter()
            .any(|name| path.starts_with(name))
        {
            let intact = store.get(&path).await.unwrap();
            store.put(&path, "rotten".into()).await.unwrap();
            assert_eq!(
                point(&store, Wanted::Newest, None).await,
                Ok((3, 19_000)),
                "{path}"
            );
            store.put(&path, intact).await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_branch_point_shows_that_an_archive_was_lost() {
    let (memory, store) = store();
    branched(&store, 13_000, 29_000).await;
    begin(&store, Timeline::new(Cause::Undo, CLUSTER, 40_000)).await;
    let mut lost = memory.paths();
    lost.retain(|path| path.starts_with("journal/c1/"));
    store.delete(&lost).await.unwrap();
    let gap = planner(&store)
        .await
        .newest()
        .await
        .unwrap()
        .moment
        .gap
        .unwrap();
    assert!(
        gap.reason.contains("once reached 1970-01-01T00:00:13Z"),
        "{gap}"
    );
}

/// The objects in `testdata/golden/history-v1` are never changed; a new version gets its own.
#[tokio::test]
async fn a_history_of_version_1_is_still_readable() {
    let golden = std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../../testdata/golden/history-v1");
    let ((_, written), (_, stored)) = (store(), store());
    let retry = RetryPolicy::never();
    branched(&written, 13_000, 29_000).await;
    publish_key_floor(&*written, 500, &retry).await.unwrap();
    for path in [
        "history/0000000002.json",
        "key-floors/00000000000000000500.json",
    ] {
        let file = golden.join(path);
        if std::env::var_os("UPDATE_GOLDEN").is_some() && !file.exists() {
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(&file, written.get(path).await.unwrap()).unwrap();
        }
        stored
            .put(path, std::fs::read(file).unwrap().into())
            .await
            .unwrap();
    }
    let mut expected = planner(&written).await.recorded().history.clone();
    for log in ["c1", "c2"] {
        assert!(expected.last_of_mut(log).unwrap().place.take().is_some());
    }
    assert_eq!(planner(&stored).await.recorded().history, expected);
    assert_eq!(highest_key_floor(&*stored, &retry).await.unwrap(), 500);
}

/// A store that also lists a segment for each of these entries of the first log, without content.
#[derive(Debug)]
struct Aged(BlobRef, std::ops::Range<u64>);

type Listing = futures::stream::BoxStream<'static, skep_blob::Result<skep_blob::BlobMeta>>;

#[async_trait]
impl skep_blob::BlobStore for Aged {
    fn list(&self, prefix: &str) -> Listing {
        self.list_after(prefix, &format!("{prefix}/-"))
    }

    fn list_after(&self, prefix: &str, after: &str) -> Listing {
        use futures::StreamExt as _;
        assert!(
            !["", "journal"].contains(&prefix),
            "the whole archive is listed"
        );
        let real = self.0.list_after(prefix, after);
        if !prefix.starts_with("journal/") || prefix.contains('.') {
            return real;
        }
        let first = after.rsplit('/').next().unwrap().parse().unwrap_or(0);
        let prefix = prefix.to_owned();
        let old = (self.1.start.max(first)..self.1.end).map(move |index| {
            let path = format!("{prefix}/{index:020}-{index:020}-0000000000001.log");
            Ok(skep_blob::BlobMeta {
                path,
                size: 1,
                modified: std::time::UNIX_EPOCH,
            })
        });
        futures::stream::iter(old).chain(real).boxed()
    }

    fn location(&self) -> String {
        self.0.location()
    }

    async fn get(&self, path: &str) -> skep_blob::Result<Bytes> {
        self.0.get(path).await
    }

    async fn get_range(&self, path: &str, range: std::ops::Range<u64>) -> skep_blob::Result<Bytes> {
        self.0.get_range(path, range).await
    }

    async fn head(&self, path: &str) -> skep_blob::Result<skep_blob::BlobMeta> {
        self.0.head(path).await
    }

    async fn get_versioned(&self, path: &str) -> skep_blob::Result<(Bytes, skep_blob::Version)> {
        self.0.get_versioned(path).await
    }

    async fn put(&self, path: &str, _: Bytes) -> skep_blob::Result<()> {
        panic!("a reader writes {path}")
    }

    async fn put_if_absent(
        &self,
        path: &str,
        _: Bytes,
    ) -> skep_blob::Result<skep_blob::PutOutcome> {
        panic!("a reader writes {path}")
    }

    async fn put_if_match(
        &self,
        path: &str,
        _: Bytes,
        _: &skep_blob::Version,
    ) -> skep_blob::Result<()> {
        panic!("a reader writes {path}")
    }

    async fn delete(&self, paths: &[String]) -> skep_blob::Result<()> {
        panic!("a reader deletes {paths:?}")
    }
}

#[tokio::test]
async fn requests_do_not_grow_with_the_age_of_the_archive() {
    const SEGMENTS_A_DAY: u64 = 17_280;
    let mut counts = Vec::new();
    for days in [1, 365, 3_650] {
        let ((_, store), first) = (store(), days * SEGMENTS_A_DAY);
        begin(&store, Timeline::new(Cause::Start, CLUSTER, 1)).await;
        let mut logs = [1, 2].map(|partition| Log::from(partition, first, (1, 0), 0));
        for log in &mut logs {
            log.lead(9_000);
            (10..20).for_each(|second| log.work(second * 1_000, second * 1_000));
            log.store(
                &store,
                CLUSTER,
                &[(first, first + 5), (first + 5, log.next())],
            )
            .await;
        }
        back_up(&store, 7, CLUSTER, logs.each_ref(), [first + 2; 2]).await;
        let counted = RecordingBlobStore::new(Arc::new(Aged(store, 0..first)));
        let store: BlobRef = Arc::new(counted.clone());

        let (journal, retry) = (
            JournalName::first(CLUSTER, PartitionId(1)),
            RetryPolicy::never(),
        );
        let end = find_end(&*store, &journal, Index(logs[0].next()), &retry).await;
        assert_eq!(end.unwrap().unwrap().place().cut, CutId(19_000));
        let restart = counted.take_calls().len();
        let coverage = planner(&store).await.coverage(CLUSTER).await.unwrap();
        assert_eq!(coverage.unwrap().reached, [logs[0].next(); 2]);
        let status = counted.take_calls().len();
        assert_eq!(point(&store, Wanted::Newest, None).await, Ok((1, 19_000)));
        counts.push([restart, status, counted.take_calls().len()]);

        // After a long outage, or for another log, the end is far from the expected place.
        for near in [0, 1 << 40] {
            let end = find_end(&*store, &journal, Index(near), &retry).await;
            assert_eq!(end.unwrap().unwrap().place().cut, CutId(19_000));
            let pages = counted
                .take_calls()
                .iter()
                .filter(|call| call.op == Op::List)
                .count();
            assert!(pages < 100, "{pages} pages from {near}");
        }
    }
    println!(
        "requests for the end of the archive, a status, and a restore's plan and log: {counts:?}"
    );
    assert_eq!(counts, [counts[0]; 3]);
}

#[tokio::test]
async fn retention_after_a_restore_is_not_shown_as_a_gap() {
    let (memory, store) = store();
    branched(&store, 13_000, 29_000).await;
    let mut trimmed = memory.paths();
    trimmed.retain(|path| path.starts_with("journal/c2/"));
    store.delete(&trimmed).await.unwrap();
    for log in restored(1, 0) {
        log.store(&store, "c2", &[(4, log.next())]).await;
    }
    let overview = planner(&store).await.overview(0).await.unwrap();
    assert_eq!(overview.gaps, []);
    let last = overview.ranges.last().unwrap();
    assert_eq!(
        (last.timeline, last.from_ms, last.to_ms),
        (2, 32_000, 33_000)
    );

    // Without a backup of its own, the timeline needs what is missing.
    let mut backup = memory.paths();
    backup.retain(|path| path.starts_with(&format!("backups/{:020}", 8)));
    store.delete(&backup).await.unwrap();
    let overview = planner(&store).await.overview(0).await.unwrap();
    assert_eq!(overview.gaps.len(), 1);
}
