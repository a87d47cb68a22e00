//! Random operations, faults and crashes on the in-memory disk: after recovery, a group contains a
//! prefix of its requested operations, including at least the acknowledged ones.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use proptest::prelude::*;
use skep_log::testkit::{Faults, MemFiles, Random};
use skep_log::{Drive, GroupId, GroupLog, LogOptions, LogStatus, LogStore, RecoveryReport};

const GROUPS: u32 = 3;

fn options() -> LogOptions {
    LogOptions {
        segment_bytes: 8 << 10,
        batch_bytes_max: 2 << 10,
        cache_bytes: 1 << 10,
        move_bytes_max: 2 << 10,
        segments_kept: 1,
        padded_segments_max: 2,
        salt: 7,
        drive: Drive::Caller,
        ..LogOptions::default()
    }
}

fn open(files: &MemFiles, options: &LogOptions) -> (LogStore, RecoveryReport) {
    LogStore::open(Arc::new(files.clone()), Path::new("/log"), options.clone()).unwrap()
}

/// The expected content of a group.
#[derive(Debug, Clone, Default, PartialEq)]
struct Model {
    first: u64,
    entries: Vec<Bytes>,
    meta: Option<Bytes>,
}

impl Model {
    fn next(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    fn read(log: &GroupLog) -> Self {
        let (first, next) = (log.first_index().unwrap(), log.next_index().unwrap());
        let read = log.read(0..u64::MAX, usize::MAX).unwrap();
        assert_eq!(read.len() as u64, next - first);
        for (at, (index, _)) in read.iter().enumerate() {
            assert_eq!(*index, first + at as u64);
        }
        let entries = read.into_iter().map(|(_, bytes)| bytes).collect();
        Self {
            first,
            entries,
            meta: log.meta().unwrap(),
        }
    }

    /// A purge is lazy, so it may be missing; otherwise the content is the same.
    fn is_found_as(&self, found: &Self) -> bool {
        if self.meta != found.meta || found.first > self.first || self.next() != found.next() {
            return false;
        }
        found.entries[(self.first - found.first) as usize..] == self.entries[..]
    }
}

#[derive(Debug, Clone)]
enum Op {
    Append { group: u32, bytes: Vec<u16> },
    Truncate { group: u32, back: u64 },
    Purge { group: u32, up: u64 },
    Meta { group: u32, bytes: u8 },
    Reset { group: u32 },
    Drive,
    Fill { bytes: u64 },
    SyncFails { seed: u64, power_lost: bool },
    Crash { seed: u64 },
    Kill { seed: u64 },
    Close,
}

fn op() -> impl Strategy<Value = Op> {
    let group = 0..GROUPS;
    prop_oneof![
        10 => (group.clone(), prop::collection::vec(0u16..700, 1..4))
            .prop_map(|(group, bytes)| Op::Append { group, bytes }),
        1 => (group.clone(), 0u64..6).prop_map(|(group, back)| Op::Truncate { group, back }),
        3 => (group.clone(), 0u64..30).prop_map(|(group, up)| Op::Purge { group, up }),
        2 => (group.clone(), any::<u8>()).prop_map(|(group, bytes)| Op::Meta { group, bytes }),
        1 => group.prop_map(|group| Op::Reset { group }),
        8 => Just(Op::Drive),
        1 => (0u64..6000).prop_map(|bytes| Op::Fill { bytes }),
        1 => (any::<u64>(), any::<bool>())
            .prop_map(|(seed, power_lost)| Op::SyncFails { seed, power_lost }),
        2 => any::<u64>().prop_map(|seed| Op::Crash { seed }),
        1 => any::<u64>().prop_map(|seed| Op::Kill { seed }),
        1 => Just(Op::Close),
    ]
}

/// The store with a model of it: the history of each group's states, and how far it is known to be
/// durable.
struct Harness {
    files: MemFiles,
    options: LogOptions,
    crash: fn(&MemFiles, &mut Random),
    store: LogStore,
    history: BTreeMap<u32, Vec<Model>>,
    durable: Arc<Mutex<BTreeMap<u32, usize>>>,
    counter: u64,
    /// Whether a crash has taken writes that were in the files before it.
    has_lost_writes: bool,
}

impl Harness {
    fn new() -> Self {
        let files = MemFiles::new();
        let (store, _) = open(&files, &options());
        let history = (0..GROUPS)
            .map(|group| (group, vec![Model::default()]))
            .collect();
        Self {
            files,
            options: options(),
            crash: MemFiles::crash,
            store,
            history,
            durable: Arc::default(),
            counter: 0,
            has_lost_writes: false,
        }
    }

