//! An index that is damaged or incomplete gets its history from a peer or from the backup store.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::json;

use crate::backed_up_index::{await_health, complete, everything, start};
use crate::common::cluster::{Cluster, await_ready};
use crate::common::restorable::backup_files;
use crate::common::{Place, request};
use crate::history_segments::{deploy, orders};
use crate::search::damage;
use crate::sinks::servers::eventually;

#[test]
fn damaged_index_is_rebuilt_from_a_backup_and_the_log_archive() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    let port = place.serve_rest();
    let broker = place.start();
    deploy(&place);
    start(port, 6);
    complete(port, 2);
    place.take_backup(1);
    complete(port, 2);
    let expected = everything(port);
    assert_eq!(broker.stop(), Some(0));

    damage(&place.data().join("index"));
    let mut broker = place.start();
    broker.line("the index was rebuilt from a backup and the log archive");
    await_health(&place, "HISTORY_TRANSFER", false);
    await_health(&place, "HISTORY_LOST", false);
    assert_eq!(everything(port), expected);
}

#[test]
fn history_that_the_store_has_lost_comes_from_a_complete_replica() {
    let mut cluster = Cluster::new(2, 1, 2);
    cluster.set("ZEEBE_CLOCK_CONTROLLED", "true");
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let brokers = cluster.start();
    let (first, late) = (&cluster.places[0], &cluster.places[1]);
    deploy(first);
    (0..2).for_each(|_| orders(ports[0]));
    let offset = json!({ "offsetMilli": 120_000 }).to_string();
    for place in &cluster.places {
        assert_eq!(place.ask("POST", "/actuator/clock/add", &offset).0, 200);
    }
    start(ports[0], 5);
    first.take_backup(1);
    drop(brokers);

    cluster.places.iter().for_each(Place::lose_data);
    first.skep(&["restore", "offline", "--backupId=1"]);
    late.skep(&["restore", "offline", "--backupId=1", "--defer-history"]);
    let chunks = backup_files(first, "chunks").into_iter();
    let largest = chunks.max_by_key(|it| it.metadata().unwrap().len());
    std::fs::remove_file(largest.unwrap()).unwrap();
    let _brokers = cluster.start();
    await_ready(late);
    let segments =
        |place: &Place| skep_index::segment_files(&place.data().join("index/partition-1"));
    eventually(|| {
        let own = segments(late);
        let has_all = segments(first)
            .keys()
            .all(|digest| own.contains_key(digest));
        (has_all && !own.is_empty())
            .then_some(())
            .ok_or_else(|| format!("{own:?}"))
    });
    await_health(late, "HISTORY_MISSING", false);
    let ended = r#"{"filter": {"state": "COMPLETED"}, "page": {"limit": 1}}"#;
    eventually(|| {
        let (_, found) = request(ports[1], "POST", "/v2/process-instances/search", ended);
        found
            .contains("\"totalItems\":200")
            .then_some(())
            .ok_or(found)
    });
}
