//! Process instances, their elements and variables.

use super::entity;
use crate::Class::{Choice, Json, Key, Ordered, Plain, Text};
use crate::enums::{ELEMENT_INSTANCE_STATE, ELEMENT_TYPE, PROCESS_INSTANCE_STATE, REWIND_STATE};
use crate::field::Field;

entity! {
    /// Fields of a process instance.
    ProcessInstanceColumn, PROCESS_INSTANCE = ProcessInstance "process-instances" {
        Key = Field::key("processInstanceKey").by(Key).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        DefinitionName = Field::text("processDefinitionName").or_null().by(Text).sorted(),
        DefinitionVersion = Field::number("processDefinitionVersion").by(Ordered).sorted(),
        DefinitionVersionTag = Field::text("processDefinitionVersionTag").or_null().by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        ParentProcessInstanceKey = Field::key("parentProcessInstanceKey").or_null().by(Key).sorted(),
        ParentElementInstanceKey = Field::key("parentElementInstanceKey").or_null().by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        StartDate = Field::instant("startDate").by(Ordered).sorted(),
        EndDate = Field::instant("endDate").or_null().by(Ordered).sorted(),
        SuspendedDate = Field::instant("suspendedDate").or_null().by(Ordered).sorted(),
        State = Field::choice("state", PROCESS_INSTANCE_STATE).by(Choice).sorted(),
        HasIncident = Field::flag("hasIncident").by(Plain).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        Tags = Field::texts("tags"),
        BusinessId = Field::text("businessId").or_null().by(Text).sorted(),
        FormerKey = Field::key("formerProcessInstanceKey").or_null().by(Key),
        SuccessorKey = Field::key("successorProcessInstanceKey").or_null().by(Key),
        RewindDate = Field::instant("rewindDate").or_null().by(Ordered),
        OpenIncidents = Field::number("openIncidents").or_null().hidden(),
        RetryItem = Field::number("retryItem").or_null().hidden(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of an element instance.
    ElementInstanceColumn, ELEMENT_INSTANCE = ElementInstance "element-instances" {
        Key = Field::key("elementInstanceKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ElementName = Field::text("elementName").by(Text).sorted(),
        Type = Field::choice("type", ELEMENT_TYPE).by(Plain).sorted(),
        State = Field::choice("state", ELEMENT_INSTANCE_STATE).by(Choice).sorted(),
        StartDate = Field::instant("startDate").by(Ordered).sorted(),
        EndDate = Field::instant("endDate").or_null().by(Ordered).sorted(),
        HasIncident = Field::flag("hasIncident").by(Plain),
        IncidentKey = Field::key("incidentKey").or_null().by(Key).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        RewindState = Field::choice("rewindState", REWIND_STATE).or_null().by(Choice),
        FirstElementId = Field::text("firstElementId").or_null().by(Text).hidden(),
        ScopeKey = Field::key("elementInstanceScopeKey").or_null().by(Key).hidden(),
        OpenIncidents = Field::number("openIncidents").or_null().hidden(),
        RetryItem = Field::number("retryItem").or_null().hidden(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a sequence flow that was taken.
    SequenceFlowColumn, SEQUENCE_FLOW = SequenceFlow "sequence-flows" {
        Row = Field::key("row").hidden(),
        SequenceFlowId = Field::text("sequenceFlowId"),
        ElementId = Field::text("elementId"),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null(),
        DefinitionKey = Field::key("processDefinitionKey"),
        DefinitionId = Field::text("processDefinitionId"),
        TenantId = Field::text("tenantId"),
        RewindState = Field::choice("rewindState", REWIND_STATE).or_null().by(Choice),
    }
}

entity! {
    /// Fields of a variable.
    VariableColumn, VARIABLE = Variable "variables" {
        Key = Field::key("variableKey").by(Key).sorted(),
        Name = Field::text("name").by(Text).sorted(),
        Value = Field::text("value").by(Json).sorted(),
        ScopeKey = Field::key("scopeKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        DefinitionId = Field::text("processDefinitionId").by(Text).hidden(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        SetAt = Field::instant("setAt").or_null(),
        IsHidden = Field::flag("isHidden").or_null(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a value that a variable had earlier.
    VariableValueColumn, VARIABLE_VALUE = VariableValue "variable-values" {
        Row = Field::key("row").hidden(),
        VariableKey = Field::key("variableKey").by(Key).sorted(),
        Name = Field::text("name").by(Text).sorted(),
        Value = Field::text("value").by(Json),
        ScopeKey = Field::key("scopeKey").by(Key),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key),
        SetAt = Field::instant("setAt").by(Ordered).sorted(),
        ReplacedAt = Field::instant("replacedAt").by(Ordered).sorted(),
        IsHidden = Field::flag("isHidden").or_null(),
    }
}
