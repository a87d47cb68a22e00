//! `skep audit`: who has done what.

use clap::{Args, Subcommand};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::failure::Failure;
use crate::noun::Noun;
use crate::options::{TenantFilter, key};
use crate::rest::filter::condition;
use crate::rest::pager::LimitArguments;
use crate::rest::view::{ShownArguments, View, headline, short, show};
use crate::rest::{Api, field, text_of};
use crate::time;

/// The end of the help.
pub const HELP: &str = "\
Examples:
  skep audit --actor ann --since 7d
  skep audit --instance 2251799813685251
  skep audit --action 'RESTORE*'
  skep audit --failed --limit all --json";

/// The verbs of `skep audit`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List audit entries, the newest first.
    List(ListArguments),
}

/// `skep audit list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Only of this user or client; wildcards * and ? are allowed
    #[arg(long, value_name = "NAME")]
    actor: Option<String>,
    /// Only about this process instance
    #[arg(long, value_name = "KEY", value_parser = key)]
    instance: Option<String>,
    /// Only this action on the cluster, such as TAKE_BACKUP; wildcards * and ? are allowed
    #[arg(long, value_name = "NAME")]
    action: Option<String>,
    /// Only what has failed or was refused
    #[arg(long)]
    failed: bool,
    /// Only since then: 2h, 3d, 14:03, 2026-12-24 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = time::since, allow_hyphen_values = true)]
    since: Option<Timestamp>,
    /// Only before then
    #[arg(long, value_name = "TIME", value_parser = time::since, allow_hyphen_values = true)]
    before: Option<Timestamp>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    let Verb::List(arguments) = noun.into_verb(Verb::List);
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let limit = arguments.limit.rows(arguments.shown.json);
    let query = json!({
        "filter": filter(&arguments),
        "sort": [{"field": "timestamp", "order": "DESC"}, {"field": "auditLogKey", "order": "DESC"}],
    });
    show(&arguments.shown, async || {
        let rows = api.list("/audit-logs/search", &query, limit).await?;
        let head = ["TIME", "ACTOR", "ACTION", "KEY", "RESULT", "DETAILS"];
        Ok(View::list(
            rows,
            &head,
            row,
            "There are no such audit entries.",
        ))
    })
    .await
}

fn filter(arguments: &ListArguments) -> Value {
    let bounds = [("$gte", arguments.since), ("$lt", arguments.before)];
    let bounds = bounds
        .into_iter()
        .filter_map(|(operator, time)| Some((operator, time?.to_string())));
    let bounds = Vec::from_iter(bounds);
    json!({
        "actorId": arguments.actor.as_deref().map(condition),
        "processInstanceKey": arguments.instance,
        "action": arguments.action.as_ref().map(|name| condition(&name.to_uppercase())),
        "result": arguments.failed.then_some("FAIL"),
        "timestamp": (!bounds.is_empty()).then(|| Value::from_iter(bounds)),
    })
}

fn row(entry: &Value) -> Vec<String> {
    let or_dash = |name| {
        field(entry, name)
            .filter(|it| *it != "-1")
            .map_or("-".to_owned(), short)
    };
    let action = field(entry, "action").map_or_else(
        || {
            ["operationType", "entityType"]
                .map(|name| text_of(entry, name))
                .join(" ")
        },
        short,
    );
    let result = match entry["abandonedTimeline"].as_i64() {
        Some(number) => format!("{} on timeline {number}", text_of(entry, "result")),
        None => text_of(entry, "result"),
    };
    let details = field(entry, "entityDescription").or(field(entry, "processDefinitionId"));
    vec![
        text_of(entry, "timestamp"),
        or_dash("actorId"),
        action,
        or_dash("entityKey"),
        result,
        headline(details.unwrap_or("-")),
    ]
}
