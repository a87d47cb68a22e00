//! Merges parts, so that there are few, and leaves dead rows out.

use std::sync::{Arc, Mutex, PoisonError};

use skep_governor::give_way;
use skep_query::{Column, Entity, Field};

use crate::IndexError;
use crate::dead::Dead;
use crate::limits::{DEAD_SHARE, MERGED, MERGED_BYTES, MERGED_ROWS};
use crate::memory::NULL;
use crate::part::{ColumnLayout, ColumnWriter, Numbers, Part, PartWriter, TableLayout, TextBlock};
use crate::snapshot::LivePart;
use crate::storage::{Shared, State};

/// One merge at a time in the whole program, which bounds memory.
static TURN: Mutex<()> = Mutex::new(());

/// Merges some parts if it is time for that; `false` if it is not.
pub fn merge(shared: &Shared) -> Result<bool, IndexError> {
    merge_chosen(shared, |state| {
        choose(state.rows.parts(), state.usage.capacity)
    })
}

/// Rewrites one part without its dead rows.
pub fn rewrite(shared: &Shared, number: u64) -> Result<bool, IndexError> {
    merge_chosen(shared, |state| {
        let parts = state.rows.parts().iter();
        parts
            .filter(|live| live.part.number == number)
            .cloned()
            .collect()
    })
}

fn merge_chosen(
    shared: &Shared,
    choose: impl FnOnce(&State) -> Vec<LivePart>,
) -> Result<bool, IndexError> {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let (sources, number, opened) = {
        let mut state = shared.lock();
        let sources = choose(&state);
        if sources.is_empty() {
            return Ok(false);
        }
        let number = state.next_part;
        state.next_part += 1;
        state.unfinished.push(number);
        (sources, number, state.opened)
    };
    let merged = write(shared, &sources, number);
    let mut state = shared.lock();
    state.unfinished.retain(|unfinished| *unfinished != number);
    let merged = merged?;
    if state.opened != opened {
        // The index has gone back to before. The file is removed with the next generation.
        return Ok(false);
    }
    state.merges += 1;
    let parts = state.rows.parts_mut();
    let is_source = |live: &LivePart| {
        sources
            .iter()
            .any(|one| one.part.number == live.part.number)
    };
    let merged = match merged {
        None => None,
        Some(part) => Some(carry_over(part, &sources, parts)?),
    };
    let place = parts.iter().position(is_source).unwrap_or(0);
    parts.retain(|live| !is_source(live));
    if let Some(merged) = merged {
        parts.insert(place, merged);
    }
    Ok(true)
}

/// Parts that are merged next: those with no live row, or a number of like size, or one of which
/// a third is dead, or less if the files exceed their capacity.
fn choose(parts: &[LivePart], capacity: Option<u64>) -> Vec<LivePart> {
    let is_dead = |live: &&LivePart| live.rows().0 == live.rows().1;
    let dead: Vec<LivePart> = parts.iter().filter(is_dead).cloned().collect();
    if !dead.is_empty() {
        return dead;
    }
    let files: u64 = parts.iter().map(|live| live.part.bytes).sum();
    // A merge needs room for a second copy, and a full index leaves a tenth of the disk.
    let bytes_max = capacity
        .map_or(u64::MAX, |it| it.max(files) / 10)
        .min(MERGED_BYTES);
    let digits = |live: &&LivePart| live.live_bytes().max(1).ilog(MERGED as u64);
    let mut sizes: Vec<u32> = parts.iter().map(|live| digits(&live)).collect();
    sizes.sort_unstable();
    sizes.dedup();
    for of_size in sizes {
        let like = parts.iter().filter(|live| digits(live) == of_size);
        let like: Vec<LivePart> = like.take(MERGED).cloned().collect();
        let bytes: u64 = like.iter().map(LivePart::live_bytes).sum();
        let rows: u64 = like.iter().map(|live| live.rows().0).sum();
        if like.len() == MERGED && bytes <= bytes_max && rows <= MERGED_ROWS {
            return like;
        }
    }
    let share = if capacity.is_some_and(|it| files > it) {
        DEAD_SHARE
    } else {
        3
    };
    let mostly_dead = parts.iter().find(|live| {
        live.rows().1 * 3 > live.rows().0 || live.dead_bytes() * share > live.part.bytes
    });
    mostly_dead.cloned().into_iter().collect()
}

/// The merged part, in which the rows are dead that died while it was written.
fn carry_over(part: Part, sources: &[LivePart], now: &[LivePart]) -> Result<LivePart, IndexError> {
    let mut dead = vec![Dead::default(); Entity::ALL.len()];
    for source in sources {
        let Some(now) = now
            .iter()
            .find(|live| live.part.number == source.part.number)
        else {
            continue;
        };
        for entity in Entity::ALL {
            for (block, mask) in now.dead(*entity).blocks() {
                let before = source.dead(*entity);
                if before.of(block) == Some(mask) {
                    continue;
                }
                let keys = source.part.numbers(*entity, Column::KEY, block)?;
                let rows = source
                    .part
                    .table(*entity)
                    .map_or(0, |table| table.rows_of(block));
                for row in 0..rows {
                    if now.dead(*entity).has(block, row)
                        && !before.has(block, row)
                        && let Some((block, row)) = part.find(*entity, keys.get(row))?
                    {
                        dead[*entity as usize].mark(block, row);
                    }
                }
            }
        }
    }
    Ok(LivePart {
        part: Arc::new(part),
        dead: Arc::new(dead),
    })
}

