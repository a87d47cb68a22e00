//! A node's copy of the directory, which follows the partitions (docs/internals/decisions/identity.md).
//!
//! **Invariants**
//! - A current directory was confirmed by a partition within [`DIRECTORY_AGE_MAX`].
//! - Only partition 1 can move the copy to an earlier version, as after a restore.
//! - A change is answered only after this node has seen it, or has stopped trusting its copy.
//! - An update or a deletion succeeds only after every partition has applied it.

mod changes;
mod fetch;
mod initial;

use std::fmt;
use std::sync::{Arc, Once, Weak};

use antidote::{Mutex, MutexGuard};
use skep_dispatch::Brokers;
use skep_identity::{Checks, Directory, External, Initialization};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{info, warn};

use self::initial::Initial;
use crate::failure::Failure;
use crate::limits::{DIRECTORY_AGE_MAX, DIRECTORY_POLL_INTERVAL, DIRECTORY_READ_PAUSE};

/// More than the polls during an election.
const COPIES_BEFORE_WARNING: u32 = 5;

/// Follows the directory. It polls once a request has been checked against it.
pub struct DirectoryFeed {
    this: Weak<DirectoryFeed>,
    brokers: Arc<dyn Brokers>,
    /// The members and owners that exist without an entry.
    pub external: External,
    polling: Once,
    known: Mutex<Known>,
    changed: watch::Sender<()>,
    reader: tokio::sync::Mutex<Reader>,
}

#[derive(Default)]
struct Known {
    directory: Option<Arc<Directory>>,
    confirmed: Option<Instant>,
}

/// The state of reads, of which one runs at a time.
struct Reader {
    stored: Directory,
    initial: Initial,
    /// When the last finished read began.
    began: Option<Instant>,
    /// Consecutive reads that partition 1 has not answered.
    copies: u32,
}

impl DirectoryFeed {
    /// A feed that also applies the configured initialization.
    pub fn new(brokers: Arc<dyn Brokers>, initialization: Initialization) -> Arc<DirectoryFeed> {
        Arc::new_cyclic(|this| DirectoryFeed {
            this: this.clone(),
            brokers,
            external: initialization.external.clone(),
            polling: Once::new(),
            known: Mutex::default(),
            changed: watch::Sender::new(()),
            reader: tokio::sync::Mutex::new(Reader {
                stored: Directory::default(),
                initial: Initial::new(initialization),
                began: None,
                copies: 0,
            }),
        })
    }

    /// Polls from now on, until the feed is dropped.
    fn follow(&self) {
        self.polling
            .call_once(|| drop(tokio::spawn(poll(self.this.clone()))));
    }

    /// Follows the directory, and logs each of its warnings when it begins to apply.
    pub async fn report(self: Arc<Self>, checks: Checks) {
        let (mut versions, mut logged) = (self.subscribe(), Vec::new());
        let mut is_compared = false;
        versions.mark_changed();
        while versions.changed().await.is_ok() {
            let warnings = self
                .last()
                .map(|it| it.warnings(checks))
                .unwrap_or_default();
            for warning in warnings.iter().filter(|it| !logged.contains(*it)) {
                warn!("{warning}");
            }
            logged = warnings;
            if !is_compared && let Some(stored) = self.last().filter(|it| it.head.version > 0) {
                // A copy, so that hashing delays no read.
                let initial = self.reader.lock().await.initial.clone();
                initial.report_drift(&stored).await;
                is_compared = true;
            }
        }
    }

    /// For a node without authentication: warns once if the cluster seems meant to have it.
    pub async fn report_if_protected(self: Arc<Self>) {
        let directory = loop {
            sleep(DIRECTORY_POLL_INTERVAL).await;
            if let Ok(directory) = self.snapshot().await {
                break directory;
            }
        };
        if directory.stored_after("").next().is_some() {
            warn!(
                "the cluster has users, roles or tenants, but this node requires no credentials, so every client can read and change all data: set camunda.security.authentication.method"
            );
        }
    }

    /// The directory, if it was confirmed recently.
    pub fn current(&self) -> Result<Arc<Directory>, Failure> {
        self.follow();
        self.confirmed()
    }

    /// The latest known directory, however old.
    pub fn last(&self) -> Option<Arc<Directory>> {
        self.follow();
        self.known().directory.clone()
    }

    /// Announces each new version.
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.follow();
        self.changed.subscribe()
    }

    /// Asks the partitions, then returns the current directory. Concurrent calls share one read.
    pub async fn refresh(&self) -> Result<Arc<Directory>, Failure> {
        let called = Instant::now();
        let mut reader = self.reader.lock().await;
        match reader.began {
            Some(began) if began > called => return self.confirmed(),
            Some(began) => sleep_until(began + DIRECTORY_READ_PAUSE).await,
            None => {}
        }
        let began = Instant::now();
        if let Ok(read) = fetch::from_any(&*self.brokers, &reader.stored).await {
            Box::pin(self.publish(&mut reader, read)).await;
        }
        reader.began = Some(began);
        self.confirmed()
    }

    /// The stored directory of partition 1.
    pub async fn snapshot(&self) -> Result<Arc<Directory>, Failure> {
        let read = fetch::from_first(&*self.brokers, &Directory::default()).await?;
        Ok(Arc::new(read.directory))
    }

    async fn publish(&self, reader: &mut Reader, mut read: fetch::Read) {
        // A purge, or a restore of an older identity, needs the initialization again.
        if reader.initial.store(&*self.brokers, &read.directory).await
            && let Ok(initialized) = fetch::from_first(&*self.brokers, &read.directory).await
        {
            read = initialized;
        }
        reader.copies = if read.is_copy {
            reader.copies.saturating_add(1)
        } else {
            0
        };
        if reader.copies == COPIES_BEFORE_WARNING {
            warn!(
                "partition 1 does not answer; users and authorizations come from another partition, which may lack the latest changes"
            );
        }
        let mut known = self.known();
        let is_new = known.directory.is_none() || reader.stored.head != read.directory.head;
        reader.stored = read.directory;
        known.confirmed = Some(read.at);
        if is_new {
            known.directory = Some(Arc::new(reader.initial.shown(&reader.stored)));
            drop(known);
            self.changed.send_replace(());
        }
    }

    fn confirmed(&self) -> Result<Arc<Directory>, Failure> {
        let known = self.known();
        let is_recent = known
            .confirmed
            .is_some_and(|at| at.elapsed() < DIRECTORY_AGE_MAX);
        known
            .directory
            .clone()
            .filter(|_| is_recent)
            .ok_or(Failure::StaleDirectory)
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock()
    }
}

impl fmt::Debug for DirectoryFeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.known().directory.fmt(f)
    }
}

async fn poll(feed: Weak<DirectoryFeed>) {
    let mut was_current = false;
    while let Some(feed) = feed.upgrade() {
        let is_current = feed.refresh().await.is_ok();
        drop(feed);
        match (was_current, is_current) {
            (true, false) => warn!(
                "no partition confirms the users and authorizations; requests that depend on them are refused"
            ),
            (false, true) => info!("users and authorizations are current"),
            _ => {}
        }
        was_current = is_current;
        sleep(DIRECTORY_POLL_INTERVAL).await;
    }
}
