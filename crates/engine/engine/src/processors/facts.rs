//! FACTS: merges what must not go back with a restore into the restored state, and adds entries to
//! the audit log.

use skep_protocol::values::{FactSource, Facts};
use skep_protocol::{AuditEntryIntent, Command, FactsIntent, Key, RecordValue, Tenant};

use crate::behaviours::{erasures, job_pauses};
use crate::processing::{Processing, Result};
use crate::tables::facts;

/// Evaluates a FACTS command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Facts(value) = &command.value else {
        unreachable!("a FACTS command carries facts");
    };
    let is_new = match &value.source {
        Some(source) => note_source(p, source)?,
        None => true,
    };
    for entry in value.audit_entries.iter().filter(|_| is_new) {
        p.event(Key::NONE, AuditEntryIntent::Created, entry.clone());
    }
    for counter in &value.versions {
        facts::raise_version(p.txn, counter)?;
    }
    for erasure in &value.erasures {
        erasures::repeat(p, erasure)?;
    }
    for change in &value.job_pauses {
        job_pauses::merge(p, change)?;
    }
    p.tenant = Tenant::default();
    p.leave_no_trace();
    p.respond(Key::NONE, FactsIntent::Merged, Facts::default());
    Ok(())
}

/// Returns whether the source has got further. Positions repeat after a restore but keys do not, so
/// the keys of audit entries continue from a new key.
fn note_source(p: &mut Processing, source: &FactSource) -> Result<bool> {
    if facts::merged_until(p.txn, &source.id)? >= Some(source.position) {
        return Ok(false);
    }
    facts::set_merged(p.txn, source);
    let key = p.next_key()?;
    let least = key.counter().cast_signed() - p.source.0;
    let merged = Facts {
        source: Some(source.clone()),
        audit_key_offset: facts::raise_audit_key_offset(p.txn, least)?,
        ..Facts::default()
    };
    p.event(key, FactsIntent::Merged, merged);
    Ok(true)
}
