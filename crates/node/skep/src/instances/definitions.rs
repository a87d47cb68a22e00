//! `skep decisions` and `skep forms`.

use clap::Args;
use serde_json::{Value, json};

use super::api::{Api, text_of};
use super::arguments::{LimitArguments, RestArguments, ShownArguments};
use super::filter::condition;
use super::view::{View, listed, short, show};
use crate::failure::Failure;

/// Which decisions or forms to list.
#[derive(Debug, Args)]
pub struct DefinitionsArguments {
    /// Only the versions with this id
    id: Option<String>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    rest: RestArguments,
}

/// `skep decisions`.
pub async fn decisions(arguments: &DefinitionsArguments) -> Result<(), Failure> {
    let columns = [
        ("DECISION", "decisionDefinitionId"),
        ("NAME", "name"),
        ("VERSION", "version"),
        ("KEY", "decisionDefinitionKey"),
    ];
    list(
        arguments,
        "decisions",
        "/decision-definitions/search",
        &columns,
    )
    .await
}

/// `skep forms`.
pub async fn forms(arguments: &DefinitionsArguments) -> Result<(), Failure> {
    let columns = [
        ("FORM", "formId"),
        ("VERSION", "version"),
        ("KEY", "formKey"),
    ];
    list(arguments, "forms", "/forms/search", &columns).await
}

/// The first column has the id, and the last one the key.
async fn list(
    arguments: &DefinitionsArguments,
    plural: &str,
    path: &str,
    columns: &[(&str, &str)],
) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let (head, fields): (Vec<&str>, Vec<&str>) = columns.iter().copied().unzip();
    let mut query = json!({
        "filter": {},
        "sort": [{"field": fields.last(), "order": "DESC"}],
        "page": {"limit": arguments.limit.limit},
    });
    if let Some(id) = &arguments.id {
        query["filter"][fields[0]] = condition(id);
    }
    let nothing = format!("There are no such {plural}.");
    show(&arguments.shown, async || {
        let found = api.search(path, &query).await?;
        let row = |item: &Value| fields.iter().map(|it| short(&text_of(item, it))).collect();
        let rows = found.items.iter().map(row).collect();
        let text = listed(&head, rows, &found.items, found.total(), &nothing);
        let json = Value::Array(found.items);
        Ok(View { json, text })
    })
    .await
}
