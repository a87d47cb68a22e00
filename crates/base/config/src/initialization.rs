//! `camunda.security.initialization`: the users, roles and other entities of a new cluster.
//!
//! **Absent on purpose**: the rules for ids and references, which `skep-identity` has.

mod elements;

use std::fmt::Display;

use skep_identity::{Directory, Entry, InitialUser, Initialization, Kind};
use skep_protocol::access::{Permission, ResourceType, TaskProperty};

use self::elements::{DEFAULT_ROLES, Element, elements};
use crate::names::squashed;
use crate::{ConfigError, Source};

const MEMBERS: [(&str, Kind); 6] = [
    ("users", Kind::User),
    ("clients", Kind::Client),
    ("mappingRules", Kind::MappingRule),
    ("mappings", Kind::MappingRule),
    ("groups", Kind::Group),
    ("roles", Kind::Role),
];

/// Reads the entities, without checking their references.
pub(crate) fn read(source: &Source) -> Result<Initialization, ConfigError> {
    let mut all = Initialization::default();
    for element in &elements(source)? {
        let entry = match element.list {
            "users" => {
                all.users.push(user(element)?);
                continue;
            }
            "authorizations" => authorization(element)?,
            "mappingRules" => entity(element, Kind::MappingRule, "mappingRuleId")?,
            "groups" => entity(element, Kind::Group, "groupId")?,
            "roles" => entity(element, Kind::Role, "roleId")?,
            "tenants" => entity(element, Kind::Tenant, "tenantId")?,
            _ => role(element, &all.entries)?,
        };
        for (field, kind) in MEMBERS {
            let membership = |id: &String| Entry::membership(entry.kind(), &entry.id, kind, id);
            all.entries
                .extend(element.values(field).iter().map(membership));
        }
        if element.list != DEFAULT_ROLES {
            all.entries.push(entry);
        }
    }
    Ok(all)
}

fn user(element: &Element) -> Result<InitialUser, ConfigError> {
    Ok(InitialUser {
        username: element.required("username")?.to_owned(),
        password: element.required("password")?.to_owned(),
        name: element.text("name").to_owned(),
        email: element.text("email").to_owned(),
    })
}

fn entity(element: &Element, kind: Kind, id_field: &str) -> Result<Entry, ConfigError> {
    let id = element.required(id_field)?;
    Ok(Entry {
        description: element.text("description").to_owned(),
        claim_name: element.text("claimName").to_owned(),
        claim_value: element.text("claimValue").to_owned(),
        ..Entry::named(kind, id, element.required("name").unwrap_or(id))
    })
}

/// The built-in or configured role that an element of `defaultRoles` names.
fn role(element: &Element, configured: &[Entry]) -> Result<Entry, ConfigError> {
    let built_in = Directory::default();
    let configured = configured
        .iter()
        .filter(|it| it.kind() == Kind::Role && !it.is_membership());
    let mut ids: Vec<&str> = built_in
        .all(Kind::Role)
        .chain(configured)
        .map(|it| &*it.id)
        .collect();
    ids.sort_unstable();
    ids.dedup();
    let id = one_of(element, ("role", &element.label), &ids)?;
    Ok(Entry::new(Kind::Role, id))
}

fn authorization(element: &Element) -> Result<Entry, ConfigError> {
    let given = |field: &'static str| Ok::<_, ConfigError>((field, element.required(field)?));
    let owner = one_of(element, given("ownerType")?, Kind::OWNERS)?;
    let on = one_of(element, given("resourceType")?, ResourceType::ALL)?;
    element.required("permissions")?;
    let permissions = element.values("permissions").iter();
    let permissions =
        permissions.map(|name| one_of(element, ("permission", name), on.permissions()));
    let permissions: Vec<Permission> = permissions.collect::<Result<_, _>>()?;
    let property = given("resourcePropertyName").ok();
    let property = property.map(|given| one_of(element, given, TaskProperty::ALL));
    let (owner_id, resource) = (element.required("ownerId")?, element.text("resourceId"));
    let entry = Entry::authorization(owner, owner_id, on, resource, &permissions);
    Ok(entry.with_property(property.transpose()?))
}

/// The only choice that has the letters and digits of `text`.
fn one_of<T: Display + Copy>(
    element: &Element,
    (what, text): (&str, &str),
    choices: &[T],
) -> Result<T, ConfigError> {
    let mut fitting = choices
        .iter()
        .filter(|it| squashed(&it.to_string()) == squashed(text));
    if let (Some(one), None) = (fitting.next(), fitting.next()) {
        return Ok(*one);
    }
    let names: Vec<String> = choices.iter().map(T::to_string).collect();
    Err(element.invalid(&format!(
        "the {what} '{text}' must match exactly one of {}",
        names.join(", ")
    )))
}