    /// On a disk that destroys sectors, after a first batch.
    fn destroying_sectors(padded_segments_max: usize) -> Self {
        let mut harness = Self::new();
        harness.options.segment_bytes = 32 << 10;
        harness.options.padded_segments_max = padded_segments_max;
        harness.crash = MemFiles::crash_destroying_sectors;
        harness.run(Op::Meta { group: 0, bytes: 1 });
        harness.run(Op::Close);
        harness
    }

    fn log(&self, group: u32) -> GroupLog {
        self.store.group(GroupId(group))
    }

    fn push(&mut self, group: u32, change: impl FnOnce(&mut Model)) -> skep_log::OnDurable {
        let history = self.history.get_mut(&group).unwrap();
        let mut model = history.last().unwrap().clone();
        change(&mut model);
        history.push(model);
        let (state, durable) = (history.len() - 1, Arc::clone(&self.durable));
        Box::new(move |result| {
            if result.is_ok() {
                let previous = durable.lock().unwrap().insert(group, state);
                assert!(previous.unwrap_or(0) < state, "acknowledged in order");
            }
        })
    }

    fn run(&mut self, op: Op) {
        match op {
            Op::Append { group, bytes } => {
                let next = self.history[&group].last().unwrap().next();
                let entries: Vec<_> = (next..)
                    .zip(bytes.iter().map(|n| self.payload(*n)))
                    .collect();
                // An append is not atomic: any of its entries may be the last durable one.
                let mut done: skep_log::OnDurable = Box::new(|_| {});
                for (_, bytes) in &entries {
                    done = self.push(group, |model| model.entries.push(bytes.clone()));
                }
                self.log(group).append(entries, done);
            }
            Op::Truncate { group, back } => {
                let model = self.history[&group].last().unwrap().clone();
                let keep = model.entries.len().saturating_sub(back as usize);
                let done = self.push(group, |model| model.entries.truncate(keep));
                self.log(group)
                    .truncate_from(model.first + keep as u64, done);
            }
            Op::Purge { group, up } => {
                let index = self.history[&group].last().unwrap().first + up;
                // A purge is lazy: it belongs to the previous state and does not contradict it.
                let model = self.history.get_mut(&group).unwrap().last_mut().unwrap();
                if index <= model.next() {
                    model.entries.drain(..up as usize);
                    model.first = index;
                    self.log(group).purge_before(index);
                }
            }
            Op::Meta { group, bytes } => {
                let meta = Bytes::from(vec![bytes; usize::from(bytes)]);
                let done = self.push(group, |model| model.meta = Some(meta.clone()));
                self.log(group).save_meta(meta, done);
            }
            Op::Reset { group } => {
                let done = self.push(group, |model| *model = Model::default());
                self.log(group).reset(done);
            }
            Op::Drive => drop(self.store.drive()),
            Op::Fill { bytes } => {
                self.files.set_faults(Faults {
                    space_left: Some(bytes),
                    ..Faults::default()
                });
                for _ in 0..20 {
                    self.store.drive();
                }
                self.files.set_faults(Faults::default());
            }
            Op::SyncFails { seed, power_lost } => {
                self.files.set_faults(Faults {
                    fail_sync: true,
                    ..Faults::default()
                });
                self.store.drive();
                self.files.set_faults(Faults::default());
                if matches!(self.store.status(), LogStatus::Failed(_)) {
                    self.run(match power_lost {
                        true => Op::Crash { seed },
                        false => Op::Kill { seed },
                    });
                }
            }
            Op::Crash { seed } => {
                (self.crash)(&self.files, &mut Random::new(seed));
                self.reopen();
            }
            Op::Kill { seed } => {
                self.files.kill(&mut Random::new(seed));
                self.reopen();
            }
            Op::Close => {
                self.store.close();
                for (group, history) in &self.history {
                    let durable = self
                        .durable
                        .lock()
                        .unwrap()
                        .get(group)
                        .copied()
                        .unwrap_or(0);
                    assert_eq!(durable, history.len() - 1, "closing writes everything");
                }
                self.reopen();
            }
        }
        for (group, history) in &self.history {
            assert_eq!(Model::read(&self.log(*group)), *history.last().unwrap());
        }
    }

    fn payload(&mut self, bytes: u16) -> Bytes {
        self.counter += 1;
        let mut payload = self.counter.to_le_bytes().to_vec();
        payload.resize(8 + usize::from(bytes), self.counter as u8);
        Bytes::from(payload)
    }

