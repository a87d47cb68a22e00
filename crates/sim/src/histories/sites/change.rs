//! A switchover or promotion with clients at work, from the request to the end of the failback.

use std::sync::{Arc, Mutex};

use skep_admin::standby::{ChangeReport, PromoteTo};
use skep_admin::{Promote, Reply, RequestError, Selection, Switchover};
use skep_backup::history::{History, Origin, Timeline};
use skep_backup::journal::{Cursor, FIRST_OF_RESTORED, LogHash, LogPlace};
use skep_backup::{PartitionId, StoreOwner};
use skep_data_dir::{Incarnation, RestoreMarker};
use skep_standby::sites::Site;

use super::lock;
use super::network::{Process, Strike};
use super::primary::Watches;
use super::standby::{Broker, Standby};
use crate::histories::cluster::{Cluster, Data};
use crate::histories::ensure;
use crate::histories::ledger::State;
use crate::histories::node::{CLUSTER_NAME, Replicated};
use crate::histories::operations::Operation;
use crate::histories::partition::Partition;
use crate::histories::promises::Promise;
use crate::histories::restores::{NEWEST, Restorer, at, summary};
use crate::histories::world::World;
use crate::violation::Check;

const SWITCHOVER_TIMEOUT_MS: u64 = 6_000;
/// How often clients try all sites.
const TICK_MS: u64 = 50;
/// The time within which one site must be active, and the others standbys.
const SETTLE_MS: u64 = 90_000;
/// How long a lost primary stays down.
const LOST_MS: u64 = 5_000;

/// What has happened to the primary before a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Nothing.
    Alive,
    /// It is down, and returns later.
    Killed,
    /// It serves clients, but does not reach the store.
    Disconnected,
    /// It has lost its disks, and runs again without data.
    Emptied,
}

/// What the operator asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// A switchover.
    Switchover,
    /// A promotion.
    Promote(Fate),
    /// Simultaneous promotions of two sites, or else through two brokers of one.
    PromoteTwice(Fate),
}

#[derive(Clone, Copy, Debug)]
pub struct Change {
    pub request: Request,
    pub site: usize,
    /// Whether the standbys catch up first. Only a fault then excuses a refusal.
    pub is_prepared: bool,
    pub strike: Option<Strike>,
}

/// A request to a standby broker.
struct Asked {
    standby: usize,
    to: PromoteTo,
    process: Arc<Process>,
    site: Arc<Site>,
    response: Arc<Mutex<Option<Reply<ChangeReport>>>>,
}

impl Asked {
    /// What the operator was told, if it is that nothing has changed.
    fn refusal(&self) -> Option<String> {
        match lock(&self.response).as_ref()? {
            Err(RequestError::Lost(_)) => None,
            Err(error) => Some(error.to_string()),
            Ok(_) => self.site.change()?.failure_reason,
        }
    }

    fn has_failed(&self) -> bool {
        self.process.is_dead()
            || self.refusal().is_some()
            || matches!(*lock(&self.response), Some(Err(_)))
    }
}

/// The old primary, once another site runs as one.
struct Replaced {
    cluster: Cluster,
    timeline: u32,
    /// The state with which its successor has begun.
    branch_point: State,
    is_forced: bool,
}

fn watches(cluster: &Cluster) -> Option<&Watches> {
    cluster
        .running
        .as_ref()?
        .watches
        .as_ref()
        .filter(|one| !one.process.is_dead())
}

fn accepts(cluster: &Cluster) -> bool {
    watches(cluster).is_some_and(Watches::accepts)
}

impl World {
    pub async fn change_roles(&mut self, change: Change) -> Check {
        let archived = Box::pin(self.set_scene(change)).await?;
        lock(&self.sites.network).strike = change.strike;
        let mut asked = Vec::from_iter(self.ask(change.request, change.site));
        if let Request::PromoteTwice(_) = change.request {
            let apart_ms = *self.random.pick(&[0, 0, 20, 150]);
            self.pass(apart_ms).await;
            asked.extend(self.ask(
                change.request,
                (change.site + 1) % self.sites.standbys.len(),
            ));
        }
        let settled = Box::pin(self.settle(change, &asked)).await;
        let (struck, is_late) = {
            let mut network = lock(&self.sites.network);
            network.strike = None;
            (network.struck.take(), network.arrivals.is_some())
        };
        self.sites.has_struck = struck.is_some();
        self.note(format!("fault: {struck:?}"));
        for one in &asked {
            self.note(format!(
                "site {}: {:?}, {:?}",
                one.standby,
                lock(&one.response),
                one.site.change()
            ));
        }
        let replaced = settled?;
        self.check_standbys().await?;
        self.sites
            .standbys
            .iter_mut()
            .for_each(|one| one.is_asked = false);
        self.connect().await?;
        let is_easy = change.is_prepared && !is_late;
        let Some(old) = replaced else {
            ensure!(
                !is_easy || struck.is_some(),
                "role change",
                "it has failed without a fault"
            );
            return Ok(());
        };
        let (state, last) = (old.branch_point, self.ledger.tip(old.cluster.data.branch));
        ensure!(
            change.request != Request::Switchover || state == last,
            "switchover",
            "state {last} was acknowledged, but the new primary began with {state}"
        );
        ensure!(
            !is_easy || self.ledger.contains(state, archived),
            "promotion",
            "state {archived} was archived, but the new primary began with {state}"
        );
        if !old.is_forced && state != last {
            self.check_side_timeline(&old).await?;
        }
        self.fail_back(old.cluster).await;
        Ok(())
    }

