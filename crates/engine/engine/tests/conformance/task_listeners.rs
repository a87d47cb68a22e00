//! Listeners of user tasks (31.1 to 31.8).

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{
    self, IncidentErrorType, Job, JobKind, JobListenerEventType, JobResult, UserTask,
};
use skep_protocol::{
    AsyncRequestIntent, Command, GlobalListenerBatchIntent, GlobalListenerIntent, JobIntent, Key,
    RecordType, RecordValue, RejectionType, ResponseResult, UserTaskIntent, VariableDocumentIntent,
};

use crate::harness::Harness;
use crate::helpers::{refusal, values_of};

/// A process with a user task that has these listeners: event and job type of each.
fn process(extensions: &str, listeners: &[(&str, &str)]) -> ProcessBuilder {
    let listeners: String = listeners
        .iter()
        .map(|(event, job_type)| {
            format!(r#"<zeebe:taskListener eventType="{event}" type="{job_type}" retries="2"/>"#)
        })
        .collect();
    ProcessBuilder::new("p")
        .start()
        .element("userTask", "task", "")
        .extension(&format!(
            "<zeebe:userTask/>{extensions}<zeebe:taskListeners>{listeners}</zeebe:taskListeners>"
        ))
}

fn running(extensions: &str, listeners: &[(&str, &str)]) -> Harness {
    let mut harness = Harness::with(&process(extensions, listeners).end().xml());
    harness.create("p", r#"{"a":1}"#);
    harness
}

/// Key of the only task.
fn task(harness: &Harness) -> Key {
    harness.events(UserTaskIntent::Creating)[0].key
}

/// Sends a command about the task, and returns the number of its request.
fn ask(harness: &mut Harness, intent: UserTaskIntent, value: UserTask) -> u64 {
    let task = task(harness);
    harness.request(Command::new(task, intent, value))
}

fn assign(harness: &mut Harness, assignee: &str) -> u64 {
    let value = UserTask {
        assignee: assignee.to_owned(),
        action: "assign".to_owned(),
        ..Default::default()
    };
    ask(harness, UserTaskIntent::Assign, value)
}

fn complete(harness: &mut Harness, variables: &str) -> u64 {
    let value = UserTask {
        variables: variables.to_owned(),
        action: "complete".to_owned(),
        ..Default::default()
    };
    ask(harness, UserTaskIntent::Complete, value)
}

/// Activates the only job of a type, and completes it with this result.
fn decide(harness: &mut Harness, job_type: &str, result: JobResult) -> ResponseResult {
    let value = Job {
        result: Some(Box::new(result)),
        ..Default::default()
    };
    let job = harness.job(job_type);
    harness.report(job, JobIntent::Complete, value)
}

fn deny(reason: &str) -> JobResult {
    JobResult {
        denied: true,
        denied_reason: reason.to_owned(),
        ..Default::default()
    }
}

fn correct(names: &[&str], corrections: UserTask) -> JobResult {
    JobResult {
        corrected_attributes: names.iter().map(|name| (*name).to_owned()).collect(),
        corrections: Some(corrections),
        ..Default::default()
    }
}

fn given(assignee: &str, priority: i32) -> UserTask {
    UserTask {
        assignee: assignee.to_owned(),
        priority,
        ..Default::default()
    }
}

/// The user task's records from the first with this intent on: intents and assignees.
fn history(harness: &Harness, from: UserTaskIntent) -> Vec<(String, String)> {
    let records = harness.records.iter();
    let of_task = records.filter_map(|record| match &record.value {
        RecordValue::UserTask(task) if record.record_type != RecordType::CommandRejection => {
            Some((record.intent.name().to_owned(), task.assignee.clone()))
        }
        _ => None,
    });
    let from = skep_protocol::Intent::from(from).name();
    of_task.skip_while(|(intent, _)| intent != from).collect()
}

fn pairs(expected: &[(&str, &str)]) -> Vec<(String, String)> {
    let expected = expected.iter();
    expected
        .map(|(intent, assignee)| ((*intent).to_owned(), (*assignee).to_owned()))
        .collect()
}

#[test]
fn a_new_task_waits_for_its_listeners_in_order() {
    let assigned = r#"<zeebe:assignmentDefinition assignee="ann"/>"#;
    let listeners = [
        ("creating", "c1"),
        ("assigning", "a1"),
        ("creating", "c2"),
        ("assigning", "a2"),
    ];
    let mut harness = running(assigned, &listeners);
    for job_type in ["c1", "c2", "a1", "a2"] {
        for (_, other) in listeners {
            let waits = harness.activate(other, 1).len();
            assert_eq!(
                waits,
                usize::from(other == job_type),
                "{other} at {job_type}"
            );
            harness.advance(60_001);
        }
        harness.work(job_type, "{}");
    }
    let expected = [
        ("CREATING", "ann"),
        ("COMPLETE_TASK_LISTENER", "ann"),
        ("COMPLETE_TASK_LISTENER", "ann"),
        ("CREATED", ""),
        ("ASSIGNING", "ann"),
        ("COMPLETE_TASK_LISTENER", "ann"),
        ("COMPLETE_TASK_LISTENER", "ann"),
        ("ASSIGNED", "ann"),
    ];
    assert_eq!(
        history(&harness, UserTaskIntent::Creating),
        pairs(&expected)
    );
    complete(&mut harness, "");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn the_answer_waits_until_the_last_listener_is_done() {
    let listeners = [("completing", "l1"), ("completing", "l2")];
    let mut harness = running("", &listeners);
    let request = complete(&mut harness, r#"{"b":2}"#);
    let (key, job) = harness.activate("l1", 1).remove(0);
    assert_eq!(job.kind(), JobKind::TaskListener);
    assert_eq!(job.listener_event_type(), JobListenerEventType::Completing);
    assert_eq!((job.retries, job.element_id.as_str()), (2, "task"));
    assert_eq!(job.variables, r#"{"a":1,"b":2}"#);
    harness.complete(key, "").unwrap();
    assert!(!harness.responses.contains_key(&request));
    assert!(!harness.happened("task COMPLETING"));
    harness.work("l2", "{}");
    let answer = harness.responses[&request].clone().unwrap();
    assert_eq!(answer.key, task(&harness));
    assert_eq!(harness.events(AsyncRequestIntent::Received).len(), 1);
    assert_eq!(harness.events(AsyncRequestIntent::Processed).len(), 1);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn other_commands_are_refused_while_a_change_is_pending() {
    let mut harness = running("", &[("assigning", "l")]);
    assign(&mut harness, "ann");
    let element = harness.key_of("task");
    let key = task(&harness);
    let again = complete(&mut harness, "");
    let (kind, reason) = refusal(harness.responses[&again].clone());
    assert_eq!(kind, RejectionType::InvalidState);
    let expected =
        format!("Expected to complete user task with key '{key}', but it is in state 'ASSIGNING'");
    assert_eq!(reason, expected);
    let (kind, reason) = refusal(harness.set_variables(element, r#"{"a":2}"#, true));
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(
        reason.ends_with("but it is in state 'ASSIGNING'"),
        "{reason}"
    );
    harness.work("l", "");
    complete(&mut harness, "");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn worker_sees_the_task_and_what_has_changed() {
    let extensions = r#"<zeebe:assignmentDefinition candidateGroups="day"/>
        <zeebe:taskHeaders><zeebe:header key="h" value="v"/></zeebe:taskHeaders>"#;
    let mut harness = running(extensions, &[("assigning", "l1"), ("assigning", "l2")]);
    assign(&mut harness, "ann");
    let (key, job) = harness.activate("l1", 1).remove(0);
    let headers: serde_json::Value = serde_json::from_str(&job.custom_headers).unwrap();
    let expected = serde_json::json!({
        "h": "v",
        "io.camunda.zeebe:action": "assign",
        "io.camunda.zeebe:assignee": "ann",
        "io.camunda.zeebe:candidateGroups": r#"["day"]"#,
        "io.camunda.zeebe:changedAttributes": r#"["assignee"]"#,
        "io.camunda.zeebe:priority": "50",
        "io.camunda.zeebe:userTaskKey": task(&harness).to_string(),
    });
    assert_eq!(headers, expected);
    let seen = job.user_task.unwrap();
    assert_eq!((seen.assignee.as_str(), seen.priority), ("ann", 50));
    assert_eq!(seen.changed_attributes, ["assignee"]);
    // Back to what it was before the change.
    let value = Job {
        result: Some(Box::new(correct(&["assignee", "priority"], given("", 80)))),
        ..Default::default()
    };
    harness.report(key, JobIntent::Complete, value).unwrap();
    let (_, job) = harness.activate("l2", 1).remove(0);
    assert_eq!(job.user_task.unwrap().changed_attributes, ["priority"]);
}

#[test]
fn corrections_keep_clear_and_reach_the_next_listener() {
    let extensions = r#"<zeebe:assignmentDefinition candidateGroups="day" candidateUsers="eve"/>"#;
    let mut harness = running(extensions, &[("updating", "l1"), ("updating", "l2")]);
    let update = UserTask {
        priority: 10,
        changed_attributes: vec!["priority".to_owned()],
        ..Default::default()
    };
    ask(&mut harness, UserTaskIntent::Update, update);
    let names = ["candidateGroupsList", "priority"];
    decide(&mut harness, "l1", correct(&names, given("", 20))).unwrap();
    let (key, job) = harness.activate("l2", 1).remove(0);
    let seen = job.user_task.unwrap();
    assert_eq!(seen.changed_attributes, names);
    assert_eq!((seen.candidate_groups.len(), seen.priority), (0, 20));
    harness.complete(key, "").unwrap();
    let updated: UserTask = values_of(&harness, UserTaskIntent::Updated).remove(0);
    assert_eq!(updated.candidate_users, ["eve"]);
    assert_eq!((updated.candidate_groups.len(), updated.priority), (0, 20));
    assert_eq!(updated.changed_attributes, names);
    let corrected: Vec<UserTask> = values_of(&harness, UserTaskIntent::Corrected);
    assert_eq!(corrected.len(), 1, "the second one has changed nothing");
    // The task itself has them now.
    assign(&mut harness, "ann");
    let assigned: UserTask = values_of(&harness, UserTaskIntent::Assigned).remove(0);
    assert_eq!(
        (assigned.candidate_groups.len(), assigned.priority),
        (0, 20)
    );
}

#[test]
fn a_denied_change_leaves_the_task_as_it_was() {
    let mut harness = running("", &[("completing", "l1"), ("completing", "l2")]);
    let request = complete(&mut harness, r#"{"a":2}"#);
    decide(&mut harness, "l1", correct(&["assignee"], given("bob", 0))).unwrap();
    decide(&mut harness, "l2", deny("four eyes")).unwrap();
    let (kind, reason) = refusal(harness.responses[&request].clone());
    assert_eq!(kind, RejectionType::InvalidState);
    let key = task(&harness);
    let expected = format!(
        "Completion of the User Task with key '{key}' was denied by Task Listener. Reason to deny: 'four eyes'"
    );
    assert_eq!(reason, expected);
    let denied: UserTask = values_of(&harness, UserTaskIntent::CompletionDenied).remove(0);
    assert_eq!(
        (denied.assignee.as_str(), denied.denied_reason.as_str()),
        ("", "four eyes")
    );
    assert!(harness.activate("l1", 1).is_empty());
    // The next try runs all of them again.
    complete(&mut harness, r#"{"a":3}"#);
    harness.work("l1", "");
    harness.work("l2", "");
    assert!(harness.happened("p COMPLETED"));
    let completed: UserTask = values_of(&harness, UserTaskIntent::Completed).remove(0);
    assert_eq!(
        (completed.assignee.as_str(), completed.variables.as_str()),
        ("", r#"{"a":3}"#)
    );
    harness.assert_clean();
}

#[test]
fn answers_that_a_listener_cannot_give_leave_its_job() {
    let assigned = r#"<zeebe:assignmentDefinition assignee="ann"/>"#;
    let mut harness = running(assigned, &[("creating", "l"), ("completing", "done")]);
    let job = harness.job("l");
    let mut refused = |result: JobResult, variables: &str, expected: &str| {
        let value = Job {
            result: Some(Box::new(result)),
            variables: variables.to_owned(),
            ..Default::default()
        };
        let (kind, reason) = refusal(harness.report(job, JobIntent::Complete, value));
        assert_eq!(kind, RejectionType::InvalidArgument);
        assert!(reason.contains(expected), "{reason}");
    };
    refused(JobResult::default(), r#"{"a":2}"#, "without variables");
    refused(deny(""), "", "not supported for 'CREATING'");
    refused(
        correct(&["elementId"], given("", 0)),
        "",
        "'elementId' is not one of",
    );
    refused(
        correct(&["assignee"], given("bob", 0)),
        "",
        "the process gives it one",
    );
    let ad_hoc = JobResult {
        is_ad_hoc: true,
        ..Default::default()
    };
    refused(ad_hoc, "", "type 'userTask'");
    let thrown = harness.report(job, JobIntent::ThrowError, Job::default());
    let (kind, reason) = refusal(thrown);
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(
        reason.contains("Cannot throw BPMN error from TASK_LISTENER job"),
        "{reason}"
    );
    harness.complete(job, "{}").unwrap();
    complete(&mut harness, "");
    let both = JobResult {
        denied: true,
        ..correct(&["assignee"], given("", 0))
    };
    let (_, reason) = refusal(decide(&mut harness, "done", both));
    assert!(reason.contains("either to deny or to correct"), "{reason}");
}

#[test]
fn a_failed_listener_alone_is_repeated() {
    let mut harness = running("", &[("completing", "l1"), ("completing", "l2")]);
    complete(&mut harness, "");
    harness.work("l1", "");
    let job = harness.job("l2");
    let failed = Job {
        retries: 0,
        ..Default::default()
    };
    harness.report(job, JobIntent::Fail, failed).unwrap();
    let (incident, value) = harness.incidents().remove(0);
    assert_eq!(value.error_type(), IncidentErrorType::TaskListenerNoRetries);
    assert_eq!(value.job_key, job.0);
    assert!(harness.resolve(incident).is_err(), "no retries yet");
    let retries = Job {
        retries: 1,
        ..Default::default()
    };
    harness
        .report(job, JobIntent::UpdateRetries, retries)
        .unwrap();
    harness.resolve(incident).unwrap();
    harness.work("l2", "");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn all_listeners_are_repeated_if_one_cannot_begin() {
    let listeners = [("completing", "l1"), ("completing", "=next")];
    let mut harness = running("", &listeners);
    let request = complete(&mut harness, "");
    harness.work("l1", "");
    let (incident, value) = harness.incidents().remove(0);
    assert_eq!(value.error_type(), IncidentErrorType::ExtractValueError);
    let instance = Key(value.process_instance_key);
    harness
        .set_variables(instance, r#"{"next":"l2"}"#, true)
        .unwrap();
    harness.resolve(incident).unwrap();
    harness.work("l1", "");
    harness.work("l2", "");
    assert!(harness.responses[&request].is_ok());
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn an_interrupted_task_ends_before_the_boundary_path_begins() {
    let process = process("", &[("canceling", "l1"), ("canceling", "l2")])
        .timer_boundary("late", "task", "timeDuration", "PT1S")
        .service_task("after", "after")
        .end()
        .move_to("task")
        .end();
    let mut harness = Harness::with(&process.xml());
    harness.create("p", "{}");
    harness.advance(1_000);
    assert!(harness.happened("task TERMINATING"));
    harness.work("l1", "");
    assert!(!harness.happened("task TERMINATED"));
    assert!(harness.activate("after", 1).is_empty());
    harness.work("l2", "");
    let expected = [
        ("CANCELING", ""),
        ("COMPLETE_TASK_LISTENER", ""),
        ("COMPLETE_TASK_LISTENER", ""),
        ("CANCELED", ""),
    ];
    assert_eq!(
        history(&harness, UserTaskIntent::Canceling),
        pairs(&expected)
    );
    harness.work("after", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn the_end_of_an_instance_replaces_a_pending_change() {
    let listeners = [("assigning", "l"), ("canceling", "end")];
    let mut harness = running("", &listeners);
    let request = assign(&mut harness, "ann");
    let job = harness.job("l");
    let instance = harness.key_of("p");
    harness.cancel(instance).unwrap();
    let (kind, reason) = refusal(harness.responses[&request].clone());
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(reason.contains("it was canceled"), "{reason}");
    assert!(harness.complete(job, "").is_err());
    let (kind, reason) = refusal(harness.cancel(instance));
    assert_eq!(kind, RejectionType::InvalidState);
    assert!(reason.ends_with("already in progress"), "{reason}");
    harness.work("end", "");
    assert!(harness.happened("p TERMINATED"));
    harness.assert_clean();
}

#[test]
fn a_modification_ends_a_task_without_its_listeners() {
    let mut harness = running("", &[("canceling", "l"), ("assigning", "a")]);
    assign(&mut harness, "ann");
    let instance = harness.key_of("p");
    let terminated = values::TerminateInstruction {
        element_instance_key: harness.key_of("task").0,
    };
    let value = values::ProcessInstanceModification {
        terminate_instructions: vec![terminated],
        ..Default::default()
    };
    let intent = skep_protocol::ProcessInstanceModificationIntent::Modify;
    harness.ask(Command::new(instance, intent, value)).unwrap();
    assert_eq!(harness.events(UserTaskIntent::Canceled).len(), 1);
    assert!(harness.happened("p TERMINATED"));
    harness.assert_clean();
}

#[test]
fn variables_of_a_task_wait_for_its_listeners() {
    let mut harness = running("", &[("updating", "l")]);
    let element = harness.key_of("task");
    let set = |variables: &str| {
        let value = values::VariableDocument {
            scope_key: element.0,
            local: true,
            variables: variables.to_owned(),
        };
        Command::new(Key::NONE, VariableDocumentIntent::Update, value)
    };
    let denied = harness.request(set(r#"{"a":2}"#));
    let (key, job) = harness.activate("l", 1).remove(0);
    assert_eq!(job.variables, r#"{"a":2}"#);
    assert_eq!(job.user_task.unwrap().changed_attributes, ["variables"]);
    let value = Job {
        result: Some(Box::new(deny(""))),
        ..Default::default()
    };
    harness.report(key, JobIntent::Complete, value).unwrap();
    let (_, reason) = refusal(harness.responses[&denied].clone());
    assert!(
        reason.starts_with("Variable update for user task instance with key"),
        "{reason}"
    );
    assert!(harness.variables(element).is_empty());
    assert_eq!(
        harness.events(VariableDocumentIntent::UpdateDenied).len(),
        1
    );
    let request = harness.request(set(r#"{"a":3}"#));
    assert!(harness.variables(element).is_empty());
    harness.work("l", "");
    assert!(harness.responses[&request].is_ok());
    assert_eq!(harness.variables(element), ["a=3"]);
}

fn listener(id: &str, events: &[&str], priority: i32) -> values::GlobalListener {
    values::GlobalListener {
        id: id.to_owned(),
        job_type: id.to_owned(),
        event_types: events.iter().map(|event| (*event).to_owned()).collect(),
        retries: 3,
        priority,
        source: values::GlobalListenerSource::Api.into(),
        ..Default::default()
    }
}

#[test]
fn global_listeners_run_before_and_after_those_of_the_model() {
    let mut harness = Harness::with(&process("", &[("completing", "model")]).end().xml());
    let after = values::GlobalListener {
        after_non_global: true,
        ..listener("after", &["completing"], 100)
    };
    let listeners = [
        listener("b", &["all"], 50),
        listener("a", &["completing"], 50),
        listener("first", &["completing", "canceling"], 60),
        after,
    ];
    for listener in listeners {
        let command = Command::new(Key::NONE, GlobalListenerIntent::Create, listener);
        harness.ask(command).unwrap();
    }
    harness.create("p", "{}");
    harness.work("b", "");
    complete(&mut harness, "");
    // One that changes now counts for the next change.
    let gone = Command::new(
        Key::NONE,
        GlobalListenerIntent::Delete,
        listener("b", &[], 0),
    );
    harness.ask(gone).unwrap();
    for job_type in ["first", "a", "b", "model", "after"] {
        harness.work(job_type, "");
    }
    assert!(harness.happened("p COMPLETED"));
}

#[test]
fn unusable_global_listeners_are_refused() {
    let mut harness = Harness::new();
    let mut ask = |intent: GlobalListenerIntent, value: values::GlobalListener| {
        harness.ask(Command::new(Key::NONE, intent, value))
    };
    use GlobalListenerIntent::{Create, Delete, Update};
    let good = || listener("l", &["creating"], 50);
    let wrong = [
        listener("", &["creating"], 50),
        listener("l", &[], 50),
        listener("l", &["start"], 50),
        listener("l", &["create"], 50),
        listener("l", &["creating"], 101),
        values::GlobalListener {
            job_type: String::new(),
            ..good()
        },
        values::GlobalListener {
            retries: 0,
            ..good()
        },
    ];
    for value in wrong {
        let (kind, reason) = refusal(ask(Create, value));
        assert_eq!(kind, RejectionType::InvalidArgument, "{reason}");
    }
    assert_eq!(refusal(ask(Update, good())).0, RejectionType::NotFound);
    assert_eq!(refusal(ask(Delete, good())).0, RejectionType::NotFound);
    ask(Create, good()).unwrap();
    assert_eq!(refusal(ask(Create, good())).0, RejectionType::AlreadyExists);
    ask(Update, listener("l", &["all"], 1)).unwrap();
    ask(Delete, good()).unwrap();
}

#[test]
fn a_configuration_replaces_only_listeners_of_the_one_before() {
    let mut harness = Harness::new();
    let from_client = Command::new(
        Key::NONE,
        GlobalListenerIntent::Create,
        listener("mine", &["all"], 50),
    );
    harness.ask(from_client).unwrap();
    let mut configure = |ids: &[&str]| {
        let configured = |id: &&str| values::GlobalListener {
            source: values::GlobalListenerSource::Configuration.into(),
            ..listener(id, &["all"], 50)
        };
        let value = values::GlobalListenerBatch {
            task_listeners: ids.iter().map(configured).collect(),
            ..Default::default()
        };
        let intent = GlobalListenerBatchIntent::Configure;
        harness.ask(Command::new(Key::NONE, intent, value)).unwrap();
        let known = skep_engine::tables::global_listeners::all(harness.state()).unwrap();
        let known: Vec<String> = known.into_iter().map(|listener| listener.id).collect();
        (
            known.join(" "),
            harness.events(GlobalListenerBatchIntent::Configured).len(),
        )
    };
    assert_eq!(configure(&["x", "y"]), ("mine x y".to_owned(), 1));
    assert_eq!(
        configure(&["y", "x"]),
        ("mine x y".to_owned(), 1),
        "the same again"
    );
    assert_eq!(configure(&["y"]), ("mine y".to_owned(), 2));
    assert_eq!(configure(&["mine"]), ("mine".to_owned(), 3));
    assert_eq!(configure(&[]), (String::new(), 4));
    let events = harness.events(GlobalListenerBatchIntent::Configured);
    let (RecordValue::GlobalListenerBatch(first), RecordValue::GlobalListenerBatch(second)) =
        (&events[0].value, &events[1].value)
    else {
        panic!("{events:?}")
    };
    assert_eq!(
        first.created_keys,
        [second.deleted_keys[0], second.updated_keys[0]]
    );
    assert!(second.created_keys.is_empty());
}
