//! Finds the configuration that Spring would read and Skep does not, so that the protective
//! settings in it are refused instead of lost.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::{Source, text_of};
use crate::ConfigError;
use crate::documents::documents;
use crate::names::squashed;

const EXTENSIONS: [&str; 3] = ["yaml", "yml", "properties"];

/// Squashed names of the keys that list further files and directories.
const LOCATIONS: [&str; 3] = [
    "springconfiglocation",
    "springconfigadditionallocation",
    "springconfigimport",
];

/// Bounds the walk through a configuration tree, which may have circular links.
const TREE_ENTRIES_MAX: usize = 10_000;

/// A place for messages, a key and its value.
type Found = (String, String, String);

impl Source {
    /// The elements of the lists whose squashed name is `id`, with or without an index.
    fn elements_of(&self, id: &str) -> Result<Vec<String>, ConfigError> {
        let mut elements = Vec::new();
        for (name, value) in self.file.iter().chain(&self.environment) {
            let squashed = squashed(name);
            let index = squashed.strip_prefix(id);
            if index.is_some_and(|index| index.bytes().all(|byte| byte.is_ascii_digit())) {
                let list = self.resolve(name, value)?;
                elements.extend(list.split([',', ';']).map(|one| one.trim().to_owned()));
            }
        }
        Ok(elements)
    }

    /// The active profiles, and those that `spring.profiles.group` adds.
    fn spring_profiles(&self) -> Result<BTreeSet<String>, ConfigError> {
        let mut pending = Vec::from_iter(self.profiles(&self.program)?);
        let mut profiles = BTreeSet::new();
        while let Some(profile) = pending.pop() {
            let group = format!("springprofilesgroup{}", squashed(&profile));
            if profiles.insert(profile) {
                pending.extend(self.elements_of(&group)?);
            }
        }
        Ok(profiles)
    }

    /// The existing files that Spring would read and Skep has not.
    pub(super) fn unread_files(&self) -> Result<Vec<PathBuf>, ConfigError> {
        let mut bases = self.searched.clone();
        for id in LOCATIONS {
            for location in self.elements_of(id)? {
                let path = location.trim_start_matches("optional:");
                let path = Path::new(path.trim_start_matches("file:"));
                bases.push(if path.is_dir() {
                    path.join("application.yaml")
                } else {
                    path.to_owned()
                });
            }
        }
        let profiles = self.spring_profiles()?;
        let mut suffixes = vec![String::new()];
        suffixes.extend(profiles.iter().map(|profile| format!("-{profile}")));
        let mut seen: BTreeSet<PathBuf> = self
            .read_files
            .iter()
            .flat_map(|path| path.canonicalize())
            .collect();
        let mut unread = Vec::new();
        for base in bases {
            let stem = base.file_stem().unwrap_or_default().to_string_lossy();
            for suffix in &suffixes {
                for extension in EXTENSIONS {
                    let path = base.with_file_name(format!("{stem}{suffix}.{extension}"));
                    if path.is_file() && path.canonicalize().is_ok_and(|real| seen.insert(real)) {
                        unread.push(path);
                    }
                }
            }
        }
        Ok(unread)
    }

    /// The values in those files, and in documents that only a profile group activates.
    pub(super) fn unread_values(&self) -> Result<Vec<Found>, ConfigError> {
        let (own, of_spring) = (self.profiles(&self.program)?, self.spring_profiles()?);
        let on_kubernetes = self.variable("KUBERNETES_SERVICE_HOST").is_some();
        let (mut found, mut unread) = (Vec::new(), Vec::new());
        for document in &self.documents {
            if !document.counts(&own, on_kubernetes)? {
                unread.push((
                    "a profile of spring.profiles.group".to_owned(),
                    document.clone(),
                ));
            }
        }
        for path in self.unread_files()? {
            let (place, text) = (path.display().to_string(), text_of(&path)?);
            if place.ends_with(".properties") {
                found.extend(
                    properties(&text)
                        .map(|(key, value)| (place.clone(), key.to_owned(), value.to_owned())),
                );
            } else {
                unread.extend(
                    documents(&place, &text)?
                        .into_iter()
                        .map(|one| (place.clone(), one)),
                );
            }
        }
        for (place, document) in unread {
            if document.counts(&of_spring, on_kubernetes)? {
                found.extend(
                    document
                        .values
                        .into_iter()
                        .map(|(key, value)| (place.clone(), key, value)),
                );
            }
        }
        for location in self.elements_of("springconfigimport")? {
            let location = location.trim_start_matches("optional:");
            found.extend(
                location
                    .strip_prefix("configtree:")
                    .into_iter()
                    .flat_map(tree),
            );
        }
        Ok(found)
    }
}

/// The values of a configuration tree, such as a mounted Secret: each file's path is a key.
fn tree(location: &str) -> Vec<Found> {
    let entries = |directory: &Path| {
        let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
        entries.map(|entry| {
            (
                entry.path(),
                entry.file_name().to_string_lossy().into_owned(),
            )
        })
    };
    let mut pending: Vec<_> = match location.trim_end_matches('/').strip_suffix('*') {
        Some(parent) => entries(parent.as_ref())
            .flat_map(|(root, _)| entries(&root))
            .collect(),
        None => entries(location.as_ref()).collect(),
    };
    let mut found = Vec::new();
    for _ in 0..TREE_ENTRIES_MAX {
        let Some((path, key)) = pending.pop() else {
            break;
        };
        // Kubernetes keeps the targets of its links there.
        if key.starts_with("..") {
            continue;
        }
        if path.is_dir() {
            pending.extend(entries(&path).map(|(path, name)| (path, format!("{key}.{name}"))));
        } else if path.is_file() {
            // A value that is binary or unreadable still asks for something.
            let value = text_of(&path).unwrap_or_else(|_| "?".to_owned());
            found.push((path.display().to_string(), key, value.trim().to_owned()));
        }
    }
    found
}

fn properties(text: &str) -> impl Iterator<Item = (&str, &str)> {
    const SEPARATORS: [char; 4] = ['=', ':', ' ', '\t'];
    text.lines()
        .map(str::trim)
        .filter(|line| !line.starts_with(['#', '!']))
        .filter_map(|line| line.split_once(SEPARATORS))
        .map(|(key, value)| (key, value.trim_start_matches(SEPARATORS)))
}
