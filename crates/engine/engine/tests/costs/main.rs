//! Costs of many types of processes by their size. The cost of anything is about proportional to
//! its size. No single evaluation, for which all other commands wait, grows with the size.
//! Costs are counted in reads and writes of the state, bytes and records, not in seconds.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../../examples/shapes/counted.rs"]
mod counted;
#[path = "../../examples/shapes/partition.rs"]
#[allow(dead_code, reason = "the example uses the rest")]
mod partition;

mod allocations;
mod batch_operations;
mod loops;
mod requests;
mod suspension;

use skep_bpmn::shapes::large as processes;
use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, values};

use crate::partition::{Counts, Partition};

/// So small that most data has been written to the store before it is read again.
const LAYER_BYTES: usize = 64 << 10;

/// The compared sizes. Their ratio is a power of two, so that vectors, which grow by doubling, are
/// equally full at both.
const SIZES: [usize; 2] = [1_000, 8_000];

/// Largest allowed cost per item at the larger size, as a percentage of that at the smaller one.
const TOLERANCE: u64 = 130;

/// Maximum number of records of an evaluation that can be split.
const RECORDS_MAX: u64 = 1_300;

/// Maximum number of reads and writes of an evaluation that can be split.
const STEPS_MAX: u64 = 15_000;

fn cost(deploy: &str, size: usize, run: &dyn Fn(&mut Partition, usize)) -> Counts {
    let mut partition = Partition::new();
    partition.layer_bytes = LAYER_BYTES;
    partition.deploy(&[("p.bpmn", deploy)]);
    partition.counts = Counts::default();
    run(&mut partition, size);
    partition.counts
}

fn assert_in_proportion(
    process: &dyn Fn(usize) -> String,
    run: &dyn Fn(&mut Partition, usize),
) -> Counts {
    assert_in_proportion_at(SIZES, process, run)
}

fn assert_in_proportion_at(
    sizes: [usize; 2],
    process: &dyn Fn(usize) -> String,
    run: &dyn Fn(&mut Partition, usize),
) -> Counts {
    let [small, large] = sizes.map(|size| cost(&process(size), size, run));
    println!("{sizes:?}: {small:?}\n{large:?}");
    let times = (sizes[1] / sizes[0]) as u64;
    for (what, small, large) in [
        ("steps", small.steps, large.steps),
        ("bytes", small.bytes, large.bytes),
        ("log bytes", small.log_bytes, large.log_bytes),
        ("records", small.records, large.records),
    ] {
        assert!(
            large * 100 <= small * times * TOLERANCE,
            "{what}: {small} and {large} for {sizes:?}"
        );
    }
    large
}

fn assert_short(counts: Counts) {
    let most = counts.most_records;
    assert!(most <= RECORDS_MAX, "{most} records in one evaluation");
    let most = counts.most_steps;
    assert!(most <= STEPS_MAX, "{most} steps in one evaluation");
}

fn create(partition: &mut Partition, size: usize) -> Key {
    let items: Vec<String> = (0..size).map(|item| item.to_string()).collect();
    let variables = format!("{{\"size\":{size},\"items\":[{}]}}", items.join(","));
    partition.create("p", &variables)
}

fn create_and_complete(partition: &mut Partition, size: usize) {
    create(partition, size);
    assert_eq!(partition.counts.completed, 1);
}

#[test]
fn an_item_of_a_loop_costs_the_same_in_a_long_list() {
    for sequential in [false, true] {
        for outputs in [false, true] {
            let process = |_| processes::repeated("task", sequential, outputs);
            assert_short(assert_in_proportion(&process, &create_and_complete));
        }
    }
}

#[test]
fn cancelling_costs_the_same_for_each_of_many_tasks() {
    let process = |_| processes::repeated("serviceTask", false, true);
    let counts = assert_in_proportion(&process, &|partition, size| {
        let items = vec!["0"; size].join(",");
        let instance = partition.create("p", &format!("{{\"items\":[{items}]}}"));
        partition.cancel(instance);
        assert!(!partition.work(1), "the tasks are gone");
    });
    assert_short(counts);
}

