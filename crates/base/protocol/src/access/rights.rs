//! The resolved rights of one caller.

use std::collections::{BTreeMap, BTreeSet};

use thiserror::Error;

use super::{Permission, ResourceType, TaskProperty};
use crate::{Rejection, RejectionType, Tenant};

/// Ids of resources or tenants.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum IdSet {
    /// Every id: the wildcard `*`.
    All,
    /// Exactly these.
    Only(BTreeSet<String>),
}

static NO_IDS: IdSet = IdSet::NONE;
static ALL_IDS: IdSet = IdSet::All;

impl IdSet {
    /// The empty set.
    pub const NONE: IdSet = IdSet::Only(BTreeSet::new());
    /// The id that stands for all.
    pub const WILDCARD: &str = "*";

    /// Whether the id is included. Only [`IdSet::All`] includes the wildcard.
    pub fn contains(&self, id: &str) -> bool {
        match self {
            IdSet::All => true,
            IdSet::Only(ids) => ids.contains(id),
        }
    }

    /// Whether no id is included.
    pub fn is_empty(&self) -> bool {
        *self == NO_IDS
    }

    /// Adds an id, or all for the wildcard.
    pub fn insert(&mut self, id: &str) {
        match self {
            IdSet::Only(ids) if id != IdSet::WILDCARD => drop(ids.insert(id.to_owned())),
            _ => *self = IdSet::All,
        }
    }
}

/// The union of a caller's authorizations.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Grants {
    /// The resources for each permission.
    pub by_id: BTreeMap<(ResourceType, Permission), IdSet>,
    /// Permissions on the user tasks that name the caller in a property.
    pub by_property: BTreeSet<(Permission, TaskProperty)>,
}

/// The tenants and permissions of a caller.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Rights {
    /// The caller's tenants, by [`Tenant::id`].
    pub tenants: IdSet,
    /// `None` if authorizations are off, so that everything is permitted.
    pub grants: Option<Grants>,
    /// The username; `None` for a client.
    pub username: Option<String>,
    /// The ids of the caller's groups.
    pub groups: BTreeSet<String>,
}

/// What decides about access to a user task.
#[derive(Debug, Clone, Copy)]
pub struct Task<'a> {
    /// Its key.
    pub key: i64,
    /// The id of its process.
    pub process_id: &'a str,
    /// Empty if it is unassigned.
    pub assignee: &'a str,
    /// Usernames.
    pub candidate_users: &'a [String],
    /// Group ids.
    pub candidate_groups: &'a [String],
}

/// Why a caller is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Forbidden {
    /// A permission is missing.
    #[error("Expected the permission '{permission}' on resource type '{resource_type}' for {}, but the caller does not have it", sufficient(.id))]
    Permission {
        /// The type of the resource.
        resource_type: ResourceType,
        /// The missing permission.
        permission: Permission,
        /// The resource.
        id: String,
    },
    /// The request names another tenant than the caller's.
    #[error("Expected the caller to be a member of tenant '{0}', but it is not")]
    Tenant(Tenant),
}

fn sufficient(id: &str) -> String {
    match id {
        IdSet::WILDCARD => "'*'".to_owned(),
        id => format!("'*' or '{id}'"),
    }
}

impl From<Forbidden> for Rejection {
    fn from(forbidden: Forbidden) -> Rejection {
        Rejection::new(RejectionType::Forbidden, forbidden.to_string())
    }
}

impl Rights {
    /// All permissions in all tenants.
    pub const UNRESTRICTED: Rights = Rights {
        tenants: IdSet::All,
        grants: None,
        username: None,
        groups: BTreeSet::new(),
    };

    /// The resources on which the caller has a permission.
    pub fn ids(&self, resource_type: ResourceType, permission: Permission) -> &IdSet {
        match &self.grants {
            Some(grants) => grants
                .by_id
                .get(&(resource_type, permission))
                .unwrap_or(&NO_IDS),
            None => &ALL_IDS,
        }
    }

    /// Requires a permission on one resource, or on all for [`IdSet::WILDCARD`].
    pub fn require(
        &self,
        resource_type: ResourceType,
        permission: Permission,
        id: &str,
    ) -> Result<(), Forbidden> {
        match self.ids(resource_type, permission).contains(id) {
            true => Ok(()),
            false => Err(Forbidden::Permission {
                resource_type,
                permission,
                id: id.to_owned(),
            }),
        }
    }

    /// Whether the caller is a member of a tenant.
    pub fn has_tenant(&self, tenant: &Tenant) -> bool {
        self.tenants.contains(tenant.id())
    }

    /// Requires membership of a tenant that a request names.
    pub fn require_tenant(&self, tenant: &Tenant) -> Result<(), Forbidden> {
        match self.has_tenant(tenant) {
            true => Ok(()),
            false => Err(Forbidden::Tenant(tenant.clone())),
        }
    }

    /// Whether a permission is granted on the user tasks that name the caller in this property.
    pub fn has_by_property(&self, permission: Permission, property: TaskProperty) -> bool {
        let grants = self.grants.as_ref();
        grants.is_none_or(|grants| grants.by_property.contains(&(permission, property)))
    }

    /// Requires `READ`, `CLAIM`, `COMPLETE` or `UPDATE` on a user task. `UPDATE` implies the two
    /// before it.
    pub fn require_task(&self, permission: Permission, task: &Task<'_>) -> Result<(), Forbidden> {
        let of_process = match permission {
            Permission::Read => Permission::ReadUserTask,
            Permission::Claim => Permission::ClaimUserTask,
            Permission::Complete => Permission::CompleteUserTask,
            _ => Permission::UpdateUserTask,
        };
        let by_process = self.require(ResourceType::ProcessDefinition, of_process, task.process_id);
        let by_property =
            |&property| self.has_by_property(permission, property) && self.is_named(property, task);
        let is_permitted = by_process.is_ok()
            || self
                .ids(ResourceType::UserTask, permission)
                .contains(&task.key.to_string())
            || TaskProperty::ALL.iter().any(by_property)
            || matches!(permission, Permission::Claim | Permission::Complete)
                && self.require_task(Permission::Update, task).is_ok();
        if is_permitted { Ok(()) } else { by_process }
    }

    fn is_named(&self, property: TaskProperty, task: &Task<'_>) -> bool {
        let is_caller = |name: &str| !name.is_empty() && self.username.as_deref() == Some(name);
        match property {
            TaskProperty::Assignee => is_caller(task.assignee),
            TaskProperty::CandidateUsers => task.candidate_users.iter().any(|name| is_caller(name)),
            TaskProperty::CandidateGroups => task
                .candidate_groups
                .iter()
                .any(|id| self.groups.contains(id)),
        }
    }
}
