//! A broker's data directory: its layout, its owner, and how a restore replaces its content.

mod activation;
mod barrier;
mod control;
mod decisions;
mod directory;
mod error;
mod facts;
mod fence;
mod files;
mod generation;
mod hold;
mod identity;
mod layout;
mod marker;
mod migrations;
mod owner;
pub mod ownership;
mod sections;
mod standby;
mod switch;
mod target;

pub use activation::Activation;
pub use control::{
    fingerprint, is_drill_data, read_clock_leap, read_layout, read_store_owner, read_switches,
    record_fingerprint, set_drill_data, write_clock_leap, write_layout, write_store_owner,
    write_switches,
};
pub use decisions::{AtStart, Census, Promise};
pub use directory::{DataDir, export_position, given_index, partition_directory};
pub use error::{OpenError, OwnerError};
pub use facts::KeptFacts;
pub use fence::FenceRecord;
pub use files::bytes_below;
pub use generation::Places;
pub use hold::{BROKER_LOCK, Hold, is_at, lock_within};
pub use identity::{AdminRequest, AdminResponse, IdentityFile, KeptIdentity};
pub use layout::{starting_layout, store_layout};
pub use marker::{Adopted, Incarnation, RestoreMarker, RoleChange, StandbyRecord};
pub use owner::{EmptyStart, Owner};
pub use sections::Reset;
pub use switch::{Kept, Stage, Switch};
pub use target::{DataDirState, RestoreTarget, inspect_data_dir, is_to_be_filled};
