//! Entries that arrive complete: the actions of operators, and those from abandoned timelines.

use serde_json::{Map, Value};
use skep_protocol::values::AuditEntry;
use skep_query::{AuditLogColumn as Column, Entity, Kind, enums};

use super::{entry_key, insert};
use crate::fold::{Fold, Result};

/// Separates entries of different timelines that have the same key, which is possible for a restore
/// at feature level 5, or a rollback of volumes. It is less than the distance between key floors.
const COLLISION_STEP: i64 = 1 << 34;

/// Moves by that step after which an entry is still recognized.
const MOVES_MAX: i64 = 3;

/// Adds an entry, unless it is there.
pub(super) fn add(fold: &mut Fold, entry: &AuditEntry) -> Result<()> {
    let fields: Map<String, Value> = serde_json::from_str(&entry.fields).unwrap_or_default();
    let key = match entry.key {
        0 => entry_key(fold, fold.exported.position),
        key => free_key(fold, key, fields.get("timestamp").and_then(Value::as_i64))?,
    };
    let Some(key) = key else {
        return Ok(());
    };
    let (schema, mut row) = (Entity::AuditLog.schema(), insert(fold, key));
    for (name, value) in &fields {
        // A later release may have further fields.
        let Some(column) = schema.column(name).filter(|it| it.index() > 0) else {
            continue;
        };
        match (schema.field(column).kind, value) {
            (Kind::Choice(names), Value::String(name)) => {
                if let Some(index) = enums::index_of(names, name) {
                    row.set(column, index);
                }
            }
            (kind, Value::String(text)) if !kind.is_number() => _ = row.set_text(column, text),
            (kind, number)
                if kind.is_number()
                    && let Some(number) = number.as_i64() =>
            {
                row.set(column, number);
            }
            _ => {}
        }
    }
    Ok(())
}

/// The key for an entry of another timeline; `None` if it has been added before.
fn free_key(fold: &mut Fold, mut key: i64, time: Option<i64>) -> Result<Option<i64>> {
    // It may return from a timeline that had to move it.
    for earlier in (1..=MOVES_MAX).map(|moves| key - moves * COLLISION_STEP) {
        let known = (fold.rows).peek_number(Entity::AuditLog, earlier, Column::Timestamp.into())?;
        if known.is_some() && known == time {
            return Ok(None);
        }
    }
    loop {
        match (fold.rows).peek_number(Entity::AuditLog, key, Column::Timestamp.into())? {
            None => return Ok(Some(key)),
            known if known == time => return Ok(None),
            Some(_) => key += COLLISION_STEP,
        }
    }
}
