//! Puts secrets into the variables of jobs that a worker is about to get.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use futures::{StreamExt, stream};
use serde_json::value::RawValue;
use skep_protocol::values::{JobBatch, SecretPlace, SecretReference};
use skep_protocol::{Command, Key, SecretReferenceIntent, Tenant};
use tokio::time::Instant;
use tracing::warn;

use super::{NoSecret, SecretValue};
use crate::commands::Gateway;
use crate::limits::HAND_BACK_PARALLEL_MAX;

/// What stands for a secret in a variable, before its name.
const REFERENCE: &str = "camunda.secrets.";

type Secrets = BTreeMap<String, Result<SecretValue, NoSecret>>;

/// Puts secrets into the jobs of a batch. A job that does not get one of its secrets is taken out,
/// and the engine is told, which raises an incident.
pub async fn fill(gateway: &Gateway, batch: &mut JobBatch) {
    let mut names: BTreeMap<Tenant, BTreeSet<String>> = BTreeMap::new();
    for job in batch.jobs.iter().flat_map(|activated| &activated.job) {
        for place in &job.secret_references {
            let of_tenant = names.entry(Tenant::from_stored(&job.tenant)).or_default();
            of_tenant.insert(place.name.clone());
        }
    }
    if names.is_empty() {
        return;
    }
    let mut secrets = BTreeMap::new();
    for (tenant, names) in names {
        let values = gateway.config.secrets.read(Some(tenant.id()), names).await;
        secrets.insert(tenant, values);
    }
    let mut failed = Vec::new();
    batch.jobs.retain_mut(|activated| {
        let job = activated.job.as_mut();
        let Some(job) = job.filter(|job| !job.secret_references.is_empty()) else {
            return true;
        };
        let secrets = &secrets[&Tenant::from_stored(&job.tenant)];
        match filled(&job.variables, &job.secret_references, secrets) {
            Ok(variables) => {
                job.variables = variables;
                true
            }
            Err(missing) => {
                failed.push((activated.key, missing));
                false
            }
        }
    });
    stream::iter(failed)
        .for_each_concurrent(HAND_BACK_PARALLEL_MAX, |(key, missing)| async move {
            let deadline = Instant::now() + gateway.config.request_timeout;
            let intent = SecretReferenceIntent::ResolutionFail;
            let command = Command::new(Key(key), intent, missing);
            if let Err(failure) = gateway.on_entity(&command, deadline).await {
                warn!(job_key = key, %failure, "say that a job lacks a secret; it stays locked until its timeout");
            }
        })
        .await;
}

/// The variables with secrets at their places, or the first reference that can't be replaced.
fn filled(
    variables: &str,
    places: &[SecretPlace],
    secrets: &Secrets,
) -> Result<String, SecretReference> {
    let mut by_path: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for place in places {
        by_path.entry(&place.path).or_default().push(&place.name);
    }
    let mut replaced: Vec<(Range<usize>, String)> = Vec::new();
    for (path, names) in by_path {
        // The worker may not have asked for this variable.
        let Some(range) = range_of(variables, path) else {
            continue;
        };
        let before = &variables[range.clone()];
        if !before.contains(REFERENCE) {
            continue;
        }
        let stuck = || SecretReference {
            name: names
                .first()
                .map_or_else(String::new, |name| (*name).to_owned()),
            path: path.to_owned(),
        };
        let text: String = serde_json::from_str(before).map_err(|_| stuck())?;
        let text = with_secrets(&text, &names, secrets, path)?;
        replaced.push((range, serde_json::Value::String(text).to_string()));
    }
    replaced.sort_by_key(|(range, _)| std::cmp::Reverse(range.start));
    let mut variables = variables.to_owned();
    for (range, text) in replaced {
        variables.replace_range(range, &text);
    }
    Ok(variables)
}

