//! Pauses of job types. They are few, so they are kept in memory: an activation costs no read.
//!
//! **Invariant**: of two changes, the one with the greater key counts, in whichever order they
//! arrive. After a restore, each partition may know another one, and all end with the latest.

use std::collections::BTreeMap;

use skep_protocol::access::IdSet;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Facts, JobPause};
use skep_protocol::{Command, FactsIntent, JobPauseIntent, Key, Tenant};

use crate::behaviours::{channel, distribution};
use crate::limits::JOB_PAUSES_MAX;
use crate::processing::{Processing, Result};
use crate::tables::job_pauses;

/// The tenants in which a job type is paused, if it is in any.
pub(crate) fn tenants<'a>(p: &'a mut Processing, job_type: &str) -> Result<Option<&'a IdSet>> {
    if p.remembered.job_pauses.is_none() {
        let mut known = BTreeMap::<String, Vec<JobPause>>::new();
        for pause in job_pauses::all(p.txn)?
            .into_iter()
            .filter(|it| it.is_paused)
        {
            known.entry(pause.job_type.clone()).or_default().push(pause);
        }
        let ids = |pauses: Vec<JobPause>| match pauses.iter().any(|it| it.is_global) {
            true => IdSet::All,
            false => IdSet::Only(pauses.iter().map(|it| tenant(it).id().to_owned()).collect()),
        };
        let known = known.into_iter().map(|(name, pauses)| (name, ids(pauses)));
        p.remembered.job_pauses = Some(known.collect());
    }
    Ok(p.remembered
        .job_pauses
        .as_ref()
        .and_then(|all| all.get(job_type)))
}

fn tenant(pause: &JobPause) -> Tenant {
    Tenant::from_stored(&pause.tenant)
}

/// Stores a change from another timeline, unless a later one is known.
pub(crate) fn merge(p: &mut Processing, change: &JobPause) -> Result<()> {
    // Without a key, the events get no audit entry: the other timeline has one.
    if !apply(p, Key::NONE, change)? {
        return Ok(());
    }
    if p.config.partition == DEPLOYMENT_PARTITION {
        let key = p.next_key()?;
        return distribute(p, key, change);
    }
    let facts = Facts {
        job_pauses: vec![change.clone()],
        ..Facts::default()
    };
    let command = Command::new(Key::NONE, FactsIntent::Merge, facts);
    channel::send(p, DEPLOYMENT_PARTITION, command)
}

/// Stores a change unless a later one is known, and returns whether it did. `key` is that of its
/// events.
pub(crate) fn apply(p: &mut Processing, key: Key, change: &JobPause) -> Result<bool> {
    let before = job_pauses::get(p.txn, change)?;
    if before
        .as_ref()
        .is_some_and(|it| it.change_key >= change.change_key)
    {
        return Ok(false);
    }
    if before.is_none() {
        forget_oldest_resumption(p, change)?;
    }
    job_pauses::put(p.txn, change);
    p.remembered.job_pauses = None;
    p.tenant = tenant(change);
    if let Some(ended) = before.filter(|it| it.is_paused) {
        p.event(key, JobPauseIntent::Resumed, ended);
        p.outcome.resumes_jobs = true;
    }
    if change.is_paused {
        p.event(key, JobPauseIntent::Paused, change.clone());
    }
    Ok(true)
}

fn forget_oldest_resumption(p: &mut Processing, like: &JobPause) -> Result<()> {
    let all = job_pauses::in_scope(p.txn, like)?;
    let resumptions = all.iter().filter(|it| !it.is_paused);
    if let Some(oldest) = resumptions.min_by_key(|it| it.change_key)
        && all.len() >= JOB_PAUSES_MAX
    {
        job_pauses::delete(p.txn, oldest);
    }
    Ok(())
}

/// Sends a change from the deployment partition to the others.
pub(crate) fn distribute(p: &mut Processing, key: Key, change: &JobPause) -> Result<()> {
    let intent = match change.is_paused {
        true => JobPauseIntent::Pause,
        false => JobPauseIntent::Resume,
    };
    let others = distribution::others(p)?;
    distribution::distribute(p, &Command::new(key, intent, change.clone()), &others)
}
