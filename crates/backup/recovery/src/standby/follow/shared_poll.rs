//! Lets one broker poll the store for its whole site: the others ask that broker, which costs nothing.
//!
//! **Invariant**: a broker relies on another only while both are at the same point, and for no longer
//! than [`SHARED_POLL_MAX`].

use std::sync::Arc;

use skep_admin::standby_steps::Step;
use tokio::time::{sleep, timeout};

use super::follower::Follower;
use super::limits::{POLL_INTERVAL, SHARED_POLL_MAX};
use crate::standby::sites::Peers;

impl Follower {
    /// Makes it rely on the polls of the first of these brokers that is connected.
    pub fn share_polls(&self, peers: Arc<dyn Peers>, pollers: Vec<u32>) {
        self.0.pollers.get_or_init(|| (peers, pollers));
    }

    /// The pause after a poll that has found nothing.
    pub(super) async fn await_next_poll(&self) {
        sleep(POLL_INTERVAL).await;
        let relying = async {
            while !self.is_held()
                && timeout(POLL_INTERVAL, self.is_level_with_poller()).await == Ok(Some(true))
            {
                sleep(POLL_INTERVAL / 2).await;
            }
        };
        let _ = timeout(SHARED_POLL_MAX, relying).await;
    }

    async fn is_level_with_poller(&self) -> Option<bool> {
        let ((peers, pollers), own) = (self.0.pollers.get()?, self.0.data.cursor()?);
        for broker in pollers {
            if let Ok(report) = peers.step(*broker, Step::Report).await {
                let theirs = report.point.filter(|_| report.problem.is_none())?;
                return Some(
                    (theirs.log, theirs.cut, theirs.time_ms) == (own.log, own.cut, own.time_ms),
                );
            }
        }
        None
    }
}
