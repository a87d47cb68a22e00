//! Jobs and timers that the target of a migration defines differently.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{MappingInstruction, ProcessInstanceMigration};
use skep_protocol::{Command, JobIntent, Key, ProcessInstanceMigrationIntent, TimerIntent};

use crate::harness::Harness;
use crate::helpers::refusal;
use crate::migrate::prepared;

fn model(id: &str, (job_type, retries, header): (&str, &str, &str), time: &str) -> String {
    ProcessBuilder::new(id)
        .start()
        .service_task_with_retries("a", job_type, retries)
        .header("h", header)
        .end()
        .timer_boundary("late", "a", "timeDuration", time)
        .end_at("given-up")
        .xml()
}

/// An instance, and the key of a target with this job and timer.
fn towards(job: (&str, &str, &str), time: &str) -> (Harness, Key, Key) {
    let source = model("p", ("pya", "3", "x"), "PT3H");
    prepared(&source, &model("q", job, time), "{}")
}

fn migration(instance: Key, target: Key, renews: bool) -> Command {
    let same = |id: &str| MappingInstruction {
        source_element_id: id.to_owned(),
        target_element_id: id.to_owned(),
    };
    let value = ProcessInstanceMigration {
        process_instance_key: instance.0,
        target_process_definition_key: target.0,
        mapping_instructions: vec![same("a"), same("late")],
        renews,
    };
    Command::new(instance, ProcessInstanceMigrationIntent::Migrate, value)
}

#[test]
fn the_preview_names_what_differs_and_only_that_is_renewed() {
    for (job, time, expected) in [
        (("pya", "3", "x"), "PT3H", ""),
        (("pay", "3", "x"), "PT3H", "TYPE"),
        (("pya", "5", "y"), "PT3H", "HEADERS RETRIES"),
        (("pya", "3", "x"), "PT2H", "DEFINITION"),
    ] {
        let (mut harness, instance, target) = towards(job, time);
        let preview = harness.dry_run(migration(instance, target, false)).unwrap();
        let named = preview.outdated.iter().map(|it| it.differences.join(" "));
        assert_eq!(String::from_iter(named), expected);
        harness.ask(migration(instance, target, true)).unwrap();
        let timers = harness.events(TimerIntent::Canceled).len();
        let jobs = harness.events(JobIntent::Canceled).len();
        assert_eq!(timers, usize::from(expected == "DEFINITION"));
        assert_eq!(timers + jobs, preview.outdated.len());
    }
}

#[test]
fn a_renewed_timer_runs_from_the_migration() {
    let (mut harness, instance, target) = towards(("pya", "3", "x"), "PT10S");
    harness.advance(60_000);
    harness.ask(migration(instance, target, true)).unwrap();
    harness.advance(9_000);
    assert!(!harness.happened("q COMPLETED"));
    harness.advance(1_000);
    assert!(harness.happened("given-up COMPLETED"));
}

#[test]
fn a_job_that_a_migration_has_kept_can_be_renewed_later() {
    let (mut harness, instance, target) = towards(("pay", "3", "x"), "PT3H");
    harness.ask(migration(instance, target, false)).unwrap();
    let old = harness.job("pya");
    harness.ask(migration(instance, target, true)).unwrap();
    assert!(harness.complete(old, "{}").is_err());
    harness.work("pay", "{}");
    assert!(harness.happened("q COMPLETED"));
}

#[test]
fn a_renewal_that_cannot_be_evaluated_changes_nothing() {
    let (mut harness, instance, target) = towards(("=missing", "3", "x"), "PT3H");
    let (_, reason) = refusal(harness.ask(migration(instance, target, true)));
    assert!(reason.contains("'a' cannot be renewed"), "{reason}");
    harness.work("pya", "{}");
    assert!(harness.happened("p COMPLETED"));
}
