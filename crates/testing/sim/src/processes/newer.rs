//! Processes with what came since Zeebe 8.7. Only some runs have them, so that the seeds of the
//! others keep their runs.

use skep_bpmn::builder::ProcessBuilder;

/// The job type of the worker that leads an ad-hoc sub-process.
pub const AGENT: &str = "agent";

/// Ids of these processes.
pub const CREATED: [&str; 6] = [
    "chosen",
    "led",
    "attended",
    "watched",
    "heard",
    "configured",
];

/// A cluster variable with a number.
pub const LIMIT: &str = "limit";

/// A cluster variable that refers to a secret.
pub const LOGIN: &str = "login";

/// The task's listeners, and one of each kind around the element.
const TASK_LISTENERS: &str = r#"<zeebe:userTask/><zeebe:assignmentDefinition assignee="ann"/>
    <zeebe:taskListeners>
    <zeebe:taskListener eventType="creating" type="check"/>
    <zeebe:taskListener eventType="completing" type="work"/>
    <zeebe:taskListener eventType="canceling" type="check"/>
    </zeebe:taskListeners>"#;

const CANCEL_LISTENER: &str = r#"<zeebe:executionListeners>
    <zeebe:executionListener eventType="cancel" type="work"/></zeebe:executionListeners>"#;

const BEFORE_ALL: &str = r#"<zeebe:executionListeners>
    <zeebe:executionListener eventType="beforeAll" type="check"/></zeebe:executionListeners>"#;

pub(super) fn built() -> [(&'static str, ProcessBuilder); 6] {
    [
        ("chosen", chosen()),
        ("led", led()),
        ("attended", attended()),
        ("watched", watched()),
        ("heard", heard()),
        ("configured", configured()),
    ]
}

/// An ad-hoc sub-process that is done after the first of its elements.
fn chosen() -> ProcessBuilder {
    let attributes = r#"activeElementsCollection="=[&quot;one&quot;,&quot;two&quot;]"
        outputCollection="results" outputElement="=result""#;
    ProcessBuilder::new("chosen")
        .start()
        .ad_hoc_sub_process("any", attributes)
        .service_task("one", "work")
        .without_source()
        .service_task("two", "check")
        .leave()
        .completes_if("=count(results) > 0")
        .end()
}

/// An ad-hoc sub-process whose worker chooses the elements.
fn led() -> ProcessBuilder {
    let worker = format!(r#"<zeebe:taskDefinition type="{AGENT}"/>"#);
    ProcessBuilder::new("led")
        .start()
        .ad_hoc_sub_process("agent", "")
        .service_task("one", "work")
        .without_source()
        .timer_catch("two", "PT1S")
        .leave()
        .extension(&worker)
        .end()
}

/// A user task with listeners, in an instance with a listener for its cancellation.
fn attended() -> ProcessBuilder {
    ProcessBuilder::new("attended")
        .extension(CANCEL_LISTENER)
        .start()
        .element("userTask", "approve", "")
        .extension(TASK_LISTENERS)
        .end()
}

/// Events that wait for a condition: beside a task, and alone.
fn watched() -> ProcessBuilder {
    let condition = |condition: &str| {
        format!(
            "<bpmn:conditionalEventDefinition><bpmn:condition>{condition}</bpmn:condition></bpmn:conditionalEventDefinition>"
        )
    };
    ProcessBuilder::new("watched")
        .start()
        .service_task("do", "work")
        .element(
            "intermediateCatchEvent",
            "until",
            &condition("=ready = true"),
        )
        .end()
        .boundary("much", "do", &condition("=go &gt; 2"))
        .attribute("cancelActivity", "false")
        .service_task("note", "check")
        .end()
}

/// A listener before the tasks of a list.
fn heard() -> ProcessBuilder {
    ProcessBuilder::new("heard")
        .start()
        .service_task("each", "work")
        .extension(BEFORE_ALL)
        .multi_instance(false, r#"inputCollection="=[1,2]""#)
        .end()
}

/// A way that depends on a cluster variable, without which there is an incident. One of the tasks
/// gets secrets.
fn configured() -> ProcessBuilder {
    ProcessBuilder::new("configured")
        .start()
        .exclusive_gateway("which")
        .condition(&format!("=camunda.vars.env.{LIMIT} > 1"))
        .service_task("send", "work")
        .input(r#"="Bearer " + camunda.secrets.TOKEN"#, "token")
        .input(&format!("=camunda.vars.env.{LOGIN}.password"), "password")
        .end()
        .move_to("which")
        .default_flow()
        .service_task("count", "check")
        .input(&format!("=camunda.vars.cluster.{LIMIT}"), "limit")
        .end()
}
