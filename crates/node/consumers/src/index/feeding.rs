//! Feeds the index of one partition from the log, and begins it anew with the partition's state
//! where the log does not reach back.

use std::ops::RangeInclusive;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_engine::Inventory;
use skep_exporter::thread::export_until_failure;
use skep_exporter::{
    Election, ExportError, Exported, Exporter, Mark, PositionFile, Progress, Source, Worker,
};
use skep_index::given::OtherIndexes;
use skep_index::{Index, IndexWriter, Settings, defer_damaged_segments, given};
use skep_partition::{Bookkeeping, Event, FrozenContent, Inbox, LocalPosition, next_after};
use skep_protocol::{
    BatchHeader, CheckpointId, CheckpointIntent, Intent, Need, PartitionId, Position, RecordType,
    RecordValue,
};
use skep_raft::Subscription;
use skep_state::View;
use skep_system::backoff::Backoff;
use skep_system::clock::now_ms;
use tracing::{error, info, warn};

use crate::committed_log::Log;
use crate::index::backlog::Backlog;
use crate::index::pins::Pins;
use crate::index::restoring::{Restoring, Running};
use crate::index::shown::Shown;

/// Below the partitions, but enough for a tenth of a saturated CPU. With less, the index falls behind,
/// and admission control refuses far more work than the index would have displaced.
const NICENESS: i32 = 3;
/// Interval at which the index writes what it has; it does so sooner when its memory is full.
const FLUSH_INTERVAL: Duration = Duration::from_secs(60);
/// How often an index that waits for the state looks whether it is to stop.
pub(super) const STOP_INTERVAL: Duration = Duration::from_millis(200);
/// First pause after a failure; it doubles with each further one.
const RETRY_MIN: Duration = Duration::from_secs(1);
/// Longest pause of a replica that waits for another one's index, or for which a change waits.
const WAITING_RETRY_MAX: Duration = Duration::from_secs(5);
/// Longest pause after a failure.
const RETRY_MAX: Duration = Duration::from_secs(300);

/// A running index.
pub struct Thread(JoinHandle<()>);

impl Thread {
    /// Waits until the index has stopped.
    pub fn join(self) {
        if self.0.join().is_err() {
            error!("the thread of an index panicked");
        }
    }
}

/// The index of one partition with all that it needs.
pub struct Feeding {
    pub partition: PartitionId,
    /// Directory of its files.
    pub directory: PathBuf,
    /// File with its position in the log.
    pub position: PathBuf,
    /// Where an index waits that came with the partition's content.
    pub given: PathBuf,
    /// Keeps the index at checkpoints and for other replicas.
    pub pins: Arc<Pins>,
    /// Whether backups have the index.
    pub is_backed_up: bool,
    /// Its first state, if a restore has added it. No replica has a history before that.
    pub added: Mutex<Option<FrozenContent>>,
    /// The partition's other replicas.
    pub others: Arc<dyn OtherIndexes>,
    /// Whether the present index is one of theirs.
    pub is_of_others: AtomicBool,
    /// When the backup store was last found not to have the index.
    pub archive_asked: Mutex<Option<Instant>>,
    pub settings: Settings,
    pub log: Arc<Subscription>,
    pub inbox: Inbox,
    pub backlog: Arc<Backlog>,
    pub shown: Arc<Shown>,
    pub restoring: Restoring,
}

/// Why the index cannot go on for now.
pub(super) struct Fault {
    pub reason: String,
    /// Whether it has to begin anew, since its files or its rows are wrong.
    pub begins_anew: bool,
}

/// What is known about an index that cannot go on.
#[derive(Clone, Copy)]
pub(super) struct Loss {
    /// Whether its files or its rows are wrong.
    pub is_damaged: bool,
    /// Whether this replica had history.
    pub had_index: bool,
    /// Whether a replica that does not answer may have history.
    pub awaits_absent: bool,
}

impl<E: std::error::Error> From<E> for Fault {
    fn from(error: E) -> Fault {
        Fault {
            reason: error.to_string(),
            begins_anew: false,
        }
    }
}

impl Feeding {
    /// Feeds the index on a thread of its own until its feed is stopped.
    pub fn spawn(self) -> std::io::Result<Thread> {
        let thread = std::thread::Builder::new().name(format!("index-{}", self.partition));
        Ok(Thread(thread.spawn(move || self.run())?))
    }

