//! What is due in a partition, as the tables say.

use skep_protocol::Command;

use crate::limits;

/// Due commands of a partition.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Due {
    /// Commands to evaluate now.
    pub commands: Vec<Command>,
    /// When to look again, in epoch milliseconds; `None` if nothing is scheduled.
    pub next: Option<i64>,
    /// Whether a purge runs, during which nothing else is due.
    pub is_purging: bool,
}

impl Due {
    /// Schedules the next look at this time or earlier.
    pub fn look_again(&mut self, time: Option<i64>) {
        self.next = match (self.next, time) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        };
    }

    /// How many commands fit in.
    pub(crate) fn room(&self) -> usize {
        limits::DUE_COMMANDS_MAX.saturating_sub(self.commands.len())
    }
}
