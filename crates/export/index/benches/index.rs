//! Measures what the index costs for each process instance, and how long searches take.
//!
//! An instance has eight rows, which are changed as often as the records of a process with one task
//! change them. `cargo bench -p skep-index -- INSTANCES [DIRECTORY]`. The rows stay in a directory
//! that is named, so that the next run only searches.

#![allow(clippy::unwrap_used, reason = "a benchmark fails by panicking")]

#[path = "index/charts.rs"]
mod charts;
#[path = "index/offered.rs"]
mod offered;

use std::path::Path;
use std::time::{Duration, Instant};

use skep_exporter::Mark;
use skep_index::{Index, Rows, Settings, Storage};
use skep_query::{
    Answer, Condition, Count, ElementInstanceColumn as Element, Entity, JobColumn as Job, Pattern,
    ProcessInstanceColumn as Instance, Question, Relation, Search, Sort, Test,
    VariableColumn as Variable,
};

/// Keys that an instance uses.
const KEYS: i64 = 20;
/// When the first instance starts, in epoch milliseconds.
const BEGIN: i64 = 1_780_000_000_000;
/// Instances a second.
const RATE: i64 = 5_000;
/// Searches of each kind, and the time after which no further one begins.
const SEARCHES: i64 = 40;
const TIME: Duration = Duration::from_secs(10);

fn key(instance: i64) -> i64 {
    (1 << 51) + instance * KEYS
}

/// The key of the row that an instance gets in a step, while others get keys too.
fn step_key(instance: i64, step: i64) -> i64 {
    let place = (instance * (2 * step + 5) + 17 * step) % 64;
    key(instance / 64 * 64 + place) + step
}

/// A number of milliseconds that looks like chance.
fn pause(instance: i64, step: i64) -> i64 {
    (instance * 31 + step * 7)
        .wrapping_mul(0x5851_f42d_4c95_7f2d)
        .rotate_left(20)
        & 15
}

fn start(instance: i64) -> i64 {
    BEGIN + instance * 1_000 / RATE
}

/// The rows of an instance from its start to its end.
fn run(rows: &mut Rows, n: i64, text: &mut String) {
    let (instance, now) = (key(n), start(n));
    let process = ["order", "payment", "refund", "shipping"][n as usize % 4];
    let definition = 100 + n % 4;
    rows.insert(Entity::ProcessInstance, instance)
        .set_text(Instance::DefinitionId, process)
        .set_text(Instance::DefinitionName, process)
        .set(Instance::DefinitionVersion, 1)
        .set(Instance::DefinitionKey, definition)
        .set(Instance::RootProcessInstanceKey, instance)
        .set(Instance::StartDate, now)
        .set(Instance::State, 0)
        .set(Instance::HasIncident, 0)
        .set_text(Instance::TenantId, "<default>");
    for (index, name) in ["orderId", "customer"].into_iter().enumerate() {
        text.clear();
        match index {
            0 => text.push_str(&format!("\"order-{n}\"")),
            _ => text.push_str(&format!("\"customer {}\"", n * 7 % 50_000)),
        }
        rows.insert(Entity::Variable, step_key(n, 1 + index as i64))
            .set_text(Variable::Name, name)
            .set_text(Variable::Value, text)
            .set(Variable::ScopeKey, instance)
            .set(Variable::ProcessInstanceKey, instance)
            .set(Variable::RootProcessInstanceKey, instance)
            .set_text(Variable::DefinitionId, process)
            .set_text(Variable::TenantId, "<default>")
            .set(Variable::SetAt, now);
    }
    for (index, element) in ["start", "charge", "end"].into_iter().enumerate() {
        let element_key = step_key(n, 3 + index as i64);
        let now = now + pause(n, index as i64);
        rows.insert(Entity::ElementInstance, element_key)
            .set(Element::ProcessInstanceKey, instance)
            .set(Element::RootProcessInstanceKey, instance)
            .set(Element::DefinitionKey, definition)
            .set_text(Element::DefinitionId, process)
            .set_text(Element::ElementId, element)
            .set_text(Element::ElementName, element)
            .set(Element::Type, 20 + index as i64)
            .set(Element::State, 0)
            .set(Element::StartDate, now + index as i64)
            .set(Element::HasIncident, 0)
            .set_text(Element::TenantId, "<default>")
            .set(Element::ScopeKey, instance);
        if index == 1 {
            job(rows, n, element_key, process, now);
        }
        let mut row = rows
            .get(Entity::ElementInstance, element_key)
            .unwrap()
            .unwrap();
        row.set(Element::State, 1)
            .set(Element::EndDate, now + 1 + index as i64);
    }
    let mut row = rows
        .get(Entity::ProcessInstance, instance)
        .unwrap()
        .unwrap();
    row.set(Instance::State, 1).set(Instance::EndDate, now + 20);
    if n % 1_000 == 999 {
        row.set(Instance::HasIncident, 1);
    }
}

