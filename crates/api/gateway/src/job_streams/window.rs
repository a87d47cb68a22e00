//! The unfinished jobs of one stream, and how many it may have
//! (docs/internals/job-activation.md#job-streams).
//!
//! A request does not say how many jobs its worker can run, so the window follows their durations.

use std::collections::HashMap;
use std::time::Duration;

use skep_protocol::values::{HeldJob, HeldStatus};
use tokio::time::Instant;

use crate::limits::{
    CLIENT_TIMEOUT_MAX, STREAM_INITIAL_WINDOW_MAX, STREAM_INITIAL_WINDOW_MIN, STREAM_LATENCY_NOISE,
    STREAM_RESEND_DELAY_MIN, STREAM_TIMEOUT_PER_JOB, STREAM_WINDOW_MAX,
};

#[derive(Debug)]
struct Unfinished {
    job: HeldJob,
    sent: Instant,
    /// Number of occupied places when it was sent, with its own.
    load: usize,
    /// Whether its worker has changed the deadline.
    is_extended: bool,
    /// Whether it occupies a place in the window.
    counts: bool,
    /// When its timeout was noticed, and how long after that it may be sent again.
    timed_out: Option<(Instant, Duration)>,
}

/// The flow control of one stream.
#[derive(Debug)]
pub struct Window {
    timeout: Duration,
    configured: usize,
    initial: usize,
    size: usize,
    jobs: HashMap<i64, Unfinished>,
    /// Number of jobs that occupy a place.
    used: usize,
    shortest: Duration,
    /// Moving average of the durations within the initial window.
    baseline: Option<Duration>,
    /// When the newest job was sent that has finished in time.
    answered: Option<Instant>,
    resend_delay: Duration,
}

impl Window {
    /// Creates the window for a job timeout. A `configured` initial size of 0 is derived from it.
    pub fn new(timeout: Duration, configured: usize) -> Window {
        let timeout = timeout.min(CLIENT_TIMEOUT_MAX);
        let derived = (timeout.as_secs() / STREAM_TIMEOUT_PER_JOB.as_secs()) as usize;
        let initial = match configured {
            0 => derived.clamp(STREAM_INITIAL_WINDOW_MIN, STREAM_INITIAL_WINDOW_MAX),
            configured => configured,
        };
        Window {
            timeout,
            configured,
            initial,
            size: initial,
            jobs: HashMap::new(),
            used: 0,
            shortest: timeout,
            baseline: None,
            answered: None,
            resend_delay: timeout.max(STREAM_RESEND_DELAY_MIN),
        }
    }

    fn size_max(&self) -> usize {
        self.initial.max(STREAM_WINDOW_MAX)
    }

    /// Number of further jobs that the stream may get.
    pub fn room(&self) -> usize {
        let free = self.size.saturating_sub(self.used);
        free.min(self.size_max().saturating_sub(self.jobs.len()))
    }

    /// Whether the stream soon needs the places of finished jobs.
    pub fn is_half_full(&self) -> bool {
        self.room() * 2 <= self.size
    }

    /// The unfinished jobs.
    pub fn jobs(&self) -> impl ExactSizeIterator<Item = HeldJob> {
        self.jobs.values().map(|one| one.job)
    }

    /// The unfinished job with this key.
    pub fn get(&self, key: i64) -> Option<HeldJob> {
        self.jobs.get(&key).map(|one| one.job)
    }

    /// Adds a job that the stream does not hold.
    pub fn add(&mut self, job: HeldJob, now: Instant) {
        let unfinished = Unfinished {
            job,
            sent: now,
            load: self.used + 1,
            is_extended: false,
            counts: true,
            timed_out: None,
        };
        self.jobs.insert(job.key, unfinished);
        self.used += 1;
    }

    /// Applies the status that was `found` for an activation. Without one, its partition is
    /// unavailable, and must not keep the jobs of the others from the worker.
    pub fn update(&mut self, asked: &HeldJob, found: Option<&HeldJob>, now: Instant) {
        if self
            .get(asked.key)
            .is_some_and(|own| own.deadline == asked.deadline)
            && let Some(mut one) = self.jobs.remove(&asked.key)
        {
            self.used -= usize::from(one.counts);
            one.counts = false;
            if found.is_none_or(|found| self.apply(&mut one, found, now)) {
                self.used += usize::from(one.counts);
                self.jobs.insert(asked.key, one);
            }
        }
    }

    /// Returns whether the stream still holds the job.
    fn apply(&mut self, one: &mut Unfinished, found: &HeldJob, now: Instant) -> bool {
        match (found.status(), one.timed_out) {
            (HeldStatus::Finished, None) => {
                self.finished(one, now);
                return false;
            }
            (HeldStatus::Finished, Some(_)) => return false,
            (_, Some((since, delay))) if now - since >= delay => {
                self.resend_delay = (delay * 2).min(CLIENT_TIMEOUT_MAX);
                return false;
            }
            (HeldStatus::TimedOut, None) => {
                one.timed_out = Some((now, self.resend_delay));
                self.shrink(1);
            }
            (HeldStatus::TimedOut, Some(_)) => {}
            (HeldStatus::Active, _) => one.timed_out = None,
        }
        one.is_extended |= found.deadline != one.job.deadline;
        one.job = *found;
        // A worker that has answered a later job does not have this one in its queue.
        one.counts = one.timed_out.is_none() || self.answered < Some(one.sent);
        true
    }

