//! The continuous backup of whole brokers: what was acknowledged is in the store soon after,
//! whoever leads, and whatever becomes of the store meanwhile.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use skep_backup::history::{Search, Wanted, find_moment};
use skep_backup::journal::{Moment, read_journal};
use skep_backup::{PartitionId, RetryPolicy};
use skep_blob::{BlobRef, LocalBlobStore};
use skep_protocol::LogEntry;

use crate::common::cluster::Cluster;
use crate::common::orders::{Created, Load, create, deploy, each_once};
use crate::common::{PAUSE, Place, Running, TIMEOUT};

const PARTITIONS: u32 = 2;

pub fn store_of(place: &Place) -> BlobRef {
    let path = place.variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    Arc::new(LocalBlobStore::open(path.as_ref()).unwrap())
}

async fn newest(store: &BlobRef, partition_count: u32) -> Moment {
    let search = Search {
        partition_count,
        state_version_max: skep_protocol::FeatureLevel::LATEST.0,
        now_ms: 0,
        retry: RetryPolicy::never(),
    };
    let found = find_moment(&**store, Wanted::Newest, &search);
    found.await.unwrap()
}

/// A chosen retention. The default one takes a base backup for each timeline at a time that a test
/// cannot foresee, and [`recorded`] lacks the keys from before the latest base.
pub const KEEP_ALL: [&str; 2] = ["ZEEBE_BROKER_DATA_BACKUP_RETENTION_WINDOW", "none"];

/// Keys of all records behind the backup, up to the latest moment.
pub async fn recorded(store: &BlobRef, partitions: u32) -> BTreeSet<i64> {
    let moment = newest(store, partitions).await;
    assert_eq!(moment.gap, None);
    let mut keys = BTreeSet::new();
    for partition in 1..=partitions {
        let mut emit = |entry: bytes::Bytes| {
            let LogEntry::Batch(batch) = LogEntry::decode(&entry).unwrap() else {
                panic!("only batches are passed on")
            };
            keys.extend(batch.records.iter().map(|record| record.key.0));
            Ok(())
        };
        let (partition, retry) = (PartitionId(partition), RetryPolicy::never());
        let read = read_journal(store, &moment, partition, &retry, &mut emit);
        read.await.unwrap();
    }
    keys
}

