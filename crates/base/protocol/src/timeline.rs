//! How exported records name their timeline.

/// The timeline in which a cluster's log began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimelineName {
    /// Its place in the history of a backup store. Another store may use the number again.
    pub number: u32,
    /// Random, so it differs even between clusters that share no store.
    pub id: u64,
}
