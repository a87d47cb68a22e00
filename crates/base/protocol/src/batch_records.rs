//! Reads the records of batches one by one, for exporters and the index.
//!
//! Each record overwrites the previous one of its value type, whose strings keep their memory.
//!
//! **Invariant**: nothing of an earlier record shows in a later one.

use prost::Message;

use crate::batch::decompress_body;
use crate::values::{ActivatedJob, Job, JobBatch};
use crate::wire::Reader;
use crate::{DecodeError, Intent, Need, Record, RecordType, RecordValue};

/// The records of a batch, which are decoded as far as somebody needs them. It holds the memory of
/// the largest batch until it is dropped.
#[derive(Debug, Default)]
pub struct BatchRecords {
    /// The batch's body, up to `end`.
    buffer: Vec<u8>,
    at: usize,
    end: usize,
    /// Number of remaining records.
    count: u64,
    /// The last record of each value type.
    decoded: Vec<Record>,
    activation: Activation,
}

impl BatchRecords {
    /// Continues with the records of this log entry; only a batch has any.
    pub fn load(&mut self, entry: &[u8]) -> Result<(), DecodeError> {
        (self.at, self.end, self.count) = (0, 0, 0);
        if let Some(body) = decompress_body(entry, &mut self.buffer)? {
            let mut reader = Reader::new(body);
            self.count = reader.varint("record count")?;
            (self.at, self.end) = (body.len() - reader.rest().len(), body.len());
        }
        Ok(())
    }

    /// Number of records that are left.
    pub(crate) const fn remaining(&self) -> usize {
        self.count as usize
    }

    /// Whether no record is left.
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Decodes the next record as far as `need` says. Returns its intent and, if any of it is
    /// needed, the record; `None` after the last one.
    pub fn next(
        &mut self,
        need: impl Fn(RecordType, Intent) -> Need,
    ) -> Result<Option<(Intent, Option<&Record>)>, DecodeError> {
        self.decode_next(&need)
    }

    /// Not generic, so that it is optimised with this crate.
    fn decode_next(
        &mut self,
        need: &dyn Fn(RecordType, Intent) -> Need,
    ) -> Result<Option<(Intent, Option<&Record>)>, DecodeError> {
        if self.is_empty() {
            return Ok(None);
        }
        let reader = &mut Reader::new(&self.buffer[self.at..self.end]);
        let (record_type, intent) = Record::decode_kind(reader)?;
        let need = need(record_type, intent);
        let record = if need == Need::Nothing {
            Record::skip(reader, record_type)?;
            None
        } else {
            let record = reuse(&mut self.decoded, record_type, intent)?;
            let bytes = record.decode_header(reader)?;
            match (need, &mut record.value) {
                (Need::Header, value) => value.overwrite(&[])?,
                (Need::Activation, RecordValue::JobBatch(batch)) => {
                    self.activation.overwrite(batch, bytes)?;
                }
                (_, value) => value.overwrite(bytes)?,
            }
            Some(&*record)
        };
        self.at = self.end - reader.rest().len();
        self.count -= 1;
        Ok(Some((intent, record)))
    }

    /// The encoded state changes, which come after the records.
    pub(crate) fn writes(&mut self) -> Result<Reader<'_>, DecodeError> {
        while self.next(|_, _| Need::Nothing)?.is_some() {}
        Ok(Reader::new(&self.buffer[self.at..self.end]))
    }
}

/// A record of this kind to decode into.
fn reuse(
    decoded: &mut Vec<Record>,
    record_type: RecordType,
    intent: Intent,
) -> Result<&mut Record, DecodeError> {
    let is_alike = |record: &Record| record.intent.value_type() == intent.value_type();
    let place = decoded.iter().position(is_alike).unwrap_or(decoded.len());
    if place == decoded.len() {
        decoded.push(Record::empty(record_type, intent)?);
    }
    let record = &mut decoded[place];
    (record.record_type, record.intent) = (record_type, intent);
    Ok(record)
}

/// The fields of a [`JobBatch`] that [`Need::Activation`] names.
#[derive(Message)]
struct Activation {
    #[prost(string, tag = "2")]
    worker: String,
    #[prost(message, repeated, tag = "6")]
    jobs: Vec<JobKey>,
}

#[derive(Message)]
struct JobKey {
    #[prost(int64, tag = "1")]
    key: i64,
    #[prost(message, optional, tag = "2")]
    job: Option<JobDeadline>,
}

#[derive(Message)]
struct JobDeadline {
    #[prost(sint64, tag = "3")]
    deadline: i64,
}

impl Activation {
    fn overwrite(&mut self, batch: &mut JobBatch, bytes: &[u8]) -> Result<(), DecodeError> {
        self.clear();
        self.merge(bytes)
            .map_err(|error| DecodeError::invalid("JobBatch", error))?;
        batch.clear();
        batch.worker.clone_from(&self.worker);
        batch.jobs.extend(self.jobs.iter().map(|one| ActivatedJob {
            key: one.key,
            job: one.job.as_ref().map(|job| Job {
                deadline: job.deadline,
                ..Job::default()
            }),
            ..ActivatedJob::default()
        }));
        Ok(())
    }
}
