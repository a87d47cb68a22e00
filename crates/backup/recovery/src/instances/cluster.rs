//! The running cluster, and the searches in its index.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use serde_json::{Value, json};
use skep_admin::instances::{Current, Filter};
use skep_protocol::{Key, Tenant};
use skep_query::Entity;

use super::limits::PAGE;
use crate::past::PastError;

pub(super) const BAD_REQUEST: u16 = 400;
pub(super) const FORBIDDEN: u16 = 403;
pub(super) const NOT_FOUND: u16 = 404;
pub(super) const CONFLICT: u16 = 409;

/// An encoded `PastInstance` for the partition of a key, or a command that restores an input.
pub struct Submission {
    /// Selects the partition.
    pub key: Key,
    /// The tenant of the instance.
    pub tenant: Tenant,
    /// The encoded instance.
    pub content: Vec<u8>,
    /// The version of the format that it needs. A cluster that lacks it must refuse it with status
    /// 400.
    pub version: u32,
    /// Whether to change nothing.
    pub is_dry_run: bool,
}

/// The rejection of a request.
#[derive(Debug)]
pub struct Refusal {
    /// The status as in the REST API.
    pub status: u16,
    /// The reason.
    pub detail: String,
}

impl From<Refusal> for PastError {
    fn from(refusal: Refusal) -> PastError {
        match refusal.status {
            502..=504 => PastError::Unreachable(refusal.detail),
            _ => PastError::Rejected(refusal.detail),
        }
    }
}

/// The key of the new instance; `None` in a dry run.
pub type Submitted = Result<Option<Key>, Refusal>;

/// The cluster into which instances are restored.
pub trait Cluster: Send + Sync {
    /// Returns one page. Query and page are those of the REST API.
    fn search(&self, entity: Entity, query: Value) -> BoxFuture<'_, Result<Value, PastError>>;

    /// Sends an instance to its partition.
    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<Submitted, PastError>>;
}

/// Visits the matching rows while the visitor returns true.
async fn each_row(
    cluster: &dyn Cluster,
    entity: Entity,
    filter: &Value,
    visit: &mut impl FnMut(&Value) -> bool,
) -> Result<(), PastError> {
    let mut query = json!({"filter": filter, "page": {"limit": PAGE}});
    loop {
        let page = cluster.search(entity, query.clone()).await?;
        let rows = page["items"].as_array().map_or(&[][..], Vec::as_slice);
        let cursor = page["page"]["endCursor"].as_str();
        if rows.is_empty() || !rows.iter().all(&mut *visit) || cursor.is_none() {
            return Ok(());
        }
        query["page"]["after"] = json!(cursor);
    }
}

/// Visits the rows in which a field has one of the values.
pub(super) async fn rows_with(
    cluster: &dyn Cluster,
    entity: Entity,
    field: &str,
    values: &[String],
    visit: &mut impl FnMut(&Value),
) -> Result<(), PastError> {
    for values in values.chunks(PAGE) {
        let mut visit = |row: &Value| {
            visit(row);
            true
        };
        each_row(
            cluster,
            entity,
            &json!({field: {"$in": values}}),
            &mut visit,
        )
        .await?;
    }
    Ok(())
}

/// A key in a row; [`Key::NONE`] if it is null.
pub(super) fn key_in(row: &Value, field: &str) -> Key {
    text_in(row, field).parse().map_or(Key::NONE, Key)
}

/// A text in a row; empty if it is null.
pub(super) fn text_in<'a>(row: &'a Value, field: &str) -> &'a str {
    row[field].as_str().unwrap_or_default()
}

/// A date of the index in epoch milliseconds.
pub(super) fn millis(date: &str) -> Option<i64> {
    Some(date.parse::<jiff::Timestamp>().ok()?.as_millisecond())
}

pub(super) fn current_in(row: &Value) -> (Key, Current) {
    let current = Current {
        state: text_in(row, "state").to_owned(),
        start_date: text_in(row, "startDate").to_owned(),
        end_date: row["endDate"].as_str().map(str::to_owned),
    };
    (key_in(row, "processInstanceKey"), current)
}

/// The rows of the process instances with these keys.
pub(crate) async fn current_of(
    cluster: &dyn Cluster,
    keys: &[String],
) -> Result<BTreeMap<Key, Current>, PastError> {
    let mut found = BTreeMap::new();
    let mut add = |row: &Value| found.extend([current_in(row)]);
    rows_with(
        cluster,
        Entity::ProcessInstance,
        "processInstanceKey",
        keys,
        &mut add,
    )
    .await?;
    Ok(found)
}

/// The root instances that match a filter now. More than `limit` are an error.
pub(super) async fn matching(
    cluster: &dyn Cluster,
    wanted: &Filter,
    limit: usize,
) -> Result<BTreeMap<Key, Current>, PastError> {
    let mut filter = json!({"parentProcessInstanceKey": {"$exists": false}});
    if let Some(process) = &wanted.process_definition_id {
        filter["processDefinitionId"] = json!({"$like": process});
    }
    if let Some(tenant) = &wanted.tenant_id {
        filter["tenantId"] = json!(tenant);
    }
    if !wanted.variables.is_empty() {
        let variables = wanted.variables.iter();
        filter["variables"] = variables
            .map(|one| json!({"name": one.name, "value": condition_of_json(&one.value)}))
            .collect();
    }
    if let Some(state) = &wanted.state {
        filter["state"] = json!(state);
    }
    if let Some(since) = &wanted.ended_since {
        filter["endDate"] = json!({"$gte": since});
    }
    let mut found = BTreeMap::new();
    let mut add = |row: &Value| {
        found.extend([current_in(row)]);
        found.len() <= limit
    };
    each_row(cluster, Entity::ProcessInstance, &filter, &mut add).await?;
    match found.len() > limit {
        true => Err(PastError::Invalid(format!(
            "more than {limit} instances match. Use a narrower filter"
        ))),
        false => Ok(found),
    }
}

/// The condition for the JSON of a variable. `4711` is both a number and a text.
pub fn condition_of_json(typed: &str) -> Value {
    if typed == "*" {
        return json!({"$exists": true});
    }
    let text = Value::from(typed).to_string();
    if typed.contains(['*', '?']) {
        // In a pattern, a backslash makes the next character an ordinary one.
        return json!({"$like": text.replace('\\', "\\\\")});
    }
    match serde_json::from_str::<Value>(typed) {
        // Writing the parsed value again would round long numbers.
        Ok(_) => json!({"$in": [skep_query::json::compact_json(typed.trim()), text]}),
        Err(_) => json!(text),
    }
}
