//! Calls about single jobs.

use skep_protocol::JobIntent;
use skep_protocol::values::{Job, job_attributes};
use tonic::{Request, Status};

use super::terms;
use crate::access::Caller;
use crate::commands::Gateway;
use crate::commands::job_results::{self, Corrections, Given};
use crate::commands::jobs::{change, job};
use crate::failure::Failure;
use crate::proto::{
    CompleteJobRequest, CompleteJobResponse, FailJobRequest, FailJobResponse, JobResult,
    ThrowErrorRequest, ThrowErrorResponse, UpdateJobPriorityRequest, UpdateJobPriorityResponse,
    UpdateJobRetriesRequest, UpdateJobRetriesResponse, UpdateJobTimeoutRequest,
    UpdateJobTimeoutResponse,
};

pub async fn complete(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<CompleteJobRequest>,
) -> Result<CompleteJobResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let result = match request.result {
        Some(result) => job_results::checked(given(result))?,
        None => None,
    };
    let job = Job {
        variables: request.variables,
        lease_token: request.job_lease_token.unwrap_or_default(),
        business_id: request.business_id.unwrap_or_default(),
        result,
        ..job()
    };
    change(gateway, request.job_key, JobIntent::Complete, job, terms).await?;
    Ok(CompleteJobResponse {})
}

fn given(result: JobResult) -> Given {
    let corrections = result.corrections.unwrap_or_default();
    let elements = result.activate_elements.into_iter();
    Given {
        kind: result.r#type,
        denied: result.denied.unwrap_or_default(),
        denied_reason: result.denied_reason.unwrap_or_default(),
        corrections: Corrections {
            assignee: corrections.assignee,
            due_date: corrections.due_date,
            follow_up_date: corrections.follow_up_date,
            candidate_users: corrections.candidate_users.map(|list| list.values),
            candidate_groups: corrections.candidate_groups.map(|list| list.values),
            priority: corrections.priority.map(i64::from),
        },
        activate_elements: elements
            .map(|element| (element.element_id, element.variables))
            .collect(),
        is_completion_condition_fulfilled: result
            .is_completion_condition_fulfilled
            .unwrap_or_default(),
        is_cancel_remaining_instances: result.is_cancel_remaining_instances.unwrap_or_default(),
    }
}

pub async fn fail(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<FailJobRequest>,
) -> Result<FailJobResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let job = Job {
        retries: request.retries,
        error_message: request.error_message,
        retry_back_off: request.retry_back_off,
        variables: request.variables,
        lease_token: request.job_lease_token.unwrap_or_default(),
        ..job()
    };
    change(gateway, request.job_key, JobIntent::Fail, job, terms).await?;
    Ok(FailJobResponse {})
}

pub async fn throw_error(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<ThrowErrorRequest>,
) -> Result<ThrowErrorResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let job = Job {
        error_code: request.error_code,
        error_message: request.error_message,
        variables: request.variables,
        lease_token: request.job_lease_token.unwrap_or_default(),
        ..job()
    };
    change(gateway, request.job_key, JobIntent::ThrowError, job, terms).await?;
    Ok(ThrowErrorResponse {})
}

pub async fn update_retries(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<UpdateJobRetriesRequest>,
) -> Result<UpdateJobRetriesResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let job = Job {
        retries: request.retries,
        lease_token: request.job_lease_token.unwrap_or_default(),
        ..job()
    };
    let intent = JobIntent::UpdateRetries;
    change(gateway, request.job_key, intent, job, terms).await?;
    Ok(UpdateJobRetriesResponse {})
}

pub async fn update_timeout(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<UpdateJobTimeoutRequest>,
) -> Result<UpdateJobTimeoutResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let job = Job {
        timeout: request.timeout,
        lease_token: request.job_lease_token.unwrap_or_default(),
        ..job()
    };
    let intent = JobIntent::UpdateTimeout;
    change(gateway, request.job_key, intent, job, terms).await?;
    Ok(UpdateJobTimeoutResponse {})
}

pub async fn update_priority(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<UpdateJobPriorityRequest>,
) -> Result<UpdateJobPriorityResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let Some(priority) = request.priority else {
        let text = "Expected to update the priority of a job, but none was given";
        return Err(Failure::Invalid(text.to_owned()).into());
    };
    let job = Job {
        priority,
        changed_attributes: vec![job_attributes::PRIORITY.to_owned()],
        lease_token: request.job_lease_token.unwrap_or_default(),
        ..job()
    };
    change(gateway, request.job_key, JobIntent::Update, job, terms).await?;
    Ok(UpdateJobPriorityResponse {})
}
