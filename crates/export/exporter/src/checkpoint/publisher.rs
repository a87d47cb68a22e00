//! Keeps a checkpoint in the backup store. It runs apart from the exporter, which may fail or be
//! disabled.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Instant;

use tracing::warn;

use super::{Checkpoint, CheckpointStore, ReplayProgress};
use crate::limits::{FOLLOW, PUBLISH_CHECK, PUBLISH_INTERVAL};
use crate::status::time_since;
use crate::{Feed, SinkKind, Status};

/// Exchanges the checkpoint of one replica with the backup store.
pub struct Publisher {
    store: Arc<dyn CheckpointStore>,
    status: Arc<Status>,
    kind: SinkKind,
    /// Whether the stored gaps were read, so that a write does not drop them.
    has_read: bool,
    /// When this node began to lead, in epoch milliseconds.
    since_ms: i64,
    /// What was last written, to which timeline, and when.
    published: Option<(Checkpoint, u64, Instant)>,
}

impl Publisher {
    /// For the exporter with this status.
    pub fn new(store: Arc<dyn CheckpointStore>, status: Arc<Status>, kind: SinkKind) -> Publisher {
        Publisher {
            store,
            status,
            kind,
            has_read: false,
            since_ms: 0,
            published: None,
        }
    }

    /// Publishes while this node leads, and once more when it ceases to or `stop` disconnects.
    pub fn run(mut self, feed: &Feed, stop: &Receiver<()>) {
        let (mut has_led, mut is_failing, mut stops) = (false, false, false);
        loop {
            let leads = feed.leads_partition();
            if leads && !has_led {
                (self.since_ms, self.published) = (time_since(0).as_millis() as i64, None);
            }
            let result = match leads || has_led {
                true => self.publish(stops || !leads),
                false => self.read(),
            };
            if let (Err(reason), false) = (&result, is_failing) {
                warn!(
                    reason,
                    "cannot exchange an exporter's checkpoint with the backup store; retrying"
                );
            }
            is_failing = result.is_err();
            if stops {
                return;
            }
            has_led = leads;
            let pause = if is_failing { FOLLOW } else { PUBLISH_CHECK };
            stops = stop.recv_timeout(pause) == Err(RecvTimeoutError::Disconnected);
        }
    }

    fn read(&mut self) -> Result<(), String> {
        if !self.has_read && self.store.has_timeline() {
            for stored in self.store.read()? {
                self.status.edit(|own| own.merge_stored(&stored.checkpoint));
            }
            self.has_read = true;
        }
        Ok(())
    }

    /// Stores the checkpoint if it has changed and that is due.
    pub fn publish(&mut self, is_last: bool) -> Result<(), String> {
        self.read()?;
        let own = self.status.checkpoint();
        // The rest describes this log and this node.
        let checkpoint = Checkpoint {
            progress: None,
            mark: None,
            contested_until: 0,
            replay: own.replay.filter(ReplayProgress::is_done),
            ..own
        };
        let (backup, timeline) = (self.status.last_backup(), self.store.timeline());
        let is_due = self.published.as_ref().is_none_or(|(before, of, at)| {
            let exported = checkpoint.exported;
            let passes_backup = before.exported < backup && backup <= exported;
            let is_old = !self.kind.keeps_position() && at.elapsed() >= PUBLISH_INTERVAL;
            let mut expected = before.clone();
            if !(is_last || passes_backup || is_old) {
                expected.exported = exported;
            }
            expected != checkpoint || *of != timeline
        });
        if is_due && checkpoint.is_settled && self.has_read {
            self.store.write(&checkpoint, self.since_ms)?;
            self.published = Some((checkpoint, timeline, Instant::now()));
        }
        Ok(())
    }
}
