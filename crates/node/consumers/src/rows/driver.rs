//! The thread of one row exporter of one partition.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use skep_exporter::{Orders, Phase, SinkKind};
use skep_index::IndexError;
use skep_index::export::{Changes, Notes, ReplicationError, Replicator, Step};
use skep_protocol::Position;
use skep_system::backoff::Backoff;
use tracing::{debug, error, info, warn};

use super::history::Timelines;
use super::{Archive, Rebuilt};
use crate::exporters::Seen;
use crate::index::RowSource;

/// As that of the index: commands come first.
const NICENESS: i32 = 10;
/// Pause while the index is not ready, and the first one after a failure.
const RETRY_MIN: Duration = Duration::from_millis(100);
/// Longest pause after a failure.
const RETRY_MAX: Duration = Duration::from_secs(5);
/// How often a follower takes over the leader's position.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(500);
/// How often the checkpoint is read again, so that an idle partition notices a restored sink.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How long to wait for the index to finish a batch before looking at the orders again.
const BATCH_TIMEOUT: Duration = Duration::from_secs(1);

/// A row exporter of one partition.
pub struct Driver {
    pub seen: Seen,
    pub source: RowSource,
    pub replicator: Replicator,
    pub history: Timelines,
    pub archive: Option<Box<dyn Archive>>,
    pub interval: Duration,
    /// The timeline of the last round.
    pub timeline: Option<u64>,
}

fn exports(orders: Orders) -> bool {
    orders.leads && !orders.stopping && orders.phase != Phase::Paused
}

impl Driver {
    /// Exports until the feed is stopped.
    pub fn run(mut self) {
        skep_governor::lower_thread_priority(NICENESS);
        let (mut backoff, mut checked) = (Backoff::new(RETRY_MIN, RETRY_MAX), Instant::now());
        let mut orders = self.seen.feed.orders();
        while !orders.stopping {
            let checks = checked.elapsed() >= CHECK_INTERVAL;
            if checks {
                self.replicator.reopen();
                checked = Instant::now();
            }
            self.hold();
            let round = catch_unwind(AssertUnwindSafe(|| match exports(orders) {
                true => self.lead(),
                false => Ok(self.follow(checks && orders.leads)),
            }));
            let round = round.unwrap_or_else(|_| {
                self.replicator.reopen();
                Err("an internal check has failed; see the broker's log".to_owned())
            });
            self.set_failure(round.as_ref().err());
            let warning = self.replicator.warning().filter(|_| exports(orders));
            if let (None, Some(warning)) = (self.seen.status.set_warning(warning.clone()), warning)
            {
                warn!(exporter = self.seen.id, "{warning}");
            }
            let pause = round
                .inspect(|_| backoff.reset())
                .unwrap_or_else(|_| backoff.advance());
            orders = self.seen.feed.await_orders(orders, pause);
        }
    }

    /// Waits until the cluster may export. In a new timeline, the checkpoint is read again.
    fn admit(&mut self) -> Result<(), String> {
        let timeline = self.seen.lineage.admit(SinkKind::Rows)?;
        if self
            .timeline
            .replace(timeline)
            .is_some_and(|former| former != timeline)
        {
            self.replicator.reopen();
        }
        let settled = self.history.decider.borrow().settle(None);
        settled.map_err(|error| error.to_string())
    }

    fn follow(&mut self, keeps_alive: bool) -> Duration {
        // The database may be down for the very maintenance that the pause is for.
        if keeps_alive
            && self.admit().is_ok()
            && let Err(error) = self.replicator.keep_alive(&self.history)
        {
            debug!(%error, "a paused exporter cannot renew its heartbeat");
        }
        self.replicator.reopen();
        self.release();
        if !self.seen.feed.orders().leads {
            self.history.decider.get_mut().follow();
        }
        if let Some((_, exported)) = self.seen.status.heard() {
            self.acknowledge(exported);
        }
        FOLLOW_INTERVAL
    }

