//! `skep workers`: the backlog of each job type, and who polls for it.

mod pause;

use clap::{Args, Subcommand};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::options::TenantFilter;
use crate::rest::filter::condition;
use crate::rest::pager::LimitArguments;
use crate::rest::view::{ShownArguments, View, age, short, show};
use crate::rest::{Api, field, text_of};
use crate::table::{add_tenants, table};

pub use pause::resume_command;

/// The search for job types.
pub const JOB_TYPES: &str = "/job-types/search";

/// The verbs of `skep workers`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// Show the backlog and the workers of each job type, those without a worker first.
    List(ListArguments),
    /// Give workers no more jobs of a type, until it is resumed.
    #[command(after_help = "Example:\n  skep workers pause payment")]
    Pause(pause::Scope),
    /// End the pause of a job type.
    Resume(pause::Scope),
}

/// `skep workers list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Only this job type, with each of its workers; wildcards * and ? are allowed
    #[arg(value_name = "TYPE")]
    job_type: Option<String>,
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
        Some(Verb::Pause(scope)) => return scope.pause(target).await,
        Some(Verb::Resume(scope)) => return scope.resume(target).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known = async |word: &str| is_job_type(&api, word).await;
        refuse_unknown_verb::<Verb>("workers", &arguments.job_type, is_known).await?;
    }
    list(&api, &arguments).await
}

/// Whether there is or was a job of this type, or a worker for it.
pub async fn is_job_type(api: &Api, name: &str) -> Result<bool, Failure> {
    Ok(api.has("/jobs/search", json!({"type": name})).await?
        || api.has(JOB_TYPES, json!({"jobType": name})).await?)
}

async fn list(api: &Api, arguments: &ListArguments) -> Result<(), Failure> {
    let filter = json!({"jobType": arguments.job_type.as_deref().map(condition)});
    let query = json!({"filter": filter});
    let limit = arguments.limit.rows(arguments.shown.json);
    let head = [
        "TYPE",
        "WAITING",
        "OLDEST",
        "ACTIVATED",
        "BACKING OFF",
        "INCIDENTS",
        "SUSPENDED",
        "WORKERS",
        "LAST POLL",
    ];
    show(&arguments.shown, async || {
        let (rows, now) = (api.list(JOB_TYPES, &query, limit).await?, Timestamp::now());
        let mut more = String::new();
        if arguments.job_type.is_some() {
            more.push_str(&poller_table(&rows.items, now));
        }
        if rows.items.iter().any(|item| item["isUnattended"] == true) {
            more.push_str("\nNO WORKER: jobs wait and nobody polls. Start a worker, or check its job type, tenant and permissions.\n");
        }
        let notes = pause::notes(&rows.items);
        if !notes.is_empty() {
            more.push('\n');
            more.push_str(&notes);
        }
        let mut view = View::list(rows, &head, |item| row(item, now), "There are no such jobs or workers.");
        view.text.push_str(&more);
        Ok(view)
    })
    .await
}

fn pollers(job_type: &Value) -> impl Iterator<Item = &Value> {
    job_type["pollers"].as_array().into_iter().flatten()
}

fn row(item: &Value, now: Timestamp) -> Vec<String> {
    let names = Vec::from_iter(pollers(item).map(|poller| text_of(poller, "worker")));
    let workers = match &names[..] {
        _ if item["pause"].is_object() => "PAUSED".to_owned(),
        _ if item["isUnattended"] == true => "NO WORKER".to_owned(),
        [] => "-".to_owned(),
        [one] => short(one),
        [first, others @ ..] => format!("{} +{}", short(first), others.len()),
    };
    let last_poll = pollers(item)
        .filter_map(|poller| field(poller, "lastSeen"))
        .max();
    vec![
        text_of(item, "jobType"),
        text_of(item, "waiting"),
        age(&text_of(item, "oldestWaitingTime"), now),
        text_of(item, "activated"),
        text_of(item, "backingOff"),
        text_of(item, "withIncident"),
        text_of(item, "suspended"),
        workers,
        age(last_poll.unwrap_or("-"), now),
    ]
}

fn poller_table(job_types: &[Value], now: Timestamp) -> String {
    let head = [
        "WORKER",
        "TYPE",
        "CALLER",
        "MODE",
        "OPEN REQUESTS",
        "LAST POLL",
    ];
    let (mut rows, mut tenants) = (vec![head.map(str::to_owned).to_vec()], Vec::new());
    for item in job_types {
        for poller in pollers(item) {
            let mode = if poller["isStream"] == true {
                "stream"
            } else {
                "poll"
            };
            tenants.extend(field(item, "tenantId"));
            rows.push(vec![
                short(&text_of(poller, "worker")),
                text_of(item, "jobType"),
                text_of(poller, "callerId"),
                mode.to_owned(),
                text_of(poller, "openRequests"),
                age(&text_of(poller, "lastSeen"), now),
            ]);
        }
    }
    add_tenants(&mut rows, tenants.into_iter());
    match rows.len() {
        1 => String::new(),
        _ => format!("\n{}", table(&rows)),
    }
}
