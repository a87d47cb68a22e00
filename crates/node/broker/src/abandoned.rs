//! Lets each leader merge the facts and audit entries of abandoned timelines from the backup store:
//! `docs/internals/decisions/facts.md`.
//!
//! **Invariant**: a log is marked as merged up to a position only after all of its facts up to
//! there, so the next leader repeats what was interrupted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use skep_backup::RetryPolicy;
use skep_backup::history::{Ancestry, Extent, Head, Recorded, Timeline};
use skep_backup_service::store::OwnedStore;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_consumers::temporary::audit::{AbandonedWork, AuditReader, Read};
use skep_engine::tables::facts::{FactSet, merged_until, pieces};
use skep_ownership::Access;
use skep_protocol::values::{AuditEntry, FactSource, Facts};
use skep_protocol::{Feature, PartitionId, Position};
use skep_recovery::facts::stored;
use skep_system::clock::now_ms;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::in_place::facts::merge;
use crate::management::ManagedNode;
use crate::replicas::Shared;

/// How often the history is checked for a timeline that was closed or chosen.
const HISTORY_INTERVAL: Duration = Duration::from_secs(60);
/// The first pause after a failure. It doubles up to `HISTORY_INTERVAL`.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The task of a broker. Without a backup store, it ends at once.
pub fn merge_for_ever(shared: &Shared, node: &ManagedNode) -> impl Future<Output = ()> + use<> {
    let merger = node.store.as_ref().map(|store| Merger {
        config: Arc::clone(&shared.config),
        router: Arc::clone(&shared.router),
        exporters: Arc::clone(&shared.exporters),
        store: Arc::clone(&store.owned),
    });
    async move {
        if let Some(merger) = merger {
            Box::pin(merger.run()).await;
        }
    }
}

struct Merger {
    config: Arc<BrokerConfig>,
    router: Arc<Router>,
    exporters: Arc<Exporters>,
    store: Arc<OwnedStore>,
}

impl Merger {
    async fn run(self) {
        let (view, mut pause) = (&self.router.view, RETRY_PAUSE);
        let mut permit = self.store.subscribe();
        // For each partition, the revision of the history whose timelines it has merged.
        let (mut merged, mut head) = (BTreeMap::new(), Head::default());
        loop {
            if let Some(gate) = self.router.local.role.closed_facts_gate() {
                gate.opened().await;
            }
            let (before, is_owner) = (
                self.leadership(),
                permit.borrow_and_update().allows(Access::Archive),
            );
            merged.retain(|partition, _| before.contains(partition));
            if is_owner
                && !before.is_empty()
                && let Err(reason) = self.merge_all(&before, (&mut head, &mut merged)).await
            {
                if pause > RETRY_PAUSE * 4 {
                    warn!(
                        reason,
                        "the audit entries of abandoned timelines are not merged yet; retrying"
                    );
                }
                sleep(pause).await;
                pause = HISTORY_INTERVAL.min(pause * 2);
                continue;
            }
            pause = RETRY_PAUSE;
            tokio::select! {
                biased;
                () = view.until(|| self.leadership() != before) => {}
                Ok(()) = permit.changed() => {}
                () = sleep(HISTORY_INTERVAL), if head.history.all().len() > 1 => {}
            }
        }
    }

    /// The partitions that this broker leads, if they can merge facts.
    fn leadership(&self) -> Vec<u32> {
        let view = &self.router.view;
        match view.feature_level().supports(Feature::Facts) {
            true => view.led(),
            false => Vec::new(),
        }
    }

    async fn merge_all(
        &self,
        led: &[u32],
        (head, merged): (&mut Head, &mut BTreeMap<u32, u32>),
    ) -> Result<(), String> {
        let (store, retry) = (self.store.unguarded(), RetryPolicy::default());
        if head.history.current().is_none() || head.is_outdated(&*store).await.map_err(text)? {
            *head = Head::read(&*store, &retry).await.map_err(text)?;
        }
        let is_merged = |partition| merged.get(partition) == Some(&head.revision);
        if head.history.all().len() < 2 || led.iter().all(is_merged) {
            return Ok(());
        }
        let log = self.store.key().unwrap_or_default();
        if head.history.current().is_none_or(|one| one.log != log) {
            return Err("the cluster's timeline is not the current one".to_owned());
        }
        let recorded = Recorded::read(&*store, now_ms(), &retry)
            .await
            .map_err(text)?;
        for &partition in led {
            if merged.get(&partition) == Some(&head.revision) {
                continue;
            }
            let own = Ancestry {
                store: store.clone(),
                history: head.history.clone(),
                log: log.clone(),
                partition: skep_backup::PartitionId(partition),
            };
            for other in own.predecessors() {
                self.merge_log(&own, other, &recorded).await?;
            }
            merged.insert(partition, head.revision);
        }
        Ok(())
    }

