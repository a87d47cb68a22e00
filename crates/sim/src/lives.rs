//! A cluster that goes back in place and forth again while it works. Each life of the cluster is a
//! [`World`] of its own, which begins with a moment of another one. Each broker has the data of one
//! life, and keeps that of others.
//!
//! **Invariants**
//! - A broker runs in one life at a time. All lives use the same backup store.
//! - When nothing fails any more, all brokers are in the same life.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, UNIX_EPOCH};

use skep_backup::RestorePoint;
use skep_backup::history::Wanted;
use skep_data_dir::Incarnation;
use skep_protocol::{CheckpointId, CutId};

use crate::begin::{Weather, origin_of, restored_moment};
use crate::in_place::{Broker, LedStage, Order};
use crate::random::Random;
use crate::settings::Plant;
use crate::violation::{Check, Violation};
use crate::world::{Start, World};

/// How often brokers look how others are.
const LOOK_MS: i64 = 1_000;

/// How often somebody asks the cluster to go back, in the time with faults.
const REQUESTS: i64 = 10;

/// Time limit for all brokers to come to the same life, once no more of them crash.
const SETTLED_MS_MAX: i64 = 600_000;

/// Something that happens between brokers.
#[derive(Debug)]
pub enum Event {
    /// An operator wants the cluster to go back, or forth again.
    Request,
    /// An order arrives, from a run of a broker.
    Order((usize, u64), usize, LedStage, Order),
    /// The answer to an order arrives, or the time for it is over.
    Answer((usize, u64), usize, LedStage, bool),
    /// A broker has prepared the last moment until a cut.
    Prepared(usize, u64, String, i64),
    /// This run of a broker ends.
    Crash(usize, u64),
    /// All brokers look how the others are.
    Look,
}

/// What the backup store has to know of a life that was restored.
type Origin = (CheckpointId, CutId, Option<String>);

/// All lives of a cluster.
pub struct Lives {
    worlds: Vec<World>,
    /// Of the data of each life.
    pub incarnations: Vec<Incarnation>,
    /// How each life began; `None` for the first one.
    origins: Vec<Option<Origin>>,
    /// The brokers.
    pub brokers: Vec<Broker>,
    /// Random choices around restores.
    pub random: Random,
    /// Simulated time.
    pub now: i64,
    /// The planted bug.
    pub plant: Option<Plant>,
    /// Number of restores that were asked for.
    pub restores: u32,
    /// Those that were decided.
    pub decided: BTreeSet<String>,
    queue: BTreeMap<(i64, u64), Event>,
    numbered: u64,
    is_calm: bool,
}

impl Lives {
    /// The first life of a cluster.
    pub fn new(mut world: World) -> Lives {
        let nodes = world.nodes.len();
        for node in &mut world.nodes {
            node.start = Start::Asks;
        }
        let mut lives = Lives {
            incarnations: vec![Incarnation([0; 16])],
            origins: vec![None],
            brokers: (0..nodes).map(|_| Broker::default()).collect(),
            random: Random::new(world.settings.seed ^ 0x11fe),
            now: world.now,
            plant: world.settings.plant,
            restores: 0,
            decided: BTreeSet::new(),
            queue: BTreeMap::new(),
            numbered: 0,
            is_calm: false,
            worlds: vec![world],
        };
        lives.after(LOOK_MS, Event::Look);
        lives.schedule_request();
        lives
    }

    /// Schedules an event after a delay.
    pub fn after(&mut self, lag: i64, event: Event) {
        self.numbered += 1;
        self.queue.insert((self.now + lag, self.numbered), event);
    }

    /// How long a message takes.
    pub fn lag(&mut self) -> i64 {
        let mean = *self.random.pick(&[5, 5, 5, 1_500]);
        self.random.wait(mean)
    }

    /// Records an event, to explain a violation.
    pub fn note(&mut self, node: usize, text: impl FnOnce() -> String) {
        let life = self.brokers[node].life;
        self.worlds[life].note(|| format!("broker {node}, {}", text()));
    }

