//! What a broker alone knows about itself: its disk, and how far its replicas are.

use std::io;
use std::path::{Path, PathBuf};

use futures::future::join_all;
use skep_admin::{BrokerReport, PartitionReport, ReplicaReport};
use skep_cluster::partition::Partition;
use skep_consumers::exporters::Exporters;
use skep_data_dir::partition_directory;
use skep_management::Node as _;
use skep_partition::admission::DiskSpace;
use skep_protocol::NodeId;
use skep_system::disk::space;

use crate::VERSION;
use crate::management::ManagedNode;

/// The report of this broker. Sizes that cannot be determined are missing.
pub async fn report(node: &ManagedNode) -> BrokerReport {
    let replicas = node
        .partitions
        .iter()
        .map(|one| async move { replica(node, &one).await });
    let replicas = join_all(replicas).await;
    let directory = node.data.clone();
    let states = node.partitions.iter();
    let states: Vec<PathBuf> = states
        .map(|one| partition_directory(&node.data, one.id.0))
        .collect();
    let looked = tokio::task::spawn_blocking(move || {
        let sizes = states.iter().map(|state| bytes_below(state));
        (space(&directory).ok(), sizes.sum::<io::Result<u64>>().ok())
    });
    let (space, data_bytes) = looked.await.unwrap_or_default();
    let indexes = node.router.local.role.indexes();
    let index_bytes = indexes.map(|indexes| {
        let all = indexes.all().into_iter();
        let open = all.filter_map(|(_, shown)| shown.index());
        open.map(|index| index.statistics().disk_bytes).sum()
    });
    BrokerReport {
        conditions: node.conditions(),
        release: VERSION.to_owned(),
        started_at_ms: node.started_at_ms,
        disk_free_bytes: space.map(|space| space.free),
        disk_bytes: space.map(|space| space.total),
        data_bytes,
        log_bytes: node.log.stats().bytes,
        index_bytes,
        history_since_ms: indexes
            .and_then(|it| it.usage().iter().filter_map(|it| it.oldest_end).min()),
        exporting: Some(node.exporters.phase().name().to_owned()),
        exporters: node.exporter_control.local(),
        replicas,
        recovery: node.metrics.kept.recovery(),
    }
}

async fn replica(node: &ManagedNode, partition: &Partition) -> ReplicaReport {
    let applied = partition.inspect(|replica| replica.bookkeeping.position);
    let indexes = node.router.local.role.indexes();
    let lag = indexes.and_then(|indexes| indexes.lag(partition.id));
    let leads = partition.leads();
    let exporting = node.exporters.of(partition.id);
    let archive = node.router.local.journals.progress(partition.id);
    ReplicaReport {
        partition_id: partition.id.0,
        refusal: refusal(partition, node.router.view.leader(partition.id))
            .or_else(|| node.router.local.fence.refusal().map(str::to_owned)),
        applied_position: applied.await,
        indexed_position: lag.map(|lag| lag.position.0),
        index_delay_ms: lag.map(|lag| lag.delay.as_millis() as u64),
        exported_position: exporting
            .exported
            .filter(|_| leads)
            .map(|position| position.0),
        exporter_failure: exporting.failure,
        journal_delay_ms: archive.as_ref().map(|archive| archive.lag_ms),
        archive,
    }
}

/// The status of a replica, as Zeebe reports it.
pub async fn status(partition: &Partition, exporters: &Exporters) -> PartitionReport {
    let seen = partition
        .inspect(|replica| {
            (
                replica.bookkeeping.position,
                replica.bookkeeping.epoch,
                replica.waiting,
                replica.unflushed_bytes,
            )
        })
        .await;
    let failure = partition.failure();
    let exporting = exporters.of(partition.id);
    PartitionReport {
        role: match (&failure, partition.leads()) {
            (Some(_), _) => "INACTIVE",
            (None, true) => "LEADER",
            (None, false) => "FOLLOWER",
        }
        .to_owned(),
        processed_position: seen.map(|(position, ..)| position),
        stream_processor_phase: match (&failure, partition.leads()) {
            (Some(_), _) => "FAILED",
            (None, true) if partition.inbox.admission.is_processing_paused() => "PAUSED",
            (None, true) => "PROCESSING",
            (None, false) => "REPLAY",
        }
        .to_owned(),
        epoch: seen.map(|(_, epoch, ..)| epoch),
        waiting: seen.map_or(0, |(_, _, waiting, _)| waiting),
        unflushed_bytes: seen.map_or(0, |(.., bytes)| bytes),
        exporter_phase: match exporting.exported {
            Some(_) => exporters.phase().name(),
            None => "CLOSED",
        }
        .to_owned(),
        exported_position: exporting.exported.map(|position| position.0),
        exporter_failure: exporting.failure,
        failure,
    }
}

/// Why a replica takes no commands, if it takes none.
fn refusal(partition: &Partition, leader: Option<NodeId>) -> Option<String> {
    if let Some(failure) = partition.failure() {
        return Some(failure);
    }
    let inbox = &partition.inbox.admission;
    match leader {
        _ if partition.leads() => match () {
            () if inbox.disk() > DiskSpace::Enough => {
                Some("The broker is out of disk space".to_owned())
            }
            () if inbox.waiting() >= inbox.limits.waiting_max as usize => {
                Some("As many commands wait as may wait".to_owned())
            }
            () => None,
        },
        Some(node) => Some(format!("Broker {node} leads the partition")),
        None => Some("The partition has no leader at present".to_owned()),
    }
}

/// Bytes of all files below a directory. Files may go meanwhile.
fn bytes_below(directory: &Path) -> io::Result<u64> {
    let mut bytes = 0;
    let mut open = vec![directory.to_owned()];
    while let Some(directory) = open.pop() {
        let entries = match std::fs::read_dir(&directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            entries => entries?,
        };
        for entry in entries {
            let entry = entry?;
            match entry.metadata() {
                Ok(about) if about.is_dir() => open.push(entry.path()),
                Ok(about) => bytes += about.len(),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_partition::{FlowControl, inbox};
    use skep_protocol::PartitionId;

    use super::*;

    #[test]
    fn all_files_below_a_directory_are_counted() {
        let place = tempfile::tempdir().unwrap();
        assert_eq!(bytes_below(&place.path().join("nothing")).unwrap(), 0);
        std::fs::create_dir_all(place.path().join("a/b")).unwrap();
        std::fs::write(place.path().join("one"), [0; 3]).unwrap();
        std::fs::write(place.path().join("a/b/two"), [0; 4]).unwrap();
        assert_eq!(bytes_below(place.path()).unwrap(), 7);
    }

    #[test]
    fn a_follower_says_who_takes_commands() {
        let (inbox, _receiver) = inbox(FlowControl::default());
        let partition = Partition::new(PartitionId(1), inbox);
        let refusal = |leader| refusal(&partition, leader).unwrap();
        assert_eq!(refusal(Some(NodeId(2))), "Broker 2 leads the partition");
        assert_eq!(refusal(None), "The partition has no leader at present");
    }
}
