//! Jobs, incidents, user tasks, and what else instances wait for.

use serde_json::{Value as Json, json};
use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_protocol::{
    Command, JobBatchIntent, JobIntent, Key, ProcessInstanceBusinessIdIntent,
    SecretReferenceIntent, UserTaskIntent, values,
};
use skep_query::Entity;

use crate::harness::START;
use crate::world::{World, assert_has};

fn task() -> ProcessBuilder {
    let task = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work");
    task.header("k", "v").end()
}

fn fail(world: &mut World, retries: i32, message: &str) -> Key {
    let value = values::Job {
        retries,
        error_message: message.to_owned(),
        ..Default::default()
    };
    world.step(|harness| {
        let job = harness.job("work");
        harness.report(job, JobIntent::Fail, value).unwrap();
        job
    })
}

#[test]
fn a_job_shows_who_works_on_it_and_what_failed() {
    let (mut world, instance) = World::created(&task().xml(), "{}");
    let element = world.harness.key_of("task").0;
    let created = world.all(Entity::Job).remove(0);
    assert_has(
        &created,
        json!({
            "type": "work", "worker": "", "state": "CREATED", "kind": "BPMN_ELEMENT", "listenerEventType": "UNSPECIFIED",
            "retries": 3, "hasFailedWithRetriesLeft": 0, "customHeaders": r#"{"k":"v"}"#, "processDefinitionId": "p",
            "processInstanceKey": instance.0, "elementId": "task", "elementInstanceKey": element, "creationTime": START,
            "priority": 0, "deadline": null,
        }),
    );
    let key = created["jobKey"].as_i64().unwrap();
    let wait = world.row(Entity::WaitState, Key(key));
    assert_has(
        &wait,
        json!({"waitStateType": "JOB", "elementId": "task", "elementType": "SERVICE_TASK"}),
    );
    let details: Json = serde_json::from_str(wait["details"].as_str().unwrap()).unwrap();
    assert_eq!(
        details,
        json!({
            "waitStateType": "JOB", "jobKey": key.to_string(), "jobType": "work", "jobKind": "BPMN_ELEMENT",
            "listenerEventType": "UNSPECIFIED", "retries": 3,
        })
    );
    world.step(|harness| harness.activate("work", 1));
    let activated = json!({"state": "CREATED", "worker": "worker", "deadline": START + 60_000});
    assert_has(&world.row(Entity::Job, Key(key)), activated);
    world.step(|harness| harness.advance(60_000));
    assert_has(
        &world.row(Entity::Job, Key(key)),
        json!({"state": "TIMED_OUT", "deadline": null}),
    );
    fail(&mut world, 2, "no paper");
    let failed = json!({"state": "FAILED", "retries": 2, "hasFailedWithRetriesLeft": 1, "errorMessage": "no paper"});
    assert_has(&world.row(Entity::Job, Key(key)), failed);
    world.step(|harness| harness.work("work", "{}"));
    let completed =
        json!({"state": "COMPLETED", "hasFailedWithRetriesLeft": 0, "endTime": START + 60_000});
    assert_has(&world.row(Entity::Job, Key(key)), completed);
    let attempts = world.all(Entity::JobAttempt);
    assert_has(
        &attempts[0],
        json!({"jobKey": key, "state": "TIMED_OUT", "worker": "worker", "errorMessage": null}),
    );
    assert_has(
        &attempts[1],
        json!({"jobKey": key, "state": "FAILED", "retries": 2, "errorMessage": "no paper"}),
    );
}

#[test]
fn a_job_without_its_secret_is_with_no_worker() {
    let process = task().move_to("task").input("=camunda.secrets.A", "a");
    let (mut world, _) = World::created(&process.xml(), "{}");
    let batch = values::JobBatch {
        job_type: "work".to_owned(),
        timeout: 60_000,
        max_jobs_to_activate: 1,
        fills_secrets: true,
        ..Default::default()
    };
    let activate = Command::new(Key::NONE, JobBatchIntent::Activate, batch);
    world.step(|harness| harness.ask(activate)).unwrap();
    let job = world.harness.events(JobIntent::Created)[0].key;
    let deadline = json!({"deadline": START + 60_000});
    assert_has(&world.row(Entity::Job, job), deadline);
    let missing = values::SecretReference {
        name: "A".to_owned(),
        path: String::new(),
    };
    let fail = Command::new(job, SecretReferenceIntent::ResolutionFail, missing);
    world.step(|harness| harness.ask(fail)).unwrap();
    assert_has(&world.row(Entity::Job, job), json!({"deadline": null}));
}

