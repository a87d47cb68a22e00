//! The index agrees with the state: row by row in the data of stopped brokers, and when all work is
//! done, it says that nothing is left.

use std::path::Path;
use std::time::Instant;

use serde_json::{Value, json};
use skep_engine::Inventory;
use skep_exporter::{Exported, Exporter, PositionFile};
use skep_index::{Folder, Rows, Settings};
use skep_partition::Bookkeeping;
use skep_protocol::{PartitionId, Position};
use skep_state::Read;
use skep_store::{PartitionStore, StoreOptions};

use crate::common::{PAUSE, TIMEOUT, request};

/// What exists only while a process instance runs.
const RUNNING: [(&str, &str); 4] = [
    ("process-instances", r#"{"state": "ACTIVE"}"#),
    ("element-instances", r#"{"state": "ACTIVE"}"#),
    ("incidents", r#"{"state": "ACTIVE"}"#),
    ("element-instances/wait-states", "{}"),
];

/// Fails if searches at this port of the REST API still find something that runs. An index that was
/// interrupted may need some time.
pub fn assert_nothing_runs(port: u16) {
    let end = Instant::now() + TIMEOUT;
    for (entity, filter) in RUNNING {
        let filter: Value = serde_json::from_str(filter).unwrap();
        let body = json!({ "filter": filter, "page": {"limit": 1} }).to_string();
        loop {
            let (status, page) = request(port, "POST", &format!("/v2/{entity}/search"), &body);
            let found: Value = serde_json::from_str(&page).unwrap_or_default();
            if status == 200 && found["page"]["totalItems"] == 0 {
                break;
            }
            assert!(Instant::now() < end, "{entity}: {status} {page}");
            std::thread::sleep(PAUSE);
        }
    }
}

/// Compares the index of a partition with its state in the data directory of a stopped broker.
/// Returns whether both end at the same record: only then they can agree.
pub fn agrees(data: &Path, partition: u32) -> bool {
    let store = data.join(format!("partitions/{partition}"));
    let store = PartitionStore::open(&store, &StoreOptions::default()).unwrap();
    let position = data.join(format!("partitions/{partition}.indexed"));
    assert!(position.exists(), "{}", position.display());
    let position = PositionFile::open(&position).unwrap();
    let reached = position.progress().map(|progress| progress.position);
    if reached != Some(Bookkeeping::read(&store).unwrap().position()) {
        return false;
    }
    let directory = data.join(format!("index/partition-{partition}"));
    let (mut index, _) = skep_index::open(&directory, Settings::default()).unwrap();
    index.open(position.mark()).unwrap();
    let difference = index.difference(&mut rows_of(PartitionId(partition), &store));
    assert_eq!(difference.unwrap(), None, "{}", directory.display());
    true
}

/// The rows that follow from a state.
fn rows_of(partition: PartitionId, state: &dyn Read) -> Rows {
    let (mut rows, mut folder) = (Rows::default(), Folder::new(&[]));
    let mut inventory = Inventory::default();
    while let Some(records) = inventory.next(state).unwrap() {
        for record in &records {
            let exported = Exported {
                partition,
                position: Position::NONE,
                timestamp: 0,
                record,
                hidden: None,
            };
            folder.seed(&mut rows, &exported).unwrap();
        }
    }
    rows
}
