//! Brokers that return with an older disk or with other settings.

use super::*;
use crate::common::orders::{create, deploy, each_once};

/// Copies the data directory of a stopped broker. The result puts the copy back.
fn snapshot(place: &Place) -> impl FnOnce() {
    let (data, copy) = (place.data(), place.directory.path().join("snapshot"));
    let copied = std::process::Command::new("cp")
        .arg("-a")
        .args([&data, &copy])
        .status();
    assert!(copied.unwrap().success());
    move || {
        std::fs::remove_dir_all(&data).unwrap();
        std::fs::rename(copy, data).unwrap();
    }
}

#[track_caller]
fn await_problem(place: &Place, text: &str) {
    await_standby(place, |status| {
        status["problems"].to_string().contains(text)
    });
}

#[test]
fn member_with_a_rolled_back_disk_does_not_begin_its_log_again() {
    let a = primary(1, 2);
    let b = standby_of(&a, 1, 2);
    let (place, _old) = (&b.places[0], a.start());
    deploy(&a.places[0]);
    start_standby(&b).remove(0).stop();
    let roll_back = snapshot(place);
    let new = launch(place);
    switch_to(&b);
    let created = create(place, 5);
    await_caught_up(&a);
    new.kill();
    roll_back();
    let _new = launch(place);
    await_problem(place, "already run timeline 2");
    assert!(!is_active(place));
    place.skep(&["standby", "promote", "--yes"]);
    await_caught_up(&a);
    assert_eq!(each_once(&created, place), 5);
}

#[test]
fn member_with_a_rolled_back_disk_joins_its_peers() {
    let a = primary(1, 1);
    let b = standby_of(&a, 3, 1);
    let (place, _old) = (&b.places[2], a.start());
    deploy(&a.places[0]);
    let mut new = start_standby(&b);
    new.remove(2).stop();
    let roll_back = snapshot(place);
    let last = launch(place);
    switch_to(&b);
    let created = create(place, 2);
    await_caught_up(&a);
    last.kill();
    roll_back();
    let _last = Running::spawn_until(place.command(SKEP).arg("broker"), "as an empty replica");
    await_active(&b);
    assert_eq!(each_once(&created, place), 2);
    drop(new);
    await_problem(place, "Partition 1 has no leader");
}

#[test]
fn both_sites_return_to_the_work_that_a_rollback_has_lost() {
    let a = primary(2, 1);
    let b = standby_of(&a, 1, 1);
    let (place, mut old) = (&a.places[0], a.start());
    deploy(place);
    let _new = start_standby(&b);
    old.drain(..).for_each(|broker| broker.kill());
    let snapshots = Vec::from_iter(a.places.iter().map(snapshot));
    old = a.start();
    let created = create(place, 3);
    await_caught_up(&b);
    old.drain(..).for_each(|broker| broker.kill());
    snapshots.into_iter().for_each(|roll_back| roll_back());
    let _old = a.start();
    create(place, 8);
    place.insist(&["backup", "take", "--wait"]);
    await_problem(place, "skep restore cluster --timeline=1");
    place.skep(&["restore", "cluster", "--timeline=1", "--yes"]);
    await_standby(&b.places[0], |status| status["timeline"] == 3);
    await_active(&a);
    switch_to(&b);
    assert_eq!(each_once(&created, &b.places[0]), 3);
}

#[test]
fn old_primary_is_fenced_without_the_continuous_backup() {
    let mut a = primary(1, 1);
    let b = standby_of(&a, 1, 1);
    let mut old = a.start();
    deploy(&a.places[0]);
    let _new = start_standby(&b);
    old.remove(0).kill();
    b.places[0].skep(&["standby", "promote", "--yes"]);
    a.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "false");
    a.set("ZEEBE_BROKER_STANDBY_HEARTBEATINTERVAL", "0s");
    let old = launch(&a.places[0]);
    await_problem(&a.places[0], "fenced");
    assert!(!is_active(&a.places[0]));
    let (_, error) = a.places[0].fails(&["start", "order"]);
    assert!(error.contains("fenced"), "{error}");
    old.stop();
    a.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    let old = launch(&a.places[0]);
    await_standby(&a.places[0], |_| true);
    a.places[0].skep(&["standby", "rejoin", "--force", "--yes"]);
    await_caught_up(&a);
    old.stop();

    // Without its data, it is a separate cluster.
    a.places[0].lose_data();
    let _old = launch(&a.places[0]);
    await_problem(&a.places[0], "does not own its backup store");
}

