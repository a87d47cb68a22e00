//! The items of a rewind: the root instances that contain a cause, with the time of the first one.
//!
//! **Invariant**: what an earlier rewind has abandoned is no cause.

use std::collections::BTreeMap;

use skep_protocol::values::{BatchOperationItem, Rewind};
use skep_query::{Answer, Condition, Count, Entity, Group, Question, Relation, Test, Value};

use crate::batch_items::{in_state, with_called};
use crate::dependents::Unknown;

const INSTANCE: &str = "processInstanceKey";
const ROOT: &str = "rootProcessInstanceKey";
/// The id under which an element instance was activated, if a migration has changed it.
const FIRST_ID: &str = "firstElementId";

/// The times at which the index shows that an instance has changed.
pub const CHANGES: [(Entity, &str); 5] = [
    (Entity::ElementInstance, "startDate"),
    (Entity::ElementInstance, "endDate"),
    (Entity::Variable, "setAt"),
    (Entity::Job, "lastUpdateTime"),
    (Entity::AuditLog, "timestamp"),
];

/// A rewind with the filter of its batch operation.
pub struct Selection<'a> {
    rewind: &'a Rewind,
    /// The process instances that match, and those that they continue.
    instances: Condition,
}

fn related(entity: Entity, (ours, theirs): (&str, &str), condition: Condition) -> Condition {
    Condition::Related(Relation::new(entity, ours, theirs), Box::new(condition))
}

fn exists(field: &str) -> Condition {
    Condition::Field(field.to_owned(), Test::Exists)
}

fn from(field: &str, time: i64) -> Condition {
    Condition::Field(field.to_owned(), Test::Between(Some(time), None))
}

/// The rows that belong to these items.
fn of_items(items: &[BatchOperationItem]) -> Condition {
    let keys = items.iter().map(|item| Value::Number(item.item_key));
    Condition::Field(ROOT.to_owned(), Test::OneOf(keys.collect()))
}

/// The rows that belong to these items, or to the instances that continue them.
pub fn of_lineages(items: &[BatchOperationItem]) -> Condition {
    let former = Relation {
        transitive: true,
        ..Relation::new(
            Entity::ProcessInstance,
            "formerProcessInstanceKey",
            INSTANCE,
        )
    };
    let successors = Condition::Related(former, Box::new(of_items(items)));
    Condition::Any(vec![
        of_items(items),
        related(Entity::ProcessInstance, (ROOT, INSTANCE), successors),
    ])
}