fn job(rows: &mut Rows, n: i64, element: i64, process: &str, now: i64) {
    let (instance, key) = (key(n), step_key(n, 10));
    rows.insert(Entity::WaitState, key)
        .set(skep_query::WaitStateColumn::ElementInstanceKey, element);
    rows.insert(Entity::Job, key)
        .set_text(Job::Type, "charge-card")
        .set_text(Job::Worker, "")
        .set(Job::State, 2)
        .set(Job::Kind, 1)
        .set(Job::Retries, 3)
        .set_text(Job::DefinitionId, process)
        .set(Job::ProcessInstanceKey, instance)
        .set(Job::RootProcessInstanceKey, instance)
        .set_text(Job::ElementId, "charge")
        .set(Job::ElementInstanceKey, element)
        .set_text(Job::TenantId, "<default>")
        .set(Job::CreationTime, now);
    let mut row = rows.get(Entity::Job, key).unwrap().unwrap();
    row.set_text(Job::Worker, "worker-1")
        .set(Job::Deadline, now + 30_000);
    let mut row = rows.get(Entity::Job, key).unwrap().unwrap();
    row.set(Job::State, 1).set(Job::EndTime, now + 1);
    rows.delete(Entity::WaitState, key).unwrap();
}

/// Processor time of all threads so far.
fn processor_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let fields: Vec<&str> = stat
        .rsplit(')')
        .next()
        .unwrap()
        .split_whitespace()
        .collect();
    let ticks: u64 = fields[11].parse::<u64>().unwrap() + fields[12].parse::<u64>().unwrap();
    Duration::from_millis(ticks * 10)
}

/// Processor time of this thread so far.
fn thread_time() -> Duration {
    let statistics = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    let first = statistics.split_whitespace().next().unwrap();
    Duration::from_nanos(first.parse().unwrap())
}

fn write(storage: &mut Storage, instances: i64) -> Mark {
    let (began, mut merged) = (Instant::now(), Duration::ZERO);
    let before = processor_time();
    let mut text = String::new();
    for n in 0..instances {
        storage.change(|rows| run(rows, n, &mut text));
        if n % 64 == 0 && storage.is_full() {
            let mark = storage.flush().unwrap();
            storage.acknowledged(mark).unwrap();
            let (began, before) = (Instant::now(), processor_time());
            // Merges wait, so that the time is that of a machine which can follow.
            while storage.merge().unwrap() {}
            if began.elapsed() > Duration::from_millis(50) {
                merged += processor_time() - before;
            }
        }
    }
    let mark = storage.flush().unwrap();
    storage.acknowledged(mark).unwrap();
    let used = processor_time() - before;
    let each = |time: Duration| time.as_secs_f64() * 1e6 / instances as f64;
    let statistics = storage.index().statistics();
    println!(
        "{instances} instances in {:.1} s: {:.2} us of processor time each, of which {:.2} us for merges; {} bytes each in {} parts",
        began.elapsed().as_secs_f64(),
        each(used),
        each(merged),
        statistics.disk_bytes / instances as u64,
        statistics.parts,
    );
    mark
}

