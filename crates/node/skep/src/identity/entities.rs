//! Lists, shows and changes the entities of identity, which all have the same routes.

use clap::Args;
use http::Method;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::arguments::{
    Action, AuthorizationAction, Deleting, Listing, MemberAction, One, Owner, OwnerListing,
    Showing, Writing,
};
use crate::addressing::Target;
use crate::credentials::segment;
use crate::failure::{Code, Failure};
use crate::noun::Noun;
use crate::output::{self, Output};
use crate::rest::Api;
use crate::rest::view::View;
use crate::{table, text};

/// A kind of entity.
pub struct Kind {
    noun: &'static str,
    /// The headings of its fields, with their names in the API. The first is its id.
    fields: &'static [(&'static str, &'static str)],
    /// How many of [`MEMBERS`] it can have.
    members: usize,
}

/// The collections of members, with the field of their ids.
const MEMBERS: [(&str, &str); 5] = [
    ("users", "username"),
    ("clients", "clientId"),
    ("mapping-rules", "mappingRuleId"),
    ("groups", "groupId"),
    ("roles", "roleId"),
];
const NAME: (&str, &str) = ("NAME", "name");
const DESCRIPTION: (&str, &str) = ("DESCRIPTION", "description");
/// An authorization has exactly one of these.
const TARGETS: [&str; 2] = ["resourceId", "resourcePropertyName"];

pub const USERS: Kind = Kind {
    noun: "user",
    fields: &[("USER", "username"), NAME, ("EMAIL", "email")],
    members: 0,
};
pub const GROUPS: Kind = Kind {
    noun: "group",
    fields: &[("GROUP", "groupId"), NAME, DESCRIPTION],
    members: 3,
};
pub const ROLES: Kind = Kind {
    noun: "role",
    fields: &[("ROLE", "roleId"), NAME, DESCRIPTION],
    members: 4,
};
pub const TENANTS: Kind = Kind {
    noun: "tenant",
    fields: &[("TENANT", "tenantId"), NAME, DESCRIPTION],
    members: 5,
};
pub const MAPPING_RULES: Kind = Kind {
    noun: "mapping rule",
    fields: &[
        ("RULE", "mappingRuleId"),
        NAME,
        ("CLAIM", "claimName"),
        ("VALUE", "claimValue"),
    ],
    members: 0,
};
const AUTHORIZATIONS: Kind = Kind {
    noun: "authorization",
    fields: &[
        ("KEY", "authorizationKey"),
        ("OWNER TYPE", "ownerType"),
        ("OWNER", "ownerId"),
        ("TYPE", "resourceType"),
        ("RESOURCE", TARGETS[0]),
        ("PROPERTY", TARGETS[1]),
        ("PERMISSIONS", "permissionTypes"),
    ],
    members: 0,
};

/// A value of an answer, for a table.
pub fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    };
    table::shown(Some(text).filter(|text| !text.is_empty()))
}

/// Prints an answer for programs or for people.
pub fn print(is_json: bool, answer: &impl Serialize, text: String) -> Result<(), Failure> {
    let text = if is_json {
        table::to_json(answer)?
    } else {
        text
    };
    output::print(format_args!("{text}"))
}

/// The fields that were given.
pub fn given(fields: &impl Serialize) -> Map<String, Value> {
    let mut fields = json!(fields).as_object().cloned().unwrap_or_default();
    fields.retain(|_, value| !value.is_null());
    fields
}

impl Kind {
    fn collection(&self) -> String {
        format!("/{}s", self.noun.replace(' ', "-"))
    }

    fn path(&self, id: &str) -> String {
        format!("{}/{}", self.collection(), segment(id))
    }

    fn report(&self, what: &str, id: &str) -> Result<(), Failure> {
        output::print_line(format_args!(
            "{}",
            text::line(&format!("{what} {} {id}", self.noun))
        ))
    }

    /// Runs an action. `password` is the new one of a user.
    pub async fn run<F: Args + Serialize>(
        &self,
        target: &Target,
        action: Action<F>,
        password: Option<String>,
    ) -> Result<(), Failure> {
        let mut body = given(&json!({"password": password}));
        match action {
            Action::List(listing) => self.list(target, &listing, Map::new()).await,
            Action::Show(showing) => self.show(target, &showing).await,
            Action::Create(Writing { fields, one }) => {
                body.extend(given(&json!({self.fields[0].1: one.id, "name": one.id})));
                body.extend(given(&fields));
                self.create(target, body, Output::default()).await
            }
            Action::Update(Writing { fields, one }) => {
                body.extend(given(&fields));
                self.update(target, &one, body).await
            }
            Action::Delete(one) => self.delete(target, &one).await,
        }
    }

