//! Sinks of other clusters are refused, and added partitions have no past to miss.

use super::rows::STATES;
use super::{OpenSearch, Postgres, eventually};
use crate::common::Place;
use crate::common::cluster::await_ready;
use crate::common::orders::{create, deploy};
use crate::standby::{primary, standby_of, start_standby, switch_to};

fn await_listed(place: &Place, wanted: &str) {
    eventually(|| {
        let (_, listed) = place.ask("GET", "/actuator/exporters", "");
        listed.contains(wanted).then_some(()).ok_or(listed)
    });
}

/// Waits until two exporters report this.
pub fn await_both(place: &Place, wanted: &str) {
    eventually(|| {
        let (_, listed) = place.ask("GET", "/actuator/exporters", "");
        let all: Vec<serde_json::Value> = serde_json::from_str(&listed).unwrap_or_default();
        let refused = all.iter().filter(|one| one.to_string().contains(wanted));
        (refused.count() == 2).then_some(()).ok_or(listed)
    });
}

fn restore_in_place(place: &Place) {
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    await_ready(place);
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn postgres_and_opensearch_remember_timelines_that_the_store_lacks() {
    let (search, database) = (OpenSearch::start(), Postgres::start());
    let (mut place, mut stranger) = (Place::new(1), Place::new(2));
    search.configure(&mut place);
    database.configure(&mut place);
    database.configure(&mut stranger);
    let add = |place: &Place, states| {
        let key = create(place, 1).keys[0];
        database.await_sql(STATES, states);
        eventually(|| {
            let mut hits = search.documents().into_iter();
            hits.find(|hit| hit["_source"]["key"] == key)
                .ok_or(format!("{key} is missing"))
        });
    };
    let broker = place.start();
    deploy(&place);
    add(&place, "ACTIVE 1");
    place.take_backup(1);
    restore_in_place(&place);
    add(&place, "ACTIVE 2");
    assert_eq!(broker.stop(), Some(0));

    let other = stranger.start();
    deploy(&stranger);
    stranger.take_backup(1);
    restore_in_place(&stranger);
    await_listed(&stranger, "another 'schema'");
    drop(other);

    // The encrypted part of a store has a history of its own.
    let key = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    place.set("ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY", key);
    let _broker = place.start();
    add(&place, "ACTIVE 3");
    place.skep(&["restore", "undo", "--yes"]);
    await_ready(&place);
    database.await_sql(STATES, "ACTIVE 1");
    add(&place, "ACTIVE 2");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_schema_of_another_cluster_is_refused() {
    for new in [Place::new, Place::without_store] {
        let (database, mut first, mut second) = (Postgres::start(), new(1), new(2));
        database.configure(&mut first);
        database.configure(&mut second);
        let broker = first.start();
        deploy(&first);
        create(&first, 2);
        database.await_sql(STATES, "ACTIVE 2");
        assert_eq!(broker.stop(), Some(0));
        let stored = || database.sql("SELECT * FROM skep.exporter_position, skep.job");
        let before = stored();
        first.lose_data();
        let [_emptied, larger] = [&first, &second].map(|place| {
            let broker = place.start();
            deploy(place);
            create(place, 3);
            await_listed(place, "another 'schema'");
            broker
        });
        assert_eq!(stored(), before);
        drop(larger);
        database.sql("UPDATE skep.exporter_position SET timeline = ''");
        let active = "SELECT count(*) FROM skep.process_instance WHERE state = 'ACTIVE'";
        database.await_sql(active, "3");
        await_listed(&first, r#""gaps":[{"#);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_store_can_be_added() {
    let (database, mut place) = (Postgres::start(), Place::new(1));
    database.configure(&mut place);
    for (count, store) in (1..).zip(["NONE", "FILESYSTEM", "NONE"]) {
        place.set("ZEEBE_BROKER_DATA_BACKUP_STORE", store);
        let _broker = place.start();
        deploy(&place);
        create(&place, 1);
        database.await_sql(STATES, &format!("ACTIVE {count}"));
    }
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn an_added_partition_has_no_gap_and_opensearch_refuses_a_stranger() {
    let (search, database, mut old) = (OpenSearch::start(), Postgres::start(), primary(1, 1));
    let mut new = standby_of(&old, 1, 2);
    for site in [&mut old, &mut new] {
        search.configure(&mut site.places[0]);
        database.configure(&mut site.places[0]);
    }
    let _old = old.start();
    deploy(&old.places[0]);
    let _new = start_standby(&new);
    switch_to(&new);
    let place = &new.places[0];
    create(place, 4);
    eventually(|| {
        let hits = search.documents();
        let has = |id| hits.iter().any(|hit| hit["_source"]["partitionId"] == id);
        let both = has(1) && has(2);
        both.then_some(())
            .ok_or("a partition is missing".to_owned())
    });
    place.insist(&["backup", "take", "--wait"]);
    let from = "--from=2020-01-01T00:00:00Z";
    place.skep(&["exporters", "replay", "postgres", from, "--wait"]);
    let (_, listed) = place.ask("GET", "/actuator/exporters", "");
    assert!(!listed.contains(r#""gaps":[{"#), "{listed}");

    // A restored copy takes the database.
    database.sql("UPDATE skep.exporter_position SET timeline = 'c0'");
    await_listed(place, "another 'schema'");

    // An idle exporter notices that its position is gone.
    let position = format!("/{}-skep-positions/_doc/2", search.prefix);
    assert_eq!(search.ask("DELETE", &position, "").0, 200);
    eventually(|| match search.ask("GET", &position, "") {
        (200, _) => Ok(()),
        (_, answer) => Err(answer.to_string()),
    });

    let mut stranger = Place::new(3);
    search.configure(&mut stranger);
    let _stranger = stranger.start();
    deploy(&stranger);
    await_listed(&stranger, "another 'index.prefix'");
    stranger.take_backup(1);
    restore_in_place(&stranger);
    await_listed(&stranger, "another 'index.prefix'");
    assert!(
        search
            .documents()
            .iter()
            .all(|hit| hit["_source"]["partitionId"] != 3)
    );
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn a_restored_copy_gets_postgres_and_opensearch_of_a_live_original_only_by_command() {
    const STORE: &str = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    let (search, database) = (OpenSearch::start(), Postgres::start());
    let (mut original, mut copy) = (Place::new(1), Place::new(1));
    for place in [&mut original, &mut copy] {
        search.configure(place);
        database.configure(place);
    }
    let broker = original.start();
    deploy(&original);
    create(&original, 1);
    original.take_backup(1);
    create(&original, 2);
    database.await_sql(STATES, "ACTIVE 3");
    eventually(|| search.documents().pop().ok_or("no documents".to_owned()));
    let mut cp = std::process::Command::new("cp");
    cp.arg("-a").arg(format!("{}/.", original.variable(STORE)));
    assert!(
        cp.arg(copy.variable(STORE))
            .status()
            .is_ok_and(|it| it.success())
    );
    copy.skep(&["restore", "--backupId=1"]);
    let drill = copy.start();
    await_both(&copy, "another cluster");
    create(&original, 1);
    database.await_sql(STATES, "ACTIVE 4");

    drop((broker, drill));
    let _broker = copy.start();
    await_both(&copy, "another cluster");
    assert_eq!(database.sql(STATES), "ACTIVE 4");
    for id in ["postgres", "opensearch"] {
        copy.skep(&["exporters", "enable", id]);
    }
    create(&copy, 1);
    database.await_sql(STATES, "ACTIVE 2");
    eventually(|| {
        let mut hits = search.documents().into_iter();
        hits.find(|hit| hit["_source"]["timeline"] == 2)
            .ok_or("no new documents".to_owned())
    });
}
