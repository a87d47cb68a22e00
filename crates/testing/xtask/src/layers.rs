//! Checks the dependencies between crates: ARCHITECTURE.md, "Layout".

use crate::repository::{Crate, Repository};

/// The folders of `crates/`. A crate depends only on its own folder and on earlier ones.
const FOLDERS: [&str; 8] = [
    "base",
    "engine",
    "replication",
    "export",
    "backup",
    "api",
    "node",
    "testing",
];

/// Libraries with the crates that may use them: mostly one, and for gRPC also those that are
/// clients.
const OWNERS: &[(&str, &[&str])] = &[
    ("lsm-tree", &["store"]),
    ("openraft", &["raft"]),
    ("tokio-postgres", &["postgres"]),
    ("rskafka", &["push"]),
    ("object_store", &["blob"]),
    ("axum", &["management", "gateway", "rest", "tls"]),
    ("hyper", &["http-client", "tls", "load"]),
    ("hyper-util", &["http-client", "tls", "load"]),
    ("h2", &["gateway"]),
    ("tonic", &["gateway", "skep", "load"]),
    ("encoding_rs", &["text"]),
    ("quick-xml", &["xml", "bpmn", "blob"]),
];

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let all = &repository.crates;
    all.iter().flat_map(|one| of_crate(one, all)).collect()
}

fn rank(one: &Crate) -> Option<usize> {
    FOLDERS.iter().position(|folder| *folder == one.folder)
}

fn of_crate(one: &Crate, all: &[Crate]) -> Vec<String> {
    let manifest = format!("crates/{}/{}/Cargo.toml", one.folder, one.name);
    if rank(one).is_none() {
        return vec![format!(
            "{manifest}: move the crate to one of the folders {}",
            FOLDERS.join(", ")
        )];
    }
    let mut problems = Vec::new();
    for dependency in &one.dependencies {
        if let Some(other) = all.iter().find(|other| other.name == *dependency)
            && rank(other) > rank(one)
        {
            problems.push(format!(
                "{manifest}: must not depend on {dependency} of the later folder {}",
                other.folder
            ));
        }
        if let Some((_, owners)) = OWNERS.iter().find(|(library, _)| library == dependency)
            && !owners.contains(&one.name.as_str())
        {
            problems.push(format!(
                "{manifest}: {dependency} belongs to {}",
                owners.join(", ")
            ));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(path: &str, dependency: &str) -> Vec<String> {
        let at = |path: &str| {
            let (folder, name) = path.split_once('/').unwrap();
            Crate {
                folder: folder.to_owned(),
                name: name.to_owned(),
                dependencies: vec![dependency.to_owned()],
                sources: Vec::new(),
            }
        };
        of_crate(
            &at(path),
            &["base/protocol", "engine/bpmn", "replication/raft"].map(at),
        )
    }

    #[test]
    fn a_dependency_on_a_later_folder_is_found() {
        assert_eq!(with("engine/engine", "raft").len(), 1);
        assert_eq!(with("base/config", "bpmn").len(), 1);
        assert!(with("engine/engine", "bpmn").is_empty());
        assert!(with("engine/engine", "protocol").is_empty());
    }

    #[test]
    fn a_library_of_another_crate_is_found() {
        assert_eq!(with("node/broker", "openraft").len(), 1);
        assert!(with("replication/raft", "openraft").is_empty());
    }

    #[test]
    fn an_unknown_folder_is_found() {
        assert_eq!(with("misc/new", "bytes").len(), 1);
    }
}
