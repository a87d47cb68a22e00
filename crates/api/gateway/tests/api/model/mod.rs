//! Indexes in their simplest form: rows in memory, of which each question looks at all.

#![allow(dead_code, reason = "each test binary uses a part of it")]
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

pub mod rest;

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use futures::FutureExt;
use futures::future::BoxFuture;
use skep_dispatch::{BrokerError, Brokers, JobsAvailable, Queries, QueryError, Role, Topology};
use skep_protocol::preview::Preview;
use skep_protocol::{Command, Key, PartitionId, Rejection, ResponseResult};
use skep_query::{
    Answer, Column, Condition, Count, Entity, Found, Group, Item, Kind, Question, Search, Sort,
    Summarize, Summary, Test, Value,
};
use skep_query::{Histogram, HistogramQuery, Histograms};
use tokio::sync::broadcast;

use super::support::topology;

type Row = BTreeMap<&'static str, Value>;

/// Brokers that only have indexes.
pub struct Model {
    topology: Arc<Topology>,
    rows: Mutex<BTreeMap<(u32, Entity), Vec<Row>>>,
    asked: Mutex<Vec<(PartitionId, Question)>>,
    /// Rows that an answer holds at most.
    pub rows_max: usize,
    /// Whether there may be more rows than were counted.
    pub is_more: bool,
}

impl Model {
    pub fn new(partition_count: u32) -> Model {
        let led: Vec<u32> = (1..=partition_count).collect();
        Model {
            topology: Arc::new(topology(partition_count, &led, Role::Leader)),
            rows: Mutex::default(),
            asked: Mutex::default(),
            rows_max: usize::MAX,
            is_more: false,
        }
    }

    /// Adds a row. What is not given has a value that suits its type.
    pub fn add(&self, entity: Entity, partition: u32, values: &[(&str, Value)]) {
        let mut row = Row::new();
        for field in entity.schema().fields {
            let given = values.iter().find(|(name, _)| *name == field.name);
            let value = match (given, field.kind) {
                (Some((_, value)), _) => value.clone(),
                (None, _) if field.nullable => Value::Null,
                (None, Kind::Choice(names)) => Value::from(names[0]),
                (None, kind) if kind.is_number() => Value::from(0),
                (None, Kind::Texts) => Value::from("[]"),
                (None, _) => Value::from(""),
            };
            row.insert(field.name, value);
        }
        let named = |name: &&(&str, Value)| !row.contains_key(name.0);
        assert!(!values.iter().any(|value| named(&value)), "{values:?}");
        let mut rows = self.rows.lock().unwrap();
        rows.entry((partition, entity)).or_default().push(row);
    }

    /// The partitions that were asked since the last call.
    pub fn asked(&self) -> Vec<u32> {
        let asked = std::mem::take(&mut *self.asked.lock().unwrap());
        asked.iter().map(|(partition, _)| partition.0).collect()
    }

    fn answer(&self, partition: PartitionId, question: &Question) -> Answer {
        let rows = self.rows.lock().unwrap();
        let of = |entity: Entity| {
            rows.get(&(partition.0, entity))
                .map_or(&[][..], |rows| rows)
        };
        match question {
            Question::Search(search) => Answer::Found(self.search(&of, search)),
            Question::Count(asked) => Answer::Counted(count(&of, asked)),
            Question::Changes(_) => panic!("searches do not ask for changes"),
            Question::Histogram(query) => Answer::Histograms(histograms(&of, query)),
            Question::Summarize(asked) => Answer::Summarized(summarize(&of, asked)),
        }
    }

