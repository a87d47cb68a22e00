//! The record of acknowledged work, as a tree of states. It uses no production code.

use std::collections::BTreeMap;
use std::iter::successors;

use super::ensure;
use crate::violation::Check;

/// A state of a cluster, named by the number of its last order. 0 is the empty state.
pub type State = usize;
/// The life of one set of data: from an empty start or a restore on, through every undo back to it.
pub type Branch = usize;

/// An acknowledged order.
#[derive(Clone, Copy, Debug)]
pub struct Order {
    pub before: State,
    pub key: u64,
    pub branch: Branch,
    pub time_ms: u64,
}

#[derive(Debug, Default)]
pub struct Ledger {
    orders: Vec<Order>,
    /// The state that each branch was restored to, if it was, and its last state.
    branches: Vec<(Option<State>, State)>,
}

impl Ledger {
    pub fn branch(&mut self, restored: Option<State>) -> Branch {
        self.branches.push((restored, restored.unwrap_or(0)));
        self.branches.len() - 1
    }

    pub fn began_empty(&self, branch: Branch) -> bool {
        self.branches[branch].0.is_none()
    }

    pub fn tip(&self, branch: Branch) -> State {
        self.branches[branch].1
    }

    pub fn next_order(&self) -> State {
        self.orders.len() + 1
    }

    pub fn acknowledge(&mut self, branch: Branch, key: u64, time_ms: u64) -> Check {
        let number = self.next_order();
        for (earlier, order) in (1..).zip(&self.orders) {
            ensure!(
                order.key != key,
                "keys",
                "orders {earlier} and {number} have the key {key}"
            );
        }
        let before = std::mem::replace(&mut self.branches[branch].1, number);
        self.orders.push(Order {
            before,
            key,
            branch,
            time_ms,
        });
        Ok(())
    }

    /// The orders of a state with their numbers, the last one first.
    pub fn orders(&self, state: State) -> impl Iterator<Item = (State, &Order)> {
        let get = |state: State| Some((state, self.orders.get(state.checked_sub(1)?)?));
        successors(get(state), move |(_, order)| get(order.before))
    }

    /// Whether a state has all the work of another one.
    pub fn contains(&self, state: State, other: State) -> bool {
        other == 0 || self.orders(state).any(|(number, _)| number == other)
    }

    /// The time of a state's last order.
    pub fn time_of(&self, state: State) -> u64 {
        self.orders(state)
            .next()
            .map_or(0, |(_, order)| order.time_ms)
    }

    /// Whether a state belongs to a branch, and has all its work from before a time.
    pub fn is_complete(&self, state: State, branch: Branch, time_ms: u64) -> bool {
        let mut later = self
            .orders(self.tip(branch))
            .take_while(|(number, _)| *number != state);
        self.contains(self.tip(branch), state) && later.all(|(_, order)| order.time_ms >= time_ms)
    }

    /// The state that has exactly these orders, by key.
    pub fn identify(&self, found: &BTreeMap<u64, State>) -> Check<State> {
        let state = found.values().copied().max().unwrap_or(0);
        let expected = self
            .orders(state)
            .map(|(number, order)| (order.key, number));
        ensure!(
            *found == expected.collect(),
            "exact",
            "no cluster ever had exactly the orders {:?}",
            found.values()
        );
        Ok(state)
    }
}
