//! Runs an exporter on a thread of its own.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use skep_protocol::Index;
use skep_system::backoff::Backoff;
use tracing::error;

use crate::feed::{Feed, Phase, Told};
use crate::limits::{FOLLOW, GATHER_BYTES, RETRY_MAX, RETRY_MIN, STOP_TIMEOUT};
use crate::{ExportError, Worker};

/// A running exporter. It stops when its feed is stopped.
pub struct ExporterThread {
    handle: JoinHandle<()>,
    /// Disconnects when the thread ends.
    ended: Receiver<()>,
}

impl ExporterThread {
    /// Runs the exporter until the feed is stopped.
    pub fn spawn(
        name: String,
        mut worker: Worker,
        feed: Arc<Feed>,
    ) -> std::io::Result<ExporterThread> {
        let status = worker.status();
        Self::run(name, move || {
            if catch_unwind(AssertUnwindSafe(|| run(&mut worker, &feed))).is_err() {
                let reason = "an internal check has failed, which the log of the broker shows; restart the broker";
                error!("an exporter has ended: {reason}");
                status.set_failure(Some(reason.to_owned()));
            }
        })
    }

    /// Runs other work of an exporter for which a stop waits.
    pub fn run(
        name: String,
        work: impl FnOnce() + Send + 'static,
    ) -> std::io::Result<ExporterThread> {
        let (running, ended) = channel();
        let handle = std::thread::Builder::new().name(name).spawn(move || {
            let _running = running;
            work();
        })?;
        Ok(ExporterThread { handle, ended })
    }

    /// Waits until the exporter has stopped, and abandons one that still runs at the deadline.
    pub fn join_until(self, deadline: Instant) {
        let left = deadline.saturating_duration_since(Instant::now());
        if self.ended.recv_timeout(left) == Err(RecvTimeoutError::Disconnected) {
            self.join();
        }
    }

    /// Waits until the exporter has stopped.
    pub fn join(self) {
        if self.handle.join().is_err() {
            error!("an exporter's thread panicked");
        }
    }
}

fn run(worker: &mut Worker, feed: &Feed) {
    let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
    let status = worker.status();
    let durable = || (status.acknowledged(), status.replay());
    loop {
        let began = durable();
        let Err(error) = work(worker, feed) else {
            return;
        };
        worker.failed(error.to_string());
        if durable() != began {
            backoff.reset();
        }
        let orders = feed.orders();
        if orders.stopping || feed.await_orders(orders, backoff.advance()).stopping {
            return;
        }
    }
}

/// Exports until the feed is stopped or something fails, for callers that decide themselves what
/// then happens.
pub fn export_until_failure(worker: &mut Worker, feed: &Feed) -> Result<(), ExportError> {
    work(worker, feed)
}

/// Follows and leads in turn until the feed is stopped.
fn work(worker: &mut Worker, feed: &Feed) -> Result<(), ExportError> {
    while follow(worker, feed)? == Next::Turn && lead(worker, feed)? == Next::Turn {}
    Ok(())
}

/// What an exporter does after following or leading.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    /// The other of the two.
    Turn,
    /// It stops.
    End,
}

/// Tracks the progress of the leader's exporter while another node leads the partition.
fn follow(worker: &mut Worker, feed: &Feed) -> Result<Next, ExportError> {
    loop {
        let told = feed.wait(Some(Duration::ZERO), None, |_| true);
        worker.adopt()?;
        if told.exports() {
            return Ok(Next::Turn);
        }
        worker.follow();
        if told.stopping {
            return Ok(Next::End);
        }
        feed.wait(Some(FOLLOW), None, |now| {
            now.exports() || now.stopping || now.looks != told.looks
        });
    }
}

/// Exports while this node leads the partition.
fn lead(worker: &mut Worker, feed: &Feed) -> Result<Next, ExportError> {
    let timeline = worker.admit()?;
    worker.open()?;
    // Flush now, to detect a problem with the output before the first record arrives.
    worker.flush(Phase::Exporting)?;
    let mut phase = Phase::Exporting;
    let mut deadline = None;
    let mut looks = 0;
    loop {
        let orders = feed.orders();
        if orders.phase == Phase::Exporting && orders.leads && !orders.stopping {
            worker.replay(orders.replay)?;
        }
        let next = wanted(worker);
        let any_commit = (phase != Phase::Paused).then_some(0);
        let told = feed.wait(worker.flush_in(phase), any_commit, |told| {
            is_signalled(told, phase, looks) || has_more(told, next)
        });
        (phase, looks) = (told.phase, told.looks);
        if !told.exports() || worker.admit()? != timeline {
            // The next leader's exporter exports what is not flushed here.
            return Ok(Next::Turn);
        }
        if told.stopping {
            let deadline = *deadline.get_or_insert_with(|| Instant::now() + STOP_TIMEOUT);
            if !has_more(&told, next) || worker.reads_archive() || Instant::now() >= deadline {
                worker.flush(phase)?;
                return Ok(Next::End);
            }
        }
        if has_more(&told, next) {
            worker.export_piece(told.end)?;
        }
        if worker.flush_in(phase).is_some_and(|wait| wait.is_zero()) {
            worker.flush(phase)?;
        }
        if worker.awaits_archive() {
            feed.await_orders(orders, RETRY_MIN);
        } else if !has_more(&told, wanted(worker)) {
            let enough = told.bytes + GATHER_BYTES as u64;
            feed.wait(Some(worker.gather_time(phase)), Some(enough), |told| {
                is_signalled(told, phase, looks) || told.bytes >= enough
            });
        }
    }
}

/// Whether a leading exporter has to react to something other than a commit.
fn is_signalled(told: &Told, phase: Phase, looks: u64) -> bool {
    told.stopping || !told.exports() || told.phase != phase || told.looks != looks
}

/// The entry that the worker needs next; `None` while it reads the archive.
fn wanted(worker: &Worker) -> Option<Index> {
    (!worker.reads_archive()).then(|| worker.next())
}

fn has_more(told: &Told, next: Option<Index>) -> bool {
    told.phase != Phase::Paused && Some(told.end) > next
}
