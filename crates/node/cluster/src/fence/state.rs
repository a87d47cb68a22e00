//! The fence and the lease as each command checks them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use skep_dispatch::BrokerError;
use skep_protocol::Fence;
use tokio::sync::watch;
use tokio::time::Instant;

/// Commands are refused this long before the lease ends, so that those in flight are answered.
const LEASE_MARGIN: Duration = Duration::from_millis(200);

/// Why a fenced broker refuses commands.
pub(crate) const FENCED: &str = "This site is fenced, because another site has taken over or is about to. The command was not executed; send it to the active site";
const NO_LEASE: &str = "This site does not hold the lease (zeebe.broker.standby.lease): it cannot read the backup store, or the lease of the former primary has not expired yet. The command was not executed; try again";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct State {
    pub(super) fence: Fence,
    /// `None` if the broker needs no lease.
    pub(super) lease_ends: Option<Instant>,
}

impl State {
    /// When the broker stops accepting commands for lack of a lease.
    pub(super) fn closes_at(self) -> Option<Instant> {
        self.lease_ends
            .map(|end| end.checked_sub(LEASE_MARGIN).unwrap_or(end))
    }

    pub(super) fn refusal(self) -> Option<&'static str> {
        match self.fence.is_on() {
            true => Some(FENCED),
            false => self
                .closes_at()
                .is_some_and(|at| at <= Instant::now())
                .then_some(NO_LEASE),
        }
    }
}

/// The fence and the lease of one broker.
#[derive(Default)]
pub struct SiteFence {
    pub(super) state: watch::Sender<State>,
    /// Whether there is a fence or a lease. Without them, a command costs only this flag.
    pub(super) is_restricted: AtomicBool,
}

impl SiteFence {
    fn restriction(&self) -> Option<State> {
        self.is_restricted
            .load(Ordering::Acquire)
            .then(|| *self.state.borrow())
    }

    /// The highest fence that this broker knows.
    pub fn get(&self) -> Fence {
        self.state.borrow().fence
    }

    /// Waits until the fence satisfies a condition, and returns it.
    pub async fn until(&self, holds: impl Fn(Fence) -> bool) -> Fence {
        let mut changes = self.state.subscribe();
        let state = changes.wait_for(|state| holds(state.fence)).await;
        state.expect("the sender lives as long as this").fence
    }

    /// Why this broker accepts no commands, if it accepts none.
    pub fn refusal(&self) -> Option<&'static str> {
        self.restriction()?.refusal()
    }

    /// Fails unless this broker accepts commands.
    pub(crate) fn admit(&self) -> Result<(), BrokerError> {
        self.refusal().map_or(Ok(()), |reason| {
            Err(BrokerError::NotActive {
                message: reason.to_owned(),
            })
        })
    }

    /// Fails if the answer to an executed command must not leave this broker.
    pub(crate) fn check_lease(&self) -> Result<(), BrokerError> {
        match self.restriction().and_then(|state| state.lease_ends) {
            Some(end) if end <= Instant::now() => Err(BrokerError::ConnectionLost {
                message: "the site's lease expired before the command was acknowledged; it may or may not have been executed".to_owned(),
            }),
            _ => Ok(()),
        }
    }
}
