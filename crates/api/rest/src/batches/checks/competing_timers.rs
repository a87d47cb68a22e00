//! A batch runs in the order of keys, not of due dates. If it fired several timer events of an
//! instance, a later one could cancel an earlier one, and the instance would take a wrong path.

use skep_query::{Condition, Entity, Relation, Test, Value};

use crate::problem::Problem;
use crate::search::{Indexes, counted};

const INSTANCE: &str = "processInstanceKey";
const EVENT: &str = "elementId";

/// Refuses a filter that finds timers of different events in one process instance.
pub async fn refuse(indexes: &Indexes, filter: &Condition) -> Result<(), Problem> {
    let count = counted(Entity::Timer, filter.clone(), &[EVENT]);
    let groups = indexes.count(Entity::Timer, count).await?;
    let events: Vec<Value> = groups.into_iter().flat_map(|group| group.values).collect();
    // The positions of any two events differ in some bit, so a few searches cover all pairs.
    for bit in 0..events.len().next_power_of_two().ilog2() {
        let half = |side| {
            let ids = events
                .iter()
                .enumerate()
                .filter(|(place, _)| (place >> bit) & 1 == side);
            let ids = Test::OneOf(ids.map(|(_, id)| id.clone()).collect());
            filter.clone().and(Condition::Field(EVENT.to_owned(), ids))
        };
        let same_instance = Relation::new(Entity::Timer, INSTANCE, INSTANCE);
        let both = half(0).and(Condition::Related(same_instance, Box::new(half(1))));
        if let Some(timer) = indexes.some(Entity::Timer, both, 1).await?.pop() {
            return Err(Problem::invalid_argument(format!(
                "The filter selects '{}' and another timer event of process instance {}, and one could cancel the other. Nothing was changed. Select one event at a time by its element id.",
                timer.text(EVENT).unwrap_or_default(),
                timer.key(INSTANCE).unwrap_or_default()
            )));
        }
    }
    Ok(())
}
