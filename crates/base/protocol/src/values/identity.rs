//! Users, groups, roles, tenants, mapping rules and authorizations
//! (docs/internals/formats/identity.md).

use std::fmt;

use super::{CommandDistribution, Protection, RecordValue};
use crate::access::{Permission, ResourceType, TaskProperty};
use crate::{Command, CommandDistributionIntent, IdentityIntent, Key, PartitionId};

/// The kind of an entry, a member or an owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum IdentityKind {
    /// None.
    Unspecified = 0,
    /// A person.
    User = 1,
    /// An id from a token. It has no entry of its own.
    Client = 2,
    /// The tokens that have a certain claim.
    MappingRule = 3,
    /// A group.
    Group = 4,
    /// A role.
    Role = 5,
    /// A tenant.
    Tenant = 6,
    /// Permissions of an owner.
    Authorization = 7,
    /// Records that an item of the configured initialization was applied.
    Marker = 8,
}

impl IdentityKind {
    /// The kinds that can own authorizations.
    pub const OWNERS: &[Self] = &[
        Self::User,
        Self::Client,
        Self::MappingRule,
        Self::Group,
        Self::Role,
    ];

    /// The name in the API.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unspecified => "UNSPECIFIED",
            Self::User => "USER",
            Self::Client => "CLIENT",
            Self::MappingRule => "MAPPING_RULE",
            Self::Group => "GROUP",
            Self::Role => "ROLE",
            Self::Tenant => "TENANT",
            Self::Authorization => "AUTHORIZATION",
            Self::Marker => "MARKER",
        }
    }

    /// The owner type with this name.
    pub fn owner(name: &str) -> Option<Self> {
        Self::OWNERS.iter().copied().find(|it| it.name() == name)
    }

    /// The kinds of its members.
    pub fn members(self) -> &'static [Self] {
        match self {
            Self::Group => &Self::OWNERS[..3],
            Self::Role => &Self::OWNERS[..4],
            Self::Tenant => Self::OWNERS,
            _ => &[],
        }
    }
}

/// The noun for messages.
impl fmt::Display for IdentityKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name().to_lowercase().replace('_', " "))
    }
}

/// One row of the directory: an entity, a membership or an authorization.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(skip_debug)]
pub struct IdentityEntry {
    /// Its kind; for a membership, that of the group, role or tenant.
    #[prost(enumeration = "IdentityKind", tag = "1")]
    pub kind: i32,
    /// The username or id; for an authorization, its key.
    #[prost(string, tag = "2")]
    pub id: String,
    /// The key that the entity got at its creation.
    #[prost(int64, tag = "3")]
    pub key: i64,
    /// The display name.
    #[prost(string, tag = "4")]
    pub name: String,
    /// Of a group, role or tenant.
    #[prost(string, tag = "5")]
    pub description: String,
    /// Of a user.
    #[prost(string, tag = "6")]
    pub email: String,
    /// Of a user, as a PHC string. It is never in a record.
    #[prost(string, tag = "7")]
    pub password_hash: String,
    /// Of a mapping rule: a name or a JSONPath.
    #[prost(string, tag = "8")]
    pub claim_name: String,
    /// Of a mapping rule.
    #[prost(string, tag = "9")]
    pub claim_value: String,
    /// The kind of the member, or of the authorization's owner.
    #[prost(enumeration = "IdentityKind", tag = "10")]
    pub owner_kind: i32,
    /// Its id.
    #[prost(string, tag = "11")]
    pub owner_id: String,
    /// Code of a [`ResourceType`].
    #[prost(uint32, tag = "12")]
    pub resource_type: u32,
    /// An id or `*`; empty if the authorization has a property.
    #[prost(string, tag = "13")]
    pub resource_id: String,
    /// Code of a [`TaskProperty`], or 0.
    #[prost(uint32, tag = "14")]
    pub property: u32,
    /// Codes of [`Permission`]s.
    #[prost(bytes = "vec", tag = "15")]
    pub permissions: Vec<u8>,
    /// Only in the update of a user: whether an empty name replaces the stored one.
    #[prost(bool, tag = "16")]
    pub clears_name: bool,
    /// The same for the address.
    #[prost(bool, tag = "17")]
    pub clears_email: bool,
}

