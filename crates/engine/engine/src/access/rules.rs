//! For each command: where its tenant comes from, and which permission it needs.

use skep_protocol::access::{IdSet, Permission as P, ResourceType as R};
use skep_protocol::values::{self, BatchOperationType};
use skep_protocol::{
    AgentInstanceIntent, ClusterVariableIntent, Command, GlobalListenerIntent, Intent, Key,
    MessageIntent, ProcessInstanceIntent, RecordValue as Of, UserTaskIntent,
};

use super::objects::Object;

pub(super) struct Rule<'a>(pub Scope, pub Need<'a>);

/// Where the tenant of a command comes from.
#[derive(Clone, Copy)]
pub(super) enum Scope {
    /// The command belongs to no single tenant, and needs no membership.
    Cluster,
    /// The command names its tenant.
    Named,
    /// The command names its tenant, to which this object must belong.
    NamedWith(Object),
    /// The command acts in the tenant of this object.
    Of(Object),
}

/// The permission that a command needs.
#[derive(Clone, Copy)]
pub(super) enum Need<'a> {
    /// This permission on this id.
    On(R, P, &'a str),
    /// This permission on the object of the scope.
    OnObject(P),
    /// To evaluate expressions, and to read the object.
    ScopedEvaluation,
    /// To update instances of the object's process, and of this target definition.
    Migration(Key),
    /// To start some process. The processor checks those that it starts.
    AnyStart,
    /// One for each receiver of this message.
    Correlation(&'a values::MessageCorrelation),
    /// One for each receiver of the signal with this name.
    Broadcast(&'a str),
    /// To create batch operations of this type.
    BatchCreation(&'a values::BatchOperationCreation),
    /// To update this batch operation, as a member of all its tenants.
    BatchUpdate(Key),
    /// The processor checks each object that it selects.
    ByProcessor,
    /// None is enough: the command is the cluster's own, or the gateway checks it and sends it
    /// without rights.
    Internal,
}

const INTERNAL: Rule = Rule(Scope::Cluster, Need::Internal);

const fn on(object: Object, permission: P) -> Rule<'static> {
    Rule(Scope::Of(object), Need::OnObject(permission))
}

const fn named(resource_type: R, permission: P, id: &str) -> Rule<'_> {
    Rule(Scope::Named, Need::On(resource_type, permission, id))
}

const fn update(element_instance: i64) -> Rule<'static> {
    on(
        Object::ElementInstance(Key(element_instance)),
        P::UpdateProcessInstance,
    )
}

const fn start(definition: i64) -> Rule<'static> {
    let definition = Object::ProcessDefinition(Key(definition));
    Rule(
        Scope::NamedWith(definition),
        Need::OnObject(P::CreateProcessInstance),
    )
}

