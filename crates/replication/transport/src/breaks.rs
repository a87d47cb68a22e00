//! Tells a link that keeps breaking from a restart or a single outage. It reads no clock.

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use skep_protocol::NodeId;

use crate::limits::{BREAKS_MIN, BREAKS_PERIOD, BREAKS_REPORTED};

/// The reconnections to each broker's current process.
#[derive(Default)]
pub(crate) struct Breaks(BTreeMap<NodeId, (u64, VecDeque<Instant>)>);

impl Breaks {
    /// Notes a new connection to a process, unless it replaces one that both sides dialled at once.
    pub fn connected(&mut self, node: NodeId, life: u64, now: Instant) {
        match self.0.get_mut(&node) {
            Some((known, times)) if *known == life => {
                times.push_front(now);
                times.truncate(BREAKS_MIN);
            }
            _ => drop(self.0.insert(node, (life, VecDeque::new()))),
        }
    }

    /// The brokers whose connection keeps breaking.
    pub fn unstable(&self, now: Instant) -> Vec<NodeId> {
        let is_unstable = |times: &VecDeque<Instant>| {
            times
                .get(BREAKS_MIN - 1)
                .is_some_and(|first| times[0] - *first < BREAKS_PERIOD)
                && now - times[0] < BREAKS_REPORTED
        };
        let all = self.0.iter().filter(|(_, (_, times))| is_unstable(times));
        all.map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Whether a link is unstable at a second, after connections to these processes at these seconds.
    fn is_unstable(connections: &[(u64, u64)], at: u64) -> bool {
        let (start, mut breaks) = (Instant::now(), Breaks::default());
        let time = |seconds| start + Duration::from_secs(seconds);
        for (life, second) in connections {
            breaks.connected(NodeId(1), *life, time(*second));
        }
        breaks.unstable(time(at)) == [NodeId(1)]
    }

    #[test]
    fn only_repeated_breaks_count_and_only_while_they_go_on() {
        let flapping = [(1, 0), (1, 100), (1, 104), (1, 108)];
        assert!(is_unstable(&flapping, 108) && is_unstable(&flapping, 120));
        assert!(!is_unstable(&flapping, 130));
        assert!(!is_unstable(&flapping[..3], 104));
        assert!(!is_unstable(&[(1, 0), (1, 100), (1, 200), (1, 300)], 300));
        assert!(!is_unstable(&[(1, 0), (2, 1), (3, 2), (4, 3)], 3));
    }
}
