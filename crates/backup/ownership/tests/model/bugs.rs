//! Each bug disables one rule, by hiding the fact that it needs or by changing its result.

use skep_explore::Violation;
use skep_ownership::{
    Action, Comparison, Decision, Facts, ForkChange, Liveness, Membership, PeerData, Place,
    Presence, State, Tenure, step,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    NoSession,
    NoProbe,
    CopyServes,
    IsolationForgotten,
    NoComparison,
    TwinIgnored,
    StaleCache,
    ForkUnrecorded,
    NoContest,
    LateWriteUnfenced,
    ChoiceForgotten,
    PromotionIgnored,
    FragmentFounds,
    RestoreWaits,
    OldRestoreDecides,
    RecoveryComparedOnce,
    MoveUnrecorded,
    CloneUncontested,
    EmptyStartIgnored,
    MinorityDecides,
    PeersIgnored,
}

/// With the number of incidents that each needs, and the invariant that finds it.
pub const BUGS: [(Bug, u8, Violation); 20] = [
    (Bug::MoveUnrecorded, 2, "a move begins a timeline"),
    (
        Bug::CloneUncontested,
        2,
        "a clone beside its original is a fork",
    ),
    (
        Bug::EmptyStartIgnored,
        1,
        "an empty start is recorded first",
    ),
    (Bug::MinorityDecides, 1, "a minority decides nothing"),
    (
        Bug::PeersIgnored,
        1,
        "a broker with data begins the timeline",
    ),
    (Bug::OldRestoreDecides, 2, "no silent choice"),
    (Bug::NoSession, 1, "one owner"),
    (Bug::NoProbe, 1, "a running owner stays"),
    (Bug::CopyServes, 1, "served work is archived"),
    (Bug::IsolationForgotten, 2, "a copy must be chosen"),
    (Bug::NoComparison, 1, "one writer of an archive"),
    (Bug::TwinIgnored, 3, "one writer of an archive"),
    (Bug::StaleCache, 1, "no return to an abandoned log"),
    (Bug::ForkUnrecorded, 1, "no silent choice"),
    (Bug::NoContest, 2, "no silent choice"),
    (Bug::LateWriteUnfenced, 2, "no late write"),
    (Bug::ChoiceForgotten, 3, "a choice lasts"),
    (Bug::PromotionIgnored, 1, "a promotion is final"),
    (Bug::FragmentFounds, 2, "no second cluster"),
    (Bug::RestoreWaits, 1, "a recovery needs no operator"),
];

pub fn decide(bug: Option<Bug>, facts: &mut Facts<u8>) -> Decision<u8> {
    let Facts {
        session,
        history,
        cluster,
    } = facts;
    match bug {
        Some(Bug::NoSession)
            if cluster.log == history.current
                && cluster.place != Place::Moved
                && cluster.comparison != Comparison::Diverged =>
        {
            session.membership = Membership::Own
        }
        Some(Bug::NoProbe) => session.liveness = Liveness::Silent,
        Some(Bug::IsolationForgotten) => cluster.verdict = None,
        Some(Bug::NoComparison) if cluster.comparison == Comparison::Pending => {
            cluster.comparison = Comparison::Continuous
        }
        Some(Bug::TwinIgnored) if cluster.tenure == Tenure::Shared => {
            cluster.tenure = Tenure::Exclusive
        }
        Some(Bug::StaleCache)
            if cluster.log.is_some()
                && !matches!(
                    cluster.comparison,
                    Comparison::Diverged | Comparison::Recovered
                ) =>
        {
            (cluster.known_logs, session.log) = (Vec::new(), None)
        }
        Some(Bug::LateWriteUnfenced) => session.former_intent = None,
        Some(Bug::ChoiceForgotten) if session.membership == Membership::Outside => {
            for log in &mut history.logs {
                log.mark = log.mark.map(|_| skep_ownership::BranchMark::Open);
            }
        }
        Some(Bug::NoContest)
            if session.membership == Membership::Outside && cluster.log != history.current =>
        {
            for log in &mut history.logs {
                log.mark.get_or_insert(skep_ownership::BranchMark::Open);
            }
        }
        Some(Bug::PromotionIgnored) => history
            .logs
            .iter_mut()
            .for_each(|it| it.is_superseded = false),
        Some(Bug::OldRestoreDecides) => {
            cluster.restore = cluster.restore.map(|_| skep_ownership::Restore::Informed)
        }
        Some(Bug::FragmentFounds) => cluster.is_smaller = false,
        Some(Bug::RestoreWaits) => (cluster.restore, cluster.is_smaller) = (None, true),
        Some(Bug::MoveUnrecorded) if cluster.place == Place::Moved => {
            cluster.place = Place::Unknown
        }
        Some(Bug::CloneUncontested) => session.is_elsewhere = false,
        Some(Bug::EmptyStartIgnored) => cluster.is_empty_start = false,
        Some(Bug::MinorityDecides) => cluster.presence = Presence::Quorum,
        Some(Bug::PeersIgnored) => {
            // The invariant needs the true fact.
            let mut facts = facts.clone();
            facts.cluster.peers = PeerData::Unknown;
            return step(&facts);
        }
        _ => {}
    }
    let mut decision = step(facts);
    match (bug, &mut decision.action) {
        (Some(Bug::CopyServes), _) if decision.state == State::Isolated => {
            decision.state = State::Foreign
        }
        (Some(Bug::ForkUnrecorded), Some(Action::Begin(_, change))) => *change = ForkChange::Keep,
        _ => {}
    }
    decision
}
