//! Decides when a leader should step down.
//!
//! Other members elect nobody as long as they receive the leader's heartbeats. On a slow network,
//! these may arrive while the answers come back too late. Then the leader keeps losing its lease,
//! yet its heartbeats stop others from being elected. So it steps down in three cases: it has had no
//! lease for as long as a lease lasts, it lost the lease again soon after regaining it, or most
//! answers were late. If it soon leads again, the others were no better: then it steps down only for
//! a much longer lapse.

use std::time::Duration;

use tokio::time::Instant;

/// Number of recent checks that count. At most [`LATE_LOOKS_MAX`] of them may be late.
const LOOKS: u32 = 8;
const LATE_LOOKS_MAX: u32 = 5;

/// The leases after a step-down during which a leader is patient, and the lapse that ends that.
const BACK_OFF_LEASES: u32 = 60;
const PATIENT_LEASES: u32 = 6;
/// The leases for which a leader that has stepped down waits for a successor.
const SUCCESSION_LEASES: u32 = 4;

/// Limits for the age of a quorum's latest answers.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bounds {
    /// At this age, the leader's lease has expired.
    pub lease: Duration,
    /// At this age, answers are late.
    pub late: Duration,
    /// Interval of the checks, which is that of heartbeats.
    pub look_every: Duration,
}

/// How fast a quorum answers a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answers {
    InTime,
    /// The leader has its lease, but answers are slow.
    Late,
    /// The lease has expired.
    Missing,
}

impl Bounds {
    /// Judges the age of a quorum's latest answers.
    pub fn judge(&self, age: Option<Duration>) -> Answers {
        match age {
            Some(age) if age < self.late => Answers::InTime,
            Some(age) if age < self.lease => Answers::Late,
            _ => Answers::Missing,
        }
    }
}

/// How steadily a leader has kept its lease in its term.
pub(crate) struct StepDown {
    bounds: Bounds,
    /// How much longer a lapse may last.
    pub patience: Duration,
    term: u64,
    /// Since when it has had no lease.
    lapsed: Option<Instant>,
    /// When it last lost its lease.
    last_loss: Option<Instant>,
    /// Whether answers were late at the last checks; the latest check is the lowest bit.
    late: u32,
    looked: Option<Instant>,
    /// Since when it has waited for a successor in this term.
    waiting: Option<Instant>,
    /// Its last step-down in any term.
    stepped_down_at: Option<Instant>,
}

impl StepDown {
    pub fn new(bounds: Bounds) -> Self {
        Self {
            bounds,
            patience: Duration::ZERO,
            term: 0,
            lapsed: None,
            last_loss: None,
            late: 0,
            looked: None,
            waiting: None,
            stepped_down_at: None,
        }
    }

    /// Records the answers to the leader of a term. Returns true if it should step down, at most
    /// once per term.
    pub fn must_step_down(&mut self, term: u64, answers: Answers, now: Instant) -> bool {
        if term != self.term {
            *self = Self {
                term,
                patience: self.patience,
                lapsed: Some(now),
                stepped_down_at: self.stepped_down_at,
                ..Self::new(self.bounds)
            };
        }
        let lapses = self.lapses(answers, now);
        let is_late = self.is_late(answers, now);
        let lease = self.bounds.lease;
        let is_patient = self
            .stepped_down_at
            .is_some_and(|at| now - at < lease * BACK_OFF_LEASES)
            && self
                .lapsed
                .is_none_or(|at| now - at < lease * PATIENT_LEASES);
        let must_step_down = (lapses || is_late) && !is_patient && self.waiting.is_none();
        if must_step_down {
            (self.stepped_down_at, self.waiting) = (Some(now), Some(now));
        }
        must_step_down
    }

    /// Whether the leader has waited long enough for a successor. The wait then begins again.
    pub fn must_end_term(&mut self, now: Instant) -> bool {
        let wait = self.bounds.lease * SUCCESSION_LEASES;
        let is_over = self.waiting.is_some_and(|since| now - since >= wait);
        if is_over {
            self.waiting = Some(now);
        }
        is_over
    }

