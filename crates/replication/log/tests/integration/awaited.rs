//! The log tells whether anybody waits for its disk.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::path::Path;
use std::sync::{Arc, mpsc};

use bytes::Bytes;
use skep_log::testkit::{Faults, MemFiles};
use skep_log::{Drive, GroupId, LogOptions, LogStore};

/// A log with one entry that is not written yet.
fn appended(files: &MemFiles) -> LogStore {
    let options = LogOptions {
        segment_bytes: 64 << 10,
        drive: Drive::Caller,
        ..LogOptions::default()
    };
    let (log, _) = LogStore::open(Arc::new(files.clone()), Path::new("/log"), options).unwrap();
    while log.drive() {}
    assert!(!log.stats().is_awaited);
    let group = log.group(GroupId(1));
    let entry = (group.next_index().unwrap(), Bytes::from_static(b"entry"));
    group.append(vec![entry], Box::new(drop));
    log
}

#[test]
fn it_is_awaited_until_the_sync_has_ended() {
    let files = MemFiles::new();
    let log = appended(&files);
    assert!(log.stats().is_awaited);
    let ((tell, told), meanwhile) = (mpsc::channel(), log.clone());
    files.before_next_sync(move || tell.send(meanwhile.stats().is_awaited).unwrap());
    while log.drive() {}
    assert_eq!(told.try_recv(), Ok(true));
    assert!(!log.stats().is_awaited);
    log.group(GroupId(1)).purge_before(1);
    assert!(!log.stats().is_awaited, "a purge waits for the next entry");
}

#[test]
fn a_full_disk_is_not_awaited_since_background_work_may_make_room() {
    let files = MemFiles::new();
    let log = appended(&files);
    files.set_faults(Faults {
        sync_is_full: true,
        ..Faults::default()
    });
    log.drive();
    assert!(log.group(GroupId(1)).is_full());
    assert!(!log.stats().is_awaited);
}
