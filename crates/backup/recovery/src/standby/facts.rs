//! Leaves the erasures and version counters from after a promotion's restore point to the primary.

use std::time::Duration;

use skep_backup::history::{Cause, Recorded, Timeline};
use skep_backup::journal::shown;
use skep_backup::{RestoreError, RetryPolicy};
use skep_data_dir::IdentityFile;
use skep_engine::tables::facts::FactSet;
use skep_protocol::PartitionId;
use skep_system::clock::now_ms;
use tokio::time::timeout;
use tracing::warn;

use crate::facts::{FactSets, Restoration, stored};
use crate::standby::data::StandbyData;

/// How long a failover waits for the store. The new primary reads it again.
const READ_TIMEOUT: Duration = Duration::from_secs(20);

impl StandbyData {
    pub(super) async fn keep_facts(&self, timeline: &Timeline) -> Result<(), RestoreError> {
        let mut facts = match timeline.cause {
            // Only the list says which erasures must not be repeated later.
            _ if timeline.restores_erased => self.missing_facts(timeline).await?,
            // A switchover leaves nothing out, and without a number there is no store.
            Cause::Promotion if timeline.number > 0 => self.missing_facts_soon(timeline).await,
            _ => FactSets::new(),
        };
        for partition in self.partitions() {
            let empty = || FactSet::new(PartitionId(partition));
            facts.entry(partition).or_insert_with(empty);
        }
        let point = timeline.origin.as_ref().map(|origin| match origin.cut {
            0 => format!("backup {}", origin.backup_id),
            cut => shown(cut.unsigned_abs()),
        });
        let kind = match timeline.cause {
            Cause::Switchover => "Switchover to",
            Cause::Promotion => "Promotion of",
            _ => "Drill on",
        };
        let restoration = Restoration {
            id: timeline.log.clone(),
            description: format!("{kind} a standby at {}", point.unwrap_or_default()),
            restores_erased: timeline.restores_erased,
        };
        self.blocking(move |data| restoration.keep(facts).write(&data.places.data))
            .await
    }

    async fn missing_facts_soon(&self, timeline: &Timeline) -> FactSets {
        let reason = match timeout(READ_TIMEOUT, self.missing_facts(timeline)).await {
            Ok(Ok(facts)) => return facts,
            Ok(Err(error)) => error.to_string(),
            Err(_) => "the backup store is too slow".to_owned(),
        };
        warn!(
            reason,
            "erasures and versions after the restore point are merged once the store can be read"
        );
        FactSets::new()
    }

    async fn missing_facts(&self, timeline: &Timeline) -> Result<FactSets, RestoreError> {
        let recorded = Recorded::read(&*self.store, now_ms(), &RetryPolicy::default()).await?;
        let log = (&recorded.history, timeline.log.as_str());
        // The new primary records a gap in the audit log.
        let (facts, _) = stored::missing(&self.store, &recorded, log, self.partitions()).await?;
        Ok(facts)
    }
}
