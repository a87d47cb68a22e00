//! The policy that deletes old indices: ILM in Elasticsearch, ISM in OpenSearch.
//!
//! Only `{prefix}_*` is touched, which leaves out the positions and longer prefixes. When retention
//! is disabled, only the configured policy is taken off the indices, not an operator's own.

use http::Method;
use serde_json::{Map, Value, json};
use skep_config::{SearchConfig, SearchProduct, SearchRetention};

use crate::error::{Result, SearchError};
use crate::server::{Answer, Server};

const ADVICE: &str = "Retention needs the class name that fits the server, its lifecycle plugin, and the privilege to manage policies";
const ILM_SETTING: &str = "index.lifecycle.name";
const ISM_SETTING: &str = "index.plugins.index_state_management.policy_id";

/// Makes the server's policy and its use agree with the configuration.
pub(crate) fn apply(server: &mut Server, config: &SearchConfig) -> Result<()> {
    let (retention, indices) = (&config.retention, format!("{}_*", config.prefix));
    match (config.product, retention.is_enabled) {
        (_, false) if !retention.is_managed => Ok(()),
        (SearchProduct::Elasticsearch, true) => enable_ilm(server, retention, &indices),
        (SearchProduct::Elasticsearch, false) => disable_ilm(server, retention, &indices),
        (SearchProduct::OpenSearch, true) => enable_ism(server, retention, &indices),
        (SearchProduct::OpenSearch, false) => disable_ism(server, retention, &indices),
    }
}

/// Whether the server lacks the policy that the exporter manages.
pub(crate) fn is_missing(server: &mut Server, config: &SearchConfig) -> Result<bool> {
    let retention = &config.retention;
    let path = match config.product {
        SearchProduct::Elasticsearch => format!("_ilm/policy/{}", retention.policy),
        SearchProduct::OpenSearch => ism_path(retention),
    };
    Ok(retention.is_enabled && retention.is_managed && server.get(&path)?.status == 404)
}

/// The age at which the policy deletes an index, if it is enabled.
pub(crate) fn age_ms(retention: &SearchRetention) -> Option<i64> {
    let age = retention.is_enabled.then_some(&retention.minimum_age)?;
    let (number, unit) = age.split_at(age.find(|c: char| !c.is_ascii_digit())?);
    let unit = match unit {
        "d" => 86_400_000,
        "h" => 3_600_000,
        "m" => 60_000,
        "s" => 1_000,
        _ => 1,
    };
    number.parse::<i64>().ok()?.checked_mul(unit)
}

/// Whether there is no policy that this user can have installed.
const fn is_absent(answer: &Answer) -> bool {
    matches!(answer.status, 400..=405)
}

fn enable_ilm(server: &mut Server, retention: &SearchRetention, indices: &str) -> Result<()> {
    if retention.is_managed {
        let delete = json!({"min_age": retention.minimum_age, "actions": {"delete": {}}});
        let policy = json!({"policy": {"phases": {"delete": delete}}});
        server
            .put(&format!("_ilm/policy/{}", retention.policy), &policy)?
            .check(ADVICE)?;
    }
    let answer = server.put(
        &format!("{indices}/_settings?allow_no_indices=true"),
        &json!({ILM_SETTING: retention.policy}),
    )?;
    answer.check(ADVICE).map(drop)
}

fn disable_ilm(server: &mut Server, retention: &SearchRetention, indices: &str) -> Result<()> {
    let answer = server.get(&format!(
        "{indices}/_settings/{ILM_SETTING}?flat_settings=true"
    ))?;
    if is_absent(&answer) {
        return Ok(());
    }
    for (index, found) in answer.json::<Map<String, Value>>()? {
        if found["settings"][ILM_SETTING] == retention.policy {
            server
                .put(&format!("{index}/_settings"), &json!({ILM_SETTING: null}))?
                .check(ADVICE)?;
        }
    }
    Ok(())
}

