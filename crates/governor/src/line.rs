//! The line of those who wait for a turn, and when the next one may begin. Pure: who waits and what
//! time it is come in.
//!
//! Slices begin in the order in which they were asked for, as far apart as the share demands.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::class::Class;
use crate::controller::Allowed;
use crate::limits::{LATE_MAX, SLEEP_MAX, SLICE};

/// A line. `W` names somebody who waits.
#[derive(Debug)]
pub struct Line<W> {
    /// Its share is never less.
    least: f64,
    allowed: Allowed,
    /// The share that counts while none is set.
    usual: f64,
    /// When the next slice may begin.
    free_at: Option<Instant>,
    /// Those who wait, the first one next.
    waiting: VecDeque<W>,
}

impl<W: PartialEq> Line<W> {
    /// An empty line, in which nobody has to wait yet, with the least share that it ever gets.
    pub const fn new(least: f64) -> Line<W> {
        Line {
            least,
            allowed: Allowed::Everything,
            usual: 0.0,
            free_at: None,
            waiting: VecDeque::new(),
        }
    }

    /// Those who wait, the first one next.
    pub fn waiting(&self) -> impl Iterator<Item = &W> {
        self.waiting.iter()
    }

    /// Sets the share with which slices are paid for while none is set.
    pub fn set_usual(&mut self, share: f64) {
        self.usual = share;
    }

    /// Sets what is allowed from now on. Returns whether that is new.
    pub fn allow(&mut self, allowed: Allowed) -> bool {
        let is_new = self.allowed != allowed;
        self.allowed = allowed;
        if allowed == Allowed::Everything {
            self.free_at = None;
        }
        is_new
    }

    fn share(&self) -> f64 {
        match self.allowed {
            Allowed::Share(share) => share.max(self.least),
            // It is paid with the time after the rest.
            Allowed::Everything | Allowed::Nothing => self.usual.max(self.least),
        }
    }

    /// Somebody asks for a turn.
    pub fn join(&mut self, who: W) {
        self.waiting.push_back(who);
    }

    /// How long somebody who waits has to wait at least; `None` if it is their turn.
    pub fn pause(&self, who: &W, now: Instant) -> Option<Duration> {
        let is_first = self.waiting.front().is_none_or(|first| first == who);
        match self.allowed {
            Allowed::Everything => None,
            Allowed::Nothing => Some(SLEEP_MAX),
            Allowed::Share(_) if !is_first => Some(SLEEP_MAX),
            Allowed::Share(_) => {
                let pause = self.free_at?.saturating_duration_since(now);
                (!pause.is_zero()).then_some(pause)
            }
        }
    }

    /// Somebody no longer waits. Returns who is the next.
    pub fn leave(&mut self, who: &W) -> Option<&W> {
        self.waiting.retain(|waiting| waiting != who);
        self.waiting.front()
    }

    /// Begins a slice of somebody who has waited. Returns who is the next.
    pub fn begin(&mut self, who: &W, now: Instant, class: Class) -> Option<&W> {
        let charged = class.cost(SLICE).div_f64(self.share());
        // On busy processors a thread gets its turn late. The time is not lost, or little would be
        // left of the share.
        let earliest = now.checked_sub(LATE_MAX).unwrap_or(now);
        self.free_at = Some(self.free_at.map_or(now, |at| at.max(earliest)) + charged);
        self.leave(who)
    }

    /// Pays for a slice that has ended with the processor time that it took.
    pub fn pay(&mut self, used: Duration, class: Class) {
        let cost = class.cost(used).div_f64(self.share());
        // A slice was charged when it began.
        let charged = class.cost(SLICE).div_f64(self.share());
        self.free_at = self.free_at.map(|at| match cost > charged {
            true => at + (cost - charged),
            false => at - (charged - cost),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::IDLE_CLASS_TIMES;

    fn limited(share: f64) -> Line<u32> {
        let mut line = Line::new(0.1);
        assert!(line.allow(Allowed::Share(share)));
        line
    }

    #[test]
    fn slices_are_as_far_apart_as_the_share_demands() {
        let (mut line, start) = (limited(0.1), Instant::now());
        assert_eq!(line.pause(&1, start), None);
        assert_eq!(line.begin(&1, start, Class::Usual), None);
        assert_eq!(line.pause(&1, start), Some(SLICE * 10));
        assert_eq!(line.pause(&1, start + SLICE * 10), None);
    }

    #[test]
    fn a_long_step_is_paid_for_with_a_long_pause() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.begin(&1, start, Class::Usual);
        line.pay(SLICE * 20, Class::Usual);
        let pause = line.pause(&1, start).unwrap_or_default();
        assert!(pause.abs_diff(SLICE * 40) < Duration::from_micros(1));
    }

    #[test]
    fn the_idle_class_gets_more_out_of_a_share() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.begin(&1, start, Class::Idle);
        assert_eq!(line.pause(&1, start), Some(SLICE * 2 / IDLE_CLASS_TIMES));
        line.pay(SLICE * IDLE_CLASS_TIMES, Class::Idle);
        let pause = line.pause(&1, start).unwrap_or_default();
        assert!(pause.abs_diff(SLICE * 2) < Duration::from_micros(1));
    }

    #[test]
    fn what_a_late_turn_has_missed_is_made_up_for_within_a_limit() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.begin(&1, start, Class::Usual);
        let late = start + SLICE * 5;
        line.begin(&1, late, Class::Usual);
        assert_eq!(line.pause(&1, late), None, "one more is due");
        line.begin(&1, late, Class::Usual);
        assert_eq!(line.pause(&1, late), Some(SLICE));
        let much_later = late + LATE_MAX * 100;
        let at_once = (0..).take_while(|_| {
            let is_due = line.pause(&1, much_later).is_none();
            line.begin(&1, much_later, Class::Usual);
            is_due
        });
        let due = LATE_MAX.div_duration_f64(SLICE * 2);
        assert!(at_once.count() as f64 <= due + 1.0);
    }

    #[test]
    fn a_line_keeps_its_least_share() {
        let (mut line, start) = (limited(0.01), Instant::now());
        line.begin(&1, start, Class::Usual);
        assert_eq!(line.pause(&1, start), Some(SLICE * 10));
    }

    #[test]
    fn only_the_first_in_line_may_begin() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.join(1);
        line.join(2);
        assert_eq!(line.pause(&2, start), Some(SLEEP_MAX));
        assert_eq!(line.pause(&1, start), None);
        assert_eq!(line.begin(&1, start, Class::Usual), Some(&2));
        assert_eq!(line.pause(&2, start), Some(SLICE * 2));
    }
}
