//! Deployment and deletion of resources. The first partition processes them and distributes them.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Deployment, DeploymentResource, ResourceDeletion};
use skep_protocol::{Command, DeploymentIntent, Feature, Key, RecordValue, ResourceDeletionIntent};
use skep_query::{Condition, Entity, Search};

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
        RecordValue::Deployment(created) => Ok((event.key, created)),
        _ => Err(Failure::unexpected_answer("CREATE", &event)),
    }
}

/// Deletes a process, a decision requirements graph, a form, or another file. A process with running
/// instances is gone when the last one has ended; with `and_history`, so are its ended instances, or
/// the evaluations of the decisions.
pub async fn delete(
    gateway: &Gateway,
    key: i64,
    and_history: bool,
    terms: Terms,
) -> Result<(), Failure> {
    let mut deletion = ResourceDeletion {
        resource_key: key,
        can_drain: gateway
            .brokers
            .feature_level()
            .supports(Feature::DrainingDeletion),
        ..ResourceDeletion::default()
    };
    if and_history {
        let instances = Entity::ProcessInstance;
        deletion.instance_history = search(instances, "processDefinitionKey", key);
        let evaluations = Entity::DecisionInstance;
        deletion.decision_history = search(evaluations, "decisionRequirementsKey", key);
    }
    let command = Command::new(Key(key), ResourceDeletionIntent::Delete, deletion);
    gateway.on_referred(command, terms).await.map(drop)
}

/// The search for the history of a resource, as batch operations have it.
fn search(entity: Entity, field: &str, key: i64) -> String {
    let search = Search {
        entity: entity.schema().name.to_owned(),
        condition: Condition::is(field, key),
        sort: Vec::new(),
        after: None,
        before: None,
        limit: 0,
        skip: 0,
        also: Vec::new(),
    };
    // A search has a JSON form.
    serde_json::to_string(&search).unwrap_or_default()
}
