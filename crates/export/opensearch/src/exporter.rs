//! The exporter of one partition: collects the selected records until a flush.

use std::sync::Arc;
use std::time::Instant;

use jiff::Timestamp;
use skep_exporter::{
    Epochs, ExportError, Exported, Exporter, Mark, SinkKind, SinkPosition, SinkState,
};
use skep_protocol::{Intent, Need, PartitionId, Position, RecordType, TimelineName, ValueType};

use crate::bulk::BulkWriter;
use crate::document::{Document, Extent, IdForm};
use crate::limits::BULK_RECORDS_MAX;
use crate::position::{Origin, PlainIds};
use crate::session::Session;
use crate::{SearchError, SearchSink, selection, templates};

/// Exports the records of one partition. Its calls block, so it needs a thread of its own.
pub struct SearchExporter {
    sink: SearchSink,
    partition: PartitionId,
    session: Option<Session>,
    writer: BulkWriter,
    timeline: TimelineName,
    position: Option<SinkPosition>,
    replayed: Option<(u64, i64)>,
    buffer: Vec<u8>,
    documents: Vec<Document>,
    /// The last index of each value type, with the minute for which it was named.
    indices: Vec<Option<(i64, Arc<str>)>>,
}

impl From<SearchError> for ExportError {
    fn from(error: SearchError) -> ExportError {
        ExportError::Sink(error.to_string())
    }
}

impl SearchExporter {
    pub(crate) fn new(sink: SearchSink, partition: PartitionId) -> SearchExporter {
        SearchExporter {
            sink,
            partition,
            session: None,
            writer: BulkWriter::new(),
            timeline: TimelineName::default(),
            position: None,
            replayed: None,
            buffer: Vec::new(),
            documents: Vec::new(),
            indices: vec![None; 256],
        }
    }

    /// Makes the next flush verify the contents of the sink, as one does periodically.
    pub fn verify_at_next_flush(&mut self) {
        if let Some(session) = &mut self.session {
            session.verification_due = Instant::now();
        }
    }

    fn index(&mut self, value_type: ValueType, timestamp: i64) -> Arc<str> {
        let minute = timestamp.div_euclid(60_000);
        let last = &mut self.indices[usize::from(value_type.code())];
        last.take_if(|(named_at, _)| *named_at != minute);
        let (_, index) = last.get_or_insert_with(|| {
            let SearchSink {
                config, version, ..
            } = &self.sink;
            let time = Timestamp::from_millisecond(timestamp.max(0)).unwrap_or(Timestamp::MAX);
            let (name, date) = (
                templates::name_of(value_type),
                time.strftime(&config.date_format),
            );
            (
                minute,
                format!("{}_{name}_{version}_{date}", config.prefix).into(),
            )
        });
        Arc::clone(index)
    }

    fn id_form(&mut self) -> Result<IdForm, ExportError> {
        let plain = &mut self.session.as_mut().ok_or_else(not_open)?.state.plain_ids;
        let own = PlainIds::Timeline(self.timeline.id);
        if *plain == PlainIds::Unused && self.timeline.number <= 1 {
            *plain = own;
        }
        Ok(if *plain == own {
            IdForm::Plain
        } else {
            IdForm::Timeline
        })
    }
}

fn not_open() -> ExportError {
    ExportError::Sink("the exporter is not connected".to_owned())
}

impl Exporter for SearchExporter {
    fn open(&mut self, _: Option<Mark>) -> Result<(), ExportError> {
        (self.session, self.position) = (None, None);
        (self.buffer, self.documents) = Default::default();
        self.session = Some(Session::open(&self.sink, self.partition)?);
        Ok(())
    }

    fn needs(&self, record_type: RecordType, intent: Intent) -> Need {
        match selection::accepts_intent(&self.sink.config.filter, record_type, intent) {
            true => Need::All,
            false => Need::Nothing,
        }
    }

    fn export(&mut self, exported: &Exported<'_>) -> Result<(), ExportError> {
        let (filter, record, start) =
            (&self.sink.config.filter, exported.record, self.buffer.len());
        if !selection::accepts_value(filter, &record.value) {
            return Ok(());
        }
        exported.put_json(&mut self.buffer, self.sink.version, self.timeline);
        if !selection::accepts_process(filter, &self.buffer[start..]) {
            self.buffer.truncate(start);
            return Ok(());
        }
        let document = Document {
            index: self.index(record.intent.value_type(), exported.timestamp),
            partition: self.partition,
            timeline: self.timeline.id,
            position: exported.position.0,
            timestamp: exported.timestamp,
            key: record.key.0,
            intent: record.intent,
            json: start..self.buffer.len(),
            counter: 0,
            id_form: self.id_form()?,
            extent: Extent::Whole,
        };
        self.documents.push(document);
        Ok(())
    }

    fn is_full(&self) -> bool {
        let config = &self.sink.config;
        self.documents.len() >= config.bulk_size.min(BULK_RECORDS_MAX)
            || self.buffer.len() >= config.bulk_bytes
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        // A failure ends the session, so that no later flush moves the position past these records.
        let mut session = self.session.take().ok_or_else(not_open)?;
        session.flush(
            &mut self.writer,
            &self.buffer,
            std::mem::take(&mut self.documents),
            self.position.take(),
        )?;
        self.session = Some(session);
        self.buffer.clear();
        self.buffer.shrink_to(self.sink.config.bulk_bytes);
        Ok(Mark([0; 3]))
    }

    fn acknowledged(&mut self, _: Mark) -> Result<(), ExportError> {
        Ok(())
    }

    fn kind(&self) -> SinkKind {
        SinkKind::Records
    }

    fn state(&self) -> SinkState {
        let Some(session) = &self.session else {
            return SinkState::default();
        };
        SinkState {
            claim: session.state.claim(),
            owner: session.owner,
        }
    }

    fn set_origin(&mut self, epochs: &Epochs, partition_count: u32) {
        if let Some(session) = &mut self.session {
            let stored = session.state.origin.as_ref();
            session.next_origin = Some(Origin {
                epochs: epochs.to_numbers(),
                partition_count,
                heartbeat: stored.map_or(1, |one| one.heartbeat.wrapping_add(1)),
                replayed: stored.and_then(|one| one.replayed).max(self.replayed),
            });
        }
    }

    fn set_replayed(&mut self, id: u64, at: Position) {
        self.replayed = Some((id, at.0));
    }

    fn set_position(&mut self, position: SinkPosition) {
        self.position = Some(position);
    }

    fn set_timeline(&mut self, timeline: TimelineName) {
        self.timeline = timeline;
    }

    fn set_replaying(&mut self, is_replaying: bool) {
        if let Some(session) = &mut self.session {
            session.is_replaying = is_replaying;
        }
    }

    fn diverged(&mut self) {
        if let Some(session) = &mut self.session {
            session.state.plain_ids = PlainIds::Foreign;
        }
    }

    fn take_skipped(&mut self) -> u64 {
        std::mem::take(&mut self.writer.reduced)
    }
}
