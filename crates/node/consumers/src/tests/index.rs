//! The index of a learner, and of a replica that stops.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use skep_config::BrokerConfig;
use skep_data_dir::DataDir;
use skep_index::given::{NotGiven, OtherIndexes};
use skep_partition::{Bookkeeping, Event, FlowControl, FrozenContent, LocalPosition, Receiver};
use skep_protocol::{Index, Position};
use skep_raft::Subscribers;
use skep_state::{Op, Overlay};
use skep_store::{PartitionStore, StoreOptions};
use tokio::runtime::Handle;

use super::{Log, PARTITION, until};
use crate::index::Indexes;
use crate::index::pins::Pins;

/// The other replica, if there is one with an index. Its first answer is lost.
#[derive(Default)]
struct Other {
    pins: Option<(Arc<Pins>, Handle)>,
    was_asked: AtomicBool,
    /// The indexes of a voter that asks. Its first transfer breaks off.
    voter: Option<Arc<Indexes>>,
}

impl OtherIndexes for Other {
    fn fetch(&self, position: Position, to: &Path, _: &dyn Fn() -> bool) -> Result<(), NotGiven> {
        let (pins, runtime) = self.pins.as_ref().ok_or(NotGiven::None)?;
        if !self.was_asked.swap(true, Ordering::Relaxed) {
            self.voter.iter().for_each(|it| it.all()[0].1.received());
            return Err(NotGiven::Failed("no answer".to_owned()));
        }
        let offered = runtime.block_on(pins.now(position));
        std::fs::rename(offered.map_err(NotGiven::Failed)?, to).unwrap();
        Ok(())
    }

    fn fetch_complete(&self, _: Position, _: &Path, _: &dyn Fn() -> bool) -> Result<(), NotGiven> {
        Err(NotGiven::None)
    }

    fn is_learner(&self) -> bool {
        self.voter.is_none()
    }
}

struct Replica {
    indexes: Arc<Indexes>,
    subscribers: Subscribers,
    inbox: Receiver,
    store: Arc<PartitionStore>,
    /// Its state, which has no rows.
    applied: Mutex<(Bookkeeping, LocalPosition)>,
}

impl Replica {
    fn start(log: &mut Log, (config, data): &(BrokerConfig, DataDir), other: Other) -> Replica {
        let indexes = Indexes::open(config, Arc::default()).unwrap().unwrap();
        Replica::start_in(log, indexes, data, other)
    }

    fn start_in(log: &mut Log, indexes: Arc<Indexes>, data: &DataDir, other: Other) -> Replica {
        let (inbox, receiver) = skep_partition::inbox(FlowControl::default());
        let mut subscribers = Subscribers::new(Box::new(inbox.clone()), Index(0));
        indexes.subscribe(PARTITION, data, &mut subscribers);
        subscribers.attach(&mut log.raft);
        indexes.start(PARTITION, data, (inbox, None), Arc::new(other), None);
        let store = PartitionStore::open(&data.partition(PARTITION.0), &StoreOptions::default());
        let store = Arc::new(store.unwrap());
        let empty = Overlay::new(store.clone());
        let empty = Bookkeeping::read(&empty.view().unwrap()).unwrap();
        Replica {
            indexes,
            subscribers,
            inbox: receiver,
            store,
            applied: Mutex::new((empty, LocalPosition::default())),
        }
    }

    /// Gives the index the state whenever it asks, until something holds.
    fn serve_until(&self, what: &str, holds: impl Fn(&Indexes) -> bool) {
        until(what, || {
            while let Some(event) = self.inbox.next_within(Duration::ZERO) {
                if let Event::Freeze(answer) = event {
                    let (bookkeeping, log_id) = self.applied.lock().unwrap().clone();
                    let mut state = Overlay::new(self.store.clone());
                    let (key, value) = bookkeeping.to_pair();
                    state.apply([(&key[..], Op::Put(value.into()))]);
                    state.rotate(Default::default());
                    answer(state.view().map(|view| FrozenContent { log_id, view }));
                }
            }
            holds(&self.indexes)
        });
    }

    fn has_all(&self, log: &Log) {
        let position = Some(Position(log.position));
        self.serve_until("indexed", |it| {
            it.join_obstacle(PARTITION).is_none()
                && it.lag(PARTITION).map(|lag| lag.position) == position
        });
    }

