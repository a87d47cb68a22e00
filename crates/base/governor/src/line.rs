//! The line of those who wait for a turn, and when the next one may begin. Pure: who waits and what
//! time it is come in.
//!
//! Slices begin in the order in which they were asked for, as far apart as the share demands.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::limits::{DEPOSIT, LATE_MAX, SLEEP_MAX};

/// A line. `W` names somebody who waits.
#[derive(Debug)]
pub struct Line<W> {
    /// In CPUs; `None` for no limit.
    share: Option<f64>,
    /// When the next slice may begin.
    free_at: Option<Instant>,
    /// Those who wait, the first one next.
    waiting: VecDeque<W>,
}

impl<W: PartialEq> Line<W> {
    /// An empty line, in which nobody has to wait yet.
    pub const fn new() -> Line<W> {
        Line {
            share: None,
            free_at: None,
            waiting: VecDeque::new(),
        }
    }

    /// Those who wait, the first one next.
    pub fn waiting(&self) -> impl Iterator<Item = &W> {
        self.waiting.iter()
    }

    /// Sets the share. Lifting the limit also cancels the debt.
    pub fn limit(&mut self, share: Option<f64>) {
        self.share = share;
        self.free_at = share.and(self.free_at);
    }

    /// Somebody asks for a turn.
    pub fn join(&mut self, who: W) {
        self.waiting.push_back(who);
    }

    /// How long somebody who waits has to wait at least; `None` if it is their turn.
    pub fn pause(&self, who: &W, now: Instant) -> Option<Duration> {
        self.share?;
        if self.waiting.front().is_some_and(|first| first != who) {
            return Some(SLEEP_MAX);
        }
        let pause = self.free_at?.saturating_duration_since(now);
        (!pause.is_zero()).then_some(pause)
    }

    /// Somebody no longer waits. Returns who is the next.
    pub fn leave(&mut self, who: &W) -> Option<&W> {
        self.waiting.retain(|waiting| waiting != who);
        self.waiting.front()
    }

    /// Begins a slice of somebody who has waited. Returns who is the next.
    pub fn begin(&mut self, who: &W, now: Instant) -> Option<&W> {
        // On busy processors a thread gets its turn late. The time is not lost, or little would be
        // left of the share.
        let earliest = now.checked_sub(LATE_MAX).unwrap_or(now);
        let begun = self.free_at.map_or(now, |at| at.max(earliest));
        self.free_at = self.share.map(|share| begun + DEPOSIT.div_f64(share));
        self.leave(who)
    }

    /// Pays for a slice that has ended with the processor time that it took.
    pub fn pay(&mut self, used: Duration) {
        if let (Some(at), Some(share)) = (&mut self.free_at, self.share) {
            *at = *at + used.div_f64(share) - DEPOSIT.div_f64(share);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limited(share: f64) -> Line<u32> {
        let mut line = Line::new();
        line.limit(Some(share));
        line
    }

    #[test]
    fn slices_are_as_far_apart_as_the_share_demands() {
        let (mut line, start) = (limited(0.1), Instant::now());
        assert_eq!(line.pause(&1, start), None);
        assert_eq!(line.begin(&1, start), None);
        assert_eq!(line.pause(&1, start), Some(DEPOSIT * 10));
        assert_eq!(line.pause(&1, start + DEPOSIT * 10), None);
    }

    #[test]
    fn a_long_step_is_paid_for_with_a_long_pause() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.begin(&1, start);
        line.pay(DEPOSIT * 20);
        let pause = line.pause(&1, start).unwrap_or_default();
        assert!(pause.abs_diff(DEPOSIT * 40) < Duration::from_micros(1));
    }

    #[test]
    fn what_a_late_turn_has_missed_is_made_up_for_within_a_limit() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.begin(&1, start);
        let late = start + DEPOSIT * 5;
        line.begin(&1, late);
        assert_eq!(line.pause(&1, late), None, "one more is due");
        line.begin(&1, late);
        assert_eq!(line.pause(&1, late), Some(DEPOSIT));
        let much_later = late + LATE_MAX * 100;
        let at_once = (0..).take_while(|_| {
            let is_due = line.pause(&1, much_later).is_none();
            line.begin(&1, much_later);
            is_due
        });
        let due = LATE_MAX.div_duration_f64(DEPOSIT * 2);
        assert!(at_once.count() as f64 <= due + 1.0);
    }

    #[test]
    fn lifting_the_limit_cancels_the_debt() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.begin(&1, start);
        line.pay(Duration::from_secs(60));
        line.limit(None);
        line.limit(Some(0.5));
        assert_eq!(line.pause(&1, start), None);
    }

    #[test]
    fn only_the_first_in_line_may_begin() {
        let (mut line, start) = (limited(0.5), Instant::now());
        line.join(1);
        line.join(2);
        assert_eq!(line.pause(&2, start), Some(SLEEP_MAX));
        assert_eq!(line.pause(&1, start), None);
        assert_eq!(line.begin(&1, start), Some(&2));
        assert_eq!(line.pause(&2, start), Some(DEPOSIT * 2));
    }
}
