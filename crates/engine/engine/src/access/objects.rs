//! Finds the tenant and the resource id of the object that a key names.

use skep_protocol::access::Permission;
use skep_protocol::{Key, Name, Tenant, values};

use crate::processing::{Processing, Result};
use crate::tables::{
    decisions, element_instances, forms, incidents, jobs, plain_resources, processes, user_tasks,
};

/// A key, and the kind of object that it should name.
#[derive(Clone, Copy)]
pub(super) enum Object {
    ProcessDefinition(Key),
    ElementInstance(Key),
    /// An element instance or a process definition.
    TimerOwner(Key),
    Job(Key),
    Incident(Key),
    UserTask(Key),
    Decision(Key),
    /// Anything deployed that can be deleted.
    Resource(Key),
}

/// An existing object.
pub(crate) struct Found {
    pub(super) tenant: Tenant,
    /// The id by which authorizations name it or its process.
    pub(super) id: Name,
    pub(super) kind: Kind,
}

pub(super) enum Kind {
    Process,
    Decision,
    UserTask(Key, Box<values::UserTask>),
    Resource { deletion: Permission },
}

pub(super) fn find(p: &mut Processing, object: Object) -> Result<Option<Found>> {
    match object {
        Object::ProcessDefinition(key) => of_definition(p, key, Kind::Process),
        Object::ElementInstance(key) => of_element(p, key, Kind::Process),
        Object::TimerOwner(key) => match of_element(p, key, Kind::Process)? {
            None => of_definition(p, key, Kind::Process),
            found => Ok(found),
        },
        Object::Job(key) => match jobs::get(p.txn, key)? {
            Some(stored) => of_definition(p, Key(stored.job.process_definition_key), Kind::Process),
            None => Ok(None),
        },
        Object::Incident(key) => match incidents::get(p.txn, key)? {
            Some(incident) => of_element(p, Key(incident.process_instance_key), Kind::Process),
            None => Ok(None),
        },
        Object::UserTask(key) => match user_tasks::get(p.txn, key)? {
            Some(task) => of_element(
                p,
                Key(task.element_instance_key),
                Kind::UserTask(key, Box::new(task)),
            ),
            None => Ok(None),
        },
        Object::Decision(key) => Ok(decisions::get(p.txn, key)?.map(|decision| Found {
            tenant: Tenant::from_stored(&decision.tenant),
            id: decision.decision_id.into(),
            kind: Kind::Decision,
        })),
        Object::Resource(key) => resource(p, key),
    }
}

fn of_definition(p: &mut Processing, key: Key, kind: Kind) -> Result<Option<Found>> {
    let found = p.definitions.tenant_and_id(p.txn, key)?;
    Ok(found.map(|(tenant, id)| Found { tenant, id, kind }))
}

fn of_element(p: &mut Processing, key: Key, kind: Kind) -> Result<Option<Found>> {
    match element_instances::get(p.txn, key)? {
        Some(element) => of_definition(p, Key(element.process_definition_key), kind),
        None => Ok(None),
    }
}

fn resource(p: &Processing, key: Key) -> Result<Option<Found>> {
    let (tenant, id, deletion) = if let Some(it) = processes::get(p.txn, key)? {
        (it.tenant, it.bpmn_process_id, Permission::DeleteProcess)
    } else if let Some(it) = decisions::requirements(p.txn, key)? {
        (
            it.tenant,
            it.decision_requirements_id,
            Permission::DeleteDrd,
        )
    } else if let Some(it) = forms::get(p.txn, key)? {
        (it.tenant, it.form_id, Permission::DeleteForm)
    } else if let Some(it) = plain_resources::get(p.txn, key)? {
        (it.tenant, it.resource_id, Permission::DeleteResource)
    } else {
        return Ok(None);
    };
    Ok(Some(Found {
        tenant: Tenant::from_stored(&tenant),
        id: id.into(),
        kind: Kind::Resource { deletion },
    }))
}
