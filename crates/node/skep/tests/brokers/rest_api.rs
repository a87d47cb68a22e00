//! What only a whole broker shows of the REST API: instances after their clients have gone, the
//! clock, and what searches find of all this.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Instant;

use crate::common::{Place, Running, TIMEOUT, repository, request};
use serde_json::{Value, json};

/// A gateway, and a user task with a header within a sub-process.
const CHECK: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
  <bpmn:process id="check" isExecutable="true">
    <bpmn:startEvent id="begin" />
    <bpmn:exclusiveGateway id="choice" />
    <bpmn:subProcess id="room">
      <bpmn:startEvent id="enter" />
      <bpmn:userTask id="look">
        <bpmn:extensionElements>
          <zeebe:userTask />
          <zeebe:taskHeaders><zeebe:header key="colour" value="yellow" /></zeebe:taskHeaders>
        </bpmn:extensionElements>
      </bpmn:userTask>
      <bpmn:sequenceFlow id="f3" sourceRef="enter" targetRef="look" />
    </bpmn:subProcess>
    <bpmn:sequenceFlow id="f1" sourceRef="begin" targetRef="choice" />
    <bpmn:sequenceFlow id="f2" sourceRef="choice" targetRef="room" />
  </bpmn:process>
</bpmn:definitions>"#;

/// An hour, then a job.
const NAP: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
  <bpmn:process id="nap" isExecutable="true">
    <bpmn:startEvent id="begin" />
    <bpmn:intermediateCatchEvent id="sleep">
      <bpmn:timerEventDefinition><bpmn:timeDuration>PT1H</bpmn:timeDuration></bpmn:timerEventDefinition>
    </bpmn:intermediateCatchEvent>
    <bpmn:serviceTask id="wake">
      <bpmn:extensionElements><zeebe:taskDefinition type="wake" /></bpmn:extensionElements>
    </bpmn:serviceTask>
    <bpmn:sequenceFlow id="f1" sourceRef="begin" targetRef="sleep" />
    <bpmn:sequenceFlow id="f2" sourceRef="sleep" targetRef="wake" />
  </bpmn:process>
</bpmn:definitions>"#;

/// A user task whose completion somebody has to check.
const SIGN: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
  <bpmn:process id="sign" isExecutable="true">
    <bpmn:startEvent id="begin" />
    <bpmn:userTask id="paper">
      <bpmn:extensionElements>
        <zeebe:userTask />
        <zeebe:taskListeners><zeebe:taskListener eventType="completing" type="check" /></zeebe:taskListeners>
      </bpmn:extensionElements>
    </bpmn:userTask>
    <bpmn:sequenceFlow id="f1" sourceRef="begin" targetRef="paper" />
  </bpmn:process>
</bpmn:definitions>"#;

/// A key that the only partition has not given.
const UNKNOWN: &str = "2251799899999999";

/// A broker with one partition and the processes `work`, `check`, `nap` and `sign`.
struct Site {
    port: u16,
    _broker: Running,
    place: Place,
}

impl Site {
    fn new() -> Site {
        Site::with(&[])
    }

    /// The same with these settings.
    fn with(settings: &[(&str, &str)]) -> Site {
        let mut place = Place::without_store(1);
        for (name, value) in settings {
            place.set(name, value);
        }
        let port = place.serve_rest();
        place.set("CAMUNDA_SYSTEM_CLOCKCONTROLLED", "true");
        let broker = place.start();
        let mut files = vec![repository().join("tests/clients/models/work.bpmn")];
        for (name, model) in [
            ("check.bpmn", CHECK),
            ("nap.bpmn", NAP),
            ("sign.bpmn", SIGN),
        ] {
            files.push(place.directory.path().join(name));
            std::fs::write(&files[files.len() - 1], model).unwrap();
        }
        for file in files {
            place.skep(&["deploy", file.to_str().unwrap()]);
        }
        Site {
            port,
            _broker: broker,
            place,
        }
    }

    fn call(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let path = format!("/v2{path}");
        let (status, answer) = request(self.port, method, &path, &body.to_string());
        (status, serde_json::from_str(&answer).unwrap_or_default())
    }

    #[track_caller]
    fn post(&self, path: &str, body: &Value) -> Value {
        let (status, answer) = self.call("POST", path, body);
        assert!(status < 300, "{path}: {status} {answer}");
        answer
    }

    /// Starts an instance, and returns its key.
    fn start(&self, process: &str, variables: Value) -> String {
        let body = json!({"processDefinitionId": process, "variables": variables});
        let started = self.post("/process-instances", &body);
        started["processInstanceKey"].as_str().unwrap().to_owned()
    }