    fn search<'a>(&self, of: &impl Fn(Entity) -> &'a [Row], search: &Search) -> Found {
        let entity = Entity::of_name(&search.entity).unwrap();
        let place = |row: &Row| -> Vec<Value> {
            let sort = search
                .sort
                .iter()
                .map(|sort| row[sort.field.as_str()].clone());
            sort.chain([row[entity.schema().fields[0].name].clone()])
                .collect()
        };
        let matching = of(entity)
            .iter()
            .filter(|row| holds(of, row, &search.condition));
        let mut rows: Vec<(Vec<Value>, &Row)> = matching.map(|row| (place(row), row)).collect();
        let total = rows.len() as u64;
        rows.sort_by(|a, b| compare(&a.0, &b.0, &search.sort));
        if let Some(after) = &search.after {
            rows.retain(|row| compare(&row.0, after, &search.sort).is_gt());
        }
        let limit = usize::try_from(search.limit).unwrap();
        let kept = limit.min(self.rows_max);
        let is_cut = rows.len().min(limit) > kept;
        if let Some(before) = &search.before {
            rows.retain(|row| compare(&row.0, before, &search.sort).is_lt());
            rows.drain(..rows.len().saturating_sub(kept));
        }
        rows.truncate(kept);
        let items = rows.into_iter().enumerate().map(|(at, (place, row))| Item {
            place,
            json: match (at as u64) < search.skip {
                true => String::new(),
                false => json(entity, row, &search.also),
            },
        });
        Found {
            items: items.collect(),
            total,
            is_more: self.is_more,
            is_cut,
        }
    }
}

fn compare(a: &[Value], b: &[Value], sort: &[Sort]) -> Ordering {
    let descending = sort.iter().map(|sort| sort.descending).chain([false]);
    let mut orders = a.iter().zip(b).zip(descending);
    let order = orders.find_map(|((a, b), descending)| {
        let order = if descending { b.cmp(a) } else { a.cmp(b) };
        order.is_ne().then_some(order)
    });
    order.unwrap_or(Ordering::Equal)
}

fn json(entity: Entity, row: &Row, also: &[String]) -> String {
    let schema = entity.schema();
    let stored = |field: &skep_query::Field| match (&row[field.name], field.kind) {
        (Value::Text(name), Kind::Choice(names)) => {
            skep_query::enums::index_of(names, name).unwrap().into()
        }
        (value, _) => value.clone(),
    };
    let mut out = String::new();
    schema.put_json(&mut out, |column: Column| stored(schema.field(column)));
    for name in also {
        let field = schema.field(schema.column(name).unwrap());
        out.pop();
        out.push_str(&format!(",\"{name}\":"));
        field.put_json(&mut out, &stored(field));
        out.push('}');
    }
    out
}

fn count<'a>(of: &impl Fn(Entity) -> &'a [Row], asked: &Count) -> Vec<Group> {
    let entity = Entity::of_name(&asked.entity).unwrap();
    let mut groups: BTreeMap<Vec<Value>, (u64, Value)> = BTreeMap::new();
    for row in of(entity)
        .iter()
        .filter(|row| holds(of, row, &asked.condition))
    {
        let values = asked.by.iter().map(|field| row[field.as_str()].clone());
        let group = groups.entry(values.collect()).or_insert((0, Value::Null));
        group.0 += 1;
        if let Some(field) = &asked.highest {
            group.1 = group.1.clone().max(row[field.as_str()].clone());
        }
    }
    let group = |(values, (count, highest))| Group {
        values,
        count,
        highest,
    };
    groups.into_iter().map(group).collect()
}

/// One histogram for each row, which the gateway merges.
fn histograms<'a>(of: &impl Fn(Entity) -> &'a [Row], query: &HistogramQuery) -> Histograms {
    let rows = of(Entity::of_name(&query.entity).unwrap()).iter();
    let matching = rows.filter(|row| holds(of, row, &query.condition));
    let histogram = |row: &Row| {
        let [start, end] = query.measure.fields().map(|field| row[field].number());
        let sample = query.measure.sample(start, end)?;
        let values = query.by.iter().map(|field| row[field.as_str()].clone());
        Some((values.collect(), Histogram::of(sample)))
    };
    matching.filter_map(histogram).collect()
}

