//! Decides when the turn of a restored message has come.
//!
//! A message is held while the instance waits for [`Work`] that had ended before it. On the same
//! path, it therefore arrives at the same place. Work that the instance does not reach again holds
//! nothing back.
//!
//! **Invariant**: while no instance has turns, only those with an inbox read anything here.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::{
    Command, ConditionalSubscriptionIntent, Feature, Intent, JobIntent, Key, Record, RecordType,
    RecordValue, SignalSubscriptionIntent, TimerIntent, UserTaskIntent,
};

use super::inbox_of;
use crate::behaviours::banned::process_instance_of;
use crate::past::{Mapping, Mappings, PastInstance, Work};
use crate::processing::{Processing, Result};
use crate::tables::turns::{Turn, Wait};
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

/// Stores the work that precedes any message in the inbox of a past instance.
pub(crate) fn begin(p: &mut Processing, past: &PastInstance) {
    let (owner, messages) = (past.key(), past.inbox.len() as u64);
    let mut counts: BTreeMap<Turn, u64> = BTreeMap::new();
    for work in past.work.iter().filter(|it| it.messages < messages) {
        let turn = Turn {
            rank: work.messages + 1,
            id: work.element_id.clone(),
            definition: work.process_definition_key,
        };
        *counts.entry(turn).or_default() += 1;
    }
    for (turn, count) in counts {
        turns::set_work(p.txn, owner, &turn, count);
    }
    if let Some(mappings) = past.mappings.as_ref().filter(|_| messages > 0) {
        turns::set_mappings(p.txn, owner, mappings);
    }
    p.remembered.any_turns = None;
}

/// Notes the mapping with which a process instance is about to be migrated.
pub(crate) fn migrate(
    p: &mut Processing,
    instance: Key,
    mapping: impl FnOnce() -> Mapping,
) -> Result<()> {
    if p.supports(Feature::Rewinds)
        && let Some(owner) = inbox_of(p, instance)?
    {
        let mut mappings = mappings(p, owner)?;
        mappings.add(mapping());
        turns::set_mappings(p.txn, owner, &mappings);
        p.remembered.any_turns = Some(true);
    }
    Ok(())
}

pub(super) fn mappings(p: &Processing, owner: Key) -> Result<Mappings> {
    Ok(turns::mappings(p.txn, owner)?.unwrap_or_default())
}

/// The first work of an element that is still to be repeated, in whatever definition it was done.
fn next_work(p: &Processing, owner: Key, definition: i64, id: &str) -> Result<Option<(Turn, u64)>> {
    let synonyms = mappings(p, owner)?.synonyms(definition, id);
    let mut found = Vec::new();
    for one in BTreeSet::from_iter(synonyms.values()) {
        let is_meant = |other| synonyms.get(&other).map_or(id, String::as_str) == one;
        found.extend(turns::next_work(p.txn, owner, one, is_meant)?);
    }
    Ok(found.into_iter().min())
}

/// The rank of the first message that the next work with this id in an element instance had preceded.
pub(super) fn first_after(p: &mut Processing, owner: Key, element: Key, id: &str) -> Result<u64> {
    catch_up(p)?;
    let definition = p.existing_instance(element)?.process.key.0;
    Ok(next_work(p, owner, definition, id)?.map_or(u64::MAX, |(turn, _)| turn.rank))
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
fn catch_up(p: &mut Processing) -> Result<()> {
    note(p, Work::ended_by)
}

/// Notes the work that an instance has come back with. An error that a job had thrown is told again,
/// but is no repetition.
pub(crate) fn note_restored(p: &mut Processing) -> Result<()> {
    note(p, |_| None)
}

type EndedBy = fn(&Record) -> Option<(i64, Cow<'_, str>)>;

fn note(p: &mut Processing, ended_by: EndedBy) -> Result<()> {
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
        if let Some((id, element)) = begun_by(record) {
            let wait = Wait {
                id: id.to_owned(),
                definition: p.existing_instance(element)?.process.key.0,
                element,
            };
            if next_work(p, owner, wait.definition, &wait.id)?.is_some() {
                turns::add_wait(p.txn, owner, &wait);
            }
        } else if let Some((definition, id)) = ended_by(record)
            && let Some((turn, count)) = next_work(p, owner, definition, &id)?
        {
            turns::set_work(p.txn, owner, &turn, count - 1);
        }
    }
    Ok(())
}

/// The element whose work begins or is migrated with this event, and the element instance that waits
/// for it.
fn begun_by(record: &Record) -> Option<(&str, Key)> {
    use {ConditionalSubscriptionIntent as Condition, SignalSubscriptionIntent as Signal};
    match (record.intent, &record.value) {
        (Intent::Job(JobIntent::Created | JobIntent::Migrated), RecordValue::Job(it)) => {
            Some((&it.element_id, Key(it.element_instance_key)))
        }
        (
            Intent::UserTask(UserTaskIntent::Creating | UserTaskIntent::Migrated),
            RecordValue::UserTask(it),
        ) => Some((&it.element_id, Key(it.element_instance_key))),
        (Intent::Timer(TimerIntent::Created | TimerIntent::Migrated), RecordValue::Timer(it)) => {
            Some((&it.target_element_id, Key(it.element_instance_key)))
        }
        (
            Intent::SignalSubscription(Signal::Created | Signal::Migrated),
            RecordValue::SignalSubscription(it),
        ) => Some((&it.catch_event_id, Key(it.catch_event_instance_key))),
        (
            Intent::ConditionalSubscription(Condition::Created | Condition::Migrated),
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
    let (mut first, mut passed) = (u64::MAX, None);
    while let Some(wait) = turns::next_wait(p.txn, owner, passed.as_ref())? {
        match next_work(p, owner, wait.definition, &wait.id)? {
            Some((turn, _)) if waits(p, &wait)? => {
                if counts(p, wait.element, &wait.id)? {
                    first = first.min(turn.rank);
                }
                passed = Some(wait);
            }
            _ => turns::remove_wait(p.txn, owner, &wait),
        }
    }
    Ok(first)
}

/// Whether the element instance still waits for that work.
fn waits(p: &mut Processing, wait: &Wait) -> Result<bool> {
    let (element, id) = (wait.element, wait.id.as_str());
    if p.instance(element)?.map(|it| it.process.key.0) != Some(wait.definition) {
        return Ok(false);
    }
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
