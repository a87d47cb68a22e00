//! Deploys random processes and works on them at random. Any single command may be rejected.

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;

use super::blocks::{block, processes};
use crate::common::{Place, try_request};
use crate::sinks::eventually;

const DECISION: &str = r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="rules" name="Rules" namespace="test">
    <decision id="next" name="Next"><variable name="next"/>
    <literalExpression><text>{n: n + 1}</text></literalExpression></decision></definitions>"#;

/// Calls the REST API.
pub fn call(place: &Place, method: &str, path: &str, body: &Value) -> Result<Value, String> {
    let port = place.variable("SERVER_PORT").parse().unwrap();
    match try_request(port, method, &format!("/v2/{path}"), &body.to_string()) {
        Ok((200..300, text)) => Ok(serde_json::from_str(&text).unwrap_or_default()),
        other => Err(format!("{method} {path}: {other:?}")),
    }
}

fn deploy(place: &Place, name: &str, content: &str) {
    std::fs::write(place.directory.path().join(name), content).unwrap();
    place.insist(&["deploy", name]);
}

pub struct Work(TestRunner);

impl Work {
    pub fn new(seed: u64) -> Work {
        let random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4));
        Work(TestRunner::new_with_rng(Config::default(), random))
    }

    pub fn below(&mut self, end: usize) -> usize {
        (0..end).new_tree(&mut self.0).unwrap().current()
    }

    /// Runs a process with a decision, a user task, a job and an incident.
    pub fn fill_every_table(&mut self, place: &Place) {
        let process = ProcessBuilder::new("every")
            .start()
            .element("businessRuleTask", "decide", "")
            .extension(r#"<zeebe:calledDecision decisionId="next" resultVariable="next"/>"#)
            .parallel_gateway("fork")
            .element("userTask", "review", "")
            .extension(r#"<zeebe:userTask/><zeebe:assignmentDefinition candidateGroups="a,b"/>"#)
            .move_to("fork")
            .service_task("task", "work")
            .header("colour", "red")
            .move_to("fork")
            .service_task("failing", "=missing");
        deploy(place, "rules.dmn", DECISION);
        deploy(place, "every.bpmn", &process.xml());
        self.create(place, "every");
    }

    /// Deploys a new process, starts instances, and works on old and new ones.
    pub fn run(&mut self, place: &Place) {
        let block = block().new_tree(&mut self.0).unwrap().current();
        for process in processes(&block) {
            deploy(place, "random.bpmn", &process);
        }
        for process in ["p", "every", "p"].repeat(3) {
            self.create(place, process);
        }
        for _ in 0..20 + self.below(20) {
            if let Err(error) = self.step(place) {
                println!("step rejected: {error}");
            }
        }
    }

    fn create(&mut self, place: &Place, process: &str) {
        let body = json!({"processDefinitionId": process, "variables": self.variables(), "tags": ["random"]});
        eventually(|| call(place, "POST", "process-instances", &body));
    }

    fn variables(&mut self) -> Value {
        let changing = json!([null, true, -1.5, "'); DROP TABLE job; -- \"\\\n\té😀", [1, "a"], {"a.b": {"": []}}]);
        json!({"n": self.below(3), "key": "k", "ready": self.below(2), "changing": changing[self.below(6)]})
    }

    /// The path of a random entity in this state.
    fn pick(
        &mut self,
        place: &Place,
        entity: &str,
        key: &str,
        state: &str,
    ) -> Result<String, String> {
        let mut filter = json!({"filter": {"state": state}});
        // A command for a user task with listeners would wait for this thread to run them.
        match entity {
            "user-tasks" => filter["filter"]["elementId"] = json!("review"),
            "element-instances" => filter["filter"]["type"] = json!("SERVICE_TASK"),
            _ => {}
        }
        let page = call(place, "POST", &format!("{entity}/search"), &filter)?;
        let at = self.below(1000) % page["items"].as_array().unwrap().len().max(1);
        let key = page["items"][at][key]
            .as_str()
            .ok_or("nothing to work on")?;
        Ok(format!("{entity}/{key}"))
    }

    fn step(&mut self, place: &Place) -> Result<Value, String> {
        let variables = json!({"variables": self.variables()});
        let (choice, retries) = (self.below(20), self.below(2));
        let mut pick = |entity, key, state| self.pick(place, entity, key, state);
        let (path, body) = match choice {
            0 => ("signals/broadcast".into(), json!({"signalName": "alarm"})),
            1 | 2 => {
                let name = if choice == 1 { "go" } else { "knock" };
                (
                    "messages/publication".into(),
                    json!({"name": name, "correlationKey": "k"}),
                )
            }
            3 => (
                pick("process-instances", "processInstanceKey", "ACTIVE")? + "/cancellation",
                json!({}),
            ),
            4 => (
                pick("incidents", "incidentKey", "ACTIVE")? + "/resolution",
                json!({}),
            ),
            5 => (
                pick("user-tasks", "userTaskKey", "CREATED")? + "/completion",
                variables,
            ),
            6 => (
                pick("user-tasks", "userTaskKey", "CREATED")? + "/assignment",
                json!({"assignee": "bo"}),
            ),
            7 => {
                let path = pick("element-instances", "elementInstanceKey", "ACTIVE")?;
                return call(place, "PUT", &(path + "/variables"), &variables);
            }
            8 => (
                pick("jobs", "jobKey", "CREATED")? + "/failure",
                json!({"retries": retries, "errorMessage": "it's broken"}),
            ),
            9 => (
                pick("jobs", "jobKey", "CREATED")? + "/error",
                json!({"errorCode": "E"}),
            ),
            10 => (
                "jobs/activation".into(),
                json!({"type": "work", "worker": "w", "timeout": 500, "maxJobsToActivate": 2, "requestTimeout": -1}),
            ),
            11 => (
                pick("process-instances", "processInstanceKey", "COMPLETED")? + "/deletion",
                json!({}),
            ),
            12..16 => (
                pick("jobs", "jobKey", "CREATED")? + "/completion",
                variables,
            ),
            _ => (
                pick("jobs", "jobKey", "CREATED")? + "/completion",
                json!({}),
            ),
        };
        call(place, "POST", &path, &body)
    }
}
