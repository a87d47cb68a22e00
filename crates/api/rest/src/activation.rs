//! The activation of jobs: one answer with all jobs, which waits if there are none.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream;
use serde_json::Value;
use skep_dispatch::Undelivered;
use skep_gateway::commands::Gateway;
use skep_gateway::commands::polls::{self, ClientJob, NOT_TAKEN, hand_back};
use skep_gateway::failure::Failure;
use skep_gateway::job_scopes::TenantFilter;
use skep_gateway::limits::MORE_JOBS_WAIT;
use skep_protocol::Tenant;
use skep_protocol::values::{self, JobBatch, UserTask};
use skep_system::memory::{Reservation, Reserved};
use tokio::time::timeout;

use super::asked::{Answer, Asked};
use super::older::Older;
use super::problem::Problem;
use super::shape::{Document, Key, Schemas, Shape, answers, requests};

requests! {
    /// Which jobs a worker wants.
    JobActivation {
        /// The type of the jobs.
        r#type: String,
        /// The worker's name.
        worker: Option<String>,
        /// How long nobody else gets the jobs, in milliseconds.
        timeout: i64,
        max_jobs_to_activate: i32,
        /// The variables that are wanted; all by default.
        fetch_variable: Vec<String>,
        /// How long to wait if there are no jobs, in milliseconds. 0 means the gateway's default,
        /// less means not to wait.
        request_timeout: i64,
        tenant_ids: Vec<String>,
        /// `PROVIDED` for the tenants that are named, `ASSIGNED` for all of the client.
        tenant_filter: Option<String>,
        /// Whether each job comes with a token, without which nobody can complete it.
        with_lease: bool,
    }
}

answers! {
    /// A job for a worker.
    ActivatedJob {
        job_key: Key,
        r#type: String,
        process_instance_key: Key,
        process_definition_id: String,
        process_definition_version: i32,
        process_definition_key: Key,
        element_id: String,
        element_instance_key: Key,
        custom_headers: Document,
        worker: String,
        retries: i32,
        /// When others may get the job, in epoch milliseconds.
        deadline: i64,
        variables: Document,
        tenant_id: String,
        physical_tenant_id: &'static str,
        kind: &'static str,
        listener_event_type: &'static str,
        user_task: Option<UserTaskProperties>,
        tags: Vec<String>,
        root_process_instance_key: Option<Key>,
        business_id: Option<String>,
        priority: i32,
        job_lease_token: Option<String>,
    }
}

answers! {
    /// The user task of a listener's job, as it will be after the change.
    UserTaskProperties {
        /// What the user does, in the application's words.
        action: Option<String>,
        assignee: Option<String>,
        candidate_groups: Vec<String>,
        candidate_users: Vec<String>,
        /// Names of what changes.
        changed_attributes: Vec<String>,
        due_date: Option<String>,
        follow_up_date: Option<String>,
        form_key: Option<Key>,
        priority: Option<i32>,
        user_task_key: Option<Key>,
    }
}

/// A job as JSON text.
struct JobText {
    text: String,
    undelivered: Undelivered,
}

impl ClientJob for JobText {
    const IN_ONE_MESSAGE: bool = true;

