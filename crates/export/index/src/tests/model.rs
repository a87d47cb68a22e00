//! Whatever happens to an index, it answers as a plain list of rows does.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use proptest::collection::vec;
use proptest::prelude::*;
use skep_exporter::Mark;
use skep_query::{
    Answer, Column, Condition, Count, Entity, Found, Item, Kind, Pattern, Question, Relation,
    Search, Sort, Test, Value,
};

use crate::merge::merge;
use crate::{Settings, Storage};

/// What happens to the index. Bytes choose among what is possible.
#[derive(Debug, Clone)]
enum Step {
    Insert(Vec<u8>),
    Change(Vec<u8>),
    Delete(Vec<u8>),
    Flush,
    GoBack,
    Restart,
    Merge,
    Ask(Vec<u8>),
    Count(Vec<u8>),
}

fn step() -> impl Strategy<Value = Step> {
    let bytes = || vec(any::<u8>(), 0..40);
    prop_oneof![
        30 => bytes().prop_map(Step::Insert),
        10 => bytes().prop_map(Step::Change),
        3 => bytes().prop_map(Step::Delete),
        4 => Just(Step::Flush),
        1 => Just(Step::GoBack),
        1 => Just(Step::Restart),
        3 => Just(Step::Merge),
        10 => bytes().prop_map(Step::Ask),
        2 => bytes().prop_map(Step::Count),
    ]
}

/// Choices from bytes; the first possible one when they are used up.
struct Choices<'a>(std::slice::Iter<'a, u8>);

impl Choices<'_> {
    fn of(&mut self, possible: usize) -> usize {
        usize::from(self.0.next().copied().unwrap_or(0)) % possible
    }

    fn text(&mut self) -> String {
        let words = ["", "a", "ab", "b", "ü", "*", "order-", "\"x\"", "long "];
        let word = words[self.of(words.len())];
        match self.of(4) {
            0 => word.to_owned(),
            1 => word.repeat(self.of(30)),
            _ => format!("{word}{}", self.of(40)),
        }
    }

    fn value(&mut self, kind: Kind) -> Value {
        match kind {
            Kind::Key => Value::Number(self.of(200) as i64),
            Kind::Number | Kind::Instant => {
                let scale = [1, 1_000, 1 << 40, -1, i64::MAX / 255][self.of(5)];
                Value::Number(self.of(250) as i64 * scale)
            }
            Kind::Flag => Value::Number(self.of(2) as i64),
            Kind::Choice(names) => Value::from(names[self.of(names.len())]),
            Kind::Text | Kind::Json => Value::Text(self.text()),
            Kind::Texts => {
                let texts: Vec<String> = (0..self.of(3)).map(|_| self.text()).collect();
                Value::Text(serde_json::to_string(&texts).unwrap())
            }
        }
    }
}

const ENTITIES: [Entity; 3] = [Entity::ProcessInstance, Entity::Variable, Entity::UserTask];

/// Rows by entity and key, with enumerated values by name.
type Rows = BTreeMap<(Entity, i64), Vec<Value>>;

struct Model {
    directory: tempfile::TempDir,
    storage: Storage,
    rows: Rows,
    next_key: i64,
    durable: Option<(Mark, Rows)>,
}

impl Model {
    fn new() -> Model {
        let directory = tempfile::tempdir().unwrap();
        let mut storage = Storage::new(directory.path(), Settings::default()).unwrap();
        storage.open(None).unwrap();
        Model {
            directory,
            storage,
            rows: Rows::new(),
            next_key: 1,
            durable: None,
        }
    }

