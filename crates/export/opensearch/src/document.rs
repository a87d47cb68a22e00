//! A record on its way into an index, and its ids.

use std::io::Write as _;
use std::ops::Range;
use std::sync::Arc;

use skep_protocol::{Intent, PartitionId};

/// A sequence is the partition id, shifted by this many bits, plus a counter.
pub(crate) const COUNTER_BITS: u32 = 51;
pub(crate) const COUNTER_MAX: i64 = (1 << COUNTER_BITS) - 1;

/// The forms of `_id`. A record gets the next one if a different record has its id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum IdForm {
    /// `{partition}-{position}`, as in Zeebe.
    Plain,
    /// With the timeline id.
    Timeline,
    /// With the fingerprint too, for histories that share a timeline id.
    Fingerprint,
}

impl IdForm {
    pub const ALL: [IdForm; 3] = [IdForm::Plain, IdForm::Timeline, IdForm::Fingerprint];
}

/// How much of a record is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    Whole,
    /// Without users' JSON and long fields.
    Shortened,
    /// With an empty value.
    Header,
}

pub(crate) struct Document {
    pub index: Arc<str>,
    pub partition: PartitionId,
    pub timeline: u64,
    pub position: i64,
    pub timestamp: i64,
    pub key: i64,
    pub intent: Intent,
    /// Place of the record's JSON in the bulk's buffer.
    pub json: Range<usize>,
    pub counter: i64,
    pub id_form: IdForm,
    pub extent: Extent,
}

impl Document {
    /// Distinguishes the records that different histories have at one position.
    pub fn fingerprint(&self) -> u32 {
        let intent = i64::from(u16::from_le_bytes(self.intent.codes().into()));
        let parts = [
            self.timeline.cast_signed(),
            self.timestamp,
            self.key,
            intent,
        ];
        crc32c::crc32c(parts.map(i64::to_le_bytes).as_flattened())
    }

    pub fn sequence(&self) -> i64 {
        (i64::from(self.partition.0) << COUNTER_BITS) + self.counter
    }

    /// Appends the object that names the document in a bulk or a lookup. No part needs escaping.
    pub fn put_address(&self, out: &mut Vec<u8>, form: IdForm) {
        let (mut partition, mut position) = (itoa::Buffer::new(), itoa::Buffer::new());
        let (partition, position) = (
            partition.format(self.partition.0),
            position.format(self.position),
        );
        for part in [
            r#"{"_index":""#,
            &self.index,
            r#"","routing":""#,
            partition,
            r#"","_id":""#,
            partition,
            "-",
            position,
        ] {
            out.extend_from_slice(part.as_bytes());
        }
        if form >= IdForm::Timeline {
            write!(out, "-{:016x}", self.timeline).expect("a vector grows");
        }
        if form == IdForm::Fingerprint {
            write!(out, "-{:08x}", self.fingerprint()).expect("a vector grows");
        }
        out.extend_from_slice(b"\"}");
    }
}
