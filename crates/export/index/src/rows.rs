//! The rows of a partition, as the records of its log change them.

use std::sync::Arc;

use skep_query::{Column, Entity};

use crate::IndexError;
use crate::memory::{NULL, Table, TextWriter};
use crate::part::Part;
use crate::pending::Pending;
use crate::retention::{Dying, belonging_to, dying_with};
use crate::search::Source;
use crate::snapshot::{LivePart, Snapshot};

/// The rows of one partition, which can be changed.
#[derive(Debug)]
pub struct Rows {
    tables: Vec<Table>,
    texts: TextWriter,
    /// The text that each column of each entity got last: mostly the next one is the same.
    last: Vec<Vec<i64>>,
    parts: Vec<LivePart>,
    /// By entity, the greatest key that is or was in a part.
    highest: Vec<i64>,
    /// Whether rows in memory or dead ones in parts are in no manifest yet.
    is_changed: bool,
    /// Keys of the rows that are to be erased, all at once since that takes time.
    forgotten: Vec<(Entity, i64)>,
    /// The position that changed rows get.
    position: Option<i64>,
    /// By entity, whether its rows have a position.
    is_stamped: Vec<bool>,
    /// Segments that are not among the parts yet.
    pub(crate) pending: Pending,
    /// From the position of a record to the key of its audit entry.
    pub(crate) audit_key_offset: i64,
}

/// A row that can be changed.
#[derive(Debug)]
pub struct Row<'a> {
    cells: &'a mut [i64],
    texts: &'a mut TextWriter,
    last: &'a mut [i64],
    /// What a change writes into the last cell. Reading does not, as it differs between replicas.
    stamp: Option<i64>,
}

impl Default for Rows {
    fn default() -> Rows {
        Rows::new(Vec::new(), vec![NULL; Entity::ALL.len()])
    }
}

impl Rows {
    /// The rows of some parts. `highest` are the greatest keys that were ever in one, by entity.
    pub(crate) fn new(parts: Vec<LivePart>, highest: Vec<i64>) -> Rows {
        let widths = || Entity::ALL.iter().map(|one| one.schema().fields.len());
        Rows {
            tables: widths().map(Table::new).collect(),
            texts: TextWriter::default(),
            last: widths().map(|width| vec![NULL; width]).collect(),
            parts,
            highest,
            is_changed: false,
            forgotten: Vec::new(),
            position: None,
            pending: Pending::default(),
            audit_key_offset: 0,
            is_stamped: Entity::ALL
                .iter()
                .map(|one| one.stamp().is_some())
                .collect(),
        }
    }

