//! Deployment and deletion of resources.

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use skep_gateway::commands::resources;
use skep_protocol::Tenant;
use skep_protocol::values::{self, DeploymentResource};

use crate::asked::{Answer, Asked, Content, Json};
use crate::batches::CreatedBatch;
use crate::multipart;
use crate::older::Older;
use crate::problem::Problem;
use crate::shape::{Key, Schemas, answers, requests};

/// Files to deploy together.
pub struct Files {
    resources: Vec<DeploymentResource>,
    tenant_id: Option<String>,
}

requests! {
    /// What is deleted with a resource.
    ResourceDeletion {
        /// Whether the ended instances of a process, or the evaluations of a file's decisions, are
        /// deleted, too.
        delete_history: bool,
        operation_reference: Option<i64>,
    }
}

answers! {
    /// What a deployment has created, or found unchanged.
    Deployment {
        deployment_key: Key,
        tenant_id: String,
        deployments: Vec<Deployed>,
        /// The elements of new processes at which Zeebe could decide differently.
        warnings: Vec<String>,
    }
    /// One of these.
    Deployed {
        process_definition: Option<DeployedProcess>,
        decision_definition: Option<DeployedDecision>,
        decision_requirements: Option<DeployedRequirements>,
        form: Option<DeployedForm>,
        resource: Option<DeployedFile>,
    }
    /// A process.
    DeployedProcess {
        process_definition_id: String,
        process_definition_version: i32,
        process_definition_key: Key,
        resource_name: String,
        tenant_id: String,
    }
    /// A decision.
    DeployedDecision {
        decision_definition_id: String,
        version: i32,
        name: String,
        tenant_id: String,
        decision_requirements_id: String,
        decision_definition_key: Key,
        decision_requirements_key: Key,
    }
    /// The decisions of a file, together.
    DeployedRequirements {
        decision_requirements_id: String,
        decision_requirements_name: String,
        version: i32,
        resource_name: String,
        tenant_id: String,
        decision_requirements_key: Key,
    }
    /// A form.
    DeployedForm {
        form_id: String,
        version: i32,
        resource_name: String,
        tenant_id: String,
        form_key: Key,
    }
    /// Another file.
    DeployedFile {
        resource_id: String,
        version: i32,
        resource_name: String,
        tenant_id: String,
        resource_key: Key,
    }
    /// A resource that was deleted.
    DeletedResource {
        resource_key: Key,
        /// The one that deletes the history; null if it waits for the last instance of a process.
        batch_operation: Option<CreatedBatch>,
    }
}

impl Content for Files {
    fn describe(_: &mut Schemas) -> Option<(&'static str, Value)> {
        let files = json!({"type": "array", "items": {"type": "string", "format": "binary"}});
        let schema = json!({
            "type": "object",
            "required": ["resources"],
            "properties": {"resources": files, "tenantId": {"type": "string"}},
        });
        Some(("multipart/form-data", schema))
    }

    fn read(headers: &HeaderMap, body: Bytes) -> Result<Files, Problem> {
        let mut files = Files {
            resources: Vec::new(),
            tenant_id: None,
        };
        for part in multipart::parts(headers, &body)? {
            match (&*part.name, part.file_name) {
                ("tenantId", _) => {
                    let text = String::from_utf8_lossy(&part.content);
                    let before = files.tenant_id.replace(text.trim().to_owned());
                    if before.is_some_and(|before| before != text.trim()) {
                        let detail = "The parts 'tenantId' have different values. Give only one";
                        return Err(Problem::invalid_argument(detail));
                    }
                }
                ("resources", Some(resource_name)) => files.resources.push(DeploymentResource {
                    resource_name,
                    resource: part.content.to_vec(),
                }),
                ("resources", None) => {
                    let detail = "Expected each part 'resources' to have a file name, which says what it is, but one has none";
                    return Err(Problem::invalid_argument(detail));
                }
                (other, Some(name)) => {
                    let detail = format!(
                        "The file '{name}' is in a part '{other}'. Name that part 'resources'"
                    );
                    return Err(Problem::invalid_argument(detail));
                }
                _ => {}
            }
        }
        Ok(files)
    }
}

