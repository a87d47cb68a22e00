//! Tables of Zeebe's results: expressions in `zeebe/expressions.txt` with the resulting value of a
//! variable, and unary tests in `zeebe/unary_tests.txt` with a letter for each of the inputs below.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use skep_feel::{Environment, Expression, Scope, Value};

const VARIABLES: &str = r#"{"n":3,"f":2.5,"d":10.0,"s":"abc","yes":true,"z":null,"l":[3,1,2],"e":[],
    "c":{"a":1,"b":{"c":2},"z":null},
    "people":[{"name":"Ann","age":31,"tags":["x"]},{"name":"Bob","tags":[]},{"name":null,"age":7}],
    "two words":5}"#;

/// The tested values, one for each letter in a row.
const INPUTS: [&str; 11] = [
    "null",
    "1",
    "2.5",
    r#""a""#,
    r#""abc""#,
    "true",
    "false",
    "[1]",
    "[]",
    "{a:1}",
    r#"date("2024-02-29")"#,
];

fn evaluate(expression: &Expression, scope: &dyn Scope) -> Option<Value> {
    let environment = Environment::at_epoch_millis(1_709_209_800_000, 1);
    let evaluated = expression.evaluate(scope, &environment);
    evaluated.ok().map(|evaluation| evaluation.value)
}

fn variables() -> Value {
    Value::from_json(VARIABLES).unwrap()
}

/// The value with sorted keys, because the keys of a variable have no order.
fn sorted(value: &Value) -> Value {
    match value {
        Value::List(list) => Value::list(list.items().iter().map(sorted).collect()).unwrap(),
        Value::Context(context) => {
            let entries = context.entries().iter();
            let mut entries: Vec<_> = entries.map(|(key, v)| (key.clone(), sorted(v))).collect();
            entries.sort_by(|(a, _), (b, _)| a.cmp(b));
            Value::context(entries).unwrap()
        }
        plain => plain.clone(),
    }
}

fn outcome(source: &str) -> String {
    let variables = variables();
    let scope = |name: &str| variables.as_context().unwrap().get(name).cloned();
    match Expression::parse(source) {
        Err(_) => "(refused)".to_owned(),
        Ok(expression) => match evaluate(&expression, &scope) {
            None => "(fails)".to_owned(),
            Some(value) => sorted(&value).to_json(),
        },
    }
}

#[test]
fn expressions_have_the_same_values_as_in_zeebe() {
    let mut wrong = Vec::new();
    for line in include_str!("zeebe/expressions.txt").lines() {
        let Some((source, expected)) = line.split_once("  =>  ") else {
            assert!(line.is_empty() || line.starts_with('#'), "{line}");
            continue;
        };
        let found = outcome(source);
        if found != expected {
            wrong.push(format!("{source}\n    {found} instead of {expected}"));
        }
    }
    assert!(
        wrong.is_empty(),
        "{} wrong:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}

/// `t`, `f` and `.` for true, false and null; `!` for a failure.
fn letter(tests: &Expression, input: &str) -> char {
    let input = evaluate(&Expression::parse(input).unwrap(), &|_: &str| None).unwrap();
    let variables = variables();
    let scope = |name: &str| match name {
        "?" => Some(input.clone()),
        _ => variables.as_context().unwrap().get(name).cloned(),
    };
    match evaluate(tests, &scope) {
        Some(Value::Boolean(true)) => 't',
        Some(Value::Boolean(false)) => 'f',
        Some(Value::Null) => '.',
        other => panic!("a test gives {other:?}"),
    }
}

#[test]
fn unary_tests_match_as_in_zeebe() {
    let mut wrong = Vec::new();
    for line in include_str!("zeebe/unary_tests.txt").lines() {
        let (expected, source) = line.split_once("  ").unwrap();
        let tests = Expression::parse_unary_tests(source).unwrap();
        let found: String = INPUTS.iter().map(|input| letter(&tests, input)).collect();
        if found != expected {
            wrong.push(format!("{found} instead of {expected}: {source}"));
        }
    }
    assert!(
        wrong.is_empty(),
        "{} wrong:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}