    /// All rows as they are now.
    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot {
            tables: self
                .tables
                .iter()
                .map(|table| table.view().clone())
                .collect(),
            texts: self.texts.texts().clone(),
            parts: self.parts.clone(),
        }
    }

    /// Bytes of the rows in memory, roughly.
    pub(crate) fn bytes(&self) -> usize {
        self.tables.iter().map(Table::bytes).sum::<usize>() + self.texts.bytes()
    }

    /// Number of rows in memory.
    pub(crate) fn in_memory(&self) -> usize {
        self.tables.iter().map(Table::len).sum()
    }

    /// Whether something has changed since the last manifest.
    pub(crate) const fn is_changed(&self) -> bool {
        self.is_changed
    }

    /// The parts.
    pub(crate) const fn parts(&self) -> &Vec<LivePart> {
        &self.parts
    }

    /// The parts, to replace some of them by others, or to mark rows as dead.
    pub(crate) const fn parts_mut(&mut self) -> &mut Vec<LivePart> {
        self.is_changed = true;
        &mut self.parts
    }

    /// Notes whether something is in no manifest yet.
    pub(crate) const fn set_changed(&mut self, is_changed: bool) {
        self.is_changed = is_changed;
    }

    /// The greatest key that is or was in a part, by entity.
    pub(crate) fn highest(&self) -> &[i64] {
        &self.highest
    }

    /// Replaces the rows in memory by a part that has them.
    pub(crate) fn replace_memory(&mut self, part: Option<LivePart>) {
        for (table, highest) in self.tables.iter().zip(&mut self.highest) {
            *highest = table.highest().map_or(*highest, |key| key.max(*highest));
        }
        let mut parts = std::mem::take(&mut self.parts);
        parts.extend(part);
        *self = Rows {
            pending: std::mem::take(&mut self.pending),
            audit_key_offset: self.audit_key_offset,
            ..Rows::new(parts, std::mem::take(&mut self.highest))
        };
    }

    /// Adds a pending segment, without the rows that were erased meanwhile.
    pub(crate) fn attach(&mut self, live: LivePart) -> Result<(), IndexError> {
        let number = live.part.number;
        let mut alone = Rows::new(vec![live], self.highest.clone());
        for (owner, keys) in &mut self.pending.erased {
            keys.sort_unstable();
            alone.forget_all(*owner, keys)?;
        }
        self.pending.remove(number);
        self.parts_mut().append(&mut alone.parts);
        self.parts.sort_by_key(LivePart::order);
        Ok(())
    }

    /// Sets the position of the following changes. It never decreases.
    pub(crate) const fn set_position(&mut self, position: i64) {
        self.position = Some(position);
    }

    /// Prepares a table for a change, and returns the position that its row gets.
    fn stamp(&mut self, table: usize) -> Option<i64> {
        self.tables[table].position = self.position.unwrap_or(i64::MAX);
        self.position.filter(|_| self.is_stamped[table])
    }

    /// Adds a row. Its key was never used.
    pub fn insert(&mut self, entity: Entity, key: i64) -> Row<'_> {
        let index = entity as usize;
        self.is_changed = true;
        let stamp = self.stamp(index);
        Row {
            stamp,
            cells: self.tables[index].insert(key),
            texts: &mut self.texts,
            last: &mut self.last[index],
        }
    }

    /// The row with this key, if there is one. It is copied into memory if it is in a part.
    pub fn get(&mut self, entity: Entity, key: i64) -> Result<Option<Row<'_>>, IndexError> {
        let index = entity as usize;
        let stamp = self.stamp(index);
        let place = match self.tables[index].find(key) {
            Some(place) => place,
            None if !self.copy(entity, key)? => return Ok(None),
            None => self.tables[index].find(key).expect("it was copied"),
        };
        self.is_changed = true;
        Ok(Some(Row {
            stamp,
            cells: self.tables[index].at(place),
            texts: &mut self.texts,
            last: &mut self.last[index],
        }))
    }

    /// Marks the row as dead in its part, and says where it is.
    fn take(
        &mut self,
        entity: Entity,
        key: i64,
    ) -> Result<Option<(Arc<Part>, usize, usize)>, IndexError> {
        if key > self.highest[entity as usize] {
            return Ok(None);
        }
        for part in self.parts.iter_mut().rev() {
            if let Some((block, row)) = part.find(entity, key)? {
                Arc::make_mut(&mut part.dead)[entity as usize].mark(block, row);
                self.is_changed = true;
                return Ok(Some((Arc::clone(&part.part), block, row)));
            }
        }
        Ok(None)
    }

    /// Moves a row from its part into memory; `false` if there is none.
    fn copy(&mut self, entity: Entity, key: i64) -> Result<bool, IndexError> {
        let Some((part, block, row)) = self.take(entity, key)? else {
            return Ok(false);
        };
        let cells = self.tables[entity as usize].insert(key);
        for (index, field) in entity.schema().fields.iter().enumerate() {
            let column = Column(index as u8);
            let value = part.numbers(entity, column, block)?.get(row);
            cells[index] = match value {
                value if value == NULL || field.kind.is_number() => value,
                text => part.text(entity, column, text, |text| self.texts.add(text))?,
            };
        }
        Ok(true)
    }

    /// Deletes the row with this key, if there is one.
    pub fn delete(&mut self, entity: Entity, key: i64) -> Result<(), IndexError> {
        self.is_changed = true;
        if !self.tables[entity as usize].delete(key) {
            self.take(entity, key)?;
        }
        Ok(())
    }

    /// Deletes all rows of an entity, also those that the manifest does not know.
    pub(crate) fn clear(&mut self, entity: Entity) {
        let table = &mut self.tables[entity as usize];
        let keys: Vec<i64> = table.view().rows().map(|cells| cells[0]).collect();
        for key in keys {
            table.delete(key);
        }
        for live in &mut self.parts {
            for block in 0..live.part.table(entity).map_or(0, |table| table.blocks()) {
                let rows = *Source::Block(live, entity, block).live().mask();
                Arc::make_mut(&mut live.dead)[entity as usize].mark_all(block, &rows);
            }
        }
        self.is_changed = true;
    }

    /// Reads one number of a row, without copying the row into memory.
    pub(crate) fn peek_number(
        &mut self,
        entity: Entity,
        key: i64,
        column: Column,
    ) -> Result<Option<i64>, IndexError> {
        if self.tables[entity as usize].find(key).is_some() {
            return Ok(self.get(entity, key)?.and_then(|row| row.number(column)));
        }
        for live in self.parts.iter().rev() {
            if let Some((block, row)) = live.find(entity, key)? {
                let number = live.part.numbers(entity, column, block)?.get(row);
                return Ok((number != NULL).then_some(number));
            }
        }
        Ok(None)
    }

    /// Reads one text of a row, without copying the row into memory.
    pub(crate) fn peek(
        &mut self,
        entity: Entity,
        key: i64,
        column: Column,
    ) -> Result<Option<String>, IndexError> {
        for live in &self.parts {
            if let Some((block, row)) = live.find(entity, key)? {
                return match live.part.numbers(entity, column, block)?.get(row) {
                    NULL => Ok(None),
                    text => live
                        .part
                        .text(entity, column, text, |text| Some(text.to_owned())),
                };
            }
        }
        Ok(self.get(entity, key)?.and_then(|row| row.text(column)))
    }

    /// Deletes everything that belongs to an ended process instance, as if it had ended long ago.
    pub fn forget_instance(&mut self, process_instance: i64) {
        self.erase(Entity::ProcessInstance, process_instance);
    }

    /// Deletes a row with all that belongs to it, and has its bytes removed from the files.
    pub(crate) fn erase(&mut self, entity: Entity, key: i64) {
        self.is_changed = true;
        self.forgotten.push((entity, key));
    }

    /// Deletes the rows that are to be erased, before somebody else sees them.
    pub(crate) fn forget(&mut self) -> Result<(), IndexError> {
        while let Some(&(owner, _)) = self.forgotten.first() {
            let mut keys = Vec::from_iter(
                self.forgotten
                    .iter()
                    .filter(|it| it.0 == owner)
                    .map(|it| it.1),
            );
            keys.sort_unstable();
            self.forget_all(owner, &keys)?;
            if !self.pending.segments.is_empty() {
                self.pending.erased.entry(owner).or_default().extend(keys);
            }
            self.forgotten.retain(|it| it.0 != owner);
        }
        Ok(())
    }

    fn forget_all(&mut self, owner: Entity, forgotten: &[i64]) -> Result<(), IndexError> {
        for (entity, column) in belonging_to(owner) {
            let table = &mut self.tables[entity as usize];
            let rows = table.view().rows();
            let theirs =
                rows.filter(|cells| forgotten.binary_search(&cells[column.index()]).is_ok());
            let keys: Vec<i64> = theirs.map(|cells| cells[0]).collect();
            for key in keys {
                table.delete(key);
            }
        }
        // Dead rows have earlier versions and copies.
        let none = Arc::new(vec![Default::default(); Entity::ALL.len()]);
        let whole = self.parts.iter().map(|live| LivePart {
            dead: Arc::clone(&none),
            ..live.clone()
        });
        let dying = dying_with(
            &Vec::from_iter(whole),
            belonging_to(owner),
            forgotten,
            || Ok(()),
        )?;
        for live in &mut self.parts {
            live.deletions += u64::from(dying.iter().any(|it| it.part == live.part.number));
        }
        self.mark_dead(dying);
        Ok(())
    }

    /// Marks rows of parts as dead. Parts that are gone are left out.
    pub(crate) fn mark_dead(&mut self, dying: Vec<Dying>) {
        self.is_changed |= !dying.is_empty();
        for block in dying {
            let mut parts = self.parts.iter_mut();
            if let Some(live) = parts.find(|live| live.part.number == block.part) {
                let dead = &mut Arc::make_mut(&mut live.dead)[block.entity as usize];
                dead.mark_all(block.block, &block.rows);
            }
        }
    }

    /// Keys of all rows of an entity.
    pub fn keys(&self, entity: Entity) -> Result<Vec<i64>, IndexError> {
        let mut keys = Vec::new();
        for live in &self.parts {
            live.keys(entity, &mut keys)?;
        }
        let rows = self.tables[entity as usize].view().rows();
        keys.extend(rows.map(|cells| cells[0]));
        Ok(keys)
    }

    /// Keys of the rows whose column has this number. This reads the whole column unless few rows
    /// have such numbers, so it is for definitions.
    pub fn keys_with(
        &self,
        entity: Entity,
        column: impl Into<Column>,
        number: i64,
    ) -> Result<Vec<i64>, IndexError> {
        let column = column.into();
        let mut keys = Vec::new();
        for part in &self.parts {
            part.keys_with(entity, column, number, &mut keys)?;
        }
        let rows = self.tables[entity as usize].view().rows();
        let found = rows.filter(|cells| cells[column.index()] == number);
        keys.extend(found.map(|cells| cells[0]));
        Ok(keys)
    }
}

