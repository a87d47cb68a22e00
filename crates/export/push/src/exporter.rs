//! Gathers the records of each stream, and sends them in batches that the sink accepts.

use std::collections::HashSet;
use std::sync::Arc;

use antidote::Mutex;
use skep_exporter::Reduction;
use skep_exporter::{ExportError, Exported, Exporter, Filter, Mark, with_reconnect};
use skep_protocol::{Intent, Need, PartitionId, RecordType, TimelineName, ValueType};
use tracing::warn;

use crate::batch::{Batch, BatchId, Entry};
use crate::limits::FIELD_BYTES;
use crate::limits::{ACKNOWLEDGED_MAX, REQUESTS_PER_FLUSH};
use crate::{BatchLimits, Destination, SendError};

/// Whose records an exporter gets.
#[derive(Debug, Clone)]
pub struct Origin {
    /// The exporter's id, for the log.
    pub exporter: String,
    /// The partition.
    pub partition: PartitionId,
    /// Broker version to write into the records.
    pub broker_version: &'static str,
    /// The timeline in which the partition's log began.
    pub timeline: Arc<Mutex<TimelineName>>,
}

/// Sends the records of a partition to a [`Destination`].
pub struct PushExporter {
    origin: Origin,
    destination: Box<dyn Destination>,
    limits: BatchLimits,
    /// The timeline of records from the log archive.
    timeline: Option<TimelineName>,
    streams: Vec<Stream>,
    /// Size of the waiting records of all streams.
    waiting_bytes: usize,
    /// Batches that the sink has acknowledged since the last flush. They are not sent again after a
    /// failure, or a sink that limits its rate would never get beyond the first ones.
    acknowledged: HashSet<BatchId>,
    requests: usize,
    reduced: u64,
}

#[derive(Default)]
struct Stream {
    buffer: Vec<u8>,
    entries: Vec<Entry>,
    /// Half the size of the last batch that was too large.
    bytes_max: Option<usize>,
}

impl From<SendError> for ExportError {
    fn from(error: SendError) -> ExportError {
        ExportError::Sink(error.to_string())
    }
}

impl PushExporter {
    /// Creates the exporter; it contacts no sink before it is opened.
    pub fn new(origin: Origin, destination: Box<dyn Destination>) -> PushExporter {
        PushExporter {
            origin,
            limits: destination.limits(),
            destination,
            timeline: None,
            streams: Vec::new(),
            waiting_bytes: 0,
            acknowledged: HashSet::new(),
            requests: 0,
            reduced: 0,
        }
    }

    /// The filter for its worker, which leaves the selection to the destination.
    pub fn filter() -> Filter {
        let all = Vec::from_iter(ValueType::ALL.iter().map(|one| one.name().to_owned()));
        Filter::of_names(&[], &all).expect("these are value types")
    }

    /// Sends the waiting records of a stream. After an error they are gone: the caller repeats them.
    fn drain(&mut self, index: usize) -> Result<(), SendError> {
        let mut stream = std::mem::take(&mut self.streams[index]);
        let sent = self.send_all(index, &mut stream);
        let bytes = stream.buffer.len();
        self.waiting_bytes -= bytes;
        stream.entries.clear();
        stream.buffer.clear();
        // Release the memory of a single huge record, and that of a stream which has become quiet.
        stream.buffer.shrink_to(2 * bytes.min(self.limits.bytes));
        self.streams[index] = stream;
        sent
    }

    fn drain_all(&mut self) -> Result<(), SendError> {
        (0..self.streams.len()).try_for_each(|index| self.drain(index))
    }

    fn send_all(&mut self, index: usize, stream: &mut Stream) -> Result<(), SendError> {
        let mut rest = &stream.entries[..];
        while let Some(first) = rest.first() {
            let bytes_max = stream.bytes_max.unwrap_or(self.limits.bytes);
            let fitting = rest.partition_point(|one| one.json.end - first.json.start <= bytes_max);
            let (entries, later) = rest.split_at(fitting.max(1));
            let batch = Batch::new(&stream.buffer, entries);
            match self.send(index, batch) {
                Ok(_) => {}
                Err(SendError::TooLarge(_)) if entries.len() > 1 => {
                    stream.bytes_max = Some(batch.joined().len() / 2);
                    continue;
                }
                Err(SendError::TooLarge(reason)) => {
                    let sent = self.send_reduced(index, first, batch.joined(), &reason);
                    if let Err(SendError::TooLarge(_)) = sent {
                        // The sink refuses everything, which says nothing about its limit.
                        stream.bytes_max = None;
                    }
                    sent?;
                }
                Err(error) => return Err(error),
            }
            rest = later;
        }
        Ok(())
    }

