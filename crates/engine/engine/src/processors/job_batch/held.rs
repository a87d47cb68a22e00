//! The status of the activations that a job stream holds. Nothing is stored for them.

use skep_protocol::Key;
use skep_protocol::values::{HeldJob, HeldStatus, JobBatch};

use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, JobState, StoredJob};

/// Sets the status of each held job, and its deadline if the worker has changed that.
pub(super) fn update(p: &Processing, batch: &mut JobBatch) -> Result<()> {
    for held in &mut batch.held {
        let status = match jobs::get(p.txn, Key(held.key))? {
            Some(stored) => status(held, &stored, p.now()),
            None => HeldStatus::Finished,
        };
        held.set_status(status);
    }
    Ok(())
}

fn status(held: &mut HeldJob, stored: &StoredJob, now: i64) -> HeldStatus {
    let job = &stored.job;
    let locked_at = job.deadline.saturating_sub(job.timeout);
    match stored.state() {
        JobState::Activated if locked_at < held.deadline && job.retries == held.retries => {
            held.deadline = job.deadline;
            // The jobs of a banned instance stay activated.
            match now < job.deadline {
                true => HeldStatus::Active,
                false => HeldStatus::TimedOut,
            }
        }
        JobState::Activated | JobState::Activatable => held.outcome(now, job.retries),
        _ => HeldStatus::Finished,
    }
}
