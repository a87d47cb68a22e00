//! Errors of a store: one kind for each reaction of the caller, and a message that says what to
//! change.
//!
//! Invariant: messages contain only our own words, the path, and at most the `Code` and `Message`
//! (of Google also `Details`) of an error document. Complete responses are never quoted: on a rejected request, S3 returns
//! the string to sign and the key id.

use std::fmt;

/// How the caller can react.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum BlobErrorKind {
    /// The object does not exist.
    NotFound,
    /// The object (or a file in its place) already exists.
    AlreadyExists,
    /// The object's version differs from the given one.
    Changed,
    /// Credentials are missing, wrong or insufficient. Retrying does not help.
    Unauthorized,
    /// The store cannot be reached or returns server errors. Retrying may help.
    Unreachable,
    /// The store does not support this operation atomically.
    NotSupported,
    /// No response within the time limit. It is unknown whether a write took effect.
    Timeout,
    /// The object is in an archive and cannot be read.
    Archived,
    /// The store has no space for the object.
    Full,
    /// A retention forbids to delete or replace the object.
    Locked,
    /// Nothing is deleted in this store, by choice of the operator.
    AppendOnly,
    /// The objects are encrypted with another key than the configured one.
    WrongKey,
    /// The object was changed, or was not written with the key of its store.
    Damaged,
    /// Skep itself refuses the operation, to protect the store.
    Refused,
    /// Anything else, such as a missing bucket or an invalid response.
    Other,
}

/// A failed call: the operation, its place, and how to solve the problem.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct BlobError {
    kind: BlobErrorKind,
    location: String,
    path: String,
    detail: String,
    of_configuration: bool,
}

impl BlobError {
    /// An error about `path` in the store at `location`; `detail` must not contain secrets.
    pub fn new(kind: BlobErrorKind, location: &str, path: &str, detail: impl Into<String>) -> Self {
        let (location, path) = (location.to_owned(), path.to_owned());
        Self {
            kind,
            location,
            path,
            detail: detail.into(),
            of_configuration: false,
        }
    }

    /// Marks the error as permanent until the configuration is corrected.
    pub(crate) fn of_configuration(self) -> Self {
        Self {
            of_configuration: true,
            ..self
        }
    }

    /// Whether the configuration must be wrong: for example, its keys, bucket or directory do not
    /// exist.
    pub fn blames_configuration(&self) -> bool {
        self.of_configuration
    }

    /// The kind, which determines the caller's reaction.
    pub fn kind(&self) -> BlobErrorKind {
        self.kind
    }

    /// The path of the object or prefix.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Whether the same call may succeed later without any change by an operator.
    pub fn is_transient(&self) -> bool {
        matches!(
            self.kind,
            BlobErrorKind::Unreachable | BlobErrorKind::Timeout
        )
    }

    /// The same error, about the object as the caller knows it.
    pub(crate) fn about(mut self, path: &str) -> Self {
        path.clone_into(&mut self.path);
        self
    }

    /// Adds advice to the message, as the probe does.
    pub(crate) fn explained(mut self, advice: &str) -> Self {
        self.detail = if self.detail.is_empty() {
            advice.to_owned()
        } else {
            format!("{}; {advice}", self.detail)
        };
        self
    }
}

impl fmt::Display for BlobError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            kind,
            location,
            path,
            detail,
            ..
        } = self;
        match kind {
            BlobErrorKind::NotFound => write!(f, "no object '{path}' in {location}")?,
            BlobErrorKind::AlreadyExists => {
                write!(f, "object '{path}' in {location} already exists")?
            }
            BlobErrorKind::Changed => write!(
                f,
                "object '{path}' in {location} was changed by somebody else in the meantime"
            )?,
            BlobErrorKind::Unauthorized => write!(
                f,
                "{location} refuses the credentials for '{path}'; check keys or identity, region and the \
                 bucket's policy"
            )?,
            BlobErrorKind::Unreachable => write!(
                f,
                "{location} cannot be reached for '{path}'; check endpoint, network and the state of the store"
            )?,
            BlobErrorKind::NotSupported => {
                write!(f, "{location} does not support this operation on '{path}'")?
            }
            BlobErrorKind::Timeout => write!(f, "{location} did not answer in time for '{path}'")?,
            BlobErrorKind::Archived => write!(
                f,
                "object '{path}' in {location} is archived; restore it from the archive, and exclude backups from rules that archive objects"
            )?,
            BlobErrorKind::Locked => write!(
                f,
                "a retention of {location} forbids to delete or replace '{path}' for now; nothing is wrong, try again when it has ended"
            )?,
            BlobErrorKind::AppendOnly => write!(
                f,
                "this program deletes nothing in {location}, since zeebe.broker.data.backup.appendOnly is true; use one whose keys may delete"
            )?,
            BlobErrorKind::WrongKey => write!(f, "no key opens the backups in {location}")?,
            BlobErrorKind::Damaged => write!(f, "object '{path}' in {location} is damaged")?,
            BlobErrorKind::Refused => write!(f, "cannot change '{path}' in {location}")?,
            BlobErrorKind::Full | BlobErrorKind::Other => {
                write!(f, "operation on '{path}' in {location} failed")?
            }
        }
        if detail.is_empty() {
            Ok(())
        } else {
            write!(f, " ({detail})")
        }
    }
}
