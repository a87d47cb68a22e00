//! The evaluation of a command: its transaction, its results so far, and its follow-up commands.
//!
//! Processors, elements and behaviours are functions over [`Processing`]. They change the state
//! through the tables, and write an event for each change.

use std::collections::VecDeque;
use std::sync::Arc;

use skep_protocol::access::{IdSet, Permission, ResourceType, Rights};
use skep_protocol::preview::OutdatedWait;
use skep_protocol::{
    Actor, Command, Feature, Hierarchy, Intent, Key, OperationReference, PartitionId, Position,
    Record, RecordType, RecordValue, Rejection, RequestId, Response, ResponseResult, Tenant,
    values,
};
use skep_state::{EVALUATION_BYTES_MAX, LimitExceeded, Txn};

use crate::banned::Banned;
use crate::behaviours::deliveries::Deliveries;
use crate::definitions::Definitions;
use crate::hierarchy::{self, Hierarchies};
use crate::instances::{ElementInstance, Instances};
use crate::remembered::Remembered;
use crate::tables::{continuations, growth, keys, tenants};
use crate::{Context, EngineConfig, Outcome, limits};

pub(crate) use crate::result::Result;

/// Initial capacity for records: about the number that a client's command and its follow-up
/// commands write.
const USUAL_RECORDS: usize = 32;

/// Approximate size of a record without its value.
pub(crate) const RECORD_OVERHEAD: usize = 32;

/// A follow-up command, with the position of its record.
#[derive(Debug)]
pub(crate) struct FollowUp {
    pub command: Command,
    pub position: Position,
}

/// Empty collections that one evaluation leaves to the next.
#[derive(Debug, Default)]
pub(crate) struct Buffers {
    records: Vec<Record>,
    follow_ups: VecDeque<FollowUp>,
    instances: Instances,
}

impl Buffers {
    /// Keeps the memory of records, unless they were unusually many.
    pub fn recycle(&mut self, mut records: Vec<Record>) {
        records.clear();
        records.shrink_to(limits::RECORDS_KEPT_MAX);
        self.records = records;
    }
}

/// How the first step is evaluated again after an evaluation has exceeded a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Retry {
    /// Mappings whose result does not fit raise an incident.
    CheckMappings,
    /// Elements raise an incident instead of doing their work.
    RaiseIncident(LimitExceeded),
}

/// The current evaluation.
pub(crate) struct Processing<'a> {
    /// The state, for reading and writing.
    pub txn: &'a mut dyn Txn,
    /// Partition and cluster.
    pub config: &'a EngineConfig,
    /// Time, seed, first position.
    pub context: Context,
    /// Compiled definitions.
    pub definitions: &'a mut Definitions,
    /// Banned instances, whose commands are not processed.
    pub banned: &'a mut Banned,
    /// Search results of earlier evaluations.
    pub remembered: &'a mut Remembered,
    /// Element instances used so far.
    pub instances: Instances,
    /// What was found for the hierarchies of records.
    pub hierarchies: Hierarchies,
    /// Number of keys that the partition has assigned, once a new key was needed.
    keys_given: Option<u64>,
    /// The same number before this evaluation.
    keys_given_before: u64,
    /// Number of environments that expressions have used.
    environments: u64,
    /// Steps that expressions have taken.
    pub expression_steps: u64,
    /// The results so far.
    pub outcome: Outcome,
    /// Follow-up commands that are not evaluated yet.
    pub follow_ups: VecDeque<FollowUp>,
    /// How many more of them this evaluation may begin.
    pub follow_ups_left: usize,
    /// In a repeated evaluation: the follow-up command from which on all are left.
    pub stops_before: Position,
    /// Commands for other partitions that are sent after the follow-up commands.
    pub deferred: Vec<(PartitionId, Command)>,
    /// Restored messages that are delivered after the follow-up commands.
    pub deliveries: Deliveries,
    /// Set during the first step of a repeated evaluation.
    pub retry: Option<Retry>,
    /// Position of the command being evaluated.
    pub source: Position,
    /// The client's reference for the operation to which the current command belongs.
    pub operation_reference: OperationReference,
    /// Who has given the first command, if it is a client's.
    pub actor: Option<Arc<Actor>>,
    /// The tenant in which the current command acts.
    pub tenant: Tenant,
    /// The rights of the client, while its own command is evaluated.
    pub rights: Option<Arc<Rights>>,
    /// The request to answer for the current command.
    pub request: Option<RequestId>,
    /// The jobs and timers that a migration has found outdated, by key, for its preview.
    pub outdated: Vec<(Key, OutdatedWait)>,
    /// Where the evaluated command was stored, if an earlier evaluation has left it.
    continuation: Option<Position>,
}

