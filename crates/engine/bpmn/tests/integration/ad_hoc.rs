//! Ad-hoc sub-processes: what a modeller has to change, and how the model is arranged.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::{check, document};
use skep_bpmn::model::{Element, ElementKind, Process};
use skep_bpmn::parse_new;

const TASK: &str = "<b:task id='t'/>";

/// A process with an ad-hoc sub-process `a`.
fn sub_process(attributes: &str, extensions: &str, inside: &str) -> String {
    format!(
        "<b:startEvent id='s'/><b:adHocSubProcess id='a' {attributes}><b:extensionElements>\
         {extensions}</b:extensionElements>{inside}</b:adHocSubProcess>"
    )
}

#[test]
fn ad_hoc_sub_process_has_no_beginning_and_no_end() {
    let event = |interrupting: &str| {
        format!(
            "{TASK}<b:subProcess id='e' triggeredByEvent='true'>\
             <b:startEvent id='i' isInterrupting='{interrupting}'><b:timerEventDefinition>\
             <b:timeDuration>PT1S</b:timeDuration></b:timerEventDefinition></b:startEvent>\
             </b:subProcess>"
        )
    };
    let cases: [(String, &[&str]); 7] = [
        (TASK.to_owned(), &[]),
        ("<b:intermediateThrowEvent id='t'/>".to_owned(), &[]),
        (String::new(), &["a: Must have at least one activity"]),
        (
            format!("{TASK}<b:startEvent id='i'/>"),
            &["a: Must not contain a start event"],
        ),
        (
            format!("{TASK}<b:endEvent id='i'/>"),
            &["a: Must not contain an end event"],
        ),
        (event("false"), &[]),
        (
            event("true"),
            &["e: An interrupting event sub-process is not allowed inside an ad-hoc sub-process"],
        ),
    ];
    for (inside, expected) in cases {
        check("", &sub_process("", "", &inside), expected);
    }
}

#[test]
fn what_decides_is_the_worker_or_the_sub_process() {
    let condition = format!("{TASK}<b:completionCondition>=done</b:completionCondition>");
    let constant = format!("{TASK}<b:completionCondition>done</b:completionCondition>");
    let worker = "<z:taskDefinition type='agent'/>";
    let both = "<z:adHoc outputCollection='all' outputElement='=one'/>";
    let refused = |name| format!("a: Must not define '{name}' in combination with");
    let check = |attributes: &str, extensions: &str, inside: &str, expected: &[&str]| {
        check("", &sub_process(attributes, extensions, inside), expected);
    };
    check("cancelRemainingInstances='false'", "", &condition, &[]);
    check("cancelRemainingInstances='true'", worker, TASK, &[]);
    check("", &format!("{worker}{both}"), TASK, &[]);
    check("", worker, &condition, &[&refused("completionCondition")]);
    check(
        "cancelRemainingInstances='false'",
        worker,
        TASK,
        &[&refused("cancelRemainingInstances")],
    );
    check(
        "",
        &format!("{worker}<z:adHoc activeElementsCollection='=first'/>"),
        TASK,
        &[&refused("activeElementsCollection")],
    );
    check(
        "",
        "",
        &constant,
        &["a > completionCondition: Expected expression for 'completionCondition'"],
    );
    let half = "a > extensionElements > adHoc: Attributes 'outputCollection' and 'outputElement' must be present together";
    for settings in ["outputCollection='all'", "outputElement='=one'"] {
        check("", &format!("<z:adHoc {settings}/>"), TASK, &[half]);
    }
}

#[test]
fn parameters_of_an_agent_are_constants() {
    let tool = |source: &str| {
        format!(
            "<b:serviceTask id='t'><b:extensionElements><z:taskDefinition type='tool'/>\
             <z:ioMapping><z:input source='{source}' target='x'/></z:ioMapping>\
             </b:extensionElements></b:serviceTask>"
        )
    };
    let call = "=fromAi(toolCall.x, \"What it is\", \"string\")";
    check("", &sub_process("", "", &tool(call)), &[]);
    check(
        "",
        &sub_process("", "", &tool("=fromAi(toolCall.x, hint)")),
        &["t: 'x': "],
    );
}

fn process(xml: &str) -> Process {
    parse_new("test.bpmn", document("", xml).as_bytes())
        .unwrap()
        .remove(0)
}

fn element<'p>(process: &'p Process, id: &str) -> &'p Element {
    process.elements.iter().find(|it| &*it.id == id).unwrap()
}

fn parent<'p>(process: &'p Process, id: &str) -> &'p str {
    let scope = element(process, id).flow_scope.unwrap();
    &process.elements[scope.0 as usize].id
}

#[test]
fn paths_run_in_inner_instances_until_they_meet() {
    let flow = |from: &str, to: &str| {
        format!("<b:sequenceFlow id='{from}-{to}' sourceRef='{from}' targetRef='{to}'/>")
    };
    let flows = [("x", "y"), ("y", "join"), ("z", "join"), ("join", "after")];
    let flows: String = flows.map(|(from, to)| flow(from, to)).concat();
    let nodes = "<b:task id='x'/><b:task id='y'/><b:task id='z'/><b:parallelGateway id='join'/>\
                 <b:task id='after'/>";
    let process = process(&sub_process("", "", &format!("{nodes}{flows}")));
    for id in ["x", "y", "z", "after"] {
        assert_eq!(parent(&process, id), "a#innerInstance", "{id}");
    }
    assert_eq!(parent(&process, "join"), "a");
    assert_eq!(parent(&process, "a#innerInstance"), "a");
    let ElementKind::AdHocSubProcess(model) = &element(&process, "a").kind else {
        panic!("a is no ad-hoc sub-process");
    };
    let activatable = model.activatable.iter();
    let activatable = activatable.map(|it| &*process.elements[it.0 as usize].id);
    assert_eq!(activatable.collect::<Vec<_>>(), ["x", "z"]);
}
