//! The journal as brokers and restores use it: two partitions with cuts, segments of several
//! leaders, gaps, damage and restores.

use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use skep_backup::history::legacy::{end_timeline, record_origin};
use skep_backup::history::*;
use skep_backup::journal::*;
use skep_backup::*;
use skep_blob::{BlobRef, MemoryBlobStore};
use skep_protocol::{
    Batch, BatchHeader, CUT_KEY, CheckpointId, Cut, CutId, Epoch, EpochEntry, Index, LogEntry,
    Position, Sequence, WriteOp,
};

use crate::support;

pub const CLUSTER: &str = "c1";

pub fn made(id: i64) -> Cut {
    Cut {
        id: CutId(id),
        is_last: false,
    }
}

/// The committed log of one partition.
#[derive(Clone)]
pub struct Log {
    pub partition: PartitionId,
    begin: LogPlace,
    pub entries: Vec<Bytes>,
    epoch: u64,
    sequence: u64,
    position: i64,
    time: i64,
}

impl Log {
    pub fn new(partition: u32) -> Log {
        Log::from(partition, 0, (0, 0), 0)
    }

    /// Of a partition that goes on from this epoch and position.
    pub fn from(partition: u32, next: u64, (epoch, position): (u64, i64), time: i64) -> Log {
        let begin = LogPlace {
            next: Index(next),
            epoch: Epoch(epoch),
            sequence: Sequence(0),
            position: Position(position),
            time,
            cut: CutId::NONE,
            hash: LogHash::NONE,
        };
        Log {
            partition: PartitionId(partition),
            begin,
            entries: Vec::new(),
            epoch,
            sequence: 0,
            position,
            time,
        }
    }

    pub fn next(&self) -> u64 {
        self.begin.next.0 + self.entries.len() as u64
    }

    pub fn lead(&mut self, time: i64) {
        let nonce = self.next() + time as u64;
        let entry = EpochEntry { nonce, time };
        self.entries.push(LogEntry::Epoch(entry).encode());
        (self.epoch, self.sequence, self.time) = (self.epoch + 1, 0, self.time.max(time));
    }

    /// A batch without records, and with a cut right before it unless that is 0.
    pub fn batch_of(&self, epoch: u64, sequence: u64, time: i64, cut: Cut) -> Bytes {
        let mut writes = Vec::new();
        if cut.id != CutId::NONE {
            writes.push((Bytes::from_static(&CUT_KEY), WriteOp::Put(cut.encode())));
        }
        let batch = Batch {
            header: BatchHeader {
                epoch: Epoch(epoch),
                sequence: Sequence(sequence),
                time,
                first_position: Position(self.position + 1),
                checkpoint: CheckpointId::NONE,
            },
            records: Vec::new(),
            writes,
        };
        LogEntry::Batch(batch).encode()
    }

    /// A batch at a time, with a cut right before it unless it is 0.
    pub fn work(&mut self, time: i64, cut: i64) {
        self.sequence += 1;
        self.time = time;
        let entry = self.batch_of(self.epoch, self.sequence, time, made(cut));
        self.entries.push(entry);
    }

    /// A batch with one record, after a cut at the same time.
    pub fn record(&mut self, time: i64) {
        use skep_protocol::*;
        self.work(time, time);
        let entry = self.entries.last_mut().unwrap();
        let LogEntry::Batch(mut batch) = LogEntry::decode(entry).unwrap() else {
            unreachable!("work is a batch");
        };
        batch.records.push(Record {
            record_type: RecordType::Event,
            intent: VariableIntent::Created.into(),
            key: Key(1),
            source_position: Position::NONE,
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            hierarchy: Hierarchy::default(),
            rejection: None,
            value: values::Variable::default().into(),
        });
        *entry = LogEntry::Batch(batch).encode();
        self.position += 1;
    }

    /// The place before an entry, and a segment from there up to another one.
    pub fn segment(&self, first: u64, end: u64) -> (LogPlace, Option<SegmentDraft>) {
        let mut draft = SegmentDraft::after(self.partition, self.begin);
        let mut place = self.begin;
        for entry in &self.entries {
            if draft.end().next.0 <= first {
                place = draft.end();
                draft = SegmentDraft::after(self.partition, place);
            }
            if draft.end().next.0 == end {
                break;
            }
            draft.add(entry).unwrap();
        }
        if draft.end().next.0 == first {
            place = draft.end();
        }
        (place, (draft.end().next.0 > first).then_some(draft))
    }

