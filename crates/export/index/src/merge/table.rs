//! Merges the rows of one entity, column by column.

use std::sync::Arc;

use skep_governor::give_way;
use skep_query::{Column, Entity, Field};

use crate::IndexError;
use crate::memory::NULL;
use crate::part::{ColumnLayout, ColumnWriter, Numbers, Part, PartWriter, TableLayout, TextBlock};
use crate::snapshot::LivePart;
use crate::storage::Shared;

/// Rows that follow one another in a source and in the merged part.
#[derive(Debug, Clone, Copy)]
struct Run {
    source: usize,
    rows: usize,
}

/// Writes the live rows of an entity.
pub fn write_table(
    shared: &Shared,
    part: &mut PartWriter,
    sources: &[LivePart],
    entity: Entity,
) -> Result<(), IndexError> {
    let runs = runs(sources, entity)?;
    let rows: usize = runs.iter().map(|run| run.rows).sum();
    if rows == 0 {
        return Ok(());
    }
    let schema = entity.schema();
    let mut columns = Vec::with_capacity(schema.fields.len());
    for (index, field) in schema.fields.iter().enumerate() {
        shared.check_open()?;
        let column = Column(index as u8);
        columns.push(write_column(
            shared,
            part,
            sources,
            &runs,
            (entity, column),
            field,
        )?);
    }
    part.table(TableLayout {
        name: schema.name.to_owned(),
        rows: rows as u32,
        columns,
        tallies: None,
    });
    Ok(())
}

/// The order of the live rows by their keys.
fn runs(sources: &[LivePart], entity: Entity) -> Result<Vec<Run>, IndexError> {
    let keys = sources
        .iter()
        .map(|live| Live::new(live, entity, Column::KEY));
    let mut keys: Vec<Live<'_>> = keys.collect::<Result<_, _>>()?;
    let mut runs: Vec<Run> = Vec::new();
    loop {
        let heads = keys.iter().enumerate();
        let heads = heads.filter_map(|(source, keys)| Some((*keys.rest().first()?, source)));
        let (mut first, mut next) = (None, i64::MAX);
        for head in heads {
            match first {
                Some(best) if head > best => next = next.min(head.0),
                Some((key, _)) => {
                    next = key;
                    first = Some(head);
                }
                None => first = Some(head),
            }
        }
        let Some((_, source)) = first else {
            return Ok(runs);
        };
        // All rows before the first one of another source, but at least one.
        let rows = keys[source]
            .rest()
            .partition_point(|key| *key < next)
            .max(1);
        keys[source].skip(rows)?;
        match runs.last_mut() {
            Some(last) if last.source == source => last.rows += rows,
            _ => runs.push(Run { source, rows }),
        }
    }
}

/// The values of a column in the live rows of a part, block by block.
struct Live<'a> {
    live: &'a LivePart,
    entity: Entity,
    column: Column,
    next_block: usize,
    values: Vec<i64>,
    at: usize,
}

