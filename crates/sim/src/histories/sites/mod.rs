//! Standby sites, which follow in the background of all operations, and the operations on them.

mod change;
mod disk;
mod network;
mod primary;
mod standby;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use skep_backup::RetryPolicy;
use skep_backup::history::{Head, History};
use skep_blob::list_sorted;
use tokio::time::Instant;

pub use change::{Change, Fate, Request};
pub use network::{Counted, Fault, Process, Role, Strike};
pub use primary::Watches;

use super::operations::{Operation, Setting};
use super::world::World;
use super::{ensure, failed};
use crate::violation::Check;
use network::Network;
use standby::{Broker, Standby};

pub const LEASE: Duration = Duration::from_secs(2);
const DELAY_MS: u64 = 8_000;
/// Allows for the delay, the wait at a gap, and the longest pause between rebases.
const CATCH_UP_MS: u64 = 120_000;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // A panic ends the history.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub struct Sites {
    /// Whether the history has standbys.
    pub exist: bool,
    pub lease: Option<Duration>,
    pub network: Arc<Mutex<Network>>,
    /// Whether the last role change has reached the request of its fault.
    pub has_struck: bool,
    standbys: Vec<Standby>,
    /// Whether the store has a timeline that standbys do not follow.
    has_unrelated_data: bool,
}

impl Sites {
    pub fn new(seed: u64) -> Sites {
        Sites {
            exist: false,
            lease: None,
            network: Arc::new(Mutex::new(Network::new(seed))),
            has_struck: false,
            standbys: Vec::new(),
            has_unrelated_data: false,
        }
    }

    /// Lets the background tasks run. They are suspended for most of a long time.
    pub async fn pass(&self, ms: u64) {
        let running_ms = if ms > 10_000 { 1_000 } else { ms };
        if ms > running_ms {
            tokio::time::advance(Duration::from_millis(ms - running_ms)).await;
        }
        let time = lock(&self.network).aligned(running_ms, true);
        tokio::time::sleep(time).await;
    }
}

#[derive(Clone, Copy, Debug)]
pub enum SiteOperation {
    /// Faults end, and all standbys must reach the primary's state.
    CatchUp,
    /// Some seconds of work, whose cuts are archived together.
    Burst,
    Kill {
        site: usize,
        broker: usize,
        loses_disk: bool,
    },
    /// All standby brokers are killed after so many requests for new work, and start again.
    Restart {
        after: u64,
    },
    Delay {
        site: usize,
        ms: u64,
    },
    /// Whether new objects reach the standbys late, and so out of order.
    LateObjects(bool),
    /// A broker's state is corrupted. The next backup must reveal that.
    Corrupt {
        site: usize,
        broker: usize,
    },
    Change(Change),
}

impl World {
    /// Adds standby sites of these sizes to a cluster that has not started yet.
    pub fn add_standbys(&mut self, sizes: &[usize], lease: Option<Duration>) {
        (self.config.continuous, self.sites.exist, self.sites.lease) = (true, true, lease);
        self.trace.push(format!(
            "continuous backup, standbys of {sizes:?} brokers, lease {lease:?}"
        ));
        for (at, size) in sizes.iter().enumerate() {
            let directory = self.directory.path().join(format!("site-{at}"));
            self.sites.standbys.push(Standby::new(directory, *size));
        }
    }

    pub fn choose_with_standbys(&mut self) -> Operation {
        use Operation::*;
        if self.random.chance(400) {
            return Site(self.choose_site_operation());
        }
        loop {
            match self.choose() {
                Restore(_) | RestoreInPlace(_) if self.sites.has_unrelated_data => {}
                Restore(restore) => return Restore(restore.in_same_shape(self.config.view)),
                // After these, a standby may rightly refuse to follow.
                Rival(_)
                | LoseAllDisks
                | RotateKey
                | Damage { .. }
                | Skew { .. }
                | Configure(Setting::Continuous(_) | Setting::Encryption(_)) => {}
                operation => return operation,
            }
        }
    }

    fn choose_site_operation(&mut self) -> SiteOperation {
        let (random, standbys) = (&mut self.random, &self.sites.standbys);
        let site = random.below(standbys.len() as u64) as usize;
        let broker = random.below(standbys[site].brokers.len() as u64) as usize;
        let fate = *random.pick(&[Fate::Alive, Fate::Killed, Fate::Disconnected]);
        let request = match random.below(25) {
            0..=1 => return SiteOperation::CatchUp,
            2..=3 => return SiteOperation::Burst,
            4..=5 => {
                return SiteOperation::Kill {
                    site,
                    broker,
                    loses_disk: random.chance(300),
                };
            }
            6..=7 => {
                return SiteOperation::Restart {
                    after: random.below(30),
                };
            }
            8..=10 => {
                return SiteOperation::Delay {
                    site,
                    ms: DELAY_MS - standbys[site].delay_ms,
                };
            }
            11..=12 => {
                return SiteOperation::LateObjects(lock(&self.sites.network).arrivals.is_none());
            }
            13 => return SiteOperation::Corrupt { site, broker },
            14 => {
                let request = Request::Promote(Fate::Emptied);
                return SiteOperation::Change(Change {
                    request,
                    site,
                    is_prepared: true,
                    strike: None,
                });
            }
            15..=16 => Request::Promote(fate),
            17..=18 => Request::PromoteTwice(fate),
            _ => Request::Switchover,
        };
        let fault = *random.pick(&Fault::ALL);
        let (counted, most) = *random.pick(&[
            (Counted::Requests, 300),
            (Counted::Writes, 30),
            (Counted::Revisions, 3),
        ]);
        let strike = Strike {
            fault,
            after: random.below(most),
            counted,
        };
        SiteOperation::Change(Change {
            request,
            site,
            is_prepared: random.chance(500),
            strike: random.chance(750).then_some(strike),
        })
    }

