//! Cuts: places where the logs of all partitions fit together, without a backup
//! (docs/internals/continuous.md says why they do).
//!
//! **Invariants**
//! - A cut is right before a batch, which has it among its writes. Within a partition, ids grow.
//! - Each epoch begins with a cut, and so does the first batch after a checkpoint.
//! - Every envelope carries a cut that is not lower than the sender's latest applied one. A receiver
//!   begins a batch with that cut before it takes the envelope.
//! - What comes from a partition that makes no cuts is taken after a cut that is marked as the last.
//! - A cut is announced before it commits. Otherwise, with a late commit, the others would make it
//!   after later work, which a restore to its time would then include.
//! - Ids come from the node's clock: a client that sets the partition's clock does not change them.

use std::time::Duration;

use bytes::Bytes;
use skep_engine::Input;
use skep_engine::tables::checkpoint::Checkpoint;
use skep_engine::tables::prefix;
use skep_protocol::{CUT_KEY, CheckpointId, Cut, CutId, Envelope, EnvelopeBody, PartitionId};
use skep_state::{Layer, Op, Read as _, StateError};

use crate::channels::EMPTY;
use crate::limits::{CUT_REPEAT_MS, CUT_REPEAT_MS_MAX};
use crate::replica::{Queued, Replica};
use crate::{Consensus, Effects, Event, ReplicaError};

const _: () = assert!(CUT_KEY[0] == prefix::CHECKPOINT, "backups leave it out");

/// What a leader knows about cuts. A partition that makes none has only the default values.
#[derive(Debug, Default)]
pub(crate) struct Cuts {
    /// Milliseconds between two cuts; `None` if the partition makes none.
    interval: Option<i64>,
    /// The highest cut of another partition.
    heard: CutId,
    /// The highest cut that this node has requested with [`Event::cut_request`].
    requested: CutId,
    /// The partition's latest cut, which its envelopes carry.
    latest: CutId,
    /// Whether that is marked as the last one.
    is_last: bool,
    /// Whether the next batch begins with a cut in any case.
    is_next: bool,
    /// When to make the next cut; `None` if nothing was processed since the latest.
    due_at: Option<i64>,
    /// Set if this partition has made its latest cut of its own accord.
    told: Option<Told>,
}

/// The latest cut is told to all partitions, and again after growing pauses: the last envelope of
/// all may get lost, and a partition without work would then lack the cut after the last work.
#[derive(Debug, Clone, Copy)]
struct Told {
    again_at: i64,
    pause: i64,
}

impl Cuts {
    pub fn every(interval: Option<Duration>) -> Cuts {
        Cuts {
            interval: interval.map(|interval| interval.as_millis() as i64),
            ..Cuts::default()
        }
    }

    /// Begins an epoch with a cut, at once: nobody knows what the former leader has processed since
    /// its last one.
    fn begin_epoch(&mut self, found: Option<Cut>, now: i64) {
        // What is sent before the first cut must not look as if it came from a partition that makes
        // none.
        self.latest = found.map_or(CutId(1), |found| found.id);
        self.is_last = false;
        self.is_next = true;
        self.due_at = Some(now);
        self.told = None;
    }

    /// Makes the next cut at once, after the clock was set back.
    pub fn reschedule(&mut self, now: i64) {
        (self.due_at, self.told) = (self.interval.map(|_| now), None);
    }

    /// Whether a batch is needed for a cut alone.
    pub fn is_due(&self, now: i64) -> bool {
        let is_behind = self.heard.max(self.requested) > self.latest;
        self.interval.is_some() && (is_behind || self.due_at.is_some_and(|at| at <= now))
    }

    /// When there is something to do even if no event arrives.
    pub fn wake_at(&self, has_room: bool, now: i64) -> Option<i64> {
        let heard = self.is_due(now).then_some(now);
        let due = heard.or(self.due_at).filter(|_| has_room);
        let again = self.told.map(|told| told.again_at);
        [due, again].into_iter().flatten().min()
    }

    /// The cut with which the next batch begins, if it needs one.
    fn next(&mut self, now: i64, is_last: bool) -> Option<Cut> {
        let must = self.is_next || is_last && !self.is_last;
        if self.interval.is_none() || !must && !self.is_due(now) {
            return None;
        }
        if self.heard > self.latest {
            self.latest = self.heard;
            self.told = None;
        } else {
            self.latest = CutId(self.latest.0.saturating_add(1).max(now)).max(self.requested);
            self.tell(now);
        }
        self.is_last = is_last;
        self.is_next = false;
        self.due_at = None;
        Some(Cut {
            id: self.latest,
            is_last,
        })
    }

    /// Notes a proposed batch. The next cut is due an interval after the first work since the
    /// latest. Who has got that from another partition waits a little longer, so that one partition
    /// makes the cuts for all.
    pub fn proposed(&mut self, records: usize, checkpoint: CheckpointId, now: i64) {
        let Some(interval) = self.interval else {
            return;
        };
        if records > 0 && self.due_at.is_none() {
            let longer = if self.told.is_some() { 0 } else { interval / 4 };
            self.due_at = Some(now.saturating_add(interval).saturating_add(longer));
        }
        self.is_next |= checkpoint != CheckpointId::NONE;
    }

    /// Announces the latest cut from now on.
    fn tell(&mut self, now: i64) {
        self.told = Some(Told {
            again_at: now,
            pause: CUT_REPEAT_MS,
        });
    }

