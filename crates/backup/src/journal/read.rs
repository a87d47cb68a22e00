//! Reads the journal behind a base, up to the cut of a moment.
//!
//! Several segments are read and unpacked ahead, and passed on in order. If one is damaged or gone,
//! others with the same entries are tried, since two leaders may have stored them.

use bytes::Bytes;
use futures::{StreamExt, stream};
use skep_blob::BlobRef;
use skep_protocol::{CutId, DecodeError, Epoch, LogEntry, Position, Sequence};

use crate::format::manifest::PartitionManifest;
use crate::ids::PartitionId;
use crate::journal::moment::{Moment, Part, Stretch, shown};
use crate::journal::names::{SegmentName, cover};
use crate::journal::place::{Effect, LogPlace};
use crate::journal::recent::RecentSegments;
use crate::journal::segment::Segment;
use crate::limits::SEGMENT_READS;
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
    let manifest = moment.base.partition(partition).ok_or_else(|| {
        RestoreError::Internal(format!("the backup has no partition {partition}"))
    })?;
    let mut reading = Reading {
        store,
        retry,
        partition,
        recent: &RecentSegments::default(),
        reached: Reached::of(manifest),
        emit,
    };
    for stretch in &moment.stretches {
        reading.read(stretch).await?;
    }
    Ok(reading.reached)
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
    let reached = Reached {
        epoch: start.epoch,
        sequence: start.sequence,
        position: start.position,
        time: start.time,
        cut: start.cut,
        batches: 0,
        bytes: 0,
    };
    let mut reading = Reading {
        store,
        recent,
        retry,
        partition,
        reached,
        emit,
    };
    reading.read(stretch).await?;
    Ok(reading.reached)
}

struct Reading<'a, 'e> {
    recent: &'a RecentSegments,
    store: &'a BlobRef,
    retry: &'a RetryPolicy,
    partition: PartitionId,
    reached: Reached,
    emit: &'a mut Emit<'e>,
}

/// Why a segment was not followed to its end.
enum Stop {
    /// The cut is reached.
    Cut,
    /// The segment is of no use.
    Unfit(String),
    /// The receiver of the batches has failed.
    Sink(SinkError),
}

impl From<DecodeError> for Stop {
    fn from(error: DecodeError) -> Stop {
        Stop::Unfit(error.to_string())
    }
}

impl Reading<'_, '_> {
    async fn read(&mut self, stretch: &Stretch) -> Result<(), RestoreError> {
        let timeline = &stretch.timeline;
        let part = stretch.part(self.partition);
        let part = part.ok_or_else(|| self.damaged("nothing of it is stored".to_owned()))?;
        let mut place = part.start;
        if (place.epoch, place.position) != (self.reached.epoch, self.reached.position) {
            let detail = format!("that of timeline {timeline} does not begin where the state ends");
            return Err(self.damaged(detail));
        }
        let mut unfit: Vec<SegmentName> = Vec::new();
        let mut damage: Option<String> = None;
        loop {
            let left = part.names.iter().copied();
            let left: Vec<_> = left.filter(|name| !unfit.contains(name)).collect();
            let followed = self.follow_all((part, stretch.cut), &left, &mut place);
            let Some((name, detail)) = followed.await? else {
                return Ok(());
            };
            let Some(name) = name else {
                return Err(self.damaged(damage.unwrap_or(detail)));
            };
            // Perhaps another leader has stored the same entries.
            let path = name.path(&part.journal);
            damage.get_or_insert(format!("{path}: {detail}"));
            unfit.push(name);
        }
    }

    /// Follows the journal from this place on. Returns `None` at the cut; otherwise the segment that
    /// is of no use and why, or only what is missing.
    async fn follow_all(
        &mut self,
        (part, cut): (&Part, CutId),
        names: &[SegmentName],
        place: &mut LogPlace,
    ) -> Result<Option<(Option<SegmentName>, String)>, RestoreError> {
        let (store, retry, partition) = (self.store, self.retry, self.partition);
        let recent = self.recent;
        let reads = stream::iter(cover(names, place.next.0)).map(|name| async move {
            let read = recent.read(&**store, &part.journal, name, retry);
            (name, read.await)
        });
        let mut reads = std::pin::pin!(reads.buffered(SEGMENT_READS));
        while let Some((name, read)) = reads.next().await {
            let followed = match read? {
                Ok(segment) => self.follow(&segment, cut, place),
                Err(damage) => Err(Stop::Unfit(damage)),
            };
            match followed {
                Ok(()) => {}
                Err(Stop::Cut) => return Ok(None),
                Err(Stop::Unfit(detail)) => return Ok(Some((Some(name), detail))),
                Err(Stop::Sink(error)) => {
                    let detail = error.detail;
                    return Err(RestoreError::Sink { partition, detail });
                }
            }
        }
        let missing = format!("entry {} is not stored", place.next);
        Ok(Some((None, missing)))
    }

    /// Passes on the batches of a segment from this place on. The place is always behind the last
    /// entry that was passed on.
    fn follow(&mut self, segment: &Segment, cut: CutId, place: &mut LogPlace) -> Result<(), Stop> {
        #[cfg(feature = "testkit")]
        if crate::journal::testkit::overlaps_are_read_again() {
            *place = segment.begin;
        }
        let mut walk = segment.walk();
        walk.pass_until(place.next)?;
        if !walk.place.is_same(place) {
            let detail = "it does not follow the entries before it";
            return Err(Stop::Unfit(detail.to_owned()));
        }
        let cuts = segment.cuts.iter().filter(|one| one.index >= place.next);
        let end = cuts.filter(|one| one.id >= cut).map(|one| one.index).next();
        while end != Some(walk.place.next) {
            let Some((entry, effect)) = walk.pass()? else {
                return Ok(());
            };
            if effect == Effect::Batch {
                let entry = LogEntry::pack(entry.bytes())?;
                self.reached.batches += 1;
                self.reached.bytes += entry.len() as u64;
                (self.emit)(entry).map_err(Stop::Sink)?;
            }
            *place = walk.place;
            self.reached.is_at(place);
        }
        Err(Stop::Cut)
    }

    /// Says up to when the journal is whole, so that the operator can restore that moment.
    fn damaged(&self, detail: String) -> RestoreError {
        let whole = match self.reached.cut {
            CutId::NONE => String::new(),
            cut => format!("; it is whole up to {}", shown(cut.0.max(0) as u64)),
        };
        RestoreError::JournalDamaged {
            partition: self.partition,
            detail: format!("{detail}{whole}"),
        }
    }
}
