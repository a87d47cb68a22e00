//! The continuous backup: the leader of each partition stores what is committed, with the code that
//! a broker's thread uses, while nodes crash, leaders change and the store is slow or fails.
//!
//! **Invariants**
//! - The stored journal is never taken for that of another log: there is only one.
//! - The log is kept until it is stored, so that no entry is missing without a reason.
//!
//! `moments.rs` reads back what is stored.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use skep_backup::RetryPolicy;
use skep_backup::journal::{
    CommittedLog, ContinueError, Continued, JournalName, JournalWriter, LogHash, LogPlace,
    NextPart, append,
};
use skep_blob::testkit::{Fault, Plan};
use skep_blob::{BlobErrorKind, BlobRef};
use skep_partition::{Inspection, LocalPosition};
use skep_protocol::{CUT_KEY, Cut, CutId, Index};
use skep_raft::LogReader;
use skep_state::Read as _;
use tokio::time::timeout;

use crate::consensus::Group;
use crate::random::Random;
use crate::settings::{JournalSettings, Plant, Settings};
use crate::violation::{Check, Violation};
use crate::world::{Place, Step, World};

/// Entries and bytes of a log that are read at once: few, so that segments need several reads.
const READ_ENTRIES: u64 = 40;
const READ_BYTES: usize = 20_000;

/// How long the store may take for one request, as for a broker.
const STORE_TIMEOUT: Duration = Duration::from_secs(300);

/// Mean pause after a failure, in milliseconds.
const PAUSE_MS: i64 = 3_000;

/// Calls among which a fault is placed: more than the beginning of a journal makes.
const CALLS_MAX: u64 = 6;

/// Of how many requests that a former leader has sent one gets lost with it.
const LOST_EVERY: u64 = 2;

/// A replica that stores the journal of its partition while it leads.
struct Thread {
    session: u64,
    writer: Option<JournalWriter>,
}

/// The part of a partition's journal that the store has for certain, without a gap.
#[derive(Debug, Clone, Copy)]
pub struct Whole {
    /// Index of its first entry.
    pub from: Index,
    /// Index after its last entry.
    pub to: Index,
}

/// The journals of all partitions.
pub struct Journals {
    settings: Option<JournalSettings>,
    plant: Option<Plant>,
    /// Of its own, so that a run is the same without journals.
    pub random: Random,
    sessions: u64,
    threads: BTreeMap<(usize, usize), Thread>,
    /// By partition.
    pub whole: Vec<Whole>,
    /// Index before which the log is released, by partition.
    released: Vec<Index>,
}

/// A part of a journal on its way to the store.
#[derive(Debug)]
pub struct Sending {
    place: Place,
    session: u64,
    journal: JournalName,
    part: NextPart,
}

impl Journals {
    /// Journals of which nothing is stored, of logs that begin behind `at`.
    pub fn new(settings: &Settings, partitions: usize, at: LocalPosition) -> Journals {
        let begin = next_after(at);
        Journals {
            settings: settings.journal,
            plant: settings.plant,
            random: Random::new(settings.seed ^ 0x10c5),
            sessions: 0,
            threads: BTreeMap::new(),
            whole: vec![
                Whole {
                    from: begin,
                    to: begin
                };
                partitions
            ],
            released: vec![Index(0); partitions],
        }
    }

    /// Whether there are any.
    pub const fn are_on(&self) -> bool {
        self.settings.is_some()
    }

    /// Index before which the log of a partition is not needed any more.
    pub fn released(&self, partition: usize) -> Index {
        match self.are_on() {
            true => self.released[partition],
            false => Index(u64::MAX),
        }
    }

    fn thread(&mut self, place: Place, session: u64) -> Option<&mut Thread> {
        let thread = self.threads.get_mut(&(place.partition, place.node))?;
        (thread.session == session).then_some(thread)
    }

    /// The fault of the next requests.
    fn plan(&mut self, rate: u64) -> Plan {
        if !self.random.chance(rate) {
            return Plan::None;
        }
        let fault = match self.random.below(4) {
            0 => Fault::Refuse(BlobErrorKind::Unreachable),
            1 => Fault::Refuse(BlobErrorKind::Unauthorized),
            2 => Fault::LoseAnswer,
            _ => Fault::Hang,
        };
        Plan::Nth(self.random.below(CALLS_MAX), fault)
    }
}

/// The committed log of a member.
struct MemberLog<'a> {
    group: &'a Group,
    /// With the real consensus.
    reader: Option<&'a LogReader>,
    end: Index,
}

