//! Multi-instance activities.

use std::sync::Arc;

use skep_feel::Expression;

/// Executes an activity once for each item of a list.
#[derive(Debug)]
pub struct MultiInstance {
    /// Whether the items are processed one after the other or all at once.
    pub sequential: bool,
    /// Must evaluate to a list.
    pub input_collection: Expression,
    /// Local variable that contains the item.
    pub input_element: Option<Arc<str>>,
    /// Variable that collects the results; set if and only if `output_element` is set.
    pub output_collection: Option<Arc<str>>,
    /// Evaluated at the end of each inner instance.
    pub output_element: Option<Expression>,
    /// The variable that `output_element` reads, if it is a plain name or a path. It starts as null
    /// in each inner instance unless it is the input element or the loop counter.
    pub output_element_variable: Option<Arc<str>>,
    /// Completes the whole activity if it is true after an inner instance has completed.
    pub completion_condition: Option<Expression>,
}
