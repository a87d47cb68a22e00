//! The fence that stops a partition while another site takes over (docs/internals/fence.md).

use prost::Message;

/// Where a partition's state has its fence: below the prefix of the checkpoints, which backups and
/// restores leave out.
pub const FENCE_KEY: [u8; 2] = [82, 2];

/// A fence, or its removal. The higher of two values is the later one; the default is no fence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct Fence {
    /// The revision of the backup store's history that has caused it.
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    /// Whether the partition may work again.
    #[prost(bool, tag = "2")]
    pub is_lifted: bool,
}

impl Fence {
    /// The fence of a revision.
    pub const fn at(revision: u64) -> Fence {
        Fence {
            revision,
            is_lifted: false,
        }
    }

    /// Lifts the fences up to a revision.
    pub const fn lifted(revision: u64) -> Fence {
        Fence {
            revision,
            is_lifted: true,
        }
    }

    /// Whether it stops the partition.
    pub const fn is_on(self) -> bool {
        self.revision > 0 && !self.is_lifted
    }
}
