//! Look-ups over REST for the commands that use gRPC: mistyped names and hidden variables.
//!
//! **Invariant**: they are optional. Every command works without the REST API.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::timeout;

use super::address::address_of;
use crate::cli::{GatewayArguments, HintArguments, StartArguments, WorkArguments};
use crate::failure::Failure;
use crate::instances::{Api, ConnectionArguments, PAGE, hidden, text_of};
use crate::{text, variables};

/// How long a suggestion may delay a command.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Job types that are listed; each takes one search.
const JOB_TYPES_MAX: usize = 10;
/// The share of two names that must match for one to be suggested.
const SIMILARITY_MIN: f64 = 0.6;

async fn connect(hints: &HintArguments, gateway: &GatewayArguments) -> Option<Api> {
    let rest = match (&hints.rest, address_of(gateway)) {
        (Some(rest), _) => rest.clone(),
        (None, (address, false)) if matches!(&*address, "127.0.0.1:26500" | "localhost:26500") => {
            "http://127.0.0.1:8080".to_owned()
        }
        // The credentials must not go to a guessed address.
        (None, _) => return None,
    };
    let arguments = ConnectionArguments {
        rest,
        tls: gateway.tls.clone(),
        credentials: gateway.credentials.clone(),
    };
    Api::unscoped(&arguments).await.ok()
}

/// Reads `--variables`, and refuses the mask of a hidden variable as its value.
pub async fn checked_variables(
    given: &str,
    hints: &HintArguments,
    gateway: &GatewayArguments,
) -> Result<String, Failure> {
    let variables = variables::read(given)?;
    if !hidden::masked(&variables).is_empty()
        && let Some(api) = connect(hints, gateway).await
    {
        hidden::refuse_masks(&api, &variables).await?;
    }
    Ok(variables)
}

/// The id of the deployed process whose id or name is closest to the one given.
pub async fn similar_process(arguments: &StartArguments) -> Option<String> {
    let search = async {
        let api = connect(&arguments.hints, &arguments.gateway).await?;
        let query = json!({"filter": {"isLatestVersion": true, "tenantId": arguments.tenant.id}, "page": {"limit": PAGE}});
        api.search("/process-definitions/search", &query).await.ok()
    };
    closest(
        &arguments.process_id,
        &timeout(TIMEOUT, search).await.ok()??.items,
    )
}

fn closest(typed: &str, processes: &[Value]) -> Option<String> {
    // The distance takes quadratic time and memory.
    let folded = |name: &str| name.to_lowercase().chars().take(100).collect::<String>();
    let wanted = folded(typed);
    let similarity = |name: &str| strsim::normalized_damerau_levenshtein(&wanted, &folded(name));
    let scored = processes.iter().map(|process| {
        let id = text_of(process, "processDefinitionId");
        (
            similarity(&id).max(similarity(&text_of(process, "name"))),
            id,
        )
    });
    let similar = scored.filter(|(score, id)| *score >= SIMILARITY_MIN && id != typed);
    similar.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, id)| id)
}

/// Explains why a worker may have received no job.
pub async fn no_jobs(arguments: &WorkArguments) -> Option<String> {
    let search = async {
        let api = connect(&arguments.hints, &arguments.gateway).await?;
        let open_type = async |condition: Value| {
            let filter = json!({"type": condition, "endTime": {"$exists": false}});
            let query = json!({"filter": filter, "page": {"limit": 1}});
            let found = api.search("/jobs/search", &query).await.ok()?;
            found.items.first().map(|job| text_of(job, "type"))
        };
        if open_type(json!(arguments.job_type)).await.is_some() {
            return Some(
                "the open jobs of this type are activated, failed or suspended; see 'skep jobs'. Or they need another --tenant or a permission; see 'skep identity skipped-workers'"
                    .to_owned(),
            );
        }
        let mut types = vec![arguments.job_type.clone()];
        while let Some(next) = open_type(json!({"$notIn": types})).await {
            if types.len() > JOB_TYPES_MAX {
                types.push("…".to_owned());
                break;
            }
            types.push(next);
        }
        types[1..].sort();
        let others = text::line(&types[1..].join(", "));
        (types.len() > 1).then(|| format!("no job has this type. Types of open jobs: {others}"))
    };
    timeout(TIMEOUT, search).await.ok()?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_suggested_by_its_id_or_its_name() {
        let processes = [
            json!({"processDefinitionId": "loan", "name": "Credit application"}),
            json!({"processDefinitionId": "payout", "name": null}),
        ];
        for typed in ["laon", "LOAN", "credit application"] {
            assert_eq!(closest(typed, &processes).as_deref(), Some("loan"));
        }
        assert_eq!(closest("shipping", &processes), None);
    }
}
