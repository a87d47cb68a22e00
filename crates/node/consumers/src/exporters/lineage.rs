//! Answers an exporter's questions about a partition's past from the backup store and the index.

use std::fmt::Display;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_backup::history::{
    Ancestry, AncestryReader, Cause, Head, History, Recorded, hold_archive,
};
use skep_backup::journal::{Compared, compare_end};
use skep_backup::{BackupError, RestoreError, RetryPolicy};
use skep_backup_service::archive::log::Log;
use skep_backup_service::store::{OwnedStore, timeline_name};
use skep_config::ClusterConfig;
use skep_exporter::limits::ARCHIVE_TIMEOUT;
use skep_exporter::{
    ArchiveReader, ArchivedBatch, Descent, Election, Epochs, Lineage, Progress, Refusal, Relation,
    SinkKind,
};
use skep_ownership::{Access, State};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Index, PartitionId, Position, TimelineName};
use skep_raft::Subscription;
use skep_system::clock::now_ms;
use tokio::runtime::Handle;
use tracing::warn;

use super::identity::{Identity, shared_timeline};
use crate::index::RowSource;

/// How long an exporter waits for the index before it reports that.
const INDEX_TIMEOUT: Duration = Duration::from_secs(30);
/// How often it looks meanwhile.
const INDEX_INTERVAL: Duration = Duration::from_millis(20);
/// How long it waits for a replica that has just started to commit its log.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it waits for the ownership of the store to be decided before it reports that.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(15);

const OTHER_HISTORY: &str = "the log archive has entries that this broker's log lacks, as after a rollback of the data directory; waiting until the log is archived. See 'skep backup list'";

/// The lineage of one partition. Its methods must be called outside of the runtime.
pub struct StoreLineage {
    pub partition: PartitionId,
    pub cluster: ClusterConfig,
    /// The index, which starts after the exporters; `None` if it is disabled.
    pub(crate) index: OnceLock<Option<RowSource>>,
    pub timeline: Arc<Mutex<TimelineName>>,
    pub store: Option<Arc<OwnedStore>>,
    pub identity: Option<Identity>,
    /// Whether the data comes from the store, other than by an in-place restore.
    pub is_restored_elsewhere: bool,
    /// Whether that restore, or one in place, has added the partition.
    pub is_added: bool,
    pub is_continuous: bool,
    pub runtime: Handle,
    pub head: Mutex<Head>,
    pub log: Arc<Subscription>,
    /// Whether the archive was found to be that of this log.
    pub is_verified: AtomicBool,
    /// The log whose archive is read instead of the partition's own.
    pub(crate) other_log: OnceLock<String>,
}

/// Runs a question as a task, so that a runtime that stops meanwhile only cancels it.
pub fn ask<T: Send + 'static, E: Display + Send + 'static>(
    runtime: &Handle,
    question: impl Future<Output = Result<T, E>> + Send + 'static,
) -> Result<T, String> {
    let (sender, answer) = std::sync::mpsc::sync_channel(1);
    let task = runtime.spawn(async move { sender.send(question.await).is_ok() });
    let answer = answer.recv_timeout(ARCHIVE_TIMEOUT);
    task.abort();
    let answer = answer.map_err(|_| "the backup store does not answer".to_owned())?;
    answer.map_err(|error| error.to_string())
}

impl StoreLineage {
    /// The store and the key of the cluster's log, once the brokers have agreed on it.
    fn settled(&self) -> Result<(&OwnedStore, String), String> {
        let store = self.store.as_ref().ok_or("no backup store is configured")?;
        if store.key().is_none() {
            let store = Arc::clone(store);
            ask(
                &self.runtime,
                async move { store.require(Access::Read).await },
            )?;
        }
        Ok((store, store.key().ok_or("the cluster has no timeline yet")?))
    }

    /// The recorded history; one request if it has not changed.
    pub(super) fn history(&self) -> Result<History, String> {
        let store = self.settled()?.0.unguarded();
        let cached = || self.head.lock();
        let known = cached().clone();
        let head = ask(&self.runtime, async move {
            if known.history.current().is_some() && !known.is_outdated(&*store).await? {
                return Ok(known);
            }
            let recorded = Recorded::read(&*store, now_ms(), &RetryPolicy::never()).await;
            recorded.map(|recorded| recorded.head())
        })?;
        cached().clone_from(&head);
        Ok(head.history)
    }

