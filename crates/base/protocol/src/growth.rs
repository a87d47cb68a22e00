//! Growth: the number of partitions rises while the cluster runs (docs/internals/growth.md).
//!
//! The batch in which a partition learns of a higher count has it among its writes, and no other
//! batch writes that key. So a reader of the log needs no state to find it.

use bytes::Bytes;
use prost::Message;

use crate::{DecodeError, Intent, PurgeIntent};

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

impl Intent {
    /// Whether a client's command changes what every partition has a copy of. Partition 1 refuses
    /// such a command with `RESOURCE_EXHAUSTED` while it copies that state to new partitions.
    pub const fn changes_global_state(self) -> bool {
        matches!(
            self,
            Intent::Deployment(_)
                | Intent::ResourceDeletion(_)
                | Intent::Identity(_)
                | Intent::ClusterVariable(_)
                | Intent::GlobalListener(_)
                | Intent::GlobalListenerBatch(_)
                | Intent::RetryBackoff(_)
                | Intent::JobPause(_)
                | Intent::Settings(_)
                | Intent::Clock(_)
                | Intent::Purge(PurgeIntent::Purge)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_growth_keeps_its_bytes_and_must_rise() {
        let growth = Growth {
            partition_count: 5,
            previous_count: 3,
        };
        assert_eq!(growth.to_value(), [8, 5, 16, 3].as_slice());
        assert_eq!(Growth::from_value(&[8, 5, 16, 3]).unwrap(), growth);
        for damaged in [&[][..], &[8, 5], &[8, 5, 16], &[8, 3, 16, 3]] {
            assert!(Growth::from_value(damaged).is_err(), "{damaged:?}");
        }
    }
}