    fn reopen(&mut self) {
        let (store, report) = open(&self.files, &self.options);
        assert_eq!(report.damaged, []);
        self.store = store;
        for (group, history) in &mut self.history {
            let found = Model::read(&self.store.group(GroupId(*group)));
            let durable = self.durable.lock().unwrap().remove(group).unwrap_or(0);
            let allowed = &history[durable..];
            assert!(
                allowed.iter().any(|model| model.is_found_as(&found)),
                "group {group}: found {found:?}, expected one of {allowed:?}"
            );
            self.has_lost_writes |= !allowed[allowed.len() - 1].is_found_as(&found);
            *history = vec![found];
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn recovery_finds_a_prefix_with_all_that_was_acknowledged(ops in prop::collection::vec(op(), 1..80)) {
        let mut harness = Harness::new();
        for op in ops {
            harness.run(op);
        }
        harness.run(Op::Crash { seed: 1 });
        harness.run(Op::Close);
    }

    #[test]
    fn destroyed_sector_has_nothing_that_was_acknowledged(ops in prop::collection::vec(op(), 1..80)) {
        let mut harness = Harness::destroying_sectors(usize::MAX);
        for op in ops {
            harness.run(op);
        }
        harness.run(Op::SyncFails { seed: 1, power_lost: true });
    }

    #[test]
    fn flipped_bit_is_dropped_or_reported_but_never_read(
        ops in prop::collection::vec(op(), 20..60),
        place in any::<u64>(),
        bit in 0u8..8,
    ) {
        let mut harness = Harness::new();
        for op in ops {
            harness.run(op);
        }
        harness.run(Op::Close);
        // After a regular close, no part of the content may be mistaken for a torn tail.
        let files: Vec<(PathBuf, Vec<u8>)> = harness.files.dump().into_iter()
            .filter(|(_, content)| !content.is_empty())
            .collect();
        let (path, content) = &files[place as usize % files.len()];
        let offset = (place >> 8) % content.len() as u64;
        harness.files.flip_bit(path, offset, bit);
        let Ok((store, report)) = LogStore::open(
            Arc::new(harness.files.clone()), Path::new("/log"), options(),
        ) else { return Ok(()) };
        for (group, history) in &harness.history {
            let log = store.group(GroupId(*group));
            let damaged = report.damaged.iter().any(|damage| damage.group.0 == *group);
            if damaged || report.unknown_refused && log.next_index().is_err() {
                prop_assert!(log.next_index().is_err());
            } else {
                let found = Model::read(&log);
                prop_assert!(history.last().unwrap().is_found_as(&found));
            }
        }
    }
}

/// Damages a file of the log while no process has it open.
fn harm(files: &MemFiles, path: &Path, offset: u64, how: u8, older: Option<&Vec<u8>>) {
    match (how, older) {
        (0, _) => files.cut(path, offset),
        (1, Some(older)) => files.put(path, older),
        _ => files.wipe(path, offset),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn damaged_file_is_never_taken_for_the_end_of_the_log(
        before in prop::collection::vec(op(), 1..40),
        after in prop::collection::vec(op(), 1..40),
        place in any::<u64>(),
        how in 0u8..3,
    ) {
        let mut harness = Harness::new();
        before.into_iter().for_each(|op| harness.run(op));
        let older = harness.files.dump();
        harness.has_lost_writes = false;
        after.into_iter().for_each(|op| harness.run(op));
        // Such a copy is not older: it has what the crash has taken, and nobody was told of.
        let how = if how == 1 && harness.has_lost_writes { 2 } else { how };
        harness.files.kill(&mut Random::new(place));
        let segments: Vec<PathBuf> = harness.files.dump().into_keys()
            .filter(|path| path.extension().is_some_and(|end| end == "log"))
            .collect();
        let path = &segments[place as usize % segments.len()];
        harm(&harness.files, path, (place >> 8) % (8 << 10), how, older.get(path));
        let Ok((store, _)) = LogStore::open(
            Arc::new(harness.files.clone()), Path::new("/log"), options(),
        ) else { return Ok(()) };
        for (group, history) in &harness.history {
            let log = store.group(GroupId(*group));
            if log.damage().is_some() {
                continue;
            }
            let found = Model::read(&log);
            let durable = harness.durable.lock().unwrap().get(group).copied().unwrap_or(0);
            let allowed = &history[durable..];
            prop_assert!(
                allowed.iter().any(|model| model.is_found_as(&found)),
                "group {}: found {:?}, expected one of {:?}", group, found, allowed
            );
        }
    }
}

#[test]
fn failed_sync_refuses_all_writes_until_the_store_is_reopened() {
    let mut harness = Harness::new();
    harness.run(Op::Append {
        group: 0,
        bytes: vec![5],
    });
    harness.run(Op::Drive);
    let results = Arc::new(Mutex::new(Vec::new()));
    let note = |results: &Arc<Mutex<Vec<bool>>>| -> skep_log::OnDurable {
        let results = Arc::clone(results);
        Box::new(move |result| results.lock().unwrap().push(result.is_ok()))
    };
    harness.files.set_faults(Faults {
        fail_sync: true,
        ..Faults::default()
    });
    harness
        .log(0)
        .save_meta(Bytes::from_static(b"a"), note(&results));
    harness.store.drive();
    harness.files.set_faults(Faults::default());
    harness
        .log(1)
        .save_meta(Bytes::from_static(b"b"), note(&results));
    harness.store.drive();
    assert_eq!(*results.lock().unwrap(), [false, false]);
    assert!(matches!(harness.store.status(), LogStatus::Failed(_)));
    let (store, _) = open(&harness.files, &options());
    assert!(matches!(store.status(), LogStatus::Open));
}

#[test]
fn nothing_is_acknowledged_while_the_disk_is_full() {
    let mut harness = Harness::new();
    harness.files.set_faults(Faults {
        space_left: Some(0),
        ..Faults::default()
    });
    harness.run(Op::Append {
        group: 0,
        bytes: vec![5],
    });
    harness.store.drive();
    assert!(harness.log(0).is_full());
    assert!(harness.durable.lock().unwrap().is_empty());
    harness.files.set_faults(Faults::default());
    while harness.store.drive() {}
    assert!(!harness.log(0).is_full());
    assert_eq!(harness.durable.lock().unwrap().get(&0), Some(&1));
}

#[test]
fn an_idle_group_does_not_keep_old_segments() {
    let mut harness = Harness::new();
    harness.run(Op::Meta { group: 1, bytes: 9 });
    harness.run(Op::Append {
        group: 1,
        bytes: vec![20, 30],
    });
    for _ in 0..100 {
        harness.run(Op::Append {
            group: 0,
            bytes: vec![600],
        });
        harness.run(Op::Purge { group: 0, up: 1 });
        while harness.store.drive() {}
    }
    assert!(
        harness.store.stats().segments < 6,
        "{:?}",
        harness.store.stats()
    );
    harness.run(Op::Crash { seed: 3 });
}

/// The kernel then considers the data written, so that another sync succeeds without writing
/// anything.
#[test]
fn data_of_a_failed_sync_is_rewritten_before_it_is_durable() {
    for seed in 0..20 {
        let mut harness = Harness::new();
        while harness.store.drive() {}
        harness.run(Op::Append {
            group: 0,
            bytes: vec![600],
        });
        harness.run(Op::SyncFails {
            seed,
            power_lost: false,
        });
        // The recovered state is relied on: a member of a group acknowledges it to the others.
        harness.run(Op::Crash { seed: !seed });
    }
}

/// The marks that were being written are destroyed too, so their durable copies must tell.
#[test]
fn destroyed_sector_of_a_packed_log_is_reported() {
    let mut reported = 0;
    for seed in 0..40 {
        let mut harness = Harness::destroying_sectors(0);
        harness.run(Op::Meta { group: 1, bytes: 1 });
        while harness.store.drive() {}
        harness.files.set_faults(Faults {
            fail_sync: true,
            ..Faults::default()
        });
        harness.log(1).save_meta(Bytes::new(), Box::new(|_| {}));
        harness.store.drive();
        harness
            .files
            .crash_destroying_sectors(&mut Random::new(seed));
        let log = open(&harness.files, &harness.options).0.group(GroupId(0));
        match log.damage() {
            Some(_) => reported += 1,
            None => assert!(log.meta().unwrap().is_some()),
        }
    }
    assert!(reported > 0);
}

#[test]
fn reset_group_is_not_missed_when_its_segment_is_gone() {
    for seed in 0..20 {
        let mut harness = Harness::new();
        harness.run(Op::Meta { group: 0, bytes: 1 });
        harness.run(Op::Close);
        harness.run(Op::Reset { group: 0 });
        for bytes in 0..8 {
            harness.run(Op::Meta { group: 1, bytes });
            while harness.store.drive() {}
        }
        harness.run(Op::Crash { seed });
    }
}
