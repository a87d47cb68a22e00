//! Values are found in any spelling, as earlier versions stored them.

use serde_json::{Value as Json, json};
use skep_query::{Entity, ProcessInstanceColumn, SearchRequest, VariableColumn};

use super::{ask, keys, new};
use crate::{Settings, Storage};

/// Each line has the spellings of one value, separated by `|`.
const VALUES: [&str; 15] = [
    r#""Müller"|"M\u00fcller"|"M\u00FCller"|"\u004düller"|"Mülle\u0072""#,
    r#""R&D a/b"|"R\u0026D a/b"|"R&D a\/b""#,
    r#""a\n😀"|"a\u000a😀"|"a\n\ud83d\ude00""#,
    "19.9|19.90|1.99e1|199E-1|0.199e+2|1990e-2|199.0e-1|0.000000000000000199e17",
    "12000|12000.0|1.2E4|12e3|1200000000000000000000e-17",
    "-0.05|-5e-2|-0.050",
    "0|-0|0.0|0e5|-0.00",
    "9007199254740993|9.007199254740993e15",
    "9007199254740992",
    r#"{"name":"Eva Novak","n":1}|{ "n": 1.0, "name": "Eva Novak" }|{"n":1,"n\u0061me":"Eva N\u006fvak"}"#,
    r#"[{"a.b":{"price":7000}},2]|[ {"a.b": {"price": 7e3}}, 2.0 ]"#,
    r#""19.9""#,
    r#""MÜLLER""#,
    "true",
    r#""""#,
];

/// The instance with key `100 * line + spelling` has that value in `x`; many others have `y`.
fn fill(storage: &mut Storage, flushes: bool) {
    let lines = (0..).step_by(100).zip(VALUES);
    let spellings = lines.flat_map(|(first, line)| (first..).zip(line.split('|')));
    let mut all: Vec<_> = spellings
        .map(|(key, json)| (key, "x", json.to_owned()))
        .collect();
    for n in 0..300 {
        let others = [json!(n * 41), json!(format!("M{n}")), json!({"name": n})];
        all.extend(
            (10_000 + 3 * n..)
                .zip(others)
                .map(|(key, json)| (key, "y", json.to_string())),
        );
    }
    for some in all.chunks(all.len().div_ceil(3)) {
        storage.change(|rows| {
            for (key, name, value) in some {
                rows.insert(Entity::ProcessInstance, *key).set_text(
                    ProcessInstanceColumn::BusinessId,
                    &format!("Lön-Nr{}", key / 100),
                );
                rows.insert(Entity::Variable, *key)
                    .set(VariableColumn::ProcessInstanceKey, *key)
                    .set_text(VariableColumn::Name, name)
                    .set_text(VariableColumn::Value, value);
            }
        });
        if flushes {
            storage.flush().unwrap();
        }
    }
}

/// Each filter finds all spellings of these lines: in memory, in parts, and in a part with grams.
fn assert_finds(cases: &[(Json, Vec<usize>)]) {
    for stage in 0..3 {
        let (_directory, mut storage) = new(Settings::default());
        fill(&mut storage, stage > 0);
        assert!(stage < 2 || storage.merge().unwrap());
        for (filter, lines) in cases {
            let request = SearchRequest::for_batch(Entity::ProcessInstance, &filter.to_string());
            let found = ask(&storage, request.unwrap().search().unwrap()).unwrap();
            let of_line =
                |line: &usize| (100 * *line as i64..).take(VALUES[*line].split('|').count());
            let expected: Vec<i64> = lines.iter().flat_map(of_line).collect();
            assert_eq!(keys(&found), expected, "stage {stage}: {filter}");
        }
    }
}

#[test]
fn every_spelling_finds_every_other() {
    let mut cases = Vec::new();
    for (line, spellings) in VALUES.iter().enumerate() {
        for json in spellings.split('|') {
            let filter =
                |operator: &str| json!({"variables": [{"name": "x", "value": {operator: json}}]});
            cases.push((filter("$eq"), vec![line]));
            cases.push((
                filter("$neq"),
                (0..VALUES.len()).filter(|other| *other != line).collect(),
            ));
        }
    }
    assert_finds(&cases);
}

