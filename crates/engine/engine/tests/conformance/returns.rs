//! Instances that have ended come back as they were, and go on as if nothing had happened.

use proptest::prelude::*;
use prost::Message;
use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_engine::Input;
use skep_engine::past::{PastInstance, Underway};
use skep_protocol::{
    Command, JobIntent, Key, PartitionId, ProcessInstanceCreationIntent, RecordType, RecordValue,
    RejectionType, ResponseResult, Tenant, UserTaskIntent, values,
};

use crate::harness::Harness;
use crate::helpers::{answered, created, delete, latest, refusal, resume, suspend};
use crate::random::blocks::{Block, block, processes};
use crate::random::steps::{Step, apply, resume_all, step};
use crate::random::workers::{Report, Worker};
use crate::random::{cases, run_to_the_end};

/// An instance as it is now.
pub fn taken(harness: &Harness, instance: Key) -> PastInstance {
    let underway = Underway::read(harness.state(), PartitionId(1), &[]).unwrap();
    let past = PastInstance::read(harness.state(), instance, &underway).unwrap();
    past.expect("it exists")
}

/// Asks for an instance to come back.
pub fn bring_back(harness: &mut Harness, past: &PastInstance) -> ResponseResult {
    harness.ask(restoration(past))
}

fn restoration(past: &PastInstance) -> Command {
    let creation = values::ProcessInstanceCreation {
        process_definition_key: -1,
        past: past.encode_to_vec(),
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    Command::new(past.key(), intent, creation)
}

/// Cancels an instance and brings it back.
fn there_and_back(harness: &mut Harness, instance: Key) -> Key {
    let past = taken(harness, instance);
    harness.cancel(instance).unwrap();
    assert_eq!(harness.active(), Vec::<String>::new());
    let created: values::ProcessInstanceCreation = answered(bring_back(harness, &past));
    Key(created.process_instance_key)
}

/// The events from a record on, without keys. The random steps update retries for all incidents that
/// there ever were, and so those of jobs that an instance had before it ended.
pub fn events_from(harness: &Harness, from: usize) -> Vec<String> {
    let events = harness.records[from..].iter();
    let events = events.filter(|record| {
        record.record_type == RecordType::Event && record.intent != JobIntent::RetriesUpdated.into()
    });
    let told = events.map(|record| {
        let about = match &record.value {
            RecordValue::ProcessInstance(value) => &*value.element_id,
            RecordValue::Job(value) => &value.element_id,
            RecordValue::Variable(value) => &value.value,
            _ => "",
        };
        let intent = record.intent;
        format!("{} {} {about}", intent.value_type().name(), intent.name())
    });
    told.collect()
}

/// Completes all user tasks.
fn use_tasks(harness: &mut Harness) {
    let tasks = harness.events(UserTaskIntent::Created).into_iter();
    let tasks: Vec<Key> = tasks.map(|record| record.key).collect();
    for task in tasks {
        // Those of the cancelled instance are gone.
        let complete = Command::new(task, UserTaskIntent::Complete, values::UserTask::default());
        let _ = harness.ask(complete);
    }
}

/// What happens to an instance from now on.
fn rest(harness: &mut Harness) -> Vec<String> {
    let from = harness.records.len();
    use_tasks(harness);
    assert!(run_to_the_end(harness), "{:?} is left", harness.active());
    harness.advance(1_001);
    harness.assert_clean();
    events_from(harness, from)
}

#[test]
fn an_instance_comes_back_only_into_its_own_tenant() {
    let process = ProcessBuilder::new("p")
        .start()
        .element("userTask", "task", "")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let mut past = taken(&harness, instance);
    past.add_definitions(harness.state()).unwrap();
    // The stored definition decides, not the one that the client sends.
    past.definitions[0].tenant = "north".to_owned();
    harness.cancel(instance).unwrap();
    let foreign = restoration(&past).in_tenant(Tenant::from_stored("north"));
    let rejection = harness.ask(foreign).unwrap_err();
    assert_eq!(rejection.rejection_type, RejectionType::NotFound);
    assert!(harness.active().is_empty());
    bring_back(&mut harness, &past).unwrap();
}

#[test]
fn a_change_that_waited_runs_its_listeners_again() {
    let listeners = r#"<zeebe:userTask/><zeebe:taskListeners>
        <zeebe:taskListener eventType="completing" type="one"/>
        <zeebe:taskListener eventType="completing" type="two"/></zeebe:taskListeners>"#;
    let process = ProcessBuilder::new("p")
        .start()
        .element("userTask", "user task", "")
        .extension(listeners)
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let task = harness.events(UserTaskIntent::Created)[0].key;
    let value = values::UserTask {
        variables: r#"{"a":1}"#.to_owned(),
        ..Default::default()
    };
    harness.request(Command::new(task, UserTaskIntent::Complete, value));
    harness.work("one", "");
    there_and_back(&mut harness, instance);
    harness.work("one", "");
    let (job, seen) = harness.activate("two", 1).remove(0);
    assert_eq!(seen.variables, r#"{"a":1}"#);
    harness.complete(job, "").unwrap();
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

fn task() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
}

#[test]
fn whatever_an_instance_waits_for_it_goes_on_as_before() {
    const ALARM: &str = r#"<bpmn:signalEventDefinition signalRef="alarm"/>"#;
    const SIGNAL: &str = r#"<bpmn:signal id="alarm" name="alarm"/>"#;
    let begin = || ProcessBuilder::new("p").definitions(SIGNAL).start();
    let waiting = [
        begin().service_task("job", "work"),
        begin()
            .element("userTask", "user task", "")
            .extension("<zeebe:userTask/>"),
        begin().timer_catch("timer", "PT1S"),
        begin().message_catch("message", "go", "=key"),
        begin().element("intermediateCatchEvent", "signal", ALARM),
        begin().element(
            "intermediateCatchEvent",
            "condition",
            &conditional("=ready > 0", ""),
        ),
        begin()
            .element("eventBasedGateway", "race", "")
            .timer_catch("late", "PT1S")
            .end()
            .move_to("race")
            .message_catch("told", "go", "=key"),
        begin()
            .service_task("many", "work")
            .multi_instance(false, r#"inputCollection="=[1,2,3]" inputElement="i""#),
        begin().service_task("bordered", "work").timer_boundary(
            "border",
            "bordered",
            "timeDuration",
            "PT1S",
        ),
        begin()
            .sub_process("outer")
            .start()
            .sub_process("inner")
            .start()
            .service_task("deep", "work")
            .input("=n", "local")
            .end()
            .leave()
            .end()
            .leave(),
        begin()
            .service_task("stuck", "work")
            .input("=1/0 + x.y.z()", "x"),
    ];
    for process in waiting {
        let process = process.end();
        let variables = r#"{"key":"k","n":1}"#;
        let (mut control, _) = created(&process, variables);
        let (mut harness, instance) = created(&process, variables);
        let before = (harness.active(), harness.variables(instance));
        let back = there_and_back(&mut harness, instance);
        assert_eq!((harness.active(), harness.variables(back)), before);
        assert_eq!(rest(&mut harness), rest(&mut control), "{before:?}");
    }
}

#[test]
fn a_caller_comes_back_with_the_instance_it_has_called() {
    let mut harness = Harness::with(
        &ProcessBuilder::new("called")
            .start()
            .service_task("task", "work")
            .end()
            .xml(),
    );
    let caller = ProcessBuilder::new("caller")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .end();
    harness.deploy(&caller.xml());
    let instance = harness.create("caller", r#"{"x":1}"#);
    let called = harness.key_of("called");
    let mut past = taken(&harness, called);
    there_and_back(&mut harness, instance);
    harness.work("work", r#"{"y":2}"#);
    assert_eq!(harness.count("caller COMPLETED"), 1);
    let (kind, _) = refusal(bring_back(&mut harness, &past));
    assert_eq!(kind, RejectionType::AlreadyExists);
    past.again = true;
    // Alone, the called one returns to nobody.
    let created: values::ProcessInstanceCreation = answered(bring_back(&mut harness, &past));
    assert_eq!(created.bpmn_process_id, "called");
    harness.work("work", "{}");
    assert_eq!(harness.count("called COMPLETED"), 2);
    assert_eq!(harness.count("caller COMPLETED"), 1);
    harness.assert_clean();
}

#[test]
fn an_instance_comes_back_once_unless_somebody_insists() {
    let (mut harness, instance) = created(&task().end(), "{}");
    let mut past = taken(&harness, instance);
    let (kind, reason) = refusal(bring_back(&mut harness, &past));
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(reason.ends_with("but it still runs"), "{reason}");
    harness.work("work", "{}");
    let created: values::ProcessInstanceCreation = answered(bring_back(&mut harness, &past));
    harness.work("work", "{}");
    let (kind, reason) = refusal(bring_back(&mut harness, &past));
    assert_eq!(kind, RejectionType::AlreadyExists);
    let expected = format!(
        "back already, as process instance '{}'",
        created.process_instance_key
    );
    assert!(reason.ends_with(&expected), "{reason}");
    past.again = true;
    bring_back(&mut harness, &past).unwrap();
    harness.work("work", "{}");
    assert_eq!(harness.count("p COMPLETED"), 3);
    harness.assert_clean();
}

#[test]
fn a_deleted_definition_is_there_as_long_as_it_is_needed() {
    let (mut harness, instance) = created(&task().end(), "{}");
    let mut past = taken(&harness, instance);
    let mut with_definition = past.clone();
    with_definition.add_definitions(harness.state()).unwrap();
    harness.cancel(instance).unwrap();
    let definition = latest(&harness);
    delete(&mut harness, definition).unwrap();
    let (kind, reason) = refusal(bring_back(&mut harness, &past));
    assert_eq!(kind, RejectionType::NotFound);
    assert!(reason.contains("was deleted"), "{reason}");
    bring_back(&mut harness, &with_definition).unwrap();
    let new = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        ..Default::default()
    };
    let create = Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, new);
    refusal(harness.ask(create));
    harness.work("work", "{}");
    assert_eq!(harness.count("p COMPLETED"), 1);
    past.again = true;
    assert_eq!(
        refusal(bring_back(&mut harness, &past)).0,
        RejectionType::NotFound
    );
    harness.assert_clean();
}

#[test]
fn a_job_keeps_its_retries_and_its_incident() {
    let (mut harness, instance) = created(&task().end(), "{}");
    let job = harness.job("work");
    let failed = values::Job {
        retries: 0,
        ..Default::default()
    };
    harness.report(job, JobIntent::Fail, failed).unwrap();
    there_and_back(&mut harness, instance);
    assert!(harness.activate("work", 1).is_empty());
    let (incident, value) = harness.incidents().pop().unwrap();
    assert_ne!(value.job_key, job.0);
    let retries = values::Job {
        retries: 2,
        ..Default::default()
    };
    let job = Key(value.job_key);
    harness
        .report(job, JobIntent::UpdateRetries, retries)
        .unwrap();
    harness.resolve(incident).unwrap();
    let jobs = harness.activate("work", 1);
    assert_eq!((jobs[0].0, jobs[0].1.retries), (job, 2));
    harness.complete(job, "{}").unwrap();
    harness.assert_clean();
}

#[test]
fn steps_that_were_still_to_be_evaluated_follow() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("each", "work")
        .multi_instance(false, r#"inputCollection="=items" inputElement="item""#)
        .end();
    let mut harness = Harness::with(&process.xml());
    let items: Vec<u32> = (0..300).collect();
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: format!(r#"{{"items":{items:?}}}"#),
        ..Default::default()
    };
    let command = Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, creation);
    harness.process(Input::Client {
        command,
        request: None,
    });
    assert!(matches!(harness.next(), Some(Input::Continuation { .. })));
    let instance = harness.key_of("p");
    let begun = harness.active().len();
    let past = taken(&harness, instance);
    harness.settle();
    harness.cancel(instance).unwrap();
    bring_back(&mut harness, &past).unwrap();
    assert!(begun < 300);
    assert_eq!(harness.activate("work", 1_000).len(), 300);
}

/// An instance with something of nearly every kind.
fn stored() -> (Harness, PastInstance) {
    const ATTRIBUTES: &str =
        r#"inputCollection="=[1,2]" inputElement="i" outputCollection="out" outputElement="=i""#;
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("done", "work")
        .compensated_by("done", "undo", "undo")
        .move_to("done")
        .parallel_gateway("fork")
        .service_task("stuck", "stuck")
        .parallel_gateway("join")
        .end()
        .move_to("fork")
        .connect_to("join")
        .move_to("fork")
        .timer_catch("timer", "PT1H")
        .end()
        .move_to("fork")
        .message_catch("message", "go", "=key")
        .end()
        .move_to("fork")
        .element("userTask", "task", "")
        .extension("<zeebe:userTask/>")
        .end()
        .move_to("fork")
        .service_task("each", "each")
        .multi_instance(true, ATTRIBUTES)
        .end();
    let (mut harness, instance) = created(&process, r#"{"key":"k","x":{"y":[1,null]}}"#);
    harness.work("work", "{}");
    let job = harness.job("stuck");
    let failed = values::Job::default();
    harness.report(job, JobIntent::Fail, failed).unwrap();
    let mut past = taken(&harness, instance);
    past.add_definitions(harness.state()).unwrap();
    (harness, past)
}

#[test]
fn a_suspended_instance_comes_back_suspended() {
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .service_task("task", "work")
        .end()
        .move_to("fork")
        .message_catch("message", "go", "=key")
        .end()
        .move_to("fork")
        .timer_catch("timer", "PT1S")
        .end();
    let (mut harness, instance) = created(&process, r#"{"key":"k"}"#);
    suspend(&mut harness, instance).unwrap();
    harness.advance(2_000);
    let restored = there_and_back(&mut harness, instance);
    harness.publish("go", "k", "{}");
    assert!(!harness.happened("timer COMPLETED") && !harness.happened("message COMPLETED"));
    assert!(harness.activate("work", 1).is_empty());
    resume(&mut harness, restored).unwrap();
    assert_eq!(harness.count("timer COMPLETED"), 1);
    harness.work("work", "{}");
    // Until the message has expired.
    harness.advance(1_001);
    harness.assert_clean();
}

#[test]
fn an_instance_that_an_earlier_release_took_comes_back() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/past-instance-v1.bin"
    );
    let (mut harness, past) = stored();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, past.encode_to_vec()).unwrap();
    }
    let before = harness.active();
    harness.cancel(past.key()).unwrap();
    let golden = PastInstance::decode(&*std::fs::read(path).unwrap()).unwrap();
    assert_eq!(golden.key(), past.key());
    bring_back(&mut harness, &golden).unwrap();
    assert_eq!(harness.active(), before);
}

