//! Brokers that share one real log. A test decides what each of them learns of it, and when.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod exporters;
mod index;

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use skep_admin::layout::Learner;
use skep_config::{BrokerConfig, Layout, Source};
use skep_data_dir::DataDir;
use skep_log::{GroupId, LogOptions, LogStore, RealFiles};
use skep_partition::consensus::{Consensus as _, ConsensusEvent, ConsensusEvents};
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, Epoch, EpochEntry, Hierarchy, Index, Key, LogEntry,
    OperationReference, PartitionId, Position, Record, RecordType, Sequence, Tenant,
    VariableIntent, values,
};
use skep_raft::{Alone, InitializedMarker, RaftNode, RaftOptions, Subscribers};
use tempfile::TempDir;
use tokio::runtime::Runtime;

const PARTITION: PartitionId = PartitionId(1);
/// Only a failing test waits this long.
const PATIENCE: Duration = Duration::from_secs(60);

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < PATIENCE, "never: {what}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

struct Events(Sender<ConsensusEvent>);

impl ConsensusEvents for Events {
    fn send(&self, event: ConsensusEvent) {
        let _ = self.0.send(event);
    }
}

struct NoMarker;

impl InitializedMarker for NoMarker {
    fn is_there(&self) -> std::io::Result<bool> {
        Ok(false)
    }

    fn write(&self) -> std::io::Result<()> {
        Ok(())
    }
}

/// The log, with one record in each batch.
struct Log {
    raft: RaftNode,
    events: Receiver<ConsensusEvent>,
    committed: Vec<ConsensusEvent>,
    position: i64,
    _store: LogStore,
    runtime: Runtime,
    root: TempDir,
}

impl Log {
    fn new() -> Log {
        let root = tempfile::tempdir().unwrap();
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_time().build().unwrap();
        let directory = root.path().join("log");
        let (store, _) =
            LogStore::open(Arc::new(RealFiles), &directory, LogOptions::default()).unwrap();
        let (sender, events) = channel();
        let opened = RaftNode::open(
            RaftOptions::new(0, vec![0]),
            store.group(GroupId(1)),
            &NoMarker,
            Arc::new(Events(sender)),
            Arc::new(Alone),
        );
        let mut log = Log {
            raft: runtime.block_on(opened).unwrap(),
            events,
            committed: Vec::new(),
            position: 0,
            _store: store,
            runtime,
            root,
        };
        while !matches!(log.receive(), ConsensusEvent::BecameLeader { .. }) {}
        log.commit(&LogEntry::Epoch(EpochEntry { nonce: 1, time: 1 }));
        log
    }

    fn receive(&mut self) -> ConsensusEvent {
        let event = self.events.recv_timeout(PATIENCE).unwrap();
        if matches!(event, ConsensusEvent::Committed { .. }) {
            self.committed.push(event.clone());
        }
        event
    }

    fn commit(&mut self, proposal: &LogEntry) {
        let proposal = proposal.encode();
        self.raft.propose(proposal.clone());
        while !matches!(self.receive(), ConsensusEvent::Committed { entry, .. } if entry == proposal)
        {
        }
    }

    fn append(&mut self) {
        self.position += 1;
        let variable = values::Variable {
            name: format!("v{}", self.position),
            value: "1".to_owned(),
            ..values::Variable::default()
        };
        let record = Record {
            record_type: RecordType::Event,
            intent: VariableIntent::Created.into(),
            key: Key(self.position),
            source_position: Position::NONE,
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            hierarchy: Hierarchy::default(),
            rejection: None,
            value: variable.into(),
        };
        self.commit(&LogEntry::Batch(Batch {
            header: BatchHeader {
                epoch: Epoch(1),
                sequence: Sequence(self.position.cast_unsigned()),
                time: 1_000,
                first_position: Position(self.position),
                checkpoint: CheckpointId::NONE,
            },
            records: vec![record],
            writes: Vec::new(),
        }));
    }

    /// The index and term of the last entry.
    fn last(&self) -> (Index, u64) {
        match self.committed.last() {
            Some(ConsensusEvent::Committed { index, term, .. }) => (*index, *term),
            other => panic!("{other:?}"),
        }
    }

    /// Tells a replica of the last entries.
    fn replicate(&self, count: usize, to: &Subscribers) {
        let skipped = self.committed.len().saturating_sub(count);
        let events = self.committed[skipped..].iter();
        events.for_each(|event| to.send(event.clone()));
    }

    /// Tells a replica that a snapshot has replaced all entries.
    fn send_snapshot(&self, to: &Subscribers) {
        let (index, term) = self.last();
        to.send(ConsensusEvent::Replaced { index, term });
    }

    /// A broker that is configured as a single one, with these further variables.
    fn broker(&self, node_id: u32, variables: &[(&str, &str)]) -> (BrokerConfig, DataDir) {
        let path = self.root.path().join(node_id.to_string());
        let directory = path.display().to_string();
        let all = [("DATA_DIRECTORY", "{}")].iter().chain(variables);
        let all = all.map(|(name, value)| {
            let name = format!("ZEEBE_BROKER_{name}");
            (name, value.replace("{}", &directory))
        });
        let source = Source::new("", "", Vec::from_iter(all)).unwrap();
        let mut config = BrokerConfig::from_source(&source).unwrap();
        config.node_id = node_id;
        let data = DataDir::open(&path).unwrap();
        std::fs::create_dir_all(data.partition(PARTITION.0)).unwrap();
        (config, data)
    }
}

/// A changed layout with one partition.
fn layout(voters: &[u32], learner: Option<u32>) -> Layout {
    Layout {
        version: 1,
        learner: learner.map(|broker| Learner {
            partition: PARTITION.0,
            broker,
        }),
        ..Layout::configured(2, 1, vec![voters.to_vec()])
    }
}
