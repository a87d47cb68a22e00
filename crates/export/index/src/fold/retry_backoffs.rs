//! The policies of job types: retry back-offs and pauses.

use serde_json::json;
use skep_protocol::access::IdSet;
use skep_protocol::{JobPauseIntent, RetryBackoffIntent, values};
use skep_query::{Entity, RetryBackoffColumn as Column, shown_instant};

use super::{Fold, Result, get_or_insert};

/// Folds an event of a policy.
pub(super) fn event(
    fold: &mut Fold,
    intent: RetryBackoffIntent,
    value: &values::RetryBackoff,
) -> Result<()> {
    if intent == RetryBackoffIntent::Deleted {
        return fold.rows.delete(Entity::RetryBackoff, value.policy_key);
    }
    let policy = json!({
        "initialDelay": value.initial_delay,
        "multiplier": value.multiplier,
        "maxDelay": value.max_delay,
    });
    get_or_insert(fold.rows, Entity::RetryBackoff, value.policy_key)?
        .set_text(Column::JobType, &value.job_type)
        .set_text(Column::TenantId, fold.exported.record.tenant.id())
        .set_text(Column::Policy, &policy.to_string());
    Ok(())
}

/// Folds an event of a pause. Both kinds carry the pause.
pub(super) fn pause_event(
    fold: &mut Fold,
    intent: JobPauseIntent,
    pause: &values::JobPause,
) -> Result<()> {
    if intent == JobPauseIntent::Resumed {
        return fold.rows.delete(Entity::RetryBackoff, pause.change_key);
    }
    let tenant = match pause.is_global {
        true => IdSet::WILDCARD,
        false => fold.exported.record.tenant.id(),
    };
    let policy = json!({"since": shown_instant(pause.time), "isGlobal": pause.is_global});
    get_or_insert(fold.rows, Entity::RetryBackoff, pause.change_key)?
        .set_text(Column::JobType, &pause.job_type)
        .set_text(Column::TenantId, tenant)
        .set_text(Column::Policy, &policy.to_string());
    Ok(())
}
