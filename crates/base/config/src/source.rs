//! Reads values: from the environment, else from the files, else the default.

mod inputs;
mod loader;
mod locations;
mod merge;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use self::inputs::Inputs;
pub use self::inputs::adds_sources;
use self::merge::{Rank, list_of};
pub(crate) use self::settings::{Origin, Setting};
use crate::documents::{Document, Format, documents};
use crate::names::{is_address_of_service, known, relaxed, squashed, variable_of, variables_of};
use crate::patterns::{
    is_of_exporter, is_of_secondary_storage, is_read_by_pattern, is_sensitive, may_be_empty, spring,
};
use crate::placeholders::{self, Unresolved};
use crate::properties::{PROPERTIES, Property};
use crate::retention_names::is_of_camundas_retention;
use crate::{ConfigError, ignored, units};

/// All given values, by relaxed name.
#[derive(Debug, Clone, Default)]
pub struct Source {
    inputs: Inputs,
    /// The documents of the files that were read, whether or not they apply.
    documents: Vec<Document>,
    /// Documents of files that the user may expect to be read, but are not.
    unread: Vec<Document>,
    /// Files that were skipped as those of another application.
    foreign: Vec<String>,
    /// Values from the documents that apply.
    file: BTreeMap<String, String>,
    /// The precedence of each of those keys and lists.
    ranks: BTreeMap<String, Rank>,
    /// The variables that no document overrides.
    environment: BTreeMap<String, String>,
    /// The active profiles, in ascending precedence.
    profiles: Vec<String>,
}

/// Settings of one exporter by relaxed name, such as `classname` or `args.directory`.
pub(crate) type ExporterValues = BTreeMap<String, String>;