    fn take(&mut self, step: &Step) {
        match step {
            Step::Insert(bytes) => {
                let mut choices = Choices(bytes.iter());
                let entity = ENTITIES[choices.of(3)];
                self.next_key += 2;
                // Keys are new, but do not always ascend.
                let key = self.next_key - [0, 0, 3][choices.of(3)];
                let mut row = vec![Value::Null; entity.schema().fields.len()];
                row[0] = Value::Number(key);
                self.storage.change(|rows| {
                    rows.insert(entity, key);
                });
                self.rows.insert((entity, key), row);
                self.change((entity, key), &mut choices);
            }
            Step::Change(bytes) => {
                let mut choices = Choices(bytes.iter());
                if let Some(row) = self.some_row(&mut choices) {
                    self.change(row, &mut choices);
                }
            }
            Step::Delete(bytes) => {
                if let Some((entity, key)) = self.some_row(&mut Choices(bytes.iter())) {
                    self.storage
                        .change(|rows| rows.delete(entity, key))
                        .unwrap();
                    self.rows.remove(&(entity, key));
                    let gone = |rows: &mut crate::Rows| rows.get(entity, key).unwrap().is_none();
                    assert!(self.storage.change(gone));
                }
            }
            Step::Flush => {
                let mark = self.storage.flush().unwrap();
                self.storage.acknowledged(mark).unwrap();
                self.durable = Some((mark, self.rows.clone()));
            }
            Step::GoBack | Step::Restart => {
                if matches!(step, Step::Restart) {
                    let path = self.directory.path();
                    self.storage = Storage::new(path, Settings::default()).unwrap();
                }
                let (mark, rows) = self.durable.clone().unzip();
                self.storage.open(mark).unwrap();
                self.rows = rows.unwrap_or_default();
            }
            Step::Merge => while merge(&self.storage.shared).unwrap() {},
            Step::Ask(bytes) => self.ask(&mut Choices(bytes.iter())),
            Step::Count(bytes) => self.count(&mut Choices(bytes.iter())),
        }
    }

    fn some_row(&self, choices: &mut Choices<'_>) -> Option<(Entity, i64)> {
        let index = choices.of(256) * 256 + choices.of(256);
        let index = index.checked_rem(self.rows.len())?;
        self.rows.keys().nth(index).copied()
    }

    fn change(&mut self, (entity, key): (Entity, i64), choices: &mut Choices<'_>) {
        let fields = entity.schema().fields;
        let row = self.rows.get_mut(&(entity, key)).unwrap();
        self.storage.change(|rows| {
            let mut stored = rows.get(entity, key).unwrap().unwrap();
            for _ in 0..choices.of(8) {
                let column = 1 + choices.of(fields.len() - 1);
                let value = match choices.of(8) {
                    1 => Value::Null,
                    _ => choices.value(fields[column].kind),
                };
                let to = Column(column as u8);
                match (&value, fields[column].kind) {
                    (Value::Null, _) => stored.clear(to),
                    (Value::Number(number), _) => stored.set(to, *number),
                    (Value::Text(name), Kind::Choice(names)) => {
                        stored.set(to, names.iter().position(|one| one == name).unwrap() as i64)
                    }
                    (Value::Text(text), _) => stored.set_text(to, text),
                };
                row[column] = value;
            }
        });
    }

    fn ask(&self, choices: &mut Choices<'_>) {
        let entity = ENTITIES[choices.of(3)];
        let fields = entity.schema().fields;
        let sort = (0..choices.of(3)).map(|_| Sort {
            field: fields[choices.of(fields.len())].name.to_owned(),
            descending: choices.of(2) == 1,
        });
        let mut search = Search {
            entity: entity.schema().name.to_owned(),
            sort: sort.collect(),
            after: None,
            before: None,
            limit: [5, 1, 0, 60, 1_000][choices.of(5)],
            skip: 0,
            condition: Condition::everything(),
            also: Vec::new(),
        };
        let place = choices.of(3);
        if place > 0 {
            let sort = search.sort.iter().map(|sort| {
                let column = entity.schema().column(&sort.field).unwrap();
                choices.value(entity.schema().field(column).kind)
            });
            let mut values: Vec<Value> = sort.collect();
            // Mostly the place of a row, as cursors are.
            if let Some(((_, key), row)) = self
                .rows
                .iter()
                .filter(|((of, _), _)| *of == entity)
                .nth(place)
                && choices.of(4) > 0
            {
                values = self.place(entity, row, &search.sort);
                assert_eq!(values.pop(), Some(Value::Number(*key)));
            }
            values.push(Value::Number(choices.of(250) as i64));
            let which = if place == 1 {
                &mut search.after
            } else {
                &mut search.before
            };
            *which = Some(values);
        }
        search.condition = condition(entity, choices, 3);
        let until = Instant::now() + Duration::from_secs(60);
        let question = Question::Search(search.clone());
        let Answer::Found(found) = self.storage.index().answer(&question, until).unwrap() else {
            panic!("a search finds rows");
        };
        let expected = self.found(entity, &search);
        assert_eq!(found.items, expected.items, "{search:#?}");
        assert!(found.total <= expected.total, "{search:#?}");
        assert!(
            found.is_more || found.total == expected.total,
            "{found:?} {search:#?}"
        );
        assert!(!found.is_more || found.total >= crate::limits::COUNTED);
    }

