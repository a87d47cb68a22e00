//! Follows one item through the log: up to its point, and from there on.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use skep_admin::instances::InstanceKey;
use skep_admin::rewinds::Place;
use skep_engine::limits::PAST_INSTANCE_BYTES_MAX;
use skep_engine::past::{self, PastInstance, PastRewind, Since, Underway};
use skep_protocol::values::{self, BatchItemResult, BatchOperationItem, RewindPoint};
use skep_protocol::{
    Intent, JobIntent, Key, PartitionId, ProcessInstanceIntent, Record, RecordValue,
};
use skep_state::{Read, StateError};
use skep_system::clock::now_ms;

use super::effects::{self, Effect};
use super::{Past, Request, Unchanged, Until};
use crate::instances::limits::Limits;
use crate::instances::messages::is_end;

pub(super) struct Track {
    pub item: BatchOperationItem,
    pub phase: Phase,
}

pub(super) enum Phase {
    BeforePoint,
    AfterPoint(Box<Followed>),
    Ended(BatchItemResult, String),
}

pub(super) struct Followed {
    past: Past,
    since: Since,
    /// With the key of the record that has each.
    effects: Vec<(i64, Effect)>,
    /// The messages that are in its inbox at the point, by key and process.
    restored: BTreeSet<(i64, String)>,
    /// The root instance that continues its work.
    root: Key,
}

fn identity(message: &values::ProcessMessageSubscription) -> (i64, String) {
    (message.message_key, message.bpmn_process_id.clone())
}

impl Track {
    /// Whether this is the first record that the rewind takes back.
    pub fn is_cause(&self, point: &RewindPoint, record: &Record, time: i64) -> bool {
        let item = &self.item;
        match (record.intent, &record.value) {
            _ if point.time.is_some() => time >= item.cause_time,
            _ if time != item.cause_time => false,
            (
                Intent::Job(JobIntent::Completed | JobIntent::Failed | JobIntent::ErrorThrown),
                RecordValue::Job(job),
            ) => {
                *job.job_type == point.job_type
                    && (point.worker.is_empty() || *job.worker == *point.worker)
            }
            (
                Intent::ProcessInstance(ProcessInstanceIntent::ElementActivating),
                RecordValue::ProcessInstance(it),
            ) => {
                *it.element_id == point.element_id
                    && it.process_instance_key == item.cause_instance_key
                    && it.flow_scope_key > 0
            }
            _ => false,
        }
    }

    /// Takes the instance out of the state that precedes its cause.
    pub fn capture(
        &mut self,
        (state, partition): (&dyn Read, PartitionId),
        (point, cause, time): (&RewindPoint, &Record, i64),
        definitions: &mut BTreeMap<i64, values::Process>,
    ) -> Result<(), StateError> {
        let root = Key(self.item.item_key);
        let underway = Underway::read(state, partition, &[])?;
        let mut content = match PastInstance::read(state, root, &underway) {
            Ok(Some(content)) => content,
            Ok(None) => {
                self.fail("it had not begun at that point. Cancel it instead");
                return Ok(());
            }
            Err(past::PastError::State(error)) => return Err(error),
            Err(error) => {
                self.fail(&error.to_string());
                return Ok(());
            }
        };
        content.collect_definitions(state, definitions)?;
        let elements = match &cause.value {
            RecordValue::Job(it) if point.time.is_none() => {
                vec![(it.process_definition_key, it.element_id.to_string())]
            }
            RecordValue::ProcessInstance(it) if point.time.is_none() => {
                vec![(it.process_definition_key, it.element_id.to_string())]
            }
            _ => {
                let definition = past::find(state, root)?.map_or(0, |it| it.definition.0);
                let standing = past::standing(state, root, Limits::BROKER.elements)?.into_iter();
                standing.map(|it| (definition, it.element_id)).collect()
            }
        };
        let places = elements.into_iter().map(|(key, element_id)| {
            let definition = definitions.get(&key);
            Place {
                process_definition_key: InstanceKey(key),
                process_definition_id: definition
                    .map_or_else(String::new, |it| it.bpmn_process_id.clone()),
                process_definition_version: definition.map_or(0, |it| it.version),
                element_id,
            }
        });
        let overdue = content.overdue(now_ms().cast_signed());
        let effects = overdue.map(|id| {
            Effect::Warning(format!(
                "timer '{id}' is overdue, and fires at once unless a message ends its wait"
            ))
        });
        let restored = content.inbox.iter();
        let effects = effects.chain(restored.map(|it| Effect::Message(it.message_name.clone())));
        let definition_keys = content.definition_keys();
        let processes = definition_keys
            .iter()
            .filter_map(|key| definitions.get(key));
        let past = Past {
            process_ids: processes.map(|it| it.bpmn_process_id.clone()).collect(),
            content: content.encode_to_vec(),
            time: point.time.unwrap_or(time),
            places: places.collect(),
            has_ended: false,
            effects: effects.collect(),
            definition_keys,
        };
        self.phase = Phase::AfterPoint(Box::new(Followed {
            past,
            since: Since::default(),
            effects: Vec::new(),
            restored: content.inbox.iter().map(identity).collect(),
            root,
        }));
        Ok(())
    }

