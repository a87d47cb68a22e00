//! Deletion of deployed resources.
//!
//! **Invariants**
//! - A deleted resource cannot be used for new instances. The previous version becomes the latest,
//!   and its start events are opened again.
//! - A definition is kept as long as it has instances: it drains. Each partition deletes it when its
//!   last instance has ended, and reports that to the deployment partition.
//! - A resource is kept as long as one of its definitions exists, or a deployment with it is still
//!   being distributed.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{
    AgentDefinitionIntent, Command, DecisionIntent, DecisionRequirementsIntent, FormIntent, Key,
    ProcessIntent, Rejection, ResourceIntent, values,
};

use crate::behaviours::{agents, channel, deployments, timer_starts};
use crate::definitions::Definition;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::{
    decisions, distributions, draining_processes, element_instances, forms, plain_resources,
    processes, start_timer_progress,
};

/// A resource that can be deleted.
#[derive(Debug)]
pub(crate) enum Deletable {
    /// A process.
    Process(values::Process),
    /// A decision requirements graph with its decisions.
    Decisions(values::DecisionRequirements),
    /// A form.
    Form(values::Form),
    /// Another file.
    Plain(values::Resource),
}

impl Deletable {
    /// Its type in the record stream, and its id.
    pub fn type_and_id(&self) -> (&'static str, &str) {
        match self {
            Deletable::Process(it) => ("PROCESS_DEFINITION", &it.bpmn_process_id),
            Deletable::Decisions(it) => ("DECISION_REQUIREMENTS", &it.decision_requirements_id),
            Deletable::Form(it) => ("FORM", &it.form_id),
            Deletable::Plain(it) => ("UNKNOWN", &it.resource_id),
        }
    }
}

/// The resource with this key, if it can be deleted.
pub(crate) fn find(p: &Processing, key: Key) -> Result<Option<Deletable>> {
    if let Some(process) = processes::get(p.txn, key)? {
        let listed = (!process.is_deleting).then_some(process);
        return Ok(listed.map(Deletable::Process));
    }
    if let Some(graph) = decisions::requirements(p.txn, key)? {
        return Ok(Some(Deletable::Decisions(graph)));
    }
    if let Some(form) = forms::get(p.txn, key)? {
        return Ok(Some(Deletable::Form(form)));
    }
    Ok(plain_resources::get(p.txn, key)?.map(Deletable::Plain))
}

/// Whether this is a process that will be gone when its last instance has ended.
pub(crate) fn is_draining(p: &Processing, key: Key) -> Result<bool> {
    Ok(
        processes::get(p.txn, key)?.is_some_and(|process| process.is_deleting)
            || draining_processes::contains(p.txn, key)?,
    )
}

