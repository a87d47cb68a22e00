//! The record of acknowledged work. It uses no production code.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::violation::{Check, ensure};

/// Orders are numbered as they are sent.
pub type Orders = BTreeSet<u32>;

const TAG: &str = "order#";
const DIGITS: usize = 6;

/// A variable's value, by which an order is found in any representation of a state.
pub fn tag(number: u32) -> String {
    format!("{TAG}{number:0DIGITS$}")
}

pub fn tags(bytes: &[u8]) -> impl Iterator<Item = u32> {
    let digits = bytes
        .windows(TAG.len() + DIGITS)
        .filter_map(|window| window.strip_prefix(TAG.as_bytes()));
    digits.filter_map(|digits| str::from_utf8(digits).ok()?.parse().ok())
}

/// An acknowledged process instance.
#[derive(Clone, Copy, Debug)]
pub struct Order {
    pub key: u64,
    /// When it was sent, by the true clock or the brokers', whichever is earlier.
    pub sent_ms: u64,
    pub acknowledged_ms: u64,
    pub acknowledged: Instant,
}

impl Order {
    pub const fn partition(&self) -> u64 {
        partition(self.key)
    }
}

const fn partition(key: u64) -> u64 {
    key >> 51
}

/// An acknowledged instance that has ended at once. The orders around it in the log of its partition
/// tell which states have it.
#[derive(Clone, Copy, Debug)]
pub struct Receipt {
    pub key: u64,
    pub previous: Option<u32>,
    pub next: u32,
}

#[derive(Default)]
pub struct Ledger {
    pub sent: u32,
    pub orders: BTreeMap<u32, Order>,
    /// The orders that were answered with a status that clients retry.
    pub refused: Orders,
    pub receipts: Vec<Receipt>,
    /// Orders that a restore has dropped, and whose audit entries must stay.
    pub abandoned: Orders,
    /// The history up to this order was rightly given up.
    pub excused: u32,
    /// Every state that a cluster was seen in.
    states: BTreeSet<Orders>,
}

impl Ledger {
    pub fn acknowledge(&mut self, number: u32, order: Order) -> Check {
        for (earlier, Order { key, .. }) in &self.orders {
            ensure!(
                *key != order.key,
                "keys",
                "orders {earlier} and {number} have the key {key}"
            );
        }
        self.orders.insert(number, order);
        Ok(())
    }

    /// Notes a receipt that came after the orders `before`, and before all others of `state`.
    pub fn acknowledge_receipt(&mut self, key: u64, before: &Orders, state: &Orders) {
        let is_beside = |number: &&u32| self.orders[number].partition() == partition(key);
        if let Some(next) = state.difference(before).find(is_beside).copied() {
            let previous = before.iter().rfind(is_beside).copied();
            self.receipts.push(Receipt {
                key,
                previous,
                next,
            });
        }
    }

    /// Drops the orders whose outcome is unknown: they may exist or not. Refused ones must not.
    pub fn acknowledged(&self, mut orders: Orders) -> Check<Orders> {
        let executed = Vec::from_iter(orders.intersection(&self.refused));
        ensure!(
            executed.is_empty(),
            "refusal",
            "orders {executed:?} exist, although they were answered with 503"
        );
        orders.retain(|number| self.orders.contains_key(number));
        Ok(orders)
    }

    pub fn record(&mut self, state: &Orders) {
        self.states.insert(state.clone());
    }

    /// Each partition must be in a state that it once had.
    pub fn check_exact(&self, found: &Orders) -> Check {
        let partition_of = |number: &u32| self.orders[number].partition();
        for partition in found.iter().map(partition_of).collect::<BTreeSet<_>>() {
            let part = |state: &Orders| -> Vec<u32> {
                state
                    .iter()
                    .filter(|number| partition_of(number) == partition)
                    .copied()
                    .collect()
            };
            let found = part(found);
            let is_known = self
                .states
                .iter()
                .rev()
                .any(|state| part(state).starts_with(&found));
            ensure!(
                is_known,
                "exact",
                "partition {partition} never had exactly {found:?}"
            );
        }
        Ok(())
    }
}
