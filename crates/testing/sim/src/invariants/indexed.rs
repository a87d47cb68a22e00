//! The index agrees with the state: rows that follow a partition's committed batches say that the
//! same things exist, with the same values, as rows that are made from the state itself.
//!
//! Rows that have begun anew from a state have to stay right, too, so every second comparison goes on
//! with those.

use bytes::Bytes;
use skep_engine::Inventory;
use skep_exporter::Exported;
use skep_index::{Folder, Rows, agreement};
use skep_protocol::{BatchHeader, LogEntry, PartitionId, Position};
use skep_state::Read;

use crate::violation::{Check, Violation};

/// The rows of a partition.
#[derive(Debug)]
pub struct Indexed {
    partition: PartitionId,
    rows: Rows,
    folder: Folder,
    comparisons: u64,
    /// A planted bug: the first batch of an epoch is left out.
    pub leaves_out: bool,
}

fn violation(partition: PartitionId, what: &dyn std::fmt::Display) -> Violation {
    Violation::new("indexed", format!("partition {partition}: {what}"))
}

impl Indexed {
    /// Rows that begin with what a state has.
    pub fn begin(partition: PartitionId, state: &dyn Read) -> Check<Indexed> {
        let (rows, folder) = rows_of(partition, state)?;
        Ok(Indexed {
            partition,
            rows,
            folder,
            comparisons: 0,
            leaves_out: false,
        })
    }

    /// Follows a batch that was applied, read from the log as a broker's index reads it.
    pub fn follow(&mut self, entry: &Bytes, header: &BatchHeader) -> Check {
        if self.leaves_out && header.sequence.0 == 1 {
            return Ok(());
        }
        let failed = |error: &dyn std::fmt::Display| violation(self.partition, error);
        let mut records = LogEntry::records(entry).map_err(|error| failed(&error))?;
        let mut position = header.first_position;
        while let Some((_, record)) = records
            .next(Folder::needs)
            .map_err(|error| failed(&error))?
        {
            if let Some(record) = &record {
                let exported = Exported {
                    partition: self.partition,
                    position,
                    timestamp: header.time,
                    record,
                    hidden: None,
                };
                let applied = self.folder.apply(&mut self.rows, &exported);
                applied.map_err(|error| failed(&error))?;
            }
            position = Position(position.0 + 1);
        }
        Ok(())
    }

    /// Compares the rows with the state after the last batch.
    pub fn check(&mut self, state: &dyn Read) -> Check {
        let (mut rows, folder) = rows_of(self.partition, state)?;
        let compared = agreement::difference(&mut self.rows, &mut rows);
        if let Some(difference) = compared.map_err(|error| violation(self.partition, &error))? {
            return Err(violation(self.partition, &difference));
        }
        self.comparisons += 1;
        if self.comparisons.is_multiple_of(2) {
            (self.rows, self.folder) = (rows, folder);
        }
        Ok(())
    }
}

fn rows_of(partition: PartitionId, state: &dyn Read) -> Check<(Rows, Folder)> {
    let failed = |error: &dyn std::fmt::Display| violation(partition, error);
    let (mut rows, mut folder) = (Rows::default(), Folder::new(&[]));
    let mut inventory = Inventory::default();
    while let Some(records) = inventory.next(state).map_err(|error| failed(&error))? {
        for record in &records {
            let exported = Exported {
                partition,
                position: Position::NONE,
                timestamp: 0,
                record,
                hidden: None,
            };
            let seeded = folder.seed(&mut rows, &exported);
            seeded.map_err(|error| failed(&error))?;
        }
    }
    Ok((rows, folder))
}
