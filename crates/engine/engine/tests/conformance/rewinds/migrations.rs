//! Restored messages wait for the same work, although migrations have changed its ids.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{Key, ProcessInstanceIntent, RecordValue, ResponseResult};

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

#[test]
fn swapped_ids_of_a_caller_release_no_message_that_waits_for_a_called_instance() {
    let (mut harness, instance, caller) = with_shared_ids();
    let start = Point::now(&harness, instance);
    give(&mut harness, "job first");
    give(&mut harness, "n");
    start.rewind(&mut harness, before_job("one"));
    swap_jobs(&mut harness, instance, &caller, &["scope", "abort", "call"]);
    assert_held_for_the_first_job(&mut harness);
}

fn called_with(first: &str, second: &str) -> String {
    let called = ProcessBuilder::new("called").start();
    let called = called.service_task(first, "first");
    called.service_task(second, "second").end().xml()
}

/// A caller of two instances of [`called_with`], one after the other or at the same time.
fn with_two_calls(is_sequential: bool) -> (Harness, Key) {
    let mut harness = Harness::with(&called_with("a", "c"));
    let caller = interruptible(|it| {
        it.element("callActivity", "call", "")
            .extension(r#"<zeebe:calledElement processId="called"/>"#)
            .multi_instance(is_sequential, r#"inputCollection="=[1, 2]""#)
    });
    harness.deploy(&caller.xml());
    let instance = harness.create("p", r#"{"id":"k"}"#);
    (harness, instance)
}

/// Deploys a called process with swapped ids, and migrates so many of the newest called instances.
fn swap_called(harness: &mut Harness, count: usize) {
    harness.deploy(&called_with("c", "a"));
    let target = latest(harness);
    let begun = harness.events(ProcessInstanceIntent::ElementActivating);
    let called = begun.iter().rev().filter(|record| {
        matches!(&record.value, RecordValue::ProcessInstance(it) if &*it.element_id == "called")
    });
    for instance in Vec::from_iter(called.map(|it| it.key).take(count)) {
        migrate(harness, instance, target, &[("a", "c"), ("c", "a")]).unwrap();
    }
}

/// The message `n` arrives after the last of these jobs, and no earlier.
fn assert_held_for(harness: &mut Harness, jobs: &[&str]) {
    for job in jobs {
        assert!(
            harness.active().contains(&"scope".to_owned()),
            "{job}: {:?}",
            harness.active()
        );
        give(harness, job);
    }
    assert_eq!(harness.active(), ["p", "z"]);
}

#[test]
fn an_instance_that_begins_on_the_target_of_a_migration_keeps_its_ids() {
    let (mut harness, instance) = with_two_calls(true);
    let start = Point::now(&harness, instance);
    swap_called(&mut harness, 1);
    let jobs = ["job first", "job second", "job first"];
    jobs.iter().for_each(|job| give(&mut harness, job));
    give(&mut harness, "n");
    start.rewind(&mut harness, before_job("one"));
    assert_held_for(&mut harness, &jobs);
}

#[test]
fn instances_of_one_process_are_migrated_one_by_one_while_a_message_is_held() {
    for migrated in 1..=2 {
        let (mut harness, instance) = with_two_calls(false);
        let start = Point::now(&harness, instance);
        let jobs = ["job first", "job first"];
        jobs.iter().for_each(|job| give(&mut harness, job));
        give(&mut harness, "n");
        start.rewind(&mut harness, before_job("one"));
        swap_called(&mut harness, migrated);
        assert_held_for(&mut harness, &jobs);
    }
}

#[test]
fn a_point_after_a_migration_keeps_the_ids_of_held_and_of_later_messages() {
    let (mut harness, instance, _) = rewound(&two_jobs(), &["job a", "m"]);
    rename_jobs(&mut harness, instance);
    let migrated = Point::now(&harness, instance);
    for input in ["job a", "job b", "n"] {
        give(&mut harness, input);
    }
    migrated.rewind(&mut harness, before_job("other"));
    assert_held_for(&mut harness, &["job a", "job b"]);
}

#[test]
fn the_successor_of_a_migrated_instance_has_its_ids() {
    let (mut harness, instance) = created(&three_jobs(), r#"{"id":"k"}"#);
    let start = Point::now(&harness, instance);
    swap_jobs(&mut harness, instance, &three_jobs(), &["scope", "abort"]);
    let migrated = Point::now(&harness, instance);
    harness.cancel(instance).unwrap();
    assert_ne!(migrated.rewind(&mut harness, before_job("one")), instance);
    give(&mut harness, "job first");
    give(&mut harness, "n");
    start.rewind(&mut harness, before_job("other"));
    assert_held_for(&mut harness, &["job first"]);
}

#[test]
fn an_instance_that_is_called_anew_repeats_the_work_of_a_migrated_one() {
    let caller = interruptible(|it| {
        it.service_task("before", "before")
            .element("callActivity", "call", "")
            .extension(r#"<zeebe:calledElement processId="called"/>"#)
    });
    for has_later_version in [false, true] {
        let mut harness = Harness::with(&called_with("a", "c"));
        harness.deploy(&caller.xml());
        let instance = harness.create("p", r#"{"id":"k"}"#);
        let start = Point::now(&harness, instance);
        give(&mut harness, "job before");
        give(&mut harness, "job first");
        swap_called(&mut harness, 1);
        give(&mut harness, "n");
        if has_later_version {
            harness.deploy(&called_with("c", "a").replace("second", "other"));
        }
        start.rewind(&mut harness, before_job("one"));
        assert_held_for(&mut harness, &["job before", "job first"]);
    }
}

fn move_to_another_process(harness: &mut Harness, instance: Key) -> ResponseResult {
    harness.deploy(&two_jobs().xml().replace("\"p\"", "\"q\""));
    let target = latest(harness);
    let mapping = ["scope", "abort", "a"].map(|id| (id, id));
    migrate(harness, instance, target, &mapping)
}

#[test]
fn messages_of_another_process_are_dropped_only_on_request() {
    let (mut harness, instance) = created(&two_jobs(), r#"{"id":"k"}"#);
    let start = Point::now(&harness, instance);
    move_to_another_process(&mut harness, instance).unwrap();
    give(&mut harness, "job a");
    give(&mut harness, "m");
    let command = start.select(&mut harness, before_job("a"));
    let (_, reason) = refusal(harness.ask(command));
    assert!(reason.contains("a migration to process 'q'"), "{reason}");

    let mut without_messages = before_job("a");
    without_messages.drops_messages = true;
    start.rewind(&mut harness, without_messages);
    assert_eq!(harness.active(), ["p", "scope", "a"]);
}

#[test]
fn an_instance_stays_in_its_process_while_messages_are_held() {
    let (mut harness, instance, _) = rewound(&two_jobs(), &["job a", "m"]);
    let (_, reason) = refusal(move_to_another_process(&mut harness, instance));
    assert!(reason.contains("message 'm' is still to be"), "{reason}");
}
