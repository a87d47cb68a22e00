//! Arguments of the commands about what runs.

use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use serde_json::value::RawValue;

use super::filter::{Since, is_key, since};
use super::words::KEY_DIGITS;
use crate::cli::{CredentialArguments, TlsArguments, duration, tenant};

/// Whom to ask, and about which tenant.
#[derive(Debug, Default, Args)]
pub struct RestArguments {
    /// Only in this tenant [default: all tenants of the caller]
    #[arg(long, value_name = "ID", value_parser = tenant)]
    pub tenant: Option<String>,
    #[command(flatten)]
    pub connection: ConnectionArguments,
}

/// Whom to ask.
#[derive(Debug, Default, Args)]
pub struct ConnectionArguments {
    /// Address of a gateway's REST API
    #[arg(
        long,
        value_name = "URL",
        default_value = "http://127.0.0.1:8080",
        env = "CAMUNDA_REST_ADDRESS"
    )]
    pub rest: String,
    #[command(flatten)]
    pub tls: TlsArguments,
    #[command(flatten)]
    pub credentials: CredentialArguments,
}

/// How to show what was found.
#[derive(Debug, Args)]
pub struct ShownArguments {
    /// Print JSON, with all fields
    #[arg(long)]
    pub json: bool,
    /// Show it again whenever it changes, until Ctrl-C
    #[arg(long, conflicts_with = "json")]
    pub watch: bool,
}

/// How much to show.
#[derive(Debug, Args)]
pub struct LimitArguments {
    /// Maximum number of rows
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub limit: u32,
}

/// States of instances, as people call them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum State {
    /// Running or waiting.
    Active,
    /// Suspended until it is resumed.
    Suspended,
    /// Ended normally.
    Completed,
    /// Terminated before its end.
    #[value(alias = "canceled")]
    Cancelled,
}

impl State {
    /// Its name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            State::Active => "ACTIVE",
            State::Suspended => "SUSPENDED",
            State::Completed => "COMPLETED",
            State::Cancelled => "TERMINATED",
        }
    }
}

/// Which instances.
#[derive(Debug, Args)]
pub struct InstanceFilter {
    /// Filter words, such as a process, an instance key, a state or NAME=VALUE; wildcards * and ? are allowed
    #[arg(value_name = "FILTER")]
    pub words: Vec<String>,
    /// Only in this state
    #[arg(long, value_enum)]
    pub state: Option<State>,
    /// Only with an incident
    #[arg(long)]
    pub incident: bool,
    /// Only started since then: 2h, 3d, 2026-12-24 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = since)]
    pub since: Option<Since>,
}

impl InstanceFilter {
    /// Whether it says which instances; otherwise it means all.
    pub fn is_empty(&self) -> bool {
        self.words.is_empty() && self.state.is_none() && !self.incident && self.since.is_none()
    }

    /// The keys, if the instances are named by nothing else.
    pub fn keys(&self) -> Option<&[String]> {
        let has_others = self.state.is_some() || self.incident || self.since.is_some();
        // Beside other words, a short number narrows the list, so it cannot be one more key.
        let is_instance =
            |word: &String| is_key(word) && (word.len() >= KEY_DIGITS || self.words.len() == 1);
        let is_named = !self.words.is_empty() && self.words.iter().all(is_instance);
        (is_named && !has_others).then_some(&self.words)
    }
}

/// `skep instances`.
#[derive(Debug, Args)]
pub struct InstancesArguments {
    #[command(flatten)]
    pub filter: InstanceFilter,
    #[command(flatten)]
    pub limit: LimitArguments,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub rest: RestArguments,
}

/// `skep instance`.
#[derive(Debug, Args)]
pub struct InstanceArguments {
    /// Key of the instance
    #[arg(value_parser = key)]
    pub key: String,
    /// Show elements that have ended, too
    #[arg(long)]
    pub all: bool,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub rest: RestArguments,
}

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

/// `skep incidents`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct IncidentsArguments {
    /// What to do with them; without it they are shown
    #[command(subcommand)]
    pub command: Option<IncidentsCommand>,
    /// Only this cause, with its most frequent messages: its number, or a part of its message
    #[arg(long, value_name = "CAUSE")]
    pub cause: Vec<String>,
    #[command(flatten)]
    pub filter: IncidentFilter,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub rest: RestArguments,
}

/// What to do with incidents.
#[derive(Debug, Subcommand)]
pub enum IncidentsCommand {
    /// Retry incidents and report the results
    #[command(after_help = RETRY_HELP)]
    Retry(RetryArguments),
}

const RETRY_HELP: &str = "\
Examples:
  skep incidents retry --cause 7c41d09e
  skep incidents retry --process order
  skep incidents retry --instance 2251799813685249
  skep incidents retry --cause 'connection refused' --process order --retries 3 --yes";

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
    pub rest: RestArguments,
}

/// Whether to ask before many instances are changed.
#[derive(Debug, Default, Args)]
pub struct ConsentArguments {
    /// Do it without asking
    #[arg(long)]
    pub yes: bool,
}

/// `skep jobs`.
#[derive(Debug, Args)]
pub struct JobsArguments {
    /// Type of the jobs; wildcards * and ? are allowed
    #[arg(value_name = "TYPE")]
    pub job_type: Option<String>,
    /// Only of this instance
    #[arg(long, value_name = "KEY", value_parser = key)]
    pub instance: Option<String>,
    /// Only those whose last attempt has failed
    #[arg(long)]
    pub failed: bool,
    /// Show jobs that have ended, too
    #[arg(long)]
    pub all: bool,
    #[command(flatten)]
    pub limit: LimitArguments,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub rest: RestArguments,
}

/// `skep variables`.
#[derive(Debug, Args)]
pub struct VariablesArguments {
    /// Key of the instance
    #[arg(value_parser = key)]
    pub instance: String,
    /// Names of variables; wildcards * and ? are allowed [default: all]
    #[arg(value_name = "NAME")]
    pub names: Vec<String>,
    #[command(flatten)]
    pub limit: LimitArguments,
    #[command(flatten)]
    pub shown: ShownArguments,
    #[command(flatten)]
    pub rest: RestArguments,
}

/// The commands that change instances, such as `skep cancel`.
#[derive(Debug, Args)]
pub struct ChangeArguments {
    #[command(flatten)]
    pub filter: InstanceFilter,
    /// Print what would be done, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
    #[command(flatten)]
    pub rest: RestArguments,
}

/// `skep set`.
#[derive(Debug, Args)]
pub struct SetArguments {
    /// Key of an instance or of one of its elements
    #[arg(value_parser = key)]
    pub key: String,
    /// Variables: values are JSON, and text if they are not
    #[arg(required = true, value_name = "NAME=VALUE", value_parser = super::filter::assignment)]
    pub variables: Vec<(String, Box<RawValue>)>,
    /// Set them in this element, even if they exist further out
    #[arg(long)]
    pub local: bool,
    #[command(flatten)]
    pub rest: RestArguments,
}

/// A key: digits only, since it becomes a part of a path.
pub fn key(text: &str) -> Result<String, String> {
    match is_key(text) {
        true => Ok(text.to_owned()),
        false => Err("expected a number such as 2251799813685249".to_owned()),
    }
}
