//! The phase of each job: why it has not ended. Its state cannot tell, since that names the last
//! event.

use skep_protocol::{IncidentIntent, Intent, JobIntent, RecordValue};
use skep_query::{Entity, IncidentColumn, JobColumn as Column, enums};

use super::choices::choice;
use super::{Fold, Result};
use crate::memory::NULL;

const WAITING: i64 = choice(enums::JOB_PHASE, "WAITING");
const ACTIVATED: i64 = choice(enums::JOB_PHASE, "ACTIVATED");
const BACKING_OFF: i64 = choice(enums::JOB_PHASE, "BACKING_OFF");
const INCIDENT: i64 = choice(enums::JOB_PHASE, "INCIDENT");
const SUSPENDED: i64 = choice(enums::JOB_PHASE, "SUSPENDED");

/// Folds any event.
pub(super) fn event(fold: &mut Fold) -> Result<()> {
    let (record, key) = (fold.exported.record, fold.key());
    match (record.intent, &record.value) {
        (Intent::Job(intent), RecordValue::Job(job)) => {
            use JobIntent as I;
            let phase = match intent {
                I::Failed if job.recurring_time >= 0 => {
                    return set(fold, key, BACKING_OFF, job.recurring_time);
                }
                I::Created
                | I::Failed
                | I::TimedOut
                | I::Yielded
                | I::Resumed
                | I::RecurredAfterBackoff => WAITING,
                I::Suspended => SUSPENDED,
                I::Completed | I::Canceled | I::ErrorThrown => NULL,
                _ => return Ok(()),
            };
            set(fold, key, phase, NULL)
        }
        (_, RecordValue::JobBatch(batch)) => batch
            .jobs
            .iter()
            .try_for_each(|job| set(fold, job.key, ACTIVATED, NULL)),
        (Intent::Incident(IncidentIntent::Created), RecordValue::Incident(incident))
            if incident.job_key > 0 =>
        {
            set(fold, incident.job_key, INCIDENT, NULL)
        }
        (Intent::Incident(IncidentIntent::Resolved), _) => incident_resolved(fold, key),
        _ => Ok(()),
    }
}

fn incident_resolved(fold: &mut Fold, key: i64) -> Result<()> {
    let incident = fold.rows.get(Entity::Incident, key)?;
    // The incident of a cancelled job is resolved too.
    if let Some(job) = incident.and_then(|row| row.number(IncidentColumn::JobKey))
        && let Some(mut row) = fold.rows.get(Entity::Job, job)?
        && row.number(Column::EndTime).is_none()
    {
        row.set(Column::Phase, WAITING);
    }
    Ok(())
}

fn set(fold: &mut Fold, job: i64, phase: i64, backoff_end: i64) -> Result<()> {
    if let Some(mut row) = fold.rows.get(Entity::Job, job)? {
        row.set(Column::Phase, phase)
            .set(Column::BackoffEndTime, backoff_end);
    }
    Ok(())
}
