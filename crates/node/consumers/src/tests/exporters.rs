//! A partition moves from one broker to another, with a file exporter.

use std::sync::Arc;
use std::sync::mpsc::channel;

use antidote::Mutex;
use skep_config::{BrokerConfig, Layout};
use skep_data_dir::{Activation, DataDir, Incarnation};
use skep_exporter::{OtherReplica, OtherReplicas, Phase, Progress, Retained};
use skep_partition::{Bookkeeping, LocalPosition};
use skep_protocol::{Epoch, FeatureLevel, Index, PartitionId, Position, Sequence, TimelineName};
use skep_raft::Subscribers;

use super::{Events, Log, PARTITION, layout, until};
use crate::exporters::{Control, Exporters, Opened, Seen};
use skep_protocol::node_message::NodeStatus;

const FILE: [(&str, &str); 3] = [
    ("EXPORTERS_A_CLASSNAME", "JsonLinesExporter"),
    ("EXPORTERS_A_ARGS_DIRECTORY", "{}-out"),
    ("EXPORTERS_A_ARGS_FLUSHINTERVAL", "10ms"),
];
/// No test starts this exporter, so it connects to nothing.
const ROWS: [(&str, &str); 2] = [
    ("EXPORTERS_A_CLASSNAME", "PostgresExporter"),
    ("EXPORTERS_A_ARGS_URL", "postgresql://skep@127.0.0.1:1/a"),
];

struct Peer(Arc<Exporters>);

impl OtherReplica for Peer {
    fn read(&self, exporter: &str, from: Index) -> Result<Retained, String> {
        let retained = self.0.retained(PARTITION, exporter, from);
        retained.map_err(|error| error.to_string())
    }
}

#[derive(Default)]
struct Peers(Mutex<Vec<Arc<dyn OtherReplica>>>);

impl OtherReplicas for Peers {
    fn all(&self) -> Vec<Arc<dyn OtherReplica>> {
        self.0.lock().clone()
    }
}

struct Broker {
    config: BrokerConfig,
    data: DataDir,
    exporters: Arc<Exporters>,
    peers: Arc<Peers>,
}

impl Broker {
    fn new(log: &Log, node_id: u32, variables: &[(&str, &str)], layout: Option<Layout>) -> Broker {
        let (config, data) = log.broker(node_id, variables);
        layout
            .into_iter()
            .for_each(|it| config.cluster.set_layout(it));
        let activation = Activation {
            incarnation: Incarnation([0; 16]),
            token: format!("{node_id:032}"),
            is_first_run: true,
            key_floor: 0,
            next_timeline: 1,
            timelines: Default::default(),
            evidence: None,
            isolated_from: None,
            ownership: None,
        };
        activation.write(data.path()).unwrap();
        let timeline = Arc::new(Mutex::new(TimelineName { number: 1, id: 1 }));
        let _runtime = log.runtime.enter();
        Broker {
            exporters: Arc::new(Exporters::open(&config, &data, timeline, None).unwrap()),
            config,
            data,
            peers: Arc::default(),
        }
    }

    /// Starts a replica with an empty store.
    fn start(&self, log: &mut Log) -> Subscribers {
        let mut subscribers = Subscribers::new(Box::new(Events(channel().0)), Index(0));
        let subscribed = self.exporters.subscribe(PARTITION, &mut subscribers);
        subscribers.attach(&mut log.raft);
        let begin = Progress {
            next: Index(0),
            epoch: Epoch(0),
            sequence: Sequence(0),
            position: Position(0),
        };
        let others: Arc<dyn OtherReplicas> = self.peers.clone();
        self.exporters
            .start_at(
                PARTITION,
                &self.data,
                subscribed,
                &others,
                Opened {
                    begin,
                    level: FeatureLevel::LATEST,
                },
            )
            .unwrap();
        subscribers
    }

    fn status(&self) -> NodeStatus {
        let mut status = NodeStatus::default();
        self.exporters.tell(&mut status, |_| true);
        status
    }

    fn seen(&self) -> Seen {
        self.exporters.all().remove(0)
    }

    fn exports_until(&self, position: i64) {
        let status = self.seen().status;
        until("exported", || status.acknowledged() == Position(position));
        assert_eq!(status.lost(), 0);
    }

