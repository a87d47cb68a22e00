//! Element instances during an evaluation: read once, changed in memory, and written at the end.
//!
//! Most element instances (events, gateways) exist only for part of an evaluation, so they never
//! reach the transaction.
//!
//! **Invariant**: an [`ElementInstance`] is a copy. Its constant fields can be read from the copy.
//! Changes are made through [`Instances::change`], and changing fields have to be read again.

use std::collections::BTreeMap;
use std::sync::Arc;

use skep_bpmn::model::{Element, ElementIndex, ElementKind, ElementType, EventType, Flow, Process};
use skep_protocol::Key;
use skep_protocol::values::{self, BpmnElementType, BpmnEventType};
use skep_state::{Read, StateError, Txn};

use crate::definitions::{Definition, Definitions};
use crate::result::Result;
use crate::tables::element_instances::{
    self, ElementState, Given, Repetition, StoredElementInstance, Trace,
};

/// An instance of an element.
#[derive(Debug, Clone)]
pub(crate) struct ElementInstance {
    /// Its key.
    pub key: Key,
    /// Process definition.
    pub process: Arc<Definition>,
    /// The element.
    pub element: ElementIndex,
    /// Process instance.
    pub process_instance_key: Key,
    /// The containing scope; [`Key::NONE`] for the process instance.
    pub flow_scope_key: Key,
    /// Calling process instance.
    pub parent_process_instance_key: Key,
    /// Calling element instance.
    pub parent_element_instance_key: Key,
    /// Its lifecycle state.
    pub state: ElementState,
    /// Number of element instances in it.
    pub children: u32,
    /// Number of tokens in it that are on their way to an element or waiting at a gateway.
    pub tokens: u32,
    /// Its job.
    pub job_key: Key,
    /// Its user task, if the engine manages it.
    pub user_task_key: Key,
    /// The event that interrupts it.
    pub interrupted_by: Option<ElementIndex>,
    /// Whether it has local variables.
    pub has_variables: bool,
    /// Whether triggers are queued in it.
    pub has_triggers: bool,
    /// Whether a client waits for its result.
    pub has_awaited_result: bool,
    /// The called process instance, until that has ended.
    pub called_process_instance_key: Key,
    /// Number of calls between the root process instance and this one.
    pub call_depth: u32,
    /// Whether it is the body of a multi-instance activity, and not a repetition.
    is_body: bool,
    /// Whether it completes early, while everything in it is being terminated.
    pub finishes_early: bool,
    /// For the body of a multi-instance activity its progress, for a repetition its number.
    pub repetition: Repetition,
    /// Number of execution listeners completed in the current step.
    pub listeners_done: u32,
    /// For a compensation handler: the subscription of the compensated activity.
    pub compensation_key: Key,
    /// What a client has given to its process instance, if it has.
    pub given: Option<Arc<Given>>,
    /// For an ad-hoc sub-process: whether the condition for its end was true the last time.
    pub is_fulfilled: bool,
    /// For a process instance: whether it has agent instances.
    pub has_agents: bool,
    /// Only if it is traced: when it began, in epoch milliseconds.
    pub started_at: i64,
    /// For a scope: whether its subscriptions are still to be opened, after its start event.
    pub subscribes_later: bool,
}

impl ElementInstance {
    /// Creates an element instance in a flow scope.
    pub fn new(key: Key, scope: &ElementInstance, element: ElementIndex) -> ElementInstance {
        let mut instance =
            ElementInstance::root(scope.process_instance_key, Arc::clone(&scope.process));
        instance.key = key;
        instance.element = element;
        instance.state = ElementState::Activating;
        instance.flow_scope_key = scope.key;
        instance.parent_process_instance_key = scope.parent_process_instance_key;
        instance.parent_element_instance_key = scope.parent_element_instance_key;
        instance.call_depth = scope.call_depth;
        instance.given = scope.given.clone();
        instance.is_body = scope.has_body_for(element);
        instance
    }

    /// Creates a process instance for a call activity.
    pub fn called(key: Key, process: Arc<Definition>, caller: &ElementInstance) -> ElementInstance {
        let mut instance = ElementInstance::root(key, process);
        instance.parent_process_instance_key = caller.process_instance_key;
        instance.parent_element_instance_key = caller.key;
        instance.call_depth = caller.call_depth + 1;
        let given = caller.given.as_ref().and_then(|given| given.to_called());
        instance.given = given.map(Arc::new);
        instance
    }

