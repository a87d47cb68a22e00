//! The commands that find and repair what runs, against a real broker.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod development;
mod lifecycle;
mod lists;
mod loans;
mod selections;
mod waits;

use crate::common::{Place, Running, SKEP, repository, request};
use serde_json::{Value, json};

/// A broker with the processes of `tests/clients/models`.
struct Site {
    place: Place,
    port: u16,
    _broker: Running,
}

impl Site {
    fn new() -> Site {
        let mut place = Place::without_store(2);
        let port = place.serve_rest();
        place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "iban");
        let broker = place.start();
        let models = repository().join("tests/clients/models");
        place.skep(&["deploy", models.join("work.bpmn").to_str().unwrap()]);
        place.skep(&["deploy", models.join("payment.bpmn").to_str().unwrap()]);
        Site {
            place,
            port,
            _broker: broker,
        }
    }

    /// Starts an instance and returns its key.
    fn start(&self, process: &str, variables: Value) -> String {
        let said = self
            .place
            .skep(&["start", process, "--variables", &variables.to_string()]);
        let key = said.split(' ').nth(2).unwrap();
        assert!(key.bytes().all(|byte| byte.is_ascii_digit()), "{said}");
        key.to_owned()
    }

    /// What a command says, apart from the name of its cluster.
    fn skep(&self, arguments: &[&str]) -> String {
        let cluster = format!("Cluster: http://127.0.0.1:{}\n", self.port);
        self.place.skep(arguments).replace(&cluster, "")
    }

    fn json(&self, arguments: &[&str]) -> Vec<Value> {
        let arguments = [arguments, &["--json"]].concat();
        serde_json::from_str(&self.skep(&arguments)).unwrap()
    }

    /// Starts instances whose jobs fail with these messages.
    fn stuck(&self, kind: &str, messages: &[&str]) -> Vec<String> {
        let start = |_: &&str| self.start("work", json!({"kind": kind}));
        let instances = messages.iter().map(start).collect();
        for message in messages {
            let asked = json!({"type": kind, "timeout": 60_000, "maxJobsToActivate": 1});
            let jobs = self.post("/jobs/activation", &asked);
            let job = jobs["jobs"][0]["jobKey"].as_str().unwrap();
            let failure = json!({"retries": 0, "errorMessage": message});
            self.post(&format!("/jobs/{job}/failure"), &failure);
        }
        instances
    }

    fn post(&self, path: &str, body: &Value) -> Value {
        let path = format!("/v2{path}");
        let (status, answer) = request(self.port, "POST", &path, &body.to_string());
        assert!(status < 300, "{path}: {status} {answer}");
        serde_json::from_str(&answer).unwrap_or_default()
    }
}

fn key_of(instance: &Value) -> &str {
    instance["processInstanceKey"].as_str().unwrap()
}

#[test]
fn instances_are_found_by_process_variable_and_state() {
    let site = Site::new();
    let first = site.start("payment", json!({"order": 4711}));
    let second = site.start("payment", json!({"order": "4711"}));
    let other = site.start("payment", json!({"order": 4712}));
    let found = site.json(&["instances", "pay*", "order=4711"]);
    let mut keys: Vec<&str> = found.iter().map(key_of).collect();
    keys.sort_unstable();
    let mut expected = [first.as_str(), &second];
    expected.sort_unstable();
    assert_eq!(
        keys, expected,
        "a number and a text look the same when typed"
    );

    site.skep(&["instances", "cancel", &other]);
    let ended = site.json(&[
        "instances",
        "payment",
        "--state",
        "cancelled",
        "--since",
        "1h",
    ]);
    assert_eq!(
        ended.iter().map(key_of).collect::<Vec<_>>(),
        [other.as_str()]
    );
    let table = site.skep(&["instances", "--limit", "2"]);
    assert!(table.starts_with("INSTANCE "), "{table}");
    assert!(table.ends_with("\n2 of 3; --limit shows more\n"), "{table}");
    assert_eq!(
        site.skep(&["instances", "list", "nothing"]),
        "There are no such instances.\n"
    );
}

