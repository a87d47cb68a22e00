//! Keeps rows from expiring before they are exported.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use skep_protocol::Position;

/// The positions after which the exporters of a partition need all changes.
#[derive(Debug, Default)]
pub struct Hold {
    positions: Mutex<BTreeMap<String, Position>>,
    yields_to_size: bool,
}

impl Hold {
    /// With `yields_to_size`, held rows still expire when the index exceeds its size limit.
    pub fn new(yields_to_size: bool) -> Hold {
        Hold {
            positions: Mutex::default(),
            yields_to_size,
        }
    }

    /// Keeps what has changed after a position, or nothing. [`Position::NONE`] keeps all rows.
    pub fn set(&self, exporter: &str, after: Option<Position>) {
        let mut positions = self
            .positions
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        match after {
            Some(after) => positions.insert(exporter.to_owned(), after),
            None => positions.remove(exporter),
        };
    }

    /// The position that holds against the age limit, and the one against the size limit.
    pub(crate) fn get(&self) -> (Option<Position>, Option<Position>) {
        let positions = self
            .positions
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let least = positions.values().min().copied();
        (least, least.filter(|_| !self.yields_to_size))
    }
}
