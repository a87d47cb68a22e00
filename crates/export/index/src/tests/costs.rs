//! A search reads no more than in proportion to the size of the index.

use skep_query::{
    Condition, ElementInstanceColumn, Entity, Pattern, ProcessInstanceColumn, Relation, Search,
    Test, VariableColumn,
};

use super::{ask, count, descending, new, search};
use crate::merge::merge;
use crate::{Settings, Storage};

/// One in this many instances has an incident.
const RARE: i64 = 500;

fn with_instances(instances: i64) -> (tempfile::TempDir, Storage) {
    let (directory, mut storage) = new(Settings {
        cache_bytes: 0,
        ..Settings::default()
    });
    for n in 0..instances {
        storage.change(|rows| {
            let process = ["a", "b"][n as usize % 2];
            rows.insert(Entity::ProcessInstance, n * 10)
                .set(ProcessInstanceColumn::StartDate, n)
                .set(ProcessInstanceColumn::EndDate, n + n % 7)
                .set(ProcessInstanceColumn::State, n % 3)
                .set(
                    ProcessInstanceColumn::HasIncident,
                    i64::from(n % RARE == 99),
                )
                .set_text(ProcessInstanceColumn::DefinitionId, process);
            rows.insert(Entity::Variable, n * 10 + 1)
                .set(VariableColumn::ProcessInstanceKey, n * 10)
                .set_text(VariableColumn::Name, "order")
                .set_text(VariableColumn::Value, &format!("\"order-{n}\""));
            for (element, name) in [(2, "begin"), (3, "pay"), (4, "ship")] {
                rows.insert(Entity::ElementInstance, n * 10 + element)
                    .set(ElementInstanceColumn::ProcessInstanceKey, n * 10)
                    .set_text(ElementInstanceColumn::ElementId, name)
                    .set_text(ElementInstanceColumn::ElementName, name);
            }
        });
        if n % 700 == 699 {
            storage.flush().unwrap();
            while merge(&storage.shared).unwrap() {}
        }
    }
    storage.flush().unwrap();
    (directory, storage)
}

fn blocks(storage: &Storage, search: Search) -> u64 {
    let before = storage.index().statistics().blocks_read;
    let found = ask(storage, search).unwrap();
    assert!(!found.items.is_empty());
    storage.index().statistics().blocks_read - before
}

/// Searches of each kind, with the most blocks that they may read of 20,000 instances. Each column
/// of these has 160 blocks, of elements 470, and the variables have 5,000 blocks of texts.
fn searches() -> Vec<(Search, u64)> {
    let (instances, elements) = (Entity::ProcessInstance, Entity::ElementInstance);
    let by = |field: &str, search| Search {
        sort: descending(field),
        ..search
    };
    let related = |value: &str| {
        let relation = Relation::new(Entity::Variable, "processInstanceKey", "processInstanceKey");
        let is_order = Condition::is("name", "order").and(Condition::is("value", value));
        Condition::Related(relation, Box::new(is_order))
    };
    let like = |pattern: &str| {
        let like = Test::Like(Pattern::new(pattern));
        search(Entity::Variable, Condition::Field("value".to_owned(), like))
    };
    let ended = Condition::Field("endDate".to_owned(), Test::Exists);
    let newest = |condition| by("startDate", search(instances, condition));
    let of_instance = || Condition::is("processInstanceKey", 1_230);
    vec![
        (newest(Condition::everything()), 60),
        (newest(of_instance()), 20),
        (newest(Condition::is("processDefinitionId", "a")), 60),
        (newest(Condition::is("hasIncident", 1)), 90),
        (newest(ended), 60),
        (newest(related("\"order-123\"")), 110),
        (search(Entity::Variable, of_instance()), 15),
        (
            search(Entity::Variable, Condition::is("value", "\"order-123\"")),
            100,
        ),
        (like("*der-1234*"), 900),
        (like("\"order-1234*"), 120),
        (like("*er*"), 400),
        (
            by(
                "elementName",
                search(elements, Condition::is("elementId", "pay")),
            ),
            200,
        ),
    ]
}

#[test]
fn searches_read_few_of_many_blocks() {
    let (_small_directory, small) = with_instances(2_000);
    let (_large_directory, large) = with_instances(20_000);
    let mut costly = Vec::new();
    for (search, most) in searches() {
        let search = Search { limit: 5, ..search };
        let few = blocks(&small, search.clone());
        let many = blocks(&large, search.clone());
        if many > most || many > 2 * few + 20 {
            costly.push(format!("{few} and {many} blocks: {search:?}"));
        }
    }
    assert!(costly.is_empty(), "{costly:#?}");
}

#[test]
fn rows_are_counted_without_reading_them() {
    let (_directory, mut storage) = with_instances(20_000);
    let read = |storage: &Storage| {
        let before = storage.index().statistics().blocks_read;
        let everything = Condition::everything();
        let by = ["processDefinitionId", "state"];
        let groups = count(storage, Entity::ProcessInstance, everything, &by);
        let sum: u64 = groups.iter().map(|group| group.count).sum();
        let read = storage.index().statistics().blocks_read - before;
        (groups.len(), sum, read)
    };
    let (groups, sum, few) = read(&storage);
    assert_eq!((groups, sum), (6, 20_000));
    assert!(few < 50, "{few} blocks");
    // Only blocks with dead rows are read.
    storage.change(|rows| {
        for key in 0..5 {
            rows.delete(Entity::ProcessInstance, key * 10_000).unwrap();
        }
    });
    let (groups, sum, more) = read(&storage);
    assert_eq!((groups, sum), (6, 19_995));
    assert!(more <= few + 5 * 4, "{few} and {more} blocks");
}

#[test]
fn rows_of_one_instance_are_found_among_many_that_wait() {
    let (_directory, mut storage) = new(Settings {
        cache_bytes: 0,
        ..Settings::default()
    });
    let variables = 30_000;
    storage.change(|rows| {
        for n in 0..variables {
            // All instances get their variables in turn, so that each has some everywhere.
            rows.insert(Entity::Variable, n)
                .set(VariableColumn::ProcessInstanceKey, 1_000 + n * 7 % 3_000);
        }
    });
    storage.flush().unwrap();
    let of_one = || search(Entity::Variable, Condition::is("processInstanceKey", 1_234));
    let found = ask(&storage, of_one()).unwrap();
    assert_eq!(found.total, 10);
    let read = blocks(&storage, of_one());
    assert!(read < 100, "{read} blocks of {}", variables / 128);
}