impl IdentityEntry {
    /// An entity without attributes.
    pub fn new(kind: IdentityKind, id: &str) -> Self {
        Self {
            kind: kind.into(),
            id: id.to_owned(),
            ..Self::default()
        }
    }

    /// An entity with a display name.
    pub fn named(kind: IdentityKind, id: &str, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            ..Self::new(kind, id)
        }
    }

    /// A membership of a group, role or tenant.
    pub fn membership(kind: IdentityKind, id: &str, member: IdentityKind, member_id: &str) -> Self {
        Self {
            owner_kind: member.into(),
            owner_id: member_id.to_owned(),
            ..Self::new(kind, id)
        }
    }

    /// An authorization that has no key yet.
    pub fn authorization(
        owner: IdentityKind,
        owner_id: &str,
        resource_type: ResourceType,
        resource_id: &str,
        permissions: &[Permission],
    ) -> Self {
        let mut codes = Vec::new();
        for &permission in permissions {
            if !codes.contains(&(permission as u8)) {
                codes.push(permission as u8);
            }
        }
        Self {
            resource_type: resource_type as u32,
            resource_id: resource_id.to_owned(),
            permissions: codes,
            ..Self::membership(IdentityKind::Authorization, "", owner, owner_id)
        }
    }

    /// Sets the property of an authorization.
    #[must_use]
    pub fn with_property(self, property: Option<TaskProperty>) -> Self {
        Self {
            property: property.map_or(0, |it| it as u32),
            ..self
        }
    }

    /// Whether it is a membership.
    pub fn is_membership(&self) -> bool {
        self.owner_kind != 0 && self.kind() != IdentityKind::Authorization
    }

    /// The resource type of an authorization.
    pub fn resource_type(&self) -> Option<ResourceType> {
        ResourceType::from_code(self.resource_type.try_into().ok()?)
    }

    /// The property of an authorization.
    pub fn property(&self) -> Option<TaskProperty> {
        TaskProperty::from_code(self.property.try_into().ok()?)
    }

    /// The permissions of an authorization.
    pub fn permissions(&self) -> impl Iterator<Item = Permission> {
        self.permissions
            .iter()
            .copied()
            .filter_map(Permission::from_code)
    }

    /// Its primary key. That of an entity is a prefix of those of its members.
    pub fn path(&self) -> String {
        let Self {
            kind,
            id,
            owner_kind,
            owner_id,
            ..
        } = self;
        match self.is_membership() {
            true => format!("{kind}{id}\0{owner_kind}{owner_id}"),
            false => format!("{kind}{id}\0"),
        }
    }

    /// The entry without its password hash.
    #[must_use]
    pub fn for_record(&self) -> Self {
        Self {
            password_hash: String::new(),
            ..self.clone()
        }
    }
}

/// Names the entry in messages.
impl fmt::Display for IdentityEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (owner, owner_id) = (self.owner_kind(), &self.owner_id);
        if let Some(on) = self.resource_type() {
            let resource = self.property().map_or(&*self.resource_id, |it| it.name());
            return write!(
                f,
                "authorization of {owner} '{owner_id}' on {on} '{resource}'"
            );
        }
        if self.is_membership() {
            write!(f, "membership of {owner} '{owner_id}' in ")?;
        }
        write!(f, "{} '{}'", self.kind(), self.id)
    }
}

