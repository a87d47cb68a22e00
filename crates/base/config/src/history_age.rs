//! How long history is kept: Skep's own setting, or those of Camunda's secondary storage.
//!
//! **Invariant**: a setting of Camunda that decides when history is deleted is honoured or refused.

use std::time::Duration;

use crate::exporters::is_of_replaced_exporter;
use crate::names::with_variable;
use crate::patterns::is_of_exporter;
use crate::retention_names::{is_about_deletion, is_of_camundas_retention};
use crate::source::Setting;
use crate::{ConfigError, Source, units};

const MINIMUM_AGE: &str = "zeebe.broker.index.retention.minimumAge";
const AUDIT_AGE: &str = "zeebe.broker.index.retention.auditAge";

/// The age of history that is never deleted.
const FOR_EVER: Duration = Duration::from_secs(1_000 * 365 * 86_400);
/// Camunda's age if retention is enabled without one.
const CAMUNDA_DEFAULT: Duration = Duration::from_secs(30 * 86_400);

/// What one of Camunda's settings says.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Statement {
    Enabled(bool),
    /// It applies only if retention is enabled.
    Age(Duration),
    /// That of the relational database, which always applies.
    TimeToLive(Duration),
}

/// The age at which ended process instances are removed.
pub(crate) fn history_age(source: &Source) -> Result<Duration, ConfigError> {
    let own = age_or_none(source, MINIMUM_AGE)?;
    let mut settings = source.settings();
    settings.retain(|setting| decides_deletion(source, setting));
    if settings.is_empty() {
        return Ok(own);
    }
    let statements: Vec<Statement> = settings.iter().map(statement).collect::<Result<_, _>>()?;
    let is_enabled = statements.contains(&Statement::Enabled(true));
    let has_age = statements.iter().any(|it| matches!(it, Statement::Age(_)));
    let mut ages = statements.iter().filter_map(|statement| match *statement {
        Statement::Enabled(true) => (!has_age).then_some(CAMUNDA_DEFAULT),
        Statement::Age(age) if is_enabled => Some(age),
        Statement::TimeToLive(age) => Some(age),
        // Camunda deletes nothing unless retention is enabled.
        Statement::Enabled(false) | Statement::Age(_) => Some(FOR_EVER),
    });
    let age = match source.is_explicit(MINIMUM_AGE)? {
        true => own,
        false => ages.next().unwrap_or(own),
    };
    if ages.all(|other| other == age) {
        return Ok(age);
    }
    let names: Vec<&str> = settings.iter().map(|it| it.name.as_str()).collect();
    Err(ConfigError::Incomplete(format!(
        "the settings disagree on how long history is kept. Remove {}, and set only {}, to a period such as 365d or to none",
        names.join(", "),
        with_variable(MINIMUM_AGE)
    )))
}

/// The age at which audit entries are removed, given that of process instances.
pub(crate) fn audit_age(source: &Source, history_age: Duration) -> Result<Duration, ConfigError> {
    if source.optional_text(AUDIT_AGE)?.is_none() {
        return Ok(history_age);
    }
    match age_or_none(source, AUDIT_AGE)? {
        age if age >= history_age => Ok(age),
        _ => Err(ConfigError::Incomplete(format!(
            "audit entries are kept at least as long as process instances. Raise or remove {}, or lower {MINIMUM_AGE}",
            with_variable(AUDIT_AGE)
        ))),
    }
}

fn age_or_none(source: &Source, key: &str) -> Result<Duration, ConfigError> {
    match source.text(key)?.trim().eq_ignore_ascii_case("none") {
        true => Ok(FOR_EVER),
        false => source.period(key),
    }
}

fn decides_deletion(source: &Source, setting: &Setting) -> bool {
    is_of_camundas_retention(&setting.name)
        || is_about_deletion(&setting.id)
            && is_of_exporter(&setting.name)
            && is_of_replaced_exporter(source, &setting.id)
}

fn statement(setting: &Setting) -> Result<Statement, ConfigError> {
    let Setting {
        name, id, value, ..
    } = setting;
    let refused = |reason: String| {
        ConfigError::Incomplete(format!(
            "{name} decides when history is deleted, but {reason}. Correct it, or replace it by {}",
            with_variable(MINIMUM_AGE)
        ))
    };
    let ends = |ends: &[&str]| ends.iter().any(|end| id.ends_with(end));
    let age = || {
        let wrong = || refused(format!("is '{value}' instead of {}", units::PERIOD));
        units::period(value).ok_or_else(wrong)
    };
    if ends(&["retentionenabled", "archiverilmenabled"]) {
        let wrong = || refused(format!("is '{value}' instead of true or false"));
        units::boolean(value)
            .map(Statement::Enabled)
            .ok_or_else(wrong)
    } else if ends(&["retentionminimumage", "ilmminagefordeletearchivedindices"]) {
        age().map(Statement::Age)
    } else if ends(&["defaulthistoryttl"]) {
        age().map(Statement::TimeToLive)
    } else {
        Err(refused("is not supported".to_owned()))
    }
}
