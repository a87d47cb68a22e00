//! Finds a recent move of the cluster to other hosts or directories.
//!
//! Until the original returns, a move cannot be told from a clone that runs while production is
//! down. So retention keeps the state at the move restorable for a week, as after a restore
//! elsewhere.

use std::collections::BTreeSet;

use skep_backup::BackupError;
use skep_backup::history::{RETURN_PERIOD_MS, WriterSession};
use skep_blob::BlobStore;

/// Each restart adds a few versions, and each version costs a request.
const VERSIONS_MAX: u64 = 500;

/// A writer session, with the places of all brokers that have ever been its members.
struct Session {
    id: String,
    log: String,
    began_ms: u64,
    places: BTreeSet<String>,
}

/// The time of the earliest move whose original may still return.
pub async fn recent_move(store: &dyn BlobStore, now_ms: u64) -> Result<Option<u64>, BackupError> {
    let since_ms = now_ms.saturating_sub(RETURN_PERIOD_MS);
    let newest = WriterSession::read(store).await?.revision;
    // The newest first.
    let mut sessions: Vec<Session> = Vec::new();
    for revision in (newest.saturating_sub(VERSIONS_MAX) + 1..=newest).rev() {
        let version = WriterSession::at(store, revision).await?;
        let Some(version) = version.filter(|it| !it.members.is_empty()) else {
            continue;
        };
        let places = version.members.into_iter().map(|member| member.place);
        match sessions.last_mut() {
            Some(session) if session.id == version.id => {
                session.began_ms = version.time_ms;
                session.places.extend(places);
            }
            Some(session) if session.began_ms < since_ms => break,
            _ => sessions.push(Session {
                id: version.id,
                log: version.log,
                began_ms: version.time_ms,
                places: places.collect(),
            }),
        }
    }
    let moves = sessions
        .windows(2)
        .filter(|pair| pair[0].log == pair[1].log && pair[0].places.is_disjoint(&pair[1].places));
    Ok(moves.map(|pair| pair[0].began_ms).min())
}
