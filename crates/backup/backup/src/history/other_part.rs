//! The encrypted and the unencrypted part of a store have separate histories, but a promotion in
//! either ends a log in both.
//!
//! With a key, a process reads the unencrypted history. Without a valid one, it sees only the names
//! of encrypted objects, so a promoted site leaves a marker for each log that it supersedes.

use bytes::Bytes;
use skep_blob::{BlobStore, SEALED, SealedStore};

use crate::error::BackupError;
use crate::format::document;
use crate::history::legacy::TIMELINES;
use crate::history::record::Head;
use crate::history::timeline::History;
use crate::retry::RetryPolicy;

const MARKERS: &str = "standby/superseded";

/// What to do about a cluster that the other part supersedes.
pub const ADVICE: &str = "Another site has taken over, and recorded that with other encryption settings than this broker has. Keep the data directories, and restart the brokers with the settings that the other site had then. This cluster then saves its last work and becomes a standby";

async fn exists(view: &dyn BlobStore, stored_path: &str) -> Result<bool, BackupError> {
    let store = view.sealed().map_or(view, SealedStore::underlying);
    Ok(document::exists(store, stored_path, &RetryPolicy::never()).await?)
}

/// Writes the missing markers for the history of this view, if it encrypts.
pub async fn mark(view: &dyn BlobStore, history: &History) -> Result<(), BackupError> {
    if view.sealed().is_none() {
        return Ok(());
    }
    for one in history.all().iter().rev() {
        let log = &one.log;
        if !log.is_empty() && history.successor_of(log).is_some() && !is_marked(view, log).await? {
            view.put(&format!("{MARKERS}/{log}"), Bytes::new()).await?;
        }
    }
    Ok(())
}

/// Whether the encrypted history supersedes a log. Needs no key.
pub async fn is_marked(view: &dyn BlobStore, log: &str) -> Result<bool, BackupError> {
    Ok(!log.is_empty() && exists(view, &format!("{SEALED}/{MARKERS}/{log}")).await?)
}

/// Whether the part that this view hides supersedes a log.
pub async fn supersedes(view: &dyn BlobStore, log: &str) -> Result<bool, BackupError> {
    poll(view, log, &mut None).await
}

/// The same with one request, as long as the unencrypted history is the `known` one.
pub async fn poll(
    view: &dyn BlobStore,
    log: &str,
    known: &mut Option<Head>,
) -> Result<bool, BackupError> {
    let Some(plain) = view.sealed().map(SealedStore::underlying) else {
        return is_marked(view, log).await;
    };
    let head = match known.take() {
        Some(head) if !head.is_outdated(plain).await? => head,
        _ => Head::read(plain, &RetryPolicy::never()).await?,
    };
    Ok(known.insert(head).history.successor_of(log).is_some())
}

/// Whether the hidden part supersedes the `old` log, and has the branch point of the `new` one.
pub async fn replaces(view: &dyn BlobStore, old: &str, new: &str) -> Result<bool, BackupError> {
    let origin = match view.sealed() {
        Some(_) => format!("{TIMELINES}/{new}.json"),
        None => format!("{SEALED}/{TIMELINES}/{new}.json"),
    };
    Ok(old != new && exists(view, &origin).await? && supersedes(view, old).await?)
}