/// Waits until the latest moment has all of these instances.
#[track_caller]
pub fn await_recorded(place: &Place, partitions: u32, created: &Created) {
    let store = store_of(place);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let end = Instant::now() + TIMEOUT;
    loop {
        let recorded = runtime.block_on(recorded(&store, partitions));
        let missing = created.keys.iter().filter(|key| !recorded.contains(key));
        let missing = missing.count();
        if missing == 0 {
            return;
        }
        assert!(Instant::now() < end, "{missing} instances are missing");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn the_journal_has_what_was_acknowledged_whoever_leads() {
    let mut cluster = Cluster::new(3, PARTITIONS, 3);
    let backup = "ZEEBE_BROKER_DATA_BACKUP";
    cluster.set(&format!("{backup}_CONTINUOUS"), "true");
    cluster.set(KEEP_ALL[0], KEEP_ALL[1]);
    cluster.set(&format!("{backup}_CONTINUOUSINTERVAL"), "200ms");
    cluster.set(&format!("{backup}_CHECKPOINTINTERVAL"), "100ms");
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    deploy(&cluster.places[0]);
    cluster.places[0].take_backup(1);
    let leader = cluster.topology(0).leader(1).unwrap();
    let asked = (leader + 1) % 3;

    let load = Load::begin(&[&cluster.places[asked]], 4);
    load.await_more(100);
    brokers[leader].take().unwrap().kill();
    load.await_more(100);
    let created = load.end();

    await_recorded(&cluster.places[0], PARTITIONS, &created);
    let left = brokers.into_iter().flatten();
    left.for_each(Running::kill);
}

#[test]
fn a_lost_partition_makes_the_others_unrestorable() {
    let mut cluster = Cluster::new(2, PARTITIONS, 1);
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let mut brokers = cluster.start();
    let await_restorable = |value: u8| {
        let (line, end) = (
            format!("\nskep_backup_restorable {value}\n"),
            Instant::now() + TIMEOUT,
        );
        while !cluster.places[1].get("/metrics").1.contains(&line) {
            assert!(Instant::now() < end, "no {line}");
            std::thread::sleep(PAUSE);
        }
    };
    await_restorable(1);
    brokers.remove(0).kill();
    await_restorable(0);
    let (_, health) = cluster.places[1].get("/actuator/health");
    assert!(health.contains("cannot be restored"), "{health}");
    brokers.remove(0).kill();
}

/// Waits until a metric of partition 1 has this value.
#[track_caller]
fn await_metric(place: &Place, name: &str, value: u64) {
    let line = format!("{name}{{partition=\"1\"}} {value}\n");
    let end = Instant::now() + TIMEOUT;
    loop {
        let (_, metrics) = place.get("/actuator/prometheus");
        if metrics.contains(&line) {
            return;
        }
        assert!(Instant::now() < end, "{name} is not {value}");
        std::thread::sleep(PAUSE);
    }
}

/// A broker with a short interval, and a backup.
fn continuous(partitions: u32) -> (Place, Running) {
    let mut place = Place::new(partitions);
    let backup = "ZEEBE_BROKER_DATA_BACKUP";
    place.set(&format!("{backup}_CONTINUOUS"), "true");
    place.set(KEEP_ALL[0], KEEP_ALL[1]);
    place.set(&format!("{backup}_CONTINUOUSINTERVAL"), "200ms");
    place.set(&format!("{backup}_CHECKPOINTINTERVAL"), "100ms");
    let broker = place.start();
    deploy(&place);
    place.take_backup(1);
    (place, broker)
}

#[test]
fn a_store_that_is_away_only_delays_the_journal() {
    let (place, broker) = continuous(1);
    let backups = place.directory.path().join("backups");
    let aside = place.directory.path().join("aside");
    std::fs::rename(&backups, &aside).unwrap();
    let created = create(&place, 20);
    await_metric(&place, "skep_journal_failing", 1);
    for told in [place.skep(&["status"]), place.fails(&["backup", "list"]).1] {
        assert!(
            told.contains("cannot use its backup store") && !told.contains("has everything"),
            "{told}"
        );
    }
    let created = created.and(create(&place, 20));
    std::fs::rename(&aside, &backups).unwrap();
    await_recorded(&place, 1, &created);
    await_metric(&place, "skep_journal_failing", 0);
    for command in [&["status"][..], &["backup", "list"]] {
        let told = place.skep(command);
        assert!(told.contains("The continuous backup "), "{told}");
    }

    // A broker that stops stores what is left, and the next one goes on from there.
    let last = create(&place, 20);
    assert_eq!(broker.stop(), Some(0));
    let broker = place.start();
    let created = created.and(last).and(create(&place, 1));
    await_recorded(&place, 1, &created);
    await_metric(&place, "skep_journal_gaps_total", 0);
    broker.kill();
}

#[test]
fn a_restored_cluster_may_be_lost_again_at_once() {
    let (place, mut broker) = continuous(2);
    let mut created = Created::default();
    for _ in 0..3 {
        created = created.and(create(&place, 30));
        await_recorded(&place, 2, &created);
        broker.kill();
        place.lose_data();
        place.skep(&["restore", "--to", "now"]);
        broker = place.start();
    }
    // It was never backed up again.
    each_once(&created, &place);
    broker.kill();
}

#[test]
fn an_older_copy_of_the_data_directory_begins_a_timeline() {
    let (place, broker) = continuous(1);
    roll_back(place, broker, |_| {});
}

#[test]
fn a_copy_older_than_the_last_backup_begins_a_timeline() {
    let place = Place::new(1);
    let broker = place.start();
    deploy(&place);
    place.take_backup(1);
    roll_back(place, broker, |place| place.take_backup(2));
}

fn roll_back(place: Place, broker: Running, back_up: fn(&Place)) {
    broker.stop();
    let copy = place.directory.path().join("snapshot");
    let mut copying = std::process::Command::new("cp");
    assert!(
        copying
            .arg("-a")
            .arg(place.data())
            .arg(&copy)
            .status()
            .unwrap()
            .success()
    );
    let broker = place.start();
    let lost = create(&place, 5);
    back_up(&place);
    broker.stop();
    std::fs::remove_dir_all(place.data()).unwrap();
    std::fs::rename(copy, place.data()).unwrap();

    let broker = place.start();
    let later = create(&place, 5);
    assert!(later.keys.iter().min() > lost.keys.iter().max());
    place.insist(&["backup", "take", "--wait"]);
    broker.stop();
    for (timeline, expected) in [("--timeline=2", later), ("--timeline=1", lost)] {
        place.lose_data();
        place.skep(&["restore", timeline]);
        let broker = place.start();
        each_once(&expected, &place);
        broker.kill();
    }
}
