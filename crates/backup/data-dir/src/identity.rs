//! The files by which identity enters a cluster from a broker's machine:
//! `docs/internals/formats/identity-recovery.md`. They contain password hashes, so their types have
//! no `Debug`.

use std::path::Path;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use skep_backup::RestoreError;
use skep_backup::document::{self, Format};

use crate::files::{disk, read_optional, remove_file, sync_dir, write_synced};

/// A document with a fixed name in a directory. All functions block.
pub trait IdentityFile: Serialize + DeserializeOwned {
    /// The name of the file.
    const NAME: &str;
    /// Its format.
    const FORMAT: Format;

    /// Reads the file; `None` if there is none.
    fn read(directory: &Path) -> Result<Option<Self>, RestoreError> {
        let path = directory.join(Self::NAME);
        let read = read_optional(&path)?.map(|bytes| document::decode(Self::FORMAT, &bytes));
        let damaged = |detail| disk("read", &path)(std::io::Error::other(detail));
        read.transpose().map_err(|error| damaged(error.to_string()))
    }

    /// Writes the file durably.
    fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        let bytes = document::encode(Self::FORMAT, self);
        write_synced(&directory.join(Self::NAME), &bytes)
    }

    /// Removes the file, if there is one.
    fn remove(directory: &Path) -> Result<(), RestoreError> {
        remove_file(&directory.join(Self::NAME))?;
        sync_dir(directory)
    }
}

/// The identity from before an in-place restore, which replaces that of the restored data.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KeptIdentity {
    /// The restore.
    pub restore_id: String,
    /// The encoded directory, as Base64.
    pub snapshot: String,
}

impl IdentityFile for KeptIdentity {
    const NAME: &str = "kept-identity.json";
    const FORMAT: Format = Format {
        name: "skep-kept-identity",
        version: 1,
    };
}

/// Asks the running broker to make a user or a client an administrator.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AdminRequest {
    /// The username or client id.
    pub id: String,
    /// Whether it is a client.
    pub is_client: bool,
    /// The new password of a stored user, who is created if necessary.
    pub password_hash: Option<String>,
    /// After this time, in epoch milliseconds, nobody waits for the request.
    pub expires_at_ms: u64,
}

impl IdentityFile for AdminRequest {
    const NAME: &str = "admin-request.json";
    const FORMAT: Format = Format {
        name: "skep-admin-request",
        version: 1,
    };
}

/// The result of an [`AdminRequest`].
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AdminResponse {
    /// Identifies the request.
    pub expires_at_ms: u64,
    /// Why it has failed.
    pub failure: Option<String>,
}

impl IdentityFile for AdminResponse {
    const NAME: &str = "admin-response.json";
    const FORMAT: Format = Format {
        name: "skep-admin-response",
        version: 1,
    };
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn kept_identity_of_version_1_is_read_unless_damaged() {
        let golden = include_str!("../../../../testdata/golden/kept-identity-v1.json");
        let directory = tempfile::tempdir().unwrap();
        let read = |text: &str| {
            std::fs::write(directory.path().join(KeptIdentity::NAME), text).unwrap();
            KeptIdentity::read(directory.path())
        };
        let kept = read(golden).unwrap().unwrap();
        assert_eq!(
            document::encode(KeptIdentity::FORMAT, &kept),
            golden.as_bytes()
        );
        let error = read(&golden.replace(&kept.restore_id, "20000101T000000Z")).err();
        assert!(error.unwrap().to_string().contains(KeptIdentity::NAME));
    }
}
