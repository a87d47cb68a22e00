//! Turns the records of a partition into rows.
//!
//! **Invariants**
//! - The rows follow from the records and from nothing else: whoever goes back to earlier rows and
//!   reads the log again from there gets the same rows. So a [`Folder`] remembers only what it
//!   could read from the rows, and a new one continues the work of another.
//! - What hides a variable hides it in every entity.
//! - A record of a kind that is not listed in [`Folder::needs`] changes nothing, and is not even
//!   decoded.
//!
//! **Absent on purpose**: files, searches, the clock.

mod agents;
mod audit;
mod batches;
mod choices;
mod cluster_variables;
mod decisions;
mod definitions;
mod deletions;
mod documents;
mod hidden_messages;
mod incidents;
mod instances;
mod job_phases;
mod jobs;
mod json;
mod listeners;
mod messages;
mod model;
mod purge;
mod resources;
mod retry_backoffs;
mod rewinds;
mod subscriptions;
mod timers;
mod user_tasks;
mod variables;
mod versions;
mod waits;

use std::sync::Arc;

use rustc_hash::FxHashMap;
use skep_exporter::Exported;

use skep_protocol::{
    DocumentIntent, Intent, Key, Need, PartitionId, Position, Record, RecordType, RecordValue,
};
use skep_query::{
    Column, ElementInstanceColumn as Element, Entity, ProcessInstanceColumn as ProcessInstance,
    TombstoneColumn,
};

use crate::{IndexError, Row, Rows};
use definitions::{Definition, Definitions};
use hidden_messages::HiddenMessages;
pub use incidents::{add_causes, without_cause};
use skep_exporter::hidden::Hidden;

type Result<T> = std::result::Result<T, IndexError>;

/// Turns the records of a partition into rows.
#[derive(Debug)]
pub struct Folder {
    known: Known,
}

/// What a folder remembers, to read it less often from the rows.
#[derive(Debug)]
struct Known {
    hidden: Hidden,
    /// Read from the definitions when the first message needs it.
    hidden_messages: Option<HiddenMessages>,
    definitions: Definitions,
    /// Whether decision requirements graphs name a hidden variable.
    graphs: FxHashMap<i64, bool>,
    /// The process instance of the last record.
    instance: Option<Instance>,
    /// For texts that are put together.
    text: String,
}

/// What rows that belong to a process instance have from it.
#[derive(Debug, Clone, Copy)]
struct Instance {
    key: i64,
    root: i64,
    definition: Option<i64>,
}

impl Folder {
    /// Creates a folder. After going back to earlier rows, continue with a new one. The rows never
    /// contain values of variables whose names match a [pattern](skep_query::Pattern) of
    /// `hidden_variables`.
    pub fn new(hidden_variables: &[String]) -> Folder {
        Folder {
            known: Known {
                hidden: Hidden::new(hidden_variables),
                hidden_messages: None,
                definitions: Definitions::default(),
                graphs: FxHashMap::default(),
                instance: None,
                text: String::new(),
            },
        }
    }

    /// How much of records with this type and intent a folder needs.
    pub fn needs(record_type: RecordType, intent: Intent) -> Need {
        match record_type {
            _ if messages::needs(record_type, intent) => Need::All,
            RecordType::Event => event_needs(intent),
            RecordType::Command if matches!(intent, Intent::HistoryDeletion(_)) => Need::All,
            RecordType::Command => audit::needs_command(intent),
            RecordType::CommandRejection => audit::needs_rejection(intent),
        }
    }

    /// Changes the rows as the record says. Records come in the order of the log.
    ///
    /// # Errors
    /// If rows cannot be read.
    pub fn apply(&mut self, rows: &mut Rows, exported: &Exported<'_>) -> Result<()> {
        let Record { intent, .. } = *exported.record;
        let is_event = exported.record.record_type == RecordType::Event;
        let fold = &mut Fold {
            rows,
            known: &mut self.known,
            exported,
        };
        if is_event {
            event(fold, intent, &exported.record.value)?;
        }
        if exported.record.record_type == RecordType::Command
            && let RecordValue::HistoryDeletion(value) = &exported.record.value
        {
            deletions::command(fold, value);
            return Ok(());
        }
        wait_record(fold)?;
        audit::record(fold)
    }

