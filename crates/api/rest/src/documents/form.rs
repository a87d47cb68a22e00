//! The form with which clients upload documents: files, ids and metadata, in any order.

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, StatusCode};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use skep_gateway::config::GatewayConfig;
use skep_gateway::limits::{DOCUMENT_ID_FIELD_BYTES_MAX, PARTS_MAX};
use skep_gateway::stored_documents::{Documents, Metadata, StoreError, Upload};
use skep_query::instant;

use crate::asked::Content;
use crate::multipart::{Parser, Part, PartStream};
use crate::problem::Problem;
use crate::shape::{Document, Key, Schemas, Shape, requests};

requests! {
    /// What is known about a document besides its content.
    DocumentMetadata {
        content_type: Option<String>,
        file_name: Option<String>,
        /// When it may be deleted: a date and time (RFC 3339).
        expires_at: Option<String>,
        process_definition_id: Option<String>,
        process_instance_key: Option<Key>,
        /// Whatever the application adds.
        custom_properties: Document,
    }
}

/// A form that has not been read yet.
pub struct Form(Parser, Body);

impl Content for Form {
    const IS_STREAMED: bool = true;

    fn describe(schemas: &mut Schemas) -> Option<(&'static str, Value)> {
        let file = json!({"type": "string", "format": "binary"});
        let metadata = DocumentMetadata::schema(schemas);
        let schema = json!({
            "type": "object",
            "description": "`file` and `metadata` for one document; `files` and `metadataList` for several.",
            "properties": {
                "file": file, "metadata": metadata,
                "files": {"type": "array", "items": file}, "metadataList": {"type": "array", "items": metadata},
            },
        });
        Some(("multipart/form-data", schema))
    }

    fn read(headers: &HeaderMap, _: Bytes) -> Result<Form, Problem> {
        Ok(Form(Parser::new(headers)?, Body::empty()))
    }

    fn with_stream(self, body: Body) -> Form {
        Form(self.0, body)
    }
}

/// The files that a route takes.
pub enum Expected {
    /// One file, with the id that the query names.
    One(Option<String>),
    /// Any number of files. One that fails does not prevent the others.
    Several,
}

/// A form whose files are uploaded, but not committed.
#[derive(Default)]
pub struct Received {
    pub files: Vec<File>,
    /// The JSON text of each file's metadata.
    pub metadata: Vec<Bytes>,
    pub store_id: Option<String>,
}

/// A file of a form.
pub struct File {
    pub id: String,
    pub part: Part,
    pub upload: Result<Upload, StoreError>,
}

impl Form {
    /// Reads the form, and uploads its files as they arrive.
    pub async fn receive(
        self,
        documents: &Documents,
        config: &GatewayConfig,
        expected: Expected,
    ) -> Result<Received, Problem> {
        let (is_single, mut id) = match expected {
            Expected::One(id) => (true, id),
            Expected::Several => (false, None),
        };
        let mut room = config.max_message_size;
        let streamed = config.max_document_size.saturating_mul(PARTS_MAX as u64);
        let limit = streamed.saturating_add(room as u64);
        let mut parts = PartStream::new(self.0, self.1, config.request_timeout, limit);
        let mut received = Received::default();
        while let Some(mut part) = parts.next_part().await? {
            if matches!(&*part.name, "file" | "files") {
                if is_single && !received.files.is_empty() {
                    return Err(not_one_file());
                }
                let id = id.clone().unwrap_or_else(new_id);
                match upload(documents, &id, &mut parts).await? {
                    Err(error) if is_single => return Err(error.into()),
                    upload => received.files.push(File { id, part, upload }),
                }
                continue;
            }
            part.content = field(&mut parts, &mut room).await?;
            match &*part.name {
                "metadata" | "metadataList" => add_metadata(&mut received.metadata, part.content),
                _ if part.content.is_empty() => {}
                "documentId" if is_single && id.is_none() => id = Some(document_id(&part)?),
                "storeId" => received.store_id = Some(part.text()?.to_owned()),
                _ => {}
            }
        }
        if let (Some(id), [file]) = (id, &mut received.files[..]) {
            file.id = id;
        }
        Ok(received)
    }
}