    fn run(&self) {
        skep_governor::lower_thread_priority(NICENESS);
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        let mut anew = false;
        loop {
            let begun = Instant::now();
            let fed = catch_unwind(AssertUnwindSafe(|| self.feed(anew)));
            if begun.elapsed() > RETRY_MAX {
                backoff.reset();
            }
            let pause = match self.others.is_learner() || self.shown.is_asking() {
                true => backoff.pause().min(WAITING_RETRY_MAX),
                false => backoff.pause(),
            };
            let fault = match fed {
                Ok(Ok(())) => return,
                Ok(Err(_)) if self.is_stopping() && self.shown.index().is_none() => return,
                Ok(Err(fault)) => fault,
                Err(_) => Fault {
                    reason: "an internal check has failed, which the log above shows".to_owned(),
                    begins_anew: true,
                },
            };
            // A replica that is new or was away gets a snapshot as a matter of course.
            if self.is_overtaken() || self.shown.has_replacement() {
                anew &= !self.shown.has_replacement();
                self.shown.set(None);
                continue;
            }
            anew = fault.begins_anew;
            warn!(
                partition = self.partition.0, reason = fault.reason, anew, again_in = ?pause,
                "the index cannot go on for now; searches may lack what is new, and the partition is not concerned"
            );
            self.shown.set_failure(Some(fault.reason));
            if anew {
                self.shown.set(None);
            }
            if self.backlog.feed.stops_within(pause) {
                return;
            }
            backoff.advance();
        }
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.backlog.feed.stops_within(Duration::ZERO)
    }

    /// Whether the log begins after the entry at which the open index would go on.
    fn is_overtaken(&self) -> bool {
        let (next, first) = (self.shown.released(), self.log.first().ok());
        next.zip(first).is_some_and(|(next, first)| next < first)
    }

    /// Feeds the index until the feed is stopped or something fails.
    fn feed(&self, anew: bool) -> Result<(), Fault> {
        let has_replacement = self.shown.has_replacement();
        self.shown.set_replacement(false);
        if has_replacement && self.take_rebuilt()? {
            self.pins.release_all();
        }
        let added = self.added.lock().take();
        let stored = match anew {
            true => None,
            false => {
                self.take_given();
                self.stored()?
            }
        };
        if let Some(progress) = stored {
            drop(added);
            return self.feed_from(progress, None);
        }
        self.shown.set(None);
        let is_added = added.is_some();
        let (begin, state) = match added {
            Some(first) => with_progress(first)?,
            None => freeze(&self.inbox, &self.backlog)?,
        };
        self.pins.release_all();
        let is_restored = begin.next == next_after(LocalPosition::RESTORED);
        let has_past = begin.position > Position(0) && !is_added;
        let had_index = self.had_index()?;
        let has_history = has_past && (had_index || has_content(&state)?);
        let loss = Loss {
            is_damaged: anew,
            had_index: had_index && has_history,
            // If the backup had no index, an absent replica has no history either.
            awaits_absent: has_history && (had_index || !is_restored),
        };
        if has_past && let Some(progress) = self.replace(begin, loss)? {
            drop(state);
            return self.feed_from(progress, None);
        }
        given::clear(&self.directory, &self.position)?;
        if has_history {
            warn!(
                partition = self.partition.0,
                position = begin.position.0,
                "the index begins anew with what exists now, and lacks the instances that have ended"
            );
        }
        self.feed_from(begin, Some(Seed { state, has_history }))
    }

    /// Whether this replica's index has ever written records.
    fn had_index(&self) -> Result<bool, Fault> {
        if !self.position.exists() {
            return Ok(false);
        }
        let file = PositionFile::open(&self.position)?;
        Ok(file.is_damaged() || file.progress().is_some_and(|it| it.position > Position(0)))
    }

    /// Where the index goes on if only segments are damaged, which then come from a backup.
    pub(super) fn without_damaged_segments(&self) -> Result<Option<Progress>, Fault> {
        let Some(progress) = self.stored()? else {
            return Ok(None);
        };
        let mark = PositionFile::open(&self.position)?.mark();
        let deferred = mark.map(|mark| defer_damaged_segments(&self.directory, mark));
        let segments = match deferred {
            Some(Ok(segments)) if !segments.is_empty() => segments,
            // Beginning anew would give up history that may be intact.
            Some(Err(error)) if !error.is_loss() => {
                return Err(Fault {
                    begins_anew: true,
                    ..Fault::from(error)
                });
            }
            _ => return Ok(None),
        };
        warn!(
            partition = self.partition.0,
            ?segments,
            "the index goes on without its damaged segments, and restores them from the backup store"
        );
        Ok(Some(progress))
    }

