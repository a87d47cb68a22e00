//! The input schemas of tools, derived from the entities of searches and the request types of REST.
//!
//! They have no `$ref` and no `anyOf`, which several providers of models refuse.

use serde_json::{Map, Value, json};
use skep_query::enums::ELEMENT_INSTANCE_STATE;
use skep_query::{Class, Entity, Kind};

use crate::route::Route;
use crate::search::describe;
use crate::shape::Schemas;

const JSON_TEXT: &str = r#"The value as JSON text: 42, true, or "a string" with its quotes."#;

/// The body of a route. No property is required here: its handler knows which ones are.
pub fn body(route: &Route) -> Map<String, Value> {
    let mut schemas = Schemas::default();
    let (_, mut schema) = (route.request)(&mut schemas).unwrap_or_default();
    inline(&mut schema, &schemas);
    properties_of(&schema)
}

fn properties_of(schema: &Value) -> Map<String, Value> {
    let properties = schema["properties"].as_object();
    properties.cloned().unwrap_or_default()
}

/// An object with only these properties.
pub fn object(properties: Map<String, Value>) -> Value {
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}

/// Resolves references and optional types, and forbids unknown properties.
fn inline(schema: &mut Value, schemas: &Schemas) {
    let description = schema.get("description").cloned();
    if let Some(present) = schema.get("anyOf").and_then(|types| types.get(0)) {
        *schema = present.clone();
    }
    let name = schema["$ref"].as_str().and_then(|it| it.rsplit('/').next());
    if let Some(named) = name.and_then(|name| schemas.0.get(name)) {
        *schema = named.clone();
    }
    if let Some(description) = description {
        schema["description"] = description;
    }
    if let Some(items) = schema.get_mut("items") {
        inline(items, schemas);
    }
    if let Some(Value::Object(properties)) = schema.get_mut("properties") {
        properties.values_mut().for_each(|it| inline(it, schemas));
        schema["additionalProperties"] = false.into();
    }
}

/// `filter`, `sort` and `page`.
pub fn search(entity: Entity) -> Map<String, Value> {
    let fields = entity.schema().fields;
    let mut filters = Map::new();
    for field in fields.iter().filter(|field| field.filter.is_some()) {
        let mut schema = filter(field.kind);
        if field.filter == Some(Class::Json) {
            schema["description"] = JSON_TEXT.into();
        }
        filters.insert(field.name.to_owned(), schema);
    }
    let further = further_filters(entity).into_iter();
    filters.extend(further.map(|(name, schema)| (name.to_owned(), schema)));
    let sortable = fields.iter().filter(|field| field.sortable);
    let sortable = Vec::from_iter(sortable.map(|field| field.name));
    let mut schema = describe::request_of(&filters, &sortable);
    inline(&mut schema, &Schemas::default());
    let parts = &mut schema["properties"];
    parts["filter"]["description"] = "All given conditions must hold.".into();
    parts["page"]["description"] =
        "For the next page, set after to the endCursor of the previous one.".into();
    properties_of(&schema)
}

/// A plain value, or a range of dates.
fn filter(kind: Kind) -> Value {
    let value = describe::value(kind);
    match kind {
        Kind::Instant => json!({
            "type": "object",
            "description": "from is inclusive, to is exclusive.",
            "properties": {"from": value, "to": value},
        }),
        _ => value,
    }
}

/// REST's filters that are not fields of the entity.
fn further_filters(entity: Entity) -> Vec<(&'static str, Value)> {
    let (text, flag) = (|| filter(Kind::Text), || filter(Kind::Flag));
    let tags = || json!({"type": "array", "items": text()});
    let variables = || {
        let value = json!({"type": "string", "description": JSON_TEXT});
        let variable = json!({
            "type": "object",
            "properties": {"name": text(), "value": value},
            "required": ["name", "value"],
        });
        json!({"type": "array", "items": variable})
    };
    match entity {
        Entity::ProcessInstance => vec![
            ("variables", variables()),
            ("tags", tags()),
            ("elementId", text()),
            ("elementName", text()),
            (
                "elementInstanceState",
                filter(Kind::Choice(ELEMENT_INSTANCE_STATE)),
            ),
            ("hasElementInstanceIncident", flag()),
            ("hasRetriesLeft", flag()),
            ("errorMessage", text()),
            ("incidentCause", text()),
            ("incidentCreationTime", filter(Kind::Instant)),
            ("incidentErrorHashCode", filter(Kind::Number)),
            ("batchOperationId", text()),
            ("batchOperationKey", text()),
        ],
        Entity::Incident => vec![
            ("variables", variables()),
            ("elementName", text()),
            ("businessId", text()),
            ("processDefinitionName", text()),
        ],
        Entity::UserTask => vec![
            ("processInstanceVariables", variables()),
            ("localVariables", variables()),
            ("tags", tags()),
            ("candidateGroup", text()),
            ("candidateUser", text()),
            ("processDefinitionName", text()),
            ("isSuspended", flag()),
        ],
        Entity::Variable => vec![("isTruncated", flag())],
        _ => Vec::new(),
    }
}
