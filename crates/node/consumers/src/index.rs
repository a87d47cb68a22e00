//! The indexes of this node's partitions: starts one with each replica, and answers questions.
//!
//! Each index is fed like an exporter, by a reader of the committed log on a thread of its own. It
//! runs on every replica, so that a new leader has nothing to catch up.
//!
//! **Invariants**
//! - An index has a low priority, and holds at most its share of the log. Its lag slows the admission
//!   of new work; one that has stopped and is further behind is rebuilt.
//! - A fault stops one index and nothing else. It is replaced by that of another replica, else by
//!   one from the backup store. It gives up history only at the operator's request.
//! - Questions run on a few threads of their own; when too many wait, further ones are refused.

pub mod backlog;
mod erasing;
mod feeding;
pub mod pins;
mod replacing;
mod restoring;
mod searchers;
mod shown;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_config::{BrokerConfig, ExporterKind, IndexConfig, WhenBehind};
use skep_data_dir::{DataDir, Places, given_index};
use skep_dispatch::QueryError;
use skep_exporter::Feed;
use skep_index::export::Hold;
use skep_index::given::{ArchivedIndex, OtherIndexes, remove};
use skep_index::{Index, Settings, Sizes, Usage};
use skep_partition::{FrozenContent, Inbox};
use skep_protocol::{PartitionId, Position};
use skep_query::{Answer, Changes, Question, Reached};
use skep_raft::{Subscribers, Subscription};
use skep_system::cluster_clock::ClusterClock;
use tracing::warn;

use crate::index::backlog::Backlog;
use crate::index::erasing::Erasing;
use crate::index::feeding::{Feeding, Thread};
use crate::index::pins::Pins;
use crate::index::restoring::{REBUILT, RESTORING, Restoring};
use crate::index::searchers::Searchers;
use crate::log_share::{disk_bytes, held_bytes_max};

pub use searchers::Searches;
pub use shown::Shown;

/// How long a question waits for what was committed before it arrived. The index needs some
/// milliseconds, unless it is behind.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a question waits for an index that is being opened.
const START_TIMEOUT: Duration = Duration::from_secs(9);
/// How often a waiting question looks.
const LOOK_INTERVAL: Duration = Duration::from_millis(5);
/// The same for those who wait for changes: people do not notice it.
const CHANGES_INTERVAL: Duration = Duration::from_millis(50);
/// How long they may wait, whatever they ask for.
const CHANGES_TIMEOUT: Duration = Duration::from_secs(10);
/// How long they wait if the index lacks something and does not move.
const STANDSTILL: Duration = Duration::from_secs(1);

/// The lag up to which a learner's index counts as caught up: a question waits as long.
const JOIN_DELAY_MAX: Duration = CATCH_UP_TIMEOUT;

/// The subdirectory for the temporary indexes of row exporters.
pub(crate) const TEMPORARY: &str = "temporary";

/// How far a replica has applied its log.
#[derive(Clone, Copy)]
pub struct Applied<'a> {
    /// The partition.
    pub id: PartitionId,
    /// Position of the last applied record.
    pub position: &'a std::sync::atomic::AtomicI64,
}

/// The indexes of a node.
pub struct Indexes {
    broker: BrokerConfig,
    config: IndexConfig,
    clock: Arc<ClusterClock>,
    /// The number of replicas on this node, whose indexes share the disk.
    count: Arc<AtomicU64>,
    sizes: Arc<Sizes>,
    /// The size of the disk with the log.
    log_disk_bytes: u64,
    searchers: Searchers,
    running: Mutex<Vec<Running>>,
    erasing: Arc<Erasing>,
}

struct Running {
    partition: PartitionId,
    shown: Arc<Shown>,
    backlog: Arc<Backlog>,
    log: Arc<Subscription>,
    pins: Arc<Pins>,
    /// What row exporters keep from expiring.
    hold: Arc<Hold>,
    thread: Option<Thread>,
}

/// What a row exporter needs of an index.
pub(crate) struct RowSource {
    pub shown: Arc<Shown>,
    pub hold: Arc<Hold>,
    pub log: Arc<Subscription>,
    pub erasing: Arc<Erasing>,
}