#[test]
fn patterns_paths_and_comparisons_ignore_spelling() {
    let at = |path: &str, value: Json| json!({"variables": [{"path": path, "value": value}]});
    assert_finds(&[
        (at("x", json!({"$like": "\"Müll*"})), vec![0]),
        (at("x", json!({"$like": r"*M\u00fcl?er*"})), vec![0]),
        (at("x", json!({"$like": "*&D a/b*"})), vec![1]),
        (at("x", json!({"$like": r#"*"name":"Eva*"#})), vec![9]),
        (at("x", json!({"$ilike": "\"müller\""})), vec![0, 12]),
        (
            at(
                "x",
                json!({"$in": ["{}", r#"{"n":1e0,"name":"Eva Novak"}"#, "0"]}),
            ),
            vec![6, 9],
        ),
        (at("*", json!({"$matches": "mÜller"})), vec![0, 12]),
        (at("*", json!({"$matches": "A\n?"})), vec![2]),
        (at("X", json!({"$matches": "*NOVAK*"})), vec![9]),
        (at("x", json!({"$matches": "name"})), vec![]),
        (at("x", json!({"$matches": "19.9"})), vec![3, 11]),
        (at("x", json!({"$matches": "7000"})), vec![10]),
        (at("x.Name", json!({"$matches": "eva novak"})), vec![9]),
        (at("x.name", json!({"$exists": true})), vec![9]),
        (at("x.name", json!({"$notMatches": "eva*"})), vec![]),
        (at("x.name", json!({"$notMatches": "eva"})), vec![9]),
        (at("x.nam", json!({"$exists": true})), vec![]),
        (at("x.n", json!("1")), vec![9]),
        (at("x.n", json!({"$neq": "2"})), vec![9]),
        (at("x.a.b.price", json!({"$gt": 5000})), vec![10]),
        (at("x", json!({"$gte": 19.9, "$lte": "12000"})), vec![3, 4]),
        (at("x", json!({"$lt": 0})), vec![5]),
        (at("x", json!({"$gt": "9007199254740992"})), vec![7]),
        (json!({"businessId": {"$ilike": "lÖN-nR12"}}), vec![12]),
    ]);
}

#[test]
fn hidden_values_satisfy_no_test_and_no_negation() {
    let (_directory, mut storage) = new(Settings::default());
    storage.change(|rows| {
        // Hidden, hidden by an earlier version, and a value that only looks hidden.
        for (key, flag) in [(1, Some(1)), (2, None), (3, Some(0))] {
            rows.insert(Entity::ProcessInstance, key);
            let mut row = rows.insert(Entity::Variable, key);
            row.set(VariableColumn::ProcessInstanceKey, key)
                .set_text(VariableColumn::Name, "x")
                .set_text(VariableColumn::Value, "\"***\"");
            if let Some(flag) = flag {
                row.set(VariableColumn::IsHidden, flag);
            }
        }
    });
    for _ in ["memory", "part"] {
        for (path, value, expected) in [
            ("x", json!({"$exists": true}), &[1, 2, 3][..]),
            ("x", json!({"$neq": "1"}), &[3]),
            ("x", json!({"$like": "\"*"}), &[3]),
            ("x.y", json!({"$exists": false}), &[3]),
            ("*", json!({"$notMatches": "a"}), &[3]),
            ("*", json!({"$matches": "???"}), &[3]),
        ] {
            let filter = json!({"variables": [{"path": path, "value": value}]}).to_string();
            let request = SearchRequest::for_batch(Entity::ProcessInstance, &filter).unwrap();
            let found = ask(&storage, request.search().unwrap()).unwrap();
            assert_eq!(keys(&found), expected, "{filter}");
        }
        storage.flush().unwrap();
    }
}
