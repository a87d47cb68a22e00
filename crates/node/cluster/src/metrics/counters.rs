//! Counters of a partition since the node's start, for its metrics. They are updated without locks.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use skep_partition::{
    AGES, Activity, Aged, ELEMENT_TYPES, ElementAction, Happened, JOB_TYPES, JobAction,
    JobTypeNames, Refusal, ReplicaMetrics,
};
use skep_system::histogram::{Histogram, Seen};

struct JobCounters([[AtomicU64; JobAction::ALL.len()]; JOB_TYPES]);

impl Default for JobCounters {
    fn default() -> JobCounters {
        JobCounters(std::array::from_fn(|_| Default::default()))
    }
}

struct AgeHistograms([Histogram; Aged::ALL.len()]);

impl Default for AgeHistograms {
    fn default() -> AgeHistograms {
        AgeHistograms(std::array::from_fn(|_| Histogram::new(AGES)))
    }
}

/// Counters of one partition's replica.
#[derive(Default)]
pub struct Counters {
    /// Number of batches evaluated and applied by this replica.
    pub batches: AtomicU64,
    /// Number of records in these batches.
    pub records: AtomicU64,
    /// Number of commands in them.
    pub commands: AtomicU64,
    elements: [[AtomicU64; ElementAction::ALL.len()]; ELEMENT_TYPES],
    jobs: JobCounters,
    /// Names of the job types, once the replica has started.
    pub job_types: OnceLock<JobTypeNames>,
    /// Measurements of the replica, once it has started.
    pub metrics: OnceLock<Arc<ReplicaMetrics>>,
    happened: [AtomicU64; Happened::ALL.len()],
    aged: AgeHistograms,
    /// Position of the last record in these batches.
    pub position: AtomicI64,
    /// Client commands received by this replica as the leader.
    pub received: AtomicU64,
    /// Refused ones: too many were waiting, the write rate was exceeded, or the disk was full.
    pub dropped: AtomicU64,
    /// Accepted ones.
    pub accepted: AtomicU64,
    /// Those refused because too many were waiting.
    pub too_many: AtomicU64,
    /// Those refused because the write rate was exceeded.
    pub too_fast: AtomicU64,
}

fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}

fn add(counter: &AtomicU64, number: u32) {
    if number > 0 {
        counter.fetch_add(u64::from(number), Ordering::Relaxed);
    }
}

impl Counters {
    /// Counts a client command received by this replica as the leader, with its result.
    pub fn submitted(&self, result: Result<(), &Refusal>) {
        let (of_kind, dropped) = match result {
            Ok(()) => (Some(&self.accepted), false),
            Err(Refusal::Busy) => (Some(&self.too_many), true),
            Err(Refusal::WriteRate) => (Some(&self.too_fast), true),
            Err(Refusal::DiskFull | Refusal::Memory | Refusal::ClockStep) => (None, true),
            Err(Refusal::NotLeader | Refusal::LeaderLost | Refusal::Fenced | Refusal::Paused) => {
                (None, false)
            }
        };
        count(&self.received);
        if dropped {
            count(&self.dropped);
        }
        of_kind.into_iter().for_each(count);
    }

    /// Counts an applied batch that this replica has evaluated.
    pub fn applied(&self, activity: &Activity) {
        count(&self.batches);
        add(&self.records, activity.records);
        add(&self.commands, activity.commands);
        for (counters, numbers) in self.elements.iter().zip(&activity.elements) {
            for (counter, number) in counters.iter().zip(numbers) {
                add(counter, *number);
            }
        }
        for (counters, numbers) in self.jobs.0.iter().zip(&activity.jobs) {
            for (counter, number) in counters.iter().zip(numbers) {
                add(counter, *number);
            }
        }
        for (counter, number) in self.happened.iter().zip(&activity.happened) {
            add(counter, *number);
        }
        for (histogram, counts) in self.aged.0.iter().zip(&activity.aged) {
            histogram.add(counts);
        }
        self.position
            .store(activity.last_position.0, Ordering::Relaxed);
    }

    /// Ages at this event.
    pub fn aged(&self, what: Aged) -> Seen {
        self.aged.0[what as usize].seen()
    }

    /// Number of these actions on elements of a type.
    pub fn element(&self, element_type: usize, action: ElementAction) -> u64 {
        self.elements[element_type][action as usize].load(Ordering::Relaxed)
    }

    /// Number of these actions on jobs of a type, which is given by its number.
    pub fn job(&self, job_type: usize, action: JobAction) -> u64 {
        self.jobs.0[job_type][action as usize].load(Ordering::Relaxed)
    }

    /// How often this has happened.
    pub fn happened(&self, what: Happened) -> u64 {
        self.happened[what as usize].load(Ordering::Relaxed)
    }
}
