//! Moments: finds what can be restored until a random time, reads the backup and the journal behind
//! it as a restore does, and compares each partition with what it had at that cut.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use antidote::Mutex;
use bytes::Bytes;
use skep_backup::history::{Planner, Search, Wanted, find_moment, trim};
use skep_backup::journal::{Moment, Reached, read_journal};
use skep_backup::{RestoreError, RetryPolicy, SinkError};
use skep_partition::Bookkeeping;
use skep_protocol::{CutId, Epoch, Index, LogEntry, PartitionId, Position, Sequence, WriteOp};

use crate::backups::StoredPairs;
use crate::cuts::Made;
use crate::invariants::cut;
use crate::journals::Whole;
use crate::reference::{Cut, is_bookkeeping, pair_hash};
use crate::violation::{Check, Violation};
use crate::world::{Partition, Step, World};

/// A moment is looked for so often in the time with faults.
const LOOKS: i64 = 6;

/// A partition as a restore of a moment gets it.
#[derive(Debug)]
pub struct Restored {
    /// Its state.
    pub pairs: StoredPairs,
    /// Its progress.
    pub reached: Reached,
}

/// Folds the batches of a journal into the state before them, and checks that each follows the one
/// before.
struct Fold {
    pairs: BTreeMap<Bytes, Bytes>,
    position: Position,
    last: Option<(Epoch, Sequence)>,
    wrong: Option<String>,
}

impl Fold {
    fn add(&mut self, entry: &[u8]) -> Result<(), String> {
        let entry = LogEntry::decode(entry).map_err(|error| error.to_string())?;
        let LogEntry::Batch(batch) = entry else {
            return Err("something else than a batch is passed on".to_owned());
        };
        let header = &batch.header;
        let (epoch, sequence) = (header.epoch, header.sequence);
        let follows = self
            .last
            .is_none_or(|(before, last)| match before == epoch {
                true => sequence == last.next(),
                false => before < epoch && sequence == Sequence(1),
            });
        if !follows || header.first_position != self.position.next() {
            return Err(format!(
                "batch {epoch}/{sequence} with record {} follows batch {:?} with record {}",
                header.first_position, self.last, self.position
            ));
        }
        self.last = Some((epoch, sequence));
        self.position = Position(self.position.0 + batch.records.len() as i64);
        for (key, op) in batch.writes {
            match op {
                _ if is_bookkeeping(&key) => {}
                WriteOp::Insert(value) | WriteOp::Put(value) => {
                    self.pairs.insert(key, value);
                }
                WriteOp::Delete => {
                    self.pairs.remove(&key);
                }
            }
        }
        Ok(())
    }
}

fn violation(detail: String) -> Violation {
    Violation::new("moment", detail)
}

/// Index of the entry behind which a restored partition's log begins.
const RESTORED: Index = Index(1);

impl World {
    /// Schedules the next look for a moment, if there is anything to find.
    pub fn schedule_look_for_moment(&mut self) {
        if self.journals.are_on() {
            let mean = self.settings.faulty_ms / LOOKS;
            let after = self.journals.random.wait(mean.max(1));
            self.schedule(after, Step::LookForMoment);
        }
    }

    /// Finds and compares the newest moment or that before a random time.
    pub fn look_for_moment(&mut self) -> Check {
        self.backups.stores.check_sealed()?;
        let wanted = self.any_time();
        // While the cluster changes to another life, the present one is that of the store's owner.
        if self.backups.own_the_store() {
            self.compare_moment(wanted)?;
        }
        self.schedule_look_for_moment();
        Ok(())
    }

    /// The newest moment, or a random time since this cluster began.
    pub fn any_time(&mut self) -> Wanted {
        let since = self.now - self.began;
        match self.journals.random.chance(400) {
            true => Wanted::Newest,
            false => {
                let after = self.journals.random.below(since as u64 + 1);
                let time = Duration::from_millis(self.began as u64 + after);
                Wanted::Before(UNIX_EPOCH + time)
            }
        }
    }

    fn search(&self) -> Search {
        Search {
            partition_count: self.partitions.len() as u32,
            state_version_max: Bookkeeping::VERSION,
            now_ms: self.now as u64,
            retry: RetryPolicy::never(),
        }
    }

