//! Replicas that have lost their data, or need log entries that are already deleted, receive the
//! leader's content. Others receive its log.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::Path;
use std::time::{Duration, Instant};

use crate::common::cluster::{Cluster, Topology, await_ready, begin};
use crate::common::orders::{Load, create, deploy, each_once, fill};
use crate::common::small_disk::{SmallDisk, with_small_disks};
use crate::common::{Place, TIMEOUT};
use serde_json::json;

/// Bytes of an instance's variable: slightly less than a chunk.
const LARGE: u64 = 800_000;

const CAUGHT_UP: &str = "caught up with the leader's snapshot";

/// Three brokers that keep little of the log for slow followers.
fn cluster(partitions: u32) -> Cluster {
    let mut cluster = Cluster::new(3, partitions, 3);
    let key = "ZEEBE_BROKER_EXPERIMENTAL_RAFT_PREFERSNAPSHOTREPLICATIONTHRESHOLD";
    cluster.set(key, "5");
    cluster
}

fn whole(partitions: usize) -> impl Fn(&Topology) -> bool {
    move |seen| {
        seen.count("LEADER, HEALTHY") == partitions
            && seen.count("FOLLOWER, HEALTHY") == 2 * partitions
    }
}

/// The value of a field in a line of the log.
fn field(line: &str, name: &str) -> u64 {
    let (_, rest) = line.split_once(&format!(" {name}=")).unwrap();
    rest.split(' ').next().unwrap().parse().unwrap()
}

