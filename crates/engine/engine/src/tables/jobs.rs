//! Jobs by key, and the queues in which they wait.
//!
//! **Invariants**
//! - Each job in the state ACTIVATABLE is in exactly one queue of its type, a [`Queue`] or a
//!   [`ProcessQueue`]. Most types use only [`Queue::Usual`].
//! - A job in the state ACTIVATED is in the queue of deadlines, at its deadline.
//! - A job that waits for its back-off is FAILED, and in the queue of back-offs, at its recurring
//!   time.
//!
//! A job's entry is deleted when it leaves a queue, so a scan meets old entries only as tombstones
//! of what was written to the store. All scans for activatable jobs use [`activatable`], which
//! takes the first place to look at: the engine remembers where the queues of a type start.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::{Key, Name, Tenant, values};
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
    /// Whether an activation has skipped it, and moved it to the queue of its process.
    #[prost(bool, tag = "3")]
    pub is_skipped: bool,
    /// Whether it has secrets, and this activation gave it its first lease.
    #[prost(bool, tag = "4")]
    pub is_first_lease: bool,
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

/// A queue of one process, by priority and age, so that an activation reads only jobs that it may get.
/// Jobs of the default tenant enter it when they are skipped, all others at once.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ProcessQueue {
    pub process_id: Name,
    /// As [`Queue::Leased`].
    pub is_leased: bool,
}

impl ProcessQueue {
    /// The queue for a job, unless it belongs in a [`Queue`].
    pub fn of(stored: &StoredJob) -> Option<ProcessQueue> {
        (stored.is_skipped || !stored.job.tenant.is_empty()).then(|| ProcessQueue {
            process_id: stored.job.bpmn_process_id.clone(),
            is_leased: !stored.job.lease_token.is_empty(),
        })
    }

    /// The prefix of its keys, which continue like those of [`Queue::Prioritized`].
    pub fn prefix(&self, job_type: &str, tenant: &str) -> TableKey {
        TableKey::new(prefix::PROCESS_JOBS)
            .text(job_type)
            .text(tenant)
            .text(&self.process_id)
            .u32(self.is_leased.into())
    }
}

/// The process queues of a type that may have jobs, each with a place before which it has none.
pub(crate) type ProcessFronts = BTreeMap<Tenant, BTreeMap<ProcessQueue, Place>>;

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

    fn key(self, of_type: TableKey, place: Place) -> TableKey {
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
            let queue = Queue::of(&stored.job);
            Some(match ProcessQueue::of(stored) {
                Some(own) => {
                    Queue::Prioritized.key(own.prefix(job_type, &stored.job.tenant), place)
                }
                None => queue.key(queue.of_type(job_type), place),
            })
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
    prefix: &TableKey,
    from: Place,
    limit: usize,
) -> Result<Vec<Place>, StateError> {
    let to = prefix.end();
    let from = queue.key(prefix.clone(), from);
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

/// Visits the first key of each group below a prefix, with one read per group. `visit` returns the
/// prefix of the key's group, or `None` to stop.
fn skip_scan(
    state: &dyn Read,
    prefix: &TableKey,
    mut visit: impl FnMut(&[u8]) -> Option<TableKey>,
) -> Result<(), StateError> {
    let (mut next, to) = (Some(KeyBytes::from(prefix.as_bytes())), prefix.end());
    while let Some(from) = next.take() {
        let range = KeyRange {
            from: &from,
            to: Some(&to),
        };
        state.scan(range, &mut |key, _| {
            next = visit(key).map(|group| group.end());
            Visit::Stop
        })?;
    }
    Ok(())
}

/// Finds the process queues of a type.
pub(crate) fn process_fronts(
    state: &dyn Read,
    job_type: &str,
) -> Result<ProcessFronts, StateError> {
    let mut fronts = ProcessFronts::new();
    let of_type = TableKey::new(prefix::PROCESS_JOBS).text(job_type);
    skip_scan(state, &of_type, |key| {
        let mut fields = KeyReader::new(key);
        let (job_type, tenant) = (fields.borrowed_text(), fields.borrowed_text());
        let queue = ProcessQueue {
            process_id: fields.text().into(),
            is_leased: fields.u32() != 0,
        };
        let prefix = queue.prefix(&job_type, &tenant);
        let of_tenant = fronts.entry(Tenant::from_stored(&tenant)).or_default();
        of_tenant.insert(queue, Queue::Prioritized.place(key));
        Some(prefix)
    })?;
    Ok(fronts)
}

/// Types with activatable jobs, once for each of their tenants, up to `limit`.
pub fn activatable_types(
    state: &dyn Read,
    limit: usize,
) -> Result<Vec<(String, Tenant)>, StateError> {
    let mut types = Vec::new();
    for table in [
        prefix::ACTIVATABLE_JOBS,
        prefix::RANKED_JOBS,
        prefix::PROCESS_JOBS,
    ] {
        skip_scan(state, &TableKey::new(table), |key| {
            let mut fields = KeyReader::new(key);
            let (job_type, mut tenant) = (fields.text(), Tenant::default());
            let mut group = TableKey::new(table).text(&job_type);
            if table == prefix::PROCESS_JOBS {
                tenant = Tenant::from_stored(&fields.borrowed_text());
                group = group.text(tenant.stored());
            }
            types.push((job_type, tenant));
            (types.len() < limit).then_some(group)
        })?;
    }
    types.truncate(limit);
    // A type may be in several tables.
    types.sort_unstable();
    types.dedup();
    Ok(types)
}

/// Whether a key may queue a job that only an activation with a lease gets.
pub fn may_require_lease(key: &[u8]) -> bool {
    match key.first() {
        Some(&prefix::RANKED_JOBS) => true,
        // The flag precedes the rank and the job's key.
        Some(&prefix::PROCESS_JOBS) => key[key.len() - 17] != 0,
        _ => false,
    }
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