impl Row<'_> {
    /// Sets a number: a key, an instant, a flag as 0 or 1, or the index of an enumerated name.
    pub fn set(&mut self, column: impl Into<Column>, number: i64) -> &mut Self {
        self.cells[column.into().index()] = number;
        self.changed()
    }

    /// Sets a text, a list of texts or any JSON.
    pub fn set_text(&mut self, column: impl Into<Column>, text: &str) -> &mut Self {
        let column = column.into().index();
        let last = self.last[column];
        if last == NULL || !self.texts.texts().is(last, text) {
            self.last[column] = self.texts.add(text);
        }
        self.cells[column] = self.last[column];
        self.changed()
    }

    /// Sets a text that hardly any other row has, without looking for a copy of it.
    pub(crate) fn set_unique_text(&mut self, column: impl Into<Column>, text: &str) -> &mut Self {
        self.cells[column.into().index()] = i64::from(self.texts.push(text));
        self.changed()
    }

    /// Takes the value away.
    pub fn clear(&mut self, column: impl Into<Column>) -> &mut Self {
        self.cells[column.into().index()] = NULL;
        self.changed()
    }

    const fn changed(&mut self) -> &mut Self {
        if let (Some(stamp), Some(cell)) = (self.stamp, self.cells.last_mut()) {
            *cell = stamp;
        }
        self
    }

    /// The number in a column.
    pub fn number(&self, column: impl Into<Column>) -> Option<i64> {
        let number = self.cells[column.into().index()];
        (number != NULL).then_some(number)
    }

    /// The text in a column.
    pub fn text(&self, column: impl Into<Column>) -> Option<String> {
        let number = self.number(column)?;
        Some(self.texts.texts().get(number).to_owned())
    }
}

