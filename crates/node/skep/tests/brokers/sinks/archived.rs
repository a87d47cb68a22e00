//! PostgreSQL gets what the index lacks from the backups and the log archive.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use super::rows::{STATES, post};
use super::{Postgres, eventually};
use crate::common::cluster::await_ready;
use crate::common::orders::{create, deploy};
use crate::common::{Place, request, text_of};

fn archive(place: &mut Place) {
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "500ms");
    // Otherwise a lost index would be rebuilt, and the exporter would lack nothing.
    place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
}

fn lose_index(place: &Place) {
    std::fs::remove_dir_all(place.data().join("index")).unwrap();
}

fn await_cleanup(place: &Place) {
    let directory = place.data().join("index/temporary");
    eventually(|| match std::fs::read_dir(&directory).unwrap().next() {
        None => Ok(()),
        Some(left) => Err(format!("{left:?}")),
    });
}

fn set_secret(port: u16, instance: i64) {
    let path = format!("/v2/element-instances/{instance}/variables");
    let (status, text) = request(port, "PUT", &path, r#"{"variables":{"secret":1}}"#);
    assert_eq!(status, 204, "{text}");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn catch_up_recovers_what_a_lost_index_had() {
    let (mut database, mut place) = (Postgres::start(), Place::new(2));
    let port = place.serve_rest();
    archive(&mut place);
    database.configure(&mut place);
    let broker = place.start();
    deploy(&place);
    let keys = create(&place, 4).keys;
    place.insist(&["backup", "take", "--wait"]);
    post(port, keys[0], "cancellation");
    database.await_sql(STATES, "ACTIVE 3, TERMINATED 1");
    database.kill();
    post(port, keys[0], "deletion");
    post(port, keys[1], "cancellation");
    post(port, create(&place, 1).keys[0], "cancellation");
    assert_eq!(broker.stop(), Some(0));
    lose_index(&place);
    // As a crash leaves it.
    std::fs::create_dir_all(place.data().join("index/temporary/99")).unwrap();
    database.restart();
    let mut broker = place.start();
    broker.line("making a temporary index");
    database.await_sql(STATES, "ACTIVE 2, TERMINATED 2");
    post(port, keys[2], "cancellation");
    database.await_sql(STATES, "ACTIVE 1, TERMINATED 3");
    await_cleanup(&place);
    let (_, listed) = place.get("/actuator/exporters");
    assert!(!listed.contains(r#""gaps":[{"#), "{listed}");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn replay_adds_history_but_nothing_deleted_hidden_or_older() {
    let (database, mut place) = (Postgres::start(), Place::new(1));
    let port = place.serve_rest();
    let before_archive = jiff::Timestamp::now().to_string();
    let broker = place.start();
    deploy(&place);
    let keys = create(&place, 6).keys;
    post(port, keys[0], "cancellation");
    assert_eq!(broker.stop(), Some(0));
    lose_index(&place);
    archive(&mut place);
    let broker = place.start();
    set_secret(port, keys[2]);
    place.insist(&["backup", "take", "--wait"]);
    post(port, keys[1], "cancellation");
    place.insist(&["backup", "take", "--wait"]);
    let from = jiff::Timestamp::now().to_string();
    set_secret(port, keys[3]);
    for key in &keys[2..5] {
        post(port, *key, "cancellation");
    }
    post(port, keys[4], "deletion");
    place.insist(&["backup", "take", "--wait"]);
    assert_eq!(broker.stop(), Some(0));
    lose_index(&place);
    place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "secret");
    database.configure(&mut place);
    let mut broker = place.start();
    database.await_sql(STATES, "ACTIVE 1");
    let active = "SELECT position FROM skep.process_instance WHERE state = 'ACTIVE'";
    let newer = database.sql(active);

    place.skep(&["exporters", "replay", "postgres", "--from", &from, "--wait"]);
    database.await_sql(STATES, "ACTIVE 1, TERMINATED 2");
    database.await_sql("SELECT count(*) FROM skep.job", "3");
    let secrets = "SELECT string_agg(value #>> '{}', ' ') FROM skep.variable WHERE name = 'secret'";
    database.await_sql(secrets, "*** ***");
    assert_eq!(database.sql(active), newer);
    await_cleanup(&place);

    let output = place.run(&[
        "exporters",
        "replay",
        "postgres",
        "--from",
        &before_archive,
        "--wait",
    ]);
    let text = text_of(&output);
    assert_eq!(output.status.code(), Some(6), "{text}");
    assert!(text.contains("gap: positions 1 to"), "{text}");
    broker.line("gap in the replay");
    database.await_sql(STATES, "ACTIVE 1, TERMINATED 3");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn replay_survives_a_crash_and_omits_what_was_purged_or_abandoned() {
    let (mut database, mut place) = (Postgres::start(), Place::new(1));
    let port = place.serve_rest();
    archive(&mut place);
    // A purge needs the test mode.
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    database.configure(&mut place);
    let broker = place.start();
    let end = |place: &Place, count| {
        for key in create(place, count).keys {
            post(port, key, "cancellation");
        }
    };
    deploy(&place);
    place.insist(&["backup", "take", "--wait"]);
    let from = jiff::Timestamp::now().to_string();
    end(&place, 1);
    database.await_sql(STATES, "TERMINATED 1");
    // A purge is refused with the continuous backup.
    assert_eq!(broker.stop(), Some(0));
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "false");
    place.unset("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL");
    let broker = place.start();
    assert!(place.ask("POST", "/actuator/cluster/purge", "").0 < 300);
    database.await_sql(STATES, "");
    assert_eq!(broker.stop(), Some(0));
    archive(&mut place);
    let broker = place.start();
    deploy(&place);
    end(&place, 2);
    place.take_backup(9_000_000_000_000);
    end(&place, 4);
    place.insist(&["backup", "take", "--wait"]);
    place.skep(&["restore", "cluster", "--backupId=9000000000000", "--yes"]);
    await_ready(&place);
    end(&place, 1);
    database.await_sql(STATES, "TERMINATED 3");
    database.sql("DELETE FROM skep.process_instance");
    database.kill();
    place.skep(&["exporters", "replay", "postgres", "--from", &from]);
    broker.kill();
    database.restart();
    place.start().line("the replay has ended");
    database.await_sql(STATES, "TERMINATED 3");
    await_cleanup(&place);
}