/// The match is exhaustive, so that a new value type cannot be forgotten.
#[rustfmt::skip]
pub(super) fn of(command: &Command) -> Rule<'_> {
    let (key, intent) = (command.key, command.intent);
    match &command.value {
        Of::Job(_) | Of::SecretReference(_) => on(Object::Job(key), P::UpdateProcessInstance),
        Of::JobBatch(_) => Rule(Scope::Cluster, Need::ByProcessor),
        Of::Incident(_) => on(Object::Incident(key), P::UpdateProcessInstance),
        Of::UserTask(_) => user_task(key, intent),
        Of::ProcessInstanceCreation(creation) => instance_creation(creation),
        Of::ProcessInstance(_) => process_instance(key, intent),
        Of::ProcessInstanceModification(_) => {
            on(Object::ElementInstance(key), P::ModifyProcessInstance)
        }
        Of::ProcessInstanceMigration(it) => Rule(
            Scope::Of(Object::ElementInstance(key)),
            Need::Migration(Key(it.target_process_definition_key)),
        ),
        Of::ProcessInstanceBusinessId(_) => update(key.0),
        Of::VariableDocument(it) => update(it.scope_key),
        Of::AdHocSubProcessInstruction(it) => update(it.ad_hoc_sub_process_instance_key),
        Of::AgentInstance(it) if intent != AgentInstanceIntent::Complete.into() => {
            update(it.element_instance_key)
        }
        Of::TimerUpdate(it) => on(Object::TimerOwner(Key(it.owner_key)), P::ModifyProcessInstance),
        Of::JobPause(it) if it.is_global => {
            Rule(Scope::Cluster, Need::On(R::System, P::Update, IdSet::WILDCARD))
        }
        // Any process may use the job type.
        Of::JobPause(_) | Of::RetryBackoff(_) => named(R::ProcessDefinition, P::ModifyProcessInstance, IdSet::WILDCARD),
        Of::Deployment(_) => named(R::Resource, P::Create, IdSet::WILDCARD),
        Of::ResourceDeletion(it) => match &it.resource_id {
            None => on(Object::Resource(Key(it.resource_key)), P::Delete),
            Some(id) if it.is_decision() => named(R::Resource, P::DeleteDrd, id),
            Some(id) => named(R::Resource, P::DeleteProcess, id),
        },
        Of::Message(it) if intent == MessageIntent::Publish.into() => {
            named(R::Message, P::Create, &it.name)
        }
        Of::MessageCorrelation(it) => Rule(Scope::Named, Need::Correlation(it)),
        Of::Signal(it) => Rule(Scope::Named, Need::Broadcast(&it.signal_name)),
        Of::ConditionalEvaluation(it) if Key(it.process_definition_key).is_some() => {
            start(it.process_definition_key)
        }
        Of::ConditionalEvaluation(_) => Rule(Scope::Named, Need::AnyStart),
        Of::DecisionEvaluation(it) => decision(it),
        Of::Expression(it) => expression(command, it),
        Of::ClusterVariable(it) => cluster_variable(command, it),
        Of::GlobalListener(it) => global_listener(intent, it),
        Of::BatchOperationCreation(it) => Rule(Scope::Cluster, Need::BatchCreation(it)),
        Of::BatchOperationLifecycleManagement(it) => {
            Rule(Scope::Cluster, Need::BatchUpdate(Key(it.batch_operation_key)))
        }

        Of::AgentDefinition(_) | Of::AgentHistory(_) | Of::AgentInstance(_) | Of::AsyncRequest(_)
        | Of::BatchOperationChunk(_) | Of::BatchOperationExecution(_)
        | Of::BatchOperationPartitionLifecycle(_) | Of::BufferedCommand(_) | Of::Checkpoint(_)
        | Of::Clock(_) | Of::CommandDistribution(_) | Of::CompensationSubscription(_)
        | Of::ConditionalSubscription(_) | Of::Decision(_) | Of::DecisionRequirements(_)
        | Of::Document(_) | Of::Error(_) | Of::Escalation(_) | Of::Form(_)
        | Of::GlobalListenerBatch(_) | Of::HistoryDeletion(_) | Of::Message(_)
        | Of::MessageBatch(_) | Of::MessageStartCorrelationKeyLockRelease(_)
        | Of::MessageStartEventSubscription(_) | Of::MessageStartProcessInstanceRequest(_)
        | Of::MessageSubscription(_) | Of::Process(_) | Of::ProcessEvent(_)
        | Of::ProcessInstanceBatch(_) | Of::ProcessInstanceResult(_)
        | Of::ProcessMessageSubscription(_) | Of::Purge(_) | Of::Resource(_)
        | Of::RuntimeInstruction(_) | Of::Scale(_) | Of::Settings(_) | Of::SignalSubscription(_)
        | Of::Timer(_) | Of::Variable(_) | Of::Identity(_) | Of::User(_) | Of::Group(_) | Of::Role(_)
        | Of::Tenant(_) | Of::MappingRule(_) | Of::Authorization(_) | Of::Facts(_)
        | Of::AuditEntry(_) | Of::ProcessInstanceRewind(_) => INTERNAL,
    }
}

