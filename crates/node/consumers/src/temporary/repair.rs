//! Makes the replacement for an index that is damaged or lost, and that no other replica has.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use skep_config::BrokerConfig;
use skep_exporter::{Descent, Lineage as _, Progress};
use skep_index::Retention;
use skep_index::given::{ArchivedIndex, NotGiven};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{PartitionId, Position};
use tracing::warn;

use super::Context;
use super::limits::POLL_INTERVAL;
use super::rebuild::{Advance, Rebuild};
use crate::exporters::Exporters;
use crate::index::Indexes;

/// The archived index of a partition that is subscribed; `None` without the continuous backup.
pub fn archived_index(
    config: &BrokerConfig,
    partition: PartitionId,
    (exporters, indexes): (&Exporters, &Indexes),
) -> Option<Arc<dyn ArchivedIndex>> {
    let lineage = exporters.lineage(partition, indexes.row_source(partition)?.log);
    Some(Arc::new(Context::new(config, lineage, None)?))
}

impl ArchivedIndex for Context {
    fn rebuild(
        &self,
        latest: &dyn Fn() -> Option<Progress>,
        to: &Path,
        missing: &[String],
        stops_within: &dyn Fn(Duration) -> bool,
    ) -> Result<(), NotGiven> {
        if !self.lineage.is_admitted().map_err(NotGiven::Failed)? {
            return Err(NotGiven::None);
        }
        // The running index removes what is too old, by the cluster's clock.
        let retention = Retention {
            age: Duration::MAX,
            bytes: u64::MAX,
            rules: Vec::new(),
        };
        // Without a backup of the index, nothing shows that the archive will ever reach the state.
        // But an added partition may be newer than every backup, and is archived from its start.
        // A restore into the configured layout forgets that it was added.
        let is_restored = self.lineage.descent().map_err(NotGiven::Failed)? != Descent::Start;
        let may_be_added = self.lineage.may_be_added()
            || is_restored && self.lineage.partition != DEPLOYMENT_PARTITION;
        let first = Position(i64::from(!may_be_added));
        let mut progress = latest().ok_or(NotGiven::None)?;
        let (target, bases) = (progress.position, first..=progress.position);
        let mut rebuild =
            Rebuild::plan(self, target, bases, retention).map_err(NotGiven::Failed)?;
        rebuild.avoid(missing);
        let mut pause = Duration::ZERO;
        while !stops_within(pause) {
            pause = match rebuild
                .advance(self, progress.position)
                .map_err(NotGiven::Failed)?
            {
                Advance::Working => Duration::ZERO,
                Advance::Waiting => POLL_INTERVAL,
                Advance::Ready(_) if !missing.is_empty() && rebuild.lacks_history() => {
                    rebuild.reject("its index lacks history".to_owned());
                    Duration::ZERO
                }
                // The log is kept only from where the running index has got to.
                Advance::Ready(_) => match latest().filter(|now| now.next > progress.next) {
                    Some(now) => {
                        progress = now;
                        Duration::ZERO
                    }
                    None => return rebuild.keep(progress, to).map_err(NotGiven::Failed),
                },
                Advance::Impossible(reason) => {
                    let partition = self.lineage.partition.0;
                    warn!(partition, reason, "the backup store cannot give the index");
                    return Err(NotGiven::None);
                }
            };
        }
        Err(NotGiven::Failed("the replica is stopping".to_owned()))
    }
}
