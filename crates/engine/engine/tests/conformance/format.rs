//! The state as earlier releases have written it.

use std::fmt::Write;

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Input;
use skep_protocol::{Command, JobIntent, Key, ProcessInstanceCreationIntent, values};

use crate::harness::Harness;

const GOLDEN: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../../testdata/golden/engine-instances-v1.txt"
);
const GOLDEN_LISTS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../../testdata/golden/engine-lists-v1.txt"
);

/// Executes commands that leave entries in nearly every table of running instances.
fn content() -> String {
    let xml = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .service_task("a", "a")
        .parallel_gateway("join")
        .end()
        .move_to("fork")
        .connect_to("join")
        .move_to("fork")
        .timer_catch("wait", "PT1H")
        .move_to("fork")
        .service_task("b", "=type")
        .move_to("fork")
        .sub_process("sub")
        .start()
        .service_task("c", "c")
        .leave()
        .xml();
    let mut harness = Harness::with(&xml);
    harness.create("p", r#"{"x":{"y":[1,null]},"n":1.5}"#);
    let failing = harness.job("a");
    harness
        .report(
            failing,
            JobIntent::Fail,
            values::Job {
                retries: 0,
                ..Default::default()
            },
        )
        .unwrap();
    harness.job("c");
    as_text(&harness, 10..=26)
}

/// Lists of a loop under way, and of an instance that has begun at few of its many elements.
fn lists() -> String {
    let attributes = r#"inputCollection="=items" inputElement="item" outputCollection="results" outputElement="=result""#;
    let xml = ProcessBuilder::new("p")
        .start()
        .service_task("each", "work")
        .multi_instance(false, attributes)
        .service_task("after", "after")
        .xml();
    let mut harness = Harness::with(&xml);
    let items: Vec<u32> = (0..40).collect();
    harness.create("p", &format!(r#"{{"items":{items:?}}}"#));
    let long = "x".repeat(200);
    for (number, (job, _)) in harness.activate("work", 35).into_iter().enumerate() {
        let result = match number {
            33 => &long,
            _ => "short",
        };
        harness
            .complete(job, &format!(r#"{{"result":"{result}"}}"#))
            .unwrap();
    }
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        start_instructions: vec!["after".to_owned(); 140],
        ..Default::default()
    };
    harness.process(Input::Client {
        command: Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, creation),
        request: None,
    });
    as_text(&harness, 29..=29)
}

fn as_text(harness: &Harness, tables: std::ops::RangeInclusive<u8>) -> String {
    let mut lines = String::new();
    for (key, value) in harness.content(tables) {
        let hex = |bytes: &[u8]| {
            bytes
                .iter()
                .fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
        };
        writeln!(lines, "{} {}", hex(&key), hex(&value)).unwrap();
    }
    lines
}

fn assert_as_ever(golden: &str, content: &str) {
    if std::env::var_os("SKEP_WRITE_GOLDEN").is_some() {
        std::fs::write(golden, content).unwrap();
    }
    let golden = std::fs::read_to_string(golden).unwrap();
    assert!(
        golden == content,
        "the state is written otherwise than before:\n{content}"
    );
}

#[test]
fn the_state_of_instances_is_written_as_ever() {
    assert_as_ever(GOLDEN, &content());
}

#[test]
fn lists_are_written_as_ever() {
    assert_as_ever(GOLDEN_LISTS, &lists());
}