/// A text with all of its references replaced. One that the model does not have there is not.
fn with_secrets(
    text: &str,
    names: &[&str],
    secrets: &Secrets,
    path: &str,
) -> Result<String, SecretReference> {
    let mut parts = text.split(REFERENCE);
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // A name may begin like another one.
        let own = names.iter().filter(|name| part.starts_with(**name));
        let Some(name) = own.max_by_key(|name| name.len()) else {
            let is_name = |c: char| c.is_alphanumeric() || c == '_' || c == '-';
            let end = part.find(|c| !is_name(c)).unwrap_or(part.len());
            return Err(SecretReference {
                name: part[..end].to_owned(),
                path: path.to_owned(),
            });
        };
        let Some(Ok(value)) = secrets.get(*name) else {
            return Err(SecretReference {
                name: (*name).to_owned(),
                path: String::new(),
            });
        };
        out.push_str(value.reveal());
        out.push_str(&part[name.len()..]);
    }
    Ok(out)
}

/// Where the value is to which a JSON pointer leads.
fn range_of(json: &str, pointer: &str) -> Option<Range<usize>> {
    let mut range = 0..json.len();
    for key in pointer.split('/').skip(1) {
        let key = key.replace("~1", "/").replace("~0", "~");
        let object = &json[range.clone()];
        let value = match object.starts_with('[') {
            true => serde_json::from_str::<Vec<&RawValue>>(object)
                .ok()?
                .get(key.parse::<usize>().ok()?)?
                .get(),
            false => serde_json::from_str::<HashMap<String, &RawValue>>(object)
                .ok()?
                .get(&key)?
                .get(),
        };
        let start = range.start + (value.as_ptr() as usize - object.as_ptr() as usize);
        range = start..start + value.len();
    }
    Some(range)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(name: &str, path: &str) -> SecretPlace {
        SecretPlace {
            name: name.to_owned(),
            path: path.to_owned(),
        }
    }

    fn try_filled(variables: &str, places: &[SecretPlace]) -> Result<String, (String, String)> {
        let directory = tempfile::tempdir().unwrap();
        for (name, value) in [("A", "a\"1"), ("AB", "ab2")] {
            std::fs::write(directory.path().join(name), value).unwrap();
        }
        let store = super::super::SecretStore::Files(directory.path().to_owned());
        let names = places.iter().map(|one| one.name.clone()).collect();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build();
        let secrets = runtime.unwrap().block_on(store.read(None, names));
        filled(variables, places, &secrets).map_err(|missing| (missing.name, missing.path))
    }

    #[test]
    fn references_are_replaced_at_their_places_only() {
        let variables = r#"{"n": 1.50, "t":"Basic camunda.secrets.A:camunda.secrets.AB!","c":{"a/b":"camunda.secrets.AB"},"u":"camunda.secrets.A"}"#;
        let places = [
            place("A", "/t"),
            place("AB", "/t"),
            place("AB", "/c/a~1b"),
            place("A", "/not/fetched"),
        ];
        assert_eq!(
            try_filled(variables, &places).unwrap(),
            r#"{"n": 1.50, "t":"Basic a\"1:ab2!","c":{"a/b":"ab2"},"u":"camunda.secrets.A"}"#
        );
    }

    #[test]
    fn what_can_not_be_replaced_is_named() {
        let missing =
            |variables: &str, name: &str| try_filled(variables, &[place(name, "/t")]).unwrap_err();
        let of = |name: &str, path: &str| (name.to_owned(), path.to_owned());
        assert_eq!(missing(r#"{"t":"camunda.secrets.X"}"#, "X"), of("X", ""));
        let other = r#"{"t":"camunda.secrets.A camunda.secrets.OTHER"}"#;
        assert_eq!(missing(other, "A"), of("OTHER", "/t"));
        assert_eq!(
            missing(r#"{"t":["camunda.secrets.A"]}"#, "A"),
            of("A", "/t")
        );
        // Somebody has set the variable to something else.
        let literal = r#"{"t":"plain"}"#;
        assert_eq!(try_filled(literal, &[place("X", "/t")]).unwrap(), literal);
    }
}
