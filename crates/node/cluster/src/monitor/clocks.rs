//! Decides which of the brokers' clocks is right.

use skep_protocol::quorum;
use skep_system::cluster_clock::TOLERANCE_MS;

/// A broker's clock, at a moment that all readings share.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub time_ms: i64,
    /// Whether a majority has agreed with it since it was last set.
    pub is_confirmed: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Verdict {
    pub time_ms: i64,
    /// Whether a majority of the cluster agrees with that time.
    pub has_majority: bool,
    /// Whether clocks differ, and nothing tells which one is right.
    pub is_disputed: bool,
}

/// The time with the most support wins, then a confirmed one, then the earliest: a timer that is late
/// does less harm than one that is early.
pub(super) fn judge(own: Reading, others: &[Reading], cluster_size: usize) -> Verdict {
    let all = || others.iter().chain([&own]);
    let agree =
        |one: &Reading, other: &Reading| one.time_ms.abs_diff(other.time_ms) <= TOLERANCE_MS as u64;
    let support = |one: &Reading| all().filter(|other| agree(one, other)).count();
    let best = all()
        .max_by_key(|one| {
            (
                support(one),
                one.is_confirmed,
                std::cmp::Reverse(one.time_ms),
            )
        })
        .unwrap_or(&own);
    let has_majority = quorum::is_majority(support(best), cluster_size);
    Verdict {
        time_ms: best.time_ms,
        has_majority,
        is_disputed: !has_majority && support(best) <= others.len(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn majority_wins_then_confirmation_then_the_earlier_clock() {
        let hour = |hours: i64, is_confirmed| Reading {
            time_ms: hours * 3_600_000,
            is_confirmed,
        };
        let (right, ahead, behind) = (hour(0, false), hour(8, false), hour(-8, false));
        for (own, others, is_disputed) in [
            (ahead, &[right, right][..], false),
            (behind, &[right, right], false),
            (right, &[right, hour(8, true)], false),
            (behind, &[hour(0, true)], true),
            (ahead, &[right], true),
        ] {
            assert_eq!(
                judge(own, others, 3),
                Verdict {
                    time_ms: 0,
                    has_majority: !is_disputed,
                    is_disputed
                }
            );
        }
    }
}
