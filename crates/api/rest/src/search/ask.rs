//! Asks the indexes of several partitions at once.
//!
//! **Invariant**: every question passes [`Indexes::ask`], which restricts it to the caller's rights.

mod paging;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use futures::future::try_join_all;
use skep_dispatch::{Brokers, Queries};
use skep_protocol::access::{IdSet, Rights};
use skep_protocol::node_message::SiteRole;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Key, PartitionId};
use skep_query::{
    Answer, Condition, Count, Entity, Found, Group, Item, Question, Search, Summarize, Summary,
    Test, Value, access,
};
use tokio::time::timeout;

use super::row::{Row, Truncation, present};
use crate::incomplete::{Incomplete, restoring};
use crate::problem::Problem;

/// Fields with keys of the partition that has the row.
const KEYS_OF_ITS_PARTITION: [&str; 12] = [
    "timerKey",
    "agentInstanceKey",
    "processInstanceKey",
    "rootProcessInstanceKey",
    "parentProcessInstanceKey",
    "elementInstanceKey",
    "elementInstanceScopeKey",
    "scopeKey",
    "variableKey",
    "incidentKey",
    "jobKey",
    "userTaskKey",
];

/// The indexes of all partitions.
#[derive(Clone)]
pub struct Indexes {
    /// Tells which partitions there are.
    pub brokers: Arc<dyn Brokers>,
    /// Asks one partition.
    pub queries: Arc<dyn Queries>,
    /// How long a partition may take to answer.
    pub time_limit: Duration,
    /// The caller's rights; `None` if nothing is checked.
    pub rights: Option<Arc<Rights>>,
    /// Notes answers that lack history. Without it, they are errors.
    pub incomplete: Option<Arc<Incomplete>>,
    /// Counts the rows of a page while it is collected.
    pub memory: Arc<skep_system::memory::Pool>,
}

impl Indexes {
    /// For a handler that must not act on a part of the history.
    #[must_use]
    pub fn with_all_history(self) -> Indexes {
        Indexes {
            incomplete: None,
            ..self
        }
    }

    /// All rows of the caller's tenants, for a handler that has checked another permission.
    pub fn of_tenants(&self) -> Indexes {
        let tenants = self.rights.as_ref().map(|rights| rights.tenants.clone());
        Indexes {
            rights: tenants.map(|tenants| {
                Arc::new(Rights {
                    tenants,
                    ..Rights::UNRESTRICTED
                })
            }),
            ..self.clone()
        }
    }

    /// All partitions that can have matching rows of an entity.
    pub fn partitions_of(
        &self,
        entity: Entity,
        condition: &Condition,
    ) -> Result<Vec<PartitionId>, Problem> {
        let count = self.brokers.topology().partition_count();
        if count == 0 {
            return Err(unavailable(
                "No broker is known yet; try again once the gateway has found some",
            ));
        }
        if is_deployed(entity) {
            return Ok(vec![DEPLOYMENT_PARTITION]);
        }
        let mut all: Vec<PartitionId> = (1..=count).map(PartitionId).collect();
        narrow(condition, &mut all);
        if entity == Entity::AuditLog && all.first() != Some(&DEPLOYMENT_PARTITION) {
            // It has the entries of the partitions that a restore has dropped.
            all.insert(0, DEPLOYMENT_PARTITION);
        }
        Ok(all)
    }

    /// The partition that has the row with this key; `None` if there is no such partition.
    pub fn partition_of(&self, entity: Entity, key: i64) -> Result<Option<PartitionId>, Problem> {
        let all = self.partitions_of(entity, &Condition::everything())?;
        if is_deployed(entity) {
            return Ok(Some(DEPLOYMENT_PARTITION));
        }
        let of_key = |partition: &PartitionId| i64::from(partition.0) == Key(key).partition();
        Ok(all.into_iter().find(of_key))
    }

    /// Asks one partition, within the time limit.
    pub async fn ask(
        &self,
        partition: PartitionId,
        question: &Question,
    ) -> Result<Answer, Problem> {
        let time_limit = self.time_limit;
        let restricted = self
            .rights
            .as_ref()
            .map(|rights| access::restrict(question.clone(), rights));
        let question = restricted.as_ref().unwrap_or(question);
        let topology = self.brokers.topology();
        if topology.site() != SiteRole::Standby && !topology.has_leader(partition) {
            self.incomplete.iter().for_each(|it| it.note_stale());
        }
        match timeout(time_limit, self.queries.ask(partition, question)).await {
            Ok(Ok(Answer::Incomplete(answer))) => {
                self.incomplete.as_ref().ok_or_else(restoring)?.note();
                Ok(*answer)
            }
            Ok(answer) => Ok(answer?),
            Err(_) => {
                let detail = format!("Partition {partition} did not answer the search in time");
                Err(timed_out(detail))
            }
        }
    }

