//! An element: the properties common to all kinds, and the list of kinds.

use std::sync::Arc;

use skep_feel::Mappings;

use super::{
    AdHocSubProcess, BoundaryEvent, BusinessRuleTask, CallActivity, CatchEvent, EndEvent,
    EventBasedGateway, FlowIndex, ForkingGateway, Header, Job, Message, MultiInstance, Number,
    OutsideValue, ScriptTask, StartEvent, Text, ThrowEvent, Trigger, UserTask,
};

/// Index of an element in its process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ElementIndex(pub u32);

/// A flow node, or the process itself.
#[derive(Debug)]
pub struct Element {
    /// Its index in [`super::Process::elements`].
    pub index: ElementIndex,
    /// The id in the XML.
    pub id: Arc<str>,
    /// The name given by the modeller.
    pub name: Option<Arc<str>>,
    /// The process or sub-process that contains it; `None` for the process.
    pub flow_scope: Option<ElementIndex>,
    /// Sequence flows that lead here.
    pub incoming: Vec<FlowIndex>,
    /// Sequence flows that leave from here, in the order in which conditions are tried.
    pub outgoing: Vec<FlowIndex>,
    /// Boundary events attached to it.
    pub boundary_events: Vec<ElementIndex>,
    /// Input mappings, evaluated in order when the element is activated.
    pub inputs: Mappings,
    /// What the input mappings read from outside of the process.
    pub outside: Vec<OutsideValue>,
    /// Output mappings, evaluated in order when the element completes.
    pub outputs: Mappings,
    /// Execution listeners, which create jobs before or after the element's work.
    pub listeners: Vec<ExecutionListener>,
    /// Set for a multi-instance activity.
    pub multi_instance: Option<MultiInstance>,
    /// True for a compensation handler, which only compensation starts.
    pub is_for_compensation: bool,
    /// The kind of the element, with its properties.
    pub kind: ElementKind,
}

/// The kinds of elements, with their properties.
#[derive(Debug)]
pub enum ElementKind {
    /// The process itself.
    Process(Scope),
    /// An embedded sub-process.
    SubProcess(Scope),
    /// A sub-process started by an event in the enclosing scope; `start_events` contains exactly
    /// one element.
    EventSubProcess(Scope),
    /// A sub-process whose elements are activated in any order.
    AdHocSubProcess(Box<AdHocSubProcess>),
    /// The scope of what one activation in an ad-hoc sub-process has begun. It is not in the XML.
    AdHocInnerInstance(Scope),
    /// The beginning of a scope.
    StartEvent(StartEvent),
    /// Waits for an event.
    IntermediateCatchEvent(CatchEvent),
    /// Triggers an event or a job, then continues.
    IntermediateThrowEvent(ThrowEvent),
    /// Waits for an event while the activity that it is attached to is active.
    BoundaryEvent(BoundaryEvent),
    /// The end of a path.
    EndEvent(EndEvent),
    /// Work done by a job worker.
    ServiceTask(Job),
    /// Work done by a job worker.
    SendTask(Job),
    /// A FEEL expression, or work done by a job worker.
    ScriptTask(ScriptTask),
    /// A decision, or work done by a job worker.
    BusinessRuleTask(BusinessRuleTask),
    /// Work done by a person.
    UserTask(UserTask),
    /// Waits for a message.
    ReceiveTask(Message),
    /// Done outside of the engine, which passes through it.
    ManualTask,
    /// A task without a type; the engine passes through it.
    Task,
    /// Runs another process.
    CallActivity(CallActivity),
    /// Takes the first flow whose condition is true.
    ExclusiveGateway(ForkingGateway),
    /// Takes every flow whose condition is true.
    InclusiveGateway(ForkingGateway),
    /// Waits until all incoming flows were taken, then takes all outgoing ones.
    ParallelGateway,
    /// Takes the flow of the event that occurs first.
    EventBasedGateway(EventBasedGateway),
}

