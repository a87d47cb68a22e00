//! A standby site: runs the production `Follower` and `Site` on each broker, and checks their states.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::standby_steps::{Report, Step};
use skep_admin::{Reply, RequestError};
use skep_backup::history::{Cause, History};
use skep_backup_service::store::place;
use skep_blob::ReadOnlyStore;
use skep_standby::follow::{Follower, Settings};
use skep_standby::sites::{Peers, Site, SiteOptions};

use super::disk::{Disk, Mounted};
use super::lock;
use super::network::{Process, Role};
use crate::histories::ensure;
use crate::histories::ledger::{Branch, State};
use crate::histories::node::CLUSTER_NAME;
use crate::histories::world::World;
use crate::violation::{Check, Violation};

/// Dropping it kills the broker.
pub struct Started {
    pub process: Arc<Process>,
    pub follower: Follower,
    pub site: Arc<Site>,
}

impl Drop for Started {
    fn drop(&mut self) {
        self.process.kill();
        self.site.stop();
    }
}

#[derive(Default)]
pub struct Broker {
    pub token: String,
    pub disk: Arc<Mutex<Disk>>,
    pub started: Option<Started>,
    /// Its last checked state, and the log of it.
    pub state: Option<State>,
    log: String,
}

impl Broker {
    pub fn running(&self) -> Option<&Started> {
        self.started.as_ref().filter(|one| !one.process.is_dead())
    }
}

type Addresses = Arc<Mutex<BTreeMap<u32, (Arc<Process>, Weak<Site>)>>>;

pub struct Standby {
    pub directory: PathBuf,
    pub delay_ms: u64,
    /// Whether a promotion may move it beyond its delay.
    pub is_asked: bool,
    pub brokers: Vec<Broker>,
    addresses: Addresses,
}

impl Standby {
    pub fn new(directory: PathBuf, brokers: usize) -> Standby {
        Standby {
            directory,
            delay_ms: 0,
            is_asked: false,
            brokers: (0..brokers).map(|_| Broker::default()).collect(),
            addresses: Addresses::default(),
        }
    }
}

struct Transport(Arc<Process>, Addresses);

impl Peers for Transport {
    fn step(&self, broker: u32, step: Step) -> BoxFuture<'_, Reply<Report>> {
        Box::pin(async move {
            self.0.latency().await;
            let (sender, response) = tokio::sync::oneshot::channel();
            let peer = lock(&self.1).get(&broker).cloned();
            match peer.and_then(|(process, site)| Some((process, site.upgrade()?))) {
                Some((process, site)) => {
                    process.spawn(async move { drop(sender.send(site.answer(step).await)) })
                }
                None => drop(sender),
            }
            response
                .await
                .map_err(|_| RequestError::Lost("it is down".to_owned()))?
        })
    }
}

impl World {
    pub fn standby_brokers(&self) -> impl Iterator<Item = &Broker> {
        self.sites.standbys.iter().flat_map(|site| &site.brokers)
    }

    /// Starts the standby brokers that are down and not sealed.
    pub async fn start_standbys(&mut self) {
        let (partitions, view) = (self.partition_count().await, self.config.view);
        for standby in &mut self.sites.standbys {
            let replicas = vec![Vec::from_iter(0..standby.brokers.len() as u32); partitions];
            for (id, broker) in (0_u32..).zip(&mut standby.brokers) {
                if broker.running().is_some() || lock(&broker.disk).sealed.is_some() {
                    continue;
                }
                if broker.token.is_empty() {
                    broker.token = format!("{:032x}", self.random.next());
                }
                let process = Process::new(&self.sites.network, &standby.directory, Role::Standby);
                let store = process.connect(self.stores.for_broker(view, false));
                let read_only = Arc::new(ReadOnlyStore::new(store.clone()));
                let data = Arc::new(Mounted {
                    disk: broker.disk.clone(),
                    store: read_only.clone(),
                    bucket: self.stores.read_only(view),
                    clock: self.clock.clone(),
                    frozen: Mutex::default(),
                });
                let delay = Duration::from_millis(standby.delay_ms);
                let settings = Settings {
                    partition_count: partitions as u32,
                    state_version_max: u32::MAX,
                    delay,
                    token: broker.token.clone(),
                };
                let follower = Follower::new(read_only, data, self.clock.clone(), settings);
                let options = SiteOptions {
                    cluster: CLUSTER_NAME.to_owned(),
                    place: place(&standby.directory.join(id.to_string())),
                    token: broker.token.clone(),
                    replicas: replicas.clone(),
                    delay,
                    lease: self.sites.lease,
                };
                let peers = Arc::new(Transport(process.clone(), standby.addresses.clone()));
                let site = Site::new(store, follower.clone(), peers, self.clock.clone(), options);
                lock(&standby.addresses).insert(id, (process.clone(), Arc::downgrade(&site)));
                broker.started = Some(Started {
                    process: process.clone(),
                    follower: follower.clone(),
                    site: site.clone(),
                });
                process.spawn(async move { follower.run().await });
                process.clone().spawn(async move {
                    site.run().await;
                    process.latency().await;
                    process.kill();
                });
            }
        }
    }

