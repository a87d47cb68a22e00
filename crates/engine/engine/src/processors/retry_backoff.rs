//! RETRY_BACKOFF: sets and deletes the retry back-off policy of a job type.
//!
//! The deployment partition decides, and distributes the change. Jobs that are already backing off
//! keep their delay.

use skep_protocol::values::RetryBackoff;
use skep_protocol::{Command, RecordValue, Rejection, RetryBackoffIntent};

use crate::behaviours::distribution;
use crate::limits::{RETRY_BACKOFFS_MAX, RETRY_MULTIPLIER_MAX};
use crate::processing::{Processing, Result};
use crate::tables::retry_backoffs;

/// Evaluates a RETRY_BACKOFF command: a client's, or a distributed one, which has a key.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::RetryBackoff(requested) = &command.value else {
        unreachable!("a RETRY_BACKOFF command carries a policy");
    };
    if command.key.is_some() {
        apply(p, command, requested);
        return distribution::acknowledge(p, command);
    }
    let stored = retry_backoffs::get(p.txn, &p.tenant, &requested.job_type)?;
    if let Some(rejection) = refusal(p, command, requested, stored.is_some())? {
        p.reject(command, rejection);
        return Ok(());
    }
    let key = p.next_key()?;
    let policy = match stored {
        Some(stored) if is_deletion(command) => stored,
        stored => RetryBackoff {
            policy_key: stored.map_or(key.0, |stored| stored.policy_key),
            tenant: p.tenant.stored().to_owned(),
            ..requested.clone()
        },
    };
    let distributed = Command::new(key, command.intent, policy.clone());
    apply(p, &distributed, &policy);
    let others = distribution::others(p)?;
    distribution::distribute(p, &distributed, &others)
}

fn is_deletion(command: &Command) -> bool {
    command.intent == RetryBackoffIntent::Delete.into()
}

fn apply(p: &mut Processing, command: &Command, policy: &RetryBackoff) {
    let event = if is_deletion(command) {
        retry_backoffs::delete(p.txn, &p.tenant, &policy.job_type);
        RetryBackoffIntent::Deleted
    } else {
        retry_backoffs::put(p.txn, &p.tenant, policy);
        RetryBackoffIntent::Updated
    };
    p.event(command.key, event, policy.clone());
    p.respond(command.key, event, policy.clone());
}

fn refusal(
    p: &Processing,
    command: &Command,
    policy: &RetryBackoff,
    exists: bool,
) -> Result<Option<Rejection>> {
    let RetryBackoff {
        job_type,
        initial_delay,
        multiplier,
        max_delay,
        ..
    } = policy;
    if is_deletion(command) {
        let reason = format!(
            "Expected to delete the retry back-off of job type '{job_type}', but it has none in tenant '{}'",
            p.tenant
        );
        return Ok((!exists).then(|| Rejection::not_found(reason)));
    }
    let reason = if job_type.trim().is_empty() {
        "Expected a job type, but it is blank".to_owned()
    } else if !(1..=RetryBackoff::DELAY_MAX).contains(initial_delay) {
        format!(
            "Expected an initialDelay between 1 ms and one year, but it is {initial_delay} ms. \
             To retry without a delay, delete the back-off"
        )
    } else if !(*initial_delay..=RetryBackoff::DELAY_MAX).contains(max_delay) {
        format!(
            "Expected a maxDelay between the initialDelay of {initial_delay} ms and one year, but it is {max_delay} ms"
        )
    } else if !(1.0..=RETRY_MULTIPLIER_MAX).contains(multiplier) {
        format!(
            "Expected a multiplier between 1 and {RETRY_MULTIPLIER_MAX}, but it is {multiplier}"
        )
    } else if !exists && retry_backoffs::count(p.txn, &p.tenant)? >= RETRY_BACKOFFS_MAX {
        format!(
            "Expected at most {RETRY_BACKOFFS_MAX} job types with a retry back-off in a tenant. Delete one first"
        )
    } else {
        return Ok(None);
    };
    Ok(Some(Rejection::invalid_argument(reason)))
}
