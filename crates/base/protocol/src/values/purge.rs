//! The deletion of all data of a cluster in test mode.

/// A purge.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Purge {
    /// Its number, counted from 1 by the first partition.
    #[prost(uint64, tag = "1")]
    pub change_id: u64,
    /// When it began on the first partition, in epoch milliseconds.
    #[prost(int64, tag = "2")]
    pub started_at: i64,
    /// In a marker: the sending partition.
    #[prost(uint32, tag = "3")]
    pub source: u32,
    /// In a marker: the number of the last command that the channel carried before the purge.
    #[prost(uint64, tag = "4")]
    pub last_stale: u64,
    /// In a status: the last purge that the partition has completed, or 0.
    #[prost(uint64, tag = "5")]
    pub completed: u64,
}
