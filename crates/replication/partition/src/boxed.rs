//! [`Consensus`] and [`Effects`] behind pointers. With them, the replica that a broker runs is
//! compiled in this crate, which is optimised, and not in the broker's, which is not.

use std::time::Instant;

use bytes::Bytes;
use skep_protocol::values::JobBatch;
use skep_protocol::{
    CheckpointId, Envelope, Epoch, FeatureLevel, Fence, Index, PartitionId, RequestId, Response,
    Tenant,
};
use skep_state::FlushTicket;

use crate::{
    Activity, Bookkeeping, Consensus, Effects, EpochStart, FrozenBackup, LocalPosition, Refusal,
    Replica, Role,
};

/// The replica that a [`crate::ReplicaThread`] runs.
pub type BoxedReplica = Replica<Box<dyn Consensus>, Box<dyn Effects>>;

macro_rules! forward {
    ($( $method:ident($( $name:ident: $kind:ty ),*); )+) => {
        $( fn $method(&mut self, $( $name: $kind ),*) {
            (**self).$method($( $name ),*);
        } )+
    };
}

// A method with a default would otherwise be lost without an error.
#[deny(clippy::missing_trait_methods)]
impl Consensus for Box<dyn Consensus> {
    forward! {
        propose(entry: Bytes);
        state_durable(index: Index);
        release_log(index: Index);
        taken(bytes: usize);
    }
}

#[deny(clippy::missing_trait_methods)]
impl Effects for Box<dyn Effects> {
    forward! {
        elected();
        respond(response: Response);
        refuse(request: RequestId, refusal: Refusal);
        send(target: PartitionId, envelope: Envelope);
        jobs_available(job_type: &str, tenant: &Tenant);
        waiter_claimed(request: RequestId);
        jobs_undelivered(activated: JobBatch, at: Instant);
        flush(ticket: FlushTicket);
        back_up(backup: FrozenBackup);
        give_up_backup(checkpoint_id: CheckpointId);
        content_replaced(applied: &Bookkeeping, log_id: LocalPosition);
        applied(activity: &Activity);
        fence_applied(fence: Fence);
        role_changed(role: Role, epoch: Epoch);
        feature_level_applied(level: FeatureLevel);
    }

    fn epoch_started(&mut self, start: &EpochStart) -> u64 {
        (**self).epoch_started(start)
    }

    fn key_floor(&self) -> u64 {
        (**self).key_floor()
    }

    fn admits_waiters(&self) -> bool {
        (**self).admits_waiters()
    }

    fn target_feature_level(&self) -> FeatureLevel {
        (**self).target_feature_level()
    }
}
