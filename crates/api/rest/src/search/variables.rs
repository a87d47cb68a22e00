//! Variables: of instances, of user tasks, and their names.

use std::collections::HashMap;

use serde_json::Value as Json;
use skep_gateway::limits::SCOPES_MAX;
use skep_query::{Condition, Entity, ListRequest, Relation, SearchRequest, Test, Value};

use super::ask::counted;
use super::row::{Row, Truncation, present};
use super::{Answered, Call, Reply};
use crate::problem::Problem;

/// Searches for variables.
pub async fn search_variables(call: Call) -> Answered {
    variables(&call, Entity::Variable, Condition::everything()).await
}

/// Searches for cluster variables.
pub async fn search_cluster_variables(call: Call) -> Answered {
    variables(&call, Entity::ClusterVariable, Condition::everything()).await
}

/// Searches for values that variables had earlier.
pub async fn search_variable_values(call: Call) -> Answered {
    variables(&call, Entity::VariableValue, Condition::everything()).await
}

/// Searches for the variables that a user task can see: those of its own scope and of all above.
pub async fn search_user_task_variables(call: Call) -> Answered {
    let (call, scopes) = scopes_of_task(call, Entity::UserTask).await?;
    variables(&call, Entity::Variable, in_scopes(&scopes)).await
}

/// Searches for the variables that a user task sees: of each name the innermost.
pub async fn search_effective_user_task_variables(call: Call) -> Answered {
    effective_variables(call, Entity::UserTask).await
}

/// The same for any element instance, such as that of a job-based user task.
pub async fn search_effective_element_variables(call: Call) -> Answered {
    effective_variables(call, Entity::ElementInstance).await
}

async fn effective_variables(call: Call, entity: Entity) -> Answered {
    let (call, scopes) = scopes_of_task(call, entity).await?;
    let by = ["name", "scopeKey", "variableKey"];
    let all = counted(Entity::Variable, in_scopes(&scopes), &by);
    let mut innermost: HashMap<String, (usize, Value)> = HashMap::new();
    for group in call.indexes.count(Entity::Variable, all).await? {
        let [Value::Text(name), scope, key] = &group.values[..] else {
            continue;
        };
        let depth = scopes.iter().position(|one| Some(*one) == scope.number());
        let depth = depth.unwrap_or(usize::MAX);
        let known = innermost.entry(name.clone());
        let known = known.or_insert_with(|| (depth, key.clone()));
        if depth < known.0 {
            *known = (depth, key.clone());
        }
    }
    let keys = innermost.into_values().map(|(_, key)| key).collect();
    let effective = Condition::Field("variableKey".to_owned(), Test::OneOf(keys));
    variables(&call, Entity::Variable, effective).await
}

/// Searches for the names of the variables that a process definition's instances have.
pub async fn search_variable_names(call: Call) -> Answered {
    let request = ListRequest::read(&call.body, &["name"])?;
    let asked = request.condition(Entity::Variable, &[])?;
    let instance = "processInstanceKey";
    let relation = Relation::new(Entity::ProcessInstance, instance, instance);
    let of_definition = Condition::is("processDefinitionKey", call.key()?);
    let condition = asked.and(Condition::Related(relation, Box::new(of_definition)));
    let names = counted(Entity::Variable, condition, &["name"]);
    let names = call.indexes.count(Entity::Variable, names).await?;
    let row = |group: &skep_query::Group| {
        let name = group.values[0].text()?.to_owned();
        Some(
            [("name".to_owned(), Json::String(name))]
                .into_iter()
                .collect(),
        )
    };
    let rows = names.iter().filter_map(row).collect();
    Ok(Reply::Json(request.page(rows)?))
}

/// A page of the variables, or of their earlier values, that match the request and `condition`, with
/// long values cut unless the request wants them whole.
async fn variables(call: &Call, entity: Entity, condition: Condition) -> Answered {
    let truncation = match call.parameter("truncateValues").as_deref() {
        None | Some("true") => Truncation::On,
        Some("false") => Truncation::Off,
        Some(other) => {
            let detail =
                format!("The value for truncateValues is '{other}' but must be true or false.");
            return Err(Problem::invalid_argument(detail));
        }
    };
    let mut request = SearchRequest::read(entity, &call.body)?;
    request.condition = request.condition.and(condition);
    let page = call
        .indexes
        .page(&request, |row| present(entity, row, truncation));
    Ok(Reply::Json(request.response(&page.await?)))
}

fn in_scopes(scopes: &[i64]) -> Condition {
    let scopes = scopes.iter().copied().map(Value::Number).collect();
    Condition::Field("scopeKey".to_owned(), Test::OneOf(scopes))
}

/// The scopes whose variables a user task can see, the innermost first. The permission to read the
/// task extends to these variables.
async fn scopes_of_task(call: Call, entity: Entity) -> Result<(Call, Vec<i64>), Problem> {
    let task = call.indexes.known(entity, call.key()?, &[]).await?;
    let call = call.of_tenants();
    let instance = task.key("processInstanceKey");
    let mut next = task.key("elementInstanceKey");
    let mut scopes = Vec::new();
    while let Some(scope) = next.filter(|scope| Some(*scope) != instance) {
        if scopes.len() == SCOPES_MAX {
            break;
        }
        scopes.push(scope);
        let also = ["elementInstanceScopeKey"];
        let element = call
            .indexes
            .row(Entity::ElementInstance, scope, &also)
            .await?;
        next = element.and_then(|row| Row::read(&row).key(also[0]));
    }
    scopes.extend(instance);
    Ok((call, scopes))
}
