//! Random processes with random commands: whatever happens, nothing is left behind.
//!
//! The harness evaluates every command twice and compares the results, and checks the state after
//! each.

pub mod blocks;
mod cluster_variables;
pub mod steps;
pub mod workers;

use proptest::prelude::*;
use proptest::sample::Index;
use skep_protocol::{JobIntent, Key, RecordValue, RejectionType, UserTaskIntent, values};

use crate::given;
use crate::harness::Harness;
use crate::helpers::broadcast;
use steps::{
    Step, apply, make_ready, publish, resolve_all, resume_all, step, suspend_all, use_tasks,
};
use workers::{Worker, hand_out};

/// Ids in a model: of elements and others.
fn ids(process: &str) -> Vec<&str> {
    let ids = process.split(" id=\"").skip(1);
    ids.filter_map(|rest| rest.split('"').next()).collect()
}

/// Creates an instance that ends after the element with the id `last`, if there is such an element.
pub fn create(harness: &mut Harness, last: Option<&str>) -> Key {
    let variables = r#"{"n":1,"key":"k"}"#;
    let ending = last.and_then(|last| {
        let creation = values::ProcessInstanceCreation {
            variables: variables.to_owned(),
            ..given::ending_after(last)
        };
        given::create(harness, creation).ok()
    });
    match ending.map(|answer| answer.value) {
        Some(RecordValue::ProcessInstanceCreation(created)) => Key(created.process_instance_key),
        _ => harness.create("p", variables),
    }
}

/// Does all work until the instance has ended, with all cluster variables, which are deleted then.
/// Returns whether it has ended.
pub fn run_to_the_end(harness: &mut Harness) -> bool {
    cluster_variables::apply_to_all(harness, true);
    let has_ended = do_all_work(harness);
    cluster_variables::apply_to_all(harness, false);
    has_ended
}

fn do_all_work(harness: &mut Harness) -> bool {
    resume_all(harness);
    for round in 0..200 {
        if harness.active().is_empty() {
            return true;
        }
        resolve_all(harness);
        harness.advance(1_000);
        broadcast(harness, "alarm", "{}").unwrap();
        publish(harness, "{}");
        make_ready(harness, round + 2);
        use_tasks(harness, UserTaskIntent::Complete, 100);
        // Only workers with leases get the jobs that were leased before.
        let worker = Worker {
            with_lease: round % 2 == 1,
            finds_secrets: round > 0,
        };
        for (job, activated) in hand_out(harness, worker, 100) {
            let value = values::Job {
                lease_token: activated.lease_token,
                ..values::Job::default()
            };
            // The job is gone if the completion of another one has ended its scope.
            if let Err(rejection) = harness.report(job, JobIntent::Complete, value) {
                assert_eq!(rejection.rejection_type, RejectionType::NotFound);
            }
        }
        // Time out the jobs that a step has activated without reporting on them.
        harness.advance(60_000);
    }
    false
}

/// What the elements of a process have come to, in any order. With pauses, all process instances are
/// suspended and resumed before each step.
fn ends(processes: &[String], steps: &[(Step, i64)], with_pauses: bool) -> Vec<String> {
    let mut harness = Harness::new();
    for process in processes {
        harness.deploy(process);
    }
    create(&mut harness, None);
    for (step, n) in steps {
        if with_pauses {
            suspend_all(&mut harness);
            resume_all(&mut harness);
        }
        apply(&mut harness, step, *n);
    }
    run_to_the_end(&mut harness);
    let mut trace = harness.trace();
    trace.retain(|line| line.ends_with("COMPLETED") || line.ends_with("TERMINATED"));
    trace.sort();
    trace
}

/// Cancels an instance. One that ends already may wait for listeners.
fn cancel_once(harness: &mut Harness, instance: Key) {
    if let Err(rejection) = harness.cancel(instance) {
        assert_eq!(rejection.rejection_type, RejectionType::InvalidState);
    }
}

/// Number of cases: low by default.
pub fn cases() -> u32 {
    match std::env::var_os("PROPTEST_CASES") {
        Some(_) => ProptestConfig::default().cases,
        None => 32,
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_pause_changes_nothing(
        block in blocks::block(),
        steps in prop::collection::vec((step(), -1i64..2), 0..12),
    ) {
        let processes = blocks::processes(&block);
        let changes = |(step, _): &(Step, i64)| {
            !matches!(step, Step::Suspend(_) | Step::Migrate { .. } | Step::Modify { .. })
        };
        let steps: Vec<_> = steps.into_iter().filter(changes).collect();
        prop_assert_eq!(ends(&processes, &steps, true), ends(&processes, &steps, false));
    }

    #[test]
    fn nothing_is_left_of_an_instance_that_ended(
        block in blocks::block(),
        steps in prop::collection::vec((step(), -1i64..2), 0..12),
        cancel: bool,
        last in prop::option::weighted(0.3, any::<Index>()),
    ) {
        let mut harness = Harness::new();
        let processes = blocks::processes(&block);
        for process in &processes {
            harness.deploy(process);
        }
        let process = processes.last().unwrap();
        harness.deploy(&process.replace("targetNamespace", "name=\"other\" targetNamespace"));
        let last = last.map(|last| *last.get(&ids(process)));
        let instance = create(&mut harness, last);
        for (step, n) in &steps {
            apply(&mut harness, step, *n);
        }
        if cancel && !harness.active().is_empty() {
            cancel_once(&mut harness, instance);
        }
        if !run_to_the_end(&mut harness) {
            // After a modification, tokens may wait at a joining gateway for ever.
            let is_modified = steps.iter().any(|(step, _)| matches!(step, Step::Modify { .. }));
            prop_assert!(is_modified, "the instance does not come to an end: {:?}", harness.active());
            cancel_once(&mut harness, instance);
            prop_assert!(run_to_the_end(&mut harness), "it is not cancelled: {:?}", harness.active());
        }
        // Let messages expire for which no instance has waited.
        harness.advance(1_001);
        harness.assert_clean();
        let ends = harness.count("p COMPLETED") + harness.count("p TERMINATED");
        prop_assert_eq!(ends, 1);
    }
}
