//! Limits a batch operation to the rights that its creator has when creating it.

use std::collections::BTreeSet;

use skep_protocol::Tenant;
use skep_protocol::access::{Forbidden, IdSet, Rights};
use skep_protocol::values::BatchOperationCreation;
use skep_query::access::{among, read_permission, visible};
use skep_query::{Condition, Entity, Relation, Test, Value};

use crate::problem::Problem;

/// Returns the filter restricted to what the creator may read, and notes in `creation` what the
/// engine checks for each item.
pub fn restrict(
    rights: &Rights,
    entity: Entity,
    mut filter: Condition,
    creation: &mut BatchOperationCreation,
) -> Result<Condition, Problem> {
    let kind = creation.batch_operation_type();
    kind.require_creation(rights)?;
    let (resource_type, change) = kind.item_permission();
    for permission in [read_permission(entity).1, change] {
        if rights.ids(resource_type, permission).is_empty() {
            rights.require(resource_type, permission, IdSet::WILDCARD)?;
        }
    }
    let permitted = rights.ids(resource_type, change);
    if let IdSet::Only(ids) = permitted {
        creation.permitted_ids = ids.iter().cloned().collect();
        if entity == Entity::DecisionInstance {
            filter = filter.and(without_mixed_evaluations(permitted));
        }
    }
    let mut narrowed = rights.clone();
    if let IdSet::Only(tenants) = &mut narrowed.tenants {
        if let Some(named) = named_tenants(&filter) {
            *tenants = named;
        }
        if tenants.is_empty() {
            return Err(Forbidden::Tenant(Tenant::default()).into());
        }
        for id in tenants.iter() {
            let tenant =
                Tenant::parse(id).map_err(|error| Problem::invalid_argument(error.to_string()))?;
            rights.require_tenant(&tenant)?;
        }
        if tenants.iter().ne([Tenant::DEFAULT_ID]) {
            creation.tenant_ids = tenants.iter().cloned().collect();
        }
    }
    let visible = visible(entity, &narrowed);
    Ok(match visible.is_everything() {
        true => filter,
        false => filter.and(visible),
    })
}

/// An evaluation is deleted with all of its decisions, so a permitted one must not select it if
/// another is not permitted.
fn without_mixed_evaluations(permitted: &IdSet) -> Condition {
    let key = "decisionEvaluationKey";
    let refused = !among("decisionDefinitionId", permitted);
    let evaluation = Relation::new(Entity::DecisionInstance, key, key);
    Condition::Any(vec![
        refused.clone(),
        !Condition::Related(evaluation, Box::new(refused)),
    ])
}

/// The tenants to which a filter limits itself by listing them.
fn named_tenants(filter: &Condition) -> Option<BTreeSet<String>> {
    match filter {
        Condition::All(all) => all.iter().find_map(named_tenants),
        Condition::Field(field, Test::OneOf(ids)) if field == "tenantId" => Some(
            ids.iter()
                .filter_map(Value::text)
                .map(str::to_owned)
                .collect(),
        ),
        _ => None,
    }
}