/// How far an index is.
#[derive(Debug, Clone, Copy)]
pub struct Lag {
    /// The last record that it has.
    pub position: Position,
    /// How long ago the first record was committed that it lacks; zero if there is none.
    pub delay: Duration,
    /// The percentage of its retention that it has yet to read. Above 100 it would lose its history.
    pub percent_held: u64,
}

impl Indexes {
    /// Prepares the indexes; `None` if they are switched off.
    pub fn open(
        config: &BrokerConfig,
        clock: Arc<ClusterClock>,
    ) -> std::io::Result<Option<Arc<Indexes>>> {
        let Some(index) = &config.index else {
            return Ok(None);
        };
        remove_temporary(&index.directory.join(TEMPORARY));
        Ok(Some(Arc::new(Indexes {
            broker: config.clone(),
            config: index.clone(),
            clock,
            count: Arc::default(),
            sizes: Arc::default(),
            log_disk_bytes: disk_bytes(&config.data.directory)?,
            searchers: Searchers::spawn()?,
            running: Mutex::default(),
            erasing: Arc::default(),
        })))
    }

    /// Subscribes a partition's index to its committed log.
    pub fn subscribe(&self, partition: PartitionId, data: &DataDir, subscribers: &mut Subscribers) {
        let share = self.log_disk_bytes / self.broker.local_partitions() as u64;
        let (backlog, log) = Backlog::subscribe(subscribers, held_bytes_max(share));
        let shown = Arc::<Shown>::default();
        let of = (Arc::clone(&shown), Arc::clone(&backlog));
        let position = data.partition(partition.0).with_extension("indexed");
        let pins = Pins::new(
            self.of_partition(partition),
            position,
            of,
            Settings::configured(&self.broker, &self.config),
        );
        self.running().push(Running {
            partition,
            shown,
            backlog,
            log,
            pins: Arc::new(pins),
            hold: initial_hold(&self.broker),
            thread: None,
        });
    }

    fn of_partition(&self, partition: PartitionId) -> PathBuf {
        self.config.directory.join(format!("partition-{partition}"))
    }

    /// Keeps the index of a partition for others.
    pub fn pins(&self, partition: PartitionId) -> Option<Arc<Pins>> {
        let running = self.running();
        let one = running.iter().find(|one| one.partition == partition)?;
        Some(Arc::clone(&one.pins))
    }

    /// Divides the size limit among the present replicas, and returns the settings of a new index.
    fn divide(&self) -> Settings {
        let settings = Settings::configured(&self.broker, &self.config);
        self.count
            .store(settings.indexes.load(Ordering::Relaxed), Ordering::Relaxed);
        Settings {
            clock: Arc::clone(&self.clock),
            indexes: Arc::clone(&self.count),
            sizes: Arc::clone(&self.sizes),
            ..settings
        }
    }

    pub(crate) fn row_source(&self, partition: PartitionId) -> Option<RowSource> {
        let running = self.running();
        let one = running.iter().find(|one| one.partition == partition)?;
        Some(RowSource {
            shown: Arc::clone(&one.shown),
            hold: Arc::clone(&one.hold),
            log: Arc::clone(&one.log),
            erasing: Arc::clone(&self.erasing),
        })
    }

    /// Holds the row exporters of a partition back until [`Indexes::erased`].
    pub fn await_erasures(&self, partition: PartitionId) {
        self.erasing.begin(partition);
    }

    /// Notes that a partition has repeated the erasures from before a restore.
    pub fn erased(&self, partition: PartitionId) {
        let end = self.row_source(partition).map(|it| it.log.end());
        self.erasing.end(partition, end.unwrap_or_default());
    }

    /// Whether backups have the indexes.
    pub const fn are_backed_up(&self) -> bool {
        self.config.backup
    }

