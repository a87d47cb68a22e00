//! Reads the audit entries of an abandoned timeline, for the partition that replaces it.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use skep_protocol::values::AuditEntry;
use skep_protocol::{Key, Position};
use skep_query::{AuditLogColumn, Column, Entity};

use super::{Cell, Changes, RowRef};
use crate::IndexError;

impl Changes {
    /// The next entries after the key `cursor` that were added after a position and that `present`
    /// lacks, marked as work of `timeline`. Advances the cursor; `None` at the end.
    pub fn audit_entries(
        &self,
        (after, timeline): (Position, u32),
        present: &Changes,
        cursor: &mut i64,
    ) -> Result<Option<Vec<AuditEntry>>, IndexError> {
        let table = self.rows_after(Entity::AuditLog, *cursor)?;
        let Some(last) = table.rows().last() else {
            return Ok(None);
        };
        let mut new = Vec::from_iter(table.rows().filter(|row| position(*row) > after.0));
        if let Some(first) = new.first() {
            let known = present.audit_identities(first.key() - 1, last.key())?;
            new.retain(|row| !known.contains(&identity(*row)));
        }
        *cursor = last.key();
        Ok(Some(new.iter().map(|row| entry(*row, timeline)).collect()))
    }

    /// Whether the next entries after a key are lost.
    pub fn is_audit_log_damaged(&self, cursor: i64) -> bool {
        let read = self.rows_after(Entity::AuditLog, cursor);
        read.is_err_and(|error| error.is_loss())
    }

    fn audit_identities(
        &self,
        mut after: i64,
        last: i64,
    ) -> Result<BTreeSet<(i64, Option<i64>)>, IndexError> {
        let mut found = BTreeSet::new();
        while after < last {
            let table = self.rows_after(Entity::AuditLog, after)?;
            found.extend(table.rows().map(identity));
            after = table.rows().last().map_or(last, RowRef::key);
        }
        Ok(found)
    }
}

/// Entries of different timelines can have the same key, but not the same time.
fn identity(row: RowRef<'_>) -> (i64, Option<i64>) {
    match row.get(AuditLogColumn::Timestamp) {
        Cell::Number(time) => (row.key(), Some(time)),
        _ => (row.key(), None),
    }
}

/// In an entry of release 0.3.0 or earlier, only the key has the position.
fn position(row: RowRef<'_>) -> i64 {
    match row.get(AuditLogColumn::Position) {
        Cell::Number(position) => position,
        _ => Key(row.key()).counter().cast_signed(),
    }
}

fn entry(row: RowRef<'_>, timeline: u32) -> AuditEntry {
    let schema = Entity::AuditLog.schema();
    let mut fields = Map::new();
    for (column, field) in (0..).zip(schema.fields).filter(|(_, it)| it.answered) {
        let value = match row.get(Column(column)) {
            Cell::Null => continue,
            Cell::Number(number) => Value::from(number),
            Cell::Text(text) => Value::from(text),
        };
        fields.insert(field.name.to_owned(), value);
    }
    let mark = schema.field(AuditLogColumn::AbandonedTimeline.into()).name;
    fields.entry(mark).or_insert(timeline.into());
    AuditEntry {
        key: row.key(),
        fields: Value::Object(fields).to_string(),
    }
}
