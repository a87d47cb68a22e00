//! The result of a store check, and the permission or feature that each step needs.

use crate::BlobError;
use crate::provider::Provider;

/// An operation or guarantee that backups depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckStep {
    /// The store answers a listing.
    List,
    /// The configured encryption key, or its absence, matches the store.
    EncryptionKey,
    /// An object can be created.
    Write,
    /// It is read back unchanged.
    Read,
    /// A part of it can be read.
    RangeRead,
    /// Its size and modification time are reported.
    Metadata,
    /// A missing object is reported as missing.
    MissingObject,
    /// A conditional write creates an object but never replaces one.
    ConditionalWrite,
    /// An object can be replaced.
    Overwrite,
    /// A chunk can be written with the configured storage class, and read back.
    LargeObject,
    /// A listing includes the objects that were just written.
    ListAfterWrite,
    /// A listing is sorted and starts at the requested position.
    OrderedList,
    /// S3 applies the configured server-side encryption.
    ServerSideEncryption,
    /// S3 applies the configured retention.
    ObjectLock,
    /// Deleted objects are gone.
    Delete,
    /// The store does not belong to another cluster.
    Ownership,
}

impl CheckStep {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::List => "list",
            Self::EncryptionKey => "encryption key",
            Self::Write => "write",
            Self::Read => "read",
            Self::RangeRead => "range read",
            Self::Metadata => "metadata",
            Self::MissingObject => "missing object",
            Self::ConditionalWrite => "conditional write",
            Self::Overwrite => "overwrite",
            Self::LargeObject => "large object",
            Self::ListAfterWrite => "list after write",
            Self::OrderedList => "ordered list",
            Self::ServerSideEncryption => "server-side encryption",
            Self::ObjectLock => "object lock",
            Self::Delete => "delete",
            Self::Ownership => "ownership",
        }
    }

    /// The permission that the step needs in a cloud, or in a directory.
    pub(super) fn permission(self, provider: Option<Provider>, locks: bool) -> &'static str {
        let put = match locks {
            true => {
                "s3:PutObject and s3:PutObjectRetention (with SSE-KMS also kms:GenerateDataKey)"
            }
            false => "s3:PutObject (with SSE-KMS also kms:GenerateDataKey)",
        };
        let (read, write) = (
            "read access to the directory",
            "write access to the directory",
        );
        let [s3, gcs, azure, directory] = match self {
            // Without permission to list, S3 answers 403 instead of 404.
            Self::List | Self::ListAfterWrite | Self::OrderedList | Self::MissingObject => [
                "s3:ListBucket",
                "storage.objects.list",
                "blobs/read (SAS permission l)",
                read,
            ],
            Self::Write | Self::ConditionalWrite | Self::LargeObject => [
                put,
                "storage.objects.create",
                "blobs/write (SAS permission w)",
                write,
            ],
            Self::Overwrite => [
                put,
                "storage.objects.delete",
                "blobs/write (SAS permission w)",
                write,
            ],
            Self::Delete => [
                "s3:DeleteObject",
                "storage.objects.delete",
                "blobs/delete (SAS permission d)",
                write,
            ],
            Self::EncryptionKey
            | Self::Read
            | Self::RangeRead
            | Self::Metadata
            | Self::ServerSideEncryption
            | Self::ObjectLock
            | Self::Ownership => [
                "s3:GetObject (with SSE-KMS also kms:Decrypt)",
                "storage.objects.get",
                "blobs/read (SAS permission r)",
                read,
            ],
        };
        match provider {
            Some(Provider::S3) => s3,
            Some(Provider::Gcs) => gcs,
            Some(Provider::Azure) => azure,
            None => directory,
        }
    }
}

/// The result of one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CheckOutcome {
    /// The operation succeeded, and its effect was verified.
    Passed,
    /// The step was not run, for this reason.
    Skipped(&'static str),
    /// Backups work, with this reservation.
    Warning(String),
    /// A permission or feature is missing.
    Failed(String),
    /// The store did not answer, or reported a server error.
    Unavailable(String),
}

impl CheckOutcome {
    /// Whether the outcome fails the whole check.
    pub fn is_failure(&self) -> bool {
        matches!(self, Self::Failed(_) | Self::Unavailable(_))
    }
}

impl From<BlobError> for CheckOutcome {
    fn from(error: BlobError) -> Self {
        match error.is_transient() {
            true => Self::Unavailable(error.to_string()),
            false => Self::Failed(error.to_string()),
        }
    }
}

/// The result of a store check.
#[derive(Clone, Debug, Default)]
pub struct CheckReport {
    /// The store's location.
    pub location: String,
    /// The steps in the order of their execution.
    pub steps: Vec<(CheckStep, CheckOutcome)>,
    /// Test objects that remain in the store, or whose removal could not be verified.
    pub leftovers: Vec<String>,
    /// Whether the store reported that it keeps versions, and so those of the test objects.
    pub versioned: bool,
    /// Whether the store can be read with the configured key. False for an encrypted store without
    /// a data key, where the first read would create one.
    pub readable: bool,
}

impl CheckReport {
    /// The steps that failed.
    pub fn failed(&self) -> Vec<CheckStep> {
        let failed = self
            .steps
            .iter()
            .filter(|(_, outcome)| outcome.is_failure());
        failed.map(|(step, _)| *step).collect()
    }

    /// Whether a step failed because the store was unavailable.
    pub fn is_unavailable(&self) -> bool {
        let mut steps = self.steps.iter();
        steps.any(|(_, outcome)| matches!(outcome, CheckOutcome::Unavailable(_)))
    }

    pub(super) fn passed(&self, step: CheckStep) -> bool {
        self.steps.contains(&(step, CheckOutcome::Passed))
    }
}
