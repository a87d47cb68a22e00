//! `docs/reference/feel.md` has every built-in function, and its examples are right.

use super::{Builtin, Signature, all};
use crate::expression::{Environment, Expression, NoVariables};

const PAGE: &str = "feel.md";

/// A call as the page shows it: what may be left out is in brackets, what may be repeated has dots.
fn call(builtin: &Builtin, signature: &Signature) -> String {
    let parameters = signature.parameters.iter().enumerate();
    let parameters = parameters.map(|(at, name)| match at < signature.required {
        true if signature.variadic && at + 1 == signature.parameters.len() => format!("{name}…"),
        true => (*name).to_owned(),
        false => format!("[{name}]"),
    });
    let parameters: Vec<String> = parameters.collect();
    format!("{}({})", builtin.name, parameters.join(", "))
}

#[test]
fn the_manual_has_every_function() {
    let page = skep_reference::read(PAGE);
    for builtin in all() {
        let signatures = builtin.signatures.iter();
        let calls: Vec<String> = signatures.map(|one| call(builtin, one)).collect();
        let is_there = |call: &String| page.contains(&format!("\n| `{call}` |"));
        assert!(
            calls.iter().any(is_there),
            "docs/reference/{PAGE} has no row for any of {calls:?}"
        );
    }
}

#[test]
fn examples_of_the_manual_are_right() {
    let page = skep_reference::read(PAGE).replace('\n', " ");
    let parts: Vec<&str> = page.split('`').collect();
    // 2024-02-29T12:30:00Z
    let environment = Environment::at_epoch_millis(1_709_209_800_000, 42);
    let mut count = 0;
    for example in parts.windows(3).filter(|parts| parts[1] == " is ") {
        let [source, _, expected] = example[..] else {
            continue;
        };
        let expression = Expression::parse(source).unwrap_or_else(|error| panic!("{error}"));
        let evaluation = expression.evaluate(&NoVariables, &environment);
        let evaluation = evaluation.unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(evaluation.value.to_json(), expected, "{source}");
        count += 1;
    }
    assert!(count >= all().count(), "{count} examples");
}
