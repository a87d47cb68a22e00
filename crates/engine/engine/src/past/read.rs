//! Takes an instance out of the state of a moment.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use skep_protocol::{
    Command, Intent, Key, PartitionId, ProcessInstanceIntent, ProcessMessageSubscriptionIntent,
    RecordValue, values,
};
use skep_state::{Read, StateError};

use super::{Claim, Keyed, PastElement, PastInstance, PastVariable, Work};
use crate::limits::PAST_INSTANCE_BYTES_MAX;
use crate::tables::agents::Agents;
use crate::tables::suspensions::{self, Waits};
use crate::tables::{
    channels, compensation_subscriptions, conditional_subscriptions, continuations,
    element_instances, event_triggers, inboxes, incidents, jobs, lists, message_start_events,
    process_message_subscriptions, processes, signal_subscriptions, taken_sequence_flows,
    task_transitions, timers, turns, user_tasks, variables,
};

/// Why an instance cannot be taken out of a state.
#[derive(Debug, thiserror::Error)]
pub enum PastError {
    /// The state cannot be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// It is too large for one command.
    #[error(
        "it has more than {} KiB with its variables, which is too much to bring it back alone. Restore the whole cluster, or start it anew",
        PAST_INSTANCE_BYTES_MAX >> 10
    )]
    TooLarge,
}

/// What was on its way to the instances of a partition at a moment: it is in no table of theirs.
#[derive(Debug, Default)]
pub struct Underway {
    /// Commands that were still to be evaluated, by process instance.
    steps: BTreeMap<i64, Vec<Command>>,
    /// Messages, by the key of the subscription that they are for.
    messages: BTreeMap<i64, values::ProcessMessageSubscription>,
    /// Subscriptions that are closed while their process instance is suspended, by element instance.
    closed: BTreeMap<i64, Vec<Keyed<values::ProcessMessageSubscription>>>,
}

impl Underway {
    /// Reads what was on its way to instances of `partition`. `others` are the states of the other
    /// partitions at the same moment.
    ///
    /// # Errors
    /// If a state cannot be read.
    pub fn read(
        state: &dyn Read,
        partition: PartitionId,
        others: &[(PartitionId, &dyn Read)],
    ) -> Result<Underway, StateError> {
        let mut underway = Underway::default();
        for position in continuations::positions(state, usize::MAX)? {
            if let Some(command) = continuations::get(state, position)? {
                underway.add(command);
            }
        }
        for (other, sender) in others {
            let taken = channels::get(state, *other)?.taken;
            let channel = channels::get(*sender, partition)?;
            for number in taken + 1..=channel.sent {
                underway.add(channels::kept(*sender, partition, channel.slot(number))?);
            }
        }
        Ok(underway)
    }

    /// What waits for the resumption of an instance. A restore reopens it, then suspends again.
    fn add_suspended(&mut self, state: &dyn Read, instance: Key) -> Result<(), StateError> {
        suspensions::visit_of(state, instance, |waits| match waits {
            Waits::Command(command) => self.add(command),
            Waits::Subscription(key, value) => {
                let of_element = self.closed.entry(value.element_instance_key);
                of_element.or_default().push(Keyed { key: key.0, value });
            }
            Waits::Job => {}
        })
    }

    fn add(&mut self, command: Command) {
        let correlate =
            Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlate);
        let is_step = !matches!(
            command.intent,
            Intent::ProcessInstance(
                ProcessInstanceIntent::Cancel
                    | ProcessInstanceIntent::Suspend
                    | ProcessInstanceIntent::ResumeJobs
                    | ProcessInstanceIntent::CompleteResuming
            )
        );
        let instance = match &command.value {
            RecordValue::ProcessInstance(value) if is_step => value.process_instance_key,
            RecordValue::ProcessInstanceBatch(value) => value.process_instance_key,
            RecordValue::ConditionalSubscription(value) => value.process_instance_key,
            RecordValue::ProcessMessageSubscription(value) if command.intent == correlate => {
                self.messages.insert(command.key.0, value.clone());
                return;
            }
            _ => return,
        };
        self.steps.entry(instance).or_default().push(command);
    }
}

