//! The arguments of `skep backup`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use skep_backup::{BackupId, Sample};

use crate::backup::find::FindArguments;
use crate::backup::reference::{BackupReference, new_backup_id, stored_reference};
use crate::consent::{Confirmation, GuardArguments};
use crate::time::{self, duration};

/// `skep backup`.
#[derive(Debug, Args)]
pub struct BackupArguments {
    #[command(subcommand)]
    pub command: Option<BackupCommand>,
    #[command(flatten)]
    pub source: SourceArguments,
}

/// Whom to ask about backups.
#[derive(Debug, Args)]
pub struct SourceArguments {
    /// Read the configured backup store directly, or the one that FILE describes; works without a
    /// broker
    #[arg(long, global = true, value_name = "FILE", num_args = 0..=1, require_equals = true)]
    pub store: Option<Option<PathBuf>>,
    /// Configuration file for --store and verify [default: the same as the broker's]
    #[arg(long, global = true, value_name = "FILE", env = "SKEP_CONFIG")]
    pub config: Option<PathBuf>,
    /// Print JSON for programs
    #[arg(long, global = true)]
    pub json: bool,
}

const TIMELINE_HELP: &str = "\
Examples:
  skep backup timeline
  skep backup timeline --store --since 30d

If no broker answers, it reads the configured backup store. To preview the restore of a point, run
'skep restore cluster --timeline N --to TIME --dry-run'.";

const CHOOSE_HELP: &str = "\
Examples:
  skep backup choose --dry-run       compare the branches
  skep backup choose                 continue with the data of this cluster
  skep backup choose --timeline 1    return to the work of timeline 1

Any other cluster with this backup store then refuses commands. No backup is deleted.";

const VERIFY_HELP: &str = "\
Examples:
  skep backup verify latest
  skep backup verify 1 --sample 1/7    every seventh chunk
  skep backup verify 1 --repair

Damaged chunks are condemned: the next backup uploads them again. --repair also repairs this
backup from other objects in the store. If these are not enough, it takes a new backup to get the
content from the running cluster, unless you add --store.";

const CHECK_STORE_HELP: &str = "\
Examples:
  skep backup check-store
  skep backup check-store --store=copies.yaml

It needs the broker's configuration but no broker, and is safe while the cluster runs. It writes
three test objects (4 MiB) and deletes them, or lists those that remain. The exit code is 3 if a
permission or feature is missing, and 4 if the store is unavailable.";

const COPY_HELP: &str = "\
Example:
  skep backup copy latest --to copies.yaml
  skep backup verify latest --store=copies.yaml

The file has keys as the broker's configuration, such as zeebe.broker.data.backup.store. Only what
the other store lacks is sent. If it is interrupted, run it again.";
const KEYS_HELP: &str = "\
Example, to change the key:
  openssl rand -base64 32 > new.key
  skep backup keys --add new.key       # now both keys open the backups
  (give all brokers the new key, one after the other)
  skep backup keys --remove 8f3a…      # the id of the old one

A removed key opens nothing that is written afterwards. Existing objects are not re-encrypted.";

/// The arguments of `skep backup keys`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("rotation").multiple(true))]
pub struct KeysArguments {
    /// File with another key, which from now on opens the backups, too
    #[arg(long, value_name = "FILE", conflicts_with_all = ["rotation", "keep"])]
    pub add: Option<PathBuf>,
    /// Id of a key to remove, which also rotates the data key; can be repeated
    #[arg(long, value_name = "ID", group = "rotation")]
    pub remove: Vec<String>,
    /// Encrypt all later writes with a new random data key
    #[arg(long, group = "rotation")]
    pub rotate: bool,
    /// File with a key that stays; needed for each one except the configured key
    #[arg(long, value_name = "FILE", requires = "rotation")]
    pub keep: Vec<PathBuf>,
    #[command(flatten)]
    pub guard: GuardArguments,
}

const REHEARSE_HELP: &str = "\
Examples:
  skep backup rehearse latest
  skep backup rehearse 1 --directory /mnt/scratch

It reads the backup store itself, with the broker's configuration, and ends with 0 only if
everything is there and works. The broker has no gateway, exporters, other brokers or backup
store, and its clock stands still: no job is handed out and no timer fires.";
const CLEAN_HELP: &str = "\
Example:
  skep backup clean --dry-run

The brokers do this by themselves, unless their keys may not delete (appendOnly). Then let cron run
it on a machine whose keys may, with the configuration of a broker.";
const RESET_STATE_HELP: &str = "\
Example, after a backup whose id was far too high:
  skep backup delete 1769817600000
  skep backup reset-state
  skep backup take

The next id only has to exceed those of the backups that still exist. The reset deletes no backup
and no process data. All brokers must be running.";
const FIND_HELP: &str = "\
Examples:
  skep backup find --process order --variable orderId=4711
  skep backup find --process order --state cancelled --ended-since 2h
  skep backup find 2251799813685249 --at '2026-12-18 14:03'

'skep restore instances' brings them back with the same options.";

