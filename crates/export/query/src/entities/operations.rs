//! What persons and programs have done to many instances at once, and to single ones.

use super::entity;
use crate::Class::{Choice, Key, Ordered, Plain, Text};
use crate::enums::{
    ACTOR_TYPE, AUDIT_CATEGORY, AUDIT_ENTITY_TYPE, AUDIT_OPERATION_TYPE, AUDIT_RESULT,
    BATCH_OPERATION_ITEM_STATE, BATCH_OPERATION_STATE, BATCH_OPERATION_TYPE,
};
use crate::field::Field;

entity! {
    /// Fields of a batch operation. The gateway derives the last two from its items.
    BatchOperationColumn, BATCH_OPERATION = BatchOperation "batch-operations" {
        Key = Field::key("batchOperationKey").by(Key).sorted(),
        State = Field::choice("state", BATCH_OPERATION_STATE).by(Choice).sorted(),
        Type = Field::choice("batchOperationType", BATCH_OPERATION_TYPE).by(Choice).sorted(),
        StartDate = Field::instant("startDate").or_null().by(Ordered).sorted(),
        EndDate = Field::instant("endDate").or_null().by(Ordered).sorted(),
        ActorType = Field::choice("actorType", ACTOR_TYPE).or_null().by(Choice).sorted(),
        ActorId = Field::text("actorId").or_null().by(Text).sorted(),
        Total = Field::number("operationsTotalCount"),
        Failed = Field::number("operationsFailedCount"),
        Completed = Field::number("operationsCompletedCount"),
        Errors = Field::texts("errors"),
        Filter = Field::json("filter").or_null(),
        Plan = Field::json("plan").or_null(),
        TenantIds = Field::texts("tenantIds").hidden(),
        FailedAgain = Field::number("operationsFailedAgainCount").or_null(),
        DefinitionIds = Field::texts("processDefinitionIds"),
    }
}

entity! {
    /// Fields of an item of a batch operation.
    BatchOperationItemColumn, BATCH_OPERATION_ITEM = BatchOperationItem "batch-operation-items" {
        Row = Field::key("row").hidden(),
        OperationKey = Field::key("batchOperationKey").by(Key).sorted(),
        OperationType = Field::choice("operationType", BATCH_OPERATION_TYPE).by(Choice),
        ItemKey = Field::key("itemKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").or_null().by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null(),
        State = Field::choice("state", BATCH_OPERATION_ITEM_STATE).by(Choice).sorted(),
        ProcessedDate = Field::instant("processedDate").or_null().by(Ordered).sorted(),
        ErrorMessage = Field::text("errorMessage").or_null(),
        DefinitionId = Field::text("processDefinitionId").or_null().by(Text),
        FailedAgain = Field::flag("failedAgain").by(Plain),
        TenantId = Field::text("tenantId").or_null().hidden(),
    }
}

entity! {
    /// Fields of a line of the audit log.
    AuditLogColumn, AUDIT_LOG = AuditLog "audit-logs" {
        Key = Field::key("auditLogKey").by(Key).sorted(),
        EntityKey = Field::key("entityKey").by(Key).sorted(),
        EntityType = Field::choice("entityType", AUDIT_ENTITY_TYPE).by(Choice).sorted(),
        OperationType = Field::choice("operationType", AUDIT_OPERATION_TYPE).by(Choice).sorted(),
        BatchOperationKey = Field::key("batchOperationKey").or_null().by(Key).sorted(),
        BatchOperationType = Field::choice("batchOperationType", BATCH_OPERATION_TYPE).or_null().by(Choice).sorted(),
        Timestamp = Field::instant("timestamp").by(Ordered).sorted(),
        ActorId = Field::text("actorId").or_null().by(Text).sorted(),
        ActorType = Field::choice("actorType", ACTOR_TYPE).by(Choice).sorted(),
        AgentElementId = Field::text("agentElementId").or_null().by(Text),
        TenantId = Field::text("tenantId").or_null().by(Text).sorted(),
        Result = Field::choice("result", AUDIT_RESULT).by(Choice).sorted(),
        Category = Field::choice("category", AUDIT_CATEGORY).by(Choice).sorted(),
        DefinitionId = Field::text("processDefinitionId").or_null().by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").or_null().by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").or_null().by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null(),
        ElementInstanceKey = Field::key("elementInstanceKey").or_null().by(Key).sorted(),
        JobKey = Field::key("jobKey").or_null().by(Key).sorted(),
        UserTaskKey = Field::key("userTaskKey").or_null().by(Key).sorted(),
        DecisionRequirementsId = Field::text("decisionRequirementsId").or_null().by(Text).sorted(),
        DecisionRequirementsKey = Field::key("decisionRequirementsKey").or_null().by(Key).sorted(),
        DecisionId = Field::text("decisionDefinitionId").or_null().by(Text).sorted(),
        DecisionKey = Field::key("decisionDefinitionKey").or_null().by(Key).sorted(),
        DecisionEvaluationKey = Field::key("decisionEvaluationKey").or_null().by(Key).sorted(),
        DeploymentKey = Field::key("deploymentKey").or_null().by(Key),
        FormKey = Field::key("formKey").or_null().by(Key),
        ResourceKey = Field::key("resourceKey").or_null().by(Key),
        RelatedEntityKey = Field::text("relatedEntityKey").or_null().by(Key),
        RelatedEntityType = Field::choice("relatedEntityType", AUDIT_ENTITY_TYPE).or_null().by(Choice),
        EntityDescription = Field::text("entityDescription").or_null().by(Text),
        InboundChannelType = Field::text("inboundChannelType").or_null().by(Text).sorted(),
        InboundChannelToolName = Field::text("inboundChannelToolName").or_null().by(Text).sorted(),
        Action = Field::text("action").or_null().by(Text),
        AbandonedTimeline = Field::number("abandonedTimeline").or_null().by(Ordered),
        Position = Field::number("position").or_null().hidden(),
    }
}

entity! {
    /// Fields of a deletion that exporters have to repeat. A purge has neither key.
    TombstoneColumn, TOMBSTONE = Tombstone "tombstones" {
        Row = Field::key("row").hidden(),
        ProcessInstanceKey = Field::key("processInstanceKey").or_null().hidden(),
        EvaluationKey = Field::key("decisionEvaluationKey").or_null().hidden(),
        VariableKey = Field::key("variableKey").or_null().hidden(),
        Timestamp = Field::instant("timestamp").hidden(),
        Stamp = Field::STAMP,
    }
}
