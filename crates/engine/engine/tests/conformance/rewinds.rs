//! An instance that is disturbed and rewound goes on as if nothing had happened.

mod messages;
mod migrations;
mod shorter_paths;

use proptest::prelude::*;
use proptest::sample::Index;
use prost::Message;
use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Replayer;
use skep_engine::past::{Draft, PastInstance, PastRewind, Since, Underway};
use skep_engine::tables::element_instances::ElementState;
use skep_engine::tables::prefix;
use skep_protocol::values::{self, BatchItemResult, BatchOperationType, Rewind, RewindPoint};
use skep_protocol::{
    Batch, BatchHeader, BatchOperationExecutionIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle, CheckpointId, Command, Epoch, JobIntent,
    Key, PartitionId, Position, ProcessInstanceIntent, ProcessInstanceRewindIntent, RecordType,
    RecordValue, RejectionType, ResponseResult, Sequence,
};
use skep_state::{KeyReader, MemoryStore, Txn};

use crate::batch_operations::run;
use crate::harness::Harness;
use crate::helpers::{
    answered, created, delete, latest, migrate, refusal, resume, suspend, values_of,
};
use crate::random::blocks::{block, processes};
use crate::random::steps::{Step, apply, resume_all, step};
use crate::random::{cases, run_to_the_end};
use crate::returns::{events_from, taken};

/// An instance at a place of the log.
struct Point {
    past: PastInstance,
    records: usize,
}

impl Point {
    fn now(harness: &Harness, instance: Key) -> Point {
        let mut past = taken(harness, instance);
        past.add_definitions(harness.state()).unwrap();
        let records = harness.records.len();
        Point { past, records }
    }

    /// Selects the instance, and reads the log up to here, as a leader does.
    fn select(&self, harness: &mut Harness, instructions: Rewind) -> Command {
        let creation = values::BatchOperationCreation {
            batch_operation_type: BatchOperationType::RewindProcessInstance.into(),
            entity_filter: "{}".to_owned(),
            rewind: Some(Box::new(instructions.clone())),
            ..Default::default()
        };
        let operation = run(harness, creation, &[self.past.key()]);
        let (mut since, later) = (Since::default(), &harness.records[self.records..]);
        let mut roots = vec![self.past.key()];
        for record in later {
            if let RecordValue::ProcessInstanceRewind(link) = &record.value
                && roots.contains(&Key(link.former_key))
            {
                roots.push(record.key);
                since.successors.push(record.key.0);
            }
        }
        for record in later
            .iter()
            .filter(|it| it.record_type == RecordType::Event)
        {
            if record
                .root_process_instance_key()
                .is_some_and(|it| roots.contains(&it))
            {
                since.observe(record);
            }
        }
        let mut past = self.past.clone();
        past.rewind = Some(PastRewind {
            instructions,
            batch_operation_key: operation.0,
            time: 0,
            since,
        });
        let value = values::BatchOperationExecution {
            batch_operation_key: operation.0,
            item_keys: vec![past.key().0],
            past: past.encode_to_vec(),
            ..Default::default()
        };
        Command::new(operation, BatchOperationExecutionIntent::Execute, value)
    }

    /// Returns the key under which the instance continues.
    fn rewind(&self, harness: &mut Harness, instructions: Rewind) -> Key {
        let command = self.select(harness, instructions);
        harness.ask(command).unwrap();
        harness
            .events(ProcessInstanceRewindIntent::Rewound)
            .last()
            .unwrap()
            .key
    }
}

fn before_job(job_type: &str) -> Rewind {
    let point = RewindPoint {
        job_type: job_type.to_owned(),
        ..RewindPoint::default()
    };
    Rewind {
        point,
        ..Rewind::default()
    }
}

fn manage(harness: &mut Harness, operation: Key, intent: Lifecycle) -> ResponseResult {
    let value = values::BatchOperationLifecycleManagement {
        batch_operation_key: operation.0,
        errors: Vec::new(),
    };
    harness.ask(Command::new(operation, intent, value))
}

