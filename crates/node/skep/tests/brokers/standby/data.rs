//! A standby's data directory: other shapes, a missed promotion, and programs that must refuse it.

use super::*;
use crate::common::orders::{create, deploy, each_once};
use crate::common::text_of;

fn generations(site: &Cluster) -> Vec<std::ffi::OsString> {
    let entries = std::fs::read_dir(site.places[0].data().join("standby")).unwrap();
    entries.map(|entry| entry.unwrap().file_name()).collect()
}

fn verify(active: &Cluster, standby: &Cluster) {
    let id = jiff::Timestamp::now().as_millisecond() * 1_000_000;
    active.places[0].take_backup(id.unsigned_abs());
    let status = await_standby(&standby.places[0], |status| {
        let verification = &status["following"]["verification"];
        verification["lastBackupId"] == id || verification["mismatched"] != 0
    });
    assert_eq!(status["following"]["verification"]["mismatched"], 0);
}

#[test]
fn added_partitions_and_adopted_data_follow_without_a_rebase() {
    let a = primary(1, 1);
    let (b, c) = (standby_of(&a, 1, 2), standby_of(&a, 1, 2));
    let old = a.start();
    deploy(&a.places[0]);
    let _standbys = [start_standby(&b), start_standby(&c)];
    let mut created = create(&a.places[0], 6);
    switch_to(&b);
    drop(old);
    for (active, standby) in [(&b, &c), (&c, &b)] {
        created = created.and(create(&active.places[0], 6));
        await_caught_up(standby);
        verify(active, standby);
        assert_eq!(generations(standby), ["1"]);
        switch_to(standby);
    }
    assert_eq!(each_once(&created, &b.places[0]), 18);
}

#[test]
fn broker_that_missed_the_promotion_joins_as_an_empty_replica() {
    let a = primary(1, 1);
    let b = standby_of(&a, 3, 2);
    let mut old = a.start();
    deploy(&a.places[0]);
    let created = create(&a.places[0], 6);
    let mut new = start_standby(&b);
    old.remove(0).kill();
    new.remove(2).kill();
    b.places[0].skep(&["standby", "promote", "--yes"]);
    let created = created.and(create(&b.places[0], 6));
    new.push(launch(&b.places[2]));
    await_active(&b);
    // The quorum now needs the broker that has joined.
    new.remove(0).stop();
    assert_eq!(each_once(&created, &b.places[2]), 12);
}

#[test]
fn broker_of_the_first_primary_rejoins_without_its_disk() {
    let mut a = primary(3, 1);
    let mut brokers = a.start();
    deploy(&a.places[0]);
    let created = create(&a.places[0], 2);
    a.places[0].insist(&["backup", "take", "--wait"]);
    for enabled in ["true", "false"] {
        brokers.remove(2).kill();
        a.places[2].lose_data();
        a.set("ZEEBE_BROKER_STANDBY_ENABLED", enabled);
        brokers.push(launch(&a.places[2]));
        await_standby(&a.places[2], |status| status["active"] == true);
        crate::common::cluster::await_ready(&a.places[2]);
    }
    await_active(&a);
    brokers.remove(0).stop();
    assert_eq!(each_once(&created, &a.places[2]), 2);
}

#[test]
fn settings_that_differ_from_the_primary_are_reported() {
    let a = primary(1, 1);
    let mut b = standby_of(&a, 1, 2);
    b.set("ZEEBE_BROKER_STANDBY_LEASE", "30s");
    let (_old, _new) = (a.start(), start_standby(&b));
    for (command, note) in [
        ("standby status", "lease is not in effect"),
        ("standby promote --dry-run", "lease is not in effect"),
        ("standby switchover --dry-run", "grows from 1 to 2"),
    ] {
        let text = b.places[0].skep(&Vec::from_iter(command.split(' ')));
        assert!(text.contains(note), "{text}");
    }
    switch_to(&b);
    // The former primary adds the partition by itself.
    await_standby(&a.places[0], |status| status["role"] == "STANDBY");
    super::await_caught_up(&a);
    assert!(a.places[0].get("/actuator/cluster").1.contains(r#""id":2"#));
    let plan = a.places[0].skep(&["standby", "switchover", "--dry-run"]);
    assert!(plan.contains("without a lease"), "{plan}");
}

#[test]
fn restore_refuses_standby_data() {
    let a = primary(1, 1);
    let mut b = standby_of(&a, 1, 1);
    let _old = a.start();
    start_standby(&b).remove(0).stop();
    let mut command = b.places[0].command(SKEP);
    command.arg("broker").env("ZEEBE_RESTORE", "true");
    let output = command
        .env("ZEEBE_RESTORE_FROM_BACKUP_ID", "1")
        .output()
        .unwrap();
    let text = text_of(&output);
    assert!(!output.status.success(), "{text}");
    assert!(text.contains("has the data of a standby"), "{text}");
    b.set("ZEEBE_RESTORE", "if-empty");
    let _standby = start_standby(&b);
    assert_eq!(generations(&b), ["1"]);
}
