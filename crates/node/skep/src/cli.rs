//! Commands and their options.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use skep_protocol::Tenant;

use crate::backup::BackupArguments;
use crate::client::{
    DeployArguments, PublishArguments, SignalArguments, StartArguments, WorkArguments,
};
use crate::cluster::ClusterArguments;
use crate::evaluate::{EvaluateArguments, FeelArguments};
use crate::exporters::ExportersArguments;
use crate::identity::IdentityCommand;
use crate::import::ImportCommand;
use crate::init::InitArguments;
use crate::instances::{
    BackoffCommand, ChangeArguments, DefinitionsArguments, DeleteCommand, IncidentsArguments,
    InstanceArguments, InstancesArguments, JobsArguments, MessagesArguments, MigrateArguments,
    ProcessesArguments, SetArguments, TasksArguments, TimersCommand, VariablesArguments,
    WorkersArguments,
};
use crate::restore::{RestoreArguments, RestoreChoice, restore_choice};
use crate::standby::StandbyArguments;

/// A workflow broker that Zeebe's clients use unmodified, with backup and restore at its heart.
#[derive(Debug, Parser)]
#[command(name = "skep", version = VERSION)]
pub struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// The version, with the commit that it was built from where that is known.
const VERSION: &str = env!("SKEP_VERSION");

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write a project with a process, forms, a decision, a worker and a test.
    #[command(after_help = "Example:\n  skep init expenses --language typescript")]
    Init(InitArguments),
    /// Run a broker with its gateway and management API.
    #[command(after_help = BROKER_HELP)]
    Broker(BrokerArguments),
    /// Run a broker for development: only for this machine, with backups, without configuration.
    #[command(after_help = DEV_HELP)]
    Dev(DevArguments),
    /// Run a standalone gateway for the brokers of a cluster.
    Gateway(ConfigArguments),
    /// Restore a data directory, the running cluster or single instances from the backup store.
    #[command(after_help = RESTORE_HELP)]
    Restore(RestoreArguments),
    /// Take, list, show, verify, delete and wait for backups.
    Backup(BackupArguments),
    /// Turn the state of another engine into a backup.
    #[command(subcommand)]
    Import(ImportCommand),
    /// Show which brokers vote, scale the cluster, replace a broker, or recover a lost quorum.
    Cluster(ClusterArguments),
    /// Show a standby cluster's lag, promote it, or switch over to it.
    Standby(StandbyArguments),
    /// List, disable, enable, delete and replay exporters.
    Exporters(ExportersArguments),
    /// Show brokers and partitions as clients see them.
    Status(StatusArguments),
    /// Deploy processes, decisions and forms, all or none of them.
    #[command(
        after_help = "Examples:\n  skep deploy order.bpmn discount.dmn\n  skep deploy --watch models"
    )]
    Deploy(DeployArguments),
    /// Start process instances.
    #[command(
        after_help = "Examples:\n  skep start order --variables '{\"amount\": 12}' --count 100\n  skep start order --wait"
    )]
    Start(StartArguments),
    /// Work on jobs of a type until stopped: complete them, or run a command for each.
    #[command(after_help = WORK_HELP)]
    Work(WorkArguments),
    /// Publish a message, and report its receivers or the subscriptions that nearly match.
    #[command(
        after_help = "Example:\n  skep publish paid --correlation-key 4711 --variables '{\"amount\": 12}'"
    )]
    Publish(PublishArguments),
    /// Broadcast a signal.
    Signal(SignalArguments),
    /// Evaluate a FEEL expression.
    #[command(after_help = FEEL_HELP)]
    Feel(FeelArguments),
    /// Evaluate a decision.
    #[command(
        after_help = "Example:\n  skep decisions evaluate discount --variables '{\"amount\": 120}'"
    )]
    Evaluate(EvaluateArguments),
    /// List deployed processes, with the number of their running instances.
    Processes(ProcessesArguments),
    /// List the deployed versions of decisions, the newest first.
    Decisions(DefinitionsArguments),
    /// List the deployed versions of forms, the newest first.
    Forms(DefinitionsArguments),
    /// List user tasks, the newest first.
    #[command(after_help = TASKS_HELP)]
    Tasks(TasksArguments),
    /// List process instances, the newest first.
    #[command(after_help = INSTANCES_HELP)]
    Instances(InstancesArguments),
    /// Show an instance as a tree, with what each of its elements waits for.
    Instance(InstanceArguments),
    /// Show open incidents by cause.
    #[command(after_help = INCIDENTS_HELP)]
    Incidents(IncidentsArguments),
    /// List jobs, the newest first.
    Jobs(JobsArguments),
    /// Show the backlog and the workers of each job type, those without a worker first.
    Workers(WorkersArguments),
    /// List, set or remove the retry back-off of job types.
    #[command(subcommand)]
    Backoff(BackoffCommand),
    /// List published messages, the newest first, or show what became of one.
    Messages(MessagesArguments),
    /// List, fire or reschedule timers.
    #[command(subcommand, after_help = TIMERS_HELP)]
    Timers(TimersCommand),
    /// List the variables of an instance.
    Variables(VariablesArguments),
    /// Cancel instances.
    #[command(after_help = CANCEL_HELP)]
    Cancel(ChangeArguments),
    /// Suspend instances, which are selected as for 'skep instances cancel'.
    Suspend(ChangeArguments),
    /// Resume suspended instances, which are selected as for 'skep instances cancel'.
    Resume(ChangeArguments),
    /// Migrate instances to another version of their process.
    #[command(after_help = MIGRATE_HELP)]
    Migrate(MigrateArguments),
    /// Delete ended instances, or a version of a process, decision or form.
    #[command(subcommand)]
    Delete(DeleteCommand),
    /// Set variables of an instance.
    #[command(after_help = "Example:\n  skep variables set 2251799813685249 paid=true item=honey")]
    Set(SetArguments),
    /// Manage users, groups, roles, tenants, mapping rules and authorizations.
    #[command(subcommand, after_help = crate::identity::HELP)]
    Identity(IdentityCommand),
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

