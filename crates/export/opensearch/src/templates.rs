//! Names of indices, and their templates.
//!
//! A record's own fields always have the same JSON type, so they are mapped by that type, and a new
//! field needs no new template. Users' JSON is stored but not indexed.

use serde_json::{Map, Value, json};
use skep_config::{SearchConfig, SearchProduct};
use skep_protocol::ValueType;

use crate::error::Result;
use crate::limits::KEYWORD_CHARS_MAX;
use crate::server::Server;

/// Fields of a value whose structure users choose.
pub(crate) const USERS_JSON: &[&str] = &[
    "commandValue",
    "content",
    "customHeaders",
    "history",
    "limits",
    "metadata",
    "metrics",
    "resultValue",
    "systemPrompt",
    "toolCalls",
    "tools",
    "variables",
];

const ADVICE: &str = "If another template overlaps, change index.templatePriority; if the user may not manage templates, install them and set index.createTemplate to false";

/// The value type as it appears in names.
pub(crate) fn name_of(value_type: ValueType) -> String {
    in_names(value_type.name())
}

fn in_names(value_type: &str) -> String {
    value_type.to_lowercase().replace('_', "-")
}

/// The beginning of the names of a value type's indices.
pub(crate) fn stem(prefix: &str, value_type: &str) -> String {
    format!("{prefix}_{}_", in_names(value_type))
}

/// Whether the server lacks a template, as after a restore without the global state.
pub(crate) fn are_missing(
    server: &mut Server,
    config: &SearchConfig,
    version: &str,
) -> Result<bool> {
    if !config.creates_templates {
        return Ok(false);
    }
    let prefix = &config.prefix;
    let path = format!("_index_template/{prefix}_*_{version}?filter_path=index_templates.name");
    let answer = server.get(&path)?;
    if answer.status != 200 {
        return Ok(answer.status == 404);
    }
    let found: Value = answer.json()?;
    let found = found["index_templates"].as_array().into_iter().flatten();
    Ok(config.filter.value_types.iter().any(|value_type| {
        let name = format!("{}{version}", stem(prefix, value_type.name()));
        !found.clone().any(|template| template["name"] == name)
    }))
}

/// Creates or replaces the templates of the selected value types.
pub(crate) fn install(server: &mut Server, config: &SearchConfig, version: &str) -> Result<()> {
    let prefix = &config.prefix;
    let component = format!("{prefix}-{version}");
    let common = json!({"template": {"mappings": {"properties": common_fields()}}});
    server
        .put(&format!("_component_template/{component}"), &common)?
        .check(ADVICE)?;
    for value_type in &config.filter.value_types {
        let name = name_of(*value_type);
        let template = json!({
            "index_patterns": [format!("{prefix}_{name}_{version}_*")],
            "composed_of": [component],
            "priority": config.template_priority,
            "template": {
                "settings": settings(config, *value_type),
                "aliases": {format!("{prefix}-{name}"): {}},
                "mappings": value_mappings(),
            },
        });
        server
            .put(
                &format!("_index_template/{prefix}_{name}_{version}"),
                &template,
            )?
            .check(ADVICE)?;
    }
    Ok(())
}

fn settings(config: &SearchConfig, value_type: ValueType) -> Value {
    let is_large = matches!(value_type, ValueType::Job | ValueType::ProcessInstance);
    let mut settings = json!({
        "index.number_of_shards": config.shards.unwrap_or(if is_large { 5 } else { 1 }),
        "index.number_of_replicas": config.replicas,
    });
    if config.retention.is_enabled && config.product == SearchProduct::Elasticsearch {
        settings["index.lifecycle.name"] = json!(config.retention.policy);
    }
    settings
}

fn stored_only() -> Value {
    json!({"type": "object", "enabled": false})
}

fn common_fields() -> Map<String, Value> {
    let types: [(&str, &[&str]); 6] = [
        (
            "long",
            &[
                "position",
                "sourceRecordPosition",
                "key",
                "sequence",
                "operationReference",
            ],
        ),
        ("integer", &["partitionId", "recordVersion", "timeline"]),
        (
            "keyword",
            &[
                "recordType",
                "valueType",
                "intent",
                "rejectionType",
                "brokerVersion",
                "timelineId",
            ],
        ),
        ("date", &["timestamp"]),
        ("text", &["rejectionReason"]),
        ("boolean", &["reduced"]),
    ];
    let mut fields = Map::from_iter([("authorizations".to_owned(), stored_only())]);
    for (kind, names) in types {
        fields.extend(
            names
                .iter()
                .map(|name| ((*name).to_owned(), json!({"type": kind}))),
        );
    }
    fields
}

fn value_mappings() -> Value {
    let binary = json!({"type": "keyword", "index": false, "doc_values": false});
    let keyword = json!({"type": "keyword", "ignore_above": KEYWORD_CHARS_MAX});
    let rule = |name: &str, kind: &str, mapping: Value| json!({"match": name, "match_mapping_type": kind, "mapping": mapping});
    let fields = Map::from_iter(
        USERS_JSON
            .iter()
            .map(|name| ((*name).to_owned(), stored_only())),
    );
    json!({
        "dynamic": true,
        "date_detection": false,
        "dynamic_templates": [
            {"variables": rule("variables", "object", stored_only())},
            {"headers": rule("customHeaders", "object", stored_only())},
            {"resources": rule("resource", "string", binary.clone())},
            {"resource_texts": rule("resourceProp", "string", binary)},
            {"messages": rule("*Message", "string", json!({"type": "text"}))},
            {"names": rule("*", "string", keyword)},
        ],
        "properties": {"value": {"properties": fields}},
    })
}
