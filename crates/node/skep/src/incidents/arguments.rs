//! The arguments of `skep incidents`.

use std::time::Duration;

use clap::Args;

use crate::consent::ConsentArguments;
use crate::options::{TenantFilter, key};
use crate::output::Output;
use crate::rest::view::ShownArguments;
use crate::time::duration;

/// Which incidents.
#[derive(Debug, Args)]
pub struct IncidentFilter {
    /// Only of this process; wildcards * and ? are allowed
    #[arg(long, value_name = "ID")]
    pub process: Option<String>,
    /// Only of this element
    #[arg(long, value_name = "ID")]
    pub element: Option<String>,
    /// Only of this instance and the instances that it called
    #[arg(long, value_name = "KEY", value_parser = key)]
    pub instance: Option<String>,
}

/// `skep incidents list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Only this cause, with its most frequent messages: its number, or a part of its message
    #[arg(long, value_name = "CAUSE")]
    pub cause: Vec<String>,
    #[command(flatten)]
    pub filter: IncidentFilter,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
}

/// `skep incidents retry`.
#[derive(Debug, Args)]
pub struct RetryArguments {
    /// A cause as `skep incidents` shows it: its number, or a part of its message
    #[arg(long, value_name = "CAUSE", required_unless_present_any = ["instance", "process"])]
    pub cause: Vec<String>,
    #[command(flatten)]
    pub filter: IncidentFilter,
    /// How often a job may be tried before it has an incident again
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub retries: u32,
    /// How long to wait for the results
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration)]
    pub wait: Duration,
    /// Print what would be done, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
    #[command(flatten)]
    pub output: Output,
}