    /// Whether the lease has been missing for too long, or was lost twice in a short time. Other
    /// members wait for about twice the lease before an election.
    fn lapses(&mut self, answers: Answers, now: Instant) -> bool {
        let lease = self.bounds.lease;
        if answers != Answers::Missing {
            self.lapsed = None;
            return false;
        }
        if let Some(lapsed) = self.lapsed {
            return now - lapsed >= lease + self.patience;
        }
        self.lapsed = Some(now);
        let before = self.last_loss.replace(now);
        before.is_some_and(|before| now - before < lease * 6)
    }

    /// Whether answers were late at most checks. A change between two checks counts at the next
    /// one.
    fn is_late(&mut self, answers: Answers, now: Instant) -> bool {
        if self
            .looked
            .is_none_or(|looked| now - looked >= self.bounds.look_every)
        {
            self.looked = Some(now);
            self.late = self.late << 1 & ((1 << LOOKS) - 1) | u32::from(answers != Answers::InTime);
        }
        self.late.count_ones() > LATE_LOOKS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::Answers::{InTime, Late, Missing};
    use super::*;

    const LEASE: Duration = Duration::from_millis(500);
    const BOUNDS: Bounds = Bounds {
        lease: LEASE,
        late: Duration::from_millis(250),
        look_every: Duration::from_millis(150),
    };

    /// When a leader steps down if the answers change at these times, in milliseconds.
    fn steps_down_at(changes: &[(u64, Answers)]) -> Option<u64> {
        let (start, mut step_down) = (Instant::now(), StepDown::new(BOUNDS));
        (0..20_000).step_by(50).find(|now| {
            let answers = changes.iter().rev().find(|(from, _)| from <= now);
            let answers = answers.map_or(Answers::Missing, |(_, answers)| *answers);
            step_down.must_step_down(7, answers, start + Duration::from_millis(*now))
        })
    }

    #[test]
    fn age_of_the_last_answers_shows_whether_they_are_late() {
        let judge = |millis| BOUNDS.judge(Some(Duration::from_millis(millis)));
        assert_eq!(judge(249), Answers::InTime);
        assert_eq!((judge(250), judge(499)), (Answers::Late, Answers::Late));
        assert_eq!(judge(500), Answers::Missing);
        assert_eq!(BOUNDS.judge(None), Answers::Missing);
    }

    #[test]
    fn followed_leader_stays_despite_occasional_short_lapses() {
        assert_eq!(steps_down_at(&[(0, InTime)]), None);
        assert_eq!(steps_down_at(&[(300, InTime)]), None);
        let lapses = [
            (100, InTime),
            (1_000, Missing),
            (1_400, InTime),
            (5_000, Missing),
            (5_400, InTime),
        ];
        assert_eq!(steps_down_at(&lapses), None);
    }

    #[test]
    fn leader_steps_down_after_long_or_repeated_silence() {
        assert_eq!(steps_down_at(&[]), Some(500));
        assert_eq!(
            steps_down_at(&[(100, InTime), (1_000, Missing)]),
            Some(1_500)
        );
        let lapses = [
            (100, InTime),
            (1_000, Missing),
            (1_100, InTime),
            (2_000, Missing),
            (2_100, InTime),
        ];
        assert_eq!(steps_down_at(&lapses), Some(2_000));
    }

    #[test]
    fn leader_steps_down_when_answers_are_mostly_late() {
        assert_eq!(steps_down_at(&[(100, InTime), (1_000, Late)]), Some(1_800));
        let often = [(100, InTime), (1_000, Late), (1_450, InTime), (1_600, Late)];
        assert_eq!(steps_down_at(&often), Some(1_950));
        let half: Vec<_> = (0..70)
            .map(|turn| (turn * 300, if turn % 2 == 0 { InTime } else { Late }))
            .collect();
        assert_eq!(steps_down_at(&half), None);
    }

    #[test]
    fn leader_steps_down_only_once_in_a_term() {
        let mut step_down = StepDown::new(BOUNDS);
        let now = Instant::now();
        for (term, lapse) in [(1, LEASE), (2, LEASE * PATIENT_LEASES)] {
            assert!(!step_down.must_step_down(term, Missing, now));
            assert!(!step_down.must_step_down(term, Missing, now + lapse / 2));
            assert!(step_down.must_step_down(term, Missing, now + lapse));
            assert!(!step_down.must_step_down(term, Missing, now + lapse * 2));
        }
    }
}
