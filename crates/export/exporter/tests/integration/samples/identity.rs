//! Users, groups, roles, tenants, mapping rules and authorizations.

use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::values::{Identity, IdentityEntry, IdentityKind as Kind};
use skep_protocol::*;

use super::text;

/// Intents and values.
pub fn all() -> Vec<(Intent, RecordValue)> {
    let entry = |kind: Kind, id| {
        Box::new(IdentityEntry {
            kind: kind.into(),
            id: text(id),
            key: 7,
            name: text("Name"),
            description: text("Description"),
            email: text("ann@example.com"),
            password_hash: text("never exported"),
            claim_name: text("team"),
            claim_value: text("sales"),
            ..IdentityEntry::authorization(
                Kind::User,
                "ann",
                ResourceType::Message,
                "paid",
                &[Permission::Create],
            )
        })
    };
    vec![
        (
            UserIntent::Created.into(),
            RecordValue::User(entry(Kind::User, "ann")),
        ),
        (
            GroupIntent::EntityAdded.into(),
            RecordValue::Group(entry(Kind::Group, "sales")),
        ),
        (
            RoleIntent::EntityAdded.into(),
            RecordValue::Role(entry(Kind::Role, "clerk")),
        ),
        (
            TenantIntent::EntityRemoved.into(),
            RecordValue::Tenant(entry(Kind::Tenant, "north")),
        ),
        (
            MappingRuleIntent::Updated.into(),
            RecordValue::MappingRule(entry(Kind::MappingRule, "team")),
        ),
        (
            AuthorizationIntent::Deleted.into(),
            RecordValue::Authorization(entry(Kind::Authorization, "7")),
        ),
        (
            IdentityIntent::Create.into(),
            Identity::of(*entry(Kind::User, "ann")).into(),
        ),
    ]
}
