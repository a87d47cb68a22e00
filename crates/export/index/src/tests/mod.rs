//! Tests of the whole index below the records.

mod access;
mod capacity;
mod costs;
mod damage;
mod dictionary;
mod export;
mod histogram;
mod model;
mod paced;
mod pending;
mod pinned;
mod retention;
mod segments;
mod spellings;
mod summary;
mod versions;

use std::time::{Duration, Instant};

use skep_query::{Answer, Condition, Count, Entity, Found, Group, Question, Search, Sort};

use crate::{IndexError, Settings, Storage};

fn new(settings: Settings) -> (tempfile::TempDir, Storage) {
    let directory = tempfile::tempdir().unwrap();
    let mut storage = Storage::new(directory.path(), settings).unwrap();
    storage.open(None).unwrap();
    (directory, storage)
}

fn search(entity: Entity, condition: Condition) -> Search {
    Search {
        entity: entity.schema().name.to_owned(),
        condition,
        sort: Vec::new(),
        after: None,
        before: None,
        limit: 1_000,
        skip: 0,
        also: Vec::new(),
    }
}

fn descending(field: &str) -> Vec<Sort> {
    vec![Sort {
        field: field.to_owned(),
        descending: true,
    }]
}

fn ask(storage: &Storage, search: Search) -> Result<Found, IndexError> {
    let until = Instant::now() + Duration::from_secs(60);
    match storage.index().answer(&Question::Search(search), until)? {
        Answer::Found(found) => Ok(found),
        _ => panic!("a search finds rows"),
    }
}

fn count(storage: &Storage, entity: Entity, condition: Condition, by: &[&str]) -> Vec<Group> {
    let question = Question::Count(Count {
        entity: entity.schema().name.to_owned(),
        condition,
        by: by.iter().map(|name| (*name).to_owned()).collect(),
        highest: None,
        is_lowest: false,
    });
    let until = Instant::now() + Duration::from_secs(60);
    match storage.index().answer(&question, until).unwrap() {
        Answer::Counted(groups) => groups,
        _ => panic!("a count has groups"),
    }
}

fn keys(found: &Found) -> Vec<i64> {
    let keys = found
        .items
        .iter()
        .map(|item| item.place.last().unwrap().number());
    keys.map(Option::unwrap).collect()
}
