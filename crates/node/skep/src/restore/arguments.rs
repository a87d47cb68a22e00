//! The subcommands of `skep restore`, and the flags that select them as well.

use clap::builder::Resettable;
use clap::{Arg, Args, Subcommand};

use crate::backup::{BackupReference, backup_reference};
use crate::cli::{ConfigArguments, TlsArguments};
use crate::failure::{Code, Failure};
use crate::instances::ConsentArguments;
use crate::restore::choice::{RestoreChoice, restore_time};
use crate::restore_instances::InstancesToRestore;

/// The default address of the management API.
pub const MANAGEMENT: &str = "http://127.0.0.1:9600";

/// A longer nonce would not be more useful.
const NONCE_BYTES_MAX: usize = 255;

const OFFLINE_HELP: &str = "\
Examples:
  skep restore offline --dry-run
  skep restore offline --to '2026-12-18 14:03'
  skep restore offline --backupId=1

Without --to and --backupId, it restores the latest restore point. It uses the broker's
configuration or, if that has no backup store, the folder of 'skep dev'. The data directory must be
empty or absent. A failed restore leaves it unchanged and can be repeated. Repeating a successful
restore changes nothing and exits with code 0.";

/// The operations of `skep restore`.
#[derive(Debug, Subcommand)]
pub enum RestoreCommand {
    /// Restore an empty data directory while its broker is stopped (the default).
    #[command(after_help = OFFLINE_HELP)]
    Offline(OfflineArguments),
    /// Restore the running cluster in place, and keep its previous data.
    Cluster {
        #[command(flatten)]
        point: PointArguments,
        /// Also go back to the users, passwords and rights of that data, instead of keeping the
        /// current ones
        #[arg(long)]
        restore_identity: bool,
        #[command(flatten)]
        cluster: ClusterArguments,
    },
    /// Undo an in-place restore: switch the running cluster back to its previous data.
    Undo {
        /// Id of the restore to undo
        #[arg(default_value = "latest")]
        restore: String,
        /// Also go back to the users, passwords and rights of that data, instead of keeping the
        /// current ones
        #[arg(long)]
        restore_identity: bool,
        #[command(flatten)]
        cluster: ClusterArguments,
    },
    /// Delete the previous data that in-place restores have kept.
    DiscardPrevious {
        /// Id of the restore whose previous data is deleted
        #[arg(default_value = "all")]
        restore: String,
        #[command(flatten)]
        cluster: ClusterArguments,
    },
    /// Restore ended process instances into the running cluster.
    #[command(mut_arg("instances", positional_keys))]
    Instances {
        /// Read this timeline, by default at its end; 'skep backup timeline' lists them
        #[arg(long, value_name = "N")]
        timeline: Option<u32>,
        /// Print what would be done, without changing anything
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        config: ConfigArguments,
        #[command(flatten)]
        single: InstancesToRestore,
    },
}

/// The subcommand takes the values of `--instances` without the flag.
fn positional_keys(flag: Arg) -> Arg {
    flag.long(None)
        .num_args(1..)
        .conflicts_with(Resettable::<clap::Id>::Reset)
        .help("Keys of the instances; without keys, the options select them")
}

/// The other flags of `skep restore` keep working, and the subcommands' help describes them.
fn hide_unless_offline(flag: Arg) -> Arg {
    let offline = OfflineArguments::augment_args(clap::Command::new("offline"));
    let is_offline = offline
        .get_arguments()
        .any(|own| own.get_id() == flag.get_id());
    flag.hide(!is_offline)
}

/// The restore point.
#[derive(Debug, Default, Args)]
pub struct PointArguments {
    /// Restore this backup, given by its id or latest for the latest completed one; variable
    /// ZEEBE_RESTORE_FROM_BACKUP_ID
    #[arg(long = "backupId", alias = "backup-id", value_name = "ID", value_parser = backup_reference)]
    pub backup_id: Option<BackupReference>,
    /// Point-in-time recovery: restore the last state until this time, such as
    /// 2026-12-18T14:03:07+01:00, '10 minutes ago' or now; variable ZEEBE_RESTORE_TO_TIMESTAMP
    #[arg(long, value_name = "TIME", value_parser = restore_time, conflicts_with = "backup_id",
          allow_hyphen_values = true)]
    pub to: Option<RestoreChoice>,
    /// Restore from this timeline; 'skep backup timeline' lists them
    #[arg(long, value_name = "N", conflicts_with = "backup_id")]
    pub timeline: Option<u32>,
}