    /// Returns the state that a prepared standby has.
    async fn set_scene(&mut self, change: Change) -> Check<State> {
        let standby = &self.sites.standbys[change.site];
        if change.request == Request::Switchover && standby.delay_ms > 0 {
            self.set_delay(change.site, 0).await?;
        }
        self.end_faults().await?;
        if change.is_prepared {
            // A promotion is refused within a minute of the last one.
            self.pass(60_000).await;
            self.catch_up().await?;
        }
        let archived = self.present();
        self.work(1).await?;
        let (Request::Promote(fate) | Request::PromoteTwice(fate)) = change.request else {
            return Ok(archived);
        };
        if self.sites.standbys[change.site].delay_ms > 0 {
            self.burst().await?;
        }
        match fate {
            Fate::Alive => {}
            Fate::Killed => self.cluster.running = None,
            Fate::Disconnected => lock(&self.sites.network).disconnect(&self.cluster.directory),
            Fate::Emptied => {
                lock(&self.sites.network).arrivals = None;
                self.sites.has_unrelated_data = true;
                Box::pin(self.apply(Operation::LoseAllDisks)).await?;
                Box::pin(self.apply(Operation::TakeOver)).await?;
                self.work(1).await?;
                self.maintain().await?;
            }
        }
        self.check_standbys().await?;
        Ok(archived)
    }

    fn ask(&mut self, request: Request, at: usize) -> Option<Asked> {
        let (now_ms, standby) = (self.now_ms(), &mut self.sites.standbys[at]);
        standby.is_asked = true;
        let to = match standby.delay_ms > 0 && self.random.chance(600) {
            true => PromoteTo::At((now_ms - self.random.below(3_000)) as i64),
            false => PromoteTo::Newest,
        };
        let running = standby.brokers.iter().filter_map(Broker::running);
        let running: Vec<_> = running
            .map(|one| (one.process.clone(), one.site.clone()))
            .collect();
        let (process, site) = self.any(&running)?;
        let response = Arc::new(Mutex::new(None));
        let asked = Asked {
            standby: at,
            to,
            process,
            site: site.clone(),
            response: response.clone(),
        };
        asked.process.spawn(async move {
            let reply = match request {
                Request::Switchover => {
                    site.switchover(Switchover {
                        dry_run: false,
                        timeout_ms: Some(SWITCHOVER_TIMEOUT_MS),
                    })
                    .await
                }
                _ => {
                    site.promote(Promote {
                        dry_run: false,
                        to: Some(to),
                        force: false,
                        without_store: false,
                        restore_identity: false,
                    })
                    .await
                }
            };
            *lock(&response) = Some(reply);
        });
        Some(asked)
    }

