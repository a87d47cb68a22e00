//! Chooses the brokers of each partition: spread over zones, even over brokers, and otherwise where
//! the replicas are now.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::Facts;

type Replicas = BTreeMap<u32, Vec<u32>>;

/// What a placement must satisfy.
pub(super) struct Target<'a> {
    pub brokers: &'a BTreeSet<u32>,
    pub partitions: u32,
    pub replication_factor: usize,
}

struct Placer<'a> {
    current: &'a Replicas,
    target: &'a Target<'a>,
    facts: &'a Facts,
    replicas: Replicas,
    load: BTreeMap<u32, usize>,
}

/// A replica that changes its broker.
#[derive(Clone, Copy)]
struct Move {
    partition: u32,
    from: u32,
    to: u32,
}

/// The voters of each partition, the preferred leader first.
pub(super) fn place(current: &Replicas, target: &Target<'_>, facts: &Facts) -> Replicas {
    let mut placer = Placer {
        current,
        target,
        facts,
        replicas: Replicas::new(),
        load: target.brokers.iter().map(|broker| (*broker, 0)).collect(),
    };
    let partitions = 1..=target.partitions;
    for partition in partitions.clone() {
        let kept = current.get(&partition).into_iter().flatten();
        kept.filter(|broker| target.brokers.contains(broker))
            .for_each(|broker| placer.add(partition, *broker));
    }
    partitions.clone().for_each(|id| placer.trim(id));
    partitions.clone().for_each(|id| placer.fill(id));
    partitions.for_each(|id| placer.spread_over_zones(id));
    while let Some(moves) = placer.balancing_moves() {
        moves.into_iter().for_each(|one| placer.execute(one));
    }
    placer.balance_leaders();
    placer.replicas
}

