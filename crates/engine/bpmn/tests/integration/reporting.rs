//! Empty attributes, rules that apply only to new models, and models with several problems.

use crate::support::{MESSAGES, check, document};
use skep_bpmn::{newer_than_second_release, parse};

const START: &str = "<b:startEvent id='s'/>";

fn user_task(extension: &str) -> String {
    format!(
        "<b:userTask id='u'><b:extensionElements><z:userTask/>{extension}</b:extensionElements></b:userTask>"
    )
}

#[test]
fn newly_accepted_models_wait_for_the_upgrade() {
    let boundary = |definition: &str| {
        format!(
            "<b:subProcess id='a'><b:startEvent id='i'/></b:subProcess><b:boundaryEvent id='b' attachedToRef='a'>{definition}</b:boundaryEvent>"
        )
    };
    for (elements, is_new) in [
        (user_task("<z:priorityDefinition priority=''/>"), true),
        (user_task("<z:priorityDefinition/>"), true),
        (user_task("<z:priorityDefinition priority='7'/>"), false),
        (
            user_task("<z:taskSchedule dueDate='9999-12-31T23:59:59Z'/>"),
            true,
        ),
        (
            user_task("<z:taskSchedule dueDate='' followUpDate='2027-01-05T10:00Z'/>"),
            false,
        ),
        ("<b:exclusiveGateway id='g' default=''/>".to_owned(), true),
        (
            "<b:textAnnotation id=''/><b:textAnnotation id=''/>".to_owned(),
            true,
        ),
        (boundary("<b:errorEventDefinition errorRef=''/>"), true),
        (
            boundary("<b:escalationEventDefinition escalationRef=''/>"),
            true,
        ),
    ] {
        let process = format!("{START}{elements}");
        check("", &process, &[]);
        let newer = newer_than_second_release(document("", &process).as_bytes());
        assert_eq!(newer.is_some(), is_new, "{elements}");
    }
}

#[test]
fn receive_task_and_boundary_event_need_different_messages() {
    let definitions = |name: &str| {
        format!(
            "{MESSAGES}<b:message id='other' name='{name}'><b:extensionElements><z:subscription correlationKey='=j'/></b:extensionElements></b:message>"
        )
    };
    let process = format!(
        "{START}<b:receiveTask id='r' messageRef='m'/><b:boundaryEvent id='b' attachedToRef='r'><b:messageEventDefinition messageRef='other'/></b:boundaryEvent>"
    );
    check(&definitions("different"), &process, &[]);
    check(
        &definitions("m"),
        &process,
        &["r: Boundary event 'b' waits for the same message 'm'"],
    );
    let deployed = document(&definitions("m"), &process);
    assert!(parse("p.bpmn", deployed.as_bytes()).is_ok());
}

#[test]
fn all_problems_of_a_model_are_reported_at_once() {
    let process = "<b:startEvent id='s'/>\
        <b:serviceTask id='t'><b:extensionElements><z:taskDefinition type=''/></b:extensionElements></b:serviceTask>\
        <b:intermediateCatchEvent id='c'><b:timerEventDefinition><b:timeDuration>soon</b:timeDuration></b:timerEventDefinition></b:intermediateCatchEvent>\
        <b:exclusiveGateway id='g'/>\
        <b:sequenceFlow id='f' sourceRef='g' targetRef='t'><b:conditionExpression>=1 +</b:conditionExpression></b:sequenceFlow>";
    check("", process, &["t > ", "c > ", "f > "]);
    let dangling = format!("{process}<b:sequenceFlow id='d' sourceRef='s' targetRef='gone'/>");
    check("", &dangling, &["t > ", "c > ", "f > ", "d: "]);
}
