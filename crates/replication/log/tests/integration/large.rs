//! Entries that exceed the segment size.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::path::Path;
use std::sync::{Arc, mpsc};

use bytes::Bytes;
use skep_log::testkit::{MemFiles, Random};
use skep_log::{Drive, GroupId, LogOptions, LogStore};

const SEGMENT: usize = 8 << 10;

fn options() -> LogOptions {
    LogOptions {
        segment_bytes: SEGMENT as u64,
        drive: Drive::Caller,
        ..LogOptions::default()
    }
}

pub fn open(files: &MemFiles) -> LogStore {
    let (log, report) =
        LogStore::open(Arc::new(files.clone()), Path::new("/log"), options()).unwrap();
    assert_eq!(report.damaged, []);
    log
}

#[test]
fn large_entries_survive_a_crash_at_any_step() {
    for steps in 0..20 {
        let files = MemFiles::new();
        let log = open(&files);
        let group = log.group(GroupId(1));
        let (first, fits) = (group.next_index().unwrap(), options().entry_bytes_max());
        let sizes = [fits + 1, 9, fits, 5 * SEGMENT, fits + SEGMENT, 9, fits];
        let entries = Vec::from_iter(
            (first..).zip(sizes.map(|size| Bytes::from(vec![size as u8 | 1; size]))),
        );
        let (tell, told) = mpsc::channel();
        for entry in &entries {
            let tell = tell.clone();
            group.append(
                vec![entry.clone()],
                Box::new(move |result| drop(tell.send(result))),
            );
        }
        for _ in 0..steps {
            log.drive();
        }
        let acknowledged = told.try_iter().map(Result::unwrap).count();
        files.crash(&mut Random::new(steps));
        drop((group, log));

        let log = open(&files);
        let group = log.group(GroupId(1));
        let kept = (group.next_index().unwrap() - first) as usize;
        assert!(kept >= acknowledged);
        group.append(entries[kept..].to_vec(), Box::new(Result::unwrap));
        while log.drive() {}
        let end = group.durable_next().unwrap();
        assert!(group.read(first..end, usize::MAX).unwrap() == entries);

        group.purge_before(end);
        group.append(vec![(end, vec![1; fits].into())], Box::new(Result::unwrap));
        while log.drive() {}
        assert!(
            files
                .dump()
                .iter()
                .all(|(path, file)| path.ends_with("synced") || file.len() <= SEGMENT)
        );
    }
}