    /// Like [`Folder::seed`], but changes only timers, messages, back-off policies and job phases.
    pub(crate) fn backfill(&mut self, rows: &mut Rows, exported: &Exported<'_>) -> Result<()> {
        let known = &mut self.known;
        wait_record(&mut Fold {
            rows,
            known,
            exported,
        })
    }

    /// Adds something that already exists, as the event of its creation describes it. The time of
    /// the record stands for all dates that the state does not have; its position means nothing.
    ///
    /// # Errors
    /// If rows cannot be read.
    pub fn seed(&mut self, rows: &mut Rows, exported: &Exported<'_>) -> Result<()> {
        let exported = Exported {
            position: Position::NONE,
            ..*exported
        };
        self.apply(rows, &exported)
    }
}

/// A record that changes rows.
struct Fold<'a, 'r> {
    rows: &'a mut Rows,
    known: &'a mut Known,
    exported: &'a Exported<'r>,
}

impl Fold<'_, '_> {
    /// The key of the record.
    fn key(&self) -> i64 {
        self.exported.record.key.0
    }

    /// When the record was written.
    fn time(&self) -> i64 {
        self.exported.timestamp
    }

    /// A key for a row about the record itself, unique in the cluster; `None` for what was seeded,
    /// of which no history is known.
    fn row_key(&self) -> Option<i64> {
        row_key(self.exported.partition, self.exported.position)
    }

    /// Notes for exporters that the record deletes the rows with a key, or all rows.
    fn tombstone(&mut self, of: Option<(TombstoneColumn, i64)>) {
        let (key, time) = (self.exported.position.0, self.time());
        let mut row = self.rows.insert(Entity::Tombstone, key);
        row.set(TombstoneColumn::Timestamp, time);
        if let Some((column, key)) = of {
            row.set(column, key);
        }
    }

    fn definition(&mut self, key: i64) -> Result<Arc<Definition>> {
        self.known.definitions.get(self.rows, key)
    }

    /// Whether the result of an expression is not shown.
    fn hides(&self, expression: Option<&str>) -> bool {
        expression.is_some_and(|expression| self.known.hidden.hides_any_in(expression))
    }

    /// The process instance of an element instance, which can be the process instance itself.
    fn process_instance_of(&mut self, element_instance: i64) -> Result<i64> {
        let row = self.rows.get(Entity::ElementInstance, element_instance)?;
        let instance = row.and_then(|row| row.number(Element::ProcessInstanceKey));
        Ok(instance.unwrap_or(element_instance))
    }

    /// The business id of a process instance; empty if it has none.
    fn business_id(&mut self, process_instance: i64) -> Result<String> {
        let row = self.rows.get(Entity::ProcessInstance, process_instance)?;
        let id = row.and_then(|row| row.text(ProcessInstance::BusinessId));
        Ok(id.unwrap_or_default())
    }

    /// The process instance with this key. Variables of an instance are created before it: it is
    /// taken for a root until it says otherwise.
    fn instance(&mut self, key: i64) -> Result<Instance> {
        if let Some(known) = self.known.instance.filter(|known| known.key == key) {
            return Ok(known);
        }
        let Some(row) = self.rows.get(Entity::ProcessInstance, key)? else {
            return Ok(Instance {
                key,
                root: key,
                definition: None,
            });
        };
        let found = Instance {
            key,
            root: row
                .number(ProcessInstance::RootProcessInstanceKey)
                .unwrap_or(key),
            definition: row.number(ProcessInstance::DefinitionKey),
        };
        self.known.instance = Some(found);
        Ok(found)
    }
}

