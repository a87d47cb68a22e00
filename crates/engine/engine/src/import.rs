//! Builds a partition's state offline from entities of another system, which keep their keys.
//!
//! **Invariants**
//! - These functions only write, and fill every secondary table. The caller has checked the entities
//!   against their [`Model`].
//! - Only definitions read earlier writes, those of other definitions. Everything else may be written
//!   to a transaction of its own.
//!
//! **Absent on purpose**: records. An index finds the entities by its [inventory](crate::Inventory).

use std::borrow::Cow;
use std::sync::Arc;

use skep_bpmn::model;
use skep_protocol::values::{self, BpmnElementType};
use skep_protocol::{Key, MessageSubscriptionIntent, RecordValue, Tenant};
use skep_state::{StateError, Txn};

use crate::behaviours::{self, subscriptions};
use crate::definitions::Definition;
use crate::instances::{ElementInstance, element_type};
use crate::tables::element_instances::{self, StoredElementInstance};
use crate::tables::jobs::{self, StoredJob};
use crate::tables::lists::{self, List};
use crate::tables::taken_sequence_flows::{self, TakenFlow};
use crate::tables::variables::{self, StoredVariable};
use crate::tables::versions::Versions;
use crate::tables::{
    compensation_subscriptions, decisions, event_triggers, forms, incidents, keys,
    message_start_events, message_subscriptions, messages, plain_resources, prefix,
    process_message_subscriptions, processes, signal_subscriptions, tenants, timers, user_tasks,
};

/// A compiled process definition.
#[derive(Debug, Clone)]
pub struct Model(Arc<Definition>);

impl Model {
    /// Compiles a definition as the engine will.
    ///
    /// # Errors
    /// If the resource is invalid, or lacks the process.
    pub fn compile(definition: &values::Process, resource: &[u8]) -> Result<Model, String> {
        Definition::compile(definition, resource).map(|compiled| Model(Arc::new(compiled)))
    }

    /// The process.
    pub fn process(&self) -> &model::Process {
        &self.0
    }

    /// The element of an element instance; `None` if the process has none with its id and type.
    pub fn element(&self, instance: &StoredElementInstance) -> Option<&model::Element> {
        match instance.element_type() {
            BpmnElementType::Process => Some(self.0.root()),
            wanted => self.0.element_by_id(&instance.element_id).filter(|found| {
                let is_body = wanted == BpmnElementType::MultiInstanceBody;
                element_type(found) == wanted || (is_body && found.multi_instance.is_some())
            }),
        }
    }

    /// The events for which an element instance waits while it is active, and whether each
    /// interrupts it.
    pub fn awaited(&self, instance: &StoredElementInstance) -> Vec<(&model::Element, bool)> {
        let Some(instance) = ElementInstance::from_stored(Key::NONE, self.0.clone(), instance)
        else {
            return Vec::new();
        };
        let events = subscriptions::events(&instance).into_iter();
        events
            .map(|event| {
                let interrupts = subscriptions::interrupts(&instance, &event.id);
                (self.0.element(event.index), interrupts)
            })
            .collect()
    }
}

/// An element instance with everything that belongs to it.
#[derive(Debug, Clone, Default)]
pub struct Element {
    /// Its key.
    pub key: Key,
    /// The instance. `has_variables` and `has_triggers` are derived.
    pub instance: StoredElementInstance,
    /// Its local variables, by name.
    pub variables: Vec<(String, StoredVariable)>,
    /// For a multi-instance body: its input items as JSON. Without them, the input collection is
    /// evaluated again.
    pub items: Vec<String>,
    /// The job with the instance's `job_key`.
    pub job: Option<StoredJob>,
    /// The user task with the instance's `user_task_key`.
    pub user_task: Option<values::UserTask>,
    /// Its incident, and that of its job.
    pub incidents: Vec<(Key, values::Incident)>,
    /// Its timers.
    pub timers: Vec<(Key, values::Timer)>,
    /// Events that it has accepted, but not handled.
    pub triggers: Vec<(Key, values::ProcessEvent)>,
    /// Its open message subscriptions. Each also needs a [`message_subscription`].
    pub messages: Vec<(Key, values::ProcessMessageSubscription)>,
    /// Its signal subscriptions.
    pub signals: Vec<(Key, values::SignalSubscription)>,
    /// Tokens that wait at its gateways.
    pub taken_flows: Vec<TakenFlow>,
    /// For a process instance: the completed activities that can be compensated.
    pub compensations: Vec<(Key, values::CompensationSubscription)>,
    /// For a process instance: the correlation key of its start message, if it holds that key.
    pub started_for: String,
}

/// Writes an element instance.
pub fn element(txn: &mut dyn Txn, tenant: &Tenant, process_id: &str, mut element: Element) {
    let (key, instance) = (element.key, &mut element.instance);
    instance.has_variables = !element.variables.is_empty();
    instance.has_triggers = !element.triggers.is_empty();
    element_instances::create(txn, key, instance);
    for (name, variable) in &element.variables {
        variables::create(txn, key, name, variable);
    }
    let items = List {
        scope: key,
        name: lists::ITEMS,
    };
    lists::create(txn, items, element.items.into_iter().map(Cow::Owned));
    if let Some(job) = &element.job {
        jobs::create(txn, Key(instance.job_key), job);
    }
    if let Some(task) = &element.user_task {
        user_tasks::create(txn, Key(instance.user_task_key), task);
    }
    for (key, incident) in &element.incidents {
        incidents::create(txn, *key, incident);
    }
    for (key, timer) in &element.timers {
        timers::create(txn, *key, timer);
    }
    for (key, trigger) in &element.triggers {
        event_triggers::create(txn, *key, trigger);
    }
    for (key, mut subscription) in element.messages {
        subscription.state = process_message_subscriptions::OPEN;
        process_message_subscriptions::set(txn, key, &subscription);
    }
    for (key, subscription) in &element.signals {
        signal_subscriptions::insert(txn, tenant, *key, subscription);
    }
    for flow in &element.taken_flows {
        taken_sequence_flows::create(txn, key, flow);
    }
    for (key, subscription) in &element.compensations {
        compensation_subscriptions::insert(txn, *key, subscription);
    }
    if !element.started_for.is_empty() {
        message_start_events::set_started(txn, tenant, process_id, &element.started_for, key);
    }
}

