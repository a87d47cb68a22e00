//! The history of a backup store, and the planner that says what can be restored from it:
//! `docs/internals/decisions/timelines.md`.
//!
//! # Invariants
//! - The store records which timeline is current. Clocks only translate a time that an operator
//!   gives into a restore point.
//! - Only [`Planner`] chooses a restore point. Its rules (`plan`, `protection`) do no I/O.
//! - Planning writes nothing, and lists only the part of the log archive that the plan needs.

mod abandoned;
mod ancestry;
mod bases;
pub mod export_gaps;
pub mod export_positions;
mod fencing;
mod holds;
mod key_floors;
pub mod layouts;
pub mod legacy;
mod note;
pub mod other_part;
mod overview;
mod plan;
mod planner;
mod protection;
mod record;
mod tail;
mod timeline;
mod tips;
mod trim;
mod writers;

pub use abandoned::{Abandoned, Backups, Extent};
pub use ancestry::{Ancestry, AncestryReader, LogBatches};
pub use bases::refresh_caches;
pub use fencing::HEARTBEAT_PATH;
pub use holds::{hold_archive, hold_for_copy};
pub use key_floors::{
    KEY_COUNTER_STEP, highest_key_floor, key_ceiling, next_key_counter, next_key_floor,
    publish_key_floor,
};
pub use note::{Note, Omission};
pub use plan::goal::Goal;
pub use plan::{Target, Wanted};
pub use planner::follow::{Next, Rebase};
pub use planner::fork::describe_branch;
pub use planner::{Coverage, Plan, Planner, Search, find_moment};
pub use protection::Expiry;
pub use record::{Head, Recorded, read_owner};
pub use skep_admin::LogEvidence;
pub use tail::Tail;
pub use timeline::{Cause, Handover, History, Origin, Rollback, Timeline};
pub use tips::{Tips, archive_tip};
pub use trim::{TrimReport, trim, trim_stored_from};
pub use writers::WriterSession;
