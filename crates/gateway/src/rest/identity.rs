//! Users, groups, roles, tenants, mapping rules and authorizations. Skep has no identity management:
//! searches find nobody but the default tenant, and changes are refused.

use axum::http::Method;
use skep_query::ListRequest;

use super::asked::{Asked, Json, JsonText};
use super::cluster::{Tenant, default_tenant};
use super::problem::Problem;
use super::routes::Route;
use super::shape::answers;
use crate::commands::DEFAULT_TENANT;

answers! {
    /// A page of something that the cluster does not have.
    EmptyPage { items: Vec<Tenant>, page: PageInfo }
    /// There are no authorizations: every client may do everything.
    OwnAuthorizations { items: Vec<Tenant>, page: PageInfo, authorizations_enabled: bool }
    /// Where a page stands.
    PageInfo {
        total_items: u64,
        has_more_total_items: bool,
        start_cursor: Option<String>,
        end_cursor: Option<String>,
    }
}

fn page(items: Vec<Tenant>) -> Json<EmptyPage> {
    let page = PageInfo {
        total_items: items.len() as u64,
        has_more_total_items: false,
        start_cursor: None,
        end_cursor: None,
    };
    Json(EmptyPage { items, page })
}

async fn nobody(_: Asked, (): ()) -> Result<Json<EmptyPage>, Problem> {
    Ok(page(Vec::new()))
}

/// Searches the client's own authorizations.
pub async fn own_authorizations(_: Asked, (): ()) -> Result<Json<OwnAuthorizations>, Problem> {
    let EmptyPage { items, page } = page(Vec::new()).0;
    Ok(Json(OwnAuthorizations {
        items,
        page,
        authorizations_enabled: false,
    }))
}

async fn tenants(_: Asked, JsonText(body): JsonText) -> Result<String, Problem> {
    let request = ListRequest::read(&body, &["key", "name", "tenantId"])?;
    let tenant = serde_json::json!(default_tenant());
    let matches = request.matches(&tenant, &["name", "tenantId"])?;
    let row = tenant.as_object().filter(|_| matches).cloned();
    Ok(request.page(Vec::from_iter(row))?)
}

async fn tenant(asked: Asked, (): ()) -> Result<Json<Tenant>, Problem> {
    match asked.parameter(0) {
        DEFAULT_TENANT => Ok(Json(default_tenant())),
        id => Err(Problem::not_found(format!("There is no tenant '{id}'"))),
    }
}

async fn unknown(asked: Asked, (): ()) -> Result<(), Problem> {
    let id = asked.parameter(0);
    Err(Problem::not_found(format!(
        "There is no '{id}': the cluster has no identity management"
    )))
}

async fn refuse(_: Asked, (): ()) -> Result<(), Problem> {
    Err(Problem::forbidden(
        "The cluster has no identity management. Who may use it is configured: see docs/guides/security.md",
    ))
}

/// The routes of a kind of entity, as far as they are the same for all.
macro_rules! changes {
    ($name:literal, $one:literal, $id:literal) => {{
        let item = concat!("/", $name, "/{", $id, "}");
        [
            Route::new(
                Method::POST,
                concat!("/", $name),
                concat!("Refused: create ", $one),
                refuse,
            ),
            Route::new(Method::PUT, item, concat!("Refused: change ", $one), refuse),
            Route::new(
                Method::DELETE,
                item,
                concat!("Refused: delete ", $one),
                refuse,
            ),
        ]
    }};
}

/// The routes that find entities, of which there are none.
macro_rules! searches {
    ($name:literal, $one:literal, $id:literal) => {{
        let (search, item) = (
            concat!("/", $name, "/search"),
            concat!("/", $name, "/{", $id, "}"),
        );
        [
            Route::new(
                Method::POST,
                search,
                concat!("Find ", $name, ": there are none"),
                nobody,
            ),
            Route::new(
                Method::GET,
                item,
                concat!("Show ", $one, ": there is none"),
                unknown,
            ),
        ]
    }};
}

/// The routes for the members of an entity.
macro_rules! members {
    ($name:literal, $one:literal, $id:literal) => {{
        let search = concat!("/", $name, "/{", $id, "}/{members}/search");
        let member = concat!("/", $name, "/{", $id, "}/{members}/{member}");
        [
            Route::new(
                Method::POST,
                search,
                concat!("Find members of ", $one, ": none"),
                nobody,
            ),
            Route::new(
                Method::PUT,
                member,
                concat!("Refused: add a member to ", $one),
                refuse,
            ),
            Route::new(
                Method::DELETE,
                member,
                concat!("Refused: take a member from ", $one),
                refuse,
            ),
        ]
    }};
}

/// All routes about identities.
pub fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    routes.extend(changes!("users", "a user", "username"));
    routes.extend(searches!("users", "a user", "username"));
    routes.extend(changes!("groups", "a group", "groupId"));
    routes.extend(searches!("groups", "a group", "groupId"));
    routes.extend(members!("groups", "a group", "groupId"));
    routes.extend(changes!("roles", "a role", "roleId"));
    routes.extend(searches!("roles", "a role", "roleId"));
    routes.extend(members!("roles", "a role", "roleId"));
    routes.extend(changes!("mapping-rules", "a mapping rule", "mappingRuleId"));
    routes.extend(searches!(
        "mapping-rules",
        "a mapping rule",
        "mappingRuleId"
    ));
    routes.extend(changes!(
        "authorizations",
        "an authorization",
        "authorizationKey"
    ));
    routes.extend(searches!(
        "authorizations",
        "an authorization",
        "authorizationKey"
    ));
    routes.extend(changes!("tenants", "a tenant", "tenantId"));
    routes.extend(members!("tenants", "a tenant", "tenantId"));
    let administrator = "Refused: create the first administrator";
    routes.push(Route::new(
        Method::POST,
        "/setup/user",
        administrator,
        refuse,
    ));
    for route in &mut routes {
        route.is_offered = false;
    }
    let find = "Find tenants: there is only `<default>`";
    routes.push(Route::new(Method::POST, "/tenants/search", find, tenants));
    routes.push(Route::new(
        Method::GET,
        "/tenants/{tenantId}",
        "Show a tenant",
        tenant,
    ));
    routes
}
