//! The arguments of `skep standby`.

use std::time::Duration;

use clap::{Args, Subcommand};

use crate::consent::Confirmation;
use crate::restore::choice::{RestoreChoice, restore_time};
use crate::time::duration;

const PROMOTE_HELP: &str = "\
Examples:
  skep standby promote --address standby-0:9600 --dry-run
  skep standby promote --address standby-0:9600 --to '10 minutes ago'

Work that the primary has not archived is left out. If the primary still runs, prefer 'switchover'.
The exit code is 0 once the site accepts commands, 6 if the promotion was refused or has failed,
and 9 if its outcome is unknown.";

const SWITCHOVER_HELP: &str = "\
Example:
  skep standby switchover --address standby-0:9600

Give the address of the standby. The exit code is 0 once it accepts commands, 6 if the switchover
was refused or aborted, and 9 if its outcome is unknown.";

const REJOIN_HELP: &str = "\
An old primary rejoins automatically after it has archived and exported its last work.
'skep standby status' shows what prevents that.";

/// `skep standby`.
#[derive(Debug, Args)]
pub struct StandbyArguments {
    #[command(subcommand)]
    pub command: Option<StandbyCommand>,
    /// Print JSON for programs
    #[arg(long, global = true)]
    pub json: bool,
}

/// The subcommands of `skep standby`.
#[derive(Debug, Subcommand)]
pub enum StandbyCommand {
    /// Show a broker's role, and a standby's lag and verification.
    Status,
    /// Fail over: make a standby the primary, without the old primary.
    #[command(after_help = PROMOTE_HELP)]
    Promote {
        /// Keep the work up to this time, written as for a restore; required on a delayed standby
        /// [default: newest]
        #[arg(long, value_name = "TIME|newest", value_parser = promote_to, allow_hyphen_values = true)]
        to: Option<String>,
        /// Promote despite a failed verification, or another site's recent promotion
        #[arg(long)]
        force: bool,
        /// The backup store is lost too: promote with the local data, and fence no primary
        #[arg(long)]
        without_store: bool,
        /// Take the users and rights of the restore point, instead of the newest ones
        #[arg(long)]
        restore_identity: bool,
        /// Bring back the history and documents that were deleted after the restore point
        #[arg(long)]
        restore_erased: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Exchange the roles of a standby and its primary, without losing work.
    #[command(after_help = SWITCHOVER_HELP)]
    Switchover {
        /// Abort if the primary has not handed over within this time [default: 30s]
        #[arg(long, value_name = "TIME", value_parser = duration)]
        timeout: Option<Duration>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Make a fenced primary a standby of the site that replaced it.
    #[command(after_help = REJOIN_HELP)]
    Rejoin {
        /// Rejoin although its last work cannot be archived or exported; the old data is set aside
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// List the old primary's work that a promotion has left out.
    Diverged {
        /// The old primary's timeline [default: the one that the last promotion replaced]
        #[arg(long, value_name = "N")]
        timeline: Option<u32>,
    },
}

/// Resolves a relative time once, so that the promotion uses the time that was confirmed.
fn promote_to(text: &str) -> Result<String, String> {
    if !text.trim().eq_ignore_ascii_case("newest")
        && let RestoreChoice::At { time, .. } = restore_time(text)?
    {
        return Ok(time.to_string());
    }
    Ok("newest".to_owned())
}
