//! Finds the instances that were migrated to a version of a process, or away from it.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::{Value, json};

use super::INSTANCE;
use crate::failure::Failure;
use crate::rest::{Api, KEYS, field, text_of};

/// Times in ascending order, by process instance.
type Times = BTreeMap<String, BTreeSet<Timestamp>>;

/// The migrations since a deployment that concern one of its versions.
#[derive(Default)]
pub struct Migrated {
    /// When instances were migrated to it.
    pub arrivals: BTreeMap<String, Timestamp>,
    /// The instances that have done work on it, and have another version now.
    pub left: BTreeSet<String>,
}

impl Migrated {
    /// `on_it` are the instances that have the version now.
    pub async fn find(
        api: &Api,
        version: &Value,
        deployment: &Value,
        on_it: &BTreeSet<String>,
    ) -> Result<Migrated, Failure> {
        let mut filter = json!({"operationType": "MIGRATE", "result": "SUCCESS", "tenantId": deployment["tenantId"]});
        // If the audit log has lost the deployment, all that it has is later.
        if let Some(since) = field(deployment, "deploymentTime") {
            filter["timestamp"] = json!({"$gte": since});
        }
        let migrations = times(api, "/audit-logs/search", &filter, "timestamp").await?;
        // An audit entry names neither definition, but an element keeps the one in which it has ended.
        let mut ends = Times::new();
        for keys in Vec::from_iter(migrations.keys()).chunks(KEYS) {
            let filter = json!({"processDefinitionKey": version["resourceKey"], INSTANCE: {"$in": keys}, "rewindState": {"$exists": false}});
            ends.append(&mut times(api, "/element-instances/search", &filter, "endDate").await?);
        }
        let mut found = Migrated::default();
        for (instance, times) in migrations {
            let first_end = ends.get(&instance).and_then(BTreeSet::first);
            let arrival = match first_end {
                Some(end) => times.range(..=end).next_back(),
                None => times.first().filter(|_| on_it.contains(&instance)),
            };
            if first_end.is_some() && !on_it.contains(&instance) {
                found.left.insert(instance.clone());
            }
            found.arrivals.extend(arrival.map(|time| (instance, *time)));
        }
        Ok(found)
    }
}

/// The values of a field in the rows of a search that have one.
async fn times(api: &Api, path: &str, filter: &Value, name: &str) -> Result<Times, Failure> {
    let mut found = Times::new();
    let take = |page: Vec<Value>| {
        for row in page {
            if let Ok(time) = text_of(&row, name).parse() {
                let instance = text_of(&row, INSTANCE);
                found.entry(instance).or_default().insert(time);
            }
        }
        true
    };
    api.each_page(path, filter, take).await?;
    Ok(found)
}
