//! Arguments of the commands that use gRPC.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use skep_protocol::Tenant;

use crate::options::{TenantArguments, tenant};
use crate::output::Output;
use crate::time::duration;

/// Far beyond real use, and far below an overflow of a deadline.
const TIMEOUT_MAX: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// `skep publish`.
#[derive(Debug, Args)]
#[command(
    after_help = "Example:\n  skep publish paid --correlation-key 4711 --variables '{\"amount\": 12}'"
)]
pub struct PublishArguments {
    /// Name of the message
    pub name: String,
    /// Correlation key; without one, the message can only start instances
    #[arg(long, value_name = "KEY")]
    pub correlation_key: Option<String>,
    /// Time to live: how long the message is buffered for instances that subscribe later
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = duration)]
    pub ttl: Duration,
    /// Unique id; a duplicate is rejected while the message is buffered
    #[arg(long, value_name = "ID")]
    pub message_id: Option<String>,
    #[command(flatten)]
    pub tenant: TenantArguments,
    /// Variables of the message: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    pub variables: String,
    #[command(flatten)]
    pub output: Output,
}

/// `skep deploy`.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  skep deploy order.bpmn discount.dmn\n  skep deploy --watch models"
)]
pub struct DeployArguments {
    /// Files to deploy together; of a folder, all .bpmn, .dmn and .form files in it
    #[arg(required = true, value_name = "PATH")]
    pub files: Vec<PathBuf>,
    /// Deploy again whenever a file changes, until Ctrl-C
    #[arg(long)]
    pub watch: bool,
    /// Only check the files, as a broker of this version would; needs no broker, and checks no
    /// permissions
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub tenant: TenantArguments,
    #[command(flatten)]
    pub output: Output,
}

/// `skep start`.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  skep start order --variables '{\"amount\": 12}' --count 100\n  skep start order --wait"
)]
pub struct StartArguments {
    /// Id of the process in its BPMN file
    pub process_id: String,
    /// Variables of each instance: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    pub variables: String,
    /// How many instances to start
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    pub count: u64,
    /// Business id of the instance, such as an order number
    #[arg(long, value_name = "ID")]
    pub business_id: Option<String>,
    /// Wait until the instance completes, and print its variables as JSON
    #[arg(long, conflicts_with = "count")]
    pub wait: bool,
    /// How long to wait; the instance keeps running afterwards
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = timeout, requires = "wait")]
    pub timeout: Duration,
    #[command(flatten)]
    pub tenant: TenantArguments,
    #[command(flatten)]
    pub output: Output,
}

const WORK_HELP: &str = "\
Examples:
  skep work payment --variables '{\"paid\": true}' --max 10
  skep work payment --fail 'The bank is closed' --max 1
  skep work payment --throw 3=CARD_DECLINED -- python3 pay.py

A command gets the job's variables as JSON on standard input, and the environment variables
SKEP_JOB_KEY, SKEP_JOB_TYPE, SKEP_JOB_RETRIES, SKEP_JOB_HEADERS (JSON), SKEP_PROCESS_INSTANCE_KEY,
SKEP_ELEMENT_ID and SKEP_TENANT_ID. It may print a JSON object with new variables. An exit status
other than 0 fails the job, with the end of standard error as the message. Ctrl-C waits for running
commands; a second one kills them and returns their jobs.";

/// `skep work`.
#[derive(Debug, Args)]
#[command(after_help = WORK_HELP)]
pub struct WorkArguments {
    /// Type of the jobs
    #[arg(value_name = "TYPE")]
    pub job_type: String,
    /// Stop after this many jobs [default: run until stopped]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub max: Option<u64>,
    /// Stop when there was no job for this long [default: run until stopped]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub idle: Option<Duration>,
    /// Tenants whose jobs to take
    #[arg(long = "tenant", value_name = "ID", value_parser = tenant, value_delimiter = ',', default_value = Tenant::DEFAULT_ID)]
    pub tenants: Vec<String>,
    /// Variables to complete each job with: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    pub variables: String,
    /// Fail each job with this message, which uses up one retry
    #[arg(long, value_name = "MESSAGE", conflicts_with_all = ["command", "throw", "variables"])]
    pub fail: Option<String>,
    /// Throw this BPMN error; with a command, if that exits with this status
    #[arg(long, value_name = "[STATUS=]CODE")]
    pub throw: Vec<String>,
    /// How long a failed job waits for its retry
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = duration)]
    pub backoff: Duration,
    /// How long the command may run before it is killed, and its job fails
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = timeout, requires = "command")]
    pub timeout: Duration,
    /// How many commands may run at the same time
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=64), requires = "command")]
    pub parallel: u16,
    /// A program to run for each job, with its arguments
    #[arg(last = true, value_name = "COMMAND", conflicts_with = "variables")]
    pub command: Vec<OsString>,
}

/// `skep signal`.
#[derive(Debug, Args)]
pub struct SignalArguments {
    /// Name of the signal
    pub name: String,
    /// Variables of the signal: a JSON object, @FILE, or - for standard input
    #[arg(
        long,
        value_name = "JSON",
        default_value = "{}",
        allow_hyphen_values = true
    )]
    pub variables: String,
    #[command(flatten)]
    pub tenant: TenantArguments,
    #[command(flatten)]
    pub output: Output,
}

fn timeout(text: &str) -> Result<Duration, String> {
    let time = duration(text)?;
    match (Duration::from_millis(1)..=TIMEOUT_MAX).contains(&time) {
        true => Ok(time),
        false => Err("expected a time from 1ms to 30d".to_owned()),
    }
}
