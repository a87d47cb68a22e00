//! Changes of the layout, as pure functions: `docs/internals/scaling.md`.
//!
//! **Invariants**
//! - A plan is checked as a whole before it enters the record.
//! - Every edit of the record names its step, so a repeated or late one has no effect.
//! - A partition always has a voter, and its new replicas join before old ones leave.

mod placement;
mod plan;
mod steps;

pub use plan::{Facts, PlanError, plan, plan_forced};
pub use steps::{StepId, abort, begin, cancel, complete, expected_layout, start};
