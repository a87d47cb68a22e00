//! Statistics of elements, process instances, subscriptions and incidents: numbers of rows, which
//! the indexes count.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};
use skep_query::{
    Condition, Entity, Group, ListRequest, Relation, SearchRequest, Summarize, Summary, Test, Value,
};

use super::ask::Indexes;
use super::ask::counted;
use super::subscriptions::is_open_subscription;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

type Rows = Vec<Map<String, Json>>;

const WITH_INCIDENT: &str = "activeInstancesWithIncidentCount";
const WITHOUT_INCIDENT: &str = "activeInstancesWithoutIncidentCount";
const WITH_OWN_INCIDENT: &str = "activeInstancesWithOwnIncidentCount";
const SUSPENDED: &str = "suspendedInstancesCount";
const COUNTS: [&str; 4] = [
    WITHOUT_INCIDENT,
    WITH_INCIDENT,
    WITH_OWN_INCIDENT,
    SUSPENDED,
];
const INSTANCE: &str = "processInstanceKey";
const WITH_ERROR: &str = "activeInstancesWithErrorCount";

fn object(json: Json) -> Map<String, Json> {
    match json {
        Json::Object(object) => object,
        _ => Map::new(),
    }
}

fn text(value: &Value) -> Json {
    value.text().map_or(Json::Null, Json::from)
}

fn key(value: &Value) -> Json {
    value
        .number()
        .map_or(Json::Null, |key| Json::from(key.to_string()))
}

fn number(value: &Value) -> Json {
    value.number().map_or(Json::Null, Json::from)
}

/// Counts the elements of a process instance by their states.
pub async fn get_element_statistics(call: Call) -> Answered {
    let instance = Condition::is("processInstanceKey", call.key()?);
    by_element(&call.indexes, instance).await
}

/// Counts the elements of a process definition's instances by their states. The filter is one for
/// process instances.
pub async fn get_definition_element_statistics(call: Call) -> Answered {
    let request = SearchRequest::read(Entity::ProcessInstance, &call.body)?;
    if request.order != skep_query::Order::default() {
        let detail = "Element statistics have no pages and no order. Remove page and sort.";
        return Err(Problem::invalid_argument(detail));
    }
    let mut condition = Condition::is("processDefinitionKey", call.key()?);
    if !request.condition.is_everything() {
        let instance = "processInstanceKey";
        let relation = Relation::new(Entity::ProcessInstance, instance, instance);
        let related = Condition::Related(relation, Box::new(request.condition));
        condition = condition.and(related);
    }
    by_element(&call.indexes, condition).await
}

/// Leaves out what a rewind has taken back.
pub(super) fn is_not_rewound() -> Condition {
    !Condition::Field("rewindState".to_owned(), Test::Exists)
}

async fn by_element(indexes: &Indexes, condition: Condition) -> Answered {
    let entity = Entity::ElementInstance;
    let condition = (condition.and(!Condition::is("type", "PROCESS"))).and(is_not_rewound());
    let by = ["elementId", "state", "hasIncident"];
    let mut elements: BTreeMap<String, [u64; 4]> = BTreeMap::new();
    for group in indexes
        .count(entity, counted(entity, condition, &by))
        .await?
    {
        let [Value::Text(id), state, has_incident] = &group.values[..] else {
            continue;
        };
        let place = match (state.text(), has_incident.number()) {
            (Some("ACTIVE"), Some(1)) => 3,
            (Some("ACTIVE"), _) => 0,
            (Some("COMPLETED"), _) => 1,
            _ => 2,
        };
        elements.entry(id.clone()).or_default()[place] += group.count;
    }
    let item = |(id, [active, completed, canceled, incidents]): (String, [u64; 4])| json!({"elementId": id, "active": active, "completed": completed, "canceled": canceled, "incidents": incidents});
    let items: Vec<Json> = elements.into_iter().map(item).collect();
    Ok(Reply::Json(json!({ "items": items }).to_string()))
}

