//! The preview of a command, from the records of its evaluation.
//!
//! What begins and ends within the evaluation is left out, apart from elements: they are what
//! people look for.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::preview::{
    ElementChange, Fate, OutdatedWait, Place, Preview, PreviewedIncident, PreviewedVariable,
    SentCommands, Wait, WaitKind,
};
use skep_protocol::values::{self, BpmnElementType};
use skep_protocol::{
    ConditionalSubscriptionIntent, IncidentIntent, Intent, JobIntent, Key, PartitionId,
    ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record, RecordType, RecordValue,
    SignalSubscriptionIntent, TimerIntent, UserTaskIntent, VariableIntent,
};

use crate::limits::PREVIEW_LIST_BYTES_MAX;
use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, JobState, StoredJob};

/// What an evaluation has done, as far as its end can tell.
#[derive(Default)]
struct Seen<'r> {
    /// The latest value of each element instance in the records.
    elements: BTreeMap<Key, &'r values::ProcessInstance>,
    /// What has become of them. New keys ascend, so the order is that in which they begin.
    fates: BTreeMap<Key, Fate>,
    waits: Pairs<Waited<'r>>,
    incidents: Pairs<&'r values::Incident>,
    /// Variables by scope and name, and whether they are new.
    variables: BTreeMap<(Key, &'r str), bool>,
}

/// Things that begin and end, by key.
struct Pairs<T> {
    begun: BTreeMap<Key, T>,
    ended: BTreeMap<Key, T>,
}

/// Something that an element instance waits for.
struct Waited<'r> {
    kind: WaitKind,
    element_instance: Key,
    subject: &'r str,
    due_date: i64,
    event: Option<CatchEvent<'r>>,
}

/// The id of a catch event, and its process definition if the record names it.
type CatchEvent<'r> = (&'r str, Option<i64>);

fn catch_event(value: &RecordValue) -> Option<CatchEvent<'_>> {
    Some(match value {
        RecordValue::Timer(it) => (&it.target_element_id, Some(it.process_definition_key)),
        RecordValue::SignalSubscription(it) => {
            (&it.catch_event_id, Some(it.process_definition_key))
        }
        RecordValue::ConditionalSubscription(it) => {
            (&it.catch_event_id, Some(it.process_definition_key))
        }
        RecordValue::ProcessMessageSubscription(it) => (&it.element_id, None),
        _ => return None,
    })
}

/// The preview of what has been evaluated. Takes the records.
pub(super) fn of(p: &mut Processing) -> Result<Preview> {
    let records = std::mem::take(&mut p.outcome.records);
    let released = released_jobs(p, &records)?;
    let mut seen = Seen::default();
    for record in &records {
        if record.record_type == RecordType::Event {
            seen.take(record);
        }
    }
    for (key, stored) in &released {
        let job = &stored.job;
        let wait = Waited::new(WaitKind::Job, job.element_instance_key, &job.job_type);
        seen.waits.begin(*key, wait);
    }
    let outdated = BTreeMap::from_iter(std::mem::take(&mut p.outdated));
    let mut writer = Writer {
        elements: seen.elements,
        is_truncated: !p.outcome.continuations.is_empty(),
        p,
    };
    Ok(Preview {
        changes: writer.list(seen.fates, Writer::change)?,
        waits_ended: writer.list(seen.waits.ended, Writer::wait)?,
        waits_begun: writer.list(seen.waits.begun, Writer::wait)?,
        incidents_created: writer.list(seen.incidents.begun, Writer::incident)?,
        incidents_resolved: writer.list(seen.incidents.ended, Writer::incident)?,
        variables_changed: writer.list(seen.variables, Writer::variable)?,
        outdated: writer.list(outdated, Writer::outdated)?,
        sent: sent(writer.p),
        is_truncated: writer.is_truncated,
        ..Preview::default()
    })
}

/// Jobs that workers can get again because their incident is resolved. They have no event.
fn released_jobs(p: &Processing, records: &[Record]) -> Result<Vec<(Key, StoredJob)>> {
    let mut released = Vec::new();
    for record in records {
        if record.intent == Intent::Incident(IncidentIntent::Resolved)
            && let RecordValue::Incident(incident) = &record.value
            && incident.job_key > 0
            && let Some(job) = jobs::get(p.txn, Key(incident.job_key))?
            && job.state() == JobState::Activatable
        {
            released.push((Key(incident.job_key), job));
        }
    }
    Ok(released)
}

/// Commands for other partitions, by partition and kind.
fn sent(p: &Processing) -> Vec<SentCommands> {
    let mut counts: BTreeMap<(PartitionId, Intent), u32> = BTreeMap::new();
    for send in &p.outcome.sends {
        *counts
            .entry((send.target, send.command.intent))
            .or_default() += 1;
    }
    let sent = counts.into_iter();
    let sent = sent.map(|((partition, intent), count)| SentCommands {
        partition_id: partition.0,
        value_type: intent.value_type().name().to_owned(),
        intent: intent.name().to_owned(),
        count,
    });
    sent.collect()
}

