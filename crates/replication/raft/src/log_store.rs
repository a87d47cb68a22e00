//! openraft's log storage, on one group of the node's log.
//!
//! Invariant: the metadata are queued before the frames that they refer to (see the format page).
//!
//! A full disk is not visible here: the log store waits, and the callbacks are called once there is
//! space again. Meanwhile `RaftNode::propose` refuses new proposals.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::Stream;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend};
use skep_log::GroupLog;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Duration, Instant};

use crate::catch_up::CatchUp;
use crate::codec::{self, Meta};
use crate::damaged::Memory;
use crate::inline::run_woken;
use crate::memberships::of_voters;
use crate::types::{Entry, LogId, Membership, TypeConfig, Vote, log_id, term_of};

/// Entries are read in batches of about this size, so that replaying a long log needs little
/// memory.
pub(crate) const READ_BYTES: usize = 1 << 20;
/// Candidate and voters each save a vote, and then the result.
const SYNCS_PER_ELECTION: u32 = 4;
/// A stall while a vote is saved must not delay the next election for long.
const ELECTION_MAX: Duration = Duration::from_secs(3);

#[derive(Clone)]
pub(crate) struct LogStore {
    log: GroupLog,
    meta: Arc<Mutex<Meta>>,
    flushed: Arc<Flushed>,
    /// Notified when the commit mark has advanced.
    marked: Arc<Notify>,
    /// When the election of the last saved vote should have ended.
    election_ends: Arc<Mutex<Instant>>,
    /// What openraft's readers begin with: it takes one for each member that it sends entries to.
    catch_up: Option<CatchUp>,
}

/// Wakes the task that waits until entries are durable on this node. There is at most one.
#[derive(Default)]
struct Flushed {
    changed: Notify,
    /// No more entries become durable, or nothing waits for them any more.
    over: AtomicBool,
}

impl Flushed {
    fn end(&self) {
        self.over.store(true, Ordering::Release);
        self.changed.notify_one();
    }
}

fn io_error(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::other(error)
}

impl LogStore {
    pub fn open(log: GroupLog) -> Result<Self, io::Error> {
        let meta = match log.meta().map_err(io_error)? {
            Some(bytes) => Meta::decode(bytes).map_err(io_error)?,
            None => Meta::default(),
        };
        if let Some(purged) = &meta.purged {
            // The crash may have happened between writing the metadata and purging.
            log.purge_before(purged.index + 1);
        }
        Ok(Self {
            log,
            meta: Arc::new(Mutex::new(meta)),
            flushed: Arc::default(),
            marked: Arc::default(),
            election_ends: Arc::new(Mutex::new(Instant::now())),
            catch_up: None,
        })
    }

    /// A copy that paces what it reads for other members.
    pub fn paced(&self, catch_up: CatchUp) -> Self {
        Self {
            catch_up: Some(catch_up),
            ..self.clone()
        }
    }

    /// Waits until an entry is durable on this node. Returns false if consensus ends before that.
    ///
    /// # Errors
    /// If the log is damaged.
    pub async fn durable(&self, index: u64) -> Result<bool, io::Error> {
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().append_unsynced {
            return Ok(true);
        }
        while self.log.durable_next().map_err(io_error)? <= index {
            if self.flushed.over.load(Ordering::Acquire) {
                return Ok(false);
            }
            skep_protocol::marks::hit("committed-before-local-sync");
            self.flushed.changed.notified().await;
        }
        Ok(true)
    }

    /// Consensus ends, and so do all waits.
    pub fn close(&self) {
        self.flushed.end();
    }

