//! The order of flows and boundary events, and the other settings that the state records.

use skep_bpmn::builder::ProcessBuilder;
use skep_engine::Rules;
use skep_protocol::values::{Deployment, Settings};
use skep_protocol::{Command, Key, RecordValue, SettingsIntent};

use crate::harness::Harness;

fn choice() -> String {
    ProcessBuilder::new("p")
        .start()
        .exclusive_gateway("choice")
        .condition("=x > 1")
        .end_at("first")
        .move_to("choice")
        .condition("=x > 2")
        .end_at("last")
        .xml()
}

/// A process with these elements after the start event `start`, and the messages `a` and `b`.
fn model(elements: &str) -> String {
    let message = |id| {
        format!(
            r#"<message id="{id}" name="{id}"><extensionElements><z:subscription correlationKey="=&quot;k&quot;"/></extensionElements></message>"#
        )
    };
    format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:z="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
        <process id="p" isExecutable="true"><startEvent id="start"/><sequenceFlow id="f" sourceRef="start" targetRef="at"/>{elements}</process>{}{}</definitions>"#,
        message("a"),
        message("b")
    )
}

const BRANCHES: &str = r#"<sequenceFlow id="f1" sourceRef="at" targetRef="first"/><sequenceFlow id="f2" sourceRef="at" targetRef="last"/>"#;

fn task(id: &str) -> String {
    format!(
        r#"<serviceTask id="{id}"><extensionElements><z:taskDefinition type="work"/></extensionElements></serviceTask>"#
    )
}

fn message_events(tag: &str, attributes: &str) -> String {
    let events = [("first", "a"), ("last", "b")].map(|(id, message)| {
        format!(r#"<{tag} id="{id}" {attributes}><messageEventDefinition messageRef="{message}"/></{tag}>"#)
    });
    events.concat()
}

fn deploy(harness: &mut Harness, xml: &str) -> Deployment {
    match harness.try_deploy(xml).unwrap().value {
        RecordValue::Deployment(created) => created,
        other => panic!("{other:?}"),
    }
}

fn choose_order(harness: &mut Harness, is_zeebes: bool) {
    let settings = Settings {
        zeebe_flow_order: Some(is_zeebes),
        ..Settings::default()
    };
    harness
        .ask(Command::new(Key::NONE, SettingsIntent::Update, settings))
        .unwrap();
}

#[test]
fn order_decides_gateways_forks_and_events_or_is_named() {
    let catches = message_events("intermediateCatchEvent", "");
    for (xml, element) in [
        (choice(), "'choice'"),
        (
            model(&format!(
                r#"<parallelGateway id="at"/>{BRANCHES}<endEvent id="first"/><endEvent id="last"/>"#
            )),
            "'at'",
        ),
        (
            model(&format!(
                r#"<eventBasedGateway id="at"/>{BRANCHES}{catches}"#
            )),
            "'at'",
        ),
        (
            model(&(task("at") + &message_events("boundaryEvent", r#"attachedToRef="at""#))),
            "'at'",
        ),
    ] {
        for (order, taken) in [
            (None, "first"),
            (Some(false), "first"),
            (Some(true), "last"),
        ] {
            let mut harness = Harness::by_rules(Rules {
                zeebe_flow_order: order,
                ..Rules::default()
            });
            let warnings = deploy(&mut harness, &xml).warnings.concat();
            assert_eq!(warnings.contains(element), order.is_none(), "{warnings}");
            harness.publish("a", "k", "");
            harness.publish("b", "k", "");
            harness.create("p", r#"{"x":3}"#);
            let trace = harness.trace();
            let reached = trace
                .iter()
                .find(|it| it.starts_with("first ") || it.starts_with("last "));
            assert!(
                reached.is_some_and(|it| it.starts_with(taken)),
                "{order:?}: {trace:?}"
            );
        }
    }
}

#[test]
fn fork_into_tasks_gets_no_warning() {
    let tasks = task("first") + &task("last");
    let xml = model(&format!(r#"<parallelGateway id="at"/>{BRANCHES}{tasks}"#));
    assert_eq!(deploy(&mut Harness::new(), &xml).warnings, [""; 0]);
}

#[test]
fn definition_keeps_its_order_until_it_is_deployed_again() {
    let mut harness = Harness::new();
    choose_order(&mut harness, true);
    harness.deploy(&choice());
    assert!(deploy(&mut harness, &choice()).processes[0].duplicate);
    choose_order(&mut harness, false);
    harness.create("p", r#"{"x":3}"#);
    assert!(harness.happened("last COMPLETED") && !harness.happened("first COMPLETED"));
    assert_eq!(deploy(&mut harness, &choice()).processes[0].version, 2);
    harness.create("p", r#"{"x":3}"#);
    assert!(harness.happened("first COMPLETED"));
}