impl<'r> Seen<'r> {
    fn take(&mut self, record: &'r Record) {
        let key = record.key;
        match (record.intent, &record.value) {
            (Intent::ProcessInstance(intent), RecordValue::ProcessInstance(value)) => {
                if let Some(fate) = fate_after(intent) {
                    self.elements.insert(key, value);
                    self.fates.insert(key, fate);
                }
            }
            (Intent::Incident(intent), RecordValue::Incident(value)) => match intent {
                IncidentIntent::Created => self.incidents.begin(key, value),
                IncidentIntent::Resolved => self.incidents.end(key, value),
                IncidentIntent::Resolve | IncidentIntent::Migrated => {}
            },
            (Intent::Variable(intent), RecordValue::Variable(value)) => {
                let variable = (Key(value.scope_key), value.name.as_str());
                match intent {
                    VariableIntent::Created => {
                        self.variables.insert(variable, true);
                    }
                    VariableIntent::Updated => {
                        self.variables.entry(variable).or_default();
                    }
                    VariableIntent::Migrated => {}
                }
            }
            (intent, value) => self.take_wait(key, intent, value),
        }
    }

    /// Notes what begins or ends to be waited for. Start events of processes wait for nobody.
    fn take_wait(&mut self, key: Key, intent: Intent, value: &'r RecordValue) {
        use ConditionalSubscriptionIntent as Condition;
        use ProcessMessageSubscriptionIntent as Message;
        // A condition that interrupts is not waited for again.
        let is_last =
            matches!(value, RecordValue::ConditionalSubscription(open) if open.interrupting);
        let mut wait = match value {
            RecordValue::Job(job) => {
                Waited::new(WaitKind::Job, job.element_instance_key, &job.job_type)
            }
            RecordValue::UserTask(task) => {
                Waited::new(WaitKind::UserTask, task.element_instance_key, "")
            }
            RecordValue::ProcessMessageSubscription(open) => Waited::new(
                WaitKind::Message,
                open.element_instance_key,
                &open.message_name,
            ),
            RecordValue::SignalSubscription(open) => Waited::new(
                WaitKind::Signal,
                open.catch_event_instance_key,
                &open.signal_name,
            ),
            RecordValue::ConditionalSubscription(open) => Waited::new(
                WaitKind::Condition,
                open.element_instance_key,
                &open.condition,
            ),
            RecordValue::Timer(timer) => Waited {
                due_date: timer.due_date,
                ..Waited::new(WaitKind::Timer, timer.element_instance_key, "")
            },
            _ => return,
        };
        wait.event = catch_event(value);
        if !wait.element_instance.is_some() {
            return;
        }
        match intent {
            Intent::Job(JobIntent::Created)
            | Intent::UserTask(UserTaskIntent::Created)
            | Intent::ProcessMessageSubscription(Message::Creating)
            | Intent::SignalSubscription(SignalSubscriptionIntent::Created)
            | Intent::ConditionalSubscription(Condition::Created)
            | Intent::Timer(TimerIntent::Created) => self.waits.begin(key, wait),
            Intent::Job(JobIntent::Completed | JobIntent::Canceled | JobIntent::ErrorThrown)
            | Intent::UserTask(UserTaskIntent::Completed | UserTaskIntent::Canceled)
            | Intent::ProcessMessageSubscription(Message::Deleting)
            | Intent::SignalSubscription(SignalSubscriptionIntent::Deleted)
            | Intent::ConditionalSubscription(Condition::Deleted)
            | Intent::Timer(TimerIntent::Triggered | TimerIntent::Canceled) => {
                self.waits.end(key, wait);
            }
            Intent::ConditionalSubscription(Condition::Triggered) if is_last => {
                self.waits.end(key, wait);
            }
            _ => {}
        }
    }
}

/// What has become of an element instance after an event; `None` if nothing has.
const fn fate_after(intent: ProcessInstanceIntent) -> Option<Fate> {
    Some(match intent {
        ProcessInstanceIntent::ElementActivating | ProcessInstanceIntent::ElementActivated => {
            Fate::Activated
        }
        ProcessInstanceIntent::ElementCompleted => Fate::Completed,
        // The end may have to wait for that of a called instance, but nothing prevents it.
        ProcessInstanceIntent::ElementTerminating | ProcessInstanceIntent::ElementTerminated => {
            Fate::Terminated
        }
        ProcessInstanceIntent::ElementMigrated => Fate::Migrated,
        _ => return None,
    })
}

