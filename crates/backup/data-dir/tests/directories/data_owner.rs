//! The owner file of a data directory. `testdata/golden/data-owner-v1.json` is never changed; new
//! files are only added.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;

use skep_data_dir::Owner;

const FILE: &str = "owner.json";

fn owner() -> Owner {
    Owner {
        cluster: "bees".to_owned(),
        node_id: 1,
        cluster_size: 3,
        partitions_count: 4,
        replication_factor: 2,
        kept: [1, 2, 4].into(),
        begun: [1, 2].into(),
        empty_start: Default::default(),
        led: [1, 2, 3, 4].into(),
        directory: "0123456789abcdef".to_owned(),
        record: Default::default(),
        others: [(0, "fedcba9876543210".to_owned())].into(),
    }
}

const GOLDEN: &str = include_str!("../../../../../testdata/golden/data-owner-v1.json");

#[test]
fn version_1_is_read_and_replaced_by_the_next_write() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join(FILE);
    assert_eq!(Owner::read(directory.path()).unwrap(), None);
    fs::write(&file, GOLDEN).unwrap();
    assert_eq!(Owner::read(directory.path()).unwrap(), Some(owner()));
    owner().write(directory.path()).unwrap();
    assert!(!file.exists());
    assert_eq!(Owner::read(directory.path()).unwrap(), Some(owner()));
}

#[test]
fn a_damaged_file_is_named() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join(FILE);
    for damaged in [
        &GOLDEN[..GOLDEN.len() / 2],
        &GOLDEN.replace("bees", "wasps"),
    ] {
        fs::write(&file, damaged).unwrap();
        let error = Owner::read(directory.path()).unwrap_err().to_string();
        assert!(error.contains(FILE), "{error}");
    }
}
