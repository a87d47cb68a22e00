//! What happens to stored journals: they are trimmed, read back, mended and copied.

use std::time::Duration;

use skep_backup::history::legacy::record_origin;
use skep_backup::history::*;
use skep_backup::journal::*;
use skep_backup::*;
use skep_blob::{BlobRef, MemoryBlobStore};
use skep_protocol::{CutId, Index};

use crate::journal::{CLUSTER, Log, back_up, cluster, find, made, origin, read, restored, store};
use crate::support;

#[tokio::test]
async fn trimming_keeps_what_moments_of_kept_backups_need() {
    let (memory, store) = store();
    let retry = RetryPolicy::never();
    let hour = Duration::from_secs(3600);
    let hour_ms = 3_600_000;
    // The times of the store and of the cluster agree: something happens every hour.
    let mut logs = [Log::new(1), Log::new(2)];
    logs.iter_mut().for_each(|log| log.lead(1));
    for hours in 1..=72 {
        memory.advance(hour);
        for log in &mut logs {
            log.work(hours * hour_ms, hours * hour_ms);
            let next = log.next();
            log.store(&store, CLUSTER, &[(next - 1, next)]).await;
        }
        if hours == 2 || hours == 40 {
            let [one, two] = &logs;
            let at = hours as u64;
            back_up(&store, at, CLUSTER, [one, two], [at, at]).await;
        }
    }
    let now = 73 * hour_ms as u64;
    let trimmed = trim(&*store, 0, now, &retry).await.unwrap();
    assert_eq!(
        trimmed,
        TrimReport::default(),
        "the first backup is too young"
    );
    // From the second one on, everything is kept, and a day before.
    delete_backup(&*store, BackupId::new(2), &retry)
        .await
        .unwrap();
    // An exporter's hold counts until it lapses.
    let path = "export-holds/0000003600000.json";
    let version_1 = &include_bytes!("../../../../../testdata/golden/export-hold-v1.json")[..];
    store.put(path, version_1.into()).await.unwrap();
    assert_eq!(trim(&*store, 0, now, &retry).await.unwrap().segments, 0);
    store.delete(&[path.to_owned()]).await.unwrap();
    hold_archive(&*store, 2 * hour_ms as u64).await.unwrap();
    assert_eq!(store.get(path).await.unwrap(), version_1);
    assert_eq!(trim(&*store, 0, now, &retry).await.unwrap().segments, 0);
    let trimmed = trim(&*store, 0, 2 * now, &retry).await.unwrap();
    assert_eq!(trimmed.segments, 2 * 16);
    assert_eq!(trim(&*store, 0, now, &retry).await.unwrap().segments, 0);
    // A window of less than a day is also the margin.
    let since = now - 4 * hour_ms as u64;
    // The default retention spares what was stored before it began, here in the 30th hour.
    let trimmed = trim_stored_from(&*store, 30 * hour_ms as u64, since, now, &retry).await;
    assert_eq!(trimmed.unwrap().segments, 2 * 7);
    let trimmed = trim(&*store, since, now, &retry).await;
    assert_eq!(trimmed.unwrap().segments, 2 * 13);
    let moment = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(moment.cut, Some(CutId(72 * hour_ms)));
    assert_eq!(read(&store, &moment).await.unwrap()[1].len(), 31);
}

/// Readers count the logs of a partition from the first one.
#[tokio::test]
async fn trimming_hides_no_log_behind_the_one_before() {
    let (memory, store) = store();
    let retry = RetryPolicy::never();
    let day = 24 * 3_600_000;
    let mut logs = [Log::new(1), Log::new(2)];
    for log in &mut logs {
        log.lead(1);
        log.work(4 * day, 4 * day);
    }
    let [one, two] = &logs;
    one.store(&store, "c0", &[(0, 1), (1, 2)]).await;
    memory.advance(Duration::from_secs(84 * 3600));
    let first = JournalName::first("c0", one.partition);
    let second = one.segment(0, 2).1.unwrap().finish().unwrap();
    let next = first.next();
    append(&*store, &next, &second, &retry).await.unwrap();
    memory.advance(Duration::from_secs(12 * 3600));
    back_up(&store, 7, CLUSTER, [one, two], [1, 1]).await;
    let owner = StoreOwner {
        cluster: "orders".to_owned(),
        key: CLUSTER.to_owned(),
        place: "here".to_owned(),
        revision: None,
    };
    store.put(StoreOwner::PATH, owner.encode()).await.unwrap();
    let now = 4 * day as u64 + 1_000;
    assert_eq!(trim(&*store, 0, now, &retry).await.unwrap().segments, 1);
    let all = JournalName::all(&*store, "c0", one.partition, &retry).await;
    assert_eq!(all.unwrap(), [next, first]);
}

