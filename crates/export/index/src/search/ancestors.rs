//! Transitive relations, such as "called by a matching instance, at any depth". They are replaced by
//! lists of keys before a scan starts.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Instant;

use skep_query::{Condition, Entity, Relation, Test, Value};

use super::aggregate::aggregate;
use super::condition::{column, entity};
use super::scan::Scan;
use crate::IndexError;
use crate::snapshot::Snapshot;

/// An equivalent condition without transitive relations.
pub fn expand<'c>(
    snapshot: &Snapshot,
    condition: &'c Condition,
    until: Instant,
) -> Result<Cow<'c, Condition>, IndexError> {
    if !has_transitive(condition) {
        return Ok(Cow::Borrowed(condition));
    }
    let one = |inner| expand(snapshot, inner, until).map(Cow::into_owned);
    let each = |all: &'c [Condition]| all.iter().map(one).collect::<Result<_, _>>();
    Ok(Cow::Owned(match condition {
        Condition::All(all) => Condition::All(each(all)?),
        Condition::Any(any) => Condition::Any(each(any)?),
        Condition::Not(inner) => !one(inner)?,
        Condition::Related(relation, inner) if relation.transitive => {
            descendants(snapshot, relation, one(inner)?, until)?
        }
        Condition::Related(relation, inner) => {
            Condition::Related(relation.clone(), Box::new(one(inner)?))
        }
        Condition::Field(..) => condition.clone(),
    }))
}

fn has_transitive(condition: &Condition) -> bool {
    match condition {
        Condition::All(all) | Condition::Any(all) => all.iter().any(has_transitive),
        Condition::Not(inner) => has_transitive(inner),
        Condition::Related(relation, inner) => relation.transitive || has_transitive(inner),
        Condition::Field(..) => false,
    }
}

/// Finds the descendants of the matching rows, with one scan for each level.
fn descendants(
    snapshot: &Snapshot,
    relation: &Relation,
    ancestors: Condition,
    until: Instant,
) -> Result<Condition, IndexError> {
    let (entity, parent, key) = (entity(&relation.entity)?, &relation.ours, &relation.theirs);
    let children = Condition::Related(Relation::new(entity, parent, key), Box::new(ancestors));
    // Blocks without any child are skipped unread.
    let mut level = Condition::Field(parent.clone(), Test::Exists).and(children);
    let mut found = BTreeSet::new();
    loop {
        let keys = numbers(snapshot, entity, &level, [key], until)?.into_iter();
        let new = keys.flatten().filter(|key| found.insert(*key));
        let new: Vec<Value> = new.map(Value::Number).collect();
        if new.is_empty() {
            let keys = found.into_iter().map(Value::Number).collect();
            return Ok(Condition::Field(key.clone(), Test::OneOf(keys)));
        }
        level = Condition::Field(parent.clone(), Test::OneOf(new));
    }
}

/// Reads numeric fields of all matching rows.
pub fn numbers<const N: usize>(
    snapshot: &Snapshot,
    entity: Entity,
    condition: &Condition,
    fields: [&str; N],
    until: Instant,
) -> Result<Vec<[i64; N]>, IndexError> {
    let (scan, node) = Scan::new(snapshot, entity, condition, until)?;
    let mut found = Vec::new();
    aggregate(
        &scan,
        entity,
        &node,
        |partial: &mut Vec<[i64; N]>, source, rows| {
            let columns = fields.map(|field| source.values(column(entity.schema(), field)?));
            let columns = columns.into_iter().collect::<Result<Vec<_>, _>>()?;
            let read = |row| std::array::from_fn::<_, N, _>(|index| columns[index].get(row));
            partial.extend(rows.rows().map(read));
            Ok(())
        },
        |partial, _| {
            found.extend(partial);
            Ok(())
        },
    )?;
    Ok(found)
}
