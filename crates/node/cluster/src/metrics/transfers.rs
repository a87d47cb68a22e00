//! Metrics of the snapshots that brokers send to each other.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::registry::Registry;

/// Metrics of content transferred between brokers.
#[derive(Clone, Default)]
pub struct TransferMetrics {
    sent: Counter,
    received: Counter,
    compared: Counter,
    replaced: Counter,
}

impl TransferMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> TransferMetrics {
        let metrics = TransferMetrics::default();
        registry.register(
            "skep_content_sent_bytes",
            "Bytes of snapshots sent to replicas that were too far behind for the log",
            metrics.sent.clone(),
        );
        registry.register(
            "skep_content_received_bytes",
            "Bytes of snapshots received for replicas that were too far behind for the log",
            metrics.received.clone(),
        );
        registry.register(
            "skep_content_compared_bytes",
            "Bytes of snapshots that replicas installed, including chunks that they already had",
            metrics.compared.clone(),
        );
        registry.register(
            "skep_content_replaced",
            "How often a replica installed a snapshot of its leader",
            metrics.replaced.clone(),
        );
        metrics
    }

    /// Counts a sent chunk.
    pub fn sent(&self, bytes: usize) {
        self.sent.inc_by(bytes as u64);
    }

    /// Counts a chunk of another replica's content, whether it was received or already present.
    pub fn compared(&self, bytes: u64) {
        self.compared.inc_by(bytes);
    }

    /// Counts a replica that has received another one's content.
    pub fn replaced(&self) {
        self.replaced.inc();
    }

    /// Counts a received chunk.
    pub fn received(&self, bytes: usize) {
        self.received.inc_by(bytes as u64);
    }
}
