//! Operator histories on whole nodes: `docs/internals/histories.md`.
//!
//! Random `operations` act on a `world` of sites, which run on a simulated or real `platform`.
//! After each one, the `checks` compare brokers and backup store with the `ledger`.
//!
//! **Invariants**
//! - The operator has only an operator's means: HTTP, volumes, settings and offline commands.
//! - In simulation, a seed repeats its history.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod advice;
mod campaign;
mod checks;
mod client;
mod ledger;
mod operations;
mod operator;
mod plants;
mod platform;
mod progress;
mod regressions;
mod scenarios;
mod settings;
mod site;
mod violation;
mod world;

pub use campaign::run;
pub use regressions::regression_count;
