//! The engine's interface.

mod dry_run;
mod oversized;
mod replay;
mod unknown;
mod yielding;

use std::borrow::Cow;

use skep_protocol::{
    Command, Envelope, EnvelopeBody, JobIntent, Key, Position, Record, RecordType, RecordValue,
    Rejection, RejectionType, RequestId,
};
use skep_state::{LimitExceeded, Read, StateError, Txn};

use crate::access::{self, Admission, Refusal};
use crate::banned::Banned;
use crate::behaviours::{
    banned, batch_operations, channel, deliveries, message_queues, messages, returns,
    start_requests, suspension,
};
use crate::definitions::Definitions;
use crate::due::Due;
use crate::due_timers::{self, DueTimer};
use crate::processing::{Buffers, Processing, Result, recorded};
use crate::processors;
use crate::processors::channel::Received;
use crate::remembered::Remembered;
use crate::subject::{Subject, Unwatched, Watch};
use crate::tables::{continuations, jobs, settings};
use crate::{Context, EngineConfig, Outcome};

pub use dry_run::Tried;
pub use replay::{Before, BeforeEnd, Replayer};

/// An input to be evaluated.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// A client's command.
    Client {
        /// The command.
        command: Command,
        /// The request to answer, if a client is waiting.
        request: Option<RequestId>,
    },
    /// A command that the partition creates itself because something is due.
    Internal(Command),
    /// A follow-up command that did not fit into its evaluation.
    Continuation {
        /// Position of its record.
        position: Position,
        /// The command.
        command: Command,
    },
    /// A message from another partition, or from this partition to itself.
    Envelope(Envelope),
    /// Bans a process instance, if it still exists, because there is no other way to stop its
    /// evaluation from crashing.
    Ban {
        /// The instance.
        process_instance: Key,
        /// The reason, for the record stream.
        reason: String,
    },
}

/// Why an evaluation did not finish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// It panicked.
    Panic(String),
    /// It exceeded a limit.
    Limit(LimitExceeded),
}

/// Result of handling an input whose evaluation did not finish.
#[derive(Debug)]
pub struct Failed {
    /// The records and effects of the new transaction.
    pub outcome: Outcome,
    /// The input, if it has to be evaluated again after the instance that caused the failure was
    /// banned.
    pub again: Option<Input>,
}

impl Failure {
    fn message(&self) -> String {
        match self {
            Failure::Panic(message) => message.clone(),
            Failure::Limit(limit) => limit.to_string(),
        }
    }

    fn rejection(&self, command: &Command) -> Rejection {
        let is_modification = matches!(command.value, RecordValue::ProcessInstanceModification(_));
        if is_modification && *self == Failure::Limit(LimitExceeded::Evaluation) {
            return Rejection::invalid_argument(format!(
                "Unable to modify process instance with key '{}' as the size exceeds the maximum batch size. \
                 Please reduce the size by splitting the modification into multiple commands.",
                command.key
            ));
        }
        let (rejection_type, lead) = match self {
            Failure::Panic(_) => (
                RejectionType::ProcessingError,
                "Expected to process the command without failure, but processing failed",
            ),
            Failure::Limit(LimitExceeded::Key { .. }) => (
                RejectionType::InvalidArgument,
                "Expected to process the command, but it exceeds a limit",
            ),
            Failure::Limit(LimitExceeded::Evaluation) => (
                RejectionType::ExceededBatchRecordSize,
                "Expected to process the command, but it exceeds a limit",
            ),
        };
        Rejection::new(rejection_type, format!("{lead}: {}", self.message()))
    }
}

/// Evaluates the commands of a partition.
///
/// Everything in memory can be derived from the state: another engine with the same state gives the
/// same results.
#[derive(Debug)]
pub struct Engine {
    /// The configuration of this broker.
    own_config: EngineConfig,
    /// The same with the recorded settings.
    config: EngineConfig,
    definitions: Definitions,
    banned: Banned,
    remembered: Remembered,
    buffers: Buffers,
    /// The subject of the current evaluation, or of one that panicked.
    subject: Option<Subject>,
}