    /// Creates a process instance.
    pub fn root(key: Key, process: Arc<Definition>) -> ElementInstance {
        ElementInstance {
            key,
            process,
            element: Process::ROOT,
            process_instance_key: key,
            flow_scope_key: Key::NONE,
            parent_process_instance_key: Key::NONE,
            parent_element_instance_key: Key::NONE,
            state: ElementState::Created,
            children: 0,
            tokens: 0,
            job_key: Key::NONE,
            user_task_key: Key::NONE,
            interrupted_by: None,
            has_variables: false,
            has_triggers: false,
            has_awaited_result: false,
            called_process_instance_key: Key::NONE,
            call_depth: 0,
            is_body: false,
            finishes_early: false,
            repetition: Repetition::default(),
            listeners_done: 0,
            compensation_key: Key::NONE,
            given: None,
            is_fulfilled: false,
            has_agents: false,
            started_at: 0,
            subscribes_later: false,
        }
    }

    /// Its element.
    pub fn element(&self) -> &Element {
        self.process.element(self.element)
    }

    /// Whether it is the process instance itself.
    pub fn is_process(&self) -> bool {
        self.element == Process::ROOT
    }

    /// Whether nothing in it is active.
    pub fn is_idle(&self) -> bool {
        self.children == 0 && self.tokens == 0
    }

    /// Whether it is the body of a multi-instance activity.
    pub fn is_body(&self) -> bool {
        self.is_body
    }

    /// Whether it is a repetition of a multi-instance activity.
    pub fn is_repetition(&self) -> bool {
        !self.is_body && self.element().multi_instance.is_some()
    }

    /// Whether an element in it starts with the body of a multi-instance activity.
    fn has_body_for(&self, element: ElementIndex) -> bool {
        self.element != element && self.process.element(element).multi_instance.is_some()
    }

    /// The boundary events of its element; those of a multi-instance activity belong to the body.
    pub fn boundary_events(&self) -> &[ElementIndex] {
        if self.is_repetition() {
            return &[];
        }
        &self.element().boundary_events
    }

