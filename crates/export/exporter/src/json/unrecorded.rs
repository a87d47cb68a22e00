//! Fields of Zeebe's values that Skep does not record, with the values that mean "not set" there.

use skep_protocol::ValueType as V;

use super::writer::Object;

pub(super) fn put(object: &mut Object<'_>, value_type: V) {
    if has_storage_ordinal(value_type) {
        object.number("storageOrdinal", 0);
    }
    match value_type {
        V::Variable => object.object("source", |source| {
            source.text("type", "UNKNOWN");
        }),
        V::MessageCorrelation => object.number("processDefinitionKey", -1),
        V::MessageSubscription | V::ProcessMessageSubscription => {
            object.number("subscriptionKey", -1)
        }
        V::MessageStartProcessInstanceRequest => object
            .number("messageStartEventSubscriptionKey", -1)
            .number("messageDeadline", -1)
            .number("messageTtl", -1),
        V::MessageStartCorrelationKeyLockRelease => object.number("requestKey", -1),
        V::CommandDistribution => object
            .document("queueId", "null")
            .number("startTime", -1)
            .object("authInfo", |info| {
                info.text("format", "UNKNOWN")
                    .object("claims", |_| {})
                    .text("authData", "");
            }),
        V::BatchOperationCreation => object.object("followUpCommand", |command| {
            command
                .text("valueType", "NULL_VAL")
                .text("intent", "UNKNOWN")
                .document("recordValue", "null");
        }),
        V::UserTask => object.number("listenersConfigKey", -1),
        V::ProcessInstance
        | V::ProcessInstanceCreation
        | V::ProcessInstanceModification
        | V::ProcessInstanceMigration => object.number("elementInstanceKey", -1),
        V::HistoryDeletion => object
            .text("processId", "")
            .text("decisionDefinitionId", ""),
        V::AsyncRequest => object.number("batchOperationReference", -1),
        V::GlobalListener => object.number("configKey", -1),

        V::Checkpoint => object.number("firstLogPosition", -1),
        _ => object,
    };
}

#[rustfmt::skip]
const fn has_storage_ordinal(value_type: V) -> bool {
    matches!(
        value_type,
        V::ProcessInstance | V::ProcessInstanceCreation | V::ProcessInstanceResult | V::ProcessEvent
        | V::ProcessInstanceBatch | V::Job | V::UserTask | V::Incident | V::Variable
        | V::ProcessInstanceBusinessId | V::ProcessInstanceModification | V::RuntimeInstruction
        | V::ProcessInstanceMigration | V::MessageCorrelation | V::MessageSubscription | V::Timer
        | V::ProcessMessageSubscription | V::SignalSubscription | V::ResourceDeletion
        | V::DecisionEvaluation | V::BatchOperationCreation | V::BatchOperationExecution
        | V::BatchOperationChunk | V::BatchOperationLifecycleManagement | V::BufferedCommand
        | V::BatchOperationPartitionLifecycle | V::ConditionalSubscription | V::AgentInstance
        | V::AgentHistory
    )
}
