//! The subcommands of `skep restore`.

use clap::{Args, Subcommand};

use crate::backup::reference::{BackupReference, backup_reference};
use crate::configuration::ConfigArguments;
use crate::consent::ConsentArguments;
use crate::failure::{Code, Failure};
use crate::output::Output;
use crate::restore::choice::{RestoreChoice, restore_time};
use crate::restore::instances::InstancesArguments;

/// The end of the help.
pub const HELP: &str = "\
Examples:
  skep restore offline --to '2026-12-18 14:03'
  skep restore cluster --to '10 minutes ago'
  skep restore undo
  skep restore discard-previous
  skep restore instances --process order --state cancelled --ended-since 2h

Without a subcommand, it runs 'offline'. All other subcommands need a running cluster.";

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
pub enum Verb {
    /// Restore an empty data directory while its broker is stopped (the default).
    #[command(after_help = OFFLINE_HELP)]
    Offline(OfflineArguments),
    /// Restore the running cluster in place, and keep its previous data.
    Cluster {
        #[command(flatten)]
        point: PointArguments,
        #[command(flatten)]
        facts: FactArguments,
        #[command(flatten)]
        cluster: ClusterArguments,
    },
    /// Undo an in-place restore: switch the running cluster back to its previous data.
    Undo {
        /// Id of the restore to undo
        #[arg(default_value = "latest")]
        restore: String,
        #[command(flatten)]
        facts: FactArguments,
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
    Instances(InstancesArguments),
}

/// What an in-place restore takes back although it is otherwise kept.
#[derive(Debug, Default, Clone, Copy, Args)]
pub struct FactArguments {
    /// Also go back to the users, passwords and rights of that data, instead of keeping the
    /// current ones
    #[arg(long)]
    pub restore_identity: bool,
    /// Also bring back the history and documents that were deleted since, instead of deleting them
    /// again
    #[arg(long)]
    pub restore_erased: bool,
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
    /// Also go back to the users, passwords and rights of the restore point, instead of keeping the
    /// newest ones in the store; variable ZEEBE_RESTORE_IDENTITY
    #[arg(long)]
    pub restore_identity: bool,
    /// Also bring back the history and documents that were deleted after the restore point, instead
    /// of deleting them again; variable ZEEBE_RESTORE_ERASED
    #[arg(long)]
    pub restore_erased: bool,
    /// Print what would be done and count the work that it would drop, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub config: ConfigArguments,
    #[command(flatten)]
    pub output: Output,
}

/// Options of the operations on the whole running cluster.
#[derive(Debug, Args)]
pub struct ClusterArguments {
    /// Check everything and print what would be done, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub consent: ConsentArguments,
    #[command(flatten)]
    pub output: Output,
}

fn nonce(text: &str) -> Result<String, String> {
    match text.len() <= NONCE_BYTES_MAX {
        true => Ok(text.to_owned()),
        false => Err(format!("it has more than {NONCE_BYTES_MAX} bytes")),
    }
}