    /// Starts the index of a partition. One that cannot start is missing, and the partition goes
    /// on. `added` is the first state of a partition that a restore has added.
    pub fn start(
        &self,
        partition: PartitionId,
        data: &DataDir,
        (inbox, added): (Inbox, Option<FrozenContent>),
        others: Arc<dyn OtherIndexes>,
        archive: Option<Arc<dyn ArchivedIndex>>,
    ) {
        let settings = self.divide();
        let mut running = self.running();
        let Some(one) = running.iter_mut().find(|one| one.partition == partition) else {
            return;
        };
        one.pins.withdraw();
        remove_temporary(&self.of_partition(partition).with_extension(REBUILT));
        if !self.config.backup {
            // They may be left from when it was set otherwise.
            one.pins.release_all();
        }
        let position = data.partition(partition.0).with_extension("indexed");
        let feeding = Feeding {
            partition,
            directory: self.of_partition(partition),
            position: position.clone(),
            given: given_index(data.path(), partition.0),
            pins: Arc::clone(&one.pins),
            is_backed_up: self.config.backup,
            added: Mutex::new(added),
            others: Arc::clone(&others),
            is_of_others: AtomicBool::new(false),
            archive_asked: Mutex::default(),
            restoring: Restoring {
                partition: skep_backup::PartitionId(partition.0),
                directory: self.of_partition(partition),
                places: Places {
                    data: data.path().to_owned(),
                    index: Some(self.config.directory.clone()),
                },
                store: self.broker.backup.store.clone(),
                reserved_bytes: self.broker.data.free_space_bytes,
                discards_missing: self.config.discards_missing,
                others,
                archive,
                position,
                given: given_index(data.path(), partition.0),
                backlog: Arc::clone(&one.backlog),
            },
            settings: Settings {
                hold: Arc::clone(&one.hold),
                partition: partition.0,
                ..settings
            },
            log: Arc::clone(&one.log),
            inbox,
            backlog: Arc::clone(&one.backlog),
            shown: Arc::clone(&one.shown),
        };
        match feeding.spawn() {
            Ok(thread) => one.thread = Some(thread),
            Err(error) => warn!(partition = partition.0, %error, "the index cannot start"),
        }
    }

    /// Stops all indexes. What they have not indexed yet follows after the next start.
    pub fn stop(&self) {
        self.stop_where(|_| true);
    }

    /// The same for one partition, which may then be subscribed again. It blocks. The partition's
    /// exporters must have stopped before.
    pub fn stop_partition(&self, partition: PartitionId) {
        self.stop_where(|of| of == partition);
    }

    fn stop_where(&self, stops: impl Fn(PartitionId) -> bool) {
        let stopped = Vec::from_iter(self.running().extract_if(.., |one| stops(one.partition)));
        stopped.iter().for_each(|one| one.backlog.feed.stop());
        for one in stopped {
            one.thread.into_iter().for_each(Thread::join);
            // Transfers and abandoned exporters may still have this, but not the index.
            one.shown.set(None);
        }
    }

    /// Deletes the index of a partition that is stopped and has left the layout. It blocks, and can
    /// be repeated.
    pub fn delete(&self, partition: PartitionId) -> std::io::Result<()> {
        let directory = self.of_partition(partition);
        remove(&directory.with_extension(pins::PINNED))?;
        remove(&directory.with_extension(pins::OFFERED))?;
        remove(&directory.with_extension(RESTORING))?;
        remove(&directory.with_extension(REBUILT))?;
        remove(&directory)?;
        self.sizes.set(partition.0, 0);
        self.divide();
        Ok(())
    }

    /// The size of a partition's index on disk; 0 while there is none.
    pub fn bytes(&self, partition: PartitionId) -> u64 {
        let index = self.of(partition).and_then(|(shown, _)| shown.index());
        index.map_or(0, |index| index.statistics().disk_bytes)
    }

    /// Whether a partition's index is open.
    pub fn is_open(&self, partition: PartitionId) -> bool {
        self.of(partition)
            .is_some_and(|(shown, _)| shown.index().is_some())
    }

