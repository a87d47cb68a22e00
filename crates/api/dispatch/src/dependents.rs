//! Finds what is deleted with the history of process instances.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use skep_protocol::values::{Dependents, HistoryDeletion};
use skep_query::{Answer, Condition, Entity, Question, Search, Sort, Test, Value};
use thiserror::Error;

/// Keys in one command. An instance with more needs [`Portions`].
pub const DEPENDENTS_MAX: usize = 10_000;
const PAGE_ROWS: usize = 1_000;

const INSTANCE: &str = "processInstanceKey";

/// An entity, with the field that names an instance and the one that names its dependent.
type Relation = (Entity, [&'static str; 2]);
const BY_PARENT: Relation = (
    Entity::ProcessInstance,
    ["parentProcessInstanceKey", INSTANCE],
);
/// Also finds an instance whose parent was deleted alone, by an earlier release.
const BY_ROOT: Relation = (
    Entity::ProcessInstance,
    ["rootProcessInstanceKey", INSTANCE],
);
const RECEIVED: Relation = (
    Entity::CorrelatedMessageSubscription,
    [INSTANCE, "messageKey"],
);

/// Why the dependents are not known.
#[derive(Debug, Error)]
pub enum Unknown<E> {
    /// They do not fit into a command.
    #[error("there are more than {DEPENDENTS_MAX} called instances and messages")]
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

    for relation in [BY_ROOT, BY_PARENT] {
        let mut callers = instances.to_vec();
        while !callers.is_empty() {
            let calls = pairs(relation, &callers, &ask).await?;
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
    let received = pairs(RECEIVED, &all, &ask).await?;
    left.checked_sub(received.len()).ok_or(Unknown::TooMany)?;
    for [instance, message] in received {
        if let Some(owner) = owners.get(&instance) {
            found.entry(*owner).or_default().messages.push(message);
        }
    }
    Ok(found)
}

/// The deletions after which an ended instance has no dependents, however many it had.
///
/// Each key is deleted before the rows that lead to it, so a new attempt finds what an interrupted
/// one has left.
pub struct Portions {
    instance: i64,
    /// The last one is next.
    steps: Vec<Step>,
}

enum Step {
    Called(Pages),
    Messages(Pages),
    Delete(i64, Vec<i64>),
}

impl Portions {
    /// Begins with all dependents of an instance.
    pub fn of(instance: i64) -> Self {
        let pages = |relation| Pages::of(relation, &[instance]);
        let steps = vec![
            Step::Messages(pages(RECEIVED)),
            Step::Called(pages(BY_ROOT)),
            Step::Called(pages(BY_PARENT)),
        ];
        Self { instance, steps }
    }

    /// The next deletion. The one before it must have succeeded; after an error, begin again.
    pub async fn next<E, F: Future<Output = Result<Answer, E>>>(
        &mut self,
        ask: &impl Fn(Question) -> F,
    ) -> Result<Option<HistoryDeletion>, Unknown<E>> {
        let deletion = |resource_key, dependents| HistoryDeletion {
            resource_key,
            dependents: Some(Box::new(dependents)),
            ..HistoryDeletion::default()
        };
        while let Some(step) = self.steps.pop() {
            match step {
                Step::Delete(key, instances) => {
                    let others = Dependents {
                        instances,
                        ..Dependents::default()
                    };
                    return Ok(Some(deletion(key, others)));
                }
                Step::Messages(mut pages) => {
                    let Some(page) = pages.next(ask).await? else {
                        continue;
                    };
                    self.steps.push(Step::Messages(pages));
                    let messages = Dependents {
                        messages: page.iter().map(|it| it[1]).collect(),
                        only_messages: true,
                        ..Dependents::default()
                    };
                    return Ok(Some(deletion(self.instance, messages)));
                }
                Step::Called(mut pages) => {
                    let Some(page) = pages.next(ask).await? else {
                        continue;
                    };
                    self.steps.push(Step::Called(pages));
                    // A root is its own root.
                    let called = page.iter().map(|it| it[1]);
                    let called = Vec::from_iter(called.filter(|it| *it != self.instance));
                    if let [first, others @ ..] = &called[..] {
                        self.steps.extend([
                            Step::Delete(*first, others.to_vec()),
                            Step::Messages(Pages::of(RECEIVED, &called)),
                            Step::Called(Pages::of(BY_PARENT, &called)),
                        ]);
                    }
                }
            }
        }
        Ok(None)
    }
}

/// All pairs of one of these instances and a dependent.
async fn pairs<E, F: Future<Output = Result<Answer, E>>>(
    relation: Relation,
    keys: &[i64],
    ask: &impl Fn(Question) -> F,
) -> Result<Vec<[i64; 2]>, Unknown<E>> {
    let mut pairs = Vec::new();
    for some in keys.chunks(PAGE_ROWS) {
        let mut pages = Pages::of(relation, some);
        while let Some(page) = pages.next(ask).await? {
            pairs.extend(page);
            if pairs.len() > DEPENDENTS_MAX + keys.len() {
                return Err(Unknown::TooMany);
            }
        }
    }
    Ok(pairs)
}

/// The search for the next page of such pairs.
struct Pages(Option<Search>);

impl Pages {
    fn of((entity, fields): Relation, keys: &[i64]) -> Self {
        let test = Test::OneOf(keys.iter().copied().map(Value::Number).collect());
        Self(Some(Search {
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
        }))
    }

    async fn next<E, F: Future<Output = Result<Answer, E>>>(
        &mut self,
        ask: &impl Fn(Question) -> F,
    ) -> Result<Option<Vec<[i64; 2]>>, Unknown<E>> {
        let Some(mut search) = self.0.take() else {
            return Ok(None);
        };
        let answer = ask(Question::Search(search.clone())).await;
        let Answer::Found(found) = answer.map_err(Unknown::Query)? else {
            return Err(Unknown::OtherAnswer);
        };
        let Some(last) = found.items.last() else {
            return Ok(None);
        };
        if found.is_cut || found.items.len() == PAGE_ROWS {
            search.after = Some(last.place.clone());
            self.0 = Some(search);
        }
        let pairs = found.items.iter().filter_map(|item| match item.place[..] {
            [Value::Number(first), Value::Number(second), ..] => Some([first, second]),
            _ => None,
        });
        Ok(Some(pairs.collect()))
    }
}
