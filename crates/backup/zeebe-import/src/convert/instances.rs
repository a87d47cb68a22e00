//! Converts a call tree, or refuses it as a whole.

use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::model::{Element, ElementKind, MultiInstance};
use skep_engine::import::{self, Model};
use skep_engine::tables::element_instances::{ElementState, Repetition};
use skep_feel::{Environment, Scope, Value};
use skep_protocol::Key;

use super::check::{self, Checked, is_body};
use super::definitions::Definitions;
use super::tree::{self, Node, in_transition, inconsistent};
use super::{Conversion, compensation};
use crate::error::Result;
use crate::format::Row;
use crate::output::Rows;
use crate::report::{Subject, Totals};
use crate::source::Partition;

const BANNED: &str = "is banned: Zeebe does not process it after an internal error. Cancel it in \
    Zeebe or leave it out with --skip-refused, and start it again if it is needed";

pub(super) fn convert_if_root(
    conversion: &mut Conversion<'_>,
    definitions: &mut Definitions<'_>,
    partition: &Partition,
    row: &Row,
) -> Result<()> {
    let root = Node::decode(row)?;
    if !root.is_root() {
        return Ok(());
    }
    partition.mark_taken(row);
    let mut nodes = tree::read(conversion, partition, root)?;
    let problem = prepare_all(conversion, definitions, partition.id, &mut nodes)?.err();
    let processes = nodes.iter().filter(|node| node.is_process());
    let processes = Vec::from_iter(processes.map(|it| (it.tenant.clone(), it.process_id.clone())));
    let key = nodes[0].element.key;
    let problem = match problem {
        None => write(conversion, partition.id, nodes)?.err(),
        problem => problem,
    };
    for (tenant, id) in &processes {
        let report = conversion.process(tenant, id);
        *(if problem.is_some() {
            &mut report.refused
        } else {
            &mut report.imported
        }) += 1;
    }
    if let (Some(reason), (tenant, id)) = (problem, &processes[0]) {
        conversion.refuse(Subject::Instance, tenant, id, reason, key);
    }
    Ok(())
}

/// Checks and completes the nodes of a tree, up to the first reason to refuse it.
fn prepare_all(
    conversion: &mut Conversion<'_>,
    definitions: &mut Definitions<'_>,
    partition: u32,
    nodes: &mut [Node],
) -> Result<Checked> {
    let refuse = |node: &Node, reason: &str| {
        let id = &node.element.instance.element_id;
        Ok(Err(match node.is_process() {
            true => format!("the instance of '{id}' {reason}"),
            false => format!("'{id}' of '{}' {reason}", node.process_id),
        }))
    };
    // A ban comes first: it stops a tree anywhere, and Zeebe ignores the remedies of other reasons.
    if let Some(banned) = nodes.iter().find(|node| node.is_banned) {
        return refuse(banned, BANNED);
    }
    for index in 0..nodes.len() {
        check_keys(conversion, partition, &nodes[index].element)?;
        if let Err(reason) = prepare(conversion, definitions, nodes, index)? {
            return refuse(&nodes[index], &reason);
        }
    }
    Ok(Ok(()))
}

fn check_keys(
    conversion: &Conversion<'_>,
    partition: u32,
    element: &import::Element,
) -> Result<()> {
    let instance = &element.instance;
    let own = [element.key.0, instance.job_key, instance.user_task_key];
    let mut keys = (own.into_iter().filter(|&key| key != 0).map(Key))
        .chain(element.variables.iter().map(|(_, it)| Key(it.key)))
        .chain(element.incidents.iter().map(|it| it.0))
        .chain(element.timers.iter().map(|it| it.0))
        .chain(element.messages.iter().map(|it| it.0))
        .chain(element.signals.iter().map(|it| it.0))
        .chain(element.compensations.iter().map(|it| it.0));
    keys.try_for_each(|key| conversion.check_key(partition, key))
}

/// Checks a node whose ancestors are prepared, and completes it.
fn prepare(
    conversion: &mut Conversion<'_>,
    definitions: &mut Definitions<'_>,
    nodes: &mut [Node],
    index: usize,
) -> Result<Checked> {
    if let Some(problem) = nodes[index].problem.take() {
        return Ok(Err(problem));
    }
    let node = &nodes[index];
    let definition = Key(node.element.instance.process_definition_key);
    let Some((tenant, model)) = definitions.model(definition)? else {
        return Ok(Err(format!(
            "has the definition {definition}, which is refused or missing. Migrate the instance to another version in Zeebe, or let it end there"
        )));
    };
    let is_of_model = tenant == node.tenant && *model.process().id == *node.process_id;
    let Some(element) = model
        .element(&node.element.instance)
        .filter(|_| is_of_model)
    else {
        return Ok(Err(inconsistent("is not in its model")));
    };
    Ok(place(nodes, index, &model, element)
        .and_then(|()| check::element(&mut nodes[index], &model, element))
        .and_then(|()| match &element.multi_instance {
            Some(model) if is_body(&nodes[index]) => {
                body(nodes, index, model, conversion.request.now_ms)
            }
            _ => Ok(()),
        })
        .and_then(|()| compensations(conversion, nodes, index, &model))
        .map(|()| describe_entities(&mut nodes[index])))
}