#[test]
fn an_incident_shows_on_everything_around_it_until_it_is_resolved() {
    let mut world = World::new(&[]);
    let called = ProcessBuilder::new("called")
        .start()
        .sub_process("scope")
        .start()
        .service_task("task", "work")
        .end()
        .leave()
        .end();
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "");
    let caller = caller
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .end();
    world.step(|harness| {
        harness.deploy(&called.xml());
        harness.deploy(&caller.xml());
    });
    let root = world.create("{}");
    let job = fail(&mut world, 0, "broken");
    let elements = ["call", "scope", "task"].map(|id| world.harness.key_of(id));
    let instances = [root, world.harness.key_of("called")];
    let flags = |world: &mut World| -> Vec<Json> {
        let elements = elements.map(|key| world.row(Entity::ElementInstance, key));
        let instances = instances.map(|key| world.row(Entity::ProcessInstance, key));
        let rows = elements.iter().chain(&instances);
        rows.map(|row| row["hasIncident"].clone()).collect()
    };
    assert_eq!(flags(&mut world), [1, 1, 1, 1, 1]);
    let incident = world.all(Entity::Incident).remove(0);
    assert_has(
        &incident,
        json!({
            "cause": "169cdb14",
            "errorType": "JOB_NO_RETRIES", "errorMessage": "broken", "errorHashCode": -1_380_616_235, "state": "ACTIVE",
            "jobKey": job.0, "elementId": "task", "elementInstanceKey": elements[2].0, "rootProcessInstanceKey": root.0,
            "creationTime": START, "processDefinitionId": "called",
        }),
    );
    let key = &incident["incidentKey"];
    assert_has(
        &world.row(Entity::ElementInstance, elements[2]),
        json!({"incidentKey": key}),
    );
    assert_has(
        &world.row(Entity::ElementInstance, elements[1]),
        json!({"incidentKey": null}),
    );
    let key = Key(key.as_i64().unwrap());
    let refused = world.step(|harness| harness.resolve(key));
    assert!(refused.is_err(), "it has no retries");
    let retries = values::Job {
        retries: 1,
        ..Default::default()
    };
    world
        .step(|harness| harness.report(job, JobIntent::UpdateRetries, retries))
        .unwrap();
    world.step(|harness| harness.resolve(key)).unwrap();
    assert_eq!(flags(&mut world), [0, 0, 0, 0, 0]);
    assert_has(
        &world.row(Entity::Incident, key),
        json!({"state": "RESOLVED"}),
    );
    assert_has(
        &world.row(Entity::ElementInstance, elements[2]),
        json!({"incidentKey": null}),
    );
    let lines = world.all(Entity::AuditLog).into_iter();
    let lines: Vec<Json> = lines
        .map(|line| json!([line["operationType"], line["entityType"], line["result"]]))
        .collect();
    assert_eq!(
        lines,
        [
            json!(["CREATE", "RESOURCE", "SUCCESS"]),
            json!(["CREATE", "RESOURCE", "SUCCESS"]),
            json!(["CREATE", "PROCESS_INSTANCE", "SUCCESS"]),
            json!(["RESOLVE", "INCIDENT", "FAIL"]),
            json!(["UPDATE", "JOB", "SUCCESS"]),
            json!(["RESOLVE", "INCIDENT", "SUCCESS"]),
        ]
    );
}

