//! The inventory of a partition's state.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Inventory;
use skep_protocol::{Record, RecordValue};

use crate::harness::Harness;

fn inventory(harness: &Harness) -> Vec<Record> {
    let mut inventory = Inventory::default();
    let mut records = Vec::new();
    while let Some(piece) = inventory.next(harness.state()).unwrap() {
        records.extend(piece);
    }
    records
}

#[test]
fn inventory_tells_what_exists_in_the_order_of_creation() {
    let process = ProcessBuilder::new("p")
        .start()
        .sub_process("scope")
        .start()
        .service_task("task", "work")
        .end()
        .leave()
        .end();
    let mut harness = Harness::with(&process.xml());
    harness.create("p", r#"{"x":1}"#);
    harness.activate("work", 1);
    let told = inventory(&harness);
    let told = told.iter().map(|record| {
        let value = match &record.value {
            RecordValue::ProcessInstance(value) => &*value.element_id,
            RecordValue::Variable(value) => &value.value,
            _ => "",
        };
        format!(
            "{} {} {value}",
            record.intent.value_type().name(),
            record.intent.name()
        )
    });
    assert_eq!(
        told.collect::<Vec<_>>(),
        [
            "PROCESS CREATED ",
            "PROCESS_INSTANCE ELEMENT_ACTIVATING p",
            "PROCESS_INSTANCE ELEMENT_ACTIVATING scope",
            "PROCESS_INSTANCE ELEMENT_ACTIVATING task",
            "VARIABLE CREATED 1",
            "JOB CREATED ",
            "JOB_BATCH ACTIVATED ",
        ]
    );
}

#[test]
fn a_long_inventory_comes_in_pieces() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("t", "w")
        .end();
    let mut harness = Harness::with(&process.xml());
    harness.checks = false;
    for _ in 0..300 {
        harness.create("p", "{}");
    }
    let told = inventory(&harness);
    let jobs = told
        .iter()
        .filter(|record| matches!(record.value, RecordValue::Job(_)));
    let mut keys: Vec<i64> = jobs.map(|record| record.key.0).collect();
    assert_eq!(keys.len(), 300);
    keys.dedup();
    assert_eq!(keys.len(), 300);
}
