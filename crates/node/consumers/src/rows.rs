//! Exporters that replicate the rows of an index: `docs/internals/row-export.md`.
//!
//! **Invariant**: a stop waits only briefly for their threads, which end with their feeds. The sink
//! has the position, so a transaction may be cut off at any time.

mod archived;
mod driver;
mod history;

use skep_config::{BrokerConfig, ExporterKind};
use skep_index::export::{Changes, Replicator};
use skep_protocol::{PartitionId, Position};

use crate::StartError;
use crate::exporters::Exporters;
use crate::index::Indexes;
use driver::Driver;
use history::Timelines;

/// Makes temporary indexes from the backups and the log archive.
pub trait Archive: Send {
    /// Works for a limited time on an index that is complete after `after` and has reached
    /// `at_least`. It may return the rows at earlier positions on the way.
    fn catch_up(&mut self, after: Position, at_least: Position) -> Rebuilt;

    /// Discards the index of [`Archive::catch_up`].
    fn release(&mut self);

    /// Works for a limited time on the requested replay, if any; `true` if there is more to do. The
    /// sink is up to date with `live`.
    fn replay(&mut self, replicator: &mut Replicator, live: &Changes) -> Result<bool, String>;
}

/// The outcome of [`Archive::catch_up`].
pub enum Rebuilt {
    /// It has to be called again.
    Working,
    /// The rows of the index.
    Ready(Changes),
    /// It may succeed later.
    Failed(String),
    /// The store lacks what is needed.
    Impossible(String),
}

/// Starts the row exporters of a partition, after its other exporters and its index, and gives
/// all of them the epochs of that index.
pub fn start(
    config: &BrokerConfig,
    partition: PartitionId,
    exporters: &Exporters,
    indexes: &Indexes,
) -> Result<(), StartError> {
    let any = exporters
        .all()
        .into_iter()
        .find(|seen| seen.partition == partition);
    if let Some((seen, source)) = any.zip(indexes.row_source(partition)) {
        seen.store.index.get_or_init(|| Some(source));
    }
    for exporter in &config.exporters {
        let (id, ExporterKind::Postgres(postgres)) = (&exporter.id, &exporter.kind) else {
            continue;
        };
        let mut all = exporters.all().into_iter();
        let seen = all.find(|seen| seen.partition == partition && seen.id == *id);
        let (Some(seen), Some(source)) = (seen, indexes.row_source(partition)) else {
            // The broker is stopping.
            continue;
        };
        let sink = skep_postgres::PostgresSink::new(postgres, partition);
        let driver = Driver {
            timeline: None,
            replicator: Replicator::new(partition, Box::new(sink)),
            history: Timelines::new(config, &seen),
            archive: archived::open(config, &seen),
            interval: postgres.flush_interval,
            source,
            seen,
        };
        exporters
            .run(partition, format!("export-{partition}-{id}"), move || {
                driver.run()
            })
            .map_err(StartError::system(format!("start the exporter '{id}'")))?;
    }
    Ok(())
}
