//! What the index is asked for each type of batch operation, and the items in its answer.

use serde_json::Value as Json;
use skep_dispatch::batch_items::{item_field, items_of, timer_owner};
use skep_dispatch::dependents::Unknown;
use skep_dispatch::rewind_items::Selection;
use skep_protocol::values::{BatchOperationCreation, BatchOperationItem};
use skep_protocol::{Key, Tenant};
use skep_query::{Answer, Condition, Entity, Found, Item, Question, Search, Sort, Value};

/// Items that a partition gets at once: some 30 KiB, which take it about a millisecond.
pub const PAGE_ITEMS: u64 = 1_000;

/// Asks for the items behind the one with the key `after`. An operation concerns only items that it
/// can be executed on, whatever the filter says.
pub fn search(creation: &BatchOperationCreation, after: Key) -> Result<Search, String> {
    let (entity, condition) = match rewind(creation)? {
        Some(selection) => (Entity::ProcessInstance, selection.items()),
        None => items_of(creation.batch_operation_type(), filter(creation)?)
            .ok_or("its type is not known here")?,
    };
    // A row of a decision instance is one decision of an evaluation, and has a key of its own.
    let (sort, after) = match entity {
        Entity::DecisionInstance => {
            let field = item_field(creation.batch_operation_type()).to_owned();
            let descending = false;
            let behind_its_rows = vec![Value::Number(after.0), Value::Number(i64::MAX)];
            (vec![Sort { field, descending }], behind_its_rows)
        }
        _ => (Vec::new(), vec![Value::Number(after.0)]),
    };
    Ok(Search {
        entity: entity.schema().name.to_owned(),
        condition,
        sort,
        after: Some(after),
        before: None,
        limit: PAGE_ITEMS,
        skip: 0,
        also: Vec::new(),
    })
}

fn filter(creation: &BatchOperationCreation) -> Result<Condition, String> {
    let search = serde_json::from_str::<Search>(&creation.entity_filter);
    Ok(search
        .map_err(|error| format!("the filter cannot be read: {error}"))?
        .condition)
}

/// What a rewind selects; `None` for other operations.
pub fn rewind(creation: &BatchOperationCreation) -> Result<Option<Selection<'_>>, String> {
    let rewind = creation.rewind.as_deref();
    rewind
        .map(|rewind| Ok(Selection::new(rewind, filter(creation)?)))
        .transpose()
}

/// The rows that a search finds, and their items.
pub async fn page<E, F: Future<Output = Result<Answer, E>>>(
    creation: &BatchOperationCreation,
    search: &Search,
    ask: impl Fn(Question) -> F,
) -> Result<(Found, Vec<BatchOperationItem>), Unknown<E>> {
    let answer = ask(Question::Search(search.clone())).await;
    let Answer::Found(found) = answer.map_err(Unknown::Query)? else {
        return Err(Unknown::OtherAnswer);
    };
    let mut items = Vec::from_iter(found.items.iter().filter_map(|row| read(creation, row)));
    if let Ok(Some(selection)) = rewind(creation)
        && !items.is_empty()
    {
        selection.add_causes(&mut items, ask).await?;
    }
    Ok((found, items))
}

/// The item in a row of the answer.
pub fn read(creation: &BatchOperationCreation, item: &Item) -> Option<BatchOperationItem> {
    let row: Json = serde_json::from_str(&item.json).ok()?;
    let key = |field: &str| row.get(field)?.as_str()?.parse::<i64>().ok();
    let text = |field: &str| row[field].as_str();
    let tenant = Tenant::parse(text("tenantId").unwrap_or_default()).ok()?;
    let resource_id = text("decisionDefinitionId").or_else(|| text("processDefinitionId"));
    let resource_id = resource_id.filter(|_| !creation.permitted_ids.is_empty());
    Some(BatchOperationItem {
        item_key: key(item_field(creation.batch_operation_type()))?,
        process_instance_key: key("processInstanceKey").unwrap_or(0),
        root_process_instance_key: key("rootProcessInstanceKey").unwrap_or(0),
        tenant: tenant.stored().to_owned(),
        resource_id: resource_id.unwrap_or_default().to_owned(),
        owner_key: match creation.timer_update {
            Some(_) => timer_owner(key)?,
            None => 0,
        },
        ..BatchOperationItem::default()
    })
}
