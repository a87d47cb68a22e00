//! Reports of AI agents over REST: leases, commits of history, migration and restore.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Instant;

use serde_json::{Value, json};

use crate::common::restorable::files_below;
use crate::common::{PAUSE, Place, Running, TIMEOUT, request};

/// Repeats its task until `done` is true.
const MODEL: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL"
    xmlns:z="http://camunda.org/schema/zeebe/1.0" targetNamespace="test" id="agents">
  <process id="advice" isExecutable="true">
    <startEvent id="start"/>
    <sequenceFlow id="a" sourceRef="start" targetRef="advise"/>
    <serviceTask id="advise" name="Advise"><extensionElements>
      <z:taskDefinition type="agent"/><z:agentDefinition agentType="aiAgentTask"/>
    </extensionElements></serviceTask>
    <sequenceFlow id="b" sourceRef="advise" targetRef="check"/>
    <exclusiveGateway id="check" default="again"/>
    <sequenceFlow id="again" sourceRef="check" targetRef="advise"/>
    <sequenceFlow id="c" sourceRef="check" targetRef="end">
      <conditionExpression>=done</conditionExpression></sequenceFlow>
    <endEvent id="end"/>
  </process>
</definitions>"#;

struct Api(u16);

impl Api {
    #[track_caller]
    fn call(&self, method: &str, path: &str, body: &Value, expected: u16) -> Value {
        let (status, text) = request(self.0, method, &format!("/v2{path}"), &body.to_string());
        assert_eq!(status, expected, "{path}: {text}");
        serde_json::from_str(&text).unwrap_or_default()
    }

    fn activate(&self) -> Value {
        let body =
            json!({"type": "agent", "timeout": 600_000, "maxJobsToActivate": 1, "withLease": true});
        self.call("POST", "/jobs/activation", &body, 200)["jobs"][0].take()
    }

    fn end(&self, job: &Value, outcome: &str, done: bool) {
        let mut body = json!({"jobLeaseToken": job["jobLeaseToken"], "variables": {"done": done}});
        if outcome == "failure" {
            body["retries"] = 1.into();
        }
        self.call(
            "POST",
            &format!("/jobs/{}/{outcome}", text(&job["jobKey"])),
            &body,
            204,
        );
    }

    /// Returns the path of the new agent instance.
    fn create(&self, job: &Value) -> String {
        let created = self.call(
            "POST",
            "/agent-instances",
            &report(job, &[configuration()]),
            200,
        );
        format!("/agent-instances/{}", text(&created["agentInstanceKey"]))
    }

