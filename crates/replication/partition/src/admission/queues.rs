//! Decides which waiting command is next, and when new work is shed. It reads no clock.
//!
//! **Invariants**
//! - Within a class, commands keep their order.
//! - A class that waits gets its minimum share of the time, unless a throttle slows it.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::class::Class;
use crate::limits::{BULK_COMMANDS_MAX, BULK_DELAY_MAX, QUEUE_DELAY_MAX, QUEUE_DELAY_TARGET};

/// Shedding ends after this time without a refusal.
const SHEDDING_HOLD: Duration = Duration::from_secs(1);
/// The period over which the rate of a queue is measured.
const RATE_PERIOD: Duration = Duration::from_millis(500);
/// A shorter queue could not fill a batch, so its rate would never recover.
const LENGTH_MIN: f64 = 16.0;
/// The time that is reserved for a job, in evaluations of a completion. Gateway, log and other
/// partitions may share the CPU, so it rises while that is saturated.
const RESERVED_PER_JOB_MIN: u32 = 3;
const RESERVED_PER_JOB_MAX: u32 = 64;
/// The longest pause between two commands of a class at its minimum share.
const TURN_MAX: Duration = Duration::from_secs(1);
/// How far a reservation can reach into the future, and unused time into the past.
const HORIZON: Duration = Duration::from_millis(50);

struct Waiting<T> {
    ticket: u64,
    since: Instant,
    item: T,
}

struct Queue<T> {
    waiting: VecDeque<Waiting<T>>,
    /// When the class is below its minimum share.
    owed_at: Instant,
    sheds_until: Instant,
    /// Commands a second, and those taken since it was computed.
    rate: f64,
    taken: u32,
    measured_at: Instant,
}

impl<T> Queue<T> {
    fn delay(&self, now: Instant) -> Duration {
        self.waiting
            .front()
            .map_or(Duration::ZERO, |first| now - first.since)
    }

    fn rate(&mut self, now: Instant) -> f64 {
        let period = now - self.measured_at;
        if period >= RATE_PERIOD {
            let latest = f64::from(std::mem::take(&mut self.taken)) / period.as_secs_f64();
            (self.rate, self.measured_at) = (latest.max(self.rate.midpoint(latest)), now);
        }
        self.rate
    }
}

/// The waiting commands of a partition.
pub(super) struct Queues<T> {
    queues: [Queue<T>; Class::ALL.len()],
    tickets: u64,
    /// Until then, the time belongs to the completions of jobs that workers have taken.
    reserved_until: Instant,
    /// The type of the last of these jobs.
    reserved_for: String,
    completion_time: Duration,
    reserved_per_job: u32,
    /// The leaders on this node, which share the minimum for new work.
    leaders: u32,
    /// A slow disk lengthens all queues, which is no overload.
    pub commit_time: Duration,
    /// The least time between two commands with new work, and when the next may follow.
    pub pace: Duration,
    paced_at: Instant,
}

impl<T> Queues<T> {
    pub fn new(now: Instant) -> Queues<T> {
        let queue = |_| Queue {
            waiting: VecDeque::new(),
            owed_at: now,
            sheds_until: now,
            rate: 0.0,
            taken: 0,
            measured_at: now,
        };
        Queues {
            queues: Class::ALL.map(queue),
            tickets: 0,
            reserved_until: now,
            reserved_for: String::new(),
            completion_time: Duration::ZERO,
            reserved_per_job: RESERVED_PER_JOB_MIN,
            leaders: 1,
            commit_time: Duration::ZERO,
            pace: Duration::ZERO,
            paced_at: now,
        }
    }

    pub fn len(&self, class: Class) -> usize {
        self.queues[class as usize].waiting.len()
    }

    pub fn total(&self) -> usize {
        self.queues.iter().map(|queue| queue.waiting.len()).sum()
    }

    /// How long the oldest command has waited.
    pub fn delay(&self, now: Instant) -> Duration {
        self.queues
            .iter()
            .map(|queue| queue.delay(now))
            .max()
            .unwrap_or_default()
    }