#[test]
fn instance_is_a_tree_with_what_its_elements_wait_for() {
    let site = Site::new();
    let payment = site.start("payment", json!({"order": "17\u{1b}[2J"}));
    let tree = site.skep(&["instances", "show", &payment]);
    let waits = "\n    waits for the message paid with the key 17\\u{1b}[2J\n";
    assert!(
        tree.starts_with(&format!("payment {payment} version 1: ACTIVE since ")),
        "{tree}"
    );
    assert!(
        tree.contains("\n  paid (intermediate catch event, ") && tree.contains(waits),
        "{tree}"
    );

    let [work] = &site.stuck("oven", &["too hot"])[..] else {
        unreachable!()
    };
    let tree = site.skep(&["instances", "show", work]);
    assert!(
        tree.contains("\n  old-work 'Work' (service task, "),
        "{tree}"
    );
    assert!(
        tree.contains("\n    incident JOB_NO_RETRIES: too hot\n"),
        "{tree}"
    );
    site.skep(&["instances", "cancel", work]);
    let ended = site.skep(&["instances", "show", work]);
    assert!(
        ended.contains(": TERMINATED since ") && ended.contains("\n  begin ("),
        "{ended}"
    );
    let (code, text) = site.place.fails(&["instances", "show", "2251799813685000"]);
    assert_eq!(code, 5, "{text}");
}

/// A process with a listener of its own.
const HEARD: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="heard-definitions" targetNamespace="http://bpmn.io/schema/bpmn">
  <bpmn:process id="heard" isExecutable="true">
    <bpmn:extensionElements>
      <zeebe:executionListeners>
        <zeebe:executionListener eventType="start" type="ear" />
      </zeebe:executionListeners>
    </bpmn:extensionElements>
    <bpmn:startEvent id="begin" />
  </bpmn:process>
</bpmn:definitions>"#;

#[test]
fn instance_shows_what_the_process_itself_waits_for() {
    let site = Site::new();
    let model = site.place.directory.path().join("heard.bpmn");
    std::fs::write(&model, HEARD).unwrap();
    site.skep(&["deploy", model.to_str().unwrap()]);
    let heard = site.start("heard", json!({}));
    let tree = site.skep(&["instances", "show", &heard]);
    assert!(
        tree.contains("\n  waits for a worker of type ear (3 retries left)\n\nhint: "),
        "{tree}"
    );
}

#[test]
fn incidents_are_grouped_by_cause_and_retried() {
    let site = Site::new();
    site.stuck("oven", &["order 1 is cold", "order 22 is cold", "no gas"]);
    let causes = site.json(&["incidents"]);
    let counts: Vec<_> = causes
        .iter()
        .map(|cause| (&cause["message"], &cause["count"]))
        .collect();
    let cold = json!("order # is cold");
    assert_eq!(counts, [(&cold, &json!(2)), (&json!("no gas"), &json!(1))]);

    let number = causes[0]["cause"].as_str().unwrap();
    let shown = site.skep(&["incidents", "--cause", number]);
    assert!(
        shown.contains("\norder # is cold  2 ") && shown.contains("  Work  "),
        "{shown}"
    );
    assert!(
        shown.contains("\n1  order 22 is cold\n") && !shown.contains("no gas"),
        "{shown}"
    );
    let retry = ["incidents", "retry", "--cause", number, "--wait", "0s"];
    let (code, text) = site.place.fails(&retry);
    assert_eq!(code, 2, "{text}");
    assert!(
        text.contains("Retry 2 incidents?") && text.contains("--yes"),
        "{text}"
    );
    assert_eq!(site.json(&["incidents"]).len(), 2, "nothing was changed");

    let said = site.skep(&[&retry[..], &["--yes"]].concat());
    assert!(
        said.ends_with("\n2 wait for a worker of type oven\n"),
        "{said}"
    );
    assert!(site.skep(&["incidents"]).contains("no gas"));
    assert!(!site.skep(&["incidents"]).contains("is cold"));
    let worked = site.skep(&["work", "oven", "--max", "2"]);
    assert!(worked.contains("Completed 2 jobs"), "{worked}");
    let (code, text) = site
        .place
        .fails(&["incidents", "retry", "--cause", "is cold", "--yes"]);
    assert_eq!(code, 5, "{text}");
}

