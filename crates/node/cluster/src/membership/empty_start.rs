//! Notices a cluster that starts without data beside a backup store that has some.
//!
//! A new data directory takes the state of any peer that has one, so replacing disks neither
//! raises the report nor clears it.

use std::time::Duration;

use futures::future::join_all;
use skep_backup_service::store::{OwnedStore, Predecessor};
use skep_config::OnEmptyStart;
use skep_data_dir::EmptyStart;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::report::Request;
use super::{Membership, UNSETTLED_INTERVAL};

/// A broker with a new disk learns within this time that its cluster has data.
const WAIT_UNLOGGED: Duration = Duration::from_secs(2);

const CHOICE: &str = "Restore the data with 'skep restore cluster', or continue without it with 'skep cluster accept-empty'";

impl Membership {
    pub(super) fn empty_start(&self) -> EmptyStart {
        self.router
            .local
            .role
            .ownership()
            .map_or(EmptyStart::Unchecked, |it| it.empty_start())
    }

    pub(super) fn advance_empty_start(&self, state: EmptyStart) {
        if let Some(ownership) = self.router.local.role.ownership() {
            ownership.advance_empty_start(state);
        }
    }

    pub(super) fn predecessor(&self) -> Predecessor {
        (self.host.store()).map_or(Predecessor::Absent, OwnedStore::predecessor)
    }

    /// Follows the store's ownership state, which waits until it is known whether this is an empty start.
    pub(super) async fn check_empty_start(&self) {
        self.settle_empty_start();
        let has_directory = self.router.local.role.ownership().is_some();
        let Some(store) = self.host.store().filter(|_| has_directory) else {
            return;
        };
        let mut permits = store.subscribe();
        while self.empty_start() == EmptyStart::Unchecked {
            let _ = timeout(UNSETTLED_INTERVAL, permits.changed()).await;
            self.settle_empty_start();
        }
    }

    /// Logs the wait for an operator, unless the store or a peer soon ends it.
    pub(super) async fn log_wait(&self) {
        sleep(WAIT_UNLOGGED).await;
        if self.awaits_decision()
            && let Some(problem) = self.empty_start_problem()
        {
            warn!("{problem}");
        }
    }

    pub(super) fn settle_empty_start(&self) {
        let (before, peers) = (self.empty_start(), self.peers());
        let has_begun = !self.router.view.led().is_empty() && peers.len() == self.connected().len();
        let own = match self.predecessor() {
            Predecessor::Absent => EmptyStart::No,
            // A replaced disk has found backups too, but its peers have answered the question.
            Predecessor::Found(_) if has_begun && before == EmptyStart::Unchecked => {
                EmptyStart::Reported
            }
            _ => EmptyStart::Unchecked,
        };
        let told = peers.values().map(|it| it.empty_start).max();
        self.advance_empty_start(
            told.filter(|it| *it != EmptyStart::Unchecked)
                .unwrap_or(own),
        );
        if self.empty_start() != before
            && let Some(problem) = self.empty_start_problem()
        {
            warn!("{problem}");
        }
    }

    /// Whether the broker starts no partition until an operator decides.
    pub fn awaits_decision(&self) -> bool {
        (self.config.backup.on_empty_start == OnEmptyStart::Wait || self.lacks_brokers())
            && self.host.store().is_some()
            && self
                .router
                .local
                .role
                .ownership()
                .is_some_and(|it| it.empty_start() == EmptyStart::Unchecked && it.led().is_empty())
    }

    /// Whether the contact points may lead to a cluster that has grown beyond this broker's layout.
    fn lacks_brokers(&self) -> bool {
        let cluster = &self.config.cluster;
        cluster.internal.iter().any(|it| !it.contacts.is_empty())
            && matches!(self.predecessor(), Predecessor::Found(size) if size > cluster.size())
    }

    /// The report of an empty start that is not accepted.
    pub fn empty_start_problem(&self) -> Option<String> {
        if self.empty_start() == EmptyStart::Reported {
            return Some(format!(
                "This cluster has started empty, although its backup store has the data of an earlier one. {CHOICE}"
            ));
        }
        if self.lacks_brokers() && self.awaits_decision() {
            return Some(format!(
                "This broker has no data, and waits for the other brokers that its backup store names. Start them, unless they are lost. {CHOICE}"
            ));
        }
        self.awaits_decision().then(|| {
            let store = match self.predecessor() {
                Predecessor::Found(_) => "has the data of an earlier one".to_owned(),
                Predecessor::Unreadable(error) => format!("cannot be read ({error})"),
                Predecessor::Pending | Predecessor::Absent => "has not answered yet".to_owned(),
            };
            format!("This cluster is empty and waits (zeebe.broker.data.backup.onEmptyStart), because its backup store {store}. {CHOICE}")
        })
    }

    /// Accepts an empty start, and returns whether there is one. Absent brokers learn it later.
    pub async fn accept_empty_start(&self, dry_run: bool) -> bool {
        self.poll().await;
        self.settle_empty_start();
        let is_open = self.empty_start_problem().is_some();
        if is_open && !dry_run {
            warn!("an operator has accepted the empty start");
            self.advance_empty_start(EmptyStart::Accepted);
            let others = self.connected().into_iter();
            join_all(others.map(|broker| self.ask(broker, &Request::AcceptEmptyStart))).await;
        }
        is_open
    }
}