fn summarize<'a>(of: &impl Fn(Entity) -> &'a [Row], asked: &Summarize) -> Vec<Summary> {
    let entity = Entity::of_name(&asked.entity).unwrap();
    let key = entity.schema().fields[0].name;
    let mut instances: BTreeMap<Vec<Value>, BTreeSet<Value>> = BTreeMap::new();
    let mut groups: BTreeMap<Vec<Value>, Summary> = BTreeMap::new();
    for row in of(entity) {
        if !holds(of, row, &asked.condition) {
            continue;
        }
        let values: Vec<Value> = asked
            .by
            .iter()
            .map(|field| row[field.as_str()].clone())
            .collect();
        let keys = instances.entry(values.clone()).or_default();
        let is_new = keys.insert(row[asked.distinct.as_str()].clone());
        let time = row[asked.time.as_str()].number();
        let names = asked.names.iter().map(|field| row[field.as_str()].text());
        let summary = Summary {
            values: values.clone(),
            count: 1,
            first: time,
            last: time,
            newest: row[key].number().unwrap(),
            distinct: Some(u64::from(is_new)),
            names: names
                .map(|name| Vec::from_iter(name.map(str::to_owned)))
                .collect(),
        };
        match groups.get_mut(&values) {
            Some(known) => known.join(summary),
            None => _ = groups.insert(values, summary),
        }
    }
    groups.into_values().collect()
}

fn holds<'a>(of: &impl Fn(Entity) -> &'a [Row], row: &Row, condition: &Condition) -> bool {
    match condition {
        Condition::All(all) => all.iter().all(|one| holds(of, row, one)),
        Condition::Any(any) => any.iter().any(|one| holds(of, row, one)),
        Condition::Not(condition) => !holds(of, row, condition),
        Condition::Field(field, test) => passes(&row[field.as_str()], test),
        Condition::Related(relation, condition) => {
            let own = &row[relation.ours.as_str()];
            let others = of(Entity::of_name(&relation.entity).unwrap()).iter();
            let mut related = others.filter(|other| other[relation.theirs.as_str()] == *own);
            related.any(|other| holds(of, other, condition))
        }
    }
}

fn passes(value: &Value, test: &Test) -> bool {
    match test {
        Test::Exists => *value != Value::Null,
        Test::OneOf(values) => values.contains(value),
        Test::Between(from, to) => value.number().is_some_and(|number| {
            from.is_none_or(|from| from <= number) && to.is_none_or(|to| number <= to)
        }),
        Test::Like(pattern) => value.text().is_some_and(|text| pattern.matches(text)),
        Test::ILike(like) => value
            .text()
            .is_some_and(|text| like.matches_ignoring_case(text)),
        Test::Json(test) => value.text().is_some_and(|json| test.passes(json)),
        Test::Every(_) => unreachable!("the model has no tenants"),
        Test::Member(test) => {
            let members: Vec<String> = serde_json::from_str(value.text().unwrap()).unwrap();
            members
                .iter()
                .any(|one| passes(&Value::from(one.as_str()), test))
        }
    }
}

impl Queries for Model {
    fn ask<'a>(
        &'a self,
        partition: PartitionId,
        question: &'a Question,
    ) -> BoxFuture<'a, Result<Answer, QueryError>> {
        self.asked
            .lock()
            .unwrap()
            .push((partition, question.clone()));
        let answer = self.answer(partition, question);
        async { Ok(answer) }.boxed()
    }
}

impl Brokers for Model {
    fn feature_level(&self) -> skep_protocol::FeatureLevel {
        skep_protocol::FeatureLevel::LATEST
    }

    fn execute<'a>(
        &'a self,
        _: PartitionId,
        _: &'a Command,
    ) -> BoxFuture<'a, Result<ResponseResult, BrokerError>> {
        async { Err(BrokerError::Timeout) }.boxed()
    }

    fn dry_run<'a>(
        &'a self,
        _: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<Result<Preview, Rejection>, BrokerError>> {
        let unchanged = command.identity_query().map(|_| Preview {
            identity: Some(Box::default()),
            ..Preview::default()
        });
        async { unchanged.map(Ok).ok_or(BrokerError::Timeout) }.boxed()
    }

    fn topology(&self) -> Arc<Topology> {
        Arc::clone(&self.topology)
    }

    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable> {
        broadcast::channel(1).1
    }
}

/// A valid key of a partition.
pub fn key(partition: u32, counter: u64) -> Value {
    Value::from(Key::new(PartitionId(partition), counter).0)
}
