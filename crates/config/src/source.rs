//! Reads values: from the environment, else from the file, else the default.

mod settings;
mod unread;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) use self::settings::{Origin, Setting};
use crate::documents::{Document, documents, lists};
use crate::names::{
    is_address_of_service, known, newer_names, relaxed, squashed, variable_of, variables_of,
};
use crate::patterns::{is_of_exporter, is_of_secondary_storage, is_read_by_pattern, is_sensitive};
use crate::placeholders::{self, Unresolved};
use crate::properties::{PROPERTIES, Property};
use crate::{ConfigError, encoding, ignored, units};

/// All given values, by relaxed name.
#[derive(Debug, Clone, Default)]
pub struct Source {
    path: String,
    documents: Vec<Document>,
    /// Values from the documents that apply.
    file: BTreeMap<String, String>,
    /// The keys that only repeat their defaults, if the file is a copy of the distributed one.
    template: BTreeSet<String>,
    environment: BTreeMap<String, String>,
    /// The files that were read.
    read_files: Vec<PathBuf>,
    /// Where Spring would look, also with other extensions and with the names of profiles.
    searched: Vec<PathBuf>,
    /// The program that reads the values, if it is known.
    program: String,
}

/// Keys that list the active profiles.
const PROFILES: [&str; 2] = ["spring.profiles.active", "spring.profiles.include"];

/// Settings of one exporter by relaxed name, such as `classname` or `args.directory`.
pub(crate) type ExporterValues = BTreeMap<String, String>;

