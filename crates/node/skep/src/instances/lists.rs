//! `skep instances`, `skep jobs` and `skep variables`.

use serde_json::{Value, json};

use super::api::{Api, Found, field, text_of};
use super::arguments::{InstancesArguments, JobsArguments, VariablesArguments};
use super::filter::condition;
use super::incidents::waiting_callers;
use super::selection::{all_of, to_list};
use super::view::{View, listed, note_filter, short, show};
use super::words::Matching;
use crate::failure::Failure;

/// The answer as JSON, and as a table with a row for each item.
fn view(found: Found, head: &[&str], row: impl Fn(&Value) -> Vec<String>, nothing: &str) -> View {
    let rows = found.items.iter().map(row).collect();
    let text = listed(head, rows, &found.items, found.total(), nothing);
    let json = Value::Array(found.items);
    View { json, text }
}

/// `skep instances`.
pub async fn instances(arguments: &InstancesArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let matching = match arguments.shown.json {
        true => Matching::Scripted,
        false => Matching::Loose,
    };
    let query = json!({
        "filter": all_of(to_list(&api, &arguments.filter, matching).await?),
        "sort": [{"field": "startDate", "order": "DESC"}],
        "page": {"limit": arguments.limit.limit},
    });
    let head = [
        "INSTANCE",
        "PROCESS",
        "VERSION",
        "STATE",
        "STARTED",
        "ENDED",
        "BUSINESS ID",
    ];
    let nothing = match &arguments.filter {
        filter if filter.is_empty() => "There are no instances.",
        filter if filter.words.iter().any(|word| word.contains(' ')) => {
            "There are no such instances. Text in quotes counts as one filter word."
        }
        _ => "There are no such instances.",
    };
    let (path, key) = ("/process-instances/search", "processInstanceKey");
    show(&arguments.shown, async || {
        let found = api.search(path, &query).await?;
        note_filter(
            found.items.is_empty() && !arguments.shown.json,
            &arguments.filter.words,
        );
        let affected = found
            .items
            .iter()
            .filter(|item| item["hasIncident"] == true);
        let affected: Vec<&str> = affected.filter_map(|item| field(item, key)).collect();
        let callers = api.by_key(path, waiting_callers(), key, &affected).await?;
        let row = |item: &Value| row_of_instance(item, callers.contains_key(&text_of(item, key)));
        Ok(view(found, &head, row, nothing))
    })
    .await
}

fn row_of_instance(instance: &Value, is_waiting_caller: bool) -> Vec<String> {
    let incident = match instance["hasIncident"] == true {
        true if is_waiting_caller => ", incident in called instance",
        true => ", incident",
        false => "",
    };
    let state = text_of(instance, "state") + incident;
    vec![
        text_of(instance, "processInstanceKey"),
        text_of(instance, "processDefinitionId"),
        text_of(instance, "processDefinitionVersion"),
        state,
        text_of(instance, "startDate"),
        text_of(instance, "endDate"),
        short(&text_of(instance, "businessId")),
    ]
}

/// `skep jobs`.
pub async fn jobs(arguments: &JobsArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let mut filter = json!({});
    if let Some(job_type) = &arguments.job_type {
        filter["type"] = condition(job_type);
    }
    if let Some(instance) = &arguments.instance {
        filter["processInstanceKey"] = json!(instance);
    }
    if !arguments.all {
        filter["endTime"] = json!({"$exists": false});
    }
    if arguments.failed {
        filter["state"] = json!("FAILED");
    }
    let query = json!({
        "filter": filter,
        "sort": [{"field": "jobKey", "order": "DESC"}],
        "page": {"limit": arguments.limit.limit},
    });
    let head = [
        "JOB", "TYPE", "STATE", "RETRIES", "WORKER", "ELEMENT", "INSTANCE", "ERROR",
    ];
    show(&arguments.shown, async || {
        let found = api.search("/jobs/search", &query).await?;
        note_filter(
            found.items.is_empty() && !arguments.shown.json,
            &arguments.job_type,
        );
        Ok(view(found, &head, row_of_job, "There are no such jobs."))
    })
    .await
}

/// The API names a job's state after its last event, which says little about an open job.
fn state_of_job(job: &Value) -> &str {
    let deadline = job["deadline"]
        .as_str()
        .and_then(|text| text.parse::<jiff::Timestamp>().ok());
    match job["state"].as_str().unwrap_or_default() {
        ended @ ("COMPLETED" | "CANCELED" | "ERROR_THROWN") => ended,
        _ if deadline.is_some_and(|deadline| deadline > jiff::Timestamp::now()) => "ACTIVATED",
        "FAILED" => "FAILED",
        _ => "WAITING",
    }
}

fn row_of_job(job: &Value) -> Vec<String> {
    let worker = match text_of(job, "worker") {
        none if none.is_empty() => "-".to_owned(),
        worker => worker,
    };
    vec![
        text_of(job, "jobKey"),
        text_of(job, "type"),
        state_of_job(job).to_owned(),
        text_of(job, "retries"),
        worker,
        text_of(job, "elementId"),
        text_of(job, "processInstanceKey"),
        short(&text_of(job, "errorMessage")),
    ]
}

/// `skep variables`.
pub async fn variables(arguments: &VariablesArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let instance = &arguments.instance;
    // An unknown instance is an error, not an empty list.
    api.get(&format!("/process-instances/{instance}")).await?;
    let head = ["NAME", "VALUE", "SCOPE"];
    show(&arguments.shown, async || {
        let mut items = Vec::new();
        let mut total = super::api::Total {
            count: 0,
            is_more: false,
        };
        // The API has no condition for one of several patterns.
        for name in names(arguments) {
            let mut filter = json!({"processInstanceKey": instance});
            if let Some(name) = name {
                filter["name"] = condition(name);
            }
            let query = json!({
                "filter": filter,
                "sort": [{"field": "name"}],
                "page": {"limit": arguments.limit.limit},
            });
            let found = api
                .search("/variables/search?truncateValues=false", &query)
                .await?;
            total.count += found.total().count;
            items.extend(found.items);
        }
        let row = |variable: &Value| {
            let scope = text_of(variable, "scopeKey");
            let name = text_of(variable, "name");
            let value = match variable["isHidden"] == true {
                true => "(hidden)".to_owned(),
                false => short(&text_of(variable, "value")),
            };
            vec![name, value, scope]
        };
        let rows = items.iter().map(row).collect();
        let text = listed(&head, rows, &[], total, "There are no such variables.");
        let json = Value::Array(items);
        Ok(View { json, text })
    })
    .await
}

/// The names to search for; `None` for all.
fn names(arguments: &VariablesArguments) -> Vec<Option<&str>> {
    match arguments.names.is_empty() {
        true => vec![None],
        false => arguments
            .names
            .iter()
            .map(|name| Some(name.as_str()))
            .collect(),
    }
}
