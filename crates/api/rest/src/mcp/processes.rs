//! Processes as tools: one for each message start event with the property `io.camunda.tool:name`.
//!
//! A tool's name ends with the key of the event's subscription. A new version of the process has
//! another, so a client never calls it with the description of the old one.

use axum::http::{Method, StatusCode};
use serde_json::{Value, json};
use skep_gateway::limits::{
    MCP_DESCRIPTION_CHARS_MAX, MCP_TOOL_NAME_CHARS_MAX, MCP_TOOLS_PER_PAGE,
};

use super::api::{Api, Endpoint, Input};
use super::arguments::{Members, invalid};
use super::message::{Output, ToolError};
use crate::problem::Problem;

const SEARCH: Endpoint = Endpoint(Method::POST, "/message-subscriptions/search");
const CORRELATE: Endpoint = Endpoint(Method::POST, "/messages/correlation");

const BUSINESS_ID: &str = "businessId";

/// The properties that make up a description, each with its heading.
const SECTIONS: [(&str, &str); 5] = [
    ("io.camunda.tool:purpose", ""),
    ("io.camunda.tool:inputs", "## Inputs\n"),
    ("io.camunda.tool:when_to_use", "## When to use\n"),
    ("io.camunda.tool:when_not_to_use", "## When not to use\n"),
    ("io.camunda.tool:results", "## Results\n"),
];

/// A part of the list of tools.
pub struct Page {
    pub tools: Vec<Value>,
    pub next_cursor: Option<String>,
}

/// The tools whose subscriptions the caller may read.
pub async fn list(api: &Api<'_>, cursor: Option<String>) -> Result<Page, ToolError> {
    let search = json!({
        "filter": {
            "messageSubscriptionType": "START_EVENT",
            "messageSubscriptionState": {"$neq": "DELETED"},
            "toolName": {"$exists": true},
        },
        "page": {"limit": MCP_TOOLS_PER_PAGE, "after": cursor},
    });
    let found = api.fetch(&SEARCH, Input::body(search.to_string())).await?;
    let items = found["items"].as_array().into_iter().flatten();
    let tools = Vec::from_iter(items.map(describe));
    // A short page may have ended at its size limit, so only an empty one ends a longer list.
    let is_last = tools.is_empty() || found["page"]["totalItems"] == tools.len();
    let end = found["page"]["endCursor"].as_str().filter(|_| !is_last);
    Ok(Page {
        next_cursor: end.map(str::to_owned),
        tools,
    })
}

fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object[field].as_str().unwrap_or_default()
}

/// `NAME_KEY`, as providers of models accept it: they refuse all tools if one name is invalid.
fn name_of(subscription: &Value) -> String {
    let key = text(subscription, "messageSubscriptionKey");
    let is_valid = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
    let letters = text(subscription, "toolName").chars();
    let letters = letters.map(|letter| if is_valid(letter) { letter } else { '_' });
    let room = MCP_TOOL_NAME_CHARS_MAX.saturating_sub(key.len() + 1);
    format!("{}_{key}", String::from_iter(letters.take(room)))
}

fn truncated(mut text: String, chars_max: usize) -> String {
    if let Some((end, _)) = text.char_indices().nth(chars_max) {
        text.truncate(end);
        text.push_str(" [truncated]");
    }
    text
}

