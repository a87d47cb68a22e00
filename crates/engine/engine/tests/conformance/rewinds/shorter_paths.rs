//! A repaired run may end a scope sooner than the first did, but it evades no held message.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::Rewind;
use skep_protocol::{AuditEntryIntent, Key, Record, RecordValue};

use super::messages::{give, interruptible, rewound};
use super::{Point, before_job};
use crate::harness::Harness;
use crate::helpers::{created, resume, suspend};

/// The job `a`, after which only a repaired run skips the jobs `b` and `c`.
pub(super) fn with_shortcut(process: ProcessBuilder) -> ProcessBuilder {
    process
        .service_task("a", "a")
        .exclusive_gateway("choice")
        .condition("=repaired = true")
        .end()
        .move_to("choice")
        .default_flow()
        .service_task("b", "b")
        .service_task("c", "c")
}

/// Adds the event sub-process `on-NAME`, with one job.
fn handling(process: ProcessBuilder, name: &str, interrupting: bool, job: &str) -> ProcessBuilder {
    let start = format!(r#"<bpmn:messageEventDefinition messageRef="message-{name}"/>"#);
    process
        .definitions(&format!(
            r#"<bpmn:message id="message-{name}" name="{name}"><bpmn:extensionElements>
            <zeebe:subscription correlationKey="=id"/></bpmn:extensionElements></bpmn:message>"#
        ))
        .event_sub_process(
            &format!("on-{name}"),
            &format!("{name}-start"),
            &start,
            interrupting,
        )
        .service_task(job, job)
        .leave()
}

#[test]
fn a_held_message_arrives_before_the_repaired_run_leaves_its_scope() {
    let root = || with_shortcut(ProcessBuilder::new("p").start());
    for (process, expected) in [
        (interruptible(with_shortcut), &["p", "z"][..]),
        (handling(root(), "n", true, "z"), &["p", "on-n", "z"]),
        (handling(root(), "n", false, "z"), &["p", "on-n", "z"]),
    ] {
        let (mut harness, ..) = rewound(&process, &["job a", "job b", "n"]);
        harness.work("a", r#"{"repaired":true}"#);
        assert_eq!(harness.active(), expected);
        harness.work("z", "{}");
        assert!(harness.happened("p COMPLETED"));
        assert!(harness.events(AuditEntryIntent::Created).is_empty());
    }
}

#[test]
fn a_held_message_does_not_interrupt_a_scope_that_had_completed_before_it() {
    let process = interruptible(|it| it.service_task("a", "a"))
        .move_to("scope")
        .service_task("b", "b")
        .connect_to("scope");
    let (mut harness, ..) = rewound(&process, &["job a", "job b", "n"]);
    give(&mut harness, "job a");
    assert_eq!(harness.active(), ["p", "b"]);
    give(&mut harness, "job b");
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn a_handler_that_had_ended_before_a_cancellation_runs_again() {
    let process = with_shortcut(ProcessBuilder::new("p").start());
    let process = handling(handling(process, "m", false, "note"), "n", true, "z");
    let (mut harness, ..) = rewound(&process, &["job a", "m", "job note", "n"]);
    harness.work("a", r#"{"repaired":true}"#);
    assert_eq!(harness.active(), ["p", "on-m", "note"]);
    give(&mut harness, "job note");
    assert_eq!(harness.active(), ["p", "on-n", "z"]);
}

#[test]
fn fewer_repetitions_do_not_evade_a_cancellation() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "a")
        .service_task("b", "b")
        .multi_instance(
            true,
            r#"inputCollection="=if repaired then [1] else [1,2,3]""#,
        )
        .service_task("x", "x")
        .message_boundary("abort", "b", "n", "=id")
        .service_task("z", "z");
    let (mut harness, ..) = rewound(&process, &["job a", "job b", "job b", "n"]);
    harness.work("a", r#"{"repaired":true}"#);
    give(&mut harness, "job b");
    assert_eq!(harness.active(), ["p", "z"]);
}

/// An instance that had handled four messages on the boundary of its scope, one after the other.
fn with_four_notes() -> (Harness, Key) {
    let scope = ProcessBuilder::new("p").start().sub_process("scope");
    let process = with_shortcut(scope.start_at("inner"))
        .leave()
        .service_task("z", "z")
        .message_boundary("noted", "scope", "m", "=id")
        .non_interrupting()
        .exclusive_gateway("on-the-way")
        .service_task("note", "note")
        .input("=m", "own");
    let (mut harness, instance) = created(&process, r#"{"id":"k"}"#);
    let point = Point::now(&harness, instance);
    give(&mut harness, "job a");
    for number in 1..=4 {
        harness.publish("m", "k", &format!(r#"{{"m":{number}}}"#));
        give(&mut harness, "job note");
    }
    point.rewind(&mut harness, before_job("a"));
    (harness, instance)
}

#[test]
fn messages_that_newer_work_releases_together_keep_their_variables() {
    let (mut harness, _) = with_four_notes();
    give(&mut harness, "job a");
    give(&mut harness, "job b");
    let notes = harness.activate("note", 5).into_iter();
    let own = notes.flat_map(|(_, job)| harness.variables(Key(job.element_instance_key)));
    assert_eq!(Vec::from_iter(own), ["own=1", "own=2", "own=3", "own=4"]);
}

#[test]
fn a_scope_waits_for_the_handlers_that_had_preceded_its_messages() {
    let (mut harness, instance) = with_four_notes();
    harness.work("a", r#"{"repaired":true}"#);
    for number in 1..=3 {
        // A rewind to this state keeps the postponed completion.
        let again = Rewind {
            again: true,
            ..before_job("note")
        };
        Point::now(&harness, instance).rewind(&mut harness, again);
        assert_eq!(harness.active(), ["p", "scope", "note"]);
        let own = harness.variables(harness.key_of("note"));
        assert_eq!(own, [format!("own={number}")]);
        give(&mut harness, "job note");
    }
    assert_eq!(harness.active(), ["p", "note", "z"]);
}

#[test]
fn a_resumption_does_not_complete_a_scope_before_its_messages() {
    let (mut harness, instance) = with_four_notes();
    harness.work("a", r#"{"repaired":true}"#);
    for _ in 1..=3 {
        suspend(&mut harness, instance).unwrap();
        resume(&mut harness, instance).unwrap();
        assert_eq!(harness.active(), ["p", "scope", "note"]);
        give(&mut harness, "job note");
    }
    assert_eq!(harness.active(), ["p", "note", "z"]);
}

#[test]
fn a_cancellation_names_the_unused_messages_in_the_audit_log() {
    let (mut harness, instance) = with_four_notes();
    harness.cancel(instance).unwrap();
    let entries = harness.events(AuditEntryIntent::Created);
    let [
        Record {
            value: RecordValue::AuditEntry(entry),
            ..
        },
    ] = entries[..]
    else {
        panic!("{entries:?}");
    };
    assert!(entry.fields.contains("Ended without these messages: 4 m"));
}

#[test]
fn a_scope_does_not_wait_for_a_timer_that_had_preceded_its_message() {
    let process = interruptible(with_shortcut)
        .timer_boundary("reminder", "scope", "timeDuration", "PT1H")
        .non_interrupting()
        .end();
    let (mut harness, instance) = created(&process, r#"{"id":"k"}"#);
    let point = Point::now(&harness, instance);
    give(&mut harness, "job a");
    // Fired early, so that it is not overdue after the rewind.
    super::messages::fire_timer(&mut harness);
    give(&mut harness, "n");
    point.rewind(&mut harness, before_job("a"));
    harness.work("a", r#"{"repaired":true}"#);
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn a_rewind_without_messages_drops_those_of_an_earlier_one() {
    let process = interruptible(with_shortcut);
    let (mut harness, instance, _) = rewound(&process, &["job a", "job b", "n"]);
    let without = Rewind {
        drops_messages: true,
        ..before_job("b")
    };
    Point::now(&harness, instance).rewind(&mut harness, without);
    give(&mut harness, "job a");
    give(&mut harness, "job b");
    assert_eq!(harness.active(), ["p", "scope", "c"]);
}
