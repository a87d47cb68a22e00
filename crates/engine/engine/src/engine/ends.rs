//! Finds the state just before the command that ends a process instance.
//!
//! A batch has the combined writes of several commands, so the log has no state between them. If an
//! instance does other work in the batch of its end, the earlier commands of the batch are evaluated
//! again, and the result is compared with their records.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use skep_protocol::{
    Batch, Command, Intent, Key, Position, ProcessInstanceIntent, Record, RecordType, RecordValue,
    RejectionType,
};
use skep_state::{Read, StateError};

use super::{Engine, Input};
use crate::past::{Changes, Draft, called_tree};
use crate::{Context, EngineConfig};

/// A process instance just before its end.
pub struct BeforeEnd<'a> {
    /// The instance. The state lacks it if one command both created and ended it.
    pub key: Key,
    /// The state of its partition.
    pub state: &'a dyn Read,
    /// The records of the batch that follow this state.
    pub following: &'a [Record],
    /// False if the state lacks work of the instance that could not be reproduced.
    pub is_exact: bool,
}

/// Visits each of the `wanted` instances whose end begins in a batch. `state` precedes the batch.
///
/// # Errors
/// If the state cannot be read, or the visitor fails.
pub fn before_ends(
    state: &dyn Read,
    batch: &Batch,
    config: &EngineConfig,
    wanted: &BTreeSet<Key>,
    visit: &mut dyn FnMut(BeforeEnd<'_>) -> Result<(), StateError>,
) -> Result<(), StateError> {
    let mut seen = BTreeSet::new();
    let (mut state, mut next) = (Draft::new(state), 0);
    let mut engine = None;
    for (end, record) in batch.records.iter().enumerate() {
        let key = record.key;
        if !wanted.contains(&key) || !begins_end(record) || !seen.insert(key) {
            continue;
        }
        let (tree, cause) = (called_tree(&state, key)?, origin(batch, end));
        let is_work = |index: &usize| {
            let owner = owner(&batch.records[*index]);
            owner.is_some_and(|owner| tree.contains(&owner)) && origin(batch, *index) != cause
        };
        let needed = (next..end).rfind(is_work).map_or(0, |last| last + 1);
        while next < needed {
            let engine = engine.get_or_insert_with(|| Engine::new(config.clone()));
            let Some((changes, records)) = evaluate(engine, &state, batch, next)? else {
                break;
            };
            state.changes.absorb(&changes);
            next += records;
        }
        visit(BeforeEnd {
            key,
            state: &state,
            following: &batch.records[next..],
            is_exact: next >= needed,
        })?;
    }
    Ok(())
}

fn begins_end(record: &Record) -> bool {
    use ProcessInstanceIntent::{
        ElementCompleted, ElementTerminated, ElementTerminating, TerminateElement,
    };
    matches!(
        record.intent,
        Intent::ProcessInstance(
            TerminateElement | ElementTerminating | ElementTerminated | ElementCompleted
        )
    )
}

/// The position of the command that led to a record, as far back as the batch shows.
fn origin(batch: &Batch, mut index: usize) -> i64 {
    let first = batch.header.first_position.0;
    loop {
        let source = batch.records[index].source_position;
        match usize::try_from(source.0 - first) {
            _ if source == Position::NONE => return first + index as i64,
            Ok(earlier) if earlier < index => index = earlier,
            _ => return source.0,
        }
    }
}

/// The process instance that an event changes.
fn owner(record: &Record) -> Option<Key> {
    Some(Key(match &record.value {
        _ if record.record_type != RecordType::Event => return None,
        RecordValue::ProcessInstance(value) => value.process_instance_key,
        RecordValue::ProcessInstanceBusinessId(value) => value.process_instance_key,
        RecordValue::ProcessEvent(value) => value.process_instance_key,
        RecordValue::Variable(value) => value.process_instance_key,
        RecordValue::Job(value) => value.process_instance_key,
        RecordValue::UserTask(value) => value.process_instance_key,
        RecordValue::Incident(value) => value.process_instance_key,
        RecordValue::Timer(value) => value.process_instance_key,
        _ => return None,
    }))
}

/// Whether the records begin with a client's command that was refused for its rights or its key.
/// It changed nothing, and cannot be repeated because rights are not stored.
fn is_refused(records: &[Record]) -> bool {
    let [
        command,
        Record {
            rejection: Some(rejection),
            ..
        },
        ..,
    ] = records
    else {
        return false;
    };
    command.record_type == RecordType::Command
        && command.actor.is_some()
        && matches!(
            rejection.rejection_type,
            RejectionType::Forbidden | RejectionType::NotFound
        )
}

/// Repeats the evaluation that begins at a record. Returns its writes and its number of records, or
/// `None` if the result differs, for example because of a random number.
fn evaluate(
    engine: &mut Engine,
    state: &dyn Read,
    batch: &Batch,
    index: usize,
) -> Result<Option<(Changes, usize)>, StateError> {
    let logged = &batch.records[index..];
    let first = &logged[0];
    if is_refused(logged) {
        return Ok(Some((Draft::new(state).changes, 2)));
    }
    let input = match (first.source_position, first.record_type) {
        (Position::NONE, RecordType::Command) => {
            let command = Command::new(first.key, first.intent, first.value.clone());
            let command = command
                .given_by(first.actor.clone())
                .in_tenant(first.tenant.clone());
            Some(Input::Client {
                command,
                request: None,
            })
        }
        (Position::NONE, _) => None,
        (position, _) => Engine::continuation(state, position)?,
    };
    let Some(input) = input else {
        return Ok(None);
    };
    let context = Context {
        runaway: None,
        is_long_chain: false,
        key_floor: 0,
        feature_level: skep_protocol::FeatureLevel::LATEST,
        time: batch.header.time,
        seed: 0,
        first_position: Position(batch.header.first_position.0 + index as i64),
    };
    let mut txn = Draft::new(state);
    // A command that exceeded a limit unwinds again.
    let Ok(outcome) = catch_unwind(AssertUnwindSafe(|| {
        engine.process(input, &mut txn, &context)
    })) else {
        return Ok(None);
    };
    let records = outcome?.records;
    let is_same = |(new, old): (&Record, &Record)| {
        (new.record_type, new.intent, new.key) == (old.record_type, old.intent, old.key)
            && (owner(old).is_none() || new.value == old.value)
    };
    let agrees =
        (1..=logged.len()).contains(&records.len()) && records.iter().zip(logged).all(is_same);
    Ok(agrees.then_some((txn.changes, records.len())))
}