    /// Waits for a job, and takes it for a minute.
    fn activate(&self, kind: &str) -> Value {
        let body = json!({"type": kind, "timeout": 60_000, "maxJobsToActivate": 1, "requestTimeout": 60_000});
        self.post("/jobs/activation", &body)["jobs"][0].take()
    }

    fn change(&self, job: &Value, how: &str, body: &Value) {
        let key = job["jobKey"].as_str().unwrap();
        self.post(&format!("/jobs/{key}/{how}"), body);
    }

    fn found(&self, entity: &str, filter: &Value) -> Vec<Value> {
        let page = self.post(&format!("/{entity}/search"), &json!({ "filter": filter }));
        page["items"].as_array().unwrap().clone()
    }
}

#[test]
fn instance_goes_on_after_its_client_has_given_up() {
    let site = Site::new();
    let body = json!({
        "processDefinitionId": "work", "variables": {"kind": "slow"}, "awaitCompletion": true, "requestTimeout": 500,
    });
    let (status, problem) = site.call("POST", "/process-instances", &body);
    assert_eq!(
        (status, &problem["title"]),
        (504, &json!("DEADLINE_EXCEEDED"))
    );
    let job = site.activate("slow");
    site.change(&job, "completion", &json!({}));
    let filter = json!({"processInstanceKey": job["processInstanceKey"], "state": "COMPLETED"});
    assert_eq!(site.found("process-instances", &filter).len(), 1);
}

#[test]
fn timers_and_deadlines_follow_the_clock() {
    const LATER: i64 = 4_102_444_800_000;
    const HOUR: i64 = 3_600_000;
    let site = Site::new();
    let pin = |timestamp: i64| {
        let pinned = site.call("PUT", "/clock", &json!({ "timestamp": timestamp }));
        assert_eq!(pinned.0, 204);
    };
    pin(LATER);
    site.start("work", json!({"kind": "timed"}));
    let job = site.activate("timed");
    assert_eq!(job["deadline"], LATER + 60_000);
    pin(LATER + 60_001);
    let again = site.activate("timed");
    assert_eq!(again["jobKey"], job["jobKey"], "it has timed out");
    assert_eq!(again["deadline"], LATER + 120_001);
    site.start("nap", json!({}));
    // As Camunda's process test library does it.
    let add = json!({ "offsetMilli": HOUR }).to_string();
    let (status, shown) = site.place.ask("POST", "/actuator/clock/add", &add);
    assert_eq!(status, 200, "{shown}");
    assert_eq!(site.activate("wake")["elementId"], "wake");
    site.post("/clock/reset", &json!({}));
    site.start("work", json!({"kind": "now"}));
    let deadline = site.activate("now")["deadline"].as_i64().unwrap();
    assert!(deadline < LATER, "{deadline}");
}

#[test]
fn elements_tasks_and_variables_are_found_with_their_scopes() {
    let site = Site::new();
    let instance = site.start("check", json!({"order": 7}));
    let of_instance = json!({ "processInstanceKey": instance });
    let elements = site.found("element-instances", &of_instance);
    let inner = elements.iter().filter(|one| one["type"] != "PROCESS");
    let way: Vec<_> = inner.map(|one| (&one["elementId"], &one["type"])).collect();
    let way: Vec<_> = way
        .into_iter()
        .map(|(id, kind)| format!("{} {}", id.as_str().unwrap(), kind.as_str().unwrap()))
        .collect();
    let expected = [
        "begin START_EVENT",
        "choice EXCLUSIVE_GATEWAY",
        "room SUB_PROCESS",
        "enter START_EVENT",
        "look USER_TASK",
    ];
    assert_eq!(way, expected, "sequence flows are no elements");

    let key_of = |id: &str| {
        let element = elements.iter().find(|one| one["elementId"] == id).unwrap();
        element["elementInstanceKey"].clone()
    };
    let room = key_of("room");
    let path = format!("/element-instances/{}/variables", room.as_str().unwrap());
    let local = json!({"variables": {"size": "small"}, "local": true});
    assert_eq!(site.call("PUT", &path, &local).0, 204);
    let variables = site.found("variables", &of_instance);
    let variables = variables
        .iter()
        .map(|one| json!([one["name"], one["value"], one["scopeKey"]]));
    assert_eq!(
        variables.collect::<Vec<_>>(),
        [
            json!(["order", "7", instance]),
            json!(["size", "\"small\"", room])
        ]
    );

    let task = site.found("user-tasks", &of_instance).remove(0);
    assert_eq!(task["processDefinitionVersion"], 1);
    assert_eq!(task["elementInstanceKey"], key_of("look"));
    assert_eq!(task["customHeaders"], json!({"colour": "yellow"}));
}

