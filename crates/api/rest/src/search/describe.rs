//! Describes entities and searches for the API's description, from the tables of their fields.

use serde_json::{Map, Value, json};
use skep_query::{Entity, Kind};

use crate::shape::Schemas;

/// Text.
pub fn text() -> Value {
    json!({"type": "string"})
}

/// `process-instances` gives `ProcessInstances`.
fn name_of(entity: Entity) -> String {
    let words = entity.schema().name.split('-');
    let capital = |word: &str| {
        let (first, rest) = word.split_at(1);
        first.to_uppercase() + rest
    };
    words.map(capital).collect()
}

fn named(schemas: &mut Schemas, name: String, schema: Value) -> Value {
    let reference = json!({"$ref": format!("#/components/schemas/{name}")});
    schemas.0.entry(name).or_insert(schema);
    reference
}

/// A value of a field.
pub fn value(kind: Kind) -> Value {
    match kind {
        Kind::Key => json!({"type": "string", "pattern": "^-?[0-9]+$"}),
        Kind::Number => json!({"type": "integer"}),
        Kind::Flag => json!({"type": "boolean"}),
        Kind::Instant => json!({"type": "string", "format": "date-time"}),
        Kind::Choice(names) => json!({"type": "string", "enum": names}),
        Kind::Text => text(),
        Kind::Texts => json!({"type": "array"}),
        Kind::Json => json!({"type": "object"}),
    }
}

/// An entity as answers have it.
pub fn entity(schemas: &mut Schemas, of: Entity) -> Value {
    let fields = of.schema().fields.iter().filter(|field| field.answered);
    let mut properties = Map::new();
    for field in fields {
        let mut schema = value(field.kind);
        if field.nullable {
            schema = json!({"anyOf": [schema, {"type": "null"}]});
        }
        properties.insert(field.name.to_owned(), schema);
    }
    let required: Vec<&String> = properties.keys().collect();
    let schema = json!({"type": "object", "required": required, "properties": properties});
    named(schemas, name_of(of) + "Item", schema)
}

/// A page of entities.
pub fn page(schemas: &mut Schemas, of: Entity) -> Value {
    let item = entity(schemas, of);
    let schema = page_of(schemas, &item);
    named(schemas, name_of(of) + "Page", schema)
}

/// A page of items with this schema.
pub fn page_of(schemas: &mut Schemas, item: &Value) -> Value {
    let cursor = json!({"anyOf": [text(), {"type": "null"}]});
    let about = json!({
        "type": "object",
        "required": ["totalItems", "hasMoreTotalItems", "startCursor", "endCursor"],
        "properties": {
            "totalItems": {"type": "integer"},
            "hasMoreTotalItems": {"type": "boolean"},
            "startCursor": cursor,
            "endCursor": cursor,
        },
    });
    let about = named(schemas, "Page".to_owned(), about);
    json!({
        "type": "object",
        "required": ["items", "page"],
        "properties": {"items": {"type": "array", "items": item}, "page": about},
    })
}

/// The body of a search.
pub fn request(schemas: &mut Schemas, of: Entity) -> Value {
    let fields = of.schema().fields.iter();
    let filters = fields.clone().filter_map(|field| {
        let operators = Vec::from_iter(field.filter?.operators()).join(", ");
        let about = format!("A value, or an object with {operators}");
        Some((field.name.to_owned(), json!({ "description": about })))
    });
    let filters: Map<String, Value> = filters.collect();
    let sortable = fields
        .filter(|field| field.sortable)
        .map(|field| field.name);
    let schema = request_of(&filters, &Vec::from_iter(sortable));
    named(schemas, name_of(of) + "Search", schema)
}

/// The body of a search with these filters and sort fields.
pub fn request_of(filters: &Map<String, Value>, sortable: &[&str]) -> Value {
    let order = json!({"type": "string", "enum": ["ASC", "DESC"]});
    let sort = json!({"field": {"type": "string", "enum": sortable}, "order": order});
    let page = json!({
        "from": {"type": "integer"}, "limit": {"type": "integer"}, "after": text(), "before": text(),
    });
    json!({
        "type": "object",
        "properties": {
            "filter": {"type": "object", "properties": filters},
            "sort": {"type": "array", "items": {"type": "object", "properties": sort}},
            "page": {"type": "object", "properties": page},
        },
    })
}
