//! Exchanges the checkpoints of exporters with the other replicas, in the status of a node.

use skep_exporter::{Checkpoint, Progress, migrations};
use skep_protocol::PartitionId;
use skep_protocol::node_message::{ExporterCheckpoint, ExporterStatus, NodeStatus};

use super::{Exporters, Seen};

impl Exporters {
    /// Adds the checkpoints that the other replicas need.
    pub fn tell(&self, status: &mut NodeStatus, is_led: impl Fn(PartitionId) -> bool) {
        for seen in self
            .all()
            .iter()
            .filter(|seen| !self.is_alone(seen.partition))
        {
            let (partition, is_leader) = (seen.partition, is_led(seen.partition));
            if let Some(checkpoint) = seen.status.news(is_leader) {
                status.checkpoints.push(ExporterCheckpoint {
                    partition,
                    exporter: seen.id.clone(),
                    is_leader,
                    document: checkpoint.encode(),
                });
            }
        }
    }

    /// Takes over the checkpoints in another broker's status.
    pub fn hear(&self, status: &NodeStatus) {
        for seen in &self.running().seen {
            let is_own = |one: &&ExporterCheckpoint| {
                one.partition == seen.partition && one.exporter == seen.id
            };
            for told in status.checkpoints.iter().filter(is_own) {
                if let Some(checkpoint) = Checkpoint::decode(told.document.as_bytes()) {
                    seen.status.hear(&checkpoint, told.is_leader);
                }
            }
            for part in status
                .exporters
                .iter()
                .filter_map(|told| seen.part_of(told))
            {
                // Only leaders send a position.
                seen.status.hear(&part, true);
            }
        }
    }
}

impl Seen {
    /// What release 0.3.0 sends of a checkpoint before it has a cluster record.
    fn part_of(&self, told: &ExporterStatus) -> Option<Checkpoint> {
        let suffix = told
            .exporter
            .strip_prefix(&self.id)
            .filter(|_| told.partition == self.partition)?;
        let packed = Progress {
            next: told.next,
            epoch: told.epoch,
            sequence: told.sequence,
            position: told.position,
        };
        migrations::of_message(suffix, packed, self.kind)
    }
}