/// Waits until a directory, which may not exist yet, contains this many files.
fn await_files(directory: &Path, count: usize) {
    let end = Instant::now() + TIMEOUT;
    let there = || std::fs::read_dir(directory).map_or(0, Iterator::count);
    while there() < count {
        assert!(Instant::now() < end, "{} files", there());
        // Short enough to notice the first files before all of them have been written.
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Transfers the leadership of partition 1 to its preferred leader.
#[track_caller]
fn make_lead(cluster: &Cluster, preferred: usize) {
    cluster.rebalance(preferred);
    cluster.await_topology(preferred, |seen| seen.leader(1) == Some(preferred));
}

#[test]
fn broker_without_data_catches_up_despite_a_kill_and_can_lead() {
    let cluster = cluster(1);
    let places: Vec<&Place> = cluster.places.iter().collect();
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    deploy(places[1]);
    cluster.await_topology(1, whole(1));
    brokers[0].take().unwrap().kill();
    places[0].lose_data();
    let others_lead = |seen: &Topology| seen.leader(1).is_some_and(|node| node != 0);
    cluster.await_topology(1, others_lead);
    let mut created = fill(places[1], 120, LARGE);
    let load = Load::begin(&places[1..], 2);
    load.await_more(100);

    let killed = begin(places[0]);
    await_files(&places[0].data().join("partitions/1.chunks"), 10);
    killed.kill();
    let mut broker = begin(places[0]);
    let fetched = broker.await_line("has fetched the leader's snapshot");
    let (chunks, sent) = (field(&fetched, "chunks"), field(&fetched, "chunks_fetched"));
    assert!(chunks > 60, "{fetched}");
    assert!(
        sent <= chunks - 8,
        "what had come is not sent again: {fetched}"
    );
    broker.line(CAUGHT_UP);
    broker.line("votes from now on");
    brokers[0] = Some(broker);
    cluster.await_topology(1, whole(1));
    assert!(!places[0].data().join("partitions/1.chunks").exists());
    load.await_more(100);
    created = created.and(load.end());

    make_lead(&cluster, 0);
    places[0].take_backup(1);
    each_once(&created, places[0]);
    for broker in brokers.into_iter().flatten() {
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn lagging_broker_fetches_only_the_chunks_it_lacks() {
    let mut cluster = cluster(1);
    // Broker 2, which will be away, has the highest priority, so that it should lead afterwards.
    let nodes = [(0, 1), (1, 2), (2, 3)];
    let nodes = nodes.map(|(node, priority)| json!({ "nodeId": node, "priority": priority }));
    let listed = json!({ "partitionId": 1, "nodes": nodes }).to_string();
    cluster.set("ZEEBE_BROKER_EXPERIMENTAL_PARTITIONING_SCHEME", "FIXED");
    cluster.set("ZEEBE_BROKER_EXPERIMENTAL_PARTITIONING_FIXED", &listed);
    let places: Vec<&Place> = cluster.places.iter().collect();
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    deploy(places[0]);
    cluster.await_topology(1, whole(1));
    let mut created = fill(places[1], 60, LARGE);
    brokers[2].take().unwrap().kill();
    created = created.and(fill(places[1], 90, LARGE));
    let committed = metric(places[1], "atomix_partition_raft_commit_index");
    let mut broker = begin(places[2]);
    // A rolling update would stop the next broker now.
    await_ready(places[2]);
    assert!(metric(places[2], "atomix_partition_raft_append_index") >= committed);
    let fetched = broker.await_line("has fetched the leader's snapshot");
    let (chunks, sent) = (field(&fetched, "chunks"), field(&fetched, "chunks_fetched"));
    assert!(sent + 20 < chunks, "what it had is not sent: {fetched}");
    broker.line(CAUGHT_UP);
    brokers[2] = Some(broker);
    cluster.await_topology(1, whole(1));
    make_lead(&cluster, 2);
    each_once(&created, places[2]);
}

/// The value of the first series that begins with this text.
fn metric(place: &Place, series: &str) -> f64 {
    let (_, metrics) = place.get("/metrics");
    let line = metrics.lines().find(|line| line.starts_with(series));
    line.unwrap().rsplit(' ').next().unwrap().parse().unwrap()
}

/// The processor time that a broker has spent on the catch-up of replicas.
fn used_for_catch_up(place: &Place) -> f64 {
    metric(
        place,
        r#"skep_background_processor_seconds_total{work="catchUp"} "#,
    )
}

#[test]
fn broker_that_was_away_gets_the_log_as_background_work() {
    let cluster = Cluster::new(3, 1, 3);
    let places: Vec<&Place> = cluster.places.iter().collect();
    let mut brokers = cluster.start();
    deploy(places[0]);
    cluster.await_topology(0, whole(1));
    let mut created = create(places[0], 1);
    let load = Load::begin(&places[..2], 4);
    let end = Instant::now() + TIMEOUT;
    // On a busy machine, the load may pause just when the broker comes back.
    while used_for_catch_up(places[0]) + used_for_catch_up(places[1]) == 0.0 {
        assert!(Instant::now() < end, "no piece of the log has taken a turn");
        brokers.pop().unwrap().kill();
        created = created.and(fill(places[0], 10, LARGE));
        load.await_more(100);
        brokers.push(begin(places[2]));
        await_ready(places[2]);
        load.await_more(100);
    }
    created = created.and(load.end());
    cluster.await_topology(0, whole(1));
    // From now on, nothing is committed without the broker that was away.
    brokers.remove(1).kill();
    each_once(&created, places[2]);
}

#[test]
fn empty_broker_with_a_restore_marker_catches_up() {
    let cluster = cluster(1);
    let places: Vec<&Place> = cluster.places.iter().collect();
    let brokers = cluster.start();
    deploy(places[0]);
    let mut created = create(places[0], 20);
    places[1].take_backup(1);
    drop(brokers);
    for place in &places {
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
    }
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    created = created.and(create(places[0], 10));
    brokers[0].take().unwrap().kill();
    places[0].lose_data();
    std::fs::create_dir(places[0].data()).unwrap();
    let marker = "restore-marker.json";
    std::fs::copy(places[1].data().join(marker), places[0].data().join(marker)).unwrap();
    let mut broker = begin(places[0]);
    broker.line("votes from now on");
    brokers[0] = Some(broker);
    cluster.await_topology(1, whole(1));
    make_lead(&cluster, 0);
    each_once(&created, places[0]);
}

#[test]
fn lost_partition_catches_up_and_the_others_are_untouched() {
    let cluster = cluster(2);
    let places: Vec<&Place> = cluster.places.iter().collect();
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    deploy(places[0]);
    cluster.await_topology(1, whole(2));
    // Each partition gets some of the instances.
    let mut created = fill(places[1], 240, LARGE);
    brokers[2].take().unwrap().kill();
    std::fs::remove_dir_all(places[2].data().join("partitions/1")).unwrap();
    created = created.and(fill(places[1], 4, 100));
    let mut broker = begin(places[2]);
    let said = broker.await_line(CAUGHT_UP);
    assert_eq!(field(&said, "group"), 1, "{said}");
    broker.line("votes from now on");
    brokers[2] = Some(broker);
    cluster.await_topology(1, whole(2));
    brokers[1].take().unwrap().kill();
    let led = |seen: &Topology| (1..=2).all(|one| seen.leader(one).is_some_and(|node| node != 1));
    cluster.await_topology(2, led);
    each_once(&created, places[2]);
}

#[test]
fn broker_with_a_full_disk_catches_up_once_space_is_free() {
    with_small_disks(
        "broker_with_a_full_disk_catches_up_once_space_is_free",
        || {
            let mut cluster = cluster(1);
            let small = &mut cluster.places[0];
            small.set("ZEEBE_BROKER_DATA_LOGSEGMENTSIZE", "8MB");
            small.set("ZEEBE_BROKER_DATA_DISK_FREESPACE_PROCESSING", "0");
            std::fs::create_dir(small.data()).unwrap();
            let disk = SmallDisk::mount(&small.data(), 256);
            let places: Vec<&Place> = cluster.places.iter().collect();
            let mut brokers = [None, Some(begin(places[1])), Some(begin(places[2]))];
            cluster.await_topology(1, |seen| seen.leader(1).is_some());
            deploy(places[1]);
            let mut created = fill(places[1], 60, LARGE);

            // Leaves room for the log and part of the content.
            let ballast = disk.take(216 << 20);
            let mut broker = begin(places[0]);
            let said = broker.await_line("the leader's snapshot could not be fetched");
            assert!(said.contains("No space left on device"), "{said}");
            let (ready, _) = places[0].get("/actuator/health/readiness");
            assert_ne!(ready, 200);
            created = created.and(fill(places[1], 4, 100));
            drop(ballast);
            broker.await_line("has fetched the leader's snapshot");
            broker.line(CAUGHT_UP);
            broker.line("votes from now on");
            brokers[0] = Some(broker);
            cluster.await_topology(1, whole(1));
            make_lead(&cluster, 0);
            each_once(&created, places[0]);
        },
    );
}
