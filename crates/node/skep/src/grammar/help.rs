//! The top-level help, and the options for connections, which are described once.

use clap::{Arg, Command};

use super::{everywhere, find};

/// The topic of `skep help` with the options for connections.
pub const CONNECTION: &str = "connection";

/// A test compares it with the commands.
pub(super) const OVERVIEW: &str = "\
Skep runs BPMN processes for Zeebe's clients, with backup and restore built in.

Usage: skep NOUN [VERB] [OPTIONS]    A noun alone lists. Try 'skep help NOUN'.

Develop
  init, dev                    write a project; run a broker on this machine
  deploy, start, work          deploy models, start instances, work on jobs
  publish, signal, feel        send a message or a signal; evaluate FEEL
Inspect and repair
  instances                    list, show, cancel, suspend, migrate, delete
  incidents, variables         list and retry; list and set
  jobs, workers, backoff       what waits for a worker, and when it is retried
  tasks, messages, timers      what waits for a person, a message or a time
  processes, decisions, forms  what is deployed
Operate
  broker, gateway              run a node with your configuration
  status, cluster, standby     health; scaling and repair; a second site
  backup, restore              take and verify backups; go back to one
  exporters, identity          outputs; users, roles and tenants
  import                       turn the state of a Zeebe into a backup
  completions, man             for your shell

--address URL or SKEP_ADDRESS selects the cluster; see 'skep help connection'.
";

const CONNECTION_HELP: &str = "\
Examples:
  skep status --address localhost:8090
  export SKEP_ADDRESS=https://skep.example.org:8080

One address is enough: the node tells its other ports, and a command uses one only if it belongs to
the same cluster. If a proxy or a port-forward changes their numbers, name them as well. A node
before 0.3.0 tells nothing, and needs the option of each API.";

const OPTIONS: [&str; 15] = [
    "gateway",
    "rest",
    "management",
    "insecure",
    "tls-ca",
    "tls-certificate",
    "tls-key",
    "username",
    "password",
    "token",
    "client-id",
    "client-secret",
    "authorization-server",
    "audience",
    "scope",
];

/// Adds the overview and the topic.
pub(super) fn added(program: Command) -> Command {
    let examples = ["instances", "status", "cluster"].map(|name| find(&program, name));
    let option = |name: &str| {
        let mut all = examples.iter().flatten().flat_map(|it| it.get_arguments());
        let found = all.find(|it| it.get_long() == Some(name) && !it.is_hide_set());
        found.expect("it is an option").clone().global(false)
    };
    let topic = Command::new(CONNECTION)
        .about("The options of all commands that connect to a cluster")
        .override_usage("skep COMMAND [OPTIONS]")
        .args(std::iter::once("address").chain(OPTIONS).map(option))
        .after_help(CONNECTION_HELP)
        .hide(true);
    program.subcommand(topic).override_help(OVERVIEW)
}

/// The same commands, whose help leaves the options for connections to the topic.
pub fn abridged(program: Command) -> Command {
    let hide = |option: Arg| match option.get_long().is_some_and(|it| OPTIONS.contains(&it)) {
        true => option.hide(true),
        false => option,
    };
    everywhere(program, &|command| match command.get_name() {
        CONNECTION => command,
        _ => command.mut_args(hide),
    })
}
