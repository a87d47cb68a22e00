//! Measures the engine alone for processes of several shapes: instances and commands per second,
//! and the cost of a command.
//!
//! ```sh
//! # All shapes:
//! cargo run --release -p skep-engine --example shapes
//! # One of them:
//! cargo run --release -p skep-engine --example shapes -- one_task
//! # One of them, beside a million waiting instances:
//! cargo run --release -p skep-engine --example shapes -- one_task 1000000
//! # One instance with this many concurrent tasks, which is then cancelled:
//! cargo run --release -p skep-engine --example shapes -- wide 100000
//! ```

mod counted;
mod partition;
mod wide;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use skep_bpmn::shapes::{SHAPES, Shape};

use crate::partition::Partition;

/// Concurrent instances, as on a busy partition.
const AT_ONCE: usize = 32;
/// Duration of a measurement, after a warm-up of a quarter of it.
const LASTS: Duration = Duration::from_secs(4);

fn main() -> ExitCode {
    let name = std::env::args().nth(1);
    let number = std::env::args().nth(2);
    let number = number.and_then(|text| text.parse().ok());
    if name.as_deref() == Some("wide") {
        wide::measure(number.unwrap_or(100_000));
        return ExitCode::SUCCESS;
    }
    let waiting = number.unwrap_or(0);
    let chosen: Vec<&Shape> = SHAPES
        .iter()
        .filter(|shape| name.as_deref().is_none_or(|name| name == shape.name))
        .collect();
    if chosen.is_empty() {
        let names: Vec<&str> = SHAPES.iter().map(|shape| shape.name).collect();
        eprintln!("there are the shapes {} and wide", names.join(", "));
        return ExitCode::FAILURE;
    }
    println!(
        "| shape | instances/s | commands/s | us/command | allocations/command | records/instance |"
    );
    println!("|---|---|---|---|---|---|");
    for shape in chosen {
        measure(shape, waiting);
    }
    ExitCode::SUCCESS
}

fn measure(shape: &Shape, waiting: u64) {
    let mut partition = Partition::new();
    partition.deploy(shape.resources);
    if waiting > 0 {
        // Instances that each wait for a message.
        let other = SHAPES.iter().find(|other| other.name == "message");
        let other = other.expect("it is one of them");
        partition.deploy(other.resources);
        for number in 0..waiting {
            partition.create(other.name, &(other.variables)(number));
        }
    }
    run(&mut partition, shape, LASTS / 4, waiting);
    partition.counts = Default::default();
    let (instances, time) = run(&mut partition, shape, LASTS, 2 * waiting);
    let counts = partition.counts;
    let commands = counts.commands as f64;
    println!(
        "| {} | {:.0} | {:.0} | {:.1} | {:.0} | {:.0} |",
        shape.name,
        instances as f64 / time.as_secs_f64(),
        commands / time.as_secs_f64(),
        time.as_secs_f64() * 1e6 / commands,
        counts.allocations as f64 / commands,
        counts.records as f64 / instances as f64,
    );
}

/// Runs instances, numbered from `first` on. Returns the number of completed ones and the elapsed
/// time.
fn run(partition: &mut Partition, shape: &Shape, lasts: Duration, first: u64) -> (u64, Duration) {
    let mut number = first;
    let begun = Instant::now();
    let before = partition.counts.completed;
    while begun.elapsed() < lasts {
        let begin = number;
        for _ in 0..AT_ONCE {
            partition.create(shape.name, &(shape.variables)(number));
            number += 1;
        }
        if shape.message {
            for number in begin..number {
                partition.publish("paid", &number.to_string());
            }
        }
        while partition.work(AT_ONCE as i32) {}
    }
    let completed = partition.counts.completed - before;
    assert_eq!(completed, number - first, "every instance is completed");
    (completed, begun.elapsed())
}
