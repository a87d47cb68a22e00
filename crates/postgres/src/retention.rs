//! Deletes old history in bounded portions, by the database's clock.
//!
//! **Invariant**: no row of a process instance expires before its root instance does. An instance
//! whose root is gone expires by its own end.

use std::time::{Duration, Instant, SystemTime};

use skep_query::Entity;
use tokio_postgres::types::Type;

use crate::connection::Parameter;
use crate::error::Error;
use crate::limits::{EXPIRED_INSTANCES_MAX, RETENTION_MAX, RETENTION_PAUSE};
use crate::partition::Partition;
use crate::storable;
use crate::tables::Table;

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
        let decisions_done = partition.delete_some(
            Table::of(Entity::DecisionInstance),
            &format!("process_instance_key IS NULL AND evaluation_date < {CUTOFF}"),
            age.clone(),
        )?;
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
        if partition.delete_instances(&expired)? {
            self.cursor = Some((end, key));
            if decisions_done && ended.len() < EXPIRED_INSTANCES_MAX {
                self.cursor = None;
                self.due = Instant::now() + self.age.min(RETENTION_PAUSE);
            }
        }
        Ok(())
    }
}