    /// Feeds the index from here on; if there is a state, it begins with that.
    fn feed_from(&self, begin: Progress, seed: Option<Seed>) -> Result<(), Fault> {
        let settings = self.settings.clone();
        let (writer, index) = skep_index::open(&self.directory, settings)?;
        let source = Source {
            partition: self.partition,
            log: Box::new(Log(Arc::clone(&self.log))),
            begin,
            position: self.position.clone(),
        };
        let exporter = Indexer {
            partition: self.partition,
            writer,
            index: index.clone(),
            backlog: Arc::clone(&self.backlog),
            shown: Arc::clone(&self.shown),
            seed,
            pins: Arc::clone(&self.pins),
            is_backed_up: self.is_backed_up,
            checkpoint: None,
            restoring: self.restoring.clone(),
            restore: None,
            inbox: self.inbox.clone(),
            begin,
        };
        let mut worker = Worker::local(source, Box::new(exporter), FLUSH_INTERVAL)?;
        self.shown.set(Some((index.clone(), worker.status())));
        self.shown.set_failure(None);
        let fed = export_until_failure(&mut worker, &self.backlog.feed);
        fed.map_err(|error| Fault {
            begins_anew: index.statistics().is_damaged || matches!(error, ExportError::Diverged(_)),
            ..Fault::from(error)
        })
    }

    /// Begins with the index that came with the partition's content, if one did.
    pub(super) fn take_given(&self) {
        match given::take(&self.given, &self.directory, &self.position) {
            Ok(false) => {}
            Ok(true) => {
                // They are of the index before.
                self.pins.release_all();
                info!(
                    partition = self.partition.0,
                    "the index goes on with what came with the partition's content"
                );
            }
            Err(error) => {
                warn!(partition = self.partition.0, %error, "the index that came with the partition's content cannot be used");
                // It would be in the way of the next one.
                let _ = given::remove(&self.given);
            }
        }
    }

    /// Where the index goes on; `None` if it has nothing, or if the log has no longer, or not yet,
    /// what follows.
    pub(super) fn stored(&self) -> Result<Option<Progress>, Fault> {
        let Some(progress) = self.written()? else {
            return Ok(None);
        };
        Ok(self.kept()?.contains(&progress.next).then_some(progress))
    }

    /// How far the index on disk is.
    pub(super) fn written(&self) -> Result<Option<Progress>, Fault> {
        if !self.directory.exists() {
            return Ok(None);
        }
        Ok(PositionFile::open(&self.position)?.progress())
    }

    /// The entries at which an index can go on.
    pub(super) fn kept(&self) -> Result<RangeInclusive<skep_protocol::Index>, Fault> {
        Ok(self.log.first()?..=self.log.appended_end()?)
    }
}

/// Freezes the partition's state, from which the index begins.
fn freeze(inbox: &Inbox, backlog: &Backlog) -> Result<(Progress, View), Fault> {
    let (tell, told) = sync_channel(1);
    inbox.push(Event::Freeze(Box::new(move |frozen| {
        // The receiver waits.
        let _ = tell.send(frozen);
    })));
    let frozen = loop {
        match told.recv_timeout(STOP_INTERVAL) {
            // A replica that has stopped does not answer.
            Err(RecvTimeoutError::Timeout) if !backlog.feed.stops_within(Duration::ZERO) => {}
            told => break told?,
        }
    };
    with_progress(frozen?)
}

fn with_progress(FrozenContent { log_id, view }: FrozenContent) -> Result<(Progress, View), Fault> {
    let applied = Bookkeeping::read(&view)?;
    let begin = Progress {
        next: next_after(log_id),
        epoch: applied.epoch(),
        sequence: applied.sequence(),
        position: applied.position(),
    };
    Ok((begin, view))
}

