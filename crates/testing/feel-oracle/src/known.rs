//! Recognizes the differences that `docs/reference/feel-differences.md` lists.
//!
//! Each rule is as narrow as the case's text and outcomes allow, so that it hides no other fault.

use serde_json::Value as Json;

use crate::case::{Case, Form, Outcome};
use crate::mappings::Assignment;

struct Difference<'a> {
    case: &'a Case,
    skep: &'a Outcome,
    zeebe: &'a Outcome,
}

type Rule = fn(&Difference<'_>) -> bool;

/// By their names in the manual.
const RULES: &[(&str, Rule)] = &[
    ("additional syntax", additional_syntax),
    ("additional arguments", additional_arguments),
    ("overflow", overflow),
    ("functions as values", functions_as_values),
    ("keyword as a name", keyword_as_a_name),
    ("iterator named partial", |it| {
        it.source_has(&["for partial in"])
    }),
    ("equal contexts", equal_contexts),
    ("step limit", step_limit),
    ("unbounded look-behind", |it| {
        it.pattern_has(&["(?<=a*b*)", "(?<=(a|bc)+)"])
    }),
    ("surrogate pairs", surrogate_pairs),
    ("abandoned captures", abandoned_captures),
    ("empty iterations", empty_iterations),
    ("incomplete intersection", incomplete_intersection),
    ("earlier target", earlier_target),
    ("merged output", merged_output),
];

/// The name of the documented difference, if the case has one.
pub(crate) fn explain(case: &Case, skep: &Outcome, zeebe: &Outcome) -> Option<&'static str> {
    let difference = Difference { case, skep, zeebe };
    RULES
        .iter()
        .find(|(_, applies)| applies(&difference))
        .map(|(name, _)| *name)
}

fn contains_any(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

impl Difference<'_> {
    fn source_has(&self, parts: &[&str]) -> bool {
        contains_any(&self.case.source, parts)
    }

    fn variable(&self, name: &str) -> &str {
        self.case
            .variables
            .get(name)
            .and_then(Json::as_str)
            .unwrap_or_default()
    }

    fn pattern_has(&self, parts: &[&str]) -> bool {
        contains_any(self.variable("p"), parts)
    }
}

fn additional_syntax(it: &Difference<'_>) -> bool {
    // Generated models are valid, so a refusal would be a fault of the campaign.
    matches!(it.zeebe, Outcome::Refused(_))
        && matches!(it.case.form, Form::Expression | Form::Tests { .. })
}

fn additional_arguments(it: &Difference<'_>) -> bool {
    let sorts_naturally = it.case.source.starts_with("sort(") && !it.source_has(&["function"]);
    matches!(it.zeebe, Outcome::Value(Json::Null))
        && (sorts_naturally
            || it.source_has(&[
                ", scale: ",
                "], item: ",
                "], start position: ",
                "for x in date(",
            ]))
}

fn overflow(it: &Difference<'_>) -> bool {
    let has_duration = it.source_has(&["duration(", "date(", "date and time(", "today()", "now()"]);
    let divides = (-5..=5).any(|divisor| it.source_has(&[&format!(") / {divisor})")]));
    has_duration && divides || it.source_has(&["* (1000000000000)", "(1000000000000) *"])
}

fn functions_as_values(it: &Difference<'_>) -> bool {
    match &it.case.form {
        Form::Tests { input } => input.starts_with("function("),
        _ => it.case.source.starts_with("(function(") && it.source_has(&[") in ("]),
    }
}

fn keyword_as_a_name(it: &Difference<'_>) -> bool {
    !matches!(it.skep, Outcome::Value(_))
        && it.source_has(&["if(", "if[", "if - ", "if between", ") external"])
}

