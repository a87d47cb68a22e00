//! Dry runs: what a command would do.
//!
//! The command is evaluated as always, in a transaction that the caller drops. The [`Preview`]
//! follows from its records.
//!
//! **Invariants**
//! - Nothing of a dry run stays in the engine's memory, apart from compiled definitions that are in
//!   the state.
//! - Only decisions and commands that repair process instances can be tried. If one brings
//!   definitions with it, they are forgotten with the dropped transaction.

mod joins;
mod preview;

use prost::Message;
use skep_protocol::preview::{Backlog, Preview};
use skep_protocol::values::{BatchOperationType, DecisionEvaluation};
use skep_protocol::{
    BatchOperationCreationIntent, Command, DecisionEvaluationIntent, IncidentIntent, Intent, Key,
    ProcessInstanceCreationIntent, ProcessInstanceIntent, ProcessInstanceMigrationIntent,
    ProcessInstanceModificationIntent, RecordValue, Rejection, RequestId, VariableDocumentIntent,
};
use skep_state::{StateError, Txn};

use super::{Engine, Failure, Input, Watched, accept, evaluate, unknown};
use crate::access::{self, Refusal};
use crate::behaviours::{banned, deployed_versions};
use crate::past::PastInstance;
use crate::processing::Processing;
use crate::processors::{batch_operation_execution, identity};
use crate::remembered::Remembered;
use crate::subject::{Subject, Unwatched};
use crate::tables::{channels, message_queues, messages};
use crate::{Context, EngineConfig};

/// What a command would do, or why it would be rejected.
pub type Tried = Result<Preview, Rejection>;

/// The request of a dry run: no client has this one.
const NOBODY: RequestId = RequestId {
    gateway: 0,
    request: 0,
};

impl Engine {
    /// Evaluates a client's command like [`Engine::process`], to say what it would do. The caller
    /// must drop the transaction.
    ///
    /// The creation of a batch operation stands for what the operation does to one item, whose key
    /// the command has. A COMMAND_DISTRIBUTION command asks how far the other partitions have applied
    /// the commands of this one. A signal is only checked against the rights of its sender.
    /// A MESSAGE_SUBSCRIPTION command asks whether the message with its key is still queued, and a
    /// MESSAGE command whether its id is free. A RESOURCE command lists the deployments before the
    /// one that it names.
    ///
    /// # Errors
    /// If the state cannot be read. The caller must stop the replica.
    pub fn dry_run(
        &mut self,
        command: Command,
        txn: &mut dyn Txn,
        context: &Context,
    ) -> Result<Tried, StateError> {
        if let Some(found) = look_up(&command, txn, context)? {
            return Ok(found);
        }
        let is_signal = matches!(command.value, RecordValue::Signal(_));
        let is_decision = command.intent == DecisionEvaluationIntent::Evaluate.into();
        if !is_signal && !is_decision && !is_repair(&command) {
            return Ok(Err(unsupported(command.intent)));
        }
        self.read_settings(txn)?;
        let brought_back = definitions_in(&command);
        // What an evaluation remembers is true only if its transaction is kept.
        let (mut banned, mut remembered) = (self.banned.clone(), Remembered::default());
        let config: &EngineConfig = &self.config;
        let definitions = &mut self.definitions;
        let mut p = Processing::new(
            txn,
            config,
            definitions,
            &mut banned,
            &mut remembered,
            *context,
        );
        match access::check_query(&mut p, &command)? {
            Ok(()) if is_signal => return Ok(Ok(Preview::default())),
            Ok(()) => {}
            Err(Refusal::Unknown) => return unknown::dry_run(&p, command),
            Err(Refusal::Forbidden(rejection)) => return Ok(Err(rejection)),
        }
        if command.intent == ProcessInstanceIntent::ActivateElement.into() {
            return joins::waiting(&mut p, command.key).map(Ok);
        }
        let command = match &command.value {
            RecordValue::BatchOperationCreation(creation) => {
                match item_command(&mut p, creation, command.key)? {
                    Ok(of_item) => of_item.limited_to(command.rights.clone()),
                    Err(rejection) => return Ok(Err(rejection)),
                }
            }
            _ => command,
        };
        let input = Input::Client {
            command,
            request: Some(NOBODY),
        };
        if let Some(first) = accept(&mut p, &input)? {
            let subject = Subject::of_first(&first.command, true);
            let mut watched = Watched {
                watch: &mut Unwatched,
                subject: &mut None,
            };
            evaluate(&mut p, &first, subject, &mut watched)?;
        }
        let decision = match answer(&p) {
            Ok(decision) => decision,
            Err(rejection) => return Ok(Err(rejection)),
        };
        let preview = Preview {
            decision,
            ..preview::of(&mut p)?
        };
        // The last writes may exceed a limit.
        p.finish();
        for key in brought_back {
            self.definitions.forget(key);
        }
        Ok(Ok(preview))
    }

    /// The rejection of a command whose dry run did not finish: that of the command itself.
    pub fn dry_run_failed(&mut self, command: &Command, failure: &Failure) -> Rejection {
        // Data in memory may be inconsistent after a panic.
        self.definitions.clear();
        failure.rejection(command)
    }
}

