//! What a standby serves and refuses, and when it does not start.

use std::path::Path;
use std::time::Instant;

use super::{
    STORE, await_active, await_caught_up, await_standby, is_active, launch, primary, standby_of,
    start_standby,
};
use crate::commits::gateway_of;
use crate::common::orders::{create, deploy, each_once};
use crate::common::restorable::contents_below;
use crate::common::{PAUSE, Running, SKEP, TIMEOUT, request};
use crate::documents::upload;
use crate::metrics::assert_described;

const SEARCH: &str = "/v2/process-instances/search";

#[track_caller]
fn await_response(port: u16, method: &str, path: &str, wanted: (u16, &str)) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let (status, body) = request(port, method, path, "");
        if status == wanted.0 && body.contains(wanted.1) {
            return;
        }
        assert!(Instant::now() < end, "{status} {body}");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn gateway_reads_from_any_replica_and_outlives_a_promotion() {
    let mut old = primary(1, 2);
    let old_rest = old.places[0].serve_rest();
    let new = standby_of(&old, 3, 2);
    let (front, rest) = gateway_of(&new);
    let old_brokers = old.start();
    deploy(&old.places[0]);
    let mut brokers = start_standby(&new);
    let _gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), "is running");
    let created = create(&old.places[0], 6);
    upload(old_rest, "letter", "Dear standby", || {});
    await_caught_up(&new);
    drop(old_brokers);
    brokers.remove(0).kill();

    await_response(rest, "POST", SEARCH, (200, "\"totalItems\":6"));
    await_response(rest, "GET", "/v2/documents/letter", (200, "Dear standby"));
    await_response(
        rest,
        "DELETE",
        "/v2/documents/letter",
        (503, "is a standby"),
    );
    assert!(front.fails(&["start", "order"]).1.contains("is a standby"));
    assert!(
        front
            .fails(&["backup", "take", "7"])
            .1
            .contains("is a standby")
    );
    assert!(front.skep(&["backup", "list"]).contains("COMPLETED"));
    assert!(!is_active(&front) && front.get("/ready").0 == 204);
    let (_, metrics) = new.places[1].get("/metrics");
    assert_described(&metrics);
    assert!(metrics.contains("\nskep_standby_lag_seconds "), "{metrics}");

    front.skep(&["standby", "promote", "--yes"]);
    await_response(
        front.variable("MANAGEMENT_SERVER_PORT").parse().unwrap(),
        "GET",
        "/actuator/health/active",
        (200, ""),
    );
    // The broker that has missed the promotion joins as an empty replica.
    brokers.push(launch(&new.places[0]));
    await_active(&new);
    assert_eq!(each_once(&created, &front), 6);
}

#[test]
fn ended_instances_of_partitions_that_were_added_after_the_backup_are_found() {
    let old = primary(1, 2);
    let (mut new, mut restored) = (standby_of(&old, 1, 2), standby_of(&old, 1, 4));
    let (old_brokers, place) = (old.start(), &old.places[0]);
    deploy(place);
    place.insist(&["backup", "take", "--wait"]);
    place.skep(&["cluster", "scale", "--partitions", "4", "--yes"]);
    assert!(create(place, 12).keys.iter().any(|key| key >> 51 == 4));
    for job_type in ["payment", "shipping"] {
        place.skep(&["work", job_type, "--idle", "1s"]);
    }
    // A stop completes the archive.
    old_brokers
        .into_iter()
        .for_each(|it| assert_eq!(it.stop(), Some(0)));
    let all = (200, "\"totalItems\":12");

    let rest = new.places[0].serve_rest();
    let standby = new.places[0].start();
    await_response(rest, "POST", SEARCH, all);
    drop(standby);

    restored.set("ZEEBE_BROKER_STANDBY_ENABLED", "false");
    let rest = restored.places[0].serve_rest();
    restored.places[0].skep(&["restore", "--to", "now"]);
    let _restored = restored.start();
    await_response(rest, "POST", SEARCH, all);
}

