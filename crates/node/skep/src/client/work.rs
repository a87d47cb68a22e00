//! `skep work`: a worker that gives all jobs the same result, or runs a command for each.

mod command;
mod outcome;

use std::cell::{Cell, OnceCell};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, future, stream};
use skep_gateway::proto;
use tokio::sync::watch;
use tokio::time::Instant;

use self::command::Program;
use self::outcome::{Outcome, Tally};
use super::{Gateway, IN_FLIGHT, WorkArguments, connect, hints, refused};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::output;
use crate::retry::with_retries;

/// Jobs activated at once, unless a command runs for each.
const JOBS_PER_CALL: u64 = 100;
/// How long an activated job is reserved, besides the time of its command.
const JOB_TIMEOUT: Duration = Duration::from_secs(60);
/// How long one activation request waits for jobs.
const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// Where the outcome of a job comes from.
enum Handler<'a> {
    Constant(Outcome),
    Command(Program<'a>),
}

/// How far the worker has been asked to stop.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Working,
    /// No more jobs are activated.
    Draining,
    /// Running commands are killed.
    Aborting,
}

struct Worker<'a> {
    target: &'a Target,
    arguments: &'a WorkArguments,
    gateway: Gateway,
    handler: Handler<'a>,
    phase: watch::Sender<Phase>,
    /// Jobs that may still be activated.
    remaining: Cell<u64>,
    last_job: Cell<Instant>,
    has_polled: Cell<bool>,
    tally: Tally,
}

/// `skep work`.
pub async fn work(target: &Target, arguments: WorkArguments) -> Result<(), Failure> {
    // Checked before jobs are activated: they would be unavailable to other workers until their
    // timeout.
    let handler = handler(target, &arguments).await?;
    let worker = Worker {
        target,
        arguments: &arguments,
        handler,
        gateway: connect(target).await?,
        phase: watch::Sender::new(Phase::Working),
        remaining: Cell::new(arguments.max.unwrap_or(u64::MAX)),
        last_job: Cell::new(Instant::now()),
        has_polled: Cell::new(false),
        tally: Tally::default(),
    };
    let failure = OnceCell::new();
    let loops = (0..arguments.parallel).map(|_| async {
        // The other commands finish first: they may have had effects.
        if let Err(first) = worker.poll_and_handle().await {
            let _ = failure.set(first);
            worker.enter(Phase::Draining);
        }
    });
    tokio::select! {
        biased;
        failed = worker.follow_signals(), if !arguments.command.is_empty() => failed?,
        _ = future::join_all(loops) => {}
    }
    match failure.into_inner() {
        Some(failure) => Err(failure),
        None => output::print_line(format_args!(
            "{}",
            worker.tally.summary(&arguments.job_type)
        )),
    }
}

async fn handler<'a>(
    target: &Target,
    arguments: &'a WorkArguments,
) -> Result<Handler<'a>, Failure> {
    if !arguments.command.is_empty() {
        return Program::new(arguments).map(Handler::Command);
    }
    let variables = hints::checked_variables(target, &arguments.variables).await?;
    Ok(Handler::Constant(
        match (&arguments.fail, &arguments.throw[..]) {
            (Some(message), _) => Outcome::Fail(message.clone()),
            (None, []) => Outcome::Complete(variables),
            (None, [code]) if command::status_and_code(code).is_none() => Outcome::Throw {
                code: code.clone(),
                message: String::new(),
                variables,
            },
            (None, _) => {
                let text = "without a command, --throw takes one error code, and no exit status";
                return Err(Failure::new(Code::Usage, text));
            }
        },
    ))
}

