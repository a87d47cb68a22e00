//! Applies one verb to the instances that a filter selects.

use std::collections::BTreeMap;

use futures::{FutureExt, StreamExt, stream};
use http::{Method, StatusCode};
use serde_json::{Value, json};

use super::arguments::ChangeArguments;
use super::selection::{all_of, to_change};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::rest::{Api, IN_FLIGHT, INSTANCES, Refusal, accepted, field, text_of};
use crate::{consent, text};

/// The most instances that one command changes.
const INSTANCES_MAX: usize = 1_000_000;

/// What is done to each instance.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Action {
    /// Its verb, for questions.
    pub verb: &'static str,
    /// The same in the past, for reports.
    pub done: &'static str,
    /// The states to which it applies, and the word for them.
    pub states: (&'static [&'static str], &'static str),
    /// From this number of instances on, it needs a confirmation.
    pub asks_from: usize,
}

const CANCEL: Action = Action {
    verb: "Cancel",
    done: "Cancelled",
    states: (&["ACTIVE", "SUSPENDED"], "running"),
    asks_from: 2,
};

/// `skep instances cancel`.
pub async fn cancel(target: &Target, arguments: &ChangeArguments) -> Result<(), Failure> {
    post_to_each(target, arguments, CANCEL, "cancellation").await
}

/// `skep instances suspend`.
pub async fn suspend(target: &Target, arguments: &ChangeArguments) -> Result<(), Failure> {
    let action = Action {
        verb: "Suspend",
        done: "Suspended",
        states: (&["ACTIVE"], "active"),
        asks_from: 2,
    };
    post_to_each(target, arguments, action, "suspension").await
}

/// `skep instances resume`.
pub async fn resume(target: &Target, arguments: &ChangeArguments) -> Result<(), Failure> {
    let action = Action {
        verb: "Resume",
        done: "Resumed",
        states: (&["SUSPENDED"], "suspended"),
        asks_from: 2,
    };
    post_to_each(target, arguments, action, "resumption").await
}

/// `skep instances delete`.
pub async fn delete(target: &Target, arguments: &ChangeArguments) -> Result<(), Failure> {
    let action = Action {
        verb: "Delete",
        done: "Deleted",
        states: (&["COMPLETED", "TERMINATED"], "ended"),
        asks_from: 1,
    };
    match arguments.dry_run {
        true => apply(target, arguments, action, require_ended).await,
        false => post_to_each(target, arguments, action, "deletion").await,
    }
}

/// Stands in for the dry run that the deletion of an instance lacks.
async fn require_ended(api: &Api, key: &str) -> Result<Result<(), Refusal>, Failure> {
    let instance = api.get(&format!("/process-instances/{key}")).await?;
    Ok(match instance["endDate"].is_string() {
        true => Ok(()),
        false => Err(Refusal {
            status: StatusCode::CONFLICT,
            detail: format!("instance {key} has not ended. Cancel it first"),
        }),
    })
}

/// Applies a command that has no parameters.
async fn post_to_each(
    target: &Target,
    arguments: &ChangeArguments,
    action: Action,
    resource: &str,
) -> Result<(), Failure> {
    apply(target, arguments, action, async |api: &Api, key: &str| {
        let query = if arguments.dry_run {
            "?dryRun=true"
        } else {
            ""
        };
        let path = format!("/process-instances/{key}/{resource}{query}");
        let answer = api.command(Method::POST, &path, &json!({})).await?;
        Ok(answer.and_then(|answer| accepted(&answer)))
    })
    .await
}

/// Connects for a command that changes instances, which must say which ones.
pub async fn connect(target: &Target, arguments: &ChangeArguments) -> Result<Api, Failure> {
    if arguments.filter.is_empty() {
        let text =
            "say which instances: by their keys, or as for 'skep instances'. \"*\" means all";
        return Err(Failure::new(Code::Usage, text));
    }
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    for key in arguments.filter.keys().unwrap_or_default() {
        api.check_tenant(&[INSTANCES], key).await?;
    }
    Ok(api)
}

/// Selects the instances, asks, and calls `send` with the key of each.
pub async fn apply(
    target: &Target,
    arguments: &ChangeArguments,
    action: Action,
    send: impl AsyncFn(&Api, &str) -> Result<Result<(), Refusal>, Failure>,
) -> Result<(), Failure> {
    let api = connect(target, arguments).await?;
    let Selected { keys, skipped } = match arguments.filter.keys() {
        Some(keys) => Selected {
            keys: keys.to_vec(),
            skipped: None,
        },
        None => matching(&api, arguments, action).await?,
    };
    if keys.is_empty() && skipped.is_none() {
        report(arguments, &[], 0, 0)?;
        return arguments.output.print_line(format_args!(
            "No {} instance matches the filter",
            action.states.1
        ));
    }
    let note = if skipped.is_some() && action == CANCEL {
        ", and skip called instances of other root instances"
    } else {
        ""
    };
    let question = format!(
        "{} {}{note}?",
        action.verb,
        text::counted(keys.len(), "instance")
    );
    let asks = keys.len() >= action.asks_from && !arguments.dry_run;
    if asks && !consent::given(&arguments.consent, &question)? {
        return arguments
            .output
            .print_line(format_args!("Nothing was {}", action.done.to_lowercase()));
    }
    let send = async |key: &str| send(&api, key).await;
    send_all(&keys, action, arguments, send).await?;
    skipped.map_or(Ok(()), |text| Err(Failure::new(Code::Refused, text)))
}

