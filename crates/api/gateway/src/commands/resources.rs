//! Deployment and deletion of resources. The first partition processes them and distributes them.

use skep_dispatch::QueryError;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{BatchOperationType, Deployment, DeploymentResource, ResourceDeletion};
use skep_protocol::{
    Command, DeploymentIntent, Key, RecordValue, RejectionType, ResourceDeletionIntent, Tenant,
};
use skep_query::{Answer, Condition, Entity, Question, Search};
use tokio::time::timeout_at;
use tracing::warn;

use super::{Gateway, Terms, check_name};
use crate::failure::Failure;

/// Deploys resources together. Returns the deployment with its key.
pub async fn deploy(
    gateway: &Gateway,
    resources: Vec<DeploymentResource>,
    terms: Terms,
) -> Result<(Key, Deployment), Failure> {
    for resource in &resources {
        check_name("name of a resource", &resource.resource_name)?;
    }
    let deployment = Deployment {
        resources,
        is_readable: true,
        ..Deployment::default()
    };
    let command = terms.sign(Command::new(
        Key::NONE,
        DeploymentIntent::Create,
        deployment,
    ));
    let deployed = gateway.on_partition(DEPLOYMENT_PARTITION, &command, terms.deadline);
    let event = deployed.await?;
    match event.value {
        RecordValue::Deployment(created) => {
            // Stock clients show no warnings.
            for warning in &created.warnings {
                warn!(deployment = event.key.0, "{warning}");
            }
            Ok((event.key, created))
        }
        _ => Err(Failure::unexpected_answer("CREATE", &event)),
    }
}

/// Deletes a process, a decision requirements graph, a form, or another file. A process with running
/// instances is gone when the last one has ended; with `and_history`, so are its ended instances, or
/// the evaluations of the decisions. Returns the batch operation for these, if it begins at once.
pub async fn delete(
    gateway: &Gateway,
    key: i64,
    and_history: bool,
    terms: Terms,
) -> Result<Option<(i64, BatchOperationType)>, Failure> {
    let mut deletion = ResourceDeletion {
        resource_key: key,
        can_drain: true,
        ..ResourceDeletion::default()
    };
    if and_history {
        let instances = Entity::ProcessInstance;
        deletion.instance_history = search(instances, "processDefinitionKey", key);
        let evaluations = Entity::DecisionInstance;
        deletion.decision_history = search(evaluations, "decisionRequirementsKey", key);
    }
    let command = |deletion| {
        terms.sign(Command::new(
            Key(key),
            ResourceDeletionIntent::Delete,
            deletion,
        ))
    };
    let mut answer = gateway
        .on_entity(&command(deletion.clone()), terms.deadline)
        .await;
    if and_history
        && matches!(&answer, Err(Failure::Rejected { rejection, .. }) if rejection.rejection_type == RejectionType::NotFound)
        && let Some(tenant) = find_deleted(gateway, &mut deletion, &terms).await?
    {
        answer = gateway
            .on_entity(&command(deletion).in_tenant(tenant), terms.deadline)
            .await;
    }
    let RecordValue::ResourceDeletion(deleted) = answer?.value else {
        return Ok(None);
    };
    let kind = match deleted.is_decision() {
        true => BatchOperationType::DeleteDecisionInstance,
        false => BatchOperationType::DeleteProcessInstance,
    };
    Ok(deleted.batch_operation_key.map(|key| (key, kind)))
}

/// Adds the type and id of a deleted definition of the caller's tenants, and returns its tenant.
async fn find_deleted(
    gateway: &Gateway,
    deletion: &mut ResourceDeletion,
    terms: &Terms,
) -> Result<Option<Tenant>, Failure> {
    let Some(queries) = gateway.brokers.queries() else {
        return Ok(None);
    };
    let unanswered = |reason: &dyn std::fmt::Display| {
        Failure::TimedOut(format!(
            "the search for the deleted resource failed ({reason}); try again"
        ))
    };
    for (entity, key, id) in [
        (
            Entity::ProcessDefinition,
            "processDefinitionKey",
            "processDefinitionId",
        ),
        (
            Entity::DecisionRequirements,
            "decisionRequirementsKey",
            "decisionRequirementsId",
        ),
    ] {
        let question = Question::Search(Search {
            limit: 1,
            ..by_key(entity, key, deletion.resource_key)
        });
        let answer = timeout_at(terms.deadline, queries.ask(DEPLOYMENT_PARTITION, &question)).await;
        let found = match answer.map_err(|late| unanswered(&late))? {
            Ok(Answer::Found(found)) => found,
            Ok(_) | Err(QueryError::Disabled) => return Ok(None),
            Err(error) => return Err(unanswered(&error)),
        };
        if let Some(item) = found.items.first() {
            let row: serde_json::Value = serde_json::from_str(&item.json).unwrap_or_default();
            deletion.is_decision = Some(entity == Entity::DecisionRequirements);
            deletion.resource_id = row[id].as_str().map(str::to_owned);
            let tenant = row["tenantId"]
                .as_str()
                .and_then(|id| Tenant::parse(id).ok());
            return Ok(tenant.filter(|it| {
                terms
                    .rights
                    .as_ref()
                    .is_none_or(|rights| rights.has_tenant(it))
            }));
        }
    }
    Ok(None)
}

/// The search for the history of a resource, as batch operations have it.
fn search(entity: Entity, field: &str, key: i64) -> String {
    // A search has a JSON form.
    serde_json::to_string(&by_key(entity, field, key)).unwrap_or_default()
}

fn by_key(entity: Entity, field: &str, key: i64) -> Search {
    Search {
        entity: entity.schema().name.to_owned(),
        condition: Condition::is(field, key),
        sort: Vec::new(),
        after: None,
        before: None,
        limit: 0,
        skip: 0,
        also: Vec::new(),
    }
}
