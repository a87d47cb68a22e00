//! `skep incidents retry`: tries again what has failed, and says what came of it.

use std::collections::BTreeMap;

use futures::{StreamExt, stream};
use http::{Method, StatusCode};
use serde_json::json;
use skep_query::cause::common;

use super::arguments::RetryArguments;
use super::cause::{Stuck, causes};
use super::cause_filter::select;
use super::list::{note_waiting_callers, open, overview};
use super::outcome::{Outcome, watch};
use crate::addressing::Target;
use crate::consent;
use crate::failure::{Code, Failure};
use crate::rest::{Api, IN_FLIGHT, Refusal};
use crate::text::counted;

/// `skep incidents retry`.
pub async fn retry(target: &Target, arguments: &RetryArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    note_waiting_callers(&api, &arguments.filter).await?;
    let filter = open(&api, &arguments.filter).await?;
    let mut chosen = causes(&api, &filter).await?;
    let incidents = select(&api, filter, &arguments.cause, &mut chosen).await?;
    if chosen.is_empty() {
        let text = "no open incident matches; 'skep incidents' lists the causes";
        return Err(Failure::new(Code::NotFound, text));
    }
    arguments
        .output
        .print(format_args!("{}\n", overview(&chosen)))?;
    let (count, what) = (incidents.len(), counted(incidents.len(), "incident"));
    if arguments.dry_run {
        arguments
            .output
            .result(&json!({"dryRun": true, "count": count}))?;
        return arguments
            .output
            .print_line(format_args!("Would retry {what}"));
    }
    if !consent::given(&arguments.consent, &format!("Retry {what}?"))? {
        return arguments
            .output
            .print_line(format_args!("Nothing was changed"));
    }
    let outcome = retry_all(&api, incidents, arguments).await?;
    arguments.output.print(format_args!("{outcome}"))?;
    arguments
        .output
        .result(&json!({"dryRun": false, "count": count, "failedCount": outcome.failures()}))?;
    match outcome.failures() {
        0 => Ok(()),
        count => {
            let text = format!("the retry did not resolve {}", counted(count, "incident"));
            Err(Failure::new(Code::Refused, text))
        }
    }
}

async fn retry_all(
    api: &Api,
    incidents: Vec<Stuck>,
    arguments: &RetryArguments,
) -> Result<Outcome, Failure> {
    let all = incidents.len();
    let answers = stream::iter(incidents).map(|stuck| retry_one(api, stuck, arguments.retries));
    let mut answers = answers.buffer_unordered(IN_FLIGHT);
    let (mut retried, mut refused) = (Vec::new(), BTreeMap::<String, usize>::new());
    let mut solved = 0;
    while let Some(answer) = answers.next().await {
        match answer {
            Ok(Ok(stuck)) => retried.push(stuck),
            // Somebody else has resolved it, or its instance has ended.
            Ok(Err(refusal)) if refusal.status == StatusCode::NOT_FOUND => solved += 1,
            Ok(Err(refusal)) => *refused.entry(common(&refusal.detail)).or_default() += 1,
            Err(failure) => {
                let done = retried.len();
                arguments.output.print_line(format_args!(
                    "Retried {done} of {all} incidents, and perhaps some more, until a request failed"
                ))?;
                return Err(failure);
            }
        }
    }
    let done = retried.len();
    match watch(api, retried, arguments.wait).await {
        Ok(mut outcome) => {
            outcome.solved = solved;
            outcome.refused = refused;
            Ok(outcome)
        }
        Err(failure) => {
            let done = counted(done, "incident");
            arguments
                .output
                .print_line(format_args!("Retried {done}; the results are unknown"))?;
            Err(failure)
        }
    }
}

/// Gives the job new retries, if it has none left, and resolves the incident.
async fn retry_one(
    api: &Api,
    stuck: Stuck,
    retries: u32,
) -> Result<Result<Stuck, Refusal>, Failure> {
    if let Some(job) = stuck.job.as_ref().filter(|_| stuck.lacks_retries) {
        let changes = json!({"changeset": {"retries": retries}});
        let path = format!("/jobs/{job}");
        let updated = api.command(Method::PATCH, &path, &changes);
        if let Err(refusal) = updated.await? {
            return Ok(Err(refusal));
        }
    }
    let path = format!("/incidents/{}/resolution", stuck.key);
    let resolved = api.command(Method::POST, &path, &json!({})).await?;
    Ok(resolved.map(|_| stuck))
}
