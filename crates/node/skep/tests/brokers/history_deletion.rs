//! Deleted history leaves the searches, and then the disk.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};

use crate::backed_up_index::post;
use crate::common::cluster::Cluster;
use crate::common::orders::incompressible;
use crate::common::restorable::files_below;
use crate::sinks::servers::eventually;

/// Calls itself twice, and then each instance waits for a message.
const MODEL: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:z="http://camunda.org/schema/zeebe/1.0" targetNamespace="t">
<message id="m" name="m"><extensionElements><z:subscription correlationKey="=customer + string(depth)"/></extensionElements></message>
<process id="p" isExecutable="true"><startEvent id="s"/><exclusiveGateway id="g" default="last"/><receiveTask id="r" messageRef="m"/>
<callActivity id="c"><extensionElements><z:calledElement processId='="p"' propagateAllChildVariables="false"/>
<z:ioMapping><z:input source="=depth + 1" target="depth"/></z:ioMapping></extensionElements></callActivity>
<sequenceFlow id="in" sourceRef="s" targetRef="g"/><sequenceFlow id="last" sourceRef="g" targetRef="r"/><sequenceFlow id="back" sourceRef="c" targetRef="r"/>
<sequenceFlow id="deeper" sourceRef="g" targetRef="c"><conditionExpression>=depth != 2</conditionExpression></sequenceFlow></process></definitions>"#;

fn found(port: u16, entity: &str, filter: &Value, count: usize) -> Vec<Value> {
    eventually(|| {
        let answer = post(
            port,
            &format!("{entity}/search"),
            &json!({"filter": filter}),
        );
        answer["items"]
            .as_array()
            .filter(|it| it.len() == count)
            .cloned()
            .ok_or_else(|| answer.to_string())
    })
}

fn expect(port: u16, count: usize) {
    for entity in [
        "process-instances",
        "messages",
        "correlated-message-subscriptions",
    ] {
        found(port, entity, &json!({}), count);
    }
}

fn correlate(port: u16, customer: &str, depth: u8) {
    let message = json!({"name": "m", "correlationKey": format!("{customer}{depth}")}).to_string();
    eventually(|| {
        let (status, answer) =
            crate::common::request(port, "POST", "/v2/messages/correlation", &message);
        (status == 200).then_some(()).ok_or(answer)
    });
}

pub fn files_with(cluster: &Cluster, customers: &[String]) -> Vec<std::path::PathBuf> {
    let mut files = Vec::from_iter(cluster.places.iter().flat_map(|it| files_below(&it.data())));
    files.retain(|path| {
        let bytes = std::fs::read(path).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        customers.iter().any(|it| text.contains(&it[20..36]))
    });
    files
}

#[test]
fn deletion_includes_called_instances_and_messages_and_leaves_no_bytes() {
    let mut cluster = Cluster::new(3, 3, 3);
    let port = cluster.places[0].serve_rest();
    let brokers = cluster.start();
    let model = tempfile::Builder::new().suffix(".bpmn").tempfile().unwrap();
    std::fs::write(&model, MODEL).unwrap();
    cluster.places[0].insist(&["deploy", model.path().to_str().unwrap()]);
    let customers = [1, 2, 3].map(|number| incompressible(number * 1_000_000, 60));
    let keys = customers.each_ref().map(|customer| {
        let start =
            json!({"processDefinitionId": "p", "variables": {"customer": customer, "depth": 0}});
        post(port, "process-instances", &start)["processInstanceKey"]
            .as_str()
            .unwrap()
            .to_owned()
    });
    // A stop writes the state and the index.
    for broker in brokers {
        broker.stop();
    }
    let brokers = cluster.start();
    for (customer, depth) in customers.iter().flat_map(|it| [(it, 2), (it, 1), (it, 0)]) {
        correlate(port, customer, depth);
    }
    found(port, "process-instances", &json!({"state": "COMPLETED"}), 9);
    let delete = |key: &str| {
        post(
            port,
            &format!("process-instances/{key}/deletion"),
            &json!({}),
        )
    };
    expect(port, 9);
    let child = found(
        port,
        "process-instances",
        &json!({"parentProcessInstanceKey": keys[0]}),
        1,
    );
    delete(child[0]["processInstanceKey"].as_str().unwrap());
    expect(port, 7);
    delete(&keys[0]);
    expect(port, 6);
    post(
        port,
        "process-instances/deletion",
        &json!({"filter": {"processInstanceKey": keys[1]}}),
    );
    expect(port, 3);

    // The erasure must survive a restart.
    for broker in brokers {
        broker.stop();
    }
    let before = format!("{:?}", files_with(&cluster, &customers[..2]));
    assert!(
        ["/log/", "/index/", "/partitions/"]
            .iter()
            .all(|it| before.contains(it)),
        "{before}"
    );
    let mut brokers = cluster.start();
    brokers[0].await_line("erasing deleted history");
    eventually(|| {
        let left = files_with(&cluster, &customers[..2]);
        left.is_empty()
            .then_some(())
            .ok_or_else(|| format!("{left:?}"))
    });
    assert!(!files_with(&cluster, &customers[2..]).is_empty());
    expect(port, 3);
}

/// Calls `calls` empty instances, and then `p`.
const WIDE: &str = r#"<process id="empty" isExecutable="true"><startEvent id="e"/></process>
<process id="wide" isExecutable="true"><startEvent id="w"/><callActivity id="each">
<extensionElements><z:calledElement processId="empty" propagateAllParentVariables="false"/></extensionElements><multiInstanceLoopCharacteristics>
<extensionElements><z:loopCharacteristics inputCollection="=for i in 1..calls return 0"/></extensionElements></multiInstanceLoopCharacteristics></callActivity>
<callActivity id="deep"><extensionElements><z:calledElement processId="p"/></extensionElements></callActivity>
<sequenceFlow id="w1" sourceRef="w" targetRef="each"/><sequenceFlow id="w2" sourceRef="each" targetRef="deep"/></process></definitions>"#;

#[test]
fn deletion_includes_more_than_10_000_dependents() {
    let mut cluster = Cluster::new(1, 3, 1);
    let port = cluster.places[0].serve_rest();
    let _brokers = cluster.start();
    let model = tempfile::Builder::new().suffix(".bpmn").tempfile().unwrap();
    std::fs::write(&model, MODEL.replace("</definitions>", WIDE)).unwrap();
    cluster.places[0].insist(&["deploy", model.path().to_str().unwrap()]);
    let keys = [("wide", "a"), ("wide", "b"), ("p", "c")].map(|(process, customer)| {
        let variables = json!({"customer": customer, "depth": 0, "calls": 10_000});
        let start = json!({"processDefinitionId": process, "variables": variables});
        let key = post(port, "process-instances", &start)["processInstanceKey"].clone();
        for depth in [2, 1, 0] {
            correlate(port, customer, depth);
        }
        let ended = json!({"processInstanceKey": key, "state": "COMPLETED"});
        found(port, "process-instances", &ended, 1);
        key.as_str().unwrap().to_owned()
    });
    found(port, "messages", &json!({}), 9);
    post(
        port,
        &format!("process-instances/{}/deletion", keys[0]),
        &json!({}),
    );
    found(port, "messages", &json!({}), 6);
    post(
        port,
        "process-instances/deletion",
        &json!({"filter": {"processInstanceKey": keys[1]}}),
    );
    expect(port, 3);
}
