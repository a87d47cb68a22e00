//! Compares PostgreSQL's rows with the results of the search API, field by field.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::work::call;
use crate::common::Place;
use crate::sinks::Postgres;

/// Each table, and the field that identifies a row.
const TABLES: [(&str, &str); 10] = [
    ("process_definition", "processDefinitionKey"),
    ("decision_requirements", "decisionRequirementsKey"),
    ("decision_definition", "decisionDefinitionKey"),
    ("process_instance", "processInstanceKey"),
    ("element_instance", "elementInstanceKey"),
    ("variable", "variableKey"),
    ("job", "jobKey"),
    ("incident", "incidentKey"),
    ("user_task", "userTaskKey"),
    ("decision_instance", "decisionEvaluationInstanceKey"),
];

/// Fields of the API that the index does not store for these rows.
const WITHOUT_COLUMN: [&str; 8] = [
    "formerProcessInstanceKey",
    "successorProcessInstanceKey",
    "rewindDate",
    "rewindState",
    "backoffEndTime",
    "isTruncated",
    "metadata",
    "isSuspended",
];

/// Returns the number of rows, or the first difference in each table.
pub fn compare(postgres: &Postgres, place: &Place) -> Result<usize, String> {
    let results = TABLES.map(|(table, key)| {
        compare_table(postgres, place, table, key).map_err(|error| format!("{table}: {error}\n"))
    });
    let errors = String::from_iter(results.iter().filter_map(|one| one.clone().err()));
    errors
        .is_empty()
        .then(|| results.iter().flatten().sum())
        .ok_or(errors)
}

fn compare_table(
    postgres: &Postgres,
    place: &Place,
    table: &str,
    key: &str,
) -> Result<usize, String> {
    let rows = postgres.rows(&format!("SELECT * FROM skep.{table}"))?;
    let count = rows.len();
    let mut rows = BTreeMap::from_iter(rows.iter().map(|row| (text(&row[column(key)]), row)));
    if count == 0 || count != rows.len() {
        return Err(format!("{count} rows with {} keys", rows.len()));
    }
    for item in search(place, table)? {
        let row = rows
            .remove(&text(&item[key]))
            .ok_or_else(|| format!("no row for {item}"))?;
        let differing = item.as_object().unwrap().iter().filter(|(field, value)| {
            match row.get(column(field)) {
                Some(cell) => !is_equal(field, value, cell),
                None => !WITHOUT_COLUMN.contains(&field.as_str()),
            }
        });
        let differing = Vec::from_iter(differing);
        if !differing.is_empty() {
            return Err(format!("the API has {differing:?} for {row}"));
        }
    }
    rows.pop_first()
        .map_or(Ok(count), |(_, row)| Err(format!("the API lacks {row}")))
}

fn search(place: &Place, table: &str) -> Result<Vec<Value>, String> {
    let path = format!("{}s/search", table.trim_end_matches('s').replace('_', "-"));
    let (mut items, mut query) = (Vec::new(), json!({"page": {"limit": 1000}}));
    loop {
        let mut page = call(place, "POST", &path, &query)?;
        let more = page["items"].as_array_mut().unwrap();
        if more.is_empty() {
            return Ok(items);
        }
        items.append(more);
        query["page"]["after"] = page["page"]["endCursor"].take();
    }
}

fn is_equal(field: &str, value: &Value, cell: &Value) -> bool {
    let time = |value: &Value| value.as_str()?.parse::<Timestamp>().ok();
    match (value.as_str(), field) {
        (Some(json), "value" | "result") => {
            serde_json::from_str::<Value>(json).is_ok_and(|value| value == *cell)
        }
        (Some("-1"), _) if field.ends_with("Key") => cell.is_null(),
        (Some(key), _) if field.ends_with("Key") => key == text(cell),
        _ => value == cell || time(value).is_some_and(|at| time(cell) == Some(at)),
    }
}

fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

fn column(field: &str) -> String {
    let letters = field.chars().flat_map(|c| {
        [
            c.is_uppercase().then_some('_'),
            Some(c.to_ascii_lowercase()),
        ]
    });
    letters.flatten().collect()
}