    /// The start events of the event sub-processes directly in this scope.
    pub fn event_sub_process_starts(&self) -> impl Iterator<Item = ElementIndex> + '_ {
        let scope = self.element().scope().filter(|_| !self.is_body);
        let found = scope
            .into_iter()
            .flat_map(|scope| &scope.event_sub_processes);
        found.filter_map(|&index| {
            let scope = self.process.element(index).scope()?;
            scope.start_events.first().copied()
        })
    }

    /// If it is an event-based gateway: the events for which it waits.
    pub fn events_behind_gateway(&self) -> &[ElementIndex] {
        match &self.element().kind {
            ElementKind::EventBasedGateway(gateway) => &gateway.events,
            _ => &[],
        }
    }

    /// Whether it waits for an event itself, as a catch event or receive task does.
    pub fn awaits_itself(&self) -> bool {
        match &self.element().kind {
            ElementKind::IntermediateCatchEvent(catch) => !catch.behind_event_based_gateway,
            ElementKind::ReceiveTask(_) => !self.is_body,
            _ => false,
        }
    }

    /// Whether one of its boundary events has interrupted it.
    pub fn is_interrupted_from_outside(&self) -> bool {
        self.interrupted_by.is_some_and(|event| {
            let event = self.process.element(event);
            matches!(event.kind, ElementKind::BoundaryEvent(_))
        })
    }

    /// Whether an element in it may be activated and completed: the scope is active, and not being
    /// emptied.
    pub fn admits(&self, element: ElementIndex) -> bool {
        self.state == ElementState::Activated
            && !self.finishes_early
            && self
                .interrupted_by
                .is_none_or(|event| self.process.element(event).flow_scope == Some(element))
    }

    /// Whether it is the root instance to which restored messages belong.
    pub fn has_inbox(&self) -> bool {
        self.given.as_ref().map(|given| given.inbox) == Some(self.key.0)
    }

    /// The tags of its process instance.
    pub fn tags(&self) -> Vec<String> {
        let given = self.given.as_ref();
        given.map_or_else(Vec::new, |given| given.tags.clone())
    }

    /// The business id of its process instance.
    pub fn business_id(&self) -> String {
        let given = self.given.as_ref();
        given.map_or_else(String::new, |given| given.business_id.clone())
    }

    /// The trace of its process instance, if that is sampled.
    pub fn trace(&self) -> Option<&Trace> {
        self.given.as_ref()?.trace.as_ref()
    }

    /// Its record value.
    pub fn value(&self) -> values::ProcessInstance {
        value_of(self, self.element(), self.is_body)
    }

    /// The record value of an element to be activated in it.
    pub fn child_value(&self, element: ElementIndex) -> values::ProcessInstance {
        let child = self.process.element(element);
        values::ProcessInstance {
            flow_scope_key: self.key.0,
            ..value_of(self, child, self.has_body_for(element))
        }
    }

    /// The record value of a sequence flow that leaves it.
    pub fn flow_value(&self, flow: &Flow) -> values::ProcessInstance {
        values::ProcessInstance {
            element_id: (&flow.id).into(),
            element_type: BpmnElementType::SequenceFlow.into(),
            event_type: BpmnEventType::Unspecified.into(),
            ..value_of(self, self.element(), false)
        }
    }

    pub fn from_stored(
        key: Key,
        process: Arc<Definition>,
        stored: &StoredElementInstance,
    ) -> Option<ElementInstance> {
        let element = match stored.element_type() {
            BpmnElementType::Process => Process::ROOT,
            _ => process.element_by_id(&stored.element_id)?.index,
        };
        let interrupted_by = match stored.interrupted_by.as_str() {
            "" => None,
            id => Some(process.element_by_id(id)?.index),
        };
        Some(ElementInstance {
            key,
            process,
            element,
            process_instance_key: Key(stored.process_instance_key),
            flow_scope_key: Key(stored.flow_scope_key),
            parent_process_instance_key: Key(stored.parent_process_instance_key),
            parent_element_instance_key: Key(stored.parent_element_instance_key),
            state: stored.state(),
            children: stored.children,
            tokens: stored.tokens,
            job_key: key_or_none(stored.job_key),
            user_task_key: key_or_none(stored.user_task_key),
            interrupted_by,
            has_variables: stored.has_variables,
            has_triggers: stored.has_triggers,
            has_awaited_result: stored.has_awaited_result,
            called_process_instance_key: key_or_none(stored.called_process_instance_key),
            call_depth: stored.call_depth,
            is_body: stored.element_type() == BpmnElementType::MultiInstanceBody,
            finishes_early: stored.finishes_early,
            repetition: stored.repetition.unwrap_or_default(),
            listeners_done: stored.listeners_done,
            compensation_key: key_or_none(stored.compensation_key),
            given: stored.given.clone().map(Arc::new),
            is_fulfilled: stored.is_fulfilled,
            has_agents: stored.has_agents,
            started_at: stored.started_at,
            subscribes_later: stored.subscribes_later,
        })
    }

    /// The type of its element, or the type of a multi-instance body, in the record stream.
    pub fn element_type(&self) -> BpmnElementType {
        match self.is_body {
            true => BpmnElementType::MultiInstanceBody,
            false => element_type(self.element()),
        }
    }

    fn to_stored(&self) -> StoredElementInstance {
        let element = self.element();
        let interrupted_by = self
            .interrupted_by
            .map(|index| self.process.element(index).id.to_string());
        StoredElementInstance {
            process_definition_key: self.process.key.0,
            process_instance_key: self.process_instance_key.0,
            element_id: (&element.id).into(),
            element_type: self.element_type().into(),
            flow_scope_key: self.flow_scope_key.0,
            parent_process_instance_key: self.parent_process_instance_key.0,
            parent_element_instance_key: self.parent_element_instance_key.0,
            state: self.state.into(),
            children: self.children,
            tokens: self.tokens,
            job_key: self.job_key.0.max(0),
            user_task_key: self.user_task_key.0.max(0),
            interrupted_by: interrupted_by.unwrap_or_default(),
            has_variables: self.has_variables,
            has_triggers: self.has_triggers,
            has_awaited_result: self.has_awaited_result,
            called_process_instance_key: self.called_process_instance_key.0.max(0),
            call_depth: self.call_depth,
            finishes_early: self.finishes_early,
            compensation_key: self.compensation_key.0.max(0),
            repetition: (self.repetition != Repetition::default()).then_some(self.repetition),
            listeners_done: self.listeners_done,
            given: self.given.as_deref().cloned(),
            is_fulfilled: self.is_fulfilled,
            has_agents: self.has_agents,
            started_at: self.started_at,
            subscribes_later: self.subscribes_later,
        }
    }
}

