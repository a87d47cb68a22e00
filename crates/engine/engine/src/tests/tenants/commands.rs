//! Resources that use every kind of name, and commands for them.

use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_protocol::*;

const ALARM: &str = r#"<bpmn:signal id="signal" name="alarm"/>"#;
const ON_ALARM: &str = r#"<bpmn:signalEventDefinition signalRef="signal"/>"#;

/// The number of [resources](deploy).
pub const RESOURCES: usize = 6;

/// The process `main` uses all other resources, in parallel.
#[rustfmt::skip]
fn main_process() -> ProcessBuilder {
    ProcessBuilder::new("main").definitions(ALARM).start().parallel_gateway("fork")
        .service_task("job", "work").input("=camunda.vars.env.level", "level")
        .extension(r#"<zeebe:linkedResources><zeebe:linkedResource resourceId="notes.txt" resourceType="text" linkName="notes" bindingType="latest"/></zeebe:linkedResources>"#)
        .element("intermediateThrowEvent", "throw", ON_ALARM)
        .move_to("fork").message_catch("message", "paid", "=key")
        .move_to("fork").element("intermediateCatchEvent", "catch", ON_ALARM)
        .move_to("fork").timer_catch("timer", "PT1S").element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="child"/>"#)
        .move_to("fork").element("businessRuleTask", "decide", "")
        .extension(r#"<zeebe:calledDecision decisionId="rule" resultVariable="r" bindingType="versionTag" versionTag="v"/>"#)
        .move_to("fork").element("userTask", "task", "")
        .extension(r#"<zeebe:userTask/><zeebe:formDefinition formId="form"/><zeebe:assignmentDefinition candidateGroups="clerks"/>"#)
        .move_to("fork").service_task("broken", "=missing")
}

#[rustfmt::skip]
fn started_process() -> ProcessBuilder {
    ProcessBuilder::new("started").definitions(ALARM)
        .message_start("by-message", "order").timer_catch("pause", "PT1S")
        .timer_start("by-timer", "timeCycle", "R2/PT1S")
        .without_source().element("startEvent", "by-signal", ON_ALARM)
        .without_source().element("startEvent", "by-condition", &conditional("=x > 0", ""))
}

/// Deploys one of the resources. Each variant has other content.
pub fn deploy(resource: usize, variant: usize) -> Command {
    let child = ProcessBuilder::new("child")
        .start()
        .service_task("inner", "work");
    let (name, content) = match resource {
        0 => ("main.bpmn", main_process().xml()),
        1 => ("started.bpmn", started_process().xml()),
        2 => ("child.bpmn", child.xml()),
        3 => ("rule.dmn", decision(variant)),
        4 => ("form.form", r#"{"id":"form"}"#.to_owned()),
        _ => ("notes.txt", "notes".to_owned()),
    };
    let resource = values::DeploymentResource {
        resource_name: name.to_owned(),
        resource: (content + &" ".repeat(variant)).into_bytes(),
    };
    let value = values::Deployment {
        resources: vec![resource],
        is_readable: true,
        ..Default::default()
    };
    Command::new(Key::NONE, DeploymentIntent::Create, value)
}

fn decision(result: usize) -> String {
    format!(
        r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="rules" name="g" namespace="n">
<decision id="rule" name="D"><extensionElements><zeebe:versionTag value="v"/></extensionElements><literalExpression><text>{result}</text></literalExpression></decision></definitions>"#
    )
}

/// A command whose value has defaults for all other fields.
macro_rules! command {
    ($key:expr, $intent:expr, $value:ident { $($field:ident: $given:expr),* }) => {{
        let value = values::$value { $($field: $given,)* ..Default::default() };
        Command::new($key, $intent, value)
    }};
}
pub(super) use command;

pub fn create(process: &str, key: &str, business_id: &str) -> Command {
    command!(
        Key::NONE,
        ProcessInstanceCreationIntent::Create,
        ProcessInstanceCreation {
            bpmn_process_id: process.into(),
            version: -1,
            variables: format!(r#"{{"key":"{key}"}}"#),
            business_id: business_id.into()
        }
    )
}

pub fn publish(name: &str, key: &str, id: &str, business_id: &str) -> Command {
    command!(
        Key::NONE,
        MessageIntent::Publish,
        Message {
            name: name.into(),
            correlation_key: key.into(),
            message_id: id.into(),
            business_id: business_id.into(),
            time_to_live: 1_500
        }
    )
}

pub fn correlate(name: &str, key: &str) -> Command {
    command!(
        Key::NONE,
        MessageCorrelationIntent::Correlate,
        MessageCorrelation {
            name: name.into(),
            correlation_key: key.into()
        }
    )
}

pub fn broadcast() -> Command {
    command!(
        Key::NONE,
        SignalIntent::Broadcast,
        Signal {
            signal_name: "alarm".into()
        }
    )
}

pub fn conditions(definition: Key) -> Command {
    command!(
        Key::NONE,
        ConditionalEvaluationIntent::Evaluate,
        ConditionalEvaluation {
            process_definition_key: definition.0,
            variables: r#"{"x":1}"#.into()
        }
    )
}

pub fn decide(id: &str, key: Key) -> Command {
    command!(
        Key::NONE,
        DecisionEvaluationIntent::Evaluate,
        DecisionEvaluation {
            decision_id: id.into(),
            decision_key: key.0
        }
    )
}

pub fn variable(intent: ClusterVariableIntent, tenant_id: &str, value: usize) -> Command {
    command!(
        Key::NONE,
        intent,
        ClusterVariable {
            name: "level".into(),
            tenant_id: tenant_id.into(),
            value: value.to_string()
        }
    )
}

pub fn expression(scope: Key) -> Command {
    command!(
        Key::NONE,
        ExpressionIntent::Evaluate,
        Expression {
            expression: "=camunda.vars.tenant".into(),
            scope_key: scope.0
        }
    )
}

pub fn delete(resource: Key) -> Command {
    command!(
        Key::NONE,
        ResourceDeletionIntent::Delete,
        ResourceDeletion {
            resource_key: resource.0,
            can_drain: true
        }
    )
}

/// Migrates an instance of `child`.
pub fn migrate(instance: Key, target: Key) -> Command {
    let mapping = values::MappingInstruction {
        source_element_id: "inner".into(),
        target_element_id: "inner".into(),
    };
    command!(
        instance,
        ProcessInstanceMigrationIntent::Migrate,
        ProcessInstanceMigration {
            target_process_definition_key: target.0,
            mapping_instructions: vec![mapping]
        }
    )
}

/// A command with an empty value.
pub fn plain(key: Key, intent: impl Into<Intent>) -> Command {
    let intent = intent.into();
    Command::new(
        key,
        intent,
        RecordValue::decode(intent.value_type(), &[]).unwrap(),
    )
}

pub fn activate(tenant: &Tenant) -> Command {
    command!(
        Key::NONE,
        JobBatchIntent::Activate,
        JobBatch {
            job_type: "work".into(),
            timeout: 500,
            max_jobs_to_activate: 2,
            worker: tenant.id().into()
        }
    )
}
