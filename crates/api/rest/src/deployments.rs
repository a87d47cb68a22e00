//! Lists deployments, and undoes one. Both ask the deployment partition, not the index.
//!
//! **Invariant**: an undo deletes nothing unless the caller may delete everything. It takes one
//! command for each resource and skips what is withdrawn, so a repetition completes it.

use std::collections::HashMap;

use skep_dispatch::feature_gate;
use skep_gateway::commands::dry_runs;
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::preview::{DeployedKind, DeployedVersion, Preview};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Command, Feature, ResourceDeletionIntent, ResourceIntent, Tenant, values};
use skep_query::{Condition, Entity, Test};

use crate::asked::{Asked, Json};
use crate::dry_runs::{DRY_RUN, is_wanted};
use crate::problem::Problem;
use crate::shape::{Key, answers};

answers! {
    /// Deployments of the caller's tenants, the newest first.
    Deployments {
        items: Vec<ListedDeployment>,
        /// Whether there are older ones. Ask for them with the last key as `before`.
        is_truncated: bool,
    }
    /// A deployment that has created versions.
    ListedDeployment {
        deployment_key: Key,
        tenant_id: String,
        /// Null if the audit log no longer has it.
        deployment_time: Option<String>,
        /// Whether all its resources are withdrawn.
        is_undone: bool,
        resources: Vec<ListedResource>,
    }
    /// A version that a deployment has created.
    ListedResource {
        /// `PROCESS`, `DECISION_REQUIREMENTS`, `DECISION`, `FORM` or `RESOURCE`.
        resource_type: &'static str,
        resource_key: Key,
        resource_id: String,
        version: i32,
        version_tag: Option<String>,
        is_withdrawn: bool,
        /// The version that is the latest without this one.
        replacement_version: Option<i32>,
        /// The same among the versions with its tag.
        tag_replacement_version: Option<i32>,
    }
}

/// Lists deployments.
pub async fn list(asked: Asked, (): ()) -> Result<Json<Deployments>, Problem> {
    let before = match asked.query("before") {
        None => i64::MAX,
        Some(text) => text.parse().map_err(|_| {
            Problem::invalid_argument(format!(
                "The parameter 'before' is '{text}', but must be the key of a deployment"
            ))
        })?,
    };
    let found = deployed_before(&asked, before).await?;
    Ok(Json(Deployments {
        items: listed(&asked, &found.deployed).await,
        is_truncated: found.is_truncated,
    }))
}

/// Deletes all that a deployment has created. A dry run answers the deployment as it is.
pub async fn withdraw(asked: Asked, (): ()) -> Result<Json<ListedDeployment>, Problem> {
    let key = asked.key()?;
    let mut versions = deployed_before(&asked, key.saturating_add(1))
        .await?
        .deployed;
    versions.retain(|it| it.deployment_key == key);
    for version in &versions {
        if let Some(permission) = deletion_permission(version) {
            (asked.caller).require(ResourceType::Resource, permission, &version.id)?;
        }
    }
    if !is_wanted(&asked.query, &[DRY_RUN])? {
        // Processes come first, so that no instance starts whose decisions or forms are gone.
        for version in &mut versions {
            if !version.is_withdrawn && deletion_permission(version).is_some() {
                delete(&asked, version.key).await?;
            }
            version.is_withdrawn = true;
        }
    }
    let deployment = listed(&asked, &versions).await.pop();
    deployment.map(Json).ok_or_else(|| {
        Problem::not_found(format!(
            "There is no deployment with the key '{key}', or it has changed nothing. 'skep deployments' lists the keys"
        ))
    })
}

/// A decision has none: it is deleted with its graph.
fn deletion_permission(version: &DeployedVersion) -> Option<Permission> {
    match version.kind() {
        DeployedKind::Process => Some(Permission::DeleteProcess),
        DeployedKind::DecisionRequirements => Some(Permission::DeleteDrd),
        DeployedKind::Decision => None,
        DeployedKind::Form => Some(Permission::DeleteForm),
        DeployedKind::Resource => Some(Permission::DeleteResource),
    }
}

async fn delete(asked: &Asked, resource_key: i64) -> Result<(), Problem> {
    let deletion = values::ResourceDeletion {
        resource_key,
        can_drain: true,
        is_undo: true,
        ..Default::default()
    };
    let (key, terms) = (skep_protocol::Key(resource_key), asked.terms());
    let command = terms.sign(Command::new(key, ResourceDeletionIntent::Delete, deletion));
    let deleted = (asked.gateway).on_partition(DEPLOYMENT_PARTITION, &command, terms.deadline);
    deleted.await?;
    Ok(())
}

async fn deployed_before(asked: &Asked, deployment_key: i64) -> Result<Preview, Problem> {
    let bound = values::Resource {
        deployment_key,
        ..Default::default()
    };
    let (brokers, terms) = (&*asked.gateway.brokers, asked.terms());
    let what = "Listing or undoing deployments";
    feature_gate::check(brokers.feature_level(), Feature::Rollbacks, what)
        .map_err(skep_gateway::failure::Failure::from)?;
    let query = terms.sign(Command::new(
        skep_protocol::Key::NONE,
        ResourceIntent::Fetch,
        bound,
    ));
    Ok(dry_runs::on_partition(brokers, DEPLOYMENT_PARTITION, &query, terms.deadline).await?)
}

async fn listed(asked: &Asked, versions: &[DeployedVersion]) -> Vec<ListedDeployment> {
    let deployments =
        Vec::from_iter(versions.chunk_by(|a, b| a.deployment_key == b.deployment_key));
    let keys = Vec::from_iter(deployments.iter().map(|it| it[0].deployment_key));
    let mut times = times(asked, &keys).await;
    let listed = deployments.iter().map(|versions| ListedDeployment {
        deployment_key: Key(versions[0].deployment_key),
        tenant_id: Tenant::from_stored(&versions[0].tenant).id().to_owned(),
        deployment_time: times.remove(&versions[0].deployment_key),
        is_undone: versions.iter().all(|it| it.is_withdrawn),
        resources: versions.iter().map(resource).collect(),
    });
    listed.collect()
}

fn resource(version: &DeployedVersion) -> ListedResource {
    ListedResource {
        resource_type: version.kind().name(),
        resource_key: Key(version.key),
        resource_id: version.id.clone(),
        version: version.version,
        version_tag: Some(version.version_tag.clone()).filter(|tag| !tag.is_empty()),
        is_withdrawn: version.is_withdrawn,
        replacement_version: version.replacement,
        tag_replacement_version: version.tag_replacement,
    }
}

/// Only the audit log has the times. Its failure must not prevent an undo.
async fn times(asked: &Asked, keys: &[i64]) -> HashMap<i64, String> {
    const FIELD: &str = "deploymentKey";
    let among = Test::OneOf(keys.iter().map(|key| (*key).into()).collect());
    let condition = Condition::Field(FIELD.to_owned(), among);
    let indexes = asked.indexes().of_tenants();
    let rows = indexes.some(Entity::AuditLog, condition, keys.len()).await;
    let rows = rows.unwrap_or_default().into_iter();
    rows.filter_map(|row| Some((row.key(FIELD)?, row.text("timestamp")?.to_owned())))
        .collect()
}
