//! Applies committed entries: the epoch fence, and the effects of this replica's own proposals.

use std::collections::BTreeMap;

use skep_engine::tables::checkpoint::{self, Checkpoint};
use skep_engine::tables::prefix;
use skep_protocol::{BatchHeader, CheckpointId, EnvelopeBody, LogEntry, Response, WriteOp};
use skep_state::{KeyBytes, Op};
use tracing::debug;

use crate::dry_run::Held;
use crate::leader::{InFlight, Leadership};
use crate::replica::Replica;
use crate::{Consensus, Effects, LocalPosition, ReplicaError};

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Applies one committed entry.
    pub(crate) fn apply(
        &mut self,
        log_id: LocalPosition,
        entry: &[u8],
    ) -> Result<(), ReplicaError> {
        // The first entry of all has index 0, and so does an empty store.
        assert!(
            log_id.index > self.local.index || self.local == LocalPosition::default(),
            "entry {} is delivered after entry {}",
            log_id.index,
            self.local.index
        );
        self.local = log_id;
        if entry.is_empty() {
            return Ok(());
        }
        self.log_bytes_since_rotation += entry.len();
        let unreadable = |source| ReplicaError::Entry {
            index: log_id.index,
            source,
        };
        match LogEntry::decode_header(entry).map_err(unreadable)? {
            None => match LogEntry::decode(entry).map_err(unreadable)? {
                LogEntry::Epoch(epoch) => self.begin_epoch(epoch),
                LogEntry::Batch(_) => unreachable!("an entry without a batch header is no batch"),
            },
            Some(header) if self.is_fenced(&header) => {
                debug!(
                    epoch = header.epoch.0,
                    sequence = header.sequence.0,
                    "ignored a batch of a former leader"
                );
                Ok(())
            }
            Some(header) => self.apply_batch(log_id, &header, entry),
        }
    }

    /// Whether a batch was evaluated on a state other than the one it would be applied to.
    fn is_fenced(&self, header: &BatchHeader) -> bool {
        #[cfg(feature = "testkit")]
        if self.testkit.faults.fence_off {
            return false;
        }
        !header.follows(self.applied.epoch(), self.applied.sequence())
    }

    fn apply_batch(
        &mut self,
        log_id: LocalPosition,
        header: &BatchHeader,
        entry: &[u8],
    ) -> Result<(), ReplicaError> {
        let own = self.take_in_flight(header);
        let records = match own {
            Some(_) => {
                self.overlay.apply_pending();
                None
            }
            None => Some(self.apply_foreign(log_id, entry)?),
        };
        let last = match (&own, records) {
            (Some((_, last_position)), _) => *last_position,
            (None, records) => header.first_position.0 + records.unwrap_or(0) as i64 - 1,
        };
        self.applied.sequence = header.sequence.0;
        self.applied.epoch = header.epoch.0;
        self.applied.position = last;
        self.applied.time = header.time;
        self.applied.apply(&mut self.overlay);
        if header.checkpoint != CheckpointId::NONE {
            self.freeze(header.checkpoint)?;
        }
        self.drop_ended_views()?;
        // Only a batch without records can be a barrier.
        if last < header.first_position.0 {
            self.apply_fence()?;
            self.apply_feature_level()?;
        }
        match own {
            Some((batch, _)) => self.take_effect(batch),
            None => {
                self.undelivered.applied(header.sequence, &mut self.effects);
                Ok(())
            }
        }
    }

    /// Takes the batch in flight that this header belongs to, with the position of its last record.
    fn take_in_flight(&mut self, header: &BatchHeader) -> Option<(InFlight, i64)> {
        let Leadership::Leading(leading) = &mut self.leadership else {
            return None;
        };
        if leading.epoch != header.epoch || leading.in_flight.front()?.sequence != header.sequence {
            return None;
        }
        let batch = leading.in_flight.pop_front()?;
        let last = batch.last_position.0;
        Some((batch, last))
    }

    /// Applies a batch that another leader evaluated, or this replica before a restart; returns the
    /// number of its records.
    fn apply_foreign(
        &mut self,
        log_id: LocalPosition,
        entry: &[u8],
    ) -> Result<usize, ReplicaError> {
        let batch = LogEntry::changes(entry, |key| KeyBytes::from(key));
        let batch = batch.map_err(|source| ReplicaError::Entry {
            index: log_id.index,
            source,
        })?;
        self.channels.is_published &= batch
            .writes
            .iter()
            .all(|(key, _)| key[..] != [prefix::CHANNEL_LOSS]);
        self.overlay.apply(
            batch
                .writes
                .into_iter()
                .map(|(key, op)| (key, into_layer(op))),
        );
        Ok(batch.records)
    }

    /// Releases the answers and messages of a batch that has been applied.
    pub(crate) fn take_effect(&mut self, batch: InFlight) -> Result<(), ReplicaError> {
        let took = batch.proposed.elapsed();
        self.metrics.committed(took);
        self.admission.committed(took);
        drop(batch.reservations);
        self.effects.applied(&batch.activity);
        self.answer(batch.responses, batch.dry_runs);
        // A resynchronisation is always acknowledged.
        self.channels.is_published &= batch.acknowledgements.is_empty();
        if !batch.sends.is_empty() || !batch.heard.is_empty() || !batch.acknowledgements.is_empty()
        {
            let latest = self.applied_checkpoint()?;
            self.slide_windows(batch.sends, &batch.heard, latest)?;
            // They are cumulative, so the last one for each partition is enough.
            for (target, number) in BTreeMap::from_iter(batch.acknowledgements) {
                let latest = self.acknowledgement_tag(latest);
                let body = EnvelopeBody::Acknowledgement { number };
                self.send(target, latest, body)?;
            }
        }
        for (job_type, tenant) in &batch.jobs_available {
            self.effects.jobs_available(job_type, tenant);
        }
        if batch.checkpoint != CheckpointId::NONE {
            self.begin_upload(batch.checkpoint);
        }
        Ok(())
    }

    /// Sends answers whose evaluations have seen nothing that is not applied.
    pub(crate) fn answer(&mut self, responses: Vec<Response>, dry_runs: Vec<Held>) {
        for response in responses {
            self.effects.respond(response);
        }
        dry_runs.into_iter().for_each(Held::release);
    }

    /// The checkpoint id that an acknowledgement carries. Without it, a consistent cut could lose
    /// the acknowledged message.
    fn acknowledgement_tag(&self, latest: Checkpoint) -> Checkpoint {
        #[cfg(feature = "testkit")]
        if self.testkit.faults.untagged_acknowledgement {
            return Checkpoint {
                id: CheckpointId::NONE,
                ..latest
            };
        }
        latest
    }

    /// The latest applied checkpoint.
    pub(crate) fn applied_checkpoint(&self) -> Result<Checkpoint, ReplicaError> {
        Ok(checkpoint::latest(&self.overlay.applied())?)
    }
}

/// A write of a batch as one of the state.
pub fn into_layer(op: WriteOp) -> Op {
    match op {
        WriteOp::Insert(value) => Op::Insert(value),
        WriteOp::Put(value) => Op::Put(value),
        WriteOp::Delete => Op::Delete,
    }
}