impl PointArguments {
    /// What the options or the environment select.
    pub fn choice(&self) -> Result<RestoreChoice, Failure> {
        match RestoreChoice::chosen(self.backup_id, self.to)? {
            RestoreChoice::Backup(_) if self.timeline.is_some() => {
                let text = "--timeline does not apply to a backup id. Unset ZEEBE_RESTORE_FROM_BACKUP_ID, or add --to";
                Err(Failure::new(Code::Usage, text))
            }
            choice => Ok(choice),
        }
    }
}

/// `skep restore offline`.
#[derive(Debug, Args)]
pub struct OfflineArguments {
    #[command(flatten)]
    pub point: PointArguments,
    /// Any new text, the same on all brokers. A broker that still runs with an earlier restore of the
    /// same point then cannot join
    #[arg(long, value_name = "TEXT", default_value = "", value_parser = nonce, env = "ZEEBE_RESTORE_NONCE")]
    pub nonce: String,
    /// Restore for a drill: only 'skep broker --drill' then starts on the directory; variable
    /// ZEEBE_BROKER_DRILL
    #[arg(long)]
    pub drill: bool,
    /// Use the configured brokers, partitions and replicas, even if the cluster was scaled with this
    /// configuration; variable ZEEBE_RESTORE_CONFIGURED_LAYOUT
    #[arg(long)]
    pub configured_layout: bool,
    /// Finish without the history of ended instances, which the broker then restores while it runs;
    /// variable ZEEBE_RESTORE_DEFER_HISTORY
    #[arg(long)]
    pub defer_history: bool,
    /// Print what would be done, without reading the content or changing anything
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
}

/// Options of the operations on the whole running cluster.
#[derive(Debug, Args)]
pub struct ClusterArguments {
    /// Management API of a broker or gateway
    #[arg(long, value_name = "URL", default_value = MANAGEMENT, env = "SKEP_MANAGEMENT")]
    pub management: String,
    /// Check everything and print what would be done, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
    #[command(flatten)]
    pub tls: TlsArguments,
}

/// `skep restore`. Options before a subcommand are refused, since they would be ignored.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, mut_args(hide_unless_offline))]
pub struct RestoreArguments {
    #[command(subcommand)]
    command: Option<RestoreCommand>,
    #[command(flatten)]
    pub offline: OfflineArguments,
    /// Same as 'skep restore cluster'
    #[arg(long)]
    cluster: bool,
    /// As for 'skep restore cluster' and 'skep restore undo'
    #[arg(long, conflicts_with_all = ["instances", "discard_previous"])]
    restore_identity: bool,
    /// Same as 'skep restore undo'
    #[arg(long, value_name = "RESTORE", num_args = 0..=1, default_missing_value = "latest",
          conflicts_with_all = ["cluster", "timeline"])]
    undo: Option<String>,
    /// Same as 'skep restore discard-previous'; also spelled --let-go
    #[arg(long, alias = "let-go", value_name = "RESTORE", num_args = 0..=1,
          default_missing_value = "all", conflicts_with_all = ["cluster", "undo", "timeline"])]
    discard_previous: Option<String>,
    /// Management API of a broker or gateway
    #[arg(long, value_name = "URL", default_value = MANAGEMENT, env = "SKEP_MANAGEMENT")]
    management: String,
    #[command(flatten)]
    single: InstancesToRestore,
}