impl Placer<'_> {
    fn of(&self, partition: u32) -> &[u32] {
        self.replicas.get(&partition).map_or(&[], Vec::as_slice)
    }

    fn add(&mut self, partition: u32, broker: u32) {
        self.replicas.entry(partition).or_default().push(broker);
        *self.load.entry(broker).or_default() += 1;
    }

    fn remove(&mut self, partition: u32, broker: u32) {
        let replicas = self.replicas.entry(partition).or_default();
        replicas.retain(|one| *one != broker);
        *self.load.entry(broker).or_default() -= 1;
    }

    fn execute(&mut self, one: Move) {
        self.remove(one.partition, one.from);
        self.add(one.partition, one.to);
    }

    /// The replicas of a partition in the zone of `broker`. Brokers without a zone share one.
    fn in_zone(&self, partition: u32, broker: u32) -> usize {
        let zones = &self.facts.zones;
        let is_near = |other: &&u32| zones.get(other) == zones.get(&broker);
        self.of(partition).iter().filter(is_near).count()
    }

    fn has_now(&self, partition: u32, broker: u32) -> bool {
        let replicas = self.current.get(&partition);
        replicas.is_some_and(|all| all.contains(&broker))
    }

    /// The replica that a partition needs least.
    fn least_needed(&self, partition: u32) -> Option<u32> {
        self.of(partition).iter().copied().max_by_key(|broker| {
            let is_absent = !self.facts.connected.contains(broker);
            let crowding = self.in_zone(partition, *broker);
            (crowding, is_absent, self.load[broker])
        })
    }

    /// The best broker for another replica. Ties go round robin.
    fn best_addition(&self, partition: u32) -> Option<u32> {
        let brokers = self.target.brokers;
        let rotated = brokers.iter().cycle().skip(partition as usize - 1);
        let free = rotated.take(brokers.len()).copied();
        free.filter(|broker| !self.of(partition).contains(broker))
            .min_by_key(|broker| (self.in_zone(partition, *broker), self.load[broker]))
    }

    fn trim(&mut self, partition: u32) {
        while self.of(partition).len() > self.target.replication_factor
            && let Some(broker) = self.least_needed(partition)
        {
            self.remove(partition, broker);
        }
    }

    fn fill(&mut self, partition: u32) {
        while self.of(partition).len() < self.target.replication_factor
            && let Some(broker) = self.best_addition(partition)
        {
            self.add(partition, broker);
        }
    }

    fn spread_over_zones(&mut self, partition: u32) {
        while let Some((from, to)) = self
            .least_needed(partition)
            .zip(self.best_addition(partition))
            && self.in_zone(partition, from) > self.in_zone(partition, to) + 1
        {
            self.execute(Move {
                partition,
                from,
                to,
            });
        }
    }

    /// How many more replicas must be copied after a move; `None` if it is not allowed.
    fn cost(
        &self,
        Move {
            partition,
            from,
            to,
        }: Move,
    ) -> Option<i32> {
        let zones = &self.facts.zones;
        let keeps_spread = zones.get(&from) == zones.get(&to)
            || self.in_zone(partition, from) > self.in_zone(partition, to);
        let is_copied = |broker| i32::from(!self.has_now(partition, broker));
        (keeps_spread && !self.of(partition).contains(&to)).then(|| is_copied(to) - is_copied(from))
    }

    /// The moves that take one replica from a broker to another with at least two fewer. They are
    /// a chain that costs nothing, if there is one, and otherwise the cheapest single move.
    fn balancing_moves(&self) -> Option<Vec<Move>> {
        let mut brokers = Vec::from_iter(self.load.keys().copied());
        brokers.sort_by_key(|broker| Reverse(self.load[broker]));
        let least = self.load[brokers.last()?];
        brokers.retain(|broker| self.load[broker] >= least + 2);
        let free = brokers.iter().find_map(|from| self.free_chain(*from));
        free.or_else(|| {
            brokers.iter().find_map(|from| {
                let moves = self.moves_from(*from);
                let even = moves.filter(|(one, _)| self.load[&one.to] + 2 <= self.load[from]);
                // A partition that moves already is not disturbed twice.
                let best = even.min_by_key(|(one, cost)| {
                    (self.load[&one.to], *cost, self.copies(one.partition))
                });
                best.map(|(one, _)| vec![one])
            })
        })
    }

    fn copies(&self, partition: u32) -> usize {
        let is_new = |broker: &&u32| !self.has_now(partition, **broker);
        self.of(partition).iter().filter(is_new).count()
    }

    fn moves_from(&self, from: u32) -> impl Iterator<Item = (Move, i32)> {
        let held = self.replicas.iter().filter(move |it| it.1.contains(&from));
        let all = held.flat_map(move |(&partition, _)| {
            let targets = self.target.brokers.iter();
            targets.map(move |&to| Move {
                partition,
                from,
                to,
            })
        });
        all.filter_map(|one| Some((one, self.cost(one)?)))
    }

    /// Searches breadth first. A chain has each partition once, so that its moves are independent.
    fn free_chain(&self, start: u32) -> Option<Vec<Move>> {
        let (mut chains, mut seen) = (vec![(start, Vec::new())], BTreeSet::from([start]));
        let mut next = 0;
        while let Some((broker, chain)) = chains.get(next).cloned() {
            if self.load[&broker] + 2 <= self.load[&start] {
                return Some(chain);
            }
            for (one, cost) in self.moves_from(broker) {
                let is_used = chain.iter().any(|it: &Move| it.partition == one.partition);
                if cost <= 0 && !is_used && seen.insert(one.to) {
                    chains.push((one.to, [&chain[..], &[one]].concat()));
                }
            }
            next += 1;
        }
        None
    }

    /// Changes preferred leaders while one has two partitions more than another of their voters.
    fn balance_leaders(&mut self) {
        let mut led: BTreeMap<u32, usize> = self.load.keys().map(|it| (*it, 0)).collect();
        for replicas in self.replicas.values() {
            *led.entry(replicas[0]).or_default() += 1;
        }
        loop {
            let options = self.replicas.iter().flat_map(|(partition, replicas)| {
                let (led, first) = (&led, replicas[0]);
                let gain = move |broker: &u32| led[&first].saturating_sub(led[broker]);
                let others = replicas.iter().enumerate();
                others.map(move |(place, broker)| (gain(broker), *partition, place))
            });
            let Some((2.., partition, place)) = options.max() else {
                return;
            };
            let replicas = self.replicas.entry(partition).or_default();
            *led.entry(replicas[0]).or_default() -= 1;
            *led.entry(replicas[place]).or_default() += 1;
            replicas[..=place].rotate_right(1);
        }
    }
}
