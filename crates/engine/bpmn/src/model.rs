//! The executable model of a process. The engine only reads it.
//!
//! Contains only the types; [`crate::parse`] is the only place that builds them.
//!
//! Invariants of every [`Process`] that `parse` returns:
//! - `elements[0]` is the process itself, and the outermost flow scope of every other element.
//! - Every [`ElementIndex`] and [`FlowIndex`] inside a process is valid in that process.
//! - `elements[i].index == i` and `flows[i].index == i`.
//! - Expressions are parsed; static values are parsed and valid.
//! - Lists keep the order of the XML document, which is the order of evaluation.
//!
//! Deliberately absent: positions of shapes, documentation, and everything else that does not
//! affect the execution.

mod ad_hoc;
mod element;
mod events;
mod gateways;
mod multi_instance;
mod order;
pub(crate) mod outside;
mod process;
mod tasks;
mod text;

pub use ad_hoc::{AdHocSubProcess, CollectedOutput, INNER_INSTANCE};
pub use element::{
    Element, ElementIndex, ElementKind, ElementType, EventType, ExecutionListener, ListenerEvent,
    Scope,
};
pub use events::{
    BoundaryEvent, CatchEvent, Compensation, Condition, EndEvent, ErrorThrow, EscalationThrow,
    Message, StartEvent, ThrowEvent, Timer, TimerSource, Trigger, VariableEvent,
};
pub use gateways::{EventBasedGateway, ForkingGateway};
pub use multi_instance::MultiInstance;
pub use outside::{OutsideValue, pointer, secrets_in};
pub use process::{Flow, FlowIndex, Process, UserTaskForm};
pub use tasks::{
    Binding, BusinessRuleTask, CallActivity, Candidates, Decision, Form, FormReference, Header,
    Job, LinkedResource, Script, ScriptTask, TaskEvent, TaskListener, UserTask,
    UserTaskImplementation,
};
pub use text::{Number, Text};
