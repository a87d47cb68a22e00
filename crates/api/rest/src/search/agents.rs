//! The search in an agent's conversation history.

use skep_query::{Condition, Entity, SearchRequest};

use super::entities::page;
use super::{Answered, Call};

/// Searches for history items: the committed ones, unless the filter names a commit status.
pub async fn search_history(call: Call) -> Answered {
    let key = call.key()?;
    let request = SearchRequest::read(Entity::AgentHistory, &call.body)?;
    call.indexes.known(Entity::AgentInstance, key, &[]).await?;
    let mut condition = Condition::is("agentInstanceKey", key);
    if !request.condition.names("commitStatus") {
        condition = condition.and(Condition::is("commitStatus", "COMMITTED"));
    }
    page(&call, Entity::AgentHistory, condition).await
}
