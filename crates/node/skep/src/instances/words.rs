//! The filter words of the console (`web/src/words.ts`), as conditions of an instance search.

use serde::de::IgnoredAny;
use serde_json::{Value, json};
use skep_recovery::instances::condition_of_json;

use crate::options::{is_key, key};
use crate::rest::filter::{condition, containing, pattern};
use crate::time;

/// The digits of the smallest key. A search also looks for shorter numbers in variables.
pub const KEY_DIGITS: usize = 16;
/// An operator precedes those that are its prefixes.
const OPERATORS: [(&str, &str); 7] = [
    ("!=", "$notIn"),
    (">=", "$gte"),
    ("<=", "$lte"),
    (">", "$gt"),
    ("<", "$lt"),
    ("==", "$eq"),
    ("=", "$eq"),
];

/// How typed text is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Matching {
    /// For lists: in any letter case, and inside objects.
    Loose,
    /// For lists that programs read: the same, but `NAME=VALUE` matches exactly.
    Scripted,
    /// For commands that change instances.
    Exact,
}

impl Matching {
    /// Whether plain text is a process id, and not text to search for.
    pub fn is_exact(self) -> bool {
        matches!(self, Matching::Exact)
    }
}

/// The meaning of one argument.
#[derive(Debug, PartialEq)]
pub enum Word {
    /// A filter that must match.
    Required(Value),
    /// A filter in a named group, of which one must match.
    Alternative(&'static str, Value),
    /// The id or name of a process.
    Process(String),
    /// The id or name of an element.
    Element(String),
    /// Text to search for.
    Search(String),
    /// A process, or text to search for.
    Text,
}

/// Parses a word; the error says what was expected.
pub fn parse(word: &str, matching: Matching) -> Result<Word, String> {
    if let Some((name, value)) = word.split_once(':')
        && let Some(named) = named(&name.to_lowercase(), value.trim(), matching)?
    {
        return match value.trim().is_empty() {
            true => Err("expected a value after the colon".to_owned()),
            false => Ok(named),
        };
    }
    if word.contains(['=', '<', '>']) {
        return variable(word, matching);
    }
    if is_key(word) && (matching.is_exact() || word.len() >= KEY_DIGITS) {
        return Ok(field("processInstanceKey", json!(word)));
    }
    Ok(state(word).unwrap_or(Word::Text))
}

/// A condition on a field. Several on the same field are alternatives.
pub fn field(name: &'static str, condition: Value) -> Word {
    Word::Alternative(name, json!({name: condition}))
}

fn named(name: &str, value: &str, matching: Matching) -> Result<Option<Word>, String> {
    let time = |field: &str, operator: &str| {
        let parse = if operator == "$gte" {
            time::since
        } else {
            time::past
        };
        parse(value).map(|time| Word::Required(json!({field: {operator: time.to_string()}})))
    };
    Ok(Some(match name {
        "process" => Word::Process(value.to_owned()),
        "business" => field("businessId", text(value, matching)),
        "version" => {
            let version: u32 = value.parse().map_err(|_| "expected a whole number")?;
            field("processDefinitionVersion", json!(version))
        }
        "state" => state(value)
            .ok_or("expected active, running, incident, suspended, completed or canceled")?,
        "element" | "at" => Word::Element(value.to_owned()),
        "waiting" => Word::Alternative(
            "element",
            json!({
                "elementId": text(value, matching),
                "elementInstanceState": "ACTIVE",
                "hasElementInstanceIncident": false,
            }),
        ),
        "text" => Word::Search(value.to_owned()),
        "variable" => variable(value, matching)?,
        "error" => field("errorMessage", containing(value)),
        "cause" => field("incidentCause", json!(value)),
        "key" => field("processInstanceKey", json!(key(value)?)),
        "parent" => field("parentProcessInstanceKey", json!(key(value)?)),
        "operation" => field("batchOperationKey", json!(key(value)?)),
        "tag" => Word::Required(json!({"tags": [value]})),
        "after" => time("startDate", "$gte")?,
        "before" => time("startDate", "$lt")?,
        "since" => time("incidentCreationTime", "$gte")?,
        "until" => time("incidentCreationTime", "$lt")?,
        _ => return Ok(None),
    }))
}

fn state(word: &str) -> Option<Word> {
    let filter = match word.to_lowercase().as_str() {
        "incident" | "incidents" | "stuck" => json!({"state": "ACTIVE", "hasIncident": true}),
        "running" => json!({"state": "ACTIVE", "hasIncident": false}),
        "active" => json!({"state": "ACTIVE"}),
        "suspended" => json!({"state": "SUSPENDED"}),
        "completed" => json!({"state": "COMPLETED"}),
        "canceled" | "cancelled" | "terminated" => json!({"state": "TERMINATED"}),
        _ => return None,
    };
    Some(Word::Alternative("state", filter))
}

fn variable(word: &str, matching: Matching) -> Result<Word, String> {
    let split = OPERATORS
        .iter()
        .filter_map(|(sign, operator)| Some((word.split_once(sign)?, *operator)));
    let ((name, value), operator) = split
        .min_by_key(|((name, _), _)| name.len())
        .filter(|((name, _), _)| !name.trim().is_empty())
        .ok_or("expected a name, an operator and a value, such as orderId=4711")?;
    if operator == "$eq" && value.starts_with(['<', '>']) {
        return Err(
            "expected >= or <=. Text that begins so is written in double quotes".to_owned(),
        );
    }
    // `a = b` has spaces for legibility; in `a= b` the space belongs to the value.
    let value = if name.ends_with(' ') {
        value.trim()
    } else {
        value
    };
    let matching = match matching {
        Matching::Scripted if name.contains('.') || word.contains(['*', '?']) => Matching::Loose,
        Matching::Scripted => Matching::Exact,
        other => other,
    };
    let is_json = serde_json::from_str::<IgnoredAny>(value).is_ok();
    let quoted = json!(value).to_string();
    let condition = match operator {
        "$eq" if is_json => json!({"$in": [value.trim(), quoted]}),
        "$eq" if matching == Matching::Exact || matches!(value, "" | "*") => {
            condition_of_json(value)
        }
        "$eq" => json!({"$matches": pattern(value)}),
        "$notIn" if is_json => json!({operator: [value.trim(), quoted]}),
        // After an unset shell variable, this would select nearly every instance.
        "$notIn" if value.is_empty() => return Err("expected a value after !=".to_owned()),
        "$notIn" if value == "*" => json!({"$exists": false}),
        "$notIn" if matching == Matching::Exact && !value.contains(['*', '?']) => {
            json!({operator: [quoted]})
        }
        "$notIn" => json!({"$notMatches": pattern(value)}),
        _ if serde_json::from_str::<f64>(value).is_ok() => json!({operator: value.trim()}),
        _ => return Err("expected a number to compare with, such as 5000 or 19.9".to_owned()),
    };
    let is_path =
        matching == Matching::Loose || (matching == Matching::Exact && name.contains('.'));
    let by = if is_path { "path" } else { "name" };
    Ok(Word::Required(
        json!({"variables": [{by: name.trim(), "value": condition}]}),
    ))
}

/// The condition for a whole text field.
pub fn text(value: &str, matching: Matching) -> Value {
    match matching {
        Matching::Loose | Matching::Scripted => json!({"$ilike": pattern(value)}),
        Matching::Exact => condition(value),
    }
}

/// Finds text wherever a person may have seen it. An element must match one of `scopes`.
pub fn anywhere(value: &str, scopes: &[Value]) -> Value {
    let (whole, part) = (text(value, Matching::Loose), containing(value));
    // An id matches whole values only, so that `LN-1` does not select `LN-10`.
    let is_id =
        value.bytes().any(|byte| byte.is_ascii_digit()) && !value.contains(char::is_whitespace);
    let in_values = if is_id { &whole } else { &part };
    let mut any = vec![
        json!({"processDefinitionId": whole}),
        json!({"processDefinitionName": part}),
        json!({"businessId": whole}),
        json!({"errorMessage": part}),
        json!({"variables": [{"path": "*", "value": {"$matches": in_values["$ilike"]}}]}),
    ];
    any.extend(at_element(&whole, &part, scopes));
    json!({"$or": any})
}

/// The alternatives for an element with this id or name in one of the scopes.
pub fn at_element(id: &Value, name: &Value, scopes: &[Value]) -> Vec<Value> {
    let by_id_or_name = |scope: &Value| {
        [("elementId", id), ("elementName", name)].map(|(field, condition)| {
            let mut filter = scope.clone();
            filter[field] = condition.clone();
            filter
        })
    };
    scopes.iter().flat_map(by_id_or_name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_operator_splits_a_variable() {
        for (word, value) in [
            ("a=4711", json!({"$in": ["4711", "\"4711\""]})),
            ("a=x>=y", json!({"$matches": "x>=y"})),
            ("a=http://x", json!({"$matches": "http://x"})),
            ("a >= 5", json!({"$gte": "5"})),
            ("a!=x", json!({"$notMatches": "x"})),
            ("a==x", json!({"$matches": "x"})),
        ] {
            let expected = json!({"variables": [{"path": "a", "value": value}]});
            assert_eq!(parse(word, Matching::Loose), Ok(Word::Required(expected)));
        }
    }

    #[test]
    fn programs_get_exact_matches_of_a_variable() {
        let scripted = |word| parse(word, Matching::Scripted);
        assert_eq!(scripted("id=aB"), parse("id=aB", Matching::Exact));
        assert_ne!(scripted("id=aB"), parse("id=aB", Matching::Loose));
        assert_ne!(scripted("id!=aB"), parse("id!=aB", Matching::Loose));
        assert_eq!(scripted("a.id=aB"), parse("a.id=aB", Matching::Loose));
    }

    #[test]
    fn incomplete_words_are_errors() {
        for word in [
            "=1",
            "a>",
            "a>5,000",
            "a!=",
            "a=>4",
            "error:",
            "state:lost",
            "key:x",
            "after:soon",
        ] {
            assert!(parse(word, Matching::Exact).is_err(), "{word}");
        }
    }
}
