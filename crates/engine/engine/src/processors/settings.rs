//! SETTINGS: changes the recorded settings to those that a broker's configuration names.
//!
//! The deployment partition decides, and distributes the whole record.

use skep_protocol::{Command, Key, RecordValue, SettingsIntent};

use crate::behaviours::{distribution, settings};
use crate::processing::{Processing, Result};

/// Evaluates a SETTINGS command: a broker's, or a distributed one, which has a key.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Settings(value) = &command.value else {
        unreachable!("a SETTINGS command carries settings");
    };
    if command.key.is_some() {
        settings::record(p, value);
        p.event(command.key, SettingsIntent::Updated, value.clone());
        return distribution::acknowledge(p, command);
    }
    let Some(changed) = settings::unrecorded(p, value)? else {
        p.leave_no_trace();
        p.respond(Key::NONE, SettingsIntent::Updated, p.config.settings());
        return Ok(());
    };
    let key = p.next_key()?;
    settings::record(p, &changed);
    p.event(key, SettingsIntent::Updated, changed.clone());
    p.respond(key, SettingsIntent::Updated, changed.clone());
    let others = distribution::others(p)?;
    distribution::distribute(p, &Command::new(key, command.intent, changed), &others)
}