impl<'a> Selection<'a> {
    /// For a filter on process instances.
    pub fn new(rewind: &'a Rewind, filter: Condition) -> Selection<'a> {
        let successor = Relation {
            transitive: true,
            ..Relation::new(
                Entity::ProcessInstance,
                "successorProcessInstanceKey",
                INSTANCE,
            )
        };
        let former = Condition::Related(successor, Box::new(filter.clone()));
        let instances = Condition::Any(vec![filter, former]);
        Selection { rewind, instances }
    }

    /// The condition on process instances.
    pub fn items(&self) -> Condition {
        let within = |entity, condition| related(entity, (INSTANCE, ROOT), condition);
        let point = &self.rewind.point;
        let Some(time) = point.time else {
            return match point.job_type.as_str() {
                "" => within(Entity::ElementInstance, self.elements()),
                _ => within(Entity::Job, self.reported_jobs()),
            };
        };
        let later = |field| from(field, time + 1);
        let changes = CHANGES.map(|(entity, field)| within(entity, later(field)));
        let has_changed = Condition::Any(changes.into());
        let was_running =
            (!later("startDate")).and(Condition::Any(vec![!exists("endDate"), later("endDate")]));
        was_running.and(self.roots()).and(has_changed)
    }

    fn roots(&self) -> Condition {
        related(
            Entity::ProcessInstance,
            (INSTANCE, ROOT),
            self.instances.clone(),
        )
    }

    /// What matches the filter and is left alone although it may be affected, with a description.
    pub fn left_out(&self) -> Option<(Entity, Condition, &'static str)> {
        let point = &self.rewind.point;
        if let Some(time) = point.time {
            let is_new = from("startDate", time + 1).and(!exists("formerProcessInstanceKey"));
            let text = "it began after that time, and stays as it is";
            return Some((Entity::ProcessInstance, is_new.and(self.roots()), text));
        }
        if point.job_type.is_empty() {
            let has_id = |field| Condition::is(field, &*point.element_id);
            let renamed = has_id("elementId").and(exists(FIRST_ID));
            let renamed = self.of_present_path(renamed.and(!has_id(FIRST_ID)));
            let text = "it has activated that element under another id, before a migration. To return there, give that id";
            let instances = related(Entity::ElementInstance, (INSTANCE, INSTANCE), renamed);
            return Some((Entity::ProcessInstance, instances, text));
        }
        let held = self.jobs().and(Condition::is("phase", "ACTIVATED"));
        let text = "the worker still has its job, and may complete it. Repeat the rewind when it has stopped";
        (!point.worker.is_empty()).then_some((Entity::Job, held, text))
    }

    /// The element instances that were activated under the id of the point.
    fn elements(&self) -> Condition {
        let has_id = |field| Condition::is(field, &*self.rewind.point.element_id);
        let unchanged = has_id("elementId").and(!exists(FIRST_ID));
        self.of_present_path(Condition::Any(vec![unchanged, has_id(FIRST_ID)]))
    }

    /// An element that was active at the point of an earlier rewind has begun on the present path.
    fn of_present_path(&self, elements: Condition) -> Condition {
        elements
            .and(from("startDate", self.rewind.after))
            .and(!Condition::is("rewindState", "ABANDONED"))
            .and(related(
                Entity::ProcessInstance,
                (INSTANCE, INSTANCE),
                self.instances.clone(),
            ))
    }

    fn jobs(&self) -> Condition {
        let instances = with_called(self.instances.clone());
        self.of_worker(Condition::is("type", &*self.rewind.point.job_type))
            .and(!exists("rewindState"))
            .and(related(
                Entity::ProcessInstance,
                (INSTANCE, INSTANCE),
                instances,
            ))
    }

    fn of_worker(&self, condition: Condition) -> Condition {
        match self.rewind.point.worker.as_str() {
            "" => condition,
            worker => condition.and(Condition::is("worker", worker)),
        }
    }

    fn failures(&self) -> Condition {
        self.of_worker(
            in_state(&["FAILED", "ERROR_THROWN"]).and(from("endTime", self.rewind.after)),
        )
    }

    fn reported_jobs(&self) -> Condition {
        self.jobs().and(Condition::Any(vec![
            in_state(&["COMPLETED"]).and(from("endTime", self.rewind.after)),
            related(Entity::JobAttempt, ("jobKey", "jobKey"), self.failures()),
        ]))
    }

    /// Adds its cause to each item of one partition, and drops those that no longer have one.
    pub async fn add_causes<E, F: Future<Output = Result<Answer, E>>>(
        &self,
        items: &mut Vec<BatchOperationItem>,
        ask: impl Fn(Question) -> F,
    ) -> Result<(), Unknown<E>> {
        if let Some(time) = self.rewind.point.time {
            items.iter_mut().for_each(|item| item.cause_time = time + 1);
            return Ok(());
        }
        let earliest = |entity, condition, by: &'static [&'static str], field| {
            let count = Count {
                is_lowest: true,
                ..extreme(entity, condition, by, field)
            };
            groups(ask(Question::Count(count)))
        };
        let (own, by) = (of_items(items), &[INSTANCE, ROOT]);
        let (causes, failures) = match self.rewind.point.job_type.as_str() {
            "" => {
                let elements = own.and(self.elements());
                (
                    earliest(Entity::ElementInstance, elements, by, "startDate").await?,
                    Vec::new(),
                )
            }
            _ => {
                let jobs = own.and(self.reported_jobs());
                let failures =
                    self.failures()
                        .and(related(Entity::Job, ("jobKey", "jobKey"), jobs.clone()));
                let ends = earliest(Entity::Job, jobs, by, "endTime").await?;
                (
                    ends,
                    earliest(Entity::JobAttempt, failures, &[INSTANCE], "endTime").await?,
                )
            }
        };
        let number = |group: &Group, field: usize| group.values[field].number().unwrap_or_default();
        let failures = BTreeMap::from_iter(
            failures
                .iter()
                .map(|it| (number(it, 0), it.highest.number())),
        );
        let mut first: BTreeMap<i64, (i64, i64)> = BTreeMap::new();
        for group in &causes {
            let instance = number(group, 0);
            let times = [
                group.highest.number(),
                failures.get(&instance).copied().flatten(),
            ];
            for time in times.into_iter().flatten() {
                let known = first.entry(number(group, 1)).or_insert((time, instance));
                *known = (time, instance).min(*known);
            }
        }
        items.retain(|item| first.contains_key(&item.item_key));
        for item in items {
            (item.cause_time, item.cause_instance_key) = first[&item.item_key];
        }
        Ok(())
    }
}

/// Asks for the number of rows in each group, and for the highest value of a field.
pub fn extreme(entity: Entity, condition: Condition, by: &[&str], field: &str) -> Count {
    Count {
        entity: entity.schema().name.to_owned(),
        condition,
        by: by.iter().map(|field| (*field).to_owned()).collect(),
        highest: Some(field.to_owned()),
        is_lowest: false,
    }
}

/// The groups in the answer to a count.
pub async fn groups<E>(
    answer: impl Future<Output = Result<Answer, E>>,
) -> Result<Vec<Group>, Unknown<E>> {
    match answer.await.map_err(Unknown::Query)? {
        Answer::Counted(groups) => Ok(groups),
        _ => Err(Unknown::OtherAnswer),
    }
}
