//! The log archive across shutdowns, restarts and changes of leader.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Instant;

use crate::common::cluster::Cluster;
use crate::common::orders::{Created, Load, create, deploy, each_once};
use crate::common::{PAUSE, Place, Running, TIMEOUT};
use crate::continuous::{KEEP_ALL, recorded, store_of};

const PARTITIONS: u32 = 3;
const COMPLETE: &str = "final archiving is complete";

/// Three brokers with a backup, which make cuts and archive them at this interval.
fn started(replication_factor: u32, interval: &str) -> (Cluster, Vec<Running>) {
    let mut cluster = Cluster::new(3, PARTITIONS, replication_factor);
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    cluster.set(KEEP_ALL[0], KEEP_ALL[1]);
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", interval);
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_CHECKPOINTINTERVAL", interval);
    let brokers = cluster.start();
    deploy(&cluster.places[0]);
    cluster.places[0].take_backup(1);
    (cluster, brokers)
}

fn load_on_all(cluster: &Cluster) -> Load {
    let load = Load::begin(&cluster.places.iter().collect::<Vec<_>>(), 1);
    load.await_more(30);
    load
}

#[track_caller]
fn assert_reports(broker: &mut Running, text: &str) {
    let line = broker.line("final archiving");
    assert!(line.contains(text), "{line}");
}

#[track_caller]
fn stop(mut broker: Running, reporting: &str) {
    broker.begin_to_stop("TERM");
    assert_reports(&mut broker, reporting);
    let code = if reporting == COMPLETE { 0 } else { 7 };
    assert_eq!(broker.ended(), Some(code));
}

#[track_caller]
fn assert_archived(cluster: &Cluster, created: &Created) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let archived = runtime.block_on(recorded(&store_of(&cluster.places[0]), PARTITIONS));
    let missing = created.keys.iter().filter(|key| !archived.contains(key));
    assert_eq!(missing.count(), 0, "of {}", created.keys.len());
}

#[test]
fn brokers_stopped_at_once_archive_all_acknowledged_work() {
    let (cluster, mut brokers) = started(3, "1h");
    let load = load_on_all(&cluster);
    brokers.iter_mut().for_each(|one| one.begin_to_stop("TERM"));
    for mut broker in brokers {
        assert_reports(&mut broker, COMPLETE);
        assert_eq!(broker.ended(), Some(0));
    }
    assert_archived(&cluster, &load.end());
}

#[test]
fn brokers_stopped_in_turn_archive_all_acknowledged_work() {
    let (cluster, mut brokers) = started(3, "1h");
    let load = load_on_all(&cluster);
    stop(brokers.remove(0), COMPLETE);
    load.await_more(30);
    brokers.into_iter().for_each(|one| stop(one, COMPLETE));
    assert_archived(&cluster, &load.end());
}

#[test]
fn work_after_another_partition_has_stopped_is_reported() {
    let (cluster, mut brokers) = started(1, "1h");
    let created = create(&cluster.places[0], 9);
    stop(brokers.remove(0), COMPLETE);
    stop(brokers.remove(0), COMPLETE);
    assert_archived(&cluster, &created);
    create(&cluster.places[2], 1);
    stop(brokers.remove(0), "partition 1 has no quorum");
}

#[test]
fn in_place_restore_archives_the_work_that_it_replaces() {
    let (cluster, mut brokers) = started(1, "1h");
    let load = load_on_all(&cluster);
    cluster.places[0].skep(&["restore", "cluster", "--to", "now", "--yes"]);
    load.end();
    brokers
        .iter_mut()
        .for_each(|one| assert_reports(one, COMPLETE));
}

#[test]
fn in_place_restore_to_a_time_includes_work_that_was_not_archived_yet() {
    let (cluster, _brokers) = started(1, "1h");
    let place = &cluster.places[0];
    let created = create(place, 6);
    // Ahead of the clock, so that it follows the cut which the restore asks for.
    let time = jiff::Timestamp::now() + std::time::Duration::from_secs(50);
    place.skep(&["restore", "cluster", &format!("--to={time}"), "--yes"]);
    assert_eq!(each_once(&created, place), 6);
}

/// The first lag of partition 1, in seconds, that a broker reports and that is at least `least`.
fn await_lag(places: &[Place], least: u64) -> u64 {
    let lag = |place: &Place| {
        let (_, metrics) = place.get("/metrics");
        let name = "skep_backup_archive_lag_seconds{partition=\"1\"} ";
        let value = metrics.lines().find_map(|line| line.strip_prefix(name));
        value.map(|value| value.parse::<u64>().unwrap())
    };
    let end = Instant::now() + TIMEOUT;
    loop {
        if let Some(lag) = places.iter().filter_map(lag).find(|lag| *lag >= least) {
            return lag;
        }
        assert!(Instant::now() < end, "the lag does not reach {least}");
        std::thread::sleep(10 * PAUSE);
    }
}

#[test]
fn lag_survives_a_new_leader_and_a_restart_during_an_outage() {
    let (cluster, mut brokers) = started(3, "200ms");
    let directory = cluster.places[0].directory.path();
    cluster.rebalance(0);
    std::fs::rename(directory.join("backups"), directory.join("aside")).unwrap();
    create(&cluster.places[0], 9);
    // The true age is the bound: a leader that has missed the last archived cut reports more.
    let created = Instant::now();
    let assert_lag = |places: &[Place]| {
        let (age, lag) = (created.elapsed().as_secs(), await_lag(places, 0));
        assert!(lag >= age, "a lag of {lag} s for work that is {age} s old");
    };
    await_lag(&cluster.places, 2);
    stop(brokers.remove(0), "cannot be archived");
    assert_lag(&cluster.places[1..]);
    brokers.into_iter().for_each(Running::kill);
    let _brokers = cluster.start();
    assert_lag(&cluster.places);
}
