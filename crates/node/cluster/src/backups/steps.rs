//! Executes a replica's tasks in a backup when the partition's leader requests them.

use std::time::Duration;

use skep_engine::tables::checkpoint;
use skep_protocol::CheckpointId;
use skep_protocol::node_message::{BackupStep, NodeAnswer, NodeRefusal};
use tokio::time::sleep;

use crate::backups::parts::{BackupTask, PartState};
use crate::partition::Partition;

/// How long a request waits if the replica has not reached the checkpoint yet.
const BEHIND_PAUSE: Duration = Duration::from_millis(100);

/// Executes a replica's task and returns its state.
pub async fn answer(
    target: &Partition,
    generation: u64,
    checkpoint: CheckpointId,
    step: BackupStep,
) -> NodeAnswer {
    let Some(parts) = target.backups.get() else {
        return failed("it has no backup store, or does not run");
    };
    let task = match step {
        BackupStep::Compare => BackupTask::Compare,
        BackupStep::Store => BackupTask::Store,
        BackupStep::Publish => {
            return match parts.publish(checkpoint).await {
                Ok(()) => NodeAnswer::Done,
                Err(error) => failed(error.to_string()),
            };
        }
    };
    let wanted = (generation, checkpoint);
    let found = target.inspect(move |replica| {
        let frozen = replica.frozen.iter();
        let mut frozen =
            frozen.filter(|backup| (backup.generation, backup.checkpoint_id) == wanted);
        let latest =
            checkpoint::latest(&replica.state).map(|latest| (latest.generation, latest.id));
        (frozen.next().cloned(), latest)
    });
    match found.await {
        Some((Some(backup), _)) => match parts.work(backup, task).await {
            PartState::Working => NodeAnswer::Working,
            PartState::Compared(root) => NodeAnswer::RootHash(*root.as_bytes()),
            PartState::Stored(draft) => NodeAnswer::RootHash(*draft.manifest.root_hash.as_bytes()),
            PartState::Failed(reason) => failed(reason),
        },
        // `Working` would restart the leader's timeout.
        Some((None, Ok(latest))) if latest < wanted => {
            sleep(BEHIND_PAUSE).await;
            NodeAnswer::Refusal(
                NodeRefusal::Exhausted,
                "it has not applied the checkpoint yet".to_owned(),
            )
        }
        Some((None, Ok(_))) => failed(
            "it has not kept the content of the checkpoint: it has restarted since, or the backup has ended",
        ),
        Some((None, Err(error))) => failed(error.to_string()),
        None => failed("it has stopped"),
    }
}

fn failed(reason: impl Into<String>) -> NodeAnswer {
    NodeAnswer::Refusal(NodeRefusal::Failed, reason.into())
}