#[tokio::test]
async fn a_copied_backup_goes_on_with_its_journal() {
    let (_, from) = store();
    let [one, two] = cluster(15_000);
    back_up(&from, 7, CLUSTER, [&one, &two], [2, 2]).await;
    for log in [&one, &two] {
        let ranges = [(0, 5), (5, log.next())];
        log.store(&from, CLUSTER, &ranges).await;
    }
    let (_, to) = store();
    let copy = async || {
        let options = CopyOptions {
            verify_within: None,
            parallelism: 2,
            holder: "copy".to_owned(),
            now_ms: 1_000,
            retry: RetryPolicy::never(),
        };
        copy_backup(&from, &to, BackupId::new(7), &support::Silent, &options)
            .await
            .unwrap()
    };
    assert_eq!(copy().await.segments, 4);
    assert_eq!(copy().await.segments, 0);
    let moments = [&from, &to].map(|store| find(store, Wanted::Newest));
    let [one, other] = moments;
    let (one, other) = (one.await.unwrap(), other.await.unwrap());
    assert!(one.cut.is_some());
    assert_eq!(one.cut, other.cut);
    assert_eq!(
        read(&from, &one).await.unwrap(),
        read(&to, &other).await.unwrap()
    );

    // A cluster that was restored from there has no backup of its own yet.
    let second = origin("c2", 29_000, 13_000, CLUSTER);
    record_origin(&*from, &second, &RetryPolicy::never())
        .await
        .unwrap();
    for log in restored(1, 0) {
        log.store(&from, "c2", &[(2, log.next())]).await;
    }
    assert_eq!(copy().await.segments, 2);
    let newest = find(&to, Wanted::Newest).await.unwrap();
    assert_eq!(newest.cut, Some(CutId(33_000)));
    assert_eq!(newest.timeline.as_deref(), Some("c2"));
}

#[tokio::test]
async fn a_copy_reads_its_segments_back_and_repairs_them() {
    let ((_, from), (target, to)) = (store(), store());
    let [one, two] = cluster(15_000);
    back_up(&from, 7, CLUSTER, [&one, &two], [2, 2]).await;
    for log in [&one, &two] {
        log.store(&from, CLUSTER, &[(0, 5), (5, log.next())]).await;
    }
    let copy_at = async |now_ms| {
        let options = CopyOptions {
            verify_within: Some(Duration::from_secs(10)),
            parallelism: 2,
            holder: "copy".to_owned(),
            now_ms,
            retry: RetryPolicy::never(),
        };
        let report = copy_backup(&from, &to, BackupId::new(7), &support::Silent, &options).await;
        let report = report.unwrap();
        (report.repaired, report.gaps)
    };
    // The length stays, so that no listing shows it.
    let flip = async || {
        let folder = format!("partition-00001/{:020}-", 5);
        let mut paths = target.paths().into_iter();
        let path = paths.find(|it| it.contains(&folder)).unwrap();
        let mut bytes = to.get(&path).await.unwrap().to_vec();
        *bytes.last_mut().unwrap() ^= 1;
        to.put(&path, bytes.into()).await.unwrap();
        path
    };
    assert_eq!(copy_at(1_000).await, (0, 0));
    assert_eq!(copy_at(2_000).await, (0, 0));
    flip().await;
    assert_eq!(copy_at(3_000).await, (0, 0));
    assert_eq!(copy_at(20_000).await, (1, 0));
    let ours = find(&from, Wanted::Newest).await.unwrap();
    let theirs = find(&to, Wanted::Newest).await.unwrap();
    assert_eq!(
        read(&from, &ours).await.unwrap(),
        read(&to, &theirs).await.unwrap()
    );

    // Retention has removed it from the source.
    let path = flip().await;
    from.delete(&[path]).await.unwrap();
    assert_eq!(copy_at(40_000).await, (0, 1));
    assert!(find(&to, Wanted::Newest).await.unwrap().gap.is_some());
}