impl Engine {
    /// Creates an engine for a partition.
    pub fn new(config: EngineConfig) -> Engine {
        Engine {
            own_config: config.clone(),
            config,
            definitions: Definitions::default(),
            banned: Banned::default(),
            remembered: Remembered::default(),
            buffers: Buffers::default(),
            subject: None,
        }
    }

    /// Limits the cache of compiled definitions to this much source text.
    #[must_use]
    pub fn with_model_cache(mut self, bytes: usize) -> Engine {
        let bytes = bytes.min(crate::limits::COMPILED_RESOURCE_BYTES_MAX);
        self.definitions = Definitions::new(crate::limits::COMPILED_PROCESSES_MAX, bytes);
        self
    }

    /// Evaluates an input in a transaction, with all follow-up commands.
    ///
    /// # Errors
    /// If the state cannot be read. The caller must drop the transaction and stop the replica.
    pub fn process(
        &mut self,
        input: Input,
        txn: &mut dyn Txn,
        context: &Context,
    ) -> std::result::Result<Outcome, StateError> {
        self.process_watched(&input, txn, context, &mut Unwatched)
    }

    /// Like [`Engine::process`]. Also notifies `watch` of the subject of each evaluation before
    /// anything can fail in it.
    ///
    /// # Errors
    /// If the state cannot be read. The caller must drop the transaction and stop the replica.
    pub fn process_watched(
        &mut self,
        input: &Input,
        txn: &mut dyn Txn,
        context: &Context,
        watch: &mut dyn Watch,
    ) -> std::result::Result<Outcome, StateError> {
        self.subject = None;
        let buffers = std::mem::take(&mut self.buffers);
        let (mut p, subject) = self.begin(txn, context)?;
        p.reuse(buffers);
        run(&mut p, input, &mut Watched { watch, subject })?;
        let (outcome, buffers) = p.finish_with_buffers();
        self.buffers = buffers;
        Ok(outcome)
    }

    /// Takes back the records of an outcome, so that the next evaluation can use their memory.
    pub fn recycle(&mut self, records: Vec<Record>) {
        self.buffers.recycle(records);
    }

