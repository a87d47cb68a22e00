//! Documents: files of users, to which variables refer.

mod form;

use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::TryStreamExt;
use serde_json::{Value, json};
use skep_gateway::stored_documents::{Documents, Download, Head, StoreError};
use skep_protocol::RejectionType;
use skep_query::shown_instant;
use tracing::warn;

use self::form::{Expected, File, Form, not_one_file};
use super::asked::{Answer, Asked};
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;

/// The only store.
const STORE: &str = "local";

/// An answer in JSON with its own status.
pub struct Stored(StatusCode, Value);

impl Answer for Stored {
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (201, Some(("application/json", json!({"type": "object"}))))
    }

    fn respond(self, _: Option<Older>) -> Response {
        let kind = [(header::CONTENT_TYPE, "application/json")];
        (self.0, kind, self.1.to_string()).into_response()
    }
}

impl Answer for Download {
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        let bytes = json!({"type": "string", "format": "binary"});
        (200, Some(("application/octet-stream", bytes)))
    }

    /// A browser must save it and not show it: it would run with the rights of this server's pages.
    fn respond(self, _: Option<Older>) -> Response {
        let kind = HeaderValue::from_bytes(self.content_type.as_bytes());
        let kind = kind.unwrap_or(HeaderValue::from_static("application/octet-stream"));
        let head = [
            (header::CONTENT_TYPE, kind),
            // Lets the client notice a download that was aborted.
            (header::CONTENT_LENGTH, HeaderValue::from(self.size)),
            (
                header::CONTENT_DISPOSITION,
                HeaderValue::from_static("attachment"),
            ),
            (
                header::X_CONTENT_TYPE_OPTIONS,
                HeaderValue::from_static("nosniff"),
            ),
        ];
        let content = self
            .content
            .inspect_err(|error| warn!(%error, "a download was aborted"));
        (head, Body::from_stream(content)).into_response()
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Problem {
        let detail = error.to_string();
        let (status, title) = match error {
            StoreError::Cluster(failure) => return failure.into(),
            StoreError::NoTenant => return Problem::forbidden(detail),
            StoreError::OtherHash(_) | StoreError::HashRequired | StoreError::SeveralTenants => {
                return Problem::invalid_argument(detail);
            }
            StoreError::TooLarge(_) => {
                return Problem::of_http(StatusCode::PAYLOAD_TOO_LARGE, detail);
            }
            StoreError::NotFound(_) => (StatusCode::NOT_FOUND, "NOT_FOUND"),
            StoreError::Damaged { .. } | StoreError::Disk { .. } => {
                (StatusCode::INTERNAL_SERVER_ERROR, "INTERNAL")
            }
            StoreError::Rejected(rejection) => {
                let status = match rejection.rejection_type {
                    RejectionType::NotFound => StatusCode::NOT_FOUND,
                    RejectionType::AlreadyExists | RejectionType::InvalidState => {
                        StatusCode::CONFLICT
                    }
                    RejectionType::InvalidArgument => StatusCode::BAD_REQUEST,
                    _ => StatusCode::INTERNAL_SERVER_ERROR,
                };
                (status, rejection.rejection_type.name())
            }
        };
        Problem::new(status, title, detail)
    }
}

/// The documents of the store that a request names.
fn documents(asked: &Asked) -> Result<Documents, Problem> {
    check_store(asked.query("storeId"))?;
    let tenants = (asked.caller).selected_tenants("a document request", asked.query("tenantId"))?;
    Ok(asked.documents.on_behalf_of(asked.actor(), tenants))
}

/// The same in the one tenant that gets an upload.
fn destination(asked: &Asked) -> Result<Documents, Problem> {
    Ok(documents(asked)?.for_upload()?)
}

fn check_store(store_id: Option<String>) -> Result<(), Problem> {
    match store_id.filter(|store| store != STORE) {
        Some(other) => Err(Problem::invalid_argument(format!(
            "There is no store '{other}'; the only one is '{STORE}'"
        ))),
        None => Ok(()),
    }
}

/// Stores a document.
pub async fn create(asked: Asked, form: Form) -> Result<Stored, Problem> {
    let documents = destination(&asked)?;
    let id = asked.query("documentId").filter(|id| !id.is_empty());
    let mut form = form
        .receive(&documents, &asked.gateway.config, Expected::One(id))
        .await?;
    check_store(form.store_id)?;
    let file = form.files.pop().ok_or_else(not_one_file)?;
    let reference = commit(&documents, file, form.metadata.first()).await?;
    Ok(Stored(StatusCode::CREATED, reference))
}

/// Stores several documents. Those that cannot be stored do not prevent the others.
pub async fn create_all(asked: Asked, form: Form) -> Result<Stored, Problem> {
    let documents = destination(&asked)?;
    let form = form
        .receive(&documents, &asked.gateway.config, Expected::Several)
        .await?;
    check_store(form.store_id)?;
    let (files, metadata) = (form.files, form.metadata);
    if files.is_empty() || !(metadata.is_empty() || metadata.len() == files.len()) {
        return Err(Problem::invalid_argument(format!(
            "Expected parts 'files', and as many parts 'metadataList' or none, but there are {} and {}",
            files.len(),
            metadata.len()
        )));
    }
    let (mut created, mut failed) = (Vec::new(), Vec::new());
    for (place, file) in files.into_iter().enumerate() {
        let name = file.part.file_name.clone();
        match commit(&documents, file, metadata.get(place)).await {
            Ok(reference) => created.push(reference),
            Err(problem) => {
                let (status, title, detail) = problem.parts();
                failed.push(
                    json!({"fileName": name, "status": status, "title": title, "detail": detail}),
                );
            }
        }
    }
    let status = match failed.is_empty() {
        true => StatusCode::CREATED,
        false => StatusCode::MULTI_STATUS,
    };
    Ok(Stored(
        status,
        json!({"createdDocuments": created, "failedDocuments": failed}),
    ))
}

async fn commit(
    documents: &Documents,
    file: File,
    metadata: Option<&Bytes>,
) -> Result<Value, Problem> {
    let metadata = file.metadata(metadata)?;
    Ok(reference(
        documents.commit(file.upload?, &file.id, metadata).await?,
    ))
}

/// What processes keep in a variable.
fn reference(head: Head) -> Value {
    let metadata = head.metadata;
    json!({
        "camunda.document.type": "camunda",
        "storeId": STORE,
        "documentId": head.document_id,
        "contentHash": head.content_hash,
        "metadata": {
            "contentType": metadata.content_type,
            "fileName": metadata.file_name,
            "expiresAt": metadata.expires_at.map(shown_instant),
            "size": head.size,
            "processDefinitionId": metadata.process_definition_id,
            "processInstanceKey": metadata.process_instance_key.map(|key| key.to_string()),
            "customProperties": metadata.custom_properties,
        },
    })
}

/// Answers a document.
pub async fn read(asked: Asked, (): ()) -> Result<Download, Problem> {
    let hash = asked.query("contentHash");
    Ok(documents(&asked)?
        .read(asked.parameter(0), hash.as_deref())
        .await?)
}

/// Deletes a document.
pub async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    let hash = asked.query("contentHash");
    Ok(documents(&asked)?
        .delete(asked.parameter(0), hash.as_deref())
        .await?)
}

/// Refuses to make a link.
pub async fn link(asked: Asked, (): ()) -> Result<(), Problem> {
    let detail = "The store has no links. GET /v2/documents/{documentId} answers the document";
    documents(&asked)?;
    Err(Problem::invalid_argument(detail))
}
