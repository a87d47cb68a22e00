//! `skep work`: a worker that completes all its jobs.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use skep_gateway::proto;

use super::{Gateway, IN_FLIGHT, connect, hints, refused};
use crate::cli::WorkArguments;
use crate::failure::Failure;
use crate::retry::{Answered, with_retries};
use crate::{output, text};

/// Jobs activated at once.
const JOBS_PER_CALL: u64 = 100;
/// How long an activated job is reserved for this worker.
const JOB_TIMEOUT: Duration = Duration::from_secs(60);
/// How long one activation request waits for jobs.
const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// `skep work`.
pub async fn work(arguments: &WorkArguments) -> Result<(), Failure> {
    // Checked before jobs are activated: they would be unavailable to other workers until their
    // timeout.
    let variables =
        hints::checked_variables(&arguments.variables, &arguments.hints, &arguments.gateway)
            .await?;
    let gateway = connect(&arguments.gateway).await?;
    let wanted = arguments.max.unwrap_or(u64::MAX);
    let mut done = 0;
    let mut is_first_poll = true;
    let mut last_job = tokio::time::Instant::now();
    while done < wanted {
        let wait = match arguments.idle {
            Some(idle) => match idle.checked_sub(last_job.elapsed()) {
                Some(left) => left.min(POLL_TIMEOUT),
                None => break,
            },
            None => POLL_TIMEOUT,
        };
        let count = (wanted - done).min(JOBS_PER_CALL);
        let jobs = activate(&gateway, arguments, count, wait).await?;
        if !jobs.is_empty() {
            done += complete(&gateway, &jobs, &variables).await?;
            last_job = tokio::time::Instant::now();
        } else if is_first_poll && let Some(hint) = hints::no_jobs(arguments).await {
            eprintln!("note: {hint}");
        }
        is_first_poll = false;
    }
    let job_type = text::line(&arguments.job_type);
    let jobs = text::counted(done, "job");
    output::print_line(format_args!("Completed {jobs} of type {job_type}"))?;
    Ok(())
}

async fn activate(
    gateway: &Gateway,
    arguments: &WorkArguments,
    count: u64,
    wait: Duration,
) -> Result<Vec<proto::ActivatedJob>, Failure> {
    let request = proto::ActivateJobsRequest {
        r#type: arguments.job_type.clone(),
        tenant_ids: arguments.tenants.clone(),
        worker: "skep-work".to_owned(),
        timeout: JOB_TIMEOUT.as_millis() as i64,
        max_jobs_to_activate: count as i32,
        // 0 would mean the gateway's default.
        request_timeout: wait.as_millis().max(1) as i64,
        ..Default::default()
    };
    let answered = with_retries(async || {
        let answers = gateway.clone().activate_jobs(request.clone()).await?;
        let answers: Vec<proto::ActivateJobsResponse> = answers.into_inner().try_collect().await?;
        Ok(tonic::Response::new(answers))
    });
    // If the response is lost, its jobs become available again after their timeout.
    let answers = answered.await.result.map_err(refused)?;
    Ok(answers.into_iter().flat_map(|answer| answer.jobs).collect())
}

/// Completes the jobs and returns how many. Jobs that no longer exist, for example because their
/// instance was cancelled, are not counted.
async fn complete(
    gateway: &Gateway,
    jobs: &[proto::ActivatedJob],
    variables: &str,
) -> Result<u64, Failure> {
    let answers = stream::iter(jobs.iter().map(|job| job.key))
        .map(|job_key| {
            let request = proto::CompleteJobRequest {
                job_key,
                variables: variables.to_owned(),
                ..Default::default()
            };
            async move {
                with_retries(async || gateway.clone().complete_job(request.clone()).await).await
            }
        })
        .buffer_unordered(IN_FLIGHT);
    let completed = answers.map(
        |Answered {
             result,
             maybe_before,
         }| match result {
            Ok(_) => Ok(1),
            // An earlier attempt has probably completed the job, and its response was lost.
            Err(status) if status.code() == tonic::Code::NotFound => Ok(maybe_before.into()),
            Err(status) => Err(refused(status)),
        },
    );
    completed
        .try_fold(0, |sum, one| async move { Ok(sum + one) })
        .await
}
