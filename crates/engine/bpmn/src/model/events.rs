//! Events: their triggers, and the events that they throw.

use std::sync::Arc;

use skep_feel::Expression;

use super::{ElementIndex, EventType, Job, Text};
use crate::timer::{Cycle, Date, Duration};

/// The trigger of a start, catch or boundary event.
#[derive(Debug)]
pub enum Trigger {
    /// No trigger: the start event is reached when its scope is entered.
    None,
    /// A message.
    Message(Message),
    /// A point in time.
    Timer(Timer),
    /// A broadcast signal with this name. Constant on start events of a process.
    Signal(Text),
    /// A thrown error with this code; `None` catches every error.
    Error(Option<Arc<str>>),
    /// A thrown escalation with this code; `None` catches every escalation.
    Escalation(Option<Arc<str>>),
    /// A link throw event with this name in the same flow scope.
    Link(Arc<str>),
    /// Compensation of the activity that the event is attached to; this element is the handler.
    Compensation(ElementIndex),
    /// Variables with which this condition holds.
    Condition(Condition),
}

/// A message that an event waits for.
#[derive(Debug, Clone)]
pub struct Message {
    /// The message name. Constant on start events of a process.
    pub name: Text,
    /// `None` only on start events of a process.
    pub correlation_key: Option<Expression>,
}

/// A condition that an event waits for.
#[derive(Debug)]
pub struct Condition {
    /// The event is triggered when this is true.
    pub expression: Expression,
    /// After which changes of its variables it is evaluated again; empty for all. A start event of
    /// a process is evaluated for clients only.
    pub variable_events: Vec<VariableEvent>,
}

/// A kind of change of a variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of Zeebe")]
pub enum VariableEvent {
    Create,
    Update,
}

/// When a timer is due.
#[derive(Debug, Clone)]
pub enum Timer {
    /// After this duration, counted from the activation of the event.
    Duration(TimerSource<Duration>),
    /// At this instant.
    Date(TimerSource<Date>),
    /// Repeatedly.
    Cycle(TimerSource<Cycle>),
}

/// A time that is constant or computed when the event is activated.
#[derive(Debug, Clone)]
pub enum TimerSource<T> {
    /// Known at deployment.
    Static(T),
    /// Evaluated in the scope of the event. Contains no variables on start events of a process.
    Expression(Expression),
}

/// The beginning of a scope.
#[derive(Debug)]
pub struct StartEvent {
    /// The trigger.
    pub trigger: Trigger,
    /// Whether the event ends all other work in the enclosing scope; only relevant in an event
    /// sub-process.
    pub interrupting: bool,
}

/// An intermediate event that waits.
#[derive(Debug)]
pub struct CatchEvent {
    /// The trigger: a message, timer, signal, link or condition.
    pub trigger: Trigger,
    /// True directly after an event-based gateway, which waits on behalf of this event.
    pub behind_event_based_gateway: bool,
}

/// An event attached to an activity.
#[derive(Debug)]
pub struct BoundaryEvent {
    /// The activity that the event is attached to.
    pub attached_to: ElementIndex,
    /// The trigger.
    pub trigger: Trigger,
    /// Whether it ends the activity.
    pub interrupting: bool,
}

/// An intermediate event that triggers something and continues.
#[derive(Debug)]
pub enum ThrowEvent {
    /// Does nothing.
    None,
    /// Creates a job: Zeebe does not publish messages from a process.
    Message(Job),
    /// Broadcasts a signal with this name.
    Signal(Text),
    /// Throws an escalation.
    Escalation(EscalationThrow),
    /// Continues at this catch event with the same link name.
    Link(ElementIndex),
    /// Compensates completed activities.
    Compensation(Compensation),
}

/// The end of a path.
#[derive(Debug)]
pub enum EndEvent {
    /// Only ends the path.
    None,
    /// Creates a job: Zeebe does not publish messages from a process.
    Message(Job),
    /// Broadcasts a signal with this name.
    Signal(Text),
    /// Throws an error.
    Error(ErrorThrow),
    /// Throws an escalation.
    Escalation(EscalationThrow),
    /// Terminates everything else in the flow scope.
    Terminate,
    /// Compensates completed activities.
    Compensation(Compensation),
}

/// The error that an end event throws.
#[derive(Debug, Clone)]
pub struct ErrorThrow {
    /// The error code.
    pub code: Text,
}

/// The escalation that an event throws.
#[derive(Debug, Clone)]
pub struct EscalationThrow {
    /// The escalation code.
    pub code: Text,
}

/// The target of a compensation throw event.
#[derive(Debug, Clone, Copy)]
pub struct Compensation {
    /// The activity to compensate; `None` for all completed activities of the flow scope.
    pub activity: Option<ElementIndex>,
}

impl Trigger {
    /// The event type as named in records.
    #[must_use]
    pub fn event_type(&self) -> EventType {
        match self {
            Trigger::None => EventType::None,
            Trigger::Message(_) => EventType::Message,
            Trigger::Timer(_) => EventType::Timer,
            Trigger::Signal(_) => EventType::Signal,
            Trigger::Error(_) => EventType::Error,
            Trigger::Escalation(_) => EventType::Escalation,
            Trigger::Link(_) => EventType::Link,
            Trigger::Compensation(_) => EventType::Compensation,
            Trigger::Condition(_) => EventType::Conditional,
        }
    }
}

impl Condition {
    /// The condition as the modeller wrote it.
    #[must_use]
    pub fn text(&self) -> String {
        format!("={}", self.expression.source())
    }

    /// Whether it is evaluated again after such a change.
    #[must_use]
    pub fn heeds(&self, event: VariableEvent) -> bool {
        self.variable_events.is_empty() || self.variable_events.contains(&event)
    }
}

impl VariableEvent {
    /// The kind of change with this name in a model.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        [VariableEvent::Create, VariableEvent::Update]
            .into_iter()
            .find(|event| event.name() == name)
    }

    /// Its name in models and records.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            VariableEvent::Create => "create",
            VariableEvent::Update => "update",
        }
    }
}

impl ThrowEvent {
    /// The event type as named in records.
    #[must_use]
    pub fn event_type(&self) -> EventType {
        match self {
            ThrowEvent::None => EventType::None,
            ThrowEvent::Message(_) => EventType::Message,
            ThrowEvent::Signal(_) => EventType::Signal,
            ThrowEvent::Escalation(_) => EventType::Escalation,
            ThrowEvent::Link(_) => EventType::Link,
            ThrowEvent::Compensation(_) => EventType::Compensation,
        }
    }
}

impl EndEvent {
    /// The event type as named in records.
    #[must_use]
    pub fn event_type(&self) -> EventType {
        match self {
            EndEvent::None => EventType::None,
            EndEvent::Message(_) => EventType::Message,
            EndEvent::Signal(_) => EventType::Signal,
            EndEvent::Error(_) => EventType::Error,
            EndEvent::Escalation(_) => EventType::Escalation,
            EndEvent::Terminate => EventType::Terminate,
            EndEvent::Compensation(_) => EventType::Compensation,
        }
    }
}