    /// Sends what the index has now, and returns the time until the next round.
    fn lead(&mut self) -> Result<Duration, String> {
        self.admit()?;
        let begun = Instant::now();
        let Some(index) = self.source.shown.index() else {
            let failure = self.source.shown.failure();
            return failure.map_or(Ok(RETRY_MIN), |why| {
                Err(format!("the index has failed: {why}"))
            });
        };
        if (self.source.erasing).concerns(self.seen.partition, &self.source.shown) {
            return Ok(RETRY_MIN);
        }
        let failed = |error: ReplicationError| {
            if let ReplicationError::Index(IndexError::Damaged { .. }) = error {
                index.set_damaged();
            }
            error.to_string()
        };
        let live = index.changes(BATCH_TIMEOUT);
        let Some(live) = live.map_err(|error| failed(error.into()))? else {
            return Ok(RETRY_MIN);
        };
        match self.send(&live, false).map_err(failed)? {
            Step::More => Ok(Duration::ZERO),
            Step::Behind => Ok(RETRY_MIN),
            Step::Missing { after, at_least } => {
                if let Some(reason) = self.catch_up(after, at_least)? {
                    let (partition, exporter) = (self.seen.partition.0, &self.seen.id);
                    warn!(
                        partition,
                        exporter, reason, "changes that the index lacks cannot be recovered"
                    );
                    self.send(&live, true).map_err(failed)?;
                }
                Ok(Duration::ZERO)
            }
            Step::Done => {
                self.release();
                self.replicator.maintain().map_err(failed)?;
                if let Some(archive) = &mut self.archive
                    && archive.replay(&mut self.replicator, &live)?
                {
                    return Ok(Duration::ZERO);
                }
                Ok(self.interval.saturating_sub(begun.elapsed()))
            }
        }
    }

    /// Works on changes that the index lacks. Returns the reason if they are lost.
    fn catch_up(&mut self, after: Position, at_least: Position) -> Result<Option<String>, String> {
        let Some(archive) = &mut self.archive else {
            return Ok(Some("the continuous backup is disabled".to_owned()));
        };
        match archive.catch_up(after, at_least) {
            Rebuilt::Working => Ok(None),
            Rebuilt::Failed(reason) => Err(reason),
            Rebuilt::Impossible(reason) => Ok(Some(reason)),
            Rebuilt::Ready(changes) => match self.send(&changes, false) {
                Ok(Step::Done | Step::More | Step::Behind) => Ok(None),
                Ok(Step::Missing { .. }) => {
                    Err("the temporary index does not cover the database's position".to_owned())
                }
                Err(error) => Err(error.to_string()),
            },
        }
    }

    /// Sends one snapshot, unless the orders change. Newer ones might never let a pass end.
    fn send(&mut self, changes: &Changes, accepts_gap: bool) -> Result<Step, ReplicationError> {
        loop {
            let step = match accepts_gap {
                true => self.replicator.step_over_gap(changes, &self.history),
                false => self.replicator.step(changes, &self.history),
            };
            let notes = self.replicator.take_notes();
            self.report(&notes);
            // Also after a failure: the sink may have been found empty.
            if let Some(position) = self.replicator.exported() {
                self.acknowledge(position.min(changes.position()));
            }
            let step = step?;
            if step != Step::More || !exports(self.seen.feed.orders()) {
                return Ok(step);
            }
            self.set_failure(None);
        }
    }

    fn release(&mut self) {
        if let Some(archive) = &mut self.archive {
            archive.release();
        }
    }

    fn acknowledge(&self, position: Position) {
        self.seen.status.acknowledge(position.max(Position(0)));
        self.hold();
    }

    fn hold(&self) {
        let after = match self.seen.status.acknowledged() {
            // Rows of earlier releases have this position.
            Position(0) => Position::NONE,
            position => position,
        };
        let is_enabled = self.seen.feed.orders().is_enabled;
        let archived = self.seen.status.archived();
        self.source
            .hold
            .set_archived(&self.seen.id, is_enabled.then_some(after), archived);
    }

    fn report(&self, notes: &Notes) {
        let (partition, exporter) = (self.seen.partition.0, &self.seen.id);
        self.seen.status.add_skipped(notes.rejected);
        if let Some((first, last)) = notes.gap {
            error!(
                partition,
                exporter,
                first = first.0,
                last = last.0,
                "gap in the export: the database may lack the changes at these positions"
            );
        }
        if let Some(cause) = notes.resync {
            warn!(
                partition,
                exporter,
                ?cause,
                "resynchronizing the database with the index"
            );
        }
    }

    fn set_failure(&self, failure: Option<&String>) {
        let (partition, exporter) = (self.seen.partition.0, &self.seen.id);
        if self.seen.status.set_failure(failure.cloned()).as_ref() == failure {
            return;
        }
        match failure {
            Some(reason) => warn!(
                partition,
                exporter, reason, "the export has failed and is retried"
            ),
            None if exports(self.seen.feed.orders()) => {
                info!(partition, exporter, "the export continues")
            }
            None => {}
        }
    }
}