/// The rule of a dry run that lists waiting joins, checks the receivers of a signal, or stands for
/// an item of a batch operation.
pub(super) fn of_query(command: &Command) -> Option<Rule<'_>> {
    if let Of::Signal(_) = command.value {
        return Some(of(command));
    }
    let instance = Object::ElementInstance(command.key);
    let Of::BatchOperationCreation(creation) = &command.value else {
        let lists_joins = command.intent == ProcessInstanceIntent::ActivateElement.into();
        return lists_joins.then_some(on(instance, P::ReadProcessInstance));
    };
    let kind = creation.batch_operation_type();
    let item = match kind {
        BatchOperationType::ResolveIncident => Object::Incident(command.key),
        _ => instance,
    };
    Some(on(item, kind.item_permission().1))
}

fn instance_creation(creation: &values::ProcessInstanceCreation) -> Rule<'_> {
    match creation.bpmn_process_id.as_str() {
        _ if !creation.past.is_empty() => Rule(Scope::Named, Need::ByProcessor),
        "" => start(creation.process_definition_key),
        id => named(R::ProcessDefinition, P::CreateProcessInstance, id),
    }
}

fn process_instance(key: Key, intent: Intent) -> Rule<'static> {
    use ProcessInstanceIntent::{Cancel, Resume, Suspend};
    let permission = match intent {
        Intent::ProcessInstance(Cancel) => P::CancelProcessInstance,
        Intent::ProcessInstance(Suspend | Resume) => P::SuspendProcessInstance,
        _ => return INTERNAL,
    };
    on(Object::ElementInstance(key), permission)
}

fn user_task(key: Key, intent: Intent) -> Rule<'static> {
    let permission = match intent {
        Intent::UserTask(UserTaskIntent::Claim) => P::Claim,
        Intent::UserTask(UserTaskIntent::Complete) => P::Complete,
        Intent::UserTask(UserTaskIntent::Assign | UserTaskIntent::Update) => P::Update,
        _ => return INTERNAL,
    };
    on(Object::UserTask(key), permission)
}

fn decision(evaluation: &values::DecisionEvaluation) -> Rule<'_> {
    let by_key = Scope::NamedWith(Object::Decision(Key(evaluation.decision_key)));
    match evaluation.decision_id.as_str() {
        "" => Rule(by_key, Need::OnObject(P::CreateDecisionInstance)),
        id => named(R::DecisionDefinition, P::CreateDecisionInstance, id),
    }
}

fn expression(command: &Command, expression: &values::Expression) -> Rule<'static> {
    match expression.scope_key {
        0 => named(R::Expression, P::Evaluate, IdSet::WILDCARD),
        key if !command.tenant.is_default() => Rule(
            Scope::NamedWith(Object::ElementInstance(Key(key))),
            Need::ScopedEvaluation,
        ),
        key => Rule(
            Scope::Of(Object::ElementInstance(Key(key))),
            Need::ScopedEvaluation,
        ),
    }
}

fn cluster_variable<'a>(command: &Command, variable: &'a values::ClusterVariable) -> Rule<'a> {
    let permission = match command.intent {
        Intent::ClusterVariable(ClusterVariableIntent::Create) => P::Create,
        Intent::ClusterVariable(ClusterVariableIntent::Update) => P::Update,
        _ => P::Delete,
    };
    let scope = match variable.tenant_id.as_str() {
        "" => Scope::Cluster,
        id if id == command.tenant.id() => Scope::Named,
        _ => return INTERNAL,
    };
    Rule(
        scope,
        Need::On(R::ClusterVariable, permission, &variable.name),
    )
}

fn global_listener(intent: Intent, listener: &values::GlobalListener) -> Rule<'_> {
    let permission = match intent {
        Intent::GlobalListener(GlobalListenerIntent::Delete) => P::DeleteTaskListener,
        Intent::GlobalListener(GlobalListenerIntent::Update) => P::UpdateTaskListener,
        _ => P::CreateTaskListener,
    };
    Rule(
        Scope::Cluster,
        Need::On(R::GlobalListener, permission, &listener.id),
    )
}