    fn place(&self, entity: Entity, row: &[Value], sort: &[Sort]) -> Vec<Value> {
        let schema = entity.schema();
        let columns = sort.iter().map(|sort| schema.column(&sort.field).unwrap());
        let columns = columns.chain([Column::KEY]);
        columns.map(|column| row[column.index()].clone()).collect()
    }

    fn found(&self, entity: Entity, search: &Search) -> Found {
        let compare = |a: &[Value], b: &[Value]| {
            let directions = search
                .sort
                .iter()
                .map(|sort| sort.descending)
                .chain([false]);
            let pairs = directions.zip(a.iter().zip(b));
            let each =
                pairs.map(|(descending, (a, b))| if descending { b.cmp(a) } else { a.cmp(b) });
            each.fold(Ordering::Equal, Ordering::then)
        };
        let rows = self.rows.iter().filter(|((of, _), _)| *of == entity);
        let matching = rows.filter(|(_, row)| self.matches(entity, row, &search.condition));
        let schema = entity.schema();
        let mut items: Vec<Item> = matching
            .map(|(_, row)| {
                let mut json = String::new();
                schema.put_json(&mut json, |column| {
                    match (&row[column.index()], schema.field(column).kind) {
                        (Value::Text(name), Kind::Choice(names)) => {
                            Value::Number(names.iter().position(|one| one == name).unwrap() as i64)
                        }
                        (value, _) => value.clone(),
                    }
                });
                Item {
                    place: self.place(entity, row, &search.sort),
                    json,
                }
            })
            .collect();
        let total = items.len() as u64;
        items.sort_by(|a, b| compare(&a.place, &b.place));
        if let Some(after) = &search.after {
            items.retain(|item| compare(&item.place, after) == Ordering::Greater);
        }
        if let Some(before) = &search.before {
            items.retain(|item| compare(&item.place, before) == Ordering::Less);
            items.drain(..items.len().saturating_sub(search.limit as usize));
        }
        items.truncate(search.limit as usize);
        Found {
            items,
            total,
            ..Found::default()
        }
    }

    fn matches(&self, entity: Entity, row: &[Value], condition: &Condition) -> bool {
        match condition {
            Condition::All(all) => all.iter().all(|one| self.matches(entity, row, one)),
            Condition::Any(any) => any.iter().any(|one| self.matches(entity, row, one)),
            Condition::Not(not) => !self.matches(entity, row, not),
            Condition::Field(name, test) => {
                passes(&row[entity.schema().column(name).unwrap().index()], test)
            }
            Condition::Related(relation, condition) => {
                let ours = entity.schema().column(&relation.ours).unwrap();
                let other = Entity::of_name(&relation.entity).unwrap();
                let theirs = other.schema().column(&relation.theirs).unwrap();
                let others = self.rows.iter().filter(|((entity, _), _)| *entity == other);
                row[ours.index()] != Value::Null
                    && others.into_iter().any(|(_, related)| {
                        related[theirs.index()] == row[ours.index()]
                            && self.matches(other, related, condition)
                    })
            }
        }
    }

    fn count(&self, choices: &mut Choices<'_>) {
        let entity = ENTITIES[choices.of(3)];
        let fields = entity.schema().fields;
        let by = (0..choices.of(3)).map(|_| fields[choices.of(fields.len())].name.to_owned());
        let count = Count {
            entity: entity.schema().name.to_owned(),
            by: by.collect(),
            highest: (choices.of(2) == 1).then(|| fields[0].name.to_owned()),
            is_lowest: choices.of(2) == 1,
            condition: condition(entity, choices, 2),
        };
        let until = Instant::now() + Duration::from_secs(60);
        let question = Question::Count(count.clone());
        let Answer::Counted(groups) = self.storage.index().answer(&question, until).unwrap() else {
            panic!("a count has groups");
        };
        let mut expected: BTreeMap<Vec<Value>, (u64, Value)> = BTreeMap::new();
        for ((of, _), row) in &self.rows {
            if *of == entity && self.matches(entity, row, &count.condition) {
                let columns = count
                    .by
                    .iter()
                    .map(|name| entity.schema().column(name).unwrap());
                let values = columns.map(|column| row[column.index()].clone());
                let group = expected.entry(values.collect()).or_insert((0, Value::Null));
                group.0 += 1;
                if count.highest.is_some()
                    && (group.0 == 1 || (row[0] < group.1) == count.is_lowest)
                {
                    group.1 = row[0].clone();
                }
            }
        }
        let groups = groups
            .into_iter()
            .map(|group| (group.values, (group.count, group.highest)));
        assert_eq!(groups.collect::<BTreeMap<_, _>>(), expected);
    }
}

