//! Where a cluster's data comes from, as far as the history does not say it.

use crate::facts::{Facts, PeerData, Request};

/// The relation of a cluster's data to the owner's. It counts only for a log that the history lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lineage {
    /// It was restored from the owner's backups or has lost its data, or there is no owner.
    Heir,
    /// It is empty, and lacks brokers of the owner, which may still have the data.
    Fragment,
    /// It is configured with another cluster's store.
    Unrelated,
}

impl<L: PartialEq> Facts<L> {
    pub(crate) fn lineage(&self) -> Lineage {
        let cluster = &self.cluster;
        let is_heir = if self.history.current.is_none() {
            cluster.has_owners_name
        } else if cluster.log.is_some() {
            // The data that an undo returns to may be older than this store, or than its encryption.
            cluster.request == Some(Request::InPlace)
                && cluster.has_owners_name
                && cluster.is_in_owners_place
        } else if cluster.peers == PeerData::Log {
            false
        } else if cluster.restore.is_some() {
            cluster.has_owners_name
        } else if cluster.is_smaller && self.has_lost_data() {
            return Lineage::Fragment;
        } else {
            self.has_lost_data()
        };
        match is_heir {
            true => Lineage::Heir,
            false => Lineage::Unrelated,
        }
    }

    /// Whether an empty cluster is the owner with new volumes.
    fn has_lost_data(&self) -> bool {
        let (cluster, session) = (&self.cluster, &self.session);
        // An owner without a session, such as a standby that is just being promoted, cannot answer.
        let can_probe =
            session.exists && (session.log.is_none() || session.log == self.history.current);
        cluster.is_in_owners_place && !cluster.is_pod
            || cluster.has_owners_name && cluster.is_new && can_probe
    }

    /// Whether a connected broker knows better where the data comes from.
    pub(crate) fn defers(&self) -> bool {
        self.cluster.log.is_none()
            && match self.cluster.peers {
                PeerData::Unknown => false,
                PeerData::Restored => self.cluster.restore.is_none(),
                PeerData::Log => true,
            }
    }
}
