//! Rows that a resynchronization removes or replaces: `docs/internals/formats/set-aside-rows.md`.
//!
//! **Invariants**
//! - A row leaves these tables only by returning, by a user's deletion, or by retention.
//! - A row returns only to a history that has its last change.

use skep_exporter::Epochs;
use skep_index::export::{Checkpoint, Resync, RowTable};
use tokio_postgres::types::Type;

use crate::connection::Parameter;
use crate::error::Error;
use crate::migrations;
use crate::partition::Partition;
use crate::tables::{Shelf, TABLES, Table};

/// Rows with that mark were copied when they got it.
const NOT_ABANDONED: &str = "resync_mark IS DISTINCT FROM 'ABANDONED'";

/// The rows of a partition that are set aside. All methods need a transaction.
#[derive(Clone, Copy)]
pub struct SetAside<'a>(Partition<'a>);

/// The rows that one resynchronization has set aside, and the history that they are of.
struct Set {
    id: i64,
    position: i64,
    epochs: Epochs,
}

impl<'a> SetAside<'a> {
    /// `None` if the exporter's role could not create the tables.
    pub fn of(partition: Partition<'a>) -> Result<Option<SetAside<'a>>, Error> {
        Ok(migrations::has_set_aside(partition.db)?.then_some(SetAside(partition)))
    }

    /// The error for work that would destroy rows without the tables.
    pub fn missing(partition: Partition) -> Error {
        Error::Unusable(format!(
            "the exporter has to set rows aside, but its role may not create the tables for them. \
             Run 'GRANT CREATE ON SCHEMA \"{}\" TO' that role",
            partition.db.schema
        ))
    }

    fn sets(self) -> Result<Vec<Set>, Error> {
        let sql = "SELECT set_aside_id, position, epochs FROM set_aside \
                   WHERE partition_id = $1 ORDER BY 1";
        let rows = self.0.db.query(sql, &[(&self.0.id, Type::INT4)])?;
        let set = |row: &tokio_postgres::Row| {
            Ok(Set {
                id: row.try_get(0)?,
                position: row.try_get(1)?,
                epochs: Epochs::from_numbers(&row.try_get::<_, Vec<i64>>(2)?),
            })
        };
        rows.iter().map(set).collect()
    }

    /// Begins a set for the history of a checkpoint, or for an unknown one.
    fn begin(self, of: Option<&Checkpoint>, is_unrelated: bool) -> Result<i64, Error> {
        let sql = "INSERT INTO set_aside SELECT $1, coalesce(max(set_aside_id), 0) + 1, now(), \
                   $2, $3, $4, $5 FROM set_aside WHERE partition_id = $1 RETURNING set_aside_id";
        let values: [Parameter; 5] = [
            (&self.0.id, Type::INT4),
            (&of.map_or("", |of| &of.timeline), Type::TEXT),
            (&of.map_or(0, |of| of.position.0), Type::INT8),
            (
                &of.map(|of| of.epochs.to_numbers()).unwrap_or_default(),
                Type::INT8_ARRAY,
            ),
            (&is_unrelated, Type::BOOL),
        ];
        self.0.db.value(sql, &values)
    }

    /// Copies the rows that a resynchronization is about to mark as abandoned. Those of an
    /// unrelated history stay in place, and are copied when another row takes their key.
    pub fn keep(self, stored: Option<&Checkpoint>, resync: Resync) -> Result<(), Error> {
        match resync {
            Resync::Gap => Ok(()),
            Resync::Unrelated => self.begin(stored, true).map(drop),
            Resync::Branch(branch) => {
                let set = self.begin(stored, false)?;
                let rows = format!("position > {branch} AND {NOT_ABANDONED}");
                self.copy_all(set, |_| rows.clone())
            }
        }
    }

    /// Copies the abandoned rows that an earlier release has marked, before they are deleted.
    pub fn keep_marked(self) -> Result<(), Error> {
        self.copy_all(self.begin(None, false)?, |table| {
            let (aside, key) = (table.on(Shelf::SetAside), table.key());
            format!(
                "resync_mark = 'ABANDONED' AND NOT EXISTS (SELECT FROM {aside} a \
                 WHERE (a.{key}, a.partition_id) = (t.{key}, t.partition_id) \
                 AND t.position IN (a.position, 0))"
            )
        })
    }

    fn copy_all(self, set: i64, rows: impl Fn(&Table) -> String) -> Result<(), Error> {
        for table in &*TABLES {
            let rows = format!("{} AND {}", rows(table), self.0.portion(table));
            self.0
                .in_portions(table, Shelf::Live, &[copy(table, set, &rows)])?;
        }
        Ok(())
    }

    /// The set for replaced rows of an unrelated history, if the tables have had one.
    pub fn for_replaced(self) -> Result<Option<i64>, Error> {
        let sql =
            "SELECT max(set_aside_id) FROM set_aside WHERE partition_id = $1 AND is_unrelated";
        self.0.db.value(sql, &[(&self.0.id, Type::INT4)])
    }

    /// Copies the rows of an unrelated history that have the keys of these rows.
    pub fn keep_replaced(self, set: i64, source: &RowTable) -> Result<(), Error> {
        let (table, id) = (Table::of(source.entity), self.0.id);
        let keys = Vec::from_iter(source.rows().map(|row| row.key()));
        let key = table.key();
        let rows =
            format!("partition_id = {id} AND position = 0 AND {NOT_ABANDONED} AND {key} = ANY($1)");
        let values: [Parameter; 1] = [(&keys, Type::INT8_ARRAY)];
        self.0
            .db
            .execute(&copy(table, set, &rows), &values)
            .map(drop)
    }

    /// Moves back the rows whose last change is part of the present history, unless it has a
    /// later version of them.
    pub fn bring_back(self, present: &Checkpoint) -> Result<(), Error> {
        let epochs = &present.epochs;
        let replaced = self.for_replaced()?;
        for set in self.sets()? {
            let Some(agreed) = epochs.common_prefix(&set.epochs) else {
                continue;
            };
            // A row without a position may have changed at any time.
            let lowest = i64::from(agreed < set.position);
            for table in &*TABLES {
                let (name, aside, key) = (&table.name, table.on(Shelf::SetAside), table.key());
                let rows = format!(
                    "set_aside_id = {} AND position BETWEEN {lowest} AND {agreed} AND {} \
                     AND (position > 0 OR NOT EXISTS (SELECT FROM {name} l \
                     WHERE (l.{key}, l.partition_id) = (a.{key}, a.partition_id) \
                     AND l.position > 0 AND l.{NOT_ABANDONED}))",
                    set.id,
                    self.0.portion(table),
                );
                let displaced = format!(
                    "position = 0 AND {} AND {key} IN (SELECT {key} FROM {aside} a WHERE {rows})",
                    self.0.portion(table)
                );
                let keep = replaced.filter(|into| *into != set.id);
                let mut statements = Vec::from_iter(keep.map(|into| copy(table, into, &displaced)));
                statements.push(move_back(table, &rows));
                self.0.in_portions(table, Shelf::SetAside, &statements)?;
            }
        }
        Ok(())
    }

    /// Applies a purge. A resynchronization repeats old purges, which spare later histories.
    pub fn purge(self, position: i64, present: &Checkpoint) -> Result<(), Error> {
        let epochs = &present.epochs;
        for set in self.sets()? {
            if epochs.had_before(position, &set.epochs) {
                continue;
            }
            let rows = format!("set_aside_id = {}", set.id);
            for table in &*TABLES {
                while !self.0.delete_some(table, Shelf::SetAside, &rows, &[])? {}
            }
        }
        self.forget_empty()
    }

    /// Deletes the sets without rows, except the one that may get more.
    pub fn forget_empty(self) -> Result<(), Error> {
        let (id, open) = (self.0.id, self.for_replaced()?.unwrap_or(0));
        let mut sql =
            format!("DELETE FROM set_aside s WHERE partition_id = {id} AND set_aside_id <> {open}");
        for table in &*TABLES {
            sql += &format!(
                " AND NOT EXISTS (SELECT FROM {} WHERE partition_id = {id} \
                 AND set_aside_id = s.set_aside_id)",
                table.on(Shelf::SetAside)
            );
        }
        self.0.db.script(&sql)
    }
}

fn copy(table: &Table, set: i64, rows: &str) -> String {
    let (name, aside) = (&table.name, table.on(Shelf::SetAside));
    let columns = table.stored_columns().join(", ");
    format!(
        "INSERT INTO {aside} (set_aside_id, {columns}) SELECT {set}, {columns} FROM {name} t \
         WHERE {rows} ON CONFLICT DO NOTHING"
    )
}

fn move_back(table: &Table, rows: &str) -> String {
    let (name, aside) = (&table.name, table.on(Shelf::SetAside));
    let (columns, key) = (table.stored_columns(), table.primary_key());
    let values = Vec::from_iter(columns.iter().map(|name| format!("excluded.{name}"))).join(", ");
    let columns = columns.join(", ");
    format!(
        "WITH moved AS (DELETE FROM {aside} a WHERE {rows} RETURNING *) \
         INSERT INTO {name} AS t ({columns}) SELECT {columns} FROM moved \
         ON CONFLICT ({key}) DO UPDATE SET ({columns}, resync_mark) = ({values}, NULL) \
         WHERE t.position <= excluded.position OR t.resync_mark = 'ABANDONED'"
    )
}
