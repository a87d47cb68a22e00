//! Reads the rows that have changed after a position.
//!
//! **Invariant**: rows come in the order of entities and keys, which all replicas share, so that
//! one can continue the transfer of another.

use std::collections::BinaryHeap;

use skep_exporter::Epochs;
use skep_protocol::{PartitionId, Position};
use skep_query::{Column, Entity, TombstoneColumn};

use super::{Cell, Deletion, EXPORTED, RowBatch, RowRef, RowTable};
use crate::IndexError;
use crate::limits::{EXPORTED_BYTES, EXPORTED_ROWS};
use crate::memory::NULL;
use crate::snapshot::Snapshot;

/// What an index knows about its own past.
#[derive(Debug, Clone, Default)]
pub struct Coverage {
    /// The leader epochs of the batches that it has read.
    pub epochs: Epochs,
    /// The index has every change after this position; `None` until it knows where it begins.
    pub complete_after: Option<i64>,
    /// The time that stands for unknown dates, if the index began with a state.
    pub estimate: Option<i64>,
    /// The time up to which it lacks ended instances, because it was rebuilt or has discarded some.
    pub lost_until: Option<i64>,
    /// Whether an earlier release wrote it last, so that timers, messages and job phases are missing.
    pub lacks_waits: bool,
}

/// All rows as they were at the end of a batch.
#[derive(Debug, Clone)]
pub struct Changes {
    pub(crate) snapshot: Snapshot,
    pub(crate) position: Position,
    pub(crate) coverage: Coverage,
}

/// The positions after which changes are wanted. [`Position::NONE`] asks for all.
#[derive(Debug, Clone, Copy)]
pub struct Since {
    /// For rows.
    pub rows: Position,
    /// For deletions.
    pub deletions: Position,
}

/// The last row that was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cursor {
    /// Its entity.
    pub entity: Entity,
    /// Its key.
    pub key: i64,
}

impl Cursor {
    /// Before all rows. Deletions come first.
    pub const START: Cursor = Cursor {
        entity: Entity::Tombstone,
        key: NULL,
    };
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Place<'a> {
    Memory(&'a [i64]),
    Part {
        part: usize,
        block: usize,
        row: usize,
    },
}

impl Changes {
    /// Position of the last record that is in the rows.
    pub const fn position(&self) -> Position {
        self.position
    }

    /// Every change after this position can be read. Earlier ones may have expired, or precede the
    /// index.
    pub fn complete_after(&self) -> Position {
        self.coverage.complete_after.map_or(self.position, Position)
    }

    /// The next changes after a cursor, and where to continue if there may be more.
    pub fn portion(
        &self,
        partition: PartitionId,
        since: Since,
        after: Cursor,
    ) -> Result<(RowBatch, Option<Cursor>), IndexError> {
        let mut batch = RowBatch::default();
        let (mut rows_left, mut bytes_left) = (EXPORTED_ROWS, EXPORTED_BYTES);
        let entities = [Entity::Tombstone].into_iter().chain(EXPORTED);
        for entity in entities.skip_while(|entity| *entity != after.entity) {
            let since = match entity {
                Entity::Tombstone => since.deletions,
                // Every partition has the same definitions.
                Entity::ProcessDefinition
                | Entity::DecisionRequirements
                | Entity::DecisionDefinition
                    if partition != PartitionId(1) =>
                {
                    continue;
                }
                _ => since.rows,
            };
            let key = if entity == after.entity {
                after.key
            } else {
                NULL
            };
            let stamp = entity.stamp().expect("exported rows have a position");
            let places = self.find((entity, stamp), since.0, key, rows_left)?;
            let table = self.read(entity, &places, bytes_left)?;
            let Some(key) = table.rows().last().map(RowRef::key) else {
                continue;
            };
            rows_left -= table.rows().len();
            bytes_left = bytes_left.saturating_sub(table.bytes());
            match entity {
                Entity::Tombstone => batch.deletions.extend(table.rows().filter_map(deletion)),
                _ => batch.tables.push(table),
            }
            if rows_left == 0 || bytes_left == 0 {
                return Ok((batch, Some(Cursor { entity, key })));
            }
        }
        Ok((batch, None))
    }

    /// The next rows of an entity after a key, whenever they were changed.
    pub(super) fn rows_after(&self, entity: Entity, key: i64) -> Result<RowTable, IndexError> {
        let places = self.find((entity, Column::KEY), -1, key, EXPORTED_ROWS)?;
        self.read(entity, &places, EXPORTED_BYTES)
    }

