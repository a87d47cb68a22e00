//! Copies of rows, on their way to a sink.

use skep_protocol::Position;
use skep_query::{Column, Entity, Kind};

use crate::memory::NULL;

/// Rows of one entity.
#[derive(Debug)]
pub struct RowTable {
    /// Their entity.
    pub entity: Entity,
    /// Row after row. A text is its offset in the upper half, and its length in the lower one.
    pub(super) cells: Vec<i64>,
    pub(super) texts: String,
    /// The time that stands for unknown dates.
    pub(super) estimate: i64,
}

/// One of these rows.
#[derive(Debug, Clone, Copy)]
pub struct RowRef<'a> {
    table: &'a RowTable,
    cells: &'a [i64],
}

/// The value of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cell<'a> {
    /// No value.
    Null,
    /// A key, a number, a flag, or an instant in epoch milliseconds.
    Number(i64),
    /// A text, JSON, or the name of an enumerated value.
    Text(&'a str),
}

impl RowTable {
    /// A table without rows. See [`RowTable::estimate`].
    pub fn new(entity: Entity, estimate: Option<i64>) -> RowTable {
        RowTable {
            entity,
            cells: Vec::new(),
            texts: String::new(),
            estimate: estimate.unwrap_or(NULL),
        }
    }

    /// Adds a row; the other columns have no value.
    pub fn push(&mut self, position: Position, values: &[(Column, Cell<'_>)]) {
        let mut cells = vec![NULL; self.width() - 1];
        cells.push(position.0);
        for (column, value) in values {
            cells[column.index()] = match (*value, self.entity.schema().field(*column).kind) {
                (Cell::Null, _) => NULL,
                (Cell::Number(number), _) => number,
                (Cell::Text(text), Kind::Choice(names)) => {
                    let index = names.iter().position(|name| *name == text);
                    index.map_or(NULL, |index| index as i64)
                }
                (Cell::Text(text), _) => self.add_text(text),
            };
        }
        self.cells.extend(cells);
    }

    /// The time at which the index began anew, if it did. An instant with exactly this value stands
    /// for an unknown date, and must not replace a stored one.
    pub fn estimate(&self) -> Option<i64> {
        (self.estimate != NULL).then_some(self.estimate)
    }

    /// The rows.
    pub fn rows(&self) -> impl ExactSizeIterator<Item = RowRef<'_>> + Clone {
        let rows = self.cells.chunks(self.width());
        rows.map(|cells| RowRef { table: self, cells })
    }

    pub(super) fn add_text(&mut self, text: &str) -> i64 {
        let offset = self.texts.len() as i64;
        self.texts.push_str(text);
        offset << 32 | text.len() as i64
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.cells[..]) + self.texts.len()
    }

    fn width(&self) -> usize {
        self.entity.schema().fields.len()
    }
}

impl<'a> RowRef<'a> {
    /// The key, which is unique in the partition.
    pub const fn key(self) -> i64 {
        self.cells[0]
    }

    /// The position of the last change; 0 if an earlier release made it.
    pub fn position(self) -> Position {
        Position(self.cells[self.cells.len() - 1].max(0))
    }

    /// The value of a column.
    pub fn get(self, column: impl Into<Column>) -> Cell<'a> {
        let column = column.into();
        let cell = self.cells[column.index()];
        match self.table.entity.schema().field(column).kind {
            _ if cell == NULL => Cell::Null,
            Kind::Choice(names) => Cell::Text(names.get(cell as usize).unwrap_or(&"UNKNOWN")),
            kind if kind.is_number() => Cell::Number(cell),
            _ => Cell::Text(&self.table.texts[(cell >> 32) as usize..][..cell as u32 as usize]),
        }
    }
}
