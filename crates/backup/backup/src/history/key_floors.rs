//! Keeps the keys of different timelines apart.
//!
//! A broker that starts with restored, undone or lost data counts its keys from a new *floor*, far
//! above every counter that the store knows of, and publishes it as `key-floors/{floor}.json`. The
//! distance covers work that never reached the store. A random part separates clusters that cannot
//! know of each other, such as two that were restored from different copies.
//!
//! A block-level rollback may leave no trace. So every new leader also skips the keys that could
//! have been assigned since the last entry of its log.

use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::inventory::status::BackupStatus;
use crate::limits::KEY_FLOORS_MAX;
use crate::retry::RetryPolicy;

const DIRECTORY: &str = "key-floors";
const FORMAT: Format = Format {
    name: "skep-key-floor",
    version: 1,
};
/// A key has 51 bits for its counter.
const COUNTER_END: u64 = 1 << 51;
/// The distance is this fraction of the remaining counters, so they never run out: 2^37 at first,
/// which a partition with 10,000 keys a second uses in five months.
const DISTANCE_DIVISOR: u64 = 1 << 14;
/// More keys than a partition can assign. The counters last for 70 years without a leader.
const KEYS_PER_MS: u64 = 1_000;
/// With a wrong clock, a leader skips at most this fraction of the remaining counters: a year.
const SKIP_DIVISOR: u64 = 64;
/// Counters are published in steps of this size, which the distance between floors covers.
pub const KEY_COUNTER_STEP: u64 = 1 << 35;
/// Every key is assigned to a record, or to the lease of a job that has several.
const KEYS_PER_RECORD: u64 = 2;

/// The highest published floor; 0 if there is none.
pub async fn highest_key_floor(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<u64, BackupError> {
    let listed = retry
        .run(|| list_sorted(store, DIRECTORY, KEY_FLOORS_MAX))
        .await?;
    let floors = listed.iter().filter_map(|meta| {
        let floor = meta.path.rsplit('/').next()?.strip_suffix(".json")?;
        floor.parse().ok().filter(|floor| *floor < COUNTER_END)
    });
    Ok(floors.max().unwrap_or(0))
}

/// An upper bound of the key counters that the store knows of; 0 if it knows of none.
pub async fn key_ceiling(
    store: &dyn BlobStore,
    backups: &[BackupStatus],
    retry: &RetryPolicy,
) -> Result<u64, BackupError> {
    let floor = highest_key_floor(store, retry).await?;
    let parts = backups.iter().flat_map(|backup| &backup.details);
    let records = parts.filter_map(|part| part.checkpoint_position).max();
    Ok(floor.saturating_add(records.unwrap_or(0).saturating_mul(KEYS_PER_RECORD)))
}

/// A new floor above this ceiling.
pub fn next_key_floor(ceiling: u64, random: u64) -> u64 {
    let ceiling = ceiling.min(COUNTER_END - DISTANCE_DIVISOR);
    let distance = (COUNTER_END - ceiling) / DISTANCE_DIVISOR;
    ceiling + distance + random % distance
}

/// The counter from which a leader continues, if the last entry of its log has this age.
pub fn next_key_counter(counter: u64, floor: u64, age_ms: u64) -> u64 {
    let skipped = age_ms.saturating_mul(KEYS_PER_MS);
    // Repeated restores of an old backup must not add up its age.
    let (start, skipped) = match floor > counter {
        true => (floor, skipped % KEY_COUNTER_STEP),
        false => (counter, skipped),
    };
    start + skipped.min(COUNTER_END.saturating_sub(start) / SKIP_DIVISOR)
}

/// Publishes a floor, unless the store has it.
pub async fn publish_key_floor(
    store: &dyn BlobStore,
    floor: u64,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let path = format!("{DIRECTORY}/{floor:020}.json");
    if floor > 0 && !document::exists(store, &path, retry).await? {
        retry
            .run(|| store.put(&path, document::encode(FORMAT, &floor)))
            .await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_rollback_continues_above_an_earlier_one() {
        for floor in [0, 1 << 40] {
            let [first, second] = [5_000, 6_000].map(|age| next_key_counter(7, floor, age));
            assert!(first > floor && second - first == 1_000 * KEYS_PER_MS);
        }
        let wrong_clocks = (0..500).fold(0, |counter, _| next_key_counter(counter, 0, u64::MAX));
        assert!(COUNTER_END - wrong_clocks > 1 << 39);
    }

    #[test]
    fn floors_stay_apart_and_within_a_key() {
        let mut floor = 0;
        for random in (0..10_000_u64).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15)) {
            let next = next_key_floor(floor, random);
            assert!(next - floor > 1 << 35, "{floor} to {next}");
            floor = next;
        }
        assert!(next_key_floor(u64::MAX, u64::MAX) < COUNTER_END);
    }
}
