//! Why backups cannot be set up.

use skep_blob::BlobError;
use thiserror::Error;

/// Why the backup settings cannot be used.
#[derive(Debug, Error)]
pub enum SetupError {
    /// The other brokers have repeated this broker's restore without it.
    #[error("the data directory {} is from an earlier attempt of a restore that other brokers have repeated since (timeline {timeline}). Move it aside (it may have work that no backup has) and restore this broker like the others. To continue with the earlier attempt instead, stop those brokers and remove backup-store.json from this directory", .directory.display())]
    Superseded {
        /// The data directory.
        directory: std::path::PathBuf,
        /// The timeline of the other brokers.
        timeline: u32,
    },
    /// The backup store cannot be used.
    #[error("Failed configuring backup store {kind}: {reason}")]
    BackupStore {
        /// The type of store, such as S3.
        kind: &'static str,
        /// The reason, and what to change.
        reason: String,
    },
    /// A setting has a value that only the broker can check.
    #[error(
        "{key} (or {variable} in the environment) is '{value}', which cannot be used: {reason}"
    )]
    Setting {
        /// The key.
        key: &'static str,
        /// Its environment variable.
        variable: String,
        /// The value.
        value: String,
        /// What is wrong with it.
        reason: String,
    },
}

impl SetupError {
    pub(crate) fn blob(kind: &'static str) -> impl FnOnce(BlobError) -> SetupError {
        move |error| SetupError::BackupStore {
            kind,
            reason: error.to_string(),
        }
    }
}
