//! Jobs by key, and the queues in which they wait.
//!
//! **Invariants**
//! - Each job in the state ACTIVATABLE is in exactly one queue of its type, see [`Queue`]. Most
//!   types use only the first.
//! - A job in the state ACTIVATED is in the queue of deadlines, at its deadline.
//! - A job that waits for its back-off is FAILED, and in the queue of back-offs, at its recurring
//!   time.
//!
//! A job's entry is deleted when it leaves a queue, so a scan meets old entries only as tombstones
//! of what was written to the store. All scans for activatable jobs use [`activatable`], which
//! takes the first place to look at: the engine remembers where the queues of a type start.

use prost::Message;
use skep_protocol::{Key, values};
use skep_state::{KeyBytes, KeyRange, KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{delete as delete_value, insert, prefix, put, read};

/// State of a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum JobState {
    /// It waits for a worker.
    Activatable = 0,
    /// A worker has activated it.
    Activated = 1,
    /// It waits for the end of its back-off, or for the resolution of an incident.
    Failed = 2,
    /// Its worker threw an error that no event catches.
    ErrorThrown = 3,
    /// Its process instance is suspended.
    Suspended = 4,
}

impl JobState {
    /// Name in texts for users.
    pub const fn name(self) -> &'static str {
        match self {
            JobState::Activatable => "ACTIVATABLE",
            JobState::Activated => "ACTIVATED",
            JobState::Failed => "FAILED",
            JobState::ErrorThrown => "ERROR_THROWN",
            JobState::Suspended => "SUSPENDED",
        }
    }
}

/// A stored job.
#[derive(Clone, PartialEq, Message)]
pub struct StoredJob {
    /// Its state.
    #[prost(enumeration = "JobState", tag = "1")]
    pub state: i32,
    /// The job, without variables: these belong to its element instance.
    #[prost(message, required, tag = "2")]
    pub job: values::Job,
}

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::JOBS).i64(key.0)
}

/// In which queue of its type a job waits for a worker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Queue {
    /// Jobs with the default priority, by age.
    Usual = 0,
    /// Jobs with other priorities, by priority and age.
    Prioritized = 1,
    /// Jobs that were activated with a lease, by priority and age: only workers that ask for leases
    /// get them again.
    Leased = 2,
}

/// The place of a job among those of its type: a higher priority comes first, then an older job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    /// The priority with its sign inverted.
    rank: i64,
    /// The job.
    pub key: Key,
}

impl Place {
    /// Before all jobs.
    pub const FIRST: Place = Place {
        rank: i64::MIN,
        key: Key(0),
    };
    /// After all jobs.
    pub const LAST: Place = Place {
        rank: i64::MAX,
        key: Key(i64::MAX),
    };

    /// The place of a job with the default priority.
    pub const fn usual(key: Key) -> Place {
        Place { rank: 0, key }
    }

    /// The place of a job.
    pub fn of(key: Key, job: &values::Job) -> Place {
        let rank = -i64::from(job.priority);
        Place { rank, key }
    }

    /// The first place after this one.
    pub const fn after(self) -> Place {
        Place {
            rank: self.rank,
            key: Key(self.key.0 + 1),
        }
    }
}

impl Queue {
    /// The queue for a job.
    pub fn of(job: &values::Job) -> Queue {
        match (job.lease_token.is_empty(), job.priority) {
            (true, 0) => Queue::Usual,
            (true, _) => Queue::Prioritized,
            (false, _) => Queue::Leased,
        }
    }

    /// The prefix of the keys of a type's jobs in this queue.
    pub fn of_type(self, job_type: &str) -> TableKey {
        match self {
            Queue::Usual => TableKey::new(prefix::ACTIVATABLE_JOBS).text(job_type),
            Queue::Prioritized | Queue::Leased => TableKey::new(prefix::RANKED_JOBS)
                .text(job_type)
                .u32(self as u32),
        }
    }

    fn key(self, job_type: &str, place: Place) -> TableKey {
        let of_type = self.of_type(job_type);
        match self {
            Queue::Usual => of_type.i64(place.key.0),
            Queue::Prioritized | Queue::Leased => of_type.i64(place.rank).i64(place.key.0),
        }
    }

    /// The place that the end of a key tells.
    fn place(self, key: &[u8]) -> Place {
        // A reader skips one byte.
        match self {
            Queue::Usual => Place::usual(Key(KeyReader::new(&key[key.len() - 9..]).i64())),
            Queue::Prioritized | Queue::Leased => {
                let mut fields = KeyReader::new(&key[key.len() - 17..]);
                Place {
                    rank: fields.i64(),
                    key: Key(fields.i64()),
                }
            }
        }
    }
}

fn deadline_key(deadline: i64, key: Key) -> TableKey {
    TableKey::new(prefix::JOB_DEADLINES)
        .i64(deadline)
        .i64(key.0)
}

