//! Carries the position of an exporter over a restore or a promotion, if its sink does not keep it.
//!
//! **Invariant**: up to the position that is stored for a timeline, every record of its ancestry is
//! exported, reported as a gap, or older than the exporter.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Instant;

use skep_protocol::Position;
use tracing::warn;

use crate::limits::{FOLLOW, PUBLISH_CHECK, PUBLISH_INTERVAL};
use crate::status::time_since;
use crate::{Feed, Progress, SinkPosition, Status, Worker};

/// The positions of one exporter of one partition in the backup store. Calls may block, and an error
/// is worth a retry.
pub trait StoredPositions: Send + Sync {
    /// How far the ancestry of the current timeline is known to be exported; `None` for a new
    /// exporter. `last` is the last record in the sink, and `begin` the exporter's place in the local
    /// log. The result may be beyond that.
    fn inherited(
        &self,
        last: Option<SinkPosition>,
        begin: Progress,
    ) -> Result<Option<Position>, String>;

    /// Whether the data comes from another timeline.
    fn is_restored(&self) -> bool;

    /// Whether the cluster may use a store, and so its log archive.
    fn is_admitted(&self) -> Result<bool, String>;

    /// Whether the cluster has a timeline in a store. It does not block.
    fn has_timeline(&self) -> bool;

    /// Stores the position on the current timeline, with the time when this node began to lead.
    fn store(&self, position: Position, since: i64) -> Result<(), String>;
}

/// Stores an exporter's position. It runs apart from the exporter, which may fail or be disabled.
pub struct Publisher {
    positions: Arc<dyn StoredPositions>,
    feed: Arc<Feed>,
    status: Arc<Status>,
    /// The last record of the sink at the start.
    last: Option<SinkPosition>,
    /// When this node began to lead, in epoch milliseconds.
    since: i64,
    /// The acknowledged position at the last write, whether it was still unverified, and the time.
    published: Option<((Position, bool), Instant)>,
}

impl Publisher {
    /// For a worker that has its positions, and is not open yet.
    pub fn new(positions: Arc<dyn StoredPositions>, feed: Arc<Feed>, worker: &Worker) -> Publisher {
        Publisher {
            positions,
            feed,
            status: worker.status(),
            last: worker.inherited_record(),
            since: 0,
            published: None,
        }
    }

    /// Publishes while this node leads, and once more when it ceases to or `stop` disconnects.
    pub fn run(mut self, stop: &Receiver<()>) {
        let (mut has_led, mut is_failing, mut stops) = (false, false, false);
        loop {
            let leads = self.feed.leads_partition();
            if leads && !has_led {
                (self.since, self.published) = (time_since(0).as_millis() as i64, None);
            }
            if leads || has_led {
                let result = self.publish(stops || !leads);
                if let (Err(reason), false) = (&result, is_failing) {
                    warn!(
                        reason,
                        "cannot store the position of a file exporter in the backup store; retrying"
                    );
                }
                is_failing = result.is_err();
            }
            if stops {
                return;
            }
            has_led = leads;
            let pause = if is_failing { FOLLOW } else { PUBLISH_CHECK };
            stops = stop.recv_timeout(pause) == Err(RecvTimeoutError::Disconnected);
        }
    }

    /// Stores the position if it has changed and that is due.
    pub fn publish(&mut self, is_last: bool) -> Result<(), String> {
        let (durable, mut position) = (self.status.durable(), self.status.acknowledged());
        let is_unverified = self.status.is_assumed(durable) && position >= durable.position;
        let (state, checkpoint) = ((position, is_unverified), self.status.checkpoint());
        let is_due = self.published.is_none_or(|(before, at)| {
            let passes_backup = before.0 < checkpoint && checkpoint <= position;
            before != state && (is_last || passes_backup || at.elapsed() >= PUBLISH_INTERVAL)
        });
        if !is_due || !self.positions.has_timeline() {
            return Ok(());
        }
        if is_unverified && let Some(inherited) = self.positions.inherited(self.last, durable)? {
            position = inherited.min(durable.position);
            self.status.lacks_after(position);
        }
        self.positions.store(position, self.since)?;
        self.published = Some((state, Instant::now()));
        Ok(())
    }
}
