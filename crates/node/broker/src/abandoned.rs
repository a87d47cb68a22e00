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

use crate::in_place::facts::{lacking, merge};
use crate::management::ManagedNode;
use crate::replicas::Shared;

/// How often the history is checked for a timeline that was closed or chosen.
const HISTORY_INTERVAL: Duration = Duration::from_secs(60);
/// The first pause after a failure. It doubles up to `HISTORY_INTERVAL`.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Failures in a row after which a temporary index is given up, and made again later.
const FAILURES_MAX: u32 = 8;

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

/// One partition of an abandoned log, whose audit entries remain to be merged.
struct Rest {
    work: AbandonedWork,
    partition: PartitionId,
    /// The partition that records how far it is merged: the same, or the first if the cluster lacks it.
    reader: PartitionId,
    /// Its id there.
    source: String,
    has_gap: bool,
    /// The entries of higher partitions belong to the first one.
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
        let (mut failures, mut unmerged) = (BTreeMap::new(), Vec::new());
        for &partition in led.iter().filter(|partition| !is_merged(partition)) {
            let own = |partition| Ancestry {
                store: store.clone(),
                history: head.history.clone(),
                log: log.clone(),
                partition: skep_backup::PartitionId(partition),
            };
            match Box::pin(self.merge_facts(PartitionId(partition), own, &recorded)).await {
                Ok(found) => unmerged.extend(found),
                Err(reason) => _ = failures.insert(partition, reason),
            }
        }
        // Audit entries take longer, and wait for deferred history.
        for rest in unmerged {
            let partition = rest.reader.0;
            if let Err(reason) = Box::pin(self.finish(rest)).await {
                failures.insert(partition, reason);
            }
        }
        let complete = led.iter().filter(|it| !failures.contains_key(it));
        merged.extend(complete.map(|partition| (*partition, head.revision)));
        failures.into_values().next().map_or(Ok(()), Err)
    }

    /// Merges the erasures and versions of a partition, and returns what remains to be done.
    async fn merge_facts(
        &self,
        reader: PartitionId,
        ancestry_of: impl Fn(u32) -> Ancestry,
        recorded: &Recorded,
    ) -> Result<Vec<Rest>, String> {
        let (own, mut found) = (ancestry_of(reader.0), Vec::new());
        let count = self.router.view.topology().partition_count();
        // Only the first kind gives more than audit entries.
        let (predecessors, substitutes) = (own.predecessors(), own.substitutes());
        for other in [
            &predecessors[..],
            &own.rejected_predecessors(),
            &substitutes,
        ]
        .concat()
        {
            let has_facts = predecessors.contains(&other);
            let partition_count = own.fewest_partitions_after(other).unwrap_or(count);
            let read = |abandoned| self.read(abandoned, (reader, partition_count), recorded);
            let abandoned = match substitutes.contains(&other) {
                true => Some(own.whole(other).await.map_err(text)?),
                false => own.abandoned(other).await.map_err(text)?,
            };
            if let Some(abandoned) = abandoned {
                let (facts, rest) = read(abandoned).await?;
                for piece in facts.into_pieces().into_iter().filter(|_| has_facts) {
                    let piece = lacking(&self.router, reader, piece).await;
                    if piece != Facts::default() {
                        merge(&self.router, reader, piece).await?;
                    }
                }
                found.push(rest);
            }
            for dropped in (count + 1..).take_while(|_| reader == DEPLOYMENT_PARTITION) {
                let whole = ancestry_of(dropped).whole(other).await.map_err(text)?;
                let (_, rest) = read(whole).await?;
                if rest.work.end <= Position(0) {
                    break;
                }
                found.push(rest);
            }
        }
        found.retain(|rest| rest.work.end > rest.work.after || rest.has_gap);
        Ok(found)
    }

    /// Reads what has not been merged yet.
    async fn read(
        &self,
        mut abandoned: Abandoned,
        (reader, partition_count): (PartitionId, u32),
        recorded: &Recorded,
    ) -> Result<(FactSet, Rest), String> {
        let (log, timeline) = (abandoned.archive.log.clone(), abandoned.timeline);
        let partition = PartitionId(abandoned.archive.partition.0);
        let source = match partition == reader {
            true => log.clone(),
            false => format!("{log}/{partition}"),
        };
        let after = (abandoned.after).max(self.merged_until(reader, &source).await?);
        abandoned.after = after;
        let mut facts = FactSet::new(partition);
        let read = stored::read(abandoned, recorded, &mut facts).await;
        let Extent { end, gap } = read.map_err(text)?;
        let (places, of_log) = (places(&self.config), log.clone());
        let kept = spawn_blocking(move || KeptIndex::find(&places, &of_log, partition)).await;
        let kept = kept.map_err(text)?.map_err(text)?;
        let kept = kept.filter(|it| it.position > after);
        let kept_until = kept.as_ref().map_or(Position::NONE, |it| it.position);
        let work = AbandonedWork {
            log,
            timeline,
            after,
            end: end.max(kept_until),
            kept,
        };
        let rest = Rest {
            work,
            partition,
            reader,
            source,
            has_gap: gap.is_some_and(|gap| gap > kept_until),
            partition_count,
        };
        Ok((facts, rest))
    }

    /// Merges the audit entries, and records that all is merged.
    async fn finish(&self, rest: Rest) -> Result<(), String> {
        let (work, reader, partition) = (rest.work, rest.reader, rest.partition);
        let (timeline, position) = (work.timeline, work.end.0);
        let mut loss = (rest.has_gap)
            .then(|| "a part of it is damaged or absent in the backup store".to_owned());
        if work.end > work.after && !Bug::AbandonedForgotten.is_planted() {
            let merged = self.merge_audit((reader, partition), work, rest.partition_count);
            loss = loss.or(merged.await?);
        }
        let done = Facts {
            audit_entries: Vec::from_iter(loss.map(|it| lost_entries(timeline, partition, &it))),
            source: Some(FactSource {
                id: rest.source,
                position,
            }),
            ..Facts::default()
        };
        merge(&self.router, reader, done).await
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
        let mut source = AuditReader::new(&self.config, (reader, partition), work, parts)?;
        let (partition, mut count, mut unsent) = (partition.0, 0, Vec::new());
        let mut failures = 0;
        let loss = loop {
            let step = if unsent.is_empty() {
                let read;
                let reading = spawn_blocking(move || (source.read(), source));
                (read, source) = reading.await.map_err(text)?;
                match read {
                    Ok(Read::End) => break None,
                    Ok(Read::Lost(reason)) => break Some(reason),
                    Ok(Read::Entries(entries)) => {
                        count += entries.len();
                        unsent = entries;
                        Ok(())
                    }
                    Err(reason) => Err(reason),
                }
            } else {
                let sent = self.send(&unsent, partition_count).await;
                sent.map(|()| unsent.clear())
            };
            failures = if step.is_ok() { 0 } else { failures + 1 };
            if failures == FAILURES_MAX || !self.leadership().contains(&reader.0) {
                return Err(step.err().unwrap_or_else(|| text("the leader has changed")));
            }
            if failures > 0 {
                sleep(RETRY_PAUSE * failures).await;
            }
        };
        match &loss {
            None => info!(
                partition,
                timeline, count, "merged the audit entries of an abandoned timeline"
            ),
            Some(reason) => warn!(
                partition,
                timeline, reason, "audit entries of an abandoned timeline are lost"
            ),
        }
        Ok(loss)
    }

    /// Sends each entry to the partition that its key names, or else to the first.
    async fn send(&self, entries: &[AuditEntry], partition_count: u32) -> Result<(), String> {
        let mut by_partition = BTreeMap::<_, Vec<_>>::new();
        for entry in entries {
            let own = u32::try_from(Key(entry.key).partition()).ok();
            let own = own.filter(|it| *it <= partition_count).map(PartitionId);
            let partition = own.unwrap_or(DEPLOYMENT_PARTITION);
            by_partition
                .entry(partition)
                .or_default()
                .push(entry.clone());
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
