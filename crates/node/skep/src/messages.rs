//! `skep messages`: published messages, and what became of each.

use clap::{Args, Subcommand};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::client::{self, PublishArguments};
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::options::{TenantFilter, key};
use crate::rest::delivery::{delivery, lacks_receiver};
use crate::rest::filter::condition;
use crate::rest::pager::LimitArguments;
use crate::rest::view::{ShownArguments, View, age, short, show};
use crate::rest::{Api, text_of};
use crate::text::line;
use crate::time;

/// The verbs of `skep messages`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List published messages, the newest first, or show what became of one.
    List(ListArguments),
    /// Publish a message, and report its receivers or the subscriptions that nearly match.
    Publish(PublishArguments),
}

/// `skep messages list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Name of the messages; wildcards * and ? are allowed
    name: Option<String>,
    /// Only with this correlation key; wildcards * and ? are allowed
    #[arg(long, value_name = "KEY")]
    correlation_key: Option<String>,
    /// Only in this state
    #[arg(long, ignore_case = true, value_parser = ["buffered", "correlating", "correlated", "expired"])]
    state: Option<String>,
    /// Only published since then: 2h, 3d, 14:03, 2026-12-24 or 2026-12-24T18:00Z
    #[arg(long, value_name = "TIME", value_parser = time::since, allow_hyphen_values = true)]
    since: Option<Timestamp>,
    /// Show one message with its receivers, or with the subscriptions that nearly match
    #[arg(long, value_parser = key, conflicts_with_all = ["name", "correlation_key", "state", "since"])]
    key: Option<String>,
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
        Some(Verb::Publish(arguments)) => return client::publish(target, arguments).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known = async |word: &str| is_name(&api, word).await;
        refuse_unknown_verb::<Verb>("messages", &arguments.name, is_known).await?;
    }
    let limit = arguments.limit.rows(arguments.shown.json);
    show(&arguments.shown, async || match &arguments.key {
        Some(key) => details(&api, key, limit).await,
        None => list(&api, &arguments, limit).await,
    })
    .await
}

/// Whether such a message was published, or is awaited.
async fn is_name(api: &Api, name: &str) -> Result<bool, Failure> {
    Ok(api.has("/messages/search", json!({"name": name})).await?
        || api
            .has(
                "/message-subscriptions/search",
                json!({"messageName": name}),
            )
            .await?)
}

async fn list(api: &Api, arguments: &ListArguments, limit: usize) -> Result<View, Failure> {
    let query = json!({
        "filter": {
            "name": arguments.name.as_deref().map(condition),
            "correlationKey": arguments.correlation_key.as_deref().map(condition),
            "state": arguments.state.as_deref().map(str::to_uppercase),
            "publicationDate": arguments.since.map(|since| json!({"$gte": since.to_string()})),
        },
        "sort": [{"field": "publicationDate", "order": "DESC"}],
    });
    let rows = api.list("/messages/search", &query, limit).await?;
    let now = Timestamp::now();
    let row = |message: &Value| {
        let fields = ["messageKey", "name", "correlationKey", "state"];
        let mut row = Vec::from(fields.map(|name| short(&text_of(message, name))));
        row.push(age(&text_of(message, "publicationDate"), now));
        row
    };
    let head = ["MESSAGE", "NAME", "CORRELATION KEY", "STATE", "PUBLISHED"];
    let needs_hint = rows.items.iter().any(lacks_receiver);
    let mut view = View::list(rows, &head, row, "There are no such messages.");
    if needs_hint {
        view.text
            .push_str("\n'skep messages --key MESSAGE' shows why one has no receiver.\n");
    }
    Ok(view)
}

async fn details(api: &Api, key: &str, limit: usize) -> Result<View, Failure> {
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
