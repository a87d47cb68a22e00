//! Finds the messages that were buffered at an instance's restore point, and that it consumed later.
//!
//! A message that was published after the restore point is only reported: it may be the mistake that
//! the restore undoes.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use serde_json::Value;
use skep_backup::journal::NextBatches;
use skep_engine::{BeforeEnd, past};
use skep_protocol::values::ProcessMessageSubscription as Delivery;
use skep_protocol::{
    Key, ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record, RecordValue,
};
use skep_query::Entity;
use skep_state::StateError;

use super::cluster::{key_in, rows_with, text_in};
use super::run::{Candidate, Run};
use crate::past::{PastError, PastState, Point, decode};

/// The correlation of a message to a selected instance, or to an instance that it called.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Receipt {
    message: Key,
    instance: Key,
    process_id: String,
    name: String,
}

/// Maps process instances to the selected instance that they belong to.
#[derive(Default)]
struct Owners(BTreeMap<i64, Key>);

impl Owners {
    fn add(&mut self, candidate: &Candidate) {
        if let Some(content) = &candidate.content {
            for key in content.process_instances() {
                self.0.entry(key.0).or_insert(content.key());
            }
        }
    }

    /// Follows calls. Returns the owner and the message if the record is a correlation.
    fn observe<'a>(&mut self, record: &'a Record) -> Option<(Key, &'a Delivery)> {
        match &record.value {
            RecordValue::ProcessInstance(value) => {
                let owner = *self.0.get(&value.parent_process_instance_key)?;
                self.0.insert(value.process_instance_key, owner);
                None
            }
            RecordValue::ProcessMessageSubscription(value)
                if record.intent == ProcessMessageSubscriptionIntent::Correlated.into() =>
            {
                Some((*self.0.get(&value.process_instance_key)?, value))
            }
            _ => None,
        }
    }
}

/// Whether a record is the last one of an element instance.
pub(super) fn is_end(record: &Record) -> bool {
    record.intent == ProcessInstanceIntent::ElementCompleted.into()
        || record.intent == ProcessInstanceIntent::ElementTerminated.into()
}

/// Adds a message to the inbox, and returns the memory that this takes.
fn keep(candidate: &mut Candidate, message: Delivery) -> usize {
    match &mut candidate.content {
        Some(content)
            if !content.has_message(Key(message.message_key), &message.bpmn_process_id) =>
        {
            let bytes = size_of::<Delivery>() + message.encoded_len();
            content.inbox.push(message);
            bytes
        }
        _ => 0,
    }
}

fn warn_later(candidate: &mut Candidate, name: &str) {
    candidate.warn(format!(
        "message '{name}' was published after the restore point and is not delivered again"
    ));
}

/// Restores the messages that the ending command consumed. Returns their memory.
pub(super) fn restore_before_end(
    candidate: &mut Candidate,
    end: &BeforeEnd,
) -> Result<usize, StateError> {
    let (mut owners, mut bytes) = (Owners::default(), 0);
    owners.add(candidate);
    for record in end.following {
        let (Some((_, message)), Some(content)) = (owners.observe(record), &candidate.content)
        else {
            continue;
        };
        let key = Key(message.message_key);
        let was_buffered = match key.partition() == end.key.partition() {
            true => past::is_assigned(end.state, key)?,
            false => content.is_opening(record.key),
        };
        match was_buffered {
            true => bytes += keep(candidate, message.clone()),
            false => warn_later(candidate, &message.message_name),
        }
    }
    Ok(bytes)
}

