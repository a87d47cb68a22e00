//! Everything that a history acts on, and what a cluster does by itself.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::history::{Cause, Recorded, Search};
use skep_backup::{BackupState, Cancel, IndexFile, IndexFiles, RetentionRules, RetryPolicy};
use skep_backup_service::scheduler::cluster::Cluster as _;
use skep_backup_service::scheduler::figures::Shown;
use skep_backup_service::scheduler::keeping::Keeper;
use skep_backup_service::scheduler::schedule::Schedule;
use skep_backup_service::scheduler::settings::KeeperSettings;
use skep_blob::GuardedStore;
use skep_bpmn::timer::TimeZone;
use skep_system::clock::Clock;
use tempfile::TempDir;

use super::cluster::{Cluster, Data, Running};
use super::ledger::{Branch, Ledger, State};
use super::node::{Node, Replicated};
use super::partition::Partition;
use super::promises::{Backup, Promise};
use super::sites::{Process, Role, Sites, Watches};
use super::stores::{Stores, View, WallClock};
use super::{ensure, failed};
use crate::random::Random;
use crate::violation::Check;

pub const HOUR_MS: u64 = 3_600_000;

/// The configuration of the brokers.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub view: View,
    pub continuous: bool,
    pub scheduled: bool,
    pub index: bool,
    pub rules: RetentionRules,
}

/// What has happened that entitles the product to refuse, or to be less precise.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// Times no longer tell the order of events.
    pub skew: bool,
    /// Two clusters ran at once.
    pub rival: bool,
    /// Encryption was switched on or off.
    pub mixed: bool,
    /// A backup's state or the archive was damaged.
    pub damage: bool,
    /// By view, whether no verification has followed that damage.
    pub unverified: [bool; 4],
    pub index_damage: bool,
    pub history_damage: bool,
}

pub struct World {
    pub random: Random,
    /// The seed of the operations that this history prefers.
    pub emphasis: u64,
    pub clock: Arc<WallClock>,
    pub stores: Stores,
    pub config: Config,
    pub cluster: Cluster,
    pub sites: Sites,
    pub ledger: Ledger,
    /// By view, the branch that began each timeline.
    pub timelines: [Vec<Branch>; 4],
    pub backups: Vec<Backup>,
    pub promises: Vec<Promise>,
    pub faults: Faults,
    pub trace: Vec<String>,
    pub directory: TempDir,
}

pub fn random_rules(random: &mut Random) -> RetentionRules {
    let (count, hours) = *random.pick(&[(0, 0), (1, 0), (1, 0), (2, 0), (0, 1), (0, 40), (2, 1)]);
    RetentionRules {
        count,
        window: (hours > 0).then(|| Duration::from_millis(hours * HOUR_MS)),
        manual: random.chance(750),
        ..RetentionRules::default()
    }
}

pub fn empty_data(ledger: &mut Ledger, partitions: usize, brokers: usize) -> Data {
    let replicated = Replicated::new(vec![Partition::empty(); partitions], 0);
    Data::new(ledger.branch(None), replicated, None, brokers)
}

