//! The order of flows that new definitions get, and the warnings about it.

use skep_bpmn::model::Process;
use skep_bpmn::quote;
use skep_protocol::{Feature, Rejection, values};

use super::resources::{Content, Parsed};
use crate::limits::{ORDER_WARNING_ELEMENTS_MAX, ORDER_WARNINGS_MAX};
use crate::processing::Processing;

/// Whether new definitions get Zeebe's order.
pub(super) fn is_zeebes(p: &Processing) -> bool {
    p.config.rules.zeebe_flow_order == Some(true)
}

fn processes(parsed: &Parsed) -> impl Iterator<Item = &Process> {
    parsed.iter().flat_map(|content| match content {
        Content::Processes(processes) => &processes[..],
        _ => &[],
    })
}

/// Refuses an order that a broker of an earlier release would ignore.
pub(super) fn check(p: &Processing, parsed: &Parsed) -> Result<(), Rejection> {
    if is_zeebes(p) && !p.supports(Feature::RecordedSettings) && processes(parsed).next().is_some()
    {
        return Err(Rejection::invalid_state(
            "Expected to deploy processes with Zeebe's order of flows (zeebe.broker.processing.flowOrder), \
             which needs feature level 6; upgrade all brokers first",
        ));
    }
    Ok(())
}

/// Names the elements of new processes at which Zeebe could decide differently, unless the cluster
/// has chosen an order.
pub(super) fn warnings(p: &Processing, parsed: &Parsed, new: &values::Deployment) -> Vec<String> {
    if p.config.rules.zeebe_flow_order.is_some() || !p.supports(Feature::RecordedSettings) {
        return Vec::new();
    }
    let is_new = |it: &&Process| {
        new.processes
            .iter()
            .any(|new| *new.bpmn_process_id == *it.id)
    };
    let mut warnings = Vec::from_iter(processes(parsed).filter(is_new).filter_map(warning));
    if warnings.len() > ORDER_WARNINGS_MAX {
        let more = warnings.split_off(ORDER_WARNINGS_MAX).len();
        warnings.push(format!(
            "The same applies to {more} more processes; deploy fewer at once to list them"
        ));
    }
    warnings
}

fn warning(process: &Process) -> Option<String> {
    let mut elements = process.order_dependent();
    let named = elements.by_ref().take(ORDER_WARNING_ELEMENTS_MAX);
    let mut names = Vec::from_iter(named.map(|it| format!("'{}'", quote(&it.id)))).join(", ");
    if let more @ 1.. = elements.count() {
        names += &format!(" and {more} more");
    }
    (!names.is_empty()).then(|| {
        format!(
            "Process '{}' takes flows and events in the order of its XML; Zeebe reverses it, and could decide differently at {names}. \
             Set zeebe.broker.processing.flowOrder to ZEEBE or DOCUMENT to choose",
            quote(&process.id)
        )
    })
}
