//! The command line: broker, gateway, restore, backups, the few client commands that a first tour
//! needs, and those that find and repair what runs.
//!
//! **Invariants**
//! - Every failure is reported as one sentence that says what to do (in the log if logging has
//!   started, otherwise on standard error), and with an exit code of docs/reference/exit-codes.md.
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

mod address;
mod again;
mod backup;
mod broker;
mod cli;
mod client;
mod cluster;
mod configuration;
mod credentials;
mod dev;
mod dialler;
mod evaluate;
mod exporters;
mod failure;
mod gateway;
mod grammar;
mod http;
mod identity;
mod import;
mod init;
mod instances;
mod interrupt;
mod log_levels;
mod logging;
mod manual;
mod output;
mod restore;
mod restore_cluster;
mod restore_instances;
mod retry;
mod standby;
mod table;
mod text;
mod usage;
mod variables;

use std::process::ExitCode;

use crate::cli::Command;
use crate::failure::{Code, Failure};

fn main() -> ExitCode {
    let line = match usage::parse(std::env::args_os()) {
        Ok(line) => line,
        Err(error) => return usage::report(error),
    };
    skep_broker::raise_open_file_limit();
    match run(&line) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            failure.report();
            failure.exit_code()
        }
    }
}

fn run(line: &usage::Line) -> Result<(), Failure> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| {
        Failure::new(Code::Internal, format!("start the async runtime: {error}"))
    })?;
    let result = runtime.block_on(async {
        let command = line.prepare().await?.command;
        // These write sources and documentation, or run the user's own programs.
        if !matches!(
            command,
            Command::Init(_) | Command::Man { .. } | Command::Work(_)
        ) {
            skep_broker::restrict_umask();
        }
        match command {
            Command::Init(arguments) => init::run(&arguments),
            Command::Broker(arguments) => broker::run(arguments).await,
            Command::Dev(arguments) => dev::run(arguments).await,
            Command::Gateway(arguments) => gateway::run(arguments).await,
            Command::Restore(arguments) => restore::run(arguments).await,
            Command::Backup(arguments) => backup::run(arguments).await,
            Command::Import(command) => import::run(command).await,
            Command::Exporters(arguments) => exporters::run(arguments).await,
            Command::Cluster(arguments) => cluster::run(arguments).await,
            Command::Standby(arguments) => standby::run(arguments).await,
            Command::Identity(command) => identity::run(command).await,
            Command::Completions { shell } => manual::completions(shell),
            Command::Man { directory } => manual::man(directory.as_deref()),
            Command::Status(of) => client::introduced(&of.gateway, client::status(&of).await).await,
            Command::Deploy(of) => client::introduced(&of.gateway, client::deploy(&of).await).await,
            Command::Start(of) => client::introduced(&of.gateway, client::start(&of).await).await,
            Command::Work(of) => client::introduced(&of.gateway, client::work(&of).await).await,
            Command::Publish(of) => {
                client::introduced(&of.gateway, client::publish(&of).await).await
            }
            Command::Signal(of) => client::introduced(&of.gateway, client::signal(&of).await).await,
            Command::Feel(arguments) => evaluate::expression(&arguments).await,
            Command::Evaluate(arguments) => evaluate::decision(&arguments).await,
            Command::Processes(arguments) => instances::processes(&arguments).await,
            Command::Decisions(arguments) => instances::decisions(&arguments).await,
            Command::Forms(arguments) => instances::forms(&arguments).await,
            Command::Tasks(arguments) => instances::tasks(&arguments).await,
            Command::Instances(arguments) => instances::instances(&arguments).await,
            Command::Instance(arguments) => instances::instance(&arguments).await,
            Command::Incidents(arguments) => instances::incidents(&arguments).await,
            Command::Jobs(arguments) => instances::jobs(&arguments).await,
            Command::Workers(arguments) => instances::workers(&arguments).await,
            Command::Backoff(command) => instances::backoff(&command).await,
            Command::Messages(arguments) => instances::messages(&arguments).await,
            Command::Timers(command) => instances::timers(&command).await,
            Command::Variables(arguments) => instances::variables(&arguments).await,
            Command::Cancel(arguments) => instances::cancel(&arguments).await,
            Command::Suspend(arguments) => instances::suspend(&arguments).await,
            Command::Resume(arguments) => instances::resume(&arguments).await,
            Command::Migrate(arguments) => instances::migrate(&arguments).await,
            Command::Delete(command) => instances::delete(&command).await,
            Command::Set(arguments) => instances::set(&arguments).await,
        }
    });
    // Background work may hang in a system call, for example on a file system that does not
    // respond, so this does not wait for it.
    runtime.shutdown_background();
    result
}