    /// Finds a moment. Returns `None` if there is nothing yet.
    pub fn find_moment(&self, wanted: Wanted) -> Check<Option<Moment>> {
        let stores = &self.backups.stores;
        let (store, search) = (stores.read(), self.search());
        match stores.wait(find_moment(&*store, wanted, &search)) {
            Err(RestoreError::NothingBefore { .. } | RestoreError::Ambiguous { .. })
                if wanted != Wanted::Newest || self.backups.good.is_empty() =>
            {
                Ok(None)
            }
            found => {
                let found = found.map_err(|error| violation(format!("{wanted:?}: {error}")));
                found.map(Some)
            }
        }
    }

    /// Finds a moment and reads it. Returns `None` if there is nothing yet.
    pub fn read_moment(&self, wanted: Wanted) -> Check<Option<(Moment, Vec<Restored>)>> {
        let Some(moment) = self.find_moment(wanted)? else {
            return Ok(None);
        };
        let partitions = self.partitions.iter();
        let restored = partitions.map(|held| self.read_partition(&moment, held.id));
        let restored = restored.collect::<Check<Vec<_>>>()?;
        Ok(Some((moment, restored)))
    }

    fn read_partition(&self, moment: &Moment, partition: PartitionId) -> Check<Restored> {
        let number = skep_backup::PartitionId(partition.0);
        let base = self.backups.read_back(&moment.base, partition)?;
        let manifest = moment.base.partition(number);
        let position = manifest.map_or(0, |manifest| manifest.identity.checkpoint_position);
        let fold = Mutex::new(Fold {
            pairs: base.into_iter().collect(),
            position: Position(position as i64),
            last: None,
            wrong: None,
        });
        let lock = || fold.lock();
        let mut emit = |entry: Bytes| {
            let mut fold = lock();
            fold.add(&entry).map_err(|detail| {
                fold.wrong = Some(detail.clone());
                SinkError { detail }
            })
        };
        let stores = &self.backups.stores;
        let (store, retry) = (stores.read(), RetryPolicy::never());
        let read = stores.wait(read_journal(&store, moment, number, &retry, &mut emit));
        let fold = fold.into_inner();
        let at = || {
            format!(
                "the journal of partition {partition} up to {:?}",
                moment.cut
            )
        };
        if let Some(wrong) = fold.wrong {
            return Err(violation(format!("{}: {wrong}", at())));
        }
        let reached = read.map_err(|error| violation(format!("{}: {error}", at())))?;
        Ok(Restored {
            pairs: fold.pairs.into_iter().collect(),
            reached,
        })
    }

    /// Finds a moment, and compares it with what the partitions had then. Returns whether there is
    /// one.
    pub fn compare_moment(&mut self, wanted: Wanted) -> Check<bool> {
        let Some((moment, restored)) = self.read_moment(wanted)? else {
            return Ok(false);
        };
        if wanted == Wanted::Newest {
            self.check_reach(&moment)?;
        }
        let Some(id) = moment.cut else {
            // The backup itself, which was compared when it was complete.
            return Ok(true);
        };
        self.note(|| {
            format!(
                "{wanted:?} is cut {id} behind backup {}",
                moment.base.cluster.backup_id
            )
        });
        let is_own = moment.timeline.as_ref() == Some(&self.backups.timeline);
        // What a cluster began with may have a time of another clock.
        if let Wanted::Before(time) = wanted
            && is_own
            && UNIX_EPOCH + Duration::from_millis(id.0 as u64) > time
        {
            return Err(violation(format!("{wanted:?} gives cut {id}")));
        }
        let mut cuts = BTreeMap::new();
        for (held, restored) in self.partitions.iter().zip(restored) {
            let made = &held.reference.cuts_made;
            let expected = match is_own {
                true => made.at(id),
                false => Some(made.begin()),
            };
            compare(held.id, id, &restored, expected)?;
            let cut = Cut {
                position: restored.reached.position,
                pairs: Arc::new(restored.pairs),
            };
            cuts.insert(held.id, cut);
        }
        let cuts = cuts.iter().map(|(partition, cut)| (*partition, cut));
        cut::check(&format!("moment {id}"), &cuts.collect())?;
        self.counts.moments += 1;
        Ok(true)
    }

