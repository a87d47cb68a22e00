//! Decides which waiting command is next, and when new work is shed. It reads no clock.
//!
//! **Invariants**
//! - Within a class, the commands of a lane keep their order; all do while they wait only briefly.
//! - A class that waits gets its minimum share of the time, unless a throttle slows it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::class::Class;
use super::turns::{Lane, Turns};
use crate::limits::{
    BULK_COMMANDS_MAX, BULK_DELAY_MAX, QUEUE_DELAY_MAX, QUEUE_DELAY_TARGET, SORTED_AT_ONCE,
    TURNS_AFTER,
};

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
/// Lanes that are below their minimum share, while their class is not, get one in so many parts of
/// the time.
const EARLY_PARTS: u32 = 20;
/// Lanes whose share is remembered. Beyond it, only [`EARLY_PARTS`] limits them.
const OWED_LANES_MAX: usize = 256;
/// How far a reservation can reach into the future, and unused time into the past.
const HORIZON: Duration = Duration::from_millis(50);

struct Waiting<T> {
    since: Instant,
    item: T,
}

struct Queue<T> {
    class: Class,
    /// Commands with later tickets may not be in their lanes yet.
    sorted_up_to: u64,
    /// By ticket.
    waiting: BTreeMap<u64, Waiting<T>>,
    turns: Turns<u64>,
    /// The lane of the running evaluation.
    running: Option<Lane>,
    /// When the class is below its minimum share.
    owed_at: Instant,
    /// The same for lanes, so that a quiet one does not pay for a busy one's turn.
    lanes_owed_at: BTreeMap<Lane, Instant>,
    /// When such a lane may next go ahead of its class.
    early_at: Instant,
    sheds_until: Instant,
    /// Commands a second, and those taken since it was computed.
    rate: f64,
    taken: u32,
    measured_at: Instant,
}

impl<T> Queue<T> {
    fn delay(&self, now: Instant) -> Duration {
        self.waiting
            .first_key_value()
            .map_or(Duration::ZERO, |(_, first)| now - first.since)
    }

    /// The lane and the ticket of the next command.
    fn next(&self, now: Instant) -> Option<(Lane, u64)> {
        // One that is not in its lane could overtake another for the same instance.
        let is_sorted = |(_, ticket): &(Lane, u64)| *ticket <= self.sorted_up_to;
        let fairest = (self.delay(now) >= TURNS_AFTER).then(|| self.turns.fairest());
        fairest
            .flatten()
            .filter(is_sorted)
            .or_else(|| self.turns.oldest())
    }

    /// When the next command is owed a turn.
    fn next_owed_at(&self, now: Instant) -> Instant {
        let has_rivals = self.class.is_new_work() && self.turns.lanes() > 1;
        let Some((lane, _)) = has_rivals.then(|| self.next(now)).flatten() else {
            return self.owed_at;
        };
        let own = self.lanes_owed_at.get(&lane).copied();
        let own = own.map_or(self.early_at, |at| at.max(self.early_at));
        self.owed_at.min(own)
    }

    fn remove(&mut self, ticket: u64) -> Option<T> {
        self.turns.remove(ticket);
        Some(self.waiting.remove(&ticket)?.item)
    }

