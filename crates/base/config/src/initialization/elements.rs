//! Groups the settings below `camunda.security.initialization` by the element that they belong to.
//!
//! Names are compared by their letters and digits, so every spelling works. An unknown name is an
//! error, which never shows its value.

use std::collections::BTreeMap;

use crate::names::squashed;
use crate::patterns::{INITIAL_USERS, INITIALIZATION};
use crate::source::{Origin, Setting};
use crate::{ConfigError, Source};

/// The only one of [`LISTS`] whose elements have names instead of indexes.
pub const DEFAULT_ROLES: &str = "defaultRoles";

/// Each list with its single-valued fields, of which the first identifies an element, and with its
/// fields that are lists.
#[rustfmt::skip]
const LISTS: [(&str, &[&str], &[&str]); 7] = [
    ("users", &["username", "password", "name", "email"], &[]),
    ("mappingRules", &["mappingRuleId", "name", "claimName", "claimValue"], &[]),
    ("groups", &["groupId", "name", "description"], &["users", "clients", "mappingRules"]),
    ("roles", &["roleId", "name", "description"], &["users", "clients", "mappingRules", "groups"]),
    ("tenants", &["tenantId", "name", "description"], &["users", "clients", "mappingRules", "groups", "roles"]),
    ("authorizations", &["ownerId", "ownerType", "resourceType", "resourceId", "resourcePropertyName"], &["permissions"]),
    (DEFAULT_ROLES, &[], &["users", "clients", "mappingRules", "groups", "mappings"]),
];

/// An element of a list.
pub struct Element {
    pub list: &'static str,
    /// Its index, or the letters and digits of its name.
    pub label: String,
    fields: BTreeMap<&'static str, Vec<String>>,
}

impl Element {
    /// The values of a field that is a list.
    pub fn values(&self, field: &str) -> &[String] {
        self.fields.get(field).map_or(&[], Vec::as_slice)
    }

    /// The value of a field; empty if it is not set.
    pub fn text(&self, field: &str) -> &str {
        self.values(field).first().map_or("", String::as_str)
    }

    pub fn required(&self, field: &str) -> Result<&str, ConfigError> {
        match self.text(field) {
            "" => Err(self.invalid(&format!("set its {field}"))),
            text => Ok(text),
        }
    }

    pub fn invalid(&self, reason: &str) -> ConfigError {
        let Element { list, label, .. } = self;
        ConfigError::Incomplete(format!(
            "{INITIALIZATION}.{list}[{label}] is invalid: {reason}."
        ))
    }
}

/// What a setting's name refers to.
struct Address {
    /// Index into [`LISTS`].
    list: usize,
    label: String,
    field: &'static str,
    /// Whether the value is a whole list, separated by commas.
    has_commas: bool,
}

fn address(name: &str, rest: &str) -> Result<Address, ConfigError> {
    let unknown =
        |advice: String| ConfigError::Incomplete(format!("{name} is not supported: {advice}."));
    let mut lists = LISTS.iter().enumerate();
    let found = lists.find_map(|(at, (list, ..))| Some((at, rest.strip_prefix(&squashed(list))?)));
    let (at, rest) = found.ok_or_else(|| {
        unknown(format!(
            "{INITIALIZATION} has {}",
            LISTS.map(|(list, ..)| list).join(", ")
        ))
    })?;
    let (list, singles, multiples) = LISTS[at];
    let unindexed = rest.trim_end_matches(|c: char| c.is_ascii_digit());
    let fields = [singles, multiples].concat();
    let found = fields.iter().find_map(|field| {
        let is_list = multiples.contains(field);
        let label = if is_list { unindexed } else { rest }.strip_suffix(&squashed(field))?;
        (list == DEFAULT_ROLES || label.parse::<u32>().is_ok()).then(|| Address {
            list: at,
            label: label.to_owned(),
            field,
            has_commas: is_list && unindexed == rest,
        })
    });
    found.ok_or_else(|| {
        unknown(format!(
            "each element of {INITIALIZATION}.{list} has {}",
            fields.join(", ")
        ))
    })
}

/// All elements, in the order of [`LISTS`].
pub fn elements(source: &Source) -> Result<Vec<Element>, ConfigError> {
    let prefix = squashed(INITIALIZATION);
    let mut found: BTreeMap<_, Vec<(Setting, bool)>> = BTreeMap::new();
    let mut is_replaced = [false; LISTS.len()];
    for setting in source.settings() {
        let Some(rest) = setting.id.strip_prefix(&prefix) else {
            continue;
        };
        let at = address(&setting.name, rest)?;
        // As in Spring, a list in the environment replaces that of the file.
        is_replaced[at.list] |=
            setting.origin == Origin::Environment && LISTS[at.list].1.first() == Some(&at.field);
        let key = (at.list, at.label.len(), at.label, at.field);
        found.entry(key).or_default().push((setting, at.has_commas));
    }
    let mut elements: Vec<Element> = Vec::new();
    for ((at, _, label, field), mut settings) in found {
        let is_variable = |(setting, _): &(Setting, bool)| setting.origin == Origin::Environment;
        if is_replaced[at] || settings.iter().any(is_variable) {
            settings.retain(is_variable);
        }
        let (list, singles, _) = LISTS[at];
        let values = match &settings[..] {
            [] => continue,
            [(one, _), (other, _), ..] if singles.contains(&field) => {
                let text = format!(
                    "{} and {} are the same setting: remove one of them.",
                    one.name, other.name
                );
                return Err(ConfigError::Incomplete(text));
            }
            settings => values(source, field, settings)?,
        };
        match elements.last_mut() {
            Some(last) if last.list == list && last.label == label => {
                drop(last.fields.insert(field, values))
            }
            _ => elements.push(Element {
                list,
                label,
                fields: [(field, values)].into(),
            }),
        }
    }
    Ok(elements)
}

fn values(
    source: &Source,
    field: &str,
    settings: &[(Setting, bool)],
) -> Result<Vec<String>, ConfigError> {
    let mut values = Vec::new();
    for (setting, has_commas) in settings {
        if field == "password" {
            // Errors of this key hide the value.
            values.push(source.resolve(INITIAL_USERS, &setting.raw)?);
            continue;
        }
        let text = source.resolve(&setting.name, &setting.raw)?;
        let parts = text.split(|c| *has_commas && c == ',').map(str::trim);
        values.extend(parts.filter(|part| !part.is_empty()).map(str::to_owned));
    }
    Ok(values)
}
