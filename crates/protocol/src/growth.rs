//! Growth: the number of partitions rises while the cluster runs (docs/internals/growth.md).
//!
//! The batch in which a partition learns of a higher count has it among its writes, and no other
//! batch writes that key. So a reader of the log needs no state to find it.

use bytes::Bytes;
use prost::Message;

use crate::DecodeError;

/// Where a partition's state has its latest [`Growth`]. A cluster that never grew has none.
pub const GROWTH_KEY: [u8; 1] = [87];

/// A rise of the number of partitions.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Growth {
    /// The number of partitions from this batch on.
    #[prost(uint32, tag = "1")]
    pub partition_count: u32,
    /// The number before it.
    #[prost(uint32, tag = "2")]
    pub previous_count: u32,
}

impl Growth {
    /// The value below [`GROWTH_KEY`].
    pub fn to_value(self) -> Bytes {
        self.encode_to_vec().into()
    }

    /// Decodes the value below [`GROWTH_KEY`].
    pub fn from_value(bytes: &[u8]) -> Result<Growth, DecodeError> {
        let growth =
            Growth::decode(bytes).map_err(|error| DecodeError::invalid("growth", error))?;
        if !(1..growth.partition_count).contains(&growth.previous_count) {
            return Err(DecodeError::invalid("growth", "its count does not rise"));
        }
        Ok(growth)
    }
}
