//! Decides when the turn of a restored message has come.
//!
//! A message is held while the instance waits for [`Work`] that had ended before it. On the same
//! path, it therefore arrives at the same place. Work that the instance does not reach again holds
//! nothing back.
//!
//! **Invariants**
//! - While no instance has turns, only those with an inbox read anything here.
//! - Work keeps the id under which it was restored. A migrated instance translates its own ids.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::{
    Command, ConditionalSubscriptionIntent, Feature, Intent, JobIntent, Key, Record, RecordType,
    RecordValue, SignalSubscriptionIntent, TimerIntent, UserTaskIntent,
};

use super::inbox_of;
use crate::behaviours::banned::process_instance_of;
use crate::past::{FormerIds, PastInstance, Work};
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

/// Stores the work that precedes any message in the inbox of a past instance.
pub(crate) fn begin(p: &mut Processing, past: &PastInstance) {
    let (owner, messages) = (past.key(), past.inbox.len() as u64);
    let mut counts: BTreeMap<(&str, u64), u64> = BTreeMap::new();
    for one in past.work.iter().filter(|it| it.messages < messages) {
        *counts
            .entry((&one.element_id, one.messages + 1))
            .or_default() += 1;
    }
    for ((id, rank), count) in counts {
        turns::set_work(p.txn, owner, id, (rank, count));
        p.remembered.any_turns = Some(true);
    }
    for element in past.elements.iter().filter(|_| messages > 0) {
        if let Some(ids) = &element.former_ids {
            set_former_ids(p, owner, Key(element.key), ids);
        }
    }
}

/// Notes the mapping of element ids with which a process instance is about to be migrated.
pub(crate) fn migrate(
    p: &mut Processing,
    instance: Key,
    mapping: &BTreeMap<String, String>,
) -> Result<()> {
    if p.supports(Feature::Rewinds)
        && let Some(owner) = inbox_of(p, instance)?
    {
        catch_up(p)?;
        let ids = former_ids(p, owner, instance)?.after(mapping.iter());
        set_former_ids(p, owner, instance, &ids);
    }
    Ok(())
}

fn set_former_ids(p: &mut Processing, owner: Key, instance: Key, ids: &FormerIds) {
    turns::set_former_ids(p.txn, owner, instance, ids);
    p.remembered.any_turns = Some(true);
}

fn former_ids(p: &Processing, owner: Key, instance: Key) -> Result<FormerIds> {
    Ok(turns::former_ids(p.txn, owner, instance)?.unwrap_or_default())
}

/// Those of the process instance that contains an element instance.
fn former_ids_at(p: &mut Processing, owner: Key, element: Key) -> Result<FormerIds> {
    match p.instance(element)? {
        Some(it) => former_ids(p, owner, it.process_instance_key),
        None => Ok(FormerIds::default()),
    }
}

/// The rank of the first message that the next work with this id in an element instance had preceded.
pub(super) fn first_after(p: &mut Processing, owner: Key, element: Key, id: &str) -> Result<u64> {
    catch_up(p)?;
    let id = former_ids_at(p, owner, element)?.of(id);
    Ok(turns::next_work(p.txn, owner, &id)?.map_or(u64::MAX, |(rank, _)| rank))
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
        if let Some((id, element)) = begun_by(record) {
            let id = id.to_owned();
            let id = former_ids_at(p, owner, element)?.of(&id);
            if turns::next_work(p.txn, owner, &id)?.is_some() {
                turns::add_wait(p.txn, owner, &id, element);
            }
        } else if let Some(id) = ended_by(record) {
            // The element instance may be gone.
            let instance = record.value.instance_keys().map_or(Key::NONE, |it| it.0);
            let id = former_ids(p, owner, instance)?.of(&id);
            if let Some((rank, count)) = turns::next_work(p.txn, owner, &id)? {
                turns::set_work(p.txn, owner, &id, (rank, count - 1));
            }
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
    first_held_by(p, owner, Wait::Event)
}

/// The same if only jobs and user tasks count.
pub(super) fn first_held_by_tasks(p: &mut Processing, owner: Key) -> Result<u64> {
    first_held_by(p, owner, Wait::Task)
}

/// What an element instance waits for, from the least to the most certain to end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    Event,
    Task,
}

fn first_held_by(p: &mut Processing, owner: Key, least: Wait) -> Result<u64> {
    if has_steps(p, owner)? {
        return Ok(0);
    }
    let (mut first, mut passed) = (u64::MAX, None::<String>);
    while let Some((id, element)) = turns::next_wait(p.txn, owner, passed.as_deref())? {
        if let Some((rank, _)) = turns::next_work(p.txn, owner, &id)?
            && let Some(wait) = wait_of(p, owner, element, &id)?
        {
            if wait >= least {
                first = first.min(rank);
            }
            passed = Some(id);
        } else {
            turns::remove_wait(p.txn, owner, &id, element);
        }
    }
    Ok(first)
}

/// How an element instance still waits for the work with this id, if it does.
fn wait_of(p: &mut Processing, owner: Key, element: Key, id: &str) -> Result<Option<Wait>> {
    let Some(instance) = p.instance(element)? else {
        return Ok(None);
    };
    let ids = former_ids(p, owner, instance.process_instance_key)?;
    let has_task = instance.job_key.is_some() || instance.user_task_key.is_some();
    if has_task && ids.of(&instance.element().id) == id {
        return Ok(Some(Wait::Task));
    }
    let timers = timers::of_owner(p.txn, element)?;
    let signals = signal_subscriptions::of(p.txn, element)?;
    let conditions = conditional_subscriptions::of(p.txn, element)?;
    let mut events = (timers.iter().map(|(_, it)| &*it.target_element_id))
        .chain(signals.iter().map(|(_, it)| &*it.catch_event_id))
        .chain(conditions.iter().map(|(_, it)| &*it.catch_event_id));
    Ok(events.any(|it| ids.of(it) == id).then_some(Wait::Event))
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
