//! The transactions of one partition's exporter.
//!
//! **Invariant**: every failure closes the connection, so no transaction outlives a call.

use std::time::Instant;

use skep_config::postgres::PostgresConfig;
use skep_index::export::{Checkpoint, Owner, Resync, RowBatch, RowSink, SinkError};
use skep_protocol::PartitionId;
use tokio_postgres::types::Type;

use crate::connection::Connection;
use crate::error::Error;
use crate::limits::HEARTBEAT;
use crate::migrations;
use crate::partition::Partition;
use crate::retention::Retention;
use crate::set_aside::SetAside;
use crate::upsert::{Loss, Upsert};

/// Holds the rows of one partition in PostgreSQL. Its calls block, so it needs a thread that runs
/// no async tasks.
pub struct PostgresSink {
    link: Link,
    /// The checkpoint that this sink has last read or written.
    checkpoint: Option<Checkpoint>,
    written_at: Instant,
    retention: Option<Retention>,
}

/// Connects on demand.
struct Link {
    config: PostgresConfig,
    partition: PartitionId,
    connection: Option<Connection>,
}

impl PostgresSink {
    /// A sink that has not connected yet.
    pub fn new(config: &PostgresConfig, partition: PartitionId) -> PostgresSink {
        PostgresSink {
            link: Link {
                config: config.clone(),
                partition,
                connection: None,
            },
            checkpoint: None,
            written_at: Instant::now(),
            retention: config.retention.map(Retention::new),
        }
    }
}

impl Link {
    fn transaction<T>(
        &mut self,
        work: impl FnOnce(Partition) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let db = match self.connection.take() {
            Some(db) => db,
            None => {
                let db = Connection::open(&self.config)?;
                db.transaction(|| migrations::migrate(&db))?;
                db
            }
        };
        let id = self.partition.0.cast_signed();
        let result = db.transaction(|| work(Partition { db: &db, id }))?;
        self.connection = Some(db);
        Ok(result)
    }
}

impl RowSink for PostgresSink {
    fn open(&mut self) -> Result<Option<Checkpoint>, SinkError> {
        self.checkpoint = self.link.transaction(|partition| partition.lock())?;
        Ok(self.checkpoint.clone())
    }

    fn owner(&mut self, of: PartitionId) -> Result<Option<Owner>, SinkError> {
        let sql = "SELECT timeline, partition_count, extract(epoch FROM updated_at)::bigint \
                   FROM exporter_position WHERE partition_id = $1";
        Ok(self.link.transaction(|Partition { db, .. }| {
            let Some(row) = db.query(sql, &[(&of.0.cast_signed(), Type::INT4)])?.pop() else {
                return Ok(None);
            };
            // An operator gives the schema away by clearing the timeline.
            let Ok(timeline) = u64::from_str_radix(row.try_get(0)?, 16) else {
                return Ok(None);
            };
            Ok(Some(Owner {
                timeline,
                partition_count: row.try_get::<_, i32>(1)?.cast_unsigned(),
                heartbeat: row.try_get(2)?,
            }))
        })?)
    }

    fn commit(
        &mut self,
        expected: Option<&Checkpoint>,
        next: &Checkpoint,
        batch: &RowBatch,
    ) -> Result<u64, SinkError> {
        let mut attempt = |isolates| {
            self.link.transaction(|partition| {
                partition.lock_at(expected)?;
                let aside = SetAside::of(partition)?;
                resynchronize(partition, aside, batch.resync, Change { expected, next })?;
                partition.delete(&batch.deletions, aside, next)?;
                let losses = write(partition, aside, batch, isolates)?;
                if batch.sweeps {
                    partition.sweep(aside)?;
                }
                // Late, because it locks the whole schema.
                if expected.is_none() {
                    partition.claim(&next.cluster)?;
                }
                partition.advance(next)?;
                // Before the commit, whose answer may be lost.
                for Loss { table, key, what } in &losses {
                    let (schema, partition) = (&partition.db.schema, partition.id);
                    tracing::warn!(partition, "the row {key} of {schema}.{table} {what}");
                }
                Ok(losses.len() as u64)
            })
        };
        let losses = match attempt(false) {
            Err(error) if error.is_about_value() => attempt(true)?,
            result => result?,
        };
        self.checkpoint = Some(next.clone());
        self.written_at = Instant::now();
        Ok(losses)
    }

    fn maintain(&mut self) -> Result<(), SinkError> {
        if let Some(checkpoint) = &self.checkpoint
            && self.written_at.elapsed() >= HEARTBEAT
        {
            self.link.transaction(|partition| {
                partition.lock_at(Some(checkpoint))?;
                partition.advance(checkpoint)
            })?;
            self.written_at = Instant::now();
        }
        // Without a checkpoint, the schema may be another cluster's.
        let (Some(retention), Some(checkpoint)) = (&mut self.retention, &self.checkpoint) else {
            return Ok(());
        };
        let until = Instant::now() + self.link.config.flush_interval / 2;
        while retention.is_due() {
            self.link.transaction(|partition| {
                partition.lock_at(Some(checkpoint))?;
                retention.step(partition)
            })?;
            if Instant::now() >= until {
                break;
            }
        }
        Ok(())
    }
}

/// The checkpoints before and after a transaction.
#[derive(Clone, Copy)]
struct Change<'a> {
    expected: Option<&'a Checkpoint>,
    next: &'a Checkpoint,
}

/// Exchanges the rows of the history that the database leaves for those of the one that it follows.
fn resynchronize(
    partition: Partition,
    aside: Option<SetAside>,
    resync: Option<Resync>,
    Change { expected, next }: Change,
) -> Result<(), Error> {
    if let Some(resync) = resync.filter(|resync| *resync != Resync::Gap) {
        let aside = aside.ok_or_else(|| SetAside::missing(partition))?;
        aside.keep(expected, resync)?;
        partition.mark_positions(resync)?;
    }
    // The undo of a restore that has written no records needs no resynchronization.
    if let Some(aside) = aside
        && (resync.is_some() || expected.is_some_and(|one| one.timeline != next.timeline))
    {
        aside.bring_back(next)?;
        aside.forget_empty()?;
    }
    resync.map_or(Ok(()), |_| partition.mark_unfinished())
}

fn write(
    partition: Partition,
    aside: Option<SetAside>,
    batch: &RowBatch,
    isolates: bool,
) -> Result<Vec<Loss>, Error> {
    let replaced = aside.map(SetAside::for_replaced).transpose()?.flatten();
    let mut losses = Vec::new();
    for source in batch.tables.iter().filter(|table| table.rows().len() > 0) {
        if let Some((aside, set)) = aside.zip(replaced) {
            aside.keep_replaced(set, source)?;
        }
        let rows = Vec::from_iter(source.rows());
        let mut upsert = Upsert {
            db: partition.db,
            partition: partition.id,
            source,
            keeps_newer: batch.keeps_newer,
            losses: &mut losses,
        };
        if isolates {
            upsert.isolating(&rows)?;
        } else {
            upsert.all(&rows)?;
        }
    }
    Ok(losses)
}

impl From<Error> for SinkError {
    fn from(error: Error) -> SinkError {
        match error {
            Error::Conflict => SinkError::Conflict,
            error => SinkError::Failed(format!("PostgreSQL: {error}")),
        }
    }
}
