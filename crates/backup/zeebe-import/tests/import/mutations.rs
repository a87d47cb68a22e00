//! Removes single rows and fields from the states of all scenarios.
//!
//! The import must fail, refuse something, name an orphan, or have the same result. The exceptions
//! are states that a healthy Zeebe can have too, so that nothing can tell them from damage.

use std::collections::BTreeSet;

use skep_zeebe_import::testkit::{Rows, Value, Zeebe, decode, encode};

use crate::harness::{convert, rows};
use crate::{definitions, events, scopes, tasks};

/// Tables in which the loss of a row changes the result in silence, and why nothing can show it.
const SILENT_ROWS: &[(u8, &str)] = &[
    (
        8,
        "a modification has removed the token from its scope's count",
    ),
    (10, "nothing lists the variables of a scope"),
    (24, "nothing lists the receivers of a message"),
    (
        25,
        "without this row, Zeebe has no lock for a message start either",
    ),
    (81, "nothing else remembers a completed activity"),
    (
        125,
        "a loop that an earlier patch has started has no stored items",
    ),
];

/// Fields whose loss changes the result in silence. Zeebe reads the same default as the import.
#[rustfmt::skip]
const SILENT_FIELDS: &[(u8, &str)] = &[
    (16, "customHeaders"), (16, "errorCode"), (16, "errorMessage"), (16, "worker"),
    (20, "messageId"), (34, "errorMessage"),
    (79, "assignee"), (79, "candidateGroupsList"), (79, "creationTimestamp"), (79, "customHeaders"),
    (79, "dueDate"), (79, "formKey"), (79, "priority"), (81, "compensationHandlerId"),
];

/// Each form of a record without one of its fields: the field's path, its value, and the rest.
fn without_a_field(record: &Value) -> Vec<(String, Value, Value)> {
    let Value::Map(fields) = record else {
        return Vec::new();
    };
    let mut forms = Vec::new();
    for (index, (name, value)) in fields.iter().enumerate() {
        let (name, mut rest) = (name.as_str().unwrap(), fields.clone());
        // Custom headers are the user's data, not fields.
        if name != "customHeaders" {
            for (path, removed, inner) in without_a_field(value) {
                rest[index].1 = inner;
                forms.push((format!("{name}.{path}"), removed, Value::Map(rest.clone())));
            }
        }
        rest.remove(index);
        forms.push((name.to_owned(), value.clone(), Value::Map(rest)));
    }
    forms
}

/// What distinguishes a value for this test, so that similar mutations are tried only once.
fn class(value: &Value) -> String {
    match value {
        Value::Integer(number) => number.as_i64().unwrap().signum().to_string(),
        Value::String(text) => text.as_bytes().is_empty().to_string(),
        Value::Array(items) => items.is_empty().to_string(),
        Value::Map(fields) => fields.is_empty().to_string(),
        Value::Boolean(flag) => flag.to_string(),
        _ => String::new(),
    }
}

/// A change of a row: its name, what distinguishes it from similar ones, and the new value.
type Mutation = (String, String, Option<Vec<u8>>);

fn is_silent(mutated: &Zeebe, expected: &[Rows]) -> bool {
    convert(mutated).is_ok_and(|converted| {
        let report = &converted.report;
        report.refusals.is_empty() && report.orphans.is_empty() && rows(&converted) != expected
    })
}

/// Tries the mutations of each row in each scenario, and returns the silent ones with their tables.
fn silent(mutations: fn(&str, &[u8], &[u8]) -> Vec<Mutation>) -> BTreeSet<(u8, String)> {
    let (mut tried, mut silent) = (BTreeSet::new(), BTreeSet::new());
    let all = [
        tasks::SCENARIOS,
        events::SCENARIOS,
        scopes::SCENARIOS,
        definitions::SCENARIOS,
    ];
    for scenario in all.into_iter().flatten() {
        let mut zeebe = Zeebe::new(*scenario.versions.end(), 2);
        drop((scenario.build)(&mut zeebe));
        let expected = rows(&convert(&zeebe).unwrap());
        for (partition, state) in zeebe.states.iter().enumerate() {
            for (key, value) in state {
                let table = key[7];
                for (name, class, value) in mutations(scenario.name, key, value) {
                    if !tried.insert((table, name.clone(), class)) {
                        continue;
                    }
                    let mut mutated = zeebe.clone();
                    mutated.states[partition].remove(key);
                    mutated.states[partition].extend(value.map(|it| (key.clone(), it)));
                    if is_silent(&mutated, &expected) {
                        println!("{}: table {table} {name}", scenario.name);
                        silent.insert((table, name));
                    }
                }
            }
        }
    }
    silent
}

#[test]
fn no_row_is_lost_in_silence() {
    let found = silent(|scenario, key, _| {
        // The rows of instances and messages mean something else in each scenario.
        let varies = matches!(key[7], 6..=8 | 12 | 16 | 17 | 20..=27 | 34..=36 | 38 | 75);
        let class = if varies {
            format!("{scenario} {key:?}")
        } else {
            String::new()
        };
        vec![(String::new(), class, None)]
    });
    let tables = Vec::from_iter(found.iter().map(|it| it.0));
    assert_eq!(tables, Vec::from_iter(SILENT_ROWS.iter().map(|it| it.0)));
}

#[test]
fn no_field_is_lost_in_silence() {
    let found = silent(|_, _, value| {
        let forms = decode(value).map_or_else(Vec::new, |it| without_a_field(&it));
        Vec::from_iter(
            forms
                .iter()
                .map(|it| (it.0.clone(), class(&it.1), Some(encode(&it.2)))),
        )
    });
    let found = Vec::from_iter(
        found
            .iter()
            .map(|it| (it.0, it.1.rsplit('.').next().unwrap())),
    );
    assert_eq!(found, SILENT_FIELDS);
}
