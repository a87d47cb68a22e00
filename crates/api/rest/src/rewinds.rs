//! Rewinds of process instances: the batch operation, and its preview, which is a job on a broker.

use axum::http::Method;
use axum::response::Response;
use prost::Message;
use serde::Serialize;
use serde_json::{Map, Value};
use skep_admin::instances::{Failure, Restoration};
use skep_admin::rewinds::Preview;
use skep_admin::{CheckRewinds, GetInstanceRestoration, StartRewindPreview};
use skep_dispatch::feature_gate;
use skep_gateway::access::Rule;
use skep_protocol::Feature;
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::values::{BatchOperationCreation, BatchOperationType, Rewind, RewindPoint};
use skep_query::{Entity, instant};
use skep_system::clock::now_ms;

use crate::admin::{call, call_on};
use crate::asked::{Answer, Asked, Json};
use crate::batches::{self, CreatedBatch, StrayTenant};
use crate::dry_runs::{DRY_RUN, is_wanted};
use crate::older::Older;
use crate::problem::Problem;
use crate::restoration_client::requester;
use crate::restoration_jobs::{broker_of, list, nullable, object, one_of};
use crate::route::Route;
use crate::shape::{Document, Key, Schemas, Shape, requests};

/// The longest reason, name or id. The audit entry of each instance repeats the reason.
const TEXT_BYTES_MAX: usize = 1_000;

#[rustfmt::skip]
pub fn routes() -> [Route; 2] {
    const MODIFY: Rule = Rule::Handler(ResourceType::Batch, Permission::CreateBatchOperationModifyProcessInstance);
    [
        Route::new(Method::POST, "/process-instances/rewind", MODIFY, "Rewind many process instances", rewind).queried(&[DRY_RUN]),
        Route::new(Method::GET, "/rewind-previews/{previewId}", Rule::Authenticated, "Get the preview of a rewind", get_preview),
    ]
}

requests! {
    /// Which process instances to rewind, and where to. Give one of `beforeJob`, `beforeElement` and `to`.
    BatchRewind {
        /// As in the search for process instances. An empty one is refused.
        filter: Document,
        /// A job type: each instance returns to just before the first report on such a job.
        before_job: Option<String>,
        /// With `beforeJob`: only the jobs of this worker count.
        worker: Option<String>,
        /// An element id: each instance returns to just before its first activation.
        before_element: Option<String>,
        /// A date and time to which each instance returns.
        to: Option<String>,
        /// With `beforeJob` or `beforeElement`: only what has happened from this date and time on counts.
        after: Option<String>,
        /// Whether the messages that they have consumed since are not delivered again.
        without_messages: bool,
        /// Whether to include instances that were rewound to this point before.
        again: bool,
        /// For the audit log.
        reason: Option<String>,
        operation_reference: Option<i64>,
    }
}

const PROPERTIES: [&str; 10] = [
    "filter",
    "beforeJob",
    "worker",
    "beforeElement",
    "to",
    "after",
    "withoutMessages",
    "again",
    "reason",
    "operationReference",
];

/// A request without unknown properties: ignoring a misspelt `worker` would rewind too much.
pub struct Strict(BatchRewind);

impl crate::asked::Content for Strict {
    fn describe(schemas: &mut Schemas) -> Option<(&'static str, Value)> {
        BatchRewind::describe(schemas)
    }

    fn read(headers: &axum::http::HeaderMap, body: axum::body::Bytes) -> Result<Self, Problem> {
        let request = BatchRewind::read(headers, body.clone())?;
        let properties: Map<String, Value> = serde_json::from_slice(&body).unwrap_or_default();
        match properties
            .keys()
            .find(|name| !PROPERTIES.contains(&name.as_str()))
        {
            None => Ok(Strict(request)),
            Some(name) => Err(Problem::invalid_argument(format!(
                "The property '{name}' is unknown, so nothing was changed. A rewind has these: {}",
                PROPERTIES.join(", ")
            ))),
        }
    }
}

fn text(name: &str, value: Option<&String>) -> Result<String, Problem> {
    match value {
        Some(text) if text.is_empty() || text.len() > TEXT_BYTES_MAX => {
            Err(Problem::invalid_argument(format!(
                "Expected '{name}' to have 1 to {TEXT_BYTES_MAX} bytes, but it has {}",
                text.len()
            )))
        }
        value => Ok(value.cloned().unwrap_or_default()),
    }
}

fn past_time(name: &str, value: Option<&String>) -> Result<Option<i64>, Problem> {
    let parsed = value.map(|text| {
        instant(text).filter(|time| *time <= now_ms().cast_signed()).ok_or_else(|| {
            Problem::invalid_argument(format!(
                "Expected '{name}' to be a date and time in the past, such as 2026-12-18T13:03:00Z, but it is '{text}'"
            ))
        })
    });
    parsed.transpose()
}