/// Writes the live rows of some parts into a new one, if there are any.
fn write(shared: &Shared, sources: &[LivePart], number: u64) -> Result<Option<Part>, IndexError> {
    if sources.iter().all(|live| live.rows().0 == live.rows().1) {
        return Ok(None);
    }
    let mut part = PartWriter::create_merged(&shared.part_path(number))?;
    for entity in Entity::ALL {
        write_table(shared, &mut part, sources, *entity)?;
    }
    part.finish()?;
    shared.open_part(number).map(Some)
}

/// Rows that follow one another in a source and in the merged part.
#[derive(Debug, Clone, Copy)]
struct Run {
    source: usize,
    rows: usize,
}

fn write_table(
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
        columns.push(write_column(part, sources, &runs, (entity, column), field)?);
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
            give_way();
            let block = self.next_block;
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
    part: &mut PartWriter,
    sources: &[LivePart],
    runs: &[Run],
    (entity, column): (Entity, Column),
    field: &Field,
) -> Result<ColumnLayout, IndexError> {
    let mut out = ColumnWriter::new(field);
    let numbers = match field.kind.is_number() {
        true => None,
        false => Some(merge_texts(part, &mut out, sources, entity, column)?),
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
                        value => i64::from(numbers[value as usize]),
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

/// Marks a text that no live row has.
const UNUSED: u32 = u32::MAX;

/// Writes the dictionary of a column. For each source, returns the new number of each text.
fn merge_texts(
    part: &mut PartWriter,
    out: &mut ColumnWriter,
    sources: &[LivePart],
    entity: Entity,
    column: Column,
) -> Result<Vec<Vec<u32>>, IndexError> {
    let used = sources.iter().map(|live| used_texts(live, entity, column));
    let mut numbers: Vec<Vec<u32>> = used.collect::<Result<_, _>>()?;
    let mut texts = Vec::with_capacity(sources.len());
    for (live, numbers) in sources.iter().zip(&numbers) {
        let mut source = Texts {
            part: &live.part,
            entity,
            column,
            next_block: 0,
            block: Arc::default(),
            first: 0,
            at: 0,
        };
        source.find(numbers)?;
        texts.push(source);
    }
    let mut written = String::new();
    loop {
        let heads = texts.iter().filter_map(Texts::text);
        let Some(first) = heads.min() else {
            return Ok(numbers);
        };
        let number = out.text(part, first)? as u32;
        first.clone_into(&mut written);
        for (texts, numbers) in texts.iter_mut().zip(&mut numbers) {
            if texts.text() == Some(&written) {
                numbers[texts.number()] = number;
                texts.at += 1;
                texts.find(numbers)?;
            }
        }
    }
}

/// A list with an entry for each text of a dictionary: [`UNUSED`] or not.
fn used_texts(live: &LivePart, entity: Entity, column: Column) -> Result<Vec<u32>, IndexError> {
    let Some(table) = live.part.table(entity) else {
        return Ok(Vec::new());
    };
    let length = table.texts(column) as usize;
    if live.dead(entity).count() == 0 {
        return Ok(vec![0; length]);
    }
    let mut used = vec![UNUSED; length];
    let mut values = Live::new(live, entity, column)?;
    while !values.rest().is_empty() {
        for value in values.rest().iter().filter(|value| **value != NULL) {
            used[*value as usize] = 0;
        }
        values.skip(values.rest().len())?;
    }
    Ok(used)
}

/// The texts of a dictionary that are used, in order.
struct Texts<'a> {
    part: &'a Part,
    entity: Entity,
    column: Column,
    next_block: usize,
    block: Arc<TextBlock>,
    /// Number of the first text of the block.
    first: i64,
    at: usize,
}

impl Texts<'_> {
    fn text(&self) -> Option<&str> {
        (self.at < self.block.len()).then(|| self.block.get(self.at))
    }

    fn number(&self) -> usize {
        self.first as usize + self.at
    }

    /// Goes on to the next text that is used.
    fn find(&mut self, used: &[u32]) -> Result<(), IndexError> {
        loop {
            while self.at < self.block.len() {
                if used[self.number()] != UNUSED {
                    return Ok(());
                }
                self.at += 1;
            }
            if self.next_block == self.part.text_blocks(self.entity, self.column) {
                return Ok(());
            }
            give_way();
            let read = self
                .part
                .read_texts(self.entity, self.column, self.next_block)?;
            (self.first, self.block) = read;
            self.next_block += 1;
            self.at = 0;
        }
    }
}
