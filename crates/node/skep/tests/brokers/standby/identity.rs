//! A standby uses the newest archived users and rights, and a promotion keeps them.

use std::fs::File;
use std::time::Instant;

use super::{STORE, await_active, await_standby, launch, primary, standby_of, start_standby};
use crate::common::cluster::Cluster;
use crate::common::restorable::backup_files;
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, text_of};
use crate::search_access::{PASSWORD, with_checks};

const WHOAMI: &str = "identity whoami";
const REFUSED: i32 = 6;

/// With the administrators `root` and `ann`.
fn secured(mut site: Cluster) -> Cluster {
    for place in &mut site.places {
        with_checks(place);
        place.serve_rest();
    }
    // The tests read the status while nobody can sign in.
    site.set("MANAGEMENT_SERVER_AUTHENTICATION_MODE", "PERMISSIONS");
    for (name, value) in [
        ("USERS_1_USERNAME", "ann"),
        ("USERS_1_PASSWORD", PASSWORD),
        ("DEFAULTROLES_ADMIN_USERS_1", "ann"),
    ] {
        site.set(&format!("CAMUNDA_SECURITY_INITIALIZATION_{name}"), value);
    }
    site
}

fn run(place: &Place, user: &str, line: &str) -> (Option<i32>, String) {
    let input = place.directory.path().join("password");
    std::fs::write(&input, PASSWORD).unwrap();
    let mut command = place.command(SKEP);
    for prefix in ["CAMUNDA_BASIC_AUTH", "SKEP_MANAGEMENT"] {
        command.env(format!("{prefix}_USERNAME"), user);
        command.env(format!("{prefix}_PASSWORD"), PASSWORD);
    }
    command
        .args(line.split(' '))
        .stdin(File::open(input).unwrap());
    let output = command.output().unwrap();
    (output.status.code(), text_of(&output))
}

#[track_caller]
fn until(place: &Place, user: &str, line: &str, code: i32) -> String {
    let end = Instant::now() + TIMEOUT;
    loop {
        let (found, text) = run(place, user, line);
        if found == Some(code) {
            return text;
        }
        assert!(Instant::now() < end, "{user}: {line}: {found:?} {text}");
        std::thread::sleep(PAUSE);
    }
}

#[track_caller]
fn assert_only_root(place: &Place) {
    until(place, "root", WHOAMI, 0);
    assert_eq!(run(place, "ann", WHOAMI).0, Some(REFUSED));
}

/// A delayed standby whose state still has `ann`, and the command that promotes it to that state.
fn delayed_after_a_revocation() -> (Cluster, Cluster, Running, String) {
    let old = secured(primary(1, 1));
    let mut new = secured(standby_of(&old, 1, 1));
    let _old = old.start();
    until(&old.places[0], "root", "identity tenant create sales", 0);
    start_standby(&new).remove(0).stop();
    let promote = format!("standby promote --yes --to {}", jiff::Timestamp::now());
    new.set("ZEEBE_BROKER_STANDBY_DELAY", "1h");
    let broker = launch(&new.places[0]);
    until(&new.places[0], "ann", WHOAMI, 0);
    until(&old.places[0], "root", "identity user delete ann", 0);
    until(&new.places[0], "ann", WHOAMI, REFUSED);
    (old, new, broker, promote)
}

#[test]
fn revocation_outlasts_a_delay_a_restart_and_a_promotion() {
    let (old, mut new, broker, promote) = delayed_after_a_revocation();
    let place = &mut new.places[0];
    let (code, text) = run(place, "ann", &promote);
    assert!(
        code == Some(REFUSED) && !text.contains("Data until"),
        "{text}"
    );

    broker.kill();
    place.set(STORE, "missing");
    let broker = launch(place);
    assert_only_root(place);

    broker.kill();
    std::fs::write(place.data().join("standby-identity.json"), "damaged").unwrap();
    let broker = launch(place);
    await_standby(place, |status| status["role"] == "STANDBY");
    assert_ne!(run(place, "ann", WHOAMI).0, Some(0));

    broker.kill();
    place.set(STORE, old.places[0].variable(STORE));
    let _broker = launch(place);
    assert_only_root(place);
    let text = until(place, "root", &promote, 0);
    assert!(text.contains("rights are kept"), "{text}");
    assert_only_root(place);
}

