//! The description of the API that the gateway serves, made of the table of routes.

use std::sync::LazyLock;

use serde_json::{Map, Value, json};
use skep_dispatch::GATEWAY_VERSION;
use skep_gateway::access::Rule;

use crate::asked::Asked;
use crate::problem::{Problem, ProblemDocument};
use crate::route::Route;
use crate::routes::table;
use crate::shape::{Schemas, Shape};

/// Answers the description.
pub async fn describe(_: Asked, (): ()) -> Result<String, Problem> {
    static TEXT: LazyLock<String> = LazyLock::new(|| description(table()).to_string());
    Ok(TEXT.clone())
}

fn description(routes: &[Route]) -> Value {
    let mut schemas = Schemas::default();
    let problem = ProblemDocument::schema(&mut schemas);
    let mut paths = Map::new();
    for route in routes {
        let path = paths.entry(route.path).or_insert_with(|| json!({}));
        path[route.method.as_str().to_lowercase()] = operation(route, &problem, &mut schemas);
    }
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Skep", "description": "Workflows: commands and searches.", "version": GATEWAY_VERSION},
        "servers": [{"url": "/v2"}],
        "paths": paths,
        "components": {"schemas": schemas.0},
    })
}

fn operation(route: &Route, problem: &Value, schemas: &mut Schemas) -> Value {
    let content = |described: Option<(&'static str, Value)>| {
        described.map(|(kind, schema)| json!({kind: {"schema": schema}}))
    };
    let (status, answer) = (route.answer)(schemas);
    let mut success = json!({"description": "Success"});
    if let Some(content) = content(answer) {
        success["content"] = content;
    }
    let failure = json!({"application/problem+json": {"schema": problem}});
    let mut operation = json!({
        "summary": route.summary,
        "description": format!("Requires {}.", route.rule),
        "tags": [route.path.split('/').nth(1).unwrap_or_default()],
        "parameters": parameters(route),
        "responses": {
            status.to_string(): success,
            "default": {"description": "Why it failed", "content": failure},
        },
    });
    if let Some(content) = content((route.request)(schemas)) {
        operation["requestBody"] = json!({"content": content});
    }
    if route.full_path() == route.path {
        operation["servers"] = json!([{"url": "/"}]);
    }
    if route.rule == Rule::Open {
        operation["security"] = json!([]);
    }
    operation
}

fn parameters(route: &Route) -> Vec<Value> {
    let text = json!({"type": "string"});
    let parts = route.path.split('/');
    let names = parts.filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let in_path =
        names.map(|name| json!({"name": name, "in": "path", "required": true, "schema": text}));
    let in_query = route.query.iter();
    let in_query = in_query.map(|name| json!({"name": name, "in": "query", "schema": text}));
    in_path.chain(in_query).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reference_of_the_description_has_its_schema() {
        let description = description(table());
        let text = description.to_string();
        let references = text.split("\"#/components/schemas/").skip(1);
        let names = references.filter_map(|rest| rest.split('"').next());
        let mut count = 0;
        for name in names {
            assert!(
                description["components"]["schemas"][name].is_object(),
                "{name}"
            );
            count += 1;
        }
        assert!(count > table().len());
    }
}
