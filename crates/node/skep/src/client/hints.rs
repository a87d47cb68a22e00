//! Look-ups over REST for the commands that use gRPC: mistyped names and hidden variables.
//!
//! **Invariant**: they are optional. Every command works without the REST API.

use std::cmp::Reverse;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use super::arguments::{StartArguments, WorkArguments};
use crate::addressing::{ApiKind, Target};
use crate::failure::Failure;
use crate::rest::delivery::delivery;
use crate::rest::{Api, Found, hidden, text_of};
use crate::{text, variables_option};

/// How long a suggestion may delay a command.
pub const TIMEOUT: Duration = Duration::from_secs(5);
/// A message usually reaches an instance on another partition within milliseconds.
const CORRELATION_TIMEOUT: Duration = Duration::from_secs(2);
const CORRELATION_INTERVAL: Duration = Duration::from_millis(20);
/// Names that are compared; each takes a search.
const NAMES_MAX: usize = 100;
/// Names that are listed.
const LISTED_MAX: usize = 10;
/// The share of two names that must match for one to be suggested.
const SIMILARITY_MIN: f64 = 0.6;

pub async fn connect(target: &Target) -> Option<Api> {
    // The default address has no TLS, and must not get credentials that are meant to have it.
    if !target.is_named()
        && target
            .url(ApiKind::Gateway)
            .await
            .ok()?
            .starts_with("https:")
    {
        return None;
    }
    Api::connect(target).await.ok()
}

/// Reads `--variables`, and refuses the mask of a hidden variable as its value.
pub async fn checked_variables(target: &Target, given: &str) -> Result<String, Failure> {
    let variables = variables_option::read(given)?;
    if !hidden::masked(&variables).is_empty()
        && let Some(api) = connect(target).await
    {
        hidden::refuse_masks(&api, &variables).await?;
    }
    Ok(variables)
}

/// The id of the deployed process whose id or name is closest to the one given.
pub async fn similar_process(target: &Target, arguments: &StartArguments) -> Option<String> {
    let search = async {
        let api = connect(target).await?;
        let filter = json!({"isLatestVersion": true, "tenantId": arguments.tenant.id});
        api.all("/process-definitions/search", &filter).await.ok()
    };
    closest(
        &arguments.process_id,
        &timeout(TIMEOUT, search).await.ok()??,
    )
}

fn closest(typed: &str, processes: &[Value]) -> Option<String> {
    let names = processes.iter().flat_map(|process| {
        let id = text_of(process, "processDefinitionId");
        [(text_of(process, "name"), id.clone()), (id.clone(), id)]
    });
    most_similar(typed, names)
}

/// Of pairs of a name and an id, the id of the name that is most like the typed one.
fn most_similar(typed: &str, names: impl Iterator<Item = (String, String)>) -> Option<String> {
    // The distance takes quadratic time and memory.
    let folded = |name: &str| name.to_lowercase().chars().take(100).collect::<String>();
    let wanted = folded(typed);
    let scored = names.map(|(name, id)| {
        (
            strsim::normalized_damerau_levenshtein(&wanted, &folded(&name)),
            id,
        )
    });
    let similar = scored.filter(|(score, id)| *score >= SIMILARITY_MIN && id != typed);
    similar.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, id)| id)
}

fn suggestion(typed: &str, names: &[String]) -> String {
    let similar = most_similar(typed, names.iter().map(|name| (name.clone(), name.clone())));
    similar.map_or_else(String::new, |name| {
        format!(" Did you mean '{}'?", text::line(&name))
    })
}

/// A collection, narrowed by a filter.
struct Rows<'a> {
    api: &'a Api,
    path: &'static str,
    filter: Value,
}

impl Rows<'_> {
    async fn first(&self, field: &str, condition: Value) -> Option<Found> {
        let mut query = json!({"filter": self.filter, "page": {"limit": 1}});
        query["filter"][field] = condition;
        self.api.search(self.path, &query).await.ok()
    }

    async fn has(&self, field: &str, value: &str) -> Option<bool> {
        Some(!self.first(field, json!(value)).await?.items.is_empty())
    }

    /// The values of a field besides one, up to a limit.
    async fn others(&self, field: &str, besides: &str, limit: usize) -> Option<Vec<String>> {
        let mut values = vec![besides.to_owned()];
        while values.len() <= limit
            && let Some(row) = self
                .first(field, json!({"$notIn": values}))
                .await?
                .items
                .first()
        {
            values.push(text_of(row, field));
        }
        Some(values.split_off(1))
    }
}

/// Explains why a worker may have received no job.
pub async fn no_jobs(target: &Target, arguments: &WorkArguments) -> Option<String> {
    let search = async {
        let open = Rows {
            api: &connect(target).await?,
            path: "/jobs/search",
            filter: json!({"endTime": {"$exists": false}}),
        };
        if open.has("type", &arguments.job_type).await? {
            return Some(
                "the open jobs of this type are activated, failed or suspended; see 'skep jobs'. Or they need another --tenant or a permission; see 'skep identity skipped-workers'"
                    .to_owned(),
            );
        }
        let types = open.others("type", &arguments.job_type, NAMES_MAX).await?;
        let mut sizes = Vec::new();
        for name in &types {
            sizes.push((open.first("type", json!(name)).await?.total(), name));
        }
        sizes.sort_by_key(|(total, name)| (Reverse(total.count), *name));
        let mut listed = Vec::from_iter(
            sizes
                .iter()
                .take(LISTED_MAX)
                .map(|(total, name)| format!("{} ({total})", text::line(name))),
        );
        listed.extend((types.len() > LISTED_MAX).then(|| "…".to_owned()));
        let similar = suggestion(&arguments.job_type, &types);
        (!types.is_empty()).then(|| {
            format!(
                "no job has this type.{similar} Types of open jobs: {}",
                listed.join(", ")
            )
        })
    };
    timeout(TIMEOUT, search).await.ok()?
}

/// Says what became of a published message.
pub async fn message_delivery(target: &Target, key: i64) -> Option<String> {
    let search = async {
        let api = connect(target).await?;
        let (path, deadline) = (
            format!("/messages/{key}"),
            Instant::now() + CORRELATION_TIMEOUT,
        );
        let mut message = api.get(&path).await.ok()?;
        while message["state"] == "CORRELATING" && Instant::now() < deadline {
            sleep(CORRELATION_INTERVAL).await;
            message = api.get(&path).await.ok()?;
        }
        Some(delivery(&api, message, LISTED_MAX).await.ok()?.text)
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
