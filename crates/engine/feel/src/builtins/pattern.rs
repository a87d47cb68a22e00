//! Functions with regular expressions, which [`crate::pattern`] compiles and runs.

use super::{Answer, Args, Builtin, Refusal, fixed, function, optional};
use crate::dialect::Dialect;
use crate::error::{Failure, shortened};
use crate::eval::{Evaluator, Stop};
use crate::limits::BYTES_PER_FUEL;
use crate::pattern::{Flags, PatternError, Replacement, Search};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Builtin] = &[
    function(
        "matches",
        &[optional(&["input", "pattern", "flags"], 2, matches)],
    ),
    function(
        "replace",
        &[optional(
            &["input", "pattern", "replacement", "flags"],
            3,
            replace,
        )],
    ),
    function("split", &[fixed(&["string", "delimiter"], split)]),
    function(
        "extract",
        &[
            fixed(&["string", "pattern"], extract),
            fixed(&["input", "pattern"], extract),
        ],
    ),
];

/// Runs a function whose first two arguments are a text and a pattern.
fn with_search<'a, T>(
    evaluator: &mut Evaluator<'_>,
    args: Args<'a>,
    letters: &str,
    run: impl FnOnce(&mut Evaluator<'_>, Search<'a>) -> Result<T, PatternError>,
) -> Answer<T> {
    let (text, source) = (args.text(0)?, args.text(1)?);
    evaluator.charge_bytes(letters.len())?;
    let flags = match args.dialect() {
        Dialect::Zeebe => Flags::java(letters),
        Dialect::Standard => Flags::xpath(letters).ok_or_else(|| {
            Refusal::Null("the flags of a pattern are i, m, q, s and x".to_owned())
        })?,
    };
    let result =
        Search::new(evaluator, source, flags, text).and_then(|search| run(evaluator, search));
    result.map_err(|error| {
        let pattern = shortened(source);
        match error {
            PatternError::Invalid(reason) => {
                Refusal::Null(format!("Invalid pattern '{pattern}': {reason}"))
            }
            PatternError::Stopped(failure) => Stop::new(*failure).into(),
            PatternError::Limit(limit) => Stop::new(Failure::Pattern {
                pattern: pattern.into(),
                limit,
            })
            .into(),
        }
    })
}

fn matches(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let flags = args.last_text_or(2, "")?;
    with_search(evaluator, args, &flags, |evaluator, mut search| {
        search.has_match(evaluator).map(Value::Boolean)
    })
}

fn replace(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (text, replacement) = (args.text(0)?, args.text(2)?);
    let flags = args.last_text_or(3, "")?;
    evaluator.charge_bytes(replacement.len())?;
    let replaced = with_search(evaluator, args, &flags, |evaluator, mut search| {
        let replacement = Replacement::parse(replacement, &search);
        let mut out = String::new();
        let mut end = 0;
        while let Some(found) = search.next_match(evaluator)? {
            out.push_str(&text[end..found.whole.start]);
            // As in Java, an invalid replacement only matters if there is a match.
            for piece in replacement.as_ref().map_err(Clone::clone)?.expand(&found) {
                evaluator.charge_bytes(piece.len() + BYTES_PER_FUEL)?;
                out.push_str(piece);
            }
            end = found.whole.end;
        }
        Ok(out + &text[end..])
    })?;
    Ok(Value::from(replaced))
}

fn split(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let text = args.text(0)?;
    let parts = with_search(evaluator, args, "", |evaluator, mut search| {
        let mut parts = Vec::new();
        let mut end = 0;
        while let Some(found) = search.next_match(evaluator)? {
            // As in Java, an empty match at the start produces no empty part.
            if found.whole.end > 0 || args.dialect() == Dialect::Standard {
                parts.push(Value::from(&text[end..found.whole.start]));
            }
            end = found.whole.end;
        }
        parts.push(Value::from(&text[end..]));
        Ok(parts)
    })?;
    Ok(evaluator.list(parts)?)
}

fn extract(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let text = args.text(0)?;
    let parts = with_search(evaluator, args, "", |evaluator, mut search| {
        let mut parts = Vec::new();
        while let Some(found) = search.next_match(evaluator)? {
            parts.push(Value::from(&text[found.whole]));
        }
        Ok(parts)
    })?;
    Ok(evaluator.list(parts)?)
}