/// Goes on with every tenth instance, which has waited in a file: three rows of each change.
fn go_on(storage: &mut Storage, instances: i64) {
    let before = processor_time();
    for n in (0..instances).map(|n| n * 10) {
        storage.change(|rows| {
            let mut row = rows
                .get(Entity::ElementInstance, step_key(n, 4))
                .unwrap()
                .unwrap();
            row.set(Element::EndDate, start(n) + 3_600_000);
            let mut row = rows.get(Entity::Job, step_key(n, 10)).unwrap().unwrap();
            row.set(Job::EndTime, start(n) + 3_600_000);
            let mut row = rows.get(Entity::ProcessInstance, key(n)).unwrap().unwrap();
            row.set(Instance::EndDate, start(n) + 3_600_000);
        });
        if n % 64 == 0 && storage.is_full() {
            let mark = storage.flush().unwrap();
            storage.acknowledged(mark).unwrap();
        }
    }
    let used = (processor_time() - before).as_secs_f64() * 1e6 / instances as f64;
    println!("{instances} instances that had waited in files: {used:.2} us more each");
}

fn search(entity: Entity, condition: Condition, newest_by: &str) -> Question {
    let sort = Sort {
        field: newest_by.to_owned(),
        descending: true,
    };
    Question::Search(Search {
        entity: entity.schema().name.to_owned(),
        condition,
        sort: Vec::from_iter((!newest_by.is_empty()).then_some(sort)),
        after: None,
        before: None,
        limit: 50,
        skip: 0,
        also: Vec::new(),
    })
}

fn related(entity: Entity, condition: Condition) -> Condition {
    let key = "processInstanceKey";
    Condition::Related(Relation::new(entity, key, key), Box::new(condition))
}

fn variable(value: String) -> Condition {
    let value = Condition::is("value", value.as_str());
    related(
        Entity::Variable,
        Condition::is("name", "orderId").and(value),
    )
}

/// Searches as consoles and command lines send them; `n` is any instance.
fn questions(n: i64) -> Vec<(&'static str, Question)> {
    let field = |name: &str, test| Condition::Field(name.to_owned(), test);
    let (instances, elements) = (Entity::ProcessInstance, Entity::ElementInstance);
    let in_minute = Test::Between(Some(start(n)), Some(start(n) + 60_000));
    let like = |pattern: &str| Test::Like(Pattern::new(pattern));
    let of_instance = || Condition::is("processInstanceKey", key(n));
    let started = "startDate";
    let mut questions = vec![
        (
            "newest instances",
            search(instances, Condition::everything(), started),
        ),
        ("instance by key", search(instances, of_instance(), "")),
        (
            "newest of a process",
            search(
                instances,
                Condition::is("processDefinitionId", "order"),
                started,
            ),
        ),
        (
            "running instances",
            search(instances, Condition::is("state", "ACTIVE"), started),
        ),
        (
            "with incident",
            search(instances, Condition::is("hasIncident", 1), started),
        ),
        (
            "started in a minute",
            search(instances, field(started, in_minute), started),
        ),
        (
            "by value of a variable",
            search(instances, variable(format!("\"order-{n}\"")), started),
        ),
        (
            "that were at an element",
            search(
                instances,
                related(elements, Condition::is("elementId", "charge")),
                started,
            ),
        ),
        (
            "elements of an instance",
            search(elements, of_instance(), started),
        ),
        (
            "elements by id, by name",
            search(
                elements,
                Condition::is("elementId", "charge"),
                "elementName",
            ),
        ),
        (
            "variables of an instance",
            search(Entity::Variable, of_instance(), ""),
        ),
        (
            "variables by prefix",
            search(
                Entity::Variable,
                field("value", like(&format!("\"order-{n}*"))),
                "",
            ),
        ),
        (
            "variables by a part",
            search(
                Entity::Variable,
                field("value", like(&format!("*{n}*"))),
                "",
            ),
        ),
        (
            "variables by two letters",
            search(Entity::Variable, field("value", like("*zq*")), ""),
        ),
        (
            "variables that are long",
            search(
                Entity::Variable,
                field("value", like(&format!("{}*", "?".repeat(8_192)))),
                "",
            ),
        ),
        (
            "by a part of a variable",
            search(
                instances,
                related(Entity::Variable, field("value", like(&format!("*{n}*")))),
                started,
            ),
        ),
        (
            "jobs by type and state",
            search(
                Entity::Job,
                Condition::is("type", "charge-card").and(Condition::is("state", "FAILED")),
                "",
            ),
        ),
        (
            "count by process and state",
            Question::Count(Count {
                entity: instances.schema().name.to_owned(),
                condition: Condition::everything(),
                by: vec!["processDefinitionId".to_owned(), "state".to_owned()],
                highest: None,
                is_lowest: false,
            }),
        ),
        (
            "jobs by state, last one",
            Question::Count(Count {
                entity: Entity::Job.schema().name.to_owned(),
                condition: Condition::is("type", "charge-card"),
                by: vec!["state".to_owned()],
                highest: Some("creationTime".to_owned()),
                is_lowest: false,
            }),
        ),
    ];
    questions.extend(charts::questions(BEGIN));
    questions
}

