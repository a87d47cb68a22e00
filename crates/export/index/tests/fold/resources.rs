//! Definitions, and evaluated decisions.

use std::sync::Arc;

use serde_json::{Value as Json, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{
    self, DecisionEvaluation, GlobalListener, GlobalListenerSource, HistoryDeletion,
};
use skep_protocol::{
    Actor, ActorKind, ClusterVariableIntent, Command, DecisionEvaluationIntent,
    GlobalListenerIntent, HistoryDeletionIntent, Key,
};
use skep_query::Entity;

use crate::harness::START;
use crate::helpers::{delete, latest};
use crate::world::{World, assert_has, keys, row};

const DMN: &str = r##"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="g" name="Graph" namespace="n">
  <decision id="risk" name="Risk">
    <decisionTable id="t" hitPolicy="UNIQUE">
      <input id="i1" label="Age"><inputExpression><text>age</text></inputExpression></input>
      <output id="o1" name="level"/>
      <rule id="r1"><inputEntry><text>&lt; 25</text></inputEntry><outputEntry><text>"high"</text></outputEntry></rule>
      <rule id="r2"><inputEntry><text>&gt;= 25</text></inputEntry><outputEntry><text>"low"</text></outputEntry></rule>
    </decisionTable>
  </decision>
  <decision id="rate" name="Rate">
    <informationRequirement><requiredDecision href="#risk"/></informationRequirement>
    <literalExpression><text>risk + 1</text></literalExpression>
  </decision>
  <decision id="wrong" name="Wrong"><literalExpression><text>assert(1, false)</text></literalExpression></decision>
</definitions>"##;

const FORM: &str = r#"{"id":"f","components":[],"type":"default","schemaVersion":16}"#;

fn process(name: &str) -> String {
    ProcessBuilder::new("p")
        .attribute("name", name)
        .start()
        .extension(r#"<zeebe:formDefinition formId="f"/>"#)
        .element("businessRuleTask", "decide", "")
        .extension(r#"<zeebe:calledDecision decisionId="rate" resultVariable="result"/>"#)
        .end()
        .xml()
}

fn deploy(world: &mut World, resources: &[(&str, &str)]) {
    world
        .step(|harness| harness.deploy_resources(resources))
        .unwrap();
}

#[test]
fn definitions_have_what_their_resources_say() {
    let mut world = World::new(&[]);
    let xml = process("Order");
    deploy(
        &mut world,
        &[("p.bpmn", &xml), ("g.dmn", DMN), ("f.form", FORM)],
    );
    assert_has(
        &world.all(Entity::ProcessDefinition)[0],
        json!({
            "name": "Order", "resourceName": "p.bpmn", "version": 1, "processDefinitionId": "p", "hasStartForm": 1,
            "startFormId": "f", "state": "ACTIVE", "isLatestVersion": 1, "resource": xml, "tenantId": "<default>",
        }),
    );
    let graph = &world.all(Entity::DecisionRequirements)[0];
    assert_has(
        graph,
        json!({"decisionRequirementsId": "g", "decisionRequirementsName": "Graph", "resource": DMN}),
    );
    let decisions = world.all(Entity::DecisionDefinition);
    assert_eq!(decisions.len(), 3);
    assert_has(
        &decisions[0],
        json!({
            "decisionDefinitionId": "risk", "name": "Risk", "version": 1, "decisionRequirementsName": "Graph",
            "decisionRequirementsVersion": 1, "decisionRequirementsKey": graph["decisionRequirementsKey"],
        }),
    );
    let form = &world.all(Entity::Form)[0];
    assert_has(
        form,
        json!({"formId": "f", "schema": FORM, "version": 1, "isLatestVersion": 1}),
    );
}

#[test]
fn listeners_of_all_user_tasks_are_there_until_they_are_deleted() {
    let mut world = World::new(&[]);
    let mut change = |intent, job_type: &str| {
        let listener = GlobalListener {
            id: "audit".to_owned(),
            job_type: job_type.to_owned(),
            event_types: vec!["all".to_owned()],
            retries: 3,
            priority: 50,
            source: GlobalListenerSource::Api.into(),
            ..GlobalListener::default()
        };
        let command = Command::new(Key::NONE, intent, listener);
        world.step(|harness| harness.ask(command)).unwrap();
        world.all(Entity::GlobalTaskListener)
    };
    change(GlobalListenerIntent::Create, "before");
    let found = change(GlobalListenerIntent::Update, "now");
    assert_eq!(found.len(), 1);
    assert_has(
        &found[0],
        json!({"id": "audit", "type": "now", "priority": 50, "source": "API"}),
    );
    assert!(change(GlobalListenerIntent::Delete, "").is_empty());
}

#[test]
fn the_latest_version_moves_when_one_is_added_or_deleted() {
    let mut world = World::new(&[]);
    for name in ["one", "two"] {
        deploy(&mut world, &[("p.bpmn", &process(name)), ("g.dmn", DMN)]);
    }
    let shown = |world: &mut World| -> Vec<Json> {
        let rows = world.all(Entity::ProcessDefinition).into_iter();
        rows.map(|row| json!([row["name"], row["state"], row["isLatestVersion"]]))
            .collect()
    };
    assert_eq!(
        shown(&mut world),
        [json!(["one", "ACTIVE", 0]), json!(["two", "ACTIVE", 1])]
    );
    let second = latest(&world.harness);
    world.step(|harness| delete(harness, second)).unwrap();
    assert_eq!(
        shown(&mut world),
        [json!(["one", "ACTIVE", 1]), json!(["two", "DELETED", 0])]
    );
    let line = world.all(Entity::AuditLog).pop().unwrap();
    assert_has(
        &line,
        json!({"operationType": "DELETE", "entityType": "RESOURCE", "resourceKey": second.0}),
    );
}

#[test]
fn a_deleted_definition_drains_until_its_last_instance_ends() {
    let process = ProcessBuilder::new("p").start().service_task("a", "work");
    let (mut world, _) = World::created(&process.end().xml(), "{}");
    let key = latest(&world.harness);
    world.step(|harness| delete(harness, key)).unwrap();
    let state = |state: &str| json!({"state": state, "isLatestVersion": 0});
    let row = world.row(Entity::ProcessDefinition, key);
    assert_has(&row, state("DRAINING"));
    world.step(|harness| harness.work("work", "{}"));
    let row = world.row(Entity::ProcessDefinition, key);
    assert_has(&row, state("DELETED"));
}

#[test]
fn decisions_of_a_task_have_inputs_rules_and_outputs() {
    let mut world = World::new(&[]);
    deploy(&mut world, &[("p.bpmn", &process("Order")), ("g.dmn", DMN)]);
    let instance = world.create(r#"{"age":20}"#);
    let rows = world.all(Entity::DecisionInstance);
    assert_eq!(rows.len(), 2);
    let evaluation = rows[0]["decisionEvaluationKey"].as_i64().unwrap();
    assert_has(
        &rows[0],
        json!({
            "decisionEvaluationInstanceKey": format!("{evaluation}-1"), "state": "EVALUATED", "evaluationDate": START,
            "decisionDefinitionId": "risk", "decisionDefinitionName": "Risk", "decisionDefinitionVersion": 1,
            "decisionDefinitionType": "DECISION_TABLE", "result": "\"high\"", "processInstanceKey": instance.0,
            "rootProcessInstanceKey": instance.0, "elementInstanceKey": world.harness.key_of("decide").0,
        }),
    );
    let read = |row: &Json, name: &str| -> Json {
        serde_json::from_str(row[name].as_str().unwrap()).unwrap()
    };
    assert_eq!(
        read(&rows[0], "evaluatedInputs"),
        json!([{"inputId": "i1", "inputName": "Age", "inputValue": "20"}])
    );
    let output = json!({"outputId": "o1", "outputName": "level", "outputValue": "\"high\"", "ruleId": "r1", "ruleIndex": 1});
    assert_eq!(
        read(&rows[0], "matchedRules"),
        json!([{"ruleId": "r1", "ruleIndex": 1, "evaluatedOutputs": [output]}])
    );
    assert_has(
        &rows[1],
        json!({
            "decisionEvaluationInstanceKey": format!("{evaluation}-2"), "decisionDefinitionType": "LITERAL_EXPRESSION",
            "rootDecisionDefinitionKey": rows[1]["decisionDefinitionKey"],
        }),
    );
}

#[test]
fn decisions_hide_what_comes_from_a_hidden_variable() {
    // The label of the input is another name; the last pattern is the variable with the result.
    for pattern in ["age", "result"] {
        let mut world = World::new(&[pattern]);
        deploy(&mut world, &[("p.bpmn", &process("Order")), ("g.dmn", DMN)]);
        world.create(r#"{"age":20}"#);
        for row in world.all(Entity::DecisionInstance) {
            assert_eq!(row["result"], "\"***\"");
            let shown = row.to_string();
            assert!(
                !shown.contains("20\\") && !shown.contains("high"),
                "{shown}"
            );
        }
    }
}

#[test]
fn a_client_s_evaluation_is_audited_and_may_fail() {
    let mut world = World::new(&[]);
    deploy(&mut world, &[("g.dmn", DMN)]);
    let asked = DecisionEvaluation {
        decision_id: "wrong".to_owned(),
        decision_key: -1,
        ..Default::default()
    };
    let ann = Some(Arc::new(Actor {
        kind: ActorKind::User,
        id: "ann".to_owned(),
        tool: None,
    }));
    let command = Command::new(Key::NONE, DecisionEvaluationIntent::Evaluate, asked).given_by(ann);
    let _ = world.step(|harness| harness.ask(command));
    let row = &world.all(Entity::DecisionInstance)[0];
    assert_has(
        row,
        json!({"state": "FAILED", "decisionDefinitionId": "wrong", "processInstanceKey": null}),
    );
    assert!(
        row["evaluationFailure"].as_str().unwrap().contains("wrong"),
        "{row}"
    );
    let line = world.all(Entity::AuditLog).pop().unwrap();
    assert_has(
        &line,
        json!({"operationType": "EVALUATE", "entityType": "DECISION", "decisionDefinitionId": "wrong", "result": "SUCCESS",
               "actorType": "USER", "actorId": "ann"}),
    );
    let deletion = HistoryDeletion {
        resource_key: row["decisionEvaluationKey"].as_i64().unwrap(),
        is_decision: true,
        is_definition: false,
        is_repeated: false,
        dependents: None,
    };
    let command = Command::new(Key::NONE, HistoryDeletionIntent::Delete, deletion);
    world.step(|harness| harness.ask(command)).unwrap();
    assert_eq!(world.all(Entity::DecisionInstance).len(), 0);
    let tombstone = world.all(Entity::Tombstone).pop().unwrap();
    let key = "decisionEvaluationKey";
    assert_eq!(tombstone[key], row[key]);
}

#[test]
fn definitions_and_user_tasks_are_found_in_the_state() {
    let mut world = World::new(&[]);
    let xml = ProcessBuilder::new("p")
        .start()
        .element("userTask", "check", "")
        .extension(r#"<zeebe:userTask/><zeebe:formDefinition formId="f"/>"#)
        .end();
    let other = ProcessBuilder::new("q")
        .message_start("ordered", "order")
        .end();
    for _ in 0..2 {
        deploy(
            &mut world,
            &[("p.bpmn", &xml.xml()), ("g.dmn", DMN), ("f.form", FORM)],
        );
        deploy(
            &mut world,
            &[("p.bpmn", &process("Order")), ("q.bpmn", &other.xml())],
        );
    }
    deploy(&mut world, &[("p.bpmn", &xml.xml())]);
    world.create("{}");
    let (mut seeded, _) = world.seeded();
    for entity in [
        Entity::ProcessDefinition,
        Entity::DecisionDefinition,
        Entity::DecisionRequirements,
        Entity::Form,
        Entity::UserTask,
        Entity::MessageSubscription,
        Entity::WaitState,
    ] {
        let mut folded = world.all(entity);
        folded.retain(|row| row["messageSubscriptionState"] != "DELETED");
        let seeded: Vec<Json> = keys(&seeded, entity)
            .into_iter()
            .map(|key| row(&mut seeded, entity, key))
            .collect();
        assert!(!folded.is_empty(), "{entity:?}");
        assert_eq!(folded, seeded, "{entity:?}");
    }
}

#[test]
fn other_files_are_found_until_they_are_deleted() {
    let mut world = World::new(&[]);
    let script = r#"{"id":"robot","versionTag":"v1"}"#;
    deploy(&mut world, &[("a.rpa", script), ("b.txt", "\u{fc}")]);
    let rows = world.all(Entity::Resource);
    assert_has(
        &rows[0],
        json!({"resourceId": "robot", "resourceName": "a.rpa", "version": 1, "versionTag": "v1", "content": script}),
    );
    // Each byte is a character.
    assert_has(
        &rows[1],
        json!({"resourceId": "b.txt", "versionTag": null, "content": "\u{c3}\u{bc}"}),
    );
    let (mut seeded, _) = world.seeded();
    let found = keys(&seeded, Entity::Resource).into_iter();
    let found: Vec<Json> = found
        .map(|key| row(&mut seeded, Entity::Resource, key))
        .collect();
    assert_eq!(found, rows);
    let key = Key(rows[0]["resourceKey"].as_i64().unwrap());
    world.step(|harness| delete(harness, key)).unwrap();
    assert_eq!(world.all(Entity::Resource), rows[1..]);
}

#[test]
fn a_cluster_variable_has_its_last_value_until_it_is_deleted() {
    let mut world = World::new(&["password"]);
    let mut change = |intent, name: &str, value: &str| {
        let variable = values::ClusterVariable {
            name: name.to_owned(),
            value: value.to_owned(),
            metadata: r#"{"a":1}"#.to_owned(),
            ..values::ClusterVariable::default()
        };
        let command = Command::new(Key::NONE, intent, variable);
        world.step(|harness| harness.ask(command)).unwrap();
        world.all(Entity::ClusterVariable)
    };
    change(ClusterVariableIntent::Create, "a", "1");
    let found = change(ClusterVariableIntent::Update, "a", "2");
    assert_eq!(found.len(), 1);
    assert_has(
        &found[0],
        json!({"name": "a", "value": "2", "scope": "GLOBAL", "kind": "JSON"}),
    );
    let found = change(ClusterVariableIntent::Create, "password", "3");
    assert_ne!(found[1]["value"], "3");
    assert_eq!(change(ClusterVariableIntent::Delete, "a", "").len(), 1);
}
