//! Functions for lists: creating, searching, splitting.

use std::collections::BTreeSet;

use super::{Answer, Args, Builtin, Refusal, Signature, fixed, function, optional, variadic};
use crate::dialect::Dialect;
use crate::eval::Evaluator;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Builtin] = &[
    function("list contains", &[fixed(&["list", "element"], contains)]),
    function("count", &[fixed(&["list"], count)]),
    function(
        "append",
        &[
            Signature {
                by_position: true,
                ..variadic(&["list", "items"], append)
            },
            fixed(&["list", "items"], append_all),
            variadic(&["list", "item"], append),
        ],
    ),
    function(
        "concatenate",
        &[
            variadic(&["lists"], concatenate),
            variadic(&["list"], concatenate),
        ],
    ),
    function(
        "insert before",
        &[fixed(&["list", "position", "newItem"], insert_before)],
    ),
    function("remove", &[fixed(&["list", "position"], remove)]),
    function(
        "list replace",
        &[
            fixed(&["list", "position", "newItem"], replace),
            fixed(&["list", "match", "newItem"], replace),
        ],
    ),
    function("reverse", &[fixed(&["list"], reverse)]),
    function(
        "sublist",
        &[
            optional(&["list", "start position", "length"], 2, sublist),
            optional(&["list", "start", "length"], 2, sublist),
        ],
    ),
    function("index of", &[fixed(&["list", "match"], index_of)]),
    function(
        "union",
        &[variadic(&["lists"], union), variadic(&["list"], union)],
    ),
    function("distinct values", &[fixed(&["list"], distinct_values)]),
    function("duplicate values", &[fixed(&["list"], duplicate_values)]),
    function("flatten", &[fixed(&["list"], flatten)]),
    function("partition", &[fixed(&["list", "size"], partition)]),
];

/// Charges the fuel for comparing one value with each item.
fn charge_search(evaluator: &mut Evaluator<'_>, items: &[Value], sought: &Value) -> Answer<()> {
    let each = 1 + sought.bytes() / 16;
    Ok(evaluator.charge((items.len() as u64).saturating_mul(each))?)
}

fn contains(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (items, element) = (args.list(0)?, args.value(1));
    for item in items {
        charge_search(evaluator, std::slice::from_ref(item), element)?;
        if evaluator.dialect.finds(item, element) {
            return Ok(Value::Boolean(true));
        }
    }
    Ok(Value::Boolean(false))
}

fn count(_: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    Ok(Value::from(args.list(0)?.len() as i64))
}

fn append(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let list = args.list(0)?;
    let added = args.all().get(1..).unwrap_or(&[]);
    evaluator.charge_elements(list.len() + added.len())?;
    let mut items = Vec::with_capacity(list.len() + added.len());
    items.extend_from_slice(list);
    items.extend_from_slice(added);
    Ok(Value::list(items)?)
}

/// The added items are in one list, as in a call with named arguments.
fn append_all(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (list, added) = (args.list(0)?, args.list(1)?);
    evaluator.charge_elements(list.len() + added.len())?;
    Ok(Value::list([list, added].concat())?)
}

