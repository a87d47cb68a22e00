//! Keeps the brokers of one cluster from writing the same revision at the same time. In a store
//! without conditional writes, each of them would succeed.

use skep_ownership::{Action, Request};

use super::observe::Observation;

/// How many pauses a broker grants each one with a lower id.
const PAUSES: usize = 6;
/// Bounds the wait in a large cluster.
const RANK_MAX: usize = 4;

/// A broker's waits during one attempt.
#[derive(Default)]
pub(super) struct Turns {
    /// The revision of the session, and the pauses since it was first seen.
    waited: (u64, usize),
    /// The revision of the history for which this broker has announced a change.
    intent: Option<u32>,
}

impl Turns {
    /// The action, or a pause while another broker is expected to execute it.
    pub fn schedule(
        &mut self,
        action: Action<String>,
        seen: &Observation,
        node: u32,
    ) -> Action<String> {
        let lower = seen
            .peers
            .iter()
            .flatten()
            .filter(|it| it.writer.node < node);
        let rank = match seen.facts.cluster.request {
            Some(Request::Choose | Request::Accept) => 0,
            _ => lower.count().min(RANK_MAX),
        };
        let revision = Some(seen.stored.head.revision);
        let is_others =
            seen.session.intent == revision && self.intent != revision && !seen.peers.is_empty();
        let place = match action {
            Action::Begin(..) | Action::Amend(_) if is_others => rank + 1,
            Action::Acquire(_) | Action::Intend => rank,
            _ => 0,
        };
        if self.waited.0 != seen.session.revision {
            self.waited = (seen.session.revision, 0);
        }
        if self.waited.1 < place * PAUSES {
            self.waited.1 += 1;
            return Action::Pause;
        }
        if action == Action::Intend {
            self.intent = revision;
        }
        action
    }
}
