//! What nodes tell each other about their disks, clocks and conditions
//! (docs/internals/formats/node-message.md), and what this node has last observed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_admin::conditions::Condition;
use skep_engine::backlog::Backlog;
use skep_partition::Outbox;
use skep_protocol::{NodeId, PartitionId};
use skep_system::clock::now_ms;
use skep_system::disk::Space;

use crate::request_kind::RequestKind;

/// Vitals of this age say nothing any more.
const AGE_MAX: Duration = Duration::from_secs(5);

/// The state of a broker. Fields are only ever added.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Vitals {
    /// Its system clock when it answered.
    pub time_ms: i64,
    /// Whether a majority has agreed with that clock since it was last set.
    pub is_clock_confirmed: bool,
    /// Whether that clock differs from the cluster's time.
    pub is_clock_wrong: bool,
    /// How long its log's syncs take, or the running one has taken.
    pub sync_ms: u64,
    /// The round trip to its nearest broker.
    pub round_trip_ms: u64,
    /// How full its disk is, from 0 to 3.
    pub disk_level: u8,
    /// The number of brokers that it cannot reach.
    pub unreachable: usize,
    /// The partitions that it could lead.
    pub eligible: Vec<u32>,
    /// Whether an index is far behind its log.
    pub is_catching_up: bool,
    /// Its conditions, without details that only operators may see.
    pub conditions: Vec<Condition>,
}

impl Vitals {
    /// Whether its log takes no writes at present.
    pub const fn is_stalled(&self) -> bool {
        self.sync_ms >= 2_000 || self.disk_level >= skep_partition::admission::DiskSpace::Full as u8
    }
}

/// The last answer of a broker.
#[derive(Clone, Debug)]
pub struct Heard {
    pub vitals: Vitals,
    pub at: Instant,
    /// The latest round trips, the last one first.
    pub round_trips: VecDeque<Duration>,
}

impl Heard {
    /// A single slow answer says little.
    pub fn round_trip(&self) -> Duration {
        self.round_trips.iter().min().copied().unwrap_or_default()
    }
}

/// The waiting work of a partition that this node leads.
#[derive(Clone, Debug, Default)]
pub struct Waiting {
    pub backlog: Backlog,
    /// For each job type, when its oldest job was created, and when it became the oldest.
    pub jobs_since: BTreeMap<String, (Instant, Instant)>,
    pub outboxes: Vec<Outbox>,
    /// How far the partition's time is ahead of the node's.
    pub ahead_ms: i64,
    /// The age of the oldest batch that is not committed.
    pub uncommitted: Duration,
    pub rate_limit: Option<f64>,
}

/// The latest observations.
#[derive(Debug, Default)]
pub struct Observed {
    pub own: Vitals,
    pub peers: BTreeMap<NodeId, Heard>,
    /// What each connected node has measured towards this one.
    pub round_trips: BTreeMap<NodeId, Duration>,
    pub space: Option<Space>,
    /// Whether a leader's thread has not answered in time, so that the disk should be probed.
    pub needs_probe: bool,
    /// When the running probe of the disk began.
    pub probing_since: Option<Instant>,
    /// Whether the clocks differ, without a majority for any.
    pub is_time_disputed: bool,
    pub waiting: BTreeMap<PartitionId, Waiting>,
    /// The busy time of the threads and tasks that can use only one CPU, by name.
    pub busy: BTreeMap<String, Duration>,
    pub conditions: Vec<Condition>,
}

impl Observed {
    /// The brokers that have answered recently.
    pub fn fresh(&self) -> impl Iterator<Item = (NodeId, &Heard)> {
        let fresh = self
            .peers
            .iter()
            .filter(|(_, heard)| heard.at.elapsed() < AGE_MAX);
        fresh.map(|(node, heard)| (*node, heard))
    }
}

/// Where the monitor publishes its observations.
#[derive(Debug, Default)]
pub struct Observations(Mutex<Observed>);

impl Observations {
    pub fn lock(&self) -> MutexGuard<'_, Observed> {
        self.0.lock()
    }

    /// The conditions that the monitor has found.
    pub fn conditions(&self) -> Vec<Condition> {
        self.lock().conditions.clone()
    }

    /// The conditions of this node and of all brokers, the worst first.
    pub fn of_cluster(&self, own: NodeId) -> Vec<(NodeId, Condition)> {
        let observed = self.lock();
        let nodes = observed
            .fresh()
            .map(|(node, heard)| (node, &heard.vitals))
            .chain([(own, &observed.own)]);
        let mut all =
            Vec::from_iter(nodes.flat_map(|(node, vitals)| {
                vitals.conditions.iter().map(move |it| (node, it.clone()))
            }));
        all.sort_by_key(|(node, condition)| (Reverse(condition.severity), *node));
        all
    }

    /// Answers a request for this node's vitals; `None` if it is malformed.
    pub(crate) fn answer(&self, from: NodeId, request: &[u8]) -> Option<Bytes> {
        let round_trip_ms = u16::from_le_bytes(*request.first_chunk()?);
        let mut observed = self.lock();
        observed
            .round_trips
            .insert(from, Duration::from_millis(round_trip_ms.into()));
        observed.own.time_ms = now_ms().cast_signed();
        serde_json::to_vec(&observed.own).ok().map(Bytes::from)
    }

    pub(crate) fn round_trip(&self, node: NodeId) -> Duration {
        self.lock()
            .round_trips
            .get(&node)
            .copied()
            .unwrap_or_default()
    }

    /// Forgets what has waited in a replica that is removed.
    pub fn forget_partition(&self, partition: PartitionId) {
        self.lock().waiting.remove(&partition);
    }

    pub(crate) fn forget(&self, node: NodeId) {
        let mut observed = self.lock();
        observed.peers.remove(&node);
        observed.round_trips.remove(&node);
    }
}

/// A request for vitals, with the duration of the last one.
pub(crate) fn request(round_trip: Duration) -> Bytes {
    let millis = u16::try_from(round_trip.as_millis()).unwrap_or(u16::MAX);
    RequestKind::Vitals.encode(&millis.to_le_bytes())
}