/// Answers a command that only asks about the state.
fn look_up(
    command: &Command,
    txn: &mut dyn Txn,
    context: &Context,
) -> Result<Option<Tried>, StateError> {
    if let Some(query) = command.identity_query() {
        return identity::fetch(txn, &query, context.key_floor).map(Some);
    }
    Ok(Some(match &command.value {
        RecordValue::CommandDistribution(_) => Ok(backlogs(txn)?),
        RecordValue::Resource(bound) => {
            let rights = command.rights.as_deref();
            Ok(deployed_versions::list(txn, bound.deployment_key, rights)?)
        }
        RecordValue::Message(message) if !message.message_id.is_empty() => {
            match messages::is_duplicate(txn, &command.tenant, message)? {
                true => Err(crate::processors::message::duplicate(message)),
                false => Ok(Preview::default()),
            }
        }
        RecordValue::MessageSubscription(value) => {
            let key = &value.correlation_key;
            match message_queues::contains(txn, &command.tenant, key, command.key)? {
                true => Ok(Preview::default()),
                false => Err(Rejection::not_found("The message is not queued")),
            }
        }
        _ => return Ok(None),
    }))
}

fn unsupported(intent: Intent) -> Rejection {
    let reason = format!(
        "Expected a command that repairs a process instance, but {} {} has no dry run",
        intent.value_type().name(),
        intent.name()
    );
    Rejection::invalid_argument(reason)
}

/// The rejection of the evaluated command, or its result if it is a decision.
fn answer(p: &Processing) -> Result<Option<Box<DecisionEvaluation>>, Rejection> {
    let mut responses = p.outcome.responses.iter();
    let Some(response) = responses.find(|response| response.request == NOBODY) else {
        return Ok(None);
    };
    Ok(
        match &response.result.as_ref().map_err(Rejection::clone)?.value {
            RecordValue::DecisionEvaluation(value) => Some(Box::new(value.clone())),
            _ => None,
        },
    )
}

fn backlogs(txn: &dyn Txn) -> Result<Preview, StateError> {
    let mut preview = Preview::default();
    for partition in channels::unacknowledged(txn)? {
        let channel = channels::get(txn, partition)?;
        preview.backlogs.push(Backlog {
            partition_id: partition.0,
            sent: channel.sent,
            acknowledged: channel.acknowledged,
        });
    }
    Ok(preview)
}

/// The definitions that come with an instance from a backup: the state may not have them.
fn definitions_in(command: &Command) -> Vec<Key> {
    let past = match &command.value {
        RecordValue::ProcessInstanceCreation(creation) => &creation.past,
        RecordValue::BatchOperationExecution(execution) => &execution.past,
        _ => return Vec::new(),
    };
    let past = PastInstance::decode(&**past).unwrap_or_default();
    let keys = past.definitions.iter();
    keys.map(|definition| Key(definition.process_definition_key))
        .collect()
}

/// Whether a command repairs process instances.
fn is_repair(command: &Command) -> bool {
    match (command.intent, &command.value) {
        (
            Intent::BatchOperationCreation(BatchOperationCreationIntent::Create),
            RecordValue::BatchOperationCreation(creation),
        ) => {
            let kind = creation.batch_operation_type();
            let repairs = matches!(
                kind,
                BatchOperationType::CancelProcessInstance
                    | BatchOperationType::ResolveIncident
                    | BatchOperationType::MigrateProcessInstance
                    | BatchOperationType::ModifyProcessInstance
                    | BatchOperationType::SuspendProcessInstance
                    | BatchOperationType::ResumeProcessInstance
            );
            command.key.is_some() && repairs
        }
        (
            Intent::ProcessInstanceCreation(ProcessInstanceCreationIntent::Create),
            RecordValue::ProcessInstanceCreation(creation),
        ) => !creation.past.is_empty(),
        (_, RecordValue::BatchOperationExecution(execution)) => !execution.past.is_empty(),
        (intent, _) => matches!(
            intent,
            Intent::ProcessInstance(
                ProcessInstanceIntent::Cancel
                    | ProcessInstanceIntent::Suspend
                    | ProcessInstanceIntent::Resume
                    | ProcessInstanceIntent::ActivateElement
            ) | Intent::ProcessInstanceModification(ProcessInstanceModificationIntent::Modify)
                | Intent::ProcessInstanceMigration(ProcessInstanceMigrationIntent::Migrate)
                | Intent::Incident(IncidentIntent::Resolve)
                | Intent::TimerUpdate(_)
                | Intent::VariableDocument(VariableDocumentIntent::Update)
        ),
    }
}

/// The command of a batch operation's item. Unlike a client, it cannot cancel a banned instance.
fn item_command(
    p: &mut Processing,
    creation: &skep_protocol::values::BatchOperationCreation,
    item: skep_protocol::Key,
) -> std::result::Result<std::result::Result<Command, Rejection>, StateError> {
    Ok(
        match batch_operation_execution::command_for(p, creation, item, Key::NONE)? {
            Ok(command) if banned::is_of_banned(p, &command)? => {
                Err(Rejection::invalid_state(banned::reason(item.0)))
            }
            other => other,
        },
    )
}
