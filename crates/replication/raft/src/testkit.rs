//! For tests and simulations: a marker in memory, random numbers from a seed, and deliberate bugs.
//! Seed and bugs apply to the thread that sets them.

use std::cell::Cell;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::initialized::InitializedMarker;

thread_local! {
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
    static COMPACT_ENTRIES: Cell<Option<u64>> = const { Cell::new(None) };
    static FAULTS: Cell<Faults> = const { Cell::new(Faults::NONE) };
}

/// Deliberate bugs; the simulator must find each of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Faults {
    /// A vote is sent before it is durable.
    pub vote_unsynced: bool,
    /// Entries are acknowledged before they are durable.
    pub append_unsynced: bool,
    /// A leader does not step down although it receives no answers.
    pub lease_ignored: bool,
    /// A member that may have forgotten its votes may vote immediately.
    pub non_voting_votes: bool,
    /// A restored member votes without asking whether its group has run before.
    pub restored_votes: bool,
    /// A member with a truncated log votes for every candidate and forgets the entries that it had
    /// synced.
    pub memory_ignored: bool,
    /// A member that catches up is paced although commits wait for it.
    pub standstill_ignored: bool,
    /// A leader finds no successor.
    pub leader_stays: bool,
    /// A new replica becomes a voter at once.
    pub early_vote: bool,
}

impl Faults {
    /// No bugs.
    pub const NONE: Faults = Faults {
        vote_unsynced: false,
        append_unsynced: false,
        lease_ignored: false,
        non_voting_votes: false,
        restored_votes: false,
        memory_ignored: false,
        standstill_ignored: false,
        leader_stays: false,
        early_vote: false,
    };
}

/// From now on, consensus on this thread uses this seed, compacts its log after `compact_entries`
/// entries, and has these bugs.
pub fn simulate(seed: u64, compact_entries: u64, faults: Faults) {
    SEED.set(Some(seed));
    configure(compact_entries, faults);
}

/// The same without a seed, for a simulation that controls all threads.
pub fn configure(compact_entries: u64, faults: Faults) {
    COMPACT_ENTRIES.set(Some(compact_entries));
    FAULTS.set(faults);
}

pub(crate) fn compact_entries() -> Option<u64> {
    COMPACT_ENTRIES.get()
}

pub(crate) fn is_simulated() -> bool {
    SEED.get().is_some()
}

pub(crate) fn next_seed() -> Option<u64> {
    let seed = SEED.get()?;
    SEED.set(Some(seed.wrapping_add(1)));
    Some(seed)
}

pub(crate) fn faults() -> Faults {
    FAULTS.get()
}

/// A marker in memory.
#[derive(Debug, Default)]
pub struct MemoryNote(AtomicBool);

impl MemoryNote {
    /// Removes the marker.
    pub fn lose(&self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

impl InitializedMarker for MemoryNote {
    fn is_there(&self) -> io::Result<bool> {
        Ok(self.0.load(Ordering::Relaxed))
    }

    fn write(&self) -> io::Result<()> {
        self.0.store(true, Ordering::Relaxed);
        Ok(())
    }
}

/// Makes an internal check of a member's consensus fail.
pub async fn fail_a_check(member: &crate::RaftHandle) {
    let fails = member.raft.external_request(|_| panic!("on purpose"));
    // This fails if consensus has already ended.
    let _ = fails.await;
}