impl Source {
    /// Combines a YAML text (which may be empty) with environment variables.
    pub fn new(
        path: &str,
        yaml: &str,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Source, ConfigError> {
        let environment = environment.into_iter();
        let mut source = Source {
            path: path.to_owned(),
            documents: documents(path, yaml)?,
            environment: environment
                .map(|(name, value)| (variable_of(&name), value))
                .collect(),
            ..Source::default()
        };
        source.join_lists()?;
        source.choose("")?;
        Ok(source)
    }

    /// Reads the file, if it exists, and the files of the active profiles beside it. If the user
    /// named the file (`named`), it must exist.
    pub fn read(
        path: &Path,
        named: bool,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Source, ConfigError> {
        let other = path.with_extension("yml");
        let path = match !named && !path.exists() && other.exists() {
            true => &other,
            false => path,
        };
        let text = match text_of(path) {
            Err(ConfigError::File { .. }) if !named && !path.exists() => String::new(),
            read => read?,
        };
        let mut source = Source::new(&path.display().to_string(), &text, environment)?;
        for profile in source.profiles("")? {
            let Some(beside) = of_profile(path, &profile) else {
                continue;
            };
            let shown = beside.display().to_string();
            source
                .documents
                .extend(documents(&shown, &text_of(&beside)?)?);
            source.read_files.push(beside);
        }
        source.choose("")?;
        source.read_files.push(path.to_owned());
        source.searched.push(path.to_owned());
        if !named {
            source
                .searched
                .extend(["application.yaml", "config/application.yaml"].map(PathBuf::from));
        }
        Ok(source)
    }

    /// The same values as one of the programs sees them: its name is an active profile.
    pub(crate) fn of_program(&self, profile: &str) -> Result<Source, ConfigError> {
        let mut source = self.clone();
        profile.clone_into(&mut source.program);
        source.choose(profile)?;
        Ok(source)
    }

    /// Joins lists in the environment whose elements have their own variables.
    fn join_lists(&mut self) -> Result<(), ConfigError> {
        let mut elements = Vec::new();
        // Broker and gateway share some variables, whose elements must be collected once.
        let properties = PROPERTIES.iter().filter(|property| property.list);
        for list in properties.flat_map(variables_of).collect::<BTreeSet<_>>() {
            let whole = self.environment.get(&list);
            if whole.is_some_and(|whole| !whole.trim().is_empty()) {
                continue;
            }
            for (index, value) in self.variables_below(&format!("{list}_")) {
                if let Ok(index) = index.trim_end_matches('_').parse() {
                    elements.push((list.clone(), index, value.to_owned()));
                }
            }
        }
        let of_exporters = |name: &str| {
            let (list, index) = name.trim_end_matches('_').rsplit_once('_')?;
            let is_argument = is_of_exporter(list) && list.contains("_ARGS_");
            let index: u32 = index.parse().ok().filter(|_| is_argument)?;
            Some((list.to_owned(), index))
        };
        self.environment
            .retain(|name, value| match of_exporters(name) {
                Some((list, index)) => {
                    elements.push((list, index, value.clone()));
                    false
                }
                None => true,
            });
        let lists = lists(elements, |list, index| format!("{list}_{index}"))?;
        self.environment.extend(lists);
        Ok(())
    }

    /// Takes the values of the documents that apply with the active profiles.
    fn choose(&mut self, program: &str) -> Result<(), ConfigError> {
        let merged = |documents: Vec<&Document>| {
            let values = documents
                .into_iter()
                .flat_map(|document| document.values.clone());
            values.collect()
        };
        let always = self
            .documents
            .iter()
            .filter(|document| document.is_unconditional());
        self.file = merged(always.collect());
        let active = self.profiles(program)?;
        let on_kubernetes = self.variable("KUBERNETES_SERVICE_HOST").is_some();
        let mut counting = Vec::new();
        for document in &self.documents {
            if document.counts(&active, on_kubernetes)? {
                counting.push(document);
            }
        }
        self.file = merged(counting);
        self.template = self.template_defaults();
        Ok(())
    }

    /// The active profiles.
    pub(crate) fn profiles(&self, program: &str) -> Result<BTreeSet<String>, ConfigError> {
        let mut active = BTreeSet::new();
        for key in PROFILES {
            let variable = self.environment.get(&variable_of(key));
            let Some(names) = variable.or_else(|| self.file.get(key)) else {
                continue;
            };
            let names = self.resolve(key, names)?;
            let names = names.split(',').map(|name| name.trim().to_owned());
            active.extend(names.filter(|name| !name.is_empty()));
        }
        if active.is_empty() {
            active.insert("default".to_owned());
        }
        active.insert(program.to_owned());
        Ok(active)
    }

    /// Unknown keys in the file.
    pub fn unknown_keys(&self) -> Vec<String> {
        let texts = self
            .documents
            .iter()
            .flat_map(|document| document.values.values());
        let texts = texts.chain(self.environment.values());
        let referred: BTreeSet<String> = texts
            .flat_map(|text| placeholders::names(text))
            .map(relaxed)
            .collect();
        let values = self.documents.iter().flat_map(|document| &document.values);
        let unknown = values.filter(|(key, value)| {
            let is_read = known(key.split('[').next().unwrap_or(key)).is_some()
                || is_read_by_pattern(key)
                || PROFILES.contains(&key.as_str())
                || referred.contains(*key);
            !is_read && !value.trim().is_empty()
        });
        let unknown: BTreeSet<&String> = unknown.map(|(key, _)| key).collect();
        unknown.into_iter().cloned().collect()
    }

    /// Warnings about keys, variables and files that are not read.
    pub(crate) fn unread_warnings(&self) -> Vec<String> {
        let mut keys = self.unknown_keys();
        keys.retain(|key| !is_of_secondary_storage(key));
        let of_keys = keys.iter().map(|key| ignored::of_key(&self.path, key));
        let variables = self.environment.iter();
        let variables = variables.filter(|(name, _)| !is_of_secondary_storage(name));
        let of_variables = variables.flat_map(|(name, value)| ignored::of_variable(name, value));
        let unread = self.unread_files().unwrap_or_default();
        let of_files = unread.iter().map(|path| {
            format!(
                "{} is not read: write its keys into {}",
                path.display(),
                self.path
            )
        });
        of_keys.chain(of_variables).chain(of_files).collect()
    }

    /// The configured value of a key: from the environment, else from the file. Empty text counts
    /// as missing.
    pub fn given(&self, key: &str) -> Result<Option<String>, ConfigError> {
        let Some(text) = self.as_given(property(key)) else {
            return Ok(None);
        };
        let value = self.resolve(key, text)?;
        Ok(Some(value).filter(|value| !value.trim().is_empty()))
    }

    /// The configured value with unresolved placeholders.
    fn as_given(&self, property: &Property) -> Option<&str> {
        self.of_environment(property)
            .or_else(|| self.of_file(property))
            .map(String::as_str)
            .filter(|value| !value.trim().is_empty())
    }

    /// The value in the file. The distributed file has all defaults, so a value under a newer name
    /// beside a default is what the user wants.
    fn of_file(&self, property: &Property) -> Option<&String> {
        let own = self.file.get(&relaxed(property.key));
        let chosen = own.filter(|own| !["", property.default].contains(&own.trim()));
        let newer = || newer_names(property.key).find_map(|name| self.file.get(&relaxed(&name)));
        chosen.or_else(newer).or(own)
    }

    /// Whether the user chose the value: it comes from the environment, or differs from the
    /// default. A default in the file does not count, since the distributed file contains all
    /// defaults.
    pub fn is_chosen(&self, key: &str) -> Result<bool, ConfigError> {
        let property = property(key);
        let of_environment = self.of_environment(property).is_some();
        let given = self.given(key)?;
        Ok(given.is_some_and(|value| of_environment || value.trim() != property.default))
    }

    /// Whether the environment has a variable for a key, but with an empty value.
    pub(crate) fn is_left_empty(&self, key: &str) -> bool {
        let variable = self.of_environment(property(key));
        variable.is_some_and(|value| value.trim().is_empty())
    }

    fn of_environment(&self, property: &Property) -> Option<&String> {
        let found = variables_of(property).find_map(|name| self.environment.get(&name));
        found.filter(|value| !is_address_of_service(value))
    }

    /// Resolves the placeholders in the value of a key.
    pub(crate) fn resolve(&self, key: &str, text: &str) -> Result<String, ConfigError> {
        let is_secret = known(&relaxed(key)).is_some_and(|property| property.secret)
            || is_of_exporter(key) && is_sensitive(key);
        let failed = |reason: String| ConfigError::Placeholder {
            key: key.to_owned(),
            variable: variable_of(key),
            value: if is_secret { "***" } else { text }.to_owned(),
            reason,
        };
        // Text that only looks like a placeholder may be part of a password.
        let shown = |name: &str| match is_secret && !is_name(name) {
            true => "***".to_owned(),
            false => name.to_owned(),
        };
        match placeholders::resolve(text, &|name, needed| self.referred(name, needed)) {
            Ok(value) => Ok(value),
            Err(Unresolved::Unclosed) if is_secret => Ok(text.to_owned()),
            Err(Unresolved::Unclosed) => Err(failed(
                "a ${ in it has no }: close it, or write \\${ for the text itself".to_owned(),
            )),
            Err(Unresolved::Endless(name)) => {
                let name = shown(&name);
                Err(failed(format!(
                    "{name} refers to itself, or to too much: give it a value"
                )))
            }
            Err(Unresolved::Missing(name)) => {
                let name = shown(&name);
                Err(failed(format!(
                    "{name} is not set: set this variable, or give a default as in ${{{name}:default}}"
                )))
            }
        }
    }

    /// The value of a placeholder: a variable, a key, or a system property that a JVM would know.
    fn referred(&self, name: &str, needed: bool) -> Option<String> {
        let as_variable = variable_of(&name.replace('-', "_"));
        let variable = |name: &str| self.environment.get(name).cloned();
        let found = variable(&as_variable).or_else(|| variable(&variable_of(name)));
        let key = relaxed(name);
        let property = known(&key);
        let given = || match property {
            Some(property) => self.as_given(property).map(str::to_owned),
            None => self.file.get(&key).cloned(),
        };
        let of_java = || match name {
            "user.home" => variable("HOME"),
            "user.dir" => variable("PWD"),
            "user.name" => variable("USER"),
            _ => None,
        };
        let default = || {
            property
                .filter(|_| needed)
                .map(|property| property.default.to_owned())
        };
        found.or_else(given).or_else(of_java).or_else(default)
    }

    /// Settings of each exporter below a prefix, by its relaxed id.
    pub(crate) fn exporters(
        &self,
        prefix: &str,
    ) -> Result<BTreeMap<String, ExporterValues>, ConfigError> {
        let variables = variable_of(prefix);
        let mut exporters: BTreeMap<String, ExporterValues> = BTreeMap::new();
        for (key, value) in &self.file {
            let Some(rest) = key.strip_prefix(prefix) else {
                continue;
            };
            let (id, name) = rest.split_once('.').unwrap_or((rest, ""));
            let values = exporters.entry(id.to_owned()).or_default();
            values.insert(name.to_owned(), value.clone());
        }
        for (variable, value) in &self.environment {
            let Some(rest) = variable.strip_prefix(&variables) else {
                continue;
            };
            let (id, name) = exporter_variable(rest).ok_or_else(|| {
                ConfigError::Incomplete(format!(
                    "{variable} is no setting of an exporter: use {variables}<ID>_CLASSNAME and {variables}<ID>_ARGS_<NAME>."
                ))
            })?;
            let values = exporters.entry(id).or_default();
            // A variable does not show where its name is nested.
            values.retain(|of_file, _| squashed(of_file) != squashed(&name));
            values.insert(name, value.clone());
        }
        for (id, values) in &mut exporters {
            for (name, value) in values.iter_mut() {
                *value = self.resolve(&format!("{prefix}{id}.{name}"), value)?;
            }
            values.retain(|_, value| !value.trim().is_empty());
        }
        exporters.retain(|_, values| !values.is_empty());
        Ok(exporters)
    }

    /// The value of an environment variable that belongs to none of our keys (`AWS_…`).
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.environment
            .get(name)
            .map(String::as_str)
            .filter(|value| !value.is_empty())
    }

    /// Values of a list that were set one by one, such as `0_NODES_1_NODEID`: from the environment,
    /// else from the file.
    pub(crate) fn elements_below(&self, key: &str) -> Vec<(String, String)> {
        let prefixes = variables_of(property(key)).map(|name| format!("{name}_"));
        let prefixes: BTreeSet<String> = prefixes.collect();
        let of_environment = prefixes
            .iter()
            .flat_map(|prefix| self.variables_below(prefix))
            .map(|(rest, value)| (rest.to_owned(), value.to_owned()));
        // An element that was set as a whole has already been joined to the list.
        let is_part =
            |(rest, _): &(String, String)| rest.trim_end_matches('_').parse::<u32>().is_err();
        let elements: Vec<_> = of_environment.filter(is_part).collect();
        if !elements.is_empty() {
            return elements;
        }
        let list = format!("{}[", relaxed(key));
        let of_file = self.file.iter().filter_map(|(key, value)| {
            let rest = key.strip_prefix(&list)?;
            let name = variable_of(rest)
                .replace(['[', ']'], "_")
                .replace("__", "_");
            Some((name, value.clone()))
        });
        of_file.collect()
    }

    /// Environment variables with this prefix: the rest of their names, and their values.
    pub(crate) fn variables_below<'a>(
        &'a self,
        prefix: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let below = self.environment.iter().filter_map(move |(name, value)| {
            let rest = name.strip_prefix(prefix)?;
            Some((rest, value.as_str()))
        });
        below.filter(|(_, value)| !value.trim().is_empty())
    }

