//! Checks that `./run` and `./test` share one build, that test hooks stay out of users' reach, and
//! that no manifest hides tests (docs/internals/decisions/build-profiles.md).

use std::collections::BTreeSet;
use std::path::Path;

use crate::dependencies::cargo;
use crate::repository::{Crate, Repository, Source};

/// Features that packages must lack.
const TEST_FEATURES: [&str; 3] = ["testkit", "marks", "test-util"];

/// The ways to plant a bug.
const PLANTING: [&str; 11] = [
    "simulate(",
    "testkit::configure",
    "plant(",
    "plant_stale_routing",
    "STALE_ROUTING.set",
    "read_overlaps_again",
    ".testkit()",
    ".faults =",
    ".bugs =",
    "Faults {",
    "Bugs {",
];

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let mut problems = of_features(repository.root()).unwrap_or_else(|error| vec![error]);
    for one in &repository.crates {
        let path = format!("crates/{}/{}/Cargo.toml", one.folder, one.name);
        let manifest = std::fs::read_to_string(repository.root().join(&path)).unwrap_or_default();
        problems.extend(
            hidden_tests(one, &manifest)
                .map(|line| format!("{path}: remove `{line}`, which hides tests")),
        );
        if one.folder != "testing" {
            problems.extend(one.sources.iter().filter_map(planting));
        }
    }
    problems
}

/// Each crate of a build, with its features.
fn crates_of(root: &Path, selection: &str) -> Result<BTreeSet<String>, String> {
    let tree = cargo(
        root,
        &format!("tree --locked --prefix=none --format={{p}},{{f}} {selection}"),
    )?;
    Ok(tree
        .lines()
        .map(|line| line.trim_end_matches(" (*)").to_owned())
        .collect())
}

fn of_features(root: &Path) -> Result<Vec<String>, String> {
    let of_package = crates_of(root, "--edges=no-dev --package=skep")?;
    let of_run = crates_of(root, "--edges=no-dev --package=skep --features=testkit")?;
    let of_tests = crates_of(root, "--workspace --features=skep/testkit")?;
    let with_hooks = of_package
        .iter()
        .filter(|line| line.split(',').any(|one| TEST_FEATURES.contains(&one)));
    let with_hooks = with_hooks.map(|line| format!("packages would contain test hooks: {line}"));
    let rebuilt = of_run.difference(&of_tests).map(|line| {
        format!("./test would compile this again with more features: {line}. Add them to the feature testkit of skep")
    });
    Ok(with_hooks.chain(rebuilt).collect())
}

/// Finds product code that plants a bug, and hooks that read the environment.
fn planting(source: &Source) -> Option<String> {
    let path = source.path.to_string_lossy();
    let forbidden: &[&str] = match path.contains("/testkit") {
        true => &["env::var", "env::args"],
        false if source.is_product() => &PLANTING,
        false => &[],
    };
    let mut lines = source
        .text
        .lines()
        .take_while(|line| *line != "mod tests {");
    let found = lines.find_map(|line| forbidden.iter().find(|word| line.contains(**word)))?;
    Some(format!(
        "{path}: with `{found}`, the program could reach a planted bug"
    ))
}

/// The line of a manifest that turns off a harness for which there are tests.
fn hidden_tests(one: &Crate, manifest: &str) -> Option<&'static str> {
    let section = manifest.split_once("[lib]")?.1.split("\n\n").next()?;
    let sources = one
        .sources
        .iter()
        .filter(|source| source.path.iter().any(|part| part == "src"));
    let mut is_fenced = false;
    sources
        .flat_map(|source| source.text.lines())
        .find_map(|line| {
            let line = line.trim();
            let fence = line
                .strip_prefix("/// ```")
                .or(line.strip_prefix("//! ```"));
            is_fenced ^= fence.is_some();
            let switch = match fence {
                Some("" | "rust") if is_fenced => "doctest = false",
                _ if line == "#[cfg(test)]" => "test = false",
                _ => return None,
            };
            section.lines().any(|line| line == switch).then_some(switch)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(path: &str, text: &str) -> Source {
        Source {
            path: format!("crates/node/broker/{path}").into(),
            text: text.to_owned(),
        }
    }

    #[test]
    fn only_tests_may_plant_a_bug() {
        let call = "skep_backup::testkit::simulate(bug);";
        assert!(planting(&source("src/node.rs", call)).is_some());
        assert!(planting(&source("tests/node.rs", call)).is_none());
        assert!(planting(&source("src/testkit.rs", "std::env::var(BUG)")).is_some());
    }

    #[test]
    fn a_disabled_harness_with_tests_is_found() {
        let hidden = |text| {
            let one = Crate {
                folder: String::new(),
                name: String::new(),
                dependencies: Vec::new(),
                sources: vec![source("src/lib.rs", text)],
            };
            hidden_tests(&one, "[lib]\ndoctest = false\ntest = false\n")
        };
        assert_eq!(hidden("#[cfg(test)]"), Some("test = false"));
        assert_eq!(hidden("/// ```\n/// ```"), Some("doctest = false"));
        assert_eq!(hidden("/// ```text\n/// ```"), None);
    }
}