/// Checks that a node is where its model has it, and passes on what it inherits.
fn place(nodes: &mut [Node], index: usize, model: &Model, element: &Element) -> Checked {
    let (before, rest) = nodes.split_at_mut(index);
    let node = &mut rest[0];
    let (is_process, is_repetition) = (
        node.is_process(),
        element.multi_instance.is_some() && !is_body(node),
    );
    let instance = &mut node.element.instance;
    let misplaced = || Err(inconsistent("is not in the scope that its model has"));
    if is_process
        && (instance.process_instance_key != node.element.key.0 || instance.flow_scope_key >= 0)
    {
        return misplaced();
    }
    let Some(parent) = node.parent.map(|parent| &before[parent]) else {
        return Ok(());
    };
    let outer = &parent.element.instance;
    if is_process {
        instance.call_depth = outer.call_depth + 1;
        let is_called = instance.parent_process_instance_key == outer.process_instance_key;
        return if is_called && node.tenant == parent.tenant {
            Ok(())
        } else {
            misplaced()
        };
    }
    let scope = model.element(outer).map(|it| it.index);
    let is_placed = (
        instance.process_instance_key,
        instance.process_definition_key,
    ) == (outer.process_instance_key, outer.process_definition_key)
        && is_repetition == is_body(parent)
        && scope
            == if is_repetition {
                Some(element.index)
            } else {
                element.flow_scope
            };
    if !is_placed {
        return misplaced();
    }
    let is_interrupting = matches!(element.kind, ElementKind::EventSubProcess(_))
        && *element.id == *parent.interrupting_id;
    if !parent.interrupting_id.is_empty() && !is_interrupting {
        return Err(in_transition("is being terminated"));
    }
    let counter = |it: &Option<Repetition>| it.map_or(0, |it| it.counter);
    if is_repetition && !(1..=counter(&outer.repetition)).contains(&counter(&instance.repetition)) {
        return Err(inconsistent(
            "has a loop counter that its multi-instance activity has not reached",
        ));
    }
    instance.call_depth = outer.call_depth;
    instance.parent_process_instance_key = outer.parent_process_instance_key;
    instance.parent_element_instance_key = outer.parent_element_instance_key;
    instance.given = outer.given.clone();
    Ok(())
}

/// The variables that a node sees.
struct Visible<'a> {
    nodes: &'a [Node],
    index: usize,
}

impl Scope for Visible<'_> {
    fn variable(&self, name: &str) -> Option<Value> {
        let mut node = &self.nodes[self.index];
        loop {
            if let Some((_, found)) = node.element.variables.iter().find(|it| it.0 == name) {
                return Value::from_json(&found.value).ok();
            }
            node = &self.nodes[node.parent.filter(|_| !node.is_process())?];
        }
    }
}

/// Zeebe does not store the number of repetitions, and before 8.5.21 not the items either. Without
/// them, Skep evaluates the collection for each repetition of a sequential body, as Zeebe did.
fn body(nodes: &mut [Node], index: usize, model: &MultiInstance, now_ms: u64) -> Checked {
    let element = &nodes[index].element;
    if element.instance.state() == ElementState::Activating {
        nodes[index].element.items.clear();
        return Ok(());
    }
    let mut counts = element.instance.repetition.unwrap_or_default();
    if nodes[index].lacks_counts {
        let others = counts.terminated.saturating_add(element.instance.children);
        counts.completed = counts.completed.max(counts.counter.saturating_sub(others));
    }
    let ended = u64::from(counts.completed) + u64::from(counts.terminated);
    if ended + u64::from(element.instance.children) != u64::from(counts.counter) {
        return Err(inconsistent("has counts of repetitions that do not add up"));
    }
    let items = match element.items.len() {
        0 => {
            let environment = Environment::at_epoch_millis(now_ms.cast_signed(), 0);
            match model
                .input_collection
                .evaluate(&Visible { nodes, index }, &environment)
                .map(|it| it.value)
            {
                Ok(Value::List(list)) => list.items().len(),
                _ => 0,
            }
        }
        stored if stored < counts.counter as usize => {
            return Err(inconsistent("has more repetitions than items"));
        }
        stored => stored,
    };
    counts.total = counts.counter.max(items as u32);
    let is_active = element.instance.state() == ElementState::Activated;
    if is_active && !model.sequential && counts.counter < counts.total {
        return Err(in_transition(
            "has not started a repetition for each item of its input collection",
        ));
    }
    nodes[index].element.instance.repetition = Some(counts);
    Ok(())
}