fn describe(subscription: &Value) -> Value {
    let sections = SECTIONS.iter().filter_map(|(property, heading)| {
        let section = text(&subscription["toolProperties"], property).trim();
        (!section.is_empty()).then(|| format!("{heading}{section}"))
    });
    let description = Vec::from_iter(sections).join("\n\n");
    let mut description = truncated(description, MCP_DESCRIPTION_CHARS_MAX);
    // Several tenants of the caller may have the same process.
    let tenant = text(subscription, "tenantId");
    if tenant != skep_protocol::Tenant::DEFAULT_ID {
        description.push_str(&format!("\n\n## Tenant\n{tenant}"));
    }
    let title = text(subscription, "toolName").to_owned();
    let about = "An optional business id for the instance. All other arguments become variables.";
    json!({
        "name": name_of(subscription),
        "title": truncated(title, MCP_TOOL_NAME_CHARS_MAX),
        "description": description.trim_start(),
        "inputSchema": {
            "type": "object",
            "properties": {BUSINESS_ID: {"type": "string", "description": about}},
            "additionalProperties": true,
        },
        "outputSchema": {
            "type": "object",
            "properties": {"processInstanceKey": {"type": "string"}},
            "required": ["processInstanceKey"],
        },
        "annotations": {"readOnlyHint": false},
    })
}

/// Starts the process of a tool; `None` if the caller can see no such tool.
pub async fn call(api: &Api<'_>, name: &str, arguments: &str) -> Result<Option<Output>, ToolError> {
    let Some(Ok(key)) = name.rsplit_once('_').map(|(_, key)| key.parse::<i64>()) else {
        return Ok(None);
    };
    let search = json!({"filter": {
        "messageSubscriptionKey": key,
        "messageSubscriptionType": "START_EVENT",
        "toolName": {"$exists": true},
    }});
    let found = api.fetch(&SEARCH, Input::body(search.to_string())).await?;
    let Some(subscription) = found["items"].get(0).filter(|it| name_of(it) == name) else {
        return Ok(None);
    };
    if subscription["messageSubscriptionState"] == "DELETED" {
        return Err(Problem::not_found(format!(
            "The process of the tool '{name}' was replaced or deleted. List the tools again."
        ))
        .into());
    }
    check_unshared(api, subscription).await?;
    let mut variables = Members::of_arguments(arguments)?;
    let business_id = variables.0.remove(BUSINESS_ID).unwrap_or("null");
    let business_id: Option<String> =
        serde_json::from_str(business_id).map_err(|_| invalid(BUSINESS_ID, "must be a string"))?;
    let message = json!({
        "name": subscription["messageName"],
        "tenantId": subscription["tenantId"],
        // It spreads calls over the partitions, and no running instance waits for it.
        "correlationKey": format!("{:032x}", rand::random::<u128>()),
        BUSINESS_ID: business_id,
    });
    let (message, variables) = (message.to_string(), variables.to_json());
    let mut message = Members::of_arguments(&message)?;
    message.0.insert("variables".to_owned(), &variables);
    match api.send(&CORRELATE, Input::body(message.to_json())).await {
// The engine speaks of a correlation key that the caller has never seen.
Err(error) if error.status() == StatusCode::NOT_FOUND => Err(Problem::not_found(format!(
"The tool '{name}' has started no instance. If business ids are unique, another instance may have this one; otherwise list the tools again."
)).into()),
correlated => Ok(Some(Output::Structured(correlated?))),
}
}

/// A message that starts several processes would return the instance of any of them.
async fn check_unshared(api: &Api<'_>, subscription: &Value) -> Result<(), ToolError> {
    let search = json!({"filter": {
    "messageName": subscription["messageName"],
    "tenantId": subscription["tenantId"],
    "messageSubscriptionType": "START_EVENT",
    "messageSubscriptionState": {"$neq": "DELETED"},
    }});
    let found = api.fetch(&SEARCH, Input::body(search.to_string())).await?;
    let mut all = found["items"].as_array().into_iter().flatten();
    let Some(other) =
        all.find(|it| it["processDefinitionId"] != subscription["processDefinitionId"])
    else {
        return Ok(());
    };
    let (message, process) = (
        text(other, "messageName"),
        text(other, "processDefinitionId"),
    );
    let detail = format!(
        "The message '{message}' of this tool also starts the process '{process}', so nothing was started. Give the tool's start event a message name of its own."
    );
    Err(Problem::of_http(StatusCode::CONFLICT, detail).into())
}
