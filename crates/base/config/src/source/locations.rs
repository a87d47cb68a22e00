//! Resolves Spring's configuration locations to files and configuration trees, and reads those.

use std::io::Read;
use std::path::{Path, PathBuf};

use crate::ConfigError;
use crate::documents::{Document, Format, documents};
use crate::limits::{CONFIG_BYTES_MAX, TREE_ENTRIES_MAX};

/// In ascending precedence.
const EXTENSIONS: [&str; 4] = ["yaml", "yml", "xml", "properties"];

/// Where to look for configuration.
#[derive(Clone)]
pub(super) struct Location {
    directory: PathBuf,
    /// Whether each subdirectory is searched instead of the directory.
    is_wildcard: bool,
    is_optional: bool,
    has_only_profiles: bool,
    target: Target,
}

#[derive(Clone)]
enum Target {
    /// Files with these names and any known extension.
    Names(Vec<String>),
    /// One file. The name of a profile goes before its suffix.
    File {
        stem: String,
        suffix: String,
        format: Format,
    },
    /// The path of each file is a key, as in a mounted Secret.
    Tree,
}

/// An existing file or configuration tree.
pub(super) struct Resource {
    pub path: PathBuf,
    /// `None` for a tree.
    format: Option<Format>,
    pub is_of_profile: bool,
}

/// The settings that apply to all locations.
pub(super) struct Resolver {
    /// `spring.config.name`.
    pub names: Vec<String>,
    /// The directory of the main file, which Zeebe has on its class path.
    pub class_path: PathBuf,
    pub ignores_missing: bool,
}

impl Resolver {
    /// Parses locations separated by `;`. Those without a prefix are relative to `base`.
    pub fn group(&self, text: &str, base: &Path) -> Result<Vec<Location>, ConfigError> {
        let parts = text
            .split(';')
            .map(str::trim)
            .filter(|part| !part.is_empty());
        parts
            .filter_map(|part| self.parse(part, base).transpose())
            .collect()
    }

    fn parse(&self, text: &str, base: &Path) -> Result<Option<Location>, ConfigError> {
        let is_optional = self.ignores_missing || text.starts_with("optional:");
        let text = text
            .trim_start_matches("optional:")
            .trim_start_matches("resource:");
        let (base, path) = match text
            .split_once(':')
            .filter(|(prefix, _)| !prefix.contains('/'))
        {
            None => (base, text),
            Some(("file" | "configtree", path)) => (Path::new("."), path),
            Some(("classpath", path)) => (&*self.class_path, path.trim_start_matches('/')),
            // The rest may contain a password.
            Some((prefix, _)) => {
                return Err(invalid(
                    &format!("{prefix}:…"),
                    "is not supported: use file: or configtree:",
                ));
            }
        };
        let (directory, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        let parent = directory.strip_suffix("*/");
        if path.matches('*').count() != usize::from(parent.is_some()) {
            return Err(invalid(text, "may have * only as its last directory"));
        }
        let target = match (text.starts_with("configtree:"), name) {
            (true, "") => Target::Tree,
            (true, _) => return Err(invalid(text, "must end with /")),
            (false, "") => Target::Names(self.names.clone()),
            (false, _) => match file_target(name) {
                Some(target) => target,
                None if is_optional && !base.join(path).exists() => return Ok(None),
                None => {
                    return Err(invalid(
                        text,
                        "must end with /, .yaml, .yml, .properties, or a hint such as [.yaml]",
                    ));
                }
            },
        };
        Ok(Some(Location {
            directory: base.join(parent.unwrap_or(directory)),
            is_wildcard: parent.is_some(),
            is_optional,
            has_only_profiles: false,
            target,
        }))
    }
}

fn file_target(name: &str) -> Option<Target> {
    let hinted = name
        .strip_suffix(']')
        .and_then(|name| name.rsplit_once("[."));
    let (stem, extension) = hinted.or_else(|| name.rsplit_once('.'))?;
    Some(Target::File {
        stem: stem.to_owned(),
        suffix: hinted.map_or(&name[stem.len()..], |_| "").to_owned(),
        format: Format::of(extension)?,
    })
}

fn invalid(location: &str, problem: &str) -> ConfigError {
    ConfigError::Incomplete(format!("the configuration location '{location}' {problem}"))
}

impl Location {
    /// The files that differ from this one at most in their extension.
    pub fn beside(file: &Path) -> Location {
        let stem = file.file_stem().unwrap_or_default().to_string_lossy();
        Location {
            directory: directory_of(file),
            is_wildcard: false,
            is_optional: true,
            has_only_profiles: false,
            target: Target::Names(vec![stem.into_owned()]),
        }
    }

