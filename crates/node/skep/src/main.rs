//! The command line: broker, gateway, restore, backups, the few client commands that a first tour
//! needs, and those that find and repair what runs.
//!
//! **Invariants**
//! - Every failure is reported as one sentence that says what to do (in the log if logging has
//!   started, otherwise on standard error), and with an exit code of docs/reference/exit-codes.md.
//! - The line is parsed once, and a command reaches a cluster only through its [`Target`].
//! - No secret is printed.
//! - Output for programs (`--json`, tables) goes to standard output; progress and errors go to
//!   standard error.
//!
//! **Absent on purpose**: any logic of brokers, gateways, stores or backups.

#![deny(
    clippy::print_stdout,
    reason = "it panics when nobody reads on; `output` does not"
)]

// Unlike the standard macros, these do not panic when nobody reads on.
macro_rules! eprint {
    ($($text:tt)*) => {{
        _ = std::io::Write::write_fmt(&mut std::io::stderr(), format_args!($($text)*));
    }};
}
macro_rules! eprintln {
    ($($text:tt)*) => {
        eprint!("{}\n", format_args!($($text)*))
    };
}

mod addressing;
mod again;
mod audit;
mod backoff;
mod backup;
mod broker;
mod cli;
mod client;
mod cluster;
mod configuration;
mod connection;
mod consent;
mod credentials;
mod decisions;
mod definitions;
mod deployments;
mod dev;
mod dev_folder;
mod dialler;
mod evaluate;
mod exporters;
mod failure;
mod forms;
mod gateway;
mod http;
mod identity;
mod import;
mod incidents;
mod init;
mod instances;
mod interrupt;
mod jobs;
mod log_levels;
mod logging;
mod management;
mod manual;
mod messages;
mod noun;
mod options;
mod output;
mod processes;
mod rest;
mod restore;
mod retry;
mod standby;
mod table;
mod tasks;
mod text;
mod time;
mod timers;
mod usage;
mod variables;
mod variables_option;
mod workers;

use std::process::ExitCode;

use clap::Args;

use crate::addressing::{Intent, Target};
use crate::cli::Command;
use crate::connection::Connected;
use crate::failure::{Code, Failure};
use crate::usage::Line;

fn main() -> ExitCode {
    let line = match usage::parse(std::env::args_os()) {
        Ok(line) => line,
        Err(error) => return usage::report(error),
    };
    skep_broker::raise_open_file_limit();
    match run(line) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            failure.report();
            failure.exit_code()
        }
    }
}

fn run(line: Line) -> Result<(), Failure> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| {
        Failure::new(Code::Internal, format!("start the async runtime: {error}"))
    })?;
    let result = runtime.block_on(dispatch(line));
    // Background work may hang in a system call, for example on a file system that does not
    // respond, so this does not wait for it.
    runtime.shutdown_background();
    result
}

async fn dispatch(Line { command, intent }: Line) -> Result<(), Failure> {
    // These write sources and documentation, or run the user's own programs.
    let keeps_umask = match &command {
        Command::Init(_) | Command::Man { .. } | Command::Work(_) => true,
        Command::Jobs(jobs) => matches!(jobs.arguments.verb, Some(jobs::Verb::Work(_))),
        _ => false,
    };
    if !keeps_umask {
        skep_broker::restrict_umask();
    }
    match command {
        Command::Init(arguments) => init::run(&arguments),
        Command::Broker(arguments) => broker::run(arguments).await,
        Command::Dev(arguments) => dev::run(arguments).await,
        Command::Gateway(arguments) => gateway::run(arguments).await,
        Command::Import(command) => import::run(command).await,
        Command::Completions { shell } => manual::completions(shell),
        Command::Man { directory } => manual::man(directory.as_deref()),
        Command::Connection => manual::connection(),
        Command::Restore(it) => at_target(it, intent, restore::run).await,
        Command::Backup(it) => at_target(it, intent, backup::run).await,
        Command::Cluster(it) => at_target(it, intent, cluster::run).await,
        Command::Standby(it) => at_target(it, intent, standby::run).await,
        Command::Exporters(it) => at_target(it, intent, exporters::run).await,
        Command::Status(it) => at_target(it, intent, client::status).await,
        Command::Deploy(it) => at_target(it, intent, client::deploy).await,
        Command::Start(it) => at_target(it, intent, client::start).await,
        Command::Work(it) => at_target(it, intent, client::work).await,
        Command::Publish(it) => at_target(it, intent, client::publish).await,
        Command::Signal(it) => at_target(it, intent, client::signal).await,
        Command::Feel(it) => at_target(it, intent, evaluate::expression).await,
        Command::Deployments(it) => at_target(it, intent, deployments::run).await,
        Command::Processes(it) => at_target(it, intent, processes::run).await,
        Command::Decisions(it) => at_target(it, intent, decisions::run).await,
        Command::Forms(it) => at_target(it, intent, forms::run).await,
        Command::Tasks(it) => at_target(it, intent, tasks::run).await,
        Command::Instances(it) => at_target(it, intent, instances::run).await,
        Command::Incidents(it) => at_target(it, intent, incidents::run).await,
        Command::Jobs(it) => at_target(it, intent, jobs::run).await,
        Command::Workers(it) => at_target(it, intent, workers::run).await,
        Command::Backoff(it) => at_target(it, intent, backoff::run).await,
        Command::Messages(it) => at_target(it, intent, messages::run).await,
        Command::Audit(it) => at_target(it, intent, audit::run).await,
        Command::Timers(it) => at_target(it, intent, timers::run).await,
        Command::Variables(it) => at_target(it, intent, variables::run).await,
        Command::Identity(it) => at_target(it, intent, identity::run).await,
    }
}

/// Runs a command with the cluster that its options and the environment select.
async fn at_target<A: Args>(
    line: Connected<A>,
    intent: Intent,
    run: impl AsyncFnOnce(&Target, A) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let target = Target::new(line.connection, intent, |name| std::env::var(name).ok())?;
    let outcome = run(&target, line.arguments).await;
    client::introduced(&target, outcome).await
}