impl Worker<'_> {
    fn enter(&self, phase: Phase) {
        self.phase
            .send_modify(|current| *current = phase.max(*current));
    }

    async fn reached(&self, phase: Phase) {
        // The sender outlives this call.
        let _ = self
            .phase
            .subscribe()
            .wait_for(|current| *current >= phase)
            .await;
    }

    /// Returns only if signals cannot be handled.
    async fn follow_signals(&self) -> Result<(), Failure> {
        let mut interrupts = Interrupts::listen()?;
        interrupts.include_hangup()?;
        interrupts.next().await;
        eprintln!("Waiting for running commands; another Ctrl-C kills them");
        self.enter(Phase::Draining);
        interrupts.next().await;
        self.enter(Phase::Aborting);
        future::pending().await
    }

    async fn poll_and_handle(&self) -> Result<(), Failure> {
        let (batch, timeout) = match self.handler {
            Handler::Constant(_) => (JOBS_PER_CALL, JOB_TIMEOUT),
            Handler::Command(_) => (1, JOB_TIMEOUT + self.arguments.timeout),
        };
        while self.remaining.get() > 0 {
            let idle = self.arguments.idle.unwrap_or(Duration::MAX);
            let Some(wait) = idle.checked_sub(self.last_job.get().elapsed()) else {
                break;
            };
            let count = self.remaining.get().min(batch);
            self.remaining.set(self.remaining.get() - count);
            let jobs = tokio::select! {
                biased;
                // The gateway returns the jobs of a request that was abandoned.
                () = self.reached(Phase::Draining) => break,
                jobs = self.activate(count, timeout, wait.min(POLL_TIMEOUT)) => jobs?,
            };
            let handled = stream::iter(&jobs)
                .map(|job| self.handle(job))
                .buffer_unordered(IN_FLIGHT);
            let done = handled
                .try_fold(0, |sum, one| future::ok(sum + u64::from(one)))
                .await?;
            self.remaining
                .set(self.remaining.get() + count.saturating_sub(done));
            if !jobs.is_empty() {
                self.last_job.set(Instant::now());
            } else if !self.has_polled.replace(true)
                && let Some(hint) = hints::no_jobs(self.target, self.arguments).await
            {
                eprintln!("note: {hint}");
            }
        }
        Ok(())
    }

    async fn activate(
        &self,
        count: u64,
        timeout: Duration,
        wait: Duration,
    ) -> Result<Vec<proto::ActivatedJob>, Failure> {
        let request = proto::ActivateJobsRequest {
            r#type: self.arguments.job_type.clone(),
            tenant_ids: self.arguments.tenants.clone(),
            worker: "skep-work".to_owned(),
            timeout: timeout.as_millis() as i64,
            max_jobs_to_activate: count as i32,
            // 0 would mean the gateway's default.
            request_timeout: wait.as_millis().max(1) as i64,
            ..Default::default()
        };
        let answered = with_retries(async || {
            let answers = self.gateway.clone().activate_jobs(request.clone()).await?;
            let answers: Vec<proto::ActivateJobsResponse> =
                answers.into_inner().try_collect().await?;
            Ok(tonic::Response::new(answers))
        });
        // If the response is lost, its jobs become available again after their timeout.
        let answers = answered.await.result.map_err(refused)?;
        Ok(answers.into_iter().flat_map(|answer| answer.jobs).collect())
    }

    /// Returns whether the job still existed: its instance may have been cancelled.
    async fn handle(&self, job: &proto::ActivatedJob) -> Result<bool, Failure> {
        self.has_polled.set(true);
        let report = async |outcome: &Outcome| {
            let existed = outcome
                .report(&self.gateway, job, self.arguments.backoff)
                .await?;
            if existed {
                self.tally.count(outcome);
            }
            Ok::<_, tonic::Status>(existed)
        };
        let program = match &self.handler {
            Handler::Constant(outcome) => return report(outcome).await.map_err(refused),
            Handler::Command(program) => program,
        };
        let outcome = match program.run(job, self.reached(Phase::Aborting)).await {
            Ok(outcome) => outcome,
            Err(failure) => {
                report(&Outcome::Return).await.map_err(refused)?;
                return Err(failure);
            }
        };
        let existed = match report(&outcome).await {
            // One job's output must not stop the worker.
            Err(status)
                if matches!(
                    status.code(),
                    tonic::Code::InvalidArgument | tonic::Code::OutOfRange
                ) =>
            {
                report(&Outcome::Incident(format!(
                    "The command's result was rejected: {}",
                    status.message()
                )))
                .await
            }
            // Its instance was suspended, or the job has timed out.
            Err(status) if status.code() == tonic::Code::FailedPrecondition => Ok(false),
            reported => reported,
        };
        let existed = existed.map_err(refused)?;
        if !existed {
            eprintln!(
                "warning: job {} was cancelled, suspended or timed out; its result is discarded",
                job.key
            );
        }
        Ok(existed)
    }
}