const FEEL_HELP: &str = "\
Examples:
  skep feel 'date(\"2026-12-24\") + duration(\"P1W\")'
  skep feel 'amount > 100' --variables '{\"amount\": 120}'
  skep feel 'sum(items.price)' --instance 2251799813685249

The result is printed as JSON. Warnings explain why a part of it is null.";

const TIMERS_HELP: &str = "\
Examples:
  skep timers list --process order
  skep timers fire 2251799813685260
  skep timers reschedule --process order --element remind --by 3d --dry-run";

const MIGRATE_HELP: &str = "\
Examples:
  skep instances migrate order version:1 --to-version 2 --dry-run
  skep instances migrate 2251799813685249 --to-version 2 --map pay=collect-money

Instances are selected as for 'skep instances cancel'. An element is mapped to the one with the same id, type
and parent. A waiting event without a target is unsubscribed, and a timer without one starts anew.";

const INSTANCES_HELP: &str = "\
Examples:
  skep instances order                       of the process order
  skep instances orderId=4711                with this value of a variable
  skep instances 'order*' --incident --since 2h
  skep instances order --state active --watch
  skep instances A-4711                      by business id, name, error message or value
  skep instances order incident 'amount>5000' 'customer.name=Eva Novak'

Each argument is one filter word:
  a state      active, running (no incident), incident or stuck, suspended, completed, canceled
  a variable   NAME=VALUE or NAME.FIELD=VALUE; also !=, <, <=, > and >=, in quotes
  FIELD:VALUE  process, version, state, element or at, business, tag, key, parent, operation,
               variable, text, error, cause, after and before (start), since and until (incident)
  other text   an instance key, the id or name of a process, or text to search for

Letter case is ignored. With --json, NAME=VALUE without wildcards matches exactly.";

const TASKS_HELP: &str = "\
Examples:
  skep tasks --group credit --unassigned
  skep tasks complete 2251799813685260 --variables '{\"approved\": true}'

