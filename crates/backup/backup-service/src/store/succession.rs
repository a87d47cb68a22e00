//! Finds in the register what became of a cluster's log after its last session. The places there
//! tell an original from its clone, unless both have the same host names and paths.

use skep_admin::Writer;
use skep_backup::BackupError;
use skep_backup::history::WriterSession;
use skep_blob::BlobStore;

/// Bounds the requests for volumes that were unused for long.
const REVISIONS_MAX: u64 = 64;

/// Who wrote a log after a session.
#[derive(Clone, Debug, Default)]
pub(super) enum Succession {
    /// The broker is not where it ran then, or the register does not tell.
    #[default]
    Unknown,
    /// No other session has had the log.
    Nobody,
    /// This session, whose members all ran elsewhere.
    Twin(Box<WriterSession>),
}

impl Succession {
    pub fn twin(self) -> Option<Box<WriterSession>> {
        match self {
            Succession::Twin(session) => Some(session),
            Succession::Unknown | Succession::Nobody => None,
        }
    }
}

/// For a broker whose cluster had the session at `revision`.
pub(super) async fn succession(
    store: &dyn BlobStore,
    own: &Writer,
    revision: u64,
    current: &WriterSession,
) -> Result<Succession, BackupError> {
    let last = WriterSession::at(store, revision)
        .await?
        .unwrap_or_default();
    let was_there = |writer: &Writer| last.members.iter().any(|it| it.place == writer.place);
    if !was_there(own) || last.id == current.id || last.log.is_empty() {
        return Ok(Succession::Unknown);
    }
    for at in revision + 1..=revision + REVISIONS_MAX {
        let Some(next) = WriterSession::at(store, at).await? else {
            return Ok(Succession::Nobody);
        };
        if next.id == last.id && !next.members.iter().all(was_there) {
            // Its own cluster has moved on without this broker.
            break;
        }
        if next.id != last.id && next.log == last.log {
            return Ok(match next.members.iter().any(was_there) {
                true => Succession::Unknown,
                false => Succession::Twin(Box::new(next)),
            });
        }
    }
    Ok(Succession::Unknown)
}
