//! The body of a batch operation. Commands ignore unknown properties, but ignoring a condition
//! that stands beside `filter` would change too many items.

use axum::body::Bytes;
use axum::http::HeaderMap;
use serde_json::{Map, Value, json};
use skep_query::{Entity, SearchRequest};

use crate::asked::Content;
use crate::problem::Problem;
use crate::shape::Schemas;

/// A request whose only restriction is its `filter`.
pub struct Filtered<T>(pub T, pub StrayTenant);

/// Whether the default tenant is named beside `filter`, as some clients always do.
#[derive(Clone, Copy, Default)]
pub struct StrayTenant(bool);

impl StrayTenant {
    /// Refuses it, for an operation that would reach into other tenants.
    pub fn refuse(self) -> Result<(), Problem> {
        match self.0 {
            true => Err(outside_filter("tenantId")),
            false => Ok(()),
        }
    }
}

impl<T: Content> Content for Filtered<T> {
    fn describe(schemas: &mut Schemas) -> Option<(&'static str, Value)> {
        T::describe(schemas)
    }

    fn read(headers: &HeaderMap, body: Bytes) -> Result<Self, Problem> {
        let request = T::read(headers, body.clone())?;
        let properties: Map<String, Value> = serde_json::from_slice(&body).unwrap_or_default();
        match properties
            .iter()
            .find(|(name, value)| restricts(name, value))
        {
            None => Ok(Filtered(
                request,
                StrayTenant(properties.get("tenantId").is_some_and(Value::is_string)),
            )),
            Some((name, _)) => Err(outside_filter(name)),
        }
    }
}

fn outside_filter(name: &str) -> Problem {
    Problem::invalid_argument(format!(
        "The property '{name}' is outside 'filter', so nothing was changed. A batch operation takes all items of its filter: move the condition there, or remove it."
    ))
}

fn restricts(name: &str, value: &Value) -> bool {
    match name {
        _ if value.is_null() => false,
        "filter" => false,
        "tenantId" => value != "<default>",
        "page" | "limit" | "variables" | "$or" | "$and" => true,
        _ => {
            let search = Map::from_iter([("filter".to_owned(), json!({name: value}))]);
            let entities = [
                Entity::ProcessInstance,
                Entity::DecisionInstance,
                Entity::Job,
                Entity::Timer,
            ];
            entities.into_iter().any(|entity| {
                entity.schema().column(name).is_some() || SearchRequest::of(entity, &search).is_ok()
            })
        }
    }
}
