//! Statistics of jobs in a span of time.
//!
//! Failures are counted from attempts, since the row of a job shows only its last event.

use std::collections::{BTreeMap, BTreeSet};

use jiff::SignedDuration;
use serde_json::{Map, Value as Json, json};
use skep_gateway::limits::TIME_BUCKETS_MAX;
use skep_query::{
    Condition, Entity, Group, ListRequest, Relation, SearchRequest, Test, Value, instant,
    shown_instant,
};

use super::ask::Indexes;
use super::ask::counted;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

/// The jobs that a request is about.
#[derive(Clone)]
struct Jobs {
    from: i64,
    to: i64,
    of_type: Condition,
}

/// A number of jobs, and when the last of them changed.
#[derive(Clone, Default)]
struct Metric {
    count: u64,
    last: Option<i64>,
}

impl Metric {
    fn json(&self) -> Json {
        json!({"count": self.count, "lastUpdatedAt": self.last.map(shown_instant)})
    }
}

/// Jobs that were created, completed and failed.
type Metrics = [Metric; 3];

fn put(row: &mut Map<String, Json>, metrics: &Metrics) {
    let names = ["created", "completed", "failed"];
    for (name, metric) in names.into_iter().zip(metrics) {
        row.insert(name.to_owned(), metric.json());
    }
}

impl Jobs {
    /// Reads a filter, apart from the fields in `own`, which the caller reads.
    fn of_request(request: &ListRequest, own: &[&str]) -> Result<Jobs, Problem> {
        let text = |name: &str| request.filter.get(name).and_then(Json::as_str);
        let mut jobs = Jobs::between(text("from"), text("to"))?;
        let own = [&["from", "to", "jobType"], own].concat();
        let of_type = json!({"filter": {"type": request.filter.get("jobType")}}).to_string();
        let of_type = SearchRequest::read(Entity::Job, of_type.as_bytes())?.condition;
        jobs.of_type = of_type.and(request.condition(Entity::Job, &own)?);
        Ok(jobs)
    }

    fn between(from: Option<&str>, to: Option<&str>) -> Result<Jobs, Problem> {
        let read = |name: &str, given: Option<&str>| {
            let Some(given) = given else {
                return Err(Problem::invalid_argument(format!("No {name} provided.")));
            };
            instant(given).ok_or_else(|| {
                let expected = "a date and time such as 2025-01-01T00:00:00Z";
                let detail = format!("The value for {name} is '{given}' but must be {expected}.");
                Problem::invalid_argument(detail)
            })
        };
        Ok(Jobs {
            from: read("from", from)?,
            to: read("to", to)?,
            of_type: Condition::everything(),
        })
    }

    fn in_time(&self, field: &str) -> Condition {
        let between = Test::Between(Some(self.from), Some(self.to.saturating_sub(1)));
        Condition::Field(field.to_owned(), between)
    }

    /// The attempts at these jobs that failed or threw an error in this time.
    fn failures(&self) -> Condition {
        let failed = self
            .in_time("endTime")
            .and(!Condition::is("state", "TIMED_OUT"));
        match self.of_type.is_everything() {
            true => failed,
            false => failed.and(same_job(Entity::Job, self.of_type.clone())),
        }
    }

    /// Counts failures. An attempt does not have its job's type, so each type is counted on its own.
    async fn count_failures(&self, indexes: &Indexes, by: &[&str]) -> Result<Vec<Group>, Problem> {
        let attempts = Entity::JobAttempt;
        let ["type", rest @ ..] = by else {
            return count_with_last(indexes, attempts, self.failures(), by, "endTime").await;
        };
        let types = counted(Entity::Job, same_job(attempts, self.failures()), &["type"]);
        let mut all = Vec::new();
        for Group { values, .. } in indexes.count(Entity::Job, types).await? {
            let of_type = same_job(Entity::Job, Condition::is("type", values[0].clone()));
            let failures = self.failures().and(of_type);
            for mut group in count_with_last(indexes, attempts, failures, rest, "endTime").await? {
                group.values.insert(0, values[0].clone());
                all.push(group);
            }
        }
        Ok(all)
    }

    /// Counts creations, completions and failures in this time, by the values of some fields.
    async fn count(
        &self,
        indexes: &Indexes,
        by: &[&str],
    ) -> Result<BTreeMap<Vec<Value>, Metrics>, Problem> {
        let jobs = |time, condition: Condition| {
            let condition = condition.and(self.in_time(time)).and(self.of_type.clone());
            count_with_last(indexes, Entity::Job, condition, by, time)
        };
        let all: [Vec<Group>; 3] = futures::future::try_join3(
            jobs("creationTime", Condition::everything()),
            jobs("endTime", Condition::is("state", "COMPLETED")),
            self.count_failures(indexes, by),
        )
        .await?
        .into();
        let mut metrics: BTreeMap<Vec<Value>, Metrics> = BTreeMap::new();
        for (place, groups) in all.into_iter().enumerate() {
            for group in groups {
                let metric = &mut metrics.entry(group.values).or_default()[place];
                metric.count = group.count;
                metric.last = group.highest.number();
            }
        }
        Ok(metrics)
    }
}

fn same_job(entity: Entity, condition: Condition) -> Condition {
    Condition::Related(
        Relation::new(entity, "jobKey", "jobKey"),
        Box::new(condition),
    )
}

