//! When a primary broker reads the history.
//!
//! **Invariant**: a broker reads it within [`POLL`] of any work. The coordinator looks for a
//! promotion that often even without work, and passes the fence on to the idle brokers.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::BackupError;
use skep_backup::history::other_part;
use tokio::time::{Instant, sleep_until, timeout};

use super::Watch;
use crate::standby::sites::limits::{
    IDLE_POLL, IDLE_RELIST_INTERVAL, POLL, POLL_TIMEOUT, RELIST_INTERVAL, RENEWALS_PER_LEASE,
    SLOW_POLL,
};

impl Watch {
    pub(super) async fn poll(&self) {
        let (mut activity, mut looked, mut audited) = (None, Instant::now(), Instant::now());
        loop {
            let now = Instant::now();
            let renewal = self.state().lease.unwrap_or(Duration::MAX) / RENEWALS_PER_LEASE;
            let is_fenced = self.primary.fence().is_on();
            let is_slow = self.options.lacks_archive && !is_fenced;
            let pause = if is_slow { SLOW_POLL } else { POLL }.min(renewal);
            let before = std::mem::replace(&mut activity, self.primary.activity());
            let is_settled = self.view().is_some() && self.state().read_failure.is_none();
            let age = if activity.is_none() || activity != before || is_fenced || !is_settled {
                Some(RELIST_INTERVAL)
            } else {
                let is_due = now - looked >= IDLE_POLL || now + pause - looked > renewal;
                let has_news = self.primary.coordinates()
                    && !matches!(
                        timeout(
                            POLL_TIMEOUT.min(renewal),
                            self.has_news(is_due, &mut audited)
                        )
                        .await,
                        Ok(Ok(false))
                    );
                match has_news {
                    true => Some(Duration::ZERO),
                    false => is_due.then_some(IDLE_RELIST_INTERVAL),
                }
            };
            if let Some(age) = age {
                looked = now;
                self.look_within(age).await;
            }
            sleep_until(now + pause).await;
        }
    }

    /// Whether the history may have changed. If a read `is_due`, that finds the next revision.
    async fn has_news(&self, is_due: bool, audited: &mut Instant) -> Result<bool, BackupError> {
        let (store, head) = (&*self.revisions.store, Arc::clone(&self.state().head));
        if !is_due && head.is_outdated(store).await? {
            return Ok(true);
        }
        if audited.elapsed() < RELIST_INTERVAL {
            return Ok(false);
        }
        *audited = Instant::now();
        let log = self.state().log.clone().unwrap_or_default();
        let (is_lacking, is_marked) = tokio::try_join!(biased; head.lacks_promotion(store), other_part::is_marked(store, &log))?;
        Ok(is_lacking || is_marked)
    }
}
