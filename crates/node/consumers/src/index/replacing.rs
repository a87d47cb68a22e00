//! Replaces an index that is damaged or lost: by that of another replica, else from the backup store.
//!
//! **Invariant**: history that may still exist somewhere is given up only at the operator's request.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use skep_backup::testkit::Bug;
use skep_exporter::Progress;
use skep_index::given::{self, NotGiven};
use skep_protocol::Position;
use tracing::info;

use crate::index::feeding::{Fault, Feeding, Loss, STOP_INTERVAL};
use crate::index::restoring::REBUILT;

/// How long an index from another replica waits for the log that follows it.
const GIVEN_TIMEOUT: Duration = Duration::from_secs(30);

/// The pause before the backup store is asked again for an index that it did not have.
const ARCHIVE_PAUSE: Duration = Duration::from_secs(60);

const WAY_OUT: &str = "To do without that history, restart the broker with zeebe.broker.index.discardMissingHistory=true";

impl Feeding {
    /// Gets the history up to the state at `begin`, and returns where the index goes on; `None` if
    /// it may begin anew.
    pub(super) fn replace(&self, begin: Progress, loss: Loss) -> Result<Option<Progress>, Fault> {
        if loss.is_damaged && Bug::DamageCostsHistory.is_planted() {
            return Ok(None);
        }
        let wait = |reason| Fault {
            reason,
            begins_anew: loss.is_damaged,
        };
        // Read first: a learner stays one until its index is open.
        let is_learner = self.others.is_learner();
        let is_patient = self.shown.ask() && loss.awaits_absent;
        // The others' index may have brought the damage, so the other sources get their turn.
        let fetched = match self.is_of_others.swap(false, Ordering::Relaxed) && loss.is_damaged {
            true => Err(NotGiven::None),
            false => self.fetch(begin.position),
        };
        let absence = match fetched {
            Ok(progress) => return Ok(Some(progress)),
            Err(NotGiven::None) => None,
            Err(_) if Bug::AbsentNotAwaited.is_planted() => return Ok(None),
            Err(NotGiven::Failed(reason)) => {
                Some(format!("no other replica gives its index ({reason})"))
            }
        };
        // The others of a learner may be about to leave.
        let waits = is_learner || is_patient || self.is_stopping() || self.shown.is_receiving();
        if let Some(reason) = absence.clone().filter(|_| waits) {
            return Err(wait(reason));
        }
        if loss.is_damaged
            && let Some(progress) = self.without_damaged_segments()?
        {
            return Ok(Some(progress));
        }
        if !loss.awaits_absent || self.restoring.discards_missing {
            return Ok(None);
        }
        match self.rebuild(begin) {
            Ok(()) => {
                let overtaken = || wait("the log no longer continues the rebuilt index".to_owned());
                return self
                    .take_rebuilt()?
                    .then_some(Some(begin))
                    .ok_or_else(overtaken);
            }
            Err(NotGiven::None) => {}
            Err(_) if Bug::OutageCostsHistory.is_planted() => return Ok(None),
            // An outage proves no loss.
            Err(NotGiven::Failed(reason)) => {
                return Err(wait(format!(
                    "its history cannot be read from the backup store ({reason}). {WAY_OUT}"
                )));
            }
        }
        if let Some(reason) = absence {
            return Err(wait(format!("{reason}. {WAY_OUT}")));
        }
        // New backups would lack the history, and displace those that have it.
        let is_in_backups = self.is_backed_up && self.restoring.store.is_some();
        match loss.had_index && (is_in_backups || self.directory.exists()) {
            true => Err(wait(format!(
                "it is damaged or lost, and neither another replica nor a backup with its log archive can replace it. {WAY_OUT}"
            ))),
            false => Ok(None),
        }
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

    /// Makes the index up to the state at `begin` from the backup store.
    fn rebuild(&self, begin: Progress) -> Result<(), NotGiven> {
        let archive = self.restoring.archive.as_ref().ok_or(NotGiven::None)?;
        let asked = *self.archive_asked.lock();
        if asked.is_some_and(|at| at.elapsed() < ARCHIVE_PAUSE) {
            return Err(NotGiven::None);
        }
        let rebuilt = self.directory.with_extension(REBUILT);
        given::remove(&rebuilt).map_err(|error| NotGiven::Failed(error.to_string()))?;
        // Set first: a record that makes the index panic would do so again.
        *self.archive_asked.lock() = Some(Instant::now());
        let stops_within = |time| self.backlog.feed.stops_within(time);
        let made = archive.rebuild(&|| Some(begin), &rebuilt, &[], &stops_within);
        *self.archive_asked.lock() = (made == Err(NotGiven::None)).then(Instant::now);
        made
    }

    /// Begins with the index from the backup store, if there is one that the log continues.
    pub(super) fn take_rebuilt(&self) -> Result<bool, Fault> {
        let (rebuilt, kept) = (self.directory.with_extension(REBUILT), self.kept()?);
        if given::progress(&rebuilt)?.is_none_or(|it| !kept.contains(&it.next)) {
            given::remove(&rebuilt)?;
            return Ok(false);
        }
        given::take(&rebuilt, &self.directory, &self.position)?;
        info!(
            partition = self.partition.0,
            "the index was rebuilt from a backup and the log archive"
        );
        Ok(true)
    }
}