impl<'r> Waited<'r> {
    const fn new(kind: WaitKind, element_instance: i64, subject: &'r str) -> Waited<'r> {
        Waited {
            kind,
            element_instance: Key(element_instance),
            subject,
            due_date: 0,
            event: None,
        }
    }
}

impl<T> Default for Pairs<T> {
    fn default() -> Pairs<T> {
        Pairs {
            begun: BTreeMap::new(),
            ended: BTreeMap::new(),
        }
    }
}

impl<T> Pairs<T> {
    fn begin(&mut self, key: Key, thing: T) {
        self.begun.insert(key, thing);
    }

    /// What has begun in the same evaluation is forgotten.
    fn end(&mut self, key: Key, thing: T) {
        if self.begun.remove(&key).is_none() {
            self.ended.insert(key, thing);
        }
    }
}

/// Writes the lists of a preview.
struct Writer<'p, 'a, 'r> {
    p: &'p mut Processing<'a>,
    elements: BTreeMap<Key, &'r values::ProcessInstance>,
    is_truncated: bool,
}

impl Writer<'_, '_, '_> {
    /// Writes as many things as a list has room for.
    fn list<K, T, M: Message>(
        &mut self,
        things: BTreeMap<K, T>,
        write: fn(&mut Self, K, T) -> Result<M>,
    ) -> Result<Vec<M>> {
        let (mut list, mut bytes) = (Vec::new(), 0);
        for (key, thing) in things {
            let written = write(self, key, thing)?;
            bytes += written.encoded_len();
            if bytes > PREVIEW_LIST_BYTES_MAX {
                self.is_truncated = true;
                break;
            }
            list.push(written);
        }
        Ok(list)
    }

    fn change(&mut self, key: Key, fate: Fate) -> Result<ElementChange> {
        Ok(ElementChange {
            fate: fate.into(),
            place: self.place(key)?,
        })
    }

    fn wait(&mut self, _: Key, wait: Waited<'_>) -> Result<Wait> {
        let (event_id, definition) = wait.event.unwrap_or_default();
        let definition = match definition {
            Some(key) => self.p.definitions.process(self.p.txn, Key(key))?,
            None => self.p.instance(wait.element_instance)?.map(|it| it.process),
        };
        let event = definition
            .as_ref()
            .and_then(|it| it.element_by_id(event_id));
        let event_name = event.and_then(|event| event.name.as_deref());
        Ok(Wait {
            kind: wait.kind.into(),
            place: self.place(wait.element_instance)?,
            subject: wait.subject.to_owned(),
            due_date: wait.due_date,
            event_id: event_id.to_owned(),
            event_name: event_name.unwrap_or_default().to_owned(),
        })
    }

    fn outdated(&mut self, _: Key, mut outdated: OutdatedWait) -> Result<OutdatedWait> {
        outdated.wait.place = self.place(Key(outdated.wait.place.element_instance_key))?;
        Ok(outdated)
    }

    fn incident(&mut self, key: Key, incident: &values::Incident) -> Result<PreviewedIncident> {
        Ok(PreviewedIncident {
            incident_key: self.existing(key),
            error_type: incident.error_type,
            error_message: incident.error_message.clone(),
            place: self.place(Key(incident.element_instance_key))?,
        })
    }

    fn variable(&mut self, (scope, name): (Key, &str), is_new: bool) -> Result<PreviewedVariable> {
        Ok(PreviewedVariable {
            name: name.to_owned(),
            is_new,
            scope: self.place(scope)?,
        })
    }

    /// A key that clients may see. That of something new will be given to something else.
    fn existing(&self, key: Key) -> i64 {
        match self.p.is_new(key) {
            true => 0,
            false => key.0,
        }
    }

    /// What there is to say about an element instance, which may have ended.
    fn place(&mut self, key: Key) -> Result<Place> {
        let found = match self.elements.get(&key) {
            Some(value) => Some((*value).clone()),
            None => self.p.instance(key)?.map(|instance| instance.value()),
        };
        let value = found.unwrap_or_default();
        let definition = Key(value.process_definition_key);
        let definition = self.p.definitions.process(self.p.txn, definition)?;
        let element = definition.as_ref().and_then(|definition| {
            match value.element_type() == BpmnElementType::Process {
                true => Some(definition.root()),
                false => definition.element_by_id(&value.element_id),
            }
        });
        let name = element.and_then(|element| element.name.as_deref());
        Ok(Place {
            element_name: name.unwrap_or_default().to_owned(),
            element_type: value.element_type,
            element_instance_key: self.existing(key),
            process_instance_key: self.existing(Key(value.process_instance_key)),
            element_id: value.element_id.into(),
            bpmn_process_id: value.bpmn_process_id.into(),
        })
    }
}
