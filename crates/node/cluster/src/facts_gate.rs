//! Holds back the clients of restored partitions until those have merged the facts from before the
//! restore: `docs/internals/decisions/facts.md`.
//!
//! **Invariant**: no worker or search gets erased data, and no deployment a used version number.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use skep_protocol::{Command, Feature, Intent, PartitionId, RecordValue};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::topology::ClusterView;

/// How long a request waits before it is refused. A merge takes one commit for each piece.
const WAIT: Duration = Duration::from_secs(5);

pub(crate) const CLOSED: &str =
    "The partition is repeating the erasures from before a restore. Try again in a moment";

/// The partitions that have yet to merge this broker's facts.
pub struct FactsGate {
    /// Each with whether there are erasures among them.
    waiting: watch::Sender<BTreeMap<PartitionId, bool>>,
    /// Whether there are none, which every command asks.
    is_open: AtomicBool,
}

impl FactsGate {
    /// A gate that is closed for these partitions, each with whether it has erasures to repeat.
    pub fn new(partitions: impl IntoIterator<Item = (PartitionId, bool)>) -> FactsGate {
        let waiting = BTreeMap::from_iter(partitions);
        FactsGate {
            is_open: AtomicBool::new(waiting.is_empty()),
            waiting: watch::Sender::new(waiting),
        }
    }

    /// Notes that a partition has merged the facts.
    pub fn open(&self, partition: PartitionId) {
        self.waiting.send_modify(|waiting| {
            waiting.remove(&partition);
            self.is_open.store(waiting.is_empty(), Ordering::Release);
        });
    }

    /// Whether no partition waits.
    pub fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    /// Waits until that is so.
    pub async fn opened(&self) {
        // The sender lives as long as this.
        let _ = self.waiting.subscribe().wait_for(BTreeMap::is_empty).await;
    }

    /// Waits until a partition may execute a command; false if that takes too long.
    pub(crate) async fn admits(
        &self,
        view: &ClusterView,
        partition: PartitionId,
        command: &Command,
    ) -> bool {
        is_recovery(command) || self.wait(view, |all| !all.contains_key(&partition)).await
    }

    /// The same for a search.
    pub(crate) async fn admits_search(&self, view: &ClusterView, partition: PartitionId) -> bool {
        self.wait(view, |all| all.get(&partition) != Some(&true))
            .await
    }

    async fn wait(
        &self,
        view: &ClusterView,
        is_ready: impl FnMut(&BTreeMap<PartitionId, bool>) -> bool,
    ) -> bool {
        // A cluster that is held at an earlier level cannot merge anything.
        let level = view.feature_level().max(view.target_feature_level());
        !level.supports(Feature::Facts)
            || timeout(WAIT, self.waiting.subscribe().wait_for(is_ready))
                .await
                .is_ok()
    }
}

/// Whether a command is needed to open the gate. The identity and other audit entries wait, since
/// they need the new keys that a source brings.
fn is_recovery(command: &Command) -> bool {
    match &command.value {
        RecordValue::Facts(facts) => facts.source.is_some() || facts.audit_entries.is_empty(),
        _ => matches!(command.intent, Intent::Scale(_)),
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::values::{AuditEntry, FactSource, Facts};
    use skep_protocol::{FactsIntent, Key};

    use super::*;

    #[test]
    fn audit_entries_wait_for_the_new_keys() {
        let passes = |source, audit_entries| {
            let facts = Facts {
                source,
                audit_entries,
                ..Facts::default()
            };
            is_recovery(&Command::new(Key::NONE, FactsIntent::Merge, facts))
        };
        let entry = || vec![AuditEntry::default()];
        assert!(!passes(None, entry()));
        assert!(passes(Some(FactSource::default()), entry()));
        assert!(passes(None, Vec::new()));
    }
}
