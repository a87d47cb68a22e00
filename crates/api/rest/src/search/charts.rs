//! Time series and duration percentiles, merged from the histograms of all partitions.
//!
//! **Invariant**: the gateway's work grows with the number of buckets, not with the number of rows.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use futures::future::{try_join, try_join_all};
use jiff::{Span, SpanRelativeTo, Timestamp};
use serde_json::{Map, Value as Json, json};
use skep_gateway::limits::TIME_BUCKETS_MAX;
use skep_query::{
    Answer, Condition, Entity, Histogram, HistogramQuery, Measure, Question, Relation,
    RequestError, SearchRequest, Test, Value, instant, shown_instant,
};

use super::ask::{Indexes, other_answer};
use super::{Answered, Call, Reply};
use crate::problem::Problem;

const INSTANCE_FILTER: &str = "processInstanceFilter";

type Groups = BTreeMap<Vec<Value>, Histogram>;

/// The properties of a request besides `filter`, and those of the items in its response.
pub struct Shape {
    request: &'static [&'static str],
    labels: &'static [&'static str],
    figures: &'static [&'static str],
}

/// Of [`instance_series`].
pub const INSTANCE_SERIES: Shape = Shape {
    request: &["from", "to", "resolution"],
    labels: &["time"],
    figures: &["started", "completed", "canceled"],
};

/// Of [`incident_series`].
pub const INCIDENT_SERIES: Shape = Shape {
    request: &["from", "to", "resolution", "groupBy"],
    labels: &["time"],
    figures: &["created", "byCause"],
};

/// Of [`instance_durations`].
pub const INSTANCE_DURATIONS: Shape = Shape {
    request: &["now"],
    labels: &["state"],
    figures: &["count", "minMs", "meanMs", "p50Ms", "p95Ms", "maxMs"],
};

/// Of [`element_durations`].
pub const ELEMENT_DURATIONS: Shape = Shape {
    request: &["now", INSTANCE_FILTER],
    labels: &["processDefinitionId", "elementId", "state", "tenantId"],
    ..INSTANCE_DURATIONS
};

/// Counts started, completed and canceled process instances in intervals of equal length.
pub async fn instance_series(call: Call) -> Answered {
    let request = Request::read(&call, Entity::ProcessInstance, &INSTANCE_SERIES)?;
    let period = request.period()?;
    let (started, ended) = try_join(
        request.series(&period, "startDate", &[]),
        request.series(&period, "endDate", &["state"]),
    )
    .await?;
    let count = |groups: &Groups, group: &[Value], bucket: u64| {
        let count = groups.get(group).and_then(|one| one.buckets.get(&bucket));
        count.copied().unwrap_or(0)
    };
    Ok(reply(period.intervals().map(|(bucket, time)| {
        json!({
            "time": time,
            "started": count(&started, &[], bucket),
            "completed": count(&ended, &["COMPLETED".into()], bucket),
            "canceled": count(&ended, &["TERMINATED".into()], bucket),
        })
    })))
}

/// Counts created incidents in intervals of equal length, optionally for each cause.
pub async fn incident_series(call: Call) -> Answered {
    let request = Request::read(&call, Entity::Incident, &INCIDENT_SERIES)?;
    let period = request.period()?;
    let by = request.optional("groupBy", "\"cause\"", |text| {
        (text == "cause").then_some("cause")
    })?;
    let groups = request
        .series(&period, "creationTime", by.as_slice())
        .await?;
    let mut intervals: BTreeMap<u64, (u64, BTreeMap<&str, u64>)> = BTreeMap::new();
    for (values, histogram) in &groups {
        for (bucket, count) in &histogram.buckets {
            let (created, causes) = intervals.entry(*bucket).or_default();
            *created += count;
            causes.extend(values.first().and_then(Value::text).zip(Some(*count)));
        }
    }
    Ok(reply(period.intervals().map(|(bucket, time)| {
        let (created, causes) = intervals.remove(&bucket).unwrap_or_default();
        match by {
            Some(_) => json!({"time": time, "created": created, "byCause": causes}),
            None => json!({"time": time, "created": created}),
        }
    })))
}

/// Counts and durations of process instances, by state.
pub async fn instance_durations(call: Call) -> Answered {
    let request = Request::read(&call, Entity::ProcessInstance, &INSTANCE_DURATIONS)?;
    request.durations(INSTANCE_DURATIONS.labels).await
}

