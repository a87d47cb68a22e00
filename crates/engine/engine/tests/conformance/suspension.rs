//! Suspended process instances: what waits, what is refused, and how they go on.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Input;
use skep_protocol::values::{self, BatchOperationType};
use skep_protocol::{
    BufferedCommandIntent, Command, IncidentIntent, JobBatchIntent, JobIntent, Key,
    ProcessInstanceCreationIntent, ProcessInstanceIntent as Intent,
    ProcessInstanceModificationIntent, ProcessMessageSubscriptionIntent, RejectionType,
    ResponseResult, TimerIntent, UserTaskIntent,
};

use crate::harness::Harness;
use crate::helpers::{broadcast, created, latest, migrate, refusal, resume, suspend, values_of};

fn two_tasks() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("a", "a")
        .service_task("b", "b")
        .end()
}

fn refused(answer: ResponseResult, expected: &str) {
    let (kind, reason) = refusal(answer);
    assert_eq!(kind, RejectionType::InvalidState, "{reason}");
    assert!(reason.contains(expected), "{reason}");
}

#[test]
fn jobs_are_handed_out_again_after_the_resumption() {
    let (mut harness, instance) = created(&two_tasks(), "{}");
    let job = harness.events(JobIntent::Created)[0].key;
    suspend(&mut harness, instance).unwrap();
    assert!(harness.activate("a", 1).is_empty());
    assert_eq!(harness.events(JobIntent::Suspended)[0].key, job);
    assert_eq!(harness.events(Intent::Suspended).len(), 1);
    resume(&mut harness, instance).unwrap();
    for intent in [Intent::Resuming, Intent::Resumed] {
        assert_eq!(harness.events(intent).len(), 1);
    }
    harness.work("a", "{}");
    harness.work("b", "{}");
    harness.assert_clean();
}

#[test]
fn a_worker_that_was_refused_loses_its_job() {
    let (mut harness, instance) = created(&two_tasks(), "{}");
    let (job, _) = harness.activate("a", 1)[0].clone();
    suspend(&mut harness, instance).unwrap();
    refused(harness.complete(job, "{}"), "is suspended");
    let fail = values::Job::default();
    refused(harness.report(job, JobIntent::Fail, fail), "is suspended");
    assert!(harness.activate("a", 1).is_empty());
    resume(&mut harness, instance).unwrap();
    assert_eq!(harness.activate("a", 1)[0].0, job);
    harness.complete(job, "{}").unwrap();
    harness.work("b", "{}");
    harness.assert_clean();
}

#[test]
fn a_worker_that_is_done_later_keeps_its_job() {
    let (mut harness, instance) = created(&two_tasks(), "{}");
    let (job, _) = harness.activate("a", 1)[0].clone();
    suspend(&mut harness, instance).unwrap();
    resume(&mut harness, instance).unwrap();
    assert!(harness.activate("a", 1).is_empty());
    harness.complete(job, "{}").unwrap();
    // One that never reports loses it by its timeout, whenever that is.
    let (job, _) = harness.activate("b", 1)[0].clone();
    suspend(&mut harness, instance).unwrap();
    harness.advance(60_000);
    assert!(harness.activate("b", 1).is_empty());
    resume(&mut harness, instance).unwrap();
    assert_eq!(harness.activate("b", 1)[0].0, job);
}

#[test]
fn a_failed_job_waits_for_the_end_of_both() {
    let (mut harness, instance) = created(&two_tasks(), "{}");
    let (job, _) = harness.activate("a", 1)[0].clone();
    let failed = values::Job {
        retries: 1,
        retry_back_off: 1_000,
        ..Default::default()
    };
    harness.report(job, JobIntent::Fail, failed).unwrap();
    suspend(&mut harness, instance).unwrap();
    harness.advance(2_000);
    assert!(harness.activate("a", 1).is_empty());
    resume(&mut harness, instance).unwrap();
    harness.work("a", "{}");
}

