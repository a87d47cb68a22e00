//! How much the cluster was used, counted by the indexes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use skep_protocol::Tenant;
use skep_query::{Entity, Group, SearchRequest};

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::search::counted;
use crate::shape::{Document, answers};

const TENANT: &str = "tenantId";

answers! {
    /// Numbers of a period.
    Usage {
        active_tenants: u64,
        /// Instances that were started, without called ones.
        process_instances: u64,
        /// Decisions that were evaluated.
        decision_instances: u64,
        /// Users who had tasks.
        assignees: u64,
        /// The same by tenant, if that is asked for.
        tenants: Document,
    }
}

/// Counts what happened in the caller's tenants in a period.
pub async fn metrics(asked: Asked, (): ()) -> Result<Json<Usage>, Problem> {
    let time = |name: &str| {
        let value = asked.query(name).filter(|value| !value.is_empty());
        value.ok_or_else(|| Problem::invalid_argument(format!("No {name} provided.")))
    };
    let period = json!({"$gte": time("startTime")?, "$lt": time("endTime")?});
    let instances = json!({"startDate": period, "parentProcessInstanceKey": {"$exists": false}});
    let decisions = json!({"evaluationDate": period});
    let tasks = json!({"creationDate": period, "assignee": {"$exists": true}});
    let instances = count(&asked, Entity::ProcessInstance, instances, &[TENANT]).await?;
    let decisions = count(&asked, Entity::DecisionInstance, decisions, &[TENANT]).await?;
    let mut assignees = count(&asked, Entity::UserTask, tasks, &[TENANT, "assignee"]).await?;
    for assignee in &mut assignees {
        assignee.count = 1;
    }
    let figures = [
        ("processInstances", &instances),
        ("decisionInstances", &decisions),
        ("assignees", &assignees),
    ];
    let zeros = || BTreeMap::from(figures.map(|(name, _)| (name, 0)));
    let mut tenants: BTreeMap<&str, BTreeMap<&str, u64>> = BTreeMap::new();
    let named = asked.query(TENANT).unwrap_or_default();
    if !asked.caller.checks().tenants && Tenant::parse(&named).is_ok_and(|id| id.is_default()) {
        tenants.insert(Tenant::DEFAULT_ID, zeros());
    }
    for (name, groups) in figures {
        for group in groups {
            let tenant = tenants.entry(group.values[0].text().unwrap_or_default());
            *tenant.or_insert_with(zeros).entry(name).or_default() += group.count;
        }
    }
    let persons: BTreeSet<_> = assignees.iter().map(|group| &group.values[1]).collect();
    Ok(Json(Usage {
        active_tenants: tenants
            .values()
            .filter(|counts| **counts != zeros())
            .count() as u64,
        process_instances: instances.iter().map(|group| group.count).sum(),
        decision_instances: decisions.iter().map(|group| group.count).sum(),
        assignees: persons.len() as u64,
        tenants: Document::of(match asked.query("withTenants").as_deref() {
            Some("true") => json!(tenants).to_string(),
            _ => "{}".to_owned(),
        }),
    }))
}

async fn count(
    asked: &Asked,
    entity: Entity,
    mut filter: Value,
    by: &[&str],
) -> Result<Vec<Group>, Problem> {
    filter[TENANT] = asked.query(TENANT).filter(|id| !id.is_empty()).into();
    let request = json!({"filter": filter}).to_string();
    let condition = SearchRequest::read(entity, request.as_bytes())?.condition;
    // The route's permission covers all processes.
    let indexes = asked.indexes().of_tenants();
    indexes.count(entity, counted(entity, condition, by)).await
}