#[cfg(test)]
mod tests {
    use skep_query::{JobColumn, ProcessInstanceColumn};

    use super::*;

    #[test]
    fn a_row_is_changed_in_place() {
        let mut rows = Rows::default();
        rows.insert(Entity::Job, 7)
            .set(JobColumn::Retries, 3)
            .set_text(JobColumn::Type, "pay");
        let mut row = rows.get(Entity::Job, 7).unwrap().unwrap();
        row.set(JobColumn::Retries, 2).clear(JobColumn::Type);
        let row = rows.get(Entity::Job, 7).unwrap().unwrap();
        assert_eq!(row.number(JobColumn::Retries), Some(2));
        assert_eq!(row.text(JobColumn::Type), None);
        assert!(rows.get(Entity::Job, 8).unwrap().is_none());
        rows.delete(Entity::Job, 7).unwrap();
        assert!(rows.get(Entity::Job, 7).unwrap().is_none());
    }

    #[test]
    fn a_row_in_the_place_of_a_deleted_one_has_no_values() {
        let mut rows = Rows::default();
        rows.insert(Entity::Job, 7).set(JobColumn::Retries, 3);
        let before = rows.snapshot();
        rows.delete(Entity::Job, 7).unwrap();
        assert_eq!(rows.insert(Entity::Job, 8).number(JobColumn::Retries), None);
        assert_eq!(rows.keys(Entity::Job).unwrap(), [8]);
        let seen = before.tables[Entity::Job as usize].rows();
        assert!(seen.map(|cells| cells[0]).eq([7]));
    }

    #[test]
    fn rows_are_found_by_a_number() {
        let mut rows = Rows::default();
        for key in 0..1_000 {
            let mut row = rows.insert(Entity::ProcessInstance, key);
            row.set(ProcessInstanceColumn::DefinitionKey, key % 100);
        }
        let found = rows.keys_with(
            Entity::ProcessInstance,
            ProcessInstanceColumn::DefinitionKey,
            5,
        );
        assert_eq!(found.unwrap().len(), 10);
    }
}
