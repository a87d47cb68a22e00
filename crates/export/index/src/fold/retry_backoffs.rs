//! Retry back-off policies of job types.

use serde_json::json;
use skep_protocol::{RetryBackoffIntent, values};
use skep_query::{Entity, RetryBackoffColumn as Column};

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
