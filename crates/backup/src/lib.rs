//! Backup and restore of a partition's content.
//!
//! Owns chunks, manifests, upload, status, verification, deletion with collection, and restore into
//! a data directory. It knows ordered bytes and a blob store; where the bytes come from and go to
//! is behind [`Content`] and [`RestoreSink`]; how other replicas are reached is behind
//! [`Replicas`]. Nothing here knows records, Raft, the network or the store below the state.
//!
//! # The idea
//! The content of a partition at a checkpoint, in key order, is cut into chunks at places that
//! depend on the content alone ([`chunk`]). A chunk is named by its hash and stored once, whichever
//! replica uploads it. A partition's backup is a manifest that lists chunks; a cluster's backup is
//! a manifest that lists partition manifests. Content that has not changed since an earlier backup
//! is neither read ([`DirtyChunks`]) nor uploaded again; if little of a chunk has changed, only the
//! change is uploaded ([`chunk::Patch`]).
//!
//! A partition's backup may also have the files of its index ([`IndexFiles`]). They are stored as
//! chunks of their own, and neither a backup nor a restore fails for lack of them.
//!
//! # Invariants
//! - A manifest is written after everything that it refers to, by one conditional put, and never
//!   changes.
//! - When it is written, the store contains all these objects: every upload checks this, also for
//!   objects stored by earlier backups ([`presence`]).
//! - So a backup exists completely or not at all, whatever crashes; the collector deletes what a
//!   crash leaves behind.
//! - A chunk that a manifest refers to is never deleted (see [`collect`] for the argument).
//! - Bytes reach a [`RestoreSink`] only after their hash was checked.
//! - Every wait has a limit: uploads have a deadline, retries and listings a maximum.
//!
//! # Deliberately absent
//! When backups are taken and deleted (the caller does it, by the rules of [`RetentionRules`]), and
//! encryption, which the blob store does.

mod agreement;
mod background;
mod base;
mod cancel;
pub mod chunk;
pub mod collect;
mod compare;
mod complete;
mod condemn;
mod content;
mod copy;
pub mod data_dir;
mod delete;
mod dirty;
mod document;
mod error;
mod fetch;
mod ids;
mod index;
mod index_files;
pub mod journal;
mod keys;
mod layout;
mod lease;
mod limits;
mod listing;
mod look;
mod manifest;
mod marker;
mod notes;
mod pace;
mod piecewise;
mod plan;
mod presence;
mod read_back;
mod repair;
mod reserved;
mod restore;
mod restore_error;
mod retention;
mod retry;
mod scheduled;
mod status;
mod store_chunk;
mod store_owner;
mod upload;
mod verification;
mod verify;

pub use agreement::{Agreement, Replicas};
pub use background::{BackgroundError, apart, apart_and_due, run_as};
pub use base::{Base, BaseBackup, newest_base};
pub use cancel::Cancel;
pub use chunk::{ChunkHash, ChunkInfo, PatchRef, RootHash, Stored, StoredChunk, StoredObject};
pub use collect::{CollectOptions, CollectReport, collect};
pub use compare::hash_content;
pub use complete::complete_backup;
pub use condemn::condemn_damaged;
pub use content::{Content, ContentError, Visit};
pub use copy::{CopyError, CopyOptions, CopyReport, copy_backup};
pub use data_dir::{
    DataDirState, Incarnation, RestoreMarker, RestorePoint, RestoreTarget, inspect_data_dir,
    is_to_be_filled,
};
pub use delete::delete_backup;
pub use dirty::DirtyChunks;
pub use error::BackupError;
pub use fetch::DamageKind;
pub use ids::{BackupId, PartitionId};
pub use index::ChunkIndex;
pub use index_files::{IndexFile, IndexFiles, StoredFile, StoredIndex, restore_index};
pub use look::{Look, SortedPairs};
pub use manifest::{
    ClusterManifest, LogOfCheckpoint, PartitionIdentity, PartitionManifest, PartitionSummary,
};
pub use marker::mark_failed;
pub use notes::WriteNotes;
pub use piecewise::{ContentChunk, read_chunk_at};
pub use plan::{Emit, PlanStats, PlannedChunk, PlannedContent, plan_chunks, root_hash};
pub use presence::Listings;
pub use read_back::{PARTS, PartsRead, ReadBack, read_parts, stored_bytes};
pub use repair::{Mended, RepairReport, repair_backup, repair_cluster_manifest};
pub use reserved::first_unreserved;
pub use restore::{
    Progress, RestorableBackup, RestoreOptions, RestoreSink, SinkError, find_restorable,
    restore_partition,
};
pub use restore_error::RestoreError;
pub use retention::{Kept, RetentionRules, Worth};
pub use retry::RetryPolicy;
pub use scheduled::{ScheduledBackup, forget_scheduled, list_scheduled, note_scheduled};
pub use status::{
    BackupState, BackupStatus, PartitionStatus, list_as_failed, list_backups, read_backup,
    read_status,
};
pub use store_owner::StoreOwner;
pub use upload::{UploadDraft, UploadOptions, UploadRequest, UploadStats, publish, upload_chunks};
pub use verification::{Verification, record_verification};
pub use verify::{Damage, Sample, VerifyReport, verify_backup};