fn compensations(
    conversion: &mut Conversion<'_>,
    nodes: &mut [Node],
    index: usize,
    model: &Model,
) -> Checked {
    let found = std::mem::take(&mut nodes[index].element.compensations);
    if found.is_empty() {
        return Ok(());
    }
    let active = BTreeSet::from_iter(nodes.iter().map(|node| node.element.key.0));
    let partition = nodes[index].element.key.partition() as u32;
    let next_key = &mut || conversion.next_key(partition);
    nodes[index].element.compensations =
        compensation::convert(found, model.process(), &active, next_key)?;
    Ok(())
}

/// Copies the names of the element and its definition to its entities. Zeebe's own copies may be
/// from before a migration, and it overwrites the element id of a job whose error was not caught.
fn describe_entities(node: &mut Node) {
    let element = &mut node.element;
    let instance = &element.instance;
    let (definition, element_id, process_id) = (
        instance.process_definition_key,
        &instance.element_id,
        &node.process_id,
    );
    if let Some(job) = element.job.as_mut().map(|stored| &mut stored.job) {
        (job.element_id, job.bpmn_process_id) = (element_id.clone(), process_id.clone().into());
        (job.process_definition_key, job.process_definition_version) = (definition, node.version);
        job.tenant = node.tenant.stored().into();
    }
    if let Some(task) = &mut element.user_task {
        (task.element_id, task.bpmn_process_id) = (element_id.to_string(), process_id.clone());
        (task.process_definition_key, task.process_definition_version) = (definition, node.version);
        task.tags = instance
            .given
            .as_ref()
            .map_or_else(Vec::new, |it| it.tags.clone());
    }
    for (_, incident) in &mut element.incidents {
        (incident.element_id, incident.bpmn_process_id) =
            (element_id.to_string(), process_id.clone());
        incident.process_definition_key = definition;
    }
    for (_, timer) in &mut element.timers {
        (timer.process_definition_key, timer.process_instance_key) =
            (definition, instance.process_instance_key);
    }
    for (_, subscription) in &mut element.messages {
        subscription.bpmn_process_id.clone_from(process_id);
        subscription.process_instance_key = instance.process_instance_key;
    }
    for (_, subscription) in &mut element.signals {
        subscription.bpmn_process_id.clone_from(process_id);
        (
            subscription.process_definition_key,
            subscription.catch_event_instance_key,
        ) = (definition, element.key.0);
    }
    for (_, subscription) in &mut element.compensations {
        subscription.process_definition_key = definition;
    }
}

fn write(conversion: &mut Conversion<'_>, partition: u32, nodes: Vec<Node>) -> Result<Checked> {
    let mut by_partition: BTreeMap<u32, Rows> = BTreeMap::new();
    let mut totals = conversion.totals.clone();
    for node in nodes {
        count(&mut totals, &node);
        for (subscription, key) in node.element.messages.iter().zip(&node.message_sides) {
            let rows = by_partition
                .entry(subscription.1.subscription_partition)
                .or_default();
            import::message_subscription(rows, &node.tenant, *key, subscription);
        }
        let rows = by_partition.entry(partition).or_default();
        import::element(rows, &node.tenant, &node.process_id, node.element);
    }
    if !by_partition.values().all(Rows::fit) {
        return Ok(Err(inconsistent(
            "a name or correlation key has more than 64 KiB",
        )));
    }
    conversion.totals = totals;
    for (partition, rows) in &by_partition {
        conversion.write(*partition, rows)?;
    }
    Ok(Ok(()))
}

fn count(totals: &mut Totals, node: &Node) {
    let element = &node.element;
    totals.process_instances += u64::from(node.is_process());
    totals.variables += element.variables.len() as u64;
    totals.jobs += u64::from(element.job.is_some());
    totals.user_tasks += u64::from(element.user_task.is_some());
    totals.incidents += element.incidents.len() as u64;
    totals.timers += element.timers.len() as u64;
    totals.subscriptions += (element.messages.len() + element.signals.len()) as u64;
}
