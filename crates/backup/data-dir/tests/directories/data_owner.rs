//! The owner file of a data directory. `testdata/golden/data-owner-v1.json` is never changed; new
//! files are only added.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::path::Path;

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

#[test]
fn version_1_is_still_written_and_read() {
    let golden =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../testdata/golden/data-owner-v1.json");
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join(FILE);
    assert_eq!(Owner::read(directory.path()).unwrap(), None);
    owner().write(directory.path()).unwrap();
    if std::env::var_os("WRITE_GOLDEN").is_some() && !golden.exists() {
        fs::copy(&file, &golden).unwrap();
    }
    let expected = fs::read_to_string(golden).unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), expected);
    assert_eq!(Owner::read(directory.path()).unwrap(), Some(owner()));
}

#[test]
fn a_damaged_file_is_named() {
    let directory = tempfile::tempdir().unwrap();
    owner().write(directory.path()).unwrap();
    let file = directory.path().join(FILE);
    let written = fs::read_to_string(&file).unwrap();
    for damaged in [
        &written[..written.len() / 2],
        &written.replace("bees", "wasps"),
    ] {
        fs::write(&file, damaged).unwrap();
        let error = Owner::read(directory.path()).unwrap_err().to_string();
        assert!(error.contains(FILE), "{error}");
    }
}
