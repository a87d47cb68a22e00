//! Deletes old history in bounded portions, by the database's clock.
//!
//! **Invariant**: no row of a process instance expires before its root instance does. An instance
//! whose root is gone expires by its own end.

use std::slice::from_ref;
use std::time::{Duration, Instant, SystemTime};

use skep_query::Entity;
use tokio_postgres::types::Type;

use crate::connection::Parameter;
use crate::error::Error;
use crate::limits::{EXPIRED_INSTANCES_MAX, RETENTION_MAX, RETENTION_PAUSE};
use crate::partition::Partition;
use crate::set_aside::SetAside;
use crate::storable;
use crate::tables::{Shelf, TABLES, Table};

const CUTOFF: &str = "now() - make_interval(secs => $1)";

/// A repeated pass over the ended instances of a partition.
pub struct Retention {
    age: Duration,
    /// End and key of the last instance seen, so that those with a running root are passed over.
    cursor: Option<(SystemTime, i64)>,
    due: Instant,
}

impl Retention {
    /// Keeps what has ended within `age`.
    pub fn new(age: Duration) -> Retention {
        Retention {
            age: age.min(RETENTION_MAX),
            cursor: None,
            due: Instant::now(),
        }
    }

    /// Whether there may be something to delete.
    pub fn is_due(&self) -> bool {
        Instant::now() >= self.due
    }

    /// Deletes one portion; within a transaction.
    pub fn step(&mut self, partition: Partition) -> Result<(), Error> {
        let seconds = self.age.as_secs_f64();
        let age: Parameter = (&seconds, Type::FLOAT8);
        let others_done =
            expire_decisions(partition, Shelf::Live, &age)? && expire_set_aside(partition, &age)?;
        let sql = format!(
            "SELECT end_date, process_instance_key, coalesce((\
               SELECT (root.end_date < {CUTOFF}) IS TRUE FROM process_instance root \
               WHERE root.process_instance_key = i.root_process_instance_key), true) \
             FROM process_instance i WHERE partition_id = {} AND end_date < {CUTOFF} \
             AND (end_date, process_instance_key) > ($2, $3) \
             ORDER BY end_date, process_instance_key LIMIT {EXPIRED_INSTANCES_MAX}",
            partition.id
        );
        let (mut end, mut key) = self.cursor.unwrap_or((storable::instant(i64::MIN), 0));
        let ended = partition
            .db
            .query(&sql, &[age, (&end, Type::TIMESTAMPTZ), (&key, Type::INT8)])?;
        let mut expired = Vec::new();
        for row in &ended {
            (end, key) = (row.try_get(0)?, row.try_get(1)?);
            if row.try_get(2)? {
                expired.push(key);
            }
        }
        if partition.delete_instances(Shelf::Live, "true", &expired)? {
            self.cursor = Some((end, key));
            if others_done && ended.len() < EXPIRED_INSTANCES_MAX {
                self.cursor = None;
                self.due = Instant::now() + self.age.min(RETENTION_PAUSE);
            }
        }
        Ok(())
    }
}

/// Deletes a portion of the decisions outside a process; `true` if none are left.
fn expire_decisions(partition: Partition, shelf: Shelf, age: &Parameter) -> Result<bool, Error> {
    let rows = format!("process_instance_key IS NULL AND evaluation_date < {CUTOFF}");
    let table = Table::of(Entity::DecisionInstance);
    partition.delete_some(table, shelf, &rows, from_ref(age))
}

/// Deletes a portion of the rows that are set aside; `true` if none are left. An instance that had
/// not ended never will, so it counts as ended when it was set aside.
fn expire_set_aside(partition: Partition, age: &Parameter) -> Result<bool, Error> {
    let Some(aside) = SetAside::of(partition)? else {
        return Ok(true);
    };
    let (id, values) = (partition.id, from_ref(age));
    let of_old_sets = format!(
        "set_aside_id = ANY(ARRAY(SELECT set_aside_id FROM set_aside \
         WHERE partition_id = {id} AND created_at < {CUTOFF}))"
    );
    for table in TABLES.iter().filter(|table| table.has_instance()) {
        if !partition.delete_some(table, Shelf::SetAside, &of_old_sets, values)? {
            return Ok(false);
        }
    }
    let root = format!("SELECT (root.end_date < {CUTOFF}) IS TRUE FROM");
    let is_root = "root.process_instance_key = i.root_process_instance_key";
    let sql = format!(
        "SELECT set_aside_id, array_agg(process_instance_key) FROM (\
           SELECT set_aside_id, process_instance_key FROM set_aside_process_instance i \
           WHERE partition_id = {id} AND end_date < {CUTOFF} AND coalesce(\
             ({root} set_aside_process_instance root WHERE {is_root} \
              AND (root.partition_id, root.set_aside_id) = ({id}, i.set_aside_id)), \
             ({root} process_instance root WHERE {is_root}), true) \
           LIMIT {EXPIRED_INSTANCES_MAX}) expired GROUP BY 1"
    );
    let sets = partition.db.query(&sql, values)?;
    for row in &sets {
        let (set, keys): (i64, Vec<i64>) = (row.try_get(0)?, row.try_get(1)?);
        partition.delete_instances(Shelf::SetAside, &format!("set_aside_id = {set}"), &keys)?;
    }
    aside.forget_empty()?;
    Ok(expire_decisions(partition, Shelf::SetAside, age)? && sets.is_empty())
}
