//! Detects a leader that contradicts entries which this member knows to be committed.
//!
//! Raft excludes that, unless a quorum was rolled back or restored again while this member was away.
//! The member then has the only copy of acknowledged work, and must not overwrite it. Comparing log
//! ids is enough, because two histories never share a term (`startup.rs`).

use std::time::Duration;

use crate::log_store::LogStore;
use crate::types::{LogId, Vote, term_of};

/// How far the durable commit mark may lag. The replica's store lags by many seconds.
const MARK_DELAY: Duration = Duration::from_millis(250);

/// Makes the commit mark durable, until the log fails.
pub(crate) async fn save_commit_marks(store: LogStore) {
    loop {
        store.marked().await;
        tokio::time::sleep(MARK_DELAY).await;
        if store.settle().await.is_err() {
            return;
        }
    }
}

/// Whether a leader's log, which has these ascending ids, lacks an entry that is committed here.
pub(crate) fn contradicts(
    store: &LogStore,
    leader: &Vote,
    ids: impl Iterator<Item = LogId>,
) -> bool {
    let Some(committed) = store.committed() else {
        return false;
    };
    // A deposed leader may have entries that were never committed.
    let term = store.vote().map_or(0, |own| own.leader_id.term);
    if leader.leader_id.term < term.max(term_of(&committed)) {
        return false;
    }
    let mut earlier = None;
    for id in ids.filter(|id| term_of(id) != term_of(&committed)) {
        // Within one log, terms rise with indexes.
        if term_of(&id).cmp(&term_of(&committed)) != id.index.cmp(&committed.index) {
            return true;
        }
        if id.index < committed.index {
            earlier = Some(id);
        }
    }
    let own = |id: LogId| store.log_id_at(id.index).ok().flatten();
    earlier
        .is_some_and(|id| own(id).is_some_and(|own| own != id) && own(committed) == Some(committed))
}
