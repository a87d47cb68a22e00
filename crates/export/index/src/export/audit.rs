//! Reads the audit entries of an abandoned timeline, for the partition that replaces it.

use serde_json::{Map, Value};
use skep_protocol::values::AuditEntry;
use skep_protocol::{Key, Position};
use skep_query::{AuditLogColumn, Column, Entity};

use super::{Cell, Changes, RowRef};
use crate::IndexError;

impl Changes {
    /// The next entries after the key `cursor` that were added after a position, marked as work of
    /// `timeline`. Advances the cursor; `None` at the end.
    pub fn audit_entries(
        &self,
        (after, timeline): (Position, u32),
        cursor: &mut i64,
    ) -> Result<Option<Vec<AuditEntry>>, IndexError> {
        let table = self.rows_after(Entity::AuditLog, *cursor)?;
        let Some(last) = table.rows().last() else {
            return Ok(None);
        };
        *cursor = last.key();
        let later = table.rows().filter(|row| position(*row) > after.0);
        Ok(Some(later.map(|row| entry(row, timeline)).collect()))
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