impl Source {
    /// Combines a YAML text (which may be empty) with environment variables.
    pub fn new(
        path: &str,
        yaml: &str,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Source, ConfigError> {
        Source::load(&Inputs {
            named: Some(documents(path, yaml, Format::Yaml)?),
            ..Inputs::new(path.as_ref(), environment)?
        })
    }

    /// Reads the files that Spring would. A file that the user has `named` must exist, and replaces
    /// the default locations. Otherwise its directory is the first of them.
    pub fn read(
        path: &Path,
        named: bool,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Source, ConfigError> {
        let format = path.extension().and_then(|it| Format::of(it.to_str()?));
        let read = || {
            documents(
                &path.to_string_lossy(),
                &locations::text_of(path)?,
                format.unwrap_or(Format::Yaml),
            )
        };
        Source::load(&Inputs {
            named: named.then(read).transpose()?,
            is_on_disk: true,
            ..Inputs::new(path, environment)?
        })
    }

    /// Like [`Source::read`] without a named file, for the folder of a user's project: its own
    /// `application.yaml` is skipped, unless it contains or leads to settings of a broker.
    pub fn read_in_project(
        path: &Path,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Source, ConfigError> {
        let inputs = Inputs {
            is_on_disk: true,
            program: Some("broker".to_owned()),
            ..Inputs::new(path, environment)?
        };
        let all = Source::load(&inputs);
        let own = Source::load(&Inputs {
            skips_foreign: true,
            ..inputs
        })?;
        let adds_settings = |all: &Source| {
            let mut values = all.file.iter();
            values.any(|(key, value)| {
                loader::is_of_broker(key)
                    && (own.file.get(key) != Some(value)
                        || own.resolve(key, value) != all.resolve(key, value))
            })
        };
        Ok(all.ok().filter(adds_settings).unwrap_or(own))
    }

    /// The values as `broker` or `gateway` sees them: its name is the first active profile.
    pub fn of_program(&self, profile: &str) -> Result<Source, ConfigError> {
        let program = Some(profile.to_owned());
        match self.inputs.program == program {
            true => Ok(self.clone()),
            false => Source::load(&Inputs {
                program,
                ..self.inputs.clone()
            }),
        }
    }

    fn load(inputs: &Inputs) -> Result<Source, ConfigError> {
        loader::load(&Source::merge(inputs, std::iter::empty()))
    }

    /// The active profiles; later ones override earlier ones.
    pub fn profiles(&self) -> &[String] {
        &self.profiles
    }

    /// Unknown keys in the documents.
    pub fn unknown_keys(&self) -> Vec<String> {
        self.unknown().into_keys().map(str::to_owned).collect()
    }

    /// The place of each unknown key. JVM options are reported with their variable.
    fn unknown(&self) -> BTreeMap<&str, &str> {
        let [_, json] = &self.inputs.overrides;
        let texts = self
            .documents
            .iter()
            .flat_map(|document| document.values.values());
        let texts = texts.chain(self.environment.values());
        let referred: BTreeSet<String> = texts
            .flat_map(|text| placeholders::names(text))
            .map(relaxed)
            .collect();
        let mut unknown = BTreeMap::new();
        for document in self.documents.iter().chain([json]) {
            for (key, value) in &document.values {
                let is_read = known(list_of(key)).is_some()
                    || is_read_by_pattern(key)
                    || spring::is_read_in_files(key)
                    || spring::is_read(key) && self.is_override(key)
                    || referred.contains(key);
                if !is_read && !value.trim().is_empty() {
                    unknown.insert(key.as_str(), document.place.as_str());
                }
            }
        }
        unknown
    }

    /// Warnings about keys, variables and files that are not read.
    pub(crate) fn unread_warnings(&self) -> Vec<String> {
        let mut keys = self.unknown();
        let is_explained =
            |name: &str| is_of_secondary_storage(name) || is_of_camundas_retention(name);
        keys.retain(|key, _| !is_explained(key));
        let of_keys = keys.iter().map(|(key, place)| ignored::of_key(place, key));
        let variables = self.environment.iter();
        let variables = variables.filter(|(name, _)| !is_explained(name));
        let of_variables = variables.flat_map(|(name, value)| ignored::of_variable(name, value));
        let unread = self
            .unread
            .iter()
            .filter(|it| it.values.len() > it.template.len());
        let unread: BTreeSet<&String> = unread.map(|document| &document.place).collect();
        let of_files = unread.iter().map(|path| {
            format!("{path} is not read: remove it, or add it to SPRING_CONFIG_ADDITIONALLOCATION")
        });
        let of_foreign = self.foreign.iter().map(|path| format!("{path} is not read, because it looks like the file of an application: it has no zeebe.* or camunda.* setting of a broker. To read it, name it with --config"));
        let of_outdated = self.documents.iter().filter(|it| !it.outdated.is_empty()).map(|it| {
            format!("{} repeats the defaults of an earlier release for {}, which are ignored: remove those lines. To keep such a value, set it in the environment", it.place, it.outdated.join(", "))
        });
        of_keys
            .chain(of_outdated)
            .chain(of_variables)
            .chain(of_files)
            .chain(of_foreign)
            .collect()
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

    /// Whether the user chose the value: it comes from the environment, or differs from the
    /// default. A default in the file does not count, since the distributed file contains all
    /// defaults.
    pub fn is_chosen(&self, key: &str) -> Result<bool, ConfigError> {
        let property = property(key);
        let of_environment =
            self.of_environment(property).is_some() || self.is_overridden(property);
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
        found.filter(|value| !is_address_of_service(value) && !self.is_overridden(property))
    }

    fn is_overridden(&self, property: &Property) -> bool {
        matches!(self.rank(property), Some(Rank::Override(_)))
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
            _ => self.inputs.variables.get(name).cloned(),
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
            values.retain(|name, value| !value.trim().is_empty() || may_be_empty(name));
        }
        exporters.retain(|_, values| !values.is_empty());
        Ok(exporters)
    }

    /// The value of an environment variable that belongs to none of our keys (`AWS_…`).
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.inputs
            .variables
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
        if !elements.is_empty() || self.of_environment(property(key)).is_some() {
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
        let parsed =
            |text: &str| units::integer(text).filter(|number| (from..=to).contains(number));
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

    /// A duration that decides a deletion.
    pub fn period(&self, key: &str) -> Result<Duration, ConfigError> {
        self.parse(key, units::PERIOD, units::period)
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

/// Whether this looks like the name of a variable or a key, and not like a part of a password.
fn is_name(text: &str) -> bool {
    let is_variable = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    text.chars().all(is_variable) || text.contains('.')
}
