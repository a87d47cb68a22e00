//! The entities: one table of fields for each, in the order in which answers have them.

mod agents;
mod cluster;
mod decisions;
mod definitions;
mod instances;
mod listeners;
mod messages;
mod operations;
mod work;

pub use agents::*;
pub use cluster::*;
pub use decisions::*;
pub use definitions::*;
pub use instances::*;
pub use listeners::*;
pub use messages::*;
pub use operations::*;
pub use work::*;

use crate::{Column, Field, Schema};

/// Declares an entity: an enumeration of its columns, and its schema.
macro_rules! entity {
    ($(#[$doc:meta])* $columns:ident, $schema:ident = $entity:ident $name:literal {
        $( $column:ident = $field:expr ),+ $(,)?
    }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[repr(u8)]
        pub enum $columns {
            $( #[doc = concat!("The field `", stringify!($column), "`.")] $column ),+
        }

        impl From<$columns> for $crate::Column {
            fn from(column: $columns) -> $crate::Column {
                $crate::Column(column as u8)
            }
        }

        pub(crate) static $schema: $crate::Schema = $crate::Schema {
            entity: $crate::Entity::$entity,
            name: $name,
            fields: &[ $( $field ),+ ],
        };
    };
}
use entity;

macro_rules! entities {
    ($( $(#[$doc:meta])* $entity:ident = $schema:path ),+ $(,)?) => {
        /// A kind of thing that can be searched for.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum Entity { $( $(#[$doc])* $entity ),+ }

        impl Entity {
            /// All entities.
            pub const ALL: &'static [Entity] = &[ $( Entity::$entity ),+ ];

            /// Its fields.
            pub fn schema(self) -> &'static Schema {
                match self { $( Entity::$entity => &$schema ),+ }
            }
        }
    };
}

entities! {
    /// Process instances.
    ProcessInstance = instances::PROCESS_INSTANCE,
    /// Element instances, process instances among them.
    ElementInstance = instances::ELEMENT_INSTANCE,
    /// Sequence flows that process instances have taken.
    SequenceFlow = instances::SEQUENCE_FLOW,
    /// Variables with their last values.
    Variable = instances::VARIABLE,
    /// Earlier values of variables.
    VariableValue = instances::VARIABLE_VALUE,
    /// Incidents.
    Incident = work::INCIDENT,
    /// Jobs.
    Job = work::JOB,
    /// Failed attempts at jobs.
    JobAttempt = work::JOB_ATTEMPT,
    /// User tasks that the engine manages.
    UserTask = work::USER_TASK,
    /// What element instances wait for now.
    WaitState = work::WAIT_STATE,
    /// Subscriptions for messages.
    MessageSubscription = messages::MESSAGE_SUBSCRIPTION,
    /// Messages that were correlated.
    CorrelatedMessageSubscription = messages::CORRELATED_MESSAGE_SUBSCRIPTION,
    /// Process definitions.
    ProcessDefinition = definitions::PROCESS_DEFINITION,
    /// Decision definitions.
    DecisionDefinition = definitions::DECISION_DEFINITION,
    /// Decision requirements graphs.
    DecisionRequirements = definitions::DECISION_REQUIREMENTS,
    /// Forms.
    Form = definitions::FORM,
    /// Other deployed files.
    Resource = definitions::RESOURCE,
    /// Evaluated decisions.
    DecisionInstance = decisions::DECISION_INSTANCE,
    /// Batch operations.
    BatchOperation = operations::BATCH_OPERATION,
    /// Items of batch operations.
    BatchOperationItem = operations::BATCH_OPERATION_ITEM,
    /// Commands of persons and programs.
    AuditLog = operations::AUDIT_LOG,
    /// Variables of the cluster and of tenants.
    ClusterVariable = cluster::CLUSTER_VARIABLE,
    /// Listeners of all user tasks.
    GlobalTaskListener = listeners::GLOBAL_TASK_LISTENER,
    /// Elements that are marked as AI agents.
    AgentDefinition = agents::AGENT_DEFINITION,
    /// Runs of AI agents.
    AgentInstance = agents::AGENT_INSTANCE,
    /// Items of agents' conversations.
    AgentHistory = agents::AGENT_HISTORY,
    /// Deletions, for exporters. No API shows them.
    Tombstone = operations::TOMBSTONE,
    /// Pending timers.
    Timer = work::TIMER,
    /// Published messages.
    Message = messages::MESSAGE,
    /// Retry back-off policies and pauses of job types.
    RetryBackoff = work::RETRY_BACKOFF,
}

impl Entity {
    /// The entities that an index of feature level 3 lacks.
    pub const OF_WAITS: [Entity; 3] = [Entity::Timer, Entity::Message, Entity::RetryBackoff];

    /// The column of [`Field::STAMP`], if the entity has one.
    pub fn stamp(self) -> Option<Column> {
        let (last, others) = self.schema().fields.split_last()?;
        (last.name == Field::STAMP.name).then_some(Column(others.len() as u8))
    }

    /// The entity with this name.
    pub fn of_name(name: &str) -> Option<Entity> {
        let mut all = Entity::ALL.iter().copied();
        all.find(|entity| entity.schema().name == name)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn names_of_entities_and_fields_are_unique() {
        let mut entities = HashSet::new();
        for entity in Entity::ALL {
            let schema = entity.schema();
            assert_eq!(schema.entity, *entity);
            assert!(entities.insert(schema.name));
            let mut fields = HashSet::new();
            assert!(schema.fields.iter().all(|field| fields.insert(field.name)));
            assert!(schema.fields[0].kind.is_number(), "rows have numeric keys");
        }
    }
}