    /// Replaces the id that all clusters without a backup store share.
    fn unique(&self, id: u64, kind: SinkKind) -> u64 {
        let own = self.identity.as_ref().filter(|_| id == shared_timeline());
        own.and_then(|own| own.claim_id(kind)).unwrap_or(id)
    }

    /// The relation to a timeline that no store records.
    fn unrecorded(&self, timeline: u64, began_empty: bool) -> Relation {
        match &self.identity {
            Some(own) if own.knows(timeline) => Relation::Unknown,
            Some(_) if began_empty => Relation::Foreign,
            _ => Relation::Unrecorded,
        }
    }

    /// The archive of any partition, as seen from any log.
    fn archive_of(&self, log: &str, partition: PartitionId) -> Result<Ancestry, String> {
        Ok(Ancestry {
            log: log.to_owned(),
            partition: skep_backup::PartitionId(partition.0),
            ..self.recorded()?
        })
    }

    /// Whether a store accepts the cluster. Fails if that cannot be told for now.
    pub(crate) fn is_admitted(&self) -> Result<bool, String> {
        let Some(store) = self.store.clone() else {
            return Ok(false);
        };
        ask(&self.runtime, async move {
            match store.require(Access::Read).await {
                Err(error) if error.is_transient() => Err(error),
                checked => Ok(checked.is_ok() && store.key().is_some()),
            }
        })
    }

    /// The archive, for reading records. An older copy of a data directory may keep the key of its
    /// log, under which the abandoned history is archived, so the two are compared first.
    pub fn ancestry(&self) -> Result<Ancestry, String> {
        if let Some(log) = self.other_log.get() {
            return self.archive_of(log, self.partition);
        }
        if let Some(store) = self.store.clone()
            && !self.is_verified.load(Ordering::Relaxed)
        {
            let unreadable = |error| format!("the log cannot be read: {error}");
            let (archive, appended) = (
                self.recorded()?,
                self.log.appended_end().map_err(unreadable)?,
            );
            let end = ask(&self.runtime, async move {
                store
                    .require(Access::Read)
                    .await
                    .map_err(BackupError::from)?;
                archive.end(appended).await
            })?;
            if let Some(end) = end {
                let (begun, needed) = (Instant::now(), end.place().next.min(appended));
                while self.log.end() < needed && begun.elapsed() < COMMIT_TIMEOUT {
                    std::thread::sleep(INDEX_INTERVAL);
                }
                let first = self.log.first().map_err(unreadable)?;
                let compared = compare_end(&end, first, &Log(Arc::clone(&self.log)));
                if compared.map_err(|error| error.to_string())? == Compared::Different {
                    return Err(OTHER_HISTORY.to_owned());
                }
            }
            self.is_verified.store(true, Ordering::Relaxed);
        }
        self.recorded()
    }

    /// The archive, for questions about timelines.
    fn recorded(&self) -> Result<Ancestry, String> {
        let (store, log) = self.settled()?;
        Ok(Ancestry {
            store: store.unguarded(),
            history: self.history()?,
            log,
            partition: skep_backup::PartitionId(self.partition.0),
        })
    }
}

impl Lineage for StoreLineage {
    fn current(&self) -> Result<TimelineName, String> {
        if self.store.is_some() {
            self.settled()?;
        }
        Ok(*self.timeline.lock())
    }

    fn admit(&self, kind: SinkKind) -> Result<u64, String> {
        if let Some(store) = &self.store {
            if !store.permit().state.is_decided() {
                let store = Arc::clone(store);
                ask(&self.runtime, async move {
                    let decided = tokio::time::timeout(
                        ADMISSION_TIMEOUT,
                        store.await_permit(|it| it.state.is_decided()),
                    )
                    .await;
                    decided.map_err(|_| store.permit().state.reason())
                })?;
            }
            let permit = store.permit();
            if kind.is_shared() && !permit.allows(Access::Export) {
                return Err(permit.state.reason().to_owned());
            }
            // The new primary waits for the heartbeat to stop.
            if kind.keeps_position() && permit.state == State::Superseded {
                return Err(Refusal::Superseded.to_string());
            }
        }
        let id = self.timeline.lock().id;
        Ok(self.unique(id, kind))
    }

    fn claim_id(&self, kind: SinkKind) -> Result<u64, String> {
        Ok(self.unique(self.current()?.id, kind))
    }

    fn is_shared(&self, timeline: u64) -> bool {
        timeline == shared_timeline()
    }