    fn schedule_request(&mut self) {
        let mean = self.worlds[0].settings.faulty_ms / REQUESTS;
        let after = self.random.wait(mean.max(1));
        self.after(after, Event::Request);
    }

    /// Lets the cluster work, with faults for a while. Then all brokers must come to the same life.
    pub fn live(&mut self, faulty_ms: i64) -> Check {
        let until = self.now + faulty_ms;
        while self.now < until {
            self.step()?;
        }
        self.is_calm = true;
        for world in &mut self.worlds {
            world.rates.random_faults_ms = 0;
        }
        let deadline = self.now + SETTLED_MS_MAX;
        while !self.is_settled() {
            if self.now > deadline {
                return Err(self.unsettled());
            }
            self.step()?;
        }
        Ok(())
    }

    fn is_settled(&self) -> bool {
        let life = self.brokers[0].life;
        let settled = |broker: &Broker| broker.serves && broker.life == life && !broker.is_busy();
        self.brokers.iter().all(settled)
    }

    fn unsettled(&self) -> Violation {
        let brokers = self.brokers.iter().enumerate();
        let shown = brokers.map(|(node, broker)| format!("{node}: {broker:?}"));
        let shown: Vec<String> = shown.collect();
        let detail = format!("the brokers do not come together: {}", shown.join("; "));
        Violation::new("in place", detail)
    }

    /// The present life, and what was there before the last restore, if there was one.
    pub fn end(mut self) -> (World, Option<World>) {
        let broker = &self.brokers[0];
        let (life, before) = (broker.life, broker.kept.last_key_value());
        let before = before.map(|(_, life)| *life);
        let mut worlds: BTreeMap<usize, World> = std::mem::take(&mut self.worlds)
            .into_iter()
            .enumerate()
            .collect();
        let before = before.and_then(|before| worlds.remove(&before));
        let present = worlds.remove(&life).expect("a kept life is another one");
        let free = |mut world: World| {
            world.slept_ms = 0;
            for node in &mut world.nodes {
                node.start = Start::Free;
            }
            world
        };
        (free(present), before.map(free))
    }

    /// The last events of the life in which most is going on.
    pub fn trace(&self) -> (u64, Vec<String>) {
        let world = &self.worlds[self.brokers[0].life];
        (world.counts.steps, world.trace())
    }

    /// Executes what happens next, in any life or between brokers.
    fn step(&mut self) -> Check {
        let lives: BTreeSet<usize> = self.brokers.iter().map(|broker| broker.life).collect();
        let next = lives.into_iter().filter_map(|life| {
            let at = self.worlds[life].next_at()?;
            Some((at, life))
        });
        let own = self
            .queue
            .first_key_value()
            .map_or(i64::MAX, |(at, _)| at.0);
        if let Some((at, life)) = next.min().filter(|(at, _)| *at <= own) {
            self.now = self.now.max(at);
            self.worlds[life].step()?;
            return self.follow(life);
        }
        let Some(((at, _), event)) = self.queue.pop_first() else {
            return Ok(());
        };
        self.now = self.now.max(at);
        self.take(event)
    }

    fn take(&mut self, event: Event) -> Check {
        match event {
            Event::Request => {
                if !self.is_calm {
                    let leading = self.random.below(self.brokers.len() as u64) as usize;
                    let undoes = self.random.chance(500);
                    self.ask_to_go_back(leading, undoes)?;
                    self.schedule_request();
                }
                Ok(())
            }
            Event::Order(from, to, stage, order) => self.obey(from, to, stage, order),
            Event::Answer(to, from, stage, is_done) => self.answered(to, from, stage, is_done),
            Event::Prepared(node, run, id, cut) => self.prepared(node, run, &id, cut),
            Event::Crash(node, run) => match self.brokers[node].run == run {
                true => self.crash(node),
                false => Ok(()),
            },
            Event::Look => {
                for node in 0..self.brokers.len() {
                    match self.brokers[node].serves {
                        true => self.look(node)?,
                        false => self.ask_others(node)?,
                    }
                }
                self.after(LOOK_MS, Event::Look);
                Ok(())
            }
        }
    }

