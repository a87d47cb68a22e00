//! Explains why a caller may, or may not, do something.

use skep_identity::{
    Checks, Directory, Explanation, Kind, Owner, Principal, Question, impossible_id, needs_wildcard,
};
use skep_protocol::access::{IdSet, Permission, ResourceType, Task};
use skep_protocol::{ActorKind, Tenant};
use skep_query::Entity;

use super::bodies::{Authorization, AuthorizationRequest, Body, one_of};
use super::searches::in_turn;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Document, answers, requests};

requests! {
    /// A caller, and what it wants to do.
    AccessQuestion {
        /// `USER`, which is the default, or `CLIENT`.
        owner_type: Option<String>,
        /// By default the client itself. Others need AUTHORIZATION `READ` on `*`.
        owner_id: Option<String>,
        /// The groups in the owner's token.
        groups: Vec<String>,
        /// The claims of the owner's token, for mapping rules.
        claims: Document,
        resource_type: String,
        permission_type: String,
        /// By default `*`.
        resource_id: Option<String>,
        tenant_id: Option<String>,
    }
}

answers! {
    /// A decision, with its reasons.
    AccessExplanation {
        allowed: bool,
        reason: String,
        authorizations_enabled: bool,
        multi_tenancy_enabled: bool,
        /// Each is sufficient.
        grants: Vec<GrantChain>,
        /// From the caller to the tenant.
        tenant_chain: Vec<OwnerReference>,
        memberships: Vec<OwnerReference>,
        /// Groups and roles that have the missing permission. It needs AUTHORIZATION `READ` on `*`.
        sufficient_owners: Vec<OwnerReference>,
    }
    /// An authorization, and the memberships from the caller to its owner.
    GrantChain { chain: Vec<OwnerReference>, authorization: Authorization }
    /// A user, client, mapping rule, group, role or tenant.
    OwnerReference { r#type: &'static str, id: String }
}

fn require_reader(asked: &Asked) -> Result<(), Problem> {
    Ok(asked.caller.require(
        ResourceType::Authorization,
        Permission::Read,
        IdSet::WILDCARD,
    )?)
}

pub async fn explain(
    asked: Asked,
    request: AccessQuestion,
) -> Result<Json<AccessExplanation>, Problem> {
    let resource_type = one_of(
        "resourceType",
        &request.resource_type,
        ResourceType::ALL,
        ResourceType::name,
    )?;
    let permission = one_of(
        "permissionType",
        &request.permission_type,
        resource_type.permissions(),
        Permission::name,
    )?;
    let directory = asked.gateway.directory.refresh().await?;
    let principal = principal(&asked, &request, &directory)?;
    let id = request
        .resource_id
        .filter(|id| !id.is_empty() && !needs_wildcard(resource_type, permission))
        .unwrap_or_else(|| IdSet::WILDCARD.to_owned());
    if let Some(reason) = impossible_id(resource_type, &id) {
        return Err(Problem::invalid_argument(reason));
    }
    let task = match (resource_type, id.parse()) {
        (ResourceType::UserTask, Ok(key)) => Some((
            key,
            asked.indexes().known(Entity::UserTask, key, &[]).await?,
        )),
        _ => None,
    };
    let tenant = task
        .as_ref()
        .map_or(request.tenant_id.as_deref(), |(_, row)| {
            row.text("tenantId")
        });
    let tenant = tenant
        .map(Tenant::parse)
        .transpose()
        .map_err(|error| Problem::invalid_argument(error.to_string()))?;
    in_turn(move || {
        let candidates = |field| {
            task.as_ref()
                .map(|(_, row)| row.texts(field))
                .unwrap_or_default()
        };
        let (users, groups) = (candidates("candidateUsers"), candidates("candidateGroups"));
        let task = task.as_ref().map(|(key, row)| Task {
            key: *key,
            process_id: row.text("processDefinitionId").unwrap_or_default(),
            assignee: row.text("assignee").unwrap_or_default(),
            candidate_users: &users,
            candidate_groups: &groups,
        });
        let question = Question {
            resource_type,
            permission,
            resource_id: &id,
            task,
            tenant: tenant.as_ref(),
        };
        let checks = asked.gateway.config.checks;
        let mut explanation = directory.explain(&principal, checks, &question);
        if require_reader(&asked).is_err() {
            explanation.sufficient.clear();
        }
        Ok(Json(answer(&principal, checks, &question, &explanation)))
    })
    .await
}

/// The caller that a request is about.
fn principal(
    asked: &Asked,
    request: &AccessQuestion,
    directory: &Directory,
) -> Result<Principal, Problem> {
    let kinds = [ActorKind::User, ActorKind::Client];
    let kind = one_of(
        "ownerType",
        request.owner_type.as_deref().unwrap_or("USER"),
        &kinds,
        ActorKind::name,
    )?;
    let has_token = !request.groups.is_empty() || request.claims.0.is_some();
    let id = request.owner_id.as_ref().filter(|id| !id.is_empty());
    if let Some(own) = asked.caller.principal()
        && !has_token
        && id.is_none_or(|id| (kind, id) == (own.kind, &own.id))
    {
        return Ok(Principal::clone(own));
    }
    require_reader(asked)?;
    let id = id.ok_or_else(|| Problem::invalid_argument("No ownerId provided"))?;
    let external = &asked.gateway.directory.external;
    if kind == ActorKind::User
        && !external.users.contains(id)
        && directory.get(Kind::User, id).is_none()
    {
        return Err(Problem::not_found(format!("There is no user '{id}'")));
    }
    if !request.groups.is_empty() && !external.groups {
        return Err(Problem::invalid_argument(
            "Groups do not come from tokens in this cluster. Leave out groups",
        ));
    }
    Ok(Principal {
        kind,
        id: id.clone(),
        token_groups: external.groups.then(|| request.groups.clone()),
        claims: serde_json::from_str(&request.claims.text()).unwrap_or_default(),
    })
}

fn answer(
    caller: &Principal,
    checks: Checks,
    question: &Question<'_>,
    explanation: &Explanation<'_>,
) -> AccessExplanation {
    let references = |owners: &[Owner<'_>]| {
        Vec::from_iter(owners.iter().map(|&(kind, id)| OwnerReference {
            r#type: kind.name(),
            id: id.to_owned(),
        }))
    };
    let (id, on) = (&caller.id, question.resource_type);
    let wanted = format!("{} on {on} '{}'", question.permission, question.resource_id);
    let mut reason = match (checks.authorizations, explanation.has_permission) {
        (false, _) => "Authorizations are disabled, so no permission is needed.".to_owned(),
        (true, true) => format!("'{id}' has the permission {wanted}."),
        (true, false) => format!("No authorization gives '{id}' the permission {wanted}."),
    };
    match question.tenant {
        Some(_) if !explanation.has_tenant && !checks.tenants => {
            reason += " Multi-tenancy is disabled, so requests can name only <default>."
        }
        Some(tenant) if !explanation.has_tenant => {
            reason += &format!(" '{id}' is not a member of tenant '{tenant}'.")
        }
        None if checks.tenants => reason += " No tenant was given, so no membership was checked.",
        _ => {}
    }
    let grants = explanation.grants.iter().map(|grant| GrantChain {
        chain: references(&grant.chain),
        authorization: AuthorizationRequest::show(grant.authorization),
    });
    AccessExplanation {
        allowed: explanation.has_permission && explanation.has_tenant,
        reason,
        authorizations_enabled: checks.authorizations,
        multi_tenancy_enabled: checks.tenants,
        grants: grants.collect(),
        tenant_chain: references(&explanation.tenant_chain),
        memberships: references(&explanation.memberships),
        sufficient_owners: references(&explanation.sufficient),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use skep_gateway::access::Rule;

    #[test]
    fn what_a_route_needs_on_the_wildcard_is_explained_for_the_wildcard() {
        for route in crate::routes::table() {
            if let Rule::All(on, permission) = route.rule {
                // A job type spans all processes. Other routes need its permission on one process.
                let is_job_type =
                    route.name().contains("/job-types/") && on != ResourceType::System;
                // Likewise, that list spans all resources.
                let is_list_of_deployments = route.name() == "GET /v2/deployments";
                assert_eq!(
                    needs_wildcard(on, permission),
                    !is_job_type && !is_list_of_deployments,
                    "{}",
                    route.name()
                );
            }
        }
        assert!(needs_wildcard(ResourceType::Resource, Permission::Create));
        assert!(!needs_wildcard(ResourceType::Resource, Permission::Read));
    }
}
