//! The commands about what runs: find instances and see what they wait for, repair incidents,
//! cancel, set variables.
//!
//! **Invariants**
//! - They use the public REST API and nothing else.
//! - Whatever changes several instances counts them first and asks, and says afterwards what came
//!   of it.
//!
//! **Absent on purpose**: starting instances and working on jobs, see `client`.

mod api;
mod arguments;
mod cause;
mod cause_filter;
mod change;
mod consent;
mod filter;
pub mod hidden;
mod incidents;
mod lists;
mod outcome;
mod processes;
mod retry;
mod selection;
mod tasks;
mod tree;
mod view;
mod waits;
mod words;

pub use api::{Api, PAGE, text_of};
pub use arguments::{
    CancelArguments, ConnectionArguments, ConsentArguments, IncidentsArguments, InstanceArguments,
    InstancesArguments, JobsArguments, LimitArguments, RestArguments, SetArguments, State,
    VariablesArguments,
};
pub use change::{cancel, set};
pub use consent::given as is_consented;
pub use filter::{Since, since};
pub use incidents::incidents;
pub use lists::{instances, jobs, variables};
pub use processes::{ProcessesArguments, processes};
pub use tasks::{TasksArguments, tasks};
pub use tree::instance;
pub use view::listed;
