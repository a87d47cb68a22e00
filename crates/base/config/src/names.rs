//! Spelling of keys in the file and in the environment.
//!
//! By Spring's rules, `zeebe.broker.data.backup.s3.bucketName` can also be written as `bucket-name`
//! in the file, and as `ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME` or `…_BUCKET_NAME` in the
//! environment.
//!
//! Newer versions of Zeebe call some of these keys differently. Such a name is read as well.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::properties::{PROPERTIES, Property};

/// The relaxed name, used for comparisons: lower case, without dashes and underscores.
pub(crate) fn relaxed(name: &str) -> String {
    name.chars()
        .filter(|c| *c != '-' && *c != '_')
        .map(|c| c.to_ascii_lowercase())
        .collect()
}

/// The letters and digits of a name in lower case: the same for a key and all its variables.
pub(crate) fn squashed(name: &str) -> String {
    let kept = name.chars().filter(|c| c.is_alphanumeric());
    kept.map(|c| c.to_ascii_lowercase()).collect()
}

/// A key with its variable and its name in newer versions of Zeebe, for messages.
pub(crate) fn with_variable(key: &str) -> String {
    let newer = renamed(key).map(|name| format!(", or {name}"));
    format!("{key} ({}{})", variable_of(key), newer.unwrap_or_default())
}

/// The environment variable of a key. A variable may also have the key itself as its name.
pub fn variable_of(key: &str) -> String {
    key.chars()
        .filter(|c| *c != '-')
        .map(|c| match c {
            '.' => '_',
            c => c.to_ascii_uppercase(),
        })
        .collect()
}

/// The variable with underscores between words too: `…_NODE_ID` for `nodeId`.
fn parted_variable_of(key: &str) -> String {
    let mut variable = String::new();
    for c in key.chars() {
        if c.is_ascii_uppercase() && !variable.ends_with('_') {
            variable.push('_');
        }
        variable.push(match c {
            '.' => '_',
            c => c.to_ascii_uppercase(),
        });
    }
    variable
}

/// The keys of backups, and where newer versions of Zeebe have them.
const BACKUPS: (&str, &str) = (
    "zeebe.broker.data.backup.",
    "camunda.data.primaryStorage.backup.",
);

/// Spellings in Zeebe's manual that differ from those of its program: what is behind the prefix.
const AS_IN_THE_MANUAL: [(&str, &str); 2] = [
    ("continuous", "continous"),
    ("retention.cleanupSchedule", "cleanupSchedule"),
];

/// Keys of brokers that newer versions of Zeebe call differently, apart from backups.
const OF_BROKERS: &[(&str, &str)] = &[
    ("cluster.nodeId", "camunda.cluster.nodeId"),
    ("cluster.clusterSize", "camunda.cluster.size"),
    ("cluster.zone", "camunda.cluster.zone"),
    (
        "experimental.engine.caches.candidateGroupNameResolution",
        "camunda.processing.engine.caches.candidateGroupNameResolution",
    ),
    ("cluster.partitionsCount", "camunda.cluster.partitionCount"),
    (
        "cluster.replicationFactor",
        "camunda.cluster.replicationFactor",
    ),
    (
        "cluster.heartbeatInterval",
        "camunda.cluster.raft.heartbeatInterval",
    ),
    (
        "cluster.electionTimeout",
        "camunda.cluster.raft.electionTimeout",
    ),
    ("cluster.clusterName", "camunda.cluster.name"),
    (
        "cluster.initialContactPoints",
        "camunda.cluster.initialContactPoints",
    ),
    ("network.host", "camunda.cluster.network.host"),
    (
        "network.advertisedHost",
        "camunda.cluster.network.advertisedHost",
    ),
    (
        "network.internalApi.host",
        "camunda.cluster.network.internalApi.host",
    ),
    (
        "network.internalApi.port",
        "camunda.cluster.network.internalApi.port",
    ),
    (
        "network.internalApi.advertisedHost",
        "camunda.cluster.network.internalApi.advertisedHost",
    ),
    (
        "network.internalApi.advertisedPort",
        "camunda.cluster.network.internalApi.advertisedPort",
    ),
    (
        "network.security.enabled",
        "camunda.security.transportLayerSecurity.cluster.enabled",
    ),
    (
        "network.security.certificateChainPath",
        "camunda.security.transportLayerSecurity.cluster.certificateChainPath",
    ),
    (
        "network.security.privateKeyPath",
        "camunda.security.transportLayerSecurity.cluster.certificatePrivateKeyPath",
    ),
    ("data.directory", "camunda.data.primaryStorage.directory"),
    (
        "data.logSegmentSize",
        "camunda.data.primaryStorage.logStream.logSegmentSize",
    ),
    (
        "data.disk.freeSpace.processing",
        "camunda.data.primaryStorage.disk.freeSpace.processing",
    ),
];

