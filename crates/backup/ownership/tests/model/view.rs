//! What another broker of a cluster observes, while it is cut off, joining or otherwise behind.

use skep_explore::Violation;
use skep_ownership::{Action, Decision, Facts, Liveness, Membership, PeerData, Presence, Request};

use crate::world::ensure;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum View {
    /// It reaches every broker, and knows all that they know.
    Complete,
    /// It has the cluster's former log in its cache.
    Stale,
    Minority,
    Leading,
    /// A minority that has not answered the probe of its own quorum.
    Probed,
    /// It has just started beside a member.
    Joining,
    /// A connected broker has not responded, and another one is still connecting.
    Connecting,
    Leaderless,
    /// Its partitions wait for something else, such as a restore.
    Held,
    /// It can tell that the members of the session have stopped.
    AfterStop,
    /// It runs in Kubernetes, beside a broker that has run without this store.
    UsedPod,
    /// The register of sessions seems empty.
    Unregistered,
    /// It is the one broker of its cluster that has no data.
    Beside(PeerData),
}

/// Those that any cluster can have at any time.
pub const PARTIAL_VIEWS: [View; 12] = [
    View::Minority,
    View::Leading,
    View::Probed,
    View::Joining,
    View::Connecting,
    View::Leaderless,
    View::Held,
    View::AfterStop,
    View::UsedPod,
    View::Unregistered,
    View::Beside(PeerData::Restored),
    View::Beside(PeerData::Log),
];

impl View {
    /// Changes the facts of the complete view.
    pub fn restrict(self, facts: &mut Facts<u8>, do_members_run: bool) {
        let (session, cluster) = (&mut facts.session, &mut facts.cluster);
        let is_member = session.membership == Membership::Own;
        match self {
            View::Minority => cluster.presence = Presence::Minority,
            View::Leading => cluster.presence = Presence::Leading,
            View::Probed => (cluster.presence, session.is_probed) = (Presence::Minority, is_member),
            View::Joining if is_member => session.membership = Membership::Peer,
            View::Connecting => (cluster.has_all_responses, cluster.awaits_brokers) = (false, true),
            View::Leaderless => cluster.has_leaders = false,
            View::Held => cluster.is_held = true,
            View::AfterStop if !do_members_run => {
                session.may_run = false;
                if session.liveness != Liveness::Unknown {
                    session.liveness = Liveness::Silent;
                }
            }
            View::UsedPod => (cluster.is_pod, cluster.is_new) = (true, false),
            View::Unregistered => session.exists = false,
            View::Beside(PeerData::Restored)
                if cluster.restore.is_some() && cluster.log.is_none() =>
            {
                (cluster.peers, cluster.restore) = (PeerData::Restored, None);
            }
            View::Beside(PeerData::Log) if cluster.log.is_some() => {
                // Its peers name a log that it has yet to find in the history.
                (cluster.peers, cluster.log, cluster.request) = (PeerData::Log, None, None);
                cluster.known_logs.clear();
            }
            View::Complete | View::Stale | View::Joining | View::AfterStop | View::Beside(_) => {}
        }
    }

    /// What a broker with this view must leave to the others.
    pub fn check(self, facts: &Facts<u8>, decision: &Decision<u8>) -> Result<(), Violation> {
        let (cluster, action) = (&facts.cluster, &decision.action);
        let isolates = decision.verdict.is_some_and(|it| it.is_isolated());
        let acquires = matches!(action, Some(Action::Acquire(_)));
        let begins = matches!(action, Some(Action::Begin(..)));
        let is_beside = cluster.log.is_none() && cluster.restore.is_none();
        match self {
            View::Minority => ensure(!acquires && !isolates, "a minority decides nothing"),
            View::Leading | View::Connecting => ensure(!isolates, "isolation is certain"),
            View::Held => ensure(action.is_none(), "a held broker changes nothing"),
            View::Beside(_) if is_beside && cluster.peers != PeerData::Unknown => ensure(
                !begins && (!acquires || cluster.request == Some(Request::Choose)),
                "a broker with data begins the timeline",
            ),
            _ => Ok(()),
        }
    }
}
