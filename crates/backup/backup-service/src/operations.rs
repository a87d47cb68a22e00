//! The backup operations that involve all partitions, for the admin service and the scheduler.
//!
//! **Invariants**
//! - Status and list need no leader: they use the backup store, and the replicas that answer.
//! - A backup id that is not higher than the latest is always refused, with the latest id.

mod checkpoints;
mod node;
mod reset;
mod responses;
mod status;
mod take;

pub use checkpoints::Checkpoints;
pub use node::{BackupNode, CheckpointAnswer, KnownBackup, LatestCheckpoint};
pub use reset::reset;
pub use responses::{backup, get_backup, latest_checkpoints, list_backups};
pub use status::all as all_backups;
pub use take::{HOW_TO_LOWER_IDS, TakeError, take, take_next};
