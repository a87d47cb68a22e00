//! Reads the operators of one field.

use serde_json::Value as Json;

use crate::field::{Class, Field, Kind};
use crate::json::{Check, Comparison, Decimal};
use crate::limits::PATTERN_CHARACTERS_MAX;
use crate::{Condition, Pattern, RequestError, Test, Value, enums, instant};

/// Clients treat this key as text: it takes patterns, and any text is a valid operand.
const TEXTUAL_KEY: &str = "batchOperationKey";

/// The conditions on one field: its value, or several operators that all have to hold.
pub fn tests(
    name: &str,
    field: &Field,
    class: Class,
    asked: &Json,
    path: &str,
) -> Result<Vec<Condition>, RequestError> {
    let on = |test| Condition::Field(name.to_owned(), split_causes(field, test));
    let Json::Object(operators) = asked else {
        return Ok(vec![on(Test::OneOf(vec![value(field, asked, path)?]))]);
    };
    let mut all = Vec::new();
    for (operator, operand) in operators.iter().filter(|(_, operand)| !operand.is_null()) {
        let (path, operator) = (format!("{path}.{operator}"), operator.as_str());
        let is_key_pattern = field.name == TEXTUAL_KEY && operator == "$like";
        if !is_key_pattern && !class.operators().any(|known| known == operator) {
            return Err(RequestError::property(&path));
        }
        let order = |comparison| order(field, comparison, operand, &path).map(on);
        all.push(match (operator, operand) {
            ("$eq", _) => on(Test::OneOf(vec![value(field, operand, &path)?])),
            ("$neq", _) => !on(Test::OneOf(vec![value(field, operand, &path)?])),
            ("$exists", Json::Bool(true)) => on(Test::Exists),
            ("$exists", Json::Bool(false)) => !on(Test::Exists),
            // The Java client sends empty lists beside every operator.
            ("$in" | "$notIn", Json::Array(values)) if values.is_empty() => continue,
            ("$in" | "$notIn", Json::Array(values)) => {
                let values = values.iter().map(|one| value(field, one, &path));
                let one_of = on(Test::OneOf(values.collect::<Result<_, _>>()?));
                if operator == "$in" { one_of } else { !one_of }
            }
            ("$like" | "$ilike" | "$matches" | "$notMatches", Json::String(pattern)) => {
                check_length(pattern, &path)?;
                let like = on(like(field, operator, pattern));
                if operator == "$notMatches" {
                    !like
                } else {
                    like
                }
            }
            ("$gt", _) => order(Comparison::Greater)?,
            ("$gte", _) => order(Comparison::GreaterOrEqual)?,
            ("$lt", _) => order(Comparison::Less)?,
            ("$lte", _) => order(Comparison::LessOrEqual)?,
            _ => return Err(RequestError::property(&path)),
        });
    }
    // Without another operator, an empty `$in` is an empty selection.
    if all.is_empty() && asked["$in"].is_array() {
        all.push(on(Test::OneOf(Vec::new())));
    }
    Ok(all)
}

/// A merged cause stands for each of its numbers.
fn split_causes(field: &Field, test: Test) -> Test {
    match test {
        Test::OneOf(causes) if field.name == "cause" => {
            let causes = causes.iter().filter_map(Value::text);
            let numbers = causes.flat_map(|cause| cause.split(crate::cause::SEPARATOR));
            Test::OneOf(numbers.map(Value::from).collect())
        }
        test => test,
    }
}

/// A filter on a computed field, which has the first value for rows that match `condition` and the
/// second one for all others.
pub fn computed(
    condition: Condition,
    (field, values): (Field, [Value; 2]),
    asked: &Json,
    path: &str,
) -> Result<Condition, RequestError> {
    fn holds(condition: &Condition, value: &Value) -> bool {
        match condition {
            Condition::Not(condition) => !holds(condition, value),
            Condition::Field(_, Test::OneOf(values)) => values.contains(value),
            // Flags and enumerated values have no other test than `Exists`.
            _ => *value != Value::Null,
        }
    }
    let tests = tests(
        field.name,
        &field,
        field.filter.unwrap_or(Class::Plain),
        asked,
        path,
    )?;
    Ok(
        match values.map(|value| tests.iter().all(|test| holds(test, &value))) {
            [true, true] => Condition::everything(),
            [true, false] => condition,
            [false, true] => !condition,
            [false, false] => Condition::Any(Vec::new()),
        },
    )
}

pub fn check_length(pattern: &str, path: &str) -> Result<(), RequestError> {
    match pattern.chars().nth(PATTERN_CHARACTERS_MAX) {
        None => Ok(()),
        Some(_) => Err(RequestError::Invalid(format!(
            "Expected at most {PATTERN_CHARACTERS_MAX} characters in {path}, but it has {}",
            pattern.chars().count()
        ))),
    }
}

fn like(field: &Field, operator: &str, source: &str) -> Test {
    let pattern = Pattern::new(source);
    match (field.kind, operator) {
        (Kind::Choice(names), _) => {
            let matching = names
                .iter()
                .filter(|name| pattern.matches_ignoring_case(name));
            Test::OneOf(matching.map(|name| Value::from(*name)).collect())
        }
        (_, "$like") => Test::Like(pattern),
        (_, "$ilike") => Test::ILike(pattern),
        _ => Check::Matches(pattern, Decimal::parse(source)).into(),
    }
}

fn order(
    field: &Field,
    comparison: Comparison,
    operand: &Json,
    path: &str,
) -> Result<Test, RequestError> {
    if !field.kind.is_number() {
        let text = operand
            .as_str()
            .map_or_else(|| operand.to_string(), str::to_owned);
        let number = Decimal::parse(&text).ok_or_else(|| {
            RequestError::Invalid(format!(
                "Expected a number in {path}, such as 5000 or 19.9."
            ))
        })?;
        return Ok(Check::Compare(comparison, number).into());
    }
    let limit = value(field, operand, path)?;
    let limit = limit.number().ok_or_else(|| RequestError::property(path))?;
    Ok(match comparison {
        Comparison::Greater => Test::Between(Some(limit.saturating_add(1)), None),
        Comparison::GreaterOrEqual => Test::Between(Some(limit), None),
        Comparison::Less => Test::Between(None, Some(limit.saturating_sub(1))),
        Comparison::LessOrEqual => Test::Between(None, Some(limit)),
    })
}

/// Reads a value of the field's type.
fn value(field: &Field, json: &Json, path: &str) -> Result<Value, RequestError> {
    let read = match (field.kind, json) {
        (Kind::Key, Json::String(text)) => match text.trim().parse() {
            Ok(key) => Some(Value::Number(key)),
            // It equals no key.
            Err(_) => (field.name == TEXTUAL_KEY).then(|| Value::from(text.as_str())),
        },
        (Kind::Key | Kind::Number, Json::Number(number)) => number.as_i64().map(Value::Number),
        (Kind::Flag, Json::Bool(flag)) => Some(Value::Number(i64::from(*flag))),
        (Kind::Instant, Json::String(text)) => instant(text).map(Value::Number),
        (Kind::Choice(names), Json::String(name)) => enums::index_of(names, name)
            .and_then(|index| names.get(usize::try_from(index).ok()?))
            .map(|name| Value::from(*name)),
        (Kind::Text | Kind::Texts | Kind::Json, Json::String(text)) => {
            Some(Value::from(text.as_str()))
        }
        _ => None,
    };
    read.ok_or_else(|| RequestError::property(path))
}
