//! The register of the processes that may write to a store: `docs/internals/formats/writers.md`.
//!
//! **Invariant**: each change creates the next object, and none is overwritten or deleted. So
//! concurrent changes have one winner, and one request shows that nothing has changed.

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use skep_admin::Writer;
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::retry::RetryPolicy;

const DIRECTORY: &str = "writers";
const FORMAT: Format = Format {
    name: "skep-writer-session",
    version: 1,
};

/// A period in which one cluster runs without interruption, and writes to the store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterSession {
    /// The number of this version in the register; 0 if the register is empty.
    #[serde(skip)]
    pub revision: u64,
    /// A random name; empty if the version is missing or damaged.
    pub id: String,
    /// The key of the members' log; empty while they have none.
    pub log: String,
    /// The brokers that have not stopped cleanly, by node id.
    pub members: Vec<Writer>,
    /// The place of a broker that asks whether they run. They answer by removing it.
    pub asked_by: Option<String>,
    /// Whether the members are stopping for an in-place restore.
    pub is_ending: bool,
    /// The newest other timeline of an open fork.
    pub abandoned: Option<u32>,
    /// When a member last changed it, in epoch milliseconds.
    pub time_ms: u64,
    /// The log of the broker that asks, if it has a quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_for: Option<String>,
    /// The revision of the history that the members may replace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub intent: Option<u32>,
    /// The same for an earlier session, whose write may still arrive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_intent: Option<u32>,
}

fn path(revision: u64) -> String {
    format!("{DIRECTORY}/{revision:010}.json")
}

impl WriterSession {
    /// Reads the newest version.
    pub async fn read(store: &dyn BlobStore) -> Result<WriterSession, BackupError> {
        let (mut listing, mut newest) = (store.list(DIRECTORY), 0);
        while let Some(meta) = listing.try_next().await? {
            let name = meta.path.rsplit('/').next().unwrap_or_default();
            let number = name.trim_end_matches(".json").parse::<u32>().map(u64::from);
            newest = newest.max(number.ok().filter(|n| path(*n) == meta.path).unwrap_or(0));
        }
        Ok(Self::at(store, newest).await?.unwrap_or_default())
    }

    /// Reads one version; `None` if it does not exist.
    pub async fn at(store: &dyn BlobStore, revision: u64) -> Result<Option<Self>, BackupError> {
        let read = match document::read(store, &path(revision), FORMAT, &RetryPolicy::never()).await
        {
            Err(error) if error.is_of_one_document() => Some(WriterSession::default()),
            read => read?.map(|(session, _)| session),
        };
        Ok(read.map(|session| WriterSession {
            revision,
            ..session
        }))
    }

    /// Writes this as the version after the one that it was read as. Returns `None` if another
    /// change came first.
    pub async fn append(mut self, store: &dyn BlobStore) -> Result<Option<Self>, BackupError> {
        self.revision += 1;
        let (path, bytes) = (path(self.revision), document::encode(FORMAT, &self));
        let is_written = document::create(store, &path, bytes, &RetryPolicy::never()).await?;
        Ok(is_written.then_some(self))
    }

    /// The same without the liveness probe.
    #[must_use]
    pub fn answered(self) -> WriterSession {
        WriterSession {
            asked_by: None,
            asked_for: None,
            ..self
        }
    }

    /// Whether a process is a member.
    pub fn has(&self, writer: &Writer) -> bool {
        self.members.iter().any(|one| one.run == writer.run)
    }

    /// Makes a process a member, in place of an earlier one of its broker.
    pub fn admit(&mut self, writer: &Writer) {
        self.members.retain(|one| one.node != writer.node);
        self.members.push(writer.clone());
        self.members.sort_by_key(|one| one.node);
    }
}
