//! Values of the host, below a name that no variable has.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;

use skep_feel::{Environment, Expression, HostPath, Scope, Value};

/// A host that knows a number and a context.
struct Host {
    variables: Value,
}

impl Scope for Host {
    fn variable(&self, name: &str) -> Option<Value> {
        self.variables.as_context()?.get(name).cloned()
    }

    fn of_host(&self, path: &[Arc<str>]) -> Option<(Value, usize)> {
        match &path.iter().map(|name| &**name).collect::<Vec<_>>()[..] {
            ["one", ..] => Some((Value::from(1), 1)),
            ["a", "b", ..] => Some((Value::from_json(r#"{"c": {"d": 2}}"#).unwrap(), 2)),
            _ => None,
        }
    }
}

fn value(source: &str, variables: &str) -> String {
    let host = Host {
        variables: Value::from_json(variables).unwrap(),
    };
    let environment = Environment::at_epoch_millis(0, 1);
    let expression = Expression::parse(source).unwrap();
    let evaluation = expression.evaluate(&host, &environment).unwrap();
    evaluation.value.to_json()
}

#[test]
fn the_host_is_asked_wherever_its_name_stands() {
    for (source, expected) in [
        ("camunda.one + 1", "2"),
        ("camunda.a.b.c.d", "2"),
        ("camunda.a.b", r#"{"c":{"d":2}}"#),
        ("camunda.nothing", "null"),
        ("camunda", "null"),
        ("[1, 2][item = camunda.one]", "[1]"),
        ("[{x: 1}, {x: 2}][x = camunda.one]", r#"[{"x":1}]"#),
        (
            "{f: function(x) x + camunda.one + camunda.one, r: f(1)}.r",
            "3",
        ),
        ("for x in [1] return x + camunda.one", "[2]"),
    ] {
        assert_eq!(value(source, "{}"), expected, "{source}");
    }
}

#[test]
fn a_variable_or_an_entry_hides_the_host() {
    let variables = r#"{"camunda": {"one": 7}}"#;
    assert_eq!(value("camunda.one", variables), "7");
    assert_eq!(value("camunda.a.b", variables), "null");
    assert_eq!(value("{camunda: {one: 8}, r: camunda.one}.r", "{}"), "8");
    let filter = "[{camunda: {one: 9}}][camunda.one = 9]";
    assert_eq!(value(filter, "{}"), r#"[{"camunda":{"one":9}}]"#);
}

fn paths(source: &str) -> Vec<(String, String, bool, bool)> {
    let shown = |path: HostPath| {
        (
            path.names.join("."),
            path.place.join("/"),
            path.is_in_list,
            path.is_in_branch,
        )
    };
    let expression = Expression::parse(source).unwrap();
    expression.host_paths().into_iter().map(shown).collect()
}

#[test]
fn paths_are_found_with_their_place_in_the_result() {
    let path =
        |names: &str, place: &str, list, branch| (names.to_owned(), place.to_owned(), list, branch);
    assert_eq!(paths("a.b.c"), []);
    assert_eq!(paths("camunda.s.`a-b`"), [path("s.a-b", "", false, false)]);
    assert_eq!(
        paths(r#"{a: camunda.x, b: {c: "Bearer " + camunda.y}}"#),
        [path("x", "a", false, false), path("y", "b/c", false, false)]
    );
    assert_eq!(paths("[camunda.x]"), [path("x", "", true, false)]);
    assert_eq!(
        paths("if camunda.x then camunda.y else {a: camunda.z}"),
        [
            path("x", "", false, false),
            path("y", "", false, false),
            path("z", "a", false, true)
        ]
    );
}

#[test]
fn texts_of_an_expression_are_found() {
    let expression = Expression::parse(r#"{a: "x", b: ["y"] }"#).unwrap();
    let mut texts: Vec<&str> = expression.texts().collect();
    texts.sort_unstable();
    assert_eq!(texts, ["x", "y"]);
}