#[test]
fn a_user_task_is_followed_through_its_whole_life() {
    let process = ProcessBuilder::new("p")
        .attribute("name", "Order")
        .start()
        .element("userTask", "check", "")
        .attribute("name", "Check it")
        .extension(
            r#"<zeebe:userTask/><zeebe:assignmentDefinition candidateGroups="a, b"/>
            <zeebe:taskSchedule dueDate="2030-01-02T03:04:05+02:00"/>"#,
        )
        .end();
    let (mut world, instance) = World::created(&process.xml(), "{}");
    let row = world.all(Entity::UserTask).remove(0);
    assert_has(
        &row,
        json!({
            "name": "Check it", "processName": "Order", "state": "CREATED", "assignee": null, "elementId": "check",
            "candidateGroups": r#"["a","b"]"#, "creationDate": START, "completionDate": null, "priority": 50,
            "dueDate": 1_893_546_245_000i64, "processInstanceKey": instance.0, "processDefinitionVersion": 1,
        }),
    );
    let task = Key(row["userTaskKey"].as_i64().unwrap());
    assert_has(
        &world.row(Entity::WaitState, task),
        json!({"waitStateType": "USER_TASK", "elementType": "USER_TASK"}),
    );
    let change = |world: &mut World, intent, value: values::UserTask| {
        let value = values::UserTask {
            action: "by a user".to_owned(),
            ..value
        };
        world
            .step(|harness| harness.ask(Command::new(task, intent, value)))
            .unwrap();
    };
    let assignee = |name: &str| values::UserTask {
        assignee: name.to_owned(),
        ..Default::default()
    };
    change(&mut world, UserTaskIntent::Assign, assignee("ann"));
    assert_has(
        &world.row(Entity::UserTask, task),
        json!({"state": "CREATED", "assignee": "ann"}),
    );
    change(&mut world, UserTaskIntent::Assign, assignee(""));
    assert_has(
        &world.row(Entity::UserTask, task),
        json!({"assignee": null}),
    );
    let priority = values::UserTask {
        priority: 70,
        changed_attributes: vec!["priority".to_owned(), "dueDate".to_owned()],
        ..Default::default()
    };
    change(&mut world, UserTaskIntent::Update, priority);
    assert_has(
        &world.row(Entity::UserTask, task),
        json!({"priority": 70, "dueDate": null}),
    );
    world.wait(9);
    change(
        &mut world,
        UserTaskIntent::Complete,
        values::UserTask::default(),
    );
    assert_has(
        &world.row(Entity::UserTask, task),
        json!({"state": "COMPLETED", "completionDate": START + 9}),
    );
    assert_eq!(world.row(Entity::WaitState, task), Json::Null);
    let lines = world.all(Entity::AuditLog).into_iter();
    let lines = lines.filter(|line| line["category"] == "USER_TASKS");
    let operations: Vec<Json> = lines.map(|line| line["operationType"].clone()).collect();
    assert_eq!(operations, ["ASSIGN", "UNASSIGN", "UPDATE", "COMPLETE"]);
}

