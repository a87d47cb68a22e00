//! Sends commands to other partitions through a sliding window, with go-back-N retransmission.
//!
//! **Invariants**
//! - Each acknowledgement releases further commands, so a channel is as fast as its receiver.
//! - The windows of all senders fit into the receiver's queue.

use std::collections::{BTreeMap, VecDeque};

use skep_engine::Send;
use skep_engine::tables::checkpoint::Checkpoint;
use skep_protocol::{EnvelopeBody, PartitionId};

use crate::limits::{ENVELOPES_WAITING_MAX, RESEND_MS, WINDOW_COMMANDS_MAX, WINDOW_COMMANDS_MIN};
use crate::replica::Replica;
use crate::{Consensus, Effects, ReplicaError};

/// Times that a window keeps for its age; then every second one is dropped.
const STAMPS_MAX: usize = 256;

/// The channels that wait for an answer.
#[derive(Debug, Default)]
pub(crate) struct Windows(BTreeMap<PartitionId, Window>);

#[derive(Debug, Default)]
struct Window {
    /// The numbers in the outbox.
    outbox: std::ops::Range<u64>,
    /// The sizes of its first commands, which have been sent, and their sum.
    sent: VecDeque<usize>,
    bytes: usize,
    /// The last progress or retransmission.
    active_at: i64,
    /// Whether the receiver has been silent since a retransmission.
    is_probing: bool,
    /// When the outbox first ended at a number.
    stamps: VecDeque<(u64, i64)>,
}

/// The commands that another partition has not acknowledged.
#[derive(Clone, Copy, Debug)]
pub struct Outbox {
    /// That partition.
    pub target: PartitionId,
    /// The number of the first one.
    pub first: u64,
    /// How many there are.
    pub length: u64,
    /// How long this leader has had the first one.
    pub age_ms: i64,
}

impl Window {
    fn advance(&mut self, outbox: std::ops::Range<u64>, now: i64) {
        let acknowledged = outbox.start.saturating_sub(self.outbox.start);
        if acknowledged > 0 || self.outbox.is_empty() && !outbox.is_empty() {
            let acknowledged = self.sent.len().min(acknowledged as usize);
            self.bytes -= self.sent.drain(..acknowledged).sum::<usize>();
            (self.active_at, self.is_probing) = (now, false);
        }
        if outbox.end > self.outbox.end {
            if self.stamps.len() == STAMPS_MAX {
                let pairs = self.stamps.make_contiguous().chunks(2);
                self.stamps = pairs.map(|pair| (pair[1].0, pair[0].1)).collect();
            }
            self.stamps.push_back((outbox.end, now));
        }
        while self
            .stamps
            .pop_front_if(|(end, _)| *end <= outbox.start)
            .is_some()
        {}
        self.outbox = outbox;
    }
}

impl Windows {
    fn of(&mut self, target: PartitionId, now: i64) -> &mut Window {
        self.0.entry(target).or_insert_with(|| Window {
            active_at: now,
            ..Window::default()
        })
    }

    /// Starts to wait for an answer, unless that has started already.
    pub fn expect_answer(&mut self, target: PartitionId, now: i64) {
        self.of(target, now);
    }

    /// When the next target is overdue.
    pub fn overdue_at(&self) -> Option<i64> {
        self.0
            .values()
            .map(|window| window.active_at + RESEND_MS)
            .min()
    }

    pub fn outboxes(&self, now: i64) -> Vec<Outbox> {
        let all = self.0.iter().map(|(target, window)| Outbox {
            target: *target,
            first: window.outbox.start,
            length: window.outbox.end - window.outbox.start,
            age_ms: window.stamps.front().map_or(0, |(_, since)| now - since),
        });
        all.collect()
    }
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Sends everything again: a new leader does not know what its predecessor has sent.
    pub(crate) fn resend_all(&mut self) -> Result<(), ReplicaError> {
        self.windows = Windows::default();
        self.probe_all()?;
        for target in skep_engine::targets_with_undelivered(&self.overlay.applied())? {
            self.resend_to(target)?;
        }
        Ok(())
    }

    /// Sends again to all overdue targets.
    pub(crate) fn resend_overdue(&mut self) -> Result<(), ReplicaError> {
        let overdue = self
            .windows
            .0
            .iter()
            .filter(|(_, it)| self.now - it.active_at >= RESEND_MS);
        for target in Vec::from_iter(overdue.map(|(target, _)| *target)) {
            self.resend_to(target)?;
            self.windows
                .0
                .retain(|id, window| *id != target || !window.outbox.is_empty());
            self.probe(target)?;
        }
        Ok(())
    }

    /// Goes back to the first command that is not acknowledged.
    pub(crate) fn resend_to(&mut self, target: PartitionId) -> Result<(), ReplicaError> {
        let window = self.windows.of(target, self.now);
        window.sent.clear();
        (window.bytes, window.active_at, window.is_probing) = (0, self.now, true);
        self.fill_window(target, self.applied_checkpoint()?, VecDeque::new())
    }

    /// Sends what an applied batch has added to the outboxes, and what the envelopes from the
    /// partitions in `heard` have made room for.
    pub(crate) fn slide_windows(
        &mut self,
        sends: Vec<Send>,
        heard: &[PartitionId],
        latest: Checkpoint,
    ) -> Result<(), ReplicaError> {
        let open = heard
            .iter()
            .filter(|source| self.windows.0.contains_key(source));
        let mut by_target = BTreeMap::from_iter(open.map(|source| (*source, VecDeque::new())));
        for send in sends {
            by_target.entry(send.target).or_default().push_back(send);
        }
        by_target
            .into_iter()
            .try_for_each(|(target, new)| self.fill_window(target, latest, new))
    }

    /// Commands that are not among the `new` ones are read from the state.
    fn fill_window(
        &mut self,
        target: PartitionId,
        latest: Checkpoint,
        mut new: VecDeque<Send>,
    ) -> Result<(), ReplicaError> {
        let outbox = skep_engine::outbox(&self.overlay.applied(), target)?;
        let senders = self.partition_count() as usize;
        let window = self.windows.of(target, self.now);
        window.advance(outbox.clone(), self.now);
        let length_max = match window.is_probing {
            true => WINDOW_COMMANDS_MIN,
            false => (ENVELOPES_WAITING_MAX / senders).min(WINDOW_COMMANDS_MAX),
        };
        let bytes_max = self.config.limits.layer_bytes() / senders;
        for number in outbox.take(length_max).skip(window.sent.len()) {
            let window = self.windows.of(target, self.now);
            if window.bytes > bytes_max {
                break;
            }
            let command = match new.pop_front_if(|send| send.number == number) {
                Some(send) => send.command,
                None => skep_engine::outbox_command(&self.overlay.applied(), target, number)?,
            };
            let bytes = command.value.encoded_len();
            window.sent.push_back(bytes);
            window.bytes += bytes;
            self.send(target, latest, EnvelopeBody::Command { number, command })?;
        }
        Ok(())
    }
}
