//! Decodes the rows that belong to an element instance into Skep's values.

use skep_engine::tables::jobs::{JobState, StoredJob};
use skep_protocol::Key;
use skep_protocol::values::{self, IncidentErrorType, JobKind, JobListenerEventType};

use crate::error::Result;
use crate::format::{Record, Row, fields};

/// A field of Zeebe 1.0's subscriptions, which later versions keep without reading it.
const SENT_TIME: &str = "commandSentTime";

/// A job. Its deadline and the end of its back-off are those of its last activation and failure.
pub(super) fn job(row: &Row, state: &Row) -> Result<StoredJob> {
    let record = row
        .record(&["jobRecord"])?
        .nested("jobRecord", fields::JOB)?;
    let states = [
        ("ACTIVATABLE", JobState::Activatable),
        ("ACTIVATED", JobState::Activated),
        ("FAILED", JobState::Failed),
        ("ERROR_THROWN", JobState::ErrorThrown),
    ];
    let kinds = [
        ("", JobKind::BpmnElement),
        ("BPMN_ELEMENT", JobKind::BpmnElement),
        ("EXECUTION_LISTENER", JobKind::ExecutionListener),
        ("TASK_LISTENER", JobKind::TaskListener),
        ("AD_HOC_SUB_PROCESS", JobKind::AdHocSubProcess),
    ];
    let job = values::Job {
        job_type: record.text("type")?.into(),
        retries: record.number("retries")?,
        deadline: record.number("deadline")?,
        worker: record.text_or_empty("worker")?.into(),
        custom_headers: record.headers()?,
        error_message: record.message("errorMessage")?,
        error_code: record.message("errorCode")?,
        retry_back_off: record.number_or("retryBackoff", 0)?,
        recurring_time: record.number_or("recurringTime", -1)?,
        element_instance_key: record.number("elementInstanceKey")?,
        process_instance_key: record.number("processInstanceKey")?,
        kind: record.variant("jobKind", &kinds)?.into(),
        listener_event_type: JobListenerEventType::Unspecified.into(),
        tags: record.texts("tags")?,
        ..Default::default()
    };
    Ok(StoredJob {
        state: state
            .record(&["jobState"])?
            .variant("jobState", &states)?
            .into(),
        job,
        is_skipped: false,
        is_first_lease: false,
    })
}

pub(super) fn incident(row: &Row) -> Result<(Key, values::Incident)> {
    let record = row
        .record(&["incidentRecord"])?
        .nested("incidentRecord", fields::INCIDENT)?;
    let incident = values::Incident {
        error_type: record.named("errorType", IncidentErrorType::name)?.into(),
        error_message: record.message("errorMessage")?,
        process_instance_key: record.number("processInstanceKey")?,
        element_instance_key: record.number("elementInstanceKey")?,
        job_key: record.number("jobKey")?,
        variable_scope_key: record.number("variableScopeKey")?,
        ..Default::default()
    };
    Ok((row.last_key()?, incident))
}

pub(super) fn timer(row: &Row) -> Result<(Key, values::Timer)> {
    let record = row.record(fields::TIMER)?;
    let timer = values::Timer {
        element_instance_key: row.first_key().unwrap_or(Key::NONE).0,
        process_instance_key: record.number("processInstanceKey")?,
        process_definition_key: record.number("processDefinitionKey")?,
        due_date: record.number("dueDate")?,
        target_element_id: record.text("handlerNodeId")?,
        repetitions: record.number("repetitions")?,
        planned_date: None,
    };
    Ok((row.last_key()?, timer))
}

/// The side of a message subscription on the instance's partition, and whether it is open.
pub(super) fn process_subscription(
    row: &Row,
) -> Result<(Key, values::ProcessMessageSubscription, bool)> {
    let mut outer = row.record(&["record", "state", "key", SENT_TIME])?;
    let record = outer.nested("record", fields::PROCESS_SUBSCRIPTION)?;
    let subscription = values::ProcessMessageSubscription {
        process_instance_key: record.number("processInstanceKey")?,
        element_instance_key: row.first_key().unwrap_or(Key::NONE).0,
        message_name: record.text("messageName")?,
        correlation_key: record.text("correlationKey")?,
        message_key: Key::NONE.0,
        interrupting: record.flag("interrupting")?,
        element_id: record.text("elementId")?,
        subscription_partition: record.number("subscriptionPartitionId")?,
        ..Default::default()
    };
    let states = [
        ("STATE_OPENING", false),
        ("STATE_OPENED", true),
        ("STATE_CLOSING", false),
    ];
    Ok((
        outer.key("key")?,
        subscription,
        outer.variant("state", &states)?,
    ))
}