    /// Runs clients and restarts what is killed, until exactly one site is a primary.
    async fn settle(&mut self, change: Change, asked: &[Asked]) -> Check<Option<Replaced>> {
        let (began_ms, known) = (
            self.now_ms(),
            self.timelines[self.config.view as usize].len(),
        );
        let down_ms = if self.cluster.running.is_none() {
            LOST_MS
        } else {
            0
        };
        let (mut replaced, mut quiet_ms) = (None::<Replaced>, 0);
        loop {
            self.pass(TICK_MS).await;
            let passed_ms = self.now_ms() - began_ms;
            if replaced.is_none() {
                replaced = Box::pin(self.replace_primary(asked, known)).await?;
            }
            self.serve(passed_ms, replaced.is_some() || passed_ms > down_ms)
                .await?;
            if let Some(old) = &mut replaced {
                self.check_overlap(change, old)?;
                std::mem::swap(&mut self.cluster, &mut old.cluster);
                self.serve(passed_ms, passed_ms > down_ms).await?;
                std::mem::swap(&mut self.cluster, &mut old.cluster);
                // Its archive may have a gap, or no base backup.
                if let Some(watches) = watches(&old.cluster).filter(|_| !change.is_prepared)
                    && watches
                        .problems()
                        .iter()
                        .any(|one| one.contains("cannot be restored"))
                {
                    watches.force_rejoin();
                    old.is_forced = true;
                }
            }
            if self.random.chance(50) {
                self.start_standbys().await;
            }
            let is_over = match &replaced {
                Some(old) => {
                    watches(&old.cluster).and_then(Watches::demotions).is_some()
                        && asked.iter().all(Asked::has_failed)
                }
                None => asked.iter().all(Asked::has_failed),
            };
            let is_quiet =
                is_over && accepts(&self.cluster) && lock(&self.sites.network).is_connected();
            quiet_ms = if is_quiet { quiet_ms + TICK_MS } else { 0 };
            // A primary may still act on the request of a standby that was killed.
            let needed_ms = match (&replaced, change.request) {
                (None, Request::Switchover) => SWITCHOVER_TIMEOUT_MS + 2_000,
                _ => TICK_MS,
            };
            if quiet_ms >= needed_ms || passed_ms > SETTLE_MS {
                let begun = self.history().await?.all().len() - known;
                ensure!(begun <= 1, "one winner", "{begun} timelines have begun");
                if is_quiet && begun == usize::from(replaced.is_some()) {
                    return Ok(replaced);
                }
            }
            ensure!(
                passed_ms <= SETTLE_MS,
                "settled",
                "primary: {:?}; old primary: {:?}; standbys: {}",
                watches(&self.cluster).map(|one| (one.accepts(), one.problems())),
                replaced
                    .as_ref()
                    .map(|old| watches(&old.cluster).map(Watches::problems)),
                self.describe_standbys()
            );
        }
    }

    /// Only a promotion without a lease may leave both sites active.
    fn check_overlap(&self, change: Change, old: &Replaced) -> Check {
        if accepts(&old.cluster) {
            let detail = "the old primary accepts commands after the new one has started";
            ensure!(
                change.request != Request::Switchover,
                "one active",
                "{detail}"
            );
            ensure!(self.sites.lease.is_none(), "lease", "{detail}");
        }
        Ok(())
    }

    /// One tick of a primary: its restart, its clients and its archive.
    async fn serve(&mut self, passed_ms: u64, may_start: bool) -> Check {
        if watches(&self.cluster).is_none() {
            if may_start && self.random.chance(80) {
                Box::pin(self.launch()).await?;
            }
            return Ok(());
        }
        let leader = self.leader().expect("it runs");
        // Most role changes are short; the others need not fill the ledger.
        let rate = if passed_ms < 3_000 { 200 } else { 30 };
        if self.random.chance(rate / 3) {
            Box::pin(leader.archive(usize::MAX)).await;
        } else if accepts(&self.cluster) && self.random.chance(rate) {
            let key = leader.order(self.ledger.next_order()).await;
            self.ledger
                .acknowledge(self.cluster.data.branch, key, self.now_ms())?;
        }
        Ok(())
    }

    /// Starts the site whose members have sealed their data. Its other brokers join them empty.
    async fn replace_primary(&mut self, asked: &[Asked], known: usize) -> Check<Option<Replaced>> {
        let sealed = self
            .sites
            .standbys
            .iter()
            .enumerate()
            .find_map(|(at, standby)| {
                let (timeline, ceiling) = standby
                    .brokers
                    .iter()
                    .find_map(|one| lock(&one.disk).sealed.clone())?;
                let mut members = standby
                    .brokers
                    .iter()
                    .filter(|one| timeline.members.contains(&one.token));
                let is_ready =
                    members.all(|one| one.running().is_none() && lock(&one.disk).sealed.is_some());
                is_ready.then_some((at, timeline, ceiling))
            });
        let Some((at, timeline, ceiling)) = sealed else {
            return Ok(None);
        };
        self.check_standbys().await?;
        let (standby, history) = (self.sites.standbys.remove(at), self.history().await?);
        ensure!(
            history.all().len() == known + 1,
            "one winner",
            "{} timelines have begun",
            history.all().len() - known
        );
        let members: Vec<_> = standby
            .brokers
            .iter()
            .filter(|one| timeline.members.contains(&one.token))
            .collect();
        let state = members[0].state.expect("sealed data has a state");
        ensure!(
            members.len() * 2 > standby.brokers.len()
                && members.iter().all(|one| one.state == Some(state)),
            "promotion",
            "no quorum has sealed the same state"
        );
        let origin = timeline.origin.as_ref().expect("it is sealed there");
        self.check_responses(asked, (at, state), &history, origin)?;
        let branch = self.ledger.branch(Some(state));
        self.timelines[self.config.view as usize].push(branch);
        self.note(format!(
            "at {}, site {at} begins timeline {} as branch {branch}, with state {state}",
            self.now_ms(),
            timeline.number
        ));
        let replicated = Replicated::new(
            lock(&members[0].disk).partitions.clone(),
            origin.backup_id.0,
        );
        let marker = self.marker(&timeline, origin, ceiling);
        let data = Data::new(branch, replicated, Some(marker), standby.brokers.len());
        let new = Cluster::new(standby.directory.clone(), data);
        new.give_key(&StoreOwner {
            cluster: CLUSTER_NAME.to_owned(),
            key: timeline.log.clone(),
            place: standby.directory.display().to_string(),
            revision: None,
        })?;
        let cluster = std::mem::replace(&mut self.cluster, new);
        Box::pin(self.launch()).await?;
        Ok(Some(Replaced {
            cluster,
            timeline: known as u32,
            branch_point: state,
            is_forced: false,
        }))
    }