    /// Handles an input whose evaluation did not finish, in a new transaction.
    ///
    /// If a step panicked, its process instance is banned, so that the step is not repeated. A
    /// client's own command bans nothing, but is rejected. If an input only met such an instance on
    /// the way, it is evaluated again without it. Exceeding a limit with a client's command bans
    /// nothing; with another input it raises an incident where that is possible.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn failed(
        &mut self,
        input: Input,
        txn: &mut dyn Txn,
        context: &Context,
        failure: &Failure,
    ) -> std::result::Result<Failed, StateError> {
        self.clear_caches();
        let culprit = self.subject.take().map_or_else(
            || own_command(&input).and_then(Subject::culprit_of_own),
            |subject| subject.culprit(),
        );
        let is_client = matches!(input, Input::Client { .. });
        let message = failure.message();
        // A batch operation does what a client would do, and is answered like one.
        let is_batch_item = matches!(
            own_command(&input).map(|command| &command.value),
            Some(RecordValue::BatchOperationExecution(_))
        );
        if let (false, Failure::Limit(limit)) = (is_client || is_batch_item, failure)
            && let Some(outcome) = self.retry_oversized(&input, txn, context, *limit)?
        {
            return Ok(Failed {
                outcome,
                again: None,
            });
        }
        let (mut p, _) = self.begin(txn, context)?;
        let culprit = match culprit {
            Some(instance) if banned::can_be_banned(&mut p, instance)? => Some(instance),
            _ => None,
        };
        if let (false, Some(instance)) = (is_client || is_batch_item, culprit) {
            banned::ban(&mut p, instance, Position::NONE, &message)?;
            return Ok(Failed {
                outcome: p.finish(),
                again: Some(input),
            });
        }
        if let Some(failed) = accept(&mut p, &input)? {
            p.source = failed.position;
            let rejection = failure.rejection(&failed.command);
            give_up(&mut p, &failed, is_client, rejection)?;
            match (failure, culprit) {
                (Failure::Limit(_), _) => {}
                (Failure::Panic(_), Some(instance)) => {
                    banned::ban(&mut p, instance, failed.position, &message)?;
                }
                (Failure::Panic(_), None) => {
                    banned::write_error(&mut p, Key::NONE, failed.position, &message)?;
                }
            }
            p.leave_follow_ups();
        }
        Ok(Failed {
            outcome: p.finish(),
            again: None,
        })
    }

    /// Refuses an input that must not be evaluated, as if its evaluation had failed.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn refuse(
        &mut self,
        input: Input,
        txn: &mut dyn Txn,
        context: &Context,
        reason: &str,
    ) -> std::result::Result<Failed, StateError> {
        self.subject = None;
        self.failed(input, txn, context, &Failure::Panic(reason.to_owned()))
    }

    /// The due commands at a time, without [continuations](Engine::continuation).
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn due(&self, state: &dyn Read, now: i64) -> std::result::Result<Due, StateError> {
        let mut due = Engine::due_besides_timers(state, now)?;
        if due.is_purging {
            return Ok(due);
        }
        let (timers, next) = due_timers::read(state, DueTimer::FIRST, now, due.room())?;
        for (place, timer) in timers.into_iter().enumerate() {
            let command = due_timers::trigger(state, timer)?;
            due.commands
                .insert(place, command.expect("it was just read"));
        }
        due.look_again((next != DueTimer::END).then_some(next.date));
        Ok(due)
    }

    /// The same without [timers](due_timers).
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn due_besides_timers(state: &dyn Read, now: i64) -> std::result::Result<Due, StateError> {
        let mut due = Due::default();
        if let Some(command) = processors::purge::due(state)? {
            due.commands.push(command);
            due.is_purging = true;
            return Ok(due);
        }
        due_jobs(state, now, &mut due)?;
        messages::due(state, now, &mut due)?;
        processors::document::due(state, now, &mut due)?;
        Ok(due)
    }

    /// The follow-up command with this position, if it is waiting.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn continuation(
        state: &dyn Read,
        position: Position,
    ) -> std::result::Result<Option<Input>, StateError> {
        let command = continuations::get(state, position)?;
        Ok(command.map(|command| Input::Continuation { position, command }))
    }

    /// The next input of a partition without clients: a continuation, or a due command.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn next(
        &self,
        state: &dyn Read,
        now: i64,
    ) -> std::result::Result<Option<Input>, StateError> {
        if let Some(&oldest) = continuations::positions(state, 1)?.first() {
            return Engine::continuation(state, oldest);
        }
        let due = self.due(state, now)?;
        Ok(due.commands.into_iter().next().map(Input::Internal))
    }

    /// Data in memory may be inconsistent after an evaluation that did not finish.
    fn clear_caches(&mut self) {
        self.definitions.clear();
        self.banned = Banned::default();
        self.remembered = Remembered::default();
    }

    fn read_settings(&mut self, state: &dyn Read) -> Result<()> {
        if !self.remembered.has_read_settings {
            let recorded = settings::get(state)?.unwrap_or_default();
            self.config = self.own_config.with(&recorded);
            self.remembered.has_read_settings = true;
        }
        Ok(())
    }

    fn begin<'a>(
        &'a mut self,
        txn: &'a mut dyn Txn,
        context: &Context,
    ) -> Result<(Processing<'a>, &'a mut Option<Subject>)> {
        self.read_settings(txn)?;
        let processing = Processing::new(
            txn,
            &self.config,
            &mut self.definitions,
            &mut self.banned,
            &mut self.remembered,
            *context,
        );
        Ok((processing, &mut self.subject))
    }
}

/// Tracks the current evaluation, to know its subject if it does not finish.
struct Watched<'a> {
    watch: &'a mut dyn Watch,
    subject: &'a mut Option<Subject>,
}

