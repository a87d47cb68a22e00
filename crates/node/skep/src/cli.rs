//! The tree of commands. Each noun defines its verbs and their options in its own module.

#[cfg(test)]
mod tests;

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use crate::client::{
    DeployArguments, PublishArguments, SignalArguments, StartArguments, StatusArguments,
    WorkArguments,
};
use crate::configuration::ConfigArguments;
use crate::connection::{Connected, ConnectionArguments};
use crate::noun::Noun;
use crate::{
    audit, backoff, backup, broker, cluster, decisions, definitions, deployments, dev, evaluate,
    exporters, forms, identity, import, incidents, init, instances, jobs, messages, processes,
    restore, standby, tasks, timers, variables, workers,
};

/// A workflow broker that Zeebe's clients use unmodified, with backup and restore at its heart.
#[derive(Debug, Parser)]
#[command(name = "skep", version = VERSION, override_help = OVERVIEW)]
pub struct Cli {
    /// The cluster, by any of its ports; variable SKEP_ADDRESS. See 'skep help connection'
    // Clap passes it on to the option of the command, which has the same id.
    #[arg(long, value_name = "URL")]
    address: Option<String>,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// The version, with the commit that it was built from where that is known.
const VERSION: &str = env!("SKEP_VERSION");

/// A test compares it with the commands.
const OVERVIEW: &str = "\
Skep runs BPMN processes for Zeebe's clients, with backup and restore built in.

Usage: skep NOUN [VERB] [OPTIONS]    A noun alone lists. Try 'skep help NOUN'.

Develop
  init, dev                    write a project; run a broker on this machine
  deploy, start, work          deploy models, start instances, work on jobs
  publish, signal, feel        send a message or a signal; evaluate FEEL
Inspect and repair
  instances                    list, show, cancel, migrate, modify, delete
  incidents, variables         list and retry; list and set
  jobs, workers, backoff       what waits for a worker, and when it is retried
  tasks, messages, timers      what waits for a person, a message or a time
  processes, decisions, forms  what is deployed
  deployments                  list them, or undo one
Operate
  broker, gateway              run a node with your configuration
  status, cluster, standby     health; scaling and repair; a second site
  backup, restore              take and verify backups; go back to one
  exporters, identity, audit   outputs; users and tenants; who did what
  import                       turn the state of a Zeebe into a backup
  completions, man             for your shell

--address URL or SKEP_ADDRESS selects the cluster; see 'skep help connection'.
";

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write a project with a process, forms, a decision, a worker and a test.
    #[command(after_help = "Example:\n  skep init expenses --language typescript")]
    Init(init::InitArguments),
    /// Run a broker with its gateway and management API.
    #[command(after_help = broker::HELP)]
    Broker(broker::BrokerArguments),
    /// Run a broker for development: only for this machine, with backups, without configuration.
    #[command(after_help = dev::HELP)]
    Dev(dev::DevArguments),
    /// Run a standalone gateway for the brokers of a cluster.
    Gateway(ConfigArguments),
    /// Restore a data directory, the running cluster or single instances from the backup store.
    #[command(after_help = restore::arguments::HELP)]
    Restore(Connected<Noun<restore::arguments::Verb, restore::arguments::OfflineArguments>>),
    /// Take, list, show, verify, delete and wait for backups.
    Backup(Connected<backup::BackupArguments>),
    /// Turn the state of another engine into a backup.
    #[command(subcommand)]
    Import(import::ImportCommand),
    /// Show which brokers vote, scale the cluster, replace a broker, or recover a lost quorum.
    Cluster(Connected<cluster::ClusterArguments>),
    /// Show a standby cluster's lag, promote it, or switch over to it.
    Standby(Connected<standby::StandbyArguments>),
    /// List, disable, enable, delete and replay exporters.
    Exporters(Connected<exporters::ExportersArguments>),
    /// Show brokers and partitions as clients see them.
    Status(Connected<StatusArguments>),
    /// Deploy processes, decisions and forms, all or none of them.
    Deploy(Connected<DeployArguments>),
    /// Start process instances.
    Start(Connected<StartArguments>),
    /// Work on jobs of a type until stopped: complete them, or run a command for each.
    Work(Connected<WorkArguments>),
    /// Publish a message, and report its receivers or the subscriptions that nearly match.
    Publish(Connected<PublishArguments>),
    /// Broadcast a signal.
    Signal(Connected<SignalArguments>),
    /// Evaluate a FEEL expression.
    #[command(after_help = evaluate::FEEL_HELP)]
    Feel(Connected<evaluate::FeelArguments>),
    /// List deployments, or undo one.
    Deployments(Connected<Noun<deployments::Verb, deployments::ListArguments>>),
    /// List or delete deployed processes.
    Processes(Connected<Noun<processes::Verb, processes::ListArguments>>),
    /// List, evaluate or delete deployed decisions.
    Decisions(Connected<Noun<decisions::Verb, definitions::list::ListArguments>>),
    /// List or delete deployed forms.
    Forms(Connected<Noun<forms::Verb, definitions::list::ListArguments>>),
    /// List or complete user tasks.
    #[command(after_help = tasks::HELP)]
    Tasks(Connected<Noun<tasks::Verb, tasks::ListArguments>>),
    /// List, show, start and change process instances.
    #[command(after_help = instances::HELP)]
    Instances(Connected<Noun<instances::Verb, instances::ListArguments>>),
    /// Show open incidents by cause, or retry them.
    #[command(after_help = incidents::HELP)]
    Incidents(Connected<Noun<incidents::Verb, incidents::ListArguments>>),
    /// List jobs, or work on them.
    Jobs(Connected<Noun<jobs::Verb, jobs::ListArguments>>),
    /// Show the backlog and the workers of each job type, or pause one.
    Workers(Connected<Noun<workers::Verb, workers::ListArguments>>),
    /// List, set or remove the retry back-off of job types.
    Backoff(Connected<Noun<backoff::Verb, backoff::ListArguments>>),
    /// List or publish messages.
    Messages(Connected<Noun<messages::Verb, messages::ListArguments>>),
    /// List, fire or reschedule timers.
    #[command(after_help = timers::HELP)]
    Timers(Connected<Noun<timers::Verb, timers::ListArguments>>),
    /// List or set the variables of an instance.
    Variables(Connected<Noun<variables::Verb, variables::ListArguments>>),
    /// Manage users, groups, roles, tenants, mapping rules and authorizations.
    #[command(after_help = identity::HELP)]
    Identity(Connected<identity::IdentityArguments>),
    /// List who has done what.
    #[command(after_help = audit::HELP)]
    Audit(Connected<Noun<audit::Verb, audit::ListArguments>>),
    /// Print a script that completes commands in a shell.
    #[command(after_help = COMPLETIONS_HELP)]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Print the manual page, or write one for each command into a directory.
    #[command(
        after_help = "Examples:\n  skep man | man -l -\n  skep man /usr/local/share/man/man1"
    )]
    Man {
        /// Where to write the pages
        directory: Option<PathBuf>,
    },
    /// The options of all commands that connect to a cluster.
    #[command(hide = true, args = ConnectionArguments::described(), after_help = CONNECTION_HELP,
              override_usage = "skep COMMAND [OPTIONS]")]
    Connection,
}

const COMPLETIONS_HELP: &str = "\
Examples:
  skep completions bash > ~/.local/share/bash-completion/completions/skep
  skep completions zsh > ~/.zfunc/_skep";

const CONNECTION_HELP: &str = "\
Examples:
  skep status --address localhost:8090
  export SKEP_ADDRESS=https://skep.example.org:8080

One address is enough: the node tells its other ports, and a command uses one only if it belongs to
the same cluster. If a proxy or a port-forward changes their numbers, name them as well. Options
override all variables. Addresses of different clusters are an error.";
