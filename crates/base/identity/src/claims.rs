//! Finds a claim of a token, by its name or by a JSONPath that selects one value.

use serde_json::Value;
use thiserror::Error;

/// A JSONPath that is malformed, or that could select several values.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error(
    "Expected the name of a claim, or a JSONPath of names and indexes such as $.realm_access.roles or $['a.b'][0], but got '{0}'"
)]
pub struct InvalidClaim(String);

enum Step<'a> {
    Name(&'a str),
    Index(usize),
}

/// Checks the syntax of a claim's name or JSONPath.
pub fn check_claim(name: &str) -> Result<(), InvalidClaim> {
    steps(name)
        .map(drop)
        .ok_or_else(|| InvalidClaim(name.to_owned()))
}

/// The claim with this name, or at this JSONPath if it begins with `$`.
pub fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    steps(name)?
        .iter()
        .try_fold(claims, |value, step| match step {
            Step::Name(name) => value.get(name),
            Step::Index(index) => value.get(index),
        })
}

/// Whether a claim equals `expected`, or is a list that contains it.
pub fn matches(claims: &Value, name: &str, expected: &str) -> bool {
    let equals = |value: &Value| match value {
        Value::String(text) => text == expected,
        Value::Bool(truth) => expected.parse() == Ok(*truth),
        Value::Number(number) => number.to_string() == expected,
        _ => false,
    };
    match claim(claims, name) {
        Some(Value::Array(items)) => items.iter().any(equals),
        found => found.is_some_and(equals),
    }
}

fn steps(name: &str) -> Option<Vec<Step<'_>>> {
    let Some(path) = name.strip_prefix('$') else {
        return (!name.is_empty()).then(|| vec![Step::Name(name)]);
    };
    // All items of a list are the list.
    let mut rest = path.strip_suffix("[*]").unwrap_or(path);
    let mut steps = Vec::new();
    while steps.is_empty() || !rest.is_empty() {
        let (next, after) = step(rest)?;
        steps.push(next);
        rest = after;
    }
    Some(steps)
}

fn step(path: &str) -> Option<(Step<'_>, &str)> {
    let Some(inner) = path.strip_prefix('[').or_else(|| path.strip_prefix(".[")) else {
        let path = path.strip_prefix('.')?;
        let (name, rest) = path.split_at(path.find(['.', '[']).unwrap_or(path.len()));
        let is_plain = !name.is_empty() && !name.contains(['*', '(', ']', ' ', '\'', '"']);
        return is_plain.then_some((Step::Name(name), rest));
    };
    if let Some(quote @ ('\'' | '"')) = inner.chars().next() {
        let (name, rest) = inner[1..].split_once(quote)?;
        return (!name.contains('\\')).then_some((Step::Name(name), rest.strip_prefix(']')?));
    }
    let (index, rest) = inner.split_once(']')?;
    Some((Step::Index(index.parse().ok()?), rest))
}
