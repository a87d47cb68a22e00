//! The thread that stores a partition's journal while this node leads the partition.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::sync_channel;
use std::thread::JoinHandle;
use std::time::Duration;

use skep_backup::journal::{
    CommittedLog, ContinueError, Continued, FIRST_OF_EMPTY, JournalWriter, LogHash, LogPlace,
    append,
};
use skep_backup::{BackupError, RetryPolicy};
use skep_config::ContinuousConfig;
use skep_partition::{Event, Inbox, Inspection, LocalPosition, next_after};
use skep_protocol::{CUT_KEY, Cut, CutId, Index, PartitionId};
use skep_state::{Read, StateError};
use skep_system::backoff::Backoff;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use crate::archive::control::{Control, Told};
use crate::archive::lag::ArchivedCut;
use crate::archive::log::Log;
use crate::archive::shown::Shown;
use crate::settings::BackupSettings;

/// What an upload may add to the lag. After a longer one, the next begins earlier.
const UPLOAD_ALLOWANCE: Duration = Duration::from_secs(1);
/// How often a follower saves the archived cut that the leader has reported.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// How long the store may take for one request. Its client gives up earlier.
const STORE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a node that stops waits for the store. It has drained the archive before.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a replica may take to say where it is.
const INSPECT_TIMEOUT: Duration = Duration::from_secs(10);
/// First pause after a failure; it doubles with each further one.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// Longest pause after a failure: the default interval, since it adds to the RPO after an outage.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// A running journal.
pub struct Thread(JoinHandle<()>);

impl Thread {
    /// Waits until it has stopped.
    pub fn join(self) {
        if self.0.join().is_err() {
            error!("the thread of a journal panicked");
        }
    }
}

/// The journal of one partition with all that it needs.
pub struct Worker {
    pub partition: PartitionId,
    pub continuous: ContinuousConfig,
    pub settings: BackupSettings,
    pub log: Log,
    /// The file with the latest archived cut.
    pub position: PathBuf,
    pub inbox: Inbox,
    /// The beginning of the partition's log, if it was opened there.
    pub begin: Option<LogPlace>,
    /// Where the replica was opened.
    pub opened: Option<LogPlace>,
    pub control: Arc<Control>,
    pub shown: Arc<Shown>,
    /// Limits the segments of all partitions in memory.
    pub in_memory: Arc<Semaphore>,
}

/// Why the journal cannot be stored for now.
#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Journal(#[from] ContinueError),
    #[error("the backup store does not answer")]
    Timeout,
    #[error("the backup store has no owner yet")]
    NoOwner,
    #[error("the partition's replica does not answer")]
    Replica,
    #[error("read the partition's state: {0}")]
    State(#[from] StateError),
}

impl From<BackupError> for Fault {
    fn from(error: BackupError) -> Fault {
        Fault::Journal(error.into())
    }
}

/// The place that a replica has reached.
pub fn place_of(seen: &Inspection<'_>) -> Result<LogPlace, StateError> {
    let cut = seen.state.get(&CUT_KEY)?;
    // One that cannot be read is none that a moment could lie behind.
    let cut = cut.and_then(|bytes| Cut::decode(&bytes).ok());
    Ok(LogPlace {
        next: next_after(seen.log_id),
        epoch: seen.bookkeeping.epoch(),
        sequence: seen.bookkeeping.sequence(),
        position: seen.bookkeeping.position(),
        time: seen.bookkeeping.time,
        cut: cut.map_or(CutId::NONE, |cut| cut.id),
        hash: LogHash::NONE,
    })
}

/// The beginning of a partition's log, if its replica was opened there. A journal from there on
/// continues the backup that the cluster was restored from.
pub fn beginning(opened: &Inspection<'_>) -> Option<LogPlace> {
    let begins = [LocalPosition::default(), LocalPosition::RESTORED];
    let place = place_of(opened).ok()?;
    begins.contains(&opened.log_id).then_some(place)
}

/// The archive that this node writes during one leadership, in one timeline.
struct Session {
    writer: JournalWriter,
    timeline: String,
    role_changes: u64,
}

/// The pause after an upload, which counts towards the interval: it would add to the lag twice.
fn rest_after(upload: Duration, interval: Duration) -> Duration {
    let overrun = upload.saturating_sub(UPLOAD_ALLOWANCE);
    (interval - upload.min(interval / 2)).saturating_sub(overrun)
}

impl Worker {
    /// Stores the journal on a thread of its own until the node stops.
    pub fn spawn(self) -> std::io::Result<Thread> {
        let thread = std::thread::Builder::new().name(format!("journal-{}", self.partition));
        Ok(Thread(thread.spawn(move || self.run())?))
    }

