//! The index of what runs and has run.

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::{ConfigError, Source, units};

/// Settings of the index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexConfig {
    /// Directory of its files.
    pub directory: PathBuf,
    /// Age at which ended process instances are removed.
    pub age: Duration,
    /// Bytes above which the oldest ended process instances are removed; `None` for 10 GiB, or a
    /// tenth of a smaller disk.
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
        let bytes_key = key("retention.maximumSize");
        let bytes = source.optional_text(&bytes_key)?;
        Ok(Some(IndexConfig {
            directory: directory.map_or_else(|| data.join("index"), PathBuf::from),
            age: source.duration(&key("retention.minimumAge"))?,
            bytes: bytes.map(|_| source.bytes(&bytes_key)).transpose()?,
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
        let expected = "rules such as order=1h, order:withoutIncident=10m or *:withoutIncident=1d, separated by commas";
        rule(text).ok_or_else(|| source.wrong(key, text, expected))
    };
    all.iter().map(rule).collect()
}

fn rule(text: &str) -> Option<RetentionRule> {
    let (process, age) = text.split_once('=')?;
    let age = units::duration(age)?;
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

/// Warns of retention settings whose unit is probably not meant, since a deletion cannot be undone.
pub(crate) fn notices(source: &Source) -> Vec<String> {
    let key = |name: &str| format!("{KEYS}.retention.{name}");
    let ages = elements(source, &key("minimumAge")).into_iter().flatten();
    let rules = elements(source, &key("rules")).into_iter().flatten();
    let ages = ages.chain(rules.filter_map(|it| Some(it.split_once('=')?.1.trim().to_owned())));
    let mut notices = Vec::from_iter(ages.filter_map(|age| {
        let is_count = |text: &str| text.parse::<u64>().is_ok_and(|it| it > 0);
        let unit = match age.strip_suffix('M') {
            Some(count) => is_count(count).then_some("minutes"),
            None => is_count(&age).then_some("milliseconds"),
        }?;
        Some(format!(
            "the retention period '{age}' in {KEYS}.retention is read as {unit}, after which history is deleted; write days as 30d"
        ))
    }));
    let size = key("maximumSize");
    if let Ok(bytes @ ..1_000_000) = source.bytes(&size) {
        notices.push(format!(
            "{size} is {bytes} bytes, so no history is kept; write it as 50GB, or leave it out to use the free disk space"
        ));
    }
    notices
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
