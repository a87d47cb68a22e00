//! Decides when the turn of a restored message has come.
//!
//! A message is held while the instance waits for [`Work`] that had ended before it. On the same
//! path, it therefore arrives at the same place. Work that the instance does not reach again holds
//! nothing back.
//!
//! **Invariant**: while no instance has turns, only those with an inbox read anything here.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::model::Process;
use skep_protocol::{
    Command, ConditionalSubscriptionIntent, Intent, JobIntent, Key, Record, RecordType,
    RecordValue, SignalSubscriptionIntent, TimerIntent, UserTaskIntent,
};

use super::inbox_of;
use crate::behaviours::banned::process_instance_of;
use crate::past::Work;
use crate::processing::{Processing, Result};
use crate::tables::{
    conditional_subscriptions, continuations, signal_subscriptions, timers, turns,
};

/// How far an evaluation has been observed.
#[derive(Default)]
pub(super) struct Progress {
    records: usize,
    /// The owners of inboxes whose instances have changed.
    changed: BTreeSet<Key>,
}

/// Stores the work that precedes any of so many messages.
pub(crate) fn begin(p: &mut Processing, owner: Key, work: &[Work], messages: usize) {
    let mut counts: BTreeMap<(&str, u64), u64> = BTreeMap::new();
    for one in work.iter().filter(|it| it.messages < messages as u64) {
        *counts
            .entry((&one.element_id, one.messages + 1))
            .or_default() += 1;
    }
    for ((id, rank), count) in counts {
        turns::set_work(p.txn, owner, id, (rank, count));
        p.remembered.any_turns = Some(true);
    }
}

/// Gives the work of migrated elements the ids of their targets. It also keeps an id that the
/// target does not use, since a caller or a called instance may have an element with that id.
pub(crate) fn migrate(
    p: &mut Processing,
    instance: Key,
    target: &Process,
    mapping: &BTreeMap<String, String>,
) -> Result<()> {
    let Some(owner) = inbox_of(p, instance)? else {
        return Ok(());
    };
    let mapped = |id: String| Work::mapped(&id, mapping);
    let mut counts: BTreeMap<(String, u64), u64> = BTreeMap::new();
    for (id, rank, count) in turns::all_work(p.txn, owner)? {
        turns::set_work(p.txn, owner, &id, (rank, 0));
        let new = mapped(id.clone());
        if new != id && target.element_by_id(Work::split(&id).0).is_none() {
            *counts.entry((id, rank)).or_default() += count;
        }
        *counts.entry((new, rank)).or_default() += count;
    }
    for ((id, rank), count) in counts {
        turns::set_work(p.txn, owner, &id, (rank, count));
    }
    for (id, element) in turns::all_waits(p.txn, owner)? {
        turns::add_wait(p.txn, owner, &mapped(id), element);
    }
    Ok(())
}

fn is_any(p: &mut Processing) -> Result<bool> {
    Ok(match p.remembered.any_turns {
        Some(known) => known,
        None => *p.remembered.any_turns.insert(turns::any(p.txn)?),
    })
}

/// Notes a command that may have been the last step of its instance, even if it wrote no event.
pub(crate) fn touch(p: &mut Processing, command: &Command) -> Result<()> {
    if is_any(p)?
        && let Some(owner) = owner_of(p, process_instance_of(command))?
    {
        p.deliveries.progress.changed.insert(owner);
    }
    Ok(())
}

fn owner_of(p: &mut Processing, instance: Option<Key>) -> Result<Option<Key>> {
    instance.map_or(Ok(None), |instance| inbox_of(p, instance))
}

/// The owners of inboxes whose instances have changed since the last call.
pub(super) fn observe(p: &mut Processing) -> Result<BTreeSet<Key>> {
    catch_up(p)?;
    Ok(std::mem::take(&mut p.deliveries.progress.changed))
}

/// Notes the work that has begun and ended in the new records.
pub(super) fn catch_up(p: &mut Processing) -> Result<()> {
    note(p, Work::ended_by)
}

/// Notes the work that an instance has come back with. An error that a job had thrown is told again,
/// but is no repetition.
pub(crate) fn note_restored(p: &mut Processing) -> Result<()> {
    note(p, |_| None)
}

