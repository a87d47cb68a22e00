//! What a caller can learn about itself without any permission.

use std::sync::Arc;

use crate::sign_in::has_session;
use skep_identity::{Directory, Kind};
use skep_protocol::ActorKind;
use skep_protocol::access::{IdSet, Permission, ResourceType, Rights, TaskProperty};

use super::bodies::{Body, Tenant, TenantRequest, UserRequest};
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::answers;

answers! {
    /// Who the client is.
    Me {
        username: String,
        display_name: Option<String>,
        email: Option<String>,
        authorized_components: Vec<String>,
        tenants: Vec<Tenant>,
        groups: Vec<String>,
        roles: Vec<String>,
        sales_plan_type: Option<String>,
        c8_links: NoLinks,
        can_logout: bool,
    }
    /// There are none.
    NoLinks {}
    /// What the client may do, and what the cluster checks and manages.
    OwnPermissions {
        authorizations_enabled: bool,
        multi_tenancy_enabled: bool,
        can_change_password: bool,
        manages_users: bool,
        manages_groups: bool,
        tenants_api_enabled: bool,
        permissions: Vec<OwnPermission>,
        resource_types: Vec<Grantable>,
    }
    /// The resources on which the client has a permission.
    OwnPermission {
        resource_type: &'static str,
        permission_type: &'static str,
        resource_ids: Vec<String>,
        resource_property_names: Vec<&'static str>,
    }
    /// The permissions that a resource type has.
    Grantable { resource_type: &'static str, permission_types: Vec<&'static str> }
}

/// Never fails, so that the console also opens while no partition has a leader.
pub fn known_directory(asked: &Asked) -> Arc<Directory> {
    let known = asked
        .caller
        .principal()
        .and_then(|_| asked.gateway.directory.last());
    known.unwrap_or_default()
}

fn rights(asked: &Asked) -> Arc<Rights> {
    asked
        .caller
        .rights()
        .unwrap_or_else(|| Arc::new(Rights::UNRESTRICTED))
}

fn listed(ids: &IdSet) -> Vec<String> {
    match ids {
        IdSet::All => vec![IdSet::WILDCARD.to_owned()],
        IdSet::Only(ids) => ids.iter().cloned().collect(),
    }
}

pub async fn me(asked: Asked, (): ()) -> Result<Json<Me>, Problem> {
    let (directory, principal) = (known_directory(&asked), asked.caller.principal());
    let memberships = principal.map(|principal| directory.memberships(principal));
    let ids = |kind| {
        Vec::from_iter(
            memberships
                .iter()
                .flat_map(|of| of.ids(kind))
                .map(str::to_owned),
        )
    };
    let tenants = match asked.caller.checks().tenants {
        true => ids(Kind::Tenant),
        false => vec![skep_protocol::Tenant::DEFAULT_ID.to_owned()],
    };
    let tenants = tenants
        .iter()
        .filter_map(|id| directory.get(Kind::Tenant, id));
    let user = principal
        .filter(|it| it.kind == ActorKind::User)
        .and_then(|it| directory.get(Kind::User, &it.id));
    let claim = |name| Some(principal?.claims[name].as_str()?.to_owned());
    let (display_name, email) = match user.map(UserRequest::show) {
        Some(user) => (user.name, user.email),
        None => (claim("name"), claim("email")),
    };
    Ok(Json(Me {
        username: asked.user(),
        display_name,
        email,
        authorized_components: listed(
            rights(&asked).ids(ResourceType::Component, Permission::Access),
        ),
        tenants: tenants.map(TenantRequest::show).collect(),
        groups: ids(Kind::Group),
        roles: ids(Kind::Role),
        sales_plan_type: None,
        c8_links: NoLinks {},
        can_logout: has_session(&asked.headers),
    }))
}

pub async fn permissions(asked: Asked, (): ()) -> Result<Json<OwnPermissions>, Problem> {
    let (rights, checks) = (rights(&asked), asked.caller.checks());
    let (mut permissions, mut resource_types) = (Vec::new(), Vec::new());
    for &on in ResourceType::ALL {
        let all = on.permissions().iter().copied();
        resource_types.push(Grantable {
            resource_type: on.name(),
            permission_types: all.clone().map(Permission::name).collect(),
        });
        permissions.extend(all.map(|permission| {
            let is_granted = |it: &&TaskProperty| {
                on == ResourceType::UserTask && rights.has_by_property(permission, **it)
            };
            OwnPermission {
                resource_type: on.name(),
                permission_type: permission.name(),
                resource_ids: listed(rights.ids(on, permission)),
                resource_property_names: TaskProperty::ALL
                    .iter()
                    .filter(is_granted)
                    .map(|it| it.name())
                    .collect(),
            }
        }));
    }
    permissions.retain(|it| !it.resource_ids.is_empty() || !it.resource_property_names.is_empty());
    let external = &asked.gateway.directory.external;
    Ok(Json(OwnPermissions {
        authorizations_enabled: checks.authorizations,
        multi_tenancy_enabled: checks.tenants,
        can_change_password: super::password::stored_user(&asked).is_some(),
        manages_users: external.users != IdSet::All,
        manages_groups: !external.groups,
        tenants_api_enabled: asked.gateway.config.tenants_api,
        permissions,
        resource_types,
    }))
}