    fn run(&self) {
        // The priority is not lowered: commands would have to be refused for the archive to keep up.
        let runtime = &self.settings.runtime;
        let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX);
        let (mut session, mut saved) = (None, None);
        loop {
            let (told, bytes) = (self.control.told(), self.control.bytes());
            let begun = std::time::Instant::now();
            let failure = match told.leads {
                true => self.try_archive(&mut session, told).err(),
                false => None,
            };
            let has_failed = failure.is_some();
            self.report(failure, told.leads);
            self.save_position(&mut saved);
            if told.stops || has_failed && self.control.told().stops {
                return;
            }
            if has_failed {
                runtime.block_on(async {
                    // Flush requests shorten the pause, but not below the minimum.
                    let _ = timeout(PAUSE_MIN, self.control.until(|told| told.stops)).await;
                    self.control
                        .rest(backoff.advance() - PAUSE_MIN, told, u64::MAX)
                        .await;
                });
                continue;
            }
            backoff.reset();
            self.shown.whole_bytes.store(bytes, Ordering::Relaxed);
            let (interval, enough) = match told.leads {
                true => (
                    rest_after(begun.elapsed(), self.continuous.interval),
                    bytes + self.continuous.bytes,
                ),
                false => (FOLLOW_INTERVAL, u64::MAX),
            };
            runtime.block_on(self.control.rest(interval, told, enough));
        }
    }

    fn report(&self, failure: Option<String>, leads: bool) {
        if !self.shown.set_failure(failure.clone()) || !leads {
            return;
        }
        match failure {
            Some(reason) => warn!(
                partition = self.partition.0,
                reason,
                "the journal cannot be stored for now: what is committed from now on is lost if all brokers are. The log is kept meanwhile, up to a limit"
            ),
            None => info!(partition = self.partition.0, "the journal is stored again"),
        }
    }

    fn save_position(&self, saved: &mut Option<ArchivedCut>) {
        // Finds the oldest unarchived work before the log is compacted.
        self.shown.lag_ms(&self.log);
        let archived = self.shown.lag().archived();
        if std::mem::replace(saved, archived) != archived
            && let Some(Err(error)) = archived.map(|cut| cut.save(&self.position))
        {
            warn!(file = %self.position.display(), %error, "the archive position cannot be saved; the archive lag may be overstated after a restart");
        }
    }

    fn try_archive(&self, session: &mut Option<Session>, told: Told) -> Result<(), String> {
        match catch_unwind(AssertUnwindSafe(|| self.archive(session, told))) {
            Ok(result) => result.map_err(|fault| fault.to_string()),
            Err(_) => {
                *session = None;
                Err("an internal check has failed, which the log above shows".to_owned())
            }
        }
    }

    /// Archives the entries that are committed now, unless the leadership ends first.
    fn archive(&self, session: &mut Option<Session>, told: Told) -> Result<(), Fault> {
        let end = self.log.end();
        // Another leader may have continued the archive.
        session.take_if(|one| one.role_changes != told.role_changes);
        while self.control.told().role_changes == told.role_changes {
            let key = self.settings.key();
            if session
                .take_if(|one| key.as_ref() != Some(&one.timeline))
                .is_some()
            {
                self.shown.next_index.store(0, Ordering::Relaxed);
                self.shown.lag().set_archived(None);
                self.request_cut_after(&self.ask_replica()?);
            }
            let Session { writer, .. } = match session {
                Some(session) => session,
                None => session.insert(self.find_end(told)?),
            };
            let has_more = self.store_next(writer, end);
            self.shown
                .next_index
                .store(writer.next_index().0, Ordering::Relaxed);
            if !has_more? {
                break;
            }
        }
        Ok(())
    }

    /// An archive that starts here needs a cut, which an idle partition would not make.
    fn request_cut_after(&self, place: &LogPlace) {
        let next = CutId(place.cut.0.saturating_add(1));
        self.inbox.push(Event::cut_request(self.partition, next));
    }

    /// Waits for the store, but not for long when the node stops.
    fn wait<T, E>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, Fault>
    where
        Fault: From<E>,
    {
        let stopped = async {
            self.control.until(|told| told.stops).await;
            sleep(STOP_TIMEOUT).await;
        };
        self.settings.runtime.block_on(async {
            tokio::select! {
                done = work => Ok(done?),
                () = stopped => Err(Fault::Timeout),
                () = sleep(STORE_TIMEOUT) => Err(Fault::Timeout),
            }
        })
    }

    /// Finds out where the stored journal ends, and whether this log continues it.
    fn find_end(&self, told: Told) -> Result<Session, Fault> {
        let timeline = self.wait(self.settings.timeline())?;
        let timeline = timeline.ok_or(Fault::NoOwner)?;
        let of = (
            timeline.as_str(),
            skep_backup::PartitionId(self.partition.0),
        );
        let (store, retry) = (&*self.settings.store, RetryPolicy::never());
        let continuity = self.settings.owned.as_ref().map(|owned| owned.continuity());
        // A timeline that began after the start also gets the work in between.
        let has_branched = continuity
            .as_ref()
            .is_some_and(|one| !one.former_logs().is_empty());
        let begin = self.opened.filter(|_| has_branched).or(self.begin);
        let begin = self.beginning_of_added()?.or(begin);
        let found = self.wait(JournalWriter::find(store, of, begin, &self.log, &retry));
        if let (Err(Fault::Journal(ContinueError::Diverged)), Some(continuity)) =
            (&found, continuity)
        {
            continuity.branch_from(&timeline);
        }
        let (writer, continued) = found?;
        match continued {
            Continued::Whole => {}
            Continued::BehindGap(reason) => self.has_gap(&reason),
        }
        Ok(Session {
            writer,
            timeline,
            role_changes: told.role_changes,
        })
    }

    /// The empty state of an added partition, while the log has its first entry. No backup may have
    /// the partition yet, so its archive begins there even if the replica has restarted since.
    fn beginning_of_added(&self) -> Result<Option<LogPlace>, ContinueError> {
        let spread = self.settings.cluster.layout().routing.message_partitions;
        if self.partition.0 <= spread || self.log.first()? > FIRST_OF_EMPTY {
            return Ok(None);
        }
        // The log of a partition that a restore has added begins later.
        let first = self.log.read(FIRST_OF_EMPTY, Index(FIRST_OF_EMPTY.0 + 1))?;
        let has_first = first.first().is_some_and(|(at, _)| *at == FIRST_OF_EMPTY);
        Ok(has_first.then_some(LogPlace::EMPTY))
    }

    /// Stores the next segment, if there is anything before `end` to store. Returns whether there may
    /// be more.
    fn store_next(&self, reached: &mut JournalWriter, end: Index) -> Result<bool, Fault> {
        if reached.lacks_place() {
            let place = self.ask_replica()?;
            self.request_cut_after(&place);
            if !reached.resume(&self.log, place)? {
                return Ok(false);
            }
        }
        if !reached.is_behind(end) {
            return Ok(false);
        }
        let _share = self.wait(async {
            let share = self.in_memory.acquire().await;
            Ok::<_, BackupError>(share.expect("the semaphore is never closed"))
        })?;
        let Some(part) = reached.next_part(&self.log, end, self.continuous.bytes)? else {
            return Ok(false);
        };
        if let Some(segment) = &part.segment {
            let (store, retry) = (&*self.settings.store, RetryPolicy::never());
            self.wait(append(store, reached.journal(), segment, &retry))?;
            self.shown.stored(segment.bytes());
            if let Some(index) = part.cut_index {
                let id = part.end.cut;
                self.shown
                    .lag()
                    .set_archived(Some(ArchivedCut { id, index }));
            }
            // The last segment stays in the log, so that the next leader can compare.
            self.log.0.release(part.first);
        }
        if let Some(reason) = &part.gap {
            self.has_gap(reason);
        }
        reached.has_stored(&part);
        Ok(true)
    }

    fn has_gap(&self, reason: &str) {
        if !self.shown.has_gap() {
            return;
        }
        warn!(
            partition = self.partition.0,
            reason,
            "the journal has a gap: moments behind it can be restored after the next backup"
        );
    }

    /// Asks the replica where it is.
    fn ask_replica(&self) -> Result<LogPlace, Fault> {
        let (tell, told) = sync_channel(1);
        self.inbox.push(Event::Inspect(Box::new(move |seen| {
            // The receiver may have given up.
            let _ = tell.send(place_of(seen));
        })));
        let place = told.recv_timeout(INSPECT_TIMEOUT);
        Ok(place.map_err(|_| Fault::Replica)??)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_upload_does_not_raise_the_lag() {
        let interval = Duration::from_secs(5);
        for upload in (0..=2_500).step_by(100).map(Duration::from_millis) {
            // What was committed just after one upload began is stored when the next one ends.
            let lag = upload + rest_after(upload, interval) + upload;
            assert!(lag >= interval && lag <= interval + UPLOAD_ALLOWANCE);
        }
        assert_eq!(rest_after(interval, interval), Duration::ZERO);
    }
}
