//! The record model: ids, record types, value types, intents, values, and the encoding of every
//! value that is stored or exchanged between partitions.
//!
//! **Invariants**
//! - Every stored value has field numbers (protobuf encoding), which are never reused. New fields
//!   are written only after the partition's *state version* was raised, so no reader gets a field
//!   that it does not know.
//! - Keys have their partition in the upper bits, and are never reused.
//! - Decoding never panics, whatever the bytes; it returns a [`DecodeError`].
//!
//! **Absent on purpose**: I/O, async, time, and every other crate of the project.

pub mod access;
mod actor;
mod batch;
mod batch_records;
mod checkpoint_id;
mod command;
mod cut;
mod error;
mod feature;
mod feature_level;
mod fence;
mod growth;
mod hierarchy;
mod ids;
mod intent;
pub mod marks;
mod name;
pub mod names;
pub mod node_message;
pub mod preview;
pub mod quorum;
mod record;
mod rejection;
mod required_level;
pub mod routing;
mod tenant;
mod timeline;
pub mod trace;
mod unpacked;
pub mod values;
pub mod wire;
pub mod with_names;

pub use actor::{Actor, ActorKind};
pub use batch::{Batch, BatchChanges, BatchEncoder, BatchHeader, EpochEntry, LogEntry, WriteOp};
pub use batch_records::BatchRecords;
pub use checkpoint_id::CheckpointId;
pub use command::{
    ChannelState, Command, Envelope, EnvelopeBody, RequestId, Response, ResponseResult,
};
pub use cut::{CUT_KEY, Cut};
pub use error::DecodeError;
pub use feature::Feature;
pub use feature_level::{FEATURE_LEVEL_KEY, FeatureLevel, FeatureStatus};
pub use fence::{FENCE_KEY, Fence};
pub use growth::{GROWTH_KEY, Growth};
pub use hierarchy::{Hierarchy, HierarchyDetails, PathEntry};
pub use ids::{
    CutId, Epoch, Index, Key, NodeId, OperationReference, PartitionId, Position, Sequence,
};
pub use intent::*;
pub use name::Name;
pub use record::{Need, Record, RecordType};
pub use rejection::{Rejection, RejectionType};
pub use tenant::{InvalidTenant, Tenant};
pub use timeline::TimelineName;
pub use values::RecordValue;
