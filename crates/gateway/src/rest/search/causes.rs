//! Statistics of incidents by their causes, which the indexes summarize.
//!
//! **Invariant**: the work of the gateway grows with the causes and the page, not with the
//! incidents.

mod messages;

use serde_json::{Map, Value as Json, json};
use skep_protocol::Feature;
use skep_query::limits::NAMES_MAX;
use skep_query::{Entity, ListRequest, Summarize, Summary, Value, shown_instant};

use super::{Answered, Call, Reply};
use crate::rest::shape::Schemas;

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
    let mut names = vec!["processDefinitionId", "elementId"];
    // Brokers of earlier releases refuse these fields.
    if call
        .indexes
        .brokers
        .feature_level()
        .supports(Feature::SearchLabels)
    {
        names.extend(["processLabel", "elementLabel"]);
    }
    let texts = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let asked = Summarize {
        entity: Entity::Incident.schema().name.to_owned(),
        condition: condition.clone(),
        by: texts(&["cause", "errorType"]),
        time: "creationTime".to_owned(),
        distinct: "processInstanceKey".to_owned(),
        names: texts(&names),
    };
    let mut causes = call.indexes.summarize(Entity::Incident, asked).await?;
    // The number of a cause breaks ties, so that pages do not overlap.
    causes.sort_by(|a, b| b.count.cmp(&a.count).then_with(|| a.values.cmp(&b.values)));
    let page = request.page(causes.iter().map(row).collect())?;
    let mut page: Json = serde_json::from_str(&page).unwrap_or_default();
    if let Some(causes) = page["items"].as_array_mut() {
        messages::add(&call.indexes, &condition, causes).await?;
    }
    Ok(Reply::Json(page.to_string()))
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
        "page": {"type": "object"},
    }})
}