#[test]
fn steps_wait_and_go_on_in_their_order() {
    const ITEMS: usize = 300;
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("each", "each")
        .multi_instance(false, r#"inputCollection="=items" inputElement="item""#)
        .end();
    let mut harness = Harness::with(&process.xml());
    let list = |from: usize| {
        let items: Vec<String> = (from..from + ITEMS).map(|item| item.to_string()).collect();
        format!(r#"{{"items":[{}]}}"#, items.join(","))
    };
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: list(0),
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    let command = Command::new(Key::NONE, intent, creation);
    let request = None;
    // What has not had its turn yet is a continuation.
    harness.process(Input::Client { command, request });
    let instance = harness.key_of("p");
    let begun = harness.events(JobIntent::Created).len();
    assert!(begun < ITEMS);
    suspend(&mut harness, instance).unwrap();
    assert_eq!(harness.events(JobIntent::Created).len(), begun);
    assert!(!harness.events(BufferedCommandIntent::Buffered).is_empty());
    harness
        .set_variables(instance, &list(1_000), false)
        .unwrap();
    resume(&mut harness, instance).unwrap();
    let buffered = harness.events(BufferedCommandIntent::Buffered).len();
    let drained = harness.events(BufferedCommandIntent::Drained).len();
    assert_eq!(buffered, drained);
    let jobs = harness.activate("each", 1_000);
    assert_eq!(jobs.len(), ITEMS);
    let is_of_before = |job: &values::Job| {
        let variables: serde_json::Value = serde_json::from_str(&job.variables).unwrap();
        variables["item"].as_u64().unwrap() < ITEMS as u64
    };
    assert!(jobs.iter().all(|(_, job)| is_of_before(job)));
    for (job, _) in jobs {
        harness.complete(job, "{}").unwrap();
    }
    harness.assert_clean();
}

#[test]
fn very_many_elements_are_suspended_in_portions() {
    const TASKS: usize = 1_000;
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("each", "each")
        .multi_instance(
            false,
            r#"inputCollection="=for i in 1..1000 return i" inputElement="item""#,
        )
        .end();
    let (mut harness, instance) = created(&process, "{}");
    harness.checks = false;
    suspend(&mut harness, instance).unwrap();
    assert_eq!(harness.events(JobIntent::Suspended).len(), TASKS);
    assert!(harness.activate("each", 10).is_empty());
    resume(&mut harness, instance).unwrap();
    assert_eq!(harness.activate("each", TASKS as i32).len(), TASKS);
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

#[test]
fn between_portions_nothing_is_handed_out() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("each", "each")
        .multi_instance(false, r#"inputCollection="=for i in 1..2000 return i""#)
        .end();
    let (mut harness, instance) = created(&process, "{}");
    harness.checks = false;
    let value = values::ProcessInstance::default();
    let command = Command::new(instance, Intent::Suspend, value.clone());
    let request = None;
    harness.process(Input::Client { command, request });
    assert!(harness.next().is_some(), "there is another portion");
    let before = harness.events(JobIntent::Suspended).len();
    assert!(before < 2_000);
    let activate = values::JobBatch {
        job_type: "each".to_owned(),
        timeout: 1_000,
        max_jobs_to_activate: 10,
        ..Default::default()
    };
    let command = Command::new(Key::NONE, JobBatchIntent::Activate, activate);
    harness.process(Input::Client { command, request });
    let values::JobBatch { jobs, .. } = values_of(&harness, JobBatchIntent::Activated).remove(0);
    assert!(jobs.is_empty());
    // It can be resumed before all of it was suspended.
    let command = Command::new(instance, Intent::Resume, value);
    harness.process(Input::Client { command, request });
    harness.settle();
    let jobs = [1_000, 1_000, 1].map(|most| harness.activate("each", most).len());
    assert_eq!(jobs, [1_000, 1_000, 0]);
}

#[test]
fn due_timers_fire_once_after_the_resumption() {
    let process = two_tasks()
        .timer_boundary("tick", "a", "timeCycle", "R/PT1S")
        .non_interrupting()
        .end_at("ticked");
    let (mut harness, instance) = created(&process, "{}");
    suspend(&mut harness, instance).unwrap();
    harness.advance(10_500);
    assert!(harness.events(TimerIntent::Triggered).is_empty());
    assert_eq!(harness.due().next, None, "nothing is due again and again");
    resume(&mut harness, instance).unwrap();
    assert_eq!(harness.count("tick COMPLETED"), 1);
    harness.advance(1_000);
    assert_eq!(harness.count("tick COMPLETED"), 2);
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

#[test]
fn messages_wait_as_long_as_they_live_and_others_get_them() {
    let process = ProcessBuilder::new("p")
        .start()
        .message_catch("catch", "m", "=key")
        .end();
    let (mut harness, first) = created(&process, r#"{"key":"k"}"#);
    suspend(&mut harness, first).unwrap();
    assert_eq!(
        harness
            .events(ProcessMessageSubscriptionIntent::Deleted)
            .len(),
        1
    );
    harness.publish("m", "k", "{}");
    harness.advance(2_000);
    resume(&mut harness, first).unwrap();
    assert_eq!(harness.active(), ["p", "catch"], "the message has expired");
    suspend(&mut harness, first).unwrap();
    harness.create("p", r#"{"key":"k"}"#);
    harness.publish("m", "k", "{}");
    assert_eq!(harness.count("p COMPLETED"), 1, "the other one gets it");
    harness.publish("m", "k", "{}");
    assert_eq!(harness.count("p COMPLETED"), 1);
    resume(&mut harness, first).unwrap();
    assert_eq!(harness.count("p COMPLETED"), 2);
    harness.advance(2_000);
    harness.assert_clean();
}

#[test]
fn signals_pass_a_suspended_instance_by() {
    let process = ProcessBuilder::new("p")
        .definitions(r#"<bpmn:signal id="go" name="go"/>"#)
        .start()
        .element(
            "intermediateCatchEvent",
            "catch",
            r#"<bpmn:signalEventDefinition signalRef="go"/>"#,
        )
        .end();
    let (mut harness, instance) = created(&process, "{}");
    suspend(&mut harness, instance).unwrap();
    broadcast(&mut harness, "go", "{}").unwrap();
    resume(&mut harness, instance).unwrap();
    assert_eq!(harness.active(), ["p", "catch"]);
    broadcast(&mut harness, "go", "{}").unwrap();
    harness.assert_clean();
}

#[test]
fn user_tasks_and_their_variables_stay_as_they_are() {
    let process = ProcessBuilder::new("p")
        .start()
        .element("userTask", "task", "")
        .extension("<zeebe:userTask/>")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let task = harness.events(UserTaskIntent::Created)[0].key;
    suspend(&mut harness, instance).unwrap();
    for intent in [
        UserTaskIntent::Complete,
        UserTaskIntent::Assign,
        UserTaskIntent::Claim,
        UserTaskIntent::Update,
    ] {
        let value = values::UserTask {
            assignee: "ann".to_owned(),
            ..Default::default()
        };
        refused(
            harness.ask(Command::new(task, intent, value)),
            "is suspended",
        );
    }
    let element = harness.key_of("task");
    refused(
        harness.set_variables(element, r#"{"x":1}"#, true),
        "is suspended",
    );
    harness
        .set_variables(instance, r#"{"x":1}"#, false)
        .unwrap();
    assert_eq!(harness.variables(instance), ["x=1"]);
}

#[test]
fn repairs_of_a_suspended_instance_are_refused() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "=missing")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    suspend(&mut harness, instance).unwrap();
    let (incident, _) = harness.incidents()[0].clone();
    refused(harness.resolve(incident), "is suspended");
    let modification = values::ProcessInstanceModification::default();
    let modify = ProcessInstanceModificationIntent::Modify;
    let modify = Command::new(instance, modify, modification);
    refused(harness.ask(modify), "is suspended");
    let target = latest(&harness);
    let answer = migrate(&mut harness, instance, target, &[("a", "a")]);
    refused(answer, "is suspended");
    assert!(harness.events(IncidentIntent::Resolved).is_empty());
}

#[test]
fn only_what_runs_is_suspended_and_only_what_is_suspended_resumed() {
    let (mut harness, instance) = created(&two_tasks(), "{}");
    refused(resume(&mut harness, instance), "it is not suspended");
    suspend(&mut harness, instance).unwrap();
    refused(suspend(&mut harness, instance), "it is suspended already");
    resume(&mut harness, instance).unwrap();
    harness.cancel(instance).unwrap();
    let unknown = Key(instance.0 + 100_000);
    for key in [instance, unknown] {
        for answer in [suspend(&mut harness, key), resume(&mut harness, key)] {
            assert_eq!(refusal(answer).0, RejectionType::NotFound);
        }
    }
}

#[test]
fn a_suspended_instance_is_cancelled_with_all_that_waits() {
    let process = two_tasks()
        .timer_boundary("late", "a", "timeDuration", "PT1S")
        .end_at("too late")
        .move_to("a")
        .message_boundary("caught", "a", "m", "=key")
        .end_at("told");
    let (mut harness, instance) = created(&process, r#"{"key":"k"}"#);
    suspend(&mut harness, instance).unwrap();
    harness.advance(2_000);
    assert_eq!(harness.events(BufferedCommandIntent::Buffered).len(), 1);
    harness.cancel(instance).unwrap();
    assert!(harness.happened("p TERMINATED"));
    assert!(harness.events(Intent::Resumed).is_empty());
    harness.assert_clean();
}

#[test]
fn an_interrupted_task_ends_in_a_suspended_instance() {
    const LISTENERS: &str = r#"<zeebe:userTask/><zeebe:taskListeners>
        <zeebe:taskListener eventType="canceling" type="l1"/>
        <zeebe:taskListener eventType="canceling" type="l2"/>
        </zeebe:taskListeners>"#;
    let process = ProcessBuilder::new("p")
        .start()
        .element("userTask", "task", "")
        .extension(LISTENERS)
        .timer_boundary("late", "task", "timeDuration", "PT1S")
        .service_task("after", "after")
        .end()
        .move_to("task")
        .end();
    for is_cancelled in [false, true] {
        let (mut harness, instance) = created(&process, "{}");
        harness.advance(1_000);
        suspend(&mut harness, instance).unwrap();
        harness.work("l1", "");
        if is_cancelled {
            harness.cancel(instance).unwrap();
        }
        harness.work("l2", "");
        assert!(harness.happened("task TERMINATED"));
        assert!(harness.activate("after", 1).is_empty());
        if !is_cancelled {
            resume(&mut harness, instance).unwrap();
            harness.work("after", "{}");
        }
        harness.assert_clean();
    }
}

fn caller() -> ProcessBuilder {
    ProcessBuilder::new("caller")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="p"/>"#)
        .service_task("after", "after")
        .end()
}

#[test]
fn called_instances_go_on_and_their_end_waits() {
    let mut harness = Harness::with(&two_tasks().xml());
    harness.deploy(&caller().xml());
    let parent = harness.create("caller", "{}");
    suspend(&mut harness, parent).unwrap();
    harness.work("a", "{}");
    harness.work("b", r#"{"x":1}"#);
    assert!(harness.happened("p COMPLETED"));
    assert!(!harness.happened("call COMPLETED"));
    resume(&mut harness, parent).unwrap();
    assert_eq!(harness.variables(parent), ["x=1"]);
    harness.work("after", "{}");
    harness.assert_clean();
}

#[test]
fn an_error_of_a_called_instance_reaches_its_caller_later() {
    let mut harness = Harness::with(&two_tasks().xml());
    let process = caller()
        .error_boundary("caught", "call", "E")
        .service_task("mend", "mend")
        .end_at("mended");
    harness.deploy(&process.xml());
    let parent = harness.create("caller", "{}");
    suspend(&mut harness, parent).unwrap();
    let (job, _) = harness.activate("a", 1)[0].clone();
    let error = values::Job {
        error_code: "E".to_owned(),
        ..Default::default()
    };
    harness.report(job, JobIntent::ThrowError, error).unwrap();
    assert!(harness.happened("p TERMINATED"));
    assert_eq!(harness.active(), ["caller", "caught"]);
    resume(&mut harness, parent).unwrap();
    harness.work("mend", "{}");
    harness.assert_clean();
}

#[test]
fn a_called_instance_can_be_suspended_alone() {
    let mut harness = Harness::with(&two_tasks().xml());
    harness.deploy(&caller().xml());
    let parent = harness.create("caller", "{}");
    let called = harness.key_of("p");
    suspend(&mut harness, called).unwrap();
    assert!(harness.activate("a", 1).is_empty());
    harness.cancel(parent).unwrap();
    harness.assert_clean();
}

#[test]
fn others_go_on_while_one_is_suspended() {
    let (mut harness, first) = created(&two_tasks(), "{}");
    suspend(&mut harness, first).unwrap();
    let second = harness.create("p", "{}");
    harness.work("a", "{}");
    suspend(&mut harness, second).unwrap();
    assert!(harness.activate("b", 1).is_empty());
    resume(&mut harness, first).unwrap();
    harness.work("a", "{}");
    harness.work("b", "{}");
    resume(&mut harness, second).unwrap();
    harness.work("b", "{}");
    harness.assert_clean();
}

#[test]
fn batch_operations_suspend_and_resume() {
    let (mut harness, instance) = created(&two_tasks(), "{}");
    let mut run = |kind: BatchOperationType| {
        let creation = values::BatchOperationCreation {
            batch_operation_type: kind.into(),
            entity_filter: "{}".to_owned(),
            ..Default::default()
        };
        crate::batch_operations::run(&mut harness, creation, &[instance]);
        harness.activate("a", 1).len()
    };
    assert_eq!(run(BatchOperationType::SuspendProcessInstance), 0);
    assert_eq!(run(BatchOperationType::ResumeProcessInstance), 1);
}
