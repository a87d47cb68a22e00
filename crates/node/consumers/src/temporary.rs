//! Makes temporary indexes from a backup and the log archive: for row exporters that have to catch
//! up, to replace an index that is damaged, and for the audit entries of an abandoned timeline.

pub mod audit;
pub(crate) mod batches;
mod files;
pub(crate) mod limits;
pub(crate) mod rebuild;
pub mod repair;

use std::path::PathBuf;
use std::sync::Arc;

use skep_config::BrokerConfig;
use skep_exporter::Lineage as _;
use skep_index::Settings;

use crate::exporters::lineage::StoreLineage;

/// What the temporary indexes of a partition are made from.
pub(crate) struct Context {
    pub lineage: Arc<StoreLineage>,
    /// The exporter that needs them, if one does.
    pub exporter: Option<String>,
    pub settings: Settings,
    directory: PathBuf,
    /// The partition's index, whose intact files need no download.
    local: PathBuf,
    /// Free disk space below which processing stops.
    reserved_bytes: u64,
}

impl Context {
    /// `None` without the index or the continuous backup.
    pub fn new(
        config: &BrokerConfig,
        lineage: Arc<StoreLineage>,
        exporter: Option<String>,
    ) -> Option<Context> {
        Context::of_backups(config, lineage, exporter).filter(|it| it.lineage.has_archive())
    }

    /// The same for an index that may need only a backup.
    fn of_backups(
        config: &BrokerConfig,
        lineage: Arc<StoreLineage>,
        exporter: Option<String>,
    ) -> Option<Context> {
        let index = config.index.as_ref()?;
        let partition = lineage.partition;
        Some(Context {
            lineage,
            exporter,
            settings: Settings::configured(config, index),
            directory: index.directory.join(crate::index::TEMPORARY),
            local: index.directory.join(format!("partition-{partition}")),
            reserved_bytes: config.data.free_space_bytes,
        })
    }
}

pub(crate) fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
