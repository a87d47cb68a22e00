//! Why a caller may, or may not, do something.
//!
//! **Invariant**: `Rights` decides here too, for each authorization alone, so an explanation cannot
//! disagree with a request.

use std::collections::BTreeSet;

use skep_protocol::Tenant;
use skep_protocol::access::{Permission, ResourceType, Rights, Task};

use crate::limits::SUGGESTIONS_MAX;
use crate::resolve::grants;
use crate::{Checks, Directory, Entry, Kind, Owner, Principal};

/// What a caller wants to do.
#[derive(Debug, Clone, Copy)]
pub struct Question<'a> {
    /// The type of the resource.
    pub resource_type: ResourceType,
    /// The permission.
    pub permission: Permission,
    /// The resource, or `*` for all.
    pub resource_id: &'a str,
    /// The user task, if the resource is one.
    pub task: Option<Task<'a>>,
    /// The tenant, if it matters.
    pub tenant: Option<&'a Tenant>,
}

/// An authorization, and how it reaches the caller.
#[derive(Debug)]
pub struct Grant<'a> {
    /// From the caller to the owner.
    pub chain: Vec<Owner<'a>>,
    /// The authorization.
    pub authorization: &'a Entry,
}

/// The answer to a [`Question`].
#[derive(Debug)]
pub struct Explanation<'a> {
    /// Whether the caller has the permission, or needs none.
    pub has_permission: bool,
    /// Whether the caller is a member of the tenant, or need not be.
    pub has_tenant: bool,
    /// The authorizations of which each is sufficient.
    pub grants: Vec<Grant<'a>>,
    /// From the caller to the tenant; empty if it is not a member.
    pub tenant_chain: Vec<Owner<'a>>,
    /// The caller's mapping rules, groups, roles and tenants.
    pub memberships: Vec<Owner<'a>>,
    /// Groups and roles whose membership would give the missing permission.
    pub sufficient: Vec<Owner<'a>>,
}

impl Question<'_> {
    fn is_permitted(&self, rights: &Rights) -> bool {
        let has = |permission| {
            rights
                .ids(self.resource_type, permission)
                .contains(self.resource_id)
        };
        match (&self.task, self.permission) {
            (Some(task), permission) => rights.require_task(permission, task).is_ok(),
            (None, permission) if has(permission) => true,
            (None, Permission::Claim | Permission::Complete) => has(Permission::Update),
            (None, Permission::ClaimUserTask | Permission::CompleteUserTask) => {
                has(Permission::UpdateUserTask)
            }
            (None, permission) => {
                permission.name().starts_with("CREATE_BATCH_") && has(Permission::Create)
            }
        }
    }
}

impl Directory {
    /// Answers a question. Grants and chains are listed even if their checks are off.
    pub fn explain<'a>(
        &'a self,
        principal: &'a Principal,
        checks: Checks,
        question: &Question<'a>,
    ) -> Explanation<'a> {
        let memberships = self.memberships(principal);
        let mut rights = self.resolve(principal, checks);
        let has_permission = question.is_permitted(&rights);
        let has_tenant = question.tenant.is_none_or(|it| rights.has_tenant(it));
        let mut suffices = |entry: &&Entry| {
            rights.grants = Some(grants([*entry]));
            question.is_permitted(&rights)
        };
        let owner = |entry: &'a Entry| (entry.owner_kind(), &*entry.owner_id);
        let granted = memberships.authorizations().filter(&mut suffices);
        let granted = granted.map(|authorization| Grant {
            chain: memberships.chain(owner(authorization)),
            authorization,
        });
        let grants = granted.collect();
        let mut sufficient = BTreeSet::new();
        if !has_permission {
            let shared = self
                .all(Kind::Authorization)
                .filter(|it| matches!(it.owner_kind(), Kind::Group | Kind::Role));
            sufficient.extend(shared.filter(suffices).map(owner).take(SUGGESTIONS_MAX));
        }
        let tenant_chain = question
            .tenant
            .map(|it| memberships.chain((Kind::Tenant, it.id())));
        Explanation {
            has_permission,
            has_tenant,
            grants,
            tenant_chain: tenant_chain.unwrap_or_default(),
            memberships: memberships.owners().skip(1).collect(),
            sufficient: sufficient.into_iter().collect(),
        }
    }
}
