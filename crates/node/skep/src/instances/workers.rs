//! `skep workers`: the backlog of each job type, and who polls for it.

use clap::Args;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::api::{Api, field, text_of};
use super::arguments::{LimitArguments, RestArguments, ShownArguments};
use super::filter::condition;
use super::view::{View, age, listed, note_filter, short, show};
use crate::failure::Failure;
use crate::table::{add_tenants, table};
use crate::text::line;

/// The search for job types.
pub const JOB_TYPES: &str = "/job-types/search";

/// `skep workers`.
#[derive(Debug, Args)]
pub struct WorkersArguments {
    /// Only this job type, with each of its workers; wildcards * and ? are allowed
    #[arg(value_name = "TYPE")]
    job_type: Option<String>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    rest: RestArguments,
}

/// `skep workers`.
pub async fn workers(arguments: &WorkersArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let filter = json!({"jobType": arguments.job_type.as_deref().map(condition)});
    let query = json!({"filter": filter, "page": {"limit": arguments.limit.limit}});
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
        let (found, now) = (api.search(JOB_TYPES, &query).await?, Timestamp::now());
        note_filter(found.items.is_empty() && !arguments.shown.json, &arguments.job_type);
        let rows = found.items.iter().map(|item| row(item, now)).collect();
        let mut text = listed(&head, rows, &found.items, found.total(), "There are no such jobs or workers.");
        if arguments.job_type.is_some() {
            text.push_str(&poller_table(&found.items, now));
        }
        if found.items.iter().any(|item| item["isUnattended"] == true) {
            text.push_str("\nNO WORKER: jobs wait and nobody polls. Start a worker, or check its job type, tenant and permissions.\n");
        }
        for warning in found.warnings.iter().map(|one| format!("warning: {}\n", line(one))) {
            // `--watch` clears the screen before it prints.
            match arguments.shown.watch {
                true => text.push_str(&warning),
                false => eprint!("{warning}"),
            }
        }
        Ok(View { json: found.items.into(), text })
    })
    .await
}

fn pollers(job_type: &Value) -> impl Iterator<Item = &Value> {
    job_type["pollers"].as_array().into_iter().flatten()
}

fn row(item: &Value, now: Timestamp) -> Vec<String> {
    let names = Vec::from_iter(pollers(item).map(|poller| text_of(poller, "worker")));
    let workers = match &names[..] {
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
