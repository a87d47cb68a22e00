//! The memberships in the log's metadata, so that none has to be searched for in the log.
//!
//! Invariants:
//! - The metadata have the membership in force at the last purged entry, and all later ones.
//! - They may have one more after a crash, never one less: a membership is noted before its entry
//!   is written, and forgotten after its entry is truncated.
//! - The membership of a snapshot is noted under the id of the snapshot's last entry.

use std::collections::BTreeSet;
use std::io;

use crate::codec::Meta;
use crate::limits::MEMBERSHIPS_KEPT_MIN;
use crate::log_store::LogStore;
use crate::types::{LogId, Membership, StoredMembership};

/// A membership of these voters, without learners.
pub(crate) fn of_voters(voters: &BTreeSet<u64>) -> Membership {
    Membership::new_with_defaults(vec![voters.clone()], [])
}

/// Voters and learners.
pub(crate) fn nodes_of(membership: &Membership) -> BTreeSet<u64> {
    membership.nodes().map(|(node, ())| *node).collect()
}

/// Whether `node` needs nobody else for a quorum.
pub(crate) fn is_only_voter(membership: &Membership, node: u64) -> bool {
    membership.voter_ids().eq([node])
}

/// Whether there is no other voter, and no learner.
pub(crate) fn is_only_member(membership: &Membership, node: u64) -> bool {
    membership.nodes().map(|(node, ())| *node).eq([node])
}

/// Whether a membership is another than the one with which the log was formed.
pub(crate) fn is_changed(membership: &StoredMembership) -> bool {
    membership.log_id().is_some_and(|id| id.index > 0)
}

impl Meta {
    /// Drops the memberships that only purged entries had.
    pub fn forget_purged_memberships(&mut self) {
        let purged = self.purged.map(|id| id.index);
        let all = &mut self.memberships;
        let superseded = all.partition_point(|(id, _)| Some(id.index) <= purged);
        let spare = all.len().saturating_sub(MEMBERSHIPS_KEPT_MIN);
        all.drain(..superseded.saturating_sub(1).min(spare));
    }
}

impl LogStore {
    /// The membership in force at an entry.
    pub fn membership_at(&self, entry: Option<&LogId>) -> StoredMembership {
        self.membership_up_to(entry.map(|id| id.index))
    }

    /// The latest membership, committed or not.
    pub fn membership(&self) -> StoredMembership {
        self.membership_up_to(Some(u64::MAX))
    }

    /// The oldest membership that is kept.
    pub fn first_membership(&self) -> StoredMembership {
        let first = self.meta().memberships.first().map(|(id, _)| id.index);
        self.membership_up_to(first)
    }

    fn membership_up_to(&self, index: Option<u64>) -> StoredMembership {
        let meta = self.meta();
        let mut known = meta.memberships.iter();
        match known.rfind(|(id, _)| Some(id.index) <= index) {
            Some((id, membership)) => StoredMembership::new(Some(*id), membership.clone()),
            None => StoredMembership::default(),
        }
    }

    /// Whether the membership has changed up to this entry, as far as the log knows.
    pub fn has_changed_by(&self, entry: Option<LogId>) -> bool {
        let indexes = 1..=entry.map_or(0, |id| id.index);
        let meta = self.meta();
        (meta.memberships.iter()).any(|(id, _)| indexes.contains(&id.index))
    }

    /// Whether a node is a voter in one of the memberships that are kept.
    pub fn was_voter(&self, node: u64) -> bool {
        let meta = self.meta();
        let known = meta.memberships.iter();
        known
            .flat_map(|(_, one)| one.voter_ids())
            .any(|voter| voter == node)
    }

    /// Notes the membership of an entry that is appended next.
    pub fn note_membership(&self, id: LogId, membership: &Membership) {
        let note = |meta: &mut Meta| {
            meta.memberships.retain(|(known, _)| known.index < id.index);
            meta.memberships.push((id, membership.clone()));
        };
        self.queue(note, Box::new(|_| {}));
    }

    /// Notes the membership of a snapshot that ends at `last`, and waits until all that was written
    /// so far is durable.
    pub async fn settle_snapshot(&self, last: LogId, of: &StoredMembership) -> io::Result<()> {
        // The log may have a change that was never committed, which the snapshot replaces.
        let is_news = is_changed(of) || self.has_changed_by(Some(last));
        self.save(|meta| {
            if is_news {
                let all = &mut meta.memberships;
                all.retain(|(id, _)| id.index != last.index);
                let place = all.partition_point(|(id, _)| id.index < last.index);
                all.insert(place, (last, of.membership().clone()));
            }
        })
        .await
    }

    /// Drops the memberships whose entry or snapshot a crash has prevented.
    pub async fn forget_unwritten_memberships(&self, applied: Option<LogId>) -> io::Result<()> {
        let (purged, noted) = {
            let meta = self.meta();
            (meta.purged, meta.memberships.clone())
        };
        let certain = applied.max(purged).map_or(0, |id| id.index);
        let mut unwritten = Vec::new();
        for (id, _) in noted.into_iter().filter(|(id, _)| id.index > certain) {
            if id.index >= self.next_index()? || self.log_id_at(id.index)? != Some(id) {
                unwritten.push(id);
            }
        }
        if unwritten.is_empty() {
            return Ok(());
        }
        self.save(|meta| meta.memberships.retain(|(id, _)| !unwritten.contains(id)))
            .await
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use skep_log::testkit::MemFiles;
    use skep_log::{GroupId, LogOptions};

    use super::*;
    use crate::types::log_id;

    #[test]
    fn purge_keeps_the_membership_in_force_and_later_ones() {
        let kept_after = |purged| {
            let all = (0..10).map(|n| (log_id(n * 10, 1), of_voters(&[n].into())));
            let mut meta = Meta {
                purged: Some(log_id(purged, 1)),
                memberships: all.collect(),
                ..Meta::default()
            };
            meta.forget_purged_memberships();
            meta.memberships[0].0.index
        };
        assert_eq!([9, 29, 30, 500].map(kept_after), [0, 20, 30, 80]);
    }

    #[tokio::test]
    async fn membership_without_its_entry_is_forgotten_at_the_start() {
        let files = Arc::new(MemFiles::new());
        let log = skep_log::LogStore::open(files, Path::new("/log"), LogOptions::default());
        let group = log.unwrap().0.group(GroupId(1));
        let store = LogStore::open(group.clone()).unwrap();
        store.form(&[0].into()).await.unwrap();
        let (written, last) = (of_voters(&[0, 1].into()), log_id(50, 2));
        store.note_membership(log_id(1, 1), &written);
        store.write_membership(log_id(1, 1), written).await.unwrap();
        let installed = StoredMembership::new(Some(last), of_voters(&[2].into()));
        store.settle_snapshot(last, &installed).await.unwrap();
        for (applied, voters) in [(Some(last), vec![2]), (None, vec![0, 1])] {
            store.forget_unwritten_memberships(applied).await.unwrap();
            let latest = LogStore::open(group.clone()).unwrap().membership();
            assert_eq!(latest.voter_ids().collect::<Vec<_>>(), voters);
        }
    }
}