    /// Whether it is time to tell the others.
    fn tells(&mut self, now: i64) -> bool {
        let Some(told) = self.told.as_mut().filter(|told| told.again_at <= now) else {
            return false;
        };
        told.again_at = now + told.pause;
        told.pause = (2 * told.pause).min(CUT_REPEAT_MS_MAX);
        true
    }
}

impl Event {
    /// Asks the leader of `partition` to make a cut immediately and announce it to all partitions,
    /// unless its latest cut is `at_least` or higher. The request is an announcement from the
    /// partition to itself.
    pub fn cut_request(partition: PartitionId, at_least: CutId) -> Event {
        Event::Envelope(Envelope {
            source: partition,
            checkpoint_id: CheckpointId::NONE,
            generation: 0,
            body: EnvelopeBody::Acknowledgement { number: 0 },
            cut: at_least,
            channel: None,
        })
    }
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Begins an epoch with a cut, if this partition makes any.
    pub(crate) fn begin_epoch_of_cuts(&mut self) -> Result<(), ReplicaError> {
        if self.cuts.interval.is_none() {
            return Ok(());
        }
        let corrupt = |error: skep_protocol::DecodeError| StateError::Corrupt {
            place: "the partition's latest cut".to_owned(),
            reason: error.to_string(),
            mend: "Restore the partition from a backup".to_owned(),
        };
        let found = self.overlay.applied().get(&CUT_KEY)?;
        let found = found.map(|bytes| Cut::decode(&bytes)).transpose();
        self.cuts.begin_epoch(found.map_err(corrupt)?, self.now);
        Ok(())
    }

    /// Notes the cut of an envelope. Returns whether there is more in the envelope than that.
    pub(crate) fn hear_cut(&mut self, envelope: &Envelope) -> bool {
        // Commands are numbered from 1, so this acknowledges none.
        let is_only_cut = matches!(envelope.body, EnvelopeBody::Acknowledgement { number: 0 });
        if is_only_cut && envelope.source == self.config.partition {
            self.cuts.requested = self.cuts.requested.max(envelope.cut);
        } else if self.cuts.interval.is_some() {
            self.cuts.heard = self.cuts.heard.max(envelope.cut);
        }
        !is_only_cut
    }

    /// Answers the announcement of an earlier cut. The maker of the latest one may have lost it with
    /// its leadership, and its successor's clock may be behind.
    pub(crate) fn correct_cut(&mut self, envelope: &Envelope) -> Result<(), ReplicaError> {
        // Two partitions with this bug would correct each other for ever.
        #[cfg(feature = "testkit")]
        if self.testkit.faults.outdated_cut {
            return Ok(());
        }
        let is_earlier = CutId::NONE < envelope.cut && envelope.cut < self.cuts.latest;
        let is_other = envelope.source != self.config.partition;
        if is_earlier && is_other && envelope.body == EMPTY && self.is_leading() {
            self.send(envelope.source, self.applied_checkpoint()?, EMPTY)?;
        }
        Ok(())
    }

    /// Begins the current batch with a cut, if it needs one.
    pub(crate) fn begin_with_cut(&mut self) {
        #[cfg(feature = "testkit")]
        if self.testkit.faults.cut_after_envelope
            && !self.queue.is_empty()
            && !self.cuts.is_next
            && !self.needs_cut_next()
        {
            return;
        }
        let is_last = self.is_uncut_next();
        let Some(cut) = self.cuts.next(self.now, is_last) else {
            return;
        };
        let mut write = Layer::default();
        write.write(Bytes::from_static(&CUT_KEY), Op::Put(cut.encode()));
        self.overlay.absorb(write);
    }

    /// Whether the next envelope in the queue comes from a partition that makes no cuts. Nobody
    /// knows where it would belong after the partition's next cut.
    fn is_uncut_next(&self) -> bool {
        let Some(Queued::Input {
            input: Input::Envelope(envelope),
            ..
        }) = self.queue.front()
        else {
            return false;
        };
        #[cfg(feature = "testkit")]
        if self.testkit.faults.cut_unmarked {
            return false;
        }
        self.cuts.interval.is_some() && envelope.cut == CutId::NONE
    }

    /// Whether the batch has to end before the next input, because that needs a cut before it.
    pub(crate) fn needs_cut_next(&self) -> bool {
        self.is_uncut_next() && !self.cuts.is_last
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = PartitionId> + use<C, E> {
        let own = self.config.partition;
        (1..=self.partition_count())
            .map(PartitionId)
            .filter(move |partition| *partition != own)
    }

    /// Tells all partitions the latest cut, if it is time.
    pub(crate) fn tell_cut(&mut self) -> Result<(), ReplicaError> {
        if !self.cuts.tells(self.now) {
            return Ok(());
        }
        let latest = self.applied_checkpoint()?;
        self.others()
            .try_for_each(|target| self.send(target, latest, EMPTY))
    }

    /// An envelope of this partition.
    pub(crate) fn envelope(&self, latest: Checkpoint, body: EnvelopeBody) -> Envelope {
        #[allow(unused_mut)]
        let mut cut = self.cuts.latest;
        #[cfg(feature = "testkit")]
        if self.testkit.faults.outdated_cut {
            cut = cut.min(CutId(1));
        }
        Envelope {
            source: self.config.partition,
            checkpoint_id: latest.id,
            generation: latest.generation,
            body,
            cut,
            channel: None,
        }
    }
}
