//! The rules that an entry has to keep by itself.

use skep_protocol::access::{IdSet, ResourceType};
use skep_protocol::{Rejection, Tenant};

use crate::claims::check_claim;
use crate::limits::{IDENTITY_NAME_CHARS_MAX as NAME_MAX, IDENTITY_TEXT_CHARS_MAX as TEXT_MAX};
use crate::{Entry, Kind, RECOVERY_ACTOR, impossible_id, needs_wildcard};

/// Checks the fields of a new or changed entry, apart from its password.
pub fn validate(entry: &Entry) -> Result<(), Rejection> {
    match entry.kind() {
        Kind::Authorization => authorization(entry),
        _ if entry.is_membership() => membership(entry),
        _ => entity(entry),
    }
    .map_err(Rejection::invalid_argument)
}

fn entity(entry: &Entry) -> Result<(), String> {
    id(entry.kind(), &entry.id)?;
    length("name", &entry.name, NAME_MAX)?;
    length("description", &entry.description, TEXT_MAX)?;
    match entry.kind() {
        Kind::User if entry.email.is_empty() => Ok(()),
        Kind::User => {
            let email = &entry.email;
            required("email", email, NAME_MAX)?;
            match email.split_once('@') {
                Some((name, host))
                    if !name.is_empty() && !host.is_empty() && !email.contains(' ') =>
                {
                    Ok(())
                }
                _ => Err(format!(
                    "Expected an email address such as ann@example.com, but got '{email}'"
                )),
            }
        }
        Kind::MappingRule => {
            required("claimName", &entry.claim_name, NAME_MAX)?;
            required("claimValue", &entry.claim_value, NAME_MAX)?;
            check_claim(&entry.claim_name).map_err(|error| error.to_string())
        }
        _ => required("name", &entry.name, NAME_MAX),
    }
}

fn id(kind: Kind, id: &str) -> Result<(), String> {
    let field = match kind {
        Kind::User => "username",
        Kind::Group => "groupId",
        Kind::Role => "roleId",
        Kind::Tenant => "tenantId",
        Kind::MappingRule => "mappingRuleId",
        _ => return Err(format!("Entries of kind {} cannot be stored", kind.name())),
    };
    required(field, id, NAME_MAX)?;
    match id {
        "." | ".." | "search" => Err(format!(
            "The {field} '{id}' is reserved, because it has a meaning in URLs. Choose another one"
        )),
        RECOVERY_ACTOR if kind == Kind::User => Err(format!(
            "The {field} '{id}' is reserved, because it marks recoveries in the audit log. Choose another one"
        )),
        _ if kind == Kind::Tenant => Tenant::parse(id).map(drop).map_err(|it| it.to_string()),
        _ if id.chars().all(is_id_character) => Ok(()),
        _ => Err(format!(
            "Expected a {field} of only letters, digits and _~@.+-, but got '{id}'"
        )),
    }
}

pub(crate) fn is_id_character(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "_~@.+-".contains(letter)
}

fn membership(entry: &Entry) -> Result<(), String> {
    let (kind, member) = (entry.kind(), entry.owner_kind());
    if !kind.members().contains(&member) {
        return Err(format!("A {member} cannot be a member of a {kind}"));
    }
    id(kind, &entry.id)?;
    owner_id("member id", &entry.owner_id)
}

/// Identity providers choose their own ids, such as `auth0|42`.
fn owner_id(field: &str, id: &str) -> Result<(), String> {
    match id {
        IdSet::WILDCARD => Err(format!(
            "Expected one exact {field}, but got '*'. Use a group or a mapping rule"
        )),
        _ => required(field, id, NAME_MAX),
    }
}

fn authorization(entry: &Entry) -> Result<(), String> {
    if !Kind::OWNERS.contains(&entry.owner_kind()) {
        return Err("No ownerType provided".to_owned());
    }
    owner_id("ownerId", &entry.owner_id)?;
    let on = entry.resource_type().ok_or("No resourceType provided")?;
    entry
        .permissions()
        .next()
        .ok_or("No permissionTypes provided")?;
    if let Some(other) = entry
        .permissions()
        .find(|it| !on.permissions().contains(it))
    {
        let names: Vec<_> = on.permissions().iter().map(|it| it.name()).collect();
        return Err(format!(
            "Resource type {on} has no permission {other}. It has {}",
            names.join(", ")
        ));
    }
    match (entry.property(), &*entry.resource_id) {
        (Some(_), "") if on == ResourceType::UserTask => Ok(()),
        (Some(_), "") => Err(format!(
            "Only USER_TASK has a resourcePropertyName. Set resourceId for {on}"
        )),
        (Some(_), _) => {
            Err("Expected either resourceId or resourcePropertyName, but got both".to_owned())
        }
        (None, IdSet::WILDCARD) => Ok(()),
        (None, id) if id.contains('*') => {
            Err("Expected one exact resourceId or '*', but got a pattern".to_owned())
        }
        (None, id) => {
            required("resourceId", id, TEXT_MAX)?;
            match entry.permissions().find(|&it| needs_wildcard(on, it)) {
                Some(permission) => Err(format!(
                    "The permission {permission} of {on} applies only on '*', but the resourceId is '{id}'. Grant it on '*', or leave it out"
                )),
                None => impossible_id(on, id).map_or(Ok(()), Err),
            }
        }
    }
}

fn required(field: &str, text: &str, max: usize) -> Result<(), String> {
    if text.trim().is_empty() {
        return Err(format!("No {field} provided"));
    }
    if text.contains(char::is_control) {
        return Err(format!("The {field} must not contain control characters"));
    }
    length(field, text, max)
}

fn length(field: &str, text: &str, max: usize) -> Result<(), String> {
    match text.chars().count() {
        count if count > max => Err(format!(
            "The {field} has {count} characters, but at most {max} are allowed"
        )),
        _ => Ok(()),
    }
}