/// Changes a stored segment.
async fn damage(memory: &MemoryBlobStore, store: &BlobRef, first: u64) {
    let paths = memory.paths().into_iter();
    let mut segments = paths.filter(|path| path.contains(&format!("partition-00001/{first:020}-")));
    let path = segments.next().unwrap();
    store.put(&path, "rotten".into()).await.unwrap();
}

#[tokio::test]
async fn damage_is_made_good_while_the_log_has_the_entries() {
    let (memory, store) = store();
    let retry = RetryPolicy::never();
    let [log, _] = cluster(15_000);
    let ranges = [(0, 2), (2, 4), (4, 5), (5, 8), (8, log.next())];
    log.store(&store, CLUSTER, &ranges).await;
    damage(&memory, &store, 2).await;
    damage(&memory, &store, 4).await;
    let journal = JournalName::first(CLUSTER, log.partition);
    let recent = async |from| {
        read_recent(&*store, &journal, Index(from), &retry)
            .await
            .unwrap()
    };
    let found = recent(0).await;
    assert_eq!(found.next, Index(log.next() - 1));
    let [hole] = &*found.holes else {
        panic!("{found:?}");
    };
    assert_eq!(hole.range(), (Index(2), Index(5)));

    let entries: Vec<_> = (0..).map(Index).zip(log.entries.clone()).collect();
    let mut others = entries[2..5].to_vec();
    others[2].1 = log.batch_of(1, 4, 11_501, made(0));
    for wrong in [&entries[3..5], &entries[2..4], &others[..], &entries[..0]] {
        assert!(!hole.mend(&*store, wrong, &retry).await.unwrap());
    }
    assert!(hole.mend(&*store, &entries[2..5], &retry).await.unwrap());
    back_up(&store, 7, CLUSTER, [&log, &cluster(15_000)[1]], [1, 1]).await;
    let two = &cluster(15_000)[1];
    two.store(&store, CLUSTER, &[(0, two.next())]).await;
    let newest = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(newest.cut, Some(CutId(14_000)));
    assert_eq!(read(&store, &newest).await.unwrap()[0].len(), 7);
    // What lies before is not read again.
    assert!(recent(9).await.holes.is_empty());
}

#[tokio::test]
async fn damage_in_the_journal_needs_a_new_backup() {
    let (memory, store) = store();
    let retry = RetryPolicy::never();
    let [one, two] = cluster(15_000);
    back_up(&store, 7, CLUSTER, [&one, &two], [3, 3]).await;
    let ranges = [(0, 2), (2, 6), (4, 7), (6, 8), (8, one.next())];
    one.store(&store, CLUSTER, &ranges).await;
    let absent = find(&store, Wanted::Newest).await.unwrap().gap.unwrap();
    assert_eq!(absent.partition, two.partition);
    two.store(&store, CLUSTER, &[(0, two.next())]).await;
    let owner = StoreOwner {
        cluster: "orders".to_owned(),
        key: CLUSTER.to_owned(),
        place: "here".to_owned(),
        revision: None,
    };
    store.put(StoreOwner::PATH, owner.encode()).await.unwrap();
    let all = (0..PARTS).collect();
    let check = async || {
        let read = read_segments(&*store, &all, u64::MAX, &retry)
            .await
            .unwrap();
        let gap = find(&store, Wanted::Newest).await.unwrap().gap;
        let needs_base = gap.is_some_and(|gap| gap.is_damage);
        (read.damaged.len(), needs_base)
    };
    assert_eq!(check().await, (0, false));
    // Others have its entries.
    damage(&memory, &store, 4).await;
    assert_eq!(check().await, (0, false));
    // The backup has them.
    damage(&memory, &store, 0).await;
    assert_eq!(check().await, (1, false));
    damage(&memory, &store, 8).await;
    assert_eq!(check().await, (2, true));
}

