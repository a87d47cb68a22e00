//! Generates the third-party notices that accompany the program: the licence files of every linked
//! crate, including those of bundled C code and data, and the licences of the console's libraries.
//!
//! **Absent on purpose**: build tools, procedural macros and test libraries, which are not shipped.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::dependencies::{Package, cargo, packages};

const INTRODUCTION: &str = "\
Third-party notices

Skep includes the software below. Where a choice of licences is offered, Skep uses a permissive
one; in particular, it uses Zstandard under the BSD licence. The source of each crate is available
at https://crates.io/crates/NAME/VERSION.

Skep also includes the Rust standard library (MIT OR Apache-2.0), copyright The Rust Project
Contributors: https://github.com/rust-lang/rust.
";

const APACHE: &str = include_str!("../../../../LICENSE");
const MIT: &str = include_str!("notices/MIT.txt");

/// The notices for a program that is built for this machine.
pub fn generate(root: &Path) -> Result<String, String> {
    // Unlike `cargo metadata`, this resolves features as the build of the one package does.
    let tree = "tree --locked --package=skep --edges=normal,no-proc-macro --prefix=none";
    let tree = cargo(root, tree)?;
    let linked: BTreeSet<_> = tree.lines().filter_map(name_and_version).collect();
    let mut notices = INTRODUCTION.to_owned();
    for package in packages(root)? {
        let (name, version) = (package.name.as_str(), package.version.as_str());
        if package.source.is_none() || !linked.contains(&(name, version)) {
            continue;
        }
        let licence = package.license.as_deref().unwrap_or("see below");
        notices += &heading(&format!("{name} {version} ({licence})"));
        notices += &texts(&package).map_err(|error| format!("{name} {version}: {error}"))?;
    }
    let console = root.join("crates/api/console/dist/licenses.txt");
    notices += &heading("Libraries of the web console");
    notices += &fs::read_to_string(&console).map_err(|e| format!("{}: {e}", console.display()))?;
    Ok(notices)
}

fn name_and_version(line: &str) -> Option<(&str, &str)> {
    let mut words = line.split(' ');
    Some((words.next()?, words.next()?.strip_prefix('v')?))
}

fn heading(title: &str) -> String {
    let rule = "=".repeat(80);
    format!("\n{rule}\n{title}\n{rule}\n")
}

fn texts(package: &Package) -> io::Result<String> {
    let directory = package.manifest_path.with_file_name("");
    let mut texts = String::new();
    for file in licence_files(&directory, Path::new(""))? {
        let bytes = fs::read(directory.join(&file))?;
        let text = String::from_utf8_lossy(&bytes);
        texts += &format!("\n--- {} ---\n\n{}\n", file.display(), text.trim_end());
    }
    if texts.is_empty() {
        return standard_text(package);
    }
    Ok(texts)
}

/// The licence files at any depth below `root/below`, relative to `root`.
fn licence_files(root: &Path, below: &Path) -> io::Result<BTreeSet<PathBuf>> {
    const NAMES: [&str; 5] = ["license", "licence", "copying", "copyright", "notice"];
    let mut files = BTreeSet::new();
    for entry in fs::read_dir(root.join(below))? {
        let entry = entry?;
        let path = below.join(entry.file_name());
        let name = path.to_string_lossy().to_lowercase();
        let is_source = name.ends_with(".rs") || name.ends_with(".toml");
        if entry.file_type()?.is_dir() {
            files.extend(licence_files(root, &path)?);
        } else if NAMES.iter().any(|part| name.contains(part)) && !is_source {
            files.insert(path);
        }
    }
    Ok(files)
}

/// For a crate that was published without its licence file.
fn standard_text(package: &Package) -> io::Result<String> {
    let text = match package.license.as_deref().unwrap_or_default() {
        "Apache-2.0" | "MIT OR Apache-2.0" | "Apache-2.0 OR MIT" => APACHE,
        "MIT" => MIT,
        "0BSD" => "This licence requires no notice.\n",
        other => {
            return Err(io::Error::other(format!(
                "it has no licence file; add the text of '{other}' to {}",
                file!()
            )));
        }
    };
    let authors = package.authors.join(", ");
    Ok(format!("\nAuthors: {authors}\n\n{text}"))
}
