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
use crate::in_place::{Brokers, Data, SETTLED_MS_MAX};
use crate::violation::Check;
use crate::world::{Start, World};

/// How often somebody asks the cluster to go back, in the time with faults.
const REQUESTS: i64 = 10;

/// What the backup store has to know of a life that was restored.
type Origin = (CheckpointId, CutId, Option<String>);

/// All lives of a cluster.
pub struct Lives {
    data: Worlds,
    brokers: Brokers,
}

/// The partitions of all lives.
struct Worlds {
    worlds: Vec<World>,
    /// Of the data of each life.
    incarnations: Vec<Incarnation>,
    /// How each life began; `None` for the first one.
    origins: Vec<Option<Origin>>,
}

impl Lives {
    /// The first life of a cluster.
    pub fn new(mut world: World) -> Lives {
        let nodes = world.nodes.len();
        for node in &mut world.nodes {
            node.start = Start::Asks;
        }
        let (seed, plant) = (world.settings.seed, world.settings.plant);
        let request_ms = (world.settings.faulty_ms / REQUESTS).max(1);
        Lives {
            brokers: Brokers::new(nodes, seed, plant, world.now, request_ms),
            data: Worlds {
                incarnations: vec![Incarnation([0; 16])],
                origins: vec![None],
                worlds: vec![world],
            },
        }
    }

    /// Lets the cluster work, with faults for a while. Then all brokers must come to the same life.
    pub fn live(&mut self, faulty_ms: i64) -> Check {
        let until = self.brokers.now + faulty_ms;
        while self.brokers.now < until {
            self.step()?;
        }
        self.brokers.is_calm = true;
        for world in &mut self.data.worlds {
            world.rates.random_faults_ms = 0;
        }
        let deadline = self.brokers.now + SETTLED_MS_MAX;
        while !self.brokers.is_settled() {
            if self.brokers.now > deadline {
                return Err(self.brokers.unsettled());
            }
            self.step()?;
        }
        Ok(())
    }

    /// The present life, and what was there before the last restore, if there was one.
    pub fn end(mut self) -> (World, Option<World>) {
        let broker = &self.brokers.all[0];
        let (life, before) = (broker.life, broker.kept.last_key_value());
        let before = before.map(|(_, life)| *life);
        let mut worlds: BTreeMap<usize, World> = std::mem::take(&mut self.data.worlds)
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
        let world = &self.data.worlds[self.brokers.all[0].life];
        (world.counts.steps, world.trace())
    }

    /// Executes what happens next, in any life or between brokers.
    fn step(&mut self) -> Check {
        let lives: BTreeSet<usize> = self.brokers.all.iter().map(|broker| broker.life).collect();
        let next = lives.into_iter().filter_map(|life| {
            let at = self.data.worlds[life].next_at()?;
            Some((at, life))
        });
        let own = self.brokers.next_at();
        if let Some((at, life)) = next.min().filter(|(at, _)| *at <= own) {
            self.brokers.now = self.brokers.now.max(at);
            self.data.worlds[life].step()?;
            return self.follow(life);
        }
        self.brokers.step(&mut self.data)
    }

    /// Handles what a step has done to the nodes of a life.
    fn follow(&mut self, life: usize) -> Check {
        let world = &mut self.data.worlds[life];
        for (index, node) in world.nodes.iter().enumerate() {
            let broker = &self.brokers.all[index];
            if broker.life == life && broker.serves() && !node.up {
                self.brokers.stop(index);
            }
        }
        for node in std::mem::take(&mut world.starting) {
            if self.brokers.all[node].life == life {
                self.brokers.start(node);
            }
        }
        Ok(())
    }
}

impl Data for Worlds {
    fn incarnation(&self, life: usize) -> Incarnation {
        self.incarnations[life]
    }

    fn serve(&mut self, node: usize, life: usize) -> Check {
        let world = &mut self.worlds[life];
        world.nodes[node].start = Start::Free;
        world.restart(node)?;
        world.nodes[node].start = Start::Asks;
        Ok(())
    }

    fn crash(&mut self, node: usize, life: usize) -> Check {
        self.worlds[life].crash_for_a_while(node)
    }

    fn life_at(&mut self, from: usize, id: &str, cut: i64) -> Check<Option<usize>> {
        let from = &self.worlds[from];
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

    fn wanted_cut(&mut self, life: usize) -> Check<Option<i64>> {
        let world = &mut self.worlds[life];
        let wanted = world.any_time();
        let found = world.find_moment(wanted)?;
        Ok(found.and_then(|moment| Some(moment.cut?.0)))
    }

    /// A broker comes from one life to another. The first one takes the backup store over.
    fn arrive(&mut self, brokers: &Brokers, node: usize, before: usize) {
        let life = brokers.all[node].life;
        self.worlds[life].note(|| format!("broker {node} has life {life} after {before}"));
        self.worlds[before].nodes[node].start = Start::Away;
        self.worlds[life].nodes[node].start = Start::Asks;
        let mut others = brokers.all.iter().enumerate();
        if others.any(|(other, broker)| other != node && broker.life == life) {
            return;
        }
        let (now, latest) = (brokers.now, self.worlds[before].backups.latest());
        let is_calm = brokers.is_calm;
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
    }
}
