//! Reads what the checks need: manifests and sources of all crates, and the documents.

use std::fs;
use std::path::{Path, PathBuf};

/// All crates and documents.
pub struct Repository {
    /// Crates, sorted by path.
    pub crates: Vec<Crate>,
    /// Documents in docs/ and in the root of the repository.
    pub documents: Vec<Document>,
    root: PathBuf,
}

/// One document.
pub struct Document {
    /// Path from the root of the repository.
    pub path: PathBuf,
    /// The text.
    pub text: String,
}

/// One crate.
pub struct Crate {
    /// The folder of `crates/` that contains it.
    pub folder: String,
    /// Name of its directory, which is its name without `skep-`.
    pub name: String,
    /// Names under `[dependencies]`; those of our own crates are without `skep-`.
    pub dependencies: Vec<String>,
    /// Its sources, including tests and benchmarks.
    pub sources: Vec<Source>,
}

/// A source file.
pub struct Source {
    /// Path from the root of the repository.
    pub path: PathBuf,
    /// The text.
    pub text: String,
}

impl Source {
    /// Whether it is part of the library or program, and not of tests or benchmarks.
    pub fn is_product(&self) -> bool {
        let path = self.path.to_string_lossy();
        let testing = [
            "/tests/",
            "/benches/",
            "/examples/",
            "/tests.rs",
            "/testkit",
        ];
        !testing.iter().any(|part| path.contains(part))
    }
}

impl Repository {
    /// The root directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Reads the repository that this program was built from.
    pub fn read() -> Result<Repository, String> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let root = root.canonicalize().map_err(|error| error.to_string())?;
        let mut crates = Vec::new();
        for folder in entries(&root.join("crates"))? {
            for directory in entries(&folder)? {
                crates.push(read_crate(&root, &directory)?);
            }
        }
        let mut paths = entries(&root)?;
        paths.extend(files(&root.join("docs"))?);
        let mut documents = Vec::new();
        for path in paths.iter().filter(|path| has_extension(path, "md")) {
            documents.push(Document {
                path: path.strip_prefix(&root).unwrap_or(path).to_owned(),
                text: read(path)?,
            });
        }
        Ok(Repository {
            crates,
            documents,
            root,
        })
    }

    /// Whether there is a file or directory at this path below the root.
    pub fn has(&self, path: &Path) -> bool {
        self.root.join(path).exists()
    }
}

fn entries(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let failed = |error| format!("{}: {error}", directory.display());
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory).map_err(failed)? {
        paths.push(entry.map_err(failed)?.path());
    }
    paths.sort();
    Ok(paths)
}

/// The files in a directory and all its subdirectories.
fn files(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    let mut open = vec![directory.to_owned()];
    while let Some(directory) = open.pop() {
        let (directories, found) = entries(&directory)?
            .into_iter()
            .partition::<Vec<_>, _>(|path| path.is_dir());
        open.extend(directories);
        files.extend(found);
    }
    Ok(files)
}

fn has_extension(path: &Path, expected: &str) -> bool {
    path.extension()
        .is_some_and(|extension| extension == expected)
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

fn read_crate(root: &Path, directory: &Path) -> Result<Crate, String> {
    let name = directory.file_name().unwrap_or_default().to_string_lossy();
    let manifest = read(&directory.join("Cargo.toml"))?;
    let paths = files(directory)?;
    let mut sources = Vec::new();
    for path in paths.iter().filter(|path| has_extension(path, "rs")) {
        sources.push(Source {
            path: path.strip_prefix(root).unwrap_or(path).to_owned(),
            text: read(path)?,
        });
    }
    let folder = directory.parent().and_then(Path::file_name);
    sources.retain(|source| !source.text.starts_with("// This file is @generated"));
    Ok(Crate {
        folder: folder.unwrap_or_default().to_string_lossy().into_owned(),
        name: name.into_owned(),
        dependencies: dependencies(&manifest),
        sources,
    })
}

/// The names under `[dependencies]`, without `skep-`.
fn dependencies(manifest: &str) -> Vec<String> {
    let lines = manifest
        .lines()
        .skip_while(|line| *line != "[dependencies]");
    lines
        .skip(1)
        .take_while(|line| !line.starts_with('['))
        .filter_map(|line| line.split([' ', '.', '=']).next())
        .filter(|name| !name.is_empty() && !name.starts_with('#'))
        .map(|name| name.strip_prefix("skep-").unwrap_or(name).to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dependencies_of_the_product_count() {
        let manifest = "[package]\nname = \"x\"\n\n[dependencies]\nbytes.workspace = true\n# why\nskep-feel = { workspace = true }\n\n\
                        [dev-dependencies]\ntempfile.workspace = true\n";
        assert_eq!(dependencies(manifest), ["bytes", "feel"]);
    }
}
