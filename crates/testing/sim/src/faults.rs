//! Faults around the real consensus: nodes crash, pause, lose connections or data; disks are slow,
//! full or fail; leaderships move.

use crate::cluster::{Cut, DiskFault, Move};
use crate::violation::Check;
use crate::world::{Place, Step, World};

/// A fault that ends later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// Messages from one node to another are lost.
    Cut(usize, usize),
    /// A node's disk has a fault.
    Disk(usize),
}

impl World {
    /// A random node.
    pub fn any_node(&mut self) -> usize {
        self.random.below(self.nodes.len() as u64) as usize
    }

    /// Causes a random fault.
    pub fn fault(&mut self) -> Check {
        let stale_quorum = self.rates.stale_quorum;
        if stale_quorum > 0 && self.random.chance(stale_quorum) {
            return self.prepare_stale_quorum();
        }
        match self.random.below(20) {
            0..5 => {
                let node = self.any_node();
                match self.random.chance(self.rates.data_lost) {
                    true => self.lose_something(node)?,
                    false => self.crash_for_a_while(node)?,
                }
            }
            5 => {
                for node in 0..self.nodes.len() {
                    self.crash_for_a_while(node)?;
                }
            }
            6..10 => self.cut_something(),
            10..12 => self.pause_something(),
            12..14 => self.inject_disk_fault(DiskFault::Slow),
            14 => self.inject_disk_fault(DiskFault::Failing),
            15 => {
                let bytes = self.random.below(20_000);
                self.inject_disk_fault(DiskFault::Full(bytes));
            }
            16 => self.move_clock(),
            17 => self.slow_replica(),
            _ => self.move_a_leadership(),
        }
        Ok(())
    }

    fn slow_replica(&mut self) {
        let partition = self.random.below(self.partitions.len() as u64) as usize;
        let node = self.any_node();
        let until = self.now + self.random.wait(5_000);
        self.host(Place { partition, node }).slow_until = until;
    }

    /// Isolates a node in one or both directions, cuts a single link, or splits the cluster.
    fn cut_something(&mut self) {
        let nodes = self.nodes.len();
        let (kind, node, other) = (self.random.below(4), self.any_node(), self.any_node());
        let part = self.random.next();
        let in_part = |node: usize| part >> node & 1 == 1;
        let known = self.random.chance(500);
        let lasting = *self.random.pick(&[300, 2_000, 8_000]);
        let after = self.random.wait(lasting);
        for from in 0..nodes {
            for to in 0..nodes {
                let cut = match kind {
                    0 => from == node || to == node,
                    1 => from == node,
                    2 => from == node && to == other,
                    _ => in_part(from) != in_part(to),
                };
                if cut && from != to {
                    self.cut_link(from, to, known);
                    self.schedule(after, Step::Mend(Fault::Cut(from, to)));
                }
            }
        }
    }

    fn cut_link(&mut self, from: usize, to: usize, known: bool) {
        self.note(|| format!("node {from} does not reach node {to}, known: {known}"));
        let cut = if known { Cut::Known } else { Cut::Silent };
        if let Some(cluster) = &self.cluster {
            cluster.cut(from, to, cut);
        }
    }

    fn pause_something(&mut self) {
        let node = self.any_node();
        let lasting = *self.random.pick(&[200, 2_000, 6_000]);
        let until = self.now + self.random.wait(lasting);
        if !self.nodes[node].up {
            return;
        }
        self.note(|| format!("node {node} stands still"));
        self.nodes[node].paused_until = until;
        if let Some(cluster) = &self.cluster {
            cluster.pause(node, until);
        }
    }

    fn inject_disk_fault(&mut self, disk_fault: DiskFault) {
        let node = self.any_node();
        let after = self.random.wait(4_000);
        self.note(|| format!("the disk of node {node}: {disk_fault:?}"));
        if let Some(cluster) = &mut self.cluster {
            cluster.disk_fault(node, disk_fault);
            self.schedule(after, Step::Mend(Fault::Disk(node)));
        }
    }

    fn move_a_leadership(&mut self) {
        let partition = self.random.below(self.partitions.len() as u64) as usize;
        let how = match self.random.chance(500) {
            true => Move::HandOver,
            false => Move::Rebalance,
        };
        let Some(node) = self.leader(partition) else {
            return;
        };
        let place = Place { partition, node };
        self.note(|| format!("{place:?}: {how:?}"));
        if let Some(cluster) = &self.cluster {
            cluster.move_leadership(place, how);
        }
    }

    /// Ends a fault.
    pub fn heal_fault(&mut self, fault: Fault) -> Check {
        if let Fault::Disk(node) = fault {
            self.stop_failed(node)?;
        }
        self.note(|| format!("mended: {fault:?}"));
        let Some(cluster) = &mut self.cluster else {
            return Ok(());
        };
        match fault {
            Fault::Cut(from, to) => cluster.cut(from, to, Cut::No),
            Fault::Disk(node) => cluster.disk_fault(node, DiskFault::None),
        }
        Ok(())
    }

    /// Ends all faults at once.
    pub fn heal_faults(&mut self) -> Check {
        for node in 0..self.nodes.len() {
            self.stop_failed(node)?;
        }
        let now = self.now;
        if let Some(cluster) = &mut self.cluster {
            cluster.lift_faults();
            for node in &mut self.nodes {
                node.paused_until = now;
            }
        }
        Ok(())
    }
}