fn order() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("price", "price")
        .message_catch("paid", "paid", "=id")
        .service_task("ship", "ship")
        .end()
}

/// An order with a wrong price that waits for its payment, and its point before that.
fn corrupted() -> (Harness, Key, Point) {
    let (mut harness, instance) = created(&order(), r#"{"id":"k","total":1}"#);
    let point = Point::now(&harness, instance);
    harness.work("price", r#"{"total":-1,"discount":99}"#);
    (harness, instance, point)
}

fn assert_ends_clean(harness: &mut Harness) {
    harness.work("ship", "{}");
    harness.advance(1_001);
    harness.assert_clean();
}

#[test]
fn a_running_instance_keeps_its_key_and_gets_its_variables_and_messages_back() {
    let (mut harness, instance, point) = corrupted();
    harness.publish("paid", "k", r#"{"bank":"north"}"#);
    let abandoned = harness.job("ship");
    harness.advance(1_001);
    assert_eq!(point.rewind(&mut harness, before_job("price")), instance);
    assert_eq!(harness.variables(instance), [r#"id="k""#, "total=1"]);
    assert_eq!(
        refusal(harness.complete(abandoned, "{}")).0,
        RejectionType::NotFound
    );
    let event: Vec<values::ProcessInstanceRewind> =
        values_of(&harness, ProcessInstanceRewindIntent::Rewound);
    assert_eq!(event[0].abandoned.jobs, [abandoned.0]);
    assert_eq!(
        (
            event[0].replaced.jobs.len(),
            event[0].deleted_variables.len()
        ),
        (1, 2)
    );
    harness.work("price", r#"{"total":2}"#);
    assert_eq!(
        harness.variables(instance),
        [r#"bank="north""#, r#"id="k""#, "total=2"]
    );
    assert_ends_clean(&mut harness);
}

#[test]
fn a_message_that_is_consumed_after_the_selection_is_delivered_again() {
    let (mut harness, _, point) = corrupted();
    let command = point.select(&mut harness, before_job("price"));
    harness.publish("paid", "k", "{}");
    harness.ask(command).unwrap();
    harness.work("price", "{}");
    assert_ends_clean(&mut harness);
}

#[test]
fn a_message_is_delivered_again_to_no_other_instance_and_not_if_it_is_dropped() {
    let (mut harness, _, point) = corrupted();
    harness.publish("paid", "k", "{}");
    harness.create("p", r#"{"id":"k"}"#);
    harness.work("price", "{}");
    let instructions = Rewind {
        drops_messages: true,
        ..before_job("price")
    };
    point.rewind(&mut harness, instructions);
    harness.work("price", "{}");
    assert_eq!(harness.active(), ["p", "p", "paid", "paid"]);
}

#[test]
fn an_ended_instance_continues_under_a_new_key_and_tells_workers_its_first_one() {
    let (mut harness, first, point) = corrupted();
    harness.publish("paid", "k", "{}");
    harness.work("ship", "{}");
    let mut keys = vec![first];
    for round in ["price", "other", "third"] {
        keys.push(point.rewind(&mut harness, before_job(round)));
        for job_type in ["price", "ship"] {
            let (job, activated) = harness.activate(job_type, 9).remove(0);
            let header = format!(r#"{{"io.skep:originalInstanceKey":"{first}"}}"#);
            assert_eq!(activated.custom_headers, header);
            // The third round finds the second successor running.
            if (round, job_type) != ("other", "ship") {
                harness.complete(job, "{}").unwrap();
            }
        }
    }
    assert!(
        keys[0] < keys[1] && keys[1] < keys[2] && keys[2] == keys[3],
        "{keys:?}"
    );
    harness.advance(1_001);
    harness.assert_clean();
}

#[test]
fn the_same_rewind_is_refused_also_after_the_end_unless_somebody_insists() {
    let (mut harness, _, point) = corrupted();
    point.rewind(&mut harness, before_job("price"));
    harness.work("price", "{}");
    harness.publish("paid", "k", "{}");
    for _ in ["running", "ended"] {
        let command = point.select(&mut harness, before_job("price"));
        let operation = command.key;
        assert_eq!(
            refusal(harness.ask(command)).0,
            RejectionType::AlreadyExists
        );
        manage(&mut harness, operation, Lifecycle::Cancel).unwrap();
        for (job, _) in harness.activate("ship", 1) {
            harness.complete(job, "{}").unwrap();
        }
    }
    let again = Rewind {
        again: true,
        ..before_job("price")
    };
    point.rewind(&mut harness, again);
    harness.work("price", "{}");
    assert_ends_clean(&mut harness);
}

#[test]
fn an_item_has_no_turn_while_its_operation_is_suspended_and_only_one_afterwards() {
    let (mut harness, _, point) = corrupted();
    let command = point.select(&mut harness, before_job("price"));
    let result = |harness: &mut Harness| {
        let answer: values::BatchOperationExecution = answered(harness.ask(command.clone()));
        answer.result()
    };
    manage(&mut harness, command.key, Lifecycle::Suspend).unwrap();
    assert_eq!(result(&mut harness), BatchItemResult::Canceled);
    manage(&mut harness, command.key, Lifecycle::Resume).unwrap();
    assert_eq!(result(&mut harness), BatchItemResult::Completed);
    assert_eq!(result(&mut harness), BatchItemResult::Canceled);
    assert_eq!(
        harness.events(ProcessInstanceRewindIntent::Rewound).len(),
        1
    );
}

#[test]
fn a_suspended_instance_stays_suspended() {
    let (mut harness, instance, point) = corrupted();
    harness.publish("paid", "k", "{}");
    suspend(&mut harness, instance).unwrap();
    point.rewind(&mut harness, before_job("price"));
    assert!(harness.activate("price", 1).is_empty());
    resume(&mut harness, instance).unwrap();
    harness.work("price", "{}");
    assert_ends_clean(&mut harness);
}

#[test]
fn a_migration_is_undone_even_if_the_former_version_was_deleted() {
    let (mut harness, instance, point) = corrupted();
    let first = latest(&harness);
    harness.deploy(&order().attribute("name", "other").xml());
    let second = latest(&harness);
    migrate(&mut harness, instance, second, &[("paid", "paid")]).unwrap();
    delete(&mut harness, first).unwrap();
    point.rewind(&mut harness, before_job("price"));
    let instances = harness.element_instances();
    assert!(
        instances
            .values()
            .all(|it| it.process_definition_key == first.0)
    );
    harness.work("price", "{}");
    harness.publish("paid", "k", "{}");
    assert_ends_clean(&mut harness);
}

#[test]
fn a_called_instance_keeps_its_key_while_it_runs_and_follows_its_caller() {
    let mut harness = Harness::with(&order().xml());
    let caller = ProcessBuilder::new("caller")
        .start()
        .element("callActivity", "call", "");
    let caller = caller.extension(r#"<zeebe:calledElement processId="p"/>"#);
    harness.deploy(&caller.service_task("bill", "bill").end().xml());
    let root = harness.create("caller", r#"{"id":"k"}"#);
    let (called, point) = (harness.key_of("p"), Point::now(&harness, root));
    harness.work("price", "{}");
    harness.publish("paid", "k", "{}");
    point.rewind(&mut harness, before_job("price"));
    assert_eq!(harness.key_of("p"), called);
    harness.work("price", "{}");
    harness.work("ship", "{}");
    assert_eq!(point.rewind(&mut harness, before_job("other")), root);
    assert!(harness.key_of("p") > called && harness.activate("bill", 1).is_empty());
    harness.work("price", "{}");
    harness.work("ship", "{}");
    harness.work("bill", "{}");
    harness.advance(1_001);
    harness.assert_clean();
}

/// Does something in one batch. Returns the point before the activation that `choose` selects
/// among those of the instance, if that can be reproduced.
fn before_element(
    harness: &mut Harness,
    root: Key,
    work: impl FnOnce(&mut Harness),
    choose: impl FnOnce(&[usize]) -> Option<usize>,
) -> Option<Point> {
    let (empty, first) = (MemoryStore::default(), harness.records.len());
    let mut state = Draft::new(&empty);
    for (key, value) in harness.content(0..=255) {
        state.insert(&key, value);
    }
    work(harness);
    let batch = Batch {
        header: BatchHeader {
            epoch: Epoch(1),
            sequence: Sequence(1),
            time: harness.time,
            first_position: Position(first as i64 + 1),
            checkpoint: CheckpointId::NONE,
        },
        records: harness.records[first..].to_vec(),
        writes: Vec::new(),
    };
    let is_activation = |index: &usize| {
        let record = &batch.records[*index];
        record.intent == ProcessInstanceIntent::ElementActivating.into()
            && record.root_process_instance_key() == Some(root)
    };
    let index = choose(&Vec::from_iter(
        (0..batch.records.len()).filter(is_activation),
    ))?;
    let mut replayer = Replayer::new(harness.config.clone());
    let before = replayer.before_step(&state, &batch, (root, index)).unwrap();
    let underway = Underway::read(&before.state, PartitionId(1), &[]).unwrap();
    let past = PastInstance::read(&before.state, root, &underway).unwrap();
    let records = first + before.next;
    before.is_exact.then(|| Point {
        past: past.unwrap(),
        records,
    })
}

#[test]
fn the_job_before_an_element_is_not_repeated_whatever_else_its_batch_has() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("book", "book");
    let process = process
        .service_task("price", "price")
        .input("=total * 2", "double");
    let (mut harness, root) = created(&process.end(), "{}");
    let random = ProcessBuilder::new("random")
        .start()
        .service_task("task", "other");
    harness.deploy(&random.input("=uuid()", "id").xml());
    let job = harness.job("book");
    let work = |harness: &mut Harness| {
        harness.create("random", "{}");
        harness.complete(job, r#"{"total":3}"#).unwrap();
    };
    let point = before_element(&mut harness, root, work, |all| all.first().copied()).unwrap();
    harness.work("price", r#"{"total":0}"#);
    let successor = point.rewind(&mut harness, before_job("price"));
    assert_eq!(harness.variables(successor), ["total=3"]);
    assert_eq!(harness.variables(harness.key_of("price")), ["double=6"]);
    assert_eq!(harness.events(JobIntent::Completed).len(), 2);
}

#[test]
fn an_element_that_a_rewind_has_activated_can_be_a_point() {
    let (mut harness, root) = created(&order(), r#"{"id":"k"}"#);
    let first = |all: &[usize]| all.first().copied();
    let work = |harness: &mut Harness| harness.work("price", r#"{"total":3}"#);
    let point = before_element(&mut harness, root, work, first).unwrap();
    let command = point.select(&mut harness, before_job("one"));
    let work = |harness: &mut Harness| drop(harness.ask(command).unwrap());
    let point = before_element(&mut harness, root, work, first).unwrap();
    point.rewind(&mut harness, before_job("other"));
    assert_eq!(harness.active(), ["p", "paid"]);
    assert_eq!(harness.variables(root), [r#"id="k""#, "total=3"]);
}

#[test]
fn only_a_later_start_makes_the_same_cause_another_one() {
    let (mut harness, _, point) = corrupted();
    point.rewind(&mut harness, before_job("price"));
    let since = |after| Rewind {
        after,
        ..before_job("price")
    };
    let time = harness.time;
    let command = point.select(&mut harness, since(time));
    assert_eq!(
        refusal(harness.ask(command)).0,
        RejectionType::AlreadyExists
    );
    point.rewind(&mut harness, since(time + 1));
}

type Steps = [(Step, i64)];

/// A random instance after some steps, when no worker has a job and no message is buffered.
fn begun(processes: &[String], before: &Steps) -> Option<(Harness, Key)> {
    let mut harness = Harness::new();
    for process in processes {
        harness.deploy(process);
    }
    let other = processes.last().unwrap();
    harness.deploy(&other.replace("targetNamespace", "name=\"other\" targetNamespace"));
    let instance = harness.create("p", r#"{"n":1,"key":"k"}"#);
    for (step, n) in before {
        apply(&mut harness, step, *n);
    }
    resume_all(&mut harness);
    harness.advance(60_000);
    (!harness.active().is_empty()).then_some((harness, instance))
}

/// Disturbs an instance, and rewinds it. Another instance waits meanwhile, and must not change.
fn disturb(harness: &mut Harness, point: &Point, (steps, ends): (&Steps, bool)) {
    let time = harness.time;
    for (step, n) in steps
        .iter()
        .filter(|(step, _)| !matches!(step, Step::ChangeShared(_)))
    {
        apply(harness, step, *n);
    }
    let root = point.past.key();
    if ends && harness.cancel(root).is_ok() {
        run_to_the_end(harness);
    }
    resume_all(harness);
    harness.advance(1_001);
    if harness
        .element_instances()
        .get(&root.0)
        .is_some_and(|it| it.state() == ElementState::Terminating)
    {
        run_to_the_end(harness);
    }
    // The same inputs include the clock.
    harness.time = time;
    let bystander = ProcessBuilder::new("bystander")
        .start()
        .message_catch("wait", "go", "=id");
    harness.deploy(&bystander.xml());
    let other = harness.create("bystander", r#"{"id":"other"}"#);
    let before = taken(harness, other);
    let instructions = Rewind {
        drops_messages: true,
        ..before_job("work")
    };
    point.rewind(harness, instructions);
    assert_eq!(taken(harness, other), before);
    harness.cancel(other).unwrap();
}

/// The events of the rest of the run, in any order: keys that are kept change that of equal steps.
fn rest(harness: &mut Harness) -> Option<Vec<String>> {
    let from = harness.records.len();
    run_to_the_end(harness).then(|| {
        harness.advance(1_001);
        let mut events = events_from(harness, from);
        // They belong to no instance, so no rewind resets them.
        events.retain(|event| !event.starts_with("CLUSTER_VARIABLE"));
        events.sort();
        events
    })
}

fn steps(most: usize) -> impl Strategy<Value = Vec<(Step, i64)>> {
    prop::collection::vec((step(), -1i64..2), 0..most)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_disturbed_and_rewound_instance_ends_like_an_undisturbed_one(
        block in block(), before in steps(8), disturbance in steps(8), ends: bool,
    ) {
        // The listeners of a pending change of a user task run again.
        prop_assume!(!format!("{block:?}").contains("Attended"));
        let processes = processes(&block);
        if let Some((mut undisturbed, _)) = begun(&processes, &before)
            && let Some((mut harness, root)) = begun(&processes, &before)
            && harness.element_instances()[&root.0].state() != ElementState::Terminating
        {
            let point = Point::now(&harness, root);
            disturb(&mut harness, &point, (&disturbance, ends));
            let expected = rest(&mut undisturbed);
            prop_assert_eq!(&rest(&mut harness), &expected);
            if expected.is_some() {
                harness.assert_clean();
            }
        }
    }

    #[test]
    fn an_instance_that_is_rewound_to_an_element_ends_like_an_undisturbed_one(
        block in block(), before in steps(6), which: Index, disturbance in steps(6), ends: bool,
    ) {
        prop_assume!(!format!("{block:?}").contains("Attended"));
        let processes = processes(&block);
        let work = |harness: &mut Harness| {
            let jobs = harness.content(prefix::JOBS..=prefix::JOBS);
            if let Some((key, _)) = jobs.first() {
                let _ = harness.complete(Key(KeyReader::new(key).i64()), r#"{"n":1}"#);
            }
        };
        let choose = |all: &[usize]| (!all.is_empty()).then(|| *which.get(all));
        if let Some((mut undisturbed, _)) = begun(&processes, &before)
            && let Some((mut harness, root)) = begun(&processes, &before)
            && let Some(mut point) = before_element(&mut harness, root, work, choose)
        {
            work(&mut undisturbed);
            point.past.add_definitions(harness.state()).unwrap();
            disturb(&mut harness, &point, (&disturbance, ends));
            prop_assert_eq!(rest(&mut harness), rest(&mut undisturbed));
        }
    }
}