impl World {
    pub fn new(seed: u64) -> World {
        let (mut random, mut ledger) = (Random::new(seed), Ledger::default());
        // Brokers sync their ownership files, which is slow on a real disk.
        let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir());
        let directory = directory.expect("a temporary directory can be created");
        let config = Config {
            view: if random.chance(150) {
                View::Encrypted
            } else {
                View::Plain
            },
            continuous: random.chance(850),
            scheduled: random.chance(300),
            index: random.chance(300),
            rules: random_rules(&mut random),
        };
        let (partitions, brokers) = (*random.pick(&[1, 1, 2]), *random.pick(&[1, 1, 3]));
        let data = empty_data(&mut ledger, partitions, brokers);
        World {
            emphasis: random.next(),
            random,
            clock: Arc::new(WallClock::new()),
            stores: Stores::new(),
            config,
            cluster: Cluster::new(directory.path().join("production"), data),
            sites: Sites::new(seed),
            ledger,
            timelines: Default::default(),
            backups: Vec::new(),
            promises: Vec::new(),
            faults: Faults::default(),
            trace: vec![format!(
                "{brokers} brokers, {partitions} partitions, {config:?}"
            )],
            directory,
        }
    }

    pub fn note(&mut self, line: impl std::fmt::Display) {
        self.trace.push(format!("      {line}"));
    }

    pub fn now_ms(&self) -> u64 {
        self.clock.now_ms()
    }

    pub fn search(&self) -> Search {
        Search::any(self.now_ms(), RetryPolicy::never())
    }

    pub async fn pass(&mut self, ms: u64) {
        match self.sites.exist {
            true => self.sites.pass(ms).await,
            false => tokio::time::advance(Duration::from_millis(ms)).await,
        }
        self.stores.follow(&self.clock);
    }

    /// A random element.
    pub fn any<T: Clone>(&mut self, all: &[T]) -> Option<T> {
        (!all.is_empty()).then(|| self.random.pick(all).clone())
    }

    pub fn present(&self) -> State {
        self.ledger.tip(self.cluster.data.branch)
    }

    /// The branch that used the configured store last.
    pub fn owner(&self) -> Option<Branch> {
        self.timelines[self.config.view as usize].last().copied()
    }

    /// Whether nothing keeps the cluster from using the store.
    pub fn has_store(&self) -> bool {
        !self.stores.has_outage && self.owner() == Some(self.cluster.data.branch)
    }

    pub fn leader(&self) -> Option<Arc<Node>> {
        self.cluster
            .running
            .as_ref()
            .map(|running| running.leader.clone())
    }

    pub async fn recorded(&self) -> Check<Recorded> {
        let store = self.stores.read_only(self.config.view);
        Recorded::read(&*store, self.now_ms(), &RetryPolicy::never())
            .await
            .map_err(failed)
    }

    /// Starts the brokers, after killing those that run.
    pub async fn start(&mut self) -> Check {
        self.cluster.running = None;
        self.pass(100).await;
        self.launch().await?;
        Box::pin(self.connect()).await?;
        if self.random.chance(800) {
            self.archive().await;
        }
        Ok(())
    }

    /// Starts the brokers without waiting for their claim to the store.
    pub async fn launch(&mut self) -> Check {
        let Config {
            view,
            continuous,
            scheduled,
            index,
            rules,
        } = self.config;
        let bucket = self.stores.for_broker(view, self.faults.mixed);
        let process = self
            .sites
            .exist
            .then(|| Process::new(&self.sites.network, &self.cluster.directory, Role::Primary));
        let store = process.as_ref().map_or(bucket.clone(), |process| {
            process.connect_directly(bucket.clone())
        });
        let (brokers, floors) = Box::pin(self.cluster.activate(&store, &self.clock)).await?;
        let at = self.random.below(brokers.len() as u64) as usize;
        let leader = Arc::new(Node {
            data: self.cluster.data.replicated.clone(),
            owned: brokers[at].clone(),
            store: Arc::new(GuardedStore::new(store, brokers[at].clone())),
            clock: self.clock.clone(),
            continuous,
            index: index.then(|| self.index_files()).transpose()?,
            key_floor: floors[at],
            taken: Default::default(),
        });
        leader.lead(self.random.next()).await;
        let every = |ms| Schedule::Every(Duration::from_millis(ms));
        let settings = KeeperSettings {
            schedule: scheduled.then(|| every(HOUR_MS)),
            cleanup: Some(every(1_000)),
            rules,
            continuous,
            verify_within: None,
            zone: TimeZone::UTC,
        };
        let shown = Arc::new(Shown::default());
        let keeper = Keeper::new(
            leader.clone(),
            leader.store.clone(),
            Arc::new(settings),
            shown.clone(),
        );
        let mut running = Running {
            brokers,
            leader,
            keeper,
            shown,
            watches: None,
        };
        let (fence, lease) = (&self.cluster.data.fence, self.sites.lease);
        running.watches =
            process.map(|process| Watches::start(process, bucket, &running, fence, lease));
        self.cluster.running = Some(running);
        Ok(())
    }

    fn index_files(&self) -> Check<Arc<IndexFiles>> {
        let (path, rows) = (self.directory.path().join("index"), b"rows");
        std::fs::write(&path, rows).map_err(failed)?;
        let file = IndexFile::new(path, rows.len() as u64, rows);
        Ok(Arc::new(IndexFiles::new(vec![file], Cancel::new())))
    }

    /// Lets the brokers claim the store. Exactly one timeline must begin if its user changes.
    pub async fn connect(&mut self) -> Check {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        let mut admitted = self.cluster.claim().await;
        if admitted < self.cluster.size() {
            // A broker remembers a refusal for a second.
            self.pass(1_000).await;
            admitted = self.cluster.claim().await;
        }
        let (branch, history) = (self.cluster.data.branch, self.recorded().await?.history);
        let (view, count) = (self.config.view as usize, history.all().len());
        if self.owner() != Some(branch) && (admitted > 0 || count > self.timelines[view].len()) {
            self.timelines[view].push(branch);
            let is_empty = history
                .current()
                .is_some_and(|one| one.cause == Cause::EmptyStart);
            ensure!(
                !is_empty || self.ledger.began_empty(branch) || self.faults.mixed,
                "timeline",
                "a restore is recorded as an empty start"
            );
            let begun = history.current().map(|one| (one.cause, one.parent));
            self.note(format!(
                "branch {branch} begins timeline {count}; cause and parent: {begun:?}"
            ));
        }
        let expected = self.timelines[view].len();
        ensure!(
            count == expected,
            "timeline",
            "the store has {count} timelines instead of {expected}"
        );
        ensure!(
            !self.has_store() || admitted == self.cluster.size(),
            "timeline",
            "only {admitted} brokers have joined their cluster's timeline"
        );
        leader.report_failures().await;
        Ok(())
    }

    pub async fn work(&mut self, orders: u64) -> Check {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        for _ in 0..orders {
            self.pass(10).await;
            let key = leader.order(self.ledger.next_order()).await;
            self.ledger
                .acknowledge(self.cluster.data.branch, key, self.now_ms())?;
        }
        self.note(format!("state {}", self.present()));
        self.pass(10).await;
        Ok(())
    }

    pub async fn archive(&mut self) {
        self.pass(10).await;
        if let Some(leader) = self.leader() {
            Box::pin(leader.archive(usize::MAX)).await;
        }
    }

    /// Runs the scheduler twice, since its first look deletes nothing. The present must then be
    /// restorable.
    pub async fn maintain(&mut self) -> Check {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        self.archive().await;
        for _ in 0..2 {
            self.pass(6_000).await;
            let (now_ms, before) = (self.now_ms(), self.stores.bucket.paths());
            let running = self.cluster.running.as_mut().expect("it has a leader");
            running.shown.set_recovery(Some(leader.recovery().await));
            let looked = Box::pin(running.keeper.look(now_ms)).await;
            ensure!(
                looked.is_ok() || !self.has_store(),
                "operation",
                "the scheduler fails: {looked:?}"
            );
            self.record_backups(true, now_ms).await?;
            let after = self.stores.bucket.paths();
            if self.stores.has_outage
                || before.iter().any(|path| after.binary_search(path).is_err())
            {
                Box::pin(self.check_retention()).await?;
            }
            self.archive().await;
        }
        // A backup that has lost all its manifests looks like a running upload until its deadline.
        let awaits_upload = self.faults.damage
            && self
                .recorded()
                .await?
                .backups
                .iter()
                .any(|one| one.state == BackupState::InProgress);
        if self.config.continuous && self.has_store() && !awaits_upload {
            let status = leader.recovery().await;
            ensure!(
                status.restorable && status.milliseconds_behind == Some(0),
                "base backup",
                "the scheduler has left the present unprotected: {status:?}"
            );
        }
        Ok(())
    }
}