    /// The site that takes over was not refused, and has the work that its responses name.
    fn check_responses(
        &self,
        asked: &[Asked],
        (at, state): (usize, State),
        history: &History,
        origin: &Origin,
    ) -> Check {
        let from = origin
            .from
            .as_ref()
            .and_then(|log| self.branch_of(history, log));
        let mut own = asked
            .iter()
            .filter(|one| one.standby == at && one.refusal().is_none())
            .peekable();
        ensure!(
            own.peek().is_some(),
            "one winner",
            "site {at} was refused, but becomes the primary"
        );
        for one in own {
            if let Some(Ok(ChangeReport {
                data_until_ms: Some(until_ms),
                ..
            })) = *lock(&one.response)
            {
                let last_ms = self.ledger.time_of(state);
                ensure!(
                    from.is_some_and(|from| self.ledger.is_complete(state, from, until_ms))
                        && last_ms <= until_ms
                        && !matches!(one.to, PromoteTo::At(to_ms) if last_ms as i64 > to_ms),
                    "promotion",
                    "{:?} gives state {state}, which is not the work until {until_ms}",
                    one.to
                );
            }
        }
        Ok(())
    }

    fn marker(&self, timeline: &Timeline, origin: &Origin, key_ceiling: u64) -> RestoreMarker {
        let incarnation = timeline
            .incarnation
            .as_ref()
            .and_then(|digits| u128::from_str_radix(digits, 16).ok());
        RestoreMarker {
            backup_id: origin.backup_id,
            cut: origin.cut,
            timeline: origin.from.clone(),
            cluster_id: CLUSTER_NAME.to_owned(),
            incarnation: Incarnation(incarnation.expect("a role change names one").to_be_bytes()),
            nonce: timeline.log.clone(),
            partition_count: origin.partition_count,
            message_partitions: None,
            partitions: (1..=origin.partition_count).map(PartitionId).collect(),
            restored_at_ms: self.now_ms(),
            started_at_ms: None,
            key_ceiling,
            next_timeline: timeline.number,
        }
    }

    /// All that the old primary has acknowledged can be restored, now and after retention.
    async fn check_side_timeline(&mut self, old: &Replaced) -> Check {
        let (view, branch, timeline) = (
            self.config.view,
            old.cluster.data.branch,
            Some(old.timeline),
        );
        let (store, state) = (self.stores.read_only(view), self.ledger.tip(branch));
        let attempt = Restorer::open(self, &store)
            .await?
            .restore(Selection { timeline, ..NEWEST })
            .await?;
        ensure!(
            attempt.as_ref().is_ok_and(|one| one.state == state),
            "side timeline",
            "state {state} was acknowledged, but a restore gives {}",
            summary(&attempt)
        );
        self.note(format!("side timeline: {}", summary(&attempt)));
        self.promises.extend(attempt.map(|restored| {
            let (base, time_ms) = (
                restored.plan.moment.base.cluster.backup_id,
                restored.plan.moment.time_ms,
            );
            Promise {
                view,
                selection: at(time_ms, timeline),
                base,
                branch,
                state,
                time_ms,
            }
        }));
        Ok(())
    }

    /// Restarts the old primary as a standby.
    async fn fail_back(&mut self, old: Cluster) {
        let demotions = watches(&old)
            .and_then(Watches::demotions)
            .expect("it has settled");
        let standby = Standby::new(old.directory.clone(), old.size());
        let partitions = old.data.replicated.lock().await.partitions.clone();
        for (broker, origin) in standby.brokers.iter().zip(demotions) {
            if let Some(origin) = origin {
                let adopted = partitions.iter().map(|one| {
                    Partition::new(
                        one.orders.clone(),
                        LogPlace {
                            next: FIRST_OF_RESTORED,
                            hash: LogHash::NONE,
                            ..one.end
                        },
                    )
                });
                let cursor = Cursor::at_branch(&origin, partitions.len() as u32);
                lock(&broker.disk).set(adopted.collect(), &cursor, self.now_ms(), true);
            }
        }
        self.sites.standbys.push(standby);
        self.start_standbys().await;
    }
}
