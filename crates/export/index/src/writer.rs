//! Follows the log of a partition: an exporter whose output is the index.

use std::io;
use std::path::Path;

use skep_exporter::{Election, ExportError, Exported, Exporter, Mark};
use skep_protocol::{
    BatchHeader, Intent, LogEntry, Need, PartitionId, Position, Record, RecordType,
};
use skep_query::Entity;

use crate::fold::{add_causes, without_cause};
use crate::limits::COMPLETED_AT_ONCE;
use crate::{Folder, Index, IndexError, Rows, Settings, Storage, Upkeep, agreement};

/// Makes rows of the records that it gets. While it exists, parts are merged, and ended instances
/// go.
#[derive(Debug)]
pub struct IndexWriter {
    storage: Storage,
    folder: Folder,
    _upkeep: Upkeep,
}

/// An index in a directory of its own, which is created if it is missing: its writer, which begins
/// with [`Exporter::open`], and its reader.
pub fn open(directory: &Path, settings: Settings) -> Result<(IndexWriter, Index), IndexError> {
    let folder = Folder::new(&settings.hidden_variables);
    let storage = Storage::new(directory, settings)?;
    let index = storage.index();
    let writer = IndexWriter {
        _upkeep: storage.keep_up()?,
        folder,
        storage,
    };
    Ok((writer, index))
}

impl IndexWriter {
    /// Adds something that exists, as the event of its creation describes it. This comes after
    /// [`Exporter::open`] without a mark, and before the first record.
    pub fn seed(&mut self, record: &Exported<'_>) -> Result<(), IndexError> {
        let folder = &mut self.folder;
        self.storage.seeded(record.position, record.timestamp);
        self.storage
            .change_at(record.position, |rows| folder.seed(rows, record))?;
        if self.storage.is_full() {
            let mark = self.storage.flush()?;
            // After a crash the index begins anew, so earlier generations are not needed.
            self.storage.acknowledged(mark)?;
        }
        Ok(())
    }

    /// Notes that the seeded state had a history, which the index lacks.
    pub fn note_loss(&mut self) {
        let mut state = self.storage.shared.lock();
        state.coverage.lost_until = state.coverage.estimate;
        state.rows.set_changed(true);
    }

    /// Whether it needs [`IndexWriter::backfill`].
    pub fn needs_backfill(&self) -> bool {
        self.storage.shared.lock().coverage.lacks_waits
    }

    /// Adds the timers, messages and job phases that an earlier release did not index. `inventory`
    /// yields them from a state that must not be behind the index. It may be ahead: folding the
    /// records between the two gives the same rows.
    pub fn backfill(
        &mut self,
        partition: PartitionId,
        timestamp: i64,
        mut inventory: impl FnMut() -> Result<Option<Vec<Record>>, ExportError>,
    ) -> Result<(), ExportError> {
        // Rows from before a downgrade are stale.
        for entity in Entity::OF_WAITS {
            self.storage.change(|rows| rows.clear(entity));
        }
        while let Some(records) = inventory()? {
            for record in &records {
                let position = Position::NONE;
                let exported = Exported {
                    partition,
                    position,
                    timestamp,
                    record,
                    hidden: None,
                };
                let added = self
                    .storage
                    .change(|rows| self.folder.backfill(rows, &exported));
                self.checked(added)?;
            }
            if self.storage.is_full() {
                self.flush()?;
            }
        }
        let mut state = self.storage.shared.lock();
        state.coverage.lacks_waits = false;
        state.rows.set_changed(true);
        Ok(())
    }

    /// Adds the records of a batch from the log archive.
    pub fn add_batch(&mut self, partition: PartitionId, entry: &[u8]) -> Result<(), ExportError> {
        let unreadable = |error: &dyn std::fmt::Display| ExportError::Log(error.to_string());
        let header = LogEntry::decode_header(entry).map_err(|error| unreadable(&error))?;
        let header = header.ok_or_else(|| unreadable(&"an archived entry is not a batch"))?;
        let mut records = LogEntry::records(entry).map_err(|error| unreadable(&error))?;
        let mut position = header.first_position;
        self.reached(Position(position.0 - 1));
        while let Some((_, record)) = records
            .next(Folder::needs)
            .map_err(|error| unreadable(&error))?
        {
            if let Some(record) = record {
                self.export(&Exported {
                    partition,
                    position,
                    timestamp: header.time,
                    record,
                    hidden: None,
                })?;
            }
            position = position.next();
        }
        self.batch_ended(&header, Position(position.0 - 1));
        self.reached(Position(position.0 - 1));
        Ok(())
    }

    /// The first difference between this index and one that was made from the partition's state,
    /// in words; `None` if they agree.
    pub fn difference(&mut self, state: &mut Rows) -> Result<Option<String>, IndexError> {
        self.storage
            .change(|rows| agreement::difference(rows, state))
    }

    /// Adds what rows of an earlier version lack.
    fn complete(&mut self) -> Result<(), IndexError> {
        let incidents = self.storage.change(|rows| without_cause(rows))?;
        for some in incidents.chunks(COMPLETED_AT_ONCE) {
            self.storage.change(|rows| add_causes(rows, some))?;
            if self.storage.is_full() {
                self.storage.flush()?;
            }
        }
        Ok(())
    }

    /// Notes damage, and says it in the exporter's terms.
    fn checked<T>(&self, result: Result<T, IndexError>) -> Result<T, ExportError> {
        result.map_err(|error| match error {
            IndexError::File {
                action,
                path,
                source,
            } => ExportError::File {
                action,
                path,
                source,
            },
            IndexError::Damaged { path, what } => {
                self.storage.set_damaged();
                ExportError::File {
                    action: "read",
                    path,
                    source: io::Error::new(io::ErrorKind::InvalidData, what),
                }
            }
            IndexError::Refused(_)
            | IndexError::TooSlow
            | IndexError::Upgrading
            | IndexError::Closed => ExportError::Log(error.to_string()),
        })
    }
}

impl Exporter for IndexWriter {
    fn open(&mut self, mark: Option<Mark>) -> Result<(), ExportError> {
        // A folder remembers rows, which may be gone now.
        self.folder = Folder::new(self.storage.hidden_variables());
        let opened = self.storage.open(mark);
        let opened = opened.and_then(|()| self.complete());
        if let Err(IndexError::File { source, .. }) = &opened
            && source.kind() == io::ErrorKind::NotFound
        {
            self.storage.set_damaged();
        }
        self.checked(opened)
    }

    fn needs(&self, record_type: RecordType, intent: Intent) -> Need {
        Folder::needs(record_type, intent)
    }

    fn export(&mut self, record: &Exported<'_>) -> Result<(), ExportError> {
        let folder = &mut self.folder;
        let applied = self
            .storage
            .change_at(record.position, |rows| folder.apply(rows, record));
        self.checked(applied)
    }

    fn epoch_began(&mut self, election: Election) {
        self.storage.epoch_began(election);
    }

    fn batch_ended(&mut self, header: &BatchHeader, last: Position) {
        self.storage.batch_ended(header, last);
    }

    fn reached(&mut self, position: Position) {
        self.storage.reached(position);
    }

    fn is_full(&self) -> bool {
        self.storage.is_full()
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        let mark = self.storage.flush_in_background();
        self.checked(mark)
    }

    fn acknowledged(&mut self, mark: Mark) -> Result<(), ExportError> {
        let cleaned = self.storage.acknowledged(mark);
        self.checked(cleaned)
    }
}