/// Counts the elements at which a process instance waits.
pub async fn get_wait_state_statistics(call: Call) -> Answered {
    let entity = Entity::WaitState;
    let condition = Condition::is("processInstanceKey", call.key()?);
    let count = counted(entity, condition, &["elementId"]);
    let groups = call.indexes.count(entity, count).await?;
    let item =
        |group: &Group| json!({"elementId": text(&group.values[0]), "waitingCount": group.count});
    let items: Vec<Json> = groups.iter().map(item).collect();
    Ok(Reply::Json(json!({ "items": items }).to_string()))
}

/// The [`COUNTS`] of each process definition that has running instances.
async fn running(
    indexes: &Indexes,
    condition: Condition,
) -> Result<BTreeMap<Vec<Value>, [u64; 4]>, Problem> {
    let entity = Entity::ProcessInstance;
    let by = [
        "processDefinitionId",
        "tenantId",
        "processDefinitionVersion",
        "processDefinitionKey",
        "processDefinitionName",
    ];
    let active = || Condition::is("state", "ACTIVE");
    let stuck = || Condition::is("hasIncident", 1);
    let own = Relation::new(Entity::Incident, INSTANCE, INSTANCE);
    let kinds = [
        active().and(Condition::is("hasIncident", 0)),
        active().and(stuck()),
        active()
            .and(stuck())
            .and(Condition::Related(own, Box::new(active()))),
        Condition::is("state", "SUSPENDED"),
    ];
    let mut all: BTreeMap<Vec<Value>, [u64; 4]> = BTreeMap::new();
    for (place, kind) in kinds.into_iter().enumerate() {
        let count = counted(entity, kind.and(condition.clone()), &by);
        for group in indexes.count(entity, count).await? {
            all.entry(group.values).or_default()[place] = group.count;
        }
    }
    // Incidents may have been raised between two counts.
    for [_, with_incident, with_own, _] in all.values_mut() {
        *with_own = (*with_own).min(*with_incident);
    }
    Ok(all)
}

/// Counts the running instances of each process, over its versions.
pub async fn get_process_statistics(call: Call) -> Answered {
    let sortable = [&["processDefinitionId"][..], &COUNTS].concat();
    let request = ListRequest::read(&call.body, &sortable)?;
    let condition = request.condition(Entity::ProcessInstance, &[])?;
    let mut rows: Rows = Vec::new();
    // The versions of a process follow one another.
    for (values, counts) in running(&call.indexes, condition).await? {
        let (id, tenant) = (text(&values[0]), text(&values[1]));
        let earlier =
            rows.pop_if(|row| row["processDefinitionId"] == id && row["tenantId"] == tenant);
        let latest = object(json!({
            "processDefinitionId": id,
            "tenantId": tenant,
            "latestProcessDefinitionName": text(&values[4]),
            "hasMultipleVersions": earlier.is_some(),
        }));
        let mut row = earlier.unwrap_or_default();
        row.extend(latest);
        rows.push(add_counts(row, counts));
    }
    Ok(Reply::Json(request.page(rows)?))
}

fn add_counts(mut row: Map<String, Json>, counts: [u64; 4]) -> Map<String, Json> {
    for (field, count) in COUNTS.into_iter().zip(counts) {
        let sum = row.get(field).and_then(Json::as_u64).unwrap_or(0) + count;
        row.insert(field.to_owned(), sum.into());
    }
    row
}

/// Counts the running instances of each version of a process.
pub async fn get_version_statistics(call: Call) -> Answered {
    let sortable = [
        "processDefinitionId",
        "processDefinitionKey",
        "processDefinitionName",
        "processDefinitionVersion",
    ];
    let request = ListRequest::read(&call.body, &[sortable, COUNTS].concat())?;
    let condition = request.condition(Entity::ProcessInstance, &[])?;
    if !condition.names("processDefinitionId") {
        return Err(Problem::invalid_argument(
            "No processDefinitionId provided.",
        ));
    }
    let running = running(&call.indexes, condition).await?;
    let row = |(values, counts): (Vec<Value>, [u64; 4])| {
        let row = json!({
            "processDefinitionId": text(&values[0]),
            "processDefinitionKey": key(&values[3]),
            "processDefinitionName": text(&values[4]),
            "processDefinitionVersion": number(&values[2]),
            "tenantId": text(&values[1]),
        });
        add_counts(object(row), counts)
    };
    Ok(Reply::Json(
        request.page(running.into_iter().map(row).collect())?,
    ))
}