    fn place(&self, next: u64) -> LogPlace {
        self.segment(next, next).0
    }

    pub async fn store(&self, store: &BlobRef, timeline: &str, ranges: &[(u64, u64)]) {
        for (first, end) in ranges {
            let draft = self.segment(*first, *end).1.unwrap();
            let retry = RetryPolicy::never();
            let segment = draft.finish().unwrap();
            let journal = JournalName::first(timeline, self.partition);
            append(&**store, &journal, &segment, &retry).await.unwrap();
        }
    }
}

/// Backs up both partitions right behind these entries.
pub async fn back_up(store: &BlobRef, id: u64, timeline: &str, logs: [&Log; 2], at: [u64; 2]) {
    back_up_pairs(store, id, timeline, logs, at, support::pairs(1, 2)).await;
}

pub async fn back_up_pairs(
    store: &BlobRef,
    id: u64,
    timeline: &str,
    logs: [&Log; 2],
    at: [u64; 2],
    pairs: support::Pairs,
) {
    let content = support::content(pairs);
    for (log, index) in logs.into_iter().zip(at) {
        let place = log.place(index + 1);
        let request = support::request(id, log.partition.0, &content);
        let request = UploadRequest {
            identity: PartitionIdentity {
                checkpoint_position: place.position.0 as u64,
                epoch: place.epoch.0,
                ..request.identity
            },
            checkpoint_time_ms: place.time as u64,
            now_ms: Arc::new(move || place.time as u64 + 1),
            log: Some(LogOfCheckpoint {
                timeline: timeline.to_owned(),
                index,
            }),
            ..request
        };
        support::back_up_one(store, &request).await.unwrap();
    }
    let retry = RetryPolicy::never();
    complete_backup(&**store, BackupId::new(id), &retry)
        .await
        .unwrap();
}

pub async fn find(store: &BlobRef, wanted: Wanted) -> Result<Moment, RestoreError> {
    let search = Search {
        partition_count: 2,
        state_version_max: 1,
        now_ms: 100_000,
        retry: RetryPolicy::never(),
    };
    find_moment(&**store, wanted, &search).await
}

pub fn at(ms: u64) -> Wanted {
    Wanted::Before(UNIX_EPOCH + Duration::from_millis(ms))
}

/// The times of the batches behind the base, for both partitions.
pub async fn read(store: &BlobRef, moment: &Moment) -> Result<[Vec<i64>; 2], RestoreError> {
    let mut times = [Vec::new(), Vec::new()];
    for (partition, times) in (1..).zip(&mut times) {
        let seen = Mutex::new(Vec::new());
        let mut emit = |entry: Bytes| {
            let LogEntry::Batch(batch) = LogEntry::decode(&entry).unwrap() else {
                panic!("only batches are passed on");
            };
            seen.lock().unwrap().push(batch.header.time);
            Ok(())
        };
        let (partition, retry) = (PartitionId(partition), RetryPolicy::never());
        let reached = read_journal(store, moment, partition, &retry, &mut emit).await?;
        *times = seen.into_inner().unwrap();
        assert_eq!(reached.batches, times.len() as u64);
        assert!(moment.journal_bytes(partition) > 0 || moment.cut.is_none());
    }
    Ok(times)
}

/// Two partitions that work every second from 10 s on and are cut each time, up to an end.
pub fn cluster(end: i64) -> [Log; 2] {
    [1, 2].map(|partition| {
        let mut log = Log::new(partition);
        log.lead(9_000);
        for time in (10_000..end).step_by(1_000) {
            log.work(time + i64::from(partition), time);
            log.work(time + 500, 0);
        }
        log
    })
}

pub fn store() -> (Arc<MemoryBlobStore>, BlobRef) {
    let memory = Arc::new(MemoryBlobStore::new());
    (memory.clone(), memory)
}

