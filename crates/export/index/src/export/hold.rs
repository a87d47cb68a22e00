//! Keeps rows from expiring before they are exported.

use std::collections::BTreeMap;

use antidote::Mutex;
use skep_protocol::Position;

/// The positions after which the exporters of a partition need all changes.
#[derive(Debug, Default)]
pub struct Hold {
    /// Against the age limit, and against the size limit.
    positions: Mutex<BTreeMap<String, (Position, Position)>>,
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
        self.set_archived(exporter, after, Position::NONE);
    }

    /// The same, but changes up to `archived` expire when the index exceeds its size limit.
    pub fn set_archived(&self, exporter: &str, after: Option<Position>, archived: Position) {
        let mut positions = self.positions.lock();
        match after {
            Some(after) => positions.insert(exporter.to_owned(), (after, after.max(archived))),
            None => positions.remove(exporter),
        };
    }

    /// The position that holds against the age limit, and the one against the size limit.
    pub(crate) fn get(&self) -> (Option<Position>, Option<Position>) {
        let positions = self.positions.lock();
        let age = positions.values().map(|one| one.0).min();
        let size = positions.values().map(|one| one.1).min();
        (age, size.filter(|_| !self.yields_to_size))
    }
}
