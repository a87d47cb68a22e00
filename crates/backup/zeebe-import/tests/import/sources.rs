//! Data directories: the proof that a state is complete and current, and what stops a whole import.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use skep_zeebe_import::testkit::{Logged, POSITION, Zeebe};
use skep_zeebe_import::{ImportError, Proof, Request};

use crate::harness::{ON_2, no_progress, request, start, task, with_task};

const REPLICA: &str = "raft-partition/partitions/2";
const LOCK: &str = ".raft-partition-partition-2.lock";
const LOG: &str = "raft-partition-partition-2-1.log";

/// Three brokers of 8.5 with an instance. Returns its job too.
fn cluster() -> (Zeebe, i64) {
    let mut zeebe = Zeebe::new(5, 2);
    zeebe.brokers = 3;
    let root = start(&mut zeebe, &with_task().end());
    let (_, job) = task(&mut zeebe, root, "task");
    (zeebe, job)
}

/// The proof of partition 2, or the error with its variant.
fn outcome(zeebe: &Zeebe, change: impl FnOnce(&mut Request)) -> Result<Proof, String> {
    let directory = tempfile::tempdir().unwrap();
    let mut request = request(zeebe, directory.path());
    change(&mut request);
    let before = contents(directory.path());
    let converted = skep_zeebe_import::convert(&request, &no_progress());
    assert!(
        contents(directory.path()) == before,
        "the source has changed"
    );
    let converted = converted.map_err(|error: ImportError| format!("{error:?}"))?;
    assert_eq!(converted.report.totals.jobs, 1);
    Ok(converted.report.partitions[1].proof)
}

fn contents(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path())
    {
        match path.is_dir() {
            true => files.extend(contents(&path)),
            false => drop(files.insert(path.clone(), fs::read(path).unwrap())),
        }
    }
    files
}

fn assert_fails(outcome: Result<Proof, String>, variant: &str, text: &str) {
    let error = outcome.expect_err(text);
    assert!(
        error.starts_with(variant) && error.contains(text),
        "'{text}': {error}"
    );
}

/// Removes a file or directory of partition 2 from every broker.
fn remove(request: &Request, name: &str) {
    for path in request
        .directories
        .iter()
        .map(|it| it.join(REPLICA).join(name))
    {
        fs::remove_file(&path)
            .or_else(|_| fs::remove_dir_all(&path))
            .unwrap();
    }
}

/// Changes a byte in a file of partition 2 on a broker.
fn damage(directory: &Path, end_of_name: &str, offset: usize) {
    let mut files = contents(&directory.join(REPLICA)).into_iter();
    let (path, mut bytes) = files
        .find(|it| it.0.to_str().unwrap().ends_with(end_of_name))
        .unwrap();
    bytes[offset] ^= 1;
    fs::write(path, bytes).unwrap();
}

