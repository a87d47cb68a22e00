//! Starts instances, completes their jobs, and records the latency of each instance.
//!
//! An instance carries its planned start in its variables, so there is no table of open instances.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use serde::Deserialize;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use crate::clients::{Clients, Completed, Workers};
use crate::content::LAST_TASK;
use crate::failure::Failure;
use crate::report::{Latencies, latencies};

/// How long after the last start the remaining instances may take.
const TAIL: Duration = Duration::from_secs(60);
/// Open instances of an open loop. Further ones start late, which counts as their latency.
const OPEN_MAX: u32 = 100_000;

/// When instances are started.
#[derive(Debug, Clone, Copy)]
pub enum Load {
    /// An open loop: this many per second, whether or not earlier ones have ended.
    Rate(u32),
    /// A closed loop: whenever fewer than this many are open.
    InFlight(u32),
}

impl Load {
    fn open_max(self) -> u32 {
        match self {
            Load::Rate(_) => OPEN_MAX,
            Load::InFlight(count) => count,
        }
    }
}

impl fmt::Display for Load {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Load::Rate(rate) => write!(out, "{rate}/s"),
            Load::InFlight(count) => write!(out, "{count} in flight"),
        }
    }
}

/// The variables that workers fetch.
#[derive(Deserialize)]
struct Carried {
    /// Planned start in microseconds since the start of the run.
    planned: u64,
    /// Index of the phase's histogram.
    phase: usize,
}

struct Shared {
    load: Load,
    begun: Instant,
    phase: AtomicUsize,
    /// Each open instance holds a permit.
    permits: Semaphore,
    refused: AtomicU64,
    latencies: Mutex<Vec<Latencies>>,
    answers: Mutex<Latencies>,
}

impl Shared {
    fn answers(&self) -> MutexGuard<'_, Latencies> {
        self.answers.lock()
    }

    fn latencies(&self) -> MutexGuard<'_, Vec<Latencies>> {
        self.latencies.lock()
    }
}

/// Running traffic; it stops when this is dropped.
pub struct Traffic {
    shared: Arc<Shared>,
    starter: JoinSet<()>,
    _workers: Workers,
}

/// What was recorded.
pub struct Outcome {
    /// Time from planned start to acknowledged completion, by phase.
    pub latencies: Vec<Latencies>,
    /// Instances refused because of backpressure.
    pub refused: u64,
    /// Time from planned start until the start was accepted.
    pub answers: Latencies,
}

impl Traffic {
    /// Starts `rate` instances per second, without a payload.
    pub fn at_rate(clients: &Clients, rate: u32, phases: usize) -> Traffic {
        Traffic::begin(clients, Load::Rate(rate), 0, phases)
    }

    /// Starts instances, and records latencies in one histogram for each of `phases`.
    pub fn begin(clients: &Clients, load: Load, payload_bytes: usize, phases: usize) -> Traffic {
        let shared = Arc::new(Shared {
            load,
            begun: Instant::now(),
            phase: AtomicUsize::new(0),
            permits: Semaphore::new(load.open_max() as usize),
            refused: AtomicU64::new(0),
            answers: Mutex::new(latencies()),
            latencies: Mutex::new(vec![latencies(); phases]),
        });
        let (completed, completions) = mpsc::unbounded_channel();
        tokio::spawn(record(completions, Arc::clone(&shared)));
        let mut starter = JoinSet::new();
        starter.spawn(start_all(
            clients.clone(),
            load,
            payload_bytes,
            Arc::clone(&shared),
        ));
        Traffic {
            shared,
            starter,
            _workers: Workers::fetching(clients, &["planned", "phase"], &completed),
        }
    }

    /// Changes the rate of an open loop without a payload. Open instances continue.
    pub fn set_rate(&mut self, clients: &Clients, rate: u32) {
        self.starter.abort_all();
        self.starter.spawn(start_all(
            clients.clone(),
            Load::Rate(rate),
            0,
            Arc::clone(&self.shared),
        ));
    }

    /// Assigns instances to this phase from now on.
    pub fn enter(&self, phase: usize) {
        self.shared.phase.store(phase, Ordering::Relaxed);
    }

    /// Returns what was recorded since the last call.
    pub fn take(&self) -> Outcome {
        let mut recorded = self.shared.latencies();
        let empty = vec![latencies(); recorded.len()];
        Outcome {
            latencies: std::mem::replace(&mut recorded, empty),
            refused: self.shared.refused.swap(0, Ordering::Relaxed),
            answers: std::mem::replace(&mut self.shared.answers(), latencies()),
        }
    }

    /// Stops starting instances, and waits for those that were started.
    pub async fn end(mut self) -> Result<Outcome, Failure> {
        self.starter.shutdown().await;
        let all = self
            .shared
            .permits
            .acquire_many(self.shared.load.open_max());
        if timeout(TAIL, all).await.is_err() {
            let reason = format!("not all instances were done after {TAIL:?}");
            return Err(Failure::Program(reason));
        }
        Ok(self.take())
    }
}

async fn start_all(clients: Clients, load: Load, payload_bytes: usize, shared: Arc<Shared>) {
    let payload = "x".repeat(payload_bytes);
    let (origin, mut last) = (shared.begun.elapsed(), 0);
    for turn in 0..u64::MAX {
        let due = planned(load, turn).map(|planned| origin + planned);
        if let Some(due) = due {
            sleep_until(shared.begun + due).await;
        }
        let permit = shared.permits.acquire().await;
        permit.expect("the semaphore is never closed").forget();
        // It is also a correlation key, so no two may be equal.
        last = due
            .unwrap_or_else(|| shared.begun.elapsed())
            .as_micros()
            .max(last + 1);
        let (planned, phase) = (last, shared.phase.load(Ordering::Relaxed));
        let variables = format!(r#"{{"planned":{planned},"phase":{phase},"payload":"{payload}"}}"#);
        let (clients, shared) = (clients.clone(), Arc::clone(&shared));
        tokio::spawn(async move {
            if clients.begin(turn, planned, variables).await.is_ok() {
                let took = shared.begun.elapsed().as_micros().saturating_sub(planned);
                shared.answers().saturating_record(took as u64);
            } else {
                shared.refused.fetch_add(1, Ordering::Relaxed);
                shared.permits.add_permits(1);
            }
        });
    }
}

/// When the `turn`th instance of an open loop is due.
fn planned(load: Load, turn: u64) -> Option<Duration> {
    match load {
        Load::Rate(rate) => Some(Duration::from_secs(turn) / rate),
        Load::InFlight(_) => None,
    }
}

async fn record(mut completions: mpsc::UnboundedReceiver<Completed>, shared: Arc<Shared>) {
    while let Some(completed) = completions.recv().await {
        if completed.element == LAST_TASK
            && let Ok(carried) = serde_json::from_str::<Carried>(&completed.variables)
            && let Some(histogram) = shared.latencies().get_mut(carried.phase)
        {
            let now = shared.begun.elapsed().as_micros() as u64;
            histogram.saturating_record(now.saturating_sub(carried.planned));
            shared.permits.add_permits(1);
        }
    }
}
