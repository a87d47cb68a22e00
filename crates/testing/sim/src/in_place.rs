//! Runs the real in-place restore (`skep_recovery::in_place`) on simulated brokers. Messages are slow,
//! reordered or lost, connections come up one by one, and brokers crash at any time.
//!
//! **Invariants**
//! - A broker switches only after the coordinator's commit, and only to the data that it promised.
//! - In the end all brokers have the same data.

mod focused;
mod host;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::FutureExt;
use skep_admin::orders::Order;
use skep_admin::{PartStage, Point, RestoreTarget, Selection};
use skep_data_dir::{Census, Incarnation, Stage, Switch};
use skep_recovery::in_place::{Clock, Host, InPlace, await_verdict, settle};
use tokio::sync::watch;

use crate::in_place::host::{Process, Task};
use crate::random::Random;
use crate::settings::Plant;
use crate::violation::{Check, Violation};

pub use focused::restore_in_place;

/// How often brokers try to connect.
const DIAL_MS: i64 = 1_000;

/// Time limit for all brokers to have the same data, once no more of them crash.
pub const SETTLED_MS_MAX: i64 = 600_000;

/// The partitions and the backup store. Each version of the cluster's data is a numbered life.
pub trait Data {
    /// The cut of a random restore point.
    fn wanted_cut(&mut self, life: usize) -> Check<Option<i64>>;
    /// The life that a restore of this cut begins; `None` if it cannot be restored.
    fn life_at(&mut self, from: usize, id: &str, cut: i64) -> Check<Option<usize>>;
    /// The incarnation of a life.
    fn incarnation(&self, life: usize) -> Incarnation;
    /// A broker starts its partitions.
    fn serve(&mut self, node: usize, life: usize) -> Check;
    /// A broker has stopped, and will be started again.
    fn crash(&mut self, node: usize, life: usize) -> Check;
    /// A broker has exchanged the data of life `before`.
    fn arrive(&mut self, brokers: &Brokers, node: usize, before: usize);
}

type Action = Box<dyn FnOnce(&mut Brokers, &mut dyn Data) -> Check + Send>;

/// A broker, apart from its partitions.
#[derive(Default)]
pub struct Broker {
    /// On its disk: the life of its data.
    pub life: usize,
    /// On its disk: the data that restores have replaced.
    pub kept: BTreeMap<String, usize>,
    /// On its disk: what it has promised or committed.
    switch: Option<Switch>,
    /// On its disk: the life that it has prepared.
    next: Option<usize>,
    release: &'static str,
    clock_ahead_ms: i64,
    /// Number of its runs. Events of an earlier one are dropped.
    run: u64,
    process: Option<Arc<Process>>,
    tasks: Vec<Task>,
    /// Set while it asks the others before it starts.
    census: Option<watch::Sender<Census>>,
    /// Set while it serves.
    in_place: Option<Arc<InPlace>>,
}

impl Broker {
    /// Whether its partitions run.
    pub fn serves(&self) -> bool {
        self.in_place.is_some()
    }

    fn is_idle(&self) -> bool {
        let report = self
            .in_place
            .as_ref()
            .and_then(|it| it.obey(Order::Report).now_or_never()?.ok());
        let is_clean = self.switch.is_none() && self.next.is_none();
        is_clean
            && report.is_some_and(|it| {
                it.leads.is_none() && it.part.is_none_or(|part| part.stage == PartStage::Failed)
            })
    }
}

/// The brokers of a cluster, and the events between them.
pub struct Brokers {
    /// By node id.
    pub all: Vec<Broker>,
    /// Simulated time.
    pub now: i64,
    /// Whether faults and requests have ended.
    pub is_calm: bool,
    random: Random,
    plant: Option<Plant>,
    /// Ids and coordinators of the committed restores.
    committed: BTreeSet<(String, u32)>,
    queue: BTreeMap<(i64, u64), Action>,
    numbered: u64,
}

fn violation(detail: String) -> Violation {
    Violation::new("in place", detail)
}

impl Brokers {
    /// Stopped brokers. An operator requests a restore or an undo every `request_ms` on average.
    pub fn new(
        count: usize,
        seed: u64,
        plant: Option<Plant>,
        now: i64,
        request_ms: i64,
    ) -> Brokers {
        let mut brokers = Brokers {
            all: (0..count).map(|_| Broker::default()).collect(),
            now,
            is_calm: false,
            random: Random::new(seed ^ 0x11fe),
            plant,
            committed: BTreeSet::new(),
            queue: BTreeMap::new(),
            numbered: 0,
        };
        brokers.after(DIAL_MS, Box::new(Brokers::dial));
        brokers.schedule_request(request_ms);
        brokers
    }

