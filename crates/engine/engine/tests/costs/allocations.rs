//! Allocations of the engine and the state for an instance: its creation, and the activation and
//! completion of each job.

use skep_bpmn::builder::ProcessBuilder;
use skep_bpmn::shapes::JOB_TYPE;

use crate::partition::{Counts, Partition};

const INSTANCES: u64 = 20;

/// The number of allocations for each instance, and their bytes.
fn allocated(tasks: usize, payload_bytes: usize) -> (u64, u64) {
    let mut process = ProcessBuilder::new("p").start();
    for task in 0..tasks {
        process = process.service_task(&format!("task-{task}"), JOB_TYPE);
    }
    let mut partition = Partition::new();
    partition.deploy(&[("p.bpmn", &process.end().xml())]);
    let payload = "x".repeat(payload_bytes);
    let variables = format!(r#"{{"r":"run","t":1,"p":"{payload}"}}"#);
    let run = |partition: &mut Partition| {
        partition.create("p", &variables);
        assert!((0..tasks).all(|_| partition.work(32)));
    };
    // The first instance compiles the process.
    run(&mut partition);
    partition.counts = Counts::default();
    (0..INSTANCES).for_each(|_| run(&mut partition));
    let counts = partition.counts;
    assert_eq!(counts.completed, INSTANCES);
    (counts.allocations / INSTANCES, counts.bytes / INSTANCES)
}

#[test]
fn an_instance_with_one_task_allocates_little() {
    let (count, bytes) = allocated(1, 0);
    assert!(count <= 66 && bytes <= 10_000, "{count}, {bytes} bytes");
}

#[test]
fn variables_are_copied_once_for_each_of_ten_tasks() {
    let (count, bytes) = allocated(10, 5_000);
    assert!(count <= 425 && bytes <= 150_000, "{count}, {bytes} bytes");
}
