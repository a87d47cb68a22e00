//! What a node needs to diagnose a lost quorum, and to continue from a surviving member.

use crate::handle::RaftHandle;
use crate::startup::skip_to_term;
use crate::types::{LogId, log_id, term_of};

/// Identifies an entry. The greater of two ends the better log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId {
    pub term: u64,
    pub index: u64,
}

impl EntryId {
    fn of(id: Option<LogId>) -> EntryId {
        id.map_or_else(EntryId::default, |id| EntryId {
            term: term_of(&id),
            index: id.index,
        })
    }
}

/// What a member can contribute to an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Standing {
    /// The end of its log.
    pub last: EntryId,
    /// The entry that a candidate must have for its vote; `None` if it votes for nobody.
    pub requires: Option<EntryId>,
}

impl RaftHandle {
    /// What this member can contribute to an election.
    pub fn standing(&self) -> Standing {
        let rights = &self.voting_rights;
        let votes = !self.has_diverged() && (!self.is_non_voting() || rights.had().is_some());
        let votes = votes && (!self.is_copy || rights.is_surveyed());
        Standing {
            last: EntryId::of(rights.store.last().ok().flatten()),
            requires: votes.then(|| EntryId::of(rights.required())),
        }
    }

    /// Accepts the loss of everything after `survivor`, the end of the best remaining log: this
    /// member votes for candidates that have it, in terms after `term`. A restart before it has
    /// caught up undoes this.
    pub async fn recover(&self, survivor: EntryId, term: u64) {
        skip_to_term(self, term).await;
        self.voting_rights
            .accept_loss(log_id(survivor.index, survivor.term))
            .await;
    }
}