impl PastInstance {
    /// Reads a process instance with the instances that it has called; `None` if the state has
    /// none with this key.
    ///
    /// # Errors
    /// If the state cannot be read, or the instance is too large.
    pub fn read(
        state: &dyn Read,
        key: Key,
        underway: &Underway,
    ) -> Result<Option<PastInstance>, PastError> {
        let Some(top) = element_instances::get(state, key)? else {
            return Ok(None);
        };
        if top.flow_scope_key > 0 {
            return Ok(None);
        }
        let mut past = PastInstance::default();
        if top.given.is_some_and(|given| given.inbox == key.0) {
            let ranks: Vec<u64>;
            (ranks, past.inbox) = inboxes::all(state, key)?.into_iter().unzip();
            for (turn, count) in turns::all_work(state, key)? {
                let work = Work {
                    key: 0,
                    element_id: turn.id,
                    messages: ranks.partition_point(|it| *it < turn.rank) as u64,
                    process_definition_key: turn.definition,
                };
                past.work.extend(std::iter::repeat_n(work, count as usize));
            }
            past.mappings = turns::mappings(state, key)?;
            let postponed = turns::postponed(state, key)?.into_iter();
            past.steps.extend(postponed.map(|(_, step)| step));
        }
        let mut suspended = Underway::default();
        let (mut bytes, mut to_read) = (0, vec![key]);
        while let Some(key) = to_read.pop() {
            let mut element = element(state, key)?;
            if element.instance.flow_scope_key < 0 {
                suspended.add_suspended(state, key)?;
            }
            let closed = suspended.closed.get(&key.0).into_iter().flatten();
            element.messages.extend(closed.cloned());
            bytes += element.encoded_len();
            if bytes > PAST_INSTANCE_BYTES_MAX {
                return Err(PastError::TooLarge);
            }
            to_read.extend(inner(state, &element)?);
            past.elements.push(element);
        }
        past.elements.sort_by_key(|element| element.key);
        past.elements.shrink_to_fit();
        past.take_underway(underway);
        past.take_underway(&suspended);
        match past.encoded_len() > PAST_INSTANCE_BYTES_MAX {
            true => Err(PastError::TooLarge),
            false => Ok(Some(past)),
        }
    }

    fn take_underway(&mut self, underway: &Underway) {
        for element in &self.elements {
            for Keyed { key, value } in &element.messages {
                let message = underway.messages.get(key);
                // Only the subscription knows its element.
                self.messages
                    .extend(message.map(|message| values::ProcessMessageSubscription {
                        element_id: value.element_id.clone(),
                        ..message.clone()
                    }));
            }
            let steps = underway.steps.get(&element.key).into_iter().flatten();
            self.steps.extend(steps.map(|step| {
                let mut bytes = Vec::new();
                step.encode(&mut bytes);
                bytes
            }));
        }
    }

