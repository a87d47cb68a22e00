//! What brokers tell each other about their data: `docs/internals/formats/member-report.md`.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_admin::members::LostQuorum;
use skep_backup::StoreOwner;
use skep_data_dir::{EmptyStart, RestoreMarker};
use skep_raft::{EntryId, RaftHandle};

use crate::request_kind::RequestKind;

/// A request to a connected broker, which answers with its report.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Request {
    Report,
    AcceptEmptyStart,
    /// Makes keys jump before the broker next leads.
    Branch,
    Recover {
        partitions: Vec<LostQuorum>,
        term: u64,
    },
}

impl Request {
    pub fn encode(&self) -> Bytes {
        RequestKind::MemberReport.encode(&encode(self))
    }

    pub fn decode(bytes: &[u8]) -> Option<Request> {
        serde_json::from_slice(bytes).ok()
    }
}

pub(super) fn encode(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value)
        .expect("maps have numbers as keys")
        .into()
}

/// How much a broker has to lose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Content {
    #[default]
    Empty,
    /// A restore on which no leader has worked.
    Restored,
    Used,
}

/// The state of a broker. It has the key of the store, hence no `Debug`.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Report {
    pub is_standby: bool,
    /// Whether it is fenced, or about to stop or to exchange its data.
    pub is_changing: bool,
    pub has_diverged: bool,
    pub has_leader: bool,
    /// Whether a running broker with other data owns the backup store.
    pub is_isolated: bool,
    /// Whether it is a member of the writer session of the backup store.
    pub is_writer: bool,
    /// Whether an operator has chosen its data, so that refused brokers give up theirs.
    pub is_recovering: bool,
    pub content: Content,
    /// The brokers in its topology, itself included.
    pub connected: BTreeSet<u32>,
    /// The replicas that run or wait for data, by partition.
    pub replicas: BTreeMap<u32, Replica>,
    pub empty_start: EmptyStart,
    pub marker: Option<RestoreMarker>,
    pub store_owner: Option<StoreOwner>,
}

/// Reports by node id.
pub(super) type Reports = BTreeMap<u32, Report>;

impl Report {
    /// Whether a recovery at a broker with other data may empty it.
    pub fn yields_to_recovery(&self) -> bool {
        let is_accident = self.is_isolated || self.empty_start == EmptyStart::Reported;
        (!self.has_leader || is_accident) && !self.is_standby && !self.is_changing
    }

    pub fn votes_in(&self, partition: u32) -> bool {
        self.replicas.get(&partition).is_some_and(|one| one.votes)
    }
}

/// See [`skep_raft::Standing`]. An entry is a term and an index.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Replica {
    /// Whether it has full voting rights, and has caught up since its start.
    pub votes: bool,
    pub last: (u64, u64),
    pub requires: Option<(u64, u64)>,
    /// Whether it should have an index, but has yet to get or to open it.
    #[serde(default, rename = "lacksIndex")]
    pub lacks_index: bool,
}

impl Replica {
    pub fn of(raft: &RaftHandle) -> Replica {
        let (standing, pair) = (raft.standing(), |id: EntryId| (id.term, id.index));
        Replica {
            votes: !raft.is_non_voting() && standing.requires.is_some_and(|it| it <= standing.last),
            last: pair(standing.last),
            requires: standing.requires.map(pair),
            lacks_index: false,
        }
    }

    pub fn content(&self) -> Content {
        match self.last {
            (0, 0) => Content::Empty,
            (0, _) => Content::Restored,
            _ => Content::Used,
        }
    }

    pub fn supports(&self, candidate: &Replica) -> bool {
        self.requires
            .is_some_and(|required| required.max(self.last) <= candidate.last)
    }
}
