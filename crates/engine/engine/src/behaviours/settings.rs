//! Records the settings in effect (docs/internals/decisions/recorded-settings.md).

use skep_protocol::Feature;
use skep_protocol::values::Settings;

use crate::processing::{Processing, Result};
use crate::tables::settings;

/// The settings in effect with these changes, unless the state has exactly those.
pub(crate) fn unrecorded(p: &Processing, changes: &Settings) -> Result<Option<Settings>> {
    if !p.supports(Feature::RecordedSettings) {
        return Ok(None);
    }
    let recorded = settings::get(p.txn)?.unwrap_or_default();
    let wanted = p.config.settings().overridden_by(&recorded);
    let wanted = wanted.overridden_by(changes);
    Ok((wanted != recorded).then_some(wanted))
}

/// Stores settings. They apply from the next evaluation.
pub(crate) fn record(p: &mut Processing, recorded: &Settings) {
    settings::set(p.txn, recorded);
    p.remembered.has_read_settings = false;
}