impl RestoreArguments {
    /// The operation that the subcommand or the flags select.
    pub fn into_command(self) -> Result<RestoreCommand, Failure> {
        if let Some(command) = self.command {
            return Ok(command);
        }
        let (offline, single) = (self.offline, self.single);
        let (dry_run, restore_identity) = (offline.dry_run, self.restore_identity);
        let is_whole = self.cluster || self.undo.is_some() || self.discard_previous.is_some();
        if offline.drill && (is_whole || single.are_wanted()?) {
            let text = "--drill applies only to 'skep restore offline'. To restore within a running drill, give its address without --drill";
            return Err(Failure::new(Code::Usage, text));
        }
        if offline.defer_history && (is_whole || single.are_wanted()?) {
            let text = "--defer-history applies only to 'skep restore offline'. An in-place restore does that by itself";
            return Err(Failure::new(Code::Usage, text));
        }
        if offline.configured_layout && (is_whole || single.are_wanted()?) {
            let text = "--configured-layout applies only to 'skep restore offline'. A running cluster keeps its layout";
            return Err(Failure::new(Code::Usage, text));
        }
        if single.are_wanted()? {
            if is_whole {
                let text =
                    "--instances cannot be combined with --cluster, --undo or --discard-previous";
                return Err(Failure::new(Code::Usage, text));
            }
            return Ok(RestoreCommand::Instances {
                timeline: offline.point.timeline,
                dry_run,
                config: offline.config,
                single,
            });
        }
        if is_whole && single.json {
            crate::output::print_only_results();
        }
        // An option can belong to only one group of a command.
        let cluster = ClusterArguments {
            management: self.management,
            dry_run,
            consent: single.consent,
            tls: single.rest.connection.tls,
        };
        Ok(match (self.undo, self.discard_previous) {
            (Some(restore), _) => RestoreCommand::Undo {
                restore,
                restore_identity,
                cluster,
            },
            (_, Some(restore)) => RestoreCommand::DiscardPrevious { restore, cluster },
            _ if self.cluster => RestoreCommand::Cluster {
                point: offline.point,
                restore_identity,
                cluster,
            },
            _ => RestoreCommand::Offline(offline),
        })
    }
}

fn nonce(text: &str) -> Result<String, String> {
    match text.len() <= NONCE_BYTES_MAX {
        true => Ok(text.to_owned()),
        false => Err(format!("it has more than {NONCE_BYTES_MAX} bytes")),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use crate::cli::{Cli, Command};

    fn parse(line: &str) -> Option<String> {
        let words = ["skep", "restore"]
            .into_iter()
            .chain(line.split_whitespace());
        match Cli::try_parse_from(words).ok()?.command {
            Command::Restore(arguments) => Some(format!("{:?}", arguments.into_command().ok()?)),
            _ => None,
        }
    }

    #[test]
    fn flags_and_subcommands_mean_the_same() {
        for (flags, subcommand, options) in [
            ("", "offline", "--to now --timeline 2 --nonce x --dry-run"),
            ("--cluster", "cluster", "--backupId=7 --yes --tls-ca a"),
            ("--cluster", "cluster", "--restore-identity"),
            ("--instances 7", "instances 7", "--timeline 2"),
            (
                "--undo",
                "undo",
                "--dry-run --management http://localhost:1",
            ),
            ("--undo", "undo", "20260101T000000Z"),
            ("--let-go", "discard-previous", "--yes"),
            ("--discard-previous", "discard-previous", "20260101T000000Z"),
            (
                "--instances",
                "instances",
                "2251799813685249,2251799813685250 --dry-run",
            ),
        ] {
            let expected = parse(&format!("{flags} {options}"));
            assert!(expected.is_some(), "{flags} {options}");
            assert_eq!(parse(&format!("{subcommand} {options}")), expected);
        }
        assert!(parse("instances --process order").is_some());
    }

    #[test]
    fn help_lists_options_with_their_subcommand() {
        let help = |line: &str| {
            Cli::try_parse_from(line.split(' '))
                .unwrap_err()
                .to_string()
        };
        let general = help("skep restore --help");
        assert!(general.contains("--nonce") && !general.contains("--again"));
        let instances = help("skep restore instances --help");
        assert!(instances.contains("--again") && instances.contains("--tls-ca"));
    }

    #[test]
    fn options_that_would_be_ignored_are_refused() {
        for line in [
            "--dry-run cluster",
            "undo --to now",
            "--cluster --drill",
            "--undo --timeline 2",
            "cluster --backupId=1 --timeline 2",
            "--cluster --instances 2251799813685249",
            "--cluster --process order",
            "--cluster --tenant north",
            "cluster --tenant north",
        ] {
            assert_eq!(parse(line), None, "{line}");
        }
    }
}