/// Copies every tenth of hourly backups, of which the source keeps one. Returns the reported gaps,
/// and those in the copy.
async fn gaps_of_copies(holds: bool) -> (u64, usize) {
    let ((memory, from), (_, to)) = (store(), store());
    let (retry, hour_ms, mut reported) = (RetryPolicy::never(), 3_600_000, 0);
    let mut logs = [Log::new(1), Log::new(2)];
    logs.iter_mut().for_each(|log| log.lead(1));
    for hours in 1..=21 {
        let (now_ms, id) = (hours * hour_ms, BackupId::new(hours));
        memory.advance(Duration::from_millis(hour_ms));
        for log in &mut logs {
            log.work(now_ms as i64, now_ms as i64);
            log.store(&from, CLUSTER, &[(hours, hours + 1)]).await;
        }
        back_up(&from, hours, CLUSTER, logs.each_ref(), [hours; 2]).await;
        delete_backup(&*from, BackupId::new(hours - 1), &retry)
            .await
            .unwrap();
        trim(&*from, now_ms, now_ms, &retry).await.unwrap();
        if hours % 10 == 1 {
            let options = CopyOptions {
                verify_within: None,
                parallelism: 2,
                holder: "copy".to_owned(),
                now_ms,
                retry,
            };
            reported += copy_backup(&from, &to, id, &support::Silent, &options)
                .await
                .unwrap()
                .gaps;
            if holds {
                hold_for_copy(&*from, "elsewhere", now_ms).await.unwrap();
            }
        }
    }
    let segments = memory
        .paths()
        .iter()
        .filter(|path| path.starts_with("journal/"))
        .count();
    assert!(segments <= 2 * 12, "what was copied is trimmed");
    let mut planner = Planner::open(&*to, Search::any(0, retry)).await.unwrap();
    (reported, planner.overview(0).await.unwrap().gaps.len())
}

#[tokio::test]
async fn repeated_copies_leave_no_gap_or_report_it() {
    assert_eq!(gaps_of_copies(true).await, (0, 0));
    assert_eq!(gaps_of_copies(false).await, (4, 2));
}

#[tokio::test]
async fn a_copy_fills_earlier_timelines_and_passes_old_damage() {
    let ((ours, from), (theirs, to)) = (store(), store());
    let retry = RetryPolicy::never();
    let options = CopyOptions {
        verify_within: None,
        parallelism: 2,
        holder: "copy".to_owned(),
        now_ms: 1_000,
        retry,
    };
    let copy = async |id| {
        copy_backup(&from, &to, BackupId::new(id), &support::Silent, &options)
            .await
            .unwrap()
    };
    let (first, second) = (cluster(15_000), restored(1, 0));
    back_up(&from, 7, CLUSTER, first.each_ref(), [2, 2]).await;
    copy(7).await;
    record_origin(&*from, &origin("c2", 29_000, 13_000, CLUSTER), &retry)
        .await
        .unwrap();
    for (old, new) in first.iter().zip(&second) {
        old.store(&from, CLUSTER, &[(0, 5), (5, 7), (7, old.next())])
            .await;
        new.store(&from, "c2", &[(2, 3), (3, new.next())]).await;
    }
    back_up(&from, 8, "c2", second.each_ref(), [3, 3]).await;
    let archive = |of: &MemoryBlobStore| {
        Vec::from_iter(
            of.paths()
                .into_iter()
                .filter(|path| path.starts_with("journal/")),
        )
    };
    let path = &archive(&ours)[1];
    let intact = from.get(path).await.unwrap();
    from.put(path, intact.slice(1..)).await.unwrap();
    assert_eq!(copy(8).await.gaps, 1);
    from.put(path, intact).await.unwrap();
    assert_eq!(copy(8).await.segments, 1);
    assert_eq!(archive(&theirs), archive(&ours));
}
