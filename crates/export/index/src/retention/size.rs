//! Keeps an index within its configured limit, and says beforehand when its capacity is too small.

use std::time::{Duration, Instant};

use tracing::warn;

use super::forecast::Forecast;
use super::sample::{Sample, draw};
use super::truncate::truncate_large;
use super::{Capacity, Needs, before, expire_some, view};
use crate::IndexError;
use crate::limits::{DEAD_SHARE, SAMPLES, TRUNCATION_REPORTED};
use crate::snapshot::LivePart;
use crate::storage::Shared;

/// The share of the capacity that live rows may take.
const LIVE: f64 = 1.0 - 1.0 / DEAD_SHARE as f64;
/// The share of that which remains after a deletion, so that the next one is not soon.
const REMAINING: f64 = 0.95;

/// History will not stay for its retention period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shortfall {
    /// The age that it will reach at the recent rate.
    pub age: Duration,
    /// What would be enough.
    pub needs: Needs,
    /// Whether the deletions have begun.
    pub has_begun: bool,
}

/// What retention has found.
#[derive(Debug, Clone, Copy, Default)]
pub struct Usage {
    /// The partition of the index.
    pub partition: u32,
    /// When it was rebuilt without its history, if that is recent.
    pub lost_until: Option<i64>,
    /// When the oldest root instance ended, in epoch milliseconds.
    pub oldest_end: Option<i64>,
    /// The bytes that the files may take.
    pub capacity: Option<u64>,
    /// Known once half of them are in use.
    pub shortfall: Option<Shortfall>,
    truncated: Option<(i64, Instant)>,
}

impl Usage {
    /// The last root instance that has recently lost its earlier steps.
    pub fn truncated(&self) -> Option<i64> {
        let (root, at) = self.truncated?;
        (at.elapsed() < TRUNCATION_REPORTED).then_some(root)
    }
}

/// The live bytes, with samples of them if they fill half of the room.
fn survey(shared: &Shared, room: u64) -> Result<(u64, Vec<Sample>), IndexError> {
    let (snapshot, _) = view(shared);
    let bytes = snapshot.parts.iter().map(LivePart::live_bytes).sum();
    match bytes > room / 2 {
        true => Ok((bytes, draw(shared, &snapshot, bytes)?)),
        false => Ok((bytes, Vec::new())),
    }
}

/// Says what the capacity will cost, and deletes nothing.
pub(super) fn foresee(shared: &Shared, capacity: &Capacity, now: i64) -> Result<(), IndexError> {
    let (bytes, samples) = survey(shared, room(shared, capacity))?;
    note_shortfall(shared, capacity, (bytes, &samples), now, false);
    Ok(())
}

/// The bytes that live rows may take.
fn room(shared: &Shared, capacity: &Capacity) -> u64 {
    (capacity.bytes(&shared.settings) as f64 * LIVE) as u64
}

fn note_shortfall(
    shared: &Shared,
    capacity: &Capacity,
    (bytes, samples): (u64, &[Sample]),
    now: i64,
    begins: bool,
) {
    let forecast = Forecast::new(samples, now);
    let needed = bytes as f64 * forecast.size().max(1.0) / (LIVE * REMAINING);
    let share = room(shared, capacity) as f64 * REMAINING / bytes as f64;
    let shortfall = &mut shared.lock().usage.shortfall;
    *shortfall = forecast.age_within(share).map(|age| Shortfall {
        age,
        needs: capacity.needs(&shared.settings, needed as u64),
        has_begun: begins || shortfall.is_some_and(|it| it.has_begun),
    });
}

/// Deletes what exceeds the capacity: the steps of very large instances, and then, only if the
/// operator has set a size limit, the oldest history.
pub fn fit(shared: &Shared, capacity: &Capacity, now: i64) -> Result<(), IndexError> {
    let settings = &shared.settings;
    shared.lock().usage.capacity = Some(capacity.bytes(settings));
    let room = room(shared, capacity);
    let (mut bytes, mut samples) = survey(shared, room)?;
    let truncated = match bytes > room {
        true => truncate_large(shared, &samples)?,
        false => Vec::new(),
    };
    if let Some(root) = truncated.last() {
        shared.lock().usage.truncated = Some((*root, Instant::now()));
        (bytes, samples) = survey(shared, room)?;
    }
    // A fast loop has already written more, for which the others must not give way.
    let is_other = |it: &&Sample| it.root.is_none_or(|root| !truncated.contains(&root));
    let others = samples.iter().filter(is_other);
    let part = others.clone().count() as f64 / SAMPLES as f64;
    let share = room as f64 * REMAINING / bytes as f64;
    let surplus = ((part - share) * SAMPLES as f64).ceil() as usize;
    let end = others.filter_map(|it| it.end).take(surplus).last();
    let end = end.filter(|_| settings.resources.is_none() && part * bytes as f64 > room as f64);
    note_shortfall(shared, capacity, (bytes, &samples), now, end.is_some());
    if let Some(end) = end {
        warn!(directory = %shared.directory.display(), ended_until_ms = end, "the index is full; deleting the oldest history that no exporter holds");
        while expire_some(shared, &before("endDate", end), end, settings.hold.get().1)? {}
    }
    Ok(())
}