Job-based user tasks are included.";

const INCIDENTS_HELP: &str = "\
Examples:
  skep incidents --process order
  skep incidents --cause 7c41d09e            with its most frequent messages
  skep incidents retry --cause 7c41d09e";

const CANCEL_HELP: &str = "\
Examples:
  skep instances cancel 2251799813685249
  skep instances cancel order customer=17 --since 1d

It takes the filter words of 'skep instances', but does not search: plain text is a process id, and
values must match exactly. An unknown word beside a process is an error. It asks before it cancels
more than one instance. A called instance can be cancelled only with its root instance.";

const DEV_HELP: &str = "\
Examples:
  skep dev
  skep dev --test
  skep dev --directory second --port 8090
  skep dev --directory /srv/skep --host 0.0.0.0
  rm -r skep-data/data; skep dev --restore now

It backs up continuously to its folder, and keeps 30 days. Settings in the environment or in a
configuration file apply here, too.";

const COMPLETIONS_HELP: &str = "\
Examples:
  skep completions bash > ~/.local/share/bash-completion/completions/skep
  skep completions zsh > ~/.zfunc/_skep";

const BROKER_HELP: &str = "\
Examples:
  skep broker
  skep broker --config /etc/skep/application.yaml
  ZEEBE_BROKER_DATA_BACKUP_STORE=FILESYSTEM ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH=/backups skep broker

With ZEEBE_RESTORE=true in the environment, it restores instead and exits, as 'skep restore'
without arguments does. With ZEEBE_RESTORE=if-empty it does so if the data directory is empty, and
then runs. SIGTERM and SIGINT stop it cleanly.";

const RESTORE_HELP: &str = "\
Examples:
  skep restore offline --to '2026-12-18 14:03'
  skep restore cluster --to '10 minutes ago'
  skep restore undo
  skep restore discard-previous
  skep restore instances --process order --state cancelled --ended-since 2h

Without a subcommand, it runs 'offline'. All other subcommands need a running cluster. The flags
--cluster, --undo, --discard-previous (--let-go) and --instances select them as well.";

/// Where the configuration is.
#[derive(Debug, Clone, Args)]
pub struct ConfigArguments {
    /// Configuration file [default: config/application.yaml in the current directory or in the
    /// distribution, if it exists]
    #[arg(long, value_name = "FILE", env = "SKEP_CONFIG")]
    pub config: Option<PathBuf>,
}

/// `skep broker`.
#[derive(Debug, Args)]
pub struct BrokerArguments {
    /// Run a backup or a cloned volume in isolation from production's backup store, exporters and
    /// brokers; variable ZEEBE_BROKER_DRILL
    #[arg(long)]
    pub drill: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
}

/// `skep dev`.
#[derive(Debug, Args)]
pub struct DevArguments {
    /// Folder for data and backups
    #[arg(long, value_name = "DIR", default_value = crate::dev::FOLDER)]
    pub directory: PathBuf,
    /// Address to listen on; 0.0.0.0 accepts connections from the network [default: 127.0.0.1]
    #[arg(long, value_name = "IP")]
    pub host: Option<std::net::IpAddr>,
    /// Port of the console and the REST API; gRPC and the management API use the next two. With
    /// --test, 0 takes any free ports [default: 8080, with 26500 and 9600]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(0..=65_533))]
    pub port: Option<u16>,
    /// Restore first: now for the newest state, a time as for restore --to, or a backup given by its
    /// id or latest; the data folder must be empty
    #[arg(long, alias = "to", overrides_with = "restore", value_name = "ID|TIME", value_parser = restore_choice, allow_hyphen_values = true)]
    pub restore: Option<RestoreChoice>,
    /// Restore from this timeline, if a restore asks for one
    #[arg(long, value_name = "N", requires = "restore")]
    pub timeline: Option<u32>,
    /// Test mode: a temporary folder, no backups, and tests may set the clock and purge all data
    #[arg(long, conflicts_with_all = ["directory", "restore"])]
    pub test: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
}

