//! The interface that every exporter implements.

use skep_protocol::{
    BatchHeader, Intent, Need, PartitionId, Position, Record, RecordType, TimelineName,
};

use crate::hidden::Hidden;
use crate::{Election, Epochs, ExportError, SinkKind, SinkPosition, SinkState, json};

/// A record to be exported.
#[derive(Debug, Clone, Copy)]
pub struct Exported<'a> {
    /// The partition that wrote it.
    pub partition: PartitionId,
    /// Its position in that partition.
    pub position: Position,
    /// When it was written, in epoch milliseconds.
    pub timestamp: i64,
    /// The record.
    pub record: &'a Record,
    /// The variables whose values its JSON lacks, if there are any.
    pub hidden: Option<&'a Hidden>,
}

impl Exported<'_> {
    /// Appends the record as a JSON object on one line, without a line break.
    pub fn put_json(&self, out: &mut Vec<u8>, broker_version: &str, timeline: TimelineName) {
        json::put_record(out, self, broker_version, timeline);
    }
}

/// How far an exporter's output is durable, in the exporter's own terms. It is stored together with
/// the position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark(pub [u64; 3]);

/// An exporter, which receives the records of one partition in order.
pub trait Exporter: Send {
    /// Goes back to `mark`, after which records are repeated; without a mark, starts new output.
    /// Called at the start and after every failure.
    fn open(&mut self, mark: Option<Mark>) -> Result<(), ExportError>;

    /// How much of records with this type and intent the exporter needs. It gets no others, and the
    /// value of those of which it needs the header only is empty. It is asked once, at the start.
    fn needs(&self, _record_type: RecordType, _intent: Intent) -> Need {
        Need::All
    }

    /// Exports a record, which need not be durable before the next [`Exporter::flush`].
    fn export(&mut self, record: &Exported<'_>) -> Result<(), ExportError>;

    /// A leader has begun an epoch of the local log.
    fn epoch_began(&mut self, _election: Election) {}

    /// A batch of the local log ends at this position. [`Exporter::reached`] follows.
    fn batch_ended(&mut self, _header: &BatchHeader, _last: Position) {}

    /// The exporter has got all records up to this position that it needs.
    fn reached(&mut self, _position: Position) {}

    /// Whether the exporter has to be flushed before it accepts more records.
    fn is_full(&self) -> bool;

    /// Makes all exported records durable, and returns the mark up to which they are.
    fn flush(&mut self) -> Result<Mark, ExportError>;

    /// The mark has been stored: the exporter will not have to go back before it any more.
    fn acknowledged(&mut self, mark: Mark) -> Result<(), ExportError>;

    /// How the sink stores records. If it keeps the position, marks mean nothing.
    fn kind(&self) -> SinkKind {
        SinkKind::Stream
    }

    /// The last record in a sink that does not keep the position. Its time is `i64::MAX` if it is in
    /// the output that this exporter continues, and so certainly of this history. Its timeline is 0
    /// if an earlier release wrote it.
    fn last_record(&self) -> Result<Option<SinkPosition>, ExportError> {
        Ok(None)
    }

    /// What [`Exporter::open`] has found in a sink that keeps the position.
    fn state(&self) -> SinkState {
        SinkState::default()
    }

    /// The epochs and the cluster's number of partitions, to be stored with the next position.
    fn set_origin(&mut self, _epochs: &Epochs, _partition_count: u32) {}

    /// The id and the progress of the latest replay, to be stored with the next position.
    fn set_replayed(&mut self, _id: u64, _at: Position) {}

    /// The position that the next flush stores, after the records and by a compare-and-set. Without
    /// this call, a flush leaves the position as it is.
    fn set_position(&mut self, _position: SinkPosition) {}

    /// The following records are of this timeline. A sink that keeps the position is always told
    /// before its first record, others only if records come from the log archive.
    fn set_timeline(&mut self, _timeline: TimelineName) {}

    /// The sink has records of an unrelated history, perhaps under the same timeline id and
    /// positions. Called after [`Exporter::open`]; the position may go back.
    fn diverged(&mut self) {}

    /// Whether the following records are replayed, so that the sink may have them already. It
    /// changes only directly after an open, which resets it, or a flush.
    fn set_replaying(&mut self, _is_replaying: bool) {}

    /// Number of records that were reduced or left out since the last call, because the sink would
    /// never accept them.
    fn take_skipped(&mut self) -> u64 {
        0
    }

    /// Why [`SinkKind::Telemetry`] is dropping or delaying output. It is asked after each flush.
    fn outage(&self) -> Option<String> {
        None
    }
}
