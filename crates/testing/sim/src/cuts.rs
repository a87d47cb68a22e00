//! Cuts without a backup: chooses ids at random, and waits until every partition has one that is not
//! lower. The states right before must fit together, and some of them begin a new cluster.
//!
//! A partition's reference folds its committed log, so its state right before a batch is what a
//! restore from a backup and the log after it would give.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use skep_engine::Input;
use skep_engine::tables::checkpoint::{self, Checkpoint};
use skep_partition::Bookkeeping;
use skep_protocol::{Batch, CUT_KEY, CheckpointId, CutId, Index, WriteOp};
use skep_state::{Layer, Op, Overlay};

use crate::invariants::cut;
use crate::reference::{Cut, Evaluated, content_pairs};
use crate::violation::{Check, Violation};
use crate::world::World;

/// After one batch out of this many, an id is chosen, if all partitions have reached the last one.
const CHOSEN_EVERY: u64 = 40;

/// The same if they have not: while some nodes make no cuts, they may never do.
const GIVEN_UP_EVERY: u64 = 2_000;

/// A partition's state right before a batch that begins with a cut.
#[derive(Debug, Clone)]
pub struct Reached {
    /// The state.
    pub cut: Cut,
    /// Progress of the partition.
    pub progress: Bookkeeping,
    /// Its latest checkpoint.
    pub latest: Checkpoint,
    /// Checkpoints from which on the log up to here fits together with the others' logs.
    bases: BTreeSet<CheckpointId>,
}

/// The states of all partitions at a cut.
#[derive(Debug, Clone)]
pub struct Moment {
    /// The chosen id.
    pub id: CutId,
    /// The partitions, in order.
    pub partitions: Vec<Reached>,
}

/// A cut in the log of one partition, and what the partition has right before it.
#[derive(Debug, Clone)]
pub struct Made {
    /// Its id.
    pub id: CutId,
    /// Index of the entry that it lies before.
    pub index: Index,
    /// The partition's progress.
    pub progress: Bookkeeping,
    /// Hash of the state, without what a backup has in its manifest.
    pub content: u128,
}

/// The cuts in the log of one partition.
#[derive(Debug)]
pub struct Cuts {
    /// All of them, in order.
    made: Vec<Made>,
    /// The beginning of the log, which is no cut.
    begin: Made,
    /// See [`Reached::bases`]. At first it has only the state that the partition began with.
    bases: BTreeSet<CheckpointId>,
    /// Whether the latest batch ended with a checkpoint.
    follows_checkpoint: bool,
    /// Whether the current leader makes cuts.
    is_on: bool,
    /// Whether the latest cut is marked as the last one.
    is_marked: bool,
    wanted: Option<CutId>,
    reached: Option<Reached>,
}

impl Cuts {
    /// Of a log that begins here.
    pub fn new(begin: Made) -> Cuts {
        Cuts {
            made: Vec::new(),
            begin,
            bases: BTreeSet::from([CheckpointId::NONE]),
            follows_checkpoint: false,
            is_on: false,
            is_marked: false,
            wanted: None,
            reached: None,
        }
    }

    /// The latest cut.
    fn latest(&self) -> CutId {
        self.latest_made().map_or(CutId::NONE, |made| made.id)
    }

    /// The latest cut with its place.
    pub fn latest_made(&self) -> Option<&Made> {
        self.made.last()
    }

    /// The beginning of the log.
    pub const fn begin(&self) -> &Made {
        &self.begin
    }

    /// The partition's clock when it first had a leader, as the least id of a cut.
    pub fn began(&self) -> CutId {
        CutId(
            self.made
                .first()
                .map_or(i64::MAX, |made| made.progress.time),
        )
    }

    /// The first cut that is not lower than `id`.
    pub fn at(&self, id: CutId) -> Option<&Made> {
        let at = self.made.partition_point(|made| made.id < id);
        self.made.get(at)
    }

    /// The latest cut before an entry that lies before this one.
    pub fn before(&self, index: Index) -> Option<&Made> {
        let end = self.made.partition_point(|made| made.index < index);
        self.made[..end].last()
    }

    fn want(&mut self, id: CutId) {
        self.wanted = Some(id);
        self.reached = None;
    }

    /// Checks that a leader that makes cuts begins its epoch with one, and the first batch after a
    /// checkpoint, and that it marks the cut before a message from a leader that makes none.
    fn check_rules(&mut self, evaluated: &Evaluated, cut: Option<skep_protocol::Cut>) -> Check {
        let header = &evaluated.batch.header;
        if header.sequence.0 == 1 {
            self.is_on = cut.is_some();
        }
        self.is_marked = cut.map_or(self.is_marked, |cut| cut.is_last);
        let is_uncut = |input: &Input| match input {
            Input::Envelope(envelope) => envelope.cut == CutId::NONE,
            _ => false,
        };
        let takes_uncut = evaluated.inputs.iter().any(|(input, _)| is_uncut(input));
        let broken = match cut {
            _ if !self.is_on => None,
            None if self.follows_checkpoint => Some("follows a checkpoint without a cut"),
            _ if takes_uncut && !self.is_marked => Some("takes a message without a cut unmarked"),
            _ => None,
        };
        let (epoch, sequence) = (header.epoch, header.sequence);
        let violated = |rule| Violation::new("cut", format!("batch {epoch}/{sequence} {rule}"));
        broken.map_or(Ok(()), |rule| Err(violated(rule)))
    }

