//! Where a selection runs: in this process if a backup store is configured, otherwise on a broker.

use std::path::PathBuf;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures::future::BoxFuture;
use http::Method;
use indicatif::ProgressBar;
use serde_json::{Value, json};
use skep_admin::instances::{Mode, Report, Restoration, Selection};
use skep_protocol::Key;
use skep_query::Entity;
use skep_recovery::instances::{Cluster, Limits, Plan, Refusal, Restorer, Submission, Submitted};
use skep_recovery::past::PastError;

use crate::backup::same_cluster;
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::dev_folder;
use crate::failure::{Code, Failure};
use crate::rest::{Api, text_of};

const ROUTE: &str = "/process-instance-restorations";

/// A preview that can be executed.
pub enum Prepared {
    Local(Restorer, Box<Plan>),
    Remote(Api, String),
}

/// The store, if this process reads it rather than a broker.
pub async fn local_store(source: &BackupSource<'_>) -> Result<Option<Store>, Failure> {
    source.target.require_one_cluster().await?;
    let of_environment = std::env::var_os("SKEP_CONFIG").map(PathBuf::from);
    let is_typed = source.store.is_some() || source.config != of_environment;
    match is_typed || is_configured(source).await? {
        true => Store::open(source).await.map(Some),
        false => Ok(None),
    }
}

/// Whether this machine has the settings of the target's store. Any other cluster reads its own
/// store, and so does a running `skep dev`.
async fn is_configured(source: &BackupSource<'_>) -> Result<bool, Failure> {
    let (target, file) = (source.target, source.config.as_deref());
    let config = dev_folder::configuration_here(file)?.read;
    Ok(match &config.backup.store {
        _ if target.is_named() && !target.is_broker_of(&config) => false,
        Some(store) if file.is_some() || !dev_folder::is_own_store(store) => true,
        None if dev_folder::backups_here().is_none() => file.is_some(),
        _ => same_cluster::is_stopped_dev(target, &config).await,
    })
}

/// Finds the selected instances. With a store, it can do that without the REST API.
pub async fn prepare(
    store: Option<Store>,
    api: Result<Api, Failure>,
    selection: Selection,
) -> Result<(Report, Prepared), Failure> {
    // It is visible only in a terminal, and cleared when it is dropped.
    let progress = ProgressBar::new_spinner().with_message("reading the backup store");
    progress.enable_steady_tick(std::time::Duration::from_millis(200));
    let Some(store) = store else {
        let unavailable = |reason: String| {
            let text = format!(
                "no backup store is configured here, and no broker took the request: {reason}. Give the broker's configuration with --config, or a gateway's address with --rest"
            );
            Failure::new(Code::Usage, text)
        };
        let api = api?;
        let answer = api.command(Method::POST, ROUTE, &selection).await;
        let answer = answer.map_err(|failure| unavailable(failure.to_string()))?;
        let answer = answer.map_err(|refusal| match refusal.status.as_u16() {
            400 | 404 | 405 => unavailable(refusal.detail),
            _ => refusal.into(),
        })?;
        let (report, id) = follow(&api, &answer).await?;
        return Ok((report, Prepared::Remote(api, id)));
    };
    let api = match api {
        Err(failure) if failure.code() != Code::Unreachable => return Err(failure),
        api => api,
    };
    let (blobs, config) = store.parts();
    let restorer = Restorer {
        store: Arc::clone(blobs),
        cluster: Arc::new(Gateway(api)),
        config: Arc::new(config.clone()),
        limits: Limits::STANDALONE,
        // Whoever has the settings of the store can read all of it.
        rights: None,
    };
    let plan = restorer.plan(selection).await?;
    Ok((plan.report(), Prepared::Local(restorer, Box::new(plan))))
}

impl Prepared {
    /// Restores the instances that passed the preview.
    pub async fn execute(self) -> Result<Report, Failure> {
        match self {
            Prepared::Local(restorer, plan) => Ok(plan.execute(&restorer).await?),
            Prepared::Remote(api, id) => {
                let request = json!({"mode": Mode::Restore, "previewId": id});
                let answer = api.command(Method::POST, ROUTE, &request).await??;
                Ok(follow(&api, &answer).await?.0)
            }
        }
    }
}

/// Waits for a job on a broker, which delays each answer while the job is running.
async fn follow(api: &Api, answer: &[u8]) -> Result<(Report, String), Failure> {
    let invalid = |error| {
        Failure::new(
            Code::Refused,
            format!("{ROUTE} gave an invalid answer: {error}"),
        )
    };
    let mut job: Restoration = serde_json::from_slice(answer).map_err(invalid)?;
    loop {
        if let Some(failure) = job.failure {
            return Err(Failure::new(
                Code::Restore(failure.exit_code),
                failure.message,
            ));
        }
        if let Some(report) = job.result {
            return Ok((report, job.restoration_id));
        }
        let path = format!("{ROUTE}/{}", job.restoration_id);
        let answer = api.command(Method::GET, &path, &Value::Null).await??;
        job = serde_json::from_slice(&answer).map_err(invalid)?;
    }
}

impl From<PastError> for Failure {
    fn from(error: PastError) -> Failure {
        Failure::new(Code::Restore(error.exit_code()), error.to_string())
    }
}

/// The REST API, or why it was not found.
struct Gateway(Result<Api, Failure>);

async fn post(
    gateway: &Gateway,
    path: &str,
    body: &Value,
) -> Result<Result<Value, Refusal>, PastError> {
    let unreachable = |failure: &Failure| PastError::Unreachable(failure.to_string());
    let api = gateway.0.as_ref().map_err(unreachable)?;
    let answer = api.command(Method::POST, path, body).await;
    match answer.map_err(|failure| unreachable(&failure))? {
        Ok(answer) if answer.is_empty() && body.get("contentVersion").is_some() => {
            Ok(Ok(Value::Null))
        }
        Ok(answer) => serde_json::from_slice(&answer).map(Ok).map_err(|error| {
            PastError::Rejected(format!(
                "the answer is not JSON ({error}). Is --rest the address of a gateway's REST API?"
            ))
        }),
        Err(refusal) => Ok(Err(Refusal {
            status: refusal.status.as_u16(),
            detail: refusal.detail,
        })),
    }
}

impl Cluster for Gateway {
    fn search(&self, entity: Entity, query: Value) -> BoxFuture<'_, Result<Value, PastError>> {
        Box::pin(async move {
            Ok(post(self, &format!("/{}/search", entity.schema().name), &query).await??)
        })
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<Submitted, PastError>> {
        Box::pin(async move {
            let query = if submission.is_dry_run {
                "?dryRun=true"
            } else {
                ""
            };
            let path = format!("/process-instances/{}/restoration{query}", submission.key);
            let mut body = json!({"content": BASE64_STANDARD.encode(&submission.content)});
            if !submission.tenant.is_default() {
                body["tenantId"] = json!(submission.tenant.id());
            }
            if submission.version > 1 {
                body["contentVersion"] = json!(submission.version);
            }
            Ok(post(self, &path, &body)
                .await?
                .and_then(|answer| match &answer["rejection"] {
                    Value::Null => Ok(text_of(&answer, "processInstanceKey").parse().ok().map(Key)),
                    rejection => Err(Refusal {
                        status: text_of(rejection, "status").parse().unwrap_or_default(),
                        detail: text_of(rejection, "detail"),
                    }),
                }))
        })
    }
}