    fn await_agreement(&self) -> Result<(), String> {
        let store = self.store.as_ref();
        let Some(store) = store.filter(|store| store.is_timeline_provisional()) else {
            return Ok(());
        };
        let checked = self.is_admitted();
        checked.map_err(|why| format!("the brokers have not agreed on their timeline: {why}"))?;
        if store.is_timeline_provisional() {
            warn!(
                partition = self.partition.0,
                "the backup store refuses this cluster, so each broker exports its own timelineId; see 'skep backup list'"
            );
        }
        Ok(())
    }

    fn relation(&self, timeline: u64, position: Position) -> Result<Relation, String> {
        if timeline == self.current()?.id {
            return Ok(Relation::Ancestor);
        }
        if self.store.is_none() {
            return Ok(self.unrecorded(timeline, true));
        }
        let ancestry = self.recorded()?;
        let mut all = ancestry.history.all().iter();
        let theirs = all.rfind(|one| timeline_name(0, one.log.as_bytes()).id == timeline);
        let mut all = ancestry.history.all().iter();
        let root = all.find(|one| ancestry.descends_from(&one.log));
        let empty_start = root.filter(|first| {
            matches!(first.cause, Cause::Start | Cause::EmptyStart) && first.incarnation.is_none()
        });
        match (empty_start, theirs) {
            (_, None) => {
                let began_empty = empty_start.is_some_and(|root| root.log == ancestry.log);
                return Ok(self.unrecorded(timeline, began_empty));
            }
            (Some(ours), Some(theirs)) if theirs.number < ours.number => {
                return Ok(Relation::Foreign);
            }
            _ => {}
        }
        let Some((theirs, ours)) = theirs.zip(ancestry.history.last_of(&ancestry.log)) else {
            return Ok(Relation::Unknown);
        };
        if theirs.number > ours.number {
            return Ok(Relation::Superseded);
        }
        let restored = ancestry.history.first_of(&ancestry.log);
        if self.is_added && restored.is_some_and(|first| first.rollback.is_none()) {
            return Ok(Relation::Branched(Position(0)));
        }
        let (is_ancestor, log) = (ancestry.descends_from(&theirs.log), theirs.log.clone());
        let agreed = ask(&self.runtime, async move { ancestry.agreement(&log).await })?;
        Ok(match agreed {
            Some(agreed) if is_ancestor && position <= agreed => Relation::Ancestor,
            Some(agreed) => Relation::Branched(agreed.min(position)),
            None => Relation::Unknown,
        })
    }

    fn epochs(
        &self,
        position: Position,
        election: Option<Election>,
    ) -> Result<Option<(Epochs, Position)>, String> {
        let (begun, mut end) = (Instant::now(), None);
        while begun.elapsed() < INDEX_TIMEOUT {
            if let Some(source) = self.index.get() {
                let Some(RowSource { shown, log, .. }) = source else {
                    return Ok(None);
                };
                if let Some((index, next)) = shown.progress() {
                    let known = index.epochs();
                    let has_reached = known.1 >= position && !known.0.precedes(election);
                    if has_reached || end.is_some_and(|end| next >= end) {
                        return Ok(Some(known));
                    }
                    let now = log.appended_end();
                    end.get_or_insert(
                        now.map_err(|error| format!("the log cannot be read: {error}"))?,
                    );
                }
                if shown.failure().is_some() {
                    return Ok(None);
                }
            }
            std::thread::sleep(INDEX_INTERVAL);
        }
        Err(format!(
            "waiting for the index to reach position {position}"
        ))
    }

    fn partition_count(&self) -> u32 {
        self.cluster.layout().partition_count()
    }

    fn may_be_added(&self) -> bool {
        self.cluster.layout().version > 0
    }

    fn is_added_by_restore(&self) -> bool {
        self.is_added
    }

    fn descent(&self) -> Result<Descent, String> {
        let mut cause = None;
        if self.store.is_some() {
            let Ancestry { history, log, .. } = self.recorded()?;
            cause = history.cause_of(&log);
        }
        Ok(match cause {
            Some(Cause::Promotion) => Descent::Promotion,
            Some(Cause::Switchover) => Descent::Switchover,
            Some(Cause::Undo) => Descent::Undo,
            _ if self.is_restored_elsewhere => Descent::Copy,
            Some(Cause::TakeOver) => Descent::Copy,
            Some(Cause::Restore) => Descent::InPlace,
            Some(Cause::Start | Cause::EmptyStart) | None => Descent::Start,
        })
    }

