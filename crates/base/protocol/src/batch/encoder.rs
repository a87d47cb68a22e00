//! Encodes batches while they are built, so that records need not be kept.
//!
//! **Invariant**: the bytes of a batch do not depend on the batches encoded before it.

use bytes::Bytes;
use lz4_flex::block::{self, CompressTable};

use super::{BARRIER, BatchHeader, DELETE, ENTRY_VERSION, INSERT, KIND_BATCH, PUT, WriteOp};
use crate::wire::{put_bytes, put_i64, put_varint};
use crate::{FEATURE_LEVEL_KEY, Record};

/// Room before the records for their number, which is known last: the longest varint.
const COUNT_BYTES: usize = 10;
/// Largest body whose buffers are kept for the next batch. Idle partitions keep them too.
const KEPT_BYTES_MAX: usize = 256 << 10;

/// Encodes one batch after another in the same buffers.
#[derive(Default)]
pub struct BatchEncoder {
    records: usize,
    body: Vec<u8>,
    head: Vec<u8>,
    compressed: Vec<u8>,
    table: CompressTable,
}

impl BatchEncoder {
    /// Whether the current batch has no records.
    pub const fn is_empty(&self) -> bool {
        self.records == 0
    }

    /// Appends records to the current batch.
    pub fn add(&mut self, records: &[Record]) {
        self.records += records.len();
        let body = self.body();
        // The steps of an element repeat its value, and copying is cheaper than encoding.
        for same in records.chunk_by(|one, next| one.value == next.value) {
            let value_bytes = same[0].value.encoded_len();
            same[0].encode_header(value_bytes, body);
            let value = body.len()..body.len() + value_bytes;
            same[0].value.encode(body);
            for record in &same[1..] {
                record.encode_header(value_bytes, body);
                body.extend_from_within(value.clone());
            }
        }
    }

    /// Ends the current batch with its writes, which are in key order, and returns its log entry.
    pub fn finish<'a>(
        &mut self,
        header: &BatchHeader,
        writes: impl IntoIterator<Item = (&'a [u8], WriteOp<impl AsRef<[u8]>>)>,
    ) -> Bytes {
        let body = self.body();
        for (key, op) in writes {
            let (code, value) = match op {
                WriteOp::Insert(value) => (INSERT, Some(value)),
                WriteOp::Put(value) if key == FEATURE_LEVEL_KEY => (BARRIER, Some(value)),
                WriteOp::Put(value) => (PUT, Some(value)),
                WriteOp::Delete => (DELETE, None),
            };
            body.push(code);
            put_bytes(body, key);
            if let Some(value) = value {
                put_bytes(body, value.as_ref());
            }
        }
        let entry = self.entry(header);
        self.records = 0;
        self.body.clear();
        if self.body.capacity() > KEPT_BYTES_MAX {
            (self.body, self.compressed) = Default::default();
        }
        entry
    }

    fn body(&mut self) -> &mut Vec<u8> {
        if self.body.is_empty() {
            self.body.resize(COUNT_BYTES, 0);
        }
        &mut self.body
    }

    fn entry(&mut self, header: &BatchHeader) -> Bytes {
        let head = &mut self.head;
        head.clear();
        put_varint(head, self.records as u64);
        let body = &mut self.body[COUNT_BYTES - head.len()..];
        body[..head.len()].copy_from_slice(head);

        head.clear();
        head.extend([ENTRY_VERSION, KIND_BATCH]);
        put_varint(head, header.epoch.0);
        put_varint(head, header.sequence.0);
        put_i64(head, header.time);
        put_i64(head, header.first_position.0);
        header.checkpoint.encode(head);
        put_varint(head, body.len() as u64);

        let room = block::get_maximum_output_size(body.len());
        if self.compressed.len() < room {
            self.compressed = vec![0; room];
        }
        // A large body would replace the table by one that compresses small bodies differently.
        let length = match body.len() < usize::from(u16::MAX) {
            true => block::compress_into_with_table(body, &mut self.compressed, &mut self.table),
            false => block::compress_into(body, &mut self.compressed),
        };
        let length = length.expect("there is room for the worst case");
        [&head[..], &self.compressed[..length]].concat().into()
    }
}
