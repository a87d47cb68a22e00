//! Users, groups, roles, tenants, mapping rules and authorizations. Passwords are always empty.

use skep_protocol::values::{Identity, IdentityEntry, IdentityKind as Kind};

use super::writer::Object;

pub(super) fn command(object: &mut Object<'_>, value: &Identity) {
    let entries = value.entries.iter().filter(|it| it.kind() != Kind::Marker);
    object.objects("entries", entries, entry);
}

pub(super) fn entry(object: &mut Object<'_>, value: &IdentityEntry) {
    let (key, id) = match value.kind() {
        Kind::User => ("userKey", "username"),
        Kind::MappingRule => ("mappingRuleKey", "mappingRuleId"),
        Kind::Group => ("groupKey", "groupId"),
        Kind::Role => ("roleKey", "roleId"),
        Kind::Tenant => ("tenantKey", "tenantId"),
        Kind::Authorization => return authorization(object, value),
        Kind::Marker | Kind::Client | Kind::Unspecified => return,
    };
    object
        .optional(key, value.key)
        .text(id, &value.id)
        .text("name", &value.name);
    match value.kind() {
        Kind::User => object.text("email", &value.email).text("password", ""),
        Kind::MappingRule => object
            .text("claimName", &value.claim_name)
            .text("claimValue", &value.claim_value),
        _ => object
            .text("description", &value.description)
            .text("entityId", &value.owner_id)
            .text("entityType", value.owner_kind().name()),
    };
}

fn authorization(object: &mut Object<'_>, value: &IdentityEntry) {
    let matcher = match (value.property(), &*value.resource_id) {
        (Some(_), _) => "PROPERTY",
        (None, "*") => "ANY",
        (None, _) => "ID",
    };
    let permissions: Vec<_> = value.permissions().map(|it| it.to_string()).collect();
    object
        .optional("authorizationKey", value.id.parse().unwrap_or(value.key))
        .text("ownerId", &value.owner_id)
        .text("ownerType", value.owner_kind().name())
        .text("resourceMatcher", matcher)
        .text("resourceId", &value.resource_id)
        .text(
            "resourcePropertyName",
            value.property().map_or("", |it| it.name()),
        )
        .text(
            "resourceType",
            value.resource_type().map_or("UNSPECIFIED", |it| it.name()),
        )
        .texts("permissionTypes", &permissions);
}