fn status(request: &mut Request, phase: &str, position: i64) {
    let leader = format!(
        r#"{{"role":"LEADER","processedPosition":{position},"streamProcessorPhase":"{phase}"}}"#
    );
    let follower = r#"{"role":"FOLLOWER","processedPosition":1,"streamProcessorPhase":"REPLAY"}"#;
    let responses = format!(r#"{{"1":{leader},"2":{follower}}} {{"1":{follower},"2":{leader}}}"#);
    request.statuses = vec![("status.json".into(), responses)];
}

#[test]
fn state_that_is_unknown_or_unfinished_stops_the_import() {
    type Change = fn(&mut Zeebe, i64);
    #[rustfmt::skip]
    let cases: [(&str, &str, Change); 12] = [
        ("Refused", "'8.9.0' is not supported", |z, _| z.set_version("8.9.0")),
        ("Refused", "'8.6.0-alpha1' is not supported", |z, _| z.set_version("8.6.0-alpha1")),
        ("Refused", "table 200, which is unknown", |z, job| z.mark(200, job)),
        ("Refused", "table 96, which is unknown", |z, _| z.route(2, 2)),
        ("Refused", "unknown field 'novelty'", |z, job| z.set_job(job, "novelty", 1)),
        ("Refused", "unknown jobState 'NEW'", |z, job| z.set(17, job, "jobState", "NEW")),
        ("Refused", "has not reached all partitions", |z, job| { z.mark(52, job); z.mark(53, job) }),
        ("Refused", "differ in definition", |z, _| { let mut other = Zeebe::new(5, 2); other.deploy("p", &with_task().end_at("other").xml()); z.states[1] = other.states.remove(1); }),
        ("Refused", "belongs on partition 2", |z, _| { z.message_partitions = 1; z.publish("m", ON_2, "", "{}"); }),
        ("Refused", "lags", |z, _| z.log.push(Logged::event(POSITION + 3, POSITION + 2))),
        ("Refused", "102 is not processed", |z, _| z.log.push(Logged::command(POSITION + 2, POSITION))),
        ("Damaged", "'retries' is missing or has a wrong value", |z, job| z.set_job(job, "retries", "3")),
    ];
    for (variant, text, change) in cases {
        let (mut zeebe, job) = cluster();
        change(&mut zeebe, job);
        assert_fails(outcome(&zeebe, |_| {}), variant, text);
    }
}

#[test]
fn incomplete_or_damaged_directories_stop_the_import() {
    type Change = fn(&mut Request);
    #[rustfmt::skip]
    let cases: [(&str, &str, Change); 14] = [
        ("Refused", "lack partition 2", |it| remove(it, "")),
        ("Refused", "has no snapshot", |it| remove(it, "snapshots")),
        ("Refused", "log is missing", |it| remove(it, LOG)),
        ("Refused", "only 1 of its 3 replicas", |it| it.directories.truncate(1)),
        ("Refused", "only 1 of its 3 replicas", |it| it.directories = vec![it.directories[0].clone(); 2]),
        ("Arguments", "both of broker 0", |it| fs::write(it.directories[1].join(REPLICA).join(LOCK), "0").unwrap()),
        ("Refused", "log is missing or incomplete", |it| remove(it, LOCK)),
        ("Refused", "PROCESSING, not PAUSED", |it| status(it, "PROCESSING", POSITION)),
        ("Refused", "lags", |it| status(it, "PAUSED", POSITION + 1)),
        ("Refused", "is outdated", |it| status(it, "PAUSED", POSITION - 1)),
        ("Damaged", "wrong checksum", |it| damage(&it.directories[0], LOG, 200)),
        ("Damaged", ".sst", |it| it.directories.iter().for_each(|it| damage(it, ".sst", 20))),
        ("Arguments", "topology has 2", |it| it.partitions = Some(3)),
        ("Arguments", "no data directory", |it| it.directories[0].push("raft-partition")),
    ];
    for (variant, text, change) in cases {
        assert_fails(outcome(&cluster().0, change), variant, text);
    }
}

#[test]
fn majority_of_logs_or_a_paused_leader_is_a_proof() {
    let (zeebe, _) = cluster();
    let majority = outcome(&zeebe, |it| it.directories.truncate(2));
    assert_eq!(majority, Ok(Proof::Logs));
    let paused = outcome(&zeebe, |request| {
        request.directories.truncate(1);
        remove(request, LOG);
        status(request, "PAUSED", POSITION);
    });
    assert_eq!(paused, Ok(Proof::Status));
}

#[test]
fn prepared_segment_is_ignored_unless_it_should_have_entries() {
    let (zeebe, _) = cluster();
    let write = |request: &mut Request, name: &str, length| {
        let path = request.directories[0].join(REPLICA).join(name);
        fs::write(path, vec![0; length]).unwrap();
    };
    for length in [0, 4096] {
        let next = |it: &mut Request| write(it, "raft-partition-partition-2-2.log", length);
        assert_eq!(outcome(&zeebe, next), Ok(Proof::Logs));
        let erased = outcome(&zeebe, |it| write(it, LOG, length));
        assert_fails(erased, "Damaged", "has flushed the entries");
    }
}

#[test]
fn compacted_log_may_begin_with_an_older_version() {
    let mut old = Zeebe::new(1, 2);
    (old.first_index, old.log) = (1_000, vec![Logged::command(POSITION - 1, -1)]);
    let other = tempfile::tempdir().unwrap();
    let old = old.write(other.path()).unwrap()[0].join(REPLICA).join(LOG);
    let compact = |request: &mut Request| {
        for replica in request.directories.iter().map(|it| it.join(REPLICA)) {
            let segment = |end| replica.join(format!("raft-partition-partition-2-{end}"));
            fs::rename(replica.join(LOG), segment("10.log")).unwrap();
            fs::copy(&old, segment("9.log")).unwrap();
            fs::copy(&old, segment("8.log_0-deleted")).unwrap();
        }
    };
    let (mut zeebe, _) = cluster();
    zeebe.first_index = 1_002;
    assert_eq!(outcome(&zeebe, compact), Ok(Proof::Logs));
    zeebe.first_index = 1_003;
    assert_fails(outcome(&zeebe, compact), "Damaged", "entries are missing");
}

#[test]
fn other_snapshots_and_files_are_ignored() {
    let litter = |request: &mut Request| {
        let (data, replica) = (
            &request.directories[0],
            request.directories[0].join(REPLICA),
        );
        let partitions = data.join("raft-partition/partitions");
        for directory in [data, &partitions, &replica, &replica.join("snapshots")] {
            fs::create_dir(directory.join("lost+found")).unwrap();
        }
        for name in [
            ".processorPaused",
            ".exporterPaused",
            "snapshots/1-1-1-1.checksum",
        ] {
            fs::write(replica.join(name), "").unwrap();
        }
        let names = [
            "snapshots/1-1-1-1",
            "snapshots/9-1-900-900-0-5e",
            "pending/9-1-900-900-1",
            "bootstrap-snapshots/1-1-0-0-0",
        ];
        for name in names {
            skep_zeebe_import::rocksdb::testkit::write(&replica.join(name), [].into_iter())
                .unwrap();
        }
        // Its transfer was interrupted.
        fs::remove_file(replica.join(names[1]).join("CURRENT")).unwrap();
    };
    assert_eq!(outcome(&cluster().0, litter), Ok(Proof::Logs));
}

#[test]
fn replica_that_was_removed_is_no_part_of_a_majority() {
    let (mut zeebe, _) = cluster();
    let (mut before, other) = (zeebe.clone(), tempfile::tempdir().unwrap());
    (before.brokers, zeebe.configuration_index) = (7, 2);
    let before = before.write(other.path()).unwrap();
    let given = |current: usize, removed: usize| {
        outcome(&zeebe, |request| {
            request.directories.truncate(current);
            request
                .directories
                .extend_from_slice(&before[3..3 + removed]);
        })
    };
    assert_fails(given(1, 3), "Refused", "only 1 of its 3 replicas");
    assert_eq!(given(2, 1), Ok(Proof::Logs));
}

#[test]
fn replica_that_has_never_joined_is_ignored() {
    let unconfigured = |request: &mut Request| {
        let replica = request.directories[2].join(REPLICA);
        fs::remove_dir_all(&replica).unwrap();
        fs::create_dir(&replica).unwrap();
        for name in ["conf", "meta"].map(|it| format!("raft-partition-partition-2.{it}")) {
            fs::write(replica.join(name), [0; 32]).unwrap();
        }
    };
    assert_eq!(outcome(&cluster().0, unconfigured), Ok(Proof::Logs));
}

#[test]
fn backup_of_zeebe_is_refused_with_the_way_on() {
    let backup = |request: &mut Request| {
        request.directories = vec![request.work_directory.join("backups")];
        fs::create_dir_all(request.directories[0].join("1/7/0/segments")).unwrap();
    };
    let way_on = "restore the backup with Zeebe first";
    assert_fails(outcome(&cluster().0, backup), "Arguments", way_on);
}

#[test]
fn damaged_snapshot_is_replaced_by_that_of_a_replica() {
    let damaged = |it: &mut Request| damage(&it.directories[0], ".sst", 20);
    assert_eq!(outcome(&cluster().0, damaged), Ok(Proof::Logs));
}

#[test]
fn commands_that_need_no_processing_are_no_obstacle() {
    let (mut zeebe, _) = cluster();
    zeebe.log.push(Logged {
        is_processed: true,
        ..Logged::command(POSITION + 2, POSITION)
    });
    // A client's command that has arrived after the pause was never answered.
    zeebe.log.push(Logged::command(POSITION + 3, -1));
    assert_eq!(outcome(&zeebe, |_| {}), Ok(Proof::Logs));
}

#[test]
fn changed_clock_stops_the_import_until_it_is_reset() {
    let (mut zeebe, _) = cluster();
    zeebe.set_version("8.6.0");
    zeebe.set_clock("PIN");
    assert_fails(outcome(&zeebe, |_| {}), "Refused", "clock is pinned");
    zeebe.set_clock("NONE");
    assert_eq!(outcome(&zeebe, |_| {}), Ok(Proof::Logs));
}

#[test]
fn old_zeebe_needs_the_number_of_its_partitions() {
    let failed = outcome(&Zeebe::new(3, 2), |it| it.partitions = None);
    assert_fails(failed, "Arguments", "--partitions");
    let failed = outcome(&Zeebe::new(3, 2), |it| it.partitions = Some(3));
    assert_fails(failed, "Refused", "lack partition 3");
}

#[test]
fn single_replicas_of_two_clusters_are_refused() {
    let (mut zeebe, _) = cluster();
    zeebe.brokers = 1;
    let other = tempfile::tempdir().unwrap();
    let other = zeebe
        .write(other.path())
        .map(|it| (it[0].clone(), other))
        .unwrap();
    let lock = "raft-partition/partitions/1/.raft-partition-partition-1.lock";
    fs::write(other.0.join(lock), "1").unwrap();
    let outcome = outcome(&zeebe, |it| it.directories.push(other.0.clone()));
    assert_fails(outcome, "Arguments", "has one replica, but 2");
}
