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
use skep_protocol::{Key, RecordValue, TimerIntent, routing::DEPLOYMENT_PARTITION, values};

use crate::behaviours::instances::{self, Start};
use crate::behaviours::{banned, timers};
use crate::definitions::Definition;
use crate::processing::{Processing, Result};
use crate::tables;
use crate::tables::processes;
use crate::tables::start_timer_progress::{self as progress, Times};

/// The timer start events of a process.
pub(crate) fn of(
    process: &model::Process,
) -> impl Iterator<Item = (&model::Element, &model::Timer)> {
    let starts = process.scope().start_events.iter();
    starts
        .map(|&index| process.element(index))
        .filter_map(|start| match start.trigger() {
            Some(Trigger::Timer(timer)) => Some((start, timer)),
            _ => None,
        })
}

/// The start events whose times do not depend on the deployment.
fn anchored<'a>(p: &Processing, process: &'a model::Process) -> Result<BTreeMap<&'a str, Times>> {
    let (mut found, mut counts) = (BTreeMap::new(), BTreeMap::new());
    for (start, timer) in of(process) {
        if let Some(anchor) = timers::anchor(p, timer)? {
            let number = counts.entry(anchor).or_insert(0);
            found.insert(&*start.id, (anchor, *number));
            *number += 1;
        }
    }
    Ok(found)
}

/// Whether a timer of this version has stopped, so that only a new version continues it.
pub(crate) fn is_stalled(p: &Processing, definition: Key) -> Result<bool> {
    let all = tables::timers::of_owner(p.txn, definition)?;
    Ok(all.iter().any(|(_, it)| it.due_date == timers::STALLED))
}

/// Stores the progress of the version that was the latest until now.
pub(crate) fn keep_progress(p: &mut Processing, definition: Key) -> Result<()> {
    store_progress(p, definition, false)
}

/// Cluster variables may have changed since a timer was created. So such times get their entry when
/// the version is new, and no other times get the timer's progress.
fn store_progress(p: &mut Processing, definition: Key, is_new: bool) -> Result<()> {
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
    for (id, times) in anchored(p, &process)? {
        let trigger = process.element_by_id(id).and_then(|it| it.trigger());
        let is_wanted = match trigger {
            Some(Trigger::Timer(model)) if timers::reads_variables(model) => {
                is_new || progress::get(p.txn, &p.tenant, &process.id, times)?.is_some()
            }
            _ => !is_new,
        };
        let timer = pending.remove(id).unwrap_or_default();
        // One that stalled before its first run has no progress.
        if is_wanted && (timer.due_date != timers::STALLED || timer.planned_date.is_some()) {
            progress::put(p.txn, &p.tenant, &process.id, times, &timer);
        }
    }
    Ok(())
}

/// No incident can exist without an instance, so the failure of a timer is an ERROR record.
fn report(p: &mut Processing, process: &str, start: &str, reason: &str) -> Result<()> {
    let message = format!(
        "The timer of start event '{start}' of process '{process}' has stopped: {reason} Correct the model or its cluster variable, and deploy it again"
    );
    p.outcome.stopped_timer = Some(message.as_str().into());
    banned::write_error(p, Key::NONE, p.source, &message)
}

/// Where a start event continues; `None` if it begins.
fn earlier_progress(
    p: &mut Processing,
    definition: &Definition,
    start: &model::Element,
    times: Times,
    replaced: Key,
) -> Result<Option<values::Timer>> {
    let stored = progress::get(p.txn, &p.tenant, &definition.id, times)?;
    let Some(Trigger::Timer(model)) = start.trigger() else {
        return Ok(stored);
    };
    let (now, zone) = (p.now(), &p.config.time_zone);
    let cycle = timers::cycle_without_instance(p, model)?;
    if let Some(mut timer) = stored {
        // Another version had its own schedule when this run was due.
        let is_covered = timer.process_definition_key != replaced.0 && timer.due_date <= now;
        if (is_covered || timer.due_date == timers::STALLED)
            && let Some((_, next)) = cycle.and_then(|it| it.position(now, zone))
        {
            (timer.due_date, timer.planned_date) = (next, None);
        }
        return Ok(Some(timer));
    }
    let is_reinstated = replaced > definition.key;
    if !is_reinstated || times.0[0] > now {
        return Ok(None);
    }
    // Up to 0.2.0, a superseded version kept no progress.
    let mut timer = values::Timer::default();
    if let Some(cycle) = cycle {
        if let Some(rest) = timers::estimate_rest(&cycle, now, zone) {
            (timer.due_date, timer.repetitions) = (rest.due_date, rest.repetitions);
        }
    } else {
        let reason = "Its date has passed, and it is unknown whether it has fired.";
        report(p, &definition.id, &start.id, reason)?;
    }
    Ok(Some(timer))
}

/// Creates the timers of a new latest version, and cancels those of the previous one.
pub(crate) fn definition_deployed(
    p: &mut Processing,
    definition: Key,
    replaced: Key,
) -> Result<()> {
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
    let anchored = anchored(p, &definition)?;
    for (start, model) in of(&definition) {
        let earlier = match anchored.get(&*start.id) {
            Some(&times) => earlier_progress(p, &definition, start, times, replaced)?,
            None => None,
        };
        let timer = values::Timer {
            element_instance_key: Key::NONE.0,
            process_instance_key: Key::NONE.0,
            process_definition_key: definition.key.0,
            target_element_id: start.id.to_string(),
            ..earlier.clone().unwrap_or_default()
        };
        match (earlier, timers::schedule_without_instance(p, model)?) {
            (Some(earlier), _) if earlier.repetitions != 0 => timers::insert(p, timer)?,
            (Some(_), _) | (None, Ok(None)) => {}
            (None, Ok(Some(schedule))) => timers::set(p, timer, schedule)?,
            // An expression that reads the clock or a cluster variable may fail later.
            (None, Err(reason)) => {
                timers::insert(
                    p,
                    values::Timer {
                        due_date: timers::STALLED,
                        repetitions: 1,
                        ..timer
                    },
                )?;
                report(p, &definition.id, &start.id, &reason)?;
            }
        }
    }
    store_progress(p, definition.key, true)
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
    if let Some(Trigger::Timer(model)) = start.trigger()
        && let Some(reason) = timers::create_next_without_instance(p, model, timer)?
    {
        report(p, &definition.id, &start.id, &reason)?;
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
