//! Batch operations, with counts that agree with their items.
//!
//! Partitions report their progress only at intervals, and not at all after a cancellation, so the
//! items are counted. The reported counts are a lower bound: items expire before their operation.

use serde_json::Value as Json;
use skep_gateway::limits::OPERATIONS_AT_ONCE;
use skep_query::{Condition, Entity, Summarize, Summary, Test, Value};

use super::ask::Indexes;
use super::entities::page;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

const KEY: &str = "batchOperationKey";

/// Searches for batch operations.
pub async fn search_batch_operations(call: Call) -> Answered {
    let reply = page(&call, Entity::BatchOperation, Condition::everything()).await?;
    let Reply::Json(json) = &reply else {
        return Ok(reply);
    };
    let mut page: Json = serde_json::from_str(json).unwrap_or_default();
    if let Some(operations) = page["items"].as_array_mut() {
        for chunk in operations.chunks_mut(OPERATIONS_AT_ONCE) {
            count_items(&call.indexes, chunk).await?;
        }
    }
    Ok(Reply::Json(page.to_string()))
}

/// Gets a batch operation.
pub async fn get_batch_operation(call: Call) -> Answered {
    let row = call.indexes.known(Entity::BatchOperation, call.key()?, &[]);
    let mut operation = [Json::Object(row.await?.0)];
    count_items(&call.indexes, &mut operation).await?;
    Ok(Reply::Json(operation[0].to_string()))
}

fn key_of(operation: &Json) -> Option<Value> {
    operation[KEY].as_str()?.parse().ok().map(Value::Number)
}

async fn count_items(indexes: &Indexes, operations: &mut [Json]) -> Result<(), Problem> {
    let entity = Entity::BatchOperationItem;
    let keys = operations.iter().filter_map(key_of).collect();
    let query = Summarize {
        entity: entity.schema().name.to_owned(),
        condition: Condition::Field(KEY.to_owned(), Test::OneOf(keys)),
        by: [KEY, "state", "failedAgain"].map(str::to_owned).into(),
        time: "processedDate".to_owned(),
        distinct: KEY.to_owned(),
        names: vec!["processDefinitionId".to_owned()],
    };
    let groups = indexes.summarize(entity, query).await?;
    for operation in operations {
        let key = key_of(operation);
        let own = groups
            .iter()
            .filter(|group| group.values.first() == key.as_ref());
        set_counts(operation, &own.collect::<Vec<_>>());
    }
    Ok(())
}

fn set_counts(operation: &mut Json, groups: &[&Summary]) {
    let (completed, failed) = (Value::from("COMPLETED"), Value::from("FAILED"));
    for (field, values) in [
        ("operationsTotalCount", vec![]),
        ("operationsFailedCount", vec![failed]),
        ("operationsCompletedCount", vec![completed.clone()]),
        (
            "operationsFailedAgainCount",
            vec![completed, Value::Number(1)],
        ),
    ] {
        let matching = groups
            .iter()
            .filter(|group| group.values[1..].starts_with(&values));
        let counted: u64 = matching.map(|group| group.count).sum();
        operation[field] = counted.max(operation[field].as_u64().unwrap_or(0)).into();
    }
    let mut ids: Vec<String> = groups
        .iter()
        .flat_map(|group| group.names.concat())
        .collect();
    ids.sort_unstable();
    ids.dedup();
    operation["processDefinitionIds"] = ids.into();
}