/// Counts the open subscriptions for messages of each process definition.
pub async fn get_message_subscription_statistics(call: Call) -> Answered {
    let entity = Entity::MessageSubscription;
    let request = ListRequest::read(&call.body, &[])?;
    let condition = request.condition(entity, &[])?.and(is_open_subscription());
    let instance = "processInstanceKey";
    let relation = Relation::new(entity, instance, instance);
    let waiting = Condition::Related(relation, Box::new(condition.clone()));
    let waiting = counted(Entity::ProcessInstance, waiting, &["processDefinitionKey"]);
    let waiting = call.indexes.count(Entity::ProcessInstance, waiting).await?;
    let waiting = waiting
        .into_iter()
        .map(|mut one| (one.values.remove(0), one.count));
    let waiting: BTreeMap<Value, u64> = waiting.collect();
    let by = ["processDefinitionId", "processDefinitionKey", "tenantId"];
    let groups = counted(entity, condition, &by);
    let groups = call.indexes.count(entity, groups).await?;
    let row = |group: &Group| {
        let instances = waiting.get(&group.values[1]);
        object(json!({
            "processDefinitionId": text(&group.values[0]),
            "processDefinitionKey": key(&group.values[1]),
            "tenantId": text(&group.values[2]),
            "processInstancesWithActiveSubscriptions": instances.unwrap_or(&0),
            "activeSubscriptions": group.count,
        }))
    };
    Ok(Reply::Json(request.page(groups.iter().map(row).collect())?))
}

/// Counts the process instances with an open incident by its message.
pub async fn get_error_statistics(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &["errorMessage", WITH_ERROR])?;
    let entity = Entity::Incident;
    let open = Summarize {
        entity: entity.schema().name.to_owned(),
        condition: request
            .condition(entity, &[])?
            .and(Condition::is("state", "ACTIVE")),
        by: vec!["errorHashCode".to_owned(), "errorMessage".to_owned()],
        time: "creationTime".to_owned(),
        distinct: INSTANCE.to_owned(),
        names: Vec::new(),
    };
    let errors = call.indexes.summarize(entity, open).await?;
    let row = |error: Summary| {
        object(json!({
            "errorHashCode": number(&error.values[0]),
            "errorMessage": text(&error.values[1]),
            // With more instances than an index tells apart, incidents are counted instead.
            WITH_ERROR: error.distinct.unwrap_or(error.count),
        }))
    };
    let rows = errors.into_iter().map(row).collect();
    Ok(Reply::Json(request.page(rows)?))
}

/// Counts the process instances with open incidents of one message by process definition.
pub async fn get_error_statistics_by_definition(call: Call) -> Answered {
    let sortable = [WITH_ERROR, "processDefinitionKey", "tenantId"];
    let request = ListRequest::read(&call.body, &sortable)?;
    let condition = request.condition(Entity::Incident, &[])?;
    if !condition.names("errorHashCode") {
        return Err(Problem::invalid_argument("No errorHashCode provided."));
    }
    let (entity, instance) = (Entity::ProcessInstance, "processInstanceKey");
    let open = Condition::is("state", "ACTIVE").and(condition);
    let relation = Relation::new(Entity::Incident, instance, instance);
    let stuck = Condition::Related(relation, Box::new(open));
    let by = [
        "processDefinitionId",
        "processDefinitionKey",
        "tenantId",
        "processDefinitionName",
        "processDefinitionVersion",
    ];
    let groups = counted(entity, stuck, &by);
    let groups = call.indexes.count(entity, groups).await?;
    let row = |group: &Group| {
        let values = &group.values;
        let name = match &values[3] {
            Value::Null => &values[0],
            name => name,
        };
        object(json!({
            "processDefinitionId": text(&values[0]),
            "processDefinitionKey": key(&values[1]),
            "processDefinitionName": text(name),
            "processDefinitionVersion": number(&values[4]),
            "tenantId": text(&values[2]),
            WITH_ERROR: group.count,
        }))
    };
    Ok(Reply::Json(request.page(groups.iter().map(row).collect())?))
}