impl CommittedLog for MemberLog<'_> {
    fn first(&self) -> io::Result<Index> {
        match self.reader {
            Some(reader) => reader.first(),
            None => Ok(Index(self.group.first_entry())),
        }
    }

    fn end(&self) -> Index {
        self.end
    }

    fn read(&self, from: Index, to: Index) -> io::Result<Vec<(Index, Bytes)>> {
        if let Some(reader) = self.reader {
            return reader.read(from, to, READ_BYTES);
        }
        let from = from.0.max(self.group.first_entry());
        let to = to.0.min(from + READ_ENTRIES);
        let entry = |index| (Index(index), self.group.bytes(index));
        Ok((from..to).map(entry).collect())
    }
}

/// Index of the entry after those in a store; the first one of all has index 0.
fn next_after(at: LocalPosition) -> Index {
    match at == LocalPosition::default() {
        true => Index(0),
        false => Index(at.index + 1),
    }
}

/// The place that a replica has reached.
fn place_of(seen: &Inspection<'_>) -> Check<LogPlace> {
    let cut = seen.state.get(&CUT_KEY);
    let cut = cut.map_err(|error| Violation::new("state", error.to_string()))?;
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

/// The beginning of a partition's log, if a replica was opened there.
pub fn beginning(opened: &Inspection<'_>) -> Check<Option<LogPlace>> {
    let begins = [LocalPosition::default(), LocalPosition::RESTORED];
    match begins.contains(&opened.log_id) {
        true => place_of(opened).map(Some),
        false => Ok(None),
    }
}

fn violation(place: Place, what: &str) -> Violation {
    let partition = place.partition + 1;
    Violation::new("journal", format!("partition {partition}: {what}"))
}

impl World {
    /// A replica stores the journal of its partition from now on, because it leads.
    pub fn begin_journal(&mut self, place: Place) {
        if !self.journals.are_on() || !self.host(place).makes_cuts {
            return;
        }
        self.journals.sessions += 1;
        let session = self.journals.sessions;
        let thread = Thread {
            session,
            writer: None,
        };
        let key = (place.partition, place.node);
        self.journals.threads.insert(key, thread);
        self.schedule(1, Step::Journal(place, session));
    }

    /// A replica does not lead any more.
    pub fn end_journal(&mut self, place: Place) {
        let key = (place.partition, place.node);
        self.journals.threads.remove(&key);
    }

    fn member_log(&self, place: Place) -> MemberLog<'_> {
        let held = &self.partitions[place.partition];
        let (host, member) = (&held.hosts[place.node], &held.group.members[place.node]);
        let end = match self.cluster {
            Some(_) => host.committed_end,
            None if self.journals.plant == Some(Plant::JournalUncommitted) => member.held + 1,
            None => held.group.committed.min(member.held) + 1,
        };
        MemberLog {
            group: &held.group,
            reader: host.reader.as_ref(),
            end: Index(end),
        }
    }

    /// Stores the next part of a journal, or looks for its end first.
    pub fn journal(&mut self, place: Place, session: u64) -> Check {
        let Some(settings) = self.journals.settings else {
            return Ok(());
        };
        let Some(thread) = self.journals.thread(place, session) else {
            return Ok(());
        };
        let known = thread.writer.clone();
        if let Some(until) = self.paused(place.node) {
            self.schedule_at(until, Step::Journal(place, session));
            return Ok(());
        }
        let writer = match known {
            Some(writer) => Some(writer),
            None => self.find_journal_end(place)?,
        };
        let writer = match writer {
            Some(writer) => self.with_place(place, writer)?,
            None => None,
        };
        let Some(writer) = writer else {
            self.try_journal_again(place, session);
            return Ok(());
        };
        let log = self.member_log(place);
        let part = match writer.next_part(&log, log.end(), settings.bytes) {
            Ok(part) => part,
            Err(ContinueError::Log(_)) => {
                self.try_journal_again(place, session);
                return Ok(());
            }
            Err(error) => return Err(violation(place, &error.to_string())),
        };
        let journal = writer.journal().clone();
        if let Some(thread) = self.journals.thread(place, session) {
            thread.writer = Some(writer);
        }
        let Some(part) = part else {
            self.schedule(settings.interval_ms, Step::Journal(place, session));
            return Ok(());
        };
        let random = &mut self.journals.random;
        let takes = *random.pick(&[1, 30, 30, 4_000]);
        let takes = random.wait(takes);
        let sending = Sending {
            place,
            session,
            journal,
            part,
        };
        self.schedule(takes, Step::StoreSegment(Box::new(sending)));
        Ok(())
    }

    fn try_journal_again(&mut self, place: Place, session: u64) {
        let pause = self.journals.random.wait(PAUSE_MS);
        self.schedule(pause, Step::Journal(place, session));
    }

    /// Finds out where a new leader goes on; `None` if the store has failed, or refuses this life of
    /// the cluster.
    fn find_journal_end(&mut self, place: Place) -> Check<Option<JournalWriter>> {
        if !self.backups.own_the_store() {
            return Ok(None);
        }
        let plan = self.journals.plan(self.rates.upload_fault);
        let stores = &self.backups.stores;
        let store = stores.faulty(place.node, stores.plain(), plan);
        let held = &self.partitions[place.partition];
        let begin = held.hosts[place.node].log_begin;
        let of = (
            self.backups.timeline.as_str(),
            skep_backup::PartitionId(held.id.0),
        );
        let (log, retry) = (self.member_log(place), RetryPolicy::never());
        let finding = JournalWriter::find(&*store, of, begin, &log, &retry);
        let found = stores.wait(async { timeout(STORE_TIMEOUT, finding).await });
        let (mut writer, continued) = match found {
            Ok(Ok(found)) => found,
            Ok(Err(error @ (ContinueError::Entry(_) | ContinueError::Diverged))) => {
                return Err(violation(place, &error.to_string()));
            }
            Ok(Err(_)) | Err(_) => return Ok(None),
        };
        match continued {
            Continued::BehindGap(reason) if self.cluster.is_none() => {
                return Err(violation(place, &reason));
            }
            // With the real consensus, a replica may have got a snapshot instead of the log.
            Continued::Whole | Continued::BehindGap(_) => {}
        }
        if self.journals.plant == Some(Plant::JournalSkips)
            && let Some(replica) = &held.hosts[place.node].replica
        {
            writer.begin_anew(place_of(&replica.inspect())?);
        }
        Ok(Some(writer))
    }

    /// Begins a journal anew where the replica is, if it cannot go on where the stored one ends.
    fn with_place(
        &mut self,
        place: Place,
        mut writer: JournalWriter,
    ) -> Check<Option<JournalWriter>> {
        if !writer.lacks_place() {
            return Ok(Some(writer));
        }
        let Some(replica) = &self.host(place).replica else {
            return Ok(None);
        };
        let reached = place_of(&replica.inspect())?;
        if !writer.begin_anew(reached) {
            return Ok(None);
        }
        self.note(|| {
            format!(
                "{place:?} begins the journal anew with entry {}",
                reached.next
            )
        });
        self.journals.whole[place.partition] = Whole {
            from: reached.next,
            to: reached.next,
        };
        Ok(Some(writer))
    }

    /// Handles the arrival of a segment at the store.
    pub fn store_segment(&mut self, sending: Sending) -> Check {
        let Sending {
            place,
            session,
            journal,
            part,
        } = sending;
        let is_current = self.journals.thread(place, session).is_some();
        // A request may arrive though its sender has gone.
        if !is_current && self.journals.random.below(LOST_EVERY) == 0 {
            return Ok(());
        }
        let plan = self.journals.plan(self.rates.upload_fault);
        let is_stored = self.backups.own_the_store() && self.append(place, &journal, &part, plan);
        let Some(thread) = self.journals.thread(place, session) else {
            return Ok(());
        };
        if !is_stored {
            self.try_journal_again(place, session);
            return Ok(());
        }
        if let Some(writer) = &mut thread.writer {
            writer.has_stored(&part);
        }
        self.counts.segments += 1;
        let whole = &mut self.journals.whole[place.partition];
        whole.to = whole.to.max(part.end.next);
        // The last segment stays in the log, so that the next leader can compare.
        let released = &mut self.journals.released[place.partition];
        *released = part.first.max(*released);
        self.release_logs(place.partition);
        self.schedule(0, Step::Journal(place, session));
        Ok(())
    }

    fn append(&self, place: Place, journal: &JournalName, part: &NextPart, plan: Plan) -> bool {
        let Some(segment) = &part.segment else {
            return true;
        };
        let stores = &self.backups.stores;
        let store: BlobRef = match self.journals.plant == Some(Plant::JournalUnsealed) {
            true => stores.plain(),
            false => stores.faulty(place.node, stores.plain(), plan),
        };
        let retry = RetryPolicy::never();
        let appending = append(&*store, journal, segment, &retry);
        let appended = stores.wait(async { timeout(STORE_TIMEOUT, appending).await });
        matches!(appended, Ok(Ok(())))
    }

    /// Tells all replicas how far the journal of their partition is.
    pub fn release_logs(&mut self, partition: usize) {
        let released = self.journals.released(partition);
        let held = &mut self.partitions[partition];
        held.group.released = released.0;
        for host in &held.hosts {
            if let Some(reader) = &host.reader {
                reader.release(released);
            }
        }
    }
}
