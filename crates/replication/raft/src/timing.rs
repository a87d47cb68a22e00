//! Sets a member's election timeout by its place in the order of preference.
//!
//! In openraft, a follower waits for its lease (the upper bound of its timeout), and then for a
//! timeout between the two bounds. The bounds are chosen so that no two places overlap. Even the
//! preferred member starts an election only when the leases of all others have expired, since they
//! do not vote before.

use std::time::Duration;

use openraft::{Config, SnapshotPolicy};

/// Members from this place on have the same timeout.
const LAST_PLACE: u64 = 4;

/// Bounds of a member's timeout in milliseconds. `silence` is the time without heartbeats after
/// which the preferred member starts an election.
pub(crate) fn timeout_bounds(silence: Duration, place: usize) -> (u64, u64) {
    let place = u64::try_from(place).unwrap_or(LAST_PLACE).min(LAST_PLACE);
    // The preferred member starts an election after 0.9 + 1.0 units at the earliest.
    let unit = u64::try_from(silence.as_millis()).unwrap_or(u64::MAX / 100) * 10 / 19;
    let at_most = unit * (10 + 2 * place) / 10;
    (at_most - unit / 10, at_most.max(1))
}

/// openraft's settings for one member. `several` is false only if it has never had another one.
pub(crate) fn config(
    group: u32,
    several: bool,
    place: usize,
    heartbeat: Duration,
    silence: Duration,
) -> Config {
    let (at_least, at_most) = timeout_bounds(silence, place);
    let heartbeat = u64::try_from(heartbeat.as_millis()).unwrap_or(u64::MAX);
    Config {
        cluster_name: format!("partition {group}"),
        heartbeat_interval: heartbeat,
        election_timeout_min: at_least,
        election_timeout_max: at_most,
        // The replica decides what can be compacted, see `RaftNode::state_durable`.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: 0,
        // A single member has no heartbeats to send or receive. `leadership.rs` follows changes.
        enable_tick: several,
        // Each member starts elections only when that is safe, see `startup.rs`. That includes a
        // former leader.
        enable_elect: false,
        enable_leader_restore: Some(false),
        enable_pre_vote: Some(true),
        // A member may come back without its log, and then gets a snapshot.
        allow_log_reversion: Some(true),
        backoff: Some("20ms 50ms 100ms ...300ms".to_owned()),
        ..Config::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A member that has just started may have lost its votes.
    #[test]
    fn member_of_a_group_starts_without_standing_for_election() {
        let second = Duration::from_secs(1);
        for several in [false, true] {
            let config = config(1, several, 0, second / 10, second);
            assert!(!config.enable_elect && config.enable_leader_restore == Some(false));
        }
    }

    #[test]
    fn election_timeouts_exceed_all_leases_and_do_not_overlap() {
        for millis in [100, 1_000, 2_500] {
            let silence = Duration::from_millis(millis);
            let bounds: Vec<_> = (0..7).map(|place| timeout_bounds(silence, place)).collect();
            let begins: Vec<_> = bounds
                .iter()
                .map(|(least, lease)| (lease + least, lease + lease))
                .collect();
            let longest_lease = bounds.iter().map(|(_, lease)| *lease).max();
            assert!(Some(begins[0].0) > longest_lease, "{bounds:?}");
            assert!(begins[0].1 <= millis + millis / 10, "{begins:?}");
            for pair in begins[..5].windows(2) {
                assert!(pair[0].1 < pair[1].0, "{begins:?}");
            }
            assert_eq!(begins[4], begins[6]);
            assert!(begins[6].1 <= millis * 2, "{begins:?}");
        }
    }
}