#[test]
fn second_log_of_a_timeline_without_a_backup_gets_one() {
    let a = primary(1, 1);
    let b = standby_of(&a, 2, 1);
    let (place, _old) = (&b.places[0], a.start());
    deploy(&a.places[0]);
    let mut new = start_standby(&b);
    switch_to(&b);
    new.drain(..).for_each(|broker| broker.kill());
    let snapshots = Vec::from_iter(b.places.iter().map(snapshot));
    new = b.start();
    create(place, 30);
    await_caught_up(&a);
    new.drain(..).for_each(|broker| broker.kill());
    snapshots.into_iter().for_each(|roll_back| roll_back());
    let _new = b.start();
    create(place, 1);
    let end = Instant::now() + TIMEOUT;
    // The last kill may have interrupted a base backup, whose id is not used again.
    let has_base = |drawn: String| ["0-base2", "0-base3"].iter().any(|id| drawn.contains(id));
    while !has_base(place.skep(&["backup", "timeline"])) {
        assert!(Instant::now() < end, "no base backup was taken");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn standby_follows_a_cluster_whose_volumes_were_rolled_back() {
    let a = primary(3, 2);
    let b = standby_of(&a, 1, 2);
    let (place, brokers) = (&a.places[0], a.start());
    deploy(place);
    let _standby = start_standby(&b);
    drop(brokers);
    let snapshots = Vec::from_iter(a.places.iter().map(snapshot));
    let brokers = a.start();
    let lost = create(place, 5);
    await_caught_up(&b);
    drop(brokers);
    snapshots.into_iter().for_each(|roll_back| roll_back());

    let _brokers = a.start();
    let later = create(place, 3);
    assert!(later.keys.iter().all(|key| !lost.keys.contains(key)));
    await_problem(place, "--timeline=1");
    await_caught_up(&b);
    let drawn = place.skep(&["backup", "timeline"]);
    assert_eq!(
        drawn.matches("volumes, from timeline 1").count(),
        1,
        "{drawn}"
    );
    switch_to(&b);
    assert_eq!(each_once(&later, &b.places[0]), 3);
}

#[test]
fn standby_follows_a_primary_that_has_moved() {
    let mut a = primary(1, 2);
    let b = standby_of(&a, 1, 2);
    let brokers = a.start();
    deploy(&a.places[0]);
    let _standby = start_standby(&b);
    let mut created = create(&a.places[0], 2);
    await_caught_up(&b);
    drop(brokers);
    let elsewhere = a.places[0].data().with_extension("moved");
    std::fs::rename(a.places[0].data(), &elsewhere).unwrap();
    a.set("ZEEBE_BROKER_DATA_DIRECTORY", elsewhere.to_str().unwrap());

    let _brokers = a.start();
    created.keys.extend(create(&a.places[0], 3).keys);
    await_standby(&b.places[0], |status| status["timeline"] == 2);
    await_caught_up(&b);
    let drawn = a.places[0].skep(&["backup", "timeline"]);
    assert!(drawn.contains("directories, from timeline 1"), "{drawn}");
    switch_to(&b);
    assert_eq!(each_once(&created, &b.places[0]), 5);
}

#[test]
fn restored_copy_replaces_a_running_primary_only_by_command() {
    let (a, mut b) = (primary(1, 1), primary(1, 1));
    b.set(STORE, a.places[0].variable(STORE));
    let (original, copy, _original) = (&a.places[0], &b.places[0], a.start());
    deploy(original);
    original.insist(&["backup", "take", "--wait"]);
    copy.skep(&["restore"]);
    let _copy = b.start();
    await_problem(copy, "--drill");
    assert!(is_active(original) && !is_active(copy));
    assert_eq!(
        copy.ask("POST", "/actuator/backupStore/takeOver", "").0,
        204
    );
    await_active(&b);
    await_standby(original, |status| status["active"] == false);
}

#[test]
fn a_fork_is_reported_everywhere_until_one_command_decides_it() {
    let (a, mut b) = (primary(1, 1), primary(1, 1));
    b.set(STORE, a.places[0].variable(STORE));
    let (production, test, c) = (&a.places[0], &b.places[0], standby_of(&a, 1, 1));
    let broker = production.start();
    deploy(production);
    production.insist(&["backup", "take", "--wait"]);
    assert_eq!(broker.stop(), Some(0));
    test.skep(&["restore"]);
    let broker = test.start();
    let tested = create(test, 3);
    assert_eq!(broker.stop(), Some(0));

    let _brokers = (production.start(), start_standby(&c));
    create(production, 5);
    await_problem(&c.places[0], "has forked");
    await_standby(production, |_| {
        production
            .skep(&["status"])
            .contains("Run: skep backup choose\n")
    });
    let (_, refusal) = production.fails(&["restore", "cluster", "--dry-run"]);
    let preview = production.skep(&["backup", "choose", "--dry-run"]);
    for text in [refusal, preview] {
        assert!(text.contains(test.data().to_str().unwrap()), "{text}");
        assert_eq!(text.matches("records since the fork").count(), 2, "{text}");
    }
    production.skep(&["backup", "choose", "--timeline=2", "--yes"]);
    assert_eq!(each_once(&tested, production), 3);
    production.skep(&["restore", "cluster", "--dry-run"]);
    await_standby(&c.places[0], |it| {
        !it["problems"].to_string().contains("has forked")
    });
}
