//! What process instances wait for, and what keeps them from going on.

use super::entity;
use crate::Class::{Choice, Key, Ordered, Plain, Text};
use crate::enums::{
    ELEMENT_TYPE, INCIDENT_ERROR_TYPE, INCIDENT_STATE, JOB_KIND, JOB_LISTENER_EVENT_TYPE,
    JOB_PHASE, JOB_STATE, REWIND_STATE, USER_TASK_STATE, WAIT_STATE_TYPE,
};
use crate::field::Field;

entity! {
    /// Fields of an incident.
    IncidentColumn, INCIDENT = Incident "incidents" {
        Key = Field::key("incidentKey").by(Key).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        ErrorType = Field::choice("errorType", INCIDENT_ERROR_TYPE).by(Choice).sorted(),
        ErrorMessage = Field::text("errorMessage").by(Text).sorted(),
        ErrorHashCode = Field::number("errorHashCode").by(Ordered).hidden(),
        Cause = Field::text("cause").by(Text).sorted(),
        ProcessLabel = Field::text("processLabel").hidden(),
        ElementLabel = Field::text("elementLabel").hidden(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").by(Key).sorted(),
        CreationTime = Field::instant("creationTime").by(Ordered).sorted(),
        State = Field::choice("state", INCIDENT_STATE).by(Choice).sorted(),
        JobKey = Field::key("jobKey").or_null().by(Key).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a job.
    JobColumn, JOB = Job "jobs" {
        Key = Field::key("jobKey").by(Key).sorted(),
        Type = Field::text("type").by(Text).sorted(),
        Worker = Field::text("worker").by(Text).sorted(),
        State = Field::choice("state", JOB_STATE).by(Choice).sorted(),
        Kind = Field::choice("kind", JOB_KIND).by(Choice).sorted(),
        ListenerEventType = Field::choice("listenerEventType", JOB_LISTENER_EVENT_TYPE).by(Choice).sorted(),
        Retries = Field::number("retries").by(Ordered).sorted(),
        IsDenied = Field::flag("isDenied").or_null().by(Plain).sorted(),
        DeniedReason = Field::text("deniedReason").or_null().by(Text).sorted(),
        HasFailedWithRetriesLeft = Field::flag("hasFailedWithRetriesLeft").by(Plain).sorted(),
        ErrorCode = Field::text("errorCode").or_null().by(Text).sorted(),
        ErrorMessage = Field::text("errorMessage").or_null().by(Text).sorted(),
        CustomHeaders = Field::json("customHeaders"),
        Deadline = Field::instant("deadline").or_null().by(Ordered).sorted(),
        EndTime = Field::instant("endTime").or_null().by(Ordered).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        ElementId = Field::text("elementId").or_null().by(Text).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").by(Key).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        CreationTime = Field::instant("creationTime").or_null().by(Ordered).sorted(),
        LastUpdateTime = Field::instant("lastUpdateTime").or_null().by(Ordered).sorted(),
        Priority = Field::number("priority").by(Ordered).sorted(),
        BusinessId = Field::text("businessId").or_null(),
        BackoffEndTime = Field::instant("backoffEndTime").or_null(),
        RewindState = Field::choice("rewindState", REWIND_STATE).or_null().by(Choice),
        Phase = Field::choice("phase", JOB_PHASE).or_null().by(Choice).hidden(),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of a failed attempt at a job.
    JobAttemptColumn, JOB_ATTEMPT = JobAttempt "job-attempts" {
        Row = Field::key("row").hidden(),
        JobKey = Field::key("jobKey").by(Key),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key),
        State = Field::choice("state", JOB_STATE).by(Choice),
        Worker = Field::text("worker").by(Text),
        Retries = Field::number("retries").by(Ordered),
        ErrorCode = Field::text("errorCode").or_null().by(Text),
        ErrorMessage = Field::text("errorMessage").or_null().by(Text),
        EndTime = Field::instant("endTime").by(Ordered).sorted(),
    }
}

entity! {
    /// Fields of a user task.
    UserTaskColumn, USER_TASK = UserTask "user-tasks" {
        Key = Field::key("userTaskKey").by(Key).sorted(),
        Name = Field::text("name").or_null().by(Text).sorted(),
        State = Field::choice("state", USER_TASK_STATE).by(Choice).sorted(),
        Assignee = Field::text("assignee").or_null().by(Text).sorted(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        CandidateGroups = Field::texts("candidateGroups"),
        CandidateUsers = Field::texts("candidateUsers"),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        CreationDate = Field::instant("creationDate").by(Ordered).sorted(),
        CompletionDate = Field::instant("completionDate").or_null().by(Ordered).sorted(),
        FollowUpDate = Field::instant("followUpDate").or_null().by(Ordered).sorted(),
        DueDate = Field::instant("dueDate").or_null().by(Ordered).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
        ExternalFormReference = Field::text("externalFormReference").or_null(),
        DefinitionVersion = Field::number("processDefinitionVersion").by(Ordered),
        CustomHeaders = Field::json("customHeaders"),
        Priority = Field::number("priority").by(Ordered).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").by(Key).sorted(),
        ProcessName = Field::text("processName").or_null(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key),
        FormKey = Field::key("formKey").or_null().by(Key),
        Tags = Field::texts("tags"),
        BusinessId = Field::text("businessId").or_null().by(Text).sorted(),
        RewindState = Field::choice("rewindState", REWIND_STATE).or_null().by(Choice),
        Stamp = Field::STAMP,
    }
}

entity! {
    /// Fields of something that an element instance waits for. `details` is the JSON object that
    /// the type of the wait state asks for.
    WaitStateColumn, WAIT_STATE = WaitState "wait-states" {
        Row = Field::key("row").hidden(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").by(Key).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").by(Key).sorted(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ElementType = Field::choice("elementType", ELEMENT_TYPE).by(Choice),
        TenantId = Field::text("tenantId"),
        DefinitionId = Field::text("bpmnProcessId"),
        Type = Field::choice("waitStateType", WAIT_STATE_TYPE).by(Choice).hidden(),
        Details = Field::json("details"),
    }
}

entity! {
    /// Fields of a pending timer. That of a start event has no instance.
    TimerColumn, TIMER = Timer "timers" {
        Key = Field::key("timerKey").by(Key).sorted(),
        DueDate = Field::instant("dueDate").by(Ordered).sorted(),
        Repetitions = Field::number("repetitions").by(Ordered).sorted(),
        ElementId = Field::text("elementId").by(Text).sorted(),
        ElementName = Field::text("elementName").by(Text).sorted(),
        ElementInstanceKey = Field::key("elementInstanceKey").or_null().by(Key).sorted(),
        ProcessInstanceKey = Field::key("processInstanceKey").or_null().by(Key).sorted(),
        RootProcessInstanceKey = Field::key("rootProcessInstanceKey").or_null().by(Key).sorted(),
        DefinitionId = Field::text("processDefinitionId").by(Text).sorted(),
        DefinitionKey = Field::key("processDefinitionKey").by(Key).sorted(),
        DefinitionVersion = Field::number("processDefinitionVersion").by(Ordered).sorted(),
        TenantId = Field::text("tenantId").by(Text).sorted(),
    }
}

entity! {
    /// Fields of a policy of a job type: its retry back-off, or its pause. A pause in all tenants
    /// has the tenant `*`.
    RetryBackoffColumn, RETRY_BACKOFF = RetryBackoff "retry-backoffs" {
        Row = Field::key("row").hidden(),
        JobType = Field::text("jobType").by(Text),
        TenantId = Field::text("tenantId").by(Text),
        Policy = Field::json("policy"),
    }
}
