//! The turns in which a leader may send its log to a member that catches up. They take any time.
//!
//! **Invariant**: nobody goes on waiting for a turn while the group's commits stand still.

use std::sync::Arc;
use std::time::Duration;

use skep_protocol::Index;
use tokio::time::sleep;

use super::mail::Mail;
use super::network::Network;
use crate::violation::Violation;

/// A slow turn looks at the group in this interval, up to so many times.
const LOOK_EVERY: Duration = Duration::from_millis(250);
const LOOKS_MAX: u64 = 40;

/// Looks at the same standstill after which the member should have got its entries.
const LOOKS_IN_VAIN: u32 = 4;

/// Waits for a turn of a node's member.
pub async fn wait(network: Arc<Network>, node: usize, group: u32) {
    let (lag, looks) = {
        let mut state = network.state();
        let rate = state.rates.slow_turn;
        let is_slow = state.random.chance(rate);
        (
            state.lag(),
            u64::from(is_slow) * state.random.below(LOOKS_MAX),
        )
    };
    sleep(lag).await;
    let (mut before, mut in_vain) = (None, 0);
    for _ in 0..looks {
        let now = waiting_behind(&network, node, group);
        in_vain = match now.is_some() && now == before {
            true => in_vain + 1,
            false => 0,
        };
        if in_vain == LOOKS_IN_VAIN {
            let member = network.state().endpoints[node]
                .members
                .get(&group)
                .map(|it| it.handle.metrics());
            let detail = format!(
                "node {node} paces a member of group {group}, although nothing after {now:?} gets committed: {member:?}"
            );
            let found = Violation::new("catch-up", detail);
            return network.mailbox.put(Mail::Found(found));
        }
        before = now;
        sleep(LOOK_EVERY).await;
    }
}

/// The last entry that a member knows to be committed, if later ones are in its log.
fn waiting_behind(network: &Network, node: usize, group: u32) -> Option<Index> {
    let member = network.state().endpoints[node].members.get(&group)?.clone();
    let metrics = member.handle.metrics();
    (metrics.committed).filter(|committed| Some(*committed) < metrics.last_index)
}