fn equal_contexts(it: &Difference<'_>) -> bool {
    matches!(it.zeebe, Outcome::Failed(cause) if cause.contains("-> {"))
        && it.source_has(&[r#"hitPolicy="ANY""#])
}

fn surrogate_pairs(it: &Difference<'_>) -> bool {
    let text = it.variable("t");
    if !text.contains('😀') {
        return false;
    }
    // Java writes half a pair as `?`. `extract` shows only an additional empty match.
    let halves = matches!(it.zeebe, Outcome::Value(value) if contains_any(&value.to_string(), &["?", r#""""#]));
    halves || it.pattern_has(&["(?<=", "(?<!", r"\B"])
}

fn abandoned_captures(it: &Difference<'_>) -> bool {
    let reads_group = it.source_has(&["$1", "$2", "$01", "${n}"]) || it.pattern_has(&[r"\1"]);
    reads_group && it.pattern_has(&["(?=", "(?!", "(?<=", "(?<!", "(?>", ")*", ")+", ")?+", "){"])
}

fn empty_iterations(it: &Difference<'_>) -> bool {
    let may_be_empty = it.pattern_has(&["|", "?", "*", "{0"]);
    may_be_empty
        && it.pattern_has(&["){"])
        && matches!(it.skep, Outcome::Value(value) if !value.is_null())
}

fn step_limit(it: &Difference<'_>) -> bool {
    matches!(it.skep, Outcome::Failed(cause) if cause.contains(" steps"))
        && it.pattern_has(&[")*", ")+", "){"])
}

fn incomplete_intersection(it: &Difference<'_>) -> bool {
    it.pattern_has(&["&&&", "&&]"])
}

/// Whether one path is a prefix of the other.
fn overlap(a: &str, b: &str) -> bool {
    a.split('.').zip(b.split('.')).all(|(a, b)| a == b)
}

/// Whether the values differ only where Zeebe has found nothing.
fn fills_gaps(skep: &Json, zeebe: &Json) -> bool {
    match (skep, zeebe) {
        (Json::Array(a), Json::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| fills_gaps(a, b))
        }
        (Json::Object(a), Json::Object(b)) => b
            .iter()
            .all(|(key, b)| a.get(key).is_some_and(|a| fills_gaps(a, b))),
        _ => skep == zeebe || zeebe.is_null() || zeebe == "none",
    }
}

/// The mappings of a case in which Skep only fills gaps.
fn mappings<'a>(it: &Difference<'a>) -> &'a [Assignment] {
    match (&it.case.form, it.skep, it.zeebe) {
        (Form::Mappings(case), Outcome::Value(skep), Outcome::Value(zeebe))
            if fills_gaps(skep, zeebe) =>
        {
            &case.mappings
        }
        _ => &[],
    }
}

fn earlier_target(it: &Difference<'_>) -> bool {
    let mappings = mappings(it);
    mappings.iter().enumerate().any(|(at, mapping)| {
        let mut paths = mapping
            .source
            .split(|c: char| !c.is_alphabetic() && c != '.');
        paths.any(|path| {
            mappings[..at]
                .iter()
                .any(|earlier| overlap(path, &earlier.target))
        })
    })
}

fn merged_output(it: &Difference<'_>) -> bool {
    let is_affected = |mapping: &Assignment| {
        let names: Vec<&str> = mapping.target.split('.').collect();
        let mut context = Some(&it.case.variables);
        let replaces_value = names[..names.len() - 1].iter().any(|name| {
            let value = context.and_then(|context| context.get(*name));
            context = value.and_then(Json::as_object);
            context.is_none() && value.is_some_and(|value| !value.is_null())
        });
        replaces_value || names.get(1) == names.first()
    };
    matches!(&it.case.form, Form::Mappings(case) if case.output && case.mappings.iter().any(is_affected))
}

#[cfg(test)]
mod tests {
    #[test]
    fn manual_lists_every_known_difference() {
        let manual = include_str!("../../../../docs/reference/feel-differences.md");
        for (name, _) in super::RULES {
            assert!(manual.contains(&format!("\n| {name} |")), "{name}");
        }
    }
}
