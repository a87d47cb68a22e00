//! The feature level of real brokers, and what the previous release does with it.

use std::time::Instant;

use skep_protocol::FeatureLevel;

use crate::common::cluster::{Cluster, await_ready, await_status, begin};
use crate::common::orders::{create, deploy};
use crate::common::{PAUSE, Place, Running, TIMEOUT, request, text_of};
use crate::continuous::await_recorded;

const MAX_LEVEL: &str = "ZEEBE_BROKER_CLUSTER_MAXFEATURELEVEL";

/// The level that a broker reports, once it listens.
pub fn level_of(place: &Place) -> Option<FeatureLevel> {
    let (_, metrics) = place.try_get("/actuator/prometheus").ok()?;
    let level = metrics
        .lines()
        .find_map(|line| line.strip_prefix("skep_feature_level "))?;
    level.parse().ok().map(FeatureLevel)
}

pub fn await_latest(place: &Place) {
    let end = Instant::now() + TIMEOUT;
    while level_of(place) != Some(FeatureLevel::LATEST) {
        assert!(Instant::now() < end, "{:?}", level_of(place));
        std::thread::sleep(PAUSE);
    }
}

fn previous(place: &Place) -> std::process::Command {
    place.command(&std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap())
}

fn start_previous(place: &Place, line: &str) -> Running {
    Running::spawn_until(previous(place).arg("broker"), line)
}

fn evaluate_conditions(port: u16) {
    let answer = request(
        port,
        "POST",
        "/v2/conditionals/evaluation",
        r#"{"variables": {"a": 1}}"#,
    );
    assert_eq!(answer.0, 200, "{answer:?}");
}

#[test]
fn new_cluster_has_the_latest_level_with_a_quorum() {
    let cluster = Cluster::new(3, 1, 3).failing_over_early();
    let quorum = &cluster.places[..2];
    let mut brokers: Vec<Running> = quorum.iter().map(begin).collect();
    for (broker, place) in brokers.iter_mut().zip(quorum) {
        broker.line("the broker is running");
        assert_eq!(level_of(place), Some(FeatureLevel::LATEST));
    }
    brokers.into_iter().for_each(Running::kill);
    let _brokers: Vec<Running> = quorum.iter().map(begin).collect();
    quorum.iter().for_each(await_latest);
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn rollback_works_until_the_level_rises() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "200ms");
    let held = Running::spawn(
        place
            .command(crate::common::SKEP)
            .arg("broker")
            .env(MAX_LEVEL, FeatureLevel::RELEASED.to_string()),
    );
    deploy(&place);
    place.take_backup(1);
    let created = create(&place, 1);
    await_recorded(&place, 1, &created);
    assert_eq!(level_of(&place), Some(FeatureLevel::RELEASED));
    assert_eq!(held.stop(), Some(0));
    let rolled_back = start_previous(&place, "the broker is running");
    create(&place, 1);
    assert_eq!(rolled_back.stop(), Some(0));

    let raised = place.start();
    // The level rises through the cluster record, after the election.
    await_latest(&place);
    place.insist(&["backup", "wait", "1-base1"]);
    await_recorded(&place, 1, &create(&place, 1));
    raised.kill();
    drop(start_previous(&place, "newer version"));
    // The only backup that it knows is older than the barrier, so the log archive must stop it.
    place.lose_data();
    let refused = previous(&place)
        .args(["restore", "--to", "now"])
        .output()
        .unwrap();
    assert!(!refused.status.success(), "{}", text_of(&refused));
    place.skep(&["restore", "--to", "now"]);
    let refused = previous(&place).arg("broker").output().unwrap();
    assert!(!refused.status.success(), "{}", text_of(&refused));
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn rollback_works_after_an_in_place_restore() {
    let place = Place::new(1);
    let old = start_previous(&place, "the broker is running");
    deploy(&place);
    let created = create(&place, 3);
    place.take_backup(1);
    assert_eq!(old.stop(), Some(0));
    let raised = place.start();
    create(&place, 1);
    assert_eq!(raised.stop(), Some(0));
    let mut command = place.command(crate::common::SKEP);
    let held = Running::spawn(
        command
            .arg("broker")
            .env(MAX_LEVEL, FeatureLevel::RELEASED.to_string()),
    );
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    let created = created.and(create(&place, 2));
    held.kill();
    let _old = start_previous(&place, "the broker is running");
    assert_eq!(crate::common::orders::each_once(&created, &place), 5);
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn raised_cluster_keeps_old_gateways_but_no_old_broker() {
    let mut cluster = Cluster::new(2, 1, 1);
    let embedded = cluster.places[0].serve_rest();
    let (first, second) = (&cluster.places[0], &cluster.places[1]);
    let mut front = Place::without_store(1);
    let standalone = front.serve_rest();
    let port = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &port);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    let contacts = first.variable("ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS");
    front.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", contacts);
    let _gateway = Running::spawn_until(previous(&front).arg("gateway"), "looks for brokers");
    let old = start_previous(second, "joins its cluster");
    let _first = first.start();
    await_ready(first);
    await_status(&front, |seen| seen.count("LEADER, HEALTHY") == 1);
    assert_eq!(old.stop(), Some(0));
    [embedded, standalone]
        .into_iter()
        .for_each(evaluate_conditions);
    assert_eq!(level_of(first), Some(FeatureLevel::RELEASED));

    let upgraded = begin(second);
    cluster.places.iter().for_each(await_latest);
    upgraded.kill();
    let _old = start_previous(
        second,
        &format!("supports only level {}", FeatureLevel::RELEASED),
    );
    await_status(first, |seen| seen.count("upgrade that broker") > 0);
    [embedded, standalone]
        .into_iter()
        .for_each(evaluate_conditions);
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn cluster_held_at_a_lower_level_is_refused_and_left_unchanged() {
    let mut cluster = Cluster::new(3, 1, 3).failing_over_early();
    cluster.set(MAX_LEVEL, "4");
    let start = |place| start_previous(place, "joins its cluster");
    let mut old = Vec::from_iter(cluster.places.iter().map(start));
    cluster.places.iter().for_each(await_ready);
    deploy(&cluster.places[0]);
    let created = create(&cluster.places[0], 3);
    assert_eq!(old.remove(0).stop(), Some(0));
    let (_, refusal) = cluster.places[0].fails(&["broker"]);
    assert!(refusal.contains("stop all brokers"), "{refusal}");

    cluster.places[0].unset(MAX_LEVEL);
    let mut command = cluster.places[0].command(crate::common::SKEP);
    let refused = Running::spawn_until(command.arg("broker"), "holds feature level 4");
    await_status(&cluster.places[1], |seen| seen.leader(1).is_some());
    let created = created.and(create(&cluster.places[1], 1));
    assert_eq!(level_of(&cluster.places[1]), Some(FeatureLevel(4)));

    old.into_iter().chain([refused]).for_each(Running::kill);
    cluster.set(MAX_LEVEL, "6");
    let _brokers = cluster.start();
    cluster.places.iter().for_each(await_latest);
    crate::common::orders::each_once(&created, &cluster.places[0]);
}
