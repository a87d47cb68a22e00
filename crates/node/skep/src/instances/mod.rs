//! The commands about what runs: find instances and see what they wait for, repair incidents,
//! cancel, suspend, migrate, delete, set variables.
//!
//! **Invariants**
//! - They use the public REST API and nothing else.
//! - Whatever changes several instances counts them first and asks, and says afterwards what came
//!   of it.
//!
//! **Absent on purpose**: starting instances and working on jobs, see `client`.

mod api;
mod arguments;
mod backoff;
mod batch;
mod cause;
mod cause_filter;
mod change;
mod consent;
mod definitions;
mod delete;
mod filter;
pub mod hidden;
mod incidents;
mod lists;
mod messages;
mod migrate;
mod outcome;
mod processes;
mod retry;
mod selection;
mod set;
mod tasks;
mod timers;
mod tree;
mod view;
mod wait_hints;
mod waits;
mod words;
mod workers;

pub use api::{Api, Found, PAGE, text_of};
pub use arguments::key;
pub use arguments::{
    ChangeArguments, ConnectionArguments, ConsentArguments, IncidentsArguments, InstanceArguments,
    InstancesArguments, JobsArguments, LimitArguments, RestArguments, SetArguments, State,
    VariablesArguments,
};
pub use backoff::{BackoffCommand, backoff};
pub use change::{cancel, resume, suspend};
pub use consent::{GuardArguments, given as is_consented};
pub use definitions::{DefinitionsArguments, decisions, forms};
pub use delete::{DeleteCommand, delete};
pub use filter::{Since, since};
pub use incidents::incidents;
pub use lists::{instances, jobs, variables};
pub use messages::{MessagesArguments, delivery, messages};
pub use migrate::{MigrateArguments, migrate};
pub use processes::{ProcessesArguments, processes};
pub use set::set;
pub use tasks::{TasksArguments, tasks};
pub use timers::{TimersCommand, timers};
pub use tree::instance;
pub use view::listed;
pub use workers::{WorkersArguments, workers};