/// Whether anything was deployed or runs.
fn has_content(state: &View) -> Result<bool, Fault> {
    let mut inventory = Inventory::default();
    while let Some(records) = inventory.next(state)? {
        if !records.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// What an index begins with if the log does not reach back.
struct Seed {
    state: View,
    /// Whether instances may have ended before.
    has_history: bool,
}

/// Writes the index, and begins it with a state if it has nothing yet.
struct Indexer {
    partition: PartitionId,
    writer: IndexWriter,
    index: Index,
    backlog: Arc<Backlog>,
    shown: Arc<Shown>,
    /// Kept until the index has written it down.
    seed: Option<Seed>,
    pins: Arc<Pins>,
    is_backed_up: bool,
    /// The checkpoint that the log was read up to: the index is written at once, and pinned.
    checkpoint: Option<(CheckpointId, Position)>,
    inbox: Inbox,
    /// Where the index continues in the log.
    begin: Progress,
    restoring: Restoring,
    restore: Option<Running>,
}

impl Indexer {
    /// Completes the index of an earlier release, once the replica has applied as much of the log.
    fn backfill(&mut self) -> Result<(), ExportError> {
        let pause = |time| match self.backlog.feed.stops_within(time) {
            true => Err(ExportError::Log("the broker is stopping".to_owned())),
            false => Ok(()),
        };
        let state = loop {
            match freeze(&self.inbox, &self.backlog) {
                Ok((applied, state)) if applied.next >= self.begin.next => break state,
                Ok(_) => pause(STOP_INTERVAL)?,
                Err(fault) => return Err(ExportError::Log(fault.reason)),
            }
        };
        let mut inventory = Inventory::of_waits();
        self.writer.backfill(self.partition, now_ms() as i64, || {
            pause(Duration::ZERO)?;
            inventory
                .next(&state)
                .map_err(|error| ExportError::Log(error.to_string()))
        })
    }

    fn seed(&mut self, Seed { state, has_history }: &Seed) -> Result<(), ExportError> {
        let failed = |error: &dyn std::fmt::Display| ExportError::Log(error.to_string());
        let position = Bookkeeping::read(state).map_err(|error| failed(&error))?;
        let position = position.position();
        let timestamp = now_ms() as i64;
        let mut inventory = Inventory::default();
        while let Some(records) = inventory.next(state).map_err(|error| failed(&error))? {
            if self.backlog.feed.stops_within(Duration::ZERO) {
                return Err(ExportError::Log("the broker is stopping".to_owned()));
            }
            for record in &records {
                let exported = Exported {
                    partition: self.partition,
                    position,
                    timestamp,
                    record,
                    hidden: None,
                };
                let seeded = self.writer.seed(&exported);
                seeded.map_err(|error| failed(&error))?;
            }
        }
        if *has_history {
            self.writer.note_loss();
        }
        self.writer.reached(position);
        Ok(())
    }
}

/// Whether the record is about a checkpoint that is pinned, or not any longer.
const fn is_of_backup(record_type: RecordType, intent: Intent) -> bool {
    matches!(
        (record_type, intent),
        (
            RecordType::Event,
            Intent::Checkpoint(
                CheckpointIntent::Created
                    | CheckpointIntent::ConfirmedBackup
                    | CheckpointIntent::FailedBackup
            )
        )
    )
}

impl Exporter for Indexer {
    fn open(&mut self, mark: Option<Mark>) -> Result<(), ExportError> {
        (self.checkpoint, self.restore) = (None, None);
        self.writer.open(mark)?;
        if self.writer.needs_backfill() {
            self.backfill()?;
        }
        if let Some(seed) = self.seed.take_if(|_| mark.is_none()) {
            let seeded = self.seed(&seed);
            self.seed = Some(seed);
            seeded?;
        }
        let restore = self.restoring.start(&self.index, &self.shown);
        self.restore = restore.map_err(|error| ExportError::Log(error.to_string()))?;
        Ok(())
    }

    fn needs(&self, record_type: RecordType, intent: Intent) -> Need {
        match self.is_backed_up && is_of_backup(record_type, intent) {
            true => Need::All,
            false => self.writer.needs(record_type, intent),
        }
    }

    fn export(&mut self, exported: &Exported<'_>) -> Result<(), ExportError> {
        let record = exported.record;
        if let RecordValue::Checkpoint(value) = &record.value
            && self.is_backed_up
            && is_of_backup(record.record_type, record.intent)
        {
            let id = value.id();
            match record.intent {
                // It is the last record of its log entry.
                Intent::Checkpoint(CheckpointIntent::Created) => {
                    self.checkpoint = Some((id, exported.position));
                }
                _ => self.pins.release(id),
            }
            return Ok(());
        }
        self.writer.export(exported)
    }

    fn epoch_began(&mut self, election: Election) {
        self.writer.epoch_began(election);
    }

    fn batch_ended(&mut self, header: &BatchHeader, last: Position) {
        self.writer.batch_ended(header, last);
    }

    fn reached(&mut self, position: Position) {
        self.writer.reached(position);
    }

    fn is_full(&self) -> bool {
        let is_awaited = self.checkpoint.is_some() || self.pins.is_wanted();
        is_awaited
            || self.shown.has_replacement()
            || self.writer.is_full()
            || self.backlog.is_long()
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        // A search may have found the damage.
        if self.index.statistics().is_damaged {
            let reason = "a file is damaged";
            return Err(ExportError::Log(reason.to_owned()));
        }
        if self.shown.has_replacement() {
            return Err(ExportError::Log("it is being replaced".to_owned()));
        }
        self.backlog.written();
        self.pins.written();
        let mark = self.writer.flush()?;
        if let Some((id, position)) = self.checkpoint.take() {
            self.pins.pin(mark, id, position);
        }
        Ok(mark)
    }

    fn acknowledged(&mut self, mark: Mark) -> Result<(), ExportError> {
        self.seed = None;
        self.writer.acknowledged(mark)?;
        self.shown.written();
        Ok(())
    }
}