    /// Checks that the newest moment has everything that the store has for certain.
    fn check_reach(&self, moment: &Moment) -> Check {
        let mut common: Option<&Made> = None;
        let mut bases = Vec::new();
        for (held, whole) in self.partitions.iter().zip(&self.journals.whole) {
            let base = self.base_index(moment, held.id);
            let stored = held.reference.cuts_made.before(whole.to);
            let Some(stored) = stored.filter(|_| whole.from.0 <= base.0 + 1) else {
                return Ok(());
            };
            bases.push(base);
            if common.is_none_or(|common| stored.id < common.id) {
                common = Some(stored);
            }
        }
        let Some(common) = common else {
            return Ok(());
        };
        let mut all = self.partitions.iter().zip(&bases);
        let is_behind = all.all(|(held, base)| {
            let cuts = &held.reference.cuts_made;
            // Before a restored partition has begun, its journal may be that of an earlier try.
            let has_begun = *base != RESTORED || common.id >= cuts.began();
            has_begun && cuts.at(common.id).is_some_and(|made| made.index > *base)
        });
        if !is_behind || moment.cut.is_some_and(|cut| cut >= common.id) {
            return Ok(());
        }
        Err(violation(format!(
            "the store has everything up to cut {}, but the newest moment is {:?} behind backup {}; gap: {:?}",
            common.id, moment.cut, moment.base.cluster.backup_id, moment.gap
        )))
    }

    /// Index of the last entry of this cluster's log that the base of a moment has.
    fn base_index(&self, moment: &Moment, partition: PartitionId) -> Index {
        let manifest = moment.base.partition(skep_backup::PartitionId(partition.0));
        let log = manifest.and_then(|manifest| manifest.log.as_ref());
        let log = log.filter(|log| log.timeline == self.backups.timeline);
        log.map_or(RESTORED, |log| Index(log.index))
    }

    /// Whether everything is in the store, once nothing happens any more. Takes a backup if the
    /// journal is of no use without, as the keeper of a cluster does.
    pub fn journals_have_everything(&mut self) -> Check<bool> {
        if !self.journals.are_on() || self.settings.without_cuts > 0 {
            return Ok(true);
        }
        let all = self.partitions.iter().zip(&self.journals.whole);
        let is_stored = |(held, whole): (&Partition, &Whole)| {
            let latest = held.reference.cuts_made.latest_made();
            latest.is_none_or(|latest| latest.index < whole.to)
        };
        if !all.into_iter().all(is_stored) {
            return Ok(false);
        }
        let stores = &self.backups.stores;
        let (store, search) = (stores.read(), self.search());
        let needed = stores.wait(async {
            let mut planner = Planner::open(&*store, search).await?;
            Ok::<_, RestoreError>(match planner.coverage(&self.backups.timeline).await? {
                Some(coverage) => coverage.gap.map(|gap| gap.to_string()),
                None => Some("there is none".to_owned()),
            })
        });
        if let Some(reason) = needed.map_err(|error| violation(error.to_string()))? {
            self.note(|| format!("a backup is needed: {reason}"));
            self.request_backup();
            return Ok(false);
        }
        self.compare_moment(Wanted::Newest)
    }

    /// Deletes what no moment since now needs. The newest one must still be there.
    pub fn trim_journals(&mut self) -> Check {
        let (stores, now) = (&self.backups.stores, self.now as u64);
        let (store, retry) = (stores.read(), RetryPolicy::never());
        let trimmed = stores.wait(trim(&*store, now, now, &retry));
        let trimmed = trimmed.map_err(|error| violation(error.to_string()))?;
        self.note(|| format!("{} segments are deleted", trimmed.segments));
        self.counts.trimmed += trimmed.segments;
        match self.compare_moment(Wanted::Newest)? {
            true => Ok(()),
            false => Err(violation("nothing can be restored any more".to_owned())),
        }
    }

    /// How far the journals are, for error messages.
    pub fn describe_journals(&self) -> Option<String> {
        let whole = &self.journals.whole;
        self.journals
            .are_on()
            .then(|| format!("journals: {whole:?}"))
    }
}

fn compare(
    partition: PartitionId,
    id: CutId,
    restored: &Restored,
    expected: Option<&Made>,
) -> Check {
    let Some(expected) = expected else {
        return Err(violation(format!(
            "cut {id} was restored, but partition {partition} has never come so far"
        )));
    };
    let reached = &restored.reached;
    let found = (reached.epoch, reached.position, reached.time);
    let wanted = (
        Epoch(expected.progress.epoch),
        expected.progress.position(),
        expected.progress.time,
    );
    let hashes = restored
        .pairs
        .iter()
        .map(|(key, value)| pair_hash(key, value));
    let content = hashes.fold(0, u128::wrapping_add);
    if found == wanted && content == expected.content {
        return Ok(());
    }
    Err(violation(format!(
        "partition {partition} at cut {id} was restored with epoch, position and time {found:?}, expected {wanted:?}; same content: {}",
        content == expected.content
    )))
}
