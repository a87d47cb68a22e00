//! Filters on JSON values: variables, fields inside them, and the metadata of cluster variables.

use serde_json::Value as Json;

use super::operators::{check_length, tests};
use crate::field::{Class, Field};
use crate::json::{Check, JsonTest, Selector};
use crate::limits::PATH_SEGMENTS_MAX;
use crate::{Condition, Entity, Pattern, Relation, RequestError, Test};

/// Every entry holds for some variable. `on` are the fields that join rows and variables.
pub fn variables(asked: &Json, path: &str, on: (&str, &str)) -> Result<Condition, RequestError> {
    let entries = asked
        .as_array()
        .ok_or_else(|| RequestError::property(path))?;
    let relation = Relation::new(Entity::Variable, on.0, on.1);
    let each = entries.iter().map(|entry| variable(entry, path, &relation));
    super::collect(each, path).map(Condition::All)
}

fn variable(entry: &Json, path: &str, relation: &Relation) -> Result<Condition, RequestError> {
    let mut keys = entry.as_object().into_iter().flat_map(|entry| entry.keys());
    if let Some(key) = keys.find(|key| !["name", "path", "value"].contains(&key.as_str())) {
        return Err(RequestError::property(&format!("{path}.{key}")));
    }
    let invalid = |detail| Err(RequestError::Invalid(detail));
    let (name, targets) = match (&entry["name"], &entry["path"]) {
        (Json::String(name), Json::Null) => (
            name,
            vec![(Condition::is("name", name.as_str()), Selector::Root)],
        ),
        (Json::Null, Json::String(dotted)) => (dotted, targets(dotted, path)?),
        (Json::Null, _) | (_, Json::Null) => {
            return invalid(format!("No name provided for a variable in {path}."));
        }
        _ => return invalid(format!("Only one of [name, path] is allowed in {path}.")),
    };
    let value = &entry["value"];
    if value.is_null() {
        return invalid(format!(
            "No value provided for the variable '{name}' in {path}."
        ));
    }
    let related = |conditions: &[Condition]| {
        let each = targets.iter().map(|(named, selector)| {
            let mut all = vec![named.clone()];
            if *selector != Selector::Root {
                all.push(select(exists("value"), selector));
            }
            all.extend(conditions.iter().map(|one| select(one.clone(), selector)));
            Condition::All(all)
        });
        Condition::Related(relation.clone(), Box::new(Condition::Any(each.collect())))
    };
    let conditions = json_tests("value", value, &format!("{path}.value"))?;
    // Beside other operators, `$exists: false` is a contradiction and matches nothing.
    Ok(match conditions == [!exists("value")] {
        true => !related(&[]),
        false => related(&conditions),
    })
}

/// The variables and fields that a dotted path can denote. A variable's name may contain dots, so
/// it can end at any of them.
fn targets(dotted: &str, path: &str) -> Result<Vec<(Condition, Selector)>, RequestError> {
    check_length(dotted, &format!("{path}.path"))?;
    if dotted.split('.').count() > PATH_SEGMENTS_MAX {
        return Err(RequestError::Invalid(format!(
            "Expected at most {PATH_SEGMENTS_MAX} names in {path}.path, but it is '{dotted}'."
        )));
    }
    let named = |name: &str| match name {
        "*" => Test::ILike(Pattern::new("*")),
        name => Test::ILike(Pattern::literal(name)),
    };
    let dots = dotted.match_indices('.').map(|(at, _)| at);
    let splits = dots.map(|at| (&dotted[..at], Selector::Path(dotted[at + 1..].to_owned())));
    let all = splits.chain([(dotted, Selector::Root)]);
    let target = |(name, selector)| (Condition::Field("name".to_owned(), named(name)), selector);
    Ok(all.map(target).collect())
}

/// Each key has a value that passes. Operands are plain strings and numbers, not JSON texts.
pub fn metadata(asked: &Json, path: &str) -> Result<Condition, RequestError> {
    let keys = asked
        .as_object()
        .ok_or_else(|| RequestError::property(path))?;
    let mut all = Vec::new();
    for (key, asked) in keys.iter().filter(|(_, asked)| !asked.is_null()) {
        let (path, selector) = (format!("{path}.{key}"), Selector::Key(key.clone()));
        let conditions = json_tests("metadata", &encode_operands(asked), &path)?;
        for condition in conditions {
            let condition = match condition {
                Condition::Field(field, Test::Like(pattern)) => {
                    Condition::Field(field, Check::StringLike(pattern).into())
                }
                Condition::Field(field, Test::ILike(pattern)) => {
                    Condition::Field(field, Check::Matches(pattern, None).into())
                }
                other => other,
            };
            all.push(select(condition, &selector));
        }
    }
    Ok(Condition::All(all))
}

/// Turns the operands of equality into JSON texts.
fn encode_operands(asked: &Json) -> Json {
    match asked {
        Json::String(_) | Json::Number(_) => asked.to_string().into(),
        Json::Array(operands) => operands.iter().map(encode_operands).collect(),
        Json::Object(operators) => {
            let each = operators
                .iter()
                .map(|(operator, operand)| match operator.as_str() {
                    "$eq" | "$neq" | "$in" | "$notIn" => (operator, encode_operands(operand)),
                    _ => (operator, operand.clone()),
                });
            each.collect()
        }
        Json::Null | Json::Bool(_) => asked.clone(),
    }
}

fn json_tests(
    name: &'static str,
    asked: &Json,
    path: &str,
) -> Result<Vec<Condition>, RequestError> {
    tests(name, &Field::text(name), Class::Json, asked, path)
}

fn exists(field: &str) -> Condition {
    Condition::Field(field.to_owned(), Test::Exists)
}

/// Applies a condition to the selected values instead of the whole one.
fn select(condition: Condition, selector: &Selector) -> Condition {
    match condition {
        // These keep the form that brokers of earlier versions understand.
        _ if *selector == Selector::Root => condition,
        Condition::Not(condition) => !select(*condition, selector),
        Condition::Field(field, test) => {
            let selector = selector.clone();
            let selected = JsonTest::of(&test).map(|test| JsonTest { selector, ..test });
            Condition::Field(field, selected.map_or(test, Test::Json))
        }
        other => other,
    }
}