/// Whom to ask about processes.
#[derive(Debug, Args)]
pub struct GatewayArguments {
    /// Address of the gateway, with port 26500 unless given; start it with https:// to use TLS
    #[arg(
        long,
        value_name = "HOST[:PORT]",
        default_value = "127.0.0.1:26500",
        env = "ZEEBE_ADDRESS"
    )]
    pub gateway: String,
    /// Connect without TLS if the address has neither http:// nor https:// [default: true unless
    /// --tls-ca is given]
    #[arg(
        long,
        value_name = "BOOL",
        num_args = 0..=1,
        default_missing_value = "true",
        env = "ZEEBE_INSECURE_CONNECTION"
    )]
    pub insecure: Option<bool>,
    #[command(flatten)]
    pub tls: TlsArguments,
    #[command(flatten)]
    pub credentials: CredentialArguments,
}

/// Whom to trust, and what to show to whoever asks for a certificate.
#[derive(Debug, Clone, Default, Args)]
pub struct TlsArguments {
    /// PEM file with the certificate authorities to trust [default: the system's]
    #[arg(
        long = "tls-ca",
        global = true,
        value_name = "FILE",
        env = "ZEEBE_CA_CERTIFICATE_PATH"
    )]
    pub authorities: Option<PathBuf>,
    /// PEM file with the client's certificate
    #[arg(
        long = "tls-certificate",
        global = true,
        value_name = "FILE",
        env = "SKEP_TLS_CERTIFICATE"
    )]
    pub certificate: Option<PathBuf>,
    /// PEM file with the client's private key
    #[arg(
        id = "tls_key",
        long = "tls-key",
        global = true,
        value_name = "FILE",
        env = "SKEP_TLS_KEY"
    )]
    pub key: Option<PathBuf>,
}

/// Who calls. Secrets are better given by the environment, which other users do not see.
#[derive(Debug, Clone, Default, Args)]
pub struct CredentialArguments {
    /// User name, if the gateway requires one with a password
    #[arg(long, value_name = "NAME", env = "CAMUNDA_BASIC_AUTH_USERNAME")]
    pub username: Option<String>,
    /// The user's password
    #[arg(
        long,
        value_name = "PASSWORD",
        env = "CAMUNDA_BASIC_AUTH_PASSWORD",
        hide_env_values = true
    )]
    pub password: Option<String>,
    /// Token, if the gateway requires one
    #[arg(
        long,
        value_name = "TOKEN",
        env = "CAMUNDA_OAUTH_TOKEN",
        hide_env_values = true
    )]
    pub token: Option<String>,
    /// Client id, to get a token from an identity provider
    #[arg(long, value_name = "ID", env = "ZEEBE_CLIENT_ID")]
    pub client_id: Option<String>,
    /// The client's secret
    #[arg(
        long,
        value_name = "SECRET",
        env = "ZEEBE_CLIENT_SECRET",
        hide_env_values = true
    )]
    pub client_secret: Option<String>,
    /// Address at which the identity provider issues tokens
    #[arg(long, value_name = "URL", env = "ZEEBE_AUTHORIZATION_SERVER_URL")]
    pub authorization_server: Option<String>,
    /// Audience of the token
    #[arg(long, value_name = "NAME", env = "ZEEBE_TOKEN_AUDIENCE")]
    pub audience: Option<String>,
    /// Scope of the token
    #[arg(long, value_name = "NAME", env = "ZEEBE_TOKEN_SCOPE")]
    pub scope: Option<String>,
}

/// In which tenant a command acts.
#[derive(Debug, Args)]
pub struct TenantArguments {
    /// Tenant to act in
    #[arg(id = "tenant", long = "tenant", value_name = "ID", value_parser = tenant, default_value = Tenant::DEFAULT_ID)]
    pub id: String,
}