/// What to do about backups. Wherever an id is asked for, `latest` does as well.
#[derive(Debug, Subcommand)]
pub enum BackupCommand {
    /// Take a backup; its id must be higher than that of every earlier one.
    #[command(after_help = "Examples:\n  skep backup take\n  skep backup take 20260101 --wait")]
    Take {
        /// Id of the new backup, a positive number [default: the next free one]
        #[arg(value_parser = new_backup_id)]
        id: Option<BackupId>,
        /// Wait until it is completed or has failed
        #[arg(long)]
        wait: bool,
        /// How long to wait
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10m")]
        timeout: Duration,
    },
    /// List all backups.
    #[command(after_help = "Examples:\n  skep backup list\n  skep backup list --store --json")]
    List,
    /// Draw the history: timelines, backups, restorable ranges, gaps, damage and the current RPO.
    #[command(after_help = TIMELINE_HELP)]
    Timeline {
        /// Start of the examined period: an age such as 2h or 30d, or a date [default: 2d]
        #[arg(long, value_name = "TIME", value_parser = since_ms)]
        since: Option<u64>,
    },
    /// Decide a fork: make one branch the one that backups, restores and standbys follow.
    #[command(after_help = CHOOSE_HELP)]
    Choose {
        /// Restore this cluster in place to that timeline [default: keep this cluster's data]
        #[arg(long, value_name = "N")]
        timeline: Option<u32>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Show one backup, partition by partition.
    #[command(after_help = "Examples:\n  skep backup show 1\n  skep backup show latest")]
    Show {
        /// Id of the backup, or latest for the highest id on any timeline
        #[arg(value_parser = stored_reference)]
        id: BackupReference,
    },
    /// Read a backup back and check every hash and reference, straight from the store.
    #[command(after_help = VERIFY_HELP)]
    Verify {
        /// Id of the backup, or latest for the latest completed one
        #[arg(value_parser = stored_reference)]
        id: BackupReference,
        /// Read only part N of M of the chunks
        #[arg(long, value_name = "N/M", value_parser = sample, default_value = "1/1")]
        sample: Sample,
        /// Repair damaged chunks if their content still exists
        #[arg(long)]
        repair: bool,
    },
    /// Check that the backup store and its credentials support everything that Skep needs.
    #[command(after_help = CHECK_STORE_HELP)]
    CheckStore,
    /// Copy a backup to another store, as a second copy elsewhere.
    #[command(after_help = COPY_HELP)]
    Copy {
        /// Id of the backup, or latest for the latest completed one
        #[arg(value_parser = stored_reference)]
        id: BackupReference,
        /// Configuration file that describes the other store
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Restore a backup into a throw-away folder, start a broker there, and compare.
    #[command(after_help = REHEARSE_HELP)]
    Rehearse {
        /// Id of the backup, or latest for the latest completed one
        #[arg(value_parser = stored_reference)]
        id: BackupReference,
        /// Where the folder is created; it needs as much room as the data of all partitions
        /// [default: the folder for temporary files]
        #[arg(long, value_name = "DIR")]
        directory: Option<PathBuf>,
    },
    /// List the keys that open encrypted backups, or change them.
    #[command(after_help = KEYS_HELP)]
    Keys(KeysArguments),
    /// Find process instances as they were at a moment of the past, without restoring anything.
    #[command(after_help = FIND_HELP)]
    Find(FindArguments),
    /// Delete a backup.
    #[command(after_help = "Example:\n  skep backup delete 1")]
    Delete {
        /// Id of the backup, or latest for the highest id on any timeline, never a base backup
        #[arg(value_parser = stored_reference)]
        id: BackupReference,
        #[command(flatten)]
        guard: GuardArguments,
    },
    /// Forget the ids of deleted backups, so that lower ids can be used again.
    #[command(after_help = RESET_STATE_HELP)]
    ResetState(GuardArguments),
    /// Delete the backups that no rule of the configuration keeps, straight from the store.
    #[command(after_help = CLEAN_HELP)]
    Clean(GuardArguments),
    /// Wait until a backup is completed or has failed.
    #[command(after_help = "Example:\n  skep backup wait latest --timeout 10m")]
    Wait {
        /// Id of the backup, or latest for the highest id on any timeline
        #[arg(value_parser = stored_reference)]
        id: BackupReference,
        /// How long to wait
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10m")]
        timeout: Duration,
    },
}

/// Parses `--since` into epoch milliseconds.
fn since_ms(text: &str) -> Result<u64, String> {
    Ok(time::since(text)?.as_millisecond().max(0).unsigned_abs())
}

fn sample(text: &str) -> Result<Sample, String> {
    text.split_once('/')
        .and_then(|(part, of)| Sample::new(part.parse().ok()?, of.parse().ok()?))
        .ok_or_else(|| "expected N/M with 1 <= N <= M, such as 1/7".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_a_part_of_a_whole() {
        assert_eq!(sample("2/7").ok(), Sample::new(2, 7));
        for wrong in ["0/7", "8/7", "1", "1/0", "a/b", ""] {
            assert!(sample(wrong).is_err(), "{wrong}");
        }
    }
}
