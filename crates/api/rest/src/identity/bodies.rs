//! The JSON of directory entries, in requests and answers.

use serde::Serialize;
use serde_json::{Value, json};
use skep_identity::{Entry, Kind};
use skep_protocol::access::{Permission, ResourceType, TaskProperty};

use crate::asked::Content;
use crate::problem::Problem;
use crate::shape::{Shape, answers, requests};

requests! {
    /// A user. A change keeps the fields that it leaves out.
    UserRequest { username: Option<String>, password: Option<String>, name: Option<String>, email: Option<String> }
    /// A group. A change takes the id from its path.
    GroupRequest { group_id: Option<String>, name: String, description: Option<String> }
    /// A role. A change takes the id from its path.
    RoleRequest { role_id: Option<String>, name: String, description: Option<String> }
    /// A tenant. A change takes the id from its path.
    TenantRequest { tenant_id: Option<String>, name: String, description: Option<String> }
    /// A mapping rule. A change takes the id from its path.
    MappingRuleRequest { mapping_rule_id: Option<String>, name: String, claim_name: String, claim_value: String }
    /// Permissions on a resource, or on the user tasks that name the caller in a property.
    AuthorizationRequest {
        owner_type: String,
        owner_id: String,
        resource_type: String,
        resource_id: Option<String>,
        resource_property_name: Option<String>,
        permission_types: Vec<String>,
    }
}

answers! {
    /// A user.
    User { username: String, name: Option<String>, email: Option<String> }
    /// A group.
    Group { group_id: String, name: String, description: Option<String> }
    /// A role.
    Role { role_id: String, name: String, description: Option<String> }
    /// A tenant.
    Tenant { tenant_id: String, name: String, description: Option<String> }
    /// A rule that matches tokens by a claim.
    MappingRule { mapping_rule_id: String, name: String, claim_name: String, claim_value: String }
    /// Permissions of an owner.
    Authorization {
        authorization_key: String,
        owner_type: &'static str,
        owner_id: String,
        resource_type: Option<&'static str>,
        resource_id: Option<String>,
        resource_property_name: Option<&'static str>,
        permission_types: Vec<&'static str>,
    }
}

/// The body of a request that creates or changes an entity.
pub trait Body: Content + 'static {
    const KIND: Kind;
    type Shown: Shape + Serialize + 'static;

    /// The entry, and its password in plain text.
    fn into_entry(self) -> Result<(Entry, Option<String>), Problem>;
    fn show(entry: &Entry) -> Self::Shown;
}

/// The JSON of an entity of any kind.
pub fn row(entry: &Entry) -> Value {
    match entry.kind() {
        Kind::User => json!(UserRequest::show(entry)),
        Kind::Group => json!(GroupRequest::show(entry)),
        Kind::Role => json!(RoleRequest::show(entry)),
        Kind::Tenant => json!(TenantRequest::show(entry)),
        Kind::MappingRule => json!(MappingRuleRequest::show(entry)),
        _ => json!(AuthorizationRequest::show(entry)),
    }
}

/// The value of an enumeration that a field names.
pub fn one_of<T: Copy>(
    field: &str,
    given: &str,
    all: &[T],
    name: fn(T) -> &'static str,
) -> Result<T, Problem> {
    all.iter()
        .copied()
        .find(|&one| name(one) == given)
        .ok_or_else(|| {
            let names = Vec::from_iter(all.iter().copied().map(name)).join(", ");
            Problem::invalid_argument(format!(
                "Expected {field} to be one of {names}, but got '{given:.64}'"
            ))
        })
}

fn optional(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

macro_rules! described {
    ($request:ident, $kind:ident, $id:ident) => {
        impl Body for $request {
            const KIND: Kind = Kind::$kind;
            type Shown = $kind;

            fn into_entry(self) -> Result<(Entry, Option<String>), Problem> {
                let mut entry = Entry::named(Self::KIND, &self.$id.unwrap_or_default(), &self.name);
                entry.description = self.description.unwrap_or_default();
                Ok((entry, None))
            }

            fn show(entry: &Entry) -> $kind {
                $kind {
                    $id: entry.id.clone(),
                    name: entry.name.clone(),
                    description: optional(&entry.description),
                }
            }
        }
    };
}

described!(GroupRequest, Group, group_id);
described!(RoleRequest, Role, role_id);
described!(TenantRequest, Tenant, tenant_id);

impl Body for UserRequest {
    const KIND: Kind = Kind::User;
    type Shown = User;

    fn into_entry(self) -> Result<(Entry, Option<String>), Problem> {
        let mut entry = Entry::new(Self::KIND, &self.username.unwrap_or_default());
        entry.clears_name = self.name.as_deref() == Some("");
        entry.clears_email = self.email.as_deref() == Some("");
        entry.name = self.name.unwrap_or_default();
        entry.email = self.email.unwrap_or_default();
        Ok((entry, self.password.filter(|password| !password.is_empty())))
    }

    fn show(entry: &Entry) -> User {
        User {
            username: entry.id.clone(),
            name: optional(&entry.name),
            email: optional(&entry.email),
        }
    }
}

impl Body for MappingRuleRequest {
    const KIND: Kind = Kind::MappingRule;
    type Shown = MappingRule;

    fn into_entry(self) -> Result<(Entry, Option<String>), Problem> {
        let id = self.mapping_rule_id.unwrap_or_default();
        let mut entry = Entry::named(Self::KIND, &id, &self.name);
        (entry.claim_name, entry.claim_value) = (self.claim_name, self.claim_value);
        Ok((entry, None))
    }

    fn show(entry: &Entry) -> MappingRule {
        MappingRule {
            mapping_rule_id: entry.id.clone(),
            name: entry.name.clone(),
            claim_name: entry.claim_name.clone(),
            claim_value: entry.claim_value.clone(),
        }
    }
}

impl Body for AuthorizationRequest {
    const KIND: Kind = Kind::Authorization;
    type Shown = Authorization;

    fn into_entry(self) -> Result<(Entry, Option<String>), Problem> {
        let owner = one_of("ownerType", &self.owner_type, Kind::OWNERS, Kind::name)?;
        let on = one_of(
            "resourceType",
            &self.resource_type,
            ResourceType::ALL,
            ResourceType::name,
        )?;
        let permission =
            |name: &String| one_of("permissionTypes", name, on.permissions(), Permission::name);
        let permissions: Vec<_> = self
            .permission_types
            .iter()
            .map(permission)
            .collect::<Result<_, _>>()?;
        let property = self.resource_property_name.filter(|name| !name.is_empty());
        let property = property.map(|name| {
            one_of(
                "resourcePropertyName",
                &name,
                TaskProperty::ALL,
                TaskProperty::name,
            )
        });
        let id = self.resource_id.unwrap_or_default();
        let entry = Entry::authorization(owner, &self.owner_id, on, &id, &permissions);
        Ok((entry.with_property(property.transpose()?), None))
    }

    fn show(entry: &Entry) -> Authorization {
        Authorization {
            authorization_key: entry.id.clone(),
            owner_type: entry.owner_kind().name(),
            owner_id: entry.owner_id.clone(),
            resource_type: entry.resource_type().map(ResourceType::name),
            resource_id: optional(&entry.resource_id),
            resource_property_name: entry.property().map(TaskProperty::name),
            permission_types: entry.permissions().map(Permission::name).collect(),
        }
    }
}
