//! Whether rows that followed a log agree with rows that were made from the state at its end.
//!
//! **Absent on purpose**: what the state does not have, such as dates and everything that has ended.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json, json};
use skep_query::{Column, Entity, Kind};

use crate::{IndexError, Rows};

/// What a partition's state can tell about.
const ENTITIES: [Entity; 10] = [
    Entity::ProcessDefinition,
    Entity::ProcessInstance,
    Entity::ElementInstance,
    Entity::Variable,
    Entity::Job,
    Entity::Incident,
    Entity::WaitState,
    Entity::MessageSubscription,
    Entity::Timer,
    Entity::RetryBackoff,
];

/// The first difference between what two indexes say exists now, in words; `None` if they agree.
///
/// # Errors
/// If rows cannot be read.
pub fn difference(followed: &mut Rows, state: &mut Rows) -> Result<Option<String>, IndexError> {
    for entity in ENTITIES {
        let (rows, expected) = (existing(followed, entity)?, existing(state, entity)?);
        let keys: BTreeSet<&i64> = rows.keys().chain(expected.keys()).collect();
        for key in keys {
            let (row, expected) = (rows.get(key), expected.get(key));
            if row != expected {
                let shown = |row: Option<&Json>| row.map_or("nothing".to_owned(), Json::to_string);
                return Ok(Some(format!(
                    "{entity:?} {key} is {}, and in the state {}",
                    shown(row),
                    shown(expected)
                )));
            }
        }
    }
    Ok(None)
}

/// The values of a row by name, without those that it does not have; null if there is no row.
///
/// # Errors
/// If rows cannot be read.
pub fn row(rows: &mut Rows, entity: Entity, key: i64) -> Result<Json, IndexError> {
    let Some(row) = rows.get(entity, key)? else {
        return Ok(Json::Null);
    };
    let mut values = Map::new();
    for (index, field) in entity.schema().fields.iter().enumerate() {
        let column = Column(index as u8);
        let value = match field.kind {
            _ if entity.stamp() == Some(column) => None,
            Kind::Choice(names) => row
                .number(column)
                .map(|number| json!(names.get(number as usize))),
            kind if kind.is_number() => row.number(column).map(|number| json!(number)),
            _ => row.text(column).map(|text| json!(text)),
        };
        if let Some(value) = value {
            values.insert(field.name.to_owned(), value);
        }
    }
    Ok(Json::Object(values))
}

/// The rows that are about something that exists, by key.
fn existing(rows: &mut Rows, entity: Entity) -> Result<BTreeMap<i64, Json>, IndexError> {
    let waiting: BTreeSet<i64> = rows.keys(Entity::WaitState)?.into_iter().collect();
    let mut found = BTreeMap::new();
    for key in rows.keys(entity)? {
        let row = row(rows, entity, key)?;
        let exists = match entity {
            Entity::Job | Entity::MessageSubscription => waiting.contains(&key),
            Entity::Variable => is_active(rows, row["scopeKey"].as_i64().unwrap_or_default())?,
            _ => row.get("state").is_none_or(goes_on),
        };
        if exists {
            found.insert(key, without_history(entity, row));
        }
    }
    Ok(found)
}

fn is_active(rows: &mut Rows, scope: i64) -> Result<bool, IndexError> {
    Ok(
        goes_on(&row(rows, Entity::ProcessInstance, scope)?["state"])
            || goes_on(&row(rows, Entity::ElementInstance, scope)?["state"]),
    )
}

fn goes_on(state: &Json) -> bool {
    state == "ACTIVE" || state == "SUSPENDED"
}

/// Leaves out fields that the state does not have, or has only of the last event.
fn without_history(entity: Entity, mut row: Json) -> Json {
    let unknown: &[&str] = match entity {
        Entity::ProcessInstance => &["startDate", "suspendedDate", "retryItem"],
        Entity::ElementInstance => &["startDate", "retryItem", "firstElementId"],
        Entity::Variable => &["setAt"],
        Entity::Incident => &["creationTime"],
        Entity::MessageSubscription => &["messageSubscriptionState", "lastUpdatedDate"],
        Entity::Job => &[
            "state",
            "creationTime",
            "lastUpdateTime",
            "endTime",
            "hasFailedWithRetriesLeft",
            "worker",
            "errorCode",
            "errorMessage",
        ],
        _ => &[],
    };
    if let Some(fields) = row.as_object_mut() {
        fields.retain(|name, _| !unknown.contains(&name.as_str()));
    }
    row
}