fn ism_path(retention: &SearchRetention) -> String {
    format!("_plugins/_ism/policies/{}", retention.policy)
}

/// The index patterns of a stored policy: those for our indices (Zeebe's is `{prefix}*`), and
/// those of other exporters that share the policy.
fn patterns<'a>(stored: &'a Value, indices: &str) -> (Vec<&'a str>, Vec<&'a str>) {
    let templates = stored["policy"]["ism_template"]
        .as_array()
        .into_iter()
        .flatten();
    let all = templates
        .filter_map(|one| one["index_patterns"].as_array())
        .flatten();
    all.filter_map(Value::as_str)
        .partition(|one| *one == indices || *one == indices.replace("_*", "*"))
}

/// Writes a policy, if `stored` is still the present one.
fn put_ism(
    server: &mut Server,
    retention: &SearchRetention,
    stored: &Value,
    states: (&Value, &Value),
    patterns: &[&str],
) -> Result<()> {
    let mut path = ism_path(retention);
    if !stored.is_null() {
        path += &format!(
            "?if_seq_no={}&if_primary_term={}",
            stored["_seq_no"], stored["_primary_term"]
        );
    }
    let mut policy = json!({"description": retention.description, "default_state": states.0, "states": states.1});
    if !patterns.is_empty() {
        policy["ism_template"] = json!([{"index_patterns": patterns, "priority": 1}]);
    }
    server
        .put(&path, &json!({"policy": policy}))?
        .check(ADVICE)
        .map(drop)
}

fn enable_ism(server: &mut Server, retention: &SearchRetention, indices: &str) -> Result<()> {
    let policy = json!({"policy_id": retention.policy});
    if retention.is_managed {
        let answer = server.get(&ism_path(retention))?;
        let stored = if answer.status == 404 {
            Value::Null
        } else {
            answer.check(ADVICE)?.json()?
        };
        let (own, mut all) = patterns(&stored, indices);
        all.push(indices);
        let age = json!({"min_index_age": retention.minimum_age});
        if own != [indices]
            || stored["policy"]["states"][0]["transitions"][0]["conditions"] != age
            || stored["policy"]["description"] != retention.description
        {
            let transition = json!({"state_name": "delete", "conditions": age});
            let states = json!([
                {"name": "initial", "actions": [], "transitions": [transition]},
                {"name": "delete", "actions": [{"delete": {}}], "transitions": []},
            ]);
            put_ism(
                server,
                retention,
                &stored,
                (&json!("initial"), &states),
                &all,
            )?;
        }
        // An index keeps the version of the policy that it got first.
        server
            .post(&format!("_plugins/_ism/change_policy/{indices}"), &policy)?
            .check(ADVICE)?;
    }
    // Indices that have a policy already are listed as failures.
    server
        .post(&format!("_plugins/_ism/add/{indices}"), &policy)?
        .check(ADVICE)
        .map(drop)
}

fn disable_ism(server: &mut Server, retention: &SearchRetention, indices: &str) -> Result<()> {
    let answer = server.get(&ism_path(retention))?;
    if is_absent(&answer) {
        return Ok(());
    }
    let stored: Value = answer.json()?;
    let (own, others) = patterns(&stored, indices);
    if !own.is_empty() {
        let states = (
            &stored["policy"]["default_state"],
            &stored["policy"]["states"],
        );
        put_ism(server, retention, &stored, states, &others)?;
    }
    let managed = server.get(&format!("_plugins/_ism/explain/{indices}"))?;
    for (index, found) in managed.json::<Map<String, Value>>()? {
        if found[ISM_SETTING] == retention.policy {
            let answer = server.send(
                &Method::POST,
                &format!("_plugins/_ism/remove/{index}"),
                Vec::new(),
            )?;
            if answer.json::<Value>()?["failures"] == true {
                return Err(SearchError::Refused(format!(
                    "retention is disabled, but the server does not take the policy off the index {index}. Remove it there"
                )));
            }
        }
    }
    Ok(())
}