    /// A text, or its default.
    pub fn text(&self, key: &str) -> Result<String, ConfigError> {
        let given = self.given(key)?;
        Ok(given.unwrap_or_else(|| property(key).default.to_owned()))
    }

    /// A text that may be missing.
    pub fn optional_text(&self, key: &str) -> Result<Option<String>, ConfigError> {
        let text = self.text(key)?;
        Ok(Some(text).filter(|text| !text.is_empty()))
    }

    /// A whole number within the given limits.
    pub fn number(&self, key: &str, from: u64, to: u64) -> Result<u64, ConfigError> {
        let parsed = |text: &str| {
            text.trim()
                .parse::<u64>()
                .ok()
                .filter(|number| (from..=to).contains(number))
        };
        self.parse(key, &format!("a whole number from {from} to {to}"), parsed)
    }

    /// A duration.
    pub fn duration(&self, key: &str) -> Result<Duration, ConfigError> {
        self.parse(
            key,
            "a duration such as 15s, 250ms, 1m or PT15S",
            units::duration,
        )
    }

    /// A size in bytes.
    pub fn bytes(&self, key: &str) -> Result<u64, ConfigError> {
        self.parse(key, "a size such as 4MB or 512KB", units::bytes)
    }

    /// A boolean.
    pub fn boolean(&self, key: &str) -> Result<bool, ConfigError> {
        self.parse(key, "true or false", units::boolean)
    }