    /// Why a learner that has the leader's log must not be promoted yet, asked on its broker: its
    /// index lacks the history of the others, or is behind. It does not block.
    pub fn join_obstacle(&self, partition: PartitionId) -> Option<String> {
        let running = self.running();
        let Some(one) = running.iter().find(|one| one.partition == partition) else {
            return Some("the new replica's index has not started yet".to_owned());
        };
        if let Some(reason) = one.shown.failure() {
            return Some(format!(
                "the new replica's index cannot go on: {reason}. Repair that, or cancel the change"
            ));
        }
        // An index from before a snapshot is about to be replaced.
        let next = one.shown.progress().map(|(_, next)| next);
        let next = next.filter(|next| one.log.first().is_ok_and(|first| first <= *next));
        if next.is_some_and(|next| one.backlog.delay(next) <= JOIN_DELAY_MAX) {
            return None;
        }
        one.backlog.feed.look();
        Some("the new replica's index is catching up".to_owned())
    }

    /// Answers a question. The answer contains what was committed here before, and on the leader
    /// what clients were told.
    pub async fn answer(
        &self,
        partition: Applied<'_>,
        question: Question,
    ) -> Result<Answer, QueryError> {
        let id = partition.id;
        let unavailable =
            || QueryError::Unavailable(format!("the index of partition {id} is not ready"));
        if let Question::Changes(asked) = question {
            let reached = self.changes(partition, asked).await;
            return reached.map(Answer::Reached).ok_or_else(unavailable);
        }
        let (shown, backlog) = self.of(id).ok_or_else(unavailable)?;
        if shown.is_receiving() || shown.is_asking() && shown.failure().is_some() {
            // A replica that has the index answers instead.
            return Err(unavailable());
        }
        let told = Position(partition.position.load(Ordering::Acquire));
        // If the index is further behind, clients find what there is.
        let current = caught_up(&shown, &backlog.feed, told, CATCH_UP_TIMEOUT).await;
        let is_stalled = current.is_none() && shown.unresolved_failure().is_some();
        let found = match current {
            Some(index) => Some(index),
            None => within(START_TIMEOUT, || shown.index()).await,
        };
        let index = found.ok_or_else(unavailable)?;
        let answer = self.searchers.answer(index.clone(), question).await;
        if answer.is_err() && index.statistics().is_damaged {
            // An idle index would not notice.
            backlog.request_flush();
        }
        Ok(match answer? {
            answer @ Answer::Incomplete(_) => answer,
            // The router then prefers another replica.
            answer if is_stalled => Answer::Incomplete(Box::new(answer)),
            answer => answer,
        })
    }

    /// Answers a question from an index that does not follow a log: that of a standby.
    pub async fn answer_from(
        &self,
        partition: PartitionId,
        index: impl Fn() -> Option<Index>,
        question: Question,
    ) -> Result<Answer, QueryError> {
        let ready = || {
            index().ok_or_else(|| {
                QueryError::Unavailable(format!("the index of partition {partition} is not ready"))
            })
        };
        let Question::Changes(asked) = question else {
            return self.searchers.answer(ready()?, question).await;
        };
        let deadline =
            Instant::now() + Duration::from_millis(asked.patience_ms).min(CHANGES_TIMEOUT);
        loop {
            let indexed = ready()?.indexed().0;
            if asked.since != Some(indexed) || Instant::now() >= deadline {
                return Ok(Answer::Reached(Reached {
                    indexed,
                    committed: indexed,
                }));
            }
            tokio::time::sleep(CHANGES_INTERVAL).await;
        }
    }

    /// Waits until the index is elsewhere, and says how far it is; `None` if it is not ready.
    async fn changes(&self, partition: Applied<'_>, asked: Changes) -> Option<Reached> {
        let (shown, backlog) = self.of(partition.id)?;
        let begun = Instant::now();
        let patience = Duration::from_millis(asked.patience_ms).min(CHANGES_TIMEOUT);
        let mut complete_at = begun;
        loop {
            let index = shown.index()?;
            let indexed = index.indexed().0;
            // On a follower the index can be ahead of what is known to be told.
            let told = partition.position.load(Ordering::Acquire);
            let committed = told.max(indexed);
            let now = Instant::now();
            if committed == indexed {
                complete_at = now;
            } else {
                backlog.feed.look();
            }
            let is_over = now - begun >= patience || now - complete_at >= STANDSTILL;
            if is_over || asked.since != Some(indexed) {
                return Some(Reached { indexed, committed });
            }
            tokio::time::sleep(CHANGES_INTERVAL).await;
        }
    }

