//! Helpers for several test modules.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{MappingInstruction, ProcessInstanceMigration};
use skep_protocol::{
    Command, Intent, Key, ProcessInstanceIntent, ProcessInstanceMigrationIntent, ProcessIntent,
    RecordValue, RejectionType, ResourceDeletionIntent, ResponseResult, SignalIntent, values,
};

use crate::harness::Harness;

/// A partition with this process, whose id is `p`, and an instance of it.
pub fn created(process: &ProcessBuilder, variables: &str) -> (Harness, Key) {
    let mut harness = Harness::with(&process.xml());
    let instance = harness.create("p", variables);
    (harness, instance)
}

/// Adds the first version of a process that is no longer valid, as an earlier release has deployed
/// it: a distributed deployment is not validated. Returns the key of the deployment.
pub fn deploy_unchecked(harness: &mut Harness, id: &str, xml: &str) -> Key {
    let key = Key::new(skep_protocol::PartitionId(1), 1 << 30);
    let deployment = values::Deployment {
        resources: vec![values::DeploymentResource {
            resource_name: "earlier.bpmn".to_owned(),
            resource: xml.into(),
        }],
        processes: vec![values::ProcessMetadata {
            bpmn_process_id: id.to_owned(),
            version: 1,
            process_definition_key: key.0 + 1,
            resource_name: "earlier.bpmn".to_owned(),
            ..Default::default()
        }],
        ..Default::default()
    };
    assert!(harness.try_deploy(xml).is_err(), "the model is valid");
    let intent = skep_protocol::DeploymentIntent::Create;
    harness.request(Command::new(key, intent, deployment));
    harness.settle();
    key
}

/// Type and reason of a rejection.
pub fn refusal(answer: ResponseResult) -> (RejectionType, String) {
    let rejection = answer.unwrap_err();
    (rejection.rejection_type, rejection.reason)
}

/// Deletes the resource with this key.
pub fn delete(harness: &mut Harness, key: Key) -> ResponseResult {
    let value = values::ResourceDeletion {
        resource_key: key.0,
        can_drain: true,
        ..Default::default()
    };
    let intent = ResourceDeletionIntent::Delete;
    harness.ask(Command::new(Key::NONE, intent, value))
}

/// Key of the latest process definition.
pub fn latest(harness: &Harness) -> Key {
    harness.events(ProcessIntent::Created).last().unwrap().key
}

/// Migrates an instance.
pub fn migrate(
    harness: &mut Harness,
    instance: Key,
    target: Key,
    mapping: &[(&str, &str)],
) -> ResponseResult {
    let mapping = mapping.iter().map(|(source, target)| MappingInstruction {
        source_element_id: (*source).to_owned(),
        target_element_id: (*target).to_owned(),
    });
    let value = ProcessInstanceMigration {
        process_instance_key: instance.0,
        target_process_definition_key: target.0,
        mapping_instructions: mapping.collect(),
        renews: false,
    };
    let intent = ProcessInstanceMigrationIntent::Migrate;
    harness.ask(Command::new(instance, intent, value))
}

/// Suspends an instance.
pub fn suspend(harness: &mut Harness, instance: Key) -> ResponseResult {
    let value = values::ProcessInstance::default();
    harness.ask(Command::new(
        instance,
        ProcessInstanceIntent::Suspend,
        value,
    ))
}

/// Lets a suspended instance go on.
pub fn resume(harness: &mut Harness, instance: Key) -> ResponseResult {
    let value = values::ProcessInstance::default();
    harness.ask(Command::new(instance, ProcessInstanceIntent::Resume, value))
}

/// Broadcasts a signal.
pub fn broadcast(harness: &mut Harness, name: &str, variables: &str) -> ResponseResult {
    let signal = values::Signal {
        signal_name: name.to_owned(),
        variables: variables.to_owned(),
        ..Default::default()
    };
    harness.ask(Command::new(Key::NONE, SignalIntent::Broadcast, signal))
}

/// The record value of a specific type.
pub trait Value: Sized {
    /// The value, if it has this type.
    fn of(value: RecordValue) -> Option<Self>;
}

macro_rules! values {
    ($($name:ident),+ $(,)?) => {
        $(impl Value for values::$name {
            fn of(value: RecordValue) -> Option<Self> {
                match value {
                    RecordValue::$name(value) => Some(value),
                    _ => None,
                }
            }
        })+
    };
}

values! {
    AdHocSubProcessInstruction, BatchOperationExecution, BatchOperationLifecycleManagement, BatchOperationPartitionLifecycle,
    CompensationSubscription, ConditionalEvaluation, ConditionalSubscription, Decision,
    DecisionEvaluation, Deployment, Error, Escalation, Form, Job, JobBatch, Process, ProcessEvent, ProcessInstance, ProcessInstanceCreation, ProcessInstanceMigration,
    ProcessInstanceModification, ProcessInstanceResult, ProcessInstanceRewind, ProcessMessageSubscription, Resource, Timer,
    UserTask,
    Variable,
}

fn expect<V: Value>(value: RecordValue) -> V {
    let found = format!("{value:?}");
    V::of(value).unwrap_or_else(|| panic!("unexpected value {found}"))
}

/// The values of the events with this intent.
pub fn values_of<V: Value>(harness: &Harness, intent: impl Into<Intent>) -> Vec<V> {
    let events = harness.events(intent).into_iter();
    events.map(|record| expect(record.value.clone())).collect()
}

/// The value of an answer.
pub fn answered<V: Value>(answer: ResponseResult) -> V {
    expect(answer.unwrap().value)
}
