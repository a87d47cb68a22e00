//! Exports records to OpenSearch and Elasticsearch, into the indices that Zeebe's exporters write.
//!
//! **Invariants**
//! - Documents are only created, never replaced, and a repeated record is not stored again.
//! - No two records of a value type have the same `sequence`.
//! - The stored position never passes a selected record that has no document.
//! - The reported position is verified against the indices, which may be older than it.
//!
//! **Absent on purpose**: reading the log, and retries with back-off, which `skep-exporter` does.

mod bulk;
mod census;
mod document;
mod error;
mod expiry;
mod exporter;
mod ledger;
mod limits;
mod lookup;
mod position;
mod reduction;
mod retention;
mod selection;
mod server;
mod session;
mod templates;
mod verification;

use std::sync::Arc;

use antidote::Mutex;

pub use error::SearchError;
pub use exporter::SearchExporter;
use server::Server;
use skep_config::SearchConfig;
use skep_protocol::PartitionId;

/// A configured exporter, for all partitions of a broker.
#[derive(Clone)]
pub struct SearchSink {
    config: Arc<SearchConfig>,
    cluster: String,
    version: &'static str,
    /// Whether this process has installed the templates and the policy.
    is_prepared: Arc<Mutex<bool>>,
}

impl SearchSink {
    /// Checks the arguments, without a request. `version` is the Zeebe version of the records.
    pub fn new(
        config: &SearchConfig,
        cluster: &str,
        version: &'static str,
    ) -> Result<SearchSink, SearchError> {
        let config = Arc::new(config.clone());
        Server::new(&config, 0)?;
        Ok(SearchSink {
            config,
            cluster: cluster.to_owned(),
            version,
            is_prepared: Arc::default(),
        })
    }

    /// The exporter of a partition.
    pub fn exporter(&self, partition: PartitionId) -> SearchExporter {
        SearchExporter::new(self.clone(), partition)
    }

    /// Installs the policy and the templates once, and again if they are missing or the sink may
    /// have been emptied.
    fn prepare(&self, server: &mut Server, is_new: bool) -> Result<(), SearchError> {
        let mut is_prepared = self.is_prepared.lock();
        if is_new
            || !*is_prepared
            || templates::are_missing(server, &self.config, self.version)?
            || retention::is_missing(server, &self.config)?
        {
            // A failure halfway must not hide the rest.
            *is_prepared = false;
            retention::apply(server, &self.config)?;
            if self.config.creates_templates {
                templates::install(server, &self.config, self.version)?;
            }
            *is_prepared = true;
        }
        Ok(())
    }
}