    /// Whether new work is refused. `at_node` commands with new work wait at all partitions.
    pub fn sheds(&mut self, class: Class, at_node: usize, now: Instant) -> bool {
        let queue = &mut self.queues[class as usize];
        let (delay, target) = (queue.delay(now), QUEUE_DELAY_TARGET + 2 * self.commit_time);
        // Callers that wait for their answers limit the queue themselves.
        let is_overloaded = now < queue.sheds_until
            || delay > BULK_DELAY_MAX
            || at_node > BULK_COMMANDS_MAX && delay > target;
        let length_max = (queue.rate(now) * target.as_secs_f64()).max(LENGTH_MIN);
        let sheds = is_overloaded && queue.waiting.len() as f64 >= length_max;
        if sheds {
            queue.sheds_until = now + SHEDDING_HOLD;
        }
        sheds
    }

    /// Takes a command that has waited too long in a queue that sheds.
    pub fn pop_late(&mut self, now: Instant) -> Option<T> {
        let delay_max = QUEUE_DELAY_MAX + 2 * self.commit_time;
        let is_late =
            |queue: &&mut Queue<T>| now < queue.sheds_until && queue.delay(now) > delay_max;
        Some(
            self.queues
                .iter_mut()
                .find(is_late)?
                .waiting
                .pop_front()?
                .item,
        )
    }

    /// Adds a command, and returns its ticket.
    pub fn push(&mut self, class: Class, item: T, now: Instant) -> u64 {
        self.tickets += 1;
        let waiting = Waiting {
            ticket: self.tickets,
            since: now,
            item,
        };
        self.queues[class as usize].waiting.push_back(waiting);
        self.tickets
    }

    pub fn remove(&mut self, class: Class, ticket: u64) -> Option<T> {
        let waiting = &mut self.queues[class as usize].waiting;
        let place = waiting
            .binary_search_by_key(&ticket, |one| one.ticket)
            .ok()?;
        Some(waiting.remove(place)?.item)
    }

    pub fn drain(&mut self) -> Vec<T> {
        let all = self
            .queues
            .iter_mut()
            .flat_map(|queue| queue.waiting.drain(..));
        all.map(|one| one.item).collect()
    }

    fn class_ready_at(&self, class: Class, now: Instant) -> Option<Instant> {
        let queue = &self.queues[class as usize];
        queue.waiting.front().map(|_| match class.is_new_work() {
            true => self.reserved_until.min(queue.owed_at).max(self.paced_at),
            false => now,
        })
    }

    /// When [`Queues::pop`] returns a command.
    pub fn ready_at(&self, now: Instant) -> Option<Instant> {
        Class::ALL
            .into_iter()
            .filter_map(|class| self.class_ready_at(class, now))
            .min()
    }

    /// Takes the next command.
    pub fn pop(&mut self, now: Instant) -> Option<T> {
        let is_ready = |class: &Class| self.class_ready_at(*class, now).is_some_and(|at| at <= now);
        let ready = Class::ALL.into_iter().filter(is_ready);
        // The first class wins, unless one is owed its share.
        let class = ready.min_by_key(|class| self.queues[*class as usize].owed_at.min(now))?;
        if class.is_new_work() {
            self.paced_at = recent(self.paced_at, now, self.commit_time) + self.pace;
        }
        let queue = &mut self.queues[class as usize];
        queue.taken = queue.taken.saturating_add(1);
        Some(queue.waiting.pop_front()?.item)
    }

    /// Accounts for the evaluation of a command.
    pub fn evaluated(&mut self, class: Class, is_completion: bool, took: Duration, now: Instant) {
        let queue = &mut self.queues[class as usize];
        if queue.owed_at <= now {
            let parts = class.parts() * if class.is_new_work() { self.leaders } else { 1 };
            queue.owed_at = now + (took * parts).min(TURN_MAX);
        }
        if is_completion {
            self.completion_time = (self.completion_time * 255 + took.min(HORIZON)) / 256;
        } else if class.is_new_work() {
            self.reserve(took, now);
        }
    }