fn instructions(sent: &BatchRewind) -> Result<Rewind, Problem> {
    let points = [&sent.before_job, &sent.before_element, &sent.to];
    let problem = if points.iter().filter(|it| it.is_some()).count() != 1 {
        "Expected exactly one of 'beforeJob', 'beforeElement' and 'to'"
    } else if sent.worker.is_some() && sent.before_job.is_none() {
        "Expected 'worker' only with 'beforeJob'"
    } else if sent.after.is_some() && sent.to.is_some() {
        "Expected 'after' only with 'beforeJob' or 'beforeElement'"
    } else {
        return Ok(Rewind {
            point: RewindPoint {
                job_type: text("beforeJob", sent.before_job.as_ref())?,
                worker: text("worker", sent.worker.as_ref())?,
                element_id: text("beforeElement", sent.before_element.as_ref())?,
                time: past_time("to", sent.to.as_ref())?,
            },
            after: past_time("after", sent.after.as_ref())?.unwrap_or_default(),
            drops_messages: sent.without_messages,
            again: sent.again,
            reason: text("reason", sent.reason.as_ref())?,
        });
    };
    Err(Problem::invalid_argument(problem))
}

async fn rewind(asked: Asked, Strict(sent): Strict) -> Result<Begun, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    let rest = BatchOperationCreation {
        rewind: Some(Box::new(instructions(&sent)?)),
        ..BatchOperationCreation::default()
    };
    let (items, kind) = (
        (
            Entity::ProcessInstance,
            &sent.filter,
            StrayTenant::default(),
        ),
        BatchOperationType::RewindProcessInstance,
    );
    let (_, mut creation) = batches::prepare(&asked, items, kind, rest).await?;
    // No command is sent for a preview, so the router cannot refuse it.
    feature_gate::check(
        asked.gateway.brokers.feature_level(),
        Feature::Rewinds,
        "A rewind",
    )
    .map_err(skep_gateway::failure::Failure::from)?;
    if !is_wanted(&asked.query, &[DRY_RUN])? {
        call(&asked, CheckRewinds {}).await?;
        return batches::begin(&asked, creation, terms)
            .await
            .map(Begun::Created);
    }
    let start = StartRewindPreview {
        filter: std::mem::take(&mut creation.entity_filter),
        operation: creation.encode_to_vec(),
        requester: requester(&asked.caller),
    };
    Ok(Begun::Previewed(Box::new(
        call(&asked, start).await?.into(),
    )))
}

/// Only its requester gets a preview.
async fn get_preview(asked: Asked, (): ()) -> Result<Json<RewindPreview>, Problem> {
    let id = asked.parameter(0).to_owned();
    let (broker, requester) = (Some(broker_of(&id)?), requester(&asked.caller));
    let job = call_on(&asked, broker, GetInstanceRestoration { id, requester }).await?;
    Ok(Json(job.into()))
}

pub enum Begun {
    Created(CreatedBatch),
    Previewed(Box<RewindPreview>),
}

impl Answer for Begun {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        Json::<CreatedBatch>::describe(schemas)
    }

    fn respond(self, older: Option<Older>) -> Response {
        match self {
            Begun::Created(created) => Json(created).respond(older),
            Begun::Previewed(preview) => Json(*preview).respond(older),
        }
    }
}

/// A preview with its state.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RewindPreview {
    preview_id: String,
    state: &'static str,
    result: Option<Preview>,
    failure: Option<Failure>,
}

impl From<Restoration> for RewindPreview {
    fn from(job: Restoration) -> RewindPreview {
        RewindPreview {
            preview_id: job.restoration_id,
            state: match (&job.rewind, &job.failure) {
                (Some(_), _) => "COMPLETED",
                (_, Some(_)) => "FAILED",
                _ => "RUNNING",
            },
            result: job.rewind,
            failure: job.failure,
        }
    }
}

impl Shape for RewindPreview {
    fn schema(schemas: &mut Schemas) -> Value {
        let (text, number) = (&String::schema(schemas), &u64::schema(schemas));
        let (key, flag) = (&Key::schema(schemas), &bool::schema(schemas));
        let counted =
            |fields: &[(&str, &Value)]| list(&object(&[fields, &[("count", number)]].concat()));
        let named = &counted(&[("name", text)]);
        let reasons = &counted(&[("detail", text), ("processInstanceKey", key)]);
        let points = counted(&[
            ("processDefinitionKey", key),
            ("processDefinitionId", text),
            ("processDefinitionVersion", number),
            ("elementId", text),
        ]);
        let sample = object(&[
            ("processInstanceKey", key),
            ("pointDate", text),
            ("elementIds", &list(text)),
            ("hasEnded", flag),
        ]);
        let result = object(&[
            ("runningCount", number),
            ("endedCount", number),
            ("skippedCount", number),
            ("refusedCount", number),
            ("points", &points),
            ("repeatedJobs", named),
            ("repeatedUserTasks", named),
            ("consumedMessages", named),
            ("warnings", &counted(&[("detail", text)])),
            ("skipped", reasons),
            ("refused", reasons),
            ("sample", &list(&sample)),
        ]);
        object(&[
            ("previewId", text),
            ("state", &one_of(&["RUNNING", "COMPLETED", "FAILED"])),
            ("result", &nullable(&result)),
            (
                "failure",
                &nullable(&object(&[("message", text), ("exitCode", number)])),
            ),
        ])
    }
}