#[tokio::test]
async fn the_moment_is_the_last_cut_of_all_partitions() {
    let (_, store) = store();
    let [one, two] = cluster(15_000);
    // Right behind the second of 10.
    back_up(&store, 7, CLUSTER, [&one, &two], [2, 2]).await;
    one.store(&store, CLUSTER, &[(0, 5), (5, one.next())]).await;
    // Its last seconds were not stored.
    two.store(&store, CLUSTER, &[(1, 8)]).await;

    let newest = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!((newest.cut, newest.time_ms), (Some(CutId(13_000)), 13_000));
    assert_eq!((newest.newest_ms, &newest.gap), (14_000, &None));
    assert_eq!(newest.timeline.as_deref(), Some(CLUSTER));
    let between = vec![11_001, 11_500, 12_001, 12_500];
    let of_two = vec![11_002, 11_500, 12_002, 12_500];
    let read_back = read(&store, &newest).await.unwrap();
    assert_eq!(read_back, [between.clone(), of_two]);

    for (time, cut, batches) in [
        (12_000, 12_000, 2),
        (12_999, 12_000, 2),
        (11_000, 11_000, 0),
    ] {
        let moment = find(&store, at(time)).await.unwrap();
        assert_eq!(moment.cut, Some(CutId(cut)), "{time}");
        let read_back = read(&store, &moment).await.unwrap();
        assert_eq!(read_back[0], between[..batches], "{time}");
    }
    let base = find(&store, at(10_999)).await.unwrap();
    assert_eq!((base.cut, base.time_ms), (None, 10_500));
    let nothing = find(&store, at(10_000)).await.unwrap_err();
    let oldest = "1970-01-01T00:00:10.501Z";
    assert!(nothing.to_string().contains(oldest), "{nothing}");
}

#[tokio::test]
async fn overlapping_segments_of_two_leaders_are_read_once() {
    let (memory, store) = store();
    let mut logs = [Log::new(1), Log::new(2)];
    for log in &mut logs {
        log.lead(9_000);
        log.work(10_000, 10_000);
        log.work(10_500, 0);
        // A batch of the leader before arrives behind the epoch of the next one.
        let late = log.batch_of(log.epoch, log.sequence + 1, 10_700, made(10_700));
        log.lead(10_600);
        log.entries.push(late);
        log.entries.push(Bytes::new());
        log.work(11_000, 10_650);
        log.work(11_500, 0);
        log.work(12_000, 12_000);
        log.work(13_000, 13_000);
    }
    let [one, two] = &logs;
    back_up(&store, 7, CLUSTER, [one, two], [1, 1]).await;
    for log in &logs {
        let ranges = [(1, 4), (3, 8), (0, 3), (2, 6), (8, 9), (6, log.next())];
        log.store(&store, CLUSTER, &ranges).await;
    }
    let moment = find(&store, Wanted::Newest).await.unwrap();
    let expected = vec![10_500, 11_000, 11_500, 12_000];
    let all = [expected.clone(), expected.clone()];
    assert_eq!(read(&store, &moment).await.unwrap(), all);

    // Each of these entries is in another segment, too.
    let damaged = memory
        .paths()
        .into_iter()
        .filter(|path| path.contains("-00000000000000000007-"));
    for path in damaged {
        store.put(&path, Bytes::from_static(b"SKPJ")).await.unwrap();
    }
    assert_eq!(read(&store, &moment).await.unwrap(), all);
}

#[tokio::test]
async fn a_moment_behind_a_gap_needs_another_base() {
    let (_, store) = store();
    let [one, two] = cluster(20_000);
    back_up(&store, 7, CLUSTER, [&one, &two], [2, 2]).await;
    one.store(&store, CLUSTER, &[(0, one.next())]).await;
    two.store(&store, CLUSTER, &[(0, 6), (9, two.next())]).await;
    let before = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(
        (before.cut, before.newest_ms),
        (Some(CutId(12_000)), 19_000)
    );
    let gap = before.gap.unwrap();
    assert_eq!((gap.partition, gap.after_ms), (PartitionId(2), 12_000));
    assert!(gap.to_string().contains("entry 6 is not stored"), "{gap}");
    assert_eq!(find(&store, at(11_500)).await.unwrap().gap, None);

    back_up(&store, 8, CLUSTER, [&one, &two], [12, 12]).await;
    let behind = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!((behind.cut, behind.gap), (Some(CutId(19_000)), None));
}