#[test]
fn first_backup_after_a_switchover_has_the_indexes_of_added_partitions() {
    let old = primary(1, 1);
    let new = standby_of(&old, 3, 3);
    let _old = old.start();
    deploy(&old.places[0]);
    let brokers = start_standby(&new);
    super::switch_to(&new);
    let place = &new.places[0];
    create(place, 9);
    for job_type in ["payment", "shipping"] {
        place.skep(&["work", job_type, "--idle", "1s"]);
    }
    let mut later = standby_of(&old, 1, 3);
    let rest = later.places[0].serve_rest();
    let _later = start_standby(&later);
    await_response(rest, "POST", SEARCH, (200, "\"totalItems\":9"));
    drop(brokers);
}

#[test]
fn standby_with_wrong_settings_ends_and_changes_nothing() {
    const KEY: &str = "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY";
    let (key, wrong_key) = ("a".repeat(64), "b".repeat(64));
    let mut old = primary(1, 2);
    old.set(KEY, &key);
    let mut brokers = old.start();
    deploy(&old.places[0]);
    old.places[0].insist(&["backup", "take", "--wait"]);
    brokers.remove(0).stop();
    let store = Path::new(old.places[0].variable(STORE));
    let before = contents_below(store);
    let standby = |name: &str, value: &str| {
        let mut site = standby_of(&old, 1, 2);
        site.set(KEY, &key);
        site.set(name, value);
        site.places.remove(0)
    };
    for (name, value, code, expected) in [
        (KEY, wrong_key.as_str(), 32, "key"),
        (STORE, "missing", 3, "does not exist"),
        ("ZEEBE_BROKER_CLUSTER_CLUSTERNAME", "other", 3, "belongs to"),
        (
            "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
            "1",
            14,
            "partitions",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_SCHEDULE",
            "0 0 99 * * *",
            2,
            "schedule",
        ),
        ("ZEEBE_RESTORE", "if-empty", 2, "contradicts"),
    ] {
        let place = standby(name, value);
        let (found, text) = place.fails(&["broker"]);
        assert!(
            found == code && text.contains(expected),
            "{name}: {found} {text}"
        );
        assert!(!place.data().join("restore-marker.json").exists(), "{name}");
    }

    let (code, text) = standby_of(&old, 1, 2).places[0].fails(&["broker"]);
    assert!(code == 32 && text.contains("encrypted"), "{code} {text}");

    let mut place = standby("ZEEBE_BROKER_STANDBY_ENABLED", "false");
    // With the primary's store, it would succeed the stopped primary as an empty start.
    let elsewhere = tempfile::tempdir().unwrap();
    place.set(STORE, elsewhere.path().to_str().unwrap());
    place.start().stop();
    place.set(STORE, old.places[0].variable(STORE));
    place.set("ZEEBE_BROKER_STANDBY_ENABLED", "true");
    let (code, text) = place.fails(&["broker"]);
    assert!(code == 3 && text.contains("data of a primary"), "{text}");

    place.lose_data();
    let broker = launch(&place);
    await_standby(&place, |status| status["following"]["lagMs"].is_u64());
    assert_eq!(broker.stop(), Some(0));
    assert!(contents_below(store) == before, "the store has changed");
}

#[test]
fn standby_with_weaker_checks_serves_nothing() {
    let mut old = primary(1, 1);
    let mut new = standby_of(&old, 1, 1);
    let rest = new.places[0].serve_rest();
    let mut old_brokers = old.start();
    deploy(&old.places[0]);
    let mut brokers = start_standby(&new);
    await_response(rest, "POST", SEARCH, (200, ""));

    old_brokers.remove(0).stop();
    old.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "basic");
    old.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME", "root");
    old.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD", "first");
    old.set(
        "CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0",
        "root",
    );
    let _old = old.start();
    let refusal = (503, "camunda.security.authentication.method");
    brokers[0].await_line(refusal.1);
    await_response(rest, "POST", SEARCH, refusal);
    await_response(rest, "GET", "/v2/documents/any", refusal);
    let (_, text) = new.places[0].fails(&["standby", "promote", "--yes"]);
    assert!(text.contains(refusal.1), "{text}");
    let (code, text) = standby_of(&old, 1, 1).places[0].fails(&["broker"]);
    assert!(code == 3 && text.contains(refusal.1), "{text}");

    // It starts without its store, and still knows.
    brokers.remove(0).stop();
    new.set(STORE, "missing");
    let _broker = new.places[0].start();
    let (status, body) = request(rest, "POST", SEARCH, "");
    assert!(status == 503 && body.contains(refusal.1), "{body}");
}
