//! Merges the causes of one element whose messages differ in one word.
//!
//! **Invariant**: a merged cause is named by the list of its numbers, so a filter with that name
//! selects exactly the incidents that were counted.

use std::collections::{BTreeMap, HashMap};

use skep_gateway::limits::{COMPARED_CAUSES_MAX, EXAMPLES_AT_ONCE};
use skep_query::cause::{SEPARATOR, similar};
use skep_query::{Condition, Entity, Summary, Test, Value};

use crate::problem::Problem;
use crate::search::ask::Indexes;

/// The result of merging.
#[derive(Default)]
pub struct Merged {
    /// The shared message of each merged cause.
    pub messages: HashMap<String, String>,
    /// Whether there were too many causes to compare all of them.
    pub is_incomplete: bool,
}

/// Replaces similar causes by their sums.
pub async fn merge(indexes: &Indexes, causes: &mut Vec<Summary>) -> Result<Merged, Problem> {
    let mut places: BTreeMap<_, Vec<Summary>> = BTreeMap::new();
    for cause in causes.drain(..) {
        // The error type, and the ids of processes and elements.
        let place = (
            cause.values.get(1).cloned(),
            Vec::from_iter(cause.names.iter().take(2).cloned()),
        );
        places.entry(place).or_default().push(cause);
    }
    let (mut places, alone): (Vec<_>, Vec<_>) = places.into_values().partition(|all| all.len() > 1);
    causes.extend(alone.into_iter().flatten());
    // One element with very many causes must not use up the limit for the others.
    places.sort_by_key(Vec::len);
    let mut keys = Vec::from_iter(places.iter().flatten().map(|cause| cause.newest));
    let mut merged = Merged {
        is_incomplete: keys.len() > COMPARED_CAUSES_MAX,
        ..Merged::default()
    };
    keys.truncate(COMPARED_CAUSES_MAX);
    let examples = read_messages(indexes, &keys).await?;
    for place in places {
        let example = |cause: &Summary| examples.get(&cause.newest).map_or("", String::as_str);
        let groups = similar::group(&Vec::from_iter(place.iter().map(example)));
        let mut left = Vec::from_iter(place.into_iter().map(Some));
        for group in groups {
            let members = Vec::from_iter(group.members.iter().filter_map(|at| left[*at].take()));
            let numbers = members.iter().filter_map(|cause| cause.values[0].text());
            let name = Vec::from_iter(numbers).join(SEPARATOR);
            causes.extend(sum(members, &name));
            merged.messages.insert(name, group.text);
        }
        causes.extend(left.into_iter().flatten());
    }
    Ok(merged)
}

fn sum(mut members: Vec<Summary>, name: &str) -> Option<Summary> {
    let mut sum = members.pop()?;
    members.into_iter().for_each(|other| sum.join(other));
    sum.values[0] = Value::from(name);
    Some(sum)
}

async fn read_messages(indexes: &Indexes, keys: &[i64]) -> Result<HashMap<i64, String>, Problem> {
    let mut messages = HashMap::new();
    for keys in keys.chunks(EXAMPLES_AT_ONCE) {
        let wanted = Test::OneOf(keys.iter().copied().map(Value::Number).collect());
        let wanted = Condition::Field("incidentKey".to_owned(), wanted);
        for row in indexes.some(Entity::Incident, wanted, keys.len()).await? {
            messages.extend(
                row.key("incidentKey")
                    .zip(row.text("errorMessage").map(str::to_owned)),
            );
        }
    }
    Ok(messages)
}