impl<'a> Live<'a> {
    fn new(live: &'a LivePart, entity: Entity, column: Column) -> Result<Live<'a>, IndexError> {
        let mut values = Live {
            live,
            entity,
            column,
            next_block: 0,
            values: Vec::new(),
            at: 0,
        };
        values.skip(0)?;
        Ok(values)
    }

    /// The next values of the current block; none at the end.
    fn rest(&self) -> &[i64] {
        &self.values[self.at..]
    }

    /// Goes on by some rows of the current block, and to the next one at its end.
    fn skip(&mut self, rows: usize) -> Result<(), IndexError> {
        self.at += rows;
        let Some(table) = self.live.part.table(self.entity) else {
            return Ok(());
        };
        while self.at == self.values.len() && self.next_block < table.blocks() {
            let block = self.next_block;
            if self.live.live_rows(self.entity, block) == 0 {
                self.next_block += 1;
                continue;
            }
            give_way();
            let rows = table.rows_of(block);
            let numbers = self
                .live
                .part
                .read_numbers(self.entity, self.column, block)?;
            self.values.clear();
            self.at = 0;
            self.next_block += 1;
            match self.live.dead(self.entity).of(block) {
                Some(_) => {
                    let dead = self.live.dead(self.entity);
                    let live = (0..rows).filter(|row| !dead.has(block, *row));
                    self.values.extend(live.map(|row| numbers.get(row)));
                }
                None => match numbers {
                    Numbers::Constant(value) => self.values.resize(rows, value),
                    Numbers::Near(near) => {
                        let distances = near.distances().iter();
                        self.values.extend(distances.map(|one| near.value(*one)));
                    }
                    Numbers::Each(values) => {
                        self.values = Arc::try_unwrap(values).unwrap_or_else(|all| all.to_vec());
                    }
                },
            }
        }
        Ok(())
    }
}

fn write_column(
    shared: &Shared,
    part: &mut PartWriter,
    sources: &[LivePart],
    runs: &[Run],
    (entity, column): (Entity, Column),
    field: &Field,
) -> Result<ColumnLayout, IndexError> {
    let mut out = ColumnWriter::new(field);
    let numbers = match field.kind.is_number() {
        true => None,
        false => Some(merge_texts(
            shared,
            part,
            &mut out,
            sources,
            (entity, column),
        )?),
    };
    let values = sources.iter().map(|live| Live::new(live, entity, column));
    let mut values: Vec<Live<'_>> = values.collect::<Result<_, _>>()?;
    let mut renumbered = Vec::new();
    for run in runs {
        let mut left = run.rows;
        while left > 0 {
            let values = &mut values[run.source];
            let some = values.rest();
            let some = &some[..left.min(some.len())];
            let length = some.len();
            match &numbers {
                None => out.extend(part, some)?,
                Some(numbers) => {
                    let numbers = &numbers[run.source];
                    renumbered.clear();
                    renumbered.extend(some.iter().map(|value| match *value {
                        NULL => NULL,
                        value => numbers.of(value),
                    }));
                    out.extend(part, &renumbered)?;
                }
            }
            values.skip(length)?;
            left -= length;
        }
    }
    out.finish(part)
}

/// The texts of a source that live rows have. A segment may take few rows from each of many parts,
/// so the others take no memory.
struct Renumbering {
    /// Their numbers in the source, ascending.
    old: Vec<u32>,
    /// Their numbers in the merged part, as far as they are written.
    new: Vec<u32>,
}

impl Renumbering {
    fn of(&self, text: i64) -> i64 {
        let index = match self.old.get(text as usize) {
            Some(old) if i64::from(*old) == text => text as usize,
            _ => self.old.partition_point(|old| i64::from(*old) < text),
        };
        i64::from(self.new[index])
    }
}

/// Writes the dictionary of a column.
fn merge_texts(
    shared: &Shared,
    part: &mut PartWriter,
    out: &mut ColumnWriter,
    sources: &[LivePart],
    (entity, column): (Entity, Column),
) -> Result<Vec<Renumbering>, IndexError> {
    let mut texts = Vec::with_capacity(sources.len());
    for live in sources {
        let old = used_texts(live, entity, column)?;
        let numbers = Renumbering {
            new: Vec::with_capacity(old.len()),
            old,
        };
        let mut source = Texts {
            part: &live.part,
            entity,
            column,
            block: Arc::default(),
            first: 0,
            numbers,
        };
        source.read(shared)?;
        texts.push(source);
    }
    let mut written = String::new();
    while let Some(first) = texts.iter().filter_map(Texts::text).min() {
        let number = out.text(part, first)? as u32;
        first.clone_into(&mut written);
        for source in texts.iter_mut().filter(|it| it.text() == Some(&written)) {
            source.numbers.new.push(number);
            source.read(shared)?;
        }
    }
    Ok(texts.into_iter().map(|it| it.numbers).collect())
}

fn used_texts(live: &LivePart, entity: Entity, column: Column) -> Result<Vec<u32>, IndexError> {
    let length = live.part.texts_of(entity, column) as u32;
    if live.dead(entity).count() == 0 {
        return Ok((0..length).collect());
    }
    let mut is_used = vec![false; length as usize];
    let mut values = Live::new(live, entity, column)?;
    while !values.rest().is_empty() {
        for value in values.rest().iter().filter(|value| **value != NULL) {
            is_used[*value as usize] = true;
        }
        values.skip(values.rest().len())?;
    }
    Ok((0..length).filter(|text| is_used[*text as usize]).collect())
}

/// The texts of a dictionary that are used, in order.
struct Texts<'a> {
    part: &'a Part,
    entity: Entity,
    column: Column,
    block: Arc<TextBlock>,
    /// Number of the first text of the block.
    first: i64,
    numbers: Renumbering,
}

impl Texts<'_> {
    fn number(&self) -> Option<i64> {
        self.numbers
            .old
            .get(self.numbers.new.len())
            .map(|it| i64::from(*it))
    }

    fn text(&self) -> Option<&str> {
        Some(self.block.get((self.number()? - self.first) as usize))
    }

    /// Reads the block of the next text, if it is another.
    fn read(&mut self, shared: &Shared) -> Result<(), IndexError> {
        if let Some(number) = self
            .number()
            .filter(|it| *it >= self.first + self.block.len() as i64)
        {
            shared.check_open()?;
            give_way();
            let (block, _) = self
                .part
                .text_block_with(self.entity, self.column, number)?;
            (self.first, self.block) = self.part.read_texts(self.entity, self.column, block)?;
        }
        Ok(())
    }
}
