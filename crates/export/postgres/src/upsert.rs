//! Inserts or replaces rows, with one statement per table and one array parameter per column.
//!
//! **Invariant**: a row that is not stored as it is gets logged and counted.

use std::borrow::Cow;

use skep_index::export::{Cell, RowRef, RowTable};
use skep_query::json::HIDDEN_VALUE;
use skep_query::{Entity, Kind, VariableColumn};
use tokio_postgres::types::{ToSql, Type};

use crate::connection::{Connection, Parameter};
use crate::error::Error;
use crate::limits::TRUNCATED_TEXT_BYTES;
use crate::storable;
use crate::tables::{Table, TableColumn};

/// A row that was reduced or left out.
pub struct Loss {
    pub table: &'static str,
    pub key: i64,
    pub what: String,
}

/// Writes the rows of one table.
pub struct Upsert<'a> {
    pub db: &'a Connection,
    pub partition: i32,
    pub source: &'a RowTable,
    pub keeps_newer: bool,
    pub losses: &'a mut Vec<Loss>,
}

impl Upsert<'_> {
    /// Writes all rows, or fails.
    pub fn all(&mut self, rows: &[RowRef]) -> Result<(), Error> {
        for key in self.write(rows, false)? {
            self.lose(
                key,
                "was reduced: PostgreSQL cannot represent one of its values".into(),
            );
        }
        Ok(())
    }

    /// Finds by bisection the rows that the server refuses, as it may for an index that a user has
    /// added, and truncates them.
    pub fn isolating(&mut self, rows: &[RowRef]) -> Result<(), Error> {
        let db = self.db;
        let Some(error) = refusal(db, || self.all(rows))? else {
            return Ok(());
        };
        let [row] = rows else {
            let (left, right) = rows.split_at(rows.len() / 2);
            return self.isolating(left).and_then(|()| self.isolating(right));
        };
        // A bare row has nothing that users wrote, so only a changed table can refuse it. The
        // operator can undo that, whereas skipping would drop every row.
        let what = match refusal(db, || self.write(rows, true).map(drop))? {
            None => "was truncated",
            Some(_) => {
                self.try_bare(*row)?;
                "was left out"
            }
        };
        self.lose(row.key(), format!("{what}: {error}"));
        Ok(())
    }

    /// Fails unless the server would take the row's keys alone.
    fn try_bare(&self, row: RowRef) -> Result<(), Error> {
        let columns = Table::of(self.source.entity).columns.iter();
        let keys = columns.filter(|column| column.field.kind == Kind::Key);
        let keys = Vec::from_iter(keys.map(|column| (column.source, row.get(column.source))));
        let mut bare = RowTable::new(self.source.entity, None);
        bare.push(row.position(), &keys);
        self.db.script("SAVEPOINT bare")?;
        self.write(&Vec::from_iter(bare.rows()), true)?;
        self.db.script("ROLLBACK TO bare; RELEASE bare")
    }

    fn lose(&mut self, key: i64, what: String) {
        let table = &Table::of(self.source.entity).name;
        self.losses.push(Loss { table, key, what });
    }

    /// Returns the keys of the reduced rows.
    fn write(&self, rows: &[RowRef], truncates: bool) -> Result<Vec<i64>, Error> {
        let table = Table::of(self.source.entity);
        let mut reduced = vec![truncates; rows.len()];
        let columns = table.columns.iter();
        let arrays = Vec::from_iter(columns.map(|it| array(it, rows, truncates, &mut reduced)));
        let positions = Vec::from_iter(rows.iter().map(|row| row.position().0));
        let estimate = self.source.estimate().map(storable::instant);
        let mut parameters: Vec<Parameter> = vec![
            (&self.partition, Type::INT4),
            (&estimate, Type::TIMESTAMPTZ),
            (&positions, Type::INT8_ARRAY),
            (&reduced, Type::BOOL_ARRAY),
        ];
        for (array, kind) in &arrays {
            parameters.push((&**array, kind.clone()));
        }
        self.db
            .execute(&statement(table, self.keeps_newer), &parameters)?;
        let reduced = rows
            .iter()
            .zip(reduced)
            .filter(|(_, is_reduced)| *is_reduced);
        Ok(reduced.map(|(row, _)| row.key()).collect())
    }
}

/// Undoes `work` and returns the reason if the server refuses one of its values.
fn refusal(
    db: &Connection,
    work: impl FnOnce() -> Result<(), Error>,
) -> Result<Option<Error>, Error> {
    db.script("SAVEPOINT attempt")?;
    match work() {
        Ok(()) => db.script("RELEASE attempt").map(|()| None),
        Err(error) if error.is_about_value() => db
            .script("ROLLBACK TO attempt; RELEASE attempt")
            .map(|()| Some(error)),
        Err(error) => Err(error),
    }
}