/// Restores the messages of instances that were read at a point with these `states`.
pub(super) fn restore_at(
    run: &mut Run,
    point: &Point,
    states: Vec<PastState>,
    keys: &BTreeSet<Key>,
) -> Result<(), PastError> {
    // The index has the correlations of the current timeline only.
    let (indexed, others): (BTreeSet<Key>, _) = keys
        .iter()
        .partition(|key| run.reader.timeline.is_none() && run.current.contains_key(key));
    let mut receipts = from_index(run, &indexed)?;
    receipts.append(&mut from_archive(run, point, &others)?);
    for state in states {
        let partition = i64::from(state.partition().0);
        for receipt in receipts
            .iter()
            .filter(|one| one.message.partition() == partition)
        {
            run.checkpoint()?;
            let Some(candidate) = run.found.get_mut(&receipt.instance) else {
                continue;
            };
            if !past::is_assigned(&state, receipt.message)? {
                warn_later(candidate, &receipt.name);
            } else if let Some(message) =
                past::buffered_message(&state, receipt.message, &receipt.process_id)?
            {
                let message = Delivery {
                    bpmn_process_id: receipt.process_id.clone(),
                    message_name: message.name,
                    correlation_key: message.correlation_key,
                    message_key: receipt.message.0,
                    variables: message.variables,
                    ..Delivery::default()
                };
                run.bytes += keep(candidate, message);
            }
        }
    }
    Ok(())
}

/// Adds a receipt within the memory limit. The next checkpoint reports an exceeded one.
fn note(run: &mut Run, receipts: &mut BTreeSet<Receipt>, receipt: Receipt) {
    run.bytes += size_of::<Receipt>() + receipt.process_id.len() + receipt.name.len();
    if run.bytes <= run.restorer.limits.content_bytes {
        receipts.insert(receipt);
    }
}

/// The index has the correlations even if there is no log archive.
fn from_index(run: &mut Run, keys: &BTreeSet<Key>) -> Result<BTreeSet<Receipt>, PastError> {
    const ROOT: &str = "rootProcessInstanceKey";
    let (mut owners, mut receipts) = (Owners::default(), BTreeSet::new());
    keys.iter().for_each(|key| owners.add(&run.found[key]));
    let roots: Vec<String> = keys
        .iter()
        .map(|key| run.found[key].root.to_string())
        .collect();
    let (cluster, runtime) = (&*run.restorer.cluster, &run.reader.runtime);
    let mut add = |row: &Value| {
        let owner = |field| owners.0.get(&key_in(row, field).0);
        if let Some(&instance) = owner(ROOT).or(owner("processInstanceKey")) {
            let receipt = Receipt {
                message: key_in(row, "messageKey"),
                instance,
                process_id: text_in(row, "processDefinitionId").to_owned(),
                name: text_in(row, "messageName").to_owned(),
            };
            note(run, &mut receipts, receipt);
        }
    };
    runtime.block_on(rows_with(
        cluster,
        Entity::CorrelatedMessageSubscription,
        ROOT,
        &roots,
        &mut add,
    ))?;
    Ok(receipts)
}

/// For instances that the index does not have.
fn from_archive(
    run: &mut Run,
    point: &Point,
    keys: &BTreeSet<Key>,
) -> Result<BTreeSet<Receipt>, PastError> {
    let (reader, mut owners, mut receipts) = (run.reader, Owners::default(), BTreeSet::new());
    keys.iter().for_each(|key| owners.add(&run.found[key]));
    for manifest in point.manifests() {
        let mut active = keys.clone();
        active.retain(|key| key.partition() == i64::from(manifest.identity.partition.0));
        let mut archive = reader.archive(point, manifest);
        while !active.is_empty() {
            let entries = match reader.runtime.block_on(archive.advance())? {
                NextBatches::Batches(entries) => entries,
                // They were running when the timeline was left.
                NextBatches::End if reader.timeline.is_some() && point.moment.is_some() => {
                    active.clear();
                    break;
                }
                NextBatches::End | NextBatches::Gap(_) => break,
            };
            for entry in entries {
                run.checkpoint()?;
                for record in &decode(&entry)?.records {
                    if is_end(record) {
                        active.remove(&record.key);
                    } else if let Some((instance, message)) = owners.observe(record) {
                        let receipt = Receipt {
                            message: Key(message.message_key),
                            instance,
                            process_id: message.bpmn_process_id.clone(),
                            name: message.message_name.clone(),
                        };
                        note(run, &mut receipts, receipt);
                    }
                }
            }
        }
        for key in active {
            if let Some(candidate) = run.found.get_mut(&key) {
                candidate.warn("neither the index nor the log archive has its end, so buffered messages that it consumed may be missing".to_owned());
            }
        }
    }
    Ok(receipts)
}
