//! The checkpoint and the stored rows of one partition: deletions and resynchronization.
//!
//! **Invariant**: a statement touches a bounded number of rows, so that years of history do not
//! run into the statement timeout.

use skep_index::export::{Checkpoint, Deletion, Epochs, Resync};
use skep_protocol::{Key, PartitionId, Position};
use skep_query::Entity;
use tokio_postgres::types::Type;

use crate::connection::{Connection, Parameter, SCHEMA_LOCK};
use crate::error::Error;
use crate::limits::STATEMENT_ROWS_MAX;
use crate::migrations;
use crate::set_aside::SetAside;
use crate::tables::{Shelf, TABLES, Table};

/// A partition in the database. All methods need a transaction.
#[derive(Clone, Copy)]
pub struct Partition<'a> {
    pub db: &'a Connection,
    pub id: i32,
}

impl Partition<'_> {
    /// Shuts out other writers, and reads the checkpoint. This waits for a commit in progress, such
    /// as one whose answer was lost.
    pub fn lock(self) -> Result<Option<Checkpoint>, Error> {
        self.db.lock(self.id)?;
        migrations::check(self.db)?;
        let sql = "SELECT cluster_name, timeline, position, pass, earlier_timelines, \
                   branch_positions, epochs, partition_count \
                   FROM exporter_position WHERE partition_id = $1";
        let Some(row) = self.db.query(sql, &[(&self.id, Type::INT4)])?.pop() else {
            return Ok(None);
        };
        let (ids, branches): (Vec<String>, Vec<i64>) = (row.try_get(4)?, row.try_get(5)?);
        Ok(Some(Checkpoint {
            cluster: row.try_get(0)?,
            timeline: row.try_get(1)?,
            position: Position(row.try_get(2)?),
            pass: row.try_get(3)?,
            earlier: std::iter::zip(ids, branches.into_iter().map(Position)).collect(),
            epochs: Epochs::from_numbers(&row.try_get::<_, Vec<i64>>(6)?),
            partition_count: row.try_get::<_, i32>(7)?.cast_unsigned(),
        }))
    }

    /// Shuts out other writers, unless one has changed the checkpoint.
    pub fn lock_at(self, expected: Option<&Checkpoint>) -> Result<(), Error> {
        (self.lock()?.as_ref() == expected)
            .then_some(())
            .ok_or(Error::Conflict)
    }

    /// Refuses a schema in which another cluster has any partition.
    pub fn claim(self, cluster: &str) -> Result<(), Error> {
        self.db.lock(SCHEMA_LOCK)?;
        let sql = "SELECT min(cluster_name) FROM exporter_position WHERE cluster_name <> $1";
        match self
            .db
            .value::<Option<String>>(sql, &[(&cluster, Type::TEXT)])?
        {
            None => Ok(()),
            Some(other) => Err(Error::Unusable(format!(
                "the schema '{}' belongs to the cluster '{other}'. Set another schema",
                self.db.schema
            ))),
        }
    }

    /// Stores the checkpoint.
    pub fn advance(self, next: &Checkpoint) -> Result<(), Error> {
        let sql = "INSERT INTO exporter_position VALUES ($1, $2, $3, $4, $5, now(), $6, $7, $8, $9) \
                   ON CONFLICT (partition_id) DO UPDATE \
                   SET cluster_name = $2, timeline = $3, position = $4, pass = $5, updated_at = now(), \
                   earlier_timelines = $6, branch_positions = $7, epochs = $8, partition_count = $9";
        let (ids, branches): (Vec<&str>, Vec<i64>) = next
            .earlier
            .iter()
            .map(|(id, at)| (id.as_str(), at.0))
            .unzip();
        let values: [Parameter; 9] = [
            (&self.id, Type::INT4),
            (&next.cluster, Type::TEXT),
            (&next.timeline, Type::TEXT),
            (&next.position.0, Type::INT8),
            (&next.pass, Type::TEXT),
            (&ids, Type::TEXT_ARRAY),
            (&branches, Type::INT8_ARRAY),
            (&next.epochs.to_numbers(), Type::INT8_ARRAY),
            (&next.partition_count.cast_signed(), Type::INT4),
        ];
        self.db.execute(sql, &values).map(drop)
    }

    /// Marks the rows whose positions are of another history.
    pub fn mark_positions(self, resync: Resync) -> Result<(), Error> {
        let change = match resync {
            Resync::Gap => return Ok(()),
            Resync::Branch(branch) => {
                format!("resync_mark = 'ABANDONED' WHERE position > {branch}")
            }
            Resync::Unrelated => "position = 0 WHERE position <> 0".to_owned(),
        };
        TABLES
            .iter()
            .try_for_each(|table| self.update(table, &change))
    }

    /// Marks the rows that may have changed unnoticed.
    pub fn mark_unfinished(self) -> Result<(), Error> {
        for table in &*TABLES {
            if let Some(rows) = table.unfinished() {
                let change =
                    format!("resync_mark = 'UNCONFIRMED' WHERE resync_mark IS NULL AND {rows}");
                self.update(table, &change)?;
            }
        }
        Ok(())
    }

    fn update(self, table: &Table, change: &str) -> Result<(), Error> {
        let sql = format!(
            "UPDATE {} SET {change} AND {}",
            table.name,
            self.portion(table)
        );
        self.in_portions(table, Shelf::Live, &[sql])
    }

    /// Resolves the marks that no row has replaced.
    pub fn sweep(self, aside: Option<SetAside>) -> Result<(), Error> {
        aside.map(SetAside::keep_marked).transpose()?;
        for table in &*TABLES {
            let (name, portion) = (&table.name, self.portion(table));
            let mut statements = vec![format!(
                "DELETE FROM {name} WHERE resync_mark = 'ABANDONED' AND {portion}"
            )];
            if table.unfinished().is_some() {
                statements.push(format!(
                    "UPDATE {name} SET state = 'UNKNOWN', resync_mark = NULL \
                     WHERE resync_mark = 'UNCONFIRMED' AND {portion}"
                ));
            }
            self.in_portions(table, Shelf::Live, &statements)?;
        }
        aside.map_or(Ok(()), SetAside::forget_empty)
    }

    /// Applies users' deletions in the history of `present`.
    pub fn delete(
        self,
        deletions: &[Deletion],
        aside: Option<SetAside>,
        present: &Checkpoint,
    ) -> Result<(), Error> {
        let (mut instances, mut evaluations, mut purge) = (Vec::new(), Vec::new(), None);
        let mut variables = Vec::new();
        for deletion in deletions {
            match *deletion {
                Deletion::ProcessInstance(key) => instances.push(key),
                Deletion::DecisionEvaluation(key) => evaluations.push(key),
                Deletion::Variable(key) => variables.push(key),
                Deletion::Before(position) => purge = purge.max(Some(position.0)),
            }
        }
        for shelf in std::iter::once(Shelf::Live).chain(aside.map(|_| Shelf::SetAside)) {
            while !self.delete_instances(shelf, "true", &instances)? {}
            if !evaluations.is_empty() {
                let table = Table::of(Entity::DecisionInstance);
                let condition = "decision_evaluation_key = ANY($1)";
                let keys: [Parameter; 1] = [(&evaluations, Type::INT8_ARRAY)];
                while !self.delete_some(table, shelf, condition, &keys)? {}
            }
        }
        if !variables.is_empty() {
            let (table, condition) = (Table::of(Entity::Variable), "variable_key = ANY($1)");
            let keys: [Parameter; 1] = [(&variables, Type::INT8_ARRAY)];
            while !self.delete_some(table, Shelf::Live, condition, &keys)? {}
        }
        if let Some(purge) = purge {
            for table in &*TABLES {
                let (name, portion) = (&table.name, self.portion(table));
                let sql = format!("DELETE FROM {name} WHERE position < {purge} AND {portion}");
                self.in_portions(table, Shelf::Live, &[sql])?;
            }
            aside.map(|aside| aside.purge(purge, present)).transpose()?;
        }
        Ok(())
    }

    /// Deletes a portion of the rows of process instances that meet a condition; `true` if none are
    /// left. The instances go last, so that retention finds the rest again.
    pub fn delete_instances(
        self,
        shelf: Shelf,
        condition: &str,
        keys: &[i64],
    ) -> Result<bool, Error> {
        if keys.is_empty() {
            return Ok(true);
        }
        let mut tables = Vec::from_iter(TABLES.iter().filter(|table| table.has_instance()));
        tables.sort_by_key(|table| table.entity == Entity::ProcessInstance);
        let condition = format!("process_instance_key = ANY($1) AND {condition}");
        for table in tables {
            if !self.delete_some(table, shelf, &condition, &[(&keys, Type::INT8_ARRAY)])? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Deletes a portion of the rows that meet an indexed condition; `true` if none are left.
    pub fn delete_some(
        self,
        table: &Table,
        shelf: Shelf,
        condition: &str,
        values: &[Parameter],
    ) -> Result<bool, Error> {
        let (name, key, id) = (table.on(shelf), table.key(), self.id);
        let mut sql = format!(
            "DELETE FROM {name} WHERE partition_id = {id} AND {key} = ANY(ARRAY(SELECT {key} \
             FROM {name} WHERE partition_id = {id} AND {condition} LIMIT {STATEMENT_ROWS_MAX}))"
        );
        // Several sets may have the same key.
        if shelf == Shelf::SetAside {
            sql += &format!(" AND {condition}");
        }
        Ok(self.db.execute(&sql, values)? < STATEMENT_ROWS_MAX)
    }

    /// The condition for the rows of one portion of [`Partition::in_portions`].
    pub fn portion(self, table: &Table) -> String {
        let (key, id) = (table.key(), self.id);
        format!("partition_id = {id} AND {key} > $1 AND {key} <= $2")
    }

    /// Its rows have keys after the first number, up to the second.
    pub fn keys(self, table: &Table) -> (i64, i64) {
        if !table.has_instance() || table.entity == Entity::DecisionInstance {
            return (i64::MIN, i64::MAX);
        }
        let partition = PartitionId(self.id.cast_unsigned());
        let last = Key::new(partition, Key(i64::MAX).counter());
        (Key::new(partition, 0).0 - 1, last.0)
    }

    /// Runs statements for one range of a shelf's keys after the other. An index for these rare
    /// statements would slow down every write.
    pub fn in_portions(
        self,
        table: &Table,
        shelf: Shelf,
        statements: &[String],
    ) -> Result<(), Error> {
        let (name, key) = (table.on(shelf), table.key());
        let (mut after, end) = self.keys(table);
        let next = format!(
            "SELECT max({key}) FROM (SELECT {key} FROM {name} WHERE {key} > $1 AND {key} <= $2 \
             ORDER BY {key} LIMIT {STATEMENT_ROWS_MAX}) portion"
        );
        loop {
            let last: Option<i64> = self
                .db
                .value(&next, &[(&after, Type::INT8), (&end, Type::INT8)])?;
            let Some(last) = last else {
                return Ok(());
            };
            for statement in statements {
                self.db
                    .execute(statement, &[(&after, Type::INT8), (&last, Type::INT8)])?;
            }
            after = last;
        }
    }
}
