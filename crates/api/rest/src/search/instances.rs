//! Questions about a process instance together with those that it calls or is called by.

use serde_json::{Value as Json, json};
use skep_gateway::limits::{CALL_DEPTH_MAX, RELATED_KEYS_MAX};
use skep_protocol::PartitionId;
use skep_query::{Condition, Entity, Group, Test, Value};

use super::ask::Indexes;
use super::ask::counted;
use super::entities::page;
use super::statistics::is_not_rewound;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

/// Gets the process instances that led to one, beginning with the first.
pub async fn get_call_hierarchy(call: Call) -> Answered {
    let key = call.key()?;
    let mut next = Some(key);
    let mut path: Vec<Json> = Vec::new();
    while let Some(key) = next.filter(|_| path.len() < CALL_DEPTH_MAX) {
        let entity = Entity::ProcessInstance;
        let row = match path.is_empty() {
            true => Some(call.indexes.known(entity, key, &[]).await?),
            false => call
                .indexes
                .some(entity, Condition::is("processInstanceKey", key), 1)
                .await?
                .pop(),
        };
        // A parent may be older than the index, or of a process that the client may not read.
        let Some(row) = row else {
            break;
        };
        next = row.key("parentProcessInstanceKey");
        let id = row.text("processDefinitionId");
        path.push(json!({
            "processInstanceKey": row.text("processInstanceKey"),
            "processDefinitionKey": row.text("processDefinitionKey"),
            "processDefinitionName": row.text("processDefinitionName").or(id),
        }));
    }
    path.reverse();
    Ok(Reply::Json(Json::Array(path).to_string()))
}

/// Gets the sequence flows that a process instance has taken, each once.
pub async fn get_sequence_flows(call: Call) -> Answered {
    const FIELDS: [&str; 7] = [
        "sequenceFlowId",
        "elementId",
        "processInstanceKey",
        "rootProcessInstanceKey",
        "processDefinitionKey",
        "processDefinitionId",
        "tenantId",
    ];
    let entity = Entity::SequenceFlow;
    let condition = Condition::is("processInstanceKey", call.key()?);
    let taken = counted(entity, condition.and(is_not_rewound()), &FIELDS);
    let item = |group: Group| {
        let value = |value: &Value| match value {
            Value::Null => Json::Null,
            Value::Number(key) => Json::from(key.to_string()),
            Value::Text(text) => Json::from(text.as_str()),
        };
        let fields = FIELDS.iter().map(|field| (*field).to_owned());
        Json::Object(fields.zip(group.values.iter().map(value)).collect())
    };
    let items = call.indexes.count(entity, taken).await?;
    let items: Vec<Json> = items.into_iter().map(item).collect();
    Ok(Reply::Json(json!({ "items": items }).to_string()))
}

/// Searches for the incidents of a process instance and of all that it called.
pub async fn search_process_instance_incidents(call: Call) -> Answered {
    let key = call.key()?;
    let instance = call
        .indexes
        .known(Entity::ProcessInstance, key, &[])
        .await?;
    let condition = match instance.key("rootProcessInstanceKey") {
        Some(root) if root == key => Condition::is("rootProcessInstanceKey", key),
        _ => {
            let mut called = vec![key];
            let partition = PartitionId(skep_protocol::Key(key).partition() as u32);
            let mut below = Below::new(&call.indexes, partition);
            below.instances(&mut called).await?;
            one_of("processInstanceKey", &called)
        }
    };
    page(&call, Entity::Incident, condition).await
}

/// Searches for the incidents of an element instance, of all that it contains, and of the process
/// instances that they called.
pub async fn search_element_instance_incidents(call: Call) -> Answered {
    let key = call.key()?;
    call.indexes
        .known(Entity::ElementInstance, key, &[])
        .await?;
    let partition = PartitionId(skep_protocol::Key(key).partition() as u32);
    let mut below = Below::new(&call.indexes, partition);
    let mut elements = vec![key];
    let element = ("elementInstanceScopeKey", "elementInstanceKey");
    below
        .all(Entity::ElementInstance, element, &mut elements)
        .await?;
    let called = ("parentElementInstanceKey", "processInstanceKey");
    let mut instances = below
        .next(Entity::ProcessInstance, called, &elements)
        .await?;
    below.instances(&mut instances).await?;
    let condition = Condition::Any(vec![
        one_of("elementInstanceKey", &elements),
        one_of("processInstanceKey", &instances),
    ]);
    page(&call, Entity::Incident, condition).await
}

fn one_of(field: &str, keys: &[i64]) -> Condition {
    let keys = keys.iter().copied().map(Value::Number).collect();
    Condition::Field(field.to_owned(), Test::OneOf(keys))
}

/// Finds what lies below instances of one partition, level by level, also through processes that the
/// caller may not read.
struct Below {
    indexes: Indexes,
    partition: PartitionId,
    found: usize,
}

impl Below {
    fn new(indexes: &Indexes, partition: PartitionId) -> Below {
        Below {
            indexes: indexes.of_tenants(),
            partition,
            found: 0,
        }
    }

    /// The keys of the rows whose field `above` has one of `keys`.
    async fn next(
        &mut self,
        entity: Entity,
        (above, own): (&str, &str),
        keys: &[i64],
    ) -> Result<Vec<i64>, Problem> {
        let count = counted(entity, one_of(above, keys), &[own]);
        let groups = self.indexes.count_on(self.partition, count).await?;
        let keys = groups.iter().filter_map(|group| group.values[0].number());
        let keys: Vec<i64> = keys.collect();
        self.found += keys.len();
        if self.found > RELATED_KEYS_MAX {
            return Err(Problem::invalid_argument(format!(
                "More than {RELATED_KEYS_MAX} instances belong to this one: search for its incidents by processInstanceKey, errorType or other fields"
            )));
        }
        Ok(keys)
    }

    /// Adds everything below `keys` to them.
    async fn all(
        &mut self,
        entity: Entity,
        fields: (&str, &str),
        keys: &mut Vec<i64>,
    ) -> Result<(), Problem> {
        let mut level = keys.clone();
        for _ in 0..CALL_DEPTH_MAX {
            if level.is_empty() {
                break;
            }
            level = self.next(entity, fields, &level).await?;
            keys.extend(&level);
        }
        Ok(())
    }

    async fn instances(&mut self, keys: &mut Vec<i64>) -> Result<(), Problem> {
        let fields = ("parentProcessInstanceKey", "processInstanceKey");
        self.all(Entity::ProcessInstance, fields, keys).await
    }
}
