//! Lets each leader merge the facts and audit entries of abandoned timelines:
//! `docs/internals/decisions/facts.md`.
//!
//! **Invariant**: a log is marked as merged up to a position only after all of its facts up to
//! there, so the next leader repeats what was interrupted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use skep_backup::RetryPolicy;
use skep_backup::history::{Abandoned, Ancestry, Extent, Head, Recorded};
use skep_backup::testkit::Bug;
use skep_backup_service::store::OwnedStore;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_consumers::temporary::audit::{AbandonedWork, AuditReader, KeptIndex, Read};
use skep_engine::tables::facts::{FactSet, merged_until, pieces};
use skep_ownership::Access;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{AuditEntry, FactSource, Facts};
use skep_protocol::{Feature, Key, PartitionId, Position};
use skep_recovery::facts::stored;
use skep_recovery::in_place::places;
use skep_system::clock::now_ms;
use tokio::task::spawn_blocking;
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

/// One partition of an abandoned log.
struct Source {
    abandoned: Abandoned,
    /// The partition that records how far it is merged: the same, or the first if the cluster lacks it.
    reader: PartitionId,
    /// Whether its keys and versions are those of this cluster.
    has_facts: bool,
    /// The audit entries of higher partitions belong to the first one.
    partition_count: u32,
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
            let own = |partition| Ancestry {
                store: store.clone(),
                history: head.history.clone(),
                log: log.clone(),
                partition: skep_backup::PartitionId(partition),
            };
            Box::pin(self.merge_partition(PartitionId(partition), own, &recorded)).await?;
            merged.insert(partition, head.revision);
        }
        Ok(())
    }

    async fn merge_partition(
        &self,
        reader: PartitionId,
        ancestry_of: impl Fn(u32) -> Ancestry,
        recorded: &Recorded,
    ) -> Result<(), String> {
        let own = ancestry_of(reader.0);
        let count = self.router.view.topology().partition_count();
        let predecessors = own.predecessors().into_iter().map(|it| (it, true));
        let substitutes = own.substitutes().into_iter().map(|it| (it, false));
        for (other, is_related) in Vec::from_iter(predecessors.chain(substitutes)) {
            let source = |abandoned, has_facts| Source {
                abandoned,
                reader,
                has_facts,
                partition_count: own.fewest_partitions_after(other).unwrap_or(count),
            };
            let abandoned = match is_related {
                true => own.abandoned(other).await.map_err(text)?,
                false => Some(own.whole(other)),
            };
            if let Some(abandoned) = abandoned {
                self.merge_log(source(abandoned, is_related), recorded)
                    .await?;
            }
            for lacking in (count + 1..).take_while(|_| reader == DEPLOYMENT_PARTITION) {
                let source = source(ancestry_of(lacking).whole(other), false);
                if self.merge_log(source, recorded).await? <= Position(0) {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns the position up to which it is merged.
    async fn merge_log(&self, source: Source, recorded: &Recorded) -> Result<Position, String> {
        let Source {
            mut abandoned,
            reader,
            ..
        } = source;
        let (log, timeline) = (abandoned.archive.log.clone(), abandoned.timeline);
        let partition = PartitionId(abandoned.archive.partition.0);
        let id = match partition == reader {
            true => log.clone(),
            false => format!("{log}/{partition}"),
        };
        let after = abandoned.after.max(self.merged_until(reader, &id).await?);
        abandoned.after = after;
        let mut facts = FactSet::new(partition);
        let read = stored::read(abandoned, recorded, &mut facts).await;
        let Extent { end, gap } = read.map_err(text)?;
        let (places, of_log) = (places(&self.config), log.clone());
        let kept = spawn_blocking(move || KeptIndex::find(&places, &of_log, partition)).await;
        let kept = kept.map_err(text)?.filter(|it| it.position > after);
        let kept_until = kept.as_ref().map_or(Position::NONE, |it| it.position);
        let (end, gap) = (end.max(kept_until), gap.filter(|gap| *gap > kept_until));
        if end <= after && gap.is_none() {
            return Ok(after);
        }
        for piece in facts.into_pieces().into_iter().filter(|_| source.has_facts) {
            merge(&self.router, reader, piece).await?;
        }
        let mut loss = gap.map(|_| "its log archive has a gap or a damaged segment".to_owned());
        if end > after && !Bug::AbandonedForgotten.is_planted() {
            let work = AbandonedWork {
                log,
                timeline,
                after,
                end,
                kept,
            };
            let merged = self.merge_audit((reader, partition), work, source.partition_count);
            loss = loss.or(merged.await?);
        }
        let done = Facts {
            audit_entries: Vec::from_iter(loss.map(|it| lost_entries(timeline, partition, &it))),
            source: Some(FactSource {
                id,
                position: end.0,
            }),
            ..Facts::default()
        };
        merge(&self.router, reader, done).await.map(|()| end)
    }

    async fn merged_until(&self, partition: PartitionId, log: &str) -> Result<Position, String> {
        let (gone, log) = ("the replica has stopped", log.to_owned());
        let replica = self.router.local.partitions.get(partition).ok_or(gone)?;
        let read = replica.inspect(move |replica| merged_until(&replica.state, &log));
        let position = read.await.ok_or(gone)?.map_err(text)?;
        Ok(position.map_or(Position::NONE, Position))
    }

    /// Returns why entries are lost, if some are.
    async fn merge_audit(
        &self,
        (reader, partition): (PartitionId, PartitionId),
        work: AbandonedWork,
        partition_count: u32,
    ) -> Result<Option<String>, String> {
        let Some(indexes) = self.router.local.role.indexes() else {
            return Ok(None);
        };
        let (timeline, parts) = (work.timeline, (&*self.exporters, &**indexes));
        let mut reader = AuditReader::new(&self.config, (reader, partition), work, parts)?;
        let (partition, mut count) = (partition.0, 0);
        loop {
            let reading = spawn_blocking(move || (reader.read(), reader));
            let read;
            (read, reader) = reading.await.map_err(text)?;
            match read? {
                Read::Entries(entries) => {
                    count += entries.len();
                    self.send(entries, partition_count).await?;
                }
                Read::End => {
                    info!(
                        partition,
                        timeline, count, "merged the audit entries of an abandoned timeline"
                    );
                    return Ok(None);
                }
                Read::Lost(reason) => {
                    warn!(
                        partition,
                        timeline, reason, "audit entries of an abandoned timeline are lost"
                    );
                    return Ok(Some(reason));
                }
            }
        }
    }

    /// Sends each entry to the partition that its key names, or else to the first.
    async fn send(&self, entries: Vec<AuditEntry>, partition_count: u32) -> Result<(), String> {
        let mut by_partition = BTreeMap::<_, Vec<_>>::new();
        for entry in entries {
            let own = u32::try_from(Key(entry.key).partition()).ok();
            let own = own.filter(|it| *it <= partition_count).map(PartitionId);
            let partition = own.unwrap_or(DEPLOYMENT_PARTITION);
            by_partition.entry(partition).or_default().push(entry);
        }
        for (partition, entries) in by_partition {
            for audit_entries in pieces(entries) {
                let facts = Facts {
                    audit_entries,
                    ..Facts::default()
                };
                merge(&self.router, partition, facts).await?;
            }
        }
        Ok(())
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
