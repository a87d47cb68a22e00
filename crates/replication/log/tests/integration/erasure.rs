//! The bytes of purged entries leave the files.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use bytes::Bytes;
use skep_log::testkit::{MemFiles, Random};
use skep_log::{GroupId, LogStore};

use crate::large::open;

const SECRET: &[u8] = b"a customer's address";
const KEPT: Bytes = Bytes::from_static(b"kept");

fn has_secret(files: &MemFiles) -> bool {
    files
        .dump()
        .values()
        .any(|file| file.windows(SECRET.len()).any(|it| it == SECRET))
}

fn step(log: &LogStore) -> bool {
    log.flush_purges();
    log.drive()
}

#[test]
fn erasure_keeps_live_entries_through_a_crash_at_any_step() {
    for (entries, steps) in [1, 2, 5, 12]
        .into_iter()
        .flat_map(|it| (0..12).map(move |steps| (it, steps)))
    {
        let files = MemFiles::new();
        let log = open(&files);
        let group = log.group(GroupId(1));
        let first = group.next_index().unwrap();
        let last = first + entries;
        group.save_meta(KEPT, Box::new(Result::unwrap));
        for index in first..=last {
            let entry = if index == last {
                KEPT
            } else {
                SECRET.repeat(100).into()
            };
            group.append(vec![(index, entry)], Box::new(Result::unwrap));
            group.purge_before(index);
            while step(&log) {}
        }
        assert!(has_secret(&files));
        log.erase();
        for _ in 0..steps {
            step(&log);
        }
        assert!(log.is_erasing() || !has_secret(&files));
        files.crash(&mut Random::new(steps));
        drop((group, log));

        for _ in 0..2 {
            let log = open(&files);
            log.erase();
            while step(&log) {}
            assert!(
                !log.is_erasing() && !has_secret(&files),
                "{entries} entries, {steps} steps"
            );
            let group = log.group(GroupId(1));
            assert_eq!(
                group.read(last..last + 1, usize::MAX).unwrap(),
                [(last, KEPT)]
            );
            assert_eq!(group.meta().unwrap(), Some(KEPT));
        }
    }
}