/// The side of a message subscription on the message's partition: its key, its correlation key, and
/// whether a message is on its way.
pub(super) fn message_subscription(row: &Row) -> Result<(Key, String, bool)> {
    let mut outer = row.record(&["record", "key", "correlating", SENT_TIME])?;
    let record = outer.nested("record", fields::MESSAGE_SUBSCRIPTION)?;
    Ok((
        outer.key("key")?,
        record.text("correlationKey")?,
        outer.flag_or("correlating", false)?,
    ))
}

pub(super) fn signal_subscription(row: &Row) -> Result<(Key, values::SignalSubscription)> {
    const RECORD: &str = "signalSubscriptionRecord";
    let mut outer = row.record(&[RECORD, "key"])?;
    let record = outer.nested(RECORD, fields::SIGNAL_SUBSCRIPTION)?;
    let subscription = values::SignalSubscription {
        signal_name: record.text("signalName")?,
        process_definition_key: record.number("processDefinitionKey")?,
        bpmn_process_id: record.text("bpmnProcessId")?,
        catch_event_id: record.text("catchEventId")?,
        catch_event_instance_key: record.number("catchEventInstanceKey")?,
    };
    Ok((outer.key("key")?, subscription))
}

/// A user task, and whether it is at rest.
pub(super) fn user_task(row: &Row, state: &Row) -> Result<(values::UserTask, bool)> {
    const STATE: &str = "userTaskLifecycleState";
    let record = row
        .record(&["userTaskRecord"])?
        .nested("userTaskRecord", fields::USER_TASK)?;
    let task = values::UserTask {
        user_task_key: row.last_key()?.0,
        assignee: record.text_or_empty("assignee")?,
        candidate_groups: candidates(&record, "candidateGroupsList", "candidateGroups")?,
        candidate_users: candidates(&record, "candidateUsersList", "candidateUsers")?,
        due_date: record.text_or_empty("dueDate")?,
        follow_up_date: record.text_or_empty("followUpDate")?,
        form_key: record.number_or("formKey", -1)?,
        external_form_reference: record.text_or_empty("externalFormReference")?,
        custom_headers: record.headers()?,
        creation_timestamp: record.number_or("creationTimestamp", -1)?,
        priority: record.number_or("priority", 50)?,
        element_instance_key: record.number("elementInstanceKey")?,
        process_instance_key: record.number("processInstanceKey")?,
        ..Default::default()
    };
    Ok((task, state.record(&[STATE])?.text(STATE)? == "CREATED"))
}

/// Zeebe 8.4 stores the list as JSON text.
fn candidates(record: &Record<'_>, list: &str, text: &str) -> Result<Vec<String>> {
    let json = record.text_or_empty(text)?;
    if record.has(list) || json.is_empty() {
        return record.texts(list);
    }
    serde_json::from_str(&json).map_err(|_| record.row.damaged("the candidates are no list"))
}

pub(super) fn compensation(row: &Row) -> Result<(Key, values::CompensationSubscription)> {
    const RECORD: &str = "compensationSubscriptionRecord";
    let record = row
        .record(&[RECORD, "key"])?
        .nested(RECORD, fields::COMPENSATION)?;
    let subscription = values::CompensationSubscription {
        process_instance_key: record.number("processInstanceKey")?,
        process_definition_key: record.number("processDefinitionKey")?,
        compensable_activity_id: record.text("compensableActivityId")?,
        compensable_activity_instance_key: record.number("compensableActivityInstanceKey")?,
        compensable_activity_scope_key: record.number("compensableActivityScopeKey")?,
        throw_event_id: record.text_or_empty("throwEventId")?,
        throw_event_instance_key: Key::NONE.0,
        compensation_handler_id: record.text_or_empty("compensationHandlerId")?,
        compensation_handler_instance_key: Key::NONE.0,
        variables: String::new(),
        enclosing: None,
    };
    Ok((row.last_key()?, subscription))
}
