//! `skep jobs`.

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::client::{self, WorkArguments};
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::options::{TenantFilter, key};
use crate::rest::filter::condition;
use crate::rest::pager::LimitArguments;
use crate::rest::view::{ShownArguments, View, short, show};
use crate::rest::{Api, text_of};
use crate::workers::is_job_type;

/// The verbs of `skep jobs`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List jobs, the newest first.
    List(ListArguments),
    /// Work on jobs of a type until stopped: complete them, or run a command for each.
    Work(Box<WorkArguments>),
}

/// `skep jobs list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Type of the jobs; wildcards * and ? are allowed
    #[arg(value_name = "TYPE")]
    job_type: Option<String>,
    /// Only of this instance
    #[arg(long, value_name = "KEY", value_parser = key)]
    instance: Option<String>,
    /// Only those whose last attempt has failed
    #[arg(long)]
    failed: bool,
    /// Show jobs that have ended, too
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    let (arguments, has_verb) = match noun.verb {
        None => (noun.default, false),
        Some(Verb::List(arguments)) => (arguments, true),
        Some(Verb::Work(arguments)) => return client::work(target, *arguments).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known = async |word: &str| is_job_type(&api, word).await;
        refuse_unknown_verb::<Verb>("jobs", &arguments.job_type, is_known).await?;
    }
    list(&api, &arguments).await
}

async fn list(api: &Api, arguments: &ListArguments) -> Result<(), Failure> {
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
    });
    let limit = arguments.limit.rows(arguments.shown.json);
    let head = [
        "JOB", "TYPE", "STATE", "RETRIES", "WORKER", "ELEMENT", "INSTANCE", "ERROR",
    ];
    show(&arguments.shown, async || {
        let rows = api.list("/jobs/search", &query, limit).await?;
        Ok(View::list(
            rows,
            &head,
            row_of_job,
            "There are no such jobs.",
        ))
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
