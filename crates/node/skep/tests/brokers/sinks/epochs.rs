//! Leader epochs tell histories apart that have the same timeline.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::PathBuf;
use std::process::Command;

use super::lineage::await_both;
use super::opensearch::await_instances;
use super::rows::STATES;
use super::{OpenSearch, Postgres};
use crate::common::Place;
use crate::common::cluster::Cluster;
use crate::common::orders::{create, deploy};

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn postgres_and_opensearch_stay_with_a_paused_original_when_a_copy_takes_over_its_own_store() {
    const STORE: &str = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    let (search, database) = (OpenSearch::start(), Postgres::start());
    let (mut original, mut copy) = (Place::new(1), Place::new(1));
    for place in [&mut original, &mut copy] {
        search.configure(place);
        database.configure(place);
    }
    let copy_all = |from: PathBuf, to: PathBuf| {
        assert!(
            Command::new("cp")
                .arg("-aT")
                .args([from, to])
                .status()
                .unwrap()
                .success()
        );
    };
    let broker = original.start();
    deploy(&original);
    original.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    copy_all(original.data(), copy.data());
    let broker = original.start();
    create(&original, 8);
    original.take_backup(2);
    await_instances(&search, 8);
    assert_eq!(broker.stop(), Some(0));
    copy_all(original.variable(STORE).into(), copy.variable(STORE).into());

    let _original = original.start();
    create(&original, 1);
    database.await_sql(STATES, "ACTIVE 9");
    await_instances(&search, 9);
    let (status, _) = original.ask("POST", "/actuator/exporting/pause", "");
    assert_eq!(status / 100, 2);
    let _copy = copy.start();
    await_both(&copy, "another cluster was seen");
    assert_eq!(database.sql(STATES), "ACTIVE 9");
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn postgres_and_opensearch_follow_an_older_copy_that_has_passed_their_position() {
    let (search, database) = (OpenSearch::start(), Postgres::start());
    let mut place = Place::without_store(1);
    search.configure(&mut place);
    database.configure(&mut place);
    let broker = place.start();
    deploy(&place);
    create(&place, 1);
    assert_eq!(
        place.ask("POST", "/actuator/exporting/pause", "").0 / 100,
        2
    );
    assert_eq!(broker.stop(), Some(0));
    let copy = place.data().with_extension("copy");
    let mut cp = Command::new("cp");
    cp.arg("-a").args([&place.data(), &copy]);
    assert!(cp.status().unwrap().success());
    let resume = || {
        assert_eq!(
            place.ask("POST", "/actuator/exporting/resume", "").0 / 100,
            2
        )
    };

    let broker = place.start();
    resume();
    create(&place, 2);
    database.await_sql(STATES, "ACTIVE 3");
    let before = await_instances(&search, 3);
    drop(broker);
    place.lose_data();
    std::fs::rename(copy, place.data()).unwrap();

    let broker = place.start();
    // It takes a key, so that the new instances do not replace the rows of the lost ones.
    deploy(&place);
    let keys = create(&place, 4).keys;
    assert_eq!(broker.stop(), Some(0));
    let _broker = place.start();
    resume();
    let stored = "SELECT process_instance_key FROM skep.process_instance ORDER BY 1 OFFSET 1";
    let keys = Vec::from_iter(keys.iter().map(i64::to_string));
    database.await_sql(stored, &keys.join("\n"));
    for (old, new) in before.iter().zip(await_instances(&search, 7)) {
        assert_eq!(old["_source"], new["_source"]);
    }
    let (_, listed) = place.ask("GET", "/actuator/exporters", "");
    assert!(!listed.contains(r#""gaps":[{"#), "{listed}");
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn postgres_and_opensearch_tell_clusters_without_a_store_apart() {
    let (search, database) = (OpenSearch::start(), Postgres::start());
    let [owner, larger] = [1, 2].map(|partitions| {
        let mut cluster = Cluster::new(2, partitions, 1);
        for place in &mut cluster.places {
            place.set("ZEEBE_BROKER_DATA_BACKUP_STORE", "NONE");
            search.configure(place);
            database.configure(place);
        }
        cluster
    });
    let brokers = owner.start();
    deploy(&owner.places[0]);
    // The second bulk shows that the position after the first one is stored.
    for count in [1, 2] {
        create(&owner.places[0], 1);
        await_instances(&search, count);
    }
    database.await_sql(STATES, "ACTIVE 2");
    drop(brokers);

    let mut brokers = larger.start();
    deploy(&larger.places[0]);
    create(&larger.places[0], 6);
    await_both(&larger.places[0], "of another cluster");
    // Each broker has one partition.
    for broker in &mut brokers {
        broker.line("another 'schema'");
        broker.line("another 'index.prefix'");
    }
    assert_eq!(database.sql(STATES), "ACTIVE 2");
    await_instances(&search, 2);
}
