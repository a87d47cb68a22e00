//! `skep backoff`: the retry back-off of job types.

use std::time::Duration;

use clap::{Args, Subcommand};
use http::Method;
use jiff::SignedDuration;
use serde_json::{Number, Value, json};

use crate::addressing::Target;
use crate::credentials::segment;
use crate::failure::Failure;
use crate::noun::Noun;
use crate::options::{TenantFilter, tenant};
use crate::output::{self, Output};
use crate::rest::batch::Batch;
use crate::rest::pager::ALL;
use crate::rest::view::{ShownArguments, View, show};
use crate::rest::{Api, text_of};
use crate::text::line;
use crate::time::duration;
use crate::workers::JOB_TYPES;

/// The verbs of `skep backoff`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List the job types that have a back-off
    List(ListArguments),
    /// Delay the retries of failed jobs, unless the worker names a back-off itself
    #[command(after_help = "Example:\n  skep backoff set payment --delay 5s --max-delay 10m")]
    Set(Policy),
    /// Retry failed jobs at once again
    Unset(JobType),
    /// End the back-off of the jobs that are backing off now
    Skip(JobType),
}

/// `skep backoff list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// A job type of a tenant.
#[derive(Debug, Args)]
pub struct JobType {
    /// The job type, without wildcards
    #[arg(value_name = "TYPE")]
    name: String,
    /// The tenant of the jobs [default: the default tenant]
    #[arg(long, value_name = "ID", value_parser = tenant)]
    tenant: Option<String>,
}

/// `skep backoff set`.
#[derive(Debug, Args)]
pub struct Policy {
    /// The delay after the first failure
    #[arg(long, value_name = "TIME", value_parser = duration)]
    delay: Duration,
    /// The factor for each further failure, from 1 to 100 [default: 2]
    #[arg(long, value_name = "N")]
    multiplier: Option<Number>,
    /// The longest delay [default: 100 times --delay]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    max_delay: Option<Duration>,
    #[command(flatten)]
    job_type: JobType,
}

impl JobType {
    fn tenant(&self) -> &str {
        self.tenant
            .as_deref()
            .unwrap_or(skep_protocol::Tenant::DEFAULT_ID)
    }

    async fn skip(&self, target: &Target) -> Result<(), Failure> {
        let filter = json!({"type": self.name, "tenantId": self.tenant(), "phase": "BACKING_OFF"});
        let batch = Batch {
            path: "/jobs/batch-update",
            body: json!({"filter": filter, "changeset": {"skipBackoff": true}}),
            verb: "End the back-off of",
            done: "Ended the back-off of",
            noun: "job",
            output: Output::default(),
        };
        batch.execute(&Api::connect(target).await?).await
    }

    async fn send(&self, target: &Target, method: Method, body: &Value) -> Result<Value, Failure> {
        let (name, tenant) = (segment(&self.name), segment(self.tenant()));
        let path = format!("/job-types/{name}/retry-backoff?tenantId={tenant}");
        let api = Api::connect(target).await?;
        let answer = api.command(method, &path, body).await??;
        Ok(serde_json::from_slice(&answer).unwrap_or_default())
    }
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::List) {
        Verb::List(ListArguments { shown, tenant }) => {
            let api = Api::of_tenant(target, &tenant).await?;
            show(&shown, async || list(&api).await).await
        }
        Verb::Set(policy) => set(target, &policy).await,
        Verb::Skip(job_type) => job_type.skip(target).await,
        Verb::Unset(job_type) => {
            job_type.send(target, Method::DELETE, &Value::Null).await?;
            output::print_line(format_args!(
                "Removed the back-off of job type {}; 'skep backoff skip' ends current delays",
                line(&job_type.name)
            ))
        }
    }
}

async fn set(target: &Target, policy: &Policy) -> Result<(), Failure> {
    if policy.job_type.name.contains(['*', '?']) {
        eprintln!(
            "warning: * and ? are no wildcards here; the back-off applies only to a job type with exactly this name"
        );
    }
    // The broker refuses a delay that is too long.
    let millis = |delay: Duration| i64::try_from(delay.as_millis()).unwrap_or(i64::MAX);
    let body = json!({
        "initialDelay": millis(policy.delay),
        "multiplier": policy.multiplier,
        "maxDelay": policy.max_delay.map(millis),
    });
    let [delay, multiplier, max] = cells(&policy.job_type.send(target, Method::PUT, &body).await?);
    output::print_line(format_args!(
        "Set the back-off of job type {}: {delay}, times {multiplier} for each further failure, up to {max}",
        line(&policy.job_type.name)
    ))
}

async fn list(api: &Api) -> Result<View, Failure> {
    let mut rows = api.list(JOB_TYPES, &json!({}), ALL).await?;
    rows.items.retain(|item| item["retryBackoff"].is_object());
    rows.items
        .sort_by_cached_key(|item| text_of(item, "jobType"));
    rows.total.count = rows.items.len() as u64;
    let row = |item: &Value| {
        let [delay, multiplier, max] = cells(&item["retryBackoff"]);
        vec![
            text_of(item, "jobType"),
            delay,
            multiplier,
            max,
            text_of(item, "backingOff"),
        ]
    };
    let head = ["TYPE", "DELAY", "MULTIPLIER", "MAX DELAY", "BACKING OFF"];
    Ok(View::list(rows, &head, row, "No job type has a back-off."))
}

fn cells(policy: &Value) -> [String; 3] {
    let delay = |name: &str| {
        format!(
            "{:#}",
            SignedDuration::from_millis(policy[name].as_i64().unwrap_or_default())
        )
    };
    [
        delay("initialDelay"),
        policy["multiplier"]
            .as_f64()
            .unwrap_or_default()
            .to_string(),
        delay("maxDelay"),
    ]
}
