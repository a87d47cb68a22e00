//! DMN: parses XML into decision models, which are compiled once and evaluated with variables.
//!
//! `read` finds the DMN elements in a tree, [`Model::parse`] resolves the requirements and compiles
//! the boxed expressions of each node to a FEEL program, and [`Model::evaluate`] evaluates the
//! requirements of a decision and then the decision itself.
//!
//! Invariants:
//! - For any input, parsing and evaluation end within bounded time and memory; recursion over
//!   structures that a user can nest is limited to depths that fit into a small stack.
//! - The requirements of a model have no cycles.
//! - The same model, variables, time and seed give the same result.
//!
//! This crate does not depend on BPMN, state or records. Java and PMML functions are never
//! executed.

mod compile;
mod evaluate;
pub mod limits;
mod model;
mod read;

pub use evaluate::{EvaluatedDecision, FailedDecision, Outcome};
pub use model::{Decision, DecisionLogic, Model};
pub use read::table::{Part, TableParts};
pub use skep_feel::Dialect;
pub use skep_xml::{Problem, Reason, Rejection};
