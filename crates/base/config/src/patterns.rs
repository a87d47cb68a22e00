//! Keys that contain an id or an index: those of exporters, identity and management endpoints.

pub(crate) mod spring;

use crate::names::{squashed, variable_of};

/// The settings of each exporter are below one of these keys, under an id that the user chooses.
pub(crate) const EXPORTERS: [&str; 2] = ["zeebe.broker.exporters.", "camunda.data.exporters."];
/// Camunda's list of users.
pub(crate) const INITIAL_USERS: &str = "camunda.security.initialization.users";
/// The entities that are created at the start.
pub(crate) const INITIALIZATION: &str = "camunda.security.initialization";
/// Further parameters of the authorization request, by name.
pub(crate) const PARAMETERS: &str =
    "camunda.security.authentication.oidc.authorizeRequest.additionalParameters";
/// Skep's endpoints.
pub(crate) const ENDPOINTS: [&str; 11] = [
    "backups",
    "health",
    "prometheus",
    "partitions",
    "exporting",
    "exporters",
    "rebalance",
    "cluster",
    "loggers",
    "clock",
    "jobstreams",
];

/// Whether a key or variable is read although no property has its name, since that contains an id
/// or an index.
pub(crate) fn is_read_by_pattern(name: &str) -> bool {
    let id = squashed(name);
    is_of_exporter(name)
        || switched_by(&id).is_some()
        || [INITIALIZATION, PARAMETERS]
            .iter()
            .any(|key| id.starts_with(&squashed(key)))
}

/// Whether a relaxed key or a variable belongs to an exporter.
pub(crate) fn is_of_exporter(name: &str) -> bool {
    EXPORTERS
        .iter()
        .any(|prefix| name.starts_with(prefix) || name.starts_with(&variable_of(prefix)))
}

/// The endpoint with this id.
pub(crate) fn endpoint(id: &str) -> Option<&'static str> {
    // Camunda's newer name for the same operations.
    let id = if id == "backupruntime" { "backups" } else { id };
    ENDPOINTS.into_iter().find(|own| *own == id)
}

/// The rest of an id; Zeebe's manual uses the singular and the plural.
pub(crate) fn below_endpoints(id: &str) -> impl Iterator<Item = &str> {
    let prefixes = ["managementendpoint", "managementendpoints"].into_iter();
    prefixes.filter_map(|prefix| id.strip_prefix(prefix))
}

/// The endpoint whose `enabled` or `access` setting has this id.
pub(crate) fn switched_by(id: &str) -> Option<&'static str> {
    below_endpoints(id).find_map(|rest| {
        endpoint(
            rest.strip_suffix("enabled")
                .or_else(|| rest.strip_suffix("access"))?,
        )
    })
}

/// Whether the value of an exporter's argument may contain a credential.
pub(crate) fn is_sensitive(name: &str) -> bool {
    let name = squashed(name);
    ["pass", "secret", "token", "key", "url", "auth"]
        .iter()
        .any(|part| name.contains(part))
        || name.ends_with("headers")
        || name.ends_with("producerconfig")
}

/// Whether an empty value of an exporter's setting selects no records, and so differs from none.
pub(crate) fn may_be_empty(name: &str) -> bool {
    let name = squashed(name);
    name.starts_with("argsrecords") && (name.ends_with("type") || name.ends_with("topic"))
}

/// Whether a key or variable configures the database behind Camunda's searches.
pub(crate) fn is_of_secondary_storage(name: &str) -> bool {
    squashed(name).starts_with("camundadatasecondarystorage")
}
