//! Ad-hoc sub-processes: their elements are activated in any order, repeatedly, or not at all.

use std::sync::Arc;

use skep_feel::Expression;

use super::{ElementIndex, Job, Scope};

/// What the id of the inner instances adds to that of their sub-process.
pub const INNER_INSTANCE: &str = "#innerInstance";

/// An ad-hoc sub-process.
///
/// Each element that is activated in it runs in an *inner instance*: a scope of its own, with
/// everything that follows from the element.
#[derive(Debug)]
pub struct AdHocSubProcess {
    /// What is directly in the sub-process: the element of its inner instances, event sub-processes,
    /// and the joining gateways at which paths from different inner instances meet.
    pub scope: Scope,
    /// The element of its inner instances.
    pub inner: ElementIndex,
    /// The elements that can be activated: those that no sequence flow leads to. In ascending
    /// order.
    pub activatable: Vec<ElementIndex>,
    /// What there is to know about these elements, as a JSON list.
    pub description: Arc<str>,
    /// Ids of the elements that are activated at the beginning.
    pub active_elements: Option<Expression>,
    /// The job of the worker that decides what is activated, and when the sub-process completes.
    /// Without it, the sub-process itself decides.
    pub job: Option<Job>,
    /// What is collected from the inner instances.
    pub output: Option<CollectedOutput>,
    /// Evaluated at the end of each inner instance. Without it, the sub-process completes when
    /// nothing in it is active any more.
    pub completion_condition: Option<Expression>,
    /// Whether the other inner instances are terminated when the condition is true.
    pub cancels_remaining: bool,
}

/// Results that an ad-hoc sub-process collects, in the order in which they come.
#[derive(Debug)]
pub struct CollectedOutput {
    /// The variable with the results.
    pub collection: Arc<str>,
    /// Evaluated at the end of each inner instance.
    pub element: Expression,
    /// The variable that `element` reads, if it is a plain name or a path. It starts as null in each
    /// inner instance.
    pub element_variable: Option<Arc<str>>,
}