    fn parse<T>(
        &self,
        key: &str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<T, ConfigError> {
        let text = self.text(key)?;
        parse(&text).ok_or_else(|| self.wrong(key, &text, expected))
    }

    /// The error for an invalid value of a key.
    pub fn wrong(&self, key: &str, value: &str, expected: &str) -> ConfigError {
        let property = property(key);
        let value = if property.secret { "***" } else { value };
        ConfigError::Value {
            key: key.to_owned(),
            variable: variable_of(key),
            value: value.to_owned(),
            expected: expected.to_owned(),
        }
    }

    /// Every key with its current value; secrets are hidden.
    pub fn in_force(&self) -> impl Iterator<Item = (&'static str, String)> {
        PROPERTIES.iter().map(|property| {
            // Values that cannot be resolved are shown as configured.
            let value = self.text(property.key);
            let value =
                value.unwrap_or_else(|_| self.as_given(property).unwrap_or_default().to_owned());
            (
                property.key,
                if property.secret && !value.is_empty() {
                    "***".to_owned()
                } else {
                    value
                },
            )
        })
    }
}

/// Exporter id and relaxed name from `<ID>_CLASSNAME`, `<ID>_JARPATH` and `<ID>_ARGS_<NAME>`.
fn exporter_variable(rest: &str) -> Option<(String, String)> {
    let (id, name) = match rest.split_once("_ARGS_") {
        Some((id, argument)) => (id, format!("args.{}", relaxed(&argument.replace('_', ".")))),
        None => ["_CLASSNAME", "_CLASS_NAME", "_JARPATH", "_JAR_PATH"]
            .iter()
            .find_map(|name| Some((rest.strip_suffix(name)?, relaxed(name))))?,
    };
    Some((relaxed(id), name))
}

fn property(key: &str) -> &'static Property {
    PROPERTIES
        .iter()
        .find(|property| property.key == key)
        .expect("only keys of the list are asked for")
}

/// Reads and decodes a file.
fn text_of(path: &Path) -> Result<String, ConfigError> {
    let failed = |reason: String| ConfigError::File {
        path: path.display().to_string(),
        reason,
    };
    let bytes = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
    encoding::decode(&bytes).map_err(failed)
}

/// The file beside this one that belongs to a profile: `application-prod.yaml`.
fn of_profile(path: &Path, profile: &str) -> Option<PathBuf> {
    let stem = path.file_stem()?.to_str()?;
    let named =
        ["yaml", "yml"].map(|ending| path.with_file_name(format!("{stem}-{profile}.{ending}")));
    named.into_iter().find(|path| path.exists())
}

/// Whether this looks like the name of a variable or a key, and not like a part of a password.
fn is_name(text: &str) -> bool {
    let is_variable = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    text.chars().all(is_variable) || text.contains('.')
}