#[test]
fn retry_says_what_failed_again_and_what_continued() {
    let site = Site::new();
    // The type of its job is the value of a variable that it does not have.
    let instance = site.start("work", json!({}));
    let retry = ["incidents", "retry", "--cause", "kind", "--yes"];
    let (code, text) = site.place.fails(&retry);
    assert_eq!(code, 6, "{text}");
    assert!(text.contains("\n1 failed again: "), "{text}");

    for words in [["kind.name=oven", "a=1"], ["kind=oven", "kind=stove"]] {
        site.refuses(
            &[&["variables", "set", &instance], &words[..]].concat(),
            2,
            "kind",
        );
    }
    let said = site.skep(&["variables", "set", &instance, "kind=oven", "paid=true"]);
    assert_eq!(said, "Set kind, paid\n");
    let said = site.skep(&retry);
    assert!(said.ends_with("\n1 continued\n"), "{said}");
    let variables = site.skep(&["variables", &instance]);
    assert!(variables.contains("\nkind  \"oven\"  "), "{variables}");
    let jobs = site.json(&["jobs", "ov*", "--instance", &instance]);
    assert_eq!(jobs.len(), 1);
}

#[test]
fn cancelling_several_instances_needs_consent() {
    let site = Site::new();
    for order in 0..3 {
        site.start("payment", json!({"order": order, "doomed": true}));
    }
    site.start("payment", json!({"order": 3}));
    let (code, text) = site.place.fails(&["instances", "cancel"]);
    assert_eq!(code, 2, "{text}");
    let cancel = ["instances", "cancel", "payment", "doomed=true"];
    let (code, text) = site.place.fails(&cancel);
    assert_eq!(code, 2, "{text}");
    assert!(text.contains("Cancel 3 instances?"), "{text}");
    let said = site.skep(&[&cancel[..], &["--yes"]].concat());
    assert_eq!(said, "Cancelled 3 instances\n");
    assert_eq!(site.json(&["instances", "--state", "active"]).len(), 1);
}

#[test]
fn a_watched_list_changes_with_the_instances() {
    let site = Site::new();
    let instance = site.start("payment", json!({"order": 1}));
    let mut command = site.place.command(SKEP);
    let mut watched = Running::spawn_until(command.args(["instances", "--watch"]), "ACTIVE");
    site.skep(&["instances", "cancel", &instance]);
    watched.await_line("TERMINATED");
}

#[test]
fn openapi_describes_the_identity_searches() {
    let site = Site::new();
    let api: Value =
        serde_json::from_str(&request(site.port, "GET", "/v2/openapi.json", "").1).unwrap();
    for (path, field) in [
        ("/users/search", "email"),
        ("/roles/{roleId}/clients/search", "clientId"),
        ("/groups/{groupId}/roles/search", "roleId"),
        ("/authentication/me/authorizations/search", "ownerId"),
    ] {
        let properties =
            |body: &Value| body["content"]["application/json"]["schema"]["properties"].clone();
        let operation = &api["paths"][path]["post"];
        assert!(
            properties(&operation["requestBody"])["filter"]["properties"][field].is_object(),
            "{path}"
        );
        let item = &properties(&operation["responses"]["200"])["items"]["items"];
        let item = item["$ref"]
            .as_str()
            .map_or(item, |name| api.pointer(&name[1..]).unwrap());
        assert!(item["properties"][field].is_object(), "{path}");
    }
}
