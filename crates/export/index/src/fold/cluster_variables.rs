//! Variables that all processes can read, with their last values.

use skep_protocol::{ClusterVariableIntent as Intent, values};
use skep_query::{ClusterVariableColumn as Column, Entity, enums};

use super::choices::choice;
use super::{Fold, Result, set_or_clear};

const GLOBAL: i64 = choice(enums::CLUSTER_VARIABLE_SCOPE, "GLOBAL");
const TENANT: i64 = choice(enums::CLUSTER_VARIABLE_SCOPE, "TENANT");
const JSON: i64 = choice(enums::CLUSTER_VARIABLE_KIND, "JSON");
const SECRET_REFERENCE: i64 = choice(enums::CLUSTER_VARIABLE_KIND, "SECRET_REFERENCE");

/// Folds an event of a cluster variable.
pub(super) fn event(
    fold: &mut Fold,
    intent: Intent,
    value: &values::ClusterVariable,
) -> Result<()> {
    let key = value.variable_key;
    if intent == Intent::Deleted {
        return fold.rows.delete(Entity::ClusterVariable, key);
    }
    let shown = fold.known.hidden.shown(&value.name, &value.value);
    let is_hidden = i64::from(fold.known.hidden.hides(&value.name));
    let scope = match value.tenant_id.is_empty() {
        true => GLOBAL,
        false => TENANT,
    };
    let kind = match value.kind() {
        values::ClusterVariableKind::Json => JSON,
        values::ClusterVariableKind::SecretReference => SECRET_REFERENCE,
    };
    let mut row = super::get_or_insert(fold.rows, Entity::ClusterVariable, key)?;
    row.set(Column::Scope, scope)
        .set(Column::Kind, kind)
        .set_text(Column::Name, &value.name)
        .set(Column::IsHidden, is_hidden)
        .set_text(Column::Value, &shown)
        .set_text(Column::Metadata, &value.metadata);
    set_or_clear(&mut row, Column::TenantId, &value.tenant_id);
    Ok(())
}
