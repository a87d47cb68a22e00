//! When the coordinator writes the heartbeat: regularly while the cluster is idle and may have a
//! standby, and once when work resumes, because an idle standby reads little else.

use std::time::Duration;

use skep_backup::history::Timeline;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::{info, warn};

use super::{Watch, owns};
use crate::standby::sites::heartbeat::Heartbeat;
use crate::standby::sites::limits::{
    HEARTBEAT_REFUSED_PAUSE, POLL, STORE_TIMEOUT, UNSOLICITED_HEARTBEATS,
};
use crate::standby::sites::messages::{Subscription, peek};

struct Beater<'a> {
    watch: &'a Watch,
    /// The last heartbeat and the activity before it, until work resumes.
    last: Option<(Heartbeat, Option<u64>)>,
    /// The cut at which the cluster is idle, and since when.
    idle: Option<(i64, Instant)>,
    has_warned: bool,
}

impl Watch {
    pub(super) async fn beat(&self) {
        let mut beater = Beater {
            watch: self,
            last: None,
            idle: None,
            has_warned: false,
        };
        while let Some(interval) = self.options.heartbeat_interval {
            beater.rest(interval).await;
            beater.beat().await;
        }
    }
}

impl Beater<'_> {
    /// The cluster's log, if it owns the store.
    fn log(&self) -> Option<String> {
        let (head, log) = self.watch.view()?;
        (self.watch.state().read_failure.is_none() && owns(&head.history, &log)).then_some(log)
    }

    async fn rest(&mut self, interval: Duration) {
        let end = Instant::now() + interval;
        while Instant::now() < end {
            sleep_until(end.min(Instant::now() + POLL / 2)).await;
            let activity = self.watch.primary.activity();
            if let Some((last, _)) = self.last.take_if(|(_, before)| *before != activity)
                && self.log().as_ref() == Some(&last.log)
            {
                // The statement stays true, and names a cut that no standby has yet.
                let cut = last.cut.saturating_add(1);
                self.write(&Heartbeat { cut, ..last }).await;
            }
        }
    }

    async fn beat(&mut self) {
        let primary = &self.watch.primary;
        let (time_ms, activity) = (self.watch.revisions.clock.now_ms(), primary.activity());
        if let Some(log) = self.log().filter(|_| primary.coordinates())
            && let Some(cut) = primary.idle_cut().await
        {
            self.idle.take_if(|(before, _)| *before != cut.0);
            let since = self.idle.get_or_insert((cut.0, Instant::now())).1;
            if since.elapsed() < UNSOLICITED_HEARTBEATS || self.has_standby(&log).await {
                let heartbeat = Heartbeat {
                    log,
                    cut: cut.0,
                    time_ms,
                };
                self.write(&heartbeat).await;
                self.last = Some((heartbeat, activity));
            } else if self.last.take().is_some() {
                info!(
                    "this idle cluster knows of no standby, and writes no heartbeats until one asks for them"
                );
            }
        }
    }

    async fn has_standby(&self, log: &str) -> bool {
        let watch = self.watch;
        let has_had_one = watch
            .state()
            .head
            .history
            .all()
            .iter()
            .any(Timeline::fences);
        has_had_one
            || watch.primary.expects_standby()
            || peek::<Subscription>(&*watch.revisions.store, log)
                .await
                .is_some()
    }

    async fn write(&mut self, heartbeat: &Heartbeat) {
        let written = timeout(STORE_TIMEOUT, heartbeat.write(&*self.watch.revisions.store)).await;
        if let Ok(Err(error)) = written
            && !error.is_transient()
        {
            if !std::mem::replace(&mut self.has_warned, true) {
                warn!(%error, "the heartbeat cannot be written, so a standby's lag grows while this cluster is idle. Allow overwriting it, or set zeebe.broker.standby.heartbeatInterval to 0");
            }
            sleep(HEARTBEAT_REFUSED_PAUSE).await;
        }
    }
}