    /// The branch that writes a log.
    pub fn branch_of(&self, history: &History, log: &str) -> Option<Branch> {
        let number = history.first_of(log)?.number as usize;
        self.timelines[self.config.view as usize]
            .get(number - 1)
            .copied()
    }

    /// Checks every state that a standby broker has had since the last call, and the reported lag.
    pub async fn check_standbys(&mut self) -> Check {
        let (history, mut standbys) = (
            self.history().await?,
            std::mem::take(&mut self.sites.standbys),
        );
        for standby in &mut standbys {
            for broker in &mut standby.brokers {
                self.check_broker(
                    &history,
                    broker,
                    if standby.is_asked {
                        0
                    } else {
                        standby.delay_ms
                    },
                )?;
                // A delayed standby reports its delay, although its last cut is somewhat older.
                if standby.delay_ms == 0 {
                    self.check_lag(&history, broker)?;
                }
            }
        }
        self.sites.standbys = standbys;
        Ok(())
    }

    fn check_broker(&self, history: &History, broker: &mut Broker, delay_ms: u64) -> Check {
        let (ledger, mut disk) = (&self.ledger, lock(&broker.disk));
        disk.violation.take().map_or(Ok(()), Err)?;
        for change in disk.changes.drain(..) {
            let state = ledger
                .identify(&change.orders)
                .map_err(|found| Violation::new("cut", found.detail))?;
            let (cursor, last_ms, before) = (
                change.cursor,
                ledger.time_of(state),
                broker.state.unwrap_or(0),
            );
            ensure!(
                last_ms <= cursor.time_ms
                    && self.is_complete(history, state, &cursor.log, cursor.time_ms),
                "cut",
                "a standby has state {state} at {cursor:?}"
            );
            // The store may have no backup that is old enough.
            ensure!(
                change.is_rebase || state == before || last_ms + delay_ms <= change.now_ms,
                "delay",
                "work of {last_ms} is applied at {}",
                change.now_ms
            );
            let own = history.first_of(&broker.log).map_or(0, |one| one.number);
            let mut later = history.all().iter().skip(own as usize);
            let may_go_back = later.any(|one| one.origin.is_some() || one.cause == Cause::Undo);
            ensure!(
                may_go_back || ledger.contains(state, before),
                "kept data",
                "a standby gives up state {before} for {state}"
            );
            (broker.state, broker.log) = (Some(state), cursor.log);
        }
        Ok(())
    }

    fn is_complete(&self, history: &History, state: State, log: &str, time_ms: u64) -> bool {
        self.branch_of(history, log)
            .is_some_and(|branch| self.ledger.is_complete(state, branch, time_ms))
    }

    fn check_lag(&self, history: &History, broker: &Broker) -> Check {
        let claimed = broker
            .running()
            .and_then(|one| one.follower.status().complete_ms);
        // After a restore, the time refers to the new timeline, which omits work on purpose.
        let is_current = history.current() == history.first_of(&broker.log);
        if let Some((state, time_ms)) = broker.state.zip(claimed).filter(|_| is_current) {
            ensure!(
                self.is_complete(history, state, &broker.log, time_ms),
                "lag",
                "state {state} is said to have all work until {time_ms}"
            );
        }
        Ok(())
    }
}
