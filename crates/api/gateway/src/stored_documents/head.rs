//! The description of a document.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use skep_protocol::values::StoredDocument;

/// What is known about a document besides its content.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Metadata {
    /// Its media type.
    pub content_type: String,
    /// Its name at the user.
    pub file_name: String,
    /// When it may be deleted, in epoch milliseconds.
    pub expires_at: Option<i64>,
    /// The process that it belongs to.
    pub process_definition_id: Option<String>,
    /// The instance that it belongs to.
    pub process_instance_key: Option<i64>,
    /// Whatever the application adds.
    pub custom_properties: Map<String, Value>,
}

/// A document without its content.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Head {
    /// The id that clients know.
    pub document_id: String,
    /// The BLAKE3 hash of the content, in hexadecimal digits.
    pub content_hash: String,
    /// Length of the content.
    pub size: u64,
    /// What else is known.
    pub metadata: Metadata,
}

impl Head {
    /// The document as a partition stores it.
    pub fn to_document(&self) -> StoredDocument {
        StoredDocument {
            document_id: self.document_id.clone(),
            content_hash: self.content_hash.clone(),
            size: self.size,
            content_type: self.metadata.content_type.clone(),
            expires_at: self.metadata.expires_at,
            metadata: serde_json::to_string(&self.metadata).expect("its keys are strings"),
            ..StoredDocument::default()
        }
    }
}
