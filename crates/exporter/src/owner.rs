//! Keeps a copy of a cluster from taking a sink that the original still writes to.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use skep_protocol::{Epoch, Index, PartitionId, Position, Sequence};

use crate::epochs::Agreement;
use crate::limits::OWNER_SILENCE;
use crate::{Epochs, Lineage, Mark, PositionFile, Progress, Relation};

/// Who has last written a partition's position in a sink.
#[derive(Debug, Clone, Copy)]
pub struct Owner {
    /// The id of its timeline.
    pub timeline: u64,
    /// Its number of partitions, as of that write.
    pub partition_count: u32,
    /// A number that changes while it exports.
    pub heartbeat: i64,
}

impl Owner {
    /// For an owner with this cluster's timeline, which clusters without a backup store share: fails
    /// if it lacks the partition. If it is this cluster, its partition 1 soon counts an added one.
    pub fn check_partition(
        &self,
        partition: PartitionId,
        lineage: &dyn Lineage,
        foreign: &str,
    ) -> Result<(), String> {
        match partition.0 <= self.partition_count {
            true => Ok(()),
            false if lineage.may_be_added() => Err(format!(
                "waiting until the exporter of partition 1 has recorded the added partitions; if it is refused, {foreign}"
            )),
            false => Err(foreign.to_owned()),
        }
    }
}

/// Whether an exporter has seen another cluster use its sink since the operator last enabled it.
/// All partitions and brokers share this, and it survives restarts.
#[derive(Default)]
pub struct Contest {
    exporter: String,
    /// The id of the change that has last enabled or disabled the exporter.
    change: AtomicU64,
    /// The least such id that ends the contest.
    ends_at: AtomicU64,
    /// The file beside each replica, since any of them may leave, and the id that it has.
    files: Mutex<BTreeMap<PathBuf, u64>>,
}

impl Contest {
    /// Creates the state of the exporter with this id.
    pub fn new(exporter: &str) -> Contest {
        Contest {
            exporter: exporter.to_owned(),
            ..Contest::default()
        }
    }

    /// Reads the file of a partition, and writes it from now on.
    pub fn keep_in(&self, path: PathBuf) -> io::Result<()> {
        if path.try_exists()?
            && let Some(packed) = PositionFile::open(&path)?.progress()
        {
            self.hear(packed);
        }
        self.files().insert(path, 0);
        Ok(())
    }

    /// Stops writing the file of a partition.
    pub fn forget(&self, path: &Path) {
        self.files().remove(path);
    }

    fn files(&self) -> MutexGuard<'_, BTreeMap<PathBuf, u64>> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that the operator has enabled or disabled the exporter.
    pub fn set_change(&self, id: u64) {
        self.change.store(id, SeqCst);
    }

    /// The form for the file and for other brokers; `None` unless the sink is contested.
    pub fn pack(&self) -> Option<Progress> {
        let ends_at = self.ends_at.load(SeqCst);
        (ends_at > self.change.load(SeqCst)).then_some(Progress {
            next: Index(ends_at),
            epoch: Epoch(0),
            sequence: Sequence(0),
            position: Position(0),
        })
    }

    /// Takes over what another broker knows.
    pub fn hear(&self, packed: Progress) {
        self.ends_at.fetch_max(packed.next.0, SeqCst);
    }

    /// Writes the files that are outdated.
    pub fn save(&self) -> Result<(), String> {
        let Some(packed) = self.pack() else {
            return Ok(());
        };
        let mut files = self.files();
        for (path, stored) in files.iter_mut().filter(|file| *file.1 < packed.next.0) {
            PositionFile::open(path)
                .and_then(|mut file| file.store(packed, Mark([0; 3])))
                .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
            *stored = packed.next.0;
        }
        Ok(())
    }
}

/// A heartbeat, when it was first seen, and under which change of the exporter.
type Heard = Option<(i64, Instant, u64)>;

/// Decides when a partition may take a sink that another history has written to.
#[derive(Default)]
pub struct OwnerWatch {
    contest: Arc<Contest>,
    of_first: Heard,
    of_partition: Heard,
    /// The change of the exporter under which the sink was found to be taken away.
    lost_under: Option<u64>,
}

impl OwnerWatch {
    /// Creates the watch of one partition.
    pub fn new(contest: Arc<Contest>) -> OwnerWatch {
        OwnerWatch {
            contest,
            ..OwnerWatch::default()
        }
    }

