//! A replica's effects on the outside world. Called on the replica's thread; must not block.

use std::time::Instant;

use skep_protocol::values::JobBatch;
use skep_protocol::{
    Envelope, Epoch, FeatureLevel, Fence, Index, PartitionId, Position, RequestId, Response, Tenant,
};
use skep_state::FlushTicket;

use crate::{Activity, Bookkeeping, FrozenBackup, LocalPosition};

/// A replica's current role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Applies committed entries.
    Follower,
    /// Processes commands.
    Leader,
}

/// Why a replica refuses a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// This replica is not the leader, or leads an added partition that awaits its global state;
    /// the command has not been and will not be executed.
    NotLeader,
    /// This replica lost the leadership while the command was in flight; it may or may not have
    /// been executed, or may still be.
    LeaderLost,
    /// Too many commands are waiting.
    Busy,
    /// The node's memory for commands is used up.
    Memory,
    /// The partition has reached its write rate limit; the command has not been and will not be
    /// executed.
    WriteRate,
    /// The disk is full; the command has not been and will not be executed.
    DiskFull,
    /// The clock has jumped ahead, and the partition waits whether that lasts; the command has not
    /// been and will not be executed.
    ClockStep,
    /// An operator has paused processing; the command has not been and will not be executed.
    Paused,
    /// Another site is taking over; the command has not been and will not be executed.
    Fenced,
}

/// Receives the effects of applied batches.
pub trait Effects: Send {
    /// Consensus has elected this replica; it still has to apply the entries committed before.
    fn elected(&mut self) {}

    /// Answers a request.
    fn respond(&mut self, response: Response);

    /// Refuses a request.
    fn refuse(&mut self, request: RequestId, refusal: Refusal);

    /// Sends an envelope to another partition; it may get lost.
    fn send(&mut self, target: PartitionId, envelope: Envelope);

    /// Jobs of this type have become available.
    fn jobs_available(&mut self, job_type: &str, tenant: &Tenant);

    /// Whether the node would accept an activation for this partition now. Waiters bypass the inbox.
    fn admits_waiters(&self) -> bool {
        true
    }

    /// This replica has taken a request from the [`crate::JobWaiters`], and will answer or refuse it.
    fn waiter_claimed(&mut self, _request: RequestId) {}

    /// These jobs were activated at that time, but their request was refused with the leadership.
    fn jobs_undelivered(&mut self, _activated: JobBatch, _at: Instant) {}

    /// Writes a frozen layer to the store, in order; answered by [`crate::Event::Flushed`].
    fn flush(&mut self, ticket: FlushTicket);

    /// Uploads the state of a checkpoint; answered by [`crate::Event::BackupEnded`].
    fn back_up(&mut self, backup: FrozenBackup);

    /// Stops the upload of an older backup, whose view was dropped.
    fn give_up_backup(&mut self, checkpoint_id: skep_protocol::CheckpointId);

    /// A snapshot has replaced the store's state, which now ends at `log_id`. The effects of the
    /// skipped entries never reached this replica.
    fn content_replaced(&mut self, applied: &Bookkeeping, log_id: LocalPosition) {
        let _ = (applied, log_id);
    }

    /// A batch of this leader is applied. Batches that other leaders evaluated are not reported.
    fn applied(&mut self, _activity: &Activity) {}

    /// The feature level that a leader raises its partition to. Called often, so it must be cheap.
    fn target_feature_level(&self) -> FeatureLevel {
        FeatureLevel::MINIMUM
    }

    /// The applied state has this feature level.
    fn feature_level_applied(&mut self, _level: FeatureLevel) {}

    /// The applied state has another fence.
    fn fence_applied(&mut self, _fence: Fence) {}

    /// This replica begins an epoch as leader, and has not evaluated a command in it yet.
    /// Returns the key counter from which it continues.
    fn epoch_started(&mut self, start: &EpochStart) -> u64 {
        start.key_counter
    }

    /// Raises [`crate::ReplicaConfig::key_floor`] while the replica runs. It must be cheap.
    fn key_floor(&self) -> u64 {
        0
    }

    /// The role has changed.
    fn role_changed(&mut self, role: Role, epoch: Epoch);
}

/// The state of a new leader, which contains every committed entry.
#[derive(Clone, Copy, Debug)]
pub struct EpochStart {
    /// The index of the entry that begins the epoch.
    pub index: Index,
    /// The epoch.
    pub epoch: Epoch,
    /// The position of the last record.
    pub position: Position,
    /// The partition's clock; `None` if clients can set it back.
    pub time: Option<i64>,
    /// The clock before the epoch.
    pub previous_time: i64,
    /// The counter of the last assigned key, or that of a former cluster if it is higher.
    pub key_counter: u64,
}