fn passes(value: &Value, test: &Test) -> bool {
    match (value, test) {
        (Value::Null, _) => false,
        (_, Test::Exists) => true,
        (value, Test::OneOf(values)) => values.contains(value),
        (Value::Number(number), Test::Between(from, to)) => {
            from.is_none_or(|from| from <= *number) && to.is_none_or(|to| *number <= to)
        }
        (Value::Text(text), Test::Like(pattern)) => pattern.matches(text),
        (Value::Number(key), Test::Like(pattern)) => pattern.matches(&key.to_string()),
        (Value::Text(text), Test::ILike(pattern)) => {
            Pattern::new(&String::from(pattern.clone()).to_lowercase()).matches(text)
        }
        (Value::Text(text), Test::Member(test)) => {
            let members: Vec<String> = serde_json::from_str(text).unwrap_or_default();
            members
                .into_iter()
                .any(|one| passes(&Value::Text(one), test))
        }
        _ => false,
    }
}

fn condition(entity: Entity, choices: &mut Choices<'_>, depth: usize) -> Condition {
    let some = |choices: &mut Choices<'_>| {
        let length = choices.of(4);
        (0..length)
            .map(|_| condition(entity, choices, depth - 1))
            .collect()
    };
    match choices.of(if depth == 0 { 4 } else { 9 }) {
        0..4 => field(entity, choices),
        4 => Condition::All(some(choices)),
        5 => Condition::Any(some(choices)),
        6 => !condition(entity, choices, depth - 1),
        _ => {
            let other = ENTITIES[choices.of(3)];
            let key = |entity: Entity, choices: &mut Choices<'_>| {
                let fields = entity.schema().fields.iter();
                let keys: Vec<_> = fields.filter(|field| field.kind == Kind::Key).collect();
                keys[choices.of(keys.len())].name
            };
            let relation = Relation::new(other, key(entity, choices), key(other, choices));
            Condition::Related(relation, Box::new(condition(other, choices, depth - 1)))
        }
    }
}

fn field(entity: Entity, choices: &mut Choices<'_>) -> Condition {
    let fields = entity.schema().fields;
    let field = fields[choices.of(fields.len())];
    let number = |choices: &mut Choices<'_>| match choices.of(3) {
        0 => None,
        _ => choices.value(field.kind).number(),
    };
    let one_of = |choices: &mut Choices<'_>| {
        let length = 1 + choices.of(6);
        Test::OneOf((0..length).map(|_| choices.value(field.kind)).collect())
    };
    let patterns = [
        "order-*", "*1*", "a?", "*", "", "long *5", "ord?r-1*", r"\**",
    ];
    let test = match (choices.of(4), field.kind) {
        (0, _) => Test::Exists,
        (2, Kind::Text) => Test::ILike(Pattern::new(
            &patterns[choices.of(patterns.len())].to_uppercase(),
        )),
        (1, Kind::Text | Kind::Key) => {
            Test::Like(Pattern::new(patterns[choices.of(patterns.len())]))
        }
        (1 | 2, Kind::Texts) => {
            Test::Member(Box::new(Test::OneOf(vec![Value::Text(choices.text())])))
        }
        (1 | 2, Kind::Key | Kind::Number | Kind::Instant) => {
            Test::Between(number(choices), number(choices))
        }
        _ => one_of(choices),
    };
    Condition::Field(field.name.to_owned(), test)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 30, ..ProptestConfig::default() })]

    #[test]
    fn index_answers_as_a_list_of_rows_does(steps in vec(step(), 1..500)) {
        let mut model = Model::new();
        for step in &steps {
            model.take(step);
        }
    }
}