/// The row with this key, which is added if there is none.
fn get_or_insert(rows: &mut Rows, entity: Entity, key: i64) -> Result<Row<'_>> {
    if rows.get(entity, key)?.is_none() {
        return Ok(rows.insert(entity, key));
    }
    let row = rows.get(entity, key)?;
    Ok(row.expect("there was one a moment ago"))
}

/// Sets a text; an empty one stands for no value.
fn set_or_clear(row: &mut Row<'_>, column: impl Into<Column>, text: &str) {
    match text {
        "" => row.clear(column),
        text => row.set_text(column, text),
    };
}

/// The key of a row about the record at a position.
fn row_key(partition: PartitionId, position: Position) -> Option<i64> {
    let counter = u64::try_from(position.0).ok()?;
    Some(Key::new(partition, counter).0)
}

/// Events that change rows.
fn event_needs(intent: Intent) -> Need {
    match intent {
        Intent::ProcessInstance(intent) => instances::needs(intent),
        Intent::Job(intent) => jobs::needs(intent),
        Intent::JobBatch(_) => Need::Activation,
        Intent::Message(_) => Need::Header,
        Intent::Document(DocumentIntent::Deleted | DocumentIntent::Expired) => Need::All,
        Intent::Incident(intent) => incidents::needs(intent),
        Intent::Timer(intent) => subscriptions::needs_timer(intent),
        Intent::ProcessMessageSubscription(intent) => subscriptions::needs_message(intent),
        Intent::Process(_)
        | Intent::Decision(_)
        | Intent::DecisionRequirements(_)
        | Intent::Form(_)
        | Intent::Resource(_)
        | Intent::ProcessInstanceBusinessId(_)
        | Intent::ProcessInstanceRewind(_)
        | Intent::Variable(_)
        | Intent::UserTask(_)
        | Intent::MessageStartEventSubscription(_)
        | Intent::SignalSubscription(_)
        | Intent::ConditionalSubscription(_)
        | Intent::DecisionEvaluation(_)
        | Intent::BatchOperationCreation(_)
        | Intent::BatchOperationChunk(_)
        | Intent::BatchOperationExecution(_)
        | Intent::BatchOperationPartitionLifecycle(_)
        | Intent::BatchOperationLifecycleManagement(_)
        | Intent::Purge(_)
        | Intent::HistoryDeletion(_)
        | Intent::AgentInstance(_)
        | Intent::AgentHistory(_)
        | Intent::ClusterVariable(_)
        | Intent::JobPause(_)
        | Intent::RetryBackoff(_)
        | Intent::TimerUpdate(_)
        | Intent::GlobalListener(_) => Need::All,
        other => audit::needs_event(other),
    }
}

