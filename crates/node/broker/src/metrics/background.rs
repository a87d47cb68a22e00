//! Metrics of background work: what it may do, why, and what it has done.

use std::sync::atomic::{AtomicU64, Ordering};

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_governor::{Kind, status, used};

use crate::metrics::labels::register;

type Seconds = Gauge<f64, AtomicU64>;

/// A kind of background work.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfWork {
    work: &'static str,
}

/// Whether background work goes on.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Meanwhile {
    background: &'static str,
}

/// Metrics of the governor, which all nodes of a process share.
pub(crate) struct BackgroundMetrics {
    share: Seconds,
    waits: Family<Meanwhile, Seconds>,
    used: Family<OfWork, Counter<f64, AtomicU64>>,
}

impl BackgroundMetrics {
    /// Registers the metrics.
    pub fn register(registry: &mut Registry) -> BackgroundMetrics {
        let _: Seconds = register(
            registry,
            "skep_commit_delay_seconds",
            "Always 0: commits are not delayed",
        );
        BackgroundMetrics {
            share: register(
                registry,
                "skep_background_processors",
                "Processors that background work may use; all while there are no commands",
            ),
            waits: register(
                registry,
                "skep_processor_wait_seconds",
                "Mean time that a thread waits for a processor while background work runs or rests",
            ),
            used: register(
                registry,
                "skep_background_processor_seconds",
                "Processor time that background work has used",
            ),
        }
    }

    /// Updates the metrics.
    pub fn set(&self) {
        let status = status();
        self.share.set(status.share);
        let waits = [("runs", status.wait_beside), ("rests", status.wait_alone)];
        for (background, wait) in waits {
            let wait = wait.as_secs_f64();
            self.waits
                .get_or_create(&Meanwhile { background })
                .set(wait);
        }
        for (kind, work) in Kind::ALL {
            let counter = self.used.get_or_create(&OfWork { work });
            let bits = used(kind).as_secs_f64().to_bits();
            counter.inner().store(bits, Ordering::Relaxed);
        }
    }
}