/// The content of a process or sub-process.
#[derive(Debug, Default)]
pub struct Scope {
    /// All direct children, including start events, boundary events and event sub-processes.
    pub children: Vec<ElementIndex>,
    /// All start events that are direct children.
    pub start_events: Vec<ElementIndex>,
    /// The start event without a trigger.
    pub none_start: Option<ElementIndex>,
    /// Event sub-processes that are direct children.
    pub event_sub_processes: Vec<ElementIndex>,
    /// Inclusive gateways with several incoming flows that are direct children.
    pub inclusive_joins: Vec<ElementIndex>,
}

/// A listener: a job that blocks an element before or after its work.
#[derive(Debug, Clone)]
pub struct ExecutionListener {
    /// Whether the listener runs before or after the element's work.
    pub event: ListenerEvent,
    /// Type of the job.
    pub job_type: Text,
    /// Retries of the job.
    pub retries: Number,
    /// Constant headers of this listener alone, which win over those of the element.
    pub headers: Vec<Header>,
}

/// When an execution listener runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListenerEvent {
    /// After the input mappings, before the work.
    Start,
    /// After the output mappings.
    End,
    /// Once for a multi-instance activity, before its collection is evaluated.
    BeforeAll,
    /// When a process instance is terminated, after everything in it.
    Cancel,
}

/// The kind of an element as named in records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "the names are those of BPMN")]
pub enum ElementType {
    Process,
    SubProcess,
    EventSubProcess,
    AdHocSubProcess,
    AdHocInnerInstance,
    StartEvent,
    IntermediateCatchEvent,
    IntermediateThrowEvent,
    BoundaryEvent,
    EndEvent,
    ServiceTask,
    SendTask,
    ScriptTask,
    BusinessRuleTask,
    UserTask,
    ReceiveTask,
    ManualTask,
    Task,
    CallActivity,
    ExclusiveGateway,
    InclusiveGateway,
    ParallelGateway,
    EventBasedGateway,
}

/// The type of an event as named in records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "the names are those of BPMN")]
pub enum EventType {
    None,
    Message,
    Timer,
    Signal,
    Error,
    Escalation,
    Link,
    Compensation,
    Terminate,
    Conditional,
}

impl Element {
    /// The listeners for this event, in the order in which they run.
    pub fn listeners_at(&self, event: ListenerEvent) -> impl Iterator<Item = &ExecutionListener> {
        self.listeners
            .iter()
            .filter(move |listener| listener.event == event)
    }

    /// The constant headers of its jobs.
    #[must_use]
    pub fn headers(&self) -> &[Header] {
        match &self.kind {
            ElementKind::UserTask(task) => &task.headers,
            ElementKind::ScriptTask(ScriptTask::Script(script)) => &script.headers,
            ElementKind::BusinessRuleTask(BusinessRuleTask::Decision(called)) => &called.headers,
            _ => self.job().map_or(&[][..], |job| &job.headers),
        }
    }

    /// The kind as named in records.
    #[must_use]
    pub fn element_type(&self) -> ElementType {
        match self.kind {
            ElementKind::Process(_) => ElementType::Process,
            ElementKind::SubProcess(_) => ElementType::SubProcess,
            ElementKind::EventSubProcess(_) => ElementType::EventSubProcess,
            ElementKind::AdHocSubProcess(_) => ElementType::AdHocSubProcess,
            ElementKind::AdHocInnerInstance(_) => ElementType::AdHocInnerInstance,
            ElementKind::StartEvent(_) => ElementType::StartEvent,
            ElementKind::IntermediateCatchEvent(_) => ElementType::IntermediateCatchEvent,
            ElementKind::IntermediateThrowEvent(_) => ElementType::IntermediateThrowEvent,
            ElementKind::BoundaryEvent(_) => ElementType::BoundaryEvent,
            ElementKind::EndEvent(_) => ElementType::EndEvent,
            ElementKind::ServiceTask(_) => ElementType::ServiceTask,
            ElementKind::SendTask(_) => ElementType::SendTask,
            ElementKind::ScriptTask(_) => ElementType::ScriptTask,
            ElementKind::BusinessRuleTask(_) => ElementType::BusinessRuleTask,
            ElementKind::UserTask(_) => ElementType::UserTask,
            ElementKind::ReceiveTask(_) => ElementType::ReceiveTask,
            ElementKind::ManualTask => ElementType::ManualTask,
            ElementKind::Task => ElementType::Task,
            ElementKind::CallActivity(_) => ElementType::CallActivity,
            ElementKind::ExclusiveGateway(_) => ElementType::ExclusiveGateway,
            ElementKind::InclusiveGateway(_) => ElementType::InclusiveGateway,
            ElementKind::ParallelGateway => ElementType::ParallelGateway,
            ElementKind::EventBasedGateway(_) => ElementType::EventBasedGateway,
        }
    }

