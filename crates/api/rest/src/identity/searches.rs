//! Searches in the directory. It is in memory, so they need no index.

use serde_json::{Value, json};
use skep_identity::{Entry, Kind};
use skep_protocol::access::{Permission, ResourceType};
use skep_query::ListRequest;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use super::bodies::{one_of, row};
use super::{directory, names, resource_type};
use crate::asked::{Asked, JsonText};
use crate::problem::Problem;

/// The fields to filter and sort by, with the id first.
pub const fn fields(kind: Kind) -> &'static [&'static str] {
    match kind {
        Kind::User => &["username", "name", "email"],
        Kind::Client => &["clientId"],
        Kind::Group => &["groupId", "name"],
        Kind::Role => &["roleId", "name"],
        Kind::Tenant => &["tenantId", "name"],
        Kind::MappingRule => &["mappingRuleId", "name", "claimName", "claimValue"],
        _ => &[
            "authorizationKey",
            "ownerId",
            "ownerType",
            "resourceType",
            "resourceId",
            "resourcePropertyName",
        ],
    }
}

fn may_read(asked: &Asked, kind: Kind, id: &str) -> bool {
    asked
        .caller
        .require(resource_type(kind), Permission::Read, id)
        .is_ok()
}

pub async fn entities(
    asked: Asked,
    kind: Kind,
    JsonText(body): JsonText,
) -> Result<String, Problem> {
    let directory = directory(&asked, kind).await?;
    in_turn(move || {
        let visible = || {
            let all = directory.all(kind);
            all.filter(|entry| may_read(&asked, kind, &entry.id))
        };
        let object = |entry| row(entry).as_object().cloned();
        match request(&body, fields(kind))?.page_by_id(visible(), |it| &it.id, object)? {
            Some(page) => Ok(page),
            None => page(&body, fields(kind), visible().map(row)),
        }
    })
    .await
}

/// Roles and mapping rules are listed whole, other members by id.
pub async fn members(
    asked: Asked,
    kind: Kind,
    member: Kind,
    JsonText(body): JsonText,
) -> Result<String, Problem> {
    let directory = directory(&asked, kind).await?;
    in_turn(move || {
        let parent = Entry::new(kind, asked.parameter(0));
        let is_visible = may_read(&asked, kind, &parent.id);
        let members = directory
            .members(&parent)
            .filter(|entry| is_visible && entry.owner_kind() == member);
        let ids = members.map(|entry| &*entry.owner_id);
        match member {
            Kind::Role | Kind::MappingRule => page(
                &body,
                fields(member),
                ids.filter_map(|id| directory.get(member, id)).map(row),
            ),
            _ => page(
                &body,
                &fields(member)[..1],
                ids.map(|id| json!({names(member).1: id})),
            ),
        }
    })
    .await
}

pub async fn roles_of_group(asked: Asked, JsonText(body): JsonText) -> Result<String, Problem> {
    let directory = directory(&asked, Kind::Group).await?;
    in_turn(move || {
        let is_visible = may_read(&asked, Kind::Group, asked.parameter(0));
        let owned = directory.owned_by(Kind::Group, asked.parameter(0));
        let memberships = owned.filter(|entry| is_visible && entry.kind() == Kind::Role);
        let roles = memberships.filter_map(|entry| directory.get(Kind::Role, &entry.id));
        page(&body, fields(Kind::Role), roles.map(row))
    })
    .await
}

pub async fn own_authorizations(asked: Asked, JsonText(body): JsonText) -> Result<String, Problem> {
    let directory = super::own::known_directory(&asked);
    in_turn(move || {
        let memberships = asked
            .caller
            .principal()
            .map(|caller| directory.memberships(caller));
        let own = memberships.iter().flat_map(|of| of.authorizations());
        let mut page = page(&body, fields(Kind::Authorization), own.map(row))?;
        let is_enabled = asked.caller.checks().authorizations;
        page.insert_str(1, &format!(r#""authorizationsEnabled":{is_enabled},"#));
        Ok(page)
    })
    .await
}

/// Runs a pass over the directory off the runtime, and one at a time, which bounds their memory.
pub async fn in_turn<T: Send + 'static>(pass: impl FnOnce() -> T + Send + 'static) -> T {
    static TURN: Semaphore = Semaphore::const_new(1);
    let turn = TURN.acquire().await;
    let done = spawn_blocking(move || (pass(), turn)).await;
    done.expect("a pass over the directory does not panic").0
}

fn request(body: &[u8], fields: &[&'static str]) -> Result<ListRequest, Problem> {
    // Clients can sort tenants by a key that no answer has. The id then decides.
    let key = Vec::from_iter((fields[0] == "tenantId").then_some("key"));
    let mut request = ListRequest::read(body, &[fields, &key].concat())?.then_by(fields[0]);
    for (list, field) in [
        ("resourceIds", "resourceId"),
        ("resourcePropertyNames", "resourcePropertyName"),
    ] {
        // The Java client sends empty lists for unset filters.
        if fields.contains(&field)
            && !request.filter.contains_key(field)
            && let Some(ids) = request.filter.remove(list).filter(|ids| *ids != json!([]))
        {
            request.filter.insert(field.to_owned(), json!({"$in": ids}));
        }
    }
    if let Some(Value::String(name)) = request.filter.get("ownerType") {
        one_of("filter.ownerType", name, Kind::OWNERS, Kind::name)?;
    }
    if let Some(Value::String(name)) = request.filter.get("resourceType") {
        one_of(
            "filter.resourceType",
            name,
            ResourceType::ALL,
            ResourceType::name,
        )?;
    }
    Ok(request)
}

fn page(
    body: &[u8],
    fields: &[&'static str],
    rows: impl Iterator<Item = Value>,
) -> Result<String, Problem> {
    let request = request(body, fields)?;
    let matching = rows.filter(request.text_filter(fields)?);
    Ok(request.page(
        matching
            .filter_map(|row| row.as_object().cloned())
            .collect(),
    )?)
}