async fn count_with_last(
    indexes: &Indexes,
    entity: Entity,
    condition: Condition,
    by: &[&str],
    time: &str,
) -> Result<Vec<Group>, Problem> {
    let mut count = counted(entity, condition, by);
    count.highest = Some(time.to_owned());
    indexes.count(entity, count).await
}

/// Counts all jobs in a span of time.
pub async fn get_job_statistics(call: Call) -> Answered {
    let (from, to) = (call.parameter("from"), call.parameter("to"));
    let mut jobs = Jobs::between(from.as_deref(), to.as_deref())?;
    if let Some(job_type) = call.parameter("jobType") {
        jobs.of_type = Condition::is("type", job_type.as_str());
    }
    let metrics = jobs.count(&call.indexes, &[]).await?;
    let metrics = metrics.into_values().next().unwrap_or_default();
    let mut row = Map::new();
    put(&mut row, &metrics);
    row.insert("isIncomplete".to_owned(), Json::Bool(false));
    Ok(Reply::Json(Json::Object(row).to_string()))
}

/// Counts jobs by type.
pub async fn get_job_statistics_by_type(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &[])?;
    let jobs = Jobs::of_request(&request, &[])?;
    let counted = jobs.count(&call.indexes, &["type", "worker"]).await?;
    let mut types: BTreeMap<Value, (Metrics, u64)> = BTreeMap::new();
    for (mut values, metrics) in counted {
        let has_worker = values.pop().is_some_and(|worker| is_given(&worker));
        let (sums, workers) = types.entry(values.swap_remove(0)).or_default();
        *workers += u64::from(has_worker);
        for (sum, metric) in sums.iter_mut().zip(metrics) {
            sum.count += metric.count;
            sum.last = sum.last.max(metric.last);
        }
    }
    let rows = types.into_iter().map(|(job_type, (metrics, workers))| {
        let mut row = Map::new();
        row.insert("jobType".to_owned(), job_type.text().into());
        put(&mut row, &metrics);
        row.insert("workers".to_owned(), workers.into());
        row
    });
    Ok(Reply::Json(request.page(rows.collect())?))
}

/// Counts the jobs of a type by worker.
pub async fn get_job_statistics_by_worker(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &[])?;
    let jobs = Jobs::of_request(&request, &[])?;
    let counted = jobs.count(&call.indexes, &["worker"]).await?;
    let rows = counted
        .into_iter()
        .filter(|(values, _)| is_given(&values[0]));
    let rows = rows.map(|(values, metrics)| {
        let mut row = Map::new();
        row.insert("worker".to_owned(), values[0].text().into());
        put(&mut row, &metrics);
        row
    });
    Ok(Reply::Json(request.page(rows.collect())?))
}

fn is_given(worker: &Value) -> bool {
    worker.text().is_some_and(|worker| !worker.is_empty())
}

/// Counts the jobs of a type in spans of equal length.
pub async fn get_job_time_series(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &[])?;
    let jobs = Jobs::of_request(&request, &["resolution"])?;
    let resolution = request.filter.get("resolution").and_then(Json::as_str);
    let step = resolution.and_then(|text| text.parse::<SignedDuration>().ok());
    let step = step.and_then(|step| i64::try_from(step.as_millis()).ok());
    let Some(step) = step.filter(|step| *step > 0) else {
        return Err(Problem::invalid_argument(
            "No resolution provided, such as PT1H.",
        ));
    };
    let buckets = jobs.to.saturating_sub(jobs.from).max(0) / step + 1;
    if buckets > TIME_BUCKETS_MAX {
        return Err(Problem::invalid_argument(format!(
            "Expected at most {TIME_BUCKETS_MAX} spans between from and to, but there are {buckets}. Choose a longer resolution."
        )));
    }
    let mut rows = Vec::new();
    let mut from = jobs.from;
    while from < jobs.to {
        let to = from.saturating_add(step).min(jobs.to);
        let of_type = jobs.of_type.clone();
        let bucket = Jobs { from, to, of_type };
        let metrics = bucket.count(&call.indexes, &[]).await?;
        let metrics = metrics.into_values().next().unwrap_or_default();
        let mut row = Map::new();
        row.insert("time".to_owned(), shown_instant(from).into());
        put(&mut row, &metrics);
        rows.push(row);
        from = to;
    }
    Ok(Reply::Json(request.page(rows)?))
}

/// Counts the errors of a type's jobs.
pub async fn get_job_errors(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &[])?;
    let (entity, by) = (Entity::JobAttempt, ["errorCode", "errorMessage", "worker"]);
    let jobs = Jobs::of_request(&request, &by)?;
    let mut others: Vec<&str> = request.filter.keys().map(String::as_str).collect();
    others.retain(|name| !by.contains(name));
    let condition = jobs.failures().and(request.condition(entity, &others)?);
    let groups = call.indexes.count(entity, counted(entity, condition, &by));
    let mut errors: BTreeMap<Vec<Value>, BTreeSet<Value>> = BTreeMap::new();
    for mut group in groups.await? {
        let worker = group.values.pop();
        let workers = errors.entry(group.values).or_default();
        workers.extend(worker.filter(is_given));
    }
    let rows = errors.into_iter().map(|(values, workers)| {
        // Clients require both texts.
        let text = |index: usize| values[index].text().unwrap_or_default();
        let row = json!({"errorCode": text(0), "errorMessage": text(1), "workers": workers.len()});
        row.as_object().cloned().unwrap_or_default()
    });
    Ok(Reply::Json(request.page(rows.collect())?))
}