    async fn merge_log(
        &self,
        own: &Ancestry,
        other: &Timeline,
        recorded: &Recorded,
    ) -> Result<(), String> {
        let (partition, log) = (PartitionId(own.partition.0), other.log.clone());
        let Some(mut abandoned) = own.abandoned(other).await.map_err(text)? else {
            return Ok(());
        };
        let after = abandoned
            .after
            .max(self.merged_until(partition, &log).await?);
        abandoned.after = after;
        let mut facts = FactSet::new(partition);
        let Extent { end, has_gap } = stored::read(abandoned, recorded, &mut facts)
            .await
            .map_err(text)?;
        if end <= after && !has_gap {
            return Ok(());
        }
        for piece in facts.into_pieces() {
            merge(&self.router, partition, piece).await?;
        }
        let work = AbandonedWork {
            log: log.clone(),
            timeline: other.number,
            after,
            end,
        };
        let mut loss = has_gap.then(|| "its log archive has a gap or a damaged segment".to_owned());
        if end > after {
            loss = self.merge_audit(partition, work).await?.or(loss);
        }
        let done = Facts {
            audit_entries: Vec::from_iter(
                loss.map(|it| lost_entries(other.number, partition, &it)),
            ),
            source: Some(FactSource {
                id: log,
                position: end.0,
            }),
            ..Facts::default()
        };
        merge(&self.router, partition, done).await
    }

    async fn merged_until(&self, partition: PartitionId, log: &str) -> Result<Position, String> {
        let (gone, log) = ("the replica has stopped", log.to_owned());
        let replica = self.router.local.partitions.get(partition).ok_or(gone)?;
        let read = replica.inspect(move |replica| merged_until(&replica.state, &log));
        let position = read.await.ok_or(gone)?.map_err(text)?;
        Ok(position.map_or(Position::NONE, Position))
    }

    /// Returns why the store lacks the entries, if it does.
    async fn merge_audit(
        &self,
        partition: PartitionId,
        work: AbandonedWork,
    ) -> Result<Option<String>, String> {
        let Some(indexes) = self.router.local.role.indexes() else {
            return Ok(None);
        };
        // The temporary index links the segments of the complete one instead of fetching them.
        let index = || {
            indexes
                .all()
                .into_iter()
                .find(|it| it.0 == partition)?
                .1
                .index()
        };
        if index().is_none_or(|index| index.is_restoring()) {
            return Err(format!(
                "the history of partition {partition} is not complete"
            ));
        }
        let (timeline, parts) = (work.timeline, (&*self.exporters, &**indexes));
        let reader = AuditReader::new(&self.config, (partition, work), parts);
        let (mut reader, mut count) = (reader.ok_or("the index has stopped")?, 0);
        loop {
            let reading = tokio::task::spawn_blocking(move || (reader.read(), reader));
            let read;
            (read, reader) = reading.await.map_err(text)?;
            let partition_id = partition.0;
            match read? {
                Read::Entries(entries) => {
                    count += entries.len();
                    for audit_entries in pieces(entries) {
                        let facts = Facts {
                            audit_entries,
                            ..Facts::default()
                        };
                        merge(&self.router, partition, facts).await?;
                    }
                }
                Read::End => {
                    info!(
                        partition = partition_id,
                        timeline, count, "merged the audit entries of an abandoned timeline"
                    );
                    return Ok(None);
                }
                Read::Lost(reason) => {
                    warn!(
                        partition = partition_id,
                        timeline,
                        reason,
                        "the store lacks the audit entries of an abandoned timeline"
                    );
                    return Ok(Some(reason));
                }
            }
        }
    }
}

/// The entry with which the audit log accounts for its own gap.
fn lost_entries(timeline: u32, partition: PartitionId, reason: &str) -> AuditEntry {
    let fields = json!({
        "category": "ADMIN", "entityType": "RESOURCE", "operationType": "UPDATE",
        "entityKey": -1, "result": "FAIL", "action": "MERGE_TIMELINE",
        "entityDescription": format!("Audit entries of timeline {timeline} are missing on partition {partition}: {reason}"),
    });
    AuditEntry {
        key: 0,
        fields: fields.to_string(),
    }
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