    /// Adds its process definitions with their resources, for a partition that has deleted one.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn add_definitions(&mut self, state: &dyn Read) -> Result<(), StateError> {
        self.definitions.clear();
        for key in self.definition_keys() {
            let Some(mut definition) = processes::get(state, Key(key))? else {
                continue;
            };
            let (deployment, name) = (Key(definition.deployment_key), &definition.resource_name);
            definition.resource = processes::resource(state, deployment, name)?.unwrap_or_default();
            self.definitions.push(definition);
        }
        Ok(())
    }

    /// Adds its process definitions to those of other instances, and returns their additional size.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn collect_definitions(
        &mut self,
        state: &dyn Read,
        known: &mut BTreeMap<i64, values::Process>,
    ) -> Result<usize, StateError> {
        if self
            .definition_keys()
            .iter()
            .all(|key| known.contains_key(key))
        {
            return Ok(0);
        }
        self.add_definitions(state)?;
        let bytes = self.definitions.iter().map(Message::encoded_len).sum();
        known.extend(
            self.definitions
                .drain(..)
                .map(|it| (it.process_definition_key, it)),
        );
        Ok(bytes)
    }

    /// The keys of its process definitions.
    pub fn definition_keys(&self) -> BTreeSet<i64> {
        let elements = self.elements.iter();
        elements
            .map(|element| element.instance.process_definition_key)
            .collect()
    }

    /// Its key, and then those of the instances that it had called.
    pub fn process_instances(&self) -> impl Iterator<Item = Key> {
        let elements = self.elements.iter();
        elements
            .filter(|element| element.instance.flow_scope_key < 0)
            .map(|element| Key(element.key))
    }

    /// Its unique identifiers within its process.
    pub fn claim(&self, process_id: &str) -> Claim {
        let top = self.elements.first();
        let given = top.and_then(|top| top.instance.given.as_ref());
        Claim {
            process_id: process_id.to_owned(),
            business_id: given.map_or_else(String::new, |given| given.business_id.clone()),
            correlation_key: top.map_or_else(String::new, |top| top.started_for.clone()),
        }
    }

    /// Whether a message for a process is already part of it.
    pub fn has_message(&self, key: Key, process_id: &str) -> bool {
        let mut all = self.messages.iter().chain(&self.inbox);
        all.any(|one| one.message_key == key.0 && one.bpmn_process_id == process_id)
    }

    /// Whether the message's partition had not yet confirmed this subscription. The first message
    /// for it then comes from the buffer.
    pub fn is_opening(&self, subscription: Key) -> bool {
        let mut all = self.elements.iter().flat_map(|element| &element.messages);
        all.any(|one| {
            one.key == subscription.0 && one.value.state == process_message_subscriptions::OPENING
        })
    }

    /// The elements whose timers are due at a time.
    pub fn overdue(&self, now: i64) -> impl Iterator<Item = &str> {
        let timers = self.elements.iter().flat_map(|element| &element.timers);
        let due = timers.filter(move |timer| timer.value.due_date <= now);
        due.map(|timer| &*timer.value.target_element_id)
    }

    /// The JSON of its variables, and of those that it is about to receive.
    pub fn json_values(&self) -> impl Iterator<Item = &String> {
        let own = self.elements.iter().flat_map(|element| {
            let variables = element.variables.iter().map(|one| &one.variable.value);
            variables
                .chain(element.lists.iter().flat_map(|part| &part.items))
                .chain(element.triggers.iter().map(|one| &one.value.variables))
                .chain(element.compensations.iter().map(|one| &one.value.variables))
        });
        let messages = self.messages.iter().chain(&self.inbox);
        own.chain(messages.map(|one| &one.variables))
    }

    /// Its approximate size in memory.
    pub fn memory(&self) -> usize {
        self.encoded_len() + size_of_val(&*self.elements)
    }

    /// Its key at that moment.
    pub fn key(&self) -> Key {
        let top = self.elements.first();
        Key(top.map_or(-1, |top| top.key))
    }
}

/// Reads the same pairs as [`PastInstance::read`] for many instances, by ascending keys of their
/// elements. So it passes each table once.
pub struct Sweep(BTreeSet<Key>);

impl Sweep {
    /// Begins with process instances, which need not exist.
    pub fn new(instances: impl IntoIterator<Item = Key>) -> Sweep {
        Sweep(instances.into_iter().collect())
    }

    /// Reads the next element instance. Returns whether there was one.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn read_next(&mut self, state: &dyn Read) -> Result<bool, StateError> {
        let Some(key) = self.0.pop_first() else {
            return Ok(false);
        };
        if element_instances::get(state, key)?.is_some() {
            let element = element(state, key)?;
            if element.instance.flow_scope_key < 0 {
                Underway::default().add_suspended(state, key)?;
            }
            self.0.extend(inner(state, &element)?);
        }
        Ok(true)
    }
}

