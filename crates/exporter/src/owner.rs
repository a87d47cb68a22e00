//! Keeps a copy of a cluster from taking a sink that the original still writes to.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Instant;

use skep_protocol::{Epoch, Index, Position, Sequence};

use crate::epochs::Agreement;
use crate::limits::OWNER_SILENCE;
use crate::{Epochs, Mark, PositionFile, Progress, Relation};

/// Who has last written a partition's position in a sink.
#[derive(Debug, Clone, Copy)]
pub struct Owner {
    /// The id of its timeline.
    pub timeline: u64,
    /// Its number of partitions, which is fixed for a timeline.
    pub partition_count: u32,
    /// A number that changes while it exports.
    pub heartbeat: i64,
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
    path: OnceLock<PathBuf>,
    stored: Mutex<u64>,
}

impl Contest {
    /// Creates the state of the exporter with this id.
    pub fn new(exporter: &str) -> Contest {
        Contest {
            exporter: exporter.to_owned(),
            ..Contest::default()
        }
    }

    /// Reads the file of a partition. That of the first call is the one that is written.
    pub fn keep_in(&self, path: PathBuf) -> io::Result<()> {
        if path.try_exists()?
            && let Some(packed) = PositionFile::open(&path)?.progress()
        {
            self.hear(packed);
        }
        self.path.get_or_init(|| path);
        Ok(())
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

    /// Writes the file if it is outdated.
    pub fn save(&self) -> Result<(), String> {
        let mut stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let packed = self.pack().filter(|packed| packed.next.0 > *stored);
        if let Some((path, packed)) = self.path.get().zip(packed) {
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

    /// Corrects what the timelines say about a sink by the epochs and positions of both sides. If no
    /// timeline explains a difference, it fails until the partition's heartbeat there has stopped.
    pub fn verify(
        &mut self,
        relation: Relation,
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
        let (agreed, is_other) = match ours.compare(end, theirs, position) {
            Agreement::Contained => return Ok(if_contained),
            Agreement::Undecided => return Ok(relation),
            Agreement::Foreign => return Ok(Relation::Foreign),
            // A former leader sees the same.
            Agreement::Ahead(agreed) => (agreed, false),
            Agreement::Diverged(agreed) => (agreed, true),
        };
        if relation == Relation::Ancestor {
            self.of_partition = heard;
            await_silence(&self.contest, &mut self.of_partition, heartbeat, is_other)?;
        }
        Ok(agreed.map_or(Relation::Unknown, Relation::Branched))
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
            "waiting {seconds} s to see whether a newer leader or the original of this cluster still exports to the sink"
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
    fn a_diverged_copy_contests_the_sink_but_a_former_leader_does_not() {
        let theirs = Epochs::from_numbers(&[1, 1, 9, 0, 0]);
        let ours = Epochs::from_numbers(&[1, 1, 4, 0, 0, 2, 5, 6, 1, 1]);
        for (end, expected) in [(4, Some(Relation::Branched(Position(4)))), (6, None)] {
            let (mut watch, start) = (OwnerWatch::default(), Instant::now());
            let ours = (&ours.until(Position(end)), Position(end));
            let found = [(1, 0), (2, 1), (2, 2)].map(|(heartbeat, round)| {
                let heartbeat = (heartbeat, start + OWNER_SILENCE * round);
                watch
                    .verify(Relation::Ancestor, ours, (&theirs, Position(9)), heartbeat)
                    .ok()
            });
            assert_eq!(found, [None, None, expected]);
        }
    }
}