/// The problem of a form for one document that has no file, or several.
pub fn not_one_file() -> Problem {
    Problem::invalid_argument("Expected one part 'file' with the document.")
}

/// A new id, which cannot be guessed.
fn new_id() -> String {
    format!("{:032x}", rand::random::<u128>())
}

fn document_id(part: &Part) -> Result<String, Problem> {
    if part.content.len() > DOCUMENT_ID_FIELD_BYTES_MAX {
        let detail =
            format!("Expected a documentId of at most {DOCUMENT_ID_FIELD_BYTES_MAX} bytes");
        return Err(Problem::invalid_argument(detail));
    }
    Ok(part.text()?.to_owned())
}

/// Uploads the current part. The outer error ends the request; the inner one concerns this file.
async fn upload(
    documents: &Documents,
    id: &str,
    parts: &mut PartStream,
) -> Result<Result<Upload, StoreError>, Problem> {
    let mut upload = documents.begin(id).await?;
    while let Some(content) = parts.content().await? {
        if let Err(error) = upload.write(&content).await {
            return Ok(Err(error));
        }
    }
    Ok(upload.finish().await.map(|()| upload))
}

/// Reads the current part into memory, and subtracts its size from `room`.
async fn field(parts: &mut PartStream, room: &mut usize) -> Result<Bytes, Problem> {
    let mut whole = Vec::new();
    while let Some(content) = parts.content().await? {
        *room = room.checked_sub(content.len()).ok_or_else(|| {
            let detail = "The parts other than 'file' and 'files' exceed maxMessageSize";
            Problem::of_http(StatusCode::PAYLOAD_TOO_LARGE, detail)
        })?;
        whole.extend_from_slice(&content);
    }
    Ok(whole.into())
}

/// Clients send a part for each file, or one part with an array.
fn add_metadata(all: &mut Vec<Bytes>, text: Bytes) {
    match serde_json::from_slice::<Vec<&RawValue>>(&text) {
        Ok(list) => {
            // One more than there can be files shows that the numbers differ.
            let items = list.iter().take(PARTS_MAX + 1);
            all.extend(items.map(|item| text.slice_ref(item.get().as_bytes())));
        }
        Err(_) => all.push(text.clone()),
    }
}

impl File {
    /// Its metadata: that of the form, or else that in its header `X-Document-Metadata`. The part's
    /// own name and media type are the defaults.
    pub fn metadata(&self, of_form: Option<&Bytes>) -> Result<Metadata, Problem> {
        let of_header = self.part.document_metadata.as_ref().map(String::as_bytes);
        let text = of_form
            .map(|text| &text[..])
            .or(of_header)
            .unwrap_or(b"null");
        let replaced = skep_text::replace_unpaired_surrogates(text);
        let text = replaced.as_deref().unwrap_or(text);
        let sent: Option<DocumentMetadata> = serde_json::from_slice(text).map_err(|error| {
            Problem::invalid_argument(format!("The metadata cannot be read: {error}"))
        })?;
        let sent = sent.unwrap_or_default();
        let expires_at = match sent.expires_at.filter(|date| !date.is_empty()) {
            Some(date) => Some(instant(&date).ok_or_else(|| {
                Problem::invalid_argument(format!(
                    "The value for expiresAt is '{date}' but must be a date and time."
                ))
            })?),
            None => None,
        };
        // A browser reports an empty type for a file whose extension it does not know.
        let first_given =
            |texts: [Option<String>; 2]| texts.into_iter().flatten().find(|text| !text.is_empty());
        let kind = first_given([sent.content_type, self.part.kind.clone()]);
        let name = first_given([sent.file_name, self.part.file_name.clone()]);
        let custom_properties = match sent.custom_properties.text().as_str() {
            "" => None,
            text => serde_json::from_str(text).map_err(|error| {
                Problem::invalid_argument(format!("customProperties cannot be read: {error}"))
            })?,
        };
        Ok(Metadata {
            content_type: kind.unwrap_or_else(|| "application/octet-stream".to_owned()),
            file_name: name.unwrap_or_else(|| self.id.clone()),
            expires_at,
            process_definition_id: sent.process_definition_id,
            process_instance_key: sent.process_instance_key.map(|key| key.0),
            custom_properties: custom_properties.unwrap_or_default(),
        })
    }
}
