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
//! - Every wait has a limit: uploads have a timeout, retries and listings a maximum.
//!
//! # Deliberately absent
//! When backups are taken and deleted (the caller does it, by the rules of [`RetentionRules`]), and
//! encryption, which the blob store does.

mod background;
mod cancel;
pub mod chunk;
mod content;
mod error;
mod format;
pub mod history;
mod ids;
mod inventory;
pub mod journal;
mod limits;
mod maintenance;
mod origin;
mod point;
mod restore;
mod restore_error;
mod retry;
pub mod testkit;
mod upload;

pub use background::{BackgroundError, apart, apart_and_due, run_as};
pub use cancel::Cancel;
pub use chunk::{
    ChunkHash, ChunkInfo, PatchRef, RootHash, Stored, StoredChunk, StoredObject, root_hash,
};
pub use content::{Content, ContentError, Visit};
pub use error::BackupError;
pub use format::document;
pub use format::manifest::{
    ClusterManifest, LogOfCheckpoint, PartitionIdentity, PartitionManifest, PartitionSummary,
    StoredFile, StoredIndex,
};
pub use format::marker::mark_failed;
pub use format::rehearsal::{RehearsalRecord, Rehearsals};
pub use format::scheduled::{ScheduledBackup, forget_scheduled, list_scheduled, note_scheduled};
pub use format::store_owner::StoreOwner;
pub use format::verification::{Verification, record_verification};
pub use ids::{BackupId, PartitionId};
pub use inventory::complete::complete_backup;
pub use inventory::fetch::DamageKind;
pub use inventory::segments::find_segments;
pub use inventory::status::{
    BackupState, BackupStatus, PartitionStatus, list_as_failed, list_backups, read_backup,
    read_status,
};
pub use maintenance::collect;
pub use maintenance::collect::{CollectOptions, CollectReport, collect};
pub use maintenance::condemn::condemn_damaged;
pub use maintenance::copy::{CopyError, CopyOptions, CopyReport, copy_backup, is_same_store};
pub use maintenance::damage::{Finding, recheck_damaged, record_finding, record_shared_damage};
pub use maintenance::delete::delete_backup;
pub use maintenance::read_back::{PARTS, PartsRead, ReadBack, read_parts, stored_bytes};
pub use maintenance::repair::{Mended, RepairReport, repair_backup, repair_cluster_manifest};
pub use maintenance::reserved::first_unreserved;
pub use maintenance::retention::{Kept, RetentionRules, RetentionScope, Worth};
pub use maintenance::verify::{Damage, Sample, VerifyReport, verify_backup};
pub use point::RestorePoint;
pub use restore::check::verify_state;
pub use restore::index::restore_index;
pub use restore::local::LocalChunks;
pub use restore::look::Look;
pub use restore::partition::{
    Progress, RestorableBackup, RestoreOptions, RestoreSink, SinkError, find_restorable,
    restore_partition,
};
pub use restore_error::RestoreError;
pub use retry::RetryPolicy;
pub use upload::agreement::{Agreement, Replicas};
pub use upload::base::{Base, BaseBackup, newest_base};
pub use upload::compare::{Mismatch, compare_content, hash_content, hash_unless_stalled};
pub use upload::dirty::DirtyChunks;
pub use upload::index::ChunkIndex;
pub use upload::index_files::{FileCheck, IndexFile, IndexFiles};
pub use upload::notes::WriteNotes;
pub use upload::partition::{
    UploadDraft, UploadOptions, UploadRequest, UploadStats, publish, upload_chunks,
};
pub use upload::piecewise::{ContentChunk, read_chunk_at};
pub use upload::plan::{Emit, PlanStats, PlannedChunk, PlannedContent, plan_chunks};
pub use upload::presence::Listings;