    /// For a restored cluster: fails until the heartbeat of partition 1 has stopped.
    pub fn check(&mut self, heartbeat: i64, now: Instant) -> Result<(), String> {
        await_silence(&self.contest, &mut self.of_first, (heartbeat, now), true)
    }

    /// Notes that the sink is on this cluster's timeline.
    pub const fn owns(&mut self) {
        (self.of_first, self.lost_under) = (None, None);
    }

    /// For a sink that a copy has taken: whether the operator has enabled the exporter since. It then
    /// fails until the partition's heartbeat has stopped.
    pub fn reclaims(&mut self, heartbeat: i64, now: Instant) -> Result<bool, String> {
        let change = self.contest.change.load(SeqCst);
        if *self.lost_under.get_or_insert(change) == change {
            return Ok(false);
        }
        self.check(heartbeat, now).map(|()| true)
    }

    /// Corrects what the timelines say about a sink by the epochs and positions of both sides. If no
    /// timeline explains a difference, it fails until the partition's heartbeat there has stopped.
    /// A sink that should be of the same log must also have been written by one of its leaders.
    pub fn verify(
        &mut self,
        (relation, is_same_log): (Relation, bool),
        (ours, end): (&Epochs, Position),
        (theirs, position): (&Epochs, Position),
        heartbeat: (i64, Instant),
    ) -> Result<Relation, String> {
        let (position, if_contained) = match relation {
            Relation::Ancestor | Relation::Unknown => (position, Relation::Ancestor),
            Relation::Branched(at) => (at, relation),
            refused => return Ok(refused),
        };
        let heard = self.of_partition.take();
        let branch =
            |agreed: Option<Position>| agreed.map_or(Relation::Unknown, Relation::Branched);
        let (verified, differs, is_other) = match ours.compare(end, theirs, position) {
            Agreement::Contained => (if_contained, false, false),
            Agreement::Undecided => (relation, false, false),
            Agreement::Foreign => return Ok(Relation::Foreign),
            // A former leader sees the same.
            Agreement::Ahead(agreed) => (branch(agreed), true, false),
            Agreement::Diverged(agreed) => (branch(agreed), true, true),
        };
        let writer = theirs.election().filter(|_| is_same_log);
        let is_other = is_other || ours.contradicts(writer);
        if (differs || is_other || ours.precedes(writer))
            && (is_same_log || relation == Relation::Ancestor)
        {
            self.of_partition = heard;
            await_silence(&self.contest, &mut self.of_partition, heartbeat, is_other)?;
        }
        Ok(verified)
    }
}