    /// Reserves time for jobs of a worker that could have taken more. Its completions are in no queue
    /// yet, and new work would take their time while the backlog grows.
    pub fn expect_completions(&mut self, job_type: &str, jobs: u32, now: Instant) {
        job_type.clone_into(&mut self.reserved_for);
        self.reserve(self.completion_time * jobs * self.reserved_per_job, now);
    }

    /// Notes that workers have taken all jobs of a type.
    pub fn drained(&mut self, job_type: &str, now: Instant) {
        if self.reserved_for == job_type {
            self.reserved_until = self.reserved_until.min(now);
        }
    }

    pub fn observe_cpu(&mut self, is_saturated: bool, leaders: u32) {
        self.leaders = leaders;
        self.reserved_per_job = match is_saturated {
            true => (self.reserved_per_job * 3).min(RESERVED_PER_JOB_MAX * leaders),
            false => (self.reserved_per_job * 2 / 3).max(RESERVED_PER_JOB_MIN),
        };
    }

    fn reserve(&mut self, time: Duration, now: Instant) {
        let from = recent(self.reserved_until, now, self.commit_time);
        // Workers visit the partitions in turn.
        self.reserved_until = (from + time).min(now + (2 * HORIZON * self.leaders).min(TURN_MAX));
    }
}

/// Limits the credit for unused time to what passes between two batches.
fn recent(time: Instant, now: Instant, commit_time: Duration) -> Instant {
    now.checked_sub(HORIZON.max(commit_time))
        .map_or(now, |limit| time.max(limit))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Evaluates one command a millisecond for 20 s, while `offer` says how many starts arrive.
    /// Returns the refusals and the longest delay of the last 10 s.
    fn serve(offer: impl Fn(usize) -> usize) -> (usize, Duration) {
        let start = Instant::now();
        let (mut queues, mut refused, mut longest) = (Queues::new(start), 0, Duration::ZERO);
        for tick in 0..20_000 {
            let now = start + MS * tick;
            if tick == 10_000 {
                (refused, longest) = (0, Duration::ZERO);
            }
            for _ in 0..offer(queues.total()) {
                match queues.sheds(Class::Start, queues.total(), now) {
                    true => refused += 1,
                    false => drop(queues.push(Class::Start, now, now)),
                }
            }
            refused += std::iter::from_fn(|| queues.pop_late(now)).count();
            longest = longest.max(now - queues.pop(now).expect("the partition is never idle"));
            queues.evaluated(Class::Start, false, MS, now + MS);
        }
        (refused, longest)
    }

    #[test]
    fn overload_is_shed_at_the_target_delay() {
        assert_eq!(serve(|_| 5), (40_000, QUEUE_DELAY_TARGET - MS));
    }

    #[test]
    fn bulk_start_is_slowed_and_not_refused() {
        assert_eq!(serve(|waiting| 500 - waiting), (0, MS * 499));
    }

    #[test]
    fn every_class_gets_its_minimum_share() {
        let start = Instant::now();
        let (mut queues, mut served) = (Queues::new(start), [0; 4]);
        for class in Class::ALL {
            queues.push(class, class, start);
        }
        for now in (0..10_000).map(|tick| start + MS * tick) {
            let class = queues.pop(now).unwrap();
            served[class as usize] += 1;
            queues.evaluated(class, false, MS, now);
            queues.push(class, class, now);
        }
        assert!(
            served[0] > 7_000 && served[1] > 1_900 && served[2].min(served[3]) > 90,
            "{served:?}"
        );
    }

    #[test]
    fn starts_wait_for_the_completions_of_busy_workers() {
        let now = Instant::now();
        let mut queues = Queues::new(now);
        queues.completion_time = MS;
        queues.evaluated(Class::Start, false, MS, now);
        queues.expect_completions("work", 10, now);
        queues.push(Class::Start, (), now);
        assert_eq!(queues.pop(now + MS * 30), None);
        assert_eq!(queues.pop(now + MS * 31), Some(()));
    }
}
