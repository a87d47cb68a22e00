//! Finds the tenant in which a command acts, and checks the caller's rights.
//!
//! **Invariants**
//! - Every command has a [rule](rules). One that no caller may send is refused if it has rights.
//! - A refused command reaches no processor, so it changes nothing.
//! - For a caller, an object of another tenant does not exist.
//! - Without rights and tenants, nothing is read here.
//!
//! **Absent on purpose**: checks that depend on the evaluation itself. Job activation, conditional
//! start events and restores use `Processing::rights`.

mod objects;
mod receivers;
mod rules;

use skep_protocol::access::{Forbidden, IdSet, Permission, ResourceType, Rights, Task};
use skep_protocol::{
    ActorKind, Command, Key, RecordValue, Rejection, RejectionType, Tenant, UserTaskIntent,
};

use crate::processing::{Processing, Result};
use objects::{Found, Kind};
use rules::{Need, Rule, Scope};

/// The result of [`locate`].
pub(crate) enum Admission {
    /// The command has no rights to check.
    Unchecked,
    /// Its object does not exist, or belongs to another tenant.
    Unknown,
    /// It names a tenant of which the caller is not a member.
    Foreign(Tenant),
    /// The permission is still to be checked, on this object if the command has one.
    Located(Option<Found>),
}

/// Why a command is not evaluated.
pub(crate) enum Refusal {
    /// It gets the answer of an unknown key.
    Unknown,
    /// The caller lacks a membership or permission.
    Forbidden(Rejection),
}

impl From<Forbidden> for Refusal {
    fn from(forbidden: Forbidden) -> Refusal {
        Refusal::Forbidden(forbidden.into())
    }
}

type Verdict = std::result::Result<(), Refusal>;

/// Sets the tenant of the evaluation. This also runs after a failure, so it only reads by key.
pub(crate) fn locate(p: &mut Processing, command: &Command) -> Result<Admission> {
    if command.rights.is_none() && command.tenant.is_default() && !p.has_tenants()? {
        return Ok(Admission::Unchecked);
    }
    locate_in(p, command, rules::of(command).0)
}

/// Checks the permission for a command that was [located](locate).
pub(crate) fn check(p: &Processing, command: &Command, admission: &Admission) -> Result<Verdict> {
    match admission {
        Admission::Unchecked => Ok(Ok(())),
        _ => decide(p, command, admission, rules::of(command).1),
    }
}

/// Locates and checks a dry run that is not a client's command. The others are checked when they are
/// evaluated.
pub(crate) fn check_query(p: &mut Processing, command: &Command) -> Result<Verdict> {
    let Some(Rule(scope, need)) = rules::of_query(command) else {
        return Ok(Ok(()));
    };
    let admission = locate_in(p, command, scope)?;
    decide(p, command, &admission, need)
}

fn locate_in(p: &mut Processing, command: &Command, scope: Scope) -> Result<Admission> {
    let (named, rights) = (&command.tenant, command.rights.as_deref());
    let is_member = |tenant: &Tenant| rights.is_none_or(|rights| rights.has_tenant(tenant));
    let admission = match scope {
        Scope::Named | Scope::NamedWith(_) if !is_member(named) => {
            Admission::Foreign(named.clone())
        }
        Scope::Cluster | Scope::Named => Admission::Located(None),
        Scope::NamedWith(object) => match objects::find(p, object)? {
            Some(found) if found.tenant == *named => Admission::Located(Some(found)),
            _ => Admission::Unknown,
        },
        Scope::Of(object) => match objects::find(p, object)? {
            Some(found) if is_member(&found.tenant) => Admission::Located(Some(found)),
            None if rights.is_none() => Admission::Unchecked,
            _ => Admission::Unknown,
        },
    };
    p.tenant = match (&admission, rights.map(|rights| &rights.tenants)) {
        (Admission::Located(Some(found)), _) => found.tenant.clone(),
        // The refused command's content must not appear among the records of another tenant.
        (Admission::Unknown | Admission::Foreign(_), Some(IdSet::Only(own)))
            if !is_member(named) =>
        {
            own.first()
                .and_then(|id| Tenant::parse(id).ok())
                .unwrap_or_default()
        }
        _ => named.clone(),
    };
    Ok(admission)
}