impl Watched<'_> {
    fn begins(&mut self, subject: Subject) {
        let before = self.subject.replace(subject);
        if before.is_none_or(|before| before.process_instance != subject.process_instance) {
            self.watch.begins(&subject);
        }
    }
}

impl Input {
    /// The command of an input; `None` if there is none to evaluate.
    pub fn command(&self) -> Option<&Command> {
        match self {
            Input::Client { command, .. } => Some(command),
            _ => own_command(self),
        }
    }
}

/// The command of an input that does not come from a client.
fn own_command(input: &Input) -> Option<&Command> {
    match input {
        Input::Internal(command) | Input::Continuation { command, .. } => Some(command),
        Input::Envelope(Envelope {
            body: EnvelopeBody::Command { command, .. },
            ..
        }) => Some(command),
        Input::Client { .. } | Input::Envelope(_) | Input::Ban { .. } => None,
    }
}

/// Evaluates an input, except for the final writes.
fn run(p: &mut Processing, input: &Input, watched: &mut Watched) -> Result<()> {
    if let Input::Ban {
        process_instance,
        reason,
    } = input
    {
        if banned::can_be_banned(p, *process_instance)? {
            banned::ban(p, *process_instance, Position::NONE, reason)?;
        }
    } else if let Some(first) = accept(p, input)? {
        let is_client = matches!(input, Input::Client { .. });
        evaluate(
            p,
            &first,
            Subject::of_first(&first.command, is_client),
            watched,
        )?;
    }
    p.hierarchies.error.take().map_or(Ok(()), Err)
}

/// The command of an input, with the position of its record.
struct Accepted<'a> {
    command: Cow<'a, Command>,
    position: Position,
    admission: Admission,
}

/// Begins with an input; `None` if there is nothing to evaluate.
fn accept<'a>(p: &mut Processing, input: &'a Input) -> Result<Option<Accepted<'a>>> {
    let mut admission = Admission::Unchecked;
    let command = match input {
        Input::Client { command, request } => {
            admission = access::locate(p, command)?;
            p.rights.clone_from(&command.rights);
            p.actor.clone_from(&command.actor);
            p.request = *request;
            Cow::Borrowed(command)
        }
        Input::Internal(command) => {
            admission = access::locate(p, command)?;
            Cow::Borrowed(command)
        }
        Input::Continuation { position, command } => {
            // Its record already exists.
            p.take_continuation(*position);
            p.tenant.clone_from(&command.tenant);
            p.operation_reference = command.operation_reference;
            return Ok(Some(Accepted {
                command: Cow::Borrowed(command),
                position: *position,
                admission,
            }));
        }
        Input::Envelope(envelope) => match processors::channel::receive(p, envelope)? {
            Received::Command(command) => {
                p.tenant.clone_from(&command.tenant);
                Cow::Owned(command)
            }
            Received::Nothing => return Ok(None),
        },
        Input::Ban { .. } => return Ok(None),
    };
    p.operation_reference = command.operation_reference;
    let position = p.record(
        RecordType::Command,
        command.key,
        command.intent,
        recorded(&command),
        None,
    );
    Ok(Some(Accepted {
        command,
        position,
        admission,
    }))
}