#[test]
fn a_subscription_becomes_correlated_and_names_its_message() {
    let process = ProcessBuilder::new("p")
        .attribute("name", "Order")
        .start()
        .message_catch("paid", "payment", "=key")
        .end();
    let (mut world, instance) = World::created(&process.xml(), r#"{"key":"k"}"#);
    let row = world.all(Entity::MessageSubscription).remove(0);
    assert_has(
        &row,
        json!({
            "messageSubscriptionState": "CREATED", "messageSubscriptionType": "PROCESS_EVENT", "messageName": "payment",
            "correlationKey": "k", "elementId": "paid", "processInstanceKey": instance.0, "processDefinitionId": "p",
            "processDefinitionName": "Order", "processDefinitionVersion": 1, "lastUpdatedDate": START,
        }),
    );
    let key = Key(row["messageSubscriptionKey"].as_i64().unwrap());
    assert_has(
        &world.row(Entity::WaitState, key),
        json!({"waitStateType": "MESSAGE", "elementId": "paid"}),
    );
    world.wait(4);
    world.step(|harness| harness.publish("payment", "k", "{}"));
    let correlated =
        json!({"messageSubscriptionState": "CORRELATED", "lastUpdatedDate": START + 4});
    assert_has(&world.row(Entity::MessageSubscription, key), correlated);
    assert_eq!(world.row(Entity::WaitState, key), Json::Null);
    let message = &world.all(Entity::CorrelatedMessageSubscription)[0];
    assert_has(
        message,
        json!({
            "subscriptionKey": key.0, "messageName": "payment", "correlationKey": "k", "correlationTime": START + 4,
            "partitionId": 1, "elementId": "paid", "processDefinitionId": "p", "processInstanceKey": instance.0,
        }),
    );
}

#[test]
fn a_correlation_key_from_a_hidden_variable_is_hidden() {
    let process = ProcessBuilder::new("p")
        .start()
        .message_catch("paid", "payment", "=customer");
    let mut world = World::new(&["customer"]);
    world.step(|harness| harness.deploy(&process.end().xml()));
    world.create(r#"{"customer":"geheim"}"#);
    world.step(|harness| harness.publish("payment", "geheim", "{}"));
    for entity in [
        Entity::MessageSubscription,
        Entity::CorrelatedMessageSubscription,
    ] {
        assert_has(&world.all(entity)[0], json!({"correlationKey": "***"}));
    }
}

#[test]
fn a_message_start_event_names_the_instance_that_it_began() {
    let process = ProcessBuilder::new("p")
        .message_start("ordered", "order")
        .service_task("task", "work")
        .end();
    let mut world = World::new(&[]);
    world.step(|harness| harness.deploy(&process.xml()));
    let start = world.all(Entity::MessageSubscription).remove(0);
    assert_has(
        &start,
        json!({
            "messageSubscriptionState": "CREATED", "messageSubscriptionType": "START_EVENT", "messageName": "order",
            "elementId": "ordered", "processDefinitionId": "p", "processInstanceKey": null,
        }),
    );
    world.step(|harness| harness.publish("order", "k", "{}"));
    let instance = world.harness.key_of("p").0;
    let message = &world.all(Entity::CorrelatedMessageSubscription)[0];
    assert_has(
        message,
        json!({
            "subscriptionKey": start["messageSubscriptionKey"], "processInstanceKey": instance,
            "rootProcessInstanceKey": instance, "elementId": "ordered", "elementInstanceKey": null, "correlationKey": "k",
        }),
    );
    let start = &world.all(Entity::MessageSubscription)[0];
    assert_has(start, json!({"messageSubscriptionState": "CORRELATED"}));
}

#[test]
fn timers_signals_and_conditions_are_waited_for() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end()
        .timer_boundary("late", "task", "timeDuration", "PT1M")
        .end()
        .boundary(
            "stop",
            "task",
            r#"<bpmn:signalEventDefinition signalRef="s"/>"#,
        )
        .end()
        .boundary("more", "task", &conditional("=x > 10", "update"))
        .non_interrupting()
        .end()
        .definitions(r#"<bpmn:signal id="s" name="stop"/>"#);
    let (mut world, _) = World::created(&process.xml(), "{}");
    let waits = world.all(Entity::WaitState);
    let details = |kind: &str| -> Json {
        let wait = waits
            .iter()
            .find(|wait| wait["waitStateType"] == kind)
            .unwrap();
        assert_eq!(wait["elementId"], "task");
        serde_json::from_str(wait["details"].as_str().unwrap()).unwrap()
    };
    assert_has(
        &details("TIMER"),
        json!({"dueDate": START + 60_000, "repetitions": 1}),
    );
    assert_has(&details("SIGNAL"), json!({"signalName": "stop"}));
    let condition = details("CONDITION");
    assert_has(
        &condition,
        json!({"expression": "=x > 10", "events": ["update"]}),
    );
    assert_eq!(waits.len(), 4);
    world.step(|harness| harness.advance(60_000));
    assert_eq!(world.all(Entity::WaitState), [] as [Json; 0]);
}

#[test]
fn changed_priority_and_late_business_id_are_shown() {
    let (mut world, instance) = World::created(&task().xml(), "{}");
    let job = Key(world.all(Entity::Job)[0]["jobKey"].as_i64().unwrap());
    let urgent = values::Job {
        priority: 7,
        changed_attributes: vec![values::job_attributes::PRIORITY.to_owned()],
        ..Default::default()
    };
    world.step(|harness| harness.report(job, JobIntent::Update, urgent).unwrap());
    let shown = json!({"state": "PRIORITY_UPDATED", "priority": 7, "businessId": null});
    assert_has(&world.row(Entity::Job, job), shown);
    let named = values::ProcessInstanceBusinessId {
        business_id: "late".to_owned(),
        ..Default::default()
    };
    let intent = ProcessInstanceBusinessIdIntent::Assign;
    world.step(|harness| harness.ask(Command::new(instance, intent, named)).unwrap());
    assert_has(
        &world.row(Entity::ProcessInstance, instance),
        json!({"businessId": "late"}),
    );
}
