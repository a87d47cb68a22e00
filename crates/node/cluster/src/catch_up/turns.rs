//! The turns in which this node sends its log to replicas that catch up.

use std::sync::Arc;
use std::time::Duration;

use skep_governor::{Kind, take_turn};
use tokio::sync::Mutex;

/// The processor time of a request with its answer, and that of each KiB in it. The threads of
/// consensus and of the transport spend it between commands, so it cannot be measured there.
///
/// Sending is a sixth of it. The rest is what the replica needs to store, apply and index the
/// entries: its node has commands too, and only the leader knows when the replica may wait.
const COST: Duration = Duration::from_micros(100);
const COST_PER_KIB: Duration = Duration::from_micros(24);

/// Asks the governor for one turn at a time, so that all partitions count as one piece of work, and
/// turns that are given up leave no thread behind.
#[derive(Default, Clone)]
pub struct Turns(Arc<Mutex<()>>);

impl Turns {
    /// Waits until so many bytes may be sent.
    pub async fn wait(self, bytes: usize) {
        let only = self.0.lock_owned().await;
        let kibibytes = u32::try_from(bytes >> 10).unwrap_or(u32::MAX);
        let turn = tokio::task::spawn_blocking(move || {
            take_turn(Kind::CatchUp, COST + COST_PER_KIB * kibibytes);
            drop(only);
        });
        // It fails only while the process stops.
        drop(turn.await);
    }
}