    fn after(&mut self, lag: i64, action: Action) {
        self.numbered += 1;
        self.queue.insert((self.now + lag, self.numbered), action);
    }

    /// Schedules an action that is dropped if the broker stops before.
    fn during_run(&mut self, node: usize, lag: i64, action: Action) {
        let run = self.all[node].run;
        self.after(
            lag,
            Box::new(move |brokers, data| match brokers.all[node].run == run {
                true => action(brokers, data),
                false => Ok(()),
            }),
        );
    }

    /// How long a message or a write takes.
    fn lag(&mut self) -> i64 {
        let mean = if self.fault(150) { 1_500 } else { 5 };
        self.random.wait(mean)
    }

    fn fault(&mut self, per_mille: u64) -> bool {
        !self.is_calm && self.random.chance(per_mille)
    }

    fn any(&mut self) -> usize {
        self.random.below(self.all.len() as u64) as usize
    }

    /// The time of the next event.
    pub fn next_at(&self) -> i64 {
        self.queue.keys().next().map_or(i64::MAX, |(at, _)| *at)
    }

    /// Executes the next event, and the tasks that it wakes.
    pub fn step(&mut self, data: &mut dyn Data) -> Check {
        if let Some(((at, _), action)) = self.queue.pop_first() {
            self.now = self.now.max(at);
            action(self, data)?;
        }
        (0..self.all.len()).for_each(|node| self.run_tasks(node));
        Ok(())
    }

    /// Whether all brokers serve the same data, and nothing is left of any restore.
    pub fn is_settled(&self) -> bool {
        let life = self.all[0].life;
        self.all.iter().all(|one| one.life == life && one.is_idle())
    }

    /// The violation if they never do.
    pub fn unsettled(&self) -> Violation {
        let shown = self
            .all
            .iter()
            .map(|one| (one.serves(), one.life, one.next, &one.switch));
        let shown: Vec<_> = shown.collect();
        violation(format!(
            "the brokers do not converge (serving, life, prepared, switch): {shown:?}"
        ))
    }

    fn schedule_request(&mut self, mean_ms: i64) {
        let lag = self.random.wait(mean_ms);
        self.after(
            lag,
            Box::new(move |brokers, _| {
                if !brokers.is_calm {
                    brokers.request();
                    brokers.schedule_request(mean_ms);
                }
                Ok(())
            }),
        );
    }

    fn request(&mut self) {
        let (node, point, timeline) = (self.any(), Point::Newest, None);
        let target = match self.random.chance(500) && !self.all[node].kept.is_empty() {
            true => RestoreTarget::Undo(None),
            false => RestoreTarget::Stored(Selection { point, timeline }),
        };
        self.ask(node, |it| async move {
            it.begin_to_lead(target, Default::default()).await
        });
    }

