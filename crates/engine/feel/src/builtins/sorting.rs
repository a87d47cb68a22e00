//! `sort`, with an optional comparison function.

use super::{Answer, Args, Builtin, Refusal, function, optional};
use crate::dialect::Dialect;
use crate::error::Failure;
use crate::eval::Evaluator;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Builtin] = &[function(
    "sort",
    &[optional(&["list", "precedes"], 1, sort)],
)];

/// The sort is stable. Without a function, the natural order of the items is used.
fn sort(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let list = args.list(0)?;
    evaluator.charge_elements(list.len())?;
    if args.all().len() < 2 {
        return natural(evaluator, list.to_vec());
    }
    let precedes = args.function(1)?;
    // An own merge sort, because the comparison may fail, and an inconsistent one must not cause a
    // panic.
    let mut runs: Vec<Vec<Value>> = list.iter().map(|item| vec![item.clone()]).collect();
    while runs.len() > 1 {
        let mut merged = Vec::with_capacity(runs.len().div_ceil(2));
        let mut pairs = runs.into_iter();
        while let Some(first) = pairs.next() {
            merged.push(match pairs.next() {
                Some(second) => merge(first, second, |a, b| {
                    let pair = vec![a.clone(), b.clone()];
                    let result = evaluator.attempt(Failure::is_of_a_function, |evaluator| {
                        evaluator.invoke(precedes, pair)
                    })?;
                    match result.and_then(|result| result.as_bool()) {
                        None if evaluator.dialect == Dialect::Zeebe => Err(undecided()),
                        precedes => Ok(precedes == Some(true)),
                    }
                })?,
                None => first,
            });
        }
        runs = merged;
    }
    Ok(Value::list(runs.pop().unwrap_or_default())?)
}

fn undecided() -> Refusal {
    Refusal::Null("what says which item precedes another must be a BOOLEAN".to_owned())
}

fn natural(evaluator: &mut Evaluator<'_>, mut items: Vec<Value>) -> Answer {
    let comparable = items
        .windows(2)
        .all(|pair| evaluator.dialect.order(&pair[0], &pair[1]).is_some());
    if !comparable {
        return Err(Refusal::Null("the items have no order".to_owned()));
    }
    let depth = u64::from(items.len().checked_ilog2().unwrap_or(0));
    let walk = items.iter().map(|item| 1 + item.bytes() / 64).sum::<u64>();
    evaluator.charge(walk.saturating_mul(depth))?;
    let dialect = evaluator.dialect;
    items.sort_by(|a, b| dialect.order(a, b).unwrap_or(std::cmp::Ordering::Equal));
    Ok(Value::list(items)?)
}

/// Takes an item from `second` only if it precedes the head of `first`.
fn merge(
    first: Vec<Value>,
    second: Vec<Value>,
    mut precedes: impl FnMut(&Value, &Value) -> Answer<bool>,
) -> Answer<Vec<Value>> {
    let mut merged = Vec::with_capacity(first.len() + second.len());
    let mut first = first.into_iter().peekable();
    let mut second = second.into_iter().peekable();
    while let (Some(a), Some(b)) = (first.peek(), second.peek()) {
        let next = if precedes(b, a)? {
            second.next()
        } else {
            first.next()
        };
        merged.extend(next);
    }
    merged.extend(first);
    merged.extend(second);
    Ok(merged)
}