    /// Waits until a search finds this many items.
    #[track_caller]
    fn found(&self, path: &str, filter: &Value, count: usize) -> Vec<Value> {
        let (body, end) = (
            json!({"filter": filter}).to_string(),
            Instant::now() + TIMEOUT,
        );
        loop {
            let (status, page) = request(self.0, "POST", &format!("/v2{path}/search"), &body);
            match serde_json::from_str::<Value>(&page).unwrap()["items"].take() {
                Value::Array(items) if items.len() == count => return items,
                _ => assert!(status != 400 && Instant::now() < end, "{filter}: {page}"),
            }
            std::thread::sleep(PAUSE);
        }
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn item(id: &str, role: &str) -> Value {
    json!({"historyItemId": id, "loopIteration": 1, "role": role, "producedAt": "2026-01-31T12:00:00Z",
        "content": [{"contentType": "TEXT", "text": id}]})
}

fn configuration() -> Value {
    let mut item = item("setup", "CONFIGURATION");
    item["model"] = "small".into();
    item["provider"] = "local".into();
    item["systemPrompt"] = item["content"].clone();
    item
}

fn report(job: &Value, history: &[Value]) -> Value {
    json!({"elementInstanceKey": job["elementInstanceKey"], "jobKey": job["jobKey"],
        "jobLeaseToken": job["jobLeaseToken"], "history": history})
}

fn deploy(place: &Place, model: &str) {
    std::fs::write(place.directory.path().join("advice.bpmn"), model).unwrap();
    place.skep(&["deploy", "advice.bpmn"]);
}

fn start() -> (Place, Running, Api) {
    let mut place = Place::new(2);
    let api = Api(place.serve_rest());
    let broker = place.start();
    deploy(&place, MODEL);
    place.insist(&["start", "advice"]);
    (place, broker, api)
}

#[test]
fn history_is_committed_only_under_the_completing_lease() {
    let (_place, _broker, api) = start();
    let failing = api.activate();
    let agent = api.create(&failing);
    let conflict = api.call(
        "POST",
        "/agent-instances",
        &report(&failing, &[configuration()]),
        409,
    );
    let key = agent.rsplit('/').next().unwrap();
    assert!(text(&conflict["detail"]).ends_with(&format!("agent instance with key '{key}'.")));
    api.call(
        "PATCH",
        &agent,
        &report(&failing, &[item("answer", "USER")]),
        200,
    );
    api.end(&failing, "failure", false);

    let job = api.activate();
    api.call("PATCH", &agent, &report(&failing, &[]), 200);
    let mut answer = item("answer", "ASSISTANT");
    answer["metrics"] = json!({"inputTokens": 7});
    answer["toolCalls"] =
        json!([{"toolCallId": "1", "toolName": "refund", "arguments": {"sum": 3}}]);
    let turn = [configuration(), answer];
    let first = api.call("PATCH", &agent, &report(&job, &turn), 200);
    assert_eq!(first["createdHistory"][0]["isDuplicate"], true);
    assert_eq!(first["createdHistory"][1]["isDuplicate"], false);
    let history = format!("{agent}/history");
    api.found(&history, &json!({"commitStatus": "PENDING"}), 1);
    api.found(&history, &json!({}), 1);
    api.end(&job, "completion", false);

    let next = api.activate();
    let repeated = &api.call("PATCH", &agent, &report(&next, &turn), 200)["createdHistory"][1];
    assert_eq!(repeated["isDuplicate"], true);
    assert_eq!(
        repeated["historyItemKey"],
        first["createdHistory"][1]["historyItemKey"]
    );
    api.end(&next, "completion", true);

    let elements = [&job["elementInstanceKey"], &next["elementInstanceKey"]];
    let filter = json!({"status": "COMPLETED", "elementInstanceKeys": elements});
    let row = &api.found("/agent-instances", &filter, 1)[0];
    let metrics =
        ["inputTokens", "modelCalls", "toolCalls"].map(|name| row["metrics"][name].clone());
    assert_eq!(metrics, [7, 1, 1]);
    assert_eq!(row["definition"]["model"], "small");
    assert_eq!(
        api.found(&history, &json!({}), 2)[1]["toolCalls"][0]["arguments"]["sum"],
        3
    );
    api.found(&history, &json!({"commitStatus": "DISCARDED"}), 1);
    let definition = &api.found("/agent-definitions", &json!({"name": "Advise"}), 1)[0];
    assert_eq!(definition["agentDefinitionKey"], row["agentDefinitionKey"]);
    assert_eq!(
        job["customHeaders"]["io.camunda.zeebe:agentDefinitionKey"],
        row["agentDefinitionKey"]
    );
}

#[test]
fn invalid_reports_name_their_field() {
    let (_place, _broker, api) = start();
    let job = api.activate();
    for (field, value) in [
        ("historyItemId", json!(" ")),
        ("role", json!("USER")),
        ("producedAt", json!("yesterday")),
        ("content", json!([{"contentType": "TEXT"}])),
        ("systemPrompt", json!([])),
        ("toolCalls", json!([{"arguments": 1}])),
    ] {
        let mut item = configuration();
        item[field] = value;
        let problem = api.call("POST", "/agent-instances", &report(&job, &[item]), 400);
        assert!(text(&problem["detail"]).contains(field), "{problem}");
    }
    api.call("PATCH", "/agent-instances/7", &report(&job, &[]), 404);
    api.create(&job);
}

#[test]
fn agent_continues_after_migration_and_restore() {
    let (place, _broker, api) = start();
    let job = api.activate();
    let agent = api.create(&job);
    api.call(
        "PATCH",
        &agent,
        &report(&job, &[item("question", "USER")]),
        200,
    );
    deploy(&place, &MODEL.replace("\"advise\"", "\"counsel\""));
    let counsel = json!({"elementId": "counsel"});
    let target = &api.found("/agent-definitions", &counsel, 1)[0];
    let migration = json!({"targetProcessDefinitionKey": target["processDefinitionKey"],
        "mappingInstructions": [{"sourceElementId": "advise", "targetElementId": "counsel"}]});
    let key = text(&job["processInstanceKey"]);
    api.call(
        "POST",
        &format!("/process-instances/{key}/migration"),
        &migration,
        204,
    );
    api.found("/agent-instances", &counsel, 1);

    place.take_backup(1);
    api.call(
        "POST",
        &format!("/process-instances/{key}/cancellation"),
        &json!({}),
        204,
    );
    api.found("/agent-instances", &json!({"status": "COMPLETED"}), 1);
    api.found(
        &format!("{agent}/history"),
        &json!({"commitStatus": "DISCARDED"}),
        1,
    );
    place.skep(&["restore", "instances", key, "--yes"]);

    // The worker still has the former key.
    let job = api.activate();
    let mut update = report(&job, &[]);
    update["status"] = "THINKING".into();
    api.call("PATCH", &agent, &update, 200);
    let row = &api.found("/agent-instances", &json!({"status": "THINKING"}), 1)[0];
    assert_eq!(row["processInstanceKey"], job["processInstanceKey"]);
}

#[test]
fn exported_records_say_what_the_worker_sent() {
    let mut place = Place::new(1);
    let exports = place.directory.path().join("exports");
    std::fs::create_dir(&exports).unwrap();
    place.set("ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME", "JsonLinesExporter");
    place.set(
        "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY",
        exports.to_str().unwrap(),
    );
    let api = Api(place.serve_rest());
    let _broker = place.start();
    deploy(&place, MODEL);
    place.insist(&["start", "advice"]);
    let wanted = json!({"type": "agent", "timeout": 600_000, "maxJobsToActivate": 1,
        "withLease": true, "tenantFilter": "ASSIGNED"});
    let job = api.call("POST", "/jobs/activation", &wanted, 200)["jobs"][0].take();
    let mut change = item("change", "CONFIGURATION");
    change["model"] = "large".into();
    let mut update = report(
        &job,
        &[configuration(), change, item("answer", "ASSISTANT")],
    );
    update["status"] = "IDLE".into();
    api.call("PATCH", &api.create(&job), &update, 200);

    let end = Instant::now() + TIMEOUT;
    let exported = |intent: &str| loop {
        let files = files_below(&exports).into_iter();
        let lines = String::from_iter(files.filter_map(|file| std::fs::read_to_string(file).ok()));
        let mut records = lines.lines().flat_map(serde_json::from_str::<Value>);
        if let Some(mut record) = records.find(|record| record["intent"] == intent) {
            break record["value"].take();
        }
        assert!(Instant::now() < end, "no {intent}");
        std::thread::sleep(PAUSE);
    };
    assert_eq!(exported("ACTIVATED")["tenantFilter"], "ASSIGNED");
    assert_eq!(exported("UPDATE")["history"][1]["model"], "large");
    assert_eq!(
        exported("UPDATED")["changedAttributes"],
        json!(["status", "metrics", "model"])
    );
}
