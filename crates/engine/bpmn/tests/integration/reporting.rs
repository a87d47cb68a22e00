//! Empty attributes, rules that apply only to new models, and models with several problems.

use crate::support::{MESSAGES, check, document};
use skep_bpmn::parse;

const START: &str = "<b:startEvent id='s'/>";

fn user_task(extension: &str) -> String {
    format!(
        "<b:userTask id='u'><b:extensionElements><z:userTask/>{extension}</b:extensionElements></b:userTask>"
    )
}

#[test]
fn empty_attributes_and_late_dates_are_accepted() {
    let boundary = |definition: &str| {
        format!(
            "<b:subProcess id='a'><b:startEvent id='i'/></b:subProcess><b:boundaryEvent id='b' attachedToRef='a'>{definition}</b:boundaryEvent>"
        )
    };
    for elements in [
        user_task("<z:priorityDefinition priority=''/>"),
        user_task("<z:priorityDefinition/>"),
        user_task("<z:priorityDefinition priority='7'/>"),
        user_task("<z:taskSchedule dueDate='9999-12-31T23:59:59Z'/>"),
        user_task("<z:taskSchedule dueDate='' followUpDate='2027-01-05T10:00Z'/>"),
        "<b:exclusiveGateway id='g' default=''/>".to_owned(),
        "<b:textAnnotation id=''/><b:textAnnotation id=''/>".to_owned(),
        boundary("<b:errorEventDefinition errorRef=''/>"),
        boundary("<b:escalationEventDefinition escalationRef=''/>"),
    ] {
        check("", &format!("{START}{elements}"), &[]);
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

#[test]
fn long_constants_are_refused_only_in_new_models() {
    for (characters, is_valid) in [(32_768, true), (32_769, false)] {
        let name = "ä".repeat(characters);
        let message = format!("<b:message id='m' name='{name}'/>");
        let start =
            "<b:startEvent id='s'><b:messageEventDefinition messageRef='m'/></b:startEvent>";
        let task = format!(
            "{START}<b:serviceTask id='t'><b:extensionElements><z:taskDefinition type='{name}'/></b:extensionElements></b:serviceTask>"
        );
        for xml in [document(&message, start), document("", &task)] {
            assert!(parse("p.bpmn", xml.as_bytes()).is_ok());
            let new = skep_bpmn::parse_new("p.bpmn", xml.as_bytes());
            assert_eq!(new.is_ok(), is_valid);
        }
    }
}
