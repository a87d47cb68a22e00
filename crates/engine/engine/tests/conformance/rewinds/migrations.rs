//! Restored messages wait for the same work, although migrations have changed its ids.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::Key;

use super::messages::{give, interruptible, rewound, two_jobs};
use super::shorter_paths::with_shortcut;
use super::{Point, before_job};
use crate::harness::Harness;
use crate::helpers::{created, latest, migrate, refusal};

/// Migrates an instance of [`two_jobs`] to a version with other ids.
fn rename_jobs(harness: &mut Harness, instance: Key) {
    let renamed = interruptible(|it| {
        it.service_task("a2", "a")
            .message_catch("m1", "m", "=id")
            .service_task("b2", "b")
            .service_task("c", "c")
    });
    harness.deploy(&renamed.xml());
    let mapping = [
        ("scope", "scope"),
        ("abort", "abort"),
        ("a", "a2"),
        ("b", "b2"),
    ];
    let target = latest(harness);
    migrate(harness, instance, target, &mapping).unwrap();
}

#[test]
fn a_message_waits_for_work_that_had_another_id_after_a_migration() {
    let (mut harness, instance) = created(&two_jobs(), r#"{"id":"k"}"#);
    let point = Point::now(&harness, instance);
    rename_jobs(&mut harness, instance);
    for input in ["job a", "m", "job b", "n"] {
        give(&mut harness, input);
    }
    point.rewind(&mut harness, before_job("a"));
    give(&mut harness, "job a");
    assert_eq!(harness.active(), ["p", "scope", "b"]);
    give(&mut harness, "job b");
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn a_migration_that_renames_elements_keeps_a_message_held() {
    let (mut harness, instance, _) = rewound(&two_jobs(), &["job a", "m", "job b", "n"]);
    rename_jobs(&mut harness, instance);
    give(&mut harness, "job a");
    assert_eq!(harness.active(), ["p", "scope", "b2"]);
    give(&mut harness, "job b");
    assert_eq!(harness.active(), ["p", "z"]);
}

/// Migrates an instance to a version in which the ids of two jobs are swapped.
fn swap_jobs(harness: &mut Harness, instance: Key, model: &ProcessBuilder, kept: &[&str]) {
    let swapped = model.xml().replace("\"a\"", "\"_\"");
    let swapped = swapped.replace("\"c\"", "\"a\"").replace("\"_\"", "\"c\"");
    harness.deploy(&swapped);
    let mut mapping = vec![("a", "c"), ("c", "a")];
    mapping.extend(kept.iter().map(|id| (*id, *id)));
    let target = latest(harness);
    migrate(harness, instance, target, &mapping).unwrap();
}

fn three_jobs() -> ProcessBuilder {
    interruptible(|it| {
        it.service_task("a", "first")
            .service_task("b", "second")
            .service_task("c", "third")
    })
}

#[test]
fn the_ids_of_a_migration_end_with_the_rewind_that_undoes_it() {
    let model = interruptible(|it| {
        it.service_task("b", "second")
            .service_task("a", "first")
            .service_task("c", "third")
    });
    let (mut harness, instance) = created(&model, r#"{"id":"k"}"#);
    let start = Point::now(&harness, instance);
    swap_jobs(&mut harness, instance, &model, &["scope", "abort", "b"]);
    start.rewind(&mut harness, before_job("one"));
    for input in ["job second", "job first", "n"] {
        give(&mut harness, input);
    }
    start.rewind(&mut harness, before_job("other"));
    give(&mut harness, "job second");
    assert_eq!(harness.active(), ["p", "scope", "a"]);
    give(&mut harness, "job first");
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn the_ids_of_two_migrations_lead_back_to_the_point() {
    let (mut harness, instance) = created(&three_jobs(), r#"{"id":"k"}"#);
    let start = Point::now(&harness, instance);
    swap_jobs(&mut harness, instance, &three_jobs(), &["scope", "abort"]);
    harness.deploy(&three_jobs().xml().replace("\"a\"", "\"d\""));
    let target = latest(&harness);
    let mapping = [("scope", "scope"), ("abort", "abort"), ("c", "d")];
    migrate(&mut harness, instance, target, &mapping).unwrap();
    give(&mut harness, "job first");
    give(&mut harness, "n");
    start.rewind(&mut harness, before_job("one"));
    assert_eq!(harness.active(), ["p", "scope", "a"]);
    give(&mut harness, "job first");
    assert_eq!(harness.active(), ["p", "z"]);
}

/// A caller and a called instance that both have the elements `a` and `c`.
fn with_shared_ids() -> (Harness, Key, ProcessBuilder) {
    let called = ProcessBuilder::new("called").start();
    let called = called.service_task("a", "first").service_task("c", "third");
    let mut harness = Harness::with(&called.end().xml());
    let caller = interruptible(|it| {
        it.element("callActivity", "call", "")
            .extension(r#"<zeebe:calledElement processId="called"/>"#)
            .service_task("a", "later")
            .service_task("c", "later")
    });
    harness.deploy(&caller.xml());
    let instance = harness.create("p", r#"{"id":"k"}"#);
    (harness, instance, caller)
}

fn assert_held_for_the_first_job(harness: &mut Harness) {
    assert!(harness.active().contains(&"a".to_owned()));
    give(harness, "job first");
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn the_migration_of_a_caller_renames_no_work_of_a_called_instance() {
    let (mut harness, instance, caller) = with_shared_ids();
    let start = Point::now(&harness, instance);
    swap_jobs(&mut harness, instance, &caller, &["scope", "abort", "call"]);
    give(&mut harness, "job first");
    give(&mut harness, "n");
    start.rewind(&mut harness, before_job("one"));
    assert_held_for_the_first_job(&mut harness);
}

#[test]
fn the_migration_of_a_caller_releases_no_message_that_waits_for_a_called_instance() {
    let (mut harness, instance, caller) = with_shared_ids();
    let start = Point::now(&harness, instance);
    give(&mut harness, "job first");
    give(&mut harness, "n");
    start.rewind(&mut harness, before_job("one"));
    harness.deploy(&caller.xml().replace("\"a\"", "\"a2\""));
    let target = latest(&harness);
    let [scope, abort, call] = ["scope", "abort", "call"].map(|id| (id, id));
    migrate(
        &mut harness,
        instance,
        target,
        &[scope, abort, call, ("a", "a2")],
    )
    .unwrap();
    assert_held_for_the_first_job(&mut harness);
}

#[test]
fn a_refused_migration_names_the_call_activity_that_waits_for_a_message() {
    let called = with_shortcut(ProcessBuilder::new("called").start());
    let mut harness = Harness::with(&called.xml());
    let caller = ProcessBuilder::new("p")
        .start()
        .element("parallelGateway", "fork", "")
        .service_task("side", "side")
        .move_to("fork")
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .message_boundary("abort", "call", "n", "=id")
        .service_task("z", "z");
    harness.deploy(&caller.xml());
    let instance = harness.create("p", r#"{"id":"k"}"#);
    let start = Point::now(&harness, instance);
    for input in ["job a", "job side", "n"] {
        give(&mut harness, input);
    }
    start.rewind(&mut harness, before_job("a"));
    harness.work("a", r#"{"repaired":true}"#);

    harness.deploy(&caller.end().xml());
    let target = latest(&harness);
    let mapping = ["side", "call", "abort"].map(|id| (id, id));
    let (_, reason) = refusal(migrate(&mut harness, instance, target, &mapping));
    assert!(reason.contains("'call' waits for messages"), "{reason}");
}
