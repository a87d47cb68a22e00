//! What became of a published message.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::view::View;
use super::{Api, field, text_of};
use crate::failure::Failure;
use crate::text::line;

/// Whether a message has reached no instance.
pub fn lacks_receiver(message: &Value) -> bool {
    matches!(field(message, "state"), Some("BUFFERED" | "EXPIRED"))
}

/// What became of a message: up to `limit` receivers, or the subscriptions that nearly match.
pub async fn delivery(api: &Api, mut message: Value, limit: usize) -> Result<View, Failure> {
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
    let mut omissions = Vec::new();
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
        let query = json!({"filter": {"messageKey": key}});
        let found = api
            .list("/correlated-message-subscriptions/search", &query, limit)
            .await?;
        for receiver in &found.items {
            _ = writeln!(text, "  receiver: {}", subscriber(receiver));
        }
        if let Some(share) = found.share() {
            _ = writeln!(text, "  … of {} receivers", found.total);
            omissions.push(format!("it has {share} receivers. --limit all prints all"));
        }
        message["receivers"] = found.items.into();
    }
    Ok(View {
        json: message,
        text,
        omissions,
        ..View::default()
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
