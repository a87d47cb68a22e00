//! The transactions of one partition's exporter.
//!
//! **Invariant**: every failure closes the connection, so no transaction outlives a call.

use std::time::Instant;

use skep_config::postgres::PostgresConfig;
use skep_index::export::{Checkpoint, Epochs, Owner, Resync, RowBatch, RowSink, SinkError};
use skep_protocol::{PartitionId, Position};
use tokio_postgres::types::Type;

use crate::connection::Connection;
use crate::error::Error;
use crate::limits::HEARTBEAT;
use crate::migrations;
use crate::partition::Partition;
use crate::retention::Retention;
use crate::set_aside::SetAside;
use crate::upsert::{Loss, Upsert};
use crate::witness::Witnesses;

/// Holds the rows of one partition in PostgreSQL. Its calls block, so it needs a thread that runs
/// no async tasks.
pub struct PostgresSink {
    link: Link,
    /// The checkpoint that this sink has last read or written.
    checkpoint: Option<Checkpoint>,
    /// Whether a table lacked rows of that checkpoint when it was read.
    is_incomplete: bool,
    /// Whether the role could not create the tables for rows that are set aside.
    lacks_set_aside: bool,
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
            is_incomplete: false,
            lacks_set_aside: false,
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
        if self.lacks_set_aside {
            // The privilege may have been granted since.
            self.link
                .transaction(|partition| migrations::migrate(partition.db))?;
        }
        let damaged;
        (self.checkpoint, damaged, self.lacks_set_aside) = self.link.transaction(|partition| {
            let checkpoint = partition.lock()?;
            Ok((
                checkpoint,
                Witnesses::read(partition)?.damaged_table(partition)?,
                !migrations::has_set_aside(partition.db)?,
            ))
        })?;
        if let (Some(table), false) = (damaged, self.is_incomplete) {
            let partition = self.link.partition.0;
            tracing::warn!(
                partition,
                table,
                "a table was truncated or restored, and lacks exported rows"
            );
        }
        self.is_incomplete = damaged.is_some();
        Ok(self.checkpoint.clone())
    }

    fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }

    fn warning(&self) -> Option<String> {
        self.lacks_set_aside.then(|| format!("the export will stop at the next restore, because its role may not create the tables for rows that are set aside. Run 'GRANT CREATE ON SCHEMA \"{}\" TO' that role", self.link.config.schema))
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
                let mut witnesses = lock(partition, expected, self.is_incomplete)?;
                let aside = SetAside::of(partition)?;
                resynchronize(partition, aside, batch.resync, Change { expected, next })?;
                if partition.id == 1 && matches!(batch.resync, Some(Resync::Branch(_))) {
                    set_aside_vanished(partition, next)?;
                }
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
                witnesses.note(batch);
                witnesses.store(partition)?;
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
        (self.checkpoint, self.is_incomplete) = (Some(next.clone()), false);
        self.written_at = Instant::now();
        Ok(losses)
    }

    fn maintain(&mut self) -> Result<(), SinkError> {
        if let Some(checkpoint) = &self.checkpoint
            && self.written_at.elapsed() >= HEARTBEAT
        {
            self.link.transaction(|partition| {
                let witnesses = lock(partition, Some(checkpoint), false)?;
                partition.advance(checkpoint)?;
                witnesses.store(partition)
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
                let witnesses = lock(partition, Some(checkpoint), false)?;
                retention.step(partition)?;
                witnesses.store(partition)
            })?;
            if Instant::now() >= until {
                break;
            }
        }
        Ok(())
    }
}

/// Begins a write, unless the checkpoint has changed or a table has lost rows unnoticed.
fn lock(
    partition: Partition,
    expected: Option<&Checkpoint>,
    is_loss_known: bool,
) -> Result<Witnesses, Error> {
    partition.lock_at(expected)?;
    let witnesses = Witnesses::read(partition)?;
    match witnesses.damaged_table(partition)? {
        Some(table) if !is_loss_known => Err(Error::Unusable(format!(
            "the table {table} was truncated or restored, and lacks exported rows. The exporter sends them again, or reports a gap"
        ))),
        _ => Ok(witnesses),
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

/// A restore to before a growth leaves partitions that have no exporter any more.
fn set_aside_vanished(first: Partition, present: &Checkpoint) -> Result<(), Error> {
    let sql = "SELECT partition_id FROM exporter_position WHERE partition_id > $1 AND position > 0";
    let count = present.partition_count.cast_signed();
    for row in first.db.query(sql, &[(&count, Type::INT4)])? {
        let partition = Partition {
            id: row.try_get(0)?,
            ..first
        };
        let (stored, aside) = (partition.lock()?, SetAside::of(partition)?);
        let next = Checkpoint {
            position: Position(0),
            pass: None,
            earlier: Vec::new(),
            epochs: Epochs::default(),
            ..present.clone()
        };
        let change = Change {
            expected: stored.as_ref(),
            next: &next,
        };
        resynchronize(partition, aside, Some(Resync::Branch(Position(0))), change)?;
        partition.sweep(aside)?;
        partition.advance(&next)?;
    }
    Ok(())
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
