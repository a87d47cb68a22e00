//! Timer start events: their timers, and the instances that they start.
//!
//! **Invariants**
//! - Only the deployment partition has them, so that each timer starts one instance at a time in
//!   the whole cluster.
//! - Only the latest version of a process has timers.
//! - A date, or a cycle with a start date, continues where the last version with the same times
//!   stopped, so that no run is repeated.

use std::collections::BTreeMap;

use skep_bpmn::model::{self, Trigger};
use skep_feel::Environment;
use skep_protocol::{
    Feature, Key, RecordValue, TimerIntent, routing::DEPLOYMENT_PARTITION, values,
};

use crate::behaviours::banned;
use crate::behaviours::instances::{self, Start};
use crate::behaviours::timers::{self, Schedule};
use crate::processing::{Processing, Result};
use crate::tables;
use crate::tables::processes;
use crate::tables::start_timer_progress::{self as progress, Times};

/// The timer start events of a process, each with its first due date, or the reason why it has
/// none.
pub(crate) fn schedules<'a>(
    process: &'a model::Process,
    now: i64,
    environment: &Environment,
) -> Vec<(
    &'a model::Element,
    std::result::Result<Option<Schedule>, String>,
)> {
    let starts = process.scope().start_events.iter();
    starts
        .map(|&index| process.element(index))
        .filter_map(|start| match start.trigger() {
            Some(Trigger::Timer(timer)) => Some((
                start,
                timers::schedule_without_instance(timer, now, environment),
            )),
            _ => None,
        })
        .collect()
}

/// The start events whose times do not depend on the deployment.
fn anchored<'a>(p: &Processing, process: &'a model::Process) -> BTreeMap<&'a str, Times> {
    let (mut found, mut counts) = (BTreeMap::new(), BTreeMap::new());
    if !p.supports(Feature::StartTimerProgress) {
        return found;
    }
    let environment = p.config.environment(&p.context);
    for &start in &process.scope().start_events {
        let start = process.element(start);
        if let Some(Trigger::Timer(timer)) = start.trigger()
            && let Some(anchor) = timers::anchor(timer, p.now(), &environment)
        {
            let number = counts.entry(anchor).or_insert(0);
            found.insert(&*start.id, (anchor, *number));
            *number += 1;
        }
    }
    found
}

/// Stores the progress of the version that was the latest until now.
pub(crate) fn keep_progress(p: &mut Processing, definition: Key) -> Result<()> {
    if p.config.partition != DEPLOYMENT_PARTITION {
        return Ok(());
    }
    let Some(process) = p.definitions.process(p.txn, definition)? else {
        return Ok(());
    };
    let pending = tables::timers::of_owner(p.txn, definition)?.into_iter();
    let mut pending: BTreeMap<_, _> = pending
        .map(|(_, it)| (it.target_element_id.clone(), it))
        .collect();
    for (id, times) in anchored(p, &process) {
        let timer = pending.remove(id).unwrap_or_default();
        progress::put(p.txn, &p.tenant, &process.id, times, &timer);
    }
    Ok(())
}

/// No incident can exist without an instance, so the failure of a timer is an ERROR record.
fn report(p: &mut Processing, process: &str, start: &str, reason: &str) -> Result<()> {
    let message = format!(
        "The timer of start event '{start}' of process '{process}' has stopped: {reason} Deploy a corrected version"
    );
    p.outcome.stopped_timer = Some(message.as_str().into());
    banned::write_error(p, Key::NONE, p.source, &message)
}

/// Creates the timers of a new latest version, and cancels those of the previous one.
pub(crate) fn definition_deployed(p: &mut Processing, definition: Key) -> Result<()> {
    if p.config.partition != DEPLOYMENT_PARTITION {
        return Ok(());
    }
    let Some(definition) = p.definitions.process(p.txn, definition)? else {
        return Ok(());
    };
    if let Some(before) =
        processes::version_below(p.txn, &p.tenant, &definition.id, definition.version)?
    {
        timers::cancel_where(p, before.key(), &|_| true)?;
    }
    let environment = p.config.environment(&p.context);
    let anchored = anchored(p, &definition);
    for (start, schedule) in schedules(&definition, p.now(), &environment) {
        let earlier = match anchored.get(&*start.id) {
            Some(&times) => progress::get(p.txn, &p.tenant, &definition.id, times)?,
            None => None,
        };
        let timer = values::Timer {
            element_instance_key: Key::NONE.0,
            process_instance_key: Key::NONE.0,
            process_definition_key: definition.key.0,
            target_element_id: start.id.to_string(),
            ..earlier.clone().unwrap_or_default()
        };
        match (earlier, schedule) {
            (Some(earlier), _) if earlier.repetitions != 0 => timers::insert(p, timer)?,
            (Some(_), _) | (None, Ok(None)) => {}
            (None, Ok(Some(schedule))) => timers::set(p, timer, schedule)?,
            // An expression that reads the clock may fail although it was valid at its deployment.
            (None, Err(reason)) => report(p, &definition.id, &start.id, &reason)?,
        }
    }
    Ok(())
}

/// Triggers a timer start event: writes TIMER TRIGGERED, creates the next timer, and starts an
/// instance.
pub(crate) fn trigger(p: &mut Processing, key: Key, timer: &values::Timer) -> Result<()> {
    let definition = p
        .definitions
        .process(p.txn, Key(timer.process_definition_key))?
        .expect("timers of start events belong to deployed definitions");
    let start = definition
        .element_by_id(&timer.target_element_id)
        .expect("a start event is an element of its definition");
    let triggered = p.outcome.records.len();
    p.event(key, TimerIntent::Triggered, timer.clone());
    if let Some(Trigger::Timer(model)) = start.trigger() {
        let environment = p.config.environment(&p.context);
        if let Some(reason) = timers::create_next_without_instance(p, model, timer, &environment)? {
            report(p, &definition.id, &start.id, &reason)?;
        }
    }
    let instance = instances::create(p, &definition, Start::Event(start.index, ""))?;
    // The record precedes those of the instance, which only now has its key.
    let record = &mut p.outcome.records[triggered];
    record.hierarchy.is_root = true;
    if let RecordValue::Timer(timer) = &mut record.value {
        timer.process_instance_key = instance.0;
    }
    Ok(())
}