    /// Runs an action on a group, a role or a tenant.
    pub async fn run_with_members(
        &self,
        target: &Target,
        noun: Noun<MemberAction, Listing>,
    ) -> Result<(), Failure> {
        let action = noun.into_verb(|listing| MemberAction::Entity(Action::List(listing)));
        let (membership, method, verb, preposition) = match action {
            MemberAction::Entity(action) => return self.run(target, action, None).await,
            MemberAction::Assign(it) => (it, Method::PUT, "Added", "to"),
            MemberAction::Unassign(it) => (it, Method::DELETE, "Removed", "from"),
        };
        let (_, members, id) = membership.member.chosen().expect("clap requires one");
        if MEMBERS[..self.members].iter().all(|one| one.0 != members) {
            let text = format!("{members} cannot be members of a {}", self.noun);
            return Err(Failure::new(Code::Usage, text));
        }
        let path = format!(
            "{}/{members}/{}",
            self.path(&membership.one.id),
            segment(id)
        );
        let api = Api::connect(target).await?;
        api.command(method, &path, &Value::Null).await??;
        self.report(&format!("{verb} {id} {preposition}"), &membership.one.id)
    }

    async fn list(
        &self,
        target: &Target,
        listing: &Listing,
        filter: Map<String, Value>,
    ) -> Result<(), Failure> {
        let api = Api::connect(target).await?;
        let (path, is_json) = (
            format!("{}/search", self.collection()),
            listing.reading.json,
        );
        let query = json!({"filter": filter});
        let rows = api.list(&path, &query, listing.limit.rows(is_json)).await?;
        let (head, names): (Vec<&str>, Vec<&str>) = self.fields.iter().copied().unzip();
        let row = |item: &Value| names.iter().map(|name| cell(&item[name])).collect();
        let nothing = format!("There are no {}s that the caller may read.", self.noun);
        View::plain_list(rows, &head, row, &nothing).print(is_json)
    }

    async fn show(&self, target: &Target, showing: &Showing) -> Result<(), Failure> {
        let api = Api::connect(target).await?;
        let path = self.path(&showing.id);
        let mut entity = given(&api.get(&path).await?);
        let row = |&(head, name): &(&str, &str)| {
            vec![head.to_owned(), table::shown(entity.get(name).map(cell))]
        };
        let mut rows: Vec<_> = self.fields.iter().map(row).collect();
        for (members, field) in &MEMBERS[..self.members] {
            let all = api
                .all(&format!("{path}/{members}/search"), &json!({}))
                .await?;
            let ids = Value::from_iter(all.iter().map(|member| member[field].clone()));
            rows.push(vec![members.to_uppercase().replace('-', " "), cell(&ids)]);
            entity.insert(format!("{field}s"), ids);
        }
        print(showing.reading.json, &entity, table::table(&rows))
    }

    async fn create(
        &self,
        target: &Target,
        body: Map<String, Value>,
        output: Output,
    ) -> Result<(), Failure> {
        let api = Api::connect(target).await?;
        let created = api.post(&self.collection(), &body).await?;
        output.result(&created)?;
        let id = text::line(&cell(&created[self.fields[0].1]));
        output.print_line(format_args!("Created {} {id}", self.noun))
    }

    /// The route replaces all fields, so those that were not given are read first.
    async fn update(
        &self,
        target: &Target,
        one: &One,
        changes: Map<String, Value>,
    ) -> Result<(), Failure> {
        if changes.is_empty() {
            return Err(Failure::new(
                Code::Usage,
                "say what to change; --help lists the options",
            ));
        }
        let (api, path) = (Api::connect(target).await?, self.path(&one.id));
        let mut body = given(&api.get(&path).await?);
        body.retain(|name, _| self.fields[1..].iter().any(|field| field.1 == name));
        if TARGETS.iter().any(|name| changes.contains_key(*name)) {
            body.retain(|name, _| !TARGETS.contains(&name.as_str()));
        }
        body.extend(changes);
        api.command(Method::PUT, &path, &body).await??;
        self.report("Updated", &one.id)
    }

    async fn delete(
        &self,
        target: &Target,
        Deleting { one, guard }: &Deleting,
    ) -> Result<(), Failure> {
        let api = Api::connect(target).await?;
        // A caller may be allowed to delete what it may not read.
        let found = api
            .command(Method::GET, &self.path(&one.id), &Value::Null)
            .await?;
        if guard.dry_run {
            found?;
        }
        if !guard.allow(&format!("Delete {} {}", self.noun, one.id))? {
            return Ok(());
        }
        api.command(Method::DELETE, &self.path(&one.id), &Value::Null)
            .await??;
        self.report("Deleted", &one.id)
    }
}

/// Runs an action on authorizations.
pub async fn authorizations(target: &Target, action: AuthorizationAction) -> Result<(), Failure> {
    let of = |owner: Owner| {
        given(
            &owner
                .chosen()
                .map(|(kind, _, id)| json!({"ownerType": kind, "ownerId": id})),
        )
    };
    match action {
        AuthorizationAction::List(OwnerListing { owner, listing }) => {
            AUTHORIZATIONS.list(target, &listing, of(owner)).await
        }
        AuthorizationAction::Show(showing) => AUTHORIZATIONS.show(target, &showing).await,
        AuthorizationAction::Create {
            owner,
            grant,
            output,
        } => {
            let body = of(owner).into_iter().chain(given(&grant)).collect();
            AUTHORIZATIONS.create(target, body, output).await
        }
        AuthorizationAction::Update(it) => {
            AUTHORIZATIONS
                .update(target, &it.one, given(&it.fields))
                .await
        }
        AuthorizationAction::Delete(one) => AUTHORIZATIONS.delete(target, &one).await,
    }
}
