//! Processes with many elements: the engine's tests count their cost, and `skep-load large`
//! measures it. All have the id `p`.

use std::fmt::Write as _;

use super::JOB_TYPE;
use crate::builder::{self, ProcessBuilder};

/// A multi-instance element with one instance for each of `items`.
pub fn repeated(tag: &str, sequential: bool, outputs: bool) -> String {
    let mut attributes = r#"inputCollection="=items" inputElement="item""#.to_owned();
    if outputs {
        attributes.push_str(r#" outputCollection="results" outputElement="=item + 1""#);
    }
    let builder = ProcessBuilder::new("p").start();
    let builder = match tag {
        "serviceTask" => builder.service_task("each", JOB_TYPE),
        tag => builder.element(tag, "each", ""),
    };
    builder.multi_instance(sequential, &attributes).end().xml()
}

/// One service task.
pub fn task() -> String {
    let builder = ProcessBuilder::new("p").start();
    builder.service_task("task", JOB_TYPE).end().xml()
}

/// One task without any work.
pub fn pass_through() -> String {
    let builder = ProcessBuilder::new("p").start();
    builder.element("task", "each", "").end().xml()
}

/// A loop that counts `n` up to `size`.
pub fn counting() -> String {
    let builder = ProcessBuilder::new("p").start().exclusive_gateway("again");
    until_size(builder.immediate_catch("count").output("=n + 1", "n"))
}

/// A loop that receives `size` messages.
pub fn taking_messages() -> String {
    let builder = ProcessBuilder::new("p")
        .start()
        .exclusive_gateway("again")
        .message_catch("taken", "go", "=\"same\"");
    until_size(count(builder))
}

/// A loop that counts `n` up to `size`, then compensates each step.
pub fn undone() -> String {
    let builder = ProcessBuilder::new("p").start().exclusive_gateway("again");
    count(builder.immediate_catch("next"))
        .compensated_by("count", "undo", JOB_TYPE)
        .move_to("count")
        .exclusive_gateway("enough")
        .condition("=n < size")
        .connect_to("again")
        .move_to("enough")
        .default_flow()
        .element(
            "intermediateThrowEvent",
            "throw",
            "<bpmn:compensateEventDefinition/>",
        )
        .end()
        .xml()
}

fn count(builder: ProcessBuilder) -> ProcessBuilder {
    builder
        .element("scriptTask", "count", "")
        .extension(r#"<zeebe:script expression="=n + 1" resultVariable="n"/>"#)
}

fn until_size(builder: ProcessBuilder) -> String {
    builder
        .exclusive_gateway("enough")
        .condition("=n < size")
        .connect_to("again")
        .move_to("enough")
        .default_flow()
        .end()
        .xml()
}

/// Waits for the signal `go`.
pub fn signalled() -> String {
    let signal = r#"<bpmn:signalEventDefinition signalRef="go"/>"#;
    let builder = ProcessBuilder::new("p").start();
    builder
        .element("intermediateCatchEvent", "taken", signal)
        .end()
        .definitions(r#"<bpmn:signal id="go" name="go"/>"#)
        .xml()
}

/// A scope for each of `items`, which waits until `go` is true, and an event for each change of `n`.
pub fn conditional() -> String {
    let builder = ProcessBuilder::new("p").start();
    builder
        .sub_process("each")
        .start()
        .element(
            "intermediateCatchEvent",
            "taken",
            &builder::conditional("=go", ""),
        )
        .end()
        .leave()
        .multi_instance(false, r#"inputCollection="=items""#)
        .end()
        .event_sub_process("on", "changed", &builder::conditional("=n > 0", ""), false)
        .end()
        .leave()
        .xml()
}

/// A process with one service task, started by the message `go`.
pub fn message_start() -> String {
    let builder = ProcessBuilder::new("p").message_start("start", "go");
    builder.service_task("task", JOB_TYPE).end().xml()
}

/// Many branches, half of them with a job, joined by a gateway.
pub fn joined(join: &str, branches: usize) -> String {
    let mut content = String::new();
    for branch in 0..branches {
        let task = match branch % 2 {
            0 => format!(r#"<bpmn:task id="t{branch}"/>"#),
            _ => format!(
                r#"<bpmn:serviceTask id="t{branch}"><bpmn:extensionElements><zeebe:taskDefinition type="{JOB_TYPE}"/>
                </bpmn:extensionElements></bpmn:serviceTask>"#
            ),
        };
        write!(
            content,
            r#"{task}<bpmn:sequenceFlow id="a{branch}" sourceRef="fork" targetRef="t{branch}"/>
            <bpmn:sequenceFlow id="b{branch}" sourceRef="t{branch}" targetRef="join"/>"#
        )
        .expect("a text takes more text");
    }
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
        <bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0"
            id="d" targetNamespace="t"><bpmn:process id="p" isExecutable="true">
            <bpmn:startEvent id="start"/><bpmn:sequenceFlow id="f" sourceRef="start" targetRef="fork"/>
            <bpmn:parallelGateway id="fork"/>{content}<bpmn:{join} id="join"/>
        </bpmn:process></bpmn:definitions>"#
    )
}