#[tokio::test]
async fn the_base_lies_before_the_cut_in_every_partition() {
    let (_, store) = store();
    let logs = cluster(14_000);
    let [one, two] = &logs;
    // The second partition has its checkpoint behind the cut of 13 s.
    back_up(&store, 7, CLUSTER, [one, two], [2, 2]).await;
    back_up(&store, 8, CLUSTER, [one, two], [5, 7]).await;
    for log in &logs {
        log.store(&store, CLUSTER, &[(0, log.next())]).await;
    }
    let moment = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(
        (moment.base.cluster.backup_id, moment.cut),
        (BackupId::new(8), None)
    );
    let earlier = find(&store, at(13_000)).await.unwrap();
    assert_eq!(earlier.base.cluster.backup_id, BackupId::new(7));
    assert_eq!(earlier.cut, Some(CutId(13_000)));
}

#[tokio::test]
async fn damage_is_named_with_what_can_be_restored() {
    let (memory, store) = store();
    let logs = cluster(15_000);
    back_up(&store, 7, CLUSTER, [&logs[0], &logs[1]], [2, 2]).await;
    for log in &logs {
        log.store(&store, CLUSTER, &[(0, 5), (5, 8), (8, 9), (9, log.next())])
            .await;
    }
    let path = memory
        .paths()
        .into_iter()
        .find(|path| path.contains("partition-00002/00000000000000000005"))
        .unwrap();
    let mut bytes = store.get(&path).await.unwrap().to_vec();
    bytes[100] ^= 1;
    store.put(&path, bytes.into()).await.unwrap();
    let moment = find(&store, Wanted::Newest).await.unwrap();
    let error = read(&store, &moment).await.unwrap_err();
    assert_eq!(error.exit_code(), 22);
    let text = error.to_string();
    assert!(
        text.contains(&path) && text.contains("partition 2"),
        "{text}"
    );
    assert!(text.contains("whole up to 1970-01-01T00:00:11Z"), "{text}");
    let whole = find(&store, at(11_000)).await.unwrap();
    read(&store, &whole).await.unwrap();
}

/// The logs of a cluster that was restored to a moment of 13 s, and works on from 30 s.
pub fn restored(epoch: u64, position: i64) -> [Log; 2] {
    [1, 2].map(|partition| {
        let mut log = Log::from(partition, 2, (epoch, position), 12_500);
        log.lead(30_000);
        for time in [31_000, 32_000, 33_000] {
            log.work(time, time);
        }
        log
    })
}

pub fn origin(timeline: &str, began_ms: u64, cut: i64, from: &str) -> Timeline {
    let origin = Some(Origin {
        backup_id: BackupId::new(7),
        cut,
        from: (!from.is_empty()).then(|| from.to_owned()),
        partition_count: 0,
    });
    Timeline {
        origin,
        ..Timeline::new(Cause::Restore, timeline, began_ms)
    }
}

#[tokio::test]
async fn a_restored_cluster_goes_on_without_a_new_backup() {
    let (_, store) = store();
    let retry = RetryPolicy::never();
    let logs = cluster(20_000);
    back_up(&store, 7, CLUSTER, [&logs[0], &logs[1]], [2, 2]).await;
    for log in &logs {
        log.store(&store, CLUSTER, &[(0, 9), (9, log.next())]).await;
    }
    let second = origin("c2", 29_000, 13_000, CLUSTER);
    record_origin(&*store, &second, &retry).await.unwrap();
    let begin = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(
        begin.cut,
        Some(CutId(13_000)),
        "not what the restore has left behind"
    );

    for log in restored(1, 0) {
        log.store(&store, "c2", &[(2, log.next())]).await;
    }
    let newest = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!((newest.cut, newest.time_ms), (Some(CutId(33_000)), 33_000));
    assert_eq!(newest.timeline.as_deref(), Some("c2"));
    let expected = vec![11_001, 11_500, 12_001, 12_500, 31_000, 32_000];
    assert_eq!(read(&store, &newest).await.unwrap()[0], expected);
    let left_behind = find(&store, at(28_000)).await.unwrap();
    assert_eq!(left_behind.cut, Some(CutId(19_000)));

    // Restored once more, before any backup.
    let third = origin("c3", 40_000, 32_000, "c2");
    record_origin(&*store, &third, &retry).await.unwrap();
    let again = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(again.cut, Some(CutId(32_000)));
    assert_eq!(read(&store, &again).await.unwrap()[0], expected[..5]);
}

