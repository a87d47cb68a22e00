//! Runs a replica on a thread of its own.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use skep_system::cluster_clock::ClusterClock;
use tracing::{error, info};

use crate::evaluation::panic_text;
use crate::leader::Leadership;
use crate::limits::APPLY_DEFERRED_MAX;
use crate::{Consensus, Effects, Event, Reading, Receiver, Replica, ReplicaError};

/// Number of events handled before the replica runs: bounds how long a flood of events can delay an
/// answer.
const EVENTS_PER_RUN: usize = 1024;

/// Longest wait of an idle replica, so that it notices when a layer is old enough to be written.
const IDLE_WAIT: Duration = Duration::from_millis(500);

/// A running replica.
pub struct ReplicaThread {
    handle: JoinHandle<()>,
}

impl ReplicaThread {
    /// Runs the replica until it is stopped or fails; `ended` receives the reason.
    pub fn spawn(
        name: String,
        replica: crate::BoxedReplica,
        receiver: Receiver,
        ended: Box<dyn FnOnce(Result<(), ReplicaError>) + Send>,
    ) -> std::io::Result<ReplicaThread> {
        let handle = std::thread::Builder::new()
            .name(name)
            .stack_size(8 << 20)
            .spawn(move || {
                let result = catch_unwind(AssertUnwindSafe(|| run(replica, &receiver)))
                    .unwrap_or_else(|panic| Err(ReplicaError::Invariant(panic_text(&*panic))));
                receiver.close();
                match &result {
                    Ok(()) => info!("the replica has stopped"),
                    Err(reason) => error!(%reason, "the replica cannot continue"),
                }
                ended(result);
            })?;
        Ok(ReplicaThread { handle })
    }

    /// Waits until the replica has stopped.
    pub fn join(self) {
        if self.handle.join().is_err() {
            error!("the replica's thread panicked");
        }
    }
}

/// The clocks behind the time of batches.
struct Clocks {
    /// By the boot clock, so that the time in which the machine has slept is no jump.
    began: Duration,
    wall: Arc<ClusterClock>,
}

impl Clocks {
    fn read(&self) -> Reading {
        Reading {
            wall: self.wall.now_ms(),
            monotonic: (skep_libc::time_since_boot() - self.began).as_millis() as i64,
        }
    }
}

fn run<C: Consensus, E: Effects>(
    mut replica: Replica<C, E>,
    receiver: &Receiver,
) -> Result<(), ReplicaError> {
    let clocks = Clocks {
        began: skep_libc::time_since_boot(),
        wall: Arc::clone(&receiver.admission().limits.node.clock),
    };
    replica.go_by_clock();
    replica.set_admission(Arc::clone(receiver.admission()));
    let mut is_busy = false;
    loop {
        let wait = replica.wake_in().map_or(IDLE_WAIT, |millis| {
            Duration::from_millis(millis.max(0) as u64).min(IDLE_WAIT)
        });
        let mut next = match replica.leadership {
            Leadership::Follower if is_busy => {
                receiver.next_deferring(wait.min(APPLY_DEFERRED_MAX))
            }
            _ => receiver.next_within(wait),
        };
        is_busy = next.is_some();
        let now = clocks.read();
        for _ in 0..EVENTS_PER_RUN {
            match next {
                None => break,
                Some(Event::Stop) => return stop(replica, receiver, &clocks),
                Some(event) => replica.handle(event, now)?,
            }
            next = receiver.try_next();
        }
        if let Some(event) = next {
            match event {
                Event::Stop => return stop(replica, receiver, &clocks),
                event => replica.handle(event, now)?,
            }
        }
        replica.run(now)?;
    }
}

/// Writes the applied state to the store, so that the next start has nothing to replay.
fn stop<C: Consensus, E: Effects>(
    mut replica: Replica<C, E>,
    receiver: &Receiver,
    clocks: &Clocks,
) -> Result<(), ReplicaError> {
    receiver.close();
    replica.write_back();
    let deadline = Instant::now() + Duration::from_secs(10);
    while replica.layers_to_flush() > 0 && Instant::now() < deadline {
        if let Some(event @ Event::Flushed(_)) = receiver.next_within(Duration::from_millis(100)) {
            replica.handle(event, clocks.read())?;
        }
    }
    Ok(())
}
