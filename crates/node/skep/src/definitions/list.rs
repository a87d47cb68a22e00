//! Lists the versions of decisions or forms.

use clap::Args;
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::options::TenantFilter;
use crate::rest::filter::condition;
use crate::rest::pager::LimitArguments;
use crate::rest::view::{ShownArguments, View, short, show};
use crate::rest::{Api, text_of};

/// Which decisions or forms to list.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Only the versions with this id
    pub id: Option<String>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    pub tenant: TenantFilter,
}

/// The first column has the id, and the last one the key.
pub async fn list(
    api: &Api,
    arguments: &ListArguments,
    plural: &str,
    path: &str,
    columns: &[(&str, &str)],
) -> Result<(), Failure> {
    let (head, fields): (Vec<&str>, Vec<&str>) = columns.iter().copied().unzip();
    let mut query = json!({
        "filter": {},
        "sort": [{"field": fields.last(), "order": "DESC"}],
    });
    let limit = arguments.limit.rows(arguments.shown.json);
    if let Some(id) = &arguments.id {
        query["filter"][fields[0]] = condition(id);
    }
    let nothing = format!("There are no such {plural}.");
    show(&arguments.shown, async || {
        let rows = api.list(path, &query, limit).await?;
        let row = |item: &Value| fields.iter().map(|it| short(&text_of(item, it))).collect();
        Ok(View::list(rows, &head, row, &nothing))
    })
    .await
}
