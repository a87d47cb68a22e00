//! What a broker does about a switch, by what it knows. Pure: files, sockets and clocks are the
//! caller's, so that the simulator can try any order of crashes and answers.
//!
//! # Invariants
//! - A broker switches if the deciding one has written down that it does, and only then.
//! - Whoever has promised to switch forgets it only when nothing was decided and nothing will be.

use std::collections::BTreeSet;

use crate::switch::{Stage, Switch};

/// What a broker does with its data directory before it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AtStart {
    /// It serves what is there.
    Serve,
    /// The same, and forgets its promise: it would have decided itself, and has not.
    Forget,
    /// It asks the others what has become of its promise.
    Ask,
    /// It completes the switch, which was decided.
    Complete,
}

impl AtStart {
    /// For the broker with this number.
    pub fn of(switch: Option<&Switch>, own: u32) -> AtStart {
        let Some(switch) = switch else {
            return AtStart::Serve;
        };
        match switch.stage {
            Stage::Placed => AtStart::Serve,
            Stage::Keeping | Stage::Placing => AtStart::Complete,
            // Its own decision would be in the file.
            Stage::Promised if switch.decided_by == own => AtStart::Forget,
            Stage::Promised => AtStart::Ask,
        }
    }
}

/// What the others have said to a broker that asks before it starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Census {
    /// Whether one of them has switched.
    pub decided: bool,
    /// Those that have not.
    pub undecided: BTreeSet<u32>,
}

impl Census {
    /// Whether the switch was decided; `None` if that is not known yet. `size` is the number of
    /// brokers. After some time, the answers of most of them are enough.
    pub fn verdict(&self, size: u32, decided_by: u32, most_are_enough: bool) -> Option<bool> {
        let others = size as usize - 1;
        // While the deciding broker runs as before, it tells its decision, or that there is none.
        let is_enough = self.undecided.contains(&decided_by)
            || self.undecided.len() >= others
            || (most_are_enough && self.undecided.len() >= size as usize / 2);
        match self.decided {
            true => Some(true),
            false => is_enough.then_some(false),
        }
    }
}

/// What becomes of a promise while the broker runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// It is not known yet.
    Keep,
    /// Nothing was decided: the broker forgets it.
    Forget,
    /// It was decided: the broker switches.
    Follow,
}

impl Promise {
    /// `has_switched`: whether another broker has the new content. `is_led`: whether the deciding one
    /// says that it still leads this restore; `None` if it does not answer, or is this one.
    pub fn judge(has_switched: bool, is_led: Option<bool>) -> Promise {
        match (has_switched, is_led) {
            (true, _) => Promise::Follow,
            (false, Some(false)) => Promise::Forget,
            (false, Some(true) | None) => Promise::Keep,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Incarnation;

    #[test]
    fn start_follows_from_what_was_written_down() {
        let switch = |stage| Switch {
            id: "1".to_owned(),
            stage,
            incarnation: Incarnation([7; 16]),
            decided_by: 0,
            undone: None,
            takes_store: false,
        };
        assert_eq!(AtStart::of(None, 0), AtStart::Serve);
        for (stage, of_decider, of_others) in [
            (Stage::Promised, AtStart::Forget, AtStart::Ask),
            (Stage::Keeping, AtStart::Complete, AtStart::Complete),
            (Stage::Placing, AtStart::Complete, AtStart::Complete),
            (Stage::Placed, AtStart::Serve, AtStart::Serve),
        ] {
            assert_eq!(AtStart::of(Some(&switch(stage)), 0), of_decider);
            assert_eq!(AtStart::of(Some(&switch(stage)), 1), of_others);
        }
    }

    #[test]
    fn promise_is_only_doubted_while_too_few_brokers_answer() {
        let census = |decided, undecided: &[u32]| Census {
            decided,
            undecided: undecided.iter().copied().collect(),
        };
        for (census, most_are_enough, wanted) in [
            (census(false, &[]), true, None),
            (census(false, &[0]), false, None),
            (census(false, &[0]), true, None),
            (census(false, &[0, 1]), false, None),
            (census(false, &[0, 1]), true, Some(false)),
            (census(false, &[2]), false, Some(false)),
            (census(true, &[0, 1]), false, Some(true)),
            (census(true, &[]), false, Some(true)),
        ] {
            let verdict = census.verdict(5, 2, most_are_enough);
            assert_eq!(verdict, wanted, "{census:?}");
        }
    }
}