    fn has_archive(&self) -> bool {
        self.is_continuous && self.store.is_some()
    }

    fn beginning(&self) -> Result<Position, String> {
        if self.partition == DEPLOYMENT_PARTITION {
            return Ok(Position(0));
        }
        let Ancestry { history, log, .. } = self.recorded()?;
        let mut log = &log;
        while let Some(timeline) = history.first_of(log)
            && let Some(parent) = timeline.parent.and_then(|number| history.get(number))
        {
            // A partition that a running cluster has added begins at 0. The earlier logs have no archive
            // of it, which must not be taken for the sign of a restore that has added it.
            let count = timeline.origin.as_ref().map_or(0, |it| it.partition_count);
            if (1..self.partition.0).contains(&count) {
                break;
            }
            let own = self.archive_of(log, self.partition)?;
            let first = self.archive_of(log, DEPLOYMENT_PARTITION)?;
            let own_before = self.archive_of(&parent.log, self.partition)?;
            let first_before = self.archive_of(&parent.log, DEPLOYMENT_PARTITION)?;
            // A partition that a restore has added continues the positions of partition 1, and has no
            // earlier archive.
            let found = ask(&self.runtime, async move {
                let archived = own.position_before(0).await?;
                if archived == Some(Position(0)) {
                    return Ok(archived);
                }
                let at = first.agreement(&own_before.log).await?;
                // Its own branch point is unknown until its first segment is archived.
                let known = own.agreement(&own_before.log).await?;
                let is_added = (known.is_none_or(|known| known == Position(0)) || known == at)
                    && own_before.position_before(0).await?.is_none()
                    && first_before.position_before(0).await?.is_some()
                    && archived.is_none_or(|own| Some(own) >= at);
                Ok::<_, RestoreError>(at.filter(|_| is_added))
            })?;
            if let Some(beginning) = found {
                return Ok(beginning);
            }
            log = &parent.log;
        }
        Ok(Position(0))
    }

    fn read_after(&self, position: Position) -> Result<Box<dyn ArchiveReader>, String> {
        let reader = ask(&self.runtime, self.ancestry()?.read_after(position))?;
        Ok(Box::new(Reader {
            reader: Arc::new(reader.into()),
            current: self.current()?,
            runtime: self.runtime.clone(),
        }))
    }

    fn position_before(&self, time: i64) -> Result<Position, String> {
        let ancestry = self.ancestry()?;
        let found = ask(&self.runtime, async move {
            ancestry.position_before(time).await
        })?;
        Ok(found.unwrap_or(Position(0)))
    }

    fn archived_until(&self, from: Index) -> Result<Index, String> {
        let ancestry = self.ancestry()?;
        ask(
            &self.runtime,
            async move { ancestry.archived_until(from).await },
        )
    }

    fn hold(&self, since: i64) -> Result<(), String> {
        let store = self.store.clone().ok_or("no backup store is configured")?;
        ask(&self.runtime, async move {
            store.require(Access::Record).await?;
            hold_archive(&*store.unguarded(), since.max(0).cast_unsigned()).await
        })
    }

    fn is_superseded(&self) -> Result<bool, String> {
        Ok(self.store.is_some() && self.history()?.successor_of(&self.settled()?.1).is_some())
    }
}

struct Reader {
    reader: Arc<tokio::sync::Mutex<AncestryReader>>,
    current: TimelineName,
    runtime: Handle,
}

impl ArchiveReader for Reader {
    fn read(&mut self) -> Result<Vec<ArchivedBatch>, String> {
        let reader = Arc::clone(&self.reader);
        let Some(read) = ask(
            &self.runtime,
            async move { reader.lock().await.read().await },
        )?
        else {
            return Ok(Vec::new());
        };
        let timeline = match timeline_name(read.number, read.log.as_bytes()) {
            // A log keeps its number when the cluster moves to another store.
            name if name.id == self.current.id => self.current,
            name => name,
        };
        let batches = read
            .batches
            .into_iter()
            .map(|(entry, place)| ArchivedBatch {
                timeline,
                entry,
                after: Progress {
                    next: place.next,
                    epoch: place.epoch,
                    sequence: place.sequence,
                    position: place.position,
                },
            });
        Ok(batches.collect())
    }
}
