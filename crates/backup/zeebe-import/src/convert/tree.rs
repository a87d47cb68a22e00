//! Reads a call tree: a root process instance with its elements, and the instances that they call.
//!
//! **Invariants**
//! - A node comes after its flow scope or caller, and names that one itself. So a damaged source
//!   cannot make the walk visit a node twice.
//! - All rows of the tree are taken, even if it is refused, so that they are not reported as orphans
//!   too.

use skep_engine::import::Element;
use skep_engine::tables::element_instances::{
    ElementState, Given, Repetition, StoredElementInstance,
};
use skep_engine::tables::taken_sequence_flows::TakenFlow;
use skep_engine::tables::variables::StoredVariable;
use skep_protocol::values::{self, BpmnElementType};
use skep_protocol::{Key, Tenant};

use super::{Conversion, entities, messages};
use crate::error::Result;
use crate::format::{Row, RowKey, fields, json, tables};
use crate::source::Partition;

/// An element instance as Zeebe has it.
pub(super) struct Node {
    pub element: Element,
    pub tenant: Tenant,
    pub process_id: String,
    pub version: i32,
    /// The index of its flow scope or caller.
    pub parent: Option<usize>,
    /// The key of the other side of each message subscription.
    pub message_sides: Vec<Key>,
    /// Zeebe's count of the elements in it.
    pub counted_children: i32,
    /// Zeebe's count of the tokens on its sequence flows, those at joins included.
    pub counted_tokens: i32,
    /// Whether it is a multi-instance body from before 8.1, when Zeebe began to count the
    /// repetitions that start and end.
    pub lacks_counts: bool,
    /// Whether it is a banned process instance.
    pub is_banned: bool,
    /// The event sub-process that has interrupted it.
    pub interrupting_id: String,
    /// The number of listener jobs that were created in the current step.
    /// [`Reader::job`] corrects that of Zeebe 8.5, which counts the completed ones.
    pub listener_jobs: u32,
    /// Whether a start event in it has not completed.
    pub is_starting: bool,
    /// The first reason to refuse the tree that was found while it was read.
    pub problem: Option<String>,
}

impl Node {
    pub fn is_process(&self) -> bool {
        self.element.instance.element_type() == BpmnElementType::Process
    }

    pub fn is_root(&self) -> bool {
        self.is_process() && self.element.instance.parent_element_instance_key < 0
    }

    fn note(&mut self, problem: impl Into<String>) {
        self.problem.get_or_insert_with(|| problem.into());
    }

    /// Whether an entity names it as its owner.
    fn owns(&self, element_instance: i64, process_instance: i64) -> bool {
        (element_instance, process_instance)
            == (
                self.element.key.0,
                self.element.instance.process_instance_key,
            )
    }

    pub fn decode(row: &Row) -> Result<Node> {
        let mut outer = row.record(fields::ELEMENT_INSTANCE)?;
        let mut indexed = outer.nested("elementRecord", fields::ELEMENT_RECORD)?;
        let record = indexed.nested("processInstanceRecord", fields::PROCESS_INSTANCE)?;
        let states = [
            ("ELEMENT_ACTIVATING", ElementState::Activating),
            ("ELEMENT_ACTIVATED", ElementState::Activated),
            ("ELEMENT_COMPLETING", ElementState::Completing),
            ("ELEMENT_TERMINATING", ElementState::Terminating),
        ];
        let repetition = Repetition {
            counter: outer.number("multiInstanceLoopCounter")?,
            total: 0,
            completed: outer.number_or("childCompletedCount", 0)?,
            terminated: outer.number_or("childTerminatedCount", 0)?,
        };
        let tags = record.texts("tags")?;
        let instance = StoredElementInstance {
            process_definition_key: record.number("processDefinitionKey")?,
            process_instance_key: record.number("processInstanceKey")?,
            element_id: record.text("elementId")?.into(),
            element_type: record
                .named("bpmnElementType", BpmnElementType::name)?
                .into(),
            flow_scope_key: record.number("flowScopeKey")?,
            parent_process_instance_key: record.number("parentProcessInstanceKey")?,
            parent_element_instance_key: record.number("parentElementInstanceKey")?,
            state: indexed.variant("state", &states)?.into(),
            job_key: outer.number::<i64>("jobKey")?.max(0),
            called_process_instance_key: outer.number::<i64>("calledChildInstanceKey")?.max(0),
            user_task_key: outer.number_or::<i64>("userTaskKey", 0)?.max(0),
            repetition: Some(repetition).filter(|it| it.counter > 0),
            given: (!tags.is_empty()).then(|| Given {
                tags,
                ..Given::default()
            }),
            ..Default::default()
        };
        let is_interrupted = outer.flag_or("interruptedByRuntimeInstruction", false)?;
        Ok(Node {
            element: Element {
                key: row.last_key()?,
                instance,
                ..Element::default()
            },
            tenant: record.tenant()?,
            process_id: record.text("bpmnProcessId")?,
            version: record.number("version")?,
            parent: None,
            message_sides: Vec::new(),
            counted_children: outer.number("childCount")?,
            counted_tokens: outer.number("activeSequenceFlows")?,
            lacks_counts: outer.number_or("childActivatedCount", 0_u32)? < repetition.counter,
            is_banned: false,
            interrupting_id: outer.text_or_empty("interruptingElementId")?,
            listener_jobs: outer.number_or("executionListenerIndex", 0)?,
            is_starting: false,
            problem: is_interrupted.then(|| in_transition("is being terminated")),
        })
    }
}

