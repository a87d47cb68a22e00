//! Counts the work that an in-place restore would drop, in the indexes of the running cluster.

use std::collections::BTreeMap;

use skep_admin::instances::InstanceKey;
use skep_admin::{Dropped, DroppedWork};
use skep_query::{Condition, Entity, Test};

use crate::problem::Problem;
use crate::search::{Indexes, counted};

/// Rows and keys in the result, which must fit into a node message.
const LISTED_MAX: usize = 1_000;
const BY_PROCESS: &[&str] = &["tenantId", "processDefinitionId"];
const BY_TENANT: &[&str] = &["tenantId"];

/// What to count, by which fields, and where the number goes.
type Column = (
    Entity,
    Condition,
    &'static [&'static str],
    fn(&mut DroppedWork) -> &mut u64,
);

fn after(field: &str, time_ms: u64) -> Condition {
    let first = time_ms.cast_signed().saturating_add(1);
    Condition::Field(field.to_owned(), Test::Between(Some(first), None))
}

fn audited(operation: &str, entity: &str, time_ms: u64) -> Condition {
    after("timestamp", time_ms)
        .and(Condition::is("operationType", operation))
        .and(Condition::is("entityType", entity))
        .and(Condition::is("result", "SUCCESS"))
        .and(Condition::is("category", "DEPLOYED_RESOURCES"))
}

#[rustfmt::skip]
fn columns(time_ms: u64) -> [Column; 6] {
    let after = |field| after(field, time_ms);
    let completed = |field| after(field).and(Condition::is("state", "COMPLETED"));
    let ended = after("endDate").and(!after("startDate"));
    let is_abandoned = Condition::Field("abandonedTimeline".to_owned(), Test::Exists);
    let deployments = audited("CREATE", "RESOURCE", time_ms).and(!is_abandoned);
    [
        (Entity::ProcessInstance, after("startDate"), BY_PROCESS, |it| &mut it.started_instances),
        (Entity::ProcessInstance, ended, BY_PROCESS, |it| &mut it.ended_instances),
        (Entity::Job, completed("endTime"), BY_PROCESS, |it| &mut it.completed_jobs),
        (Entity::UserTask, completed("completionDate"), BY_PROCESS, |it| &mut it.completed_user_tasks),
        (Entity::Message, after("publicationDate"), BY_TENANT, |it| &mut it.messages),
        (Entity::AuditLog, deployments, BY_TENANT, |it| &mut it.deployments),
    ]
}

/// The work after a time, as far as the indexes still have it.
pub async fn count(indexes: &Indexes, time_ms: u64) -> Result<Dropped, Problem> {
    let indexes = Indexes {
        incomplete: Some(Default::default()),
        ..indexes.clone()
    };
    let mut rows = BTreeMap::new();
    for (entity, condition, by, column) in columns(time_ms) {
        for group in indexes
            .count(entity, counted(entity, condition, by))
            .await?
        {
            let text = |place: usize| Some(group.values.get(place)?.text()?.to_owned());
            let row = rows
                .entry((text(0), text(1)))
                .or_insert_with(|| DroppedWork {
                    tenant_id: text(0).unwrap_or_default(),
                    process_definition_id: text(1),
                    ..DroppedWork::default()
                });
            *column(row) += group.count;
        }
    }
    let erasures = audited("DELETE", "PROCESS_INSTANCE", time_ms);
    let erased = indexes.some(Entity::AuditLog, erasures, LISTED_MAX).await?;
    let keys = erased.iter().filter_map(|row| row.key("entityKey"));
    let is_cut = rows.len() > LISTED_MAX || erased.len() == LISTED_MAX;
    Ok(Dropped {
        work: rows.into_values().take(LISTED_MAX).collect(),
        erased_instance_keys: keys.map(InstanceKey).collect(),
        is_incomplete: is_cut || indexes.incomplete.is_some_and(|it| it.is_noted()),
        archived: None,
    })
}
