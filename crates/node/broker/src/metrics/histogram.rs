//! Shows histograms that were counted elsewhere as metrics.

use std::fmt::{Debug, Error};
use std::sync::Arc;

use antidote::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;
use skep_system::histogram::Seen;

/// A metric with its histograms by label. Clones share their data.
#[derive(Debug)]
pub(crate) struct HistogramMetric<L> {
    name: &'static str,
    help: &'static str,
    seen: Arc<Mutex<Vec<(L, Seen)>>>,
}

impl<L: EncodeLabelSet + Debug + Send + Sync + 'static> HistogramMetric<L> {
    /// Registers the metric, without any data yet.
    pub fn register(
        registry: &mut Registry,
        name: &'static str,
        help: &'static str,
    ) -> HistogramMetric<L> {
        let seen = Arc::default();
        let shown = HistogramMetric {
            name,
            help,
            seen: Arc::clone(&seen),
        };
        registry.register_collector(Box::new(shown));
        HistogramMetric { name, help, seen }
    }

    /// Replaces the data.
    pub fn set(&self, seen: Vec<(L, Seen)>) {
        *self.seen.lock() = seen;
    }
}

impl<L: EncodeLabelSet + Debug + Send + Sync + 'static> Collector for HistogramMetric<L> {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let all = self.seen.lock();
        let (name, help) = (self.name, self.help);
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (labels, seen) in all.iter() {
            let mut metric = family.encode_family(labels)?;
            metric.encode_histogram::<NoLabelSet>(seen.seconds, seen.count, &seen.buckets, None)?;
        }
        Ok(())
    }
}
