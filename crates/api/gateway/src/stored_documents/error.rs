//! Errors of documents.

use std::io;
use std::path::PathBuf;

use skep_protocol::{Rejection, RejectionType};
use thiserror::Error;

use crate::failure::Failure;

/// Why a document is not stored, or not found.
#[derive(Debug, Error)]
pub enum StoreError {
    /// There is none with this id, or it has expired.
    #[error("There is no document with the id '{0}'")]
    NotFound(String),
    /// Its file or its content is damaged.
    #[error("The document '{id}' is damaged: {what}. Upload it again under another id")]
    Damaged {
        /// Its id.
        id: String,
        /// What is wrong.
        what: String,
    },
    /// The disk refuses.
    #[error("{what} {}: {source}", .path.display())]
    Disk {
        /// What was tried.
        what: &'static str,
        /// Where.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The client expects other content.
    #[error("The document has another hash than '{0}'")]
    OtherHash(String),
    /// The document has no tenant, so only holders of its reference may access it.
    #[error(
        "The document has no tenant, and documents.requireHashWithoutTenant is set. Add the query parameter contentHash from its reference"
    )]
    HashRequired,
    /// A new document would have no owner.
    #[error(
        "A document belongs to a tenant of its uploader, but the caller has none. Assign it to a tenant"
    )]
    NoTenant,
    /// The uploader has several tenants, and has named none.
    #[error(
        "A document belongs to one tenant, but the caller has several. Select one with the query parameter tenantId"
    )]
    SeveralTenants,
    /// The content exceeds the size limit.
    #[error("Expected a document of at most {0} bytes (documents.maxSize)")]
    TooLarge(u64),
    /// The partition has rejected a command.
    #[error("{}", .0.reason)]
    Rejected(Rejection),
    /// The partition has not answered.
    #[error(transparent)]
    Cluster(#[from] Failure),
}

impl StoreError {
    /// Whether it is a rejection of this type.
    pub fn is(&self, kind: RejectionType) -> bool {
        matches!(self, StoreError::Rejected(rejection) if rejection.rejection_type == kind)
    }
}
