//! `skep processes`.

use std::collections::{BTreeMap, HashMap};

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::definitions::delete::{self, PROCESS, WithHistory};
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::options::TenantFilter;
use crate::rest::filter::{containing, even_if_deleted};
use crate::rest::pager::{ALL, LimitArguments, Rows};
use crate::rest::view::{ShownArguments, View, short, show};
use crate::rest::{Api, text_of};

const PATH: &str = "/process-definitions/search";
const ID: &str = "processDefinitionId";
const HEAD: [&str; 7] = [
    "PROCESS",
    "NAME",
    "VERSION",
    "RUNNING",
    "INCIDENT",
    "INCIDENT IN CALLED",
    "SUSPENDED",
];
/// The statistics that are added to each definition. They count the instances of all versions.
const COUNTS: [&str; 4] = [
    "activeInstancesWithoutIncidentCount",
    "activeInstancesWithIncidentCount",
    "activeInstancesWithOwnIncidentCount",
    "suspendedInstancesCount",
];

/// The verbs of `skep processes`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List deployed processes, and deleted ones that still run, with the number of their instances.
    List(ListArguments),
    /// Delete a version of a process; its running instances finish first.
    Delete(WithHistory),
}

/// `skep processes list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    /// Part of the id or name, in any letter case
    #[arg(value_name = "TEXT")]
    process: Option<String>,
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
        Some(Verb::Delete(it)) => return delete::with_history(target, &PROCESS, &it).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known = async |word: &str| {
            api.has(PATH, filter(Some(word), "state", even_if_deleted()))
                .await
        };
        refuse_unknown_verb::<Verb>("processes", &arguments.process, is_known).await?;
    }
    show(&arguments.shown, async || list(&api, &arguments).await).await
}

/// The versions that meet a condition, and have `text` in their id or name.
fn filter(text: Option<&str>, field: &str, condition: Value) -> Value {
    let mut filter = json!({field: condition});
    if let Some(part) = text.map(containing) {
        filter["$or"] = json!([{ID: part}, {"name": part}]);
    }
    filter
}

/// Lists the latest version of each process.
async fn list(api: &Api, arguments: &ListArguments) -> Result<View, Failure> {
    let text = arguments.process.as_deref();
    let limit = arguments.limit.rows(arguments.shown.json);
    let latest = filter(text, "isLatestVersion", json!(true));
    let query = json!({"filter": latest, "sort": [{"field": ID}]});
    let mut rows = api.list(PATH, &query, limit).await?;
    let statistics = statistics(api).await?;
    rows.append(Rows::new(
        deleted_but_running(api, text, &statistics).await?,
    ));
    rows.items
        .sort_by_cached_key(|process| text_of(process, ID));
    rows.items.truncate(limit);
    for process in &mut rows.items {
        let counts = statistics.get(&tenant_and_id(process));
        for name in COUNTS {
            process[name] = counts.map_or(json!(0), |counts| counts[name].clone());
        }
    }
    let nothing = match text {
        Some(_) => "There are no such processes.",
        None => "No process is deployed. Use 'skep deploy FILE'.",
    };
    Ok(View::list(rows, &HEAD, row, nothing))
}

/// The last version of each process that has running instances, but only deleted versions.
async fn deleted_but_running(
    api: &Api,
    text: Option<&str>,
    statistics: &HashMap<[String; 2], Value>,
) -> Result<Vec<Value>, Failure> {
    let deleted = filter(text, "state", json!({"$in": ["DRAINING", "DELETED"]}));
    let mut versions = api.all(PATH, &deleted).await?;
    versions.sort_by_key(|version| version["version"].as_u64());
    let mut last = BTreeMap::from_iter(versions.into_iter().map(|it| (tenant_and_id(&it), it)));
    let is_running = |counts: &Value| COUNTS.iter().any(|name| counts[name].as_u64() > Some(0));
    last.retain(|process, _| statistics.get(process).is_some_and(is_running));
    let mut found = Vec::new();
    for ([tenant, id], version) in last {
        if !api.has(PATH, json!({ID: id, "tenantId": tenant})).await? {
            found.push(version);
        }
    }
    Ok(found)
}

fn tenant_and_id(item: &Value) -> [String; 2] {
    ["tenantId", ID].map(|name| text_of(item, name))
}

async fn statistics(api: &Api) -> Result<HashMap<[String; 2], Value>, Failure> {
    let path = "/process-definitions/statistics/process-instances";
    let all = api.list_all_tenants(path, &json!({}), ALL).await?.items;
    Ok(all
        .into_iter()
        .map(|item| (tenant_and_id(&item), item))
        .collect())
}

fn row(process: &Value) -> Vec<String> {
    let [running, affected, own, suspended] =
        COUNTS.map(|name| process[name].as_u64().unwrap_or_default());
    let deleted = if process["state"] == "ACTIVE" {
        ""
    } else {
        " (deleted)"
    };
    let mut row = vec![
        text_of(process, ID),
        short(&text_of(process, "name")),
        text_of(process, "version") + deleted,
    ];
    let counts = [running, own, affected.saturating_sub(own), suspended];
    row.extend(counts.map(|count| count.to_string()));
    row
}