/// Counts and durations of element instances, by element and state.
pub async fn element_durations(call: Call) -> Answered {
    let mut request = Request::read(&call, Entity::ElementInstance, &ELEMENT_DURATIONS)?;
    // A multi-instance body has the id of its inner instances, and would distort their figures.
    if !request.condition.names("type") {
        let is_body = Condition::is("type", "MULTI_INSTANCE_BODY");
        request.condition = request.condition.and(!is_body);
    }
    if let Some(filter) = request.properties.remove(INSTANCE_FILTER) {
        let search = Map::from_iter([("filter".to_owned(), filter)]);
        let instances = SearchRequest::of(Entity::ProcessInstance, &search)
            .map_err(|error| Problem::invalid_argument(format!("In {INSTANCE_FILTER}: {error}")))?;
        let key = "processInstanceKey";
        let relation = Relation::new(Entity::ProcessInstance, key, key);
        let related = Condition::Related(relation, Box::new(instances.condition));
        request.condition = request.condition.and(related);
    }
    request.durations(ELEMENT_DURATIONS.labels).await
}

fn reply(items: impl Iterator<Item = Json>) -> Reply {
    Reply::Json(json!({"items": items.collect::<Vec<_>>()}).to_string())
}

/// A half-open range of epoch milliseconds, divided into intervals.
struct Period {
    from: i64,
    to: i64,
    step: NonZeroU64,
}

impl Period {
    const fn buckets(&self) -> u64 {
        self.to.abs_diff(self.from).div_ceil(self.step.get())
    }

    /// The bucket number and the start of each interval.
    fn intervals(&self) -> impl Iterator<Item = (u64, String)> {
        (0..self.buckets()).map(|bucket| {
            let start = self.from.saturating_add_unsigned(bucket * self.step.get());
            (bucket, shown_instant(start))
        })
    }
}

const TIMESTAMP: &str = "a timestamp such as \"2025-01-01T00:00:00Z\"";
const RESOLUTION: &str =
    "a positive duration in whole milliseconds, without months or years, such as \"PT1H\"";

fn resolution(text: &str) -> Option<NonZeroU64> {
    let span: Span = text.parse().ok()?;
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    let is_whole = duration.subsec_nanos() % 1_000_000 == 0;
    NonZeroU64::new(duration.as_millis().try_into().ok()?).filter(|_| is_whole)
}

struct Request<'a> {
    indexes: &'a Indexes,
    entity: Entity,
    condition: Condition,
    properties: Map<String, Json>,
}