// Each value type with its function: a list that may be long.
fn event(fold: &mut Fold, intent: Intent, value: &RecordValue) -> Result<()> {
    match (intent, value) {
        (Intent::ProcessInstance(intent), RecordValue::ProcessInstance(value)) => {
            instances::event(fold, intent, value)
        }
        (Intent::Variable(intent), RecordValue::Variable(value)) => {
            variables::event(fold, intent, value)
        }
        (Intent::Job(intent), RecordValue::Job(value)) => jobs::event(fold, intent, value),
        (Intent::JobBatch(_), RecordValue::JobBatch(value)) => jobs::activated(fold, value),
        (Intent::Incident(intent), RecordValue::Incident(value)) => {
            incidents::event(fold, intent, value)
        }
        (Intent::UserTask(intent), RecordValue::UserTask(value)) => {
            user_tasks::event(fold, intent, value)
        }
        (
            Intent::ProcessMessageSubscription(intent),
            RecordValue::ProcessMessageSubscription(value),
        ) => subscriptions::message(fold, intent, value),
        (
            Intent::MessageStartEventSubscription(intent),
            RecordValue::MessageStartEventSubscription(value),
        ) => subscriptions::message_start(fold, intent, value),
        (Intent::Timer(intent), RecordValue::Timer(value)) => {
            subscriptions::timer(fold, intent, value)
        }
        (Intent::SignalSubscription(intent), RecordValue::SignalSubscription(value)) => {
            subscriptions::signal(fold, intent, value)
        }
        (Intent::ConditionalSubscription(intent), RecordValue::ConditionalSubscription(value)) => {
            subscriptions::condition(fold, intent, value)
        }
        (Intent::DecisionEvaluation(_), RecordValue::DecisionEvaluation(value)) => {
            decisions::evaluated(fold, value)
        }
        (Intent::Process(intent), RecordValue::Process(value)) => {
            resources::process(fold, intent, value)
        }
        (Intent::Decision(intent), RecordValue::Decision(value)) => {
            resources::decision(fold, intent, value)
        }
        (Intent::DecisionRequirements(intent), RecordValue::DecisionRequirements(value)) => {
            resources::requirements(fold, intent, value)
        }
        (Intent::Purge(intent), _) => purge::event(fold, intent),
        (Intent::Form(intent), RecordValue::Form(value)) => resources::form(fold, intent, value),
        (_, RecordValue::ProcessInstanceBusinessId(value)) => instances::named(fold, value),
        (Intent::Resource(intent), RecordValue::Resource(value)) => {
            resources::plain(fold, intent, value)
        }
        (Intent::ClusterVariable(intent), RecordValue::ClusterVariable(value)) => {
            cluster_variables::event(fold, intent, value)
        }
        (_, RecordValue::HistoryDeletion(value)) => deletions::event(fold, value),
        (Intent::Document(intent), RecordValue::Document(value)) => {
            documents::event(fold, intent, value)
        }
        (Intent::GlobalListener(intent), RecordValue::GlobalListener(value)) => {
            listeners::event(fold, intent, value)
        }
        (Intent::AgentInstance(intent), RecordValue::AgentInstance(value)) => {
            agents::instance(fold, intent, value)
        }
        (Intent::AgentHistory(intent), RecordValue::AgentHistory(value)) => {
            agents::history(fold, intent, value)
        }
        _ => batch_event(fold, intent, value),
    }
}

/// The folds that a backfill shares. Each tolerates rows that are ahead of its record.
fn wait_record(fold: &mut Fold) -> Result<()> {
    let record = fold.exported.record;
    messages::record(fold)?;
    match (record.intent, &record.value) {
        _ if record.record_type != RecordType::Event => Ok(()),
        (Intent::Timer(intent), RecordValue::Timer(value)) => timers::event(fold, intent, value),
        (Intent::RetryBackoff(intent), RecordValue::RetryBackoff(value)) => {
            retry_backoffs::event(fold, intent, value)
        }
        (Intent::JobPause(intent), RecordValue::JobPause(value)) => {
            retry_backoffs::pause_event(fold, intent, value)
        }
        _ => job_phases::event(fold),
    }
}

fn batch_event(fold: &mut Fold, intent: Intent, value: &RecordValue) -> Result<()> {
    match (intent, value) {
        (_, RecordValue::ProcessInstanceRewind(value)) => rewinds::event(fold, value),
        (_, RecordValue::BatchOperationCreation(value)) => batches::created(fold, value),
        (_, RecordValue::BatchOperationChunk(value)) => batches::found(fold, value),
        (_, RecordValue::BatchOperationExecution(value)) => batches::executed(fold, value),
        (
            Intent::BatchOperationPartitionLifecycle(intent),
            RecordValue::BatchOperationPartitionLifecycle(value),
        ) => batches::progress(fold, intent, value),
        (
            Intent::BatchOperationLifecycleManagement(intent),
            RecordValue::BatchOperationLifecycleManagement(value),
        ) => batches::lifecycle(fold, intent, value),
        _ => Ok(()),
    }
}