    fn new(mut activated: values::ActivatedJob) -> JobText {
        let undelivered = Undelivered::from(&activated);
        // The engine's JSON is inserted without parsing it again, since each job of a loop may have
        // the whole list. Headers cannot contain the placeholder: their values are strings.
        const EMPTY: &str = r#""variables":{}"#;
        let job = activated.job.as_mut();
        let variables = job.map(|job| std::mem::take(&mut job.variables));
        // Such a type has a JSON form.
        let mut text = serde_json::to_string(&for_client(activated)).unwrap_or_default();
        if let Some(variables) = variables.filter(|variables| !variables.is_empty())
            && let Some((head, tail)) = text.split_once(EMPTY)
        {
            text = [head, r#""variables":"#, &variables, tail].concat();
        }
        JobText { text, undelivered }
    }

    /// The job with its comma.
    fn bytes_in_message(&self) -> usize {
        self.text.len() + 1
    }

    fn undelivered(&self) -> Undelivered {
        self.undelivered.clone()
    }
}

fn properties(task: UserTask) -> UserTaskProperties {
    let given = |text: String| Some(text).filter(|text| !text.is_empty());
    UserTaskProperties {
        action: given(task.action),
        assignee: given(task.assignee),
        candidate_groups: task.candidate_groups,
        candidate_users: task.candidate_users,
        changed_attributes: task.changed_attributes,
        due_date: given(task.due_date),
        follow_up_date: given(task.follow_up_date),
        form_key: (task.form_key > 0).then_some(Key(task.form_key)),
        priority: Some(task.priority),
        user_task_key: Some(Key(task.user_task_key)),
    }
}

fn for_client(activated: values::ActivatedJob) -> ActivatedJob {
    let root = activated.root_process_instance_key;
    let job = activated.job.unwrap_or_default();
    ActivatedJob {
        job_key: Key(activated.key),
        kind: job.kind().name(),
        listener_event_type: job.listener_event_type().name(),
        r#type: job.job_type.into(),
        process_instance_key: Key(job.process_instance_key),
        process_definition_id: job.bpmn_process_id.into(),
        process_definition_version: job.process_definition_version,
        process_definition_key: Key(job.process_definition_key),
        element_id: job.element_id.into(),
        element_instance_key: Key(job.element_instance_key),
        custom_headers: Document::of(job.custom_headers),
        worker: job.worker.into(),
        retries: job.retries,
        deadline: job.deadline,
        variables: Document::of(job.variables),
        tenant_id: Tenant::from_stored(&job.tenant).id().to_owned(),
        physical_tenant_id: "default",
        user_task: job.user_task.map(|task| properties(*task)),
        tags: job.tags,
        root_process_instance_key: (root > 0).then_some(Key(root)),
        business_id: Some(job.business_id).filter(|id| !id.is_empty()),
        priority: job.priority,
        job_lease_token: Some(job.lease_token).filter(|token| !token.is_empty()),
    }
}

/// Jobs that the client has not got yet. They are returned if this is dropped before.
pub struct Collected {
    gateway: Arc<Gateway>,
    jobs: Vec<JobText>,
    bytes: usize,
    memory: Vec<Reservation>,
}

impl Drop for Collected {
    fn drop(&mut self) {
        let jobs: Vec<Undelivered> = self.jobs.iter().map(JobText::undelivered).collect();
        // Without a runtime the process is ending, and the jobs become available after their
        // timeout.
        if let (false, Ok(runtime)) = (jobs.is_empty(), tokio::runtime::Handle::try_current()) {
            let gateway = Arc::clone(&self.gateway);
            let back = async move { hand_back(&gateway, jobs, NOT_TAKEN, Duration::ZERO).await };
            runtime.spawn(back);
        }
    }
}

/// Activates jobs, and waits for some if there are none.
pub async fn activate(asked: Asked, wanted: JobActivation) -> Result<Collected, Problem> {
    check(&wanted)?;
    let filter = TenantFilter {
        request: "request POST /v2/jobs/activation",
        ids: wanted.tenant_ids,
        is_assigned: wanted.tenant_filter.as_deref() == Some("ASSIGNED"),
    };
    let batch = JobBatch {
        job_type: wanted.r#type,
        worker: wanted.worker.unwrap_or_default(),
        timeout: wanted.timeout,
        max_jobs_to_activate: wanted.max_jobs_to_activate,
        fetch_variables: wanted.fetch_variable,
        with_lease: wanted.with_lease,
        ..JobBatch::default()
    };
    let gateway = &asked.gateway;
    let permit = gateway.config.capacity.rest_polls.try_acquire();
    let is_denied_wait = permit.is_err() && wanted.request_timeout >= 0;
    let mut deliveries = polls::activate::<JobText>(
        gateway,
        &asked.caller,
        filter,
        batch,
        if is_denied_wait {
            -1
        } else {
            wanted.request_timeout
        },
        None,
    )?;
    let mut collected = Collected {
        gateway: Arc::clone(gateway),
        jobs: Vec::new(),
        bytes: 0,
        memory: Vec::new(),
    };
    loop {
        let next = deliveries.recv();
        // Jobs that are here lose their time while another partition does not answer.
        let next = match collected.jobs.is_empty() {
            true => next.await,
            false => timeout(MORE_JOBS_WAIT, next).await.unwrap_or_default(),
        };
        let Some(delivery) = next else { break };
        let delivery = match delivery {
            Ok(delivery) => delivery,
            Err(failure) if collected.jobs.is_empty() => return Err(failure.into()),
            Err(_) => break,
        };
        let bytes: usize = delivery.jobs.iter().map(JobText::bytes_in_message).sum();
        if collected.bytes + bytes > gateway.config.max_message_size {
            // These jobs are returned, and the client gets them with its next request.
            break;
        }
        collected.bytes += bytes;
        collected.jobs.extend(delivery.jobs);
        collected.memory.extend(delivery.memory);
        // The receiver is gone only if the task ended with the runtime.
        let _ = delivery.taken.send(());
    }
    if is_denied_wait && collected.jobs.is_empty() {
        return Err(Problem::from(Failure::TooManyPolls)
            .with_header(axum::http::header::CONNECTION, "close"));
    }
    Ok(collected)
}

fn check(wanted: &JobActivation) -> Result<(), Problem> {
    let mut faults = Vec::new();
    if let Some(filter) = wanted.tenant_filter.as_deref()
        && !["PROVIDED", "ASSIGNED"].contains(&filter)
    {
        faults.push(format!(
            "The value for tenantFilter is '{filter}' but must be one of [PROVIDED, ASSIGNED]."
        ));
    }
    if wanted.r#type.trim().is_empty() {
        faults.push("No type provided.".to_owned());
    }
    let numbers = [
        ("timeout", wanted.timeout),
        ("maxJobsToActivate", i64::from(wanted.max_jobs_to_activate)),
    ];
    for (name, number) in numbers {
        if number < 1 {
            faults.push(format!(
                "The value for {name} is '{number}' but must be greater than 0."
            ));
        }
    }
    match faults.is_empty() {
        true => Ok(()),
        false => Err(Problem::invalid_argument(faults.join(" "))),
    }
}

impl Answer for Collected {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        let jobs = serde_json::json!({
            "type": "object",
            "required": ["jobs"],
            "properties": {"jobs": Vec::<ActivatedJob>::schema(schemas)},
        });
        (200, Some(("application/json", jobs)))
    }

    /// The jobs count as delivered once the connection has asked for the text.
    fn respond(mut self, older: Option<Older>) -> Response {
        let jobs: Vec<&str> = self.jobs.iter().map(|job| &*job.text).collect();
        let mut text = format!("{{\"jobs\":[{}]}}", jobs.join(",")).into_bytes();
        if let Some(older) = older {
            text = older.cut(text);
        }
        let length = text.len();
        let taken = async move {
            self.jobs.clear();
            let text = Reserved(text, std::mem::take(&mut self.memory));
            Ok::<_, std::convert::Infallible>(Bytes::from_owner(text))
        };
        let head = [
            (header::CONTENT_TYPE, "application/json".to_owned()),
            (header::CONTENT_LENGTH, length.to_string()),
        ];
        (head, Body::from_stream(stream::once(taken))).into_response()
    }
}
