//! JOB_BATCH: activates jobs for a worker.

mod held;
mod rotation;
mod turn;

use std::collections::BTreeSet;

use prost::Message;
use skep_protocol::values::{self, ActivatedJob, IncidentErrorType, JobBatch, JobKind};
use skep_protocol::{Command, JobBatchIntent, Key, RecordValue, Rejection, Tenant};
use smallvec::SmallVec;

use crate::behaviours::incidents::{self, Failure};
use crate::behaviours::{calls, jobs as behaviour, suspension, task_listeners, variables};
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, JobState, StoredJob};
use crate::traces;
use rotation::Rotation;

/// Evaluates a JOB_BATCH command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::JobBatch(value) = &command.value else {
        unreachable!("a JOB_BATCH command carries a job batch");
    };
    if let Some(rejection) = invalid(value) {
        p.reject(command, rejection);
        return Ok(());
    }
    let key = p.next_key()?;
    let mut batch = JobBatch {
        jobs: Vec::new(),
        truncated: false,
        ..value.clone()
    };
    held::update(p, &mut batch)?;
    let mut rotation = Rotation::new(p, command, value, key)?;
    collect(p, key, &mut rotation, &mut batch)?;
    rotation.end(p);
    p.tenant.clone_from(&command.tenant);
    if (batch.jobs.len() as i32) < batch.max_jobs_to_activate {
        batch.skipped = rotation.skipped(p)?;
    }
    // Workers ask every partition again and again, and mostly in vain.
    if batch.jobs.is_empty() && p.leave_no_trace() {
        p.respond(Key::NONE, JobBatchIntent::Activated, batch);
        return Ok(());
    }
    p.event(key, JobBatchIntent::Activated, for_record(&mut batch));
    p.respond(key, JobBatchIntent::Activated, batch);
    Ok(())
}

/// A copy of the batch without the variables of jobs that have too many to repeat in the log.
fn for_record(batch: &mut JobBatch) -> JobBatch {
    fn documents(batch: &mut JobBatch) -> impl Iterator<Item = &mut String> {
        let jobs = batch.jobs.iter_mut().filter_map(|it| it.job.as_mut());
        jobs.map(|job| &mut job.variables)
    }
    let taken: SmallVec<String, 8> = documents(batch).map(std::mem::take).collect();
    let mut copy = batch.clone();
    copy.skipped.clear();
    copy.held.clear();
    for ((original, copied), text) in documents(batch).zip(documents(&mut copy)).zip(taken) {
        if text.len() <= limits::JOB_VARIABLES_RECORDED_BYTES_MAX {
            copied.clone_from(&text);
        }
        *original = text;
    }
    copy
}

fn invalid(value: &JobBatch) -> Option<Rejection> {
    let lead = "Expected to activate job batch with";
    let reason = if value.max_jobs_to_activate < 1 && value.held.is_empty() {
        format!(
            "{lead} max jobs to activate to be greater than zero, but it was '{}'",
            value.max_jobs_to_activate
        )
    } else if value.timeout < 1 {
        format!(
            "{lead} timeout to be greater than zero, but it was '{}'",
            value.timeout
        )
    } else if value.job_type.is_empty() {
        format!("{lead} type to be present, but it was blank")
    } else {
        return None;
    };
    Some(Rejection::invalid_argument(reason))
}

/// Collects jobs in their order until there are enough, no more, or the answer is full. The number
/// of jobs in an answer is limited too, and so is that of the calls that lead to them.
fn collect(
    p: &mut Processing,
    batch_key: Key,
    rotation: &mut Rotation,
    batch: &mut JobBatch,
) -> Result<()> {
    let wanted = usize::try_from(batch.max_jobs_to_activate).unwrap_or(0);
    let (mut bytes, mut call_count) = (0, 0);
    let (mut skipped, mut skipped_bytes) = (0, 0);
    let mut collector = variables::Collector::new(&batch.fetch_variables);
    let held: BTreeSet<i64> = batch.held.iter().map(|job| job.key).collect();
    while batch.jobs.len() < wanted {
        if batch.jobs.len() >= limits::JOBS_AT_ONCE_MAX
            || call_count >= limits::CALLS_AT_ONCE_MAX
            || skipped >= limits::JOBS_SKIPPED_AT_ONCE_MAX
            || skipped_bytes >= limits::JOB_BATCH_BYTES_MAX
        {
            batch.truncated = true;
            return Ok(());
        }
        let Some(key) = rotation.next(p, wanted - batch.jobs.len())? else {
            return Ok(());
        };
        let before = queued(p, key)?;
        // A worker could not complete a job of a banned instance.
        let instance = Key(before.job.process_instance_key);
        if p.banned.contains(p.txn, instance)? {
            continue;
        }
        if !rotation.processes.contains(&before.job.bpmn_process_id) {
            skipped += 1;
            skipped_bytes += skip(p, key, &before);
            continue;
        }
        p.tenant = Tenant::from_stored(&before.job.tenant);
        if held.contains(&key.0) {
            rotation.turn().leave();
            continue;
        }
        if suspension::keeps_job(p, key, &before)? {
            continue;
        }
        let mut job = with_variables(p, &before, batch, &mut collector)?;
        if batch.with_lease {
            job.lease_token = lease_token(batch_key, key);
        }
        let element = p.existing_instance(Key(job.element_instance_key))?;
        let headers = traces::begin_attempt(p, &element, key, &mut job);
        // With both keys, tags and lengths.
        let job_bytes = job.encoded_len() + 26 + headers.as_ref().map_or(0, String::len);
        if bytes + job_bytes <= limits::JOB_BATCH_BYTES_MAX {
            bytes += job_bytes;
            activate(p, key, &before, &mut job, headers);
            call_count += element.call_depth;
            if batch.jobs.is_empty() {
                let expected = wanted.min(1 + rotation.turn().known());
                batch.jobs.reserve_exact(expected);
            }
            batch.jobs.push(ActivatedJob {
                key: key.0,
                job: Some(job),
                root_process_instance_key: calls::root(p, &element)?.0,
            });
            rotation.advance();
        } else if batch.jobs.is_empty() {
            too_large(p, key, &before, job_bytes)?;
        } else {
            batch.truncated = true;
            rotation.turn().give_back();
            return Ok(());
        }
    }
    Ok(())
}