/// Leaves out the password hash.
impl fmt::Debug for IdentityEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The value of all commands that change or read the directory.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Identity {
    /// The entries to act on.
    #[prost(message, repeated, tag = "1")]
    pub entries: Vec<IdentityEntry>,
    /// Whether users that are members or owners need no entry.
    #[prost(bool, tag = "2")]
    pub external_users: bool,
    /// The same for groups.
    #[prost(bool, tag = "3")]
    pub external_groups: bool,
    /// The version that the sender has.
    #[prost(message, required, tag = "4")]
    pub head: IdentityHead,
    /// If set, `entries` is the page that follows this path.
    #[prost(string, optional, tag = "5")]
    pub after: Option<String>,
    /// Whether more entries or deltas follow.
    #[prost(bool, tag = "6")]
    pub has_more: bool,
    /// Consecutive changes.
    #[prost(message, repeated, tag = "7")]
    pub deltas: Vec<IdentityDelta>,
    /// The checks that `PROTECT` removes. It adds those of `head`.
    #[prost(message, optional, tag = "10")]
    pub disabled: Option<Protection>,
}

/// A version of the directory.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct IdentityHead {
    /// The number of changes.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// A hash of all changes, which tells equal numbers of different timelines apart.
    #[prost(fixed64, tag = "2")]
    pub digest: u64,
    /// Whether there ever was a user or an administrator.
    #[prost(bool, tag = "3")]
    pub is_set_up: bool,
    /// The restore that last replaced the directory.
    #[prost(string, tag = "4")]
    pub restore_id: String,
    /// Whether a replacement is incomplete.
    #[prost(bool, tag = "5")]
    pub is_replacing: bool,
    /// The access checks with which the data is served.
    #[prost(message, optional, tag = "6")]
    pub protection: Option<Protection>,
}

/// The difference between two consecutive versions.
#[derive(Clone, PartialEq, prost::Message)]
pub struct IdentityDelta {
    /// The digest before it.
    #[prost(fixed64, tag = "1")]
    pub previous: u64,
    /// The version after it.
    #[prost(message, required, tag = "2")]
    pub head: IdentityHead,
    /// New and changed entries.
    #[prost(message, repeated, tag = "3")]
    pub written: Vec<IdentityEntry>,
    /// The paths of deleted entries.
    #[prost(string, repeated, tag = "4")]
    pub deleted: Vec<String>,
}

impl Identity {
    /// A change of one entry.
    pub fn of(entry: IdentityEntry) -> Identity {
        Identity {
            entries: vec![entry],
            ..Identity::default()
        }
    }

    /// The value for a record: without password hashes.
    #[must_use]
    pub fn for_record(&self) -> Identity {
        Identity {
            entries: self.entries.iter().map(IdentityEntry::for_record).collect(),
            head: self.head.clone(),
            ..Identity::default()
        }
    }

    /// The dry run that reads the directory. It is wrapped in a value that earlier releases can
    /// decode, so that their rejection proves that they store none.
    pub fn into_query(self) -> Command {
        let wrapper = CommandDistribution::new(PartitionId(1), IdentityIntent::Fetch.into());
        let wrapper = wrapper.with_value(&self.into());
        Command::new(Key::NONE, CommandDistributionIntent::Acknowledge, wrapper)
    }
}

impl Command {
    /// The inverse of [`Identity::into_query`].
    pub fn identity_query(&self) -> Option<Identity> {
        let RecordValue::CommandDistribution(wrapper) = &self.value else {
            return None;
        };
        match wrapper.command_value() {
            Ok(Some(RecordValue::Identity(query))) => Some(query),
            _ => None,
        }
    }
}

impl RecordValue {
    /// The entry of an event about a user, group, role, tenant, mapping rule or authorization.
    pub fn identity_entry(&self) -> Option<&IdentityEntry> {
        match self {
            Self::User(entry)
            | Self::Group(entry)
            | Self::Role(entry)
            | Self::Tenant(entry)
            | Self::MappingRule(entry)
            | Self::Authorization(entry) => Some(entry),
            _ => None,
        }
    }
}
