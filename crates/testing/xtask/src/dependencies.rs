//! Checks licences and sources of all dependencies against `deny.toml`.
//!
//! **Absent on purpose**: advisories. Their database is not part of the repository; cargo-deny
//! checks them in the public workflow.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde::Deserialize;
use spdx::{Expression, Licensee, ParseMode};

#[derive(Deserialize)]
struct Rules {
    licenses: Licences,
    sources: Sources,
}

#[derive(Deserialize)]
struct Licences {
    allow: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Sources {
    allow_registry: Vec<String>,
}

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
}

/// A crate, as `cargo metadata` describes it.
#[derive(Default, Deserialize)]
pub struct Package {
    pub name: String,
    pub version: String,
    pub license: Option<String>,
    /// `None` for the crates of this repository.
    pub source: Option<String>,
    pub authors: Vec<String>,
    pub manifest_path: PathBuf,
}

/// Finds packages that the rules do not allow.
pub fn problems(root: &Path) -> Result<Vec<String>, String> {
    let rules = root.join("deny.toml");
    let text = std::fs::read_to_string(&rules).map_err(|error| format!("deny.toml: {error}"))?;
    let rules: Rules = toml::from_str(&text).map_err(|error| format!("deny.toml: {error}"))?;
    let allowed = rules.licenses.allow.iter().map(|name| {
        Licensee::parse(name).map_err(|error| format!("deny.toml: licence {name}: {error}"))
    });
    let allowed = allowed.collect::<Result<Vec<_>, _>>()?;
    let registries = &rules.sources.allow_registry;
    let packages = packages(root)?;
    let problems = packages.iter().filter_map(|package| {
        let (name, version) = (&package.name, &package.version);
        let what =
            wrong_licence(package, &allowed).or_else(|| wrong_source(package, registries))?;
        Some(format!(
            "{name} {version}: {what}, which deny.toml does not allow"
        ))
    });
    Ok(problems.collect())
}

/// All crates of the lock file.
pub fn packages(root: &Path) -> Result<Vec<Package>, String> {
    let output = cargo(root, "metadata --format-version=1 --locked")?;
    let metadata: Metadata =
        serde_json::from_str(&output).map_err(|error| format!("cargo metadata: {error}"))?;
    Ok(metadata.packages)
}

/// Runs Cargo with space-separated arguments, and returns its output.
pub fn cargo(root: &Path, arguments: &str) -> Result<String, String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.arg("--color=never").args(arguments.split(' '));
    let output = cargo.current_dir(root).output();
    let output = output.map_err(|error| format!("cargo {arguments}: {error}"))?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn wrong_licence(package: &Package, allowed: &[Licensee]) -> Option<String> {
    let Some(licence) = &package.license else {
        return Some("it names no licence".to_owned());
    };
    let expression = match Expression::parse_mode(licence, ParseMode::LAX) {
        Ok(expression) => expression,
        Err(error) => {
            return Some(format!(
                "its licence '{licence}' cannot be read ({})",
                error.reason
            ));
        }
    };
    let is_allowed = expression.evaluate(|asked| allowed.iter().any(|one| one.satisfies(asked)));
    (!is_allowed).then(|| format!("its licence is {licence}"))
}

fn wrong_source(package: &Package, registries: &[String]) -> Option<String> {
    let source = package.source.as_ref()?;
    let registry = source.strip_prefix("registry+");
    let is_allowed = registry.is_some_and(|one| registries.iter().any(|allowed| allowed == one));
    (!is_allowed).then(|| format!("it comes from {source}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn package(license: &str, source: &str) -> Package {
        Package {
            name: "honey".to_owned(),
            version: "1.0.0".to_owned(),
            license: (!license.is_empty()).then(|| license.to_owned()),
            source: Some(source.to_owned()),
            ..Package::default()
        }
    }

    #[test]
    fn licences_are_read_as_expressions() {
        let allowed = ["MIT", "Apache-2.0"].map(|name| Licensee::parse(name).unwrap());
        for (licence, is_allowed) in [
            ("MIT", true),
            ("MIT/Apache-2.0", true),
            ("GPL-3.0-only OR MIT", true),
            ("GPL-3.0-only AND MIT", false),
            ("", false),
        ] {
            let wrong = wrong_licence(&package(licence, ""), &allowed);
            assert_eq!(wrong.is_none(), is_allowed, "{licence}: {wrong:?}");
        }
    }

    #[test]
    fn only_named_registries_are_allowed() {
        let registries = ["https://index".to_owned()];
        let wrong = |source| wrong_source(&package("MIT", source), &registries);
        assert_eq!(wrong("registry+https://index"), None);
        assert!(wrong("registry+https://elsewhere").is_some());
        assert!(wrong("git+https://index").is_some());
    }
}
