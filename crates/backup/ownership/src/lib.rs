//! Decides which cluster may serve and write to a backup store: `docs/guides/backup/ownership.md`.
//!
//! A broker observes [`Facts`], calls [`step`], publishes the [`Permit`], executes the [`Action`],
//! and repeats. Every action can be repeated, and any broker of the cluster can take the next one.
//!
//! **Invariants**
//! - A cluster that reaches its store accepts commands only while it has the writer session.
//! - Two clusters never append to one log archive at once, unless both have restarted superseded.
//! - A log with work that the current one lacks is an open branch, unless an operator has left it.
//!
//! **Absent on purpose**: requests, locks and clocks.

mod decision;
mod facts;
mod lineage;
mod permit;

pub use decision::{Action, Beginning, Decision, ForkChange, answers, step};
pub use facts::*;
pub use permit::{Access, Admission, Permit, State};
pub use skep_admin::{BranchMark, Verdict};