/// Deploys resources.
pub async fn deploy(asked: Asked, files: Files) -> Result<Json<Deployment>, Problem> {
    let tenant = asked.enter_tenant(files.tenant_id.as_deref())?;
    let terms = asked.terms().in_tenant(tenant.clone());
    let (key, mut created) = resources::deploy(&asked.gateway, files.resources, terms).await?;
    Ok(Json(Deployment {
        deployment_key: Key(key.0),
        tenant_id: tenant.id().to_owned(),
        warnings: std::mem::take(&mut created.warnings),
        deployments: deployed(created, &tenant),
    }))
}

const NOTHING: Deployed = Deployed {
    process_definition: None,
    decision_definition: None,
    decision_requirements: None,
    form: None,
    resource: None,
};

/// Processes, then decisions, then their requirements, then forms, then other files.
fn deployed(created: values::Deployment, tenant: &Tenant) -> Vec<Deployed> {
    let processes = created.processes.into_iter().map(|process| Deployed {
        process_definition: Some(DeployedProcess {
            process_definition_id: process.bpmn_process_id,
            process_definition_version: process.version,
            process_definition_key: Key(process.process_definition_key),
            resource_name: process.resource_name,
            tenant_id: tenant.id().to_owned(),
        }),
        ..NOTHING
    });
    let decisions = created.decisions.into_iter().map(|decision| Deployed {
        decision_definition: Some(DeployedDecision {
            decision_definition_id: decision.decision_id,
            version: decision.version,
            name: decision.decision_name,
            tenant_id: tenant.id().to_owned(),
            decision_requirements_id: decision.decision_requirements_id,
            decision_definition_key: Key(decision.decision_key),
            decision_requirements_key: Key(decision.decision_requirements_key),
        }),
        ..NOTHING
    });
    let requirements = created
        .decision_requirements
        .into_iter()
        .map(|graph| Deployed {
            decision_requirements: Some(DeployedRequirements {
                decision_requirements_id: graph.decision_requirements_id,
                decision_requirements_name: graph.decision_requirements_name,
                version: graph.version,
                resource_name: graph.resource_name,
                tenant_id: tenant.id().to_owned(),
                decision_requirements_key: Key(graph.decision_requirements_key),
            }),
            ..NOTHING
        });
    let forms = created.forms.into_iter().map(|form| Deployed {
        form: Some(DeployedForm {
            form_id: form.form_id,
            version: form.version,
            resource_name: form.resource_name,
            tenant_id: tenant.id().to_owned(),
            form_key: Key(form.form_key),
        }),
        ..NOTHING
    });
    let files = created.plain_resources.into_iter().map(|file| Deployed {
        resource: Some(DeployedFile {
            resource_id: file.resource_id,
            version: file.version,
            resource_name: file.resource_name,
            tenant_id: tenant.id().to_owned(),
            resource_key: Key(file.resource_key),
        }),
        ..NOTHING
    });
    processes
        .chain(decisions)
        .chain(requirements)
        .chain(forms)
        .chain(files)
        .collect()
}

/// The answer to a deletion.
pub struct Deleted(i64, Option<CreatedBatch>);

impl Answer for Deleted {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        Json::<DeletedResource>::describe(schemas)
    }

    /// Older clients expect an answer without a body.
    fn respond(self, older: Option<Older>) -> Response {
        match older {
            Some(Older::V8_8) => StatusCode::OK.into_response(),
            Some(_) => StatusCode::NO_CONTENT.into_response(),
            None => Json(DeletedResource {
                resource_key: Key(self.0),
                batch_operation: self.1,
            })
            .respond(None),
        }
    }
}

/// Deletes a process, the decisions of a file, a form, or another file.
pub async fn delete(asked: Asked, sent: ResourceDeletion) -> Result<Deleted, Problem> {
    let (key, terms) = (asked.key()?, asked.referred(sent.operation_reference)?);
    let batch = resources::delete(&asked.gateway, key, sent.delete_history, terms).await?;
    Ok(Deleted(
        key,
        batch.map(|(key, kind)| CreatedBatch {
            batch_operation_key: Key(key),
            batch_operation_type: kind.name(),
        }),
    ))
}