    /// Handles what a step has done to the nodes of a life.
    fn follow(&mut self, life: usize) -> Check {
        let world = &mut self.worlds[life];
        for (broker, node) in self.brokers.iter_mut().zip(&world.nodes) {
            if broker.life == life && broker.serves && !node.up {
                broker.stop();
            }
        }
        for node in std::mem::take(&mut world.starting) {
            if self.brokers[node].life == life {
                self.start(node)?;
            }
        }
        Ok(())
    }

    /// Lets a broker serve the data that it has.
    pub fn serve(&mut self, node: usize) -> Check {
        let broker = &mut self.brokers[node];
        broker.serves = true;
        let world = &mut self.worlds[broker.life];
        world.nodes[node].start = Start::Free;
        world.restart(node)?;
        world.nodes[node].start = Start::Asks;
        Ok(())
    }

    /// Stops a broker, which starts again after a while.
    pub fn crash(&mut self, node: usize) -> Check {
        let broker = &mut self.brokers[node];
        broker.stop();
        self.worlds[broker.life].crash_for_a_while(node)
    }

    /// The life that begins with the last moment until a cut, as this broker finds it. Returns `None`
    /// if there is none.
    pub fn life_at(&mut self, node: usize, id: &str, cut: i64) -> Check<Option<usize>> {
        let from = &self.worlds[self.brokers[node].life];
        let until = Duration::from_millis(cut.max(0) as u64);
        let Some((moment, restored)) = from.read_moment(Wanted::Before(UNIX_EPOCH + until))? else {
            return Ok(None);
        };
        let (backup, timeline) = (moment.base.cluster.backup_id, moment.timeline.as_deref());
        let point = RestorePoint {
            backup,
            cut: moment.cut.unwrap_or(CutId::NONE),
        };
        let incarnation = Incarnation::of_moment(point, timeline.unwrap_or_default(), id);
        let known = self.incarnations.iter().position(|one| *one == incarnation);
        if known.is_some() {
            return Ok(known);
        }
        let life = self.worlds.len();
        let mut world = restored_moment(from, &moment, restored, Weather::Same)?;
        let stores = from.backups.stores.share();
        world.backups.go_on_with(stores, format!("life-{life}"));
        for node in &mut world.nodes {
            node.start = Start::Away;
        }
        self.worlds.push(world);
        self.incarnations.push(incarnation);
        self.origins.push(Some(origin_of(&moment)));
        Ok(Some(life))
    }

    /// The cut of a random moment that can be restored, as this broker finds it.
    pub fn wanted_cut(&mut self, node: usize) -> Check<Option<i64>> {
        let world = &mut self.worlds[self.brokers[node].life];
        let wanted = world.any_time();
        let found = world.find_moment(wanted)?;
        Ok(found.and_then(|moment| Some(moment.cut?.0)))
    }

    /// A broker comes from one life to another. The first one takes the backup store over.
    pub fn arrive(&mut self, node: usize, life: usize, before: usize) -> Check {
        self.worlds[before].nodes[node].start = Start::Away;
        self.worlds[life].nodes[node].start = Start::Asks;
        let mut others = self.brokers.iter().enumerate();
        if others.any(|(other, broker)| other != node && broker.life == life) {
            return Ok(());
        }
        let (now, left) = (self.now, &self.worlds[before].backups);
        let latest = left.latest();
        let is_calm = self.is_calm;
        let world = &mut self.worlds[life];
        world.sleep_until(now);
        world.backups.go_on_after(latest);
        if is_calm {
            world.rates.random_faults_ms = 0;
        }
        world.counts.in_place += 1;
        match self.origins[life].take() {
            Some(origin) => {
                world.began = now;
                world.backups.begin_life(origin, now);
            }
            None => world.backups.take_back(now),
        }
        Ok(())
    }
}
