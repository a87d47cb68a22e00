//! Jobs on a broker that find, preview and restore ended process instances.

use serde::Serialize;
use serde_json::{Value, json};
use skep_admin::instances::{Mode, Restoration, Selection};
use skep_admin::{GetInstanceRestoration, StartInstanceRestoration};
use skep_protocol::NodeId;
use skep_protocol::access::{IdSet, Permission, ResourceType};

use crate::admin::call_on;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::restoration_client::requester;
use crate::shape::{Key, Schemas, Shape};

/// A job with its state.
#[derive(Serialize)]
pub struct Job {
    state: &'static str,
    #[serde(flatten)]
    job: Restoration,
}

fn shown(job: Restoration) -> Json<Job> {
    let state = match (&job.result, &job.failure) {
        (Some(_), _) => "COMPLETED",
        (_, Some(_)) => "FAILED",
        _ => "RUNNING",
    };
    Json(Job { state, job })
}

/// The broker that has a job.
pub(crate) fn broker_of(id: &str) -> Result<NodeId, Problem> {
    let node = id.split_once('-').and_then(|(node, _)| node.parse().ok());
    node.map(NodeId)
        .ok_or_else(|| Problem::not_found(format!("There is no restoration '{id}'")))
}

/// Starts a job.
pub async fn start(
    asked: Asked,
    SelectionBody(selection): SelectionBody,
) -> Result<Json<Job>, Problem> {
    // Other routes have `?dryRun=true`, which must not be ignored.
    if asked.query.pairs().next().is_some() {
        return Err(Problem::invalid_argument(
            "Expected no query parameters. For a dry run, use mode PREVIEW",
        ));
    }
    let broker = selection.preview_id.as_deref().map(broker_of).transpose()?;
    if selection.mode != Mode::Find {
        asked
            .caller
            .require(ResourceType::Backup, Permission::Restore, IdSet::WILDCARD)?;
    }
    if selection.with_inputs {
        for created in [ResourceType::Document, ResourceType::Message] {
            asked
                .caller
                .require(created, Permission::Create, IdSet::WILDCARD)?;
        }
    }
    if let Some(id) = &selection.filter.tenant_id {
        asked.tenant(Some(id))?;
    }
    let requester = requester(&asked.caller);
    let start = StartInstanceRestoration {
        selection,
        requester,
    };
    call_on(&asked, broker, start).await.map(shown)
}

/// Gets a job.
pub async fn get(asked: Asked, (): ()) -> Result<Json<Job>, Problem> {
    let id = asked.parameter(0).to_owned();
    let broker = Some(broker_of(&id)?);
    let requester = requester(&asked.caller);
    call_on(&asked, broker, GetInstanceRestoration { id, requester })
        .await
        .map(shown)
}

pub(crate) fn object(properties: &[(&str, &Value)]) -> Value {
    let properties: Value = properties
        .iter()
        .map(|(name, schema)| (*name, (*schema).clone()))
        .collect();
    json!({"type": "object", "properties": properties})
}

pub(crate) fn list(items: &Value) -> Value {
    json!({"type": "array", "items": items})
}

pub(crate) fn nullable(schema: &Value) -> Value {
    json!({"anyOf": [schema, {"type": "null"}]})
}

pub(crate) fn one_of(names: &[&str]) -> Value {
    json!({"type": "string", "enum": names})
}

/// The body of a request that starts a job.
#[derive(Default, serde::Deserialize)]
#[serde(transparent)]
pub struct SelectionBody(Selection);

impl Shape for SelectionBody {
    fn schema(schemas: &mut Schemas) -> Value {
        let text = &String::schema(schemas);
        let filter = object(&[
            ("processDefinitionId", text),
            ("elementId", text),
            (
                "variables",
                &list(&object(&[("name", text), ("value", text)])),
            ),
            ("state", text),
            ("endedSince", text),
            ("tenantId", text),
        ]);
        object(&[
            ("mode", &one_of(&["FIND", "PREVIEW", "RESTORE"])),
            ("processInstanceKeys", &list(&Key::schema(schemas))),
            ("filter", &filter),
            ("at", text),
            ("timeline", &u32::schema(schemas)),
            ("again", &bool::schema(schemas)),
            ("restoreErased", &bool::schema(schemas)),
            ("allowDuplicates", &bool::schema(schemas)),
            ("withInputs", &bool::schema(schemas)),
            ("limit", &u32::schema(schemas)),
            ("previewId", text),
        ])
    }
}

impl Shape for Job {
    fn schema(schemas: &mut Schemas) -> Value {
        let (text, number) = (&String::schema(schemas), &u64::schema(schemas));
        let (key, flag) = (&Key::schema(schemas), &bool::schema(schemas));
        let kind = &one_of(&["BEFORE_END", "ARCHIVE", "BACKUP"]);
        let backup = &serde_json::json!({"oneOf": [number, text]});
        let point = &object(&[("timeMs", number), ("backupId", backup), ("kind", kind)]);
        let element = object(&[("elementId", text), ("hasIncident", flag)]);
        let current = object(&[
            ("state", text),
            ("startDate", text),
            ("endDate", &nullable(text)),
        ]);
        let outcome = one_of(&[
            "FOUND",
            "RESTORABLE",
            "RESTORED",
            "ALREADY_RESTORED",
            "STILL_RUNNING",
            "REFUSED",
        ]);
        let instance = object(&[
            ("formerProcessInstanceKey", key),
            ("processDefinitionId", text),
            ("processDefinitionVersion", number),
            ("tenantId", text),
            ("elements", &list(&element)),
            ("restorePoint", point),
            ("current", &nullable(&current)),
            ("outcome", &outcome),
            ("processInstanceKey", &nullable(key)),
            ("reason", &nullable(text)),
            ("warnings", &list(text)),
        ]);
        let input = object(&[
            ("kind", &one_of(&["DOCUMENT", "MESSAGE"])),
            ("name", text),
            ("tenantId", text),
            ("outcome", &outcome),
            ("detail", &nullable(text)),
        ]);
        let result = object(&[
            ("restorePoint", point),
            ("instances", &list(&instance)),
            ("notFound", &list(key)),
            ("hasIndex", flag),
            ("inputs", &list(&input)),
        ]);
        let failure = object(&[("message", text), ("exitCode", number)]);
        object(&[
            ("restorationId", text),
            ("state", &one_of(&["RUNNING", "COMPLETED", "FAILED"])),
            ("result", &nullable(&result)),
            ("failure", &nullable(&failure)),
        ])
    }
}
