//! Compares Skep's outcomes with the judge's, and reports the differences.

use std::collections::BTreeMap;
use std::io::{self, BufRead};

use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::case::{Case, Outcome};
use crate::known;

#[derive(Deserialize)]
struct Judged {
    case: Case,
    zeebe: Outcome,
}

/// Ignores the order of keys, and the last digits of a double.
fn same_json(a: &Json, b: &Json) -> bool {
    match (a, b) {
        (Json::Number(a), Json::Number(b)) if a.is_f64() || b.is_f64() => a
            .as_f64()
            .zip(b.as_f64())
            .is_some_and(|(a, b)| (a - b).abs() <= a.abs() * 1e-14),
        (Json::Array(a), Json::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same_json(a, b))
        }
        (Json::Object(a), Json::Object(b)) => {
            a.len() == b.len()
                && a.iter()
                    .all(|(key, a)| b.get(key).is_some_and(|b| same_json(a, b)))
        }
        _ => a == b,
    }
}

fn same(a: &Outcome, b: &Outcome) -> bool {
    match (a, b) {
        (Outcome::Value(a), Outcome::Value(b)) => same_json(a, b),
        _ => std::mem::discriminant(a) == std::mem::discriminant(b),
    }
}

/// Prints each unexplained difference, then the counts. Fails if there is one, or no case at all.
pub(crate) fn run(judged: impl BufRead) -> io::Result<()> {
    let mut classes: BTreeMap<String, BTreeMap<&str, usize>> = BTreeMap::new();
    let (mut total, mut unexplained) = (0, 0);
    for line in judged.lines() {
        let Judged { case, zeebe } = serde_json::from_str(&line?)?;
        let skep = case.evaluate();
        let verdict = if same(&skep, &zeebe) {
            Some("equal")
        } else {
            known::explain(&case, &skep, &zeebe)
        };
        if verdict.is_none() {
            unexplained += 1;
            println!("{}", json!({"case": case, "skep": skep, "zeebe": zeebe}));
        }
        total += 1;
        *classes
            .entry(case.class)
            .or_default()
            .entry(verdict.unwrap_or("UNEXPLAINED"))
            .or_default() += 1;
    }
    for (class, verdicts) in classes {
        println!("{class}: {verdicts:?}");
    }
    let summary = format!("{total} cases, {unexplained} unexplained differences");
    if total == 0 || unexplained > 0 {
        return Err(io::Error::other(summary));
    }
    println!("{summary}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_sample_has_no_unexplained_difference() {
        run(&include_bytes!("../../../../testdata/feel-oracle/sample.jsonl")[..]).unwrap();
    }

    #[test]
    fn wrong_result_or_silent_judge_fails_the_campaign() {
        let case = Case::new("test", "1 + 1".to_owned(), crate::case::Form::Expression);
        let judged = |value: Json| json!({"case": case, "zeebe": {"value": value}}).to_string();
        run(judged(json!(2)).as_bytes()).unwrap();
        for lines in [judged(json!(3)), judged(Json::Null), String::new()] {
            run(lines.as_bytes()).unwrap_err();
        }
    }
}