/// A missing key is stored as 0, which takes no space.
fn key_or_none(stored: i64) -> Key {
    if stored == 0 { Key::NONE } else { Key(stored) }
}

fn value_of(
    instance: &ElementInstance,
    element: &Element,
    is_body: bool,
) -> values::ProcessInstance {
    let element_type = match is_body {
        true => BpmnElementType::MultiInstanceBody,
        false => element_type(element),
    };
    let event_type = match element.kind {
        _ if element.is_for_compensation && is_body == element.multi_instance.is_some() => {
            BpmnEventType::Compensation
        }
        ElementKind::ReceiveTask(_) if !is_body => BpmnEventType::Message,
        _ => event_type(element),
    };
    values::ProcessInstance {
        bpmn_process_id: (&instance.process.id).into(),
        version: instance.process.version,
        process_definition_key: instance.process.key.0,
        process_instance_key: instance.process_instance_key.0,
        element_id: (&element.id).into(),
        flow_scope_key: instance.flow_scope_key.0,
        element_type: element_type.into(),
        event_type: event_type.into(),
        parent_process_instance_key: instance.parent_process_instance_key.0,
        parent_element_instance_key: instance.parent_element_instance_key.0,
        tags: instance.tags(),
        business_id: instance.business_id(),
    }
}

/// The type of an element in the record stream.
pub(crate) fn element_type(element: &Element) -> BpmnElementType {
    match element.element_type() {
        ElementType::Process => BpmnElementType::Process,
        ElementType::SubProcess => BpmnElementType::SubProcess,
        ElementType::EventSubProcess => BpmnElementType::EventSubProcess,
        ElementType::AdHocSubProcess => BpmnElementType::AdHocSubProcess,
        ElementType::AdHocInnerInstance => BpmnElementType::AdHocSubProcessInnerInstance,
        ElementType::StartEvent => BpmnElementType::StartEvent,
        ElementType::IntermediateCatchEvent => BpmnElementType::IntermediateCatchEvent,
        ElementType::IntermediateThrowEvent => BpmnElementType::IntermediateThrowEvent,
        ElementType::BoundaryEvent => BpmnElementType::BoundaryEvent,
        ElementType::EndEvent => BpmnElementType::EndEvent,
        ElementType::ServiceTask => BpmnElementType::ServiceTask,
        ElementType::SendTask => BpmnElementType::SendTask,
        ElementType::ScriptTask => BpmnElementType::ScriptTask,
        ElementType::BusinessRuleTask => BpmnElementType::BusinessRuleTask,
        ElementType::UserTask => BpmnElementType::UserTask,
        ElementType::ReceiveTask => BpmnElementType::ReceiveTask,
        ElementType::ManualTask => BpmnElementType::ManualTask,
        ElementType::Task => BpmnElementType::Task,
        ElementType::CallActivity => BpmnElementType::CallActivity,
        ElementType::ExclusiveGateway => BpmnElementType::ExclusiveGateway,
        ElementType::InclusiveGateway => BpmnElementType::InclusiveGateway,
        ElementType::ParallelGateway => BpmnElementType::ParallelGateway,
        ElementType::EventBasedGateway => BpmnElementType::EventBasedGateway,
    }
}

/// The type of an element's event in the record stream.
pub(crate) fn event_type(element: &Element) -> BpmnEventType {
    match element.event_type() {
        None => BpmnEventType::Unspecified,
        Some(EventType::None) => BpmnEventType::None,
        Some(EventType::Message) => BpmnEventType::Message,
        Some(EventType::Timer) => BpmnEventType::Timer,
        Some(EventType::Signal) => BpmnEventType::Signal,
        Some(EventType::Error) => BpmnEventType::Error,
        Some(EventType::Escalation) => BpmnEventType::Escalation,
        Some(EventType::Link) => BpmnEventType::Link,
        Some(EventType::Compensation) => BpmnEventType::Compensation,
        Some(EventType::Terminate) => BpmnEventType::Terminate,
        Some(EventType::Conditional) => BpmnEventType::Conditional,
    }
}

/// The relation of an element instance in memory to the transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// It is not in the transaction.
    New,
    /// The transaction has the same version.
    Same,
    /// The transaction has an older version.
    Changed,
}