/// Evaluates a command and its follow-up commands, up to the limits.
fn evaluate(
    p: &mut Processing,
    first: &Accepted,
    mut subject: Subject,
    watched: &mut Watched,
) -> Result<()> {
    p.source = first.position;
    if let Err(refusal) = access::check(p, &first.command, &first.admission)? {
        let rejection = match refusal {
            Refusal::Forbidden(rejection) => rejection,
            Refusal::Unknown => unknown::rejection(p, &first.command)?,
        };
        p.reject(&first.command, rejection);
        return Ok(());
    }
    if processors::scale::refuses(p, &first.command)? {
        return Ok(());
    }
    banned::lift_for_cancellation(p, &first.command)?;
    step(p, &first.command, subject, watched)?;
    // What a process does by itself needs no permission.
    p.rights = None;
    p.retry = None;
    deliveries::turns::touch(p, &first.command)?;
    loop {
        deliveries::deliver(p, false)?;
        let next = p.follow_ups.front();
        let stops = next.is_some_and(|next| next.position == p.stops_before);
        if stops || p.follow_ups_left == 0 || p.is_long() || yielding::should_yield(p)? {
            deliveries::deliver(p, !stops)?;
            p.leave_follow_ups();
        }
        let Some(next) = &p.follow_ups.pop_front() else {
            break;
        };
        p.follow_ups_left -= 1;
        p.source = next.position;
        p.tenant.clone_from(&next.command.tenant);
        subject = subject.of_follow_up(&next.command, p);
        step(p, &next.command, subject, watched)?;
    }
    returns::watches::observe(p)?;
    channel::send_deferred(p)
}

/// Evaluates one command, unless something holds it back.
fn step(
    p: &mut Processing,
    command: &Command,
    subject: Subject,
    watched: &mut Watched,
) -> Result<()> {
    if processors::purge::blocks(p, command)? {
        processors::purge::refuse(p, command);
    } else if banned::is_of_banned(p, command)? {
        banned::skip(p, command)?;
    } else if !suspension::holds(p, command)? {
        watched.begins(subject);
        dispatch(p, command)?;
    }
    p.request = None;
    Ok(())
}

#[rustfmt::skip]
fn dispatch(p: &mut Processing, command: &Command) -> Result<()> {
    use crate::processors as to;
    use RecordValue as Of;
    match &command.value {
        Of::ProcessInstance(_) => to::process_instance::process(p, command),
        Of::Job(_) => to::job::process(p, command),
        Of::JobBatch(_) => to::job_batch::process(p, command),
        Of::ProcessInstanceCreation(_) => to::process_instance_creation::process(p, command),
        Of::ProcessInstanceBusinessId(_) => to::process_instance_business_id::process(p, command),
        Of::Incident(_) => to::incident::process(p, command),
        Of::VariableDocument(_) => to::variable_document::process(p, command),
        Of::Timer(_) => to::timer::process(p, command),
        Of::TimerUpdate(_) => to::timer_update::process(p, command),
        Of::JobPause(_) => to::job_pause::process(p, command),
        Of::RetryBackoff(_) => to::retry_backoff::process(p, command),
        Of::Deployment(_) => to::deployment::process(p, command),
        Of::AgentInstance(_) => to::agent_instance::process(p, command),
        Of::Document(_) => to::document::process(p, command),
        Of::CommandDistribution(_) => to::command_distribution::process(p, command),
        Of::Message(_) | Of::MessageBatch(_) => to::message::process(p, command),
        Of::MessageCorrelation(_) => to::message_correlation::process(p, command),
        Of::MessageSubscription(_) => to::message_subscription::process(p, command),
        Of::MessageStartProcessInstanceRequest(_)
        | Of::MessageStartCorrelationKeyLockRelease(_) => {
            to::message_start_request::process(p, command)
        }
        Of::ProcessMessageSubscription(_) => to::process_message_subscription::process(p, command),
        Of::ProcessInstanceBatch(_) => to::process_instance_batch::process(p, command),
        Of::DecisionEvaluation(_) => to::decision_evaluation::process(p, command),
        Of::Signal(_) => to::signal::process(p, command),
        Of::ConditionalSubscription(_) => to::conditional_subscription::process(p, command),
        Of::ConditionalEvaluation(_) => to::conditional_evaluation::process(p, command),
        Of::UserTask(_) => to::user_task::process(p, command),
        Of::GlobalListener(_) => to::global_listener::process(p, command),
        Of::GlobalListenerBatch(_) => to::global_listener::configure(p, command),
        Of::ResourceDeletion(_) => to::resource_deletion::process(p, command),
        Of::ProcessInstanceModification(_) => {
            to::process_instance_modification::process(p, command)
        }
        Of::ProcessInstanceMigration(_) => to::process_instance_migration::process(p, command),
        Of::BatchOperationExecution(_) => to::batch_operation_execution::process(p, command),
        Of::BatchOperationCreation(_)
        | Of::BatchOperationChunk(_)
        | Of::BatchOperationLifecycleManagement(_)
        | Of::BatchOperationPartitionLifecycle(_) => to::batch_operation::process(p, command),
        Of::HistoryDeletion(_) => to::history_deletion::process(p, command),
        Of::AdHocSubProcessInstruction(_) => {
            to::ad_hoc_sub_process_instruction::process(p, command)
        }
        Of::BufferedCommand(_) => to::process_instance_suspension::drain(p, command),
        Of::Process(_) => to::process_deletion::process(p, command),
        Of::Checkpoint(_) => to::checkpoint::process(p, command),
        Of::Purge(_) => to::purge::process(p, command),
        Of::Scale(_) => to::scale::process(p, command),
        Of::Settings(_) => to::settings::process(p, command),
        Of::Facts(_) => to::facts::process(p, command),
        Of::Identity(_) => to::identity::process(p, command),
        Of::Clock(_) => to::clock::process(p, command),
        Of::ClusterVariable(_) => to::cluster_variable::process(p, command),
        Of::Expression(_) => to::expression::process(p, command),
        Of::SecretReference(_) => to::secret_reference::process(p, command),
        Of::MessageStartEventSubscription(_) | Of::Variable(_) | Of::Escalation(_)
        | Of::SignalSubscription(_) | Of::CompensationSubscription(_) | Of::Error(_)
        | Of::ProcessInstanceResult(_) | Of::Form(_) | Of::Resource(_) | Of::RuntimeInstruction(_)
        | Of::AgentDefinition(_) | Of::AgentHistory(_) | Of::User(_) | Of::Group(_) | Of::Role(_) | Of::Tenant(_)
        | Of::MappingRule(_) | Of::Authorization(_) | Of::AsyncRequest(_) | Of::ProcessEvent(_)
        | Of::Decision(_) | Of::DecisionRequirements(_) | Of::AuditEntry(_)
        | Of::ProcessInstanceRewind(_) => {
            let reason = format!("{} is not a command", command.intent.name());
            p.reject(command, Rejection::invalid_argument(reason));
            Ok(())
        }
    }
}

