//! The state of a replica's store is covered by its log, or was once, or came as a snapshot; and
//! the log has every entry that is missing in the store. After a loss of the log or of a state, the
//! lost part is not expected.

use skep_log::GroupLog;
use skep_partition::LocalPosition;

use crate::cluster::Stored;
use crate::violation::{Check, Violation};
use crate::world::Place;

/// Compares log and store when a node starts.
pub fn check(place: Place, replica: &Stored, log: &GroupLog) -> Check {
    let (applied, installed) = (replica.applied, replica.installed);
    let violated = |detail: String| Err(Violation::new("store behind log", detail));
    let (first, next) = (
        log.first_index().unwrap_or(0),
        log.next_index().unwrap_or(0),
    );
    let stored = match applied == LocalPosition::default() {
        true => 0,
        false => applied.index + 1,
    };
    if stored > next && installed.is_none_or(|installed| stored > installed + 1) {
        return violated(format!(
            "{place:?} starts with entry {} in its store, but its log ends before entry {next}",
            applied.index
        ));
    }
    if first > stored && !replica.lost {
        return violated(format!(
            "{place:?} starts with a log from entry {first} on, but its store ends before entry {stored}"
        ));
    }
    Ok(())
}
