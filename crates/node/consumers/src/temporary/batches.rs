//! Reads the log archive batch by batch, and notices its gaps.

use std::collections::VecDeque;
use std::time::Instant;

use bytes::Bytes;
use skep_exporter::{ArchiveReader, ArchivedBatch, Lineage as _};
use skep_protocol::{LogEntry, Position};

use super::limits::ARCHIVER_PATIENCE;
use super::{Context, text};

/// A position in the archive. It holds one segment in memory.
pub struct Batches {
    reader: Option<Box<dyn ArchiveReader>>,
    read: VecDeque<ArchivedBatch>,
    read_at: Instant,
    /// The end of the last batch that was taken.
    pub position: Position,
}

/// What follows a position.
pub enum Next {
    Batches,
    /// The records up to this position are missing.
    Gap(Position),
    NotArchived,
}

impl Batches {
    pub fn after(position: Position) -> Batches {
        Batches {
            reader: None,
            read: VecDeque::new(),
            read_at: Instant::now(),
            position,
        }
    }

    /// Reads from the store if necessary.
    pub fn fetch(&mut self, context: &Context) -> Result<Next, String> {
        if self.read.is_empty() {
            // A reader that has failed may have passed over a segment.
            let mut reader = match self.reader.take() {
                Some(reader) => reader,
                None => context.lineage.read_after(self.position)?,
            };
            self.read = reader.read()?.into();
            self.reader = Some(reader);
        }
        let Some(batch) = self.read.front() else {
            if self.read_at.elapsed() < ARCHIVER_PATIENCE {
                return Ok(Next::NotArchived);
            }
            let last = self.position.0;
            return Err(format!(
                "nothing is archived after position {last} yet; check the continuous backup"
            ));
        };
        self.read_at = Instant::now();
        let header = LogEntry::decode_header(&batch.entry).map_err(text)?;
        let first = header
            .ok_or("an archived entry is not a batch")?
            .first_position;
        Ok(match first > self.position.next() {
            true => Next::Gap(Position(first.0 - 1)),
            false => Next::Batches,
        })
    }

    /// Visits the fetched batches, each with its last position, until a gap or the target.
    pub fn consume(
        &mut self,
        target: Position,
        mut visit: impl FnMut(&Bytes, Position) -> Result<(), String>,
    ) -> Result<(), String> {
        let _work = skep_governor::work(skep_governor::Kind::Index);
        while self.position < target
            && let Some(batch) = self.read.front()
            && let Ok(Some(header)) = LogEntry::decode_header(&batch.entry)
            && header.first_position <= self.position.next()
        {
            visit(&batch.entry, batch.after.position)?;
            self.position = batch.after.position;
            self.read.pop_front();
            skep_governor::give_way();
        }
        Ok(())
    }
}
