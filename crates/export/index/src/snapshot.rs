//! All rows as they were at one moment.

use std::sync::Arc;

use skep_query::{Column, Entity};

use crate::IndexError;
use crate::dead::Dead;
use crate::memory::{NULL, Texts, View};
use crate::part::{Numbers, Part};
use crate::segments::Segment;

/// A part with its dead rows.
#[derive(Debug, Clone)]
pub struct LivePart {
    /// The part.
    pub part: Arc<Part>,
    /// Its dead rows, by entity.
    pub dead: Arc<Vec<Dead>>,
    /// Present if it is sealed history.
    pub segment: Option<Segment>,
    /// Counts the deletions by users whose bytes are still in the file.
    pub deletions: u64,
}

impl LivePart {
    /// Its place among the parts. The writer looks for a row from the end.
    pub fn order(&self) -> i64 {
        self.segment.map_or(i64::MAX, |it| it.span.first)
    }

    /// The dead rows of an entity.
    pub fn dead(&self, entity: Entity) -> &Dead {
        &self.dead[entity as usize]
    }

    /// Number of rows of all entities, and how many of them are dead.
    pub fn rows(&self) -> (u64, u64) {
        let rows = Entity::ALL
            .iter()
            .filter_map(|entity| self.part.table(*entity));
        let dead = self.dead.iter().map(Dead::count);
        (rows.map(|table| table.rows as u64).sum(), dead.sum())
    }

    /// Number of live rows in a block.
    pub fn live_rows(&self, entity: Entity, block: usize) -> u64 {
        let rows = self
            .part
            .table(entity)
            .map_or(0, |table| table.rows_of(block));
        let dead = self.dead(entity).of(block);
        let dead = dead.map_or(0, |mask| mask.iter().map(|word| word.count_ones()).sum());
        rows as u64 - u64::from(dead)
    }

    /// Bytes that the live rows take in the file, roughly.
    pub fn live_bytes(&self) -> u64 {
        self.bytes_of(|rows, dead| rows - dead)
    }

    /// The same for the dead rows.
    pub fn dead_bytes(&self) -> u64 {
        self.bytes_of(|_, dead| dead)
    }

    fn bytes_of(&self, count: fn(u64, u64) -> u64) -> u64 {
        let tables = Entity::ALL.iter().filter_map(|entity| {
            let table = self.part.table(*entity)?;
            let rows = table.rows as u64;
            Some(table.bytes * count(rows, self.dead(*entity).count()) / rows)
        });
        tables.sum()
    }

    /// The block and the place in it of the live row with this key.
    pub fn find(&self, entity: Entity, key: i64) -> Result<Option<(usize, usize)>, IndexError> {
        let found = self.part.find(entity, key)?;
        Ok(found.filter(|(block, row)| !self.dead(entity).has(*block, *row)))
    }

    /// Adds the keys of the live rows.
    pub fn keys(&self, entity: Entity, keys: &mut Vec<i64>) -> Result<(), IndexError> {
        let Some(table) = self.part.table(entity) else {
            return Ok(());
        };
        for block in 0..table.blocks() {
            let all = self.part.numbers(entity, Column::KEY, block)?;
            let rows = 0..table.rows_of(block);
            let live = rows.filter(|row| !self.dead(entity).has(block, *row));
            keys.extend(live.map(|row| all.get(row)));
        }
        Ok(())
    }

    /// Adds the keys of the live rows whose column has this number.
    pub fn keys_with(
        &self,
        entity: Entity,
        column: Column,
        number: i64,
        keys: &mut Vec<i64>,
    ) -> Result<(), IndexError> {
        let Some(table) = self.part.table(entity) else {
            return Ok(());
        };
        for block in 0..table.blocks() {
            let summary = table.summary(column, block);
            let may_be_null = number == NULL && summary.has_null;
            if !may_be_null && !(summary.min..=summary.max).contains(&number) {
                continue;
            }
            let numbers = self.part.numbers(entity, column, block)?;
            let all: Numbers = self.part.numbers(entity, Column::KEY, block)?;
            for row in 0..table.rows_of(block) {
                if numbers.get(row) == number && !self.dead(entity).has(block, row) {
                    keys.push(all.get(row));
                }
            }
        }
        Ok(())
    }
}

/// All rows as they were at one moment. A key has at most one live row.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// The rows in memory, by entity.
    pub tables: Vec<View>,
    /// Their texts.
    pub texts: Texts,
    /// The files.
    pub parts: Vec<LivePart>,
}