/// The same of gateways, alone or within a broker: one name sets both.
const OF_GATEWAYS: &[(&str, &str)] = &[
    ("cluster.clusterName", "camunda.cluster.name"),
    (
        "cluster.initialContactPoints",
        "camunda.cluster.initialContactPoints",
    ),
    ("network.host", "camunda.api.grpc.address"),
    ("network.port", "camunda.api.grpc.port"),
    ("security.enabled", "camunda.api.grpc.ssl.enabled"),
    (
        "security.certificateChainPath",
        "camunda.api.grpc.ssl.certificate",
    ),
    (
        "security.privateKeyPath",
        "camunda.api.grpc.ssl.certificatePrivateKey",
    ),
    (
        "cluster.security.enabled",
        "camunda.security.transportLayerSecurity.cluster.enabled",
    ),
    (
        "cluster.security.certificateChainPath",
        "camunda.security.transportLayerSecurity.cluster.certificateChainPath",
    ),
    (
        "cluster.security.privateKeyPath",
        "camunda.security.transportLayerSecurity.cluster.certificatePrivateKeyPath",
    ),
    (
        "security.authentication.oidc.issuer",
        "camunda.security.authentication.oidc.issuerUri",
    ),
    (
        "security.authentication.oidc.audience",
        "camunda.security.authentication.oidc.audiences",
    ),
    (
        "security.authentication.oidc.jwkSet",
        "camunda.security.authentication.oidc.jwkSetUri",
    ),
    (
        "security.authentication.oidc.clientId",
        "camunda.security.authentication.oidc.clientId",
    ),
    (
        "security.authentication.oidc.clientSecret",
        "camunda.security.authentication.oidc.clientSecret",
    ),
    (
        "security.authentication.oidc.redirectUri",
        "camunda.security.authentication.oidc.redirectUri",
    ),
    (
        "security.authentication.oidc.scope",
        "camunda.security.authentication.oidc.scope",
    ),
    ("longPolling.enabled", "camunda.api.longPolling.enabled"),
    ("longPolling.timeout", "camunda.api.longPolling.timeout"),
    (
        "longPolling.probeTimeout",
        "camunda.api.longPolling.probeTimeout",
    ),
    (
        "longPolling.minEmptyResponses",
        "camunda.api.longPolling.minEmptyResponses",
    ),
];

/// The section of a standalone gateway that corresponds to a broker's, and the other way round.
pub(crate) fn other_role(section: &str) -> Option<&'static str> {
    match section {
        "zeebe.broker.gateway" => Some("zeebe.gateway"),
        "zeebe.gateway" => Some("zeebe.broker.gateway"),
        "zeebe.broker.network" => Some("zeebe.gateway.cluster"),
        "zeebe.gateway.cluster" => Some("zeebe.broker.network"),
        _ => None,
    }
}

/// What such a key is called, apart from backups.
fn renamed(key: &str) -> Option<&'static str> {
    let (rest, names) = ["zeebe.broker.gateway.", "zeebe.gateway."]
        .iter()
        .find_map(|begin| Some((key.strip_prefix(begin)?, OF_GATEWAYS)))
        .or_else(|| Some((key.strip_prefix("zeebe.broker.")?, OF_BROKERS)))?;
    let found = names.iter().find(|(own, _)| *own == rest);
    found.map(|(_, newer)| *newer)
}

/// The names of a key in newer versions of Zeebe.
pub(crate) fn newer_names(key: &str) -> impl Iterator<Item = String> {
    let (here, there) = BACKUPS;
    let rest = key.strip_prefix(here);
    let others = AS_IN_THE_MANUAL.iter();
    let others = others.filter(move |(own, _)| rest == Some(own));
    let names = rest.into_iter().chain(others.map(|(_, other)| *other));
    let names = names.map(move |name| format!("{there}{name}"));
    names.chain(renamed(key).map(str::to_owned))
}

