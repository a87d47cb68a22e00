//! Makes a change wait for what new brokers get only from their peers: the key and the session of
//! the backup store, and whether the cluster has started empty.

use std::collections::BTreeSet;

use super::Membership;
use super::report::Report;

fn store_key(report: &Report) -> Option<&str> {
    report.store_owner.as_ref().map(|owner| owner.key.as_str())
}

impl Membership {
    /// Why the cluster cannot do without the `removed` brokers yet, or must not promote `learner`.
    pub async fn handover_obstacle(
        &self,
        removed: &BTreeSet<u32>,
        learner: Option<u32>,
    ) -> Option<String> {
        let obstacle = || {
            learner
                .and_then(|it| self.uninformed(it))
                .or_else(|| self.missing_handover(removed))
        };
        // A poll would wait for a broker that hangs, so the last reports are tried first.
        obstacle()?;
        self.poll().await;
        obstacle()
    }

    /// A voter that leads before it has polled an earlier broker would report an empty start.
    fn uninformed(&self, learner: u32) -> Option<String> {
        let known = self.peers().get(&learner).map(|it| it.empty_start);
        (known < Some(self.empty_start()))
            .then(|| format!("Broker {learner} polls the other brokers"))
    }

    fn missing_handover(&self, removed: &BTreeSet<u32>) -> Option<String> {
        let mut reports = self.peers();
        reports.insert(self.config.node_id, self.full_report());
        let (leaving, remaining): (Vec<_>, Vec<_>) =
            reports.iter().partition(|(id, _)| removed.contains(id));
        let any = |holds: &dyn Fn(&Report) -> bool| remaining.iter().any(|(_, it)| holds(it));
        leaving.into_iter().find_map(|(broker, old)| {
            let key = store_key(old).filter(|_| self.host.store().is_some());
            let has_joined = |new: &Report| store_key(new) == key && new.is_writer >= old.is_writer;
            if key.is_some() && !any(&has_joined) {
                return Some(format!(
                    "No remaining broker has joined broker {broker} in the backup store yet. If that lasts, see their health, or cancel the change"
                ));
            }
            (!any(&|new| new.empty_start >= old.empty_start)).then(|| format!(
                "No remaining broker has the state of broker {broker} yet. If that lasts, start them, or cancel the change"
            ))
        })
    }
}