    /// Runs a request on a broker, if it serves. It may be refused.
    fn ask<F: Future + Send + 'static>(
        &self,
        node: usize,
        request: impl FnOnce(Arc<InPlace>) -> F,
    ) {
        if let Broker {
            process: Some(process),
            in_place: Some(in_place),
            ..
        } = &self.all[node]
        {
            process.spawn(Box::pin(request(Arc::clone(in_place)).map(|_| ())));
        }
    }

    /// Starts a broker, unless it runs.
    pub fn start(&mut self, node: usize) {
        let (size, broker) = (self.all.len() as u32, &mut self.all[node]);
        if broker.process.is_some() {
            return;
        }
        if self.plant == Some(Plant::PromiseForgotten) {
            broker.switch.take_if(|it| it.stage == Stage::Promised);
        }
        let process = Arc::clone(broker.process.insert(Arc::new(Process::new(node, size))));
        broker.tasks.push(Task::new(Box::pin(async move {
            let host = &*process;
            let ask = |switch: Switch| async move {
                let heard = host.call(move |brokers, _| {
                    Ok(brokers.all[node]
                        .census
                        .insert(watch::Sender::default())
                        .subscribe())
                });
                Ok(await_verdict(host, heard.await, size, switch.decided_by).await)
            };
            let settled = settle(host, node as u32, ask).await;
            settled.expect("simulated disks do not fail");
            let own = Arc::clone(&process);
            let in_place = host
                .call(move |brokers, data| brokers.serve(node, own, data))
                .await;
            in_place.switched().await;
            host.call(move |brokers, data| brokers.leave(node, data))
                .await;
        })));
        self.run_tasks(node);
    }

    fn serve(
        &mut self,
        node: usize,
        process: Arc<Process>,
        data: &mut dyn Data,
    ) -> Check<Arc<InPlace>> {
        let broker = &mut self.all[node];
        let host = Host {
            id: node as u32,
            release: broker.release.to_owned(),
            clock: process.clone(),
            peers: process.clone(),
            disk: process,
            identity: None,
            participation: Default::default(),
        };
        let in_place = InPlace::start(host, broker.switch.clone());
        (broker.census, broker.in_place) = (None, Some(Arc::clone(&in_place)));
        data.serve(node, broker.life)?;
        Ok(in_place)
    }

    /// A broker restarts for the switch.
    fn leave(&mut self, node: usize, data: &mut dyn Data) -> Check {
        if let (Some(Plant::DecisionLate), Some(switch)) = (self.plant, &mut self.all[node].switch)
        {
            switch.stage = Stage::Keeping;
        }
        self.crash(node, data)
    }

    fn crash(&mut self, node: usize, data: &mut dyn Data) -> Check {
        self.stop(node);
        data.crash(node, self.all[node].life)
    }

    /// Everything that is not on a broker's disk is lost.
    pub fn stop(&mut self, node: usize) {
        let broker = &mut self.all[node];
        broker.run += 1;
        broker.tasks.clear();
        (broker.process, broker.census, broker.in_place) = (None, None, None);
        for process in self.all.iter().filter_map(|one| one.process.as_ref()) {
            process.memory().connected.remove(&node);
        }
    }

    fn dial(&mut self, data: &mut dyn Data) -> Check {
        for one in 0..self.all.len() {
            for other in 0..one {
                if !self.fault(500) {
                    self.handshake(one, other, data);
                    self.handshake(other, one, data);
                }
            }
        }
        self.after(DIAL_MS, Box::new(Brokers::dial));
        Ok(())
    }

    /// What a broker learns from a handshake with another.
    fn handshake(&self, node: usize, other: usize, data: &dyn Data) {
        let (own, peer) = (&self.all[node], &self.all[other]);
        let incarnation = data.incarnation(peer.life);
        if let (Some(census), Some(switch)) = (&own.census, &own.switch) {
            census.send_modify(|census| {
                if peer.serves() && incarnation == switch.incarnation {
                    census.decided = true;
                } else if peer.serves() || peer.census.is_some() {
                    census.undecided.insert(other as u32);
                }
            });
        } else if let Some(process) = &own.process
            && own.serves()
            && peer.serves()
        {
            let mut memory = process.memory();
            if own.life != peer.life {
                memory.refused.insert(other, incarnation);
            } else if memory.connected.insert(other) && self.plant != Some(Plant::RefusalRemembered)
            {
                memory.refused.remove(&other);
            }
        }
    }

    /// Writes a broker's switch record. Crashes are most harmful just after that.
    fn record(&mut self, node: usize, switch: Switch) -> Check {
        let restore = (switch.id.clone(), switch.decided_by);
        let is_commit = switch.stage == Stage::Keeping && switch.decided_by == node as u32;
        if is_commit {
            self.committed.insert(restore);
        } else if switch.stage == Stage::Keeping && !self.committed.contains(&restore) {
            return Err(violation(format!(
                "broker {node} switches without a commit: {switch:?}"
            )));
        }
        if !is_commit || self.plant != Some(Plant::DecisionLate) {
            self.all[node].switch = Some(switch);
        }
        if self.all[node].serves() && self.fault(if is_commit { 300 } else { 60 }) {
            let lag = self.lag();
            self.during_run(node, lag, Box::new(move |all, data| all.crash(node, data)));
        }
        Ok(())
    }

    /// Exchanges a broker's data.
    fn complete(&mut self, node: usize, switch: Switch, data: &mut dyn Data) -> Check {
        let broker = &mut self.all[node];
        let life = match &switch.undone {
            Some(undone) => broker.kept.remove(undone),
            None => broker.next.take(),
        };
        let Some(life) = life.filter(|life| data.incarnation(*life) == switch.incarnation) else {
            return Err(violation(format!(
                "broker {node} lacks the data for {switch:?}"
            )));
        };
        let is_newest = broker.kept.keys().all(|id| *id < switch.id);
        if !is_newest
            || broker
                .switch
                .take()
                .is_none_or(|it| it.stage != Stage::Keeping)
        {
            let detail = format!("broker {node} has a stale id or no commit record for {switch:?}");
            return Err(violation(detail));
        }
        let before = std::mem::replace(&mut broker.life, life);
        broker.kept.insert(switch.id, before);
        data.arrive(self, node, before);
        Ok(())
    }
}