fn queued(p: &Processing, key: Key) -> Result<StoredJob> {
    let stored = jobs::get(p.txn, key)?;
    Ok(stored.unwrap_or_else(|| panic!("job {key} is in a queue but does not exist")))
}

/// Moves a forbidden job to the queue of its process, so that it is skipped only once. Returns its
/// size.
fn skip(p: &mut Processing, key: Key, before: &StoredJob) -> usize {
    let after = StoredJob {
        is_skipped: true,
        ..before.clone()
    };
    behaviour::change(p, key, before, &after);
    after.encoded_len()
}

/// The token of an activation: another one for each job and each time. It names the holder of the
/// job and is no secret.
fn lease_token(batch: Key, job: Key) -> String {
    format!("{:x}-{:x}", batch.0, job.0)
}

/// Whether a token is that of some activation of a job.
pub(super) fn is_lease_of(token: &str, job: Key) -> bool {
    let batch = token
        .split_once('-')
        .and_then(|(batch, _)| i64::from_str_radix(batch, 16).ok());
    batch.is_some_and(|batch| lease_token(Key(batch), job) == token)
}

fn with_variables(
    p: &mut Processing,
    stored: &StoredJob,
    batch: &JobBatch,
    collector: &mut variables::Collector<'_>,
) -> Result<values::Job> {
    let (element_instance, names) = (Key(stored.job.element_instance_key), &batch.fetch_variables);
    Ok(values::Job {
        deadline: p.now().saturating_add(batch.timeout),
        worker: batch.worker.as_str().into(),
        timeout: batch.timeout,
        variables: match stored.job.kind() {
            JobKind::TaskListener => task_listeners::variables_for(p, &stored.job, names)?,
            _ => collector.visible(p, element_instance)?,
        },
        ..stored.job.clone()
    })
}

/// Stores the activation. The variables, and `headers` if there are any, are only for the worker.
fn activate(
    p: &mut Processing,
    key: Key,
    before: &StoredJob,
    job: &mut values::Job,
    headers: Option<String>,
) {
    let variables = std::mem::take(&mut job.variables);
    let stored = job.clone();
    let is_first_lease = !job.secret_references.is_empty()
        && before.job.lease_token.is_empty()
        && !job.lease_token.is_empty();
    job.variables = variables;
    if let Some(headers) = headers {
        job.custom_headers = headers;
    }
    jobs::update(
        p.txn,
        key,
        before,
        &StoredJob {
            state: JobState::Activated.into(),
            job: stored,
            is_skipped: false,
            is_first_lease,
        },
    );
}

/// Creates an incident for a job that is too large for any answer.
fn too_large(p: &mut Processing, key: Key, before: &StoredJob, bytes: usize) -> Result<()> {
    let after = StoredJob {
        is_skipped: false,
        state: JobState::Failed.into(),
        job: before.job.clone(),
        is_first_lease: false,
    };
    behaviour::change(p, key, before, &after);
    let instance = p.existing_instance(Key(before.job.element_instance_key))?;
    let message = format!(
        "The job with key '{key}' can not be activated, because with {bytes} bytes it is larger than the \
         configured message size of {} bytes. Try to reduce the size by reducing the number of fetched variables \
         or modifying the variable values.",
        limits::JOB_BATCH_BYTES_MAX
    );
    incidents::raise(
        p,
        &instance,
        key,
        Failure::new(IncidentErrorType::MessageSizeExceeded, message),
    )
}