impl<'a> Request<'a> {
    fn read(call: &'a Call, entity: Entity, shape: &Shape) -> Result<Request<'a>, Problem> {
        let mut properties: Map<String, Json> = match call.body.trim_ascii() {
            [] => Map::new(),
            body => serde_json::from_slice(body)
                .map_err(|error| RequestError::Json(error.to_string()))?,
        };
        let search = Map::from_iter(properties.remove_entry("filter"));
        let is_unknown = |name: &&String| !shape.request.contains(&name.as_str());
        if let Some(name) = properties.keys().find(is_unknown) {
            let known = shape.request.join(", ");
            return Err(Problem::invalid_argument(format!(
                "Unknown property '{name}'. This statistic accepts: filter, {known}."
            )));
        }
        Ok(Request {
            indexes: &call.indexes,
            entity,
            condition: SearchRequest::of(entity, &search)?.condition,
            properties,
        })
    }

    fn optional<T>(
        &self,
        name: &str,
        expected: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Option<T>, Problem> {
        let given = self.properties.get(name).filter(|given| !given.is_null());
        let parsed = given.map(|given| {
            given.as_str().and_then(parse).ok_or_else(|| {
                let detail = format!("The value for {name} is {given} but must be {expected}.");
                Problem::invalid_argument(detail)
            })
        });
        parsed.transpose()
    }

    fn required<T>(
        &self,
        name: &str,
        expected: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<T, Problem> {
        self.optional(name, expected, parse)?.ok_or_else(|| {
            Problem::invalid_argument(format!("No {name} provided. It must be {expected}."))
        })
    }

    fn period(&self) -> Result<Period, Problem> {
        let period = Period {
            from: self.required("from", TIMESTAMP, instant)?,
            to: self.required("to", TIMESTAMP, instant)?,
            step: self.required("resolution", RESOLUTION, resolution)?,
        };
        if period.to <= period.from {
            return Err(Problem::invalid_argument(
                "The value for to must be later than from.",
            ));
        }
        let buckets = period.buckets();
        if buckets > TIME_BUCKETS_MAX.unsigned_abs() {
            return Err(Problem::invalid_argument(format!(
                "Expected at most {TIME_BUCKETS_MAX} intervals between from and to, but there are {buckets}. Choose a longer resolution."
            )));
        }
        Ok(period)
    }

    async fn series(&self, period: &Period, field: &str, by: &[&str]) -> Result<Groups, Problem> {
        let within = Test::Between(Some(period.from), Some(period.to - 1));
        let within = Condition::Field(field.to_owned(), within);
        let measure = Measure::Time {
            field: field.to_owned(),
            from: period.from,
            step: period.step,
        };
        let condition = self.condition.clone().and(within);
        self.histograms(condition, by, measure).await
    }

    async fn durations(&self, by: &[&str]) -> Answered {
        let now = self.optional("now", TIMESTAMP, instant)?;
        let measure = Measure::Duration {
            start: "startDate".to_owned(),
            end: "endDate".to_owned(),
            now: now.unwrap_or_else(|| Timestamp::now().as_millisecond()),
        };
        let groups = self.histograms(self.condition.clone(), by, measure).await?;
        Ok(reply(groups.iter().map(|(values, histogram)| {
            let mut item = json!({
                "count": histogram.count(),
                "minMs": histogram.min,
                "meanMs": histogram.mean(),
                "p50Ms": histogram.percentile(50),
                "p95Ms": histogram.percentile(95),
                "maxMs": histogram.max,
            });
            for (field, value) in by.iter().zip(values) {
                item[*field] = value.text().into();
            }
            item
        })))
    }

    async fn histograms(
        &self,
        condition: Condition,
        by: &[&str],
        measure: Measure,
    ) -> Result<Groups, Problem> {
        let partitions = self.indexes.partitions_of(self.entity, &condition)?;
        let question = Question::Histogram(HistogramQuery {
            entity: self.entity.schema().name.to_owned(),
            condition,
            by: by.iter().map(|field| (*field).to_owned()).collect(),
            measure,
        });
        let ask = |partition| self.indexes.ask(partition, &question);
        let mut groups = Groups::new();
        for answer in try_join_all(partitions.into_iter().map(ask)).await? {
            let Answer::Histograms(histograms) = answer else {
                return Err(other_answer());
            };
            for (values, histogram) in histograms {
                groups.entry(values).or_default().merge(histogram);
            }
        }
        Ok(groups)
    }
}

impl Shape {
    /// The JSON schema of the request.
    pub fn describe_request(&self) -> Json {
        let mut schema = describe(self.request.iter().chain(&["filter"]));
        if self.request.contains(&"resolution") {
            schema["required"] = json!(INSTANCE_SERIES.request);
        }
        schema
    }

    /// The JSON schema of the response.
    pub fn describe_answer(&self) -> Json {
        let item = describe(self.labels.iter().chain(self.figures));
        let items = json!({"type": "array", "items": item});
        json!({"type": "object", "required": ["items"], "properties": {"items": items}})
    }
}

fn describe(names: impl Iterator<Item = &'static &'static str>) -> Json {
    let schema = |name: &str| match name {
        "filter" | INSTANCE_FILTER => {
            json!({"type": "object", "description": "The filter of the entity's search"})
        }
        "from" | "to" | "now" | "time" => json!({"type": "string", "format": "date-time"}),
        "resolution" => json!({"type": "string", "format": "duration"}),
        "groupBy" => json!({"type": "string", "enum": ["cause"]}),
        "byCause" => json!({"type": "object", "additionalProperties": {"type": "integer"}}),
        "processDefinitionId" | "elementId" | "state" | "tenantId" => json!({"type": "string"}),
        _ => json!({"type": "integer", "format": "int64"}),
    };
    let properties: BTreeMap<_, _> = names.map(|name| (name, schema(name))).collect();
    json!({"type": "object", "properties": properties})
}
