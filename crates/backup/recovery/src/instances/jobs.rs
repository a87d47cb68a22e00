//! Runs selections on a broker as jobs, because reading an archive can outlast any request.
//!
//! **Invariants**
//! - One job runs at a time, and a fixed number is kept, which bounds their memory.
//! - A job exists only for its requester, and only while that has the same rights.
//! - Jobs are not durable. After a restart, the request is simply repeated.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use skep_admin::instances::{Failure, Mode, Report, Requester, Restoration, Selection};
use skep_admin::{Reply, RequestError, rewinds};
use skep_protocol::NodeId;
use skep_query::Pattern;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::limits::{JOB_KEPT, JOB_WAIT, JOBS_KEPT_MAX};
use super::{Plan, Restorer, validate};
use crate::past::PastError;

fn unknown(id: &str) -> RequestError {
    RequestError::NotFound(format!(
        "Restoration '{id}' is unknown, has expired or was already executed. Select the instances again"
    ))
}

type Preview = Arc<Mutex<Option<Plan>>>;

struct Job {
    id: String,
    requester: Option<Requester>,
    /// Closed when the work is done.
    state: watch::Receiver<Restoration>,
    preview: Preview,
    task: JoinHandle<()>,
}

impl Drop for Job {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The jobs of a broker. Dropping it stops them.
pub struct Jobs {
    all: Mutex<VecDeque<Job>>,
    wait: Duration,
}

impl Jobs {
    /// Answers come well within `request_timeout`.
    pub fn new(request_timeout: Duration) -> Jobs {
        Jobs {
            all: Mutex::default(),
            wait: JOB_WAIT.min(request_timeout / 2),
        }
    }

    /// Starts a job, and returns its id, which begins with the broker's node id.
    pub fn start(
        &self,
        restorer: Restorer,
        selection: Selection,
        requester: Option<Requester>,
    ) -> Reply<String> {
        check(&restorer, &selection).map_err(RequestError::Invalid)?;
        let mut jobs = self.all.lock();
        require_idle(&jobs)?;
        let previewed = selection.preview_id.as_ref().map(|id| {
            let job = jobs
                .iter()
                .find(|job| job.id == *id && job.requester == requester);
            job.and_then(|job| job.preview.lock().take())
                .ok_or_else(|| unknown(id))
        });
        let previewed = previewed.transpose()?;
        let (node, preview) = (NodeId(restorer.config.node_id), Preview::default());
        let kept = Arc::clone(&preview);
        let work = async move {
            run(&restorer, selection, previewed, &kept)
                .await
                .map(Done::Report)
        };
        Ok(spawn(&mut jobs, (node, requester), preview, work))
    }

    /// Starts the preview of a rewind, and returns its id.
    pub fn start_rewind_preview(
        &self,
        owner: (NodeId, Option<Requester>),
        work: impl Future<Output = Result<rewinds::Preview, PastError>> + Send + 'static,
    ) -> Reply<String> {
        let mut jobs = self.all.lock();
        require_idle(&jobs)?;
        let work = async move { work.await.map(Done::Rewind) };
        Ok(spawn(&mut jobs, owner, Preview::default(), work))
    }

    /// The state of a job, after a short wait for its end.
    pub async fn get(&self, id: &str, requester: Option<&Requester>) -> Reply<Restoration> {
        let is_wanted = |job: &&Job| {
            job.id == id && job.requester.as_ref() == requester && !job.task.is_finished()
        };
        let state = self
            .all
            .lock()
            .iter()
            .find(is_wanted)
            .map(|job| job.state.clone());
        let mut state = state.ok_or_else(|| unknown(id))?;
        let _ = timeout(self.wait, async { while state.changed().await.is_ok() {} }).await;
        Ok(state.borrow().clone())
    }
}

enum Done {
    Report(Report),
    Rewind(rewinds::Preview),
}

fn require_idle(jobs: &VecDeque<Job>) -> Reply<()> {
    match jobs.iter().find(|job| job.state.has_changed().is_ok()) {
        Some(running) => Err(RequestError::Conflict(format!(
            "Restoration '{}' is still running on this broker. Try again when it has finished",
            running.id
        ))),
        None => Ok(()),
    }
}

fn spawn(
    jobs: &mut VecDeque<Job>,
    (node, requester): (NodeId, Option<Requester>),
    preview: Preview,
    work: impl Future<Output = Result<Done, PastError>> + Send + 'static,
) -> String {
    let ids = (skep_system::clock::now_ms()..).map(|number| format!("{node}-{number}"));
    let id = ids
        .take(JOBS_KEPT_MAX + 1)
        .find(|id| jobs.iter().all(|job| job.id != *id))
        .unwrap_or_default();
    let (sender, state) = watch::channel(Restoration {
        restoration_id: id.clone(),
        result: None,
        rewind: None,
        failure: None,
    });
    let kept = Arc::clone(&preview);
    let task = tokio::spawn(async move {
        let result = work.await;
        sender.send_modify(|state| match result {
            Ok(Done::Report(report)) => state.result = Some(report),
            Ok(Done::Rewind(preview)) => state.rewind = Some(preview),
            Err(error) => {
                state.failure = Some(Failure {
                    message: error.to_string(),
                    exit_code: error.exit_code(),
                })
            }
        });
        drop(sender);
        sleep(JOB_KEPT).await;
        kept.lock().take();
    });
    jobs.truncate(JOBS_KEPT_MAX - 1);
    jobs.push_front(Job {
        id: id.clone(),
        requester,
        state,
        preview,
        task,
    });
    id
}

fn check(restorer: &Restorer, selection: &Selection) -> Result<(), String> {
    if selection.preview_id.is_some() {
        let alone = Selection {
            mode: Mode::Restore,
            preview_id: selection.preview_id.clone(),
            ..Selection::default()
        };
        return match *selection == alone {
            true => Ok(()),
            false => Err("previewId requires mode RESTORE, and allows no other field".to_owned()),
        };
    }
    // A filter with wildcards would reveal the value character by character.
    for variable in &selection.filter.variables {
        let Some(index) = &restorer.config.index else {
            return Err("filters on variables need the search index, whose settings define the hidden variables".to_owned());
        };
        if index
            .hidden_variables
            .iter()
            .any(|pattern| Pattern::new(pattern).matches(&variable.name))
        {
            return Err(format!(
                "variable '{}' is hidden, and cannot be used in a filter",
                variable.name
            ));
        }
    }
    validate(selection).map_err(|error| error.to_string())
}

async fn run(
    restorer: &Restorer,
    selection: Selection,
    previewed: Option<Plan>,
    kept: &Preview,
) -> Result<Report, PastError> {
    let mode = selection.mode;
    let plan = match previewed {
        Some(plan) => plan,
        None => restorer.plan(selection).await?,
    };
    if mode == Mode::Restore {
        return plan.execute(restorer).await;
    }
    let report = plan.report();
    *kept.lock() = (mode == Mode::Preview).then_some(plan);
    Ok(report)
}