impl<'a> Processing<'a> {
    /// Starts an evaluation.
    pub fn new(
        txn: &'a mut dyn Txn,
        config: &'a EngineConfig,
        definitions: &'a mut Definitions,
        banned: &'a mut Banned,
        remembered: &'a mut Remembered,
        context: Context,
    ) -> Processing<'a> {
        Processing {
            txn,
            config,
            context,
            definitions,
            banned,
            remembered,
            instances: Instances::default(),
            hierarchies: Hierarchies::default(),
            keys_given: None,
            keys_given_before: 0,
            environments: 0,
            expression_steps: 0,
            outcome: Outcome::default(),
            follow_ups: VecDeque::new(),
            follow_ups_left: limits::FOLLOW_UPS_MAX,
            stops_before: Position::NONE,
            deferred: Vec::new(),
            deliveries: Deliveries::default(),
            retry: None,
            source: Position::NONE,
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            rights: None,
            request: None,
            outdated: Vec::new(),
            continuation: None,
        }
    }

    /// The environment of the next expression. Each has its own seed: one command can evaluate
    /// `uuid()` for many elements.
    pub fn next_environment(&mut self) -> skep_feel::Environment {
        self.environments += 1;
        (self.config.environment(&self.context)).fork(self.environments)
    }

    /// Uses the buffers of an earlier evaluation, before anything is evaluated.
    pub fn reuse(&mut self, buffers: Buffers) {
        self.outcome.records = buffers.records;
        self.outcome.records.reserve(USUAL_RECORDS);
        self.follow_ups = buffers.follow_ups;
        self.instances = buffers.instances;
    }

    /// Whether all brokers support a feature.
    pub fn supports(&self, feature: Feature) -> bool {
        self.context.feature_level.supports(feature)
    }

    /// The time of the evaluation, in epoch milliseconds.
    pub fn now(&self) -> i64 {
        self.context.time
    }

    /// The element instance with this key.
    pub fn instance(&mut self, key: Key) -> Result<Option<ElementInstance>> {
        self.instances.get(self.txn, self.definitions, key)
    }

    /// The element instance with this key. It must exist, since the state refers to it.
    pub fn existing_instance(&mut self, key: Key) -> Result<ElementInstance> {
        let instance = self.instance(key)?;
        Ok(instance
            .unwrap_or_else(|| panic!("element instance {key} is referred to but does not exist")))
    }

    /// Whether any definition may belong to another tenant than the default one.
    pub fn has_tenants(&mut self) -> Result<bool> {
        Ok(match self.remembered.has_tenants {
            Some(known) => known,
            None => *self
                .remembered
                .has_tenants
                .insert(tenants::are_in_use(self.txn)?),
        })
    }

    /// The number of partitions: the configured one, or that of a later growth.
    pub fn partition_count(&mut self) -> Result<u32> {
        if let Some(known) = self.remembered.partition_count {
            return Ok(known);
        }
        let counted = growth::partition_count(self.txn)?.unwrap_or(0);
        let count = counted.max(self.config.partition_count);
        Ok(*self.remembered.partition_count.insert(count))
    }

    /// Must accompany every new definition of the current tenant.
    pub fn mark_tenant_in_use(&mut self) {
        if !self.tenant.is_default() {
            tenants::mark_in_use(self.txn);
            self.remembered.has_tenants = Some(true);
        }
    }

    /// The processes on which the client has a permission, for later commands; `None` for all.
    pub fn permitted_processes(&self, permission: Permission) -> Option<values::ProcessIds> {
        match self
            .rights
            .as_ref()?
            .ids(ResourceType::ProcessDefinition, permission)
        {
            IdSet::All => None,
            IdSet::Only(ids) => Some(values::ProcessIds {
                ids: ids.iter().cloned().collect(),
            }),
        }
    }

    /// The counter above which this evaluation assigns its first key.
    pub fn key_counter(&self) -> Result<u64> {
        let floor = self.context.key_floor.max(self.config.rules.keys_above);
        Ok(keys::given(self.txn)?.max(floor))
    }

    /// Assigns a new key.
    pub fn next_key(&mut self) -> Result<Key> {
        let given = match self.keys_given {
            Some(given) => given,
            None => {
                self.keys_given_before = self.key_counter()?;
                self.keys_given_before
            }
        } + 1;
        self.keys_given = Some(given);
        Ok(Key::new(self.config.partition, given))
    }

    /// Whether this evaluation has assigned the key.
    pub fn is_new(&self, key: Key) -> bool {
        self.keys_given.is_some() && key.counter() > self.keys_given_before
    }

    /// Writes all changes in memory to the transaction, and returns the outcome.
    pub fn finish(self) -> Outcome {
        self.finish_with_buffers().0
    }

    /// Like [`Processing::finish`]. Also returns the buffers for the next evaluation.
    pub fn finish_with_buffers(mut self) -> (Outcome, Buffers) {
        self.instances.flush(self.txn);
        if let Some(given) = self.keys_given {
            keys::set_given(self.txn, given);
        }
        self.instances.clear();
        self.follow_ups.clear();
        self.follow_ups.shrink_to(limits::RECORDS_KEPT_MAX);
        let buffers = Buffers {
            records: Vec::new(),
            follow_ups: self.follow_ups,
            instances: self.instances,
        };
        (self.outcome, buffers)
    }

    /// Approximate size of the writes and records so far.
    pub fn bytes(&self) -> usize {
        self.outcome.record_bytes + self.txn.written_bytes()
    }

    /// Whether the evaluation has reached its limits, so that the remaining follow-up commands have
    /// to be evaluated later.
    pub fn is_long(&self) -> bool {
        self.outcome.records.len() > limits::FOLLOW_UP_RECORDS_MAX
            || self.bytes() > limits::FOLLOW_UP_BYTES_MAX
    }

    /// Whether the evaluation has begun with a command that an earlier one has left.
    pub const fn is_continuation(&self) -> bool {
        self.continuation.is_some()
    }

    /// Appends a record and returns its position.
    pub fn record(
        &mut self,
        record_type: RecordType,
        key: Key,
        intent: Intent,
        value: RecordValue,
        rejection: Option<Rejection>,
    ) -> Position {
        let position = Position(self.context.first_position.0 + self.outcome.records.len() as i64);
        self.outcome.record_bytes += RECORD_OVERHEAD + value.encoded_len();
        // What follows from that is found by its positions.
        let is_direct =
            self.outcome.records.is_empty() || self.source == self.context.first_position;
        let mut record = Record {
            record_type,
            intent,
            key,
            source_position: self.source,
            operation_reference: self.operation_reference,
            actor: self.actor.clone().filter(|_| is_direct),
            tenant: self.tenant.clone(),
            hierarchy: Hierarchy::default(),
            rejection,
            value,
        };
        record.hierarchy = hierarchy::of(self, &record);
        self.outcome.record_bytes += record.hierarchy.field_bytes();
        if self.bytes() > EVALUATION_BYTES_MAX {
            LimitExceeded::Evaluation.end_evaluation();
        }
        self.outcome.records.push(record);
        position
    }

    /// Writes an event.
    pub fn event(
        &mut self,
        key: Key,
        intent: impl Into<Intent>,
        value: impl Into<RecordValue>,
    ) -> Position {
        let intent = intent.into();
        debug_assert!(intent.is_event(), "{} is not an event", intent.name());
        self.record(RecordType::Event, key, intent, value.into(), None)
    }

    /// Appends a command to be evaluated after this one, in the same transaction if there is room.
    pub fn follow_up(&mut self, mut command: Command) {
        command.operation_reference = self.operation_reference;
        command.tenant.clone_from(&self.tenant);
        let position = self.record(
            RecordType::Command,
            command.key,
            command.intent,
            command.value.clone(),
            None,
        );
        self.follow_ups.push_back(FollowUp { command, position });
    }

    /// Appends a command that needs an evaluation of its own: neither its failure nor its size
    /// concerns what is evaluated now.
    pub fn follow_up_alone(&mut self, command: Command) {
        let command = command
            .referred_to_as(self.operation_reference)
            .in_tenant(self.tenant.clone());
        let value = command.value.clone();
        let position = self.record(
            RecordType::Command,
            command.key,
            command.intent,
            value,
            None,
        );
        continuations::create(self.txn, position, &command);
        self.outcome.continuations.push(position);
    }

    /// Leaves the remaining follow-up commands to later evaluations.
    pub fn leave_follow_ups(&mut self) {
        for later in std::mem::take(&mut self.follow_ups) {
            continuations::create(self.txn, later.position, &later.command);
            self.outcome.continuations.push(later.position);
        }
    }

    /// Begins with a command that an earlier evaluation has left.
    pub fn take_continuation(&mut self, position: Position) {
        continuations::delete(self.txn, position);
        self.continuation = Some(position);
    }

    /// Answers the request of the current command, if there is one.
    pub fn respond(&mut self, key: Key, intent: impl Into<Intent>, value: impl Into<RecordValue>) {
        if let Some(request) = self.request {
            let event = Command::new(key, intent, value).referred_to_as(self.operation_reference);
            // Mostly the only one, and room for four would be a large allocation.
            self.outcome.responses.reserve_exact(1);
            self.respond_to(request, Ok(event));
        }
    }

    /// Answers a request, which may have waited since an earlier command.
    pub fn respond_to(&mut self, request: RequestId, mut result: ResponseResult) {
        if let Ok(event) = &mut result {
            event.tenant.clone_from(&self.tenant);
        }
        self.outcome.responses.push(Response { request, result });
    }

    /// Rejects a command of a client or a batch operation after it has been started: reverts all
    /// its writes first.
    ///
    /// # Panics
    /// If its record is not the first of the evaluation, since other changes would be reverted too.
    pub fn take_back(&mut self, command: &Command, rejection: Rejection) {
        let [first, ..] = &self.outcome.records[..] else {
            panic!("a command that is evaluated has its record")
        };
        assert!(
            self.source == self.context.first_position && first.record_type == RecordType::Command,
            "only the first command can be taken back"
        );
        let record_bytes = RECORD_OVERHEAD + first.value.encoded_len();
        self.outcome.records.truncate(1);
        self.outcome = Outcome {
            records: std::mem::take(&mut self.outcome.records),
            record_bytes,
            ..Outcome::default()
        };
        self.txn.revert();
        if let Some(position) = self.continuation {
            continuations::delete(self.txn, position);
        }
        *self.remembered = Remembered::default();
        self.instances = Instances::default();
        self.hierarchies = Hierarchies::default();
        self.keys_given = None;
        self.follow_ups.clear();
        self.reject(command, rejection);
    }

    /// If the evaluation has done nothing but note its command, takes back that record and the keys
    /// that it has assigned, so that nothing has to be stored. Returns whether it did.
    pub fn leave_no_trace(&mut self) -> bool {
        let is_first = self.source == self.context.first_position && self.continuation.is_none();
        if !is_first || self.outcome.records.len() != 1 || self.txn.written_bytes() > 0 {
            return false;
        }
        self.outcome.records.clear();
        self.outcome.record_bytes = 0;
        self.keys_given = None;
        true
    }

    /// Rejects the current command: writes the rejection and sends it to the client.
    pub fn reject(&mut self, command: &Command, rejection: Rejection) {
        self.record(
            RecordType::CommandRejection,
            command.key,
            command.intent,
            recorded(command),
            Some(rejection.clone()),
        );
        if let Some(request) = self.request {
            self.outcome.responses.push(Response {
                request,
                result: Err(rejection),
            });
        }
    }
}

