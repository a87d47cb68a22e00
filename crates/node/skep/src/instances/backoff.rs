//! `skep backoff`: the retry back-off of job types.

use std::time::Duration;

use clap::{Args, Subcommand};
use http::Method;
use jiff::SignedDuration;
use serde_json::{Number, Value, json};

use super::api::{Api, PAGE, Total, text_of};
use super::arguments::{ConnectionArguments, RestArguments, ShownArguments};
use super::batch::Batch;
use super::view::{View, listed, show};
use super::workers::JOB_TYPES;
use crate::cli::{duration, tenant};
use crate::credentials::segment;
use crate::failure::Failure;
use crate::output;
use crate::text::line;

/// `skep backoff`.
#[derive(Debug, Subcommand)]
pub enum BackoffCommand {
    /// List the job types that have a back-off
    List {
        #[command(flatten)]
        shown: ShownArguments,
        #[command(flatten)]
        rest: RestArguments,
    },
    /// Delay the retries of failed jobs, unless the worker names a back-off itself
    #[command(after_help = "Example:\n  skep backoff set payment --delay 5s --max-delay 10m")]
    Set(Policy),
    /// Retry failed jobs at once again
    Unset(JobType),
    /// End the back-off of the jobs that are backing off now
    Skip(JobType),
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
    #[command(flatten)]
    connection: ConnectionArguments,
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

    async fn skip(&self) -> Result<(), Failure> {
        let filter = json!({"type": self.name, "tenantId": self.tenant(), "phase": "BACKING_OFF"});
        let batch = Batch {
            path: "/jobs/batch-update",
            body: json!({"filter": filter, "changeset": {"skipBackoff": true}}),
            verb: "End the back-off of",
            done: "Ended the back-off of",
            noun: "job",
        };
        batch.execute(&Api::unscoped(&self.connection).await?).await
    }

    async fn send(&self, method: Method, body: &Value) -> Result<Value, Failure> {
        let (name, tenant) = (segment(&self.name), segment(self.tenant()));
        let path = format!("/job-types/{name}/retry-backoff?tenantId={tenant}");
        let api = Api::unscoped(&self.connection).await?;
        let answer = api.command(method, &path, body).await??;
        Ok(serde_json::from_slice(&answer).unwrap_or_default())
    }
}

/// `skep backoff`.
pub async fn backoff(command: &BackoffCommand) -> Result<(), Failure> {
    match command {
        BackoffCommand::List { shown, rest } => {
            let api = Api::connect(rest).await?;
            show(shown, async || list(&api).await).await
        }
        BackoffCommand::Set(policy) => set(policy).await,
        BackoffCommand::Skip(job_type) => job_type.skip().await,
        BackoffCommand::Unset(job_type) => {
            job_type.send(Method::DELETE, &Value::Null).await?;
            output::print_line(format_args!(
                "Removed the back-off of job type {}; 'skep backoff skip' ends current delays",
                line(&job_type.name)
            ))
        }
    }
}

async fn set(policy: &Policy) -> Result<(), Failure> {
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
    let [delay, multiplier, max] = cells(&policy.job_type.send(Method::PUT, &body).await?);
    output::print_line(format_args!(
        "Set the back-off of job type {}: {delay}, times {multiplier} for each further failure, up to {max}",
        line(&policy.job_type.name)
    ))
}

async fn list(api: &Api) -> Result<View, Failure> {
    let mut items = Vec::new();
    let take = |page: Vec<Value>| {
        let is_full = page.len() == PAGE;
        items.extend(
            page.into_iter()
                .filter(|item| item["retryBackoff"].is_object()),
        );
        is_full
    };
    api.each_page(JOB_TYPES, &json!({}), take).await?;
    items.sort_by_cached_key(|item| text_of(item, "jobType"));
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
    let total = Total {
        count: items.len() as u64,
        is_more: false,
    };
    let text = listed(
        &head,
        items.iter().map(row).collect(),
        &items,
        total,
        "No job type has a back-off.",
    );
    Ok(View {
        json: items.into(),
        text,
    })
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
