//! Executes the effects of a replica on this node.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use skep_backup_service::store::Continuity;
use skep_cluster::backups::PartitionBackups;
use skep_cluster::job_delivery::return_undelivered;
use skep_cluster::router::Router;
use skep_consumers::exporters::Exporters;
use skep_partition::consensus::ConsensusEvent;
use skep_partition::{
    Activity, Bookkeeping, Effects, EpochStart, Event, FrozenBackup, Happened, LocalPosition,
    Refusal, Role,
};
use skep_protocol::values::JobBatch;
use skep_protocol::{
    CheckpointId, Envelope, Epoch, FeatureLevel, Fence, PartitionId, RequestId, Response, Tenant,
};
use skep_state::{FlushTicket, StateError};
use skep_store::{Compact, WriteBack};

/// Executes the effects of one partition's replica.
pub struct NodeEffects {
    /// The partition.
    pub partition: PartitionId,
    /// Reaches all partitions, on this node and others.
    pub router: Arc<Router>,
    /// Runs the effects that have to wait.
    pub runtime: tokio::runtime::Handle,
    /// Writes frozen layers to the store.
    pub write_back: Arc<WriteBack>,
    /// The partition's store.
    pub store: Arc<dyn Compact>,
    /// The node's exporters.
    pub exporters: Arc<Exporters>,
    /// Compares a new leader's log with the backup store.
    pub continuity: Arc<Continuity>,
    /// When consensus elected this replica; `None` unless it is about to lead.
    pub elected: Option<Instant>,
    /// The partition's uploads; `None` without a backup store.
    pub backups: Option<PartitionBackups>,
}

impl Effects for NodeEffects {
    fn elected(&mut self) {
        self.elected = Some(Instant::now());
    }

    fn epoch_started(&mut self, start: &EpochStart) -> u64 {
        self.continuity.begin_epoch(self.partition, start)
    }

    fn key_floor(&self) -> u64 {
        self.continuity.key_floor()
    }

    fn respond(&mut self, response: Response) {
        self.router.local.requests.respond(response);
    }

    fn refuse(&mut self, request: RequestId, refusal: Refusal) {
        self.router.local.requests.refuse(request, refusal);
    }

    fn send(&mut self, target: PartitionId, envelope: Envelope) {
        self.router.send(target, envelope);
    }

    fn jobs_available(&mut self, job_type: &str, tenant: &Tenant) {
        self.router.announce_jobs(self.partition, job_type, tenant);
    }

    fn admits_waiters(&self) -> bool {
        self.router.local.admits_waiters(self.partition)
    }

    fn waiter_claimed(&mut self, request: RequestId) {
        self.router.local.waiter_claimed(self.partition, request);
    }

    fn jobs_undelivered(&mut self, activated: JobBatch, at: Instant) {
        self.runtime
            .spawn(return_undelivered(self.router.clone(), activated, at));
    }

    fn flush(&mut self, ticket: FlushTicket) {
        if let Some(backups) = &mut self.backups {
            backups.written(&ticket);
        }
        let Some(partition) = self.router.local.partitions.get(self.partition) else {
            return;
        };
        let inbox = partition.inbox.clone();
        let flushed = ticket.clone();
        let done = Box::new(move |result: Result<(), StateError>| match result {
            Ok(()) => inbox.push(Event::Flushed(flushed)),
            Err(error) => inbox.push(Event::Consensus(ConsensusEvent::Failed {
                message: error.to_string(),
            })),
        });
        // This fails only when the node is stopping. The log still has the layer's data.
        let _ = self.write_back.submit(&self.store, ticket, done);
    }

    fn back_up(&mut self, backup: FrozenBackup) {
        let Some(partition) = self.router.local.partitions.get(self.partition) else {
            return;
        };
        partition
            .checkpoint_id
            .store(backup.checkpoint_id.number, Ordering::Relaxed);
        partition
            .checkpoint_position
            .store(backup.position.0, Ordering::Relaxed);
        match &mut self.backups {
            Some(backups) => {
                backups.begin(backup, partition.inbox.clone());
            }
            None => partition.inbox.push(Event::BackupEnded {
                checkpoint_id: backup.checkpoint_id,
                result: Err(
                    "No backup store is configured. Backup operations cannot be executed."
                        .to_owned(),
                ),
            }),
        }
    }

    fn give_up_backup(&mut self, checkpoint_id: CheckpointId) {
        if let Some(backups) = &mut self.backups {
            backups.give_up(checkpoint_id);
        }
    }

    fn content_replaced(&mut self, applied: &Bookkeeping, log_id: LocalPosition) {
        if let Some(backups) = &mut self.backups {
            backups.forget();
        }
        self.exporters.begin_after(self.partition, applied, log_id);
    }

    fn applied(&mut self, activity: &Activity) {
        if let Some(partition) = self.router.local.partitions.get(self.partition) {
            partition.counters.applied(activity);
            if activity.happened[Happened::BatchOperationCreated as usize] > 0 {
                partition.batch_operations.notify_one();
            }
        }
    }

    fn target_feature_level(&self) -> FeatureLevel {
        self.router.view.target_feature_level()
    }

    fn feature_level_applied(&mut self, level: FeatureLevel) {
        self.router.view.feature_level_applied(level);
    }

    fn fence_applied(&mut self, fence: Fence) {
        self.router.local.raise_fence(fence);
    }

    fn role_changed(&mut self, role: Role, epoch: Epoch) {
        let partitions = &self.router.local.partitions;
        if let (Some(elected), Role::Leader) = (self.elected.take(), role)
            && let Some(partition) = partitions.get(self.partition)
        {
            let millis = elected.elapsed().as_millis() as i64;
            partition.transition_ms.store(millis, Ordering::Relaxed);
        }
        let journals = &self.router.local.journals;
        journals.set_leads(self.partition, role == Role::Leader);
        partitions.set_role(self.partition, role, epoch);
        if let (Role::Leader, Some(partition)) = (role, partitions.get(self.partition)) {
            partition.batch_operations.notify_one();
        }
        self.exporters
            .set_leads(self.partition, role == Role::Leader);
    }
}
