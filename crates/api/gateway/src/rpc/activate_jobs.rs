//! The polling of jobs by gRPC clients.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::Stream;
use prost::Message as _;
use skep_dispatch::Undelivered;
use skep_protocol::Tenant;
use skep_protocol::values::{self, JobBatch, JobListenerEventType};
use skep_system::memory::Reservation;
use tonic::{Request, Response, Status};

use super::deadline::client_timeout;
use crate::access::Caller;
use crate::commands::Gateway;
use crate::commands::polls::{self, ClientJob, Deliveries};
use crate::documents;
use crate::failure::Failure;
use crate::job_scopes::TenantFilter;
use crate::proto::activated_job::{JobKind, ListenerEventType};
use crate::proto::{
    self, ActivateJobsRequest, ActivateJobsResponse, ActivatedJob, UserTaskProperties,
};

/// Starts to activate jobs for a request.
pub fn activate(
    gateway: &Arc<Gateway>,
    caller: &Caller,
    request: Request<ActivateJobsRequest>,
) -> Result<Response<JobStream>, Status> {
    let client_timeout = client_timeout(request.metadata());
    let request = request.into_inner();
    let filter = tenant_filter(
        "gRPC request ActivateJobs",
        request.tenant_ids,
        request.tenant_filter,
    )?;
    let wanted = JobBatch {
        job_type: request.r#type,
        worker: request.worker,
        timeout: request.timeout,
        max_jobs_to_activate: request.max_jobs_to_activate,
        fetch_variables: request.fetch_variable,
        with_lease: request.with_lease,
        ..JobBatch::default()
    };
    // The REST API refuses a request for no jobs, but gRPC answers it.
    let is_empty = wanted.max_jobs_to_activate == 0;
    let messages = polls::activate(
        gateway,
        caller,
        filter,
        wanted,
        request.request_timeout,
        client_timeout,
    )?;
    let messages = (!is_empty).then_some(messages);
    Ok(Response::new(JobStream {
        messages,
        memory: None,
    }))
}

/// The tenants of a request with the fields `tenantIds` and `tenantFilter`.
pub(super) fn tenant_filter(
    request: &'static str,
    ids: Vec<String>,
    filter: i32,
) -> Result<TenantFilter, Failure> {
    let filter = proto::TenantFilter::try_from(filter).map_err(|_| {
        Failure::Invalid(format!(
            "Expected tenantFilter to be PROVIDED or ASSIGNED, but it was '{filter}'"
        ))
    })?;
    Ok(TenantFilter {
        request,
        ids,
        is_assigned: filter == proto::TenantFilter::Assigned,
    })
}

/// The stream of responses to a client. A message counts as delivered once the transport has taken
/// it.
pub struct JobStream {
    messages: Option<Deliveries<ActivatedJob>>,
    /// For the last message, which the transport may still be sending.
    memory: Option<Reservation>,
}

impl Stream for JobStream {
    type Item = Result<ActivateJobsResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.memory = None;
        let Some(messages) = &mut self.messages else {
            return Poll::Ready(None);
        };
        messages.poll_recv(cx).map(|message| {
            message.map(|delivery| {
                let delivery = delivery?;
                self.memory = delivery.memory;
                // The receiver is gone only if the task ended with the runtime.
                let _ = delivery.taken.send(());
                Ok(ActivateJobsResponse {
                    jobs: delivery.jobs,
                })
            })
        })
    }
}

impl ClientJob for ActivatedJob {
    fn new(activated: values::ActivatedJob) -> ActivatedJob {
        let job = activated.job.unwrap_or_default();
        ActivatedJob {
            key: activated.key,
            kind: kind(job.kind()).into(),
            listener_event_type: listener_event(job.listener_event_type()).into(),
            r#type: job.job_type.into(),
            process_instance_key: job.process_instance_key,
            bpmn_process_id: job.bpmn_process_id.into(),
            process_definition_version: job.process_definition_version,
            process_definition_key: job.process_definition_key,
            element_id: job.element_id.into(),
            element_instance_key: job.element_instance_key,
            custom_headers: documents::or_empty_object(job.custom_headers),
            worker: job.worker.into(),
            retries: job.retries,
            deadline: job.deadline,
            variables: documents::or_empty_object(job.variables),
            tenant_id: Tenant::from_stored(&job.tenant).id().to_owned(),
            user_task: job.user_task.map(|task| user_task(*task)),
            priority: job.priority,
            job_lease_token: Some(job.lease_token).filter(|token| !token.is_empty()),
            tags: job.tags,
            business_id: job.business_id,
            physical_tenant_id: "default".to_owned(),
        }
    }

    /// The job with its tag and length.
    fn bytes_in_message(&self) -> usize {
        let bytes = self.encoded_len();
        1 + prost::length_delimiter_len(bytes) + bytes
    }

    fn undelivered(&self) -> Undelivered {
        let lease_token = self.job_lease_token.clone();
        Undelivered::new(self.key, self.retries, lease_token.unwrap_or_default())
    }
}

/// The user task of a listener's job.
fn user_task(task: values::UserTask) -> UserTaskProperties {
    let given = |text: String| Some(text).filter(|text| !text.is_empty());
    UserTaskProperties {
        action: given(task.action),
        assignee: given(task.assignee),
        candidate_groups: task.candidate_groups,
        candidate_users: task.candidate_users,
        changed_attributes: task.changed_attributes,
        due_date: given(task.due_date),
        follow_up_date: given(task.follow_up_date),
        form_key: Some(task.form_key).filter(|key| *key > 0),
        priority: Some(task.priority),
        user_task_key: Some(task.user_task_key),
    }
}

const fn kind(kind: values::JobKind) -> JobKind {
    match kind {
        values::JobKind::BpmnElement => JobKind::BpmnElement,
        values::JobKind::ExecutionListener => JobKind::ExecutionListener,
        values::JobKind::TaskListener => JobKind::TaskListener,
        values::JobKind::AdHocSubProcess => JobKind::AdHocSubProcess,
    }
}

/// The event as gRPC names it.
const fn listener_event(event: JobListenerEventType) -> ListenerEventType {
    match event {
        JobListenerEventType::Start => ListenerEventType::Start,
        JobListenerEventType::End => ListenerEventType::End,
        JobListenerEventType::Creating => ListenerEventType::Creating,
        JobListenerEventType::Assigning => ListenerEventType::Assigning,
        JobListenerEventType::Updating => ListenerEventType::Updating,
        JobListenerEventType::Completing => ListenerEventType::Completing,
        JobListenerEventType::Canceling => ListenerEventType::Canceling,
        JobListenerEventType::Unspecified => ListenerEventType::Unspecified,
        JobListenerEventType::BeforeAll => ListenerEventType::BeforeAll,
        JobListenerEventType::Cancel => ListenerEventType::Cancel,
    }
}
