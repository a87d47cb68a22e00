//! Finds the tenant of a stored entity. Only definitions store it.

use skep_protocol::{Key, Record, RecordValue, Tenant};
use skep_state::{Read, StateError};

use crate::tables::{element_instances, messages, processes};

/// `None` for the remains of an ended instance, such as a closing subscription: their tenant is
/// unknown, so nobody may see them.
pub(super) fn of(
    state: &dyn Read,
    record: &Record,
    has_tenants: bool,
) -> Result<Option<Tenant>, StateError> {
    use RecordValue as Of;
    let stored = |tenant: &str| Ok(Some(Tenant::from_stored(tenant)));
    let definition = |key: i64| processes::tenant(state, Key(key));
    let instance = |key: i64| match element_instances::get(state, Key(key))? {
        Some(instance) => definition(instance.process_definition_key),
        None => Ok(None),
    };
    match &record.value {
        Of::ClusterVariable(it) => Ok(Tenant::parse(&it.tenant_id).ok()),
        Of::RetryBackoff(it) => stored(&it.tenant),
        Of::JobPause(it) => stored(&it.tenant),
        Of::Message(it) => messages::tenant(state, record.key, it).map(Some),
        _ if !has_tenants => Ok(Some(Tenant::default())),
        Of::Process(it) => stored(&it.tenant),
        Of::DecisionRequirements(it) => stored(&it.tenant),
        Of::Decision(it) => stored(&it.tenant),
        Of::Form(it) => stored(&it.tenant),
        Of::Resource(it) => stored(&it.tenant),
        Of::MessageStartEventSubscription(it) => definition(it.process_definition_key),
        Of::SignalSubscription(it) => definition(it.process_definition_key),
        Of::Timer(it) => definition(it.process_definition_key),
        Of::Variable(it) => definition(it.process_definition_key),
        Of::Job(it) => definition(it.process_definition_key),
        Of::AgentInstance(it) => definition(it.process_definition_key),
        Of::ProcessInstance(it) => instance(it.process_instance_key),
        Of::Incident(it) => instance(it.process_instance_key),
        Of::UserTask(it) => instance(it.process_instance_key),
        Of::ProcessMessageSubscription(it) => instance(it.process_instance_key),
        Of::ConditionalSubscription(it) => instance(it.element_instance_key),
        Of::Facts(_)
        | Of::GlobalListener(_)
        | Of::BatchOperationCreation(_)
        | Of::BatchOperationChunk(_) => Ok(Some(Tenant::default())),
        other => unreachable!("{} has no rule for its tenant", other.value_type().name()),
    }
}
