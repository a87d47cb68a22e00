//! The thread that stores a partition's journal while this node leads the partition.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use bytes::Bytes;
use skep_backup::journal::{
    CommittedLog, ContinueError, Continued, JournalWriter, LogHash, LogPlace, append,
};
use skep_backup::{BackupError, RetryPolicy};
use skep_config::ContinuousConfig;
use skep_partition::{Event, Inbox, Inspection, LocalPosition, next_after};
use skep_protocol::{CUT_KEY, Cut, CutId, Index, PartitionId};
use skep_raft::LogReader;
use skep_state::{Read, StateError};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use crate::archive::committed::Committed;
use crate::archive::shown::Shown;
use crate::settings::BackupSettings;

/// Lower than that of the partitions. A journal needs little, but within its interval.
const NICENESS: i32 = 5;
/// Bytes of the log that are read at once.
const READ_BYTES: usize = 1 << 20;
/// How long the store may take for one request. Its client gives up earlier.
const STORE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a node that stops waits for the store.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a replica may take to say where it is.
const INSPECT_TIMEOUT: Duration = Duration::from_secs(10);
/// First pause after a failure; it doubles with each further one.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// Longest pause after a failure.
const PAUSE_MAX: Duration = Duration::from_secs(30);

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
    pub reader: LogReader,
    pub inbox: Inbox,
    /// The beginning of the partition's log, if it was opened there.
    pub begin: Option<LogPlace>,
    pub committed: Arc<Committed>,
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
fn place_of(seen: &Inspection<'_>) -> Result<LogPlace, StateError> {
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

impl CommittedLog for Worker {
    fn first(&self) -> std::io::Result<Index> {
        self.reader.first()
    }

    fn end(&self) -> Index {
        self.committed.end()
    }

    fn read(&self, from: Index, to: Index) -> std::io::Result<Vec<(Index, Bytes)>> {
        self.reader.read(from, to, READ_BYTES)
    }
}

impl Worker {
    /// Stores the journal on a thread of its own until the node stops.
    pub fn spawn(self) -> std::io::Result<Thread> {
        let thread = std::thread::Builder::new().name(format!("journal-{}", self.partition));
        Ok(Thread(thread.spawn(move || self.run())?))
    }

    fn run(&self) {
        skep_governor::lower_thread_priority(NICENESS);
        let runtime = &self.settings.runtime;
        let mut pause = PAUSE_MIN;
        let mut reached = None;
        loop {
            runtime.block_on(self.committed.until(|told| told.leads || told.stops));
            if !self.committed.told().leads {
                return;
            }
            self.shown.begin(self.committed.bytes());
            let led = catch_unwind(AssertUnwindSafe(|| self.lead(&mut reached)));
            let failure = match led {
                Ok(Ok(())) if self.committed.told().stops => return,
                Ok(Ok(())) => {
                    // The next leader goes on, and this node looks again where that has come to.
                    (reached, pause) = (None, PAUSE_MIN);
                    self.shown.end();
                    continue;
                }
                Ok(Err(fault)) => fault.to_string(),
                Err(_) => {
                    reached = None;
                    "an internal check has failed, which the log above shows".to_owned()
                }
            };
            if self.shown.set_failure(Some(failure.clone())) {
                warn!(
                    partition = self.partition.0,
                    reason = failure,
                    "the journal cannot be stored for now: what is committed from now on is lost if all brokers are. The log is kept meanwhile, up to a limit"
                );
            }
            let ends = self.committed.until(|told| told.stops || !told.leads);
            // The end of the pause is what is waited for.
            let _ = runtime.block_on(async { timeout(pause, ends).await });
            if self.committed.told().stops {
                return;
            }
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    /// Stores what is committed until the end of the leadership, or of the node.
    fn lead(&self, reached: &mut Option<JournalWriter>) -> Result<(), Fault> {
        let reached = match reached {
            Some(reached) => reached,
            None => reached.insert(self.find_end()?),
        };
        loop {
            let (now, bytes) = (Instant::now(), self.committed.bytes());
            let (told, end) = (self.committed.told(), self.committed.end());
            while self.committed.told().leads && self.store_next(reached, end)? {}
            if !self.committed.told().leads {
                return Ok(());
            }
            self.shown.is_whole(now, bytes);
            if self.shown.set_failure(None) {
                info!(partition = self.partition.0, "the journal is stored again");
            }
            if told.stops {
                return Ok(());
            }
            let (interval, enough) = (self.continuous.interval, self.continuous.bytes);
            let resting = self.committed.rest(interval, bytes, enough);
            self.settings.runtime.block_on(resting);
        }
    }

    /// Waits for the store, but not for long when the node stops.
    fn wait<T, E>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, Fault>
    where
        Fault: From<E>,
    {
        let stopped = async {
            self.committed.until(|told| told.stops).await;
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
    fn find_end(&self) -> Result<JournalWriter, Fault> {
        let timeline = self.wait(self.settings.timeline())?;
        let timeline = timeline.ok_or(Fault::NoOwner)?;
        let of = (
            timeline.as_str(),
            skep_backup::PartitionId(self.partition.0),
        );
        let (store, retry) = (&*self.settings.store, RetryPolicy::never());
        let finding = JournalWriter::find(store, of, self.begin, self, &retry);
        let (writer, continued) = self.wait(finding)?;
        match continued {
            Continued::Whole => {}
            Continued::Beside => warn!(
                partition = self.partition.0,
                "the journal in the backup store is that of another log, since the partition was restored a second time or begun anew; it stays, and a new one begins"
            ),
            Continued::BehindGap(reason) => self.has_gap(&reason),
        }
        Ok(writer)
    }

    /// Stores the next segment, if there is anything before `end` to store. Returns whether there may
    /// be more.
    fn store_next(&self, reached: &mut JournalWriter, end: Index) -> Result<bool, Fault> {
        if reached.lacks_place() && !reached.begin_anew(self.ask_replica()?) {
            return Ok(false);
        }
        if !reached.is_behind(end) {
            return Ok(false);
        }
        let _share = self.wait(async {
            let share = self.in_memory.acquire().await;
            Ok::<_, BackupError>(share.expect("the semaphore is never closed"))
        })?;
        let Some(part) = reached.next_part(self, end, self.continuous.bytes)? else {
            return Ok(false);
        };
        if let Some(segment) = &part.segment {
            let (store, retry) = (&*self.settings.store, RetryPolicy::never());
            self.wait(append(store, reached.journal(), segment, &retry))?;
            self.shown.stored(segment.bytes());
            // The last segment stays in the log, so that the next leader can compare.
            self.committed.release(part.first);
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
