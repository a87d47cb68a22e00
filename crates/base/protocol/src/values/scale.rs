//! The addition of partitions to a running cluster.

/// A growth, or a step of it between two partitions.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Scale {
    /// The number of partitions after the growth.
    #[prost(uint32, tag = "1")]
    pub desired_partition_count: u32,
    /// The number before it.
    #[prost(uint32, tag = "2")]
    pub previous_partition_count: u32,
    /// In a request or confirmation: the sending partition.
    #[prost(uint32, tag = "3")]
    pub partition_id: u32,
    /// In partition 1's events and answers: the partitions that have not confirmed.
    #[prost(uint32, repeated, tag = "4")]
    pub unconfirmed: Vec<u32>,
    /// In a request or piece: the key at which the piece begins.
    #[prost(bytes = "vec", tag = "5")]
    pub from: Vec<u8>,
    /// In a piece: the key at which the next one begins; `None` in the last.
    #[prost(bytes = "vec", optional, tag = "6")]
    pub next: Option<Vec<u8>>,
    /// In a piece: its part of the global state. Records leave it out.
    #[prost(message, repeated, tag = "7")]
    pub pairs: Vec<GlobalPair>,
    /// In an announcement: partition 1's latest checkpoint before the growth.
    #[prost(sint64, tag = "8")]
    pub checkpoint_id: i64,
    /// The generation of that checkpoint.
    #[prost(uint64, tag = "9")]
    pub generation: u64,
    /// The second part of that checkpoint's id, if it is that of a base backup.
    #[prost(uint32, tag = "10")]
    pub checkpoint_base: u32,
}

/// An entry of a global table.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct GlobalPair {
    /// Its key.
    #[prost(bytes = "vec", tag = "1")]
    pub key: Vec<u8>,
    /// Its value.
    #[prost(bytes = "vec", tag = "2")]
    pub value: Vec<u8>,
    /// For a definition: the content of its resource.
    #[prost(bytes = "vec", tag = "3")]
    pub resource: Vec<u8>,
}

impl Scale {
    /// The value without the copied state, which includes password hashes.
    #[must_use]
    pub fn for_record(&self) -> Scale {
        Scale {
            unconfirmed: self.unconfirmed.clone(),
            from: Vec::new(),
            next: None,
            pairs: Vec::new(),
            ..*self
        }
    }
}
