//! Decides which rows of a temporary index a replay sends.
//!
//! **Invariant**: an instance is sent in its final state or as it is at the end of the replay, so
//! that an interrupted replay leaves nothing active that has ended.

use std::collections::HashSet;

use skep_index::export::{Cell, Changes, Cursor, RowBatch, RowRef, RowTable, Since};
use skep_protocol::Position;
use skep_query::json::HIDDEN_VALUE;
use skep_query::{
    Column, DecisionInstanceColumn as Decision, Entity, Pattern, ProcessInstanceColumn,
    VariableColumn,
};

use crate::temporary::{Context, text};

/// One snapshot of a temporary index, on its way to the sink.
pub struct Window {
    pub rows: Changes,
    pub cursor: Cursor,
    /// What had ended at this position is left out,
    pub after: Position,
    /// and what had ended before this time.
    pub time: i64,
    /// Rows up to this position were made under the settings of the backup's time.
    pub base: Position,
    pub is_last: bool,
    /// The selected instances. They precede their other rows.
    pub instances: HashSet<i64>,
}

fn number(row: RowRef<'_>, column: impl Into<Column>) -> Option<i64> {
    match row.get(column) {
        Cell::Number(number) if number >= 0 => Some(number),
        _ => None,
    }
}

impl Window {
    /// The selected rows after the cursor, and the next cursor.
    pub fn portion(
        &mut self,
        context: &Context,
        deleted: &HashSet<i64>,
    ) -> Result<(RowBatch, Option<Cursor>), String> {
        let _work = skep_governor::work(skep_governor::Kind::Index);
        let since = Since {
            rows: Position::NONE,
            deletions: self.rows.position(),
        };
        let read = self
            .rows
            .portion(context.lineage.partition, since, self.cursor);
        let (all, cursor) = read.map_err(text)?;
        let patterns = context.settings.hidden_variables.iter();
        let hidden: Vec<_> = patterns.map(|one| Pattern::new(one)).collect();
        let mut batch = RowBatch::default();
        for table in &all.tables {
            let (entity, schema) = (table.entity, table.entity.schema());
            let instance = schema.column("processInstanceKey");
            let mut kept = RowTable::new(entity, table.estimate());
            for row in table.rows() {
                let instance = instance.and_then(|column| number(row, column));
                if self.selects(entity, row, instance, deleted) {
                    let columns = (0..schema.fields.len() - 1).map(|index| Column(index as u8));
                    let mut cells: Vec<_> = columns.map(|one| (one, row.get(one))).collect();
                    if row.position() <= self.base && !hidden.is_empty() {
                        cells.extend(masks(entity, row, &hidden));
                    }
                    kept.push(row.position(), &cells);
                }
                skep_governor::give_way();
            }
            if kept.rows().len() > 0 {
                batch.tables.push(kept);
            }
        }
        Ok((batch, cursor))
    }

    fn selects(
        &mut self,
        entity: Entity,
        row: RowRef<'_>,
        instance: Option<i64>,
        deleted: &HashSet<i64>,
    ) -> bool {
        let is_new = row.position() > self.after || self.after == Position(0);
        let is_due = |end: i64| is_new && end >= self.time;
        let is_deleted = |key: Option<i64>| key.is_some_and(|key| deleted.contains(&key));
        match (entity, instance) {
            _ if is_deleted(instance) => false,
            (Entity::DecisionInstance, _) if is_deleted(number(row, Decision::EvaluationKey)) => {
                false
            }
            (Entity::DecisionInstance, None) => {
                number(row, Decision::EvaluationDate).is_some_and(is_due)
            }
            (Entity::ProcessInstance, _) => {
                let is_selected =
                    number(row, ProcessInstanceColumn::EndDate).map_or(self.is_last, is_due);
                self.instances.extend(is_selected.then_some(row.key()));
                is_selected
            }
            (_, Some(instance)) => self.instances.contains(&instance),
            (_, None) => self.is_last,
        }
    }
}

/// Replacements for values that may have been hidden since the backup.
fn masks(entity: Entity, row: RowRef<'_>, hidden: &[Pattern]) -> Vec<(Column, Cell<'static>)> {
    let hides =
        |name| matches!(name, Cell::Text(name) if hidden.iter().any(|one| one.matches(name)));
    match entity {
        Entity::Variable if hides(row.get(VariableColumn::Name)) => vec![
            (VariableColumn::Value.into(), Cell::Text(HIDDEN_VALUE)),
            (VariableColumn::IsHidden.into(), Cell::Number(1)),
        ],
        // The row does not say which variables the decision has read.
        Entity::DecisionInstance => vec![
            (Decision::Result.into(), Cell::Text(HIDDEN_VALUE)),
            (Decision::EvaluatedInputs.into(), Cell::Null),
            (Decision::MatchedRules.into(), Cell::Null),
        ],
        _ => Vec::new(),
    }
}
