//! Process instances, elements, sequence flows and variables.

use serde_json::json;
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{
    Command, Key, ProcessInstanceCreationIntent, ProcessInstanceModificationIntent, values,
};
use skep_query::Entity;

use crate::harness::START;
use crate::helpers::{latest, migrate, resume, suspend};
use crate::world::{World, assert_has};

fn order() -> ProcessBuilder {
    ProcessBuilder::new("p")
        .attribute("name", "Order")
        .extension(r#"<zeebe:versionTag value="v1"/>"#)
        .start()
        .service_task("pack", "work")
        .attribute("name", "Pack it")
        .end()
}

#[test]
fn a_finished_instance_has_all_of_its_rows() {
    let (mut world, instance) = World::created(&order().xml(), r#"{"x":"a"}"#);
    let definition = latest(&world.harness).0;
    let key = instance.0;
    assert_eq!(
        world.row(Entity::ProcessInstance, instance),
        json!({
            "processInstanceKey": key, "rootProcessInstanceKey": key, "processDefinitionKey": definition,
            "processDefinitionId": "p", "processDefinitionName": "Order", "processDefinitionVersion": 1,
            "processDefinitionVersionTag": "v1", "startDate": START, "state": "ACTIVE", "hasIncident": 0,
            "tenantId": "<default>",
        })
    );
    let task = world.harness.key_of("pack");
    assert_eq!(
        world.row(Entity::ElementInstance, task),
        json!({
            "elementInstanceKey": task.0, "processInstanceKey": key, "rootProcessInstanceKey": key,
            "processDefinitionKey": definition, "processDefinitionId": "p", "elementId": "pack",
            "elementName": "Pack it", "type": "SERVICE_TASK", "state": "ACTIVE", "startDate": START,
            "hasIncident": 0, "tenantId": "<default>", "elementInstanceScopeKey": key,
        })
    );
    world.wait(5);
    world.step(|harness| harness.work("work", "{}"));
    let ended = json!({"state": "COMPLETED", "startDate": START, "endDate": START + 5});
    assert_has(&world.row(Entity::ProcessInstance, instance), ended.clone());
    assert_has(&world.row(Entity::ElementInstance, task), ended);
    let elements = world.all(Entity::ElementInstance);
    let path: Vec<_> = elements
        .iter()
        .map(|row| row["type"].as_str().unwrap())
        .collect();
    assert_eq!(path, ["START_EVENT", "SERVICE_TASK", "END_EVENT"]);
    let flows = world.all(Entity::SequenceFlow);
    assert_eq!(flows.len(), 2);
    assert_has(
        &flows[0],
        json!({"processInstanceKey": key, "processDefinitionId": "p"}),
    );
    assert_eq!(world.all(Entity::WaitState), [] as [serde_json::Value; 0]);
}

#[test]
fn tags_and_business_id_are_on_all_that_can_be_searched_by_them() {
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .element("userTask", "check", "")
        .extension("<zeebe:userTask/>")
        .move_to("fork")
        .service_task("pack", "work")
        .move_to("fork")
        .message_catch("paid", "payment", "=key");
    let mut world = World::new(&[]);
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: r#"{"key":"k"}"#.to_owned(),
        tags: vec!["a".to_owned(), "b:c".to_owned()],
        business_id: "order-7".to_owned(),
        ..Default::default()
    };
    let command = Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, creation);
    world.step(|harness| {
        harness.deploy(&process.xml());
        harness.ask(command).unwrap();
        harness.publish("payment", "k", "{}");
    });
    for entity in [Entity::ProcessInstance, Entity::UserTask] {
        let given = json!({"tags": r#"["a","b:c"]"#, "businessId": "order-7"});
        assert_has(&world.all(entity)[0], given);
    }
    for entity in [
        Entity::Job,
        Entity::MessageSubscription,
        Entity::CorrelatedMessageSubscription,
    ] {
        assert_has(&world.all(entity)[0], json!({"businessId": "order-7"}));
    }
}

#[test]
fn a_cancelled_instance_is_terminated_with_its_elements() {
    let (mut world, instance) = World::created(&order().xml(), "{}");
    world.wait(7);
    world.step(|harness| harness.cancel(instance)).unwrap();
    let ended = json!({"state": "TERMINATED", "endDate": START + 7});
    assert_has(&world.row(Entity::ProcessInstance, instance), ended.clone());
    let task = world.harness.key_of("pack");
    assert_has(&world.row(Entity::ElementInstance, task), ended);
    assert_has(
        &world.all(Entity::Job)[0],
        json!({"state": "CANCELED", "endTime": START + 7}),
    );
}

#[test]
fn a_suspended_instance_is_found_as_such_until_it_goes_on() {
    let (mut world, instance) = World::created(&order().xml(), "{}");
    world.wait(7);
    world.step(|harness| suspend(harness, instance)).unwrap();
    assert_has(
        &world.row(Entity::ProcessInstance, instance),
        json!({"state": "SUSPENDED", "suspendedDate": START + 7}),
    );
    let task = world.harness.key_of("pack");
    let active = json!({"state": "ACTIVE"});
    assert_has(&world.row(Entity::ElementInstance, task), active.clone());
    world.step(|harness| resume(harness, instance)).unwrap();
    let row = world.row(Entity::ProcessInstance, instance);
    assert_has(&row, active);
    assert!(row.get("suspendedDate").is_none(), "{row}");
    let lines = world.all(Entity::AuditLog).into_iter();
    let lines = lines.map(|line| line["operationType"].as_str().unwrap().to_owned());
    assert_eq!(
        lines.rev().take(2).collect::<Vec<_>>(),
        ["RESUME", "SUSPEND"]
    );
}

#[test]
fn a_called_instance_knows_its_caller_and_its_root() {
    let mut world = World::new(&[]);
    let called = ProcessBuilder::new("called")
        .start()
        .service_task("task", "work")
        .end();
    let calling = |id: &str, called: &str| {
        let called = format!(r#"<zeebe:calledElement processId="{called}"/>"#);
        let builder = ProcessBuilder::new(id).start();
        builder
            .element("callActivity", "call", "")
            .extension(&called)
            .end()
            .xml()
    };
    world.step(|harness| {
        harness.deploy(&called.xml());
        harness.deploy(&calling("between", "called"));
        harness.deploy(&calling("p", "between"));
    });
    let root = world.create(r#"{"x":1,"y":2}"#);
    let called = world.harness.key_of("called");
    let row = world.row(Entity::ProcessInstance, called);
    let parent = world.harness.key_of("between").0;
    let caller = world.harness.key_of("call").0;
    assert_has(
        &row,
        json!({"rootProcessInstanceKey": root.0, "parentProcessInstanceKey": parent, "parentElementInstanceKey": caller}),
    );
    for entity in [
        Entity::ElementInstance,
        Entity::Variable,
        Entity::Job,
        Entity::WaitState,
        Entity::SequenceFlow,
    ] {
        let rows = world.all(entity);
        assert!(!rows.is_empty());
        for row in rows {
            assert_eq!(row["rootProcessInstanceKey"], root.0, "{entity:?}");
        }
    }
    assert_eq!(world.all(Entity::Variable).len(), 6);
}

#[test]
fn a_multi_instance_has_a_body_and_its_repetitions() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .multi_instance(false, r#"inputCollection="=[1,2]" inputElement="item""#)
        .end();
    let (mut world, instance) = World::created(&process.xml(), "{}");
    let rows = world.all(Entity::ElementInstance);
    let tasks: Vec<_> = rows
        .iter()
        .filter(|row| row["elementId"] == "task")
        .collect();
    assert_has(
        tasks[0],
        json!({"type": "MULTI_INSTANCE_BODY", "elementInstanceScopeKey": instance.0}),
    );
    for task in &tasks[1..] {
        let body = &tasks[0]["elementInstanceKey"];
        assert_has(
            task,
            json!({"type": "SERVICE_TASK", "elementInstanceScopeKey": body}),
        );
    }
    assert_eq!(tasks.len(), 3);
}

#[test]
fn a_variable_keeps_its_former_values() {
    let (mut world, instance) = World::created(&order().xml(), r#"{"x":"a"}"#);
    world.wait(3);
    world
        .step(|harness| harness.set_variables(instance, r#"{"x":[1]}"#, false))
        .unwrap();
    let variable = &world.all(Entity::Variable)[0];
    assert_has(
        variable,
        json!({
            "name": "x", "value": "[1]", "setAt": START + 3, "scopeKey": instance.0, "processInstanceKey": instance.0,
            "rootProcessInstanceKey": instance.0, "processDefinitionId": "p",
        }),
    );
    let former = &world.all(Entity::VariableValue)[0];
    let key = &variable["variableKey"];
    assert_has(
        former,
        json!({"variableKey": key, "name": "x", "value": "\"a\"", "setAt": START, "replacedAt": START + 3}),
    );
}

#[test]
fn hidden_variables_never_show_their_values() {
    let mut world = World::new(&["pass*"]);
    world.step(|harness| harness.deploy(&order().xml()));
    let instance = world.create(r#"{"password":"geheim-1","open":1}"#);
    let set = r#"{"password":"geheim-2"}"#;
    world
        .step(|harness| harness.set_variables(instance, set, false))
        .unwrap();
    world.step(|harness| harness.work("work", r#"{"password":"geheim-3"}"#));
    for entity in Entity::ALL {
        let rows = format!("{:?}", world.all(*entity));
        assert!(!rows.contains("geheim"), "{rows}");
    }
    let values: Vec<_> = world
        .all(Entity::Variable)
        .iter()
        .map(|row| row["value"].clone())
        .collect();
    assert_eq!(values, ["\"***\"", "1"]);
}

#[test]
fn migration_moves_an_instance_with_its_rows() {
    let waiting = |id: &str, task: &str| {
        let task = ProcessBuilder::new(id).start().service_task(task, "work");
        task.attribute("name", "A task")
            .end()
            .timer_boundary("late", "a", "timeDuration", "PT1H")
            .end()
            .xml()
    };
    let (mut world, instance) = World::created(&waiting("p", "a"), r#"{"x":1}"#);
    let target = waiting("q", "a").replace("name=\"A task\"", "name=\"Another\"");
    world.step(|harness| harness.deploy(&target));
    let target = latest(&world.harness);
    world
        .step(|harness| migrate(harness, instance, target, &[("a", "a"), ("late", "late")]))
        .unwrap();
    let moved = json!({"processDefinitionId": "q", "processDefinitionKey": target.0});
    assert_has(&world.row(Entity::ProcessInstance, instance), moved.clone());
    let task = world.harness.key_of("a");
    assert_has(&world.row(Entity::ElementInstance, task), moved.clone());
    assert_has(
        &world.row(Entity::ElementInstance, task),
        json!({"elementName": "Another"}),
    );
    assert_has(&world.all(Entity::Job)[0], moved);
    assert_has(&world.all(Entity::Job)[0], json!({"state": "MIGRATED"}));
    assert_has(
        &world.all(Entity::Variable)[0],
        json!({"processDefinitionId": "q", "value": "1"}),
    );
    let waits = world.all(Entity::WaitState);
    assert_eq!(waits.len(), 2);
    assert!(
        waits.iter().all(|wait| wait["bpmnProcessId"] == "q"),
        "{waits:#?}"
    );
}

#[test]
fn a_modified_instance_shows_what_it_has_become() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("a", "x")
        .service_task("b", "y")
        .end();
    let (mut world, instance) = World::created(&process.xml(), "{}");
    let task = world.harness.key_of("a");
    let modification = values::ProcessInstanceModification {
        process_instance_key: instance.0,
        activate_instructions: vec![values::ActivateInstruction {
            element_id: "b".to_owned(),
            ..Default::default()
        }],
        terminate_instructions: vec![values::TerminateInstruction {
            element_instance_key: task.0,
        }],
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    world
        .step(|harness| harness.ask(Command::new(instance, intent, modification)))
        .unwrap();
    assert_has(
        &world.row(Entity::ElementInstance, task),
        json!({"state": "TERMINATED"}),
    );
    let other: Key = world.harness.key_of("b");
    assert_has(
        &world.row(Entity::ElementInstance, other),
        json!({"state": "ACTIVE"}),
    );
    let line = world.all(Entity::AuditLog).pop().unwrap();
    assert_has(
        &line,
        json!({"operationType": "MODIFY", "entityKey": instance.0, "processDefinitionId": "p"}),
    );
}
