//! Searches for message subscriptions, open or closed.

use skep_query::{Condition, Entity, Relation};

use super::{Answered, Call, page};
use crate::problem::Problem;

/// The state of a subscription names its last event, and does not say whether it is open: a
/// non-interrupting one stays open after a correlation.
pub fn is_open_subscription() -> Condition {
    let wait = Relation::new(Entity::WaitState, "messageSubscriptionKey", "row");
    let is_awaited = Box::new(Condition::is("waitStateType", "MESSAGE"));
    (!Condition::is("messageSubscriptionState", "DELETED")).and(Condition::Any(vec![
        Condition::is("messageSubscriptionType", "START_EVENT"),
        Condition::Related(wait, is_awaited),
    ]))
}

/// Searches for subscriptions. The parameter `open` selects by whether they still wait.
pub async fn search(call: Call) -> Answered {
    let condition = match call.asked.query("open").as_deref() {
        None => Condition::everything(),
        Some("true") => is_open_subscription(),
        Some("false") => !is_open_subscription(),
        Some(other) => {
            let detail = format!("The value for open is '{other}' but must be 'true' or 'false'.");
            return Err(Problem::invalid_argument(detail));
        }
    };
    page(&call, Entity::MessageSubscription, condition).await
}
