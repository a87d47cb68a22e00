//! Decides which part of the log has to be kept, and tracks its size.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use tokio::time::Instant;

/// Log to keep for a member that is behind. Beyond this, the member gets a snapshot, which costs
/// less than so much disk space on every node.
pub(crate) const KEPT_BYTES_MAX: u64 = 512 << 20;

/// Log to keep for a member that is installing a snapshot; otherwise it would be too far behind
/// again afterwards. Under full load, a partition writes this much in some minutes.
const HELD_BYTES_MAX: u64 = 4 << 30;

/// If such a member makes no progress for this long, no log is kept for it any more.
const HELD_IN_VAIN: Duration = Duration::from_secs(60);

/// Precision of the recorded sizes.
const STEP_BYTES: u64 = 1 << 20;

/// What other members may still need.
pub(crate) struct Kept {
    /// Entries from this index on are kept. The leader learns it from the members'
    /// acknowledgements, and sends it to the others.
    from: AtomicU64,
    sizes: Mutex<Sizes>,
    /// On the leader: members that are installing a snapshot, or catching up after it.
    holds: Mutex<BTreeMap<u64, Hold>>,
    bytes_max: u64,
    entries_max: u64,
}

struct Hold {
    /// Index of the first entry to keep.
    from: u64,
    /// When the member last made progress, or its snapshot was last in transfer.
    useful_at: Instant,
    fetching: bool,
}

/// Keeps the log for a member while it fetches a snapshot.
pub(crate) struct Fetching<'a> {
    kept: &'a Kept,
    member: u64,
}

impl Drop for Fetching<'_> {
    fn drop(&mut self) {
        if let Some(hold) = self.kept.holds().get_mut(&self.member) {
            hold.fetching = false;
        }
    }
}

#[derive(Default)]
struct Sizes {
    /// Bytes delivered since the start.
    total: u64,
    /// Index of the last entry.
    last: u64,
    /// Index of an entry and the total bytes up to it, about once per step; oldest first.
    steps: VecDeque<(u64, u64)>,
}

impl Kept {
    /// A group with one member keeps nothing for others. With more members, everything is kept
    /// until their progress is known.
    pub fn new(is_alone: bool, (bytes_max, entries_max): (u64, u64)) -> Self {
        let from = if is_alone { u64::MAX } else { 0 };
        Self {
            from: AtomicU64::new(from),
            sizes: Mutex::default(),
            holds: Mutex::default(),
            bytes_max,
            entries_max,
        }
    }

    pub fn from(&self) -> u64 {
        self.from.load(Ordering::Acquire)
    }

    pub fn set_from(&self, index: u64) {
        self.from.store(index, Ordering::Release);
    }

    /// Follows a change of the membership: the first other member may need any entry.
    pub fn set_alone(&self, is_alone: bool) {
        self.set_from(if is_alone { u64::MAX } else { 0 });
    }

