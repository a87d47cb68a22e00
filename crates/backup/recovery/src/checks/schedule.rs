//! Rehearses the latest backup by a schedule, on the broker that keeps the backups.
//!
//! **Invariant**: the store's records decide what is due. So a new keeper goes on where the last one
//! stopped, and a rehearsal by hand counts too.

use std::sync::Arc;
use std::time::Duration;

use skep_admin::checks::Kind;
use skep_backup::history::{Planner, Search};
use skep_backup::{Rehearsals, RestoreError, RetryPolicy};
use skep_backup_service::scheduler::cluster::Cluster;
use skep_backup_service::scheduler::figures::Shown;
use skep_backup_service::scheduler::settings::KeeperSettings;
use skep_blob::BlobRef;
use skep_system::clock::now_ms;
use tokio::time::sleep;
use tracing::debug;

use super::Checks;

/// How often a broker looks whether it is the keeper.
const ROLE_PAUSE: Duration = Duration::from_secs(1);
/// How often the keeper looks for records of the command line, for the metric.
const LOOK_PAUSE: Duration = Duration::from_mins(5);
/// Pause while a due rehearsal lacks a backup, or another check runs.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// Pause after the store has failed.
const FAILED_PAUSE: Duration = Duration::from_mins(1);

impl Checks {
    /// Starts scheduled rehearsals, and shows the age of the last success. It never returns.
    pub async fn follow_schedule(
        self: &Arc<Self>,
        cluster: &impl Cluster,
        (store, settings, shown): (&BlobRef, &KeeperSettings, &Arc<Shown>),
    ) {
        loop {
            let pause = if cluster.is_keeper() {
                let looked = Box::pin(self.look(store, settings, shown)).await;
                looked.unwrap_or_else(|error| {
                    // The scheduler of the backups reports a failing store.
                    debug!(%error, "cannot tell whether a rehearsal is due");
                    FAILED_PAUSE
                })
            } else {
                shown.set_rehearsed(None);
                ROLE_PAUSE
            };
            sleep(pause).await;
        }
    }

    /// Starts a rehearsal if one is due. Returns the pause until the next look.
    async fn look(
        self: &Arc<Self>,
        store: &BlobRef,
        settings: &KeeperSettings,
        shown: &Arc<Shown>,
    ) -> Result<Duration, RestoreError> {
        let retry = RetryPolicy::default();
        let recorded = Rehearsals::list(&**store, &retry).await?;
        shown.set_rehearsed(Some(recorded.last_passed_ms().unwrap_or(0)));
        let Some(schedule) = &settings.rehearsals else {
            return Ok(LOOK_PAUSE);
        };
        // The store may have refused a record, and another machine's clock may be ahead.
        let (now, own) = (now_ms(), self.list());
        let own = own.iter().filter(|it| it.kind == Kind::Rehearsal);
        let times = recorded.times().chain(own.map(|it| it.started_ms));
        let last = times.filter(|time| *time <= now).max();
        let due = last.map_or(now, |last| schedule.next_after(last, &settings.zone));
        if due > now {
            return Ok(Duration::from_millis(due - now).clamp(ROLE_PAUSE, LOOK_PAUSE));
        }
        let planner = Planner::open(&**store, Search::any(now, retry)).await?;
        if let Some(id) = planner.latest_backup() {
            // It is refused while another check runs, and then remains due.
            let _ = self.begin(store.clone(), Arc::clone(shown), id, Kind::Rehearsal);
        }
        Ok(RETRY_PAUSE)
    }
}