/// `skep status`.
#[derive(Debug, Args)]
pub struct StatusArguments {
    /// Print JSON, with all fields
    #[arg(long)]
    pub json: bool,
    /// Management API of a broker
    #[arg(long, value_name = "URL", default_value = crate::restore::MANAGEMENT, env = "SKEP_MANAGEMENT")]
    pub management: String,
    #[command(flatten)]
    pub gateway: GatewayArguments,
}

/// Checks the id of a tenant.
pub fn tenant(text: &str) -> Result<String, String> {
    let tenant = Tenant::parse(text).map_err(|error| error.to_string())?;
    Ok(tenant.id().to_owned())
}

/// Parses a time with its unit.
pub fn duration(text: &str) -> Result<Duration, String> {
    let parsed: Option<jiff::SignedDuration> = text.parse().ok();
    parsed
        .and_then(|duration| Duration::try_from(duration).ok())
        .ok_or_else(|| "expected a time such as 30s, 10m or 1h".to_owned())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::backup::BackupReference;

    fn restore_id(arguments: &[&str]) -> Option<u64> {
        let line = ["skep", "restore"].iter().chain(arguments);
        match Cli::try_parse_from(line).ok()?.command {
            Command::Restore(arguments) => match arguments.offline.point.backup_id {
                Some(BackupReference::Id(id)) => Some(id.number),
                Some(BackupReference::Latest) => Some(0),
                None => None,
            },
            _ => None,
        }
    }

    #[test]
    fn the_definition_of_the_command_line_is_sound() {
        Cli::command().debug_assert();
    }

    /// Clap checks this itself, but only in builds with debug assertions.
    #[test]
    fn arguments_of_a_command_have_distinct_ids() {
        let mut commands = vec![Cli::command()];
        while let Some(command) = commands.pop() {
            let mut ids = std::collections::BTreeSet::new();
            for id in command.get_arguments().map(clap::Arg::get_id) {
                assert!(ids.insert(id), "{command}: {id}");
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }

    #[test]
    fn a_backup_id_is_taken_in_zeebes_spelling_and_in_ours() {
        for spelling in [
            &["--backupId=7"][..],
            &["--backup-id=7"],
            &["--backupId", "7"],
            &["--backup-id", "7"],
        ] {
            assert_eq!(restore_id(spelling), Some(7), "{spelling:?}");
        }
    }

    #[test]
    fn a_restore_takes_a_backup_or_a_time_or_nothing() {
        let parse = |arguments: &[&str]| {
            let line = ["skep", "restore"].iter().chain(arguments);
            match Cli::try_parse_from(line).ok()?.command {
                Command::Restore(arguments) => Some((
                    arguments.offline.point.backup_id,
                    arguments.offline.point.to,
                )),
                _ => None,
            }
        };
        assert_eq!(parse(&[]), Some((None, None)));
        let newest = Some((None, Some(RestoreChoice::Newest)));
        assert_eq!(parse(&["--to", "now"]), newest);
        let ago = |option| parse(option).and_then(|(_, to)| to);
        for option in [&["--to=-10m"][..], &["--to", "-10m"], &["--to", "10m ago"]] {
            assert!(matches!(ago(option), Some(RestoreChoice::At { .. })));
        }
        assert_eq!(parse(&["--to=now", "--backupId=7"]), None);
    }

    #[test]
    fn a_backup_id_that_is_no_positive_number_is_refused() {
        for id in ["0", "-1", "x", "", "9223372036854775808", "1.5"] {
            assert!(restore_id(&[&format!("--backupId={id}")]).is_none(), "{id}");
        }
        assert_eq!(restore_id(&["--backupId=latest"]), Some(0));
        assert_eq!(
            restore_id(&["--backupId=9223372036854775807"]),
            Some(9_223_372_036_854_775_807)
        );
    }

    #[test]
    fn times_have_units() {
        assert_eq!(duration("10m"), Ok(Duration::from_secs(600)));
        assert_eq!(duration("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(duration("PT15S"), Ok(Duration::from_secs(15)));
        assert!(duration("10").is_err());
        assert!(duration("-5s").is_err());
    }
}
