//! `skep processes`.

use std::collections::HashMap;

use clap::Args;
use serde_json::{Value, json};

use super::api::{Api, PAGE, text_of};
use super::arguments::{LimitArguments, RestArguments, ShownArguments};
use super::view::{View, listed, note_filter, short, show};
use super::words::{Matching, text};
use crate::failure::Failure;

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

/// `skep processes`.
#[derive(Debug, Args)]
pub struct ProcessesArguments {
    /// Part of the id or name, in any letter case
    #[arg(value_name = "TEXT")]
    process: Option<String>,
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    rest: RestArguments,
}

/// Lists the latest version of each process.
pub async fn processes(arguments: &ProcessesArguments) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let mut query = json!({
        "filter": {"isLatestVersion": true},
        "sort": [{"field": ID}],
        "page": {"limit": arguments.limit.limit},
    });
    let mut nothing = "No process is deployed. Use 'skep deploy FILE'.";
    if let Some(process) = &arguments.process {
        let part = text(&format!("*{process}*"), Matching::Loose);
        query["filter"]["$or"] = json!([{ID: part}, {"name": part}]);
        nothing = "There are no such processes.";
    }
    show(&arguments.shown, async || {
        let mut found = api.search("/process-definitions/search", &query).await?;
        note_filter(
            found.items.is_empty() && !arguments.shown.json,
            &arguments.process,
        );
        let statistics = statistics(&api).await?;
        for process in &mut found.items {
            let counts = statistics.get(&tenant_and_id(process));
            for name in COUNTS {
                process[name] = counts.map_or(json!(0), |counts| counts[name].clone());
            }
        }
        let text = listed(
            &HEAD,
            found.items.iter().map(row).collect(),
            &found.items,
            found.total(),
            nothing,
        );
        Ok(View {
            json: Value::Array(found.items),
            text,
        })
    })
    .await
}

fn tenant_and_id(item: &Value) -> [String; 2] {
    ["tenantId", ID].map(|name| text_of(item, name))
}

async fn statistics(api: &Api) -> Result<HashMap<[String; 2], Value>, Failure> {
    let mut all = HashMap::new();
    for from in (0..).step_by(PAGE) {
        let query = json!({"page": {"from": from, "limit": PAGE}});
        let found = api
            .search_all_tenants("/process-definitions/statistics/process-instances", &query)
            .await?;
        let is_last = found.items.len() < PAGE;
        all.extend(
            found
                .items
                .into_iter()
                .map(|item| (tenant_and_id(&item), item)),
        );
        if is_last {
            break;
        }
    }
    Ok(all)
}

fn row(process: &Value) -> Vec<String> {
    // Earlier releases lack the last two.
    let [running, affected, own, suspended] = COUNTS.map(|name| process[name].as_u64());
    let callers = affected
        .zip(own)
        .map(|(affected, own)| affected.saturating_sub(own));
    let mut row = vec![
        text_of(process, ID),
        short(&text_of(process, "name")),
        text_of(process, "version"),
    ];
    row.extend([running, own.or(affected), callers, suspended].map(crate::table::shown));
    row
}
