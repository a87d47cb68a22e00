//! Writes the rows in memory as a part.

use std::cmp::Ordering;
use std::path::Path;

use skep_governor::give_way;
use skep_query::{Entity, Field};

use crate::IndexError;
use crate::memory::{NULL, Texts};
use crate::part::{ColumnLayout, ColumnWriter, PartWriter, TableLayout};
use crate::snapshot::Snapshot;

/// Writes all rows in memory into a new file.
pub fn write_part(path: &Path, snapshot: &Snapshot) -> Result<(), IndexError> {
    let mut part = PartWriter::create(path)?;
    let mut dictionary = Dictionary {
        texts: &snapshot.texts,
        codes: vec![NEW; snapshot.texts.end()],
        used: Vec::new(),
    };
    for entity in Entity::ALL {
        let rows = snapshot.tables[*entity as usize].rows();
        let mut rows: Vec<&[i64]> = with_pauses(rows).collect();
        if rows.is_empty() {
            continue;
        }
        // They mostly are already.
        if !with_pauses(rows.iter()).is_sorted_by_key(|cells| cells[0]) {
            sort_with_pauses(&mut rows, |a, b| a[0].cmp(&b[0]));
        }
        let schema = entity.schema();
        let mut values = Vec::with_capacity(rows.len());
        let fields = schema.fields.iter().zip(differing_bits(&rows)).enumerate();
        let columns = fields.map(|(index, (field, bits))| {
            // Reading a column misses the cache in every row, and most columns are constant.
            let read = if bits == 0 { &rows[..1] } else { &rows[..] };
            values.clear();
            for some in read.chunks(ROWS_AT_ONCE) {
                give_way();
                values.extend(some.iter().map(|cells| cells[index]));
            }
            write_column(&mut part, &mut dictionary, field, &mut values, rows.len())
        });
        let columns = columns.collect::<Result<_, _>>()?;
        part.table(TableLayout {
            name: schema.name.to_owned(),
            rows: rows.len() as u32,
            columns,
            tallies: None,
        });
    }
    part.finish().map(drop)
}

/// For each column, the bits in which any row differs from the first.
fn differing_bits(rows: &[&[i64]]) -> Vec<i64> {
    let mut bits = vec![0; rows[0].len()];
    for cells in with_pauses(rows.iter()) {
        for ((bits, cell), first) in bits.iter_mut().zip(*cells).zip(rows[0]) {
            *bits |= cell ^ first;
        }
    }
    bits
}

/// Writes a column from the value of each row, or from the one value of all.
fn write_column(
    part: &mut PartWriter,
    dictionary: &mut Dictionary<'_>,
    field: &Field,
    values: &mut [i64],
    rows: usize,
) -> Result<ColumnLayout, IndexError> {
    let mut column = ColumnWriter::new(field);
    if !field.kind.is_number() {
        dictionary.write(part, &mut column, values.iter().copied())?;
        for value in values.iter_mut().filter(|value| **value != NULL) {
            *value = i64::from(dictionary.codes[*value as usize]);
        }
        dictionary.clear();
    }
    match *values {
        [value] => column.repeat(part, value, rows)?,
        _ => column.extend(part, values)?,
    }
    column.finish(part)
}

/// Rows that are looked at or compared between two pauses for commands.
const ROWS_AT_ONCE: usize = 1_024;

fn with_pauses<T>(rows: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    let mut pause = pause_now_and_then();
    rows.inspect(move |_| pause())
}

fn sort_with_pauses<T>(rows: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    let mut pause = pause_now_and_then();
    rows.sort_unstable_by(|a, b| {
        pause();
        compare(a, b)
    });
}

/// Gives way at one of [`ROWS_AT_ONCE`] calls.
fn pause_now_and_then() -> impl FnMut() {
    let mut calls = 0_usize;
    move || {
        if calls.is_multiple_of(ROWS_AT_ONCE) {
            give_way();
        }
        calls += 1;
    }
}

/// Marks a text that no row of the column has.
const NEW: u32 = u32::MAX;

/// The dictionary of the column that is being written.
struct Dictionary<'a> {
    texts: &'a Texts,
    /// By number of a text in memory, its number in the file.
    codes: Vec<u32>,
    /// Texts of the column with their first bytes, by which most are sorted.
    used: Vec<(u64, u32)>,
}

impl Dictionary<'_> {
    fn write(
        &mut self,
        part: &mut PartWriter,
        column: &mut ColumnWriter,
        values: impl Iterator<Item = i64>,
    ) -> Result<(), IndexError> {
        for value in with_pauses(values).filter(|value| *value != NULL) {
            let code = &mut self.codes[value as usize];
            if *code == NEW {
                *code = 0;
                self.used
                    .push((start_of(self.texts.get(value)), value as u32));
            }
        }
        let text = |number: u32| self.texts.get(i64::from(number));
        sort_with_pauses(&mut self.used, |a, b| {
            a.0.cmp(&b.0).then_with(|| text(a.1).cmp(text(b.1)))
        });
        let mut last: Option<(&str, i64)> = None;
        for (_, number) in &self.used {
            let text = text(*number);
            // A text can have several numbers in memory.
            let code = match last {
                Some((same, code)) if same == text => code,
                _ => column.text(part, text)?,
            };
            last = Some((text, code));
            self.codes[*number as usize] = code as u32;
        }
        Ok(())
    }

    fn clear(&mut self) {
        for (_, number) in self.used.drain(..) {
            self.codes[number as usize] = NEW;
        }
    }
}

/// The first bytes of a text as a number that sorts like it.
fn start_of(text: &str) -> u64 {
    let mut start = [0; 8];
    for (to, byte) in start.iter_mut().zip(text.bytes()) {
        *to = byte;
    }
    u64::from_be_bytes(start)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_governor::testkit::places_to_pause;

    use super::*;
    use crate::Rows;

    #[test]
    fn a_flush_can_pause_while_it_sorts() {
        const ROWS: i64 = 4 * ROWS_AT_ONCE as i64;
        let directory = tempfile::tempdir().unwrap();
        let places = |step: i64| {
            let mut rows = Rows::default();
            for row in 0..ROWS {
                rows.insert(Entity::Job, row * step % ROWS);
            }
            let write = || write_part(&directory.path().join("part"), &rows.snapshot());
            places_to_pause(|| write().unwrap()).1
        };
        // A sort compares each row about a dozen times.
        assert!(places(1_237) > places(1) + 4 * 8);
    }
}
