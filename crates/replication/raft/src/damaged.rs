//! Handles a member whose log is damaged: if there are other members, it starts with an empty log
//! and catches up from them.
//!
//! The member's vote and last entry are recorded beside the log, so it has forgotten nothing that
//! it promised, and it continues as the same member. It votes only for candidates that have all
//! entries that it had, so no leader can be elected without an entry that was committed with its
//! help. It becomes a candidate itself only when its log has reached that point again. So a group
//! continues even if most of its logs are damaged, as long as one member has every entry. If none
//! has, no leader is elected, and no data is lost silently.
//!
//! After a power failure, for example, the record may be incomplete. The member has then forgotten
//! its promises; `voting_rights.rs` describes what it must do.

use std::io;

use skep_log::{GroupLog, Remembered};

use crate::codec::{self, Meta};
use crate::log_store::LogStore;
use crate::types::{LogId, Vote, log_id};

/// What a member had promised before its log was damaged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Memory {
    pub vote: Option<Vote>,
    /// The last entry that it had.
    pub had: LogId,
}

impl Memory {
    fn of(remembered: &Remembered) -> Option<Memory> {
        let meta = Meta::decode(remembered.meta.clone()?).ok()?;
        let term = remembered.last_entry.clone().map(codec::entry_term);
        let term = term.transpose().ok()?;
        let index = remembered.next_index.checked_sub(1)?;
        let last = term.map(|term| log_id(index, term)).max(meta.purged)?;
        // If the member had not caught up yet, its earlier requirement still applies.
        let had = match meta.non_voting {
            true => meta.had?.max(last),
            false => last,
        };
        let vote = meta.vote;
        Some(Memory { vote, had })
    }
}

/// Opens a member's log. A damaged log is replaced by an empty one if other members can provide its
/// entries.
pub(crate) async fn open_log(log: &GroupLog, has_others: bool) -> Result<LogStore, io::Error> {
    let Some(damage) = log.damage().filter(|_| has_others) else {
        return LogStore::open(log.clone());
    };
    let memory = log.remembered().as_ref().and_then(Memory::of);
    tracing::error!(
        group = log.id().0,
        had = memory.as_ref().map(|memory| memory.had.index),
        "{damage}. The replica starts over and catches up from the other brokers"
    );
    LogStore::begin_damaged(log, memory).await
}
