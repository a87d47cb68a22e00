//! Start events. A triggered one propagates the trigger's variables, unless it has output
//! mappings.

use crate::behaviours::incidents::Step;
use crate::behaviours::{events, lifecycle, variables};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::{Processing, Result};

pub(crate) fn activate(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    let scope = p.existing_instance(instance.flow_scope_key)?;
    if !scope.is_process() && scope.has_triggers {
        // Its variables become local only for output mappings.
        events::hand_over(p, &scope, instance, instance.element)?;
    } else if let Some(document) = events::take(p, &scope, instance.element)? {
        variables::merge_local(p, instance.key, document)?;
    }
    lifecycle::activated_and_done(p, instance);
    Ok(())
}

pub(crate) fn bring_out(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    super::bring_out_trigger(p, instance)?;
    if instance.element().outputs.is_empty() {
        propagate_own_variables(p, instance)?;
    }
    Ok(())
}

/// Propagates an event's own variables to its flow scope.
pub(super) fn propagate_own_variables(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    let document = own_variables(p, instance)?;
    variables::propagate(p, instance.flow_scope_key, document)?;
    Ok(())
}

fn own_variables(p: &mut Processing, instance: &ElementInstance) -> Result<Document> {
    if !instance.has_variables {
        return Ok(Document::default());
    }
    let document = variables::local_document(p, instance, &[])?;
    Ok(Document::parse(&document).expect("variables make a document"))
}
