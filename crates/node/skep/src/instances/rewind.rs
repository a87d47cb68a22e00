//! `skep instances rewind`: previews a rewind, asks, and follows its batch operation.

mod preview;

use std::time::{Duration, Instant};

use clap::{ArgGroup, Args};
use http::{Method, StatusCode};
use indicatif::ProgressBar;
use jiff::Timestamp;
use serde_json::{Value, json};
use skep_admin::rewinds::Preview;
use tokio::time::sleep;

use super::arguments::ChangeArguments;
use super::change::connect;
use super::selection::{all_of, to_change};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::rest::pager::ALL;
use crate::rest::{Api, text_of};
use crate::text::{counted, line};
use crate::{consent, time};

const ROUTE: &str = "/process-instances/rewind";
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long the progress of the operation may be unknown.
const PATIENCE: Duration = Duration::from_secs(30);

/// `skep instances rewind`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("point").required(true).args(["before_job", "before_element", "to"])))]
pub struct RewindArguments {
    /// Return to just before a worker first completed or failed a job of this type
    #[arg(long, value_name = "TYPE")]
    before_job: Option<String>,
    /// Only the jobs of the worker with this name count
    #[arg(long, value_name = "NAME", requires = "before_job", conflicts_with_all = ["before_element", "to"])]
    worker: Option<String>,
    /// Return to just before the first activation of this element
    #[arg(long, value_name = "ID")]
    before_element: Option<String>,
    /// Return to this time: 2h, 14:03 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = time::past, allow_hyphen_values = true)]
    to: Option<Timestamp>,
    /// Only jobs and elements from this time on count
    #[arg(long, value_name = "TIME", value_parser = time::since, allow_hyphen_values = true, conflicts_with = "to")]
    after: Option<Timestamp>,
    /// Do not deliver the messages again that they have consumed since
    #[arg(long)]
    without_messages: bool,
    /// Include instances that were rewound for the same job, element or time before
    #[arg(long)]
    again: bool,
    /// The reason, for the audit log
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    instances: ChangeArguments,
}

impl RewindArguments {
    async fn request(&self, api: &Api) -> Result<Value, Failure> {
        let given = &self.instances;
        let mut filters = match given.filter.keys() {
            Some(keys) => vec![json!({"processInstanceKey": {"$in": keys}})],
            None => to_change(api, &given.filter).await?,
        };
        filters.extend(given.tenant.id.iter().map(|id| json!({"tenantId": id})));
        Ok(json!({
            "filter": all_of(filters),
            "beforeJob": self.before_job,
            "worker": self.worker,
            "beforeElement": self.before_element,
            "to": self.to.map(|time| time.to_string()),
            "after": self.after.map(|time| time.to_string()),
            "withoutMessages": self.without_messages,
            "again": self.again,
            "reason": self.reason,
        }))
    }

    fn nothing_found(&self) -> String {
        let what = match (&self.before_job, &self.worker, &self.before_element) {
            (Some(job), Some(worker), _) => format!(
                "has a job of type {} that worker {} has completed or failed",
                line(job),
                line(worker)
            ),
            (Some(job), ..) => format!(
                "has a job of type {} that was completed or has failed",
                line(job)
            ),
            (.., Some(element)) => format!("has reached element {}", line(element)),
            _ => "was running at that time, and has changed since".to_owned(),
        };
        format!("Nothing to rewind: no selected instance {what}. Abandoned paths do not count")
    }
}

