//! Documents: files that clients upload and variables refer to.

use bytes::Bytes;

/// Content that one command or answer carries: a quarter of a batch, so that the commands of other
/// clients share the batch. Every APPEND but the last of an upload has exactly this much.
pub const DOCUMENT_TRANSFER_BYTES: usize = 256 << 10;

/// A document, or a range of its content. docs/internals/formats/document.md lists the fields that
/// each command uses.
#[derive(Clone, PartialEq, prost::Message)]
pub struct StoredDocument {
    /// The id that clients know.
    #[prost(string, tag = "1")]
    pub document_id: String,
    /// Always empty; see `tenant_ids`.
    #[prost(string, tag = "2")]
    pub tenant_id: String,
    /// Identifies the content. The sender chooses it, and never uses it for other content.
    #[prost(string, tag = "3")]
    pub upload_id: String,
    /// BLAKE3 hash of the whole content, in hexadecimal digits.
    #[prost(string, tag = "4")]
    pub content_hash: String,
    /// Length of the whole content.
    #[prost(uint64, tag = "5")]
    pub size: u64,
    /// Media type of the content.
    #[prost(string, tag = "6")]
    pub content_type: String,
    /// When it expires, in epoch milliseconds.
    #[prost(int64, optional, tag = "7")]
    pub expires_at: Option<i64>,
    /// The client's metadata, as a JSON object.
    #[prost(string, tag = "8")]
    pub metadata: String,
    /// Whether a document directory has a copy of it.
    #[prost(bool, tag = "9")]
    pub is_imported: bool,
    /// Where `content` begins.
    #[prost(uint64, tag = "10")]
    pub offset: u64,
    /// A range of the content.
    #[prost(bytes = "bytes", tag = "11")]
    pub content: Bytes,
    /// The tenants that own it, sorted; none if it was stored below feature level 4. In FIND and
    /// DELETE, the caller's tenants.
    #[prost(string, repeated, tag = "12")]
    pub tenant_ids: Vec<String>,
}

impl StoredDocument {
    /// The value for a record: without content and metadata, which only the state has.
    #[must_use]
    pub fn for_record(&self) -> StoredDocument {
        StoredDocument {
            document_id: self.document_id.clone(),
            tenant_id: self.tenant_id.clone(),
            tenant_ids: self.tenant_ids.clone(),
            upload_id: self.upload_id.clone(),
            content_hash: self.content_hash.clone(),
            content_type: String::new(),
            metadata: String::new(),
            content: Bytes::new(),
            ..*self
        }
    }
}
