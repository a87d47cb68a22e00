//! Migrates a process instance that waits, for a listener or in an incident, before its start event.

use skep_bpmn::model::Element;

use super::Migration;
use super::checks::Possible;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::event_triggers;

pub(super) fn is_pending(instance: &ElementInstance) -> bool {
    instance.is_process() && instance.state == ElementState::Activating
}

/// The start event of the same type that is mapped, or else has the same id.
fn target<'m>(
    migration: &'m Migration,
    instance: &ElementInstance,
    id: &str,
) -> Option<&'m Element> {
    let source = instance.process.element_by_id(id)?;
    let target = migration
        .target
        .element_by_id(migration.mapped(id).unwrap_or(id))?;
    let is_start = migration
        .target
        .scope()
        .start_events
        .contains(&target.index);
    (is_start && target.event_type() == source.event_type()).then_some(target)
}

/// Checks that the target has a start event for the instance.
pub(super) fn check(
    p: &Processing,
    migration: &Migration,
    instance: &ElementInstance,
) -> Result<Possible> {
    let triggers = event_triggers::of_scope(p.txn, instance.key)?;
    Ok(match triggers.first().map(|(_, it)| &it.target_element_id) {
Some(id) if target(migration, instance, id).is_none() => Err(format!(
"it has yet to pass its start event '{id}'. Map that to a start event of the same type."
)),
None if migration.target.none_start().is_none() => Err(
"it has yet to pass its none start event, and the target has none. Migrate it afterwards.".to_owned()),
_ => Ok(()),
})
}

/// Directs the trigger to the target's start event.
pub(super) fn migrate(
    p: &mut Processing,
    migration: &Migration,
    instance: &ElementInstance,
) -> Result<()> {
    for (key, mut trigger) in event_triggers::of_scope(p.txn, instance.key)? {
        if let Some(start) = target(migration, instance, &trigger.target_element_id) {
            trigger.target_element_id = start.id.to_string();
            trigger.process_definition_key = migration.target.key.0;
            event_triggers::delete(p.txn, instance.key, key);
            event_triggers::create(p.txn, key, &trigger);
        }
    }
    Ok(())
}