    /// Returns whether the batch is new to the sink.
    fn send(&mut self, index: usize, batch: Batch<'_>) -> Result<bool, SendError> {
        self.requests += 1;
        if self.acknowledged.contains(&batch.id()) {
            return Ok(false);
        }
        with_reconnect(
            |error| matches!(error, SendError::Disconnected(_)),
            || self.destination.send(index, batch),
        )?;
        if self.acknowledged.len() < ACKNOWLEDGED_MAX {
            self.acknowledged.insert(batch.id());
        }
        Ok(true)
    }

    fn send_reduced(
        &mut self,
        index: usize,
        entry: &Entry,
        json: &[u8],
        reason: &str,
    ) -> Result<(), SendError> {
        let mut refused = json.len();
        for reduced in reductions(json) {
            if reduced.len() >= refused {
                continue;
            }
            let entries = [Entry {
                json: 0..reduced.len(),
                ..*entry
            }];
            match self.send(index, Batch::new(&reduced, &entries)) {
                Err(SendError::TooLarge(_)) => refused = reduced.len(),
                Ok(true) => {
                    self.reduced += 1;
                    warn!(
                        exporter = self.origin.exporter,
                        partition = self.origin.partition.0,
                        position = entry.position.0,
                        bytes = json.len(),
                        reason,
                        "a record is too large for the sink, and was sent in a reduced form"
                    );
                    return Ok(());
                }
                other => return other.map(drop),
            }
        }
        Err(SendError::TooLarge(format!(
            "even a record of {refused} bytes is too large: {reason}"
        )))
    }
}

impl Exporter for PushExporter {
    fn open(&mut self, _mark: Option<Mark>) -> Result<(), ExportError> {
        for stream in &mut self.streams {
            (stream.buffer, stream.entries) = Default::default();
        }
        (self.timeline, self.waiting_bytes, self.requests) = (None, 0, 0);
        Ok(self.destination.connect()?)
    }

    fn needs(&self, record_type: RecordType, intent: Intent) -> Need {
        match self.destination.stream(record_type, intent) {
            Some(_) => Need::All,
            None => Need::Nothing,
        }
    }

    fn export(&mut self, exported: &Exported<'_>) -> Result<(), ExportError> {
        let record = exported.record;
        let Some(index) = self.destination.stream(record.record_type, record.intent) else {
            return Ok(());
        };
        if self.streams.len() <= index {
            self.streams.resize_with(index + 1, Stream::default);
        }
        let timeline = self
            .timeline
            .unwrap_or_else(|| *self.origin.timeline.lock());
        let stream = &mut self.streams[index];
        let start = stream.buffer.len();
        exported.put_json(&mut stream.buffer, self.origin.broker_version, timeline);
        let json = start..stream.buffer.len();
        if !self.destination.selects(&stream.buffer[start..]) {
            stream.buffer.truncate(start);
            return Ok(());
        }
        stream.buffer.push(b',');
        self.waiting_bytes += json.len() + 1;
        stream.entries.push(Entry {
            position: exported.position,
            timestamp: exported.timestamp,
            json,
        });
        // A quarter is left for the last record, which would otherwise need a request of its own.
        if self.waiting_bytes >= self.limits.bytes - self.limits.bytes / 4 {
            self.drain_all()?;
        } else if stream.entries.len() >= self.limits.records {
            self.drain(index)?;
        }
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.requests >= REQUESTS_PER_FLUSH
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        self.drain_all()?;
        // The flush that follows `open` has sent nothing, and precedes the repeated records.
        if std::mem::take(&mut self.requests) > 0 {
            self.acknowledged.clear();
        }
        Ok(Mark([0; 3]))
    }

    fn acknowledged(&mut self, _mark: Mark) -> Result<(), ExportError> {
        Ok(())
    }

    fn set_timeline(&mut self, timeline: TimelineName) {
        self.timeline = Some(timeline);
    }

    fn take_skipped(&mut self) -> u64 {
        std::mem::take(&mut self.reduced)
    }
}

/// Ever smaller forms of a record: long fields are cut, and at last the value is empty.
fn reductions(json: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let [long, short] = FIELD_BYTES;
    let forms = [(long, true), (short, true), (short, false)].into_iter();
    forms.map(move |(field_bytes_max, keeps_value)| {
        Reduction {
            field_bytes_max,
            emptied: &[],
            keeps_value,
        }
        .apply(json)
    })
}
