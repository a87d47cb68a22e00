//! Finds the state of a process instance in the middle of a batch.
//!
//! A batch has the combined writes of several commands, so the log has no state between them. If an
//! instance does other work earlier in the batch, those commands are evaluated again, and the result
//! is compared with their records.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use skep_protocol::{
    Batch, Command, FeatureLevel, Intent, Key, Position, ProcessInstanceIntent, Record, RecordType,
    RecordValue, RejectionType,
};
use skep_state::{Read, StateError};

use super::{Engine, Input, Watched, run};
use crate::banned::Banned;
use crate::past::{Changes, Draft, called_tree};
use crate::remembered::Remembered;
use crate::subject::Unwatched;
use crate::tables::keys;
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

/// A state within a batch. Other instances than the wanted one may be in an earlier state.
pub struct Before<'a> {
    /// The state.
    pub state: Draft<'a>,
    /// The index of the first record whose effect on the instance it lacks.
    pub next: usize,
    /// False if it also lacks work of the instance that could not be reproduced.
    pub is_exact: bool,
}

/// Repeats evaluations of one partition. It keeps compiled definitions from batch to batch.
pub struct Replayer {
    engine: Engine,
}

impl Replayer {
    /// Creates one for a partition.
    pub fn new(config: EngineConfig) -> Replayer {
        let engine = Engine::new(config);
        Replayer { engine }
    }