#[test]
fn local_administrator_promotes_with_the_earlier_identity() {
    let (_old, new, _broker, promote) = delayed_after_a_revocation();
    let place = &new.places[0];
    until(place, "bob", "identity recover-admin bob --set-password", 0);
    let text = until(place, "bob", &format!("{promote} --restore-identity"), 0);
    assert!(text.contains("also return to their state"), "{text}");
    until(place, "ann", WHOAMI, 0);
    assert_eq!(run(place, "bob", WHOAMI).0, Some(REFUSED));
}

#[test]
fn revocation_behind_a_gap_in_the_archive_outlasts_a_promotion() {
    let old = secured(primary(1, 1));
    let new = secured(standby_of(&old, 1, 1));
    let (first, second) = (&old.places[0], &new.places[0]);
    let work = |line: &str| {
        let broker = launch(first);
        until(first, "root", line, 0);
        broker
    };
    let broker = work("identity tenant create sales");
    let standby = start_standby(&new).remove(0);
    until(second, "ann", WHOAMI, 0);
    standby.stop();
    until(first, "root", "identity tenant create lost", 0);
    assert_eq!(broker.stop(), Some(0));
    let damaged = backup_files(first, "journal");
    assert_eq!(work("identity user delete ann").stop(), Some(0));
    for segment in damaged {
        std::fs::write(segment, "damaged").unwrap();
    }

    let _standby = launch(second);
    until(second, "root", "standby promote --yes", 0);
    await_active(&new);
    assert_only_root(second);
}

#[test]
fn revocation_arrives_while_a_partition_is_down() {
    let mut old = secured(primary(2, 2));
    let mut new = secured(standby_of(&old, 2, 2));
    for site in [&mut old, &mut new] {
        site.set("ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR", "1");
    }
    let mut old_brokers: Vec<_> = old.places.iter().map(launch).collect();
    until(&old.places[0], "root", "identity tenant create sales", 0);
    let mut brokers = start_standby(&new);
    until(&new.places[0], "ann", WHOAMI, 0);
    old_brokers.remove(1).kill();
    run(&old.places[0], "root", "identity user delete ann");
    until(&new.places[0], "ann", WHOAMI, REFUSED);
    drop(old_brokers);

    // The broker without partition 1 knows it, too.
    brokers.drain(..).for_each(Running::kill);
    brokers.push(launch(&new.places[1]));
    assert_only_root(&new.places[1]);
    brokers.push(launch(&new.places[0]));

    let plan = until(&new.places[0], "root", "standby promote --dry-run", 0);
    assert!(plan.contains("Revocations and password changes"), "{plan}");
    until(&new.places[0], "root", "standby promote --yes", 0);
    await_active(&new);
    new.places.iter().for_each(assert_only_root);
}

#[test]
fn revocation_after_a_restore_outlasts_a_promotion_without_the_store() {
    let old = secured(primary(1, 1));
    let mut new = secured(standby_of(&old, 1, 1));
    new.set("ZEEBE_BROKER_STANDBY_DELAY", "1h");
    let (old_brokers, first, place) = (old.start(), &old.places[0], &new.places[0]);
    until(first, "root", "identity tenant create sales", 0);
    until(first, "root", "backup take --wait", 0);
    let _broker = launch(place);
    until(place, "ann", WHOAMI, 0);
    until(first, "root", "restore cluster --backupId=latest --yes", 0);
    until(first, "root", "identity user delete ann", 0);
    until(place, "ann", WHOAMI, REFUSED);
    drop(old_brokers);
    let promote = "standby promote --yes --without-store --force";
    until(place, "root", promote, 0);
    assert_only_root(place);
}
