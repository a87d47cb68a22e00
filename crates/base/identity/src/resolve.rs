//! From a caller to its memberships and rights.

use std::collections::{BTreeMap, VecDeque, btree_map};

use serde_json::Value;
use skep_protocol::access::{Grants, IdSet, Rights};
use skep_protocol::{ActorKind, Tenant};

use crate::{ADMIN, Directory, Entry, Kind, claims};

/// An authenticated caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    /// A user or a client.
    pub kind: ActorKind,
    /// The username or client id.
    pub id: String,
    /// The groups of its token, if groups come from tokens. Stored groups then do not count.
    pub token_groups: Option<Vec<String>>,
    /// The claims of its token; null without a token.
    pub claims: Value,
}

/// Which checks are on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Checks {
    /// Permissions.
    pub authorizations: bool,
    /// Membership of tenants.
    pub tenants: bool,
}

/// The kind and id of a caller, or of something that it belongs to.
pub type Owner<'a> = (Kind, &'a str);

/// A caller and everything that it belongs to, directly or not.
#[derive(Debug)]
pub struct Memberships<'a> {
    directory: &'a Directory,
    /// Each with the member through which it was reached first.
    reached: BTreeMap<Owner<'a>, Option<Owner<'a>>>,
}

impl<'a> Memberships<'a> {
    /// All of them.
    pub fn owners(&self) -> impl Iterator<Item = Owner<'a>> {
        self.reached.keys().copied()
    }

    /// The ids of one kind.
    pub fn ids(&self, kind: Kind) -> impl Iterator<Item = &'a str> {
        self.owners().filter(move |it| it.0 == kind).map(|it| it.1)
    }

    /// The authorizations that apply to the caller.
    pub fn authorizations(&self) -> impl Iterator<Item = &'a Entry> {
        let owned = self
            .owners()
            .flat_map(|(kind, id)| self.directory.owned_by(kind, id));
        owned.filter(|it| !it.is_membership())
    }

    /// The shortest chain from the caller to an owner; empty if there is none.
    pub fn chain(&self, to: Owner<'a>) -> Vec<Owner<'a>> {
        let last = self.reached.contains_key(&to).then_some(to);
        let mut chain: Vec<_> = std::iter::successors(last, |it| self.reached[it]).collect();
        chain.reverse();
        chain
    }
}

impl Directory {
    /// The mapping rules, groups, roles and tenants of a caller.
    pub fn memberships<'a>(&'a self, principal: &'a Principal) -> Memberships<'a> {
        let caller = match principal.kind {
            ActorKind::User => (Kind::User, &*principal.id),
            ActorKind::Client => (Kind::Client, &*principal.id),
        };
        let rules = self
            .all(Kind::MappingRule)
            .filter(|it| claims::matches(&principal.claims, &it.claim_name, &it.claim_value));
        let groups = principal.token_groups.iter().flatten();
        let mut queue = VecDeque::from([(caller, None)]);
        queue.extend(rules.map(|it| ((Kind::MappingRule, &*it.id), Some(caller))));
        queue.extend(groups.map(|id| ((Kind::Group, &**id), Some(caller))));
        let counts = |it: &&Entry| it.kind() != Kind::Group || principal.token_groups.is_none();
        let mut reached = BTreeMap::new();
        while let Some((owner, through)) = queue.pop_front() {
            if let btree_map::Entry::Vacant(new) = reached.entry(owner) {
                new.insert(through);
                let direct = self
                    .owned_by(owner.0, owner.1)
                    .take_while(|it| it.is_membership());
                queue.extend(
                    direct
                        .filter(counts)
                        .map(|it| ((it.kind(), &*it.id), Some(owner))),
                );
            }
        }
        Memberships {
            directory: self,
            reached,
        }
    }

    /// What an operator should know about running this directory with these checks.
    pub fn warnings(&self, checks: Checks) -> Vec<&'static str> {
        let has_tenants = self.all(Kind::Tenant).nth(1).is_some();
        let has_admin = self
            .members(&Entry::new(Kind::Role, ADMIN))
            .next()
            .is_some();
        let all = [
            (
                checks.authorizations && !has_admin,
                "the role admin has no member: set camunda.security.initialization.defaultRoles.admin, or run skep identity recover-admin",
            ),
            (
                checks.tenants && !checks.authorizations,
                "every caller can join any tenant: set camunda.security.authorizations.enabled=true",
            ),
            (
                has_tenants && !checks.tenants,
                "tenants exist but are not checked. Their jobs are not activated, and without authorizations every caller can read their data: set camunda.security.multiTenancy.checksEnabled=true",
            ),
        ];
        all.into_iter()
            .filter_map(|(applies, text)| applies.then_some(text))
            .collect()
    }

    /// The rights of a caller.
    pub fn resolve(&self, principal: &Principal, checks: Checks) -> Rights {
        let memberships = self.memberships(principal);
        let ids = |kind| memberships.ids(kind).map(str::to_owned).collect();
        Rights {
            tenants: match checks.tenants {
                true => IdSet::Only(ids(Kind::Tenant)),
                // Disabling tenant checks must not reveal the data of existing tenants.
                false => IdSet::Only([Tenant::DEFAULT_ID.to_owned()].into()),
            },
            grants: checks
                .authorizations
                .then(|| grants(memberships.authorizations())),
            username: (principal.kind == ActorKind::User).then(|| principal.id.clone()),
            groups: ids(Kind::Group),
        }
    }
}

/// The union of authorizations.
pub(crate) fn grants<'a>(authorizations: impl IntoIterator<Item = &'a Entry>) -> Grants {
    let mut grants = Grants::default();
    for entry in authorizations {
        for permission in entry.permissions() {
            if let Some(property) = entry.property() {
                grants.by_property.insert((permission, property));
            } else if let Some(on) = entry.resource_type() {
                let ids = grants.by_id.entry((on, permission)).or_insert(IdSet::NONE);
                ids.insert(&entry.resource_id);
            }
        }
    }
    grants
}