#[test]
fn a_job_costs_the_same_in_a_long_queue() {
    let process = |_| processes::task();
    let counts = assert_in_proportion(&process, &|partition, size| {
        (0..size).for_each(|_| {
            partition.create("p", "{}");
        });
        while partition.work(32) {}
        assert_eq!(partition.counts.completed, size as u64);
    });
    assert_short(counts);
}

#[test]
fn a_worker_that_asks_for_very_many_jobs_holds_nobody_up() {
    let process = |_| processes::task();
    let counts = assert_in_proportion(&process, &|partition, size| {
        (0..size).for_each(|_| {
            partition.create("p", "{}");
        });
        while partition.work(size as i32) {}
        assert_eq!(partition.counts.completed, size as u64);
    });
    assert_short(counts);
}

#[test]
fn a_step_costs_the_same_however_many_an_instance_has_taken() {
    let process = |_| processes::counting();
    assert_short(assert_in_proportion(&process, &|partition, size| {
        partition.create("p", &format!("{{\"size\":{size},\"n\":0}}"));
        assert_eq!(partition.counts.completed, 1);
    }));
}

#[test]
fn undoing_costs_the_same_for_each_of_many_steps() {
    let process = |_| processes::undone();
    assert_short(assert_in_proportion(&process, &|partition, size| {
        partition.create("p", &format!("{{\"size\":{size},\"n\":0}}"));
        while partition.work(32) {}
        assert_eq!(partition.counts.completed, 1);
    }));
}

#[test]
fn a_start_instruction_costs_the_same_among_many() {
    let process = |_| processes::pass_through();
    let counts = assert_in_proportion(&process, &|partition, size| {
        let creation = values::ProcessInstanceCreation {
            bpmn_process_id: "p".to_owned(),
            version: -1,
            start_instructions: vec!["each".to_owned(); size],
            ..Default::default()
        };
        let intent = ProcessInstanceCreationIntent::Create;
        partition.send(Command::new(Key::NONE, intent, creation));
        assert_eq!(partition.counts.completed, 1);
    });
    assert_short(counts);
}

#[test]
fn a_variable_costs_the_same_among_many() {
    let process = |_| processes::pass_through();
    assert_in_proportion(&process, &|partition, size| {
        let variables: Vec<String> = (0..size)
            .map(|name| format!("\"v{name}\":{name}"))
            .collect();
        partition.create("p", &format!("{{{}}}", variables.join(",")));
        assert_eq!(partition.counts.completed, 1);
    });
}

const LONG: i64 = 3_600_000;

#[test]
fn a_message_that_starts_an_instance_costs_the_same_among_many() {
    let process = |_| processes::message_start();
    let counts = assert_in_proportion(&process, &|partition, size| {
        (0..size).for_each(|_| partition.publish_for(LONG, "go", "same"));
        while partition.work(32) {}
        assert_eq!(partition.counts.completed, size as u64);
    });
    assert_short(counts);
}

#[test]
fn a_message_for_a_waiting_instance_costs_the_same_among_many() {
    let process = |_| processes::taking_messages();
    let counts = assert_in_proportion(&process, &|partition, size| {
        (0..size).for_each(|_| partition.publish_for(LONG, "go", "same"));
        partition.create("p", &format!("{{\"size\":{size},\"n\":0}}"));
        assert_eq!(partition.counts.completed, 1);
    });
    assert_short(counts);
}

#[test]
fn a_branch_costs_the_same_among_many_that_join() {
    for join in ["parallelGateway", "inclusiveGateway"] {
        let process = |size| processes::joined(join, size);
        // Larger models cannot be deployed.
        assert_in_proportion_at([600, 4_800], &process, &|partition, _| {
            partition.create("p", "{}");
            while partition.work(32) {}
            assert_eq!(partition.counts.completed, 1);
        });
    }
}
