//! `skep instances list`.

use serde_json::{Value, json};

use super::arguments::ListArguments;
use super::selection::{all_of, to_list};
use super::words::Matching;
use crate::failure::Failure;
use crate::rest::filter::waiting_callers;
use crate::rest::view::{View, short, show};
use crate::rest::{Api, field, text_of};

/// Lists instances.
pub async fn list(api: &Api, arguments: &ListArguments) -> Result<(), Failure> {
    let matching = match arguments.shown.json {
        true => Matching::Scripted,
        false => Matching::Loose,
    };
    let query = json!({
        "filter": all_of(to_list(api, &arguments.filter, matching).await?),
        "sort": [{"field": "startDate", "order": "DESC"}],
    });
    let limit = arguments.limit.rows(arguments.shown.json);
    let head = [
        "INSTANCE",
        "PROCESS",
        "VERSION",
        "STATE",
        "STARTED",
        "ENDED",
        "BUSINESS ID",
    ];
    let nothing = match &arguments.filter {
        filter if filter.is_empty() => "There are no instances.",
        filter if filter.words.iter().any(|word| word.contains(' ')) => {
            "There are no such instances. Text in quotes counts as one filter word."
        }
        _ => "There are no such instances.",
    };
    let (path, key) = ("/process-instances/search", "processInstanceKey");
    show(&arguments.shown, async || {
        let rows = api.list(path, &query, limit).await?;
        // Only the table tells own incidents from those of called instances.
        let affected =
            (rows.items.iter()).filter(|item| item["hasIncident"] == true && !arguments.shown.json);
        let affected: Vec<&str> = affected.filter_map(|item| field(item, key)).collect();
        let callers = api.by_key(path, waiting_callers(), key, &affected).await?;
        let row = |item: &Value| row_of_instance(item, callers.contains_key(&text_of(item, key)));
        Ok(View::list(rows, &head, row, nothing))
    })
    .await
}

fn row_of_instance(instance: &Value, is_waiting_caller: bool) -> Vec<String> {
    let incident = match instance["hasIncident"] == true {
        true if is_waiting_caller => ", incident in called instance",
        true => ", incident",
        false => "",
    };
    let state = text_of(instance, "state") + incident;
    vec![
        text_of(instance, "processInstanceKey"),
        text_of(instance, "processDefinitionId"),
        text_of(instance, "processDefinitionVersion"),
        state,
        text_of(instance, "startDate"),
        text_of(instance, "endDate"),
        short(&text_of(instance, "businessId")),
    ]
}