#[derive(Debug)]
struct Slot {
    /// `None` after its removal.
    instance: Option<ElementInstance>,
    flow_scope_key: Key,
    /// The process definition that the transaction has for it.
    definition: Key,
    origin: Origin,
}

/// The element instances used in an evaluation.
#[derive(Debug, Default)]
pub(crate) struct Instances {
    slots: BTreeMap<Key, Slot>,
}

impl Instances {
    /// A copy of the element instance with this key.
    pub fn get(
        &mut self,
        state: &dyn Read,
        definitions: &mut Definitions,
        key: Key,
    ) -> Result<Option<ElementInstance>> {
        // The flow scope of a process instance. Only the store could tell that it is missing.
        if key == Key::NONE {
            return Ok(None);
        }
        if let Some(slot) = self.slots.get(&key) {
            return Ok(slot.instance.clone());
        }
        let Some(stored) = element_instances::get(state, key)? else {
            return Ok(None);
        };
        let corrupt = |reason: &str| {
            StateError::Corrupt {
            place: format!("element instance {key} ('{}')", stored.element_id),
            reason: reason.to_owned(),
            mend: "Restore the partition from a backup, or remove this replica's data so that it is fetched again".to_owned(),
        }
        };
        let process = definitions
            .process(state, Key(stored.process_definition_key))?
            .ok_or_else(|| corrupt("its process definition is missing"))?;
        let instance = ElementInstance::from_stored(key, process, &stored)
            .ok_or_else(|| corrupt("its process definition does not have its element"))?;
        let (flow_scope_key, definition) = (instance.flow_scope_key, instance.process.key);
        self.slots.insert(
            key,
            Slot {
                instance: Some(instance.clone()),
                flow_scope_key,
                definition,
                origin: Origin::Same,
            },
        );
        Ok(Some(instance))
    }

    /// The element instance with this key, if it is in memory.
    pub fn loaded(&self, key: Key) -> Option<&ElementInstance> {
        self.slots.get(&key)?.instance.as_ref()
    }

    /// Adds a new element instance.
    pub fn add(&mut self, instance: ElementInstance) {
        let (key, flow_scope_key) = (instance.key, instance.flow_scope_key);
        let definition = instance.process.key;
        let before = self.slots.insert(
            key,
            Slot {
                instance: Some(instance),
                flow_scope_key,
                definition,
                origin: Origin::New,
            },
        );
        assert!(
            before.is_none(),
            "element instance {key} is created but exists"
        );
    }

    /// Changes an element instance that this evaluation has read.
    pub fn change(&mut self, key: Key, change: impl FnOnce(&mut ElementInstance)) {
        let slot = self.slots.get_mut(&key);
        let slot =
            slot.unwrap_or_else(|| panic!("element instance {key} is changed before it was read"));
        let instance = slot.instance.as_mut();
        change(
            instance.unwrap_or_else(|| panic!("element instance {key} is changed after its end")),
        );
        if slot.origin == Origin::Same {
            slot.origin = Origin::Changed;
        }
    }

    /// Removes an element instance that this evaluation has read.
    pub fn remove(&mut self, key: Key) {
        let slot = self.slots.get_mut(&key);
        let slot =
            slot.unwrap_or_else(|| panic!("element instance {key} is removed before it was read"));
        assert!(
            slot.instance.take().is_some(),
            "element instance {key} is removed twice"
        );
        if slot.origin == Origin::Same {
            slot.origin = Origin::Changed;
        }
    }

    /// Forgets all element instances. Unlike `BTreeMap::clear`, this keeps the map's first node.
    pub fn clear(&mut self) {
        self.slots.retain(|_, _| false);
    }

    /// Writes all changes to the transaction.
    pub fn flush(&mut self, txn: &mut dyn Txn) {
        self.slots.retain(|&key, slot| {
            match (&slot.instance, slot.origin) {
                (Some(instance), Origin::New) => {
                    element_instances::create(txn, key, &instance.to_stored())
                }
                (Some(instance), Origin::Changed) => {
                    element_instances::update(txn, key, &instance.to_stored(), slot.definition);
                    slot.definition = instance.process.key;
                }
                (None, Origin::Changed | Origin::Same) => {
                    element_instances::delete(txn, key, slot.flow_scope_key, slot.definition)
                }
                (None, Origin::New) | (Some(_), Origin::Same) => {}
            }
            slot.origin = Origin::Same;
            slot.instance.is_some()
        });
    }
}
