//! Instances that start at very many elements.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::{Input, limits};
use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, ProcessInstanceIntent, values};

use crate::harness::Harness;

const TIMER: &str = "<bpmn:timerEventDefinition><bpmn:timeDuration>PT1M</bpmn:timeDuration></bpmn:timerEventDefinition>";

const COUNT: usize = 5 * limits::START_INSTRUCTIONS_AT_ONCE;

/// An instance that starts many times at a task in a sub-process and at one outside of it,
/// alternately; follow-up commands are not evaluated yet.
fn begun() -> Harness {
    let xml = ProcessBuilder::new("p")
        .start()
        .sub_process("sub")
        .start()
        .service_task("inner", "inner")
        .end()
        .leave()
        .service_task("outer", "outer")
        .end()
        .event_sub_process("event", "stop", TIMER, true)
        .service_task("instead", "instead")
        .end()
        .leave()
        .xml();
    let mut harness = Harness::with(&xml);
    harness.checks = false;
    let targets = ["inner", "outer"].iter().cycle().take(COUNT);
    let value = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        start_instructions: targets.map(|&id| id.to_owned()).collect(),
        ..Default::default()
    };
    let outcome = harness.process(Input::Client {
        command: Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, value),
        request: None,
    });
    assert!(
        outcome.records.len() < 12 * limits::START_INSTRUCTIONS_AT_ONCE,
        "{} records at once",
        outcome.records.len()
    );
    harness
}

#[test]
fn instance_starts_at_many_elements_in_batches() {
    let mut harness = begun();
    harness.settle();
    for (task, times) in [("inner", COUNT / 2), ("outer", COUNT / 2 + 1)] {
        assert_eq!(harness.count(&format!("{task} ACTIVATED")), times);
        assert!(!harness.happened("p COMPLETED"));
        let jobs = harness.activate(task, COUNT as i32);
        // When the sub-process has ended, its outgoing flow leads to the next task as well.
        assert_eq!(jobs.len(), times);
        for (job, _) in jobs {
            harness.complete(job, "{}").unwrap();
        }
    }
    assert_eq!(harness.count("sub ACTIVATED"), 1);
    assert_eq!(harness.count("sub COMPLETED"), 1);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn nothing_begins_after_a_cancellation() {
    let mut harness = begun();
    let value = values::ProcessInstance::default();
    let instance = harness.key_of("p");
    let cancel = Command::new(instance, ProcessInstanceIntent::Cancel, value);
    harness.process(Input::Client {
        command: cancel,
        request: None,
    });
    harness.settle();
    assert!(harness.happened("p TERMINATED"));
    assert!(harness.count("inner ACTIVATED") < COUNT / 2);
    harness.assert_clean();
}

#[test]
fn nothing_begins_after_an_interruption() {
    let mut harness = begun();
    harness.time += 60_000;
    let timer = harness.due().commands.remove(0);
    harness.process(Input::Internal(timer));
    harness.settle();
    assert!(harness.count("inner ACTIVATED") < COUNT / 2);
    harness.work("instead", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}