fn back_off_key(time: i64, key: Key) -> TableKey {
    TableKey::new(prefix::JOB_BACK_OFFS).i64(time).i64(key.0)
}

/// The job with this key.
pub fn get(state: &dyn Read, key: Key) -> Result<Option<StoredJob>, StateError> {
    read(state, &by_key(key))
}

/// The entry of a job in its queue.
fn queue_key(key: Key, stored: &StoredJob) -> Option<TableKey> {
    match stored.state() {
        JobState::Activatable => {
            let (job_type, place) = (&stored.job.job_type, Place::of(key, &stored.job));
            Some(Queue::of(&stored.job).key(job_type, place))
        }
        JobState::Activated => Some(deadline_key(stored.job.deadline, key)),
        JobState::Failed if stored.job.recurring_time >= 0 => {
            Some(back_off_key(stored.job.recurring_time, key))
        }
        JobState::Failed | JobState::ErrorThrown | JobState::Suspended => None,
    }
}

/// Stores a new job.
pub(crate) fn create(txn: &mut dyn Txn, key: Key, job: &StoredJob) {
    insert(txn, &by_key(key), job);
    if let Some(queue) = queue_key(key, job) {
        txn.insert(queue.as_bytes(), Vec::new());
    }
}

/// Stores a changed job, and moves it to the right queue.
pub(crate) fn update(txn: &mut dyn Txn, key: Key, before: &StoredJob, after: &StoredJob) {
    put(txn, &by_key(key), after);
    let (from, to) = (queue_key(key, before), queue_key(key, after));
    if from == to {
        return;
    }
    if let Some(from) = from {
        delete_value(txn, &from);
    }
    if let Some(to) = to {
        txn.insert(to.as_bytes(), Vec::new());
    }
}

/// Deletes a job.
pub(crate) fn delete(txn: &mut dyn Txn, key: Key, stored: &StoredJob) {
    delete_value(txn, &by_key(key));
    if let Some(queue) = queue_key(key, stored) {
        delete_value(txn, &queue);
    }
}

/// Removes a job from the queues of deadlines and back-offs, but keeps it: nothing can be done when
/// it is due.
pub(crate) fn forget_time(txn: &mut dyn Txn, key: Key, job: &values::Job) {
    delete_value(txn, &deadline_key(job.deadline, key));
    delete_value(txn, &back_off_key(job.recurring_time, key));
}

/// Jobs of a type in one of its queues, from a place on, up to `limit`.
pub(crate) fn activatable(
    state: &dyn Read,
    queue: Queue,
    job_type: &str,
    from: Place,
    limit: usize,
) -> Result<Vec<Place>, StateError> {
    let to = queue.of_type(job_type).end();
    let from = queue.key(job_type, from);
    let mut found = Vec::new();
    if limit == 0 {
        return Ok(found);
    }
    state.scan(
        KeyRange {
            from: from.as_bytes(),
            to: Some(&to),
        },
        &mut |key, _| {
            found.push(queue.place(key));
            if found.len() < limit {
                Visit::Next
            } else {
                Visit::Stop
            }
        },
    )?;
    Ok(found)
}

/// Types with activatable jobs, up to `limit`. This takes one read per type, however many jobs there
/// are.
pub fn activatable_types(state: &dyn Read, limit: usize) -> Result<Vec<String>, StateError> {
    let mut types = Vec::new();
    for table in [prefix::ACTIVATABLE_JOBS, prefix::RANKED_JOBS] {
        let to = TableKey::new(table).end();
        let mut from = KeyBytes::from(TableKey::new(table).as_bytes());
        while types.len() < limit {
            let mut first = None;
            state.scan(
                KeyRange {
                    from: &from,
                    to: Some(&to),
                },
                &mut |key, _| {
                    first = Some(KeyReader::new(key).text());
                    Visit::Stop
                },
            )?;
            let Some(job_type) = first else { break };
            from = TableKey::new(table).text(&job_type).end();
            types.push(job_type);
        }
    }
    // A type may be in both tables.
    types.sort_unstable();
    types.dedup();
    Ok(types)
}

/// Jobs whose deadline has passed, in order, and the next deadline.
pub(crate) fn timed_out(
    state: &dyn Read,
    now: i64,
    limit: usize,
) -> Result<(Vec<Key>, Option<i64>), StateError> {
    super::due_entries(state, prefix::JOB_DEADLINES, now, limit, |reader| {
        Key(reader.i64())
    })
}

/// Jobs whose back-off has ended, in order, and the next end of a back-off.
pub(crate) fn backed_off(
    state: &dyn Read,
    now: i64,
    limit: usize,
) -> Result<(Vec<Key>, Option<i64>), StateError> {
    super::due_entries(state, prefix::JOB_BACK_OFFS, now, limit, |reader| {
        Key(reader.i64())
    })
}