/// Rejects a command that cannot be evaluated, and cleans up after it.
fn give_up(
    p: &mut Processing,
    failed: &Accepted,
    is_client: bool,
    rejection: Rejection,
) -> Result<()> {
    p.reject(&failed.command, rejection.clone());
    if is_client {
        return Ok(());
    }
    banned::forget_due(p, &failed.command);
    batch_operations::gave_up(p, &failed.command, &rejection.reason)?;
    message_queues::gave_up(p, &failed.command, &rejection)?;
    start_requests::gave_up(p, &failed.command)?;
    banned::give_message_back(p, &failed.command)
}

fn due_jobs(state: &dyn Read, now: i64, due: &mut Due) -> Result<()> {
    let (timed_out, next) = jobs::timed_out(state, now, due.room())?;
    push_jobs(state, timed_out, JobIntent::TimeOut, due)?;
    due.look_again(next);
    let (backed_off, next) = jobs::backed_off(state, now, due.room())?;
    push_jobs(state, backed_off, JobIntent::RecurAfterBackoff, due)?;
    due.look_again(next);
    Ok(())
}

fn push_jobs(state: &dyn Read, keys: Vec<Key>, intent: JobIntent, due: &mut Due) -> Result<()> {
    for key in keys {
        let stored = jobs::get(state, key)?;
        let stored = stored.unwrap_or_else(|| panic!("job {key} has a time but does not exist"));
        let tenant = due_timers::tenant_of(state, stored.job.process_definition_key)?;
        due.commands
            .push(Command::new(key, intent, stored.job).in_tenant(tenant));
    }
    Ok(())
}
