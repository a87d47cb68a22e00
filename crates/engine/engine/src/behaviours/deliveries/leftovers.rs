//! Accounts for the restored messages that an instance has not received again when it ends.

use std::collections::BTreeMap;

use serde_json::json;
use skep_protocol::values::AuditEntry;
use skep_protocol::{AuditEntryIntent, Feature, Key};

use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::inboxes;

/// The names of messages that an entry lists; further ones are counted.
const NAMES_MAX: usize = 10;

/// Writes an audit entry if the inbox of a root instance is not empty. It has no correlation keys,
/// which may identify a person.
pub(crate) fn audit(p: &mut Processing, root: &ElementInstance) -> Result<()> {
    let left = inboxes::all(p.txn, root.key)?;
    if left.is_empty() || !p.supports(Feature::Rewinds) {
        return Ok(());
    }
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for (_, message) in &left {
        *counts.entry(&message.message_name).or_default() += 1;
    }
    let listed = counts.iter().take(NAMES_MAX);
    let mut parts: Vec<String> = listed.map(|(name, it)| format!("{it} {name}")).collect();
    let others: usize = counts.values().skip(NAMES_MAX).sum();
    if others > 0 {
        parts.push(format!("{others} others"));
    }
    let fields = json!({
        "category": "DEPLOYED_RESOURCES", "entityType": "PROCESS_INSTANCE",
        "operationType": "MODIFY", "action": "REDELIVER_MESSAGES", "result": "FAIL",
        "entityKey": root.key.0, "processInstanceKey": root.key.0,
        "rootProcessInstanceKey": root.key.0, "tenantId": root.process.tenant.id(),
        "processDefinitionKey": root.process.key.0, "processDefinitionId": &*root.element().id,
        "entityDescription": format!("Ended without these messages: {}", parts.join(", ")),
    });
    let fields = fields.to_string();
    let entry = AuditEntry { key: 0, fields };
    p.event(Key::NONE, AuditEntryIntent::Created, entry);
    Ok(())
}
