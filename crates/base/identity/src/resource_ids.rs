//! The ids that resources of each type can have. A grant on another id would never apply.

use skep_protocol::Tenant;
use skep_protocol::access::{IdSet, Permission, ResourceType as R};

use crate::validate::is_id_character;

/// Whether requests need this permission on `*`, whatever resource they name.
pub fn needs_wildcard(on: R, permission: Permission) -> bool {
    match on {
        R::Backup | R::Exporter | R::Expression | R::System => true,
        R::Batch => !matches!(permission, Permission::Read | Permission::Update),
        R::ClusterVariable | R::Message => false,
        _ => permission == Permission::Create,
    }
}

/// Why no resource of this type can have the id; `None` if one can, and for `*`.
pub fn impossible_id(on: R, id: &str) -> Option<String> {
    // Ids are compared as text, so `07` is not the key 7.
    let is_key = id.parse::<i64>().is_ok_and(|key| key.to_string() == id);
    let (is_possible, expected) = match on {
        _ if id == IdSet::WILDCARD => return None,
        R::AuditLog => (
            matches!(id, "ADMIN" | "DEPLOYED_RESOURCES" | "USER_TASKS"),
            "one of ADMIN, DEPLOYED_RESOURCES and USER_TASKS",
        ),
        R::Component => (
            matches!(id, "operate" | "tasklist" | "admin" | "identity"),
            "one of operate, tasklist and admin",
        ),
        R::Secret => (
            id.strip_prefix("camunda.secrets.")
                .is_some_and(is_secret_name),
            "'camunda.secrets.' and a name of letters, digits, '_' and '-'",
        ),
        R::Authorization | R::Batch => (is_key, "a key"),
        R::UserTask => (
            is_key,
            "a task key (a property belongs in resourcePropertyName)",
        ),
        R::Tenant => (
            Tenant::parse(id).is_ok(),
            "a tenant id of 1 to 31 letters, digits, '-', '_' or '.'",
        ),
        R::ClusterVariable | R::GlobalListener | R::MappingRule | R::Role | R::User => (
            id.chars().all(is_id_character),
            "one id of letters, digits and _~@.+-",
        ),
        // All their permissions need the wildcard.
        R::Backup | R::Exporter | R::Expression | R::System => return None,
        // Models, clients and identity providers choose these ids.
        R::DecisionDefinition
        | R::DecisionRequirementsDefinition
        | R::Document
        | R::Group
        | R::Message
        | R::ProcessDefinition
        | R::Resource => return None,
    };
    (!is_possible).then(|| {
        format!("Expected the resourceId for {on} to be '*' or {expected}, but got '{id:.256}'")
    })
}

fn is_secret_name(name: &str) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter);
    !name.is_empty() && name.chars().all(is_allowed)
}
