//! Kafka and webhooks get every record that the file exporter has.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

pub mod kafka;
pub mod receiver;
mod webhook;

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;

use super::eventually;
use crate::common::Place;
use crate::common::orders::create;
use crate::common::restorable::files_below;

/// Partition, timeline and position.
type Identity = [i64; 3];

fn identity(record: &Value) -> Identity {
    ["partitionId", "timeline", "position"].map(|name| record[name].as_i64().unwrap())
}

/// Sinks get these only on request. The files have them, since a new timeline begins with them.
const ON_REQUEST: [&str; 4] = ["DOCUMENT", "IDENTITY", "FACTS", "AUDIT_ENTRY"];

/// Adds the file exporter that [`Expected`] reads.
pub fn export_files(place: &mut Place) {
    super::export_files(place);
    super::control::export_all_types(place);
}

/// Adds an exporter.
fn configure(place: &mut Place, id: &str, class: &str, args: &[(&str, &str)]) {
    let prefix = format!("ZEEBE_BROKER_EXPORTERS_{}", id.to_uppercase());
    place.set(&format!("{prefix}_CLASSNAME"), class);
    for (name, value) in args {
        place.set(&format!("{prefix}_ARGS_{name}"), value);
    }
}

/// The reports of an exporter's partitions.
fn report(place: &Place, id: &str) -> Vec<Value> {
    let all: Vec<Value> = serde_json::from_str(&place.get("/actuator/exporters").1).unwrap();
    let own = all.iter().find(|one| one["exporterId"] == id).unwrap();
    own["partitions"].as_array().unwrap().clone()
}

/// Waits until an exporter shows an error with these texts.
#[track_caller]
pub fn await_error(place: &Place, id: &str, texts: &[&str]) {
    eventually(|| {
        let errors = report(place, id).into_iter();
        let errors = String::from_iter(errors.map(|one| one["lastError"].to_string()));
        assert!(!errors.contains("hush"), "a secret is shown: {errors}");
        let is_found = texts.iter().all(|text| errors.contains(text));
        is_found.then_some(()).ok_or(format!("{id}: {errors}"))
    });
}

/// Waits until an exporter has counted this many reduced records.
#[track_caller]
fn await_reduced(place: &Place, id: &str, count: usize) {
    eventually(|| {
        let report = report(place, id);
        let counts = report.iter().filter_map(|one| one["rejected"].as_u64());
        let is_equal = counts.sum::<u64>() == count as u64;
        is_equal.then_some(()).ok_or(format!("{count}: {report:?}"))
    });
}

/// The records of the file exporters, without those that a restore has undone.
pub struct Expected(BTreeMap<Identity, Value>);

impl Expected {
    /// Creates orders, and waits until the files have them and hence the records before them.
    #[track_caller]
    pub fn after_orders(places: &[Place], count: u64) -> Expected {
        let keys = create(&places[0], count).keys;
        eventually(|| {
            let expected = Expected::read(places);
            let newest = expected.0.keys().map(|id| id[1]).max();
            let has = |key: &i64| {
                let mut records = expected.0.iter();
                records.any(|(id, record)| Some(id[1]) == newest && record["key"] == *key)
            };
            match keys.iter().all(has) {
                true => Ok(expected),
                false => Err(places[0].get("/actuator/exporters").1),
            }
        })
    }

    fn read(places: &[Place]) -> Expected {
        let directories = places.iter().map(|it| it.directory.path().join("exports"));
        let mut records = BTreeMap::new();
        for file in directories.flat_map(|directory| files_below(&directory)) {
            let bytes = fs::read(file).unwrap();
            let lines = bytes.split_inclusive(|byte| *byte == b'\n');
            for line in lines.filter(|line| line.ends_with(b"\n")) {
                let record: Value = serde_json::from_slice(line).unwrap();
                records.insert(identity(&record), record);
            }
        }
        let mut ends = BTreeMap::new();
        let surviving = records.into_iter().rev().filter(|(id, _)| {
            let end = ends.entry(id[0]).or_insert(i64::MAX);
            let survives = id[2] < *end;
            *end = id[2].min(*end);
            survives
        });
        let is_pushed = |record: &Value| ON_REQUEST.iter().all(|it| record["valueType"] != *it);
        Expected(surviving.filter(|(_, record)| is_pushed(record)).collect())
    }

    /// The number of records, and the highest partition and timeline.
    pub fn extent(&self) -> (usize, i64, i64) {
        let highest = |at: usize| self.0.keys().map(|id| id[at]).max().unwrap();
        (self.0.len(), highest(0), highest(1))
    }

    /// Waits until a sink has them all, and checks their content and the order of first deliveries.
    /// Returns the number of reduced records.
    #[track_caller]
    pub fn await_in(&self, sink: impl Fn() -> Vec<Value>) -> usize {
        eventually(|| {
            let (mut found, mut last) = (BTreeMap::new(), BTreeMap::new());
            for record in sink() {
                let id @ [partition, timeline, position] = identity(&record);
                if found.insert(id, record).is_none() {
                    let before = last.insert([partition, timeline], position);
                    assert!(before < Some(position), "{id:?} follows {before:?}");
                }
            }
            let mut reduced = 0;
            for (id, expected) in &self.0 {
                let record = found.get(id).ok_or(format!("{id:?} is missing"))?;
                if record["reduced"] == true {
                    assert_eq!(record["key"], expected["key"]);
                    assert!(expected.to_string().len() > 50_000, "{expected}");
                    reduced += 1;
                } else {
                    assert_eq!(record, expected);
                }
            }
            Ok(reduced)
        })
    }
}
