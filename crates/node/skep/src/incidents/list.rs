//! `skep incidents list`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::arguments::{IncidentFilter, ListArguments};
use super::cause::{Cause, causes};
use super::cause_filter::{is_name, select};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::rest::filter::{condition, waiting_callers};
use crate::rest::view::{View, age, cells, headline, listed, short, show};
use crate::rest::{Api, text_of};
use crate::table::table;
use crate::text::{counted, line};

/// Shows the causes.
pub async fn list(target: &Target, arguments: &ListArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    note_waiting_callers(&api, &arguments.filter).await?;
    show(&arguments.shown, async || {
        let filter = open(&api, &arguments.filter).await?;
        let (mut causes, typed) = (causes(&api, &filter).await?, &arguments.cause);
        if typed.iter().all(|typed| is_name(&causes, typed)) {
            causes.retain(|cause| typed.is_empty() || typed.iter().any(|one| cause.is_named(one)));
        } else {
            select(&api, filter, typed, &mut causes).await?;
        }
        let json = causes.iter().map(Cause::to_json).collect();
        let mut text = overview(&causes);
        if !arguments.cause.is_empty() {
            text.extend(causes.iter().map(variants));
        }
        Ok(View {
            json,
            text,
            ..View::default()
        })
    })
    .await
}

/// `--process` selects the process of the incident, which is easily mistaken for that of its caller.
pub async fn note_waiting_callers(api: &Api, given: &IncidentFilter) -> Result<(), Failure> {
    let (Some(process), None) = (&given.process, &given.instance) else {
        return Ok(());
    };
    let mut query = json!({"filter": waiting_callers(), "page": {"limit": 1}});
    query["filter"]["processDefinitionId"] = condition(process);
    let total = api
        .search("/process-instances/search", &query)
        .await?
        .total();
    if total.count > 0 {
        eprintln!(
            "note: incidents in called instances block {} of this process. To include all of them, use --instance or omit --process",
            counted(total, "instance")
        );
    }
    Ok(())
}

/// The filter for the open incidents that the options select.
pub async fn open(api: &Api, filter: &IncidentFilter) -> Result<Value, Failure> {
    let mut query = json!({"state": "ACTIVE"});
    if let Some(process) = &filter.process {
        query["processDefinitionId"] = condition(process);
    }
    if let Some(element) = &filter.element {
        query["elementId"] = json!(element);
    }
    if let Some(instance) = &filter.instance {
        let (field, condition) = with_called(api, instance).await?;
        query[field] = condition;
    }
    Ok(query)
}

/// The field and condition for the incidents of an instance and of all that it called.
async fn with_called(api: &Api, key: &str) -> Result<(&'static str, Value), Failure> {
    let path = format!("/process-instances/{key}");
    let mut keys = BTreeSet::from([key.to_owned()]);
    match api.get(&path).await {
        Ok(instance) if instance["rootProcessInstanceKey"] == key => {
            return Ok(("rootProcessInstanceKey", json!(key)));
        }
        Ok(_) => {
            let take = |page: Vec<Value>| {
                keys.extend(page.iter().map(|item| text_of(item, "processInstanceKey")));
                true
            };
            let path = format!("{path}/incidents/search");
            api.each_page(&path, &json!({"state": "ACTIVE"}), take)
                .await?;
        }
        Err(failure) if failure.code() == Code::NotFound => {}
        Err(failure) => return Err(failure),
    }
    Ok(("processInstanceKey", json!({"$in": keys})))
}

fn variants(cause: &Cause) -> String {
    let row = |variant| {
        vec![
            text_of(variant, "incidentCount"),
            headline(&text_of(variant, "message")),
        ]
    };
    let mut rows: Vec<_> = cause.variants.iter().map(row).collect();
    if rows.is_empty() {
        rows.push(vec![cause.count.to_string(), headline(&cause.message)]);
    }
    format!(
        "\nMost frequent messages of cause {}:\n{}",
        line(&cause.number),
        table(&rows)
    )
}

/// A table with a row for each cause.
pub fn overview(causes: &[Cause]) -> String {
    let head = [
        "MESSAGE",
        "INCIDENTS",
        "CAUSE",
        "PROCESS",
        "ELEMENT",
        "FIRST SEEN",
        "LAST SEEN",
        "TYPE",
    ];
    let now = jiff::Timestamp::now();
    let row = |cause: &Cause| {
        vec![
            headline(&cause.message),
            cause.count.to_string(),
            cause.number.clone(),
            short(&cause.processes()),
            short(&cause.elements()),
            age(&cause.since, now),
            age(&cause.last_seen, now),
            cause.error_type.clone(),
        ]
    };
    listed(
        &cells(&head, causes.iter().map(row)),
        "There are no incidents.",
    )
}