    pub fn meta(&self) -> MutexGuard<'_, Meta> {
        self.meta.lock()
    }

    /// Whether nothing was ever written, or the log was lost and not initialized again.
    pub fn is_empty(&self) -> Result<bool, io::Error> {
        let next = self.next_index()?;
        let meta = self.meta();
        Ok(next == 0 && (meta.vote.is_none() || meta.lost))
    }

    /// Replaces a damaged log by an empty one, for a member that catches up from the others.
    pub async fn begin_damaged(log: &GroupLog, memory: Option<Memory>) -> Result<Self, io::Error> {
        let (sender, receiver) = oneshot::channel();
        log.reset(Box::new(move |result| drop(sender.send(result))));
        let store = Self::open(log.clone())?;
        let save = store.save(|meta| {
            (meta.non_voting, meta.lost) = (true, true);
            meta.vote = memory.as_ref().and_then(|memory| memory.vote);
            meta.had = memory.map(|memory| memory.had);
        });
        save.await?;
        written(receiver).await?;
        Ok(store)
    }

    /// Whether the member has lost an earlier log and has not caught up since.
    pub fn has_lost(&self) -> bool {
        self.meta().lost
    }

    /// The last entry before the loss, if the member remembers its promises.
    pub fn had(&self) -> Option<LogId> {
        self.meta().had
    }

    /// The member's latest vote.
    pub fn vote(&self) -> Option<Vote> {
        self.meta().vote
    }

    /// The commit mark: the last entry that is known to be committed.
    pub fn committed(&self) -> Option<LogId> {
        self.meta().committed
    }

    /// Advances the commit mark, which becomes durable with the next metadata.
    pub fn mark_committed(&self, id: Option<LogId>) {
        let mut meta = self.meta();
        if meta.committed < id {
            meta.committed = id;
            drop(meta);
            self.marked.notify_one();
        }
    }

    /// Whether the last election may still be waiting for disks as slow as this one. Another would
    /// only interrupt it.
    pub fn is_election_running(&self) -> bool {
        Instant::now() < *self.election_ends.lock()
    }

    /// Waits until the commit mark has advanced.
    pub async fn marked(&self) {
        self.marked.notified().await;
    }

    /// Whether the member has restored content, and knows of no leader since.
    pub fn is_newly_restored(&self) -> bool {
        let meta = self.meta();
        let is_restored = meta.purged.is_some_and(|id| term_of(&id) == 0);
        let is_unused = !meta.lost && !meta.vote.is_some_and(|vote| vote.committed);
        let start = meta.purged.map(|id| id.index + 1);
        drop(meta);
        is_restored && is_unused && self.next_index().ok() == start
    }

    /// Records that the member has lost its log.
    pub async fn set_lost(&self) -> Result<(), io::Error> {
        self.save(|meta| meta.lost = meta.non_voting).await
    }

    /// Whether the member may have forgotten votes and entries.
    pub fn is_non_voting(&self) -> bool {
        self.meta().non_voting
    }

    /// Records this durably.
    pub async fn set_non_voting(&self, non_voting: bool) -> Result<(), io::Error> {
        #[cfg(feature = "testkit")]
        let non_voting = non_voting && !crate::testkit::faults().non_voting_votes;
        self.save(|meta| {
            meta.non_voting = non_voting;
            if !non_voting {
                (meta.lost, meta.had) = (false, None);
            }
        })
        .await
    }

    /// Waits until everything written so far is durable.
    pub async fn settle(&self) -> Result<(), io::Error> {
        self.save(|_| ()).await
    }

    /// Whether the member was elected, has followed an elected leader, or has voted for `node`.
    pub fn has_history_with(&self, node: u64) -> Result<bool, io::Error> {
        let vote = self.meta().vote;
        let knows = vote.is_some_and(|vote| vote.committed || vote.leader_id.voted_for == node);
        Ok(knows || self.next_index()? > 1)
    }

    /// Changes the metadata and waits until they are durable.
    pub async fn save(&self, change: impl FnOnce(&mut Meta)) -> Result<(), io::Error> {
        let (sender, receiver) = oneshot::channel();
        self.queue(change, Box::new(move |result| drop(sender.send(result))));
        written(receiver).await
    }

    /// Changes and queues the metadata under one lock: several tasks do this, and an older version
    /// that is queued later would undo a change.
    pub fn queue(&self, change: impl FnOnce(&mut Meta), done: skep_log::OnDurable) {
        let mut meta = self.meta();
        change(&mut meta);
        self.log.save_meta(meta.encode(), done);
    }

    /// Deletes the log, which lacks entries that the replica has lost. The votes are kept, together
    /// with the fact that the member may have promised more.
    pub async fn begin_anew(&self) -> Result<(), io::Error> {
        self.set_non_voting(true).await?;
        let (sender, receiver) = oneshot::channel();
        self.log
            .reset(Box::new(move |result| drop(sender.send(result))));
        written(receiver).await?;
        self.save(|meta| {
            meta.purged = None;
            meta.memberships.clear();
        })
        .await
    }

    /// Starts a new log after the last entry of the replica's content: the log is lost, the content
    /// is not.
    pub async fn form_after(&self, members: &BTreeSet<u64>, id: LogId) -> Result<(), io::Error> {
        let membership = of_voters(members);
        self.save(|meta| {
            meta.purged = Some(id);
            meta.memberships = vec![(log_id(0, 0), membership)];
        })
        .await?;
        self.log.purge_before(id.index + 1);
        Ok(())
    }

    /// Writes the first entry of every member's log, which contains the membership. No member
    /// receives it from another one: it is the same on all that start a group, and later ones
    /// replace it by the changes that follow. Returns when the entry is durable.
    pub async fn form(&self, members: &BTreeSet<u64>) -> Result<(), io::Error> {
        let (id, membership) = (log_id(0, 0), of_voters(members));
        if *self.membership().membership() != membership {
            self.note_membership(id, &membership);
        }
        self.write_membership(id, membership).await
    }

    /// Appends a membership that is already noted, and waits until it is durable.
    pub async fn write_membership(&self, id: LogId, membership: Membership) -> io::Result<()> {
        let entry = Entry {
            log_id: id,
            payload: EntryPayload::Membership(membership),
        };
        let frames = vec![(id.index, codec::encode_entry(&entry))];
        let (sender, receiver) = oneshot::channel();
        let done = Box::new(move |result| drop(sender.send(result)));
        self.log.append(frames, done);
        written(receiver).await
    }

    /// The log id of the entry at `index`, if the log still has it.
    pub fn log_id_at(&self, index: u64) -> Result<Option<LogId>, io::Error> {
        if let Some(purged) = self.meta().purged.filter(|purged| purged.index == index) {
            return Ok(Some(purged));
        }
        Ok(self
            .read(index, index + 1, 0)?
            .pop()
            .map(|entry| entry.log_id))
    }

    pub fn first_index(&self) -> Result<u64, io::Error> {
        self.log.first_index().map_err(io_error)
    }

    pub fn next_index(&self) -> Result<u64, io::Error> {
        self.log.next_index().map_err(io_error)
    }

    pub fn read(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<Entry>, io::Error> {
        let read = self.log.read(from..to, bytes_max).map_err(io_error)?;
        let decoded = read
            .into_iter()
            .map(|(index, bytes)| codec::decode_entry(index, bytes));
        decoded.collect::<Result<_, _>>().map_err(io_error)
    }

    /// Whether the entries just written can be read. If not, consensus must end before it relies on
    /// them: it would deliver the entries that the log has in their place.
    fn taken(&self) -> Result<(), io::Error> {
        match self.log.refusal() {
            None => Ok(()),
            Some(error) => {
                skep_protocol::marks::hit("write-to-failed-log");
                Err(io_error(error))
            }
        }
    }

    pub fn last(&self) -> Result<Option<LogId>, io::Error> {
        let next = self.next_index()?;
        match next.checked_sub(1) {
            Some(last) => self.log_id_at(last),
            None => Ok(None),
        }
    }
}

