//! Statistics of incidents by their causes, which the indexes summarize.
//!
//! **Invariant**: the work of the gateway grows with the causes and the page, not with the
//! incidents.

mod merge;
mod messages;

use std::collections::HashMap;

use serde_json::{Map, Value as Json, json};
use skep_query::cause::SEPARATOR;
use skep_query::limits::NAMES_MAX;
use skep_query::{
    Condition, Entity, ListRequest, Relation, Summarize, Summary, Test, Value, shown_instant,
};

use super::{Answered, Call, Indexes, Reply};
use crate::problem::Problem;
use crate::shape::Schemas;

/// The query parameter that merges similar causes. It is off by default, because released clients
/// compare `cause` with that of an incident.
pub const MERGE: &str = "mergeSimilar";

const FIRST_SEEN: &str = "firstSeenTime";
const INCIDENTS: &str = "incidentCount";
const INSTANCES: &str = "processInstanceCount";
const FIRST: &str = "firstCreationTime";
const LAST: &str = "lastCreationTime";
/// Stands for the example until its row was read.
const EXAMPLE: &str = "example";

/// Groups incidents by their causes, the most frequent one first.
pub async fn get_cause_statistics(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &[INCIDENTS, INSTANCES, FIRST, LAST])?;
    let condition = request.condition(Entity::Incident, &[])?;
    let names = [
        "processDefinitionId",
        "elementId",
        "processLabel",
        "elementLabel",
    ];
    let mut causes = summarize(
        &call.indexes,
        condition.clone(),
        &["cause", "errorType"],
        &names,
    )
    .await?;
    let merged = match call.parameter(MERGE).as_deref() {
        None | Some("false") => merge::Merged::default(),
        Some("true") => merge::merge(&call.indexes, &mut causes).await?,
        Some(other) => {
            let text = format!("Expected {MERGE} to be true or false, but it is '{other}'");
            return Err(Problem::invalid_argument(text));
        }
    };
    // The number of a cause breaks ties, so that pages do not overlap.
    causes.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.values.cmp(&b.values)));
    let page = request.page(causes.iter().map(row).collect())?;
    let mut page: Json = serde_json::from_str(&page).unwrap_or_default();
    if let Some(causes) = page["items"].as_array_mut().filter(|all| !all.is_empty()) {
        messages::add(&call.indexes, &condition, causes, &merged.messages).await?;
        recount_instances(&call.indexes, &condition, causes).await?;
        backdate_retried(&call.indexes, &condition, causes).await?;
    }
    if merged.is_incomplete {
        page["isMergeIncomplete"] = true.into();
    }
    Ok(Reply::Json(page.to_string()))
}

async fn summarize(
    indexes: &Indexes,
    condition: Condition,
    by: &[&str],
    names: &[&str],
) -> Result<Vec<Summary>, Problem> {
    let texts = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let asked = Summarize {
        entity: Entity::Incident.schema().name.to_owned(),
        condition,
        by: texts(by),
        time: "creationTime".to_owned(),
        distinct: "processInstanceKey".to_owned(),
        names: texts(names),
    };
    indexes.summarize(Entity::Incident, asked).await
}

/// The numbers of a cause: several if it is merged.
fn numbers_of(cause: &Json) -> impl Iterator<Item = &str> {
    cause["cause"].as_str().unwrap_or_default().split(SEPARATOR)
}

/// Selects the incidents of these causes.
fn incidents_of(causes: &[Json]) -> Condition {
    let numbers = causes.iter().flat_map(numbers_of).map(Value::from);
    Condition::Field("cause".to_owned(), Test::OneOf(numbers.collect()))
}

/// The sum of a merged cause counts an instance once for each of its messages.
async fn recount_instances(
    indexes: &Indexes,
    filter: &Condition,
    causes: &mut [Json],
) -> Result<(), Problem> {
    for cause in causes
        .iter_mut()
        .filter(|cause| numbers_of(cause).count() > 1)
    {
        let incidents = incidents_of(std::slice::from_ref(cause)).and(filter.clone());
        if let Some(all) = summarize(indexes, incidents, &["errorType"], &[])
            .await?
            .pop()
        {
            cause[INSTANCES] = all.distinct.into();
        }
    }
    Ok(())
}

