//! Decides whether this broker may accept and acknowledge commands as far as other sites are
//! concerned: the fence and the lease (docs/internals/fence.md).
//!
//! **Invariants**
//! - The broker's fence is the highest one that the store, a replica or another broker has shown it,
//!   and each of its replicas is told.
//! - The lease is compared with the clock at each acknowledgement, so no task has to run in time.
//! - The fence withholds no answers: what was evaluated before it lies before the final cut.

mod file;
pub mod state;

use std::sync::atomic::Ordering;
use std::time::Duration;

use skep_partition::{Event, Refusal};
use skep_protocol::Fence;
use skep_protocol::node_message::SiteRole;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{info, warn};

use crate::drain::coordinator::exchange_fence;
pub use crate::fence::file::FenceFile;
use crate::fence::state::State;
use crate::local_partitions::LocalPartitions;
use crate::router::Router;

/// How often a fenced broker asks the others whether the fence was lifted.
const EXCHANGE_INTERVAL: Duration = Duration::from_millis(500);

impl LocalPartitions {
    /// Raises the fence of this broker and its replicas. A lower one is ignored.
    pub fn raise_fence(&self, fence: Fence) {
        self.restrict(|state| {
            if fence <= state.fence {
                return;
            }
            match (state.fence.is_on(), fence.is_on()) {
                (false, true) => warn!(
                    revision = fence.revision,
                    "this site is fenced and refuses commands"
                ),
                (true, false) => info!(revision = fence.revision, "the fence is lifted"),
                _ => {}
            }
            state.fence = fence;
            for partition in self.partitions.iter() {
                partition.inbox.push(Event::Fence(fence));
            }
        });
    }

    /// Sets the time after which this broker acknowledges nothing; `None` for never.
    pub fn set_lease(&self, ends: Option<Instant>) {
        self.restrict(|state| state.lease_ends = ends);
    }

    /// Changes the state and tells the gateways, under one lock so that they see the latest.
    fn restrict(&self, change: impl FnOnce(&mut State)) {
        self.fence.state.send_if_modified(|state| {
            let before = *state;
            change(state);
            let is_restricted = state.fence.is_on() || state.lease_ends.is_some();
            self.fence
                .is_restricted
                .store(is_restricted, Ordering::Release);
            let role = state
                .refusal()
                .map_or(SiteRole::Primary, |_| SiteRole::Fenced);
            self.partitions.view.set_site(role);
            if role == SiteRole::Fenced {
                for request in self.job_waiters.evict_all() {
                    self.requests.refuse(request, Refusal::Fenced);
                }
            }
            *state != before
        });
    }

    /// Ends the waits for jobs whenever the lease runs out.
    async fn watch_lease(&self) {
        let mut changes = self.fence.state.subscribe();
        loop {
            let closes_at = changes.borrow_and_update().closes_at();
            if let Some(at) = closes_at {
                if timeout_at(at, changes.changed()).await.is_ok() {
                    continue;
                }
                self.restrict(|_| {});
            }
            // The sender lives as long as this.
            let _ = changes.changed().await;
        }
    }
}

/// Keeps gateways and other brokers informed, until it is dropped.
pub async fn announce(router: &Router) {
    let own = &router.local.fence;
    let spreading = async {
        loop {
            let mut fence = own.until(Fence::is_on).await;
            while fence.is_on() {
                exchange_fence(router).await;
                let changed = timeout(EXCHANGE_INTERVAL, own.until(|now| now != fence)).await;
                fence = changed.unwrap_or(fence);
            }
            exchange_fence(router).await;
        }
    };
    tokio::join!(router.local.watch_lease(), spreading);
}

#[cfg(test)]
mod tests;
