//! Checks the dependencies between crates: ARCHITECTURE.md, "Where what is".

use crate::repository::{Crate, Repository};

/// Our crates by level; each may depend only on crates of lower levels.
const LEVELS: &[&[&str]] = &[
    &[
        "protocol",
        "system",
        "admin",
        "bpmn",
        "feel",
        "dmn",
        "state",
        "log",
        "blob",
        "config",
        "auth",
        "identity",
        "tls",
        "http-client",
        "allocator",
        "xml",
        "rate",
        "histogram",
        "governor",
        "ports",
        "sim-os",
        "query",
        "console",
        "rocksdb-reader",
        "reference",
        "xtask",
    ],
    &[
        "engine",
        "store",
        "backup",
        "exporter",
        "index",
        "transport",
        "record",
    ],
    &[
        "partition",
        "data-dir",
        "opensearch",
        "postgres",
        "push",
        "kafka",
        "webhook",
        "traces",
        "zeebe-import",
    ],
    &["gateway", "management", "raft", "standby"],
    &["backup-service"],
    &["consumers", "recovery"],
    &["cluster"],
    &["broker"],
    &["skep", "sim", "histories", "load", "feel-oracle"],
];

/// Allowed dependencies within a level.
const WITHIN_A_LEVEL: &[(&str, &str)] = &[
    ("bpmn", "feel"),
    ("dmn", "feel"),
    ("query", "feel"),
    ("query", "protocol"),
    ("bpmn", "xml"),
    ("dmn", "xml"),
    ("state", "protocol"),
    ("identity", "protocol"),
    ("blob", "governor"),
    ("auth", "rate"),
    ("auth", "identity"),
    ("auth", "protocol"),
    ("config", "admin"),
    ("config", "blob"),
    ("config", "identity"),
    ("config", "protocol"),
    ("config", "system"),
    ("tls", "rate"),
    ("http-client", "tls"),
    ("auth", "http-client"),
    ("blob", "http-client"),
    ("log", "histogram"),
    ("index", "exporter"),
    ("kafka", "push"),
    ("webhook", "push"),
];

/// Libraries with the crates that may use them: mostly one, and for gRPC also those that are
/// clients.
const OWNERS: &[(&str, &[&str])] = &[
    ("lsm-tree", &["store"]),
    ("openraft", &["raft"]),
    ("tokio-postgres", &["postgres"]),
    ("rskafka", &["push"]),
    ("object_store", &["blob"]),
    ("axum", &["management", "gateway", "tls"]),
    ("hyper", &["http-client", "tls", "load"]),
    ("hyper-util", &["http-client", "tls", "load"]),
    ("h2", &["gateway"]),
    ("tonic", &["gateway", "skep", "load"]),
    ("quick-xml", &["xml", "bpmn", "blob"]),
];

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let mut problems = Vec::new();
    for one in &repository.crates {
        problems.extend(of_crate(one));
    }
    problems
}

fn level(name: &str) -> Option<usize> {
    LEVELS.iter().position(|level| level.contains(&name))
}

fn of_crate(one: &Crate) -> Vec<String> {
    let Some(own) = level(&one.name) else {
        return vec![format!(
            "crates/{}: has no level. Give it one in crates/testing/xtask/src/layers.rs and ARCHITECTURE.md",
            one.name
        )];
    };
    let mut problems = Vec::new();
    for dependency in &one.dependencies {
        let edge = (one.name.as_str(), dependency.as_str());
        if let Some(other) = level(dependency)
            && other >= own
            && !WITHIN_A_LEVEL.contains(&edge)
        {
            problems.push(format!(
                "crates/{}/Cargo.toml: level {own} must not depend on {dependency} of level {other}",
                one.name
            ));
        }
        if let Some((_, owners)) = OWNERS.iter().find(|(library, _)| library == dependency)
            && !owners.contains(&one.name.as_str())
        {
            problems.push(format!(
                "crates/{}/Cargo.toml: {dependency} belongs to {}",
                one.name,
                owners.join(", ")
            ));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: &str, dependency: &str) -> Vec<String> {
        of_crate(&Crate {
            name: name.to_owned(),
            dependencies: vec![dependency.to_owned()],
            sources: Vec::new(),
        })
    }

    #[test]
    fn an_edge_upwards_or_sideways_is_found() {
        assert_eq!(with("engine", "raft").len(), 1);
        assert_eq!(with("engine", "store").len(), 1);
        assert!(with("engine", "bpmn").is_empty());
        assert!(with("bpmn", "feel").is_empty());
    }

    #[test]
    fn a_library_of_another_crate_is_found() {
        assert_eq!(with("broker", "openraft").len(), 1);
        assert!(with("raft", "openraft").is_empty());
    }

    #[test]
    fn an_unknown_crate_is_found() {
        assert_eq!(with("nobody", "bytes").len(), 1);
    }
}
