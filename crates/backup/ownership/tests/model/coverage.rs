//! Records which facts, states and actions a search has reached.
//!
//! The patterns are exhaustive, so a new fact or variant does not compile until it is listed here.
#![expect(
    clippy::redundant_pattern_matching,
    reason = "one macro covers flags, options and enums"
)]

use std::cell::RefCell;

use skep_ownership::{
    Action, Beginning, BranchMark, Cluster, Comparison, Decision, Facts, ForkChange, Liveness, Log,
    Membership, PeerData, Place, Presence, Request, Restore, Session, State, Tenure, Verdict,
};

/// The values of one fact or result.
struct Values {
    name: &'static str,
    patterns: &'static [&'static str],
    /// A bit for each pattern.
    reached: u32,
}

thread_local! {
    /// By the line that records them. A search runs on the thread of its test.
    static VALUES: RefCell<Vec<Option<Values>>> = const { RefCell::new(Vec::new()) };
}

fn note(line: u32, name: &'static str, patterns: &'static [&'static str], matches: &[bool]) {
    let matched = matches
        .iter()
        .position(|it| *it)
        .expect("they are exhaustive");
    VALUES.with_borrow_mut(|all| {
        all.resize_with(all.len().max(line as usize + 1), || None);
        let values = all[line as usize].get_or_insert(Values {
            name,
            patterns,
            reached: 0,
        });
        values.reached |= 1 << matched;
    });
}

macro_rules! cover {
    ($flag:ident) => {
        cover!($flag: false, true)
    };
    ($value:ident: $($pattern:pat),+) => {{
        let ($($pattern)|+) = $value;
        let matches = [$(matches!($value, $pattern)),+];
        note(line!(), stringify!($value), &[$(stringify!($pattern)),+], &matches);
    }};
}

/// The values that this thread has never recorded.
pub fn unreached() -> Vec<String> {
    VALUES.with_borrow(|all| {
        assert!(!all.is_empty(), "nothing was recorded");
        let missing = all.iter().flatten().flat_map(|values| {
            let patterns = values.patterns.iter().enumerate();
            patterns
                .filter(|(at, _)| values.reached & 1 << at == 0)
                .map(|(_, pattern)| format!("{}: {pattern}", values.name))
        });
        missing.collect()
    })
}

pub fn record(facts: &Facts<u8>, decision: &Decision<u8>) {
    record_session(&facts.session);
    record_cluster(&facts.cluster);
    for &Log {
        id: _,
        mark,
        is_superseded,
        has_moved,
    } in &facts.history.logs
    {
        cover!(mark: None, Some(BranchMark::Open), Some(BranchMark::Rejected));
        cover!(is_superseded);
        cover!(has_moved);
    }
    record_state(decision.state);
    record_action(decision.action.as_ref());
}

fn record_session(session: &Session<u8>) {
    let Session {
        log,
        membership,
        exists,
        is_elsewhere,
        may_run,
        liveness,
        is_probed,
        intent,
        former_intent,
        is_published,
    } = *session;
    cover!(log: None, Some(_));
    cover!(membership: Membership::Own, Membership::Peer, Membership::Outside);
    cover!(exists);
    cover!(is_elsewhere);
    cover!(may_run);
    cover!(liveness: Liveness::Unknown, Liveness::Awaited, Liveness::Answered, Liveness::Silent);
    cover!(is_probed);
    cover!(intent: None, Some(_));
    cover!(former_intent: None, Some(_));
    cover!(is_published);
}

fn record_cluster(cluster: &Cluster<u8>) {
    use Comparison::{Continuous, Diverged, Pending, Recovered};
    use Request::{Accept, Choose, InPlace, Promotion};
    use Verdict::{New, Rival, Writer};
    let Cluster {
        log,
        ref known_logs,
        verdict,
        is_empty_start,
        is_held,
        restore,
        peers,
        has_owners_name,
        is_new,
        is_smaller,
        is_pod,
        place,
        is_in_owners_place,
        presence,
        has_all_responses,
        awaits_brokers,
        has_leaders,
        comparison,
        tenure,
        request,
    } = *cluster;
    let known_logs = known_logs.as_slice();
    cover!(log: None, Some(_));
    cover!(known_logs: [], [_], [_, _, ..]);
    cover!(verdict: None, Some(New), Some(Rival), Some(Verdict::Clone), Some(Writer));
    cover!(is_empty_start);
    cover!(is_held);
    cover!(restore: None, Some(Restore::Informed), Some(Restore::Outdated));
    cover!(peers: PeerData::Unknown, PeerData::Restored, PeerData::Log);
    cover!(has_owners_name);
    cover!(is_new);
    cover!(is_smaller);
    cover!(is_pod);
    cover!(place: Place::Unknown, Place::Same, Place::Moved);
    cover!(is_in_owners_place);
    cover!(presence: Presence::Minority, Presence::Leading, Presence::Quorum);
    cover!(has_all_responses);
    cover!(awaits_brokers);
    cover!(has_leaders);
    cover!(comparison: Pending, Continuous, Recovered, Diverged);
    cover!(tenure: Tenure::Never, Tenure::Exclusive, Tenure::Shared);
    cover!(request: None, Some(Choose), Some(Accept), Some(InPlace), Some(Promotion));
}

pub fn record_state(state: State) {
    use State::*;
    cover!(state: Waiting, Empty, Probing, Claiming, Owner, Unavailable, Foreign, Incomplete,
        Isolated, Rejected, Superseded);
}

fn record_action(action: Option<&Action<u8>>) {
    use Action::*;
    cover!(action: None, Some(Pause), Some(Adopt(_)), Some(Compare), Some(Diverge), Some(Contest),
        Some(Probe), Some(Join), Some(Acquire(None)), Some(Acquire(Some(_))), Some(Intend),
        Some(Amend(_)), Some(Begin(..)), Some(Publish));
    if let Some(&Begin(beginning, fork)) = action {
        cover!(beginning: Beginning::First, Beginning::Resume, Beginning::Move, Beginning::Branch);
        cover!(fork: ForkChange::Keep, ForkChange::Open, ForkChange::Close, ForkChange::Reject);
    }
}