#[tokio::test]
async fn the_first_cut_of_a_restored_cluster_may_lie_in_a_later_segment() {
    let (_, store) = store();
    let logs = cluster(20_000);
    back_up(&store, 7, CLUSTER, [&logs[0], &logs[1]], [2, 2]).await;
    let plain = origin("c2", 29_000, 0, "");
    let retry = RetryPolicy::never();
    record_origin(&*store, &plain, &retry).await.unwrap();
    let [one, two] = restored(1, 2);
    one.store(&store, "c2", &[(2, 4)]).await;
    // The first segment has the new epoch only, and the next one three cuts.
    two.store(&store, "c2", &[(2, 3), (3, two.next())]).await;
    let moment = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(moment.cut, Some(CutId(31_000)));
}

#[tokio::test]
async fn nothing_of_an_undone_restore_is_found() {
    let (_, store) = store();
    let retry = RetryPolicy::never();
    let logs = cluster(20_000);
    back_up(&store, 7, CLUSTER, [&logs[0], &logs[1]], [2, 2]).await;
    for log in &logs {
        log.store(&store, CLUSTER, &[(0, log.next())]).await;
    }
    let undone = origin("c2", 29_000, 13_000, CLUSTER);
    record_origin(&*store, &undone, &retry).await.unwrap();
    let logs = restored(1, 0);
    for log in &logs {
        log.store(&store, "c2", &[(2, log.next())]).await;
    }
    back_up(&store, 8, "c2", [&logs[0], &logs[1]], [4, 4]).await;
    end_timeline(&*store, "c2", &retry).await.unwrap();
    let newest = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(newest.timeline.as_deref(), Some(CLUSTER));
    assert_eq!(newest.cut, Some(CutId(19_000)));
}

#[tokio::test]
async fn journals_of_a_repeated_restore_are_not_mixed() {
    let (_, store) = store();
    let retry = RetryPolicy::never();
    let logs = cluster(20_000);
    back_up(&store, 7, CLUSTER, [&logs[0], &logs[1]], [2, 2]).await;
    let plain = origin("c2", 29_000, 0, "");
    record_origin(&*store, &plain, &retry).await.unwrap();
    // The second partition has still the journal of the first restore.
    let [mut one, two] = restored(1, 0);
    one.begin.time = 10_500;
    one.entries.clear();
    (one.epoch, one.sequence) = (1, 0);
    one.lead(50_000);
    one.work(51_000, 51_000);
    one.store(&store, "c2", &[(2, one.next())]).await;
    two.store(&store, "c2", &[(2, two.next())]).await;
    let moment = find(&store, Wanted::Newest).await.unwrap();
    assert_eq!(moment.cut, None);
}

#[test]
fn an_epoch_without_cuts_is_refused() {
    let mut log = Log::new(1);
    log.lead(9_000);
    log.work(10_000, 0);
    let mut draft = SegmentDraft::after(log.partition, log.begin);
    draft.add(&log.entries[0]).unwrap();
    let refused = draft.add(&log.entries[1]);
    assert!(matches!(refused, Err(AddError::NoCuts)));
    assert_eq!(draft.end().next, Index(1));
}

#[tokio::test]
async fn a_new_leader_finds_where_the_journal_ends() {
    let (memory, store) = store();
    let retry = RetryPolicy::never();
    let [log, _] = cluster(14_000);
    let journal = JournalName::first(CLUSTER, log.partition);
    let all = || JournalName::all(&*store, CLUSTER, log.partition, &retry);
    assert_eq!(all().await.unwrap(), []);
    assert!(
        find_end(&*store, &journal, Index(0), &retry)
            .await
            .unwrap()
            .is_none()
    );
    log.store(&store, CLUSTER, &[(0, 4), (4, 7), (2, 6), (7, 9)])
        .await;
    let end = find_end(&*store, &journal, Index(0), &retry)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(end.place(), log.place(9));

    let entries = |log: &Log| -> Vec<_> { (0..).map(Index).zip(log.entries.clone()).collect() };
    assert_eq!(end.compare(&entries(&log)), Ok(Compared::Same));
    assert_eq!(end.compare(&entries(&log)[..7]), Ok(Compared::Unknown));
    let mut other = log.clone();
    other.entries[8] = other.batch_of(1, 8, 13_501, made(0));
    assert_eq!(end.compare(&entries(&other)), Ok(Compared::Different));

    // What follows the last whole segment is stored again.
    let last = memory.paths().pop().unwrap();
    store.put(&last, Bytes::from_static(b"half")).await.unwrap();
    let end = find_end(&*store, &journal, Index(0), &retry)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(end.place(), log.place(7));

    // The partition begins another log.
    let next = journal.next();
    let draft = other.segment(0, 4).1.unwrap().finish().unwrap();
    append(&*store, &next, &draft, &retry).await.unwrap();
    assert_eq!(all().await.unwrap(), [next, journal]);
}

