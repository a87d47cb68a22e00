//! A quorum that lacks committed entries: some members were down when these were committed, and one
//! that had them finds its log cut. While the others are down, these members must not elect a
//! leader, which would commit other entries in their place.

use crate::cluster::LogDamage;
use crate::losses::Loss;
use crate::violation::Check;
use crate::world::{Step, World};

impl World {
    /// The nodes in the order of their roles: those that miss entries, the one whose log is cut,
    /// and those that have everything.
    fn roles(&self, first: usize) -> (Vec<usize>, usize, Vec<usize>) {
        let count = self.nodes.len();
        let mut missing: Vec<usize> = (0..count).map(|node| (first + node) % count).collect();
        let whole = missing.split_off(count / 2 + 1);
        let cut = missing.pop().unwrap_or(first);
        (missing, cut, whole)
    }

    /// Stops as many nodes as the cluster can do without, and lets the others commit entries.
    pub fn prepare_stale_quorum(&mut self) -> Check {
        let first = self.any_node();
        let (missing, cut, whole) = self.roles(first);
        for node in missing {
            self.crash(node)?;
        }
        for node in whole.into_iter().chain([cut]) {
            self.restart(node)?;
        }
        let after = self.random.between(2_000, 6_000);
        self.schedule(after, Step::StaleQuorum(first));
        Ok(())
    }

    /// Stops the other nodes, cuts the log of one of them, and starts it with those that were down.
    pub fn start_stale_quorum(&mut self, first: usize) -> Check {
        if self.rates.stale_quorum == 0 {
            // All faults have ended meanwhile.
            return Ok(());
        }
        let (missing, cut, whole) = self.roles(first);
        let loss = Loss::Part(LogDamage::Cut);
        let bearable = self.is_bearable(cut, loss);
        self.crash(cut)?;
        for node in whole {
            self.crash(node)?;
            let after = self.random.between(5_000, 10_000);
            self.schedule(after, Step::Restart(node));
        }
        if bearable {
            self.lose(cut, loss)?;
        }
        for node in missing.into_iter().chain([cut]) {
            self.restart(node)?;
        }
        Ok(())
    }
}