#[derive(Default)]
struct Selected {
    /// The instances to change. A cancellation also ends those that they have called.
    keys: Vec<String>,
    /// Why other matching instances stay unchanged.
    skipped: Option<String>,
}

/// The instances that the filter finds, and to which the action applies.
async fn matching(
    api: &Api,
    arguments: &ChangeArguments,
    action: Action,
) -> Result<Selected, Failure> {
    let (states, _) = action.states;
    let mut filters = to_change(api, &arguments.filter).await?;
    match filters.iter().find_map(|filter| field(filter, "state")) {
        None => filters.push(json!({"state": {"$in": states}})),
        Some(state) if states.contains(&state) => {}
        Some(_) => return Ok(Selected::default()),
    }
    let filter = all_of(filters);
    match action {
        CANCEL => check_variables(api, &filter).await?,
        // The check is a dry run of a cancellation, which would refuse other states.
        _ => check_variables(api, &json!({"variables": filter["variables"]})).await?,
    }
    let (mut keys, mut called) = (Vec::new(), BTreeMap::<String, usize>::new());
    let mut is_complete = true;
    let take = |page: Vec<Value>| {
        for instance in page {
            match field(&instance, "parentProcessInstanceKey").filter(|_| action == CANCEL) {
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
    if states.contains(&"COMPLETED") && api.has_lacked_history() {
        let text = "the filter may match instances that are not restored yet. Run the command again when the history is complete";
        return Err(Failure::new(Code::Unreachable, text));
    }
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
    if filter["variables"].is_array() {
        let dry_run = "/process-instances/cancellation?dryRun=true";
        api.command(Method::POST, dry_run, &json!({"filter": filter}))
            .await??;
    }
    Ok(())
}

fn report(
    arguments: &ChangeArguments,
    done: &[&str],
    gone: usize,
    refused: usize,
) -> Result<(), Failure> {
    arguments.output.result(&json!({
        "dryRun": arguments.dry_run,
        "processInstanceKeys": done,
        "notFoundCount": gone,
        "refusedCount": refused,
    }))
}

async fn send_all(
    keys: &[String],
    action: Action,
    arguments: &ChangeArguments,
    send: impl AsyncFn(&str) -> Result<Result<(), Refusal>, Failure>,
) -> Result<(), Failure> {
    let (tried, (_, state)) = (
        format!("Would {}", action.verb.to_lowercase()),
        action.states,
    );
    let past = if arguments.dry_run {
        &tried
    } else {
        action.done
    };
    let mut answers = stream::iter(keys)
        .map(|key| send(key).map(move |answer| (key, answer)))
        .buffer_unordered(IN_FLIGHT);
    let (mut changed, mut gone, mut refused) = (Vec::new(), 0_usize, Vec::<Refusal>::new());
    while let Some((key, answer)) = answers.next().await {
        let answer = match answer {
            Ok(answer) => answer,
            Err(failure) => {
                let (done, all) = (changed.len(), keys.len());
                arguments.output.print_line(format_args!(
                    "{past} {done} of {all} instances, and perhaps some more, until a request failed"
                ))?;
                return Err(failure);
            }
        };
        match answer {
            Ok(()) => changed.push(key.as_str()),
            // It has ended, or was deleted, since it was found.
            Err(refusal) if refusal.status == StatusCode::NOT_FOUND && keys.len() > 1 => gone += 1,
            Err(refusal) => refused.push(refusal),
        }
    }
    report(arguments, &changed, gone, refused.len())?;
    let done = changed.len();
    if let ([key], 1) = (keys, done) {
        return arguments
            .output
            .print_line(format_args!("{past} instance {key}"));
    }
    if keys.len() > 1 {
        let ended = match gone {
            0 => String::new(),
            gone => format!("; {gone} were not {state}"),
        };
        let done = text::counted(done, "instance");
        arguments
            .output
            .print_line(format_args!("{past} {done}{ended}"))?;
    }
    let count = refused.len();
    match refused.into_iter().next() {
        Some(first) if count > 1 => {
            let text = format!(
                "{count} instances were refused. The first reason: {}",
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
