//! Decides whether a node has commands. Pure: what is known of them and the time come in.

use std::time::Instant;

use crate::limits::{BUSY_PER_SECOND, BUSY_WITHIN};

/// What a node tells the governor about its commands.
#[derive(Clone, Copy, Debug, Default)]
pub struct Commands {
    /// Counts something that happens with every command.
    pub done: u64,
    /// Whether any waits for the disk. While the disk stalls, none gets done. If that counted as a
    /// time without commands, background work would go at full speed, and prolong the stall.
    pub are_waiting: bool,
}

impl Commands {
    /// Those of a node that never gets any done, and so always has some.
    pub const WAITING: Commands = Commands {
        done: 0,
        are_waiting: true,
    };

    /// Those of two nodes together.
    pub(crate) fn and(self, other: Commands) -> Commands {
        Commands {
            done: self.done + other.done,
            are_waiting: self.are_waiting || other.are_waiting,
        }
    }
}

/// Whether there were commands lately.
#[derive(Debug)]
pub struct Activity {
    done: u64,
    at: Instant,
    is_busy: bool,
}

impl Activity {
    /// That of a node which starts.
    pub fn new(now: Instant) -> Activity {
        Activity {
            done: 0,
            at: now,
            is_busy: false,
        }
    }

    /// Whether there are commands. It asks for them a few times a second.
    pub fn look(&mut self, now: Instant, ask: impl FnOnce() -> Commands) -> bool {
        let passed = now - self.at;
        if passed >= BUSY_WITHIN {
            let commands = ask();
            // It is less when a node has stopped.
            let new = commands.done.saturating_sub(self.done);
            let are_many = new as f64 > BUSY_PER_SECOND * passed.as_secs_f64();
            self.is_busy = are_many || commands.are_waiting;
            (self.done, self.at) = (commands.done, now);
        }
        self.is_busy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_commands_while_many_get_done_or_any_waits() {
        let mut now = Instant::now();
        let mut activity = Activity::new(now);
        let mut look = |done, are_waiting| {
            now += BUSY_WITHIN;
            activity.look(now, || Commands { done, are_waiting })
        };
        assert!(!look(1, false));
        assert!(look(100, false));
        assert!(look(100, true), "the disk stalls");
        assert!(!look(101, false));
        assert!(look(101, true), "the first ones after a rest get stuck");
        assert!(!look(0, false), "a node has stopped");
    }
}