/// The items of all lists. In Zeebe, the lists may be inside one list, and a value that is not a
/// list counts as an item.
fn concatenated(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer<Vec<Value>> {
    let mut items = Vec::new();
    if evaluator.dialect == Dialect::Zeebe {
        for part in args.items(0)? {
            let part = part.as_list().unwrap_or(std::slice::from_ref(part));
            evaluator.charge_elements(part.len().max(1))?;
            items.extend_from_slice(part);
        }
        return Ok(items);
    }
    for at in 0..args.all().len() {
        let list = args.list(at)?;
        evaluator.charge_elements(list.len())?;
        items.extend_from_slice(list);
    }
    Ok(items)
}

fn concatenate(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let items = concatenated(evaluator, args)?;
    Ok(Value::list(items)?)
}

/// The index of a position in Zeebe: positions outside of the list are moved to its beginning or
/// end.
fn within(position: i64, length: usize) -> Answer<usize> {
    Ok(offset(position, length)?.clamp(0, length as i64) as usize)
}

/// The index of a position, which may lie outside of the list. Negative ones count from the end.
fn offset(position: i64, length: usize) -> Answer<i64> {
    match position {
        0 => Err(out_of_list(position, length)),
        1.. => Ok(position - 1),
        _ => Ok((length as i64).saturating_add(position)),
    }
}

fn out_of_list(position: i64, length: usize) -> Refusal {
    Refusal::Null(format!(
        "position {position} is outside a list of {length} items"
    ))
}

/// The index of a position, which counts from 1, or from the end if it is negative.
fn index(position: i64, length: usize) -> Answer<usize> {
    let from_start = match position {
        0 => None,
        1.. => usize::try_from(position - 1).ok(),
        _ => length.checked_add_signed(position as isize),
    };
    from_start
        .filter(|at| *at < length)
        .ok_or_else(|| out_of_list(position, length))
}

/// A copy of the list that may be changed.
fn copy(evaluator: &mut Evaluator<'_>, args: &Args<'_>) -> Answer<Vec<Value>> {
    let list = args.list(0)?;
    evaluator.charge_elements(list.len())?;
    Ok(list.to_vec())
}

fn insert_before(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let mut items = copy(evaluator, &args)?;
    let at = match evaluator.dialect {
        Dialect::Zeebe => within(args.integer(1)?, items.len())?,
        Dialect::Standard => index(args.integer(1)?, items.len())?,
    };
    items.insert(at, args.value(2).clone());
    Ok(Value::list(items)?)
}

fn remove(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let mut items = copy(evaluator, &args)?;
    let position = args.integer(1)?;
    match index(position, items.len()) {
        Ok(at) => {
            items.remove(at);
        }
        // There is nothing to remove.
        Err(_) if evaluator.dialect == Dialect::Zeebe && position != 0 => {}
        Err(refusal) => return Err(refusal),
    }
    Ok(Value::list(items)?)
}

/// Replaces the item at a position, or all items for which a function of (item, new item) returns
/// true.
fn replace(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let mut items = copy(evaluator, &args)?;
    let new = args.value(2);
    if let Value::Function(matches) = args.value(1) {
        for item in &mut items {
            match evaluator.invoke(matches, vec![item.clone(), new.clone()])? {
                Value::Boolean(true) => *item = new.clone(),
                Value::Boolean(false) => {}
                other => {
                    let found = other.type_name();
                    return Err(Refusal::Null(format!(
                        "match expects a BOOLEAN, found a {found}"
                    )));
                }
            }
        }
    } else {
        let at = index(args.integer(1)?, items.len())?;
        items[at] = new.clone();
    }
    Ok(Value::list(items)?)
}

fn reverse(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let mut items = copy(evaluator, &args)?;
    items.reverse();
    Ok(Value::list(items)?)
}

fn sublist(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let list = args.list(0)?;
    let position = args.integer(1)?;
    if evaluator.dialect == Dialect::Zeebe {
        return sublist_as_zeebe(evaluator, &args, position);
    }
    let start = index(position, list.len())?;
    let rest = &list[start..];
    let taken = if args.all().len() < 3 {
        rest
    } else {
        let length = usize::try_from(args.integer(2)?).ok();
        let taken = length.and_then(|length| rest.get(..length));
        taken.ok_or_else(|| Refusal::Null("the length is more than the list has".to_owned()))?
    };
    Ok(evaluator.list(taken.to_vec())?)
}

/// The part of the requested positions that exists, which may be empty.
fn sublist_as_zeebe(evaluator: &mut Evaluator<'_>, args: &Args<'_>, position: i64) -> Answer {
    let list = args.list(0)?;
    let end = i64::try_from(list.len()).unwrap_or(i64::MAX);
    let start = offset(position, list.len())?;
    let until = if args.all().len() < 3 {
        end
    } else {
        start.saturating_add(args.integer(2)?)
    };
    let [start, until] = [start, until].map(|at| at.clamp(0, end) as usize);
    let part = list.get(start..until).unwrap_or(&[]);
    Ok(evaluator.list(part.to_vec())?)
}

fn index_of(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (items, sought) = (args.list(0)?, args.value(1));
    charge_search(evaluator, items, sought)?;
    let found = items
        .iter()
        .enumerate()
        .filter(|(_, item)| evaluator.dialect.equal(item, sought) == Some(true));
    let positions = found.map(|(at, _)| Value::from(at as i64 + 1)).collect();
    Ok(evaluator.list(positions)?)
}

/// The items without later duplicates, and the items that have such duplicates.
fn distinct(evaluator: &mut Evaluator<'_>, items: &[Value]) -> Answer<(Vec<Value>, Vec<Value>)> {
    let mut distinct: Vec<Value> = Vec::new();
    let mut repeated: Vec<bool> = Vec::new();
    // The hash and the position of each distinct item.
    let mut seen = BTreeSet::new();
    let dialect = evaluator.dialect;
    'items: for item in items {
        let steps = 4 + item.bytes() / 8;
        evaluator.charge(steps)?;
        let hash = dialect.hash(item);
        for &(_, at) in seen.range((hash, 0)..(hash, usize::MAX)) {
            evaluator.charge(steps)?;
            if dialect.equal(&distinct[at], item) == Some(true) {
                repeated[at] = true;
                continue 'items;
            }
        }
        // Functions and ranges do not even equal themselves in Zeebe.
        if dialect.equal(item, item) == Some(true) {
            seen.insert((hash, distinct.len()));
        }
        evaluator.charge_elements(1)?;
        distinct.push(item.clone());
        repeated.push(false);
    }
    let duplicates = distinct
        .iter()
        .zip(&repeated)
        .filter(|(_, repeated)| **repeated)
        .map(|(v, _)| v.clone());
    let duplicates = duplicates.collect();
    Ok((distinct, duplicates))
}

fn distinct_values(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (distinct, _) = distinct(evaluator, args.list(0)?)?;
    Ok(Value::list(distinct)?)
}

fn duplicate_values(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let (_, duplicates) = distinct(evaluator, args.list(0)?)?;
    Ok(Value::list(duplicates)?)
}

fn union(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let items = concatenated(evaluator, args)?;
    let (distinct, _) = distinct(evaluator, &items)?;
    Ok(Value::list(distinct)?)
}

/// Uses an explicit stack with the rest of each list, so that deeply nested lists cause no
/// recursion.
fn flatten(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let mut flat = Vec::new();
    let mut open = vec![args.list(0)?.iter()];
    while let Some(items) = open.last_mut() {
        evaluator.charge_elements(1)?;
        match items.next() {
            None => {
                open.pop();
            }
            Some(Value::List(inner)) => open.push(inner.items().iter()),
            Some(item) => flat.push(item.clone()),
        }
    }
    Ok(Value::list(flat)?)
}

fn partition(evaluator: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    let items = args.list(0)?;
    let size = usize::try_from(args.integer(1)?).unwrap_or(0);
    if size == 0 {
        return Err(Refusal::Null("the size of a part is at least 1".to_owned()));
    }
    let mut parts = Vec::new();
    for part in items.chunks(size) {
        parts.push(evaluator.list(part.to_vec())?);
    }
    Ok(evaluator.list(parts)?)
}