    pub fn warn(&mut self, text: &str) {
        if let Phase::AfterPoint(followed) = &mut self.phase {
            followed.past.effects.push(Effect::Warning(text.to_owned()));
        }
    }

    pub fn fail(&mut self, reason: &str) {
        self.phase = Phase::Ended(BatchItemResult::Failed, reason.to_owned());
    }

    /// Notes an event of the instance or of a successor.
    pub fn observe(&mut self, record: &Record, is_manual: bool) {
        let Phase::AfterPoint(followed) = &mut self.phase else {
            return;
        };
        followed.since.observe(record);
        if let RecordValue::ProcessInstance(it) = &record.value
            && !followed.past.process_ids.contains(&*it.bpmn_process_id)
        {
            followed
                .past
                .process_ids
                .insert(it.bpmn_process_id.to_string());
        }
        followed.past.has_ended |= record.key == followed.root && is_end(record);
        // Before feature level 6, its record does not say that it was delivered again.
        let is_counted = matches!(&record.value, RecordValue::ProcessMessageSubscription(message)
            if followed.restored.contains(&identity(message)));
        let effect = effects::of(record, is_manual).filter(|_| !is_counted);
        followed
            .effects
            .extend(effect.map(|effect| (record.key.0, effect)));
        if let RecordValue::ProcessInstanceRewind(earlier) = &record.value {
            (followed.root, followed.past.has_ended) = (record.key, false);
            followed.since.successors.push(record.key.0);
            // Work that was abandoned already is not repeated twice.
            let gone = [&earlier.abandoned, &earlier.replaced].into_iter();
            let gone = gone.flat_map(|keys| keys.jobs.iter().chain(&keys.user_tasks));
            let gone = BTreeSet::from_iter(gone);
            followed.effects.retain(|(key, _)| !gone.contains(key));
        }
    }

    /// Approximate memory in use.
    pub fn bytes(&self) -> usize {
        let Phase::AfterPoint(it) = &self.phase else {
            return 0;
        };
        it.past.content.len() + it.since.encoded_len() + size_of_val(&*it.effects)
    }

    /// The result at the end of the log that was needed.
    pub fn finish(self, request: &Request) -> Result<Past, Unchanged> {
        let followed = match self.phase {
            Phase::AfterPoint(followed) => followed,
            Phase::Ended(result, reason) => return Err((result, reason)),
            Phase::BeforePoint if request.instructions.point.time.is_some() => {
                return Err((
                    BatchItemResult::Skipped,
                    "it has not changed since".to_owned(),
                ));
            }
            Phase::BeforePoint => {
                let reason = "the log archive does not have its point at the time that the search index shows";
                return Err((BatchItemResult::Failed, reason.to_owned()));
            }
        };
        let Followed {
            mut past,
            since,
            effects,
            ..
        } = *followed;
        let mut addition = PastInstance::default();
        addition.rewind = Some(PastRewind {
            instructions: request.instructions.clone(),
            batch_operation_key: match request.until {
                Until::Selected(operation) => operation.0,
                Until::Time(_) => 0,
            },
            time: past.time,
            since,
        });
        past.content.append(&mut addition.encode_to_vec());
        past.effects
            .extend(effects.into_iter().map(|(_, effect)| effect));
        match past.content.len() > PAST_INSTANCE_BYTES_MAX {
            true => Err((
                BatchItemResult::Failed,
                past::PastError::TooLarge.to_string(),
            )),
            false => Ok(past),
        }
    }
}