/// Writes the side of a subscription that the message's partition has, where its key is `key`.
pub fn message_subscription(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    (process_key, subscription): &(Key, values::ProcessMessageSubscription),
) {
    let intent = MessageSubscriptionIntent::Create;
    let command = behaviours::messages::to_message_side(*process_key, subscription, intent);
    let RecordValue::MessageSubscription(value) = command.value else {
        unreachable!("the message's side is a message subscription");
    };
    message_subscriptions::insert(txn, tenant, key, &value);
}

/// Writes a buffered message that these processes have received already.
///
/// # Errors
/// If the transaction cannot be read.
pub fn message(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    key: Key,
    message: &values::Message,
    receivers: &[String],
) -> Result<(), StateError> {
    messages::insert(txn, tenant, key, message);
    let mut receivers = receivers.iter();
    receivers.try_for_each(|process_id| messages::mark_correlated(txn, key, process_id))
}

/// A start event that waits.
#[derive(Debug, Clone)]
pub enum StartEvent {
    /// For a message.
    Message(values::MessageStartEventSubscription),
    /// For a signal.
    Signal(values::SignalSubscription),
    /// For a time; only on the deployment partition.
    Timer(values::Timer),
}

/// Writes the subscription or timer of a start event.
pub fn start_event(txn: &mut dyn Txn, tenant: &Tenant, key: Key, event: &StartEvent) {
    match event {
        StartEvent::Message(value) => message_start_events::insert(txn, tenant, key, value),
        StartEvent::Signal(value) => signal_subscriptions::insert(txn, tenant, key, value),
        StartEvent::Timer(value) => timers::create(txn, key, value),
    }
}

/// A definition without its resource.
#[derive(Debug, Clone, PartialEq)]
pub enum Deployed {
    /// A process.
    Process(values::Process),
    /// A decision requirements graph.
    Requirements(values::DecisionRequirements),
    /// A decision.
    Decision(values::Decision),
    /// A form.
    Form(values::Form),
    /// Any other file.
    File(values::Resource),
}

/// Writes a definition.
///
/// # Errors
/// If the transaction cannot be read.
pub fn definition(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    deployed: &Deployed,
) -> Result<(), StateError> {
    if !tenant.is_default() {
        tenants::mark_in_use(txn);
    }
    match deployed {
        Deployed::Process(value) => processes::insert(txn, value),
        Deployed::Requirements(value) => decisions::insert_requirements(txn, value),
        Deployed::Decision(value) => decisions::insert(txn, value),
        Deployed::Form(value) => forms::insert(txn, value),
        Deployed::File(value) => plain_resources::insert(txn, value),
    }
}

/// Writes the resource of this many definitions.
pub fn resource(txn: &mut dyn Txn, deployment: Key, name: &str, content: &[u8], definitions: u32) {
    processes::insert_resource(txn, deployment, name, content, definitions);
}

/// The checksum by which a deployment recognises an unchanged resource.
pub fn checksum(content: &[u8]) -> Vec<u8> {
    crate::processors::deployment::checksum(content)
}

/// The types of definitions with version numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "as in `Deployed`")]
pub enum DefinitionType {
    Process,
    Requirements,
    Decision,
    Form,
    File,
}

/// Keeps deployments from assigning the numbers up to `highest`. Definitions with these numbers
/// that are written afterwards do not become the latest version.
///
/// # Errors
/// If the transaction cannot be read.
pub fn reserve_versions(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    (of, id): (DefinitionType, &str),
    highest: i32,
) -> Result<(), StateError> {
    let (latest, numbered) = match of {
        DefinitionType::Process => (prefix::LATEST_PROCESSES, prefix::PROCESS_VERSIONS),
        DefinitionType::Requirements => (
            prefix::LATEST_DECISION_REQUIREMENTS,
            prefix::DECISION_REQUIREMENTS_VERSIONS,
        ),
        DefinitionType::Decision => (prefix::LATEST_DECISIONS, prefix::DECISION_VERSIONS),
        DefinitionType::Form => (prefix::LATEST_FORMS, prefix::FORM_VERSIONS),
        DefinitionType::File => (
            prefix::LATEST_PLAIN_RESOURCES,
            prefix::PLAIN_RESOURCE_VERSIONS,
        ),
    };
    Versions::new(latest, numbered).reserve(txn, tenant, id, highest)
}

/// Sets the counter of the last assigned key.
pub fn key_counter(txn: &mut dyn Txn, counter: u64) {
    keys::set_given(txn, counter);
}

/// Records the settings with which processes behave as they did in the other system.
pub fn settings(txn: &mut dyn Txn, settings: &values::Settings) {
    crate::tables::settings::set(txn, settings);
}