/// The value of a command in its record. What an instance that comes back has is in the records of
/// everything that it gets.
pub(crate) fn recorded(command: &Command) -> RecordValue {
    match &command.value {
        RecordValue::ProcessInstanceCreation(value) => value.without_past().into(),
        RecordValue::BatchOperationExecution(value) => values::BatchOperationExecution {
            item_keys: value.item_keys.clone(),
            error_message: value.error_message.clone(),
            // A later rewind repeats this evaluation, if its point lies among the steps that follow.
            past: match value.past.len() <= limits::RECORDED_PAST_BYTES_MAX {
                true => value.past.clone(),
                false => Vec::new(),
            },
            ..*value
        }
        .into(),
        RecordValue::Document(value) => value.for_record().into(),
        RecordValue::Identity(value) => value.for_record().into(),
        RecordValue::Scale(value) => value.for_record().into(),
        RecordValue::Facts(value) => value.for_record().into(),
        RecordValue::JobBatch(value) => values::JobBatch {
            held: Vec::new(),
            ..value.clone()
        }
        .into(),
        RecordValue::Message(value) => values::Message {
            trace_parent: None,
            ..value.clone()
        }
        .into(),
        RecordValue::MessageCorrelation(value) => values::MessageCorrelation {
            trace_parent: None,
            ..value.clone()
        }
        .into(),
        value => value.clone(),
    }
}
