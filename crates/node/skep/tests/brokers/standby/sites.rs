//! Which site is active after races and outages.

use super::{
    STORE, await_active, await_caught_up, is_active, launch, primary, standby_of, start_standby,
    switch_to,
};
use crate::common::SKEP;
use crate::common::orders::{create, deploy, each_once};

#[test]
fn loser_of_two_promotions_follows_the_winner() {
    let mut old = primary(1, 2);
    let mut sites = [standby_of(&old, 1, 2), standby_of(&old, 1, 2)];
    for site in sites.iter_mut().chain([&mut old]) {
        let key = "Dw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8=";
        site.set("ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY", key);
        site.set("ZEEBE_BROKER_DATA_BACKUP_APPENDONLY", "true");
    }
    let running = old.start();
    deploy(&old.places[0]);
    let before = create(&old.places[0], 5);
    let _standbys = sites.each_ref().map(start_standby);
    drop(running);

    let promotions = sites.each_ref().map(|site| {
        let mut command = site.places[0].command(SKEP);
        command
            .args(["standby", "promote", "--yes"])
            .spawn()
            .unwrap()
    });
    let (winner, loser) = match promotions.map(|mut one| one.wait().unwrap().success()) {
        [true, false] => (&sites[0], &sites[1]),
        [false, true] => (&sites[1], &sites[0]),
        results => panic!("{results:?}"),
    };
    await_active(winner);
    let after = create(&winner.places[0], 5);
    assert!(!is_active(&loser.places[0]));
    switch_to(loser);

    // The first primary has missed two role changes.
    let _returned = launch(&old.places[0]);
    await_caught_up(&old);
    assert_eq!(each_once(&before.and(after), &loser.places[0]), 10);
}

#[test]
fn promotion_without_the_store_is_recorded_when_it_returns() {
    let old = primary(1, 1);
    let new = standby_of(&old, 1, 1);
    let running = old.start();
    deploy(&old.places[0]);
    let before = create(&old.places[0], 5);
    let mut standby = start_standby(&new);
    drop(running);
    let store = old.places[0].variable(STORE);
    let away = format!("{store}.away");
    std::fs::rename(store, &away).unwrap();
    std::fs::write(store, "not a directory").unwrap();

    new.places[0].skep(&["standby", "promote", "--without-store", "--yes"]);
    let after = create(&new.places[0], 5);
    std::fs::remove_file(store).unwrap();
    std::fs::rename(&away, store).unwrap();
    // A primary that returns in the middle of this takes itself for a copy, and keeps its data.
    standby[0].line("cause=Promotion");
    standby[0].line("the backup store can be used");
    let _returned = launch(&old.places[0]);
    switch_to(&old);
    assert_eq!(each_once(&before.and(after), &old.places[0]), 10);
}

#[test]
fn standby_without_the_primarys_new_key_keeps_its_role() {
    const KEY: &str = "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY";
    let mut old = primary(1, 1);
    let mut new = standby_of(&old, 1, 1);
    let mut running = old.start();
    deploy(&old.places[0]);
    let mut standby = start_standby(&new);
    running.remove(0).stop();
    old.set(KEY, "Dw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8=");
    let _running = old.start();
    let created = create(&old.places[0], 2);
    old.places[0].insist(&["backup", "take", "--wait"]);
    for command in ["standby promote --yes --force", "standby switchover --yes"] {
        let (code, text) = new.places[0].fails(&Vec::from_iter(command.split(' ')));
        assert!(code == 6 && text.contains("encryption settings"), "{text}");
    }
    standby.remove(0).stop();
    new.set(KEY, old.places[0].variable(KEY));
    let _standby = launch(&new.places[0]);
    switch_to(&new);
    assert_eq!(each_once(&created, &new.places[0]), 2);
}