fn statement(table: &Table, keeps_newer: bool) -> String {
    let (mut names, mut values, mut updates) = (String::new(), String::new(), String::new());
    for (number, column) in (5..).zip(&table.columns) {
        let name = &column.name;
        names += &format!(", {name}");
        values += &format!(", unnest(${number})::{}", column.sql_type());
        if column.field.kind == Kind::Instant {
            updates += &format!(
                ", {name} = CASE WHEN excluded.{name} = $2 THEN coalesce(t.{name}, $2) \
                 ELSE excluded.{name} END"
            );
        } else if table.entity == Entity::Variable && matches!(&**name, "value" | "is_hidden") {
            // An index that was rebuilt under other settings shows the same value in clear.
            updates += &format!(
                ", {name} = CASE WHEN t.is_hidden AND excluded.set_at IN (t.set_at, $2) \
                 THEN t.{name} ELSE excluded.{name} END"
            );
        } else if name != table.key() {
            updates += &format!(", {name} = excluded.{name}");
        }
    }
    let condition = if keeps_newer {
        "WHERE t.position < excluded.position"
    } else {
        ""
    };
    format!(
        "INSERT INTO {} AS t (partition_id, position, is_reduced{names}) \
         SELECT $1, unnest($3), unnest($4){values} ON CONFLICT ({}) DO UPDATE \
         SET position = excluded.position, is_reduced = excluded.is_reduced, resync_mark = NULL\
         {updates} {condition}",
        table.name,
        table.primary_key(),
    )
}

/// The values of a column. Sets `reduced` for the rows whose value had to change.
fn array<'a>(
    column: &TableColumn,
    rows: &[RowRef<'a>],
    truncates: bool,
    reduced: &mut [bool],
) -> (Box<dyn ToSql + Sync + 'a>, Type) {
    let cells = rows.iter().map(|row| row.get(column.source));
    let numbers = cells.clone().map(|cell| match cell {
        Cell::Number(number) => Some(number),
        Cell::Null | Cell::Text(_) => None,
    });
    match column.field.kind {
        Kind::Key | Kind::Number => (Box::new(Vec::from_iter(numbers)), Type::INT8_ARRAY),
        // Rows of earlier releases have only the placeholder.
        Kind::Flag if column.field.name == "isHidden" => {
            let flags = numbers.zip(rows).map(|(number, row)| match number {
                Some(number) => number != 0,
                None => matches!(row.get(VariableColumn::Value), Cell::Text(HIDDEN_VALUE)),
            });
            (Box::new(Vec::from_iter(flags)), Type::BOOL_ARRAY)
        }
        Kind::Flag => {
            let absent = (!column.field.nullable).then_some(false);
            let flags = numbers.map(|number| number.map(|number| number != 0).or(absent));
            (Box::new(Vec::from_iter(flags)), Type::BOOL_ARRAY)
        }
        Kind::Instant => {
            let instants = numbers.zip(reduced).map(|(number, is_reduced)| {
                *is_reduced |= !storable::INSTANTS.contains(&number?);
                number.map(storable::instant)
            });
            (Box::new(Vec::from_iter(instants)), Type::TIMESTAMPTZ_ARRAY)
        }
        Kind::Choice(_) | Kind::Text | Kind::Texts | Kind::Json => {
            let is_json = column.is_json();
            let texts = cells.zip(reduced).map(|(cell, is_reduced)| {
                let text = text_of(column, cell)?;
                let stored = match (is_json, truncates) {
                    (true, _) if truncates || text.is_empty() => return None,
                    (true, _) => storable::json(text),
                    (false, false) => storable::text(text),
                    (false, true) => {
                        storable::text(&text[..text.floor_char_boundary(TRUNCATED_TEXT_BYTES)])
                    }
                };
                *is_reduced |= matches!(stored, Cow::Owned(_));
                Some(stored)
            });
            (Box::new(Vec::from_iter(texts)), Type::TEXT_ARRAY)
        }
    }
}

/// The text, with the search API's defaults.
fn text_of<'a>(column: &TableColumn, cell: Cell<'a>) -> Option<&'a str> {
    match (cell, column.field.kind) {
        (Cell::Null, _) if column.field.nullable => None,
        (Cell::Null | Cell::Text(""), Kind::Texts) => Some("[]"),
        (Cell::Null | Cell::Text(""), Kind::Json) => Some("{}"),
        (Cell::Null, Kind::Text) => Some(""),
        (Cell::Text(text), _) => Some(text),
        (Cell::Null | Cell::Number(_), _) => None,
    }
}
