//! Finds what is deleted with the history of process instances.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use skep_protocol::values::Dependents;
use skep_query::{Answer, Condition, Entity, Question, Search, Sort, Test, Value};
use thiserror::Error;

/// Keys in one command: less than 2 MB.
pub const DEPENDENTS_MAX: usize = 200_000;
const PAGE_ROWS: usize = 1_000;

const INSTANCE: &str = "processInstanceKey";

/// Why the dependents are not known.
#[derive(Debug, Error)]
pub enum Unknown<E> {
    /// They do not fit into a command.
    #[error(
        "the instance has more than {DEPENDENTS_MAX} called instances and messages. Delete the called instances first, or let a retention rule expire it"
    )]
    TooMany,
    /// The index has answered something else.
    #[error("the index has answered another question")]
    OtherAnswer,
    /// It has not answered.
    #[error("{0}")]
    Query(E),
}

/// The dependents of those instances of one partition that have any. `ask` asks its index.
pub async fn dependents<E, F: Future<Output = Result<Answer, E>>>(
    instances: &[i64],
    ask: impl Fn(Question) -> F,
) -> Result<BTreeMap<i64, Dependents>, Unknown<E>> {
    let mut owners = BTreeMap::from_iter(instances.iter().map(|key| (*key, *key)));
    let (mut found, mut left) = (BTreeMap::<i64, Dependents>::new(), DEPENDENTS_MAX);
    // The root also finds an instance whose parent was deleted alone, by an earlier release.
    for field in ["rootProcessInstanceKey", "parentProcessInstanceKey"] {
        let mut callers = instances.to_vec();
        while !callers.is_empty() {
            let calls = pairs(Entity::ProcessInstance, [field, INSTANCE], &callers, &ask).await?;
            callers.clear();
            for [caller, called] in calls {
                if let Some(owner) = owners.get(&caller).copied()
                    && let Entry::Vacant(new) = owners.entry(called)
                {
                    new.insert(owner);
                    left = left.checked_sub(1).ok_or(Unknown::TooMany)?;
                    found.entry(owner).or_default().instances.push(called);
                    callers.push(called);
                }
            }
        }
    }
    let all = Vec::from_iter(owners.keys().copied());
    let received = pairs(
        Entity::CorrelatedMessageSubscription,
        [INSTANCE, "messageKey"],
        &all,
        &ask,
    )
    .await?;
    left.checked_sub(received.len()).ok_or(Unknown::TooMany)?;
    for [instance, message] in received {
        if let Some(owner) = owners.get(&instance) {
            found.entry(*owner).or_default().messages.push(message);
        }
    }
    Ok(found)
}

/// Two fields of the rows that have one of these keys in the first.
async fn pairs<E, F: Future<Output = Result<Answer, E>>>(
    entity: Entity,
    fields: [&str; 2],
    keys: &[i64],
    ask: &impl Fn(Question) -> F,
) -> Result<Vec<[i64; 2]>, Unknown<E>> {
    let mut pairs = Vec::new();
    for some in keys.chunks(PAGE_ROWS) {
        let test = Test::OneOf(some.iter().copied().map(Value::Number).collect());
        let mut search = Search {
            entity: entity.schema().name.to_owned(),
            condition: Condition::Field(fields[0].to_owned(), test),
            // So a row's place has both.
            sort: fields
                .map(|it| Sort {
                    field: it.to_owned(),
                    descending: false,
                })
                .into(),
            after: None,
            before: None,
            limit: PAGE_ROWS as u64,
            skip: 0,
            also: Vec::new(),
        };
        loop {
            let Answer::Found(found) = ask(Question::Search(search.clone()))
                .await
                .map_err(Unknown::Query)?
            else {
                return Err(Unknown::OtherAnswer);
            };
            for item in &found.items {
                if let [Value::Number(first), Value::Number(second), ..] = item.place[..] {
                    pairs.push([first, second]);
                }
            }
            if pairs.len() > DEPENDENTS_MAX + keys.len() {
                return Err(Unknown::TooMany);
            }
            match found.items.last() {
                Some(last) if found.is_cut || found.items.len() == PAGE_ROWS => {
                    search.after = Some(last.place.clone())
                }
                _ => break,
            }
        }
    }
    Ok(pairs)
}
