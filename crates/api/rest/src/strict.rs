//! Request bodies in which an unknown property is an error. Camunda's routes must ignore those, but
//! on Skep's own a misspelt option must not change the result in silence.

use axum::body::Bytes;
use axum::http::HeaderMap;
use serde_json::{Map, Value};

use crate::asked::Content;
use crate::problem::Problem;
use crate::shape::Schemas;

/// A body that has only the properties of its type.
pub struct Strict<T>(pub T);

impl<T: Content> Content for Strict<T> {
    fn describe(schemas: &mut Schemas) -> Option<(&'static str, Value)> {
        T::describe(schemas)
    }

    fn read(headers: &HeaderMap, body: Bytes) -> Result<Self, Problem> {
        let request = T::read(headers, body.clone())?;
        let mut schemas = Schemas::default();
        if let Some((_, schema)) = T::describe(&mut schemas) {
            check(
                &schemas,
                &schema,
                &serde_json::from_slice(&body).unwrap_or_default(),
            )?;
        }
        Ok(Strict(request))
    }
}

fn properties<'a>(schemas: &'a Schemas, reference: &Value) -> Option<&'a Map<String, Value>> {
    let name = reference["$ref"].as_str()?.rsplit('/').next()?;
    schemas.0.get(name)?["properties"].as_object()
}

fn check(schemas: &Schemas, schema: &Value, value: &Value) -> Result<(), Problem> {
    let (Some(known), Some(given)) = (properties(schemas, schema), value.as_object()) else {
        return Ok(());
    };
    given
        .iter()
        .try_for_each(|(name, value)| match known.get(name) {
            Some(schema) => check(schemas, schema, value),
            None => Err(Problem::invalid_argument(format!(
                "The property '{name}' is unknown, so nothing was changed. Expected: {}.",
                Vec::from_iter(known.keys().map(String::as_str)).join(", ")
            ))),
        })
}