    fn finished(&mut self, one: &Unfinished, now: Instant) {
        let took = now - one.sent;
        if took > self.timeout && !one.is_extended {
            return self.shrink(1);
        }
        self.answered = self.answered.max(Some(one.sent));
        self.resend_delay = self.timeout.max(STREAM_RESEND_DELAY_MIN);
        if took > self.timeout * 3 / 4 && !one.is_extended {
            return self.shrink(self.initial.max(one.load / 2));
        }
        self.shortest = self.baseline.map_or(took, |_| self.shortest.min(took));
        let baseline = self.baseline.get_or_insert(took);
        if one.load <= self.initial {
            *baseline = (*baseline * 7 + took) / 8;
        }
        // Jobs that wait in a worker's queue take longer as the window grows.
        // Beyond a third of the timeout, polled jobs in the same queue leave no margin for error.
        let tolerance = match took <= self.timeout / 3 {
            true => self.shortest / 4,
            false => self.shortest / 50,
        };
        let is_prompt = took <= self.shortest + tolerance
            || took <= (*baseline * 2 + STREAM_LATENCY_NOISE).min(self.timeout / 8);
        let recovers = self.size < self.initial && took <= self.timeout / 2;
        self.size += usize::from(recovers);
        if is_prompt {
            // Long jobs leave less room for an overshoot.
            let proven = match took <= self.timeout / 8 {
                true => one.load * 2,
                false => one.load * 3 / 2,
            };
            self.size = proven.clamp(self.size, self.size + 2).min(self.size_max());
        } else if took > self.timeout / 2 && self.shortest > self.timeout / 3 && !one.is_extended {
            // Even the fastest job has probably waited behind polled ones.
            self.shrink(self.configured.max(self.initial / 2));
        }
    }

    fn shrink(&mut self, floor: usize) {
        self.size -= usize::from(self.size > floor);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const TIMEOUT: Duration = Duration::from_secs(30);

    fn job(key: i64) -> HeldJob {
        HeldJob {
            key,
            ..HeldJob::default()
        }
    }

    fn report(window: &mut Window, key: i64, status: HeldStatus, now: Instant) {
        let found = HeldJob {
            status: status.into(),
            ..job(key)
        };
        window.update(&job(key), Some(&found), now);
    }

    fn full(now: Instant) -> Window {
        let mut window = Window::new(TIMEOUT, 0);
        (0..16).for_each(|key| window.add(job(key), now));
        assert_eq!(window.room(), 0);
        window
    }

    /// The size after a worker has run 3,000 jobs of a backlog.
    fn size_for(threads: usize, work: Duration) -> usize {
        let (mut window, mut now) = (Window::new(TIMEOUT, 0), Instant::now());
        let mut free_at = VecDeque::from(vec![now; threads]);
        let mut ends = Vec::new();
        for key in 0..3_000 {
            while window.room() > 0 {
                window.add(job(ends.len() as i64), now);
                let end = free_at.pop_front().unwrap().max(now) + work;
                free_at.push_back(end);
                ends.push(end);
            }
            now = ends[key];
            report(&mut window, key as i64, HeldStatus::Finished, now);
        }
        window.size
    }

    #[test]
    fn window_follows_the_concurrency_of_the_worker() {
        assert!((16..=24).contains(&size_for(1, SECOND / 2)));
        assert!((16..=80).contains(&size_for(1, SECOND / 20)));
        assert!((1..=3).contains(&size_for(1, SECOND * 10)));
        assert!((200..=900).contains(&size_for(200, SECOND * 10)));
        assert_eq!(size_for(5_000, SECOND), STREAM_WINDOW_MAX);
    }

    #[test]
    fn initial_size_is_configured_or_follows_the_timeout() {
        assert_eq!(Window::new(TIMEOUT * 10, 0).room(), 60);
        assert_eq!(Window::new(Duration::MAX, 0).room(), 100);
        assert_eq!(Window::new(TIMEOUT, 5_000).room(), 5_000);
    }

    #[test]
    fn silent_worker_gets_one_job_after_ever_longer_delays() {
        let mut now = Instant::now();
        let mut window = full(now);
        for delay in [30, 60, 120] {
            for (seconds, room) in [(30, 0), (delay - 1, 0), (1, 1)] {
                now += SECOND * seconds;
                (0..16).for_each(|key| report(&mut window, key, HeldStatus::TimedOut, now));
                assert_eq!(window.room(), room);
            }
            window.add(job(0), now);
        }
    }

    #[test]
    fn dropped_jobs_do_not_block_a_worker_that_answers() {
        let now = Instant::now();
        let mut window = full(now);
        report(&mut window, 15, HeldStatus::Finished, now + SECOND);
        (0..15).for_each(|key| report(&mut window, key, HeldStatus::TimedOut, now + TIMEOUT));
        assert_eq!((window.used, window.jobs().len()), (0, 15));
    }

    #[test]
    fn jobs_of_an_unavailable_partition_occupy_no_place() {
        let now = Instant::now();
        let mut window = full(now);
        window.update(&job(0), None, now);
        assert_eq!(window.room(), 1);
        report(&mut window, 0, HeldStatus::Active, now);
        assert_eq!(window.room(), 0);
    }
}
