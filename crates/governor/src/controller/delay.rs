//! Decides whether there is a [commit delay](crate::commit_delay), and how long it is. Pure.
//!
//! It is as long as a command takes without it. With a shorter one, the last batch would still be
//! under way: commands would wait, and there would be hardly fewer batches. So it cannot grow from
//! nothing. It is tried, and given up for a while if commands feel it.

use std::time::Duration;

use crate::limits::{
    DELAY_AFTER, DELAY_CREDIT, DELAY_MAX, DELAY_PART_MORE, DELAY_PAUSE, DELAY_STEP,
};

/// The commit delay of a node.
#[derive(Debug)]
pub struct Delay {
    /// The usual time of a command without it.
    alone: Option<Duration>,
    state: State,
}

#[derive(Clone, Copy, Debug)]
enum State {
    /// It begins when it has been wanted for this long.
    Off(Duration),
    /// It ends when it has been useless or felt for so much longer than it has been of use.
    On(Duration),
}

impl Delay {
    /// No delay.
    pub const fn new() -> Delay {
        Delay {
            alone: None,
            state: State::Off(DELAY_AFTER),
        }
    }

    /// Its length; zero if there is none.
    pub fn length(&self) -> Duration {
        match self.state {
            State::On(_) => self.alone.unwrap_or_default(),
            State::Off(_) => Duration::ZERO,
        }
    }

    /// Whether there is one, and commands take too much longer with it than without.
    pub fn is_felt(&self, beside: Duration, alone: Duration) -> bool {
        matches!(self.state, State::On(_)) && beside > alone.mul_f64(1.0 + DELAY_PART_MORE)
    }

    /// Takes a time in which a delay would have been of no use.
    pub fn was_useless(&mut self, time: Duration) {
        self.state = match self.state {
            State::On(credit) if credit > time => State::On(credit - time),
            State::On(_) => State::Off(DELAY_AFTER),
            State::Off(left) => State::Off(left.saturating_sub(time).max(DELAY_AFTER)),
        };
    }

    /// Takes a time in which a delay was wanted or felt, with the mean time of commands while
    /// background work ran, and while it rested.
    pub fn was_wanted(&mut self, time: Duration, beside: Duration, alone: Duration) {
        // By steps, so that a stall moves it no more than any other measurement.
        let usual = self.alone.unwrap_or(alone);
        let next = alone.clamp(usual.div_f64(DELAY_STEP), usual.mul_f64(DELAY_STEP));
        self.alone = Some(next.min(DELAY_MAX)).filter(|time| !time.is_zero());
        let is_felt = self.is_felt(beside, alone);
        self.state = match self.state {
            State::Off(left) if left > time => State::Off(left - time),
            State::Off(_) => State::On(DELAY_CREDIT / 2),
            State::On(credit) if !is_felt => State::On((credit + time).min(DELAY_CREDIT)),
            State::On(credit) if credit > time => State::On(credit - time),
            State::On(_) => State::Off(DELAY_PAUSE),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CYCLE: Duration = Duration::from_millis(500);
    const USUAL: Duration = Duration::from_millis(2);

    /// The lengths after so many cycles in which commands take this long beside background work.
    fn lengths(delay: &mut Delay, cycles: usize, beside: Duration) -> Vec<Duration> {
        let mut cycle = || {
            delay.was_wanted(CYCLE, beside, USUAL);
            delay.length()
        };
        (0..cycles).map(|_| cycle()).collect()
    }

    #[test]
    fn it_begins_after_a_moment_and_is_as_long_as_a_command() {
        let mut delay = Delay::new();
        for _ in 0..10 {
            assert_eq!(lengths(&mut delay, 2, USUAL), [Duration::ZERO; 2]);
            delay.was_useless(CYCLE);
        }
        assert_eq!(lengths(&mut delay, 100, USUAL)[2..], [USUAL; 98]);
    }

    #[test]
    fn a_stall_neither_ends_it_nor_makes_it_much_longer() {
        let mut delay = Delay::new();
        lengths(&mut delay, 10, USUAL);
        assert_eq!(lengths(&mut delay, 2, USUAL * 100), [USUAL; 2]);
        delay.was_wanted(CYCLE, USUAL, USUAL * 100);
        assert_eq!(delay.length(), USUAL.mul_f64(DELAY_STEP));
        for _ in 0..100 {
            delay.was_wanted(CYCLE, USUAL, USUAL * 100);
        }
        assert_eq!(delay.length(), DELAY_MAX);
    }

    #[test]
    fn where_commands_feel_it_it_is_tried_only_now_and_then() {
        let lengths = lengths(&mut Delay::new(), 1_000, USUAL * 2);
        let tried = lengths.iter().filter(|length| !length.is_zero()).count();
        assert!((10..100).contains(&tried), "{tried}");
    }
}