async fn written(
    receiver: oneshot::Receiver<Result<(), skep_log::LogError>>,
) -> Result<(), io::Error> {
    match receiver.await {
        Ok(result) => result.map_err(io_error),
        Err(_) => Err(io_error(skep_log::LogError::Closed)),
    }
}

fn bounds(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let from = match range.start_bound() {
        Bound::Included(from) => *from,
        Bound::Excluded(before) => before + 1,
        Bound::Unbounded => 0,
    };
    let to = match range.end_bound() {
        Bound::Included(last) => last + 1,
        Bound::Excluded(to) => *to,
        Bound::Unbounded => u64::MAX,
    };
    (from, to)
}

/// Reads the log for openraft.
pub(crate) struct Reader {
    store: LogStore,
    catch_up: Option<CatchUp>,
}

impl RaftLogReader<TypeConfig> for Reader {
    async fn try_get_log_entries<RB>(&mut self, range: RB) -> Result<Vec<Entry>, io::Error>
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let (from, to) = bounds(&range);
        self.store.read(from, to, usize::MAX)
    }

    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = Result<Entry, io::Error>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let (from, to) = bounds(&range);
        let pieces = Pieces {
            store: self.store.clone(),
            next: from,
            to,
            ready: Vec::new().into_iter(),
        };
        Box::pin(futures::stream::iter(pieces))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.store.meta().vote)
    }

    /// openraft calls this only for entries that it sends to another member.
    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        match &mut self.catch_up {
            Some(catch_up) => catch_up.read(&self.store, start, end).await,
            None => self.store.read(start, end, READ_BYTES),
        }
    }
}

/// Reads a range in batches.
struct Pieces {
    store: LogStore,
    next: u64,
    to: u64,
    ready: std::vec::IntoIter<Entry>,
}

