//! The OpenAPI schemas of the searches in the directory.

use serde_json::{Map, Value, json};
use skep_identity::Kind;

use super::bodies::{Authorization, Group, MappingRule, Role, Tenant, User};
use super::searches::fields;
use crate::route::Route;
use crate::search::describe::{page_of, request_of, text};
use crate::shape::{Schemas, Shape};

const JSON: &str = "application/json";

/// Describes a route as a search.
pub trait IdentitySearch {
    /// It finds entities of a kind.
    fn finds_identities(self, kind: Kind) -> Route;

    /// It finds the members of a kind: roles and mapping rules whole, others by id.
    fn finds_members(self, kind: Kind) -> Route;

    /// It finds the caller's authorizations.
    fn finds_own_authorizations(self) -> Route;

    fn searches_directory(
        self,
        fields: &'static [&'static str],
        page: impl Fn(&mut Schemas) -> Value + Send + Sync + 'static,
    ) -> Route;
}

impl IdentitySearch for Route {
    fn finds_identities(self, kind: Kind) -> Route {
        self.searches_directory(fields(kind), move |schemas| page(schemas, kind))
    }

    fn finds_members(self, kind: Kind) -> Route {
        if matches!(kind, Kind::Role | Kind::MappingRule) {
            return self.finds_identities(kind);
        }
        let id = fields(kind)[0];
        let item = json!({"type": "object", "required": [id], "properties": {id: text()}});
        self.searches_directory(&fields(kind)[..1], move |schemas| page_of(schemas, &item))
    }

    fn finds_own_authorizations(self) -> Route {
        self.searches_directory(fields(Kind::Authorization), |schemas| {
            let mut page = page(schemas, Kind::Authorization);
            page["properties"]["authorizationsEnabled"] = bool::schema(schemas);
            page
        })
    }

    fn searches_directory(
        mut self,
        fields: &'static [&'static str],
        page: impl Fn(&mut Schemas) -> Value + Send + Sync + 'static,
    ) -> Route {
        self.request = Box::new(move |_| Some((JSON, request_of(&filters(fields), fields))));
        self.answer = Box::new(move |schemas| (200, Some((JSON, page(schemas)))));
        self
    }
}

fn filters(fields: &[&str]) -> Map<String, Value> {
    let mut filters = Map::new();
    for &field in fields {
        let about = "A value, or an object with operators such as $eq, $in or $like";
        filters.insert(
            field.to_owned(),
            json!({"type": ["string", "object"], "description": about}),
        );
        if matches!(field, "resourceId" | "resourcePropertyName") {
            filters.insert(
                format!("{field}s"),
                json!({"type": "array", "items": text()}),
            );
        }
    }
    filters
}

fn page(schemas: &mut Schemas, kind: Kind) -> Value {
    let item = match kind {
        Kind::User => User::schema(schemas),
        Kind::Group => Group::schema(schemas),
        Kind::Role => Role::schema(schemas),
        Kind::Tenant => Tenant::schema(schemas),
        Kind::MappingRule => MappingRule::schema(schemas),
        _ => Authorization::schema(schemas),
    };
    page_of(schemas, &item)
}
