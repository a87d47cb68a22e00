//! The Produce request, versions 3 to 7, with one record batch of format 2.
//!
//! `rskafka` has this message too, but allocates for each record and copies it several times.

use std::time::Duration;

use crate::Batch;
use rskafka::protocol::api_key::ApiKey;
use rskafka::protocol::api_version::{ApiVersion, ApiVersionRange};
use rskafka::protocol::messages::{
    ProduceResponse, RequestBody, WriteVersionedError, WriteVersionedType,
};
use rskafka::protocol::primitives::Int16;
use skep_protocol::PartitionId;
use skep_system::clock::now_ms;

/// The fixed fields of a record batch.
const BATCH_HEADER_BYTES: usize = 61;

/// The longest key, and the other fields of a record beside its value.
const RECORD_OVERHEAD_BYTES: usize = 80;

/// Appends a batch to one partition of a topic.
#[derive(Clone, Copy)]
pub(crate) struct Produce<'a> {
    pub topic: &'a str,
    pub topic_partition: i32,
    /// The partition of Skep that wrote the records.
    pub partition: PartitionId,
    pub batch: Batch<'a>,
    /// How long the leader may wait for its followers.
    pub timeout: Duration,
}

impl Produce<'_> {
    /// An upper bound for the size of the record batch.
    pub fn size_bound(&self) -> usize {
        let overhead = self.batch.records().len() * RECORD_OVERHEAD_BYTES;
        BATCH_HEADER_BYTES + overhead + self.batch.joined().len()
    }

    fn put_batch(&self, out: &mut Vec<u8>) {
        let count = self.batch.records().len() as i32;
        // Kafka refuses times in the future, and deletes old ones: a record's own may be either.
        let now = now_ms().to_be_bytes();
        out.extend(0_i64.to_be_bytes()); // base offset
        with_length(out, |out| {
            out.extend((-1_i32).to_be_bytes()); // leader epoch
            out.push(2); // format
            with_prefix(out, crc32c::crc32c, |out| {
                out.extend(0_i16.to_be_bytes()); // attributes
                out.extend((count - 1).to_be_bytes()); // last offset delta
                out.extend([now, now].as_flattened()); // first and last time
                out.extend([0xff; 8 + 2 + 4]); // no producer id, epoch and sequence
                out.extend(count.to_be_bytes());
                self.put_records(out);
            });
        });
    }

    fn put_records(&self, out: &mut Vec<u8>) {
        let key = format!(r#"{{"partitionId":{},"position":"#, self.partition.0);
        let (mut digits, mut head) = (itoa::Buffer::new(), Vec::new());
        for (offset, (position, json)) in self.batch.records().enumerate() {
            let position = digits.format(position.0);
            head.clear();
            head.extend([0, 0]); // attributes, time delta
            put_varint(&mut head, offset);
            put_varint(&mut head, key.len() + position.len() + 1);
            head.extend_from_slice(key.as_bytes());
            head.extend_from_slice(position.as_bytes());
            head.push(b'}');
            put_varint(&mut head, json.len());
            put_varint(out, head.len() + json.len() + 1);
            out.extend_from_slice(&head);
            out.extend_from_slice(json);
            out.push(0); // no headers
        }
    }
}

impl RequestBody for Produce<'_> {
    type ResponseBody = ProduceResponse;
    const API_KEY: ApiKey = ApiKey::Produce;
    const API_VERSION_RANGE: ApiVersionRange =
        ApiVersionRange::new(ApiVersion(Int16(3)), ApiVersion(Int16(7)));
    const FIRST_TAGGED_FIELD_IN_REQUEST_VERSION: ApiVersion = ApiVersion(Int16(9));
}

impl WriteVersionedType<Vec<u8>> for Produce<'_> {
    fn write_versioned(&self, out: &mut Vec<u8>, _: ApiVersion) -> Result<(), WriteVersionedError> {
        out.reserve(self.size_bound() + self.topic.len() + 32);
        out.extend((-1_i16).to_be_bytes()); // no transaction
        out.extend((-1_i16).to_be_bytes()); // acks of all in-sync replicas
        out.extend((self.timeout.as_millis() as i32).to_be_bytes());
        out.extend(1_i32.to_be_bytes()); // topics
        out.extend((self.topic.len() as i16).to_be_bytes());
        out.extend_from_slice(self.topic.as_bytes());
        out.extend(1_i32.to_be_bytes()); // partitions
        out.extend(self.topic_partition.to_be_bytes());
        with_length(out, |out| self.put_batch(out));
        Ok(())
    }
}

/// Appends four bytes that are computed from the content after them.
fn with_prefix(
    out: &mut Vec<u8>,
    prefix: impl FnOnce(&[u8]) -> u32,
    content: impl FnOnce(&mut Vec<u8>),
) {
    out.extend([0; 4]);
    let start = out.len();
    content(out);
    let prefix = prefix(&out[start..]);
    out[start - 4..start].copy_from_slice(&prefix.to_be_bytes());
}

fn with_length(out: &mut Vec<u8>, content: impl FnOnce(&mut Vec<u8>)) {
    with_prefix(out, |content| content.len() as u32, content);
}

/// Appends a number in zigzag encoding.
fn put_varint(out: &mut Vec<u8>, number: usize) {
    let mut rest = number << 1;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}