/// `skep instances rewind`.
pub async fn rewind(target: &Target, arguments: &RewindArguments) -> Result<(), Failure> {
    let (given, output) = (&arguments.instances, arguments.instances.output);
    let api = connect(target, given).await?;
    let request = arguments.request(&api).await?;
    let preview = preview(&api, &request).await?;
    output.print(format_args!(
        "{}",
        preview::shown(&preview, arguments.without_messages)
    ))?;
    let count = preview.running_count + preview.ended_count;
    if given.dry_run || count == 0 {
        output.result(&json!({"dryRun": given.dry_run, "preview": preview}))?;
        return match (count, preview.refused_count) {
            (0, 0) if preview.skipped_count == 0 => {
                output.print_line(format_args!("{}", arguments.nothing_found()))
            }
            (0, 1..) => Err(Failure::new(
                Code::Refused,
                "no instance can be rewound, for the reasons above",
            )),
            _ => Ok(()),
        };
    }
    if !consent::given(
        &given.consent,
        &format!("Rewind {}?", counted(count, "instance")),
    )? {
        return output.print_line(format_args!("Nothing was rewound"));
    }
    let key = text_of(&api.post(ROUTE, &request).await?, "batchOperationKey");
    output.print_line(format_args!("Started batch operation {key}"))?;
    let operation = follow(&api, &key).await?;
    let items = async |state: &str| {
        let filter = json!({"filter": {"batchOperationKey": key, "state": state}});
        let found = api.list_all_tenants("/batch-operation-items/search", &filter, ALL);
        Ok::<_, Failure>(found.await?.items)
    };
    let (skipped, failed) = (items("SKIPPED").await?.len(), items("FAILED").await?);
    let done = operation["operationsCompletedCount"]
        .as_u64()
        .unwrap_or_default();
    let rewound = done.saturating_sub(skipped as u64);
    output.result(&json!({
        "dryRun": false,
        "preview": preview,
        "batchOperationKey": key,
        "rewoundCount": rewound,
        "skippedCount": skipped,
        "refusedCount": failed.len(),
    }))?;
    output.print_line(format_args!("Rewound {}", counted(rewound, "instance")))?;
    let problem = match (failed.first(), text_of(&operation, "state").as_str()) {
        (Some(first), _) => format!(
            "{} not rewound. The first is {}: {}",
            counted(failed.len(), "instance"),
            text_of(first, "itemKey"),
            line(&text_of(first, "errorMessage"))
        ),
        (None, "COMPLETED") => return Ok(()),
        (None, "CANCELED") => "the batch operation was cancelled".to_owned(),
        (None, _) => format!(
            "a partition has not taken part: {}. Repeat the command",
            line(&text_of(&operation["errors"][0], "message"))
        ),
    };
    Err(Failure::new(Code::Refused, problem))
}

/// It is visible only in a terminal, and cleared when it is dropped.
fn spinner(message: &'static str) -> ProgressBar {
    let progress = ProgressBar::new_spinner().with_message(message);
    progress.enable_steady_tick(POLL_INTERVAL);
    progress
}

/// Waits for a preview. A broker computes one at a time, and delays each answer meanwhile.
async fn preview(api: &Api, request: &Value) -> Result<Preview, Failure> {
    let _progress = spinner("reading the continuous backup");
    let mut job: Value = loop {
        match api
            .command(Method::POST, &format!("{ROUTE}?dryRun=true"), request)
            .await?
        {
            Err(refusal) if refusal.status == StatusCode::CONFLICT => sleep(POLL_INTERVAL).await,
            answer => break serde_json::from_slice(&answer?).unwrap_or_default(),
        }
    };
    while job["state"] == "RUNNING" {
        job = api
            .get(&format!("/rewind-previews/{}", text_of(&job, "previewId")))
            .await?;
    }
    if let Ok(failure) =
        serde_json::from_value::<skep_admin::instances::Failure>(job["failure"].take())
    {
        return Err(Failure::new(
            Code::Restore(failure.exit_code),
            failure.message,
        ));
    }
    serde_json::from_value(job["result"].take()).map_err(|error| {
        Failure::new(
            Code::Refused,
            format!("{ROUTE} gave an invalid answer: {error}"),
        )
    })
}

/// Waits for the end of a batch operation, also while the cluster elects new leaders.
async fn follow(api: &Api, key: &str) -> Result<Value, Failure> {
    let (progress, mut answered) = (spinner("rewinding"), Instant::now());
    loop {
        match api.get(&format!("/batch-operations/{key}")).await {
            Ok(operation) if operation["endDate"].is_string() => return Ok(operation),
            Ok(operation) => {
                let [done, all] = ["Completed", "Total"]
                    .map(|it| text_of(&operation, &format!("operations{it}Count")));
                progress.set_message(format!("rewinding: {done} of {all}"));
                answered = Instant::now();
            }
            Err(_) if answered.elapsed() < PATIENCE => {}
            Err(failure) => {
                let text = format!("{failure}. Batch operation {key} goes on without this command");
                return Err(Failure::new(failure.code(), text));
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}