    fn holds(&self) -> MutexGuard<'_, BTreeMap<u64, Hold>> {
        self.holds.lock()
    }

    /// Keeps the log from this entry on for a member that fetches a snapshot.
    pub fn hold(&self, member: u64, from: u64) -> Fetching<'_> {
        let hold = Hold {
            from,
            useful_at: Instant::now(),
            fetching: true,
        };
        self.holds().insert(member, hold);
        Fetching { kept: self, member }
    }

    /// Notes that the member is reachable.
    pub fn still_needed(&self, member: u64) {
        if let Some(hold) = self.holds().get_mut(&member) {
            hold.useful_at = Instant::now();
        }
    }

    /// On the leader: notes that the member has the entries before `next`.
    pub fn has_up_to(&self, member: u64, next: u64) {
        let mut holds = self.holds();
        let Some(hold) = holds.get_mut(&member) else {
            return;
        };
        if next > hold.from {
            hold.from = next;
            hold.useful_at = Instant::now();
        }
        let nearly = self
            .too_old(self.bytes_max / 2)
            .max(self.too_many(self.entries_max / 2));
        let caught_up = !hold.fetching && hold.from >= nearly;
        if caught_up || hold.useful_at.elapsed() > HELD_IN_VAIN {
            holds.remove(&member);
        }
    }

    /// Counts a delivered entry.
    pub fn count(&self, index: u64, bytes: u64) {
        let mut sizes = self.sizes.lock();
        sizes.total += bytes;
        sizes.last = index;
        let total = sizes.total;
        let noted = sizes.steps.back().map_or(0, |(_, bytes)| *bytes);
        if total - noted >= STEP_BYTES {
            sizes.steps.push_back((index, total));
            while let Some((_, bytes)) = sizes.steps.front()
                && total - bytes > HELD_BYTES_MAX + STEP_BYTES
                && sizes.steps.len() > 1
            {
                sizes.steps.pop_front();
            }
        }
    }

    /// Bytes delivered since the start.
    pub fn total(&self) -> u64 {
        let sizes = self.sizes.lock();
        sizes.total
    }

    /// Index of the last delivered entry; 0 if there was none since the start.
    pub fn last(&self) -> u64 {
        let sizes = self.sizes.lock();
        sizes.last
    }

    /// Index before which other members need no entries: they have them, or there are too many.
    pub fn unneeded_before(&self) -> u64 {
        let too_much = self
            .too_old(self.bytes_max)
            .max(self.too_many(self.entries_max));
        let unneeded = self.from().max(too_much);
        let holds = self.holds();
        let useful = holds
            .values()
            .filter(|hold| hold.useful_at.elapsed() <= HELD_IN_VAIN);
        let held = useful.map(|hold| hold.from).min();
        match held {
            Some(held) => unneeded.min(held.max(self.too_old(HELD_BYTES_MAX))),
            None => unneeded,
        }
    }

    /// Index before which all entries are followed by at least this many entries.
    fn too_many(&self, entries_max: u64) -> u64 {
        let sizes = self.sizes.lock();
        (sizes.last + 1).saturating_sub(entries_max)
    }

    /// Index before which all entries are followed by at least this many bytes.
    fn too_old(&self, bytes_max: u64) -> u64 {
        let sizes = self.sizes.lock();
        // The sizes are in ascending order.
        let old = sizes
            .steps
            .partition_point(|(_, bytes)| sizes.total - bytes >= bytes_max);
        old.checked_sub(1).map_or(0, |last| sizes.steps[last].0 + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_of_the_log_is_kept_for_a_member_during_catch_up() {
        let kept = Kept::new(false, (KEPT_BYTES_MAX, 10_000));
        kept.set_from(500);
        let count = |indexes: std::ops::Range<u64>| {
            indexes.for_each(|index| kept.count(index, STEP_BYTES));
        };
        count(0..600);
        let fetching = kept.hold(2, 50);
        count(600..2_000);
        kept.has_up_to(2, 51);
        assert_eq!(kept.unneeded_before(), 51);
        drop(fetching);
        kept.has_up_to(2, 1_000);
        assert_eq!(kept.unneeded_before(), 1_000);
        kept.has_up_to(2, 1_990);
        assert_eq!(kept.unneeded_before(), 1_488);
        let _fetching = kept.hold(2, 1_900);
        count(2_000..9_000);
        assert_eq!(kept.unneeded_before(), 9_000 - 4_096);
        assert!(kept.sizes.lock().steps.len() < 4_200);
    }

    #[test]
    fn entries_may_be_bounded_too() {
        let kept = Kept::new(false, (KEPT_BYTES_MAX, 10));
        (0..100).for_each(|index| kept.count(index, 1));
        assert_eq!(kept.unneeded_before(), 90);
    }

    #[test]
    fn entries_are_kept_for_members_that_lack_them_up_to_the_bound() {
        let bounds = (KEPT_BYTES_MAX, u64::MAX);
        let kept = Kept::new(false, bounds);
        assert_eq!(kept.unneeded_before(), 0);
        for index in 0..600 {
            kept.count(index, STEP_BYTES);
        }
        // The last 512 of 600 entries, one MiB each.
        assert_eq!(kept.unneeded_before(), 88);
        kept.set_from(500);
        assert_eq!(kept.unneeded_before(), 500);
        assert_eq!(Kept::new(true, bounds).unneeded_before(), u64::MAX);
    }
}
