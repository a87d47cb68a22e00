//! `skep messages`: published messages, and what became of each.

use std::fmt::Write as _;

use clap::Args;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::api::{Api, field, text_of};
use super::arguments::{LimitArguments, RestArguments, ShownArguments, key};
use super::filter::{Since, condition, since};
use super::view::{View, age, listed, note_filter, short, show};
use crate::failure::Failure;
use crate::text::line;

/// `skep messages`.
#[derive(Debug, Args)]
pub struct MessagesArguments {
    /// Name of the messages; wildcards * and ? are allowed
    name: Option<String>,
    /// Only with this correlation key; wildcards * and ? are allowed
    #[arg(long, value_name = "KEY")]
    correlation_key: Option<String>,
    /// Only in this state
    #[arg(long, ignore_case = true, value_parser = ["buffered", "correlating", "correlated", "expired"])]
    state: Option<String>,
    /// Only published since then: 2h, 3d, 2026-12-24 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = since)]
    since: Option<Since>,
    /// Show one message with its receivers, or with the subscriptions that nearly match
    #[arg(long, value_parser = key, conflicts_with_all = ["name", "correlation_key", "state", "since"])]
    key: Option<String>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    rest: RestArguments,
}

/// `skep messages`.
pub async fn messages(arguments: &MessagesArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    show(&arguments.shown, async || match &arguments.key {
        Some(key) => details(&api, key, arguments.limit.limit).await,
        None => list(&api, arguments).await,
    })
    .await
}

async fn list(api: &Api, arguments: &MessagesArguments) -> Result<View, Failure> {
    let query = json!({
        "filter": {
            "name": arguments.name.as_deref().map(condition),
            "correlationKey": arguments.correlation_key.as_deref().map(condition),
            "state": arguments.state.as_deref().map(str::to_uppercase),
            "publicationDate": arguments.since.as_ref().map(|since| json!({"$gte": since.0})),
        },
        "sort": [{"field": "publicationDate", "order": "DESC"}],
        "page": {"limit": arguments.limit.limit},
    });
    let (found, now) = (
        api.search("/messages/search", &query).await?,
        Timestamp::now(),
    );
    note_filter(
        found.items.is_empty() && !arguments.shown.json,
        &arguments.name,
    );
    let row = |message: &Value| {
        let fields = ["messageKey", "name", "correlationKey", "state"];
        let mut row = Vec::from(fields.map(|name| short(&text_of(message, name))));
        row.push(age(&text_of(message, "publicationDate"), now));
        row
    };
    let head = ["MESSAGE", "NAME", "CORRELATION KEY", "STATE", "PUBLISHED"];
    let rows = found.items.iter().map(row).collect();
    let mut text = listed(
        &head,
        rows,
        &found.items,
        found.total(),
        "There are no such messages.",
    );
    if found.items.iter().any(lacks_receiver) {
        text.push_str("\n'skep messages --key MESSAGE' shows why one has no receiver.\n");
    }
    Ok(View {
        json: found.items.into(),
        text,
    })
}

fn lacks_receiver(message: &Value) -> bool {
    matches!(field(message, "state"), Some("BUFFERED" | "EXPIRED"))
}

async fn details(api: &Api, key: &str, limit: u32) -> Result<View, Failure> {
    let message = api.get(&format!("/messages/{key}")).await?;
    let [name, correlation, published] =
        ["name", "correlationKey", "publicationDate"].map(|name| line(&text_of(&message, name)));
    let mut view = delivery(api, message, limit).await?;
    view.text.insert_str(
        0,
        &format!(
            "Message {name} (key {key}) with correlation key {correlation}, published {published}\n"
        ),
    );
    Ok(view)
}

/// What became of a message: up to `limit` receivers, or the subscriptions that nearly match.
pub async fn delivery(api: &Api, mut message: Value, limit: u32) -> Result<View, Failure> {
    let key = text_of(&message, "messageKey");
    let mut text = match field(&message, "state") {
        Some("BUFFERED") => format!(
            "It has no receiver yet, and is buffered until {}.\n",
            line(&text_of(&message, "expirationDate"))
        ),
        Some("EXPIRED") => "It expired without a receiver.\n".to_owned(),
        Some("CORRELATING") => "It is on its way to an instance.\n".to_owned(),
        _ => "It was correlated.\n".to_owned(),
    };
    (message["receivers"], message["nearMatches"]) = (json!([]), json!([]));
    if lacks_receiver(&message) {
        let near = api.get(&format!("/messages/{key}/near-matches")).await?["items"].take();
        for one in near.as_array().into_iter().flatten() {
            _ = writeln!(
                text,
                "  near match: {}\n    {}",
                subscriber(&one["subscription"]),
                line(&text_of(one, "reason"))
            );
        }
        if near[0].is_null() {
            text.push_str("  No subscription nearly matches.\n");
        }
        message["nearMatches"] = near;
    } else {
        let query = json!({"filter": {"messageKey": key}, "page": {"limit": limit}});
        let found = api
            .search("/correlated-message-subscriptions/search", &query)
            .await?;
        for receiver in &found.items {
            _ = writeln!(text, "  receiver: {}", subscriber(receiver));
        }
        if found.total().count > found.items.len() as u64 {
            _ = writeln!(text, "  … of {} receivers", found.total());
        }
        message["receivers"] = found.items.into();
    }
    Ok(View {
        json: message,
        text,
    })
}

fn subscriber(subscription: &Value) -> String {
    let [element, process] =
        ["elementId", "processDefinitionId"].map(|name| text_of(subscription, name));
    line(&match field(subscription, "processInstanceKey") {
        Some(instance) => format!("element {element} of process {process}, instance {instance}"),
        None => format!("start event {element} of process {process}"),
    })
}
