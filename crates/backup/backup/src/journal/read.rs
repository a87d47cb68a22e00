//! Replays the planned part of the log archive, for a restore or a step of a standby.

use bytes::Bytes;
use skep_blob::BlobRef;
use skep_protocol::{CutId, Epoch, Position, Sequence};

use crate::format::manifest::PartitionManifest;
use crate::ids::PartitionId;
use crate::journal::moment::{Moment, Stretch, shown};
use crate::journal::place::LogPlace;
use crate::journal::reader::{End, OnGap, Outcome, Progress, Reader, Start};
use crate::journal::recent::{RecentSegments, Segments};
use crate::restore::partition::SinkError;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// Receives the batches of a journal, as encoded log entries.
pub type Emit<'a> = dyn FnMut(Bytes) -> Result<(), SinkError> + Send + 'a;

/// The progress of a partition at a moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reached {
    /// Epoch of the last leader.
    pub epoch: Epoch,
    /// Sequence of its last batch.
    pub sequence: Sequence,
    /// Position of the last record.
    pub position: Position,
    /// The partition's clock, in epoch milliseconds.
    pub time: i64,
    /// The latest cut before the moment, or [`CutId::NONE`].
    pub cut: CutId,
    /// Number of batches that were passed on.
    pub batches: u64,
    /// Their length.
    pub bytes: u64,
}

impl Reached {
    fn of(manifest: &PartitionManifest) -> Reached {
        Reached {
            epoch: Epoch(manifest.identity.epoch),
            sequence: Sequence(0),
            position: Position(manifest.identity.checkpoint_position as i64),
            time: manifest.restored_time_ms() as i64,
            cut: CutId::NONE,
            batches: 0,
            bytes: 0,
        }
    }

    async fn replay(
        &mut self,
        source: Segments<'_>,
        stretch: &Stretch,
        partition: PartitionId,
        emit: &mut Emit<'_>,
    ) -> Result<(), RestoreError> {
        let part = stretch.part(partition);
        let part = part.ok_or_else(|| self.damaged(partition, "nothing of it is stored"))?;
        if (part.start.epoch, part.start.position) != (self.epoch, self.position) {
            let timeline = &stretch.timeline;
            let detail = format!("that of timeline {timeline} does not begin where the state ends");
            return Err(self.damaged(partition, &detail));
        }
        let (start, end) = (Start::Place(part.start), End::Cut(stretch.cut));
        let mut reader =
            Reader::new(part.journal.clone(), start, end, OnGap::Stop).within(&part.names);
        loop {
            let mut visit = |entry: Bytes, after: &Progress| {
                self.batches += 1;
                self.bytes += entry.len() as u64;
                self.is_at(&after.place);
                emit(entry).map_err(|error| error.detail)
            };
            let outcome = reader.read(source, usize::MAX, &mut visit).await?;
            if let Some(progress) = reader.progress() {
                self.is_at(&progress.place);
            }
            return match outcome {
                Outcome::More => continue,
                Outcome::Reached => Ok(()),
                Outcome::Exhausted => Err(self.damaged(partition, &reader.missing())),
                Outcome::Gap(reason) => Err(self.damaged(partition, &reason)),
                Outcome::Rejected(detail) => Err(RestoreError::Sink { partition, detail }),
            };
        }
    }

    /// Says up to when the journal is whole, so that the operator can restore that moment.
    fn damaged(&self, partition: PartitionId, detail: &str) -> RestoreError {
        let whole = match self.cut {
            CutId::NONE => String::new(),
            cut => format!("; it is whole up to {}", shown(cut.0.max(0) as u64)),
        };
        let detail = format!("{detail}{whole}");
        RestoreError::JournalDamaged { partition, detail }
    }

    fn is_at(&mut self, place: &LogPlace) {
        self.epoch = place.epoch;
        self.sequence = place.sequence;
        self.position = place.position;
        self.time = place.time;
        self.cut = self.cut.max(place.cut);
    }
}

/// Passes on every batch of a partition between the base of a moment and its cut: each once, in
/// order, without those that no replica applies.
pub async fn read_journal(
    store: &BlobRef,
    moment: &Moment,
    partition: PartitionId,
    retry: &RetryPolicy,
    emit: &mut Emit<'_>,
) -> Result<Reached, RestoreError> {
    let manifest = moment.manifest(partition).ok_or_else(|| {
        RestoreError::Internal(format!("the backup has no partition {partition}"))
    })?;
    let source = Segments {
        store: &**store,
        recent: &RecentSegments::default(),
        retry,
    };
    let mut reached = Reached::of(manifest);
    let is_before_growth = |stretch: &&Stretch| stretch.part(partition).is_none();
    for stretch in moment.stretches.iter().skip_while(is_before_growth) {
        reached.replay(source, stretch, partition, emit).await?;
    }
    Ok(reached)
}

/// The same for a stretch that continues a standby's state.
pub(crate) async fn read_stretch(
    store: &BlobRef,
    (stretch, recent): (&Stretch, &RecentSegments),
    partition: PartitionId,
    retry: &RetryPolicy,
    emit: &mut Emit<'_>,
) -> Result<Reached, RestoreError> {
    let missing = || RestoreError::Internal(format!("the log has no partition {partition}"));
    let start = stretch.part(partition).ok_or_else(missing)?.start;
    let mut reached = Reached {
        epoch: start.epoch,
        sequence: start.sequence,
        position: start.position,
        time: start.time,
        cut: start.cut,
        batches: 0,
        bytes: 0,
    };
    let source = Segments {
        store: &**store,
        recent,
        retry,
    };
    reached.replay(source, stretch, partition, emit).await?;
    Ok(reached)
}
