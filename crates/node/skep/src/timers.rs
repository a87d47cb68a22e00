//! `skep timers`: lists pending timers, fires them, or changes their due dates.

use clap::{ArgGroup, Args, Subcommand};
use http::Method;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::consent::ConsentArguments;
use crate::failure::{Code, Failure};
use crate::noun::Noun;
use crate::options::{TenantFilter, key};
use crate::output::Output;
use crate::rest::batch::Batch;
use crate::rest::filter::condition;
use crate::rest::pager::LimitArguments;
use crate::rest::view::{ShownArguments, View, short, show};
use crate::rest::{Api, accepted, field, text_of};
use crate::time;

/// `--to now` has passed by the time it is used.
const PAST_MAX: SignedDuration = SignedDuration::from_secs(5);

/// The end of the help.
pub const HELP: &str = "\
Examples:
  skep timers list --process order
  skep timers fire 2251799813685260
  skep timers reschedule --process order --element remind --by 3d --dry-run";

/// The verbs of `skep timers`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List pending timers, the next one first
    List(ListArguments),
    /// Fire timers now
    Fire(Selection),
    /// Change when timers are due
    #[command(group = ArgGroup::new("change").required(true).args(["to", "by"]))]
    Reschedule {
        /// The new due date: 18:00, 2030-12-24T18:00Z, or a time from now such as 2h
        #[arg(long, value_name = "TIME", value_parser = time::future, allow_hyphen_values = true)]
        to: Option<Timestamp>,
        /// Shift each due date, such as by 3d or -30m
        #[arg(long, value_name = "TIME", value_parser = time::shift, allow_hyphen_values = true)]
        by: Option<SignedDuration>,
        #[command(flatten)]
        selection: Selection,
    },
}

#[derive(Debug, Default, PartialEq, Args)]
struct TimerFilter {
    /// Only of this process, including its start events; wildcards * and ? are allowed
    #[arg(long, value_name = "ID")]
    process: Option<String>,
    /// Only of this timer event
    #[arg(long, value_name = "ID")]
    element: Option<String>,
    /// Only of this instance
    #[arg(long, value_name = "KEY", value_parser = key)]
    instance: Option<String>,
    /// Only due before then: 18:00, 2026-12-24T18:00Z, or a time from now such as 2h
    #[arg(long, value_name = "TIME", value_parser = time::future, allow_hyphen_values = true)]
    due_before: Option<Timestamp>,
}

/// `skep timers list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    #[command(flatten)]
    filter: TimerFilter,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// The timers to change.
#[derive(Debug, Args)]
pub struct Selection {
    /// Key of one timer; without it, the options select a batch
    #[arg(value_parser = key, conflicts_with_all = ["process", "element", "instance", "due_before"])]
    key: Option<String>,
    #[command(flatten)]
    filter: TimerFilter,
    /// Only count the timers, and check that they can be changed
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    consent: ConsentArguments,
    #[command(flatten)]
    output: Output,
    #[command(flatten)]
    tenant: TenantFilter,
}

impl TimerFilter {
    fn to_json(&self, tenant: &TenantFilter) -> Value {
        let fields = [
            (
                "processDefinitionId",
                self.process.as_deref().map(condition),
            ),
            ("elementId", self.element.as_deref().map(Value::from)),
            (
                "processInstanceKey",
                self.instance.as_deref().map(Value::from),
            ),
            (
                "dueDate",
                self.due_before.map(|due| json!({"$lt": due.to_string()})),
            ),
            ("tenantId", tenant.id.as_deref().map(Value::from)),
        ];
        fields
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
            .collect()
    }
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::List) {
        Verb::List(listing) => list(target, &listing).await,
        Verb::Fire(selection) => change(target, &selection, None).await,
        Verb::Reschedule { to, by, selection } => {
            let changeset = match to {
                Some(to) if Timestamp::now().duration_since(to) > PAST_MAX => {
                    let text = format!(
                        "{to:.0} has passed, so the timers would fire at once. Give a later date, or use 'skep timers fire'"
                    );
                    return Err(Failure::new(Code::Usage, text));
                }
                Some(to) => {
                    eprintln!("New due date: {to:.0}");
                    json!({"dueDate": to.to_string()})
                }
                None => json!({"shift": by.map(|by| by.as_millis())}),
            };
            change(target, &selection, Some(changeset)).await
        }
    }
}

async fn list(target: &Target, listing: &ListArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &listing.tenant).await?;
    let query = json!({
        "filter": listing.filter.to_json(&listing.tenant),
        "sort": [{"field": "dueDate"}],
    });
    let limit = listing.limit.rows(listing.shown.json);
    let head = ["TIMER", "DUE", "PROCESS", "ELEMENT", "INSTANCE"];
    let row = |timer: &Value| {
        let fields = ["timerKey", "dueDate", "processDefinitionId", "elementId"];
        let mut row = Vec::from(fields.map(|name| short(&text_of(timer, name))));
        row.push(
            field(timer, "processInstanceKey")
                .unwrap_or("(start event)")
                .to_owned(),
        );
        row
    };
    show(&listing.shown, async || {
        let rows = api.list("/timers/search", &query, limit).await?;
        Ok(View::list(rows, &head, row, "There are no such timers."))
    })
    .await
}

/// Reschedules the timers, or fires them if there is no changeset.
async fn change(
    target: &Target,
    selection: &Selection,
    changeset: Option<Value>,
) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &selection.tenant).await?;
    if let Some(key) = &selection.key {
        return change_one(&api, key, changeset, selection).await;
    }
    if selection.filter == TimerFilter::default() {
        let text = "name the key of a timer, or select some with --process, --element, --instance or --due-before";
        return Err(Failure::new(Code::Usage, text));
    }
    let (filter, noun) = (selection.filter.to_json(&selection.tenant), "timer");
    let mut starts = json!({"filter": filter, "page": {"limit": 1}});
    starts["filter"]["elementInstanceKey"] = json!({"$exists": false});
    let starts = api.search("/timers/search", &starts).await?.total();
    if starts.count > 0 {
        eprintln!(
            "note: this includes {}; use --element to select other timers",
            crate::text::counted(starts, "start event")
        );
    }
    let batch = match changeset {
        None => Batch {
            path: "/timers/batch-trigger",
            body: json!({"filter": filter}),
            verb: "Fire",
            done: "Fired",
            noun,
            output: selection.output,
        },
        Some(changeset) => Batch {
            path: "/timers/batch-update",
            body: json!({"filter": filter, "changeset": changeset}),
            verb: "Reschedule",
            done: "Rescheduled",
            noun,
            output: selection.output,
        },
    };
    batch.run(&api, selection.dry_run, &selection.consent).await
}

async fn change_one(
    api: &Api,
    key: &str,
    changeset: Option<Value>,
    selection: &Selection,
) -> Result<(), Failure> {
    let (is_dry_run, output) = (selection.dry_run, selection.output);
    api.check_tenant(&[("timers", "timerKey")], key).await?;
    let (method, action, [done, tried]) = match changeset {
        None => (Method::POST, "/trigger", ["Fired", "Would fire"]),
        Some(_) => (Method::PATCH, "", ["Rescheduled", "Would reschedule"]),
    };
    let path = format!("/timers/{key}{action}?dryRun={is_dry_run}");
    let body = changeset.unwrap_or_else(|| json!({}));
    accepted(&api.command(method, &path, &body).await??)?;
    output.result(&json!({"dryRun": is_dry_run, "count": 1, "failedCount": 0}))?;
    let outcome = if is_dry_run { tried } else { done };
    output.print_line(format_args!("{outcome} timer {key}"))
}