impl CommittedLog for Log {
    fn first(&self) -> std::io::Result<Index> {
        Ok(self.begin.next)
    }

    fn end(&self) -> Index {
        Index(self.next())
    }

    fn read(&self, from: Index, to: Index) -> std::io::Result<Vec<(Index, Bytes)>> {
        let all = (self.begin.next.0..).map(Index).zip(self.entries.clone());
        Ok(all
            .filter(|(index, _)| (from..to).contains(index))
            .collect())
    }
}

#[tokio::test]
async fn a_new_leader_keeps_the_gap_after_the_last_consistent_cut() {
    for is_last in [false, true] {
        let ((_, store), mut log) = (store(), Log::new(1));
        log.lead(9_000);
        let cut = Cut {
            is_last,
            ..made(10_000)
        };
        log.entries.push(log.batch_of(1, 1, 10_000, cut));
        log.store(&store, CLUSTER, &[(0, 2)]).await;
        let retry = RetryPolicy::never();
        let found =
            JournalWriter::find(&*store, (CLUSTER, log.partition), None, &log, &retry).await;
        assert_eq!(found.unwrap().0.lacks_place(), is_last);
    }
}

#[tokio::test]
async fn another_log_diverges_but_a_former_leader_is_only_behind() {
    use skep_backup::journal::ContinueError;
    let log_of = |times: &[i64]| {
        let mut log = Log::new(1);
        times.iter().for_each(|time| log.lead(*time));
        log
    };
    let ((_, store), archived) = (store(), log_of(&[1, 2, 3, 4]));
    let end = archived.next();
    archived.store(&store, CLUSTER, &[(0, 3), (3, end)]).await;
    let find = async |times: &[i64]| {
        let (log, retry) = (log_of(times), RetryPolicy::never());
        JournalWriter::find(&*store, (CLUSTER, log.partition), None, &log, &retry).await
    };
    assert!(find(&[1, 2, 3, 4, 5]).await.is_ok());
    assert!(matches!(find(&[1, 2]).await, Err(ContinueError::Behind)));
    for other in [&[1, 7][..], &[1, 7, 8, 9, 10]] {
        assert!(matches!(find(other).await, Err(ContinueError::Diverged)));
    }
}

/// The objects in `testdata/golden/journal-v1` are never changed; a new version gets its own.
#[tokio::test]
async fn a_journal_of_version_1_is_still_readable() {
    let golden = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/journal-v1"
    );
    let (memory, store) = store();
    let retry = RetryPolicy::never();
    let logs = cluster(13_000);
    for log in &logs {
        log.store(&store, CLUSTER, &[(0, 4), (4, log.next())]).await;
    }
    let origin = origin("c2", 29_000, 13_000, CLUSTER);
    record_origin(&*store, &origin, &retry).await.unwrap();
    let paths = memory.paths();
    if std::env::var_os("UPDATE_GOLDEN").is_some() && !std::fs::exists(golden).unwrap() {
        for path in &paths {
            let file = std::path::Path::new(golden).join(path);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, store.get(path).await.unwrap()).unwrap();
        }
    }
    for path in &paths {
        let written = std::fs::read(format!("{golden}/{path}")).unwrap();
        // Compression may change.
        let is_document = path.ends_with(".json");
        assert!(!is_document || store.get(path).await.unwrap() == written);
        store.put(path, written.into()).await.unwrap();
    }
    for log in &logs {
        let journal = JournalName::first(CLUSTER, log.partition);
        let end = find_end(&*store, &journal, Index(0), &retry).await;
        let end = end.unwrap().unwrap();
        assert_eq!(end.place(), log.place(log.next()));
        let entries: Vec<_> = (0..).map(Index).zip(log.entries.clone()).collect();
        assert_eq!(end.compare(&entries), Ok(Compared::Same));
    }
}