/// The reason for something that Zeebe was about to finish.
pub(super) fn in_transition(what: &str) -> String {
    format!(
        "{what}. Resume Zeebe briefly and take new snapshots; if it stays so, cancel or modify the instance"
    )
}

/// The reason for something that Zeebe will not repair.
pub(super) fn inconsistent(what: &str) -> String {
    format!("{what}. Modify or cancel the instance in Zeebe")
}

/// Reads the tree of a root whose row is taken.
pub(super) fn read(
    conversion: &Conversion<'_>,
    partition: &Partition,
    root: Node,
) -> Result<Vec<Node>> {
    let mut nodes = vec![root];
    let mut index = 0;
    while let Some(node) = nodes.get_mut(index) {
        let mut reader = Reader {
            conversion,
            partition,
            node,
        };
        reader.variables()?;
        reader.job()?;
        reader.user_task()?;
        reader.incident(tables::ELEMENT_INCIDENTS, reader.key())?;
        reader.events()?;
        reader.message_subscriptions()?;
        reader.signal_subscriptions()?;
        if reader.node.is_process() {
            reader.process()?;
        }
        let children = reader.children()?;
        nodes.extend(children.into_iter().map(|child| Node {
            parent: Some(index),
            ..child
        }));
        index += 1;
    }
    Ok(nodes)
}

/// Reads what belongs to one node.
struct Reader<'a> {
    conversion: &'a Conversion<'a>,
    partition: &'a Partition,
    node: &'a mut Node,
}

