//! Requests about single jobs.

use skep_gateway::commands::job_results::{self, Corrections, Given};
use skep_gateway::commands::jobs::{change, job};
use skep_protocol::JobIntent;
use skep_protocol::values::{Job, job_attributes};

use super::asked::Asked;
use super::problem::Problem;
use super::shape::{Document, requests};

requests! {
    /// What a completed job leaves behind.
    JobCompletion {
        variables: Document,
        /// That of a leased job.
        job_lease_token: Option<String>,
        /// A business id for the process instance, if it has none yet.
        business_id: Option<String>,
        /// For the job of a task listener or of an ad-hoc sub-process: what happens next.
        result: Option<JobResult>,
    }
    /// What a worker decides about a user task or an ad-hoc sub-process.
    JobResult {
        /// `userTask` by default, or `adHocSubProcess`.
        r#type: Option<String>,
        /// Whether the user task stays as it was.
        denied: bool,
        denied_reason: Option<String>,
        corrections: Option<JobResultCorrections>,
        /// Elements to activate in the ad-hoc sub-process.
        activate_elements: Vec<JobResultActivateElement>,
        /// Whether the ad-hoc sub-process has reached its aim.
        is_completion_condition_fulfilled: bool,
        /// Whether what still runs in the ad-hoc sub-process is terminated.
        is_cancel_remaining_instances: bool,
    }
    /// Attributes of a user task that get another value. What is absent or null stays as it is; an
    /// empty list or text removes the value.
    JobResultCorrections {
        assignee: Option<String>,
        /// A date and time (RFC 3339).
        due_date: Option<String>,
        /// A date and time (RFC 3339).
        follow_up_date: Option<String>,
        candidate_users: Option<Vec<String>>,
        candidate_groups: Option<Vec<String>>,
        /// 0 to 100.
        priority: Option<i64>,
    }
    /// An element to activate.
    JobResultActivateElement {
        element_id: String,
        /// Variables of this activation.
        variables: Document,
    }
    /// Why a job failed, and how it goes on.
    JobFailure {
        /// Retries that are left; without any there is an incident.
        retries: i32,
        error_message: Option<String>,
        /// How long until the next try, in milliseconds.
        retry_back_off: i64,
        /// Variables for the job's own scope.
        variables: Document,
        job_lease_token: Option<String>,
    }
    /// An error of BPMN, for the element that catches it.
    JobError {
        error_code: String,
        error_message: Option<String>,
        variables: Document,
        job_lease_token: Option<String>,
    }
    /// Changes of a job; at least one is needed.
    JobUpdate {
        changeset: Option<JobChanges>,
        operation_reference: Option<i64>,
        /// If there is one, it must be that of the job's latest activation.
        job_lease_token: Option<String>,
    }
    /// Fields that are absent or null stay as they are.
    JobChanges {
        retries: Option<i32>,
        /// How long the job stays with its worker from now on, in milliseconds.
        timeout: Option<i64>,
        /// Jobs with a higher priority are handed out first.
        priority: Option<i32>,
        /// Ends its retry back-off now. Camunda does not have this.
        skip_backoff: bool,
    }
}

/// Completes a job.
pub async fn complete(asked: Asked, sent: JobCompletion) -> Result<(), Problem> {
    let result = match sent.result {
        Some(result) => job_results::checked(given(result))?,
        None => None,
    };
    let job = Job {
        variables: sent.variables.text(),
        lease_token: sent.job_lease_token.unwrap_or_default(),
        business_id: sent.business_id.unwrap_or_default(),
        result,
        ..job()
    };
    let (key, intent) = (asked.key()?, JobIntent::Complete);
    Ok(change(&asked.gateway, key, intent, job, asked.terms()).await?)
}

fn given(result: JobResult) -> Given {
    let corrections = result.corrections.unwrap_or_default();
    let elements = result.activate_elements.into_iter();
    Given {
        kind: result.r#type,
        denied: result.denied,
        denied_reason: result.denied_reason.unwrap_or_default(),
        corrections: Corrections {
            assignee: corrections.assignee,
            due_date: corrections.due_date,
            follow_up_date: corrections.follow_up_date,
            candidate_users: corrections.candidate_users,
            candidate_groups: corrections.candidate_groups,
            priority: corrections.priority,
        },
        activate_elements: elements
            .map(|element| (element.element_id, element.variables.text()))
            .collect(),
        is_completion_condition_fulfilled: result.is_completion_condition_fulfilled,
        is_cancel_remaining_instances: result.is_cancel_remaining_instances,
    }
}

/// Fails a job.
pub async fn fail(asked: Asked, sent: JobFailure) -> Result<(), Problem> {
    let job = Job {
        retries: sent.retries,
        error_message: sent.error_message.unwrap_or_default(),
        retry_back_off: sent.retry_back_off,
        variables: sent.variables.text(),
        lease_token: sent.job_lease_token.unwrap_or_default(),
        ..job()
    };
    let (key, intent) = (asked.key()?, JobIntent::Fail);
    Ok(change(&asked.gateway, key, intent, job, asked.terms()).await?)
}

/// Throws an error of BPMN.
pub async fn throw_error(asked: Asked, sent: JobError) -> Result<(), Problem> {
    if sent.error_code.is_empty() {
        return Err(Problem::invalid_argument("No errorCode provided."));
    }
    let job = Job {
        error_code: sent.error_code,
        error_message: sent.error_message.unwrap_or_default(),
        variables: sent.variables.text(),
        lease_token: sent.job_lease_token.unwrap_or_default(),
        ..job()
    };
    let (key, intent) = (asked.key()?, JobIntent::ThrowError);
    Ok(change(&asked.gateway, key, intent, job, asked.terms()).await?)
}

/// Changes a job: all attributes or none.
pub async fn update(asked: Asked, sent: JobUpdate) -> Result<(), Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    let mut job = changed(sent.changeset.unwrap_or_default())?;
    job.lease_token = sent.job_lease_token.unwrap_or_default();
    Ok(change(&asked.gateway, asked.key()?, JobIntent::Update, job, terms).await?)
}

/// The attributes that change, and their values.
pub fn changed(changes: JobChanges) -> Result<Job, Problem> {
    let given = [
        (job_attributes::RETRIES, changes.retries.is_some()),
        (job_attributes::TIMEOUT, changes.timeout.is_some()),
        (job_attributes::PRIORITY, changes.priority.is_some()),
        (job_attributes::RECURRING_TIME, changes.skip_backoff),
    ];
    let changed = given.into_iter().filter(|(_, is_given)| *is_given);
    let changed: Vec<String> = changed.map(|(name, _)| name.to_owned()).collect();
    if changed.is_empty() {
        return Err(Problem::invalid_argument(
            "No update data provided. Provide at least one of [retries, timeout, priority] in the \"changeset\".",
        ));
    }
    Ok(Job {
        retries: changes.retries.unwrap_or_default(),
        timeout: changes.timeout.unwrap_or_default(),
        priority: changes.priority.unwrap_or_default(),
        changed_attributes: changed,
        ..job()
    })
}