    async fn search(&self, partition: PartitionId, search: Search) -> Result<Found, Problem> {
        match self.ask(partition, &Question::Search(search)).await? {
            Answer::Found(found) => Ok(found),
            _ => Err(other_answer()),
        }
    }

    /// The first row that matches, with further fields. A row of another tenant is absent, and one
    /// that the caller lacks the permission for is an error.
    pub async fn first(
        &self,
        partition: PartitionId,
        entity: Entity,
        condition: Condition,
        also: &[&str],
    ) -> Result<Option<String>, Problem> {
        let row = self
            .first_visible(partition, entity, condition.clone(), also)
            .await?;
        let (resource_type, permission, field) = access::read_permission(entity);
        let (None, Some(rights), Some(field)) = (&row, &self.rights, field) else {
            return Ok(row);
        };
        if *rights.ids(resource_type, permission) == IdSet::All {
            return Ok(None);
        }
        let is_hidden = entity
            .schema()
            .fields
            .iter()
            .any(|one| one.name == field && !one.answered);
        let (all, id) = (self.of_tenants(), is_hidden.then_some(field));
        let Some(refused) = all
            .first_visible(partition, entity, condition.clone(), id.as_slice())
            .await?
        else {
            return Ok(None);
        };
        // The row may have arrived between the two questions.
        let row = self
            .first_visible(partition, entity, condition, also)
            .await?;
        if row.is_none() {
            rights.require(
                resource_type,
                permission,
                Row::read(&refused).text(field).unwrap_or_default(),
            )?;
        }
        Ok(row)
    }

    async fn first_visible(
        &self,
        partition: PartitionId,
        entity: Entity,
        condition: Condition,
        also: &[&str],
    ) -> Result<Option<String>, Problem> {
        let search = Search {
            limit: 1,
            also: also.iter().map(|field| (*field).to_owned()).collect(),
            ..everything(entity, condition)
        };
        let mut found = self.search(partition, search).await?;
        let mut row = found.items.pop().map(|item| item.json);
        if let (Some(row), Entity::Variable | Entity::ClusterVariable) = (&mut row, entity) {
            present(entity, row, Truncation::Unmarked);
        }
        Ok(row)
    }

    /// Some rows that match, from all partitions in turn.
    pub async fn some(
        &self,
        entity: Entity,
        condition: Condition,
        limit: usize,
    ) -> Result<Vec<Row>, Problem> {
        let partitions = self.partitions_of(entity, &condition)?;
        let search = Search {
            limit: limit as u64,
            ..everything(entity, condition)
        };
        let each = partitions
            .chunks(1)
            .map(|one| self.merge(one, &search, |_| {}));
        let found = try_join_all(each).await?;
        let of_each = found.iter().map(|one| &one.items[..]);
        let of_each: Vec<&[Item]> = of_each.collect();
        let in_turn =
            (0..limit).flat_map(|place| of_each.iter().filter_map(move |one| one.get(place)));
        Ok(in_turn
            .take(limit)
            .map(|item| Row::read(&item.json))
            .collect())
    }

    /// The row with this key, with further fields.
    pub async fn row(
        &self,
        entity: Entity,
        key: i64,
        also: &[&str],
    ) -> Result<Option<String>, Problem> {
        let first = (entity == Entity::AuditLog).then_some(DEPLOYMENT_PARTITION);
        for partition in self.partition_of(entity, key)?.into_iter().chain(first) {
            let condition = Condition::is(entity.schema().fields[0].name, key);
            if let Some(row) = self.first(partition, entity, condition, also).await? {
                return Ok(Some(row));
            }
        }
        Ok(None)
    }

    /// The values of the row with this key, or the problem that there is none.
    pub async fn known(&self, entity: Entity, key: i64, also: &[&str]) -> Result<Row, Problem> {
        let row = self.row(entity, key, also).await?;
        let row = row.ok_or_else(|| not_found(entity, key))?;
        Ok(Row::read(&row))
    }

    /// Numbers of a partition's rows.
    pub async fn count_on(
        &self,
        partition: PartitionId,
        count: Count,
    ) -> Result<Vec<Group>, Problem> {
        match self.ask(partition, &Question::Count(count)).await? {
            Answer::Counted(groups) => Ok(groups),
            _ => Err(other_answer()),
        }
    }

