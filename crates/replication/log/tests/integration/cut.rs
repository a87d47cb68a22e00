//! Log files that are truncated, zeroed, replaced by older copies or removed after a sync: this is
//! damage and not the end of the log.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use skep_log::testkit::{Faults, MemFiles, Random};
use skep_log::{Drive, GroupId, LogOptions, LogStatus, LogStore, RecoveryReport};

const MARKS: &str = "/log.synced";

fn options() -> LogOptions {
    LogOptions {
        segment_bytes: 16 << 10,
        segments_kept: 1,
        padded_segments_max: 0,
        salt: 7,
        drive: Drive::Caller,
        marks: Some(MARKS.into()),
        ..LogOptions::default()
    }
}

fn open(files: &MemFiles) -> (LogStore, RecoveryReport) {
    LogStore::open(Arc::new(files.clone()), Path::new("/log"), options()).unwrap()
}

fn segment(number: u64) -> PathBuf {
    Path::new("/log").join(format!("segment-{number:016x}.log"))
}

/// Appends an entry without waiting for it. The result says whether it is durable.
fn submit(store: &LogStore, group: u32) -> Arc<Mutex<bool>> {
    let log = store.group(GroupId(group));
    let next = log.next_index().unwrap();
    let entry = Bytes::from(format!("{next:03} of group {group} {:300}", ""));
    let durable = Arc::new(Mutex::new(false));
    let told = Arc::clone(&durable);
    let done = move |result: Result<(), _>| *told.lock().unwrap() = result.is_ok();
    log.append(vec![(next, entry)], Box::new(done));
    durable
}

fn append(store: &LogStore, group: u32, count: u64) {
    for _ in 0..count {
        let durable = submit(store, group);
        while store.drive() {}
        assert!(*durable.lock().unwrap());
    }
}

/// In the first segment, group 1 has one entry, followed by twelve of group 2.
fn written(files: &MemFiles) -> LogStore {
    let (store, _) = open(files);
    for group in [1, 2] {
        let log = store.group(GroupId(group));
        log.save_meta(Bytes::from(format!("vote of {group}")), Box::new(|_| {}));
    }
    append(&store, 1, 1);
    append(&store, 2, 12);
    store
}

fn damaged(report: &RecoveryReport) -> Vec<u32> {
    assert!(!report.unknown_refused, "{report:?}");
    report.damaged.iter().map(|one| one.group.0).collect()
}

