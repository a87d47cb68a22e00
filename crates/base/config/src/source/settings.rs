//! Lists everything that the user has set, whether or not Skep has a key for it.

use std::collections::BTreeSet;

use serde_json::Value;

use super::merge::{Rank, list_of};
use super::{Source, property};
use crate::ConfigError;
use crate::names::{is_of_service, known, relaxed, set_by, squashed};
use crate::properties::Property;

/// Where a setting was found.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Origin {
    File,
    Environment,
    /// A file that is not read, although the user may expect it.
    Unsupported(String),
}

/// A name with a value that is not empty.
pub(crate) struct Setting {
    /// The relaxed key, or the variable.
    pub name: String,
    /// The letters and digits of the name, which are the same in every spelling.
    pub id: String,
    /// The value with its placeholders.
    pub raw: String,
    /// The value, trimmed, with its placeholders resolved if that is possible.
    pub value: String,
    pub origin: Origin,
}

impl Setting {
    /// The property that it sets as a whole, or of which it sets a list element.
    pub fn property(&self) -> Option<&'static Property> {
        if self.origin != Origin::Environment {
            return known(&relaxed(&self.name));
        }
        let element = self.name.trim_end_matches('_').rsplit_once('_');
        let list = element.filter(|(_, index)| index.parse::<u32>().is_ok());
        set_by(&self.name).or_else(|| set_by(list?.0).filter(|property| property.list))
    }
}

impl Source {
    /// Whether the user has set a key, if only to its default. The defaults in a copy of the
    /// distributed file are not the user's decision.
    pub(crate) fn is_explicit(&self, key: &str) -> Result<bool, ConfigError> {
        Ok(self.is_chosen(key)?
            || self.given(key)?.is_some() && self.rank(property(key)) != Some(Rank::Template))
    }

    /// Whether a key is emptied, or has a placeholder without a default that gives nothing.
    pub(crate) fn is_blank(&self, key: &str) -> bool {
        let is_required = self
            .as_given(property(key))
            .is_some_and(|text| !text.contains(':'));
        let is_emptied = !property(key).default.is_empty()
            && self.of_file(property(key)).is_some()
            && self.as_given(property(key)).is_none();
        let is_erased = self.is_overridden(property(key)) && self.as_given(property(key)).is_none();
        self.is_left_empty(key)
            || is_erased
            || is_emptied
            || is_required && self.given(key) == Ok(None)
    }

    /// The value of a switch that the user has set.
    pub(crate) fn switch(&self, key: &str) -> Result<Option<bool>, ConfigError> {
        self.is_explicit(key)?
            .then(|| self.boolean(key))
            .transpose()
    }

    /// The elements of a list.
    pub(crate) fn list(&self, key: &str) -> Result<Vec<String>, ConfigError> {
        let text = self.text(key)?;
        let elements = text.split(',').map(str::trim);
        Ok(elements
            .filter(|one| !one.is_empty())
            .map(str::to_owned)
            .collect())
    }

    /// Where the value of a key comes from.
    pub(crate) fn origin(&self, key: &str) -> Origin {
        match self.of_environment(property(key)) {
            Some(_) => Origin::Environment,
            None => Origin::File,
        }
    }

    /// The explicit settings of the environment, and those of the file that it does not override.
    pub(crate) fn settings(&self) -> Vec<Setting> {
        let mut hidden: BTreeSet<String> = self.environment.keys().map(|it| squashed(it)).collect();
        let template = self
            .ranks
            .iter()
            .filter(|(_, rank)| **rank == Rank::Template);
        hidden.extend(template.map(|(key, _)| squashed(key)));
        let mut settings = Vec::new();
        for (key, value) in self.file.iter().flat_map(|(key, value)| fields(key, value)) {
            if !hidden.contains(&squashed(&key)) {
                settings.extend(self.setting(&key, &value, Origin::File));
            }
        }
        for (name, value) in &self.environment {
            if !is_of_service(name, value) {
                settings.extend(self.setting(name, value, Origin::Environment));
            }
        }
        settings
    }

    /// The settings in files that are not read, unless another source has the same key.
    pub(crate) fn unsupported_settings(&self) -> Vec<Setting> {
        let mut settings = Vec::new();
        for document in &self.unread {
            for (key, value) in &document.values {
                let is_set = self.ranks.get(list_of(key)) > Some(&Rank::Template);
                if !is_set && !document.template.contains(key) {
                    let origin = Origin::Unsupported(document.place.clone());
                    settings.extend(self.setting(key, value, origin));
                }
            }
        }
        settings
    }

    fn setting(&self, name: &str, raw: &str, origin: Origin) -> Option<Setting> {
        let resolved = raw
            .contains("${")
            .then(|| self.resolve(name, raw).ok())
            .flatten();
        let value = resolved.as_deref().unwrap_or(raw).trim();
        (!value.is_empty()).then(|| Setting {
            name: name.to_owned(),
            id: squashed(name),
            raw: raw.to_owned(),
            value: value.to_owned(),
            origin,
        })
    }
}

/// Splits a list of objects into `key[0].field` and so on. Any other value stays as it is.
fn fields(key: &str, value: &str) -> Vec<(String, String)> {
    let objects: Vec<serde_json::Map<String, Value>> =
        match serde_json::from_str(&format!("[{value}]")) {
            Ok(objects) => objects,
            Err(_) => return vec![(key.to_owned(), value.to_owned())],
        };
    let mut fields = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        for (field, value) in object.iter().filter(|(_, value)| !value.is_null()) {
            let name = format!("{key}[{index}].{}", relaxed(field));
            let text = |value: &Value| {
                value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned)
            };
            match value.as_array() {
                Some(items) => {
                    let items = items.iter().enumerate();
                    fields.extend(items.map(|(at, item)| (format!("{name}[{at}]"), text(item))));
                }
                None => fields.push((name, text(value))),
            }
        }
    }
    fields
}
