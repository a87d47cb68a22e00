//! The table and the columns of each exported entity.
//!
//! **Invariant**: the migrations create exactly these columns, so a new field needs a migration.

use std::sync::LazyLock;

use skep_index::export::EXPORTED;
use skep_query::{Column, Entity, Field, Kind};

/// Fields of search results that version 1 of the schema lacks.
const WITHOUT_COLUMN: [&str; 5] = [
    "backoffEndTime",
    "formerProcessInstanceKey",
    "successorProcessInstanceKey",
    "rewindDate",
    "rewindState",
];

/// Fields that are exported although search results leave them out.
const UNLISTED: [&str; 9] = [
    "row",
    "resource",
    "isDeleted",
    "isLatestVersion",
    "elementInstanceScopeKey",
    "processDefinitionId",
    "decisionRequirementsKey",
    "evaluatedInputs",
    "matchedRules",
];

/// All tables of rows.
pub static TABLES: LazyLock<[Table; EXPORTED.len()]> = LazyLock::new(|| EXPORTED.map(Table::new));

/// The table of an entity.
pub struct Table {
    pub entity: Entity,
    pub name: String,
    /// The entity's columns, beginning with the key.
    pub columns: Vec<TableColumn>,
}

/// Where the rows of an entity are.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Shelf {
    Live,
    SetAside,
}

/// The column of a field.
pub struct TableColumn {
    pub name: String,
    pub source: Column,
    pub field: &'static Field,
}

impl Table {
    fn new(entity: Entity) -> Table {
        let fields = (0..).zip(entity.schema().fields);
        let fields = fields.filter(|(_, field)| field.answered || UNLISTED.contains(&field.name));
        let fields = fields.filter(|(_, field)| !WITHOUT_COLUMN.contains(&field.name));
        let columns = fields.map(|(index, field)| TableColumn {
            name: snake_case(if field.name == "row" {
                "rowKey"
            } else {
                field.name
            }),
            source: Column(index),
            field,
        });
        Table {
            entity,
            name: snake_case(&format!("{entity:?}")),
            columns: columns.collect(),
        }
    }

    /// The table of an exported entity.
    pub fn of(entity: Entity) -> &'static Table {
        let table = TABLES.iter().find(|table| table.entity == entity);
        table.expect("batches have only exported entities")
    }

    /// The name of the table that has its rows on a shelf.
    pub fn on(&self, shelf: Shelf) -> String {
        match shelf {
            Shelf::Live => self.name.clone(),
            Shelf::SetAside => format!("set_aside_{}", self.name),
        }
    }

    /// The columns that both shelves have.
    pub fn stored_columns(&self) -> Vec<&str> {
        let own = self.columns.iter().map(|column| &*column.name);
        own.chain(["position", "partition_id", "is_reduced"])
            .collect()
    }

    /// The column that identifies a row within its partition.
    pub fn key(&self) -> &str {
        &self.columns[0].name
    }

    /// The columns of the primary key.
    pub fn primary_key(&self) -> &str {
        match self.entity {
            Entity::DecisionInstance => "row_key, partition_id",
            _ => self.key(),
        }
    }

    /// Whether its rows can belong to a process instance.
    pub fn has_instance(&self) -> bool {
        self.entity.schema().column("processInstanceKey").is_some()
    }

    /// The condition for rows that have not ended, if its rows end.
    pub fn unfinished(&self) -> Option<&'static str> {
        match self.entity {
            Entity::ProcessInstance | Entity::ElementInstance => Some("end_date IS NULL"),
            Entity::Job => Some("end_time IS NULL"),
            Entity::Incident => Some("state <> 'RESOLVED'"),
            Entity::UserTask => Some("completion_date IS NULL"),
            _ => None,
        }
    }
}

impl TableColumn {
    /// Whether its type is `jsonb`. The search API returns two such fields as text.
    pub fn is_json(&self) -> bool {
        matches!(self.field.kind, Kind::Texts | Kind::Json)
            || matches!(self.field.name, "value" | "result")
    }

    /// Its type in SQL.
    pub fn sql_type(&self) -> &'static str {
        match self.field.kind {
            Kind::Key | Kind::Number => "bigint",
            Kind::Flag => "boolean",
            Kind::Instant => "timestamptz",
            _ if self.is_json() => "jsonb",
            _ => "text",
        }
    }
}

fn snake_case(name: &str) -> String {
    let mut converted = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !converted.is_empty() {
            converted.push('_');
        }
        converted.push(letter.to_ascii_lowercase());
    }
    converted
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migrations::MIGRATIONS;

    #[test]
    fn the_migrations_and_the_guide_have_every_column() {
        let guide = include_str!("../../../../docs/guides/postgresql.md");
        for table in &*TABLES {
            let start = format!("| `{}` |", table.name);
            let row = guide.lines().find(|line| line.starts_with(&start)).unwrap();
            let mut expected = format!("CREATE TABLE {} (\n", table.name);
            for column in &table.columns {
                expected += &format!("    {} {},\n", column.name, column.sql_type());
                assert!(
                    row.contains(&format!("`{}`", column.name)),
                    "{}",
                    column.name
                );
            }
            expected += "    position ";
            assert!(
                MIGRATIONS[0].contains(&expected),
                "add a migration for {expected}"
            );
        }
    }
}