/// What an element instance contains or has called.
fn inner(state: &dyn Read, element: &PastElement) -> Result<Vec<Key>, StateError> {
    let mut found = element_instances::children(state, Key(element.key), Key(-1), usize::MAX)?;
    let called = element.instance.called_process_instance_key;
    found.extend((called > 0).then_some(Key(called)));
    Ok(found)
}

/// An element instance with everything that belongs to it. It exists.
fn element(state: &dyn Read, key: Key) -> Result<PastElement, StateError> {
    let instance = element_instances::get(state, key)?.unwrap_or_default();
    let job = match instance.job_key {
        0 => None,
        job => jobs::get(state, Key(job))?,
    };
    let user_task = match instance.user_task_key {
        0 => None,
        task => user_tasks::get(state, Key(task))?,
    };
    let task_transition = match user_task.as_ref().is_some_and(|task| task.is_changing) {
        true => task_transitions::get(state, Key(instance.user_task_key))?,
        false => None,
    };
    let started_for = match instance.flow_scope_key > 0 {
        true => None,
        false => message_start_events::started_for(state, key)?,
    };
    let variables = variables::unassembled_of_scope(state, key)?.into_iter();
    Ok(PastElement {
        key: key.0,
        variables: variables
            .map(|(name, variable)| PastVariable { name, variable })
            .collect(),
        lists: lists::parts(state, key)?,
        job,
        incidents: incidents_of(state, key, instance.job_key)?,
        timers: keyed(timers::of_owner(state, key)?),
        triggers: keyed(event_triggers::of_scope(state, key)?),
        messages: messages(state, key)?,
        signals: keyed(signal_subscriptions::of(state, key)?),
        taken_flows: taken_sequence_flows::of(state, key)?,
        user_task,
        compensations: compensations(state, key)?,
        started_for: started_for.map_or_else(String::new, |started| started.correlation_key),
        conditions: keyed(conditional_subscriptions::of(state, key)?),
        task_transition,
        is_suspended: instance.flow_scope_key < 0
            && suspensions::get(state, key)?
                .is_some_and(|one| one.phase() == suspensions::Phase::Suspended),
        agents: match instance.has_agents {
            true => Agents(key).all(state)?,
            false => Vec::new(),
        },
        instance,
    })
}

fn keyed<T: Message + Default + std::fmt::Debug>(found: Vec<(Key, T)>) -> Vec<Keyed<T>> {
    let found = found.into_iter();
    found
        .map(|(key, value)| Keyed { key: key.0, value })
        .collect()
}

/// The incidents of an element instance and of its job.
fn incidents_of(
    state: &dyn Read,
    element: Key,
    job: i64,
) -> Result<Vec<Keyed<values::Incident>>, StateError> {
    let mut found = Vec::new();
    for owner in [element.0, job] {
        if owner > 0
            && let Some(key) = incidents::of_owner(state, Key(owner))?
            && let Some(incident) = incidents::get(state, key)?
        {
            found.push((key, incident));
        }
    }
    Ok(keyed(found))
}

/// What it waits for. A subscription that was being closed is not needed any more.
fn messages(
    state: &dyn Read,
    element: Key,
) -> Result<Vec<Keyed<values::ProcessMessageSubscription>>, StateError> {
    let mut found = process_message_subscriptions::of(state, element)?;
    found.retain(|(_, one)| one.state != process_message_subscriptions::CLOSING);
    Ok(keyed(found))
}

/// The compensation subscriptions of a scope, and of scopes that have completed in it.
fn compensations(
    state: &dyn Read,
    scope: Key,
) -> Result<Vec<Keyed<values::CompensationSubscription>>, StateError> {
    let (mut found, mut scopes) = (Vec::new(), vec![scope]);
    while let Some(scope) = scopes.pop() {
        for key in compensation_subscriptions::of_scope(state, scope)? {
            let Some(subscription) = compensation_subscriptions::get(state, key)? else {
                continue;
            };
            if subscription.compensation_handler_id.is_empty() {
                scopes.push(Key(subscription.compensable_activity_instance_key));
            }
            found.push((key, subscription));
        }
    }
    Ok(keyed(found))
}
