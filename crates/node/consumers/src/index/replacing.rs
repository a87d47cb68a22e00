//! Replaces an index that is damaged or lost: by that of another replica, else from the backup store.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use skep_exporter::Progress;
use skep_index::given::{self, NotGiven};
use skep_protocol::Position;
use tracing::info;

use crate::index::feeding::{Fault, Feeding, STOP_INTERVAL};

/// The ending of the directory with an index from the backup store.
pub(super) const REBUILT: &str = "rebuilt";

/// How long an index from another replica waits for the log that follows it.
const GIVEN_TIMEOUT: Duration = Duration::from_secs(30);

impl Feeding {
    /// Takes over the index of another replica, which still has what had ended before this one was
    /// lost. Returns where it goes on; `None` if the index has to begin anew.
    pub(super) fn ask_others(
        &self,
        position: Position,
        awaits_absent: bool,
    ) -> Result<Option<Progress>, Fault> {
        // Read first: a learner stays one until its index is open.
        let is_learner = self.others.is_learner();
        let waits = self.shown.ask() && awaits_absent;
        let reason = match self.fetch(position) {
            Ok(progress) => return Ok(Some(progress)),
            Err(NotGiven::None) => return Ok(None),
            Err(NotGiven::Failed(reason)) => reason,
        };
        // Beginning anew gives up the history for good, and the others may be about to leave.
        if is_learner || waits || self.is_stopping() || self.shown.is_receiving() {
            return Err(Fault {
                reason: format!("no other replica gives its index ({reason})"),
                begins_anew: false,
            });
        }
        info!(
            partition = self.partition.0,
            reason, "no other replica gives its index"
        );
        Ok(None)
    }

    fn fetch(&self, position: Position) -> Result<Progress, NotGiven> {
        self.others
            .fetch(position, &self.given, &|| self.is_stopping())?;
        self.is_of_others.store(true, Ordering::Relaxed);
        self.take_given();
        let begun = Instant::now();
        let failed = |reason: &str| NotGiven::Failed(reason.to_owned());
        loop {
            let written = self.written().map_err(|fault| failed(&fault.reason))?;
            let written = written.ok_or_else(|| failed("it cannot be used"))?;
            let kept = self.kept().map_err(|fault| failed(&fault.reason))?;
            if kept.contains(&written.next) {
                return Ok(written);
            }
            // This replica may not have the entries yet that the other one has indexed.
            if written.next < *kept.start()
                || begun.elapsed() > GIVEN_TIMEOUT
                || self.backlog.feed.stops_within(STOP_INTERVAL)
            {
                return Err(failed("this replica's log does not continue it"));
            }
        }
    }

    /// Takes over an index that the backup store gives up to the state at `begin`; `None` if it
    /// cannot. `anew` says whether the present one is unusable.
    pub(super) fn ask_archive(
        &self,
        begin: Progress,
        anew: bool,
    ) -> Result<Option<Progress>, Fault> {
        let Some(archive) = &self.archive else {
            return Ok(None);
        };
        let rebuilt = self.directory.with_extension(REBUILT);
        given::remove(&rebuilt)?;
        // Set first: a record that makes the index panic would do so again.
        self.is_of_others.store(true, Ordering::Relaxed);
        let stops_within = |time| self.backlog.feed.stops_within(time);
        let made = archive.rebuild(begin, &rebuilt, &stops_within);
        self.is_of_others.store(made.is_ok(), Ordering::Relaxed);
        match made {
            Ok(()) => {}
            Err(NotGiven::None) => return Ok(None),
            // An outage proves no loss.
            Err(NotGiven::Failed(reason)) => {
                return Err(Fault {
                    reason: format!(
                        "its history cannot be read from the backup store ({reason}). To do without it, set zeebe.broker.index.discardMissingHistory=true"
                    ),
                    begins_anew: anew,
                });
            }
        }
        given::take(&rebuilt, &self.directory, &self.position)?;
        info!(
            partition = self.partition.0,
            "the index was rebuilt from a backup and the log archive"
        );
        self.stored()
    }
}