    fn lines(&self) -> usize {
        let directory = format!("{}-out/partition-1", self.data.path().display());
        let files = std::fs::read_dir(directory).into_iter().flatten();
        let texts = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap());
        texts.map(|text| text.lines().count()).sum()
    }
}

/// Broker 0 has exported one record of two and is paused. Broker 1 has joined by a snapshot, and leads.
fn moving(log: &mut Log) -> ([Broker; 2], [Subscribers; 2]) {
    let old = Broker::new(log, 0, &FILE, None);
    let of_old = old.start(log);
    log.append();
    log.replicate(usize::MAX, &of_old);
    old.exports_until(1);
    assert!(old.status().checkpoints.is_empty());
    let new = Broker::new(log, 1, &FILE, Some(layout(&[0], Some(1))));
    old.config.cluster.set_layout(layout(&[0], Some(1)));
    for (one, other) in [(&old, &new), (&new, &old)] {
        let peer = Arc::new(Peer(Arc::clone(&other.exporters)));
        one.peers.0.lock().push(peer);
        one.exporters.set_phase(Phase::Paused, true);
    }
    assert_eq!(old.status().checkpoints.len(), 1);
    log.append();
    log.replicate(1, &of_old);

    let of_new = new.start(log);
    assert!(!new.seen().feed.orders().leads);
    log.send_snapshot(&of_new);
    let (Index(index), term) = log.last();
    let applied = Bookkeeping {
        epoch: 1,
        sequence: 2,
        position: 2,
        ..Bookkeeping::default()
    };
    new.exporters
        .begin_after(PARTITION, &applied, LocalPosition { index, term });
    assert!(new.exporters.join_obstacle(PARTITION).is_some());
    new.exporters.hear(&old.status());
    until("joined", || {
        new.exporters.join_obstacle(PARTITION).is_none()
    });
    for (one, leads) in [(&old, false), (&new, true)] {
        one.config.cluster.set_layout(layout(&[0, 1], None));
        one.exporters.set_leads(PARTITION, leads);
        assert_eq!(one.seen().feed.orders().leads, leads);
    }
    ([old, new], [of_old, of_new])
}

#[test]
fn replica_stays_until_a_paused_exporter_has_its_records() {
    let mut log = Log::new();
    let ([old, new], [_, of_new]) = moving(&mut log);
    let obstacle = old.exporters.leave_obstacle(PARTITION).unwrap();
    assert!(obstacle.contains("resume exporting"), "{obstacle}");
    old.exporters.control("a", Control::default());
    assert_eq!(old.exporters.leave_obstacle(PARTITION), None);
    old.exporters.control(
        "a",
        Control {
            is_enabled: true,
            ..Control::default()
        },
    );

    new.exporters.set_phase(Phase::Exporting, true);
    until("free", || old.exporters.leave_obstacle(PARTITION).is_none());
    old.exporters.stop_partition(PARTITION);
    new.peers.0.lock().clear();
    log.append();
    log.replicate(1, &of_new);
    new.exports_until(3);
    new.exporters.stop();
    assert_eq!((old.lines(), new.lines()), (1, 2));
}

#[test]
fn stopped_partition_is_not_listed_and_starts_again() {
    let mut log = Log::new();
    let broker = Broker::new(&log, 0, &FILE, None);
    for position in 1..=2 {
        let subscribers = broker.start(&mut log);
        log.append();
        log.replicate(usize::MAX, &subscribers);
        broker.exporters.stop_partition(PartitionId(2));
        let status = broker.seen().status;
        broker.exporters.stop_partition(PARTITION);
        assert!(broker.exporters.all().is_empty());
        assert_eq!(Arc::strong_count(&status), 1, "a thread still runs");
        assert_eq!(broker.lines(), position);
    }
}

#[test]
fn only_a_founding_single_broker_has_an_origin_of_its_own() {
    let log = Log::new();
    let founder = Broker::new(&log, 0, &ROWS, None);
    let origin = founder.exporters.origin().unwrap();
    let shrunk = Layout {
        brokers: [2].into(),
        ..layout(&[2], None)
    };
    for (node_id, layout) in [(1, None), (2, Some(shrunk))] {
        let other = Broker::new(&log, node_id, &ROWS, layout);
        assert_eq!(other.exporters.origin(), None);
        other.exporters.set_origin(origin);
        assert_eq!(other.exporters.origin(), Some(origin));
    }
}