fn decide(p: &Processing, command: &Command, admission: &Admission, need: Need) -> Result<Verdict> {
    let (found, rights) = match (admission, &command.rights) {
        (Admission::Unknown, _) => return Ok(Err(Refusal::Unknown)),
        (Admission::Foreign(tenant), _) => {
            return Ok(Err(Forbidden::Tenant(tenant.clone()).into()));
        }
        (Admission::Unchecked, _) | (_, None) => return Ok(Ok(())),
        (Admission::Located(found), Some(rights)) => (found.as_ref(), rights),
    };
    let object = || found.expect("a rule that needs an object has one in its scope");
    let checked = match need {
        Need::On(resource_type, permission, id) => rights.require(resource_type, permission, id),
        Need::OnObject(_) if returns_own_task(rights, command, object()) => Ok(()),
        Need::OnObject(permission) => require_on(rights, permission, object()),
        Need::ScopedEvaluation => rights
            .require(
                ResourceType::Expression,
                Permission::Evaluate,
                IdSet::WILDCARD,
            )
            .and_then(|()| require_on(rights, Permission::ReadProcessInstance, object())),
        Need::Migration(target) => {
            let (on, update) = (
                ResourceType::ProcessDefinition,
                Permission::UpdateProcessInstance,
            );
            let target = migration_target(p, target)?;
            require_on(rights, update, object())
                .and_then(|()| target.map_or(Ok(()), |id| rights.require(on, update, &id)))
        }
        Need::AnyStart => receivers::require_any_start(rights),
        Need::Correlation(message) => receivers::of_message(p, rights, message)?,
        Need::Broadcast(name) => receivers::of_signal(p, rights, name)?,
        Need::BatchCreation(creation) => creation.batch_operation_type().require_creation(rights),
        Need::BatchUpdate(key) => match crate::tables::batch_operations::get(p.txn, key)? {
            Some(creation) if creation.is_within(rights) => {
                rights.require(ResourceType::Batch, Permission::Update, &key.to_string())
            }
            _ => return Ok(Err(Refusal::Unknown)),
        },
        Need::ByProcessor => Ok(()),
        Need::Internal => {
            let (value_type, intent) = (command.intent.value_type().name(), command.intent.name());
            let reason = format!(
                "Expected a client command, but no permission allows {value_type} {intent}"
            );
            return Ok(Err(Refusal::Forbidden(Rejection::new(
                RejectionType::Forbidden,
                reason,
            ))));
        }
    };
    Ok(checked.map_err(Refusal::from))
}

/// The process id of a migration's target. The processor rejects a target that the tenant does not
/// have, without revealing its id.
pub(crate) fn migration_target(p: &Processing, definition: Key) -> Result<Option<String>> {
    let target = crate::tables::processes::get(p.txn, definition)?;
    let target = target.filter(|it| Tenant::from_stored(&it.tenant) == p.tenant);
    Ok(target.map(|it| it.bpmn_process_id))
}

/// The assignee of a task may give it back with the permission to claim it, but not as a candidate.
fn returns_own_task(rights: &Rights, command: &Command, object: &Found) -> bool {
    let (Kind::UserTask(key, stored), RecordValue::UserTask(asked)) =
        (&object.kind, &command.value)
    else {
        return false;
    };
    let task = Task {
        key: key.0,
        process_id: &object.id,
        assignee: &stored.assignee,
        candidate_users: &[],
        candidate_groups: &[],
    };
    command.intent == UserTaskIntent::Assign.into()
        && asked.assignee.is_empty()
        && command
            .actor
            .as_ref()
            .is_some_and(|it| it.kind == ActorKind::User && it.id == stored.assignee)
        && rights.require_task(Permission::Claim, &task).is_ok()
}

fn require_on(
    rights: &Rights,
    permission: Permission,
    object: &Found,
) -> std::result::Result<(), Forbidden> {
    let id = &object.id;
    match &object.kind {
        Kind::Process => rights.require(ResourceType::ProcessDefinition, permission, id),
        Kind::Decision => rights.require(ResourceType::DecisionDefinition, permission, id),
        Kind::Resource { deletion } => rights.require(ResourceType::Resource, *deletion, id),
        Kind::UserTask(key, task) => {
            let task = Task {
                key: key.0,
                process_id: id,
                assignee: &task.assignee,
                candidate_users: &task.candidate_users,
                candidate_groups: &task.candidate_groups,
            };
            rights.require_task(permission, &task)
        }
    }
}
