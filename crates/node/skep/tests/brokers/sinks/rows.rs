//! PostgreSQL follows the index through deletions, restores and gaps.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::process::Command;

use super::{Postgres, eventually};
use crate::common::cluster::await_ready;
use crate::common::orders::{create, deploy};
use crate::common::{Place, request};

pub const STATES: &str = "SELECT string_agg(state || ' ' || n, ', ' ORDER BY state) FROM \
    (SELECT state, count(*) n FROM skep.process_instance GROUP BY 1) s";

pub fn post(port: u16, instance: i64, action: &str) {
    let path = format!("/v2/process-instances/{instance}/{action}");
    eventually(|| match request(port, "POST", &path, "{}") {
        (200..300, _) => Ok(()),
        (_, text) => Err(text),
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn backfill_restore_undo_deletion_and_purge_reach_the_database() {
    let (database, mut place) = (Postgres::start(), Place::new(2));
    let port = place.serve_rest();
    // A purge needs the test mode.
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let broker = place.start();
    deploy(&place);
    let keys = create(&place, 4).keys;
    post(port, keys[0], "cancellation");
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    database.configure(&mut place);
    let _broker = place.start();
    database.await_sql(STATES, "ACTIVE 3, TERMINATED 1");
    database.await_sql("SELECT count(*) FROM skep.process_definition", "1");

    create(&place, 3);
    post(port, keys[1], "cancellation");
    database.await_sql(STATES, "ACTIVE 5, TERMINATED 2");
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    await_ready(&place);
    database.await_sql(STATES, "ACTIVE 3, TERMINATED 1");
    create(&place, 1);
    post(port, keys[0], "deletion");
    database.await_sql(STATES, "ACTIVE 4");
    database.await_sql("SELECT count(*) FROM skep.job", "4");
    database.sql(
        "CREATE TABLE public.written (key bigint);
        CREATE FUNCTION public.note() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS
            'BEGIN INSERT INTO public.written VALUES (NEW.process_instance_key); RETURN NEW; END';
        CREATE TRIGGER note AFTER INSERT ON skep.process_instance
            FOR EACH ROW EXECUTE FUNCTION public.note()",
    );
    place.skep(&["restore", "undo", "--yes"]);
    await_ready(&place);
    create(&place, 1);
    database.await_sql(STATES, "ACTIVE 6, TERMINATED 1");
    // The erased instance has not returned even for a moment.
    let written = format!("SELECT bool_or(key = {}) FROM public.written", keys[0]);
    database.await_sql(&written, "f");

    let (status, text) = place.ask("POST", "/actuator/cluster/purge", "");
    assert!(status < 300, "{text}");
    database.await_sql(STATES, "");
    database.await_sql("SELECT count(*) FROM skep.process_definition", "0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_lost_index_keeps_true_dates_and_leaves_nothing_active() {
    let (mut database, mut place) = (Postgres::start(), Place::without_store(1));
    let port = place.serve_rest();
    database.configure(&mut place);
    let broker = place.start();
    deploy(&place);
    let keys = create(&place, 3).keys;
    post(port, keys[0], "cancellation");
    database.await_sql(STATES, "ACTIVE 2, TERMINATED 1");
    let dates = "SELECT start_date FROM skep.process_instance ORDER BY 1";
    let true_dates = database.sql(dates);
    database.kill();
    post(port, keys[1], "cancellation");
    assert_eq!(broker.stop(), Some(0));
    std::fs::remove_dir_all(place.data().join("index")).unwrap();
    place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", "true");
    let mut broker = place.start();
    database.restart();
    broker.await_line("gap in the export");
    database.await_sql(STATES, "ACTIVE 1, TERMINATED 1, UNKNOWN 1");
    assert_eq!(database.sql(dates), true_dates);
    assert_eq!(broker.stop(), Some(0));

    // An older copy of the data directory is on the same timeline.
    let copy = place.data().with_extension("copy");
    let copied = Command::new("cp")
        .arg("-a")
        .args([&place.data(), &copy])
        .status();
    assert!(copied.unwrap().success());
    let broker = place.start();
    post(port, keys[2], "cancellation");
    database.await_sql(STATES, "TERMINATED 2, UNKNOWN 1");
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    std::fs::rename(copy, place.data()).unwrap();
    let _broker = place.start();
    database.await_sql(STATES, "ACTIVE 1, TERMINATED 1, UNKNOWN 1");

    place.set("ZEEBE_BROKER_INDEX_ENABLED", "false");
    let (_, error) = place.fails(&["broker"]);
    assert!(error.contains("zeebe.broker.index.enabled"), "{error}");
}