/// Asks the questions whose names contain something.
fn read(index: &Index, instances: i64, named: &str) {
    println!("searches: p50, p99, and the mean of their processor time, in ms");
    for kind in 0..questions(0).len() {
        if !questions(0)[kind].0.contains(named) {
            continue;
        }
        let mut times = Vec::new();
        let mut found = 0;
        let (mut name, blocks) = ("", index.statistics().blocks_read);
        let (began, before) = (Instant::now(), thread_time());
        for n in (0..SEARCHES).take_while(|_| began.elapsed() < TIME) {
            let (label, question) =
                questions(n * 7_919 % SEARCHES * instances / SEARCHES + n).swap_remove(kind);
            name = label;
            let began = Instant::now();
            let answer = index
                .answer(&question, began + Duration::from_secs(60))
                .unwrap();
            times.push(began.elapsed());
            found += match answer {
                Answer::Found(found) => found.items.len(),
                Answer::Counted(groups) => groups.len(),
                Answer::Summarized(summaries) => summaries.len(),
                Answer::Histograms(groups) => groups.len(),
                Answer::Reached(_) | Answer::Incomplete(_) => 0,
            };
        }
        let used = thread_time() - before;
        times.sort_unstable();
        let ms = |time: Duration| time.as_secs_f64() * 1e3;
        println!(
            "{name:28} {:8.2} {:8.2} {:8.2}; {:5} blocks, {} rows",
            ms(times[times.len() / 2]),
            ms(times[times.len() - 1]),
            ms(used / times.len() as u32),
            (index.statistics().blocks_read - blocks) / times.len() as u64,
            found / times.len(),
        );
    }
}

/// Writes the rows, or opens them if an earlier run has left them there.
fn open(directory: &Path, instances: i64) -> Storage {
    let mark = directory.join("mark");
    let mut storage = Storage::new(&directory.join("index"), Settings::default()).unwrap();
    if let Ok(known) = std::fs::read_to_string(&mark) {
        let mut numbers = known.split_whitespace().map(|one| one.parse().unwrap());
        let numbers = std::array::from_fn(|_| numbers.next().unwrap());
        storage.open(Some(Mark(numbers))).unwrap();
        return storage;
    }
    storage.open(None).unwrap();
    let Mark(numbers) = write(&mut storage, instances);
    std::fs::write(mark, numbers.map(|one| one.to_string()).join(" ")).unwrap();
    storage
}

fn main() {
    let mut arguments = std::env::args()
        .skip(1)
        .filter(|argument| !argument.starts_with('-'));
    let instances = arguments
        .next()
        .map_or(100_000, |number| number.parse().unwrap());
    let named = arguments.next();
    let own = std::env::temp_dir().join(format!("skep-index-{}", std::process::id()));
    let directory = named.as_ref().map_or_else(|| own.clone(), Into::into);
    let mut storage = open(&directory, instances);
    read(&storage.index(), instances, "");
    let some = instances / 2;
    let rows = [
        (Entity::ProcessInstance, key(some)),
        (Entity::ElementInstance, step_key(some, 4)),
        (Entity::Variable, step_key(some, 1)),
        (Entity::Job, step_key(some, 10)),
    ];
    offered::ask_all(&storage.index(), &rows);
    if named.is_none() {
        go_on(&mut storage, instances / 10);
        // Now rows are dead everywhere in the files.
        read(&storage.index(), instances, "count");
        drop(storage);
        std::fs::remove_dir_all(own).unwrap();
    }
}
