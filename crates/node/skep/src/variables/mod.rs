//! `skep variables`.

mod set;

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::failure::Failure;
use crate::noun::Noun;
use crate::options::{TenantFilter, key};
use crate::rest::filter::condition;
use crate::rest::pager::{LimitArguments, Rows};
use crate::rest::view::{ShownArguments, View, short, show};
use crate::rest::{Api, text_of};

/// The verbs of `skep variables`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List the variables of an instance.
    List(ListArguments),
    /// Set variables of an instance.
    #[command(after_help = set::HELP)]
    Set(set::SetArguments),
}

/// `skep variables list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Key of the instance
    #[arg(required = true, value_parser = key)]
    instance: Option<String>,
    /// Names of variables; wildcards * and ? are allowed [default: all]
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::List) {
        Verb::List(arguments) => list(target, &arguments).await,
        Verb::Set(arguments) => set::run(target, &arguments).await,
    }
}

async fn list(target: &Target, arguments: &ListArguments) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let instance = arguments.instance.as_ref().expect("clap requires it");
    let limit = arguments.limit.rows(arguments.shown.json);
    // An unknown instance is an error, not an empty list.
    api.get(&format!("/process-instances/{instance}")).await?;
    let head = ["NAME", "VALUE", "SCOPE"];
    show(&arguments.shown, async || {
        let mut rows = Rows::default();
        // The API has no condition for one of several patterns.
        for name in names(arguments) {
            let mut filter = json!({"processInstanceKey": instance});
            if let Some(name) = name {
                filter["name"] = condition(name);
            }
            let query = json!({"filter": filter, "sort": [{"field": "name"}]});
            let path = "/variables/search?truncateValues=false";
            rows.append(api.list(path, &query, limit).await?);
        }
        let row = |variable: &Value| {
            let scope = text_of(variable, "scopeKey");
            let name = text_of(variable, "name");
            let value = match variable["isHidden"] == true {
                true => "(hidden)".to_owned(),
                false => short(&text_of(variable, "value")),
            };
            vec![name, value, scope]
        };
        Ok(View::plain_list(
            rows,
            &head,
            row,
            "There are no such variables.",
        ))
    })
    .await
}

/// The names to search for; `None` for all.
fn names(arguments: &ListArguments) -> Vec<Option<&str>> {
    match arguments.names.is_empty() {
        true => vec![None],
        false => arguments
            .names
            .iter()
            .map(|name| Some(name.as_str()))
            .collect(),
    }
}
