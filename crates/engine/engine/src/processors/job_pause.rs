//! JOB_PAUSE: pauses and resumes the activation of a job type, in one tenant or in all.
//!
//! The deployment partition decides, and distributes the change. Jobs that are activated already
//! can still be completed.

use skep_protocol::access::IdSet;
use skep_protocol::values::JobPause;
use skep_protocol::{Command, JobPauseIntent, Key, RecordValue, Rejection};

use crate::behaviours::{distribution, job_pauses};
use crate::limits::JOB_PAUSES_MAX;
use crate::processing::{Processing, Result};
use crate::tables::job_pauses as table;

/// Evaluates a JOB_PAUSE command: a client's, or a distributed one, which has a key.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::JobPause(requested) = &command.value else {
        unreachable!("a JOB_PAUSE command carries a pause");
    };
    if command.key.is_some() {
        job_pauses::apply(p, command.key, requested)?;
        return distribution::acknowledge(p, command);
    }
    let mut change = JobPause {
        tenant: match requested.is_global {
            true => String::new(),
            false => p.tenant.stored().to_owned(),
        },
        is_paused: command.intent == JobPauseIntent::Pause.into(),
        time: p.now(),
        ..requested.clone()
    };
    let current = table::get(p.txn, &change)?;
    let latest = current.as_ref().map_or(0, |it| it.change_key);
    let current = current.filter(|it| it.is_paused);
    let (event, refusal) = match (change.is_paused, current) {
        (true, Some(current)) => {
            p.leave_no_trace();
            p.respond(Key::NONE, JobPauseIntent::Paused, current);
            return Ok(());
        }
        (true, None) => (JobPauseIntent::Paused, invalid(p, &change)?),
        (false, Some(_)) => (JobPauseIntent::Resumed, None),
        (false, None) => (JobPauseIntent::Resumed, Some(not_paused(p, &change)?)),
    };
    if let Some(rejection) = refusal {
        p.reject(command, rejection);
        return Ok(());
    }
    let key = p.next_key()?;
    // Volumes that were rolled back may have merged a change before their keys have jumped.
    change.change_key = key.0.max(latest + 1);
    job_pauses::apply(p, key, &change)?;
    p.respond(key, event, change.clone());
    job_pauses::distribute(p, key, &change)
}

fn invalid(p: &Processing, pause: &JobPause) -> Result<Option<Rejection>> {
    let others = table::in_scope(p.txn, pause)?;
    let reason = if pause.job_type.trim().is_empty() {
        "Expected a job type, but it is blank".to_owned()
    } else if others.iter().filter(|it| it.is_paused).count() >= JOB_PAUSES_MAX {
        format!("Expected at most {JOB_PAUSES_MAX} paused job types. Resume one first")
    } else {
        return Ok(None);
    };
    Ok(Some(Rejection::invalid_argument(reason)))
}

fn not_paused(p: &mut Processing, change: &JobPause) -> Result<Rejection> {
    let lead = format!("Expected to resume job type '{}'", change.job_type);
    if change.is_global {
        let reason = format!("{lead} in all tenants, but it has no such pause");
        return Ok(Rejection::not_found(reason));
    }
    let lead = format!("{lead} in tenant '{}'", p.tenant);
    Ok(match job_pauses::tenants(p, &change.job_type)? {
        Some(IdSet::All) => Rejection::invalid_state(format!(
            "{lead}, but it is paused in all tenants. Resume it in all of them"
        )),
        _ => Rejection::not_found(format!("{lead}, but it is not paused there")),
    })
}
