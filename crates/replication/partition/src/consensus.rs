//! The replica's interface to consensus, implemented by the crate `raft` and by the simulator.

use bytes::Bytes;
use skep_protocol::Index;

/// Agreement on the order of entries.
pub trait Consensus: Send {
    /// Proposes one entry; never blocks. Later events report the outcome.
    fn propose(&mut self, entry: Bytes);

    /// Reports that the state up to and including `index` is durable in this replica's store, so
    /// the log up to there may be compacted.
    fn state_durable(&mut self, index: Index);

    /// Like [`Consensus::state_durable`], but compacts the log however little that frees.
    fn release_log(&mut self, _index: Index) {}

    /// Reports that the replica has taken in `bytes` more of committed entries, so more may be
    /// delivered.
    fn taken(&mut self, bytes: usize) {
        let _ = bytes;
    }
}

/// Why a proposal was not appended to the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unproposed {
    /// This node is not the leader, or cannot confirm that it still is.
    NotLeader,
    /// The disk has no space for the log.
    DiskFull,
    /// The proposal is too large, or too many bytes are in flight.
    TooMuch,
}

/// Events that consensus sends to a replica, in order.
#[derive(Debug, Clone, PartialEq)]
pub enum ConsensusEvent {
    /// This node was elected leader. Entries committed before will still arrive.
    BecameLeader {
        /// Raft's term.
        term: u64,
    },
    /// This node is no longer the leader; its proposals may or may not be committed later.
    LostLeadership {
        /// Raft's term.
        term: u64,
    },
    /// An entry is committed. Blank and membership entries arrive with empty bytes, so that the
    /// applied index advances.
    Committed {
        /// Raft index.
        index: Index,
        /// Raft term.
        term: u64,
        /// The entry.
        entry: Bytes,
    },
    /// Another replica's snapshot has replaced the store's state. It ends with this entry; later
    /// entries follow.
    Replaced {
        /// Raft index.
        index: Index,
        /// Raft term.
        term: u64,
    },
    /// A proposal was not appended to the log. This event comes before any later proposal is
    /// committed, and before this node becomes leader in another term.
    ProposalRefused {
        /// The kind of failure.
        why: Unproposed,
        /// The reason as text.
        reason: String,
    },
    /// This replica cannot continue: its log is corrupt or its disk failed.
    Failed {
        /// What happened, where, and what to do.
        message: String,
    },
}

/// Delivers consensus events to the replica; must not block.
pub trait ConsensusEvents: Send + Sync {
    /// Delivers the next event.
    fn send(&self, event: ConsensusEvent);
}