#[test]
fn listeners_decide_about_a_task_before_its_client_is_answered() {
    let site = Site::with(&[
        ("CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK_0_ID", "audit"),
        ("CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK_0_TYPE", "audit"),
        (
            "CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK_0_EVENTTYPES",
            "completing",
        ),
    ]);
    let configured = json!({"id": "audit", "source": "CONFIGURATION"});
    let begun = Instant::now();
    while site.found("global-task-listeners", &configured).is_empty() {
        assert!(begun.elapsed() < TIMEOUT, "nobody has configured it");
    }
    site.start("sign", json!({}));
    let state = || {
        let task = site.found("user-tasks", &json!({"elementId": "paper"}));
        (task[0]["userTaskKey"].clone(), task[0]["state"].clone())
    };
    let (key, _) = state();
    let path = format!("/v2/user-tasks/{}/completion", key.as_str().unwrap());
    let complete = |port| {
        let path = path.clone();
        let body = json!({"variables": {"signed": true}}).to_string();
        std::thread::spawn(move || request(port, "POST", &path, &body))
    };
    let denied = complete(site.port);
    let audit = site.activate("audit");
    assert_eq!(audit["variables"], json!({"signed": true}));
    assert_eq!(audit["userTask"]["action"], "complete");
    assert_eq!(state().1, "COMPLETING");
    site.change(&audit, "completion", &json!({}));
    let denial = json!({"result": {"denied": true, "deniedReason": "four eyes"}});
    site.change(&site.activate("check"), "completion", &denial);
    let (status, problem) = denied.join().unwrap();
    assert_eq!(status, 409);
    assert!(problem.contains("four eyes"), "{problem}");
    assert_eq!(state().1, "CREATED");

    let completed = complete(site.port);
    for kind in ["audit", "check"] {
        site.change(&site.activate(kind), "completion", &json!({}));
    }
    assert_eq!(completed.join().unwrap().0, 204);
    assert_eq!(state().1, "COMPLETED");
}

#[test]
fn jobs_are_found_by_how_they_ended() {
    let site = Site::new();
    for (kind, how, body, state) in [
        ("a", "completion", json!({}), "COMPLETED"),
        ("b", "failure", json!({"retries": 1}), "FAILED"),
        (
            "c",
            "error",
            json!({"errorCode": "declined"}),
            "ERROR_THROWN",
        ),
    ] {
        site.start("work", json!({ "kind": kind }));
        let created = json!({"type": kind, "state": "CREATED"});
        assert_eq!(site.found("jobs", &created).len(), 1, "{kind}");
        site.change(&site.activate(kind), how, &body);
        let ended = json!({"type": kind, "state": state});
        assert_eq!(site.found("jobs", &ended).len(), 1, "{kind}");
        assert!(site.found("jobs", &created).is_empty(), "{kind}");
    }
}

#[test]
fn history_of_an_ended_instance_can_be_deleted() {
    let site = Site::new();
    let instance = site.start("work", json!({"kind": "unused"}));
    let path = format!("/process-instances/{instance}");
    let delete = || site.call("POST", &format!("{path}/deletion"), &json!({}));
    let (status, problem) = delete();
    assert_eq!((status, &problem["title"]), (409, &json!("INVALID_STATE")));
    site.post(&format!("{path}/cancellation"), &json!({}));
    assert_eq!(delete().0, 204);
    assert_eq!(site.call("GET", &path, &json!({})).0, 404);
    let filter = json!({ "processInstanceKey": instance });
    assert!(site.found("process-instances", &filter).is_empty());
}

#[test]
fn unknown_batch_operation_is_not_found() {
    let site = Site::new();
    let path = format!("/batch-operations/{UNKNOWN}");
    assert_eq!(site.call("GET", &path, &json!({})).0, 404);
    for how in ["cancellation", "suspension", "resumption"] {
        let (status, problem) = site.call("POST", &format!("{path}/{how}"), &json!({}));
        assert_eq!((status, &problem["title"]), (404, &json!("NOT_FOUND")));
    }
}

#[test]
fn strict_clients_get_only_the_standard_fields() {
    use std::io::{Read, Write};
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let _broker = place.start();
    crate::common::orders::deploy(&place);
    crate::common::orders::create(&place, 1);
    let go = "User-Agent: OpenAPI-Generator/1.0.0/go";
    for (headers, has_additions) in [
        ("User-Agent: curl", true),
        ("Skep-Strict-Fields: true", false),
        (go, false),
        (&format!("{go}\r\nSkep-Strict-Fields: false"), true),
    ] {
        let mut stream = std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
        write!(stream, "POST /v2/jobs/search HTTP/1.0\r\n{headers}\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{{}}").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        assert!(answer.contains("jobKey"), "{answer}");
        assert_eq!(
            answer.contains("backoffEndTime"),
            has_additions,
            "{headers}"
        );
    }
}
