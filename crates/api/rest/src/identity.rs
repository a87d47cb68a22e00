//! The routes of users, groups, roles, tenants, mapping rules and authorizations.

mod bodies;
mod entities;
mod explanation;
mod own;
mod password;
mod schemas;
mod searches;

use std::sync::Arc;

use axum::http::Method;
use skep_gateway::access::Rule;
use skep_identity::{Directory, Kind};
use skep_protocol::IdentityIntent;
use skep_protocol::access::Permission::{Create, Delete, Read, Update};
use skep_protocol::access::ResourceType;

use self::bodies::{
    AuthorizationRequest, Body, GroupRequest, MappingRuleRequest, RoleRequest, TenantRequest,
    UserRequest,
};
use crate::asked::Asked;
use crate::identity::schemas::IdentitySearch;
use crate::problem::Problem;
use crate::route::Route;

/// The path of a kind's collection, and the field that has its id.
const fn names(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::User => ("users", "username"),
        Kind::Client => ("clients", "clientId"),
        Kind::MappingRule => ("mapping-rules", "mappingRuleId"),
        Kind::Group => ("groups", "groupId"),
        Kind::Role => ("roles", "roleId"),
        Kind::Tenant => ("tenants", "tenantId"),
        Kind::Authorization => ("authorizations", "authorizationKey"),
        Kind::Marker | Kind::Unspecified => panic!("this kind has no routes"),
    }
}

fn resource_type(kind: Kind) -> ResourceType {
    ResourceType::from_name(kind.name()).expect("every stored kind is a resource type")
}

/// The latest directory, for a request about this kind.
async fn directory(asked: &Asked, kind: Kind) -> Result<Arc<Directory>, Problem> {
    check_enabled(asked, kind)?;
    Ok(asked.gateway.directory.refresh().await?)
}

fn check_enabled(asked: &Asked, kind: Kind) -> Result<(), Problem> {
    match kind == Kind::Tenant && !asked.gateway.config.tenants_api {
        true => Err(Problem::forbidden(
            "The routes of tenants are disabled by camunda.security.multiTenancy.apiEnabled",
        )),
        false => Ok(()),
    }
}

/// A text of the route table, which is built once.
macro_rules! text {
    ($format:literal) => {
        &*format!($format).leak()
    };
}

#[rustfmt::skip]
fn routes_of<B: Body>() -> Vec<Route> {
    let (kind, on, (all, id)) = (B::KIND, resource_type(B::KIND), names(B::KIND));
    let one = text!("/{all}/{{{id}}}");
    let a = if kind == Kind::Authorization { "an" } else { "a" };
    let mut routes = vec![
        Route::new(Method::POST, text!("/{all}"), Rule::All(on, Create), text!("Create {a} {kind}"), entities::create::<B>),
        Route::new(Method::GET, one, Rule::Path(on, Read), text!("Show {a} {kind}"), entities::show::<B>),
        Route::new(Method::DELETE, one, Rule::Path(on, Delete), text!("Delete {a} {kind}"), entities::delete::<B>),
        Route::new(Method::POST, text!("/{all}/search"), Rule::Filtered(on, Read), text!("Find {kind}s"), move |asked, body| searches::entities(asked, kind, body)).finds_identities(kind),
        match kind {
            Kind::Authorization => Route::new(Method::PUT, one, Rule::Path(on, Update), "Change an authorization", entities::update_authorization),
            _ => Route::new(Method::PUT, one, Rule::Path(on, Update), text!("Change a {kind}"), entities::update::<B>),
        },
    ];
    for &member in kind.members() {
        let (members, member_id) = names(member);
        let path = text!("{one}/{members}/{{{member_id}}}");
        let change = |intent| move |asked, ()| entities::change_membership(asked, intent, kind, member);
        routes.extend([
            Route::new(Method::PUT, path, Rule::Path(on, Update), text!("Add a {member} to a {kind}"), change(IdentityIntent::Create)),
            Route::new(Method::DELETE, path, Rule::Path(on, Update), text!("Remove a {member} from a {kind}"), change(IdentityIntent::Delete)),
            Route::new(Method::POST, text!("{one}/{members}/search"), Rule::Filtered(on, Read), text!("Find the {member}s of a {kind}"), move |asked, body| searches::members(asked, kind, member, body)).finds_members(member),
        ]);
    }
    routes
}

/// All routes about identities.
#[rustfmt::skip]
pub fn routes() -> Vec<Route> {
    let mut routes = vec![
        Route::new(Method::POST, "/setup/user", Rule::Open, "Create the first administrator", entities::set_up),
        Route::new(Method::POST, "/authorizations/explanation", Rule::Authenticated, "Explain why a caller may or may not do something", explanation::explain),
        Route::new(Method::POST, "/groups/{groupId}/roles/search", Rule::Filtered(ResourceType::Group, Read), "Find the roles of a group", searches::roles_of_group).finds_identities(Kind::Role),
        Route::new(Method::GET, "/authentication/me", Rule::Authenticated, "Who the client is", own::me),
        Route::new(Method::GET, "/authentication/me/permissions", Rule::Authenticated, "The client's effective permissions", own::permissions),
        Route::new(Method::PUT, "/authentication/me/password", Rule::Authenticated, "Change the client's own password", password::change),
        Route::new(Method::POST, "/authentication/me/authorizations/search", Rule::Authenticated, "Find the client's authorizations", searches::own_authorizations).finds_own_authorizations(),
    ];
    routes.extend(routes_of::<UserRequest>());
    routes.extend(routes_of::<GroupRequest>());
    routes.extend(routes_of::<RoleRequest>());
    routes.extend(routes_of::<TenantRequest>());
    routes.extend(routes_of::<MappingRuleRequest>());
    routes.extend(routes_of::<AuthorizationRequest>());
    routes
}
