//! The messages of a drain: `docs/internals/formats/drain.md`.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;
use skep_protocol::Fence;

use crate::request_kind::RequestKind;

/// What a stopping broker currently asks of every broker. It replaces its earlier requests.
#[derive(Clone, PartialEq, Message)]
pub struct Request {
    /// Partitions that must not acknowledge commands.
    #[prost(uint32, repeated, tag = "1")]
    pub pause: Vec<u32>,
    /// The cut that leaders must make and archive; 0 for none.
    #[prost(int64, tag = "2")]
    pub cut: i64,
    /// After a complete drain: the position up to which each partition is archived.
    #[prost(btree_map = "uint32, int64", tag = "3")]
    pub archived: BTreeMap<u32, i64>,
    /// The sender's fence. A request that has one is not part of a stop, and changes no pause.
    #[prost(message, optional, tag = "4")]
    pub fence: Option<Fence>,
}

impl Request {
    /// Encodes the request with its header.
    pub fn to_bytes(&self) -> Bytes {
        RequestKind::Drain.encode(&self.encode_to_vec())
    }
}

/// How far a broker is in its shutdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum Phase {
    /// It is not stopping.
    Running = 0,
    /// It waits for the archive.
    Draining = 1,
    /// It waits for other brokers that are draining.
    Drained = 2,
    /// It no longer takes part in consensus.
    Left = 3,
}

/// A broker's answer.
#[derive(Clone, PartialEq, Message)]
pub struct Answer {
    /// Its phase.
    #[prost(enumeration = "Phase", tag = "1")]
    pub phase: i32,
    /// The partitions that it leads.
    #[prost(message, repeated, tag = "2")]
    pub led: Vec<Led>,
    /// The highest fence that it knows.
    #[prost(message, optional, tag = "3")]
    pub fence: Option<Fence>,
}

/// The state of a partition at its leader.
#[derive(Clone, PartialEq, Message)]
pub struct Led {
    /// The partition.
    #[prost(uint32, tag = "1")]
    pub partition: u32,
    /// Position of the last applied record.
    #[prost(int64, tag = "2")]
    pub position: i64,
    /// This cut and all higher ones lie after that record.
    #[prost(int64, tag = "3")]
    pub needed_cut: i64,
    /// The latest archived cut.
    #[prost(int64, tag = "4")]
    pub archived_cut: i64,
    /// Why archiving fails.
    #[prost(string, optional, tag = "5")]
    pub failure: Option<String>,
    /// The applied fence.
    #[prost(message, optional, tag = "6")]
    pub fence: Option<Fence>,
}