    /// Accounts for an evaluation of a class that gets one in so many parts of the time.
    fn charge(&mut self, took: Duration, parts: u32, now: Instant) {
        let after = |parts: u32| now + (took * parts).min(TURN_MAX);
        let was_owed = self.owed_at <= now;
        if was_owed {
            self.owed_at = after(parts);
        }
        let Some(lane) = self.running.take() else {
            return;
        };
        self.turns.charge(lane, took);
        if !self.class.is_new_work() {
            return;
        }
        if self.lanes_owed_at.len() >= OWED_LANES_MAX {
            self.lanes_owed_at.clear();
        }
        let is_owed = self.lanes_owed_at.get(&lane).is_none_or(|at| *at <= now);
        if is_owed && !was_owed && self.early_at <= now {
            self.early_at = after(EARLY_PARTS);
        }
        if is_owed {
            let lanes = self.turns.lanes().clamp(1, OWED_LANES_MAX) as u32;
            self.lanes_owed_at.insert(lane, after(parts * lanes));
        }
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
        let queue = |class| Queue {
            class,
            sorted_up_to: if class == Class::Finish { 0 } else { u64::MAX },
            waiting: BTreeMap::new(),
            turns: Turns::default(),
            running: None,
            owed_at: now,
            lanes_owed_at: BTreeMap::new(),
            early_at: now,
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
    pub fn sheds(&mut self, class: Class, lane: Lane, at_node: usize, now: Instant) -> bool {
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
        sheds && queue.turns.fills_share(lane, length_max as usize)
    }

    /// Takes a command that has waited too long in a queue that sheds, unless its lane has the turn
    /// while others wait too.
    pub fn pop_late(&mut self, now: Instant) -> Option<T> {
        let delay_max = QUEUE_DELAY_MAX + 2 * self.commit_time;
        self.queues.iter_mut().find_map(|queue| {
            let is_late = now < queue.sheds_until && queue.delay(now) > delay_max;
            let oldest = queue.turns.oldest().filter(|_| is_late)?;
            let is_spared = queue.turns.lanes() > 1 && queue.turns.fairest() == Some(oldest);
            (!is_spared).then(|| queue.remove(oldest.1))?
        })
    }

    /// Adds a command, and returns its ticket.
    pub fn push(&mut self, class: Class, lane: Lane, item: T, now: Instant) -> u64 {
        self.tickets += 1;
        let queue = &mut self.queues[class as usize];
        queue.turns.push(lane, self.tickets);
        queue
            .waiting
            .insert(self.tickets, Waiting { since: now, item });
        self.tickets
    }

    /// The oldest commands for existing instances that are not sorted, if it is time for turns.
    pub fn unsorted(&self, now: Instant) -> impl Iterator<Item = (u64, &T)> {
        let queue = &self.queues[Class::Finish as usize];
        let count = if queue.delay(now) < TURNS_AFTER {
            0
        } else {
            SORTED_AT_ONCE
        };
        let unsorted = queue.waiting.range(queue.sorted_up_to + 1..).take(count);
        unsorted.map(|(ticket, waiting)| (*ticket, &waiting.item))
    }

    /// The commands of a class from a ticket on that have waited at least this long.
    pub fn older(
        &self,
        class: Class,
        from: u64,
        waited: Duration,
        now: Instant,
    ) -> impl Iterator<Item = (u64, &T)> {
        let waiting = self.queues[class as usize].waiting.range(from..);
        waiting
            .take_while(move |(_, it)| now - it.since >= waited)
            .map(|(ticket, it)| (*ticket, &it.item))
    }

    /// Moves these to their lanes, unless they have left.
    pub fn sort(&mut self, sorted: Vec<(u64, Option<Lane>)>) {
        let queue = &mut self.queues[Class::Finish as usize];
        for (ticket, lane) in sorted {
            queue.sorted_up_to = ticket;
            if let Some(lane) = lane.filter(|_| queue.turns.remove(ticket).is_some()) {
                queue.turns.push(lane, ticket);
            }
        }
    }

    /// Whether a command of a lane waits.
    pub fn has_lane(&self, class: Class, lane: Lane) -> bool {
        self.queues[class as usize].turns.waiting(lane) > 0
    }

    /// Whether the last command was the first one of its class, or of a lane that may be owed a turn.
    pub fn has_new_lane(&self, class: Class, lane: Lane) -> bool {
        match class.is_new_work() {
            true => self.queues[class as usize].turns.waiting(lane) == 1,
            false => self.len(class) == 1,
        }
    }

    pub fn remove(&mut self, class: Class, ticket: u64) -> Option<T> {
        self.queues[class as usize].remove(ticket)
    }

    /// Removes the selected commands.
    pub fn extract(&mut self, is_selected: impl Fn(&T) -> bool) -> Vec<T> {
        let mut taken = Vec::new();
        for queue in &mut self.queues {
            for (ticket, one) in queue.waiting.extract_if(.., |_, it| is_selected(&it.item)) {
                queue.turns.remove(ticket);
                taken.push(one.item);
            }
        }
        taken
    }

    pub fn drain(&mut self) -> Vec<T> {
        let all = self.queues.iter_mut().flat_map(|queue| {
            queue.turns = Turns::default();
            std::mem::take(&mut queue.waiting).into_values()
        });
        all.map(|one| one.item).collect()
    }

    fn class_ready_at(&self, class: Class, now: Instant) -> Option<Instant> {
        let queue = &self.queues[class as usize];
        (!queue.waiting.is_empty()).then(|| match class.is_new_work() {
            true => (self.reserved_until.min(queue.next_owed_at(now))).max(self.paced_at),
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
        let class =
            ready.min_by_key(|class| self.queues[*class as usize].next_owed_at(now).min(now))?;
        if class.is_new_work() {
            self.paced_at = recent(self.paced_at, now, self.commit_time) + self.pace;
        }
        let queue = &mut self.queues[class as usize];
        queue.taken = queue.taken.saturating_add(1);
        let (lane, ticket) = queue.next(now)?;
        queue.running = Some(lane);
        queue.remove(ticket)
    }

    /// Accounts for the evaluation of a command.
    pub fn evaluated(&mut self, class: Class, is_completion: bool, took: Duration, now: Instant) {
        let parts = class.parts() * if class.is_new_work() { self.leaders } else { 1 };
        self.queues[class as usize].charge(took, parts, now);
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
                match queues.sheds(Class::Start, Lane::default(), queues.total(), now) {
                    true => refused += 1,
                    false => drop(queues.push(Class::Start, Lane::default(), now, now)),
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
            queues.push(class, Lane::default(), class, start);
        }
        for now in (0..10_000).map(|tick| start + MS * tick) {
            let class = queues.pop(now).unwrap();
            served[class as usize] += 1;
            queues.evaluated(class, false, MS, now);
            queues.push(class, Lane::default(), class, now);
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
        queues.push(Class::Start, Lane::default(), (), now);
        assert_eq!(queues.pop(now + MS * 30), None);
        assert_eq!(queues.pop(now + MS * 31), Some(()));
    }

    /// Offers starts of 20 ms at three times the capacity for a minute, and a start of 1 ms every
    /// 250 ms. Returns the longest delay of these.
    fn delay_beside_a_busy_process(has_completions: bool) -> Duration {
        let start = Instant::now();
        let [busy, quiet] = ["busy", "quiet"].map(|id| Lane::of(&Default::default(), id));
        let (mut queues, mut free_at, mut longest) = (Queues::new(start), start, Duration::ZERO);
        for tick in 0..60_000 {
            let now = start + MS * tick;
            for (lane, every) in [(busy, 7), (quiet, 250)] {
                if tick % every != 0 {
                    continue;
                }
                match queues.sheds(Class::Start, lane, queues.total(), now) {
                    true => assert_eq!(lane, busy),
                    false => drop(queues.push(Class::Start, lane, (Some(lane), now), now)),
                }
            }
            if has_completions && queues.len(Class::Finish) == 0 {
                queues.push(Class::Finish, Lane::default(), (None, now), now);
            }
            if now < free_at {
                continue;
            }
            while let Some((lane, _)) = queues.pop_late(now) {
                assert_eq!(lane, Some(busy));
            }
            let (lane, since) = queues.pop(now).expect("the partition is never idle");
            let took = if lane == Some(busy) { MS * 20 } else { MS };
            let class = lane.map_or(Class::Finish, |_| Class::Start);
            free_at = now + took;
            queues.evaluated(class, false, took, free_at);
            if lane == Some(quiet) {
                longest = longest.max(now - since);
            }
        }
        longest
    }

    #[test]
    fn completion_of_a_quiet_process_overtakes_only_once_it_is_sorted() {
        let start = Instant::now();
        let [busy, quiet] = ["busy", "quiet"].map(|id| Lane::of(&Default::default(), id));
        let (mut queues, late) = (Queues::new(start), start + TURNS_AFTER);
        for number in 0..10 {
            let process = if number == 9 { quiet } else { busy };
            queues.push(Class::Finish, Lane::default(), (process, number), start);
        }
        assert_eq!(queues.unsorted(start).count(), 0);
        let unsorted = queues.unsorted(late);
        let sorted = unsorted
            .map(|(ticket, item)| (ticket, Some(item.0)))
            .collect();
        queues.sort(sorted);
        let mut order = Vec::new();
        while let Some((_, number)) = queues.pop(late) {
            queues.evaluated(Class::Finish, true, MS * 20, late);
            order.push(number);
            if order.len() == 2 {
                queues.push(Class::Finish, Lane::default(), (busy, 10), start);
            }
        }
        assert!(order[..2].contains(&9), "{order:?}");
        order.retain(|number| *number != 9);
        assert_eq!(order, [0, 1, 2, 3, 4, 5, 6, 7, 8, 10]);
    }

    #[test]
    fn quiet_process_is_neither_refused_nor_delayed_by_a_busy_one() {
        for (has_completions, limit) in [(false, MS * 60), (true, MS * 500)] {
            let delay = delay_beside_a_busy_process(has_completions);
            assert!(delay <= limit, "{delay:?}");
        }
    }
}
