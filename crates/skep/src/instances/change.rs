//! `skep cancel` and `skep set`.

use std::collections::BTreeMap;

use futures::{StreamExt, stream};
use http::{Method, StatusCode};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::api::{Api, INSTANCES, Refusal, field, text_of};
use super::arguments::{CancelArguments, SetArguments};
use super::selection::{all_of, to_change};
use super::{consent, hidden};
use crate::failure::{Code, Failure};
use crate::{output, table, text};

/// Commands on their way at the same time.
pub const IN_FLIGHT: usize = 16;
/// The most instances that one command changes.
const INSTANCES_MAX: usize = 1_000_000;

const ELEMENTS: (&str, &str) = ("element-instances", "elementInstanceKey");

#[derive(Serialize)]
struct Changes<'a> {
    variables: BTreeMap<&'a str, &'a RawValue>,
    local: bool,
}

/// `skep set`.
pub async fn set(arguments: &SetArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    api.check_tenant(&[INSTANCES, ELEMENTS], &arguments.key)
        .await?;
    let given = arguments.variables.iter();
    let variables: BTreeMap<&str, &RawValue> = given
        .map(|(name, value)| (name.as_str(), &**value))
        .collect();
    let names: Vec<String> = variables.keys().map(|name| text::line(name)).collect();
    hidden::refuse_masks(&api, &table::to_json(&variables)?).await?;
    let body = Changes {
        variables,
        local: arguments.local,
    };
    let path = format!("/element-instances/{}/variables", arguments.key);
    api.command(Method::PUT, &path, &body).await??;
    output::print_line(format_args!("Set {}", names.join(", ")))
}

/// `skep cancel`.
pub async fn cancel(arguments: &CancelArguments) -> Result<(), Failure> {
    if arguments.filter.is_empty() {
        let text = "say which instances: by their keys, or as for 'skep instances'. 'skep cancel \"*\"' means all";
        return Err(Failure::new(Code::Usage, text));
    }
    let api = Api::connect(&arguments.rest).await?;
    for key in arguments.filter.keys().unwrap_or_default() {
        api.check_tenant(&[INSTANCES], key).await?;
    }
    let Selected { keys, skipped } = match arguments.filter.keys() {
        Some(keys) => Selected {
            keys: keys.to_vec(),
            skipped: None,
        },
        None => matching(&api, arguments).await?,
    };
    if keys.is_empty() && skipped.is_none() {
        return output::print_line(format_args!("No running instance matches the filter"));
    }
    let note = if skipped.is_some() {
        ", and skip called instances of other root instances"
    } else {
        ""
    };
    let question = format!("Cancel {} instances{note}?", keys.len());
    if keys.len() > 1 && !consent::given(&arguments.consent, &question)? {
        return output::print_line(format_args!("Nothing was cancelled"));
    }
    cancel_all(&api, &keys).await?;
    skipped.map_or(Ok(()), |text| Err(Failure::new(Code::Refused, text)))
}

#[derive(Default)]
struct Selected {
    /// The instances to cancel. Those that they have called end with them.
    keys: Vec<String>,
    /// Why other matching instances will keep running.
    skipped: Option<String>,
}

/// The running instances that the filter finds.
async fn matching(api: &Api, arguments: &CancelArguments) -> Result<Selected, Failure> {
    const RUNNING: [&str; 2] = ["ACTIVE", "SUSPENDED"];
    let mut filters = to_change(api, &arguments.filter).await?;
    // Earlier releases take only one condition on the state.
    match filters.iter().find_map(|filter| field(filter, "state")) {
        None => filters.push(json!({"state": {"$in": RUNNING}})),
        Some(state) if RUNNING.contains(&state) => {}
        Some(_) => return Ok(Selected::default()),
    }
    let filter = all_of(filters);
    check_variables(api, &filter).await?;
    let (mut keys, mut called) = (Vec::new(), BTreeMap::<String, usize>::new());
    let mut is_complete = true;
    let take = |page: Vec<Value>| {
        for instance in page {
            match field(&instance, "parentProcessInstanceKey") {
                Some(parent) => {
                    let root = field(&instance, "rootProcessInstanceKey").unwrap_or(parent);
                    *called.entry(root.to_owned()).or_default() += 1;
                }
                None => keys.push(text_of(&instance, "processInstanceKey")),
            }
        }
        is_complete = keys.len().max(called.len()) <= INSTANCES_MAX;
        is_complete
    };
    api.each_page("/process-instances/search", &filter, take)
        .await?;
    for key in &keys {
        called.remove(key);
    }
    let skipped = match is_complete {
        false => Some(format!("more than {INSTANCES_MAX} instances match. Run the command again for the rest")),
        true => called.keys().next().map(|root| format!(
            "skipped {}: a called instance is cancelled only with its root instance, such as {root}",
            text::counted(called.values().sum::<usize>(), "called instance")
        )),
    };
    Ok(Selected { keys, skipped })
}

/// Lets the gateway refuse values that it cannot compare reliably, such as hidden ones.
async fn check_variables(api: &Api, filter: &Value) -> Result<(), Failure> {
    let Some(variables) = filter["variables"].as_array() else {
        return Ok(());
    };
    // During an upgrade, a path rules out a batch operation, but upgraded replicas answer the search.
    let has_path = variables.iter().any(|one| one["path"].is_string());
    let dry_run = "/process-instances/cancellation?dryRun=true";
    match api
        .command(Method::POST, dry_run, &json!({"filter": filter}))
        .await?
    {
        Err(refusal) if !has_path || refusal.status != StatusCode::SERVICE_UNAVAILABLE => {
            Err(refusal.into())
        }
        _ => Ok(()),
    }
}

async fn cancel_all(api: &Api, keys: &[String]) -> Result<(), Failure> {
    let cancelled = stream::iter(keys).map(|key| async move {
        let path = format!("/process-instances/{key}/cancellation");
        api.command(Method::POST, &path, &json!({})).await
    });
    let mut cancelled = cancelled.buffer_unordered(IN_FLIGHT);
    let (mut done, mut gone, mut refused) = (0_usize, 0_usize, Vec::<Refusal>::new());
    while let Some(answer) = cancelled.next().await {
        let answer = match answer {
            Ok(answer) => answer,
            Err(failure) => {
                let all = keys.len();
                output::print_line(format_args!(
                    "Cancelled {done} of {all} instances, and perhaps some more, until a request failed"
                ))?;
                return Err(failure);
            }
        };
        match answer {
            Ok(_) => done += 1,
            // It has ended since it was found.
            Err(refusal) if refusal.status == StatusCode::NOT_FOUND && keys.len() > 1 => gone += 1,
            Err(refusal) => refused.push(refusal),
        }
    }
    if let ([key], 1) = (keys, done) {
        return output::print_line(format_args!("Cancelled instance {key}"));
    }
    if keys.len() > 1 {
        let ended = match gone {
            0 => String::new(),
            gone => format!("; {gone} were not running"),
        };
        let done = text::counted(done, "instance");
        output::print_line(format_args!("Cancelled {done}{ended}"))?;
    }
    let count = refused.len();
    match refused.into_iter().next() {
        Some(first) if count > 1 => {
            let text = format!(
                "{count} instances could not be cancelled. The first reason: {}",
                first.detail
            );
            Err(Refusal {
                detail: text,
                ..first
            }
            .into())
        }
        Some(first) => Err(first.into()),
        None => Ok(()),
    }
}