    /// The event type as named in records; `None` for elements that are not events.
    #[must_use]
    pub fn event_type(&self) -> Option<EventType> {
        match &self.kind {
            ElementKind::IntermediateThrowEvent(throw) => Some(throw.event_type()),
            ElementKind::EndEvent(end) => Some(end.event_type()),
            _ => self.trigger().map(Trigger::event_type),
        }
    }

    /// The trigger of a start, catch or boundary event.
    #[must_use]
    pub fn trigger(&self) -> Option<&Trigger> {
        match &self.kind {
            ElementKind::StartEvent(start) => Some(&start.trigger),
            ElementKind::IntermediateCatchEvent(catch) => Some(&catch.trigger),
            ElementKind::BoundaryEvent(boundary) => Some(&boundary.trigger),
            _ => None,
        }
    }

    /// The message that an event or a receive task waits for.
    #[must_use]
    pub fn awaited_message(&self) -> Option<&Message> {
        match (&self.kind, self.trigger()) {
            (ElementKind::ReceiveTask(message), _) | (_, Some(Trigger::Message(message))) => {
                Some(message)
            }
            _ => None,
        }
    }

    /// The content of a process or sub-process; `None` for other elements.
    #[must_use]
    pub fn scope(&self) -> Option<&Scope> {
        match &self.kind {
            ElementKind::Process(scope)
            | ElementKind::SubProcess(scope)
            | ElementKind::EventSubProcess(scope)
            | ElementKind::AdHocInnerInstance(scope) => Some(scope),
            ElementKind::AdHocSubProcess(model) => Some(&model.scope),
            _ => None,
        }
    }

    /// The job of an element whose work is done by a job worker. (User tasks have their own:
    /// [`UserTask`].)
    #[must_use]
    pub fn job(&self) -> Option<&Job> {
        match &self.kind {
            ElementKind::ServiceTask(job)
            | ElementKind::SendTask(job)
            | ElementKind::ScriptTask(ScriptTask::Job(job))
            | ElementKind::BusinessRuleTask(BusinessRuleTask::Job(job))
            | ElementKind::IntermediateThrowEvent(ThrowEvent::Message(job))
            | ElementKind::EndEvent(EndEvent::Message(job)) => Some(job),
            ElementKind::AdHocSubProcess(model) => model.job.as_ref(),
            _ => None,
        }
    }

    pub(super) fn job_mut(&mut self) -> Option<&mut Job> {
        match &mut self.kind {
            ElementKind::ServiceTask(job)
            | ElementKind::SendTask(job)
            | ElementKind::ScriptTask(ScriptTask::Job(job))
            | ElementKind::BusinessRuleTask(BusinessRuleTask::Job(job))
            | ElementKind::IntermediateThrowEvent(ThrowEvent::Message(job))
            | ElementKind::EndEvent(EndEvent::Message(job)) => Some(job),
            ElementKind::AdHocSubProcess(model) => model.job.as_mut(),
            _ => None,
        }
    }
}
