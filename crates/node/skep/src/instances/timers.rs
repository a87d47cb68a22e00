//! `skep timers`: lists pending timers, fires them, or changes their due dates.

use clap::{ArgGroup, Args, Subcommand};
use http::Method;
use jiff::{Span, SpanRelativeTo, Timestamp};
use serde_json::{Value, json};

use super::api::{Api, field, text_of};
use super::arguments::{ConsentArguments, LimitArguments, RestArguments, ShownArguments, key};
use super::batch::Batch;
use super::filter::{condition, since};
use super::migrate::verdict;
use super::view::{View, listed, short, show};
use crate::failure::{Code, Failure};
use crate::output;

/// `skep timers`.
#[derive(Debug, Subcommand)]
pub enum TimersCommand {
    /// List pending timers, the next one first
    List(Listing),
    /// Fire timers now
    Fire(Selection),
    /// Change when timers are due
    #[command(group = ArgGroup::new("change").required(true).args(["to", "by"]))]
    Reschedule {
        /// The new due date: 2026-12-24T18:00Z, or a time from now such as 2h
        #[arg(long, value_name = "TIME", value_parser = due_date)]
        to: Option<String>,
        /// Shift each due date, such as by 3d or -30m
        #[arg(long, value_name = "TIME", value_parser = shift_ms, allow_hyphen_values = true)]
        by: Option<i64>,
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
    /// Only due before then: 2026-12-24T18:00Z, or a time from now such as 2h
    #[arg(long, value_name = "TIME", value_parser = due_date)]
    due_before: Option<String>,
}

/// `skep timers list`.
#[derive(Debug, Args)]
pub struct Listing {
    #[command(flatten)]
    filter: TimerFilter,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    rest: RestArguments,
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
    rest: RestArguments,
}

impl TimerFilter {
    fn to_json(&self, rest: &RestArguments) -> Value {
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
                self.due_before.as_ref().map(|due| json!({"$lt": due})),
            ),
            ("tenantId", rest.tenant.as_deref().map(Value::from)),
        ];
        fields
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
            .collect()
    }
}

/// Parses a signed duration, in which a day has 24 hours.
fn shift_ms(text: &str) -> Result<i64, &'static str> {
    let shift = text
        .parse::<Span>()
        .and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    let millis = shift
        .ok()
        .and_then(|shift| shift.as_millis().try_into().ok());
    millis.ok_or("expected a time such as 2h, 3d or -30m")
}

fn due_date(text: &str) -> Result<String, &'static str> {
    let due = match text.parse::<Span>() {
        Ok(_) => Timestamp::from_millisecond(Timestamp::now().as_millisecond() + shift_ms(text)?)
            .ok()
            .map(|due| due.to_string()),
        Err(_) => since(text).ok().map(|date| date.0),
    };
    due.ok_or("expected a date such as 2026-12-24T18:00Z, or a time from now such as 2h")
}

/// `skep timers`.
pub async fn timers(command: &TimersCommand) -> Result<(), Failure> {
    match command {
        TimersCommand::List(listing) => list(listing).await,
        TimersCommand::Fire(selection) => change(selection, None).await,
        TimersCommand::Reschedule { to, by, selection } => {
            let changeset = to
                .as_ref()
                .map_or_else(|| json!({"shift": by}), |to| json!({"dueDate": to}));
            change(selection, Some(changeset)).await
        }
    }
}

async fn list(listing: &Listing) -> Result<(), Failure> {
    let api = Api::connect(&listing.rest).await?;
    let query = json!({
        "filter": listing.filter.to_json(&listing.rest),
        "sort": [{"field": "dueDate"}],
        "page": {"limit": listing.limit.limit},
    });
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
        let found = api.search("/timers/search", &query).await?;
        let rows = found.items.iter().map(row).collect();
        let text = listed(
            &head,
            rows,
            &found.items,
            found.total(),
            "There are no such timers.",
        );
        Ok(View {
            json: found.items.into(),
            text,
        })
    })
    .await
}

/// Reschedules the timers, or fires them if there is no changeset.
async fn change(selection: &Selection, changeset: Option<Value>) -> Result<(), Failure> {
    let api = Api::connect(&selection.rest).await?;
    if let Some(key) = &selection.key {
        return change_one(&api, key, changeset, selection.dry_run).await;
    }
    if selection.filter == TimerFilter::default() {
        let text = "name the key of a timer, or select some with --process, --element, --instance or --due-before";
        return Err(Failure::new(Code::Usage, text));
    }
    let (filter, noun) = (selection.filter.to_json(&selection.rest), "timer");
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
        },
        Some(changeset) => Batch {
            path: "/timers/batch-update",
            body: json!({"filter": filter, "changeset": changeset}),
            verb: "Reschedule",
            done: "Rescheduled",
            noun,
        },
    };
    batch.run(&api, selection.dry_run, &selection.consent).await
}

async fn change_one(
    api: &Api,
    key: &str,
    changeset: Option<Value>,
    is_dry_run: bool,
) -> Result<(), Failure> {
    api.check_tenant(&[("timers", "timerKey")], key).await?;
    let (method, action, [done, tried]) = match changeset {
        None => (Method::POST, "/trigger", ["Fired", "Would fire"]),
        Some(_) => (Method::PATCH, "", ["Rescheduled", "Would reschedule"]),
    };
    let path = format!("/timers/{key}{action}?dryRun={is_dry_run}");
    let body = changeset.unwrap_or_else(|| json!({}));
    verdict(&api.command(method, &path, &body).await??)?;
    output::result(&json!({"dryRun": is_dry_run, "count": 1, "failedCount": 0}))?;
    let outcome = if is_dry_run { tried } else { done };
    output::print_line(format_args!("{outcome} timer {key}"))
}