/// The draining definition with this id and version. Only the deployment partition lists them, and
/// a gateway repeats there what another partition does not find.
pub(crate) fn draining_version(p: &Processing, id: &str, version: i32) -> Result<Option<Key>> {
    for key in draining_processes::all(p.txn)? {
        if processes::get(p.txn, key)?.is_some_and(|it| {
            it.bpmn_process_id == id && it.version == version && it.tenant == p.tenant.stored()
        }) {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

/// The rejection of a further instance for such a process.
pub(crate) fn draining(process: &Definition) -> Rejection {
    Rejection::invalid_state(format!(
        "Expected process definition with key '{}' to accept instances, but it is being deleted. Use another version of '{}'",
        process.key, process.id
    ))
}

/// Deletes the resource, except for the parts that are still needed.
pub(crate) fn delete(
    p: &mut Processing,
    deletable: Deletable,
    deletion: &values::ResourceDeletion,
) -> Result<()> {
    match deletable {
        Deletable::Process(process) => delete_process(p, process, deletion),
        Deletable::Decisions(graph) => delete_decisions(p, graph),
        Deletable::Form(form) => delete_form(p, form),
        Deletable::Plain(resource) => delete_plain_resource(p, resource),
    }
}

fn delete_process(
    p: &mut Processing,
    mut process: values::Process,
    deletion: &values::ResourceDeletion,
) -> Result<()> {
    let key = Key(process.process_definition_key);
    // Nobody awaits a report for a deletion that release 0.1.0 has begun to distribute.
    process.drains = !deletion.is_distributed || deletion.can_drain;
    let begins = match process.drains {
        true => ProcessIntent::Draining,
        false => ProcessIntent::Deleting,
    };
    p.event(key, begins, process.clone());
    if !deletion.is_distributed {
        let count = p.partition_count()?;
        draining_processes::begin(p.txn, key, count, &deletion.instance_history);
    }
    let was_latest = processes::unlist(p.txn, &process)?;
    if was_latest {
        timer_starts::keep_progress(p, key)?;
    }
    deployments::close_starts_of(p, key)?;
    p.definitions.forget(key);
    match processes::latest(p.txn, &p.tenant, &process.bpmn_process_id)? {
        Some(latest) if was_latest => deployments::open_starts_of(p, latest.key(), key)?,
        Some(_) => {}
        None => start_timer_progress::clear(p.txn, &p.tenant, &process.bpmn_process_id)?,
    }
    if element_instances::any_of(p.txn, key)? {
        processes::mark_deleting(p.txn, &process);
        return Ok(());
    }
    remove_process(p, process)
}

fn remove_process(p: &mut Processing, process: values::Process) -> Result<()> {
    let key = Key(process.process_definition_key);
    if process.drains {
        p.event(key, ProcessIntent::Deleting, process.clone());
    }
    agents::record_definitions(p, key, AgentDefinitionIntent::Deleted)?;
    p.definitions.forget(key);
    processes::delete(p.txn, key);
    release(p, Key(process.deployment_key), &process.resource_name)?;
    p.event(key, ProcessIntent::Deleted, process.clone());
    if !process.drains {
        return Ok(());
    }
    // The key says which partition reports.
    let report = Command::new(p.next_key()?, ProcessIntent::DeleteComplete, process);
    channel::send(p, DEPLOYMENT_PARTITION, report)
}

/// Handles the end of a process instance, or its migration to another definition: its former one may
/// be waiting for that in order to be deleted.
pub(crate) fn instance_ended(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let definition = &instance.process;
    if !definition.is_deleting {
        return Ok(());
    }
    p.instances.flush(p.txn);
    if element_instances::any_of(p.txn, definition.key)? {
        return Ok(());
    }
    if let Some(process) = processes::get(p.txn, definition.key)? {
        remove_process(p, process)?;
    }
    Ok(())
}

fn delete_decisions(p: &mut Processing, graph: values::DecisionRequirements) -> Result<()> {
    let key = Key(graph.decision_requirements_key);
    for decision in decisions::of_requirements(p.txn, key)? {
        decisions::delete(p.txn, &decision)?;
        p.event(
            Key(decision.decision_key),
            DecisionIntent::Deleted,
            decision,
        );
    }
    p.definitions.forget(key);
    decisions::delete_requirements(p.txn, &graph)?;
    release(p, Key(graph.deployment_key), &graph.resource_name)?;
    p.event(key, DecisionRequirementsIntent::Deleted, graph);
    Ok(())
}

fn delete_form(p: &mut Processing, form: values::Form) -> Result<()> {
    forms::delete(p.txn, &form)?;
    release(p, Key(form.deployment_key), &form.resource_name)?;
    p.event(Key(form.form_key), FormIntent::Deleted, form);
    Ok(())
}

fn delete_plain_resource(p: &mut Processing, resource: values::Resource) -> Result<()> {
    plain_resources::delete(p.txn, &resource)?;
    release(p, Key(resource.deployment_key), &resource.resource_name)?;
    let key = Key(resource.resource_key);
    p.event(key, ResourceIntent::Deleted, resource);
    Ok(())
}

/// Releases the resource of a deleted definition. The resource is deleted with its last definition.
fn release(p: &mut Processing, deployment: Key, resource_name: &str) -> Result<()> {
    if processes::release_resource(p.txn, deployment, resource_name)?
        && !distributions::keep_until_acknowledged(p.txn, deployment, resource_name)?
    {
        processes::delete_resource(p.txn, deployment, resource_name);
    }
    Ok(())
}