    fn install_snapshot(&self, log: &Log) {
        let mut applied = self.applied.lock().unwrap();
        let (Index(index), term) = log.last();
        (applied.0.epoch, applied.0.position) = (1, log.position);
        applied.0.sequence = log.position.cast_unsigned();
        applied.1 = LocalPosition { index, term };
        log.send_snapshot(&self.subscribers);
    }

    fn rows(&self) -> u64 {
        self.indexes.all()[0].1.index().unwrap().statistics().rows
    }
}

/// A replica that has indexed two records.
fn first(log: &mut Log, broker: &(BrokerConfig, DataDir)) -> Replica {
    let replica = Replica::start(log, broker, Other::default());
    log.append();
    log.append();
    log.replicate(usize::MAX, &replica.subscribers);
    replica.has_all(log);
    assert!(replica.rows() > 0);
    replica
}

#[test]
fn learner_waits_for_the_history_of_another_replica() {
    let mut log = Log::new();
    let brokers = [0, 1].map(|node_id| log.broker(node_id, &[]));
    let old = first(&mut log, &brokers[0]);
    // The snapshot ends with an entry that has no records, and that the other index has not written.
    let pins = old.indexes.pins(PARTITION).unwrap();
    log.runtime.block_on(pins.now(Position(2))).unwrap();
    log.commit(&skep_protocol::LogEntry::Epoch(skep_protocol::EpochEntry {
        nonce: 2,
        time: 2,
    }));
    log.replicate(1, &old.subscribers);

    let other = Other {
        pins: Some((pins, log.runtime.handle().clone())),
        ..Other::default()
    };
    let new = Replica::start(&mut log, &brokers[1], other);
    new.serve_until("open", |it| it.all()[0].1.released().is_some());
    new.install_snapshot(&log);
    assert!(new.indexes.join_obstacle(PARTITION).is_some());
    new.serve_until("complete", |it| it.join_obstacle(PARTITION).is_none());
    assert_eq!(new.rows(), old.rows());
    assert!(new.indexes.bytes(PARTITION) > 0);
    old.indexes.stop();
    new.indexes.stop();
}

#[test]
fn learner_begins_anew_if_no_replica_has_an_index() {
    let mut log = Log::new();
    log.append();
    let broker = log.broker(0, &[]);
    let replica = Replica::start(&mut log, &broker, Other::default());
    replica.install_snapshot(&log);
    replica.has_all(&log);
    assert_eq!(replica.rows(), 0);
    replica.indexes.stop();
}

#[test]
fn stopped_index_starts_again_or_is_deleted() {
    let mut log = Log::new();
    let broker = log.broker(0, &[]);
    let replica = first(&mut log, &broker);
    let (rows, shown) = (replica.rows(), replica.indexes.all().remove(0).1);
    replica.indexes.stop_partition(PARTITION);
    assert!(replica.indexes.all().is_empty() && shown.index().is_none());

    let indexes = Arc::clone(&replica.indexes);
    drop(replica);
    let replica = Replica::start_in(&mut log, indexes, &broker.1, Other::default());
    log.replicate(usize::MAX, &replica.subscribers);
    replica.has_all(&log);
    assert_eq!(replica.rows(), rows);
    let pins = replica.indexes.pins(PARTITION).unwrap();
    log.runtime.block_on(pins.now(Position(2))).unwrap();
    replica.indexes.stop_partition(PARTITION);
    replica.indexes.delete(PARTITION).unwrap();
    let directory = &broker.0.index.as_ref().unwrap().directory;
    assert_eq!(std::fs::read_dir(directory).unwrap().count(), 0);
}

#[test]
fn voter_repeats_an_interrupted_transfer() {
    let mut log = Log::new();
    let brokers = [0, 1].map(|node_id| log.broker(node_id, &[]));
    let old = first(&mut log, &brokers[0]);
    let indexes = Indexes::open(&brokers[1].0, Arc::default())
        .unwrap()
        .unwrap();
    let other = Other {
        pins: old
            .indexes
            .pins(PARTITION)
            .zip(Some(log.runtime.handle().clone())),
        voter: Some(Arc::clone(&indexes)),
        ..Other::default()
    };
    let new = Replica::start_in(&mut log, indexes, &brokers[1].1, other);
    new.install_snapshot(&log);
    new.has_all(&log);
    assert_eq!(new.rows(), old.rows());
    assert!(!new.indexes.all()[0].1.is_receiving());
    old.indexes.stop();
    new.indexes.stop();
}