fn note(p: &mut Processing, ended_by: fn(&Record) -> Option<Cow<'_, str>>) -> Result<()> {
    let end = p.outcome.records.len();
    let first = std::mem::replace(&mut p.deliveries.progress.records, end);
    if !is_any(p)? {
        return Ok(());
    }
    for index in first..end {
        let record = &p.outcome.records[index];
        let element = begun_by(record).map(|(_, element)| element);
        let element = element.or_else(|| record.root_process_instance_key());
        let element = element.filter(|_| record.record_type == RecordType::Event);
        let Some(owner) = owner_of(p, element)? else {
            continue;
        };
        p.deliveries.progress.changed.insert(owner);
        let record = &p.outcome.records[index];
        if let Some((id, element)) = begun_by(record)
            && turns::next_work(p.txn, owner, id)?.is_some()
        {
            turns::add_wait(p.txn, owner, id, element);
        } else if let Some(id) = ended_by(record)
            && let Some((rank, count)) = turns::next_work(p.txn, owner, &id)?
        {
            turns::set_work(p.txn, owner, &id, (rank, count - 1));
        }
    }
    Ok(())
}

/// The element whose work begins with this event, and the element instance that waits for it.
fn begun_by(record: &Record) -> Option<(&str, Key)> {
    match (record.intent, &record.value) {
        (Intent::Job(JobIntent::Created), RecordValue::Job(it)) => {
            Some((&it.element_id, Key(it.element_instance_key)))
        }
        (Intent::UserTask(UserTaskIntent::Creating), RecordValue::UserTask(it)) => {
            Some((&it.element_id, Key(it.element_instance_key)))
        }
        (Intent::Timer(TimerIntent::Created), RecordValue::Timer(it)) => {
            Some((&it.target_element_id, Key(it.element_instance_key)))
        }
        (
            Intent::SignalSubscription(SignalSubscriptionIntent::Created),
            RecordValue::SignalSubscription(it),
        ) => Some((&it.catch_event_id, Key(it.catch_event_instance_key))),
        (
            Intent::ConditionalSubscription(ConditionalSubscriptionIntent::Created),
            RecordValue::ConditionalSubscription(it),
        ) => Some((&it.catch_event_id, Key(it.element_instance_key))),
        _ => None,
    }
}

/// The rank from which on the messages of an inbox have to wait.
pub(super) fn first_held(p: &mut Processing, owner: Key) -> Result<u64> {
    first_held_by(p, owner, |_, _, _| Ok(true))
}

/// The same if only jobs and user tasks count.
pub(super) fn first_held_by_tasks(p: &mut Processing, owner: Key) -> Result<u64> {
    first_held_by(p, owner, has_task)
}

fn first_held_by(
    p: &mut Processing,
    owner: Key,
    counts: fn(&mut Processing, Key, &str) -> Result<bool>,
) -> Result<u64> {
    if has_steps(p, owner)? {
        return Ok(0);
    }
    let (mut first, mut passed) = (u64::MAX, None::<String>);
    while let Some((id, element)) = turns::next_wait(p.txn, owner, passed.as_deref())? {
        match turns::next_work(p.txn, owner, &id)? {
            Some((rank, _)) if waits(p, element, &id)? => {
                if counts(p, element, &id)? {
                    first = first.min(rank);
                }
                passed = Some(id);
            }
            _ => turns::remove_wait(p.txn, owner, &id, element),
        }
    }
    Ok(first)
}

/// Whether an element instance still waits for work of the element `id`.
fn waits(p: &mut Processing, element: Key, id: &str) -> Result<bool> {
    if has_task(p, element, id)? {
        return Ok(true);
    }
    let timers = timers::of_owner(p.txn, element)?;
    let signals = signal_subscriptions::of(p.txn, element)?;
    let conditions = conditional_subscriptions::of(p.txn, element)?;
    Ok(timers.iter().any(|(_, it)| it.target_element_id == id)
        || signals.iter().any(|(_, it)| it.catch_event_id == id)
        || conditions.iter().any(|(_, it)| it.catch_event_id == id))
}

fn has_task(p: &mut Processing, element: Key, id: &str) -> Result<bool> {
    Ok(p.instance(element)?.is_some_and(|it| {
        (it.job_key.is_some() || it.user_task_key.is_some()) && *it.element().id == *id
    }))
}

/// Whether steps are left. Until they are evaluated, it is not known what the instance waits for.
pub(super) fn has_steps(p: &mut Processing, owner: Key) -> Result<bool> {
    let next = p.follow_ups.iter().map(|it| &it.command);
    let mut instances: BTreeSet<Key> = next.filter_map(process_instance_of).collect();
    for position in continuations::positions(p.txn, usize::MAX)? {
        let command = continuations::get(p.txn, position)?;
        instances.extend(command.as_ref().and_then(process_instance_of));
    }
    for instance in instances {
        if inbox_of(p, instance)? == Some(owner) {
            return Ok(true);
        }
    }
    Ok(false)
}
