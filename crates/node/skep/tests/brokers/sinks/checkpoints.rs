//! The checkpoint tells a lost sink from a new one, and a cluster from its copy.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::PathBuf;
use std::process::Command;

use super::control::await_gaps;
use super::lineage::await_both;
use super::opensearch::await_instances;
use super::pushed::await_error;
use super::pushed::receiver::{ACCEPT, Mode, Receiver};
use super::rows::{STATES, post};
use super::{OpenSearch, Postgres, eventually};
use crate::common::orders::{create, deploy};
use crate::common::{Place, Running};

const STORE: &str = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";

fn copy_all(from: PathBuf, to: PathBuf) {
    let copied = Command::new("cp").arg("-aT").args([from, to]).status();
    assert!(copied.unwrap().success());
}

/// Waits until the position and the tenure of an exporter are stored as at feature level 4.
fn await_checkpoint(place: &Place, id: &str, tenure: u8) {
    let path = place.data().join(format!("partitions/1.{id}.checkpoint"));
    eventually(|| {
        let stored = std::fs::read(&path).map_err(|error| error.to_string())?;
        let text = String::from_utf8_lossy(&stored).into_owned();
        let is_stored = text.contains(&format!(r#""tenure":{tenure}"#));
        is_stored.then_some(()).ok_or(text)
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_emptied_database_gets_its_history_from_the_archive_or_lists_a_gap() {
    for has_archive in [true, false] {
        let (database, mut place) = (Postgres::start(), Place::new(1));
        let port = place.serve_rest();
        place.set(
            "ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS",
            &has_archive.to_string(),
        );
        database.configure(&mut place);
        let broker = place.start();
        place.insist(&["backup", "take", "--wait"]);
        deploy(&place);
        post(port, create(&place, 2).keys[0], "cancellation");
        database.await_sql(STATES, "ACTIVE 1, TERMINATED 1");
        assert_eq!(broker.stop(), Some(0));
        // As after its retention, only the database has the ended instance.
        std::fs::remove_dir_all(place.data().join("index")).unwrap();
        let discards = (!has_archive).to_string();
        place.set("ZEEBE_BROKER_INDEX_DISCARDMISSINGHISTORY", &discards);
        database.sql("DROP SCHEMA skep CASCADE");
        let _broker = place.start();
        let expected = if has_archive {
            "ACTIVE 1, TERMINATED 1"
        } else {
            "ACTIVE 1"
        };
        database.await_sql(STATES, expected);
        await_gaps(&place, [usize::from(!has_archive), 0]);

        // Operators may delete rows and rewrite tables.
        let elements = "SELECT count(*) FROM skep.element_instance";
        let count = database.sql(elements);
        database.sql("DELETE FROM skep.job");
        for jobs in ["1", "2"] {
            create(&place, 1);
            database.await_sql("SELECT count(*) FROM skep.job", jobs);
            database.sql("VACUUM FULL");
        }
        assert_ne!(database.sql(elements), count);
        let count = database.sql(elements);
        database.sql("TRUNCATE skep.element_instance");
        database.await_sql(elements, &count);
    }
}

#[test]
#[ignore = "needs OpenSearch"]
fn a_restore_lists_the_gap_of_a_sink_that_was_never_reached() {
    let (search, mut place) = (OpenSearch::start(), Place::new(1));
    let receiver = Receiver::start(Mode::Refuse(503), None);
    search.configure(&mut place);
    place.set(
        "ZEEBE_BROKER_EXPORTERS_OPENSEARCH_ARGS_URL",
        receiver.url.split("/hush").next().unwrap(),
    );
    let broker = place.start();
    deploy(&place);
    create(&place, 1);
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    search.configure(&mut place);
    let _broker = place.start();
    await_gaps(&place, [1, 0]);
}

#[test]
fn a_backup_carries_the_checkpoint_to_a_cluster_with_another_store() {
    let (receiver, mut place) = (Receiver::start(ACCEPT, None), Place::new(1));
    receiver.configure(&mut place, "hook", &[]);
    let broker = place.start();
    deploy(&place);
    create(&place, 1);
    await_checkpoint(&place, "hook", 0);
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    let other = place.directory.path().join("other-store");
    std::fs::create_dir(&other).unwrap();
    place.set(STORE, other.to_str().unwrap());
    let _broker = place.start();
    let key = create(&place, 1).keys[0];
    eventually(|| {
        receiver
            .records()
            .into_iter()
            .find(|one| one["key"] == key)
            .ok_or(format!("{key} is missing"))
    });
    await_gaps(&place, [0, 0]);
}

#[test]
#[ignore = "needs PostgreSQL and OpenSearch"]
fn a_copy_of_an_idle_cluster_gets_no_sink_even_if_it_is_restored_in_place() {
    let (search, database) = (OpenSearch::start(), Postgres::start());
    let (mut original, mut copy) = (Place::new(1), Place::new(1));
    for place in [&mut original, &mut copy] {
        search.configure(place);
        database.configure(place);
    }
    let _original = original.start();
    deploy(&original);
    original.take_backup(1);
    create(&original, 1);
    database.await_sql(STATES, "ACTIVE 1");
    await_instances(&search, 1);
    for id in ["postgres", "opensearch"] {
        await_checkpoint(&original, id, 2);
    }
    copy_all(original.data(), copy.data());
    copy_all(original.variable(STORE).into(), copy.variable(STORE).into());

    let _copy = copy.start();
    create(&copy, 5);
    await_both(&copy, "another cluster was seen");
    copy.insist(&["restore", "cluster", "--backupId=1", "--yes"]);
    crate::common::cluster::await_ready(&copy);
    await_both(&copy, "another cluster was seen");
    create(&original, 1);
    database.await_sql(STATES, "ACTIVE 2");
    await_instances(&search, 2);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_partition_that_a_restore_adds_again_has_no_past() {
    let (database, receiver, mut place) = (
        Postgres::start(),
        Receiver::start(ACCEPT, None),
        Place::new(1),
    );
    database.configure(&mut place);
    receiver.configure(&mut place, "hook", &[]);
    let _broker = place.start();
    deploy(&place);
    create(&place, 3);
    place.take_backup(1);
    place.insist(&["cluster", "scale", "--yes", "--partitions", "2"]);
    create(&place, 4);
    database.await_sql(STATES, "ACTIVE 7");
    place.insist(&["restore", "cluster", "--backupId=1", "--yes"]);
    crate::common::cluster::await_ready(&place);
    let keys = create(&place, 2).keys;
    database.await_sql(STATES, "ACTIVE 5");
    eventually(|| {
        let records = receiver.records();
        let has = |key: &i64| records.iter().any(|one| one["key"] == *key);
        keys.iter()
            .all(has)
            .then_some(())
            .ok_or("missing".to_owned())
    });
    let (_, listed) = place.get("/actuator/exporters");
    assert!(!listed.contains(r#""gaps":[{"#), "{listed}");
}

#[test]
fn an_isolated_copy_posts_nothing() {
    let receiver = Receiver::start(ACCEPT, None);
    let (original, mut copy) = (Place::new(1), Place::new(1));
    copy.set(STORE, original.variable(STORE));
    receiver.configure(&mut copy, "hook", &[]);
    let _original = original.start();
    deploy(&original);
    original.take_backup(1);
    copy.skep(&["restore", "--backupId=1"]);
    let _copy = copy.start();
    await_error(&copy, "hook", &["is isolated"]);
    assert!(receiver.records().is_empty());
}

#[test]
#[ignore = "needs OpenSearch"]
fn clusters_without_store_and_index_tell_their_sinks_apart() {
    let search = OpenSearch::start();
    let [first, second] = [(); 2].map(|()| {
        let mut place = Place::without_store(1);
        place.set("ZEEBE_BROKER_INDEX_ENABLED", "false");
        search.configure(&mut place);
        place
    });
    let broker = first.start();
    deploy(&first);
    create(&first, 1);
    await_instances(&search, 1);
    assert_eq!(broker.stop(), Some(0));
    let _broker = second.start();
    deploy(&second);
    create(&second, 3);
    await_error(&second, "opensearch", &["of another cluster"]);
    await_instances(&search, 1);
}

#[test]
#[ignore = "needs PostgreSQL, OpenSearch and an earlier build"]
fn exporters_continue_through_an_upgrade_and_a_rollback() {
    let (search, database, mut place) = (OpenSearch::start(), Postgres::start(), Place::new(1));
    search.configure(&mut place);
    database.configure(&mut place);
    super::export_files(&mut place);
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM").expect("./test sets it");
    let own = crate::common::SKEP;
    for (count, (program, level)) in
        (1..).zip([(&*previous, "3"), (own, "5"), (&previous, "5"), (own, "6")])
    {
        place.set("ZEEBE_BROKER_CLUSTER_MAXFEATURELEVEL", level);
        let broker = Running::spawn(place.command(program).arg("broker"));
        deploy(&place);
        create(&place, 1);
        database.await_sql(STATES, &format!("ACTIVE {count}"));
        await_instances(&search, count);
        let (_, listed) = place.get("/actuator/exporters");
        assert!(!listed.contains(r#""gaps":[{"#), "{listed}");
        assert_eq!(broker.stop(), Some(0));
        let has = |name: &str| place.data().join("partitions").join(name).exists();
        assert_eq!(
            [has("1.file.exported"), has("1.file.checkpoint")],
            [level == "3", level != "3"]
        );
    }
    let records = super::exported_records(&place).into_iter();
    let positions = Vec::from_iter(records.filter_map(|one| one["position"].as_i64()));
    assert_eq!(positions, Vec::from_iter((1..).take(positions.len())));
}