impl Iterator for Pieces {
    type Item = Result<Entry, io::Error>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(entry) = self.ready.next() {
            self.next = entry.log_id.index + 1;
            return Some(Ok(entry));
        }
        if self.next >= self.to {
            return None;
        }
        match self.store.read(self.next, self.to, READ_BYTES) {
            Ok(entries) if entries.is_empty() => None,
            Ok(entries) => {
                self.ready = entries.into_iter();
                self.next()
            }
            Err(error) => {
                self.to = self.next;
                Some(Err(error))
            }
        }
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Reader;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let last_purged_log_id = self.meta().purged;
        Ok(LogState {
            last_purged_log_id,
            last_log_id: self.last()?,
        })
    }

    async fn get_log_reader(&mut self) -> Reader {
        Reader {
            store: self.clone(),
            catch_up: self.catch_up.clone(),
        }
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let set = |meta: &mut Meta| meta.vote = Some(*vote);
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().vote_unsynced {
            self.queue(set, Box::new(|_| {}));
            return Ok(());
        }
        let begun = Instant::now();
        self.save(set).await?;
        let duration = (begun.elapsed() * SYNCS_PER_ELECTION).min(ELECTION_MAX);
        *self.election_ends.lock() = Instant::now() + duration;
        Ok(())
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut frames: Vec<(u64, Bytes)> = Vec::new();
        for entry in entries {
            if let EntryPayload::Membership(membership) = &entry.payload {
                self.note_membership(entry.log_id, membership);
            }
            frames.push((entry.log_id.index, codec::encode_entry(&entry)));
        }
        #[cfg(feature = "testkit")]
        if crate::testkit::faults().append_unsynced {
            callback.io_completed(Ok(()));
            self.log.append(frames, Box::new(|_| {}));
            return Ok(());
        }
        let flushed = Arc::clone(&self.flushed);
        let done = move |result: Result<(), skep_log::LogError>| {
            run_woken(|| {
                match &result {
                    Ok(()) => flushed.changed.notify_one(),
                    Err(_) => flushed.end(),
                }
                callback.io_completed(result.map_err(io_error));
            });
        };
        self.log.append(frames, Box::new(done));
        self.taken()
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        let from = last_log_id.map_or(0, |id| id.index + 1);
        // Everything appended later becomes durable after this, so there is no need to wait here.
        self.log.truncate_from(from, Box::new(|_| {}));
        {
            let mut meta = self.meta();
            let before = meta.memberships.len();
            meta.memberships.retain(|(id, _)| id.index < from);
            if meta.memberships.len() != before {
                self.log.save_meta(meta.encode(), Box::new(|_| {}));
            }
        }
        self.taken()
    }

    async fn purge(&mut self, id: LogId) -> Result<(), io::Error> {
        let note = |meta: &mut Meta| {
            meta.purged = Some(id);
            meta.forget_purged_memberships();
        };
        self.queue(note, Box::new(|_| {}));
        self.log.purge_before(id.index + 1);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::path::Path;

    use futures::FutureExt;
    use skep_log::testkit::{Faults, MemFiles};
    use skep_log::{Drive, GroupId, LogOptions};

    use super::*;

    /// Otherwise an older version of the metadata, encoded earlier by another task and queued
    /// later, could undo a vote.
    #[test]
    fn the_blob_is_queued_under_the_lock_that_it_is_encoded_under() {
        let disk = Arc::new(MemFiles::new());
        let options = LogOptions {
            drive: Drive::Caller,
            ..LogOptions::default()
        };
        let (log, _) = skep_log::LogStore::open(disk, Path::new("/log"), options).unwrap();
        let mut store = LogStore::open(log.group(GroupId(1))).unwrap();
        // The callback runs in the task that queues something, at that moment.
        let free = Arc::new(Mutex::new(Vec::new()));
        let (seen, meta) = (Arc::clone(&free), Arc::clone(&store.meta));
        log.tell_of_work(move || seen.lock().push(meta.try_lock().is_ok()));
        let members = BTreeSet::from([1]);
        let vote = crate::types::vote(3, 1, false);
        assert!(store.save_vote(&vote).now_or_never().is_none());
        assert!(store.settle().now_or_never().is_none());
        assert!(store.set_non_voting(false).now_or_never().is_none());
        let after = store.form_after(&members, log_id(5, 2));
        assert!(after.now_or_never().is_none());
        assert_eq!(*free.lock(), [false; 4]);
    }

    /// Found by the simulation: a member with a failed disk delivered an entry that had been
    /// replaced by another one.
    #[tokio::test]
    async fn failed_log_refuses_writes_at_once() {
        let files = MemFiles::new();
        let disk = Arc::new(files.clone());
        let opened = skep_log::LogStore::open(disk, Path::new("/log"), LogOptions::default());
        let (log, _) = opened.unwrap();
        let mut store = LogStore::open(log.group(GroupId(1))).unwrap();
        store.form(&BTreeSet::from([1])).await.unwrap();
        let entry = |term, index| Entry {
            log_id: log_id(term, index),
            payload: EntryPayload::Blank,
        };
        let before = [entry(1, 1)];
        store.append(before, IOFlushed::noop()).await.unwrap();
        store.settle().await.unwrap();
        files.set_faults(Faults {
            fail_sync: true,
            ..Faults::default()
        });
        store.settle().await.unwrap_err();
        let dropped = store.truncate_after(Some(log_id(0, 0))).await;
        let appended = store.append([entry(2, 1)], IOFlushed::noop()).await;
        for refused in [dropped, appended] {
            let refused = refused.unwrap_err().to_string();
            assert!(refused.contains("sync"), "{refused}");
        }
        assert_eq!(store.last().unwrap(), Some(log_id(1, 1)), "as it was");
    }
}
