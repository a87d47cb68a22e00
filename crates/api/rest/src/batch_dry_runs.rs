//! Dry runs of batch operations: how many items there are, and what would happen to some of them.
//!
//! The items tried are of all versions that the filter finds, those with most instances first: what
//! is refused for one instance is mostly refused for all of its version.

use std::collections::BTreeMap;

use axum::response::Response;
use futures::stream::{self, StreamExt, TryStreamExt};
use serde_json::Value as Json;
use skep_dispatch::batch_items::{item_field, items_of, timer_owner};
use skep_gateway::commands::Terms;
use skep_gateway::limits::{TRIED_AT_ONCE_MAX, TRIED_ITEMS_MAX};
use skep_protocol::values::{BatchOperationCreation, BatchOperationType};
use skep_protocol::{BatchOperationCreationIntent, Command, Key as EntityKey, TimerUpdateIntent};
use skep_query::{Condition, Count, Entity, Group, Relation, Test, Value};

use crate::asked::{Answer, Asked, Json as Object};
use crate::batches::CreatedBatch;
use crate::dry_runs::{self, CommandPreview};
use crate::older::Older;
use crate::problem::Problem;
use crate::shape::{Key, Schemas, Shape, answers};

answers! {
    /// What a batch operation would do.
    BatchPreview {
        batch_operation_type: &'static str,
        /// How many items there are now: process instances, or the incidents to be resolved.
        items_total_count: u64,
        /// The process instances by version of their process, most first.
        processes: Vec<FoundProcess>,
        /// How many of the items tried would be changed.
        accepted_count: u64,
        /// How many of them would not.
        rejected_count: u64,
        /// Why, most frequent first.
        rejections: Vec<FrequentRejection>,
        /// Some items, with what would happen to each.
        sample: Vec<TriedItem>,
    }
    /// Process instances that a filter finds.
    FoundProcess {
        process_definition_key: Key,
        process_definition_id: String,
        process_definition_version: i64,
        process_instance_count: u64,
    }
    /// Why items are refused. The detail is that of the first one.
    FrequentRejection { title: &'static str, detail: String, count: u64 }
    /// An item of a batch operation.
    TriedItem {
        /// The process instance, incident or timer.
        item_key: Key,
        /// -1 for the timer of a start event.
        process_instance_key: Key,
        process_definition_key: Key,
        preview: CommandPreview,
    }
}

/// The answer to a batch operation.
pub enum Begun {
    Created(CreatedBatch),
    Tried(BatchPreview),
}

impl Answer for Begun {
    /// Clients expect the answer to the operation itself.
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Json)>) {
        BatchPreview::schema(schemas);
        Object::<CreatedBatch>::describe(schemas)
    }

    fn respond(self, older: Option<Older>) -> Response {
        match self {
            Begun::Created(created) => Object(created).respond(older),
            Begun::Tried(preview) => Object(preview).respond(older),
        }
    }
}

/// What a batch operation would do to the process instances that match.
pub async fn preview(
    asked: &Asked,
    filter: Condition,
    kind: BatchOperationType,
    rest: BatchOperationCreation,
    terms: Terms,
) -> Result<BatchPreview, Problem> {
    let unknown = || Problem::invalid_argument("This batch operation has no dry run");
    let (entity, items) = items_of(kind, filter).ok_or_else(unknown)?;
    let processes = processes_of(asked, entity, items.clone()).await?;
    let items_total_count = match entity {
        Entity::ProcessInstance => processes.iter().map(|one| one.process_instance_count).sum(),
        _ => count(asked, entity, items.clone(), &[])
            .await?
            .iter()
            .map(|one| one.count)
            .sum(),
    };
    let creation = BatchOperationCreation {
        batch_operation_type: kind.into(),
        ..rest
    };
    let chosen = choose(asked, (entity, items), kind, &processes).await?;
    let tried = chosen.into_iter().map(|item| {
        let (command, terms) = (item.command(&creation), terms.clone());
        async move {
            let preview = dry_runs::preview(asked, command, terms).await?;
            Ok::<_, Problem>(TriedItem {
                item_key: item.key,
                process_instance_key: item.process_instance,
                process_definition_key: item.definition,
                preview,
            })
        }
    });
    let tried = stream::iter(tried).buffered(TRIED_AT_ONCE_MAX);
    let sample: Vec<TriedItem> = tried.try_collect().await?;
    let accepted = sample.iter().filter(|item| item.preview.accepted).count();
    Ok(BatchPreview {
        batch_operation_type: kind.name(),
        items_total_count,
        processes,
        accepted_count: accepted as u64,
        rejected_count: (sample.len() - accepted) as u64,
        rejections: rejections_of(&sample),
        sample,
    })
}

