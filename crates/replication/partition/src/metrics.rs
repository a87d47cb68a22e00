//! Metrics of a replica while it leads: how long commands wait for the processor and keep it busy,
//! and the number of incidents.

pub(crate) mod activity;
pub(crate) mod ages;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use antidote::Mutex;
use skep_engine::ChannelLoss;
use skep_protocol::{Intent, PartitionId};
use skep_system::histogram::{Bounds, Histogram, Seen};

/// From receiving a command until its evaluation: almost nothing, or as long as the batches before
/// it take.
const WAITED: Bounds = Bounds::of_micros(&[
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000,
]);

/// From proposing a batch until it is applied: several disk syncs, one after the other, here or on
/// several nodes.
const COMMITTED: Bounds = WAITED;

/// Most evaluations take less than a tenth of a millisecond.
const EVALUATED: Bounds = Bounds::of_micros(&[
    25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000,
]);

/// Metrics of a replica as leader.
#[derive(Debug)]
pub struct ReplicaMetrics {
    waited: Histogram,
    committed: Histogram,
    /// Indexed by intent. Most intents never occur.
    evaluated: Box<[OnceLock<Box<Histogram>>]>,
    /// -1 if the number is not known.
    open_incidents: AtomicI64,
    /// Followers set it too.
    loss: Mutex<Option<ChannelLoss>>,
}

impl Default for ReplicaMetrics {
    fn default() -> ReplicaMetrics {
        ReplicaMetrics {
            waited: Histogram::new(WAITED),
            committed: Histogram::new(COMMITTED),
            evaluated: Intent::ALL.iter().map(|_| OnceLock::new()).collect(),
            open_incidents: AtomicI64::new(-1),
            loss: Mutex::default(),
        }
    }
}

impl ReplicaMetrics {
    /// Records how long a client's command waited.
    pub(crate) fn waited(&self, took: Duration) {
        self.waited.observe(took);
    }

    /// Records how long a batch took from its proposal until it was applied.
    pub(crate) fn committed(&self, took: Duration) {
        self.committed.observe(took);
    }

    /// Records how long the evaluation of a command took, with all follow-up commands.
    pub(crate) fn evaluated(&self, intent: Intent, took: Duration) {
        let histogram = &self.evaluated[intent.place()];
        let histogram = histogram.get_or_init(|| Box::new(Histogram::new(EVALUATED)));
        histogram.observe(took);
    }

    pub(crate) fn set_open_incidents(&self, known: Option<u64>) {
        let number = known.map_or(-1, |known| known as i64);
        self.open_incidents.store(number, Ordering::Relaxed);
    }

    /// The number of incidents, if the replica leads and has counted them.
    pub fn open_incidents(&self) -> Option<i64> {
        let number = self.open_incidents.load(Ordering::Relaxed);
        (number >= 0).then_some(number)
    }

    pub(crate) fn replace_loss(&self, loss: Option<ChannelLoss>) -> Option<ChannelLoss> {
        std::mem::replace(&mut self.loss.lock(), loss)
    }

    /// Describes a recent loss between this partition and another one.
    pub fn loss_problem(&self, own: PartitionId, now_ms: u64) -> Option<String> {
        let loss = *self.loss.lock();
        crate::channels::describe(own, loss?, now_ms.cast_signed())
    }

    /// How long client commands waited.
    pub fn waits(&self) -> Seen {
        self.waited.seen()
    }

    /// How long batches took to commit.
    pub fn commits(&self) -> Seen {
        self.committed.seen()
    }

    /// How long evaluations took, by intent; intents that never occurred are left out.
    pub fn evaluations(&self) -> Vec<(Intent, Seen)> {
        let all = Intent::ALL.iter().zip(&self.evaluated);
        all.filter_map(|(intent, histogram)| Some((*intent, histogram.get()?.seen())))
            .collect()
    }
}
