//! Summaries tell of all rows, wherever they are.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use skep_query::{
    Answer, Condition, Entity, IncidentColumn as Column, Question, Summarize, Summary, Value,
};

use super::new;
use crate::limits::DISTINCT;
use crate::{IndexError, Settings, Storage};

fn summarize(storage: &Storage, by: &str) -> Result<Vec<Summary>, IndexError> {
    let asked = Summarize {
        entity: "incidents".to_owned(),
        condition: Condition::is("state", "ACTIVE"),
        by: vec![by.to_owned()],
        time: "creationTime".to_owned(),
        distinct: "processInstanceKey".to_owned(),
        names: vec!["elementId".to_owned(), "processDefinitionId".to_owned()],
    };
    let until = Instant::now() + Duration::from_secs(60);
    match storage.index().answer(&Question::Summarize(asked), until)? {
        Answer::Summarized(mut all) => {
            all.sort_by(|a, b| a.values.cmp(&b.values));
            Ok(all)
        }
        other => panic!("{other:?}"),
    }
}

/// Adds open incidents, three in each process instance.
fn add(storage: &mut Storage, keys: std::ops::Range<i64>) {
    storage.change(|rows| {
        for key in keys {
            rows.insert(Entity::Incident, key)
                .set(Column::State, 0)
                .set(Column::CreationTime, 1_000 - key)
                .set(Column::ProcessInstanceKey, key / 3)
                .set_text(Column::Cause, ["a", "b"][key as usize % 2])
                .set_text(Column::ElementId, &format!("e{}", key % 4));
        }
    });
}

#[test]
fn a_summary_tells_of_rows_in_memory_and_in_parts() {
    let (_directory, mut storage) = new(Settings::default());
    for start in [0, 60, 120] {
        add(&mut storage, start..start + 60);
        if start < 120 {
            storage.flush().unwrap();
        }
    }
    // Of each place one, and one moves from a part into memory.
    storage.change(|rows| {
        for key in [0, 70, 179] {
            rows.delete(Entity::Incident, key).unwrap();
        }
        let mut row = rows.get(Entity::Incident, 1).unwrap().unwrap();
        row.set_text(Column::ElementId, "moved");
    });
    let found = summarize(&storage, "cause").unwrap();
    for (index, summary) in found.iter().enumerate() {
        let deleted = |key: &i64| [0, 70, 179].contains(key);
        let keys = (0..180).filter(|key| key % 2 == index as i64 && !deleted(key));
        let keys: Vec<i64> = keys.collect();
        let instances: BTreeSet<i64> = keys.iter().map(|key| key / 3).collect();
        let elements = [vec!["e0", "e2"], vec!["e1", "e3", "moved"]];
        let expected = Summary {
            values: vec![Value::from(["a", "b"][index])],
            count: keys.len() as u64,
            first: keys.last().map(|key| 1_000 - key),
            last: Some(1_000 - keys[0]),
            newest: keys[0],
            distinct: Some(instances.len() as u64),
            names: vec![
                elements[index]
                    .iter()
                    .map(|name| (*name).to_owned())
                    .collect(),
                Vec::new(),
            ],
        };
        assert_eq!(*summary, expected);
    }
    assert_eq!(found.len(), 2);
}

#[test]
fn more_keys_than_memory_is_for_are_not_counted() {
    let (_directory, mut storage) = new(Settings::default());
    let limit = 3 * DISTINCT as i64;
    add(&mut storage, 0..limit);
    let distinct = |storage: &Storage| -> Vec<Option<u64>> {
        let found = summarize(storage, "processDefinitionId").unwrap();
        found.iter().map(|summary| summary.distinct).collect()
    };
    assert_eq!(distinct(&storage), [Some(DISTINCT as u64)]);
    storage.flush().unwrap();
    assert_eq!(distinct(&storage), [Some(DISTINCT as u64)]);
    add(&mut storage, limit..limit + 1);
    assert_eq!(distinct(&storage), [None]);
}

#[test]
fn a_summary_of_unsuitable_fields_is_refused() {
    let (_directory, mut storage) = new(Settings::default());
    add(&mut storage, 0..1);
    let groups = summarize(&storage, "nothing");
    assert!(matches!(groups, Err(IndexError::Refused(_))), "{groups:?}");
}
