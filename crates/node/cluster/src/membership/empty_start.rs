//! Notices a cluster that starts without data beside a backup store that has some.
//!
//! A new data directory takes the state of any peer that has one, so replacing disks neither
//! raises the report nor clears it.

use std::time::Duration;

use futures::future::join_all;
use skep_backup::history::Recorded;
use skep_backup::{BackupError, BackupState, RetryPolicy};
use skep_backup_service::store::OwnedStore;
use skep_blob::hidden_backups;
use skep_config::OnEmptyStart;
use skep_data_dir::EmptyStart;
use skep_system::clock::now_ms;
use tokio::time::sleep;
use tracing::warn;

use super::Membership;
use super::report::Request;

/// Pause before a store that cannot be read is asked again.
const STORE_PAUSE: Duration = Duration::from_secs(2);
/// A broker with a new disk learns within this time that its cluster has data.
const WAIT_UNLOGGED: Duration = Duration::from_secs(2);
const LAYOUT_PAUSE: Duration = Duration::from_secs(20);

const CHOICE: &str = "Restore the data with 'skep restore cluster', or continue without it with 'skep cluster accept-empty'";

/// What is known of the store.
#[derive(Default)]
pub(super) enum Finding {
    #[default]
    Pending,
    Unreadable(String),
    /// With the number of the owner's brokers; 0 if it is unknown.
    Backups(u32),
    Nothing,
}

async fn inspect(owned: &OwnedStore) -> Result<Finding, BackupError> {
    let store = owned.unguarded();
    let recorded = Recorded::read(&*store, now_ms(), &RetryPolicy::never()).await?;
    // After an outage of the store, the cluster's own first backup may be there already.
    let is_own =
        matches!(recorded.history.all(), [only] if Some(&only.log) == owned.key().as_ref());
    let has_backups = recorded
        .backups
        .iter()
        .any(|one| one.state == BackupState::Completed);
    Ok(
        match has_backups && !is_own || hidden_backups(&*store).await?.is_some() {
            true => Finding::Backups(recorded.owners_size(&*store).await?),
            false => Finding::Nothing,
        },
    )
}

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

    /// Reads the store until it is known whether this is an empty start.
    pub(super) async fn inspect_store(&self) {
        while self.empty_start() == EmptyStart::Unchecked {
            let found = match self.host.store() {
                Some(store) => inspect(store).await,
                None => Ok(Finding::Nothing),
            };
            let is_known = found.is_ok();
            self.state().finding = found.unwrap_or_else(|it| Finding::Unreadable(it.to_string()));
            if is_known {
                self.settle_empty_start();
                break;
            }
            sleep(STORE_PAUSE).await;
        }
        // The brokers that it waits for may be removed meanwhile.
        while let Some(store) = self.host.store()
            && self.lacks_brokers()
            && self.awaits_decision()
        {
            sleep(LAYOUT_PAUSE).await;
            if let Ok(found @ Finding::Backups(1..)) = inspect(store).await {
                self.state().finding = found;
            }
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
        let own = match self.state().finding {
            Finding::Nothing => EmptyStart::No,
            // A replaced disk has found backups too, but its peers have answered the question.
            Finding::Backups(_) if has_begun && before == EmptyStart::Unchecked => {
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
            && matches!(self.state().finding, Finding::Backups(size) if size > cluster.size())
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
            let store = match &self.state().finding {
                Finding::Backups(_) => "has the data of an earlier one".to_owned(),
                Finding::Unreadable(error) => format!("cannot be read ({error})"),
                Finding::Pending | Finding::Nothing => "has not answered yet".to_owned(),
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