impl Reader<'_> {
    fn key(&self) -> Key {
        self.node.element.key
    }

    fn take_own(&self, table: u64) -> Result<Vec<Row>> {
        self.partition.take_of(table, self.key())
    }

    fn children(&mut self) -> Result<Vec<Node>> {
        let (key, instance) = (self.key(), &self.node.element.instance);
        let mut keys = Vec::new();
        for row in self.take_own(tables::CHILDREN)? {
            keys.push((row.last_key()?, false));
        }
        keys.extend(
            (instance.called_process_instance_key > 0)
                .then_some((Key(instance.called_process_instance_key), true)),
        );
        let mut children = Vec::new();
        for (child, is_called) in keys {
            let Some(row) = self
                .partition
                .get(RowKey::of(tables::ELEMENT_INSTANCES, child))?
            else {
                match is_called {
                    // Zeebe keeps the key after the called instance has ended.
                    true => self.node.element.instance.called_process_instance_key = 0,
                    false => self
                        .node
                        .note(inconsistent("lacks an element instance that it lists")),
                }
                continue;
            };
            let node = Node::decode(&row)?;
            let instance = &node.element.instance;
            let parent = if is_called {
                instance.parent_element_instance_key
            } else {
                instance.flow_scope_key
            };
            if parent != key.0 || is_called != node.is_process() || child <= key {
                self.node
                    .note(inconsistent("lists an element instance of another scope"));
                continue;
            }
            self.partition.mark_taken(&row);
            self.node.element.instance.children += u32::from(!is_called);
            self.node.is_starting |= instance.element_type() == BpmnElementType::StartEvent;
            children.push(node);
        }
        Ok(children)
    }

    fn variables(&mut self) -> Result<()> {
        for row in self.take_own(tables::VARIABLES)? {
            let ([name], record) = (row.key_texts(1)?, row.record(fields::VARIABLE)?);
            match json::value(record.bytes("value")?) {
                Ok(value) => {
                    let variable = StoredVariable::whole(record.key("key")?, value);
                    self.node.element.variables.push((name.to_owned(), variable));
                }
                Err(problem) => self.node.note(format!(
                    "has the variable '{name}', which cannot be converted: {problem}. Set another value in Zeebe"
                )),
            }
        }
        for row in self.take_own(tables::INPUT_COLLECTIONS)? {
            let record = row.record(&["inputCollection"])?;
            match record
                .encoded_items("inputCollection")?
                .into_iter()
                .map(json::value)
                .collect()
            {
                Ok(items) => self.node.element.items = items,
                Err(problem) => self.node.note(inconsistent(&format!(
                    "has an item that cannot be converted: {problem}"
                ))),
            }
        }
        if !self.take_own(tables::VARIABLE_UPDATES)?.is_empty() {
            self.node.note(LISTENERS);
        }
        Ok(())
    }

    fn job(&mut self) -> Result<()> {
        let key = Key(self.node.element.instance.job_key);
        if key.0 == 0 {
            return Ok(());
        }
        let row = self.partition.take(RowKey::of(tables::JOBS, key))?;
        let state = self.partition.take(RowKey::of(tables::JOB_STATES, key))?;
        match (row, state) {
            (Some(row), Some(state)) => {
                let stored = entities::job(&row, &state)?;
                if !self.node.owns(
                    stored.job.element_instance_key,
                    stored.job.process_instance_key,
                ) {
                    self.node
                        .note(inconsistent("has the job of another element"));
                }
                if self.conversion.cluster.version.minor == 5 {
                    self.node.listener_jobs = self.node.listener_jobs.saturating_add(1);
                }
                self.node.element.job = Some(stored);
                self.incident(tables::JOB_INCIDENTS, key)?;
            }
            // Whether the element needs one is checked against the model.
            (None, None) => self.node.element.instance.job_key = 0,
            _ => self
                .node
                .note(inconsistent("has a job that lacks its record or state")),
        }
        Ok(())
    }

    fn incident(&mut self, table: u64, owner: Key) -> Result<()> {
        let Some(reference) = self.partition.take(RowKey::of(table, owner))? else {
            return Ok(());
        };
        let key = reference.record(&["key"])?.key("key")?;
        let Some(row) = self.partition.take(RowKey::of(tables::INCIDENTS, key))? else {
            self.node
                .note(inconsistent("lacks an incident that it lists"));
            return Ok(());
        };
        let (key, incident) = entities::incident(&row)?;
        let is_own = self
            .node
            .owns(incident.element_instance_key, incident.process_instance_key);
        if !is_own || skep_engine::tables::incidents::owner(&incident) != owner {
            self.node
                .note(inconsistent("has the incident of another element"));
        }
        self.node.element.incidents.push((key, incident));
        Ok(())
    }

    fn user_task(&mut self) -> Result<()> {
        let key = Key(self.node.element.instance.user_task_key);
        if key.0 == 0 {
            return Ok(());
        }
        let row = self.partition.take(RowKey::of(tables::USER_TASKS, key))?;
        let state = self
            .partition
            .take(RowKey::of(tables::USER_TASK_STATES, key))?;
        let transition = self
            .partition
            .take(RowKey::of(tables::USER_TASK_TRANSITIONS, key))?;
        match (row, state) {
            (Some(row), Some(state)) => {
                let (task, is_at_rest) = entities::user_task(&row, &state)?;
                if !is_at_rest || transition.is_some() {
                    self.node.note(LISTENERS);
                }
                if !self
                    .node
                    .owns(task.element_instance_key, task.process_instance_key)
                {
                    self.node
                        .note(inconsistent("has the user task of another element"));
                }
                self.node.element.user_task = Some(task);
            }
            (None, None) => self.node.element.instance.user_task_key = 0,
            _ => self.node.note(inconsistent(
                "has a user task that lacks its record or state",
            )),
        }
        Ok(())
    }

    /// Timers, triggers and tokens.
    fn events(&mut self) -> Result<()> {
        for row in self.take_own(tables::TIMERS)? {
            self.node.element.timers.push(entities::timer(&row)?);
        }
        for row in self.take_own(tables::TRIGGERS)? {
            let record = row.record(fields::TRIGGER)?;
            let variables = json::document(record.bytes("variables")?).unwrap_or_else(|problem| {
                self.node.note(inconsistent(&format!(
                    "has a result that cannot be converted: {problem}"
                )));
                String::new()
            });
            let trigger = values::ProcessEvent {
                scope_key: self.key().0,
                target_element_id: record.text("elementId")?,
                variables,
                process_definition_key: self.node.element.instance.process_definition_key,
                process_instance_key: self.node.element.instance.process_instance_key,
            };
            self.node.element.triggers.push((row.last_key()?, trigger));
        }
        for row in self.take_own(tables::TAKEN_FLOWS)? {
            let [gateway, flow] = row.key_texts(1)?.map(str::to_owned);
            let taken = row.count()?;
            let flow = (taken > 0).then_some(TakenFlow {
                gateway,
                flow,
                taken,
            });
            self.node.element.taken_flows.extend(flow);
        }
        Ok(())
    }

    fn message_subscriptions(&mut self) -> Result<()> {
        for row in self.take_own(self.partition.moved.process_subscriptions)? {
            let (key, subscription, is_open) = entities::process_subscription(&row)?;
            let (name, of) = (
                &subscription.message_name,
                subscription.subscription_partition,
            );
            messages::check_routing(self.conversion, &subscription.correlation_key, of)?;
            let other = &self.conversion.cluster.partitions[of as usize - 1];
            let side =
                other.take(RowKey::of(tables::MESSAGE_SUBSCRIPTIONS, self.key()).text(name))?;
            match side.as_ref().map(entities::message_subscription).transpose()? {
                Some((side, correlation_key, false)) if is_open && correlation_key == subscription.correlation_key => {
                    self.conversion.check_key(of, side)?;
                    self.node.message_sides.push(side);
                    self.node.element.messages.push((key, subscription));
                }
                _ => self.node.note(in_transition(&format!(
                    "has a subscription for the message '{name}' that is half open, or has a message in flight"
                ))),
            }
        }
        Ok(())
    }

    fn signal_subscriptions(&mut self) -> Result<()> {
        // The table by owner follows that by name.
        let by_name = self.partition.moved.signals;
        let Some(by_name) = by_name.filter(|&it| self.partition.row_count(it) > 0) else {
            return Ok(());
        };
        for entry in self.partition.scan(&RowKey::of(by_name + 1, self.key())) {
            let mut key = RowKey::new(by_name);
            key.bytes.extend(&entry?.key[16..]);
            if let Some(row) = self.partition.take(key.key(self.key()))? {
                self.node
                    .element
                    .signals
                    .push(entities::signal_subscription(&row)?);
            }
        }
        Ok(())
    }

    /// What only a process instance has.
    fn process(&mut self) -> Result<()> {
        let (partition, key) = (self.partition, self.key());
        // Process instances are listed as the children of -1.
        partition.take(RowKey::of(tables::CHILDREN, Key::NONE).key(key))?;
        self.node.is_banned = partition.get(RowKey::of(tables::BANNED, key))?.is_some();
        if let Some(row) = partition.take(RowKey::of(tables::START_KEYS, key))? {
            let correlation_key = row.text()?;
            let lock = RowKey::new(tables::START_LOCKS)
                .text(&self.node.process_id)
                .text(correlation_key);
            if partition.take(lock)?.is_some() && !correlation_key.is_empty() {
                messages::check_routing(self.conversion, correlation_key, partition.id)?;
                correlation_key.clone_into(&mut self.node.element.started_for);
            }
        }
        let of_instance = RowKey::new(tables::COMPENSATIONS)
            .text(self.node.tenant.id())
            .key(key);
        for row in partition.take_all(&of_instance)? {
            self.node
                .element
                .compensations
                .push(entities::compensation(&row)?);
        }
        for row in self.take_own(tables::RUNTIME_INSTRUCTIONS)? {
            let known = &["afterElementId", "type"];
            for instruction in row
                .record(&["instructions"])?
                .nested_list("instructions", known)?
            {
                instruction.variant("type", &[("TERMINATE_PROCESS_INSTANCE", ())])?;
                let given = self.node.element.instance.given.get_or_insert_default();
                given
                    .terminate_after
                    .push(instruction.text("afterElementId")?);
            }
        }
        Ok(())
    }
}

pub(super) const LISTENERS: &str =
    "has a user task that is being changed. Let its task listeners finish in Zeebe";