    /// The changed rows with the least keys above `after`, in order.
    fn find(
        &self,
        (entity, stamp): (Entity, Column),
        since: i64,
        after: i64,
        limit: usize,
    ) -> Result<Vec<(i64, Place<'_>)>, IndexError> {
        let is_changed = |position: i64| position.max(0) > since;
        let rows = self.snapshot.tables[entity as usize].rows_touched_after(since);
        let rows = rows.filter(|cells| cells[0] > after && is_changed(cells[stamp.index()]));
        let mut found: Vec<_> = rows.map(|cells| (cells[0], Place::Memory(cells))).collect();
        found.sort_unstable_by_key(|(key, _)| *key);
        found.truncate(limit);
        let mut least = BinaryHeap::new();
        for (part, live) in self.snapshot.parts.iter().enumerate() {
            let Some(table) = live.part.table(entity) else {
                continue;
            };
            for block in 0..table.blocks() {
                let keys = table.summary(Column::KEY, block);
                if least.len() == limit && least.peek().is_some_and(|(key, _)| *key < keys.min) {
                    break;
                }
                if keys.max <= after || !is_changed(table.summary(stamp, block).max) {
                    continue;
                }
                let keys = live.part.numbers(entity, Column::KEY, block)?;
                let stamps = live.part.numbers(entity, stamp, block)?;
                for row in 0..table.rows_of(block) {
                    let is_wanted = is_changed(stamps.get(row)) && keys.get(row) > after;
                    if is_wanted && !live.dead(entity).has(block, row) {
                        least.push((keys.get(row), Place::Part { part, block, row }));
                    }
                    if least.len() > limit {
                        least.pop();
                    }
                }
            }
        }
        found.extend(least);
        found.sort_unstable_by_key(|(key, _)| *key);
        found.truncate(limit);
        Ok(found)
    }

    /// Copies rows until they take `bytes_max`.
    fn read(
        &self,
        entity: Entity,
        places: &[(i64, Place<'_>)],
        bytes_max: usize,
    ) -> Result<RowTable, IndexError> {
        let fields = entity.schema().fields;
        let mut table = RowTable::new(entity, self.coverage.estimate);
        table.cells.reserve(places.len() * fields.len());
        let (mut decoded, mut columns) = (None, Vec::new());
        for (_, place) in places {
            if let Place::Part { part, block, .. } = *place
                && decoded.replace((part, block)) != Some((part, block))
            {
                let part = &self.snapshot.parts[part].part;
                let all =
                    (0..fields.len()).map(|one| part.numbers(entity, Column(one as u8), block));
                columns = all.collect::<Result<_, _>>()?;
            }
            for (index, field) in fields.iter().enumerate() {
                let cell = match *place {
                    Place::Memory(cells) => cells[index],
                    Place::Part { row, .. } => columns[index].get(row),
                };
                let cell = match *place {
                    _ if cell == NULL || field.kind.is_number() => cell,
                    Place::Memory(_) => table.add_text(self.snapshot.texts.get(cell)),
                    Place::Part { part, .. } => {
                        let part = &self.snapshot.parts[part].part;
                        part.text(entity, Column(index as u8), cell, |text| {
                            table.add_text(text)
                        })?
                    }
                };
                table.cells.push(cell);
            }
            if table.bytes() >= bytes_max {
                break;
            }
        }
        Ok(table)
    }
}

/// The key in a tombstone that deletes no rows: one of partition 0, which does not exist. A tombstone
/// without any key would delete all.
pub(crate) const NO_INSTANCE: i64 = (1 << 51) - 1;

fn deletion(tombstone: RowRef<'_>) -> Option<Deletion> {
    if let Cell::Number(key) = tombstone.get(TombstoneColumn::VariableKey) {
        return Some(Deletion::Variable(key));
    }
    let instance = tombstone.get(TombstoneColumn::ProcessInstanceKey);
    Some(
        match (instance, tombstone.get(TombstoneColumn::EvaluationKey)) {
            (Cell::Number(NO_INSTANCE), _) => return None,
            (Cell::Number(key), _) => Deletion::ProcessInstance(key),
            (_, Cell::Number(key)) => Deletion::DecisionEvaluation(key),
            _ => Deletion::Before(tombstone.position()),
        },
    )
}