    /// Follows a batch that is about to be applied to this state. `before` is the place before it.
    pub fn follow(&mut self, evaluated: &Evaluated, before: Made, state: &Overlay) -> Check {
        let progress = before.progress.clone();
        let batch = &evaluated.batch;
        let header = &batch.header;
        let cut = cut_of(batch)?;
        self.check_rules(evaluated, cut)?;
        match cut {
            Some(cut) => {
                if cut.id <= self.latest() {
                    return Err(Violation::new(
                        "cut",
                        format!("cut {} follows cut {}", cut.id, self.latest()),
                    ));
                }
                self.made.push(Made {
                    id: cut.id,
                    ..before
                });
                if self.wanted.take_if(|wanted| *wanted <= cut.id).is_some() {
                    let latest = checkpoint::latest(state)
                        .map_err(|error| Violation::new("state", error.to_string()))?;
                    let cut = Cut {
                        position: progress.position(),
                        pairs: content_pairs(state)?.into(),
                    };
                    self.reached = Some(Reached {
                        cut,
                        progress,
                        latest,
                        bases: self.bases.clone(),
                    });
                }
                if cut.is_last {
                    self.bases.clear();
                }
            }
            // Its leader makes no cuts.
            None if header.sequence.0 == 1 || self.follows_checkpoint => self.bases.clear(),
            None => {}
        }
        self.follows_checkpoint = header.checkpoint != CheckpointId::NONE;
        if self.follows_checkpoint {
            self.bases.insert(header.checkpoint);
        }
        Ok(())
    }
}

/// The write of a batch's cut, which no evaluation gives.
pub fn write_of(batch: &Batch) -> Layer {
    let mut layer = Layer::default();
    if let Some((key, WriteOp::Put(value))) = written(batch) {
        layer.write(key.clone(), Op::Put(value.clone()));
    }
    layer
}

fn written(batch: &Batch) -> Option<&(Bytes, WriteOp)> {
    batch.writes.iter().find(|(key, _)| key == &CUT_KEY[..])
}

fn cut_of(batch: &Batch) -> Check<Option<skep_protocol::Cut>> {
    let Some((_, WriteOp::Put(value))) = written(batch) else {
        return Ok(None);
    };
    let cut = skep_protocol::Cut::decode(value);
    cut.map(Some)
        .map_err(|error| Violation::new("codec", format!("a cut: {error}")))
}

impl World {
    /// Chooses an id now and then, and compares the partitions once all have reached it.
    pub fn follow_cuts(&mut self) -> Check {
        if self.settings.cuts_ms.is_none() {
            return Ok(());
        }
        let every = match self.wanted_cut {
            CutId::NONE => CHOSEN_EVERY,
            _ => GIVEN_UP_EVERY,
        };
        if self.random.below(every) == 0 {
            self.choose_cut();
        }
        let reached = self
            .partitions
            .iter()
            .map(|held| &held.reference.cuts_made.reached);
        if !reached.clone().all(Option::is_some) {
            return Ok(());
        }
        let id = std::mem::replace(&mut self.wanted_cut, CutId::NONE);
        let reached = self
            .partitions
            .iter_mut()
            .map(|held| held.reference.cuts_made.reached.take());
        let partitions: Vec<Reached> = reached.flatten().collect();
        let bases = partitions.iter().map(|reached| reached.bases.clone());
        let common = bases.reduce(|one, other| &one & &other);
        if common.is_none_or(|common| common.is_empty()) {
            self.counts.cuts_unfit += 1;
            return Ok(());
        }
        self.counts.cuts += 1;
        let numbered = self.partitions.iter().map(|held| held.id).zip(&partitions);
        let cuts: BTreeMap<_, _> = numbered
            .map(|(number, reached)| (number, &reached.cut))
            .collect();
        cut::check(&format!("cut {id}"), &cuts)?;
        self.moment = Some(Moment { id, partitions });
        Ok(())
    }

    /// Chooses an id that no partition has reached.
    fn choose_cut(&mut self) {
        let references = self.partitions.iter().map(|held| &held.reference);
        let latest = references
            .map(|reference| reference.cuts_made.latest())
            .max();
        let later = self.random.pick(&[1, 500, 3_000]);
        self.wanted_cut = CutId(latest.unwrap_or(CutId::NONE).0 + later);
        for held in &mut self.partitions {
            held.reference.cuts_made.want(self.wanted_cut);
        }
    }

    /// Whether there is a cut after the last record of every partition, as soon as nothing happens
    /// any more. It is not expected while some nodes make no cuts.
    pub fn cuts_have_everything(&self) -> bool {
        if self.settings.cuts_ms.is_none() || self.settings.without_cuts > 0 {
            return true;
        }
        let references = self.partitions.iter().map(|held| &held.reference);
        let newest = references
            .clone()
            .map(|reference| reference.cuts_made.latest())
            .min();
        let newest = newest.unwrap_or(CutId::NONE);
        references.into_iter().all(|reference| {
            let at = reference.cuts_made.at(newest);
            at.is_some_and(|made| made.progress.position() == reference.progress.position())
        })
    }
}
