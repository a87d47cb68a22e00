//! Transfers log entries to the exporter of a leader that caught up by snapshot and so lacks them.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use skep_exporter::{OtherReplica, OtherReplicas, Progress, Retained};
use skep_protocol::{Epoch, Index, NodeId, PartitionId, Position, Sequence};
use tokio::runtime::Handle;

use crate::catch_up::Transfers;
use crate::catch_up::error::{TransferError, WireError};
use crate::catch_up::fetch::Leader;
use crate::catch_up::others::Others;
use crate::catch_up::wire::{ExportPosition, LogEntries, LogWanted, Question};

/// Short, because a broker that stops waits for its exporters, which retry anyway.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the requested entries from this broker's log.
pub(super) async fn answer(
    transfers: &Transfers,
    wanted: LogWanted,
) -> Result<Bytes, TransferError> {
    let exporters = transfers.exporters.get().and_then(Weak::upgrade);
    let exporters = exporters.ok_or(TransferError::Stopped)?;
    let (partition, from) = (PartitionId(wanted.partition), Index(wanted.from));
    let read = transfers
        .executor
        .run(move || exporters.retained(partition, &wanted.exporter, from));
    let Retained {
        entries,
        durable,
        first,
    } = read.await?.map_err(TransferError::Log)?;
    let durable = durable.map(|durable| ExportPosition {
        next: durable.next.0,
        epoch: durable.epoch.0,
        sequence: durable.sequence.0,
        position: durable.position.0,
    });
    let first = first.map(|first| first.0);
    Ok(LogEntries {
        entries,
        durable,
        first,
    }
    .encode_to_vec()
    .into())
}

/// The logs of a partition's other replicas.
pub struct RemoteLogs {
    /// The replicas.
    pub others: Others,
    /// Runs the requests of exporter threads.
    pub runtime: Handle,
}

impl OtherReplicas for RemoteLogs {
    fn all(&self) -> Vec<Arc<dyn OtherReplica>> {
        let logs = self.others.nodes().map(|node| RemoteLog {
            partition: self.others.partition,
            node,
            connection: (self.others.connect)(node),
            runtime: self.runtime.clone(),
        });
        logs.map(|log| Arc::new(log) as _).collect()
    }
}

/// The log of a replica on another broker.
struct RemoteLog {
    partition: PartitionId,
    node: NodeId,
    connection: Arc<dyn Leader>,
    runtime: Handle,
}

impl RemoteLog {
    async fn fetch(&self, exporter: &str, from: Index) -> Result<Retained, TransferError> {
        let question = Question::Log(LogWanted {
            partition: self.partition.0,
            exporter: exporter.to_owned(),
            from: from.0,
        });
        let answer = self.connection.ask(question.encode(), ANSWER_TIMEOUT);
        let answer = LogEntries::decode(answer.await?).map_err(WireError::from)?;
        Ok(Retained {
            entries: answer.entries,
            first: answer.first.map(Index),
            durable: answer.durable.map(|durable| Progress {
                next: Index(durable.next),
                epoch: Epoch(durable.epoch),
                sequence: Sequence(durable.sequence),
                position: Position(durable.position),
            }),
        })
    }
}

impl OtherReplica for RemoteLog {
    fn read(&self, exporter: &str, from: Index) -> Result<Retained, String> {
        let node = self.node;
        let fetched = self.runtime.block_on(self.fetch(exporter, from));
        fetched.map_err(|error| format!("broker {node}: {error}"))
    }
}