    /// Summaries of groups of rows, over all partitions that can have some.
    pub async fn summarize(
        &self,
        entity: Entity,
        asked: Summarize,
    ) -> Result<Vec<Summary>, Problem> {
        let partitions = self.partitions_of(entity, &asked.condition)?;
        let question = Question::Summarize(asked);
        let all = partitions.iter();
        let all = try_join_all(all.map(|partition| self.ask(*partition, &question)));
        let mut joined: BTreeMap<Vec<Value>, Summary> = BTreeMap::new();
        for answer in all.await? {
            let Answer::Summarized(summaries) = answer else {
                return Err(other_answer());
            };
            for summary in summaries {
                match joined.get_mut(&summary.values) {
                    Some(known) => known.join(summary),
                    None => _ = joined.insert(summary.values.clone(), summary),
                }
            }
        }
        Ok(joined.into_values().collect())
    }

    /// Numbers of rows, over all partitions that can have some, in the order of the values.
    pub async fn count(&self, entity: Entity, count: Count) -> Result<Vec<Group>, Problem> {
        let partitions = self.partitions_of(entity, &count.condition)?;
        let all = partitions.iter();
        let all = try_join_all(all.map(|partition| self.count_on(*partition, count.clone())));
        let mut joined: BTreeMap<Vec<Value>, (u64, Value)> = BTreeMap::new();
        for group in all.await?.into_iter().flatten() {
            let known = joined.entry(group.values).or_insert((0, Value::Null));
            known.0 += group.count;
            let is_further = match count.is_lowest {
                true => {
                    group.highest != Value::Null
                        && (known.1 == Value::Null || group.highest < known.1)
                }
                false => group.highest > known.1,
            };
            if is_further {
                known.1 = group.highest;
            }
        }
        let group = |(values, (count, highest))| Group {
            values,
            count,
            highest,
        };
        Ok(joined.into_iter().map(group).collect())
    }
}

/// A search for all rows that match, in the order of their keys.
fn everything(entity: Entity, condition: Condition) -> Search {
    Search {
        entity: entity.schema().name.to_owned(),
        condition,
        sort: Vec::new(),
        after: None,
        before: None,
        limit: skep_query::limits::PAGE_ROWS_MAX,
        skip: 0,
        also: Vec::new(),
    }
}

/// A count of the rows that match, by the values of these fields.
pub fn counted(entity: Entity, condition: Condition, by: &[&str]) -> Count {
    Count {
        entity: entity.schema().name.to_owned(),
        condition,
        by: by.iter().map(|field| (*field).to_owned()).collect(),
        highest: None,
        is_lowest: false,
    }
}

/// The problem that there is no entity with this key.
pub fn not_found(entity: Entity, key: impl std::fmt::Display) -> Problem {
    let name = entity.schema().name.replace('-', " ");
    let name = name.strip_suffix('s').unwrap_or(&name);
    let detail = format!("There is no {name} with the key '{key}'");
    Problem::new(StatusCode::NOT_FOUND, "NOT_FOUND", detail)
}

/// Whether every partition gets the entity, and the first has all of them.
fn is_deployed(entity: Entity) -> bool {
    matches!(
        entity,
        Entity::ProcessDefinition
            | Entity::AgentDefinition
            | Entity::DecisionDefinition
            | Entity::DecisionRequirements
            | Entity::Form
            | Entity::Resource
            | Entity::ClusterVariable
            | Entity::RetryBackoff
            | Entity::GlobalTaskListener
    )
}

/// Leaves out partitions that cannot have rows with the keys that are asked for.
fn narrow(condition: &Condition, partitions: &mut Vec<PartitionId>) {
    match condition {
        Condition::All(all) => all.iter().for_each(|one| narrow(one, partitions)),
        Condition::Field(field, Test::OneOf(keys))
            if KEYS_OF_ITS_PARTITION.contains(&field.as_str()) =>
        {
            partitions.retain(|partition| {
                let mut keys = keys.iter().filter_map(Value::number);
                keys.any(|key| Key(key).partition() == i64::from(partition.0))
            });
        }
        _ => {}
    }
}

fn timed_out(detail: String) -> Problem {
    Problem::new(StatusCode::GATEWAY_TIMEOUT, "DEADLINE_EXCEEDED", detail)
}

/// The problem that an answer does not fit its question.
pub fn other_answer() -> Problem {
    unavailable("An index has answered another question")
}

fn unavailable(detail: &str) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", detail)
}
