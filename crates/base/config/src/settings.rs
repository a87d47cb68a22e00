//! The settings that a cluster records. Their keys have no default, so that the distributed file
//! overrides no record.

use skep_protocol::values::Settings;

use crate::{ConfigError, Source, expressions};

/// The values that the configuration names.
pub(crate) fn given(source: &Source) -> Result<Settings, ConfigError> {
    let flag = |key| source.given(key)?.map(|_| source.boolean(key)).transpose();
    let mode = |key| choice(source, key, "COMBINED", "ORDERED");
    Ok(Settings {
        time_zone: time_zone(source)?,
        zeebe_flow_order: choice(
            source,
            "zeebe.broker.processing.flowOrder",
            "DOCUMENT",
            "ZEEBE",
        )?,
        has_unique_business_ids: flag(
            "camunda.processInstanceCreation.businessIdUniquenessEnabled",
        )?,
        boundary_keys_in_activity_scope: flag(
            "camunda.processing.evaluateBoundaryEventCorrelationKeyInActivityScope",
        )?,
        ordered_inputs: mode("camunda.processing.engine.mappings.inputMode")?,
        ordered_outputs: mode("camunda.processing.engine.mappings.outputMode")?,
        resolves_group_names: flag(
            "zeebe.broker.experimental.engine.caches.candidateGroupNameResolution",
        )?,
        expression_steps_max: expressions::steps_max(source)?,
    })
}

/// Whether a key has the second of its two values.
fn choice(
    source: &Source,
    key: &str,
    first: &str,
    second: &str,
) -> Result<Option<bool>, ConfigError> {
    let Some(text) = source.given(key)? else {
        return Ok(None);
    };
    match text.trim().to_ascii_uppercase() {
        value if value == first || value == second => Ok(Some(value == second)),
        _ => Err(source.wrong(key, &text, &format!("{first} or {second}"))),
    }
}

fn time_zone(source: &Source) -> Result<Option<String>, ConfigError> {
    let key = "zeebe.broker.timeZone";
    let name = source.optional_text(key)?;
    let name = name.map(|name| name.trim().to_owned());
    match name {
        Some(name) if jiff::tz::TimeZone::get(&name).is_err() => Err(source.wrong(
            key,
            &name,
            "the name of a time zone such as Europe/Berlin or UTC",
        )),
        name => Ok(name),
    }
}