/// All environment variables that set a property, the usual one first.
pub(crate) fn variables_of(property: &Property) -> impl Iterator<Item = String> {
    let others = property.other_variables.iter();
    let newer = newer_names(property.key);
    [variable_of(property.key), parted_variable_of(property.key)]
        .into_iter()
        .chain(others.map(|name| (*name).to_owned()))
        .chain(newer.flat_map(|name| [variable_of(&name), parted_variable_of(&name)]))
}

/// The first property that this environment variable sets as a whole.
pub(crate) fn set_by(variable: &str) -> Option<&'static Property> {
    static BY_VARIABLE: LazyLock<BTreeMap<String, &Property>> = LazyLock::new(|| {
        let mut all = BTreeMap::new();
        for property in PROPERTIES {
            for variable in variables_of(property) {
                all.entry(variable).or_insert(property);
            }
        }
        all
    });
    BY_VARIABLE.get(variable).copied()
}

/// The property with this relaxed name.
pub(crate) fn known(relaxed_key: &str) -> Option<&'static Property> {
    static BY_NAME: LazyLock<BTreeMap<String, &Property>> = LazyLock::new(|| {
        let mut all = BTreeMap::new();
        for property in PROPERTIES {
            for name in newer_names(property.key).chain([property.key.to_owned()]) {
                all.entry(relaxed(&name)).or_insert(property);
            }
        }
        all
    });
    BY_NAME.get(relaxed_key).copied()
}

/// Whether Kubernetes has created this variable for a service: `X_PORT=tcp://…`, `X_SERVICE_HOST`
/// and so on.
pub(crate) fn is_of_service(name: &str, value: &str) -> bool {
    let of_port = |protocol| {
        let number = name.split_once("_PORT_").map(|(_, rest)| rest);
        let (digits, _) = number.and_then(|rest| rest.split_once(protocol))?;
        digits.parse::<u16>().ok()
    };
    is_address_of_service(value)
        || name.ends_with("_SERVICE_HOST")
        || name.ends_with("_SERVICE_PORT")
        || name.contains("_SERVICE_PORT_")
        || ["_TCP", "_UDP", "_SCTP"]
            .into_iter()
            .any(|protocol| of_port(protocol).is_some())
}

/// Whether a value is the address that Kubernetes puts into `X_PORT` for a service named X. Users
/// never write a port like this.
pub(crate) fn is_address_of_service(value: &str) -> bool {
    ["tcp://", "udp://", "sctp://"]
        .into_iter()
        .any(|scheme| value.starts_with(scheme))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_variable_sets_two_properties() {
        let mut seen = BTreeSet::new();
        // A gateway alone reads the newer names of a gateway within a broker.
        for property in PROPERTIES {
            let own: BTreeSet<String> = match property.key.strip_prefix("zeebe.gateway.") {
                Some(_) => [variable_of(property.key)].into(),
                None => variables_of(property).collect(),
            };
            for variable in own {
                assert!(seen.insert(variable.clone()), "{variable}");
            }
        }
        assert!(seen.contains("ZEEBE_BROKER_CLUSTER_NODE_ID"));
        assert!(seen.contains("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKET_NAME"));
    }

    #[test]
    fn variables_of_kubernetes_services_are_recognised() {
        for (name, value) in [
            ("ZEEBE_BROKER_PORT", "tcp://10.0.0.1:26501"),
            ("ZEEBE_BROKER_SERVICE_HOST", "10.0.0.1"),
            ("ZEEBE_BROKER_SERVICE_PORT", "26501"),
            ("ZEEBE_BROKER_SERVICE_PORT_HTTP", "9600"),
            ("ZEEBE_BROKER_PORT_26501_TCP", "tcp://10.0.0.1:26501"),
            ("ZEEBE_BROKER_PORT_26501_TCP_PROTO", "tcp"),
            ("ZEEBE_BROKER_PORT_26501_TCP_ADDR", "10.0.0.1"),
            ("ZEEBE_BROKER_PORT_26501_UDP_PORT", "26501"),
        ] {
            assert!(is_of_service(name, value), "{name}");
        }
        assert!(!is_of_service("ZEEBE_BROKER_PORT", "26501"));
        assert!(!is_of_service("ZEEBE_BROKER_PORT_RANGE_TCP", "1"));
    }
}
