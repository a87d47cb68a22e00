//! Replicates rows to a database: `docs/internals/row-export.md`.

mod audit;
mod changes;
mod hold;
mod pass;
mod replicator;
mod sink;
mod table;

use skep_query::Entity;

pub use changes::{Changes, Cursor, Since};
pub(crate) use changes::{Coverage, NO_INSTANCE};
pub use hold::Hold;
pub use replicator::{History, Notes, ReplicationError, Replicator, Step};
pub use sink::{Checkpoint, Deletion, Resync, RowBatch, RowSink, SinkError};
pub use skep_exporter::{Epochs, Owner};
pub use table::{Cell, RowRef, RowTable};

/// The entities that are exported, in this order. Their last column is the position of the last
/// change.
pub const EXPORTED: [Entity; 10] = [
    Entity::ProcessDefinition,
    Entity::DecisionRequirements,
    Entity::DecisionDefinition,
    Entity::ProcessInstance,
    Entity::ElementInstance,
    Entity::Variable,
    Entity::Job,
    Entity::Incident,
    Entity::UserTask,
    Entity::DecisionInstance,
];