/// A failed retry replaces an incident by a new one, so a cause was first seen with the resolved
/// incidents of the same element instances.
async fn backdate_retried(
    indexes: &Indexes,
    filter: &Condition,
    causes: &mut [Json],
) -> Result<(), Problem> {
    let element = Relation::new(Entity::Incident, "elementInstanceKey", "elementInstanceKey");
    let retried = Condition::is("state", "RESOLVED")
        .and(incidents_of(causes))
        .and(Condition::Related(element, Box::new(filter.clone())));
    let retried = summarize(indexes, retried, &["cause"], &[]).await?;
    let first: HashMap<&str, i64> = retried
        .iter()
        .filter_map(|one| one.values[0].text().zip(one.first))
        .collect();
    for cause in causes {
        let earliest = numbers_of(cause)
            .filter_map(|number| first.get(number).copied())
            .min();
        // Times have a fixed width, so they compare as text.
        if let Some(time) = earliest.map(shown_instant)
            && Some(time.as_str()) < cause[FIRST].as_str()
        {
            cause[FIRST_SEEN] = time.into();
        }
    }
    Ok(())
}

fn row(summary: &Summary) -> Map<String, Json> {
    let text = |value: Option<&Value>| value.and_then(Value::text).map(str::to_owned);
    let moment = |moment: Option<i64>| moment.map(shown_instant);
    let row = json!({
        "cause": text(summary.values.first()),
        "message": null,
        "errorType": text(summary.values.get(1)),
        INCIDENTS: summary.count,
        INSTANCES: summary.distinct,
        FIRST: moment(summary.first),
        FIRST_SEEN: moment(summary.first),
        LAST: moment(summary.last),
        "processDefinitionIds": summary.names.first(),
        "elementIds": summary.names.get(1),
        "processNames": summary.names.get(2).or(summary.names.first()),
        "elementNames": summary.names.get(3).or(summary.names.get(1)),
        EXAMPLE: summary.newest,
    });
    row.as_object().cloned().unwrap_or_default()
}

/// The body of a request, for the API's description.
pub fn describe_request() -> Json {
    let order = json!({"type": "string", "enum": ["ASC", "DESC"]});
    let field = json!({"type": "string", "enum": [INCIDENTS, INSTANCES, FIRST, LAST]});
    let sort = json!({"type": "object", "properties": {"field": field, "order": order}});
    json!({"type": "object", "properties": {
        "filter": {"type": "object", "description": "The same as that of POST /incidents/search"},
        "sort": {"type": "array", "items": sort},
        "page": {"type": "object"},
    }})
}

/// The answer, for the API's description.
pub fn describe_answer(schemas: &mut Schemas) -> Json {
    let (text, number) = (json!({"type": "string"}), json!({"type": "integer"}));
    let moment = json!({"type": "string", "format": "date-time"});
    let names = json!({"type": "array", "items": text, "maxItems": NAMES_MAX});
    let or_null = |schema: Json| json!({"anyOf": [schema, {"type": "null"}]});
    let example = or_null(super::describe::entity(schemas, Entity::Incident));
    let variant = json!({"type": "object", "properties": {"message": text, INCIDENTS: number}});
    let properties = json!({
        "cause": text,
        "message": or_null(text.clone()),
        "errorType": text,
        INCIDENTS: number,
        INSTANCES: or_null(number.clone()),
        FIRST: moment,
        FIRST_SEEN: moment,
        LAST: moment,
        "processDefinitionIds": names,
        "elementIds": names,
        "processNames": names,
        "elementNames": names,
        "variants": {"type": "array", "items": variant},
        "variantCount": or_null(number.clone()),
        EXAMPLE: example,
    });
    let item = json!({"type": "object", "properties": properties});
    json!({"type": "object", "required": ["items", "page"], "properties": {
        "items": {"type": "array", "items": item},
        "isMergeIncomplete": {"type": "boolean"},
        "page": {"type": "object"},
    }})
}
