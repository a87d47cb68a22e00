//! A broker exports to OpenSearch with Zeebe's default filters, through a kill and a restore.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::Value;

use super::{OpenSearch, eventually};
use crate::common::Place;
use crate::common::cluster::await_ready;
use crate::common::orders::{create, deploy};

/// The documents that begin process instances, in order of sequence, once there are this many.
pub fn await_instances(search: &OpenSearch, count: usize) -> Vec<Value> {
    eventually(|| {
        let mut hits = search.documents();
        hits.retain(|hit| hit["_source"]["value"]["bpmnElementType"] == "PROCESS");
        hits.sort_by_key(|hit| hit["_source"]["sequence"].as_i64());
        let found = format!("{} of {count} instances", hits.len());
        (hits.len() == count).then_some(hits).ok_or(found)
    })
}

#[test]
#[ignore = "needs OpenSearch"]
fn documents_survive_a_kill_and_a_restore() {
    let (search, mut place) = (OpenSearch::start(), Place::new(1));
    place.serve_rest();
    search.configure(&mut place);
    let broker = place.start();
    deploy(&place);
    create(&place, 2);
    place.take_backup(1);
    await_instances(&search, 2);
    create(&place, 2);
    drop(broker);
    let _broker = place.start();
    let before = await_instances(&search, 4);

    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    await_ready(&place);
    create(&place, 3);
    let after = await_instances(&search, 7);
    for (at, hit) in after.iter().enumerate() {
        let record = &hit["_source"];
        let mut id = format!("1-{}", record["position"]);
        match before.get(at) {
            Some(earlier) => assert_eq!(*record, earlier["_source"]),
            None => id += &format!("-{}", record["timelineId"].as_str().unwrap()),
        }
        assert_eq!(hit["_id"], id);
    }
}
