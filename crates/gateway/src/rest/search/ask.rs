//! Asks the indexes of several partitions at once.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use futures::future::try_join_all;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Key, PartitionId};
use skep_query::{
    Answer, Condition, Count, Entity, Found, Group, Item, PageInfo, Question, Search,
    SearchRequest, Sort, Summarize, Summary, Test, Value, compare_places,
};
use tokio::time::timeout;

use super::row::Row;
use crate::brokers::Brokers;
use crate::limits::PAGE_BYTES_MAX;
use crate::queries::Queries;
use crate::rest::problem::Problem;

/// Fields with keys of the partition that has the row.
const KEYS_OF_ITS_PARTITION: [&str; 11] = [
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
}

impl Indexes {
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

    async fn ask(&self, partition: PartitionId, question: &Question) -> Result<Answer, Problem> {
        let time_limit = self.time_limit;
        match timeout(time_limit, self.queries.ask(partition, question)).await {
            Ok(answer) => Ok(answer?),
            Err(_) => {
                let detail = format!("Partition {partition} did not answer the search in time");
                let status = StatusCode::GATEWAY_TIMEOUT;
                Err(Problem::new(status, "DEADLINE_EXCEEDED", detail))
            }
        }
    }

    async fn search(&self, partition: PartitionId, search: Search) -> Result<Found, Problem> {
        match self.ask(partition, &Question::Search(search)).await? {
            Answer::Found(found) => Ok(found),
            _ => Err(other_answer()),
        }
    }

    /// The rows that a request asks for, and what to keep of them when they are joined.
    pub async fn requested(
        &self,
        request: &SearchRequest,
    ) -> Result<(Vec<Found>, PageInfo), Problem> {
        let mut search = request.search()?;
        let mut info = request.page_info();
        let partitions = self.partitions_of(request.entity, &search.condition)?;
        // A row that is among the first of its partition may be behind those of others.
        if search.skip > 0 && partitions.len() > 1 {
            let skipped = Search {
                limit: search.skip,
                ..search.clone()
            };
            let skipped = self.find(&partitions, &skipped).await?;
            match nth_place(&skipped, info.skip, &search.sort) {
                Some(last) => search.after = Some(last),
                None => return Ok((skipped, info)),
            }
            search.limit -= search.skip;
            (search.skip, info.skip) = (0, 0);
        }
        let found = self.find(&partitions, &search).await?;
        // An index that has ended counting may have any number of further rows.
        let total: u64 = match found.iter().any(|one| one.is_more) {
            true => u64::MAX,
            false => found.iter().map(|one| one.total).sum(),
        };
        request.order.check_skipped(total)?;
        Ok((found, info))
    }

    /// The rows that each partition finds.
    async fn find(
        &self,
        partitions: &[PartitionId],
        search: &Search,
    ) -> Result<Vec<Found>, Problem> {
        let bytes_max = PAGE_BYTES_MAX / partitions.len().max(1);
        let all = partitions.iter();
        try_join_all(all.map(|partition| self.find_whole(*partition, search, bytes_max))).await
    }

    /// Asks a partition again for the rows that did not fit into its answer.
    async fn find_whole(
        &self,
        partition: PartitionId,
        search: &Search,
        bytes_max: usize,
    ) -> Result<Found, Problem> {
        let mut found = self.search(partition, search.clone()).await?;
        while found.is_cut && size(&found.items) < bytes_max {
            let is_before = search.before.is_some();
            let last = match is_before {
                true => found.items.first(),
                false => found.items.last(),
            };
            let place = last.map(|item| item.place.clone());
            let have = found.items.len() as u64;
            let rest = Search {
                limit: search.limit.saturating_sub(have),
                skip: search.skip.saturating_sub(have),
                before: place.clone().filter(|_| is_before),
                after: place.filter(|_| !is_before),
                ..search.clone()
            };
            let more = self.search(partition, rest).await?;
            found.is_cut = more.is_cut && !more.items.is_empty();
            match is_before {
                true => drop(found.items.splice(..0, more.items)),
                false => found.items.extend(more.items),
            }
        }
        Ok(found)
    }

    /// The first row that matches, with further fields.
    pub async fn first(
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
        Ok(found.items.pop().map(|item| item.json))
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
        let found = self.find(&partitions, &search).await?;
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
        let Some(partition) = self.partition_of(entity, key)? else {
            return Ok(None);
        };
        let condition = Condition::is(entity.schema().fields[0].name, key);
        self.first(partition, entity, condition, also).await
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
            if group.highest > known.1 {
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

/// The place of the `count`th row of all.
fn nth_place(found: &[Found], count: u64, sort: &[Sort]) -> Option<Vec<Value>> {
    let items = found.iter().flat_map(|one| &one.items);
    let mut places: Vec<&Vec<Value>> = items.map(|item| &item.place).collect();
    places.sort_by(|a, b| compare_places(a, b, sort));
    let last = usize::try_from(count).ok()?.checked_sub(1)?;
    places.get(last).map(|place| (*place).clone())
}

fn size(items: &[Item]) -> usize {
    items.iter().map(|item| item.json.len()).sum()
}

fn other_answer() -> Problem {
    unavailable("An index has answered another question")
}

fn unavailable(detail: &str) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", detail)
}
