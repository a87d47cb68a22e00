//! The index of what runs and has run.

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::history_age::{audit_age, history_age};
use crate::{ConfigError, Source, units};

/// Settings of the index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexConfig {
    /// Directory of its files.
    pub directory: PathBuf,
    /// Age at which ended process instances are removed.
    pub age: Duration,
    /// Age at which audit entries are removed. It is at least `age`.
    pub audit_age: Duration,
    /// Bytes above which the oldest ended process instances are removed; `None` for no limit.
    pub bytes: Option<u64>,
    /// Earlier ages for some process instances.
    pub rules: Vec<RetentionRule>,
    /// Patterns for names of variables whose values are left out.
    pub hidden_variables: Vec<String>,
    /// Whether backups have the index.
    pub backup: bool,
    /// Whether history that cannot be restored is given up.
    pub discards_missing: bool,
}

/// When some ended process instances are removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetentionRule {
    /// Those of the process with this id; `None` for all.
    pub process_id: Option<String>,
    /// Only those that never had an incident.
    pub only_without_incident: bool,
    /// Their age.
    pub age: Duration,
}

const KEYS: &str = "zeebe.broker.index";
/// Marks a rule that is only for instances without an incident.
const WITHOUT_INCIDENT: &str = ":withoutIncident";

impl IndexConfig {
    /// Reads the settings of a broker with this data directory; `None` if it keeps no index.
    pub(crate) fn from_source(
        source: &Source,
        data: &Path,
    ) -> Result<Option<IndexConfig>, ConfigError> {
        let key = |name: &str| format!("{KEYS}.{name}");
        if !source.boolean(&key("enabled"))? {
            return Ok(None);
        }
        let directory = source.optional_text(&key("directory"))?;
        let age = history_age(source)?;
        Ok(Some(IndexConfig {
            directory: directory.map_or_else(|| data.join("index"), PathBuf::from),
            age,
            audit_age: audit_age(source, age)?,
            bytes: maximum_size(source, &key("retention.maximumSize"))?,
            rules: rules(source, &key("retention.rules"))?,
            hidden_variables: elements(source, &key("hiddenVariables"))?,
            backup: source.boolean(&key("backup"))?,
            discards_missing: source.boolean(&key("discardMissingHistory"))?,
        }))
    }
}

fn elements(source: &Source, key: &str) -> Result<Vec<String>, ConfigError> {
    let text = source.text(key)?;
    let elements = text.split(',').map(|element| element.trim().to_owned());
    Ok(elements.filter(|element| !element.is_empty()).collect())
}

fn rules(source: &Source, key: &str) -> Result<Vec<RetentionRule>, ConfigError> {
    let all = elements(source, key)?;
    let rule = |text: &String| {
        let expected = format!(
            "rules such as order=1h or *:withoutIncident=1d, separated by commas, each with {}",
            units::PERIOD
        );
        rule(text).ok_or_else(|| source.wrong(key, text, &expected))
    };
    all.iter().map(rule).collect()
}

fn rule(text: &str) -> Option<RetentionRule> {
    let (process, age) = text.split_once('=')?;
    let age = units::period(age)?;
    let process = process.trim();
    let (process, only_without_incident) = match process.strip_suffix(WITHOUT_INCIDENT) {
        Some(process) => (process.trim(), true),
        None => (process, false),
    };
    if process.is_empty() || process.contains(':') {
        return None;
    }
    Some(RetentionRule {
        process_id: (process != "*").then(|| process.to_owned()),
        only_without_incident,
        age,
    })
}

fn maximum_size(source: &Source, key: &str) -> Result<Option<u64>, ConfigError> {
    let Some(text) = source.optional_text(key)? else {
        return Ok(None);
    };
    // So few bytes would keep no history: the unit was forgotten, or 0 was meant as no limit.
    if source.bytes(key)? == 0 || units::integer::<u64>(&text).is_some_and(|it| it < 1_000_000) {
        let expected = "a size with a unit, such as 50GB, or left out to use the free disk space";
        return Err(source.wrong(key, &text, expected));
    }
    source.bytes(key).map(Some)
}

/// Refuses exporters that replicate the index, which is disabled.
pub(crate) fn check_not_needed(exporters: &[crate::ExporterConfig]) -> Result<(), ConfigError> {
    let mut all = exporters.iter();
    match all.find(|one| matches!(one.kind, crate::ExporterKind::Postgres(_))) {
        Some(one) => Err(ConfigError::Incomplete(format!(
            "The exporter '{}' copies the rows of the index, which is disabled. Set zeebe.broker.index.enabled to true, or remove the exporter.",
            one.id
        ))),
        None => Ok(()),
    }
}