#[test]
fn content_that_is_no_instance_is_refused() {
    let (mut harness, instance) = created(&task().end(), r#"{"x":[1,2]}"#);
    let past = taken(&harness, instance).encode_to_vec();
    harness.cancel(instance).unwrap();
    let before = harness.content(0..=255);
    // Every byte is changed once. What is accepted must run or end like any other instance.
    for place in 0..past.len() {
        let mut changed = past.clone();
        changed[place] ^= 0x11;
        let creation = values::ProcessInstanceCreation {
            process_definition_key: -1,
            past: changed,
            ..Default::default()
        };
        let intent = ProcessInstanceCreationIntent::Create;
        let answer = harness.ask(Command::new(instance, intent, creation));
        if let Ok(created) = answer {
            let RecordValue::ProcessInstanceCreation(created) = created.value else {
                panic!("unexpected answer");
            };
            harness.cancel(Key(created.process_instance_key)).unwrap();
        }
    }
    assert!(harness.content(0..=255).len() >= before.len());
    harness.assert_clean();
}

type Steps = [(Step, i64)];

/// What happens to a random instance after some steps, with or without its end and its return.
fn goes_on((processes, before, after): (&[String], &Steps, &Steps), returns: bool) -> Vec<String> {
    let mut harness = Harness::new();
    for process in processes {
        harness.deploy(process);
    }
    let other = processes.last().unwrap();
    harness.deploy(&other.replace("targetNamespace", "name=\"other\" targetNamespace"));
    let mut instance = harness.create("p", r#"{"n":1,"key":"k"}"#);
    for (step, n) in before {
        apply(&mut harness, step, *n);
    }
    resume_all(&mut harness);
    // Workers lose their jobs.
    harness.advance(60_000);
    if harness.active().is_empty() {
        return Vec::new();
    }
    if returns {
        instance = there_and_back(&mut harness, instance);
    }
    let from = harness.records.len();
    for (step, n) in after {
        apply(&mut harness, step, *n);
    }
    if !run_to_the_end(&mut harness) {
        harness.cancel(instance).unwrap();
    }
    harness.advance(1_001);
    harness.assert_clean();
    events_from(&harness, from)
}

#[test]
fn compensation_of_a_completed_scope_ends_after_a_return() {
    let scope = Block::Scope(Box::new(Block::Undoable));
    let both = Block::Inclusive(Box::new(scope), Box::new(Block::Undoable));
    let worker = Worker {
        with_lease: false,
        finds_secrets: false,
    };
    let work = || (Step::Work(worker, Report::Complete), 0);
    let course = (
        &processes(&Block::Undone(Box::new(both)))[..],
        &[work(), work()][..],
        &[][..],
    );
    assert_eq!(goes_on(course, true), goes_on(course, false));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_random_instance_goes_on_as_if_it_had_not_ended(
        block in block(),
        before in prop::collection::vec((step(), -1i64..2), 0..8),
        after in prop::collection::vec((step(), -1i64..2), 0..4),
    ) {
        // Their listeners run again, and keep an instance from ending at once.
        let told = format!("{block:?}");
        prop_assume!(!told.contains("Attended") && !told.contains("Minded"));
        let course = (&processes(&block)[..], &before[..], &after[..]);
        prop_assert_eq!(goes_on(course, true), goes_on(course, false));
    }
}