/// Something that somebody does, and what it is called.
type Harm = (&'static str, Box<dyn Fn(&MemFiles)>);

/// Ways to damage the files of a stopped node.
fn harms(before: &BTreeMap<PathBuf, Vec<u8>>) -> Vec<Harm> {
    let old = before[&segment(1)].clone();
    vec![
        ("cut", Box::new(|files| files.cut(&segment(1), 4 << 10))),
        (
            "cut to nothing",
            Box::new(|files| files.cut(&segment(1), 0)),
        ),
        ("zeroed", Box::new(|files| files.wipe(&segment(1), 4 << 10))),
        ("all zeros", Box::new(|files| files.wipe(&segment(1), 0))),
        (
            "replaced by an older copy",
            Box::new(move |files| files.put(&segment(1), &old)),
        ),
        ("removed", Box::new(|files| remove(files, &segment(1)))),
    ]
}

fn remove(files: &MemFiles, path: &Path) {
    use skep_log::FileSystem;
    files.remove(path).unwrap();
    files.sync_dir(Path::new("/log")).unwrap();
}

#[test]
fn data_cut_off_after_its_sync_is_damage_and_can_be_restored() {
    let before = MemFiles::new();
    let (store, _) = open(&before);
    for group in [1, 2] {
        let log = store.group(GroupId(group));
        log.save_meta(Bytes::from(format!("vote of {group}")), Box::new(|_| {}));
    }
    append(&store, 1, 1);
    append(&store, 2, 2);
    let harms = harms(&before.dump());
    for (name, harm) in harms {
        let files = MemFiles::new();
        drop(written(&files));
        files.kill(&mut Random::new(1));
        let whole = files.dump().remove(&segment(1)).unwrap();
        harm(&files);
        // The damage is also reported after several starts, whether the store was closed or not.
        for start in 0..3 {
            let (store, report) = open(&files);
            let lost = damaged(&report);
            assert!(lost.contains(&2), "{name}, start {start}: {report:?}");
            let all_is_gone = ["cut to nothing", "all zeros", "removed"].contains(&name);
            assert_eq!(lost.contains(&1), all_is_gone, "{name}: {report:?}");
            let log = store.group(GroupId(2));
            let refused = log.next_index().unwrap_err().to_string();
            assert!(
                refused.contains("segment-0000000000000001.log"),
                "{refused}"
            );
            let had = log.remembered().unwrap();
            assert_eq!(had.meta.unwrap(), "vote of 2");
            assert_eq!(had.next_index, 12);
            assert_eq!(had.last_entry.unwrap(), "011 of group 2  ");
            if !all_is_gone {
                append(&store, 1, 3);
            }
            match start {
                0 => files.kill(&mut Random::new(2)),
                1 => store.close(),
                _ => files.crash(&mut Random::new(3)),
            }
        }
        files.put(&segment(1), &whole);
        let (store, report) = open(&files);
        assert_eq!(damaged(&report), [] as [u32; 0], "{name}");
        assert_eq!(store.group(GroupId(2)).next_index().unwrap(), 12);
        append(&store, 2, 1);
    }
}

#[test]
fn a_damaged_group_begins_anew_when_it_is_reset() {
    let files = MemFiles::new();
    drop(written(&files));
    files.kill(&mut Random::new(1));
    files.cut(&segment(1), 4 << 10);
    let (store, _) = open(&files);
    let log = store.group(GroupId(2));
    log.reset(Box::new(|result| result.unwrap()));
    append(&store, 2, 2);
    for power_lost in [true, false] {
        match power_lost {
            true => files.crash(&mut Random::new(2)),
            false => files.kill(&mut Random::new(2)),
        }
        let (store, report) = open(&files);
        assert_eq!(damaged(&report), [] as [u32; 0]);
        let next = |group| store.group(GroupId(group)).next_index().unwrap();
        assert_eq!((next(1), next(2)), (1, 2));
    }
}

#[test]
fn a_log_directory_that_is_gone_or_set_back_is_noticed() {
    for set_back in [false, true] {
        let files = MemFiles::new();
        let store = written(&files);
        let old = files.dump();
        append(&store, 1, 1);
        append(&store, 2, 1);
        store.close();
        for path in files.dump().into_keys() {
            if path.starts_with("/log") {
                remove(&files, &path);
            }
        }
        for (path, content) in old.iter().filter(|(path, _)| path.starts_with("/log")) {
            if set_back {
                files.put(path, content);
            }
        }
        let (_, report) = open(&files);
        assert_eq!(damaged(&report), [1, 2], "set back: {set_back}");
    }
}

/// A log without marks, as written by earlier releases.
#[test]
fn a_file_that_was_cut_is_noticed_by_its_length_alone() {
    let files = MemFiles::new();
    drop(written(&files));
    files.crash(&mut Random::new(1));
    remove(&files, Path::new(MARKS));
    files.cut(&segment(1), 4 << 10);
    for _ in 0..3 {
        let (store, report) = open(&files);
        assert!(report.unknown_refused, "any group may have been there");
        for group in [1, 2, 3] {
            assert!(store.group(GroupId(group)).next_index().is_err());
        }
        store.close();
    }
}

#[test]
fn after_a_loss_of_power_the_marks_are_behind_and_no_damage() {
    for seed in 0..200 {
        let files = MemFiles::new();
        let store = written(&files);
        append(&store, 1 + seed as u32 % 3, seed % 40);
        files.crash(&mut Random::new(seed));
        let (store, report) = open(&files);
        assert_eq!(damaged(&report), [] as [u32; 0], "seed {seed}");
        append(&store, 3, 1);
        files.kill(&mut Random::new(seed));
        // Data removed now certainly existed, so its loss is noticed.
        files.wipe(&segment(1), 2 << 10);
        assert!(!open(&files).1.damaged.is_empty(), "seed {seed}");
    }
}

/// Found by random crashes: the marks of two groups had the same position, and one of them was
/// lost.
#[test]
fn marks_that_are_lost_are_written_where_no_others_are() {
    let files = MemFiles::new();
    written(&files).close();
    let mut marks = files.dump().remove(Path::new(MARKS)).unwrap();
    // The three copies of the first group's mark.
    marks[..3 * 512].fill(0);
    files.put(Path::new(MARKS), &marks);
    let (store, report) = open(&files);
    assert_eq!(damaged(&report), [] as [u32; 0]);
    append(&store, 1, 1);
    append(&store, 1, 1);
    files.kill(&mut Random::new(1));
    files.wipe(&segment(1), 0);
    assert_eq!(damaged(&open(&files).1), [1, 2]);
}

#[test]
fn a_disk_that_is_full_only_when_it_syncs_is_waited_for() {
    for seed in 0..20 {
        let files = MemFiles::new();
        let store = written(&files);
        files.set_faults(Faults {
            sync_is_full: true,
            ..Faults::default()
        });
        let log = store.group(GroupId(2));
        let durable = Arc::new(Mutex::new(0));
        let told = Arc::clone(&durable);
        let done = move |result: Result<(), _>| *told.lock().unwrap() += i32::from(result.is_ok());
        log.append(vec![(12, Bytes::from("late"))], Box::new(done));
        for _ in 0..5 {
            store.drive();
        }
        assert!(matches!(store.status(), LogStatus::Full(_)));
        assert_eq!(*durable.lock().unwrap(), 0);
        files.set_faults(Faults::default());
        while store.drive() {}
        assert!(matches!(store.status(), LogStatus::Open));
        assert_eq!(*durable.lock().unwrap(), 1);
        files.crash(&mut Random::new(seed));
        let (store, _) = open(&files);
        let read = store.group(GroupId(2)).read(12..13, 1).unwrap();
        assert_eq!(read, [(12, Bytes::from("late"))], "it was written anew");
    }
}

/// The entry may fit while the mark beside it does not.
#[test]
fn full_disk_is_waited_for_wherever_the_space_ends() {
    for space_left in (0..3_000).step_by(100) {
        let files = MemFiles::new();
        let store = written(&files);
        while store.drive() {}
        files.set_faults(Faults {
            space_left: Some(space_left),
            ..Faults::default()
        });
        let durable = submit(&store, 2);
        for _ in 0..5 {
            store.drive();
        }
        files.set_faults(Faults::default());
        while store.drive() {}
        assert!(*durable.lock().unwrap(), "{space_left}");
        let status = store.status();
        assert!(
            matches!(status, LogStatus::Open),
            "{space_left}: {status:?}"
        );
    }
}
