//! Keeps gaps and their acknowledgements in the backup store, where a restored or promoted cluster
//! finds them: `docs/internals/formats/exporter-directives.md`.
//!
//! Not every store has a compare-and-set, so one broker may overwrite what another has added. Each
//! therefore reads the object again after a write and at intervals, and adds what is missing.

use std::sync::Arc;
use std::time::Duration;

use skep_admin::exporters::Directive;
use skep_backup::history::export_gaps::{self, StoredGaps};
use skep_backup::{BackupError, RetryPolicy};
use skep_backup_service::store::OwnedStore;
use skep_consumers::exporters::Seen;
use skep_exporter::{Gap, ListedGap};
use skep_protocol::Position;
use skep_system::shutdown::unless;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use super::{ExporterControl, SYNC_INTERVAL};

/// How often the object is read while nothing changes here; a superseded site may still add to it.
const READ_INTERVAL: Duration = Duration::from_secs(10);
/// The pause after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// How long a stop waits for the store.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

impl ExporterControl {
    /// Exchanges gaps with the backup store until `stop`, and once more then.
    pub async fn store_gaps(self: Arc<Self>, stop: impl Future<Output = ()>) {
        let store = self.exporters.store();
        let Some(store) = store.filter(|_| !self.config.exporters.is_empty()) else {
            return;
        };
        unless(stop, self.follow_gaps(store)).await;
        let running = self.exporters.all();
        if !self.with_own_gaps(&running, StoredGaps::new()).is_empty() {
            let last = timeout(STOP_TIMEOUT, self.exchange_gaps(store)).await;
            if !matches!(last, Ok(Ok(_))) {
                warn!("the backup store may lack the latest gaps of exporters");
            }
        }
    }

    async fn follow_gaps(&self, store: &OwnedStore) {
        let (mut confirmed, mut read_at, mut is_failing) = (None, Instant::now(), false);
        loop {
            // A partition that starts later needs its gaps too.
            let running = self.exporters.all();
            let own = (
                running.len(),
                self.with_own_gaps(&running, StoredGaps::new()),
            );
            if confirmed.as_ref() != Some(&own) || read_at.elapsed() >= READ_INTERVAL {
                let result = self.exchange_gaps(store).await;
                if let (Err(error), false) = (&result, is_failing) {
                    warn!(%error, "cannot exchange the gaps of exporters with the backup store; retrying");
                }
                (read_at, is_failing) = (Instant::now(), result.is_err());
                confirmed = matches!(result, Ok(true)).then_some(own);
            }
            sleep(if is_failing {
                RETRY_INTERVAL
            } else {
                SYNC_INTERVAL
            })
            .await;
        }
    }

    /// Merges in both directions. Returns whether the store had everything already.
    async fn exchange_gaps(&self, store: &OwnedStore) -> Result<bool, BackupError> {
        let (blobs, retry) = (store.unguarded(), RetryPolicy::never());
        let on_damage = |error: BackupError| {
            warn!(%error, "exporters have had gaps, but their list cannot be read; earlier logs of the brokers have their positions. The object may be deleted");
        };
        let stored = export_gaps::read(&*blobs, &retry, on_damage).await?;
        let running = self.exporters.all();
        if self.with_own_gaps(&running, stored.clone()).is_empty() {
            return Ok(true);
        }
        store.checked_for_archive().await?;
        self.adopt_gaps(&running, &stored);
        let merged = self.with_own_gaps(&running, stored.clone());
        if merged != stored {
            store.writable().await?;
            export_gaps::write(&*blobs, &merged, &retry).await?;
        }
        Ok(merged == stored)
    }

    fn adopt_gaps(&self, running: &[Seen], stored: &StoredGaps) {
        for seen in running {
            let Some(entry) = stored.get(&seen.id) else {
                continue;
            };
            // These come first, so that an acknowledged gap raises no alert.
            let directive = Directive {
                acknowledged_gaps: entry.acknowledged.clone(),
                ..Directive::default()
            };
            self.apply([(seen.id.clone(), directive)].into());
            for &(first, last, id) in entry.gaps.get(&seen.partition.0).into_iter().flatten() {
                let (first, last) = (Position(first), Position(last));
                let gap = Gap { first, last };
                seen.status.hear_gap(ListedGap { gap, id, replay: 0 });
            }
        }
    }

    /// Replaces the lists of this broker's exporters and partitions.
    fn with_own_gaps(&self, running: &[Seen], mut all: StoredGaps) -> StoredGaps {
        let directives = self.directives();
        for seen in running {
            let listed = seen.status.listed_gaps();
            if let Some(directive) = directives.get(&seen.id).filter(|_| !listed.is_empty()) {
                let gaps = listed
                    .iter()
                    .map(|one| (one.gap.first.0, one.gap.last.0, one.id));
                let entry = all.entry(seen.id.clone()).or_default();
                entry.gaps.insert(seen.partition.0, gaps.collect());
                entry.acknowledged.clone_from(&directive.acknowledged_gaps);
            }
        }
        all
    }
}