    /// Visits each of the `wanted` instances whose end begins in a batch. `state` precedes the batch.
    ///
    /// # Errors
    /// If the state cannot be read, or the visitor fails.
    pub fn before_ends(
        &mut self,
        state: &dyn Read,
        batch: &Batch,
        wanted: &BTreeSet<Key>,
        visit: &mut dyn FnMut(BeforeEnd<'_>) -> Result<(), StateError>,
    ) -> Result<(), StateError> {
        let mut seen = BTreeSet::new();
        for (end, record) in batch.records.iter().enumerate() {
            let key = record.key;
            if !wanted.contains(&key) || !begins_end(record) || !seen.insert(key) {
                continue;
            }
            let (tree, cause) = (called_tree(state, key)?, origin(batch, end));
            let is_own = |record: &Record| owner(record).is_some_and(|it| tree.contains(&it));
            let is_work =
                |index: &usize| is_own(&batch.records[*index]) && origin(batch, *index) != cause;
            let needed = (0..end).rfind(is_work).map_or(0, |last| last + 1);
            let before = self.reach(state, batch, &is_own, (needed, Position::NONE))?;
            visit(BeforeEnd {
                key,
                state: &before.state,
                following: &batch.records[before.next..],
                is_exact: before.is_exact,
            })?;
        }
        Ok(())
    }

    /// The state of a root instance just before the step that wrote a record. The step, and those
    /// that were to follow it, are stored as continuations.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn before_step<'a>(
        &mut self,
        state: &'a dyn Read,
        batch: &Batch,
        (root, index): (Key, usize),
    ) -> Result<Before<'a>, StateError> {
        let (records, first) = (&batch.records, batch.header.first_position.0);
        let step = records[index].source_position;
        let needed = match usize::try_from(step.0 - first) {
            Ok(command) if records[command].source_position == Position::NONE => Some(command),
            _ => records.iter().position(|it| it.source_position == step),
        };
        let is_own = |record: &Record| record.root_process_instance_key() == Some(root);
        self.reach(state, batch, &is_own, (needed.unwrap_or(index), step))
    }

    /// Repeats the instance's evaluations that begin before the record `needed`, up to the follow-up
    /// command `stop`. Those of others are repeated only if that fails, since it may depend on them.
    fn reach<'a>(
        &mut self,
        state: &'a dyn Read,
        batch: &Batch,
        is_own: &dyn Fn(&Record) -> bool,
        (needed, stop): (usize, Position),
    ) -> Result<Before<'a>, StateError> {
        let mut attempt = |skips_others: bool| {
            let (mut state, mut next) = (Draft::new(state), 0);
            while next < needed {
                let end = end_of_chain(batch, next).min(needed);
                let is_needed = batch.records[next..end].iter().any(is_own);
                let repeated = match is_needed || !skips_others {
                    true => self.repeat(&state, batch, next, stop)?,
                    false => None,
                };
                match repeated {
                    Some((changes, records)) => {
                        state.changes.absorb(&changes);
                        next += records;
                    }
                    None if is_needed => break,
                    None => next = end,
                }
            }
            let is_exact = next >= needed;
            Ok(Before {
                state,
                next,
                is_exact,
            })
        };
        match attempt(true)? {
            before if before.is_exact => Ok(before),
            _ => attempt(false),
        }
    }

    /// Repeats the evaluation that begins at a record. Returns its writes and its number of records,
    /// or `None` if the result differs, for example because of a random number.
    fn repeat(
        &mut self,
        state: &dyn Read,
        batch: &Batch,
        index: usize,
        stop: Position,
    ) -> Result<Option<(Changes, usize)>, StateError> {
        let logged = &batch.records[index..];
        if is_refused(logged) {
            return Ok(Some((Changes::default(), 2)));
        }
        let Some(input) = input_of(state, &logged[0])? else {
            return Ok(None);
        };
        for key_floor in self.key_floors(state, batch, index)? {
            let context = Context {
                runaway: None,
                is_long_chain: false,
                key_floor,
                feature_level: FeatureLevel::LATEST,
                time: batch.header.time,
                seed: 0,
                first_position: Position(batch.header.first_position.0 + index as i64),
            };
            let mut txn = Draft::new(state);
            let evaluate = || self.evaluate(&input, &mut txn, &context, stop);
            // A command that exceeded a limit unwinds again.
            let Ok(records) = catch_unwind(AssertUnwindSafe(evaluate)) else {
                self.engine.clear_caches();
                return Ok(None);
            };
            let records = match records {
                // The work that was skipped may have made the state whole.
                Err(StateError::Corrupt { .. }) => return Ok(None),
                records => records?,
            };
            let is_same = |(new, old): (&Record, &Record)| {
                (new.record_type, new.intent, new.key) == (old.record_type, old.intent, old.key)
                    && (owner(old).is_none() || new.value == old.value)
            };
            if (1..=logged.len()).contains(&records.len())
                && records.iter().zip(logged).all(is_same)
            {
                return Ok(Some((txn.changes, records.len())));
            }
        }
        Ok(None)
    }

    /// The counter of keys before an evaluation: after the last key that earlier records have, or
    /// before the first one that only later records have. Not every key is in a record.
    fn key_floors(
        &self,
        state: &dyn Read,
        batch: &Batch,
        index: usize,
    ) -> Result<Vec<u64>, StateError> {
        let partition = i64::from(self.engine.config.partition.0);
        let counters = |records: &[Record]| {
            let own = records.iter().filter(|it| it.key.partition() == partition);
            Vec::from_iter(own.map(|record| record.key.counter()))
        };
        let (earlier, later) = batch.records.split_at(index);
        let given = counters(earlier)
            .into_iter()
            .fold(keys::given(state)?, u64::max);
        let new = counters(later).into_iter().filter(|it| *it > given).min();
        let mut floors = vec![given, new.map_or(given, |first| first - 1)];
        floors.dedup();
        Ok(floors)
    }

    fn evaluate(
        &mut self,
        input: &Input,
        txn: &mut Draft,
        context: &Context,
        stop: Position,
    ) -> Result<Vec<Record>, StateError> {
        // These are true only for the state of the evaluation before.
        self.engine.remembered = Remembered::default();
        self.engine.banned = Banned::default();
        let (mut p, subject) = self.engine.begin(txn, context)?;
        p.stops_before = stop;
        let watch = &mut Unwatched;
        run(&mut p, input, &mut Watched { watch, subject })?;
        Ok(p.finish().records)
    }
}

/// The index after the records that follow, without a break, from the same command as this one.
fn end_of_chain(batch: &Batch, index: usize) -> usize {
    let (records, start) = (&batch.records, batch.header.first_position.0 + index as i64);
    let first = records[index].source_position;
    let is_other = |record: &Record| {
        let source = record.source_position;
        source == Position::NONE || (source != first && source.0 < start)
    };
    let rest = records[index + 1..].iter().position(is_other);
    rest.map_or(records.len(), |length| index + 1 + length)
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

/// The input of the evaluation that begins with a record.
fn input_of(state: &dyn Read, first: &Record) -> Result<Option<Input>, StateError> {
    match (first.source_position, first.record_type) {
        (Position::NONE, RecordType::Command) => {
            let command = Command::new(first.key, first.intent, first.value.clone());
            let command = command
                .given_by(first.actor.clone())
                .in_tenant(first.tenant.clone());
            Ok(Some(Input::Client {
                command,
                request: None,
            }))
        }
        (Position::NONE, _) => Ok(None),
        (position, _) => Engine::continuation(state, position),
    }
}