async fn count(
    asked: &Asked,
    entity: Entity,
    condition: Condition,
    by: &[&str],
) -> Result<Vec<Group>, Problem> {
    let count = Count {
        entity: entity.schema().name.to_owned(),
        condition,
        by: by.iter().map(|field| (*field).to_owned()).collect(),
        highest: None,
        is_lowest: false,
    };
    asked.indexes().count(entity, count).await
}

/// The process instances concerned, by version of their process.
async fn processes_of(
    asked: &Asked,
    entity: Entity,
    items: Condition,
) -> Result<Vec<FoundProcess>, Problem> {
    const FIELDS: [&str; 3] = [
        "processDefinitionKey",
        "processDefinitionId",
        "processDefinitionVersion",
    ];
    let key = "processInstanceKey";
    let without_instance = items
        .clone()
        .and(!Condition::Field(key.to_owned(), Test::Exists));
    let condition = match entity {
        Entity::ProcessInstance => items,
        _ => Condition::Related(Relation::new(entity, key, key), Box::new(items)),
    };
    let mut groups = count(asked, Entity::ProcessInstance, condition, &FIELDS).await?;
    if entity == Entity::Timer {
        for start in count(asked, entity, without_instance, &FIELDS).await? {
            if groups.iter().all(|group| group.values != start.values) {
                groups.push(Group { count: 0, ..start });
            }
        }
    }
    let number = |group: &Group, field: usize| group.values.get(field).and_then(Value::number);
    let found = groups.iter().map(|group| FoundProcess {
        process_definition_key: Key(number(group, 0).unwrap_or_default()),
        process_definition_id: group.values[1].text().unwrap_or_default().to_owned(),
        process_definition_version: number(group, 2).unwrap_or_default(),
        process_instance_count: group.count,
    });
    let mut found: Vec<FoundProcess> = found.collect();
    found.sort_by_key(|one| std::cmp::Reverse(one.process_instance_count));
    Ok(found)
}

/// An item to try.
struct Chosen {
    key: Key,
    process_instance: Key,
    definition: Key,
    /// Only used for a timer.
    owner: i64,
}

impl Chosen {
    /// The command whose dry run shows what the operation does to this item.
    fn command(&self, creation: &BatchOperationCreation) -> Command {
        let key = EntityKey(self.key.0);
        let Some(mut update) = creation.timer_update.clone() else {
            return Command::new(key, BatchOperationCreationIntent::Create, creation.clone());
        };
        update.owner_key = self.owner;
        Command::new(key, TimerUpdateIntent::Update, *update)
    }
}

/// Chooses items of as many versions as possible.
async fn choose(
    asked: &Asked,
    (entity, items): (Entity, Condition),
    kind: BatchOperationType,
    processes: &[FoundProcess],
) -> Result<Vec<Chosen>, Problem> {
    let mut chosen = Vec::new();
    for (place, process) in processes.iter().take(TRIED_ITEMS_MAX).enumerate() {
        let processes_left = processes.len().min(TRIED_ITEMS_MAX) - place;
        let room = (TRIED_ITEMS_MAX - chosen.len()).div_ceil(processes_left);
        let definition = process.process_definition_key;
        let of_process = Condition::is("processDefinitionKey", definition.0).and(items.clone());
        let rows = asked.indexes().some(entity, of_process, room).await?;
        chosen.extend(rows.iter().filter_map(|row| {
            Some(Chosen {
                key: Key(row.key(item_field(kind))?),
                process_instance: Key(row.key("processInstanceKey").unwrap_or(-1)),
                owner: timer_owner(|field| row.key(field)).unwrap_or_default(),
                definition,
            })
        }));
    }
    Ok(chosen)
}

/// The reasons of rejections, which differ in keys only.
fn rejections_of(sample: &[TriedItem]) -> Vec<FrequentRejection> {
    let mut found: BTreeMap<String, FrequentRejection> = BTreeMap::new();
    for rejection in sample
        .iter()
        .filter_map(|item| item.preview.rejection.as_ref())
    {
        let without_keys = rejection
            .detail
            .replace(|letter: char| letter.is_ascii_digit(), "");
        let same = found.entry(without_keys);
        let same = same.or_insert_with(|| FrequentRejection {
            title: rejection.title,
            detail: rejection.detail.clone(),
            count: 0,
        });
        same.count += 1;
    }
    let mut found: Vec<FrequentRejection> = found.into_values().collect();
    found.sort_by_key(|one| std::cmp::Reverse(one.count));
    found
}
