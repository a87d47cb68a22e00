//! The exporters of a replica that joins, leaves or stops: `docs/internals/exporters.md`.
//!
//! All methods block, so they must be called outside of the runtime.

use std::time::Instant;

use skep_exporter::handover::{Leaving, Need, Survey};
use skep_exporter::limits::JOIN_TIMEOUT;
use skep_protocol::PartitionId;

use super::{Exporters, Seen};

impl Exporters {
    /// Stops all exporters after they have exported the committed entries, unless that takes too
    /// long.
    pub fn stop(&self) {
        self.stop_where(|_| true);
    }

    /// The same for one partition, also after a failed start. Afterwards its files may be deleted,
    /// and it may be subscribed again.
    pub fn stop_partition(&self, partition: PartitionId) {
        self.stop_where(|of| of == partition);
    }

    fn stop_where(&self, stops: impl Fn(PartitionId) -> bool) {
        let mut running = self.running();
        let feeds = Vec::from_iter(running.feeds.extract_if(.., |one| stops(one.0)));
        let threads = Vec::from_iter(running.threads.extract_if(.., |one| stops(one.0)));
        let publishers = Vec::from_iter(running.publishers.extract_if(.., |one| stops(one.0)));
        drop(running);
        feeds.iter().for_each(|(_, _, feed)| feed.stop());
        let now = Instant::now();
        for (_, thread, patience) in threads {
            thread.join_until(now + patience);
        }
        // This drops their senders, so that they publish the final positions.
        let publishers = Vec::from_iter(publishers.into_iter().map(|(_, thread, _)| thread));
        let deadline = Instant::now() + JOIN_TIMEOUT;
        for thread in publishers {
            thread.join_until(deadline);
        }
        let mut running = self.running();
        let stopped = Vec::from_iter(running.seen.extract_if(.., |one| stops(one.partition)));
        drop(running);
        for seen in stopped {
            if let Err(error) = seen.status.store() {
                tracing::warn!(%error, exporter = seen.id, "an exporter may repeat its latest work");
            }
            seen.status.close();
        }
    }

    /// Why a learner must not be promoted yet, asked on its broker: it has yet to store the checkpoint
    /// of an exporter, and as leader would begin with the first record. Asking hastens that.
    pub fn join_obstacle(&self, partition: PartitionId) -> Option<String> {
        let all = self.log_readers(partition).into_iter();
        // All of them are asked, so that they store their positions at the same time.
        all.map(|seen| seen.map_or_else(Some, |seen| seen.join_obstacle()))
            .fold(None, Option::or)
    }

    /// Why a replica must not leave yet, asked on its broker while the layout still has it: the
    /// others lack entries that an enabled exporter needs.
    pub fn leave_obstacle(&self, partition: PartitionId) -> Option<String> {
        // A replica that has not started serves no entries either.
        let mut all = self.log_readers(partition).into_iter().flatten();
        all.find_map(|seen| seen.leave_obstacle())
    }

    /// The exporters that read the log, or why one is missing. Those of rows depend on the index.
    fn log_readers(&self, partition: PartitionId) -> Vec<Result<Seen, String>> {
        let all = self.all();
        let readers = self.configured.iter().filter(|one| one.reads_log());
        let found = readers.map(|one| {
            let is_it = |seen: &&Seen| seen.partition == partition && seen.id == one.id;
            let missing = || format!("the exporter '{}' has not started yet", one.id);
            all.iter().find(is_it).cloned().ok_or_else(missing)
        });
        found.collect()
    }
}

impl Seen {
    fn join_obstacle(&self) -> Option<String> {
        if self.status.checkpoint().is_settled {
            return None;
        }
        let id = &self.id;
        match Survey::of(id, &*self.others).position() {
            Ok(position) => position?,
            Err(reason) => return Some(unanswered(id, &reason)),
        };
        self.feed.look();
        Some(format!(
            "the new replica is storing the position of the exporter '{id}'. If this lasts, see its broker's log"
        ))
    }

    fn leave_obstacle(&self) -> Option<String> {
        // Nothing is kept for a disabled exporter, so disabling is the way out.
        if !self.feed.orders().is_enabled || self.status.is_handed_over() {
            return None;
        }
        let released = self.log.released();
        let leaving = Leaving {
            next: self.status.durable().next,
            kept_from: self.log.first().unwrap_or(released).max(released),
        };
        let id = &self.id;
        let or_disable = format!(
            "or run 'skep exporters disable {id}', which gives up the records that it lacks"
        );
        match Survey::of(id, &*self.others).need_of(leaving)? {
            Need::Answer(reason) => Some(unanswered(id, &reason)),
            Need::Position => Some(format!(
                "no other replica has a position of the exporter '{id}'. Configure it on all brokers and let it export, {or_disable}"
            )),
            Need::Entries(lacked) if self.lineage.is_archived(lacked.start, lacked.end) => None,
            Need::Entries(_) => Some(format!(
                "only this replica has records that the exporter '{id}' has yet to export. Wait for it; if it does not advance, resume exporting, repair its sink (see 'skep exporters list'), {or_disable}"
            )),
        }
    }
}

fn unanswered(id: &str, reason: &str) -> String {
    format!(
        "no other replica tells the position of the exporter '{id}' ({reason}). Start that broker, or cancel the change"
    )
}