    pub async fn apply_to_sites(&mut self, operation: SiteOperation) -> Check {
        match operation {
            SiteOperation::CatchUp => self.catch_up().await?,
            SiteOperation::Burst => self.burst().await?,
            SiteOperation::Kill {
                site,
                broker,
                loses_disk,
            } => {
                self.check_standbys().await?;
                let broker = &mut self.sites.standbys[site].brokers[broker];
                broker.started = None;
                if loses_disk {
                    *broker = Broker::default();
                }
            }
            SiteOperation::Restart { after } => {
                self.burst().await?;
                lock(&self.sites.network).strike = Some(Strike {
                    fault: Fault::KillStandby,
                    after,
                    counted: Counted::Requests,
                });
                self.pass(2_000).await;
                self.start_standbys().await;
                let mut network = lock(&self.sites.network);
                (network.strike, network.struck) = (None, None);
            }
            SiteOperation::Delay { site, ms } => self.set_delay(site, ms).await?,
            SiteOperation::LateObjects(are_late) => {
                let store = self.stores.read_only(self.config.view);
                let stored = list_sorted(&*store, "", usize::MAX).await.map_err(failed)?;
                let arrived = stored.into_iter().map(|meta| (meta.path, Instant::now()));
                lock(&self.sites.network).arrivals = are_late.then(|| arrived.collect());
            }
            SiteOperation::Corrupt { site, broker } => {
                self.catch_up().await?;
                lock(&self.sites.standbys[site].brokers[broker].disk).corrupt();
                Box::pin(self.apply(Operation::Backup)).await?;
                self.archive().await;
                self.await_standbys("verification").await?;
            }
            SiteOperation::Change(change) => Box::pin(self.change_roles(change)).await?,
        }
        Ok(())
    }

    async fn history(&self) -> Check<History> {
        let store = self.stores.read_only(self.config.view);
        Ok(Head::read(&*store, &RetryPolicy::never())
            .await
            .map_err(failed)?
            .history)
    }

    async fn burst(&mut self) -> Check {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        for _ in 0..3 {
            self.work(1).await?;
            leader.archive(0).await;
            self.pass(1_000).await;
        }
        self.archive().await;
        Ok(())
    }

    async fn set_delay(&mut self, site: usize, ms: u64) -> Check {
        self.check_standbys().await?;
        let standby = &mut self.sites.standbys[site];
        standby.delay_ms = ms;
        standby
            .brokers
            .iter_mut()
            .for_each(|one| one.started = None);
        self.start_standbys().await;
        Ok(())
    }

    /// Has the primary run with its store.
    async fn end_faults(&mut self) -> Check {
        self.stores.set_outage(None);
        match self.cluster.running {
            Some(_) => self.connect().await?,
            None => self.start().await?,
        }
        if !self.has_store() {
            Box::pin(self.apply(Operation::TakeOver)).await?;
        }
        Ok(())
    }

    async fn catch_up(&mut self) -> Check {
        Box::pin(self.end_faults()).await?;
        self.start_standbys().await;
        Box::pin(self.maintain()).await?;
        self.follow_new_work().await
    }

    pub async fn follow_new_work(&mut self) -> Check {
        self.work(1).await?;
        self.archive().await;
        self.await_standbys("follows").await
    }

    /// Waits until every standby broker has exactly the primary's state.
    async fn await_standbys(&mut self, invariant: &'static str) -> Check {
        let deadline_ms = self.now_ms() + CATCH_UP_MS;
        loop {
            self.pass(1_000).await;
            self.check_standbys().await?;
            let present = self.present();
            if self
                .standby_brokers()
                .all(|one| one.state == Some(present) && !lock(&one.disk).is_corrupt())
            {
                return Ok(());
            }
            ensure!(
                self.now_ms() < deadline_ms,
                invariant,
                "the primary has state {present}; standbys: {}",
                self.describe_standbys()
            );
        }
    }

    fn describe_standbys(&self) -> String {
        let all = self.standby_brokers().map(|broker| {
            let said = broker
                .running()
                .map(|one| (one.follower.status(), one.site.change()));
            format!("\n  state {:?}, {said:?}", broker.state)
        });
        all.collect::<Vec<_>>().concat()
    }
}
