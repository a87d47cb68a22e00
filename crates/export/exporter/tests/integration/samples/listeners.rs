//! What belongs to the listeners of user tasks.

use skep_protocol::values::*;
use skep_protocol::*;

use super::{instances, text};

/// Intents and values.
pub fn all() -> Vec<(Intent, RecordValue)> {
    let corrections = UserTask {
        assignee: text("sam"),
        candidate_groups: vec![text("fellowship")],
        candidate_users: vec![text("merry")],
        due_date: text("2026-11-11T11:11:00+01:00"),
        follow_up_date: text("2026-11-12T11:11:00+01:00"),
        priority: 80,
        ..UserTask::default()
    };
    let result = JobResult {
        is_ad_hoc: false,
        denied: true,
        denied_reason: text("too heavy"),
        corrected_attributes: vec![text("assignee"), text("priority")],
        corrections: Some(corrections),
        activate_elements: vec![ActivateElement {
            element_id: text("carry"),
            variables: text("{\"ring\":1}"),
        }],
        is_completion_condition_fulfilled: true,
        is_cancel_remaining_instances: true,
    };
    let job = Job {
        kind: JobKind::TaskListener.into(),
        listener_event_type: JobListenerEventType::Completing.into(),
        result: Some(Box::new(result)),
        ..instances::job()
    };
    let denied = UserTask {
        denied_reason: text("too heavy"),
        ..instances::task()
    };
    let id = RequestId {
        gateway: 7,
        request: 8,
    };
    let mut request = AsyncRequest::new(2, UserTaskIntent::Complete.into(), id);
    request.operation_reference = 9;
    let listener = GlobalListener {
        global_listener_key: 11,
        id: text("audit"),
        job_type: text("check"),
        event_types: vec![text("creating"), text("completing")],
        retries: 3,
        after_non_global: true,
        priority: 70,
        source: GlobalListenerSource::Api.into(),
    };
    let batch = GlobalListenerBatch {
        global_listener_batch_key: 12,
        created_keys: vec![13],
        updated_keys: vec![14],
        deleted_keys: vec![15],
        task_listeners: vec![listener.clone()],
    };
    vec![
        (JobIntent::Completed.into(), job.into()),
        (UserTaskIntent::CompletionDenied.into(), denied.into()),
        (AsyncRequestIntent::Received.into(), request.into()),
        (GlobalListenerIntent::Created.into(), listener.into()),
        (GlobalListenerBatchIntent::Configured.into(), batch.into()),
    ]
}