    /// Restricts it to the files of profiles.
    pub fn only_profiles(self) -> Location {
        Location {
            has_only_profiles: true,
            ..self
        }
    }

    /// The resources of a profile, or those without one, in ascending precedence.
    pub fn resources(&self, profile: Option<&str>) -> Result<Vec<Resource>, ConfigError> {
        let mut directories = vec![self.directory.clone()];
        if self.is_wildcard && self.directory.is_dir() {
            directories = children(&self.directory)?;
        }
        directories.retain(|path| path.is_dir());
        let infix = profile.map(|name| format!("-{name}")).unwrap_or_default();
        let mut found = Vec::new();
        let mut add = |name: &str, format| {
            let paths = directories.iter().map(|directory| directory.join(name));
            found.extend(paths.filter(|path| path.exists()).map(|path| Resource {
                path: path.strip_prefix(".").unwrap_or(&path).to_owned(),
                format,
                is_of_profile: profile.is_some(),
            }));
        };
        let mut missing = directories.is_empty().then(String::new);
        match &self.target {
            _ if self.has_only_profiles && profile.is_none() => {}
            Target::Names(names) => {
                for name in names {
                    for extension in EXTENSIONS {
                        add(&format!("{name}{infix}.{extension}"), Format::of(extension));
                    }
                }
            }
            Target::File {
                stem,
                suffix,
                format,
            } => {
                let name = format!("{stem}{infix}{suffix}");
                add(&name, Some(*format));
                missing = found.is_empty().then_some(name);
            }
            Target::Tree if profile.is_none() => add("", None),
            Target::Tree => {}
        }
        if let Some(name) = missing.filter(|_| !self.is_optional && profile.is_none()) {
            let path = self
                .directory
                .join(if self.is_wildcard { "*" } else { "" })
                .join(name);
            return Err(invalid(
                &path.to_string_lossy(),
                "does not exist: correct it, or prefix it with optional:",
            ));
        }
        Ok(found)
    }
}

impl Resource {
    /// Its documents, in ascending precedence.
    pub fn read(&self) -> Result<Vec<Document>, ConfigError> {
        match self.format {
            Some(format) => documents(&self.path.to_string_lossy(), &text_of(&self.path)?, format),
            None => Ok(vec![tree(&Path::new(".").join(&self.path))?]),
        }
    }
}

fn tree(root: &Path) -> Result<Document, ConfigError> {
    let (mut pending, mut entries) = (children(root)?, Vec::new());
    for _ in 0..=TREE_ENTRIES_MAX {
        let Some(path) = pending.pop() else {
            return Document::new(&root.to_string_lossy(), entries);
        };
        if path.is_dir() {
            pending.extend(children(&path)?);
        } else if path.is_file() {
            let key = path.strip_prefix(root).unwrap_or(&path).to_string_lossy();
            let text = text_of(&path)?;
            let line = text.lines().next().filter(|_| text.lines().count() == 1);
            entries.push((key.replace('/', "."), line.unwrap_or(&text).to_owned()));
        }
    }
    Err(unreadable(
        root,
        format!("it has more than {TREE_ENTRIES_MAX} entries; name a smaller directory"),
    ))
}

/// The sorted entries of a directory, without `..data` and the like, which Kubernetes links to.
fn children(directory: &Path) -> Result<Vec<PathBuf>, ConfigError> {
    let entries: Result<Vec<_>, _> = std::fs::read_dir(directory).and_then(Iterator::collect);
    let mut entries = entries.map_err(|error| unreadable(directory, error))?;
    entries.retain(|entry| !entry.file_name().to_string_lossy().starts_with(".."));
    entries.sort_by_key(std::fs::DirEntry::file_name);
    Ok(entries.iter().map(std::fs::DirEntry::path).collect())
}

pub(super) fn directory_of(file: &Path) -> PathBuf {
    Path::new(".").join(file.parent().unwrap_or(file))
}

/// Reads and decodes a file.
pub(super) fn text_of(path: &Path) -> Result<String, ConfigError> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| {
            file.take(CONFIG_BYTES_MAX as u64 + 1)
                .read_to_end(&mut bytes)
        })
        .map_err(|error| unreadable(path, error))?;
    if bytes.len() > CONFIG_BYTES_MAX {
        return Err(unreadable(
            path,
            format!("it is larger than {CONFIG_BYTES_MAX} bytes; split it"),
        ));
    }
    let text = skep_text::decode(&bytes).map_err(|error| unreadable(path, error))?;
    Ok(text.into_owned())
}

fn unreadable(path: &Path, reason: impl std::fmt::Display) -> ConfigError {
    ConfigError::File {
        path: path.display().to_string(),
        reason: reason.to_string(),
    }
}
