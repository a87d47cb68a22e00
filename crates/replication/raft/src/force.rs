//! Replaces the voters of a group that has no quorum, in the log of one survivor.
//!
//! The new entry has a term that no leader has had, so this log beats those of the other survivors.
//! The term is saved first and the voting rights last: after a crash in between, the member has
//! gained nothing that an ordinary start could misuse.

use std::collections::BTreeSet;
use std::io;

use openraft::storage::RaftLogStorage;

use crate::log_store::LogStore;
use crate::memberships::{is_changed, of_voters};
use crate::node::RaftOptions;
use crate::rpc::INDEX_MAX;
use crate::startup::ask_for_nobody;
use crate::types::{log_id, term_of};

const NOTHING_TO_KEEP: &str = "this replica has no usable log, so the partition cannot continue from it; keep a broker that has the partition's data, or restore a backup";

/// Makes exactly these nodes the voters. Called before openraft starts.
pub(crate) async fn force_voters(
    store: &LogStore,
    options: &RaftOptions,
    voters: &BTreeSet<u64>,
) -> io::Result<()> {
    let applied = options.applied_id();
    let has_gap = store.first_index()? > applied.map_or(0, |id| id.index + 1);
    let logged = store.last()?;
    let last = logged
        .max(applied)
        .filter(|last| last.index > 0 || options.may_force_empty);
    let Some(last) = last.filter(|_| logged.is_some() && !has_gap) else {
        return Err(io::Error::other(NOTHING_TO_KEEP));
    };
    let own = store.vote().map_or(0, |vote| vote.leader_id.term);
    let first = options.first_term.min(INDEX_MAX / 2);
    let term = first.max(own).max(term_of(&last)) + 1;
    let vote = ask_for_nobody(term).vote;
    store.save(|meta| meta.vote = Some(vote)).await?;
    let (current, forced) = (store.membership(), of_voters(voters));
    // The new voters may have committed entries without this one since an earlier attempt. Another
    // entry would let it win against them.
    if !is_changed(&current) || *current.membership() != forced {
        if logged < Some(last) {
            // A crash has interrupted the installation of a snapshot.
            store.clone().purge(last).await?;
        }
        let id = log_id(last.index + 1, term);
        store.note_membership(id, &forced);
        store.write_membership(id, forced).await?;
        tracing::warn!(
            ?voters,
            term,
            index = id.index,
            "the voters were replaced by force"
        );
    }
    store.set_non_voting(false).await
}