fn await_silence(
    contest: &Contest,
    heard: &mut Heard,
    (heartbeat, now): (i64, Instant),
    is_other_cluster: bool,
) -> Result<(), String> {
    let change = contest.change.load(SeqCst);
    heard.take_if(|heard| heard.2 != change);
    if heard.take_if(|heard| heard.0 != heartbeat).is_some() && is_other_cluster {
        contest.ends_at.fetch_max(change.saturating_add(1), SeqCst);
    }
    if contest.pack().is_some() {
        contest.save()?;
        return Err(format!(
            "another cluster was seen exporting to the sink; give this one another 'schema' or 'index.prefix'. To take the sink, stop the other cluster and run 'skep exporters enable {}'",
            contest.exporter
        ));
    }
    let (_, since, _) = *heard.get_or_insert((heartbeat, now, change));
    if now.duration_since(since) < OWNER_SILENCE {
        let seconds = OWNER_SILENCE.as_secs();
        return Err(format!(
            "waiting {seconds} s to see whether a newer leader, or the original or a copy of this cluster, still exports to the sink; if this lasts, stop the copy"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn takes(contest: &Arc<Contest>, heartbeats: [i64; 2]) -> bool {
        let (mut watch, start) = (OwnerWatch::new(Arc::clone(contest)), Instant::now());
        assert!(watch.check(heartbeats[0], start).is_err());
        watch.check(heartbeats[1], start + OWNER_SILENCE).is_ok()
    }

    #[test]
    fn an_owner_that_was_seen_alive_keeps_the_sink_until_the_operator_decides() {
        let directory = tempfile::tempdir().unwrap();
        let start = |broker: &str| {
            let contest = Arc::new(Contest::new("a"));
            contest.keep_in(directory.path().join(broker)).unwrap();
            contest
        };
        assert!(takes(&start("0"), [1, 1]));
        assert!(!takes(&start("0"), [1, 2]));
        let (told, other) = (start("0").pack().unwrap(), start("1"));
        other.hear(told);
        other.save().unwrap();
        let other = start("1");
        assert!(!takes(&other, [2, 2]));
        other.set_change(5);
        other.hear(told);
        assert!(takes(&other, [2, 2]));
        assert!(!takes(&other, [2, 3]) && !takes(&other, [3, 3]));
    }

    #[test]
    fn a_contest_outlives_the_replica_that_started_first() {
        let directory = tempfile::tempdir().unwrap();
        let [first, second] = ["1", "2"].map(|name| directory.path().join(name));
        let contest = Arc::new(Contest::new("a"));
        contest.keep_in(first.clone()).unwrap();
        contest.keep_in(second.clone()).unwrap();
        contest.forget(&first);
        assert!(!takes(&contest, [1, 2]) && !first.exists());
        let restarted = Contest::new("a");
        restarted.keep_in(second).unwrap();
        assert!(restarted.pack().is_some());
    }

    #[test]
    fn elections_tell_a_copy_of_an_idle_cluster_from_a_restart() {
        let log = |leaders: &str| {
            let mut epochs = Epochs::from_numbers(&[1, 1, 9, 0, 0]);
            for (nonce, epoch) in leaders.bytes().map(u64::from).zip((1..).map(Epoch)) {
                epochs.note_election(crate::Election { epoch, nonce });
            }
            Epochs::from_numbers(&epochs.to_numbers())
        };
        // At once, after a heartbeat, and after silence.
        for (ours, theirs, expected) in [
            ("abc", "ab", [true; 3]),
            ("", "ab", [true; 3]),
            ("ab", "", [true; 3]),
            ("ax", "ab", [false; 3]),
            ("axy", "ab", [false; 3]),
            ("a", "ab", [false, false, true]),
        ] {
            let (mut watch, start, at) = (OwnerWatch::default(), Instant::now(), Position(9));
            let sink = log(theirs).after(&Epochs::default());
            let found = [(1, 0), (2, 1), (2, 2)].map(|(heartbeat, round)| {
                let heartbeat = (heartbeat, start + OWNER_SILENCE * round);
                watch
                    .verify(
                        (Relation::Ancestor, true),
                        (&log(ours), at),
                        (&sink, at),
                        heartbeat,
                    )
                    .is_ok()
            });
            assert_eq!(found, expected, "{ours} {theirs}");
        }
    }

    #[test]
    fn a_lost_sink_returns_only_by_command_and_after_silence() {
        let (mut watch, start) = (OwnerWatch::default(), Instant::now());
        let at = |round| start + OWNER_SILENCE * round;
        assert_eq!(watch.reclaims(1, at(0)), Ok(false));
        assert_eq!(watch.reclaims(1, at(1)), Ok(false));
        watch.contest.set_change(1);
        for (heartbeat, round) in [(1, 2), (2, 3), (2, 4)] {
            assert!(watch.reclaims(heartbeat, at(round)).is_err());
        }
        watch.contest.set_change(2);
        assert!(watch.reclaims(2, at(5)).is_err());
        assert_eq!(watch.reclaims(2, at(6)), Ok(true));
        watch.owns();
        assert_eq!(watch.reclaims(2, at(7)), Ok(false));
    }

    #[test]
    fn a_diverged_copy_contests_the_sink_but_a_former_leader_does_not() {
        let theirs = Epochs::from_numbers(&[1, 1, 9, 0, 0]);
        let ours = Epochs::from_numbers(&[1, 1, 4, 0, 0, 2, 5, 6, 1, 1]);
        for (end, expected) in [(4, Some(Relation::Branched(Position(4)))), (6, None)] {
            let (mut watch, start) = (OwnerWatch::default(), Instant::now());
            let ours = (&ours.until(Position(end)), Position(end));
            let found = [(1, 0), (2, 1), (2, 2)].map(|(heartbeat, round)| {
                let heartbeat = (heartbeat, start + OWNER_SILENCE * round);
                watch
                    .verify(
                        (Relation::Ancestor, true),
                        ours,
                        (&theirs, Position(9)),
                        heartbeat,
                    )
                    .ok()
            });
            assert_eq!(found, [None, None, expected]);
        }
    }
}