    /// Waits until the index has what was committed here before; `false` if the time is over first.
    pub async fn catches_up(&self, partition: Applied<'_>, time_limit: Duration) -> bool {
        let Some((shown, backlog)) = self.of(partition.id) else {
            return false;
        };
        let told = Position(partition.position.load(Ordering::Acquire));
        caught_up(&shown, &backlog.feed, told, time_limit)
            .await
            .is_some()
    }

    /// How far the index of a partition is; `None` while there is none.
    pub fn lag(&self, partition: PartitionId) -> Option<Lag> {
        let running = self.running();
        let one = running.iter().find(|one| one.partition == partition)?;
        let (index, next) = one.shown.progress()?;
        Some(Lag {
            position: index.indexed(),
            delay: one.backlog.delay(next),
            percent_held: one.log.percent_held(next),
        })
    }

    /// The index of a partition, as others see it, and what it has to read.
    fn of(&self, partition: PartitionId) -> Option<(Arc<Shown>, Arc<Backlog>)> {
        let running = self.running();
        let one = running.iter().find(|one| one.partition == partition)?;
        Some((Arc::clone(&one.shown), Arc::clone(&one.backlog)))
    }

    /// Has all indexes write their rows, so that they release the log.
    pub fn flush(&self) {
        self.running()
            .iter()
            .for_each(|one| one.backlog.request_flush());
    }

    /// All indexes of the node.
    pub fn all(&self) -> Vec<(PartitionId, Arc<Shown>)> {
        let running = self.running();
        let shown = running
            .iter()
            .map(|one| (one.partition, Arc::clone(&one.shown)));
        shown.collect()
    }

    /// What retention has found in each open index.
    pub fn usage(&self) -> Vec<Usage> {
        self.all()
            .iter()
            .filter_map(|(_, shown)| Some(shown.index()?.usage()))
            .collect()
    }

    /// What is known about the questions.
    pub fn searches(&self) -> &Searches {
        &self.searchers.seen
    }

    fn running(&self) -> antidote::MutexGuard<'_, Vec<Running>> {
        self.running.lock()
    }
}

/// The hold of one index, which keeps all rows until the exporters know what they need.
fn initial_hold(config: &BrokerConfig) -> Arc<Hold> {
    let allows_gap = config.exporting.when_behind == WhenBehind::Gap;
    let hold = Hold::new(allows_gap);
    for exporter in &config.exporters {
        if matches!(exporter.kind, ExporterKind::Postgres(_)) {
            hold.set(&exporter.id, Some(Position::NONE));
        }
    }
    Arc::new(hold)
}

/// Waits until the index has a record and has read what is committed now, and hurries it meanwhile.
async fn caught_up(
    shown: &Shown,
    feed: &Feed,
    told: Position,
    time_limit: Duration,
) -> Option<Index> {
    let _hurry = shown.index().map(|index| index.hurry());
    let end = feed.end();
    let look = || {
        let index = shown.index_at(told, end);
        // Each time, since the replica may apply an entry before the feed hears of it.
        if index.is_none() {
            feed.look();
        }
        index
    };
    within(time_limit, look).await
}

/// Waits until there is an index, but not longer than `time_limit`.
async fn within(time_limit: Duration, index: impl Fn() -> Option<Index>) -> Option<Index> {
    let waiting = async {
        loop {
            if let Some(index) = index() {
                return index;
            }
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    };
    tokio::time::timeout(time_limit, waiting).await.ok()
}

pub(crate) fn remove_temporary(directory: &Path) {
    if let Err(error) = std::fs::remove_dir_all(directory)
        && error.kind() != std::io::ErrorKind::NotFound
    {
        warn!(directory = %directory.display(), %error, "cannot remove a temporary index");
    }
}
