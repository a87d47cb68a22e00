//! Metrics of the node's certificates.

use std::fmt::Error;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;

use crate::certificates::Certificates;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Server {
    server: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Renewal {
    server: &'static str,
    result: &'static str,
}

#[derive(Debug)]
struct CertificateCollector(Arc<Certificates>);

/// Registers the metrics, which are read from the certificates at each scrape.
pub fn register(registry: &mut Registry, certificates: &Arc<Certificates>) {
    let collector = CertificateCollector(Arc::clone(certificates));
    registry.register_collector(Box::new(collector));
}

impl Collector for CertificateCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let all = self.0.all();
        let mut expirations = encoder.encode_descriptor(
            "skep_certificate_expiration_timestamp_seconds",
            "When the certificate in use expires, in seconds since 1970",
            None,
            MetricType::Gauge,
        )?;
        for one in &all {
            let label = Server { server: one.what };
            let mut metric = expirations.encode_family(&label)?;
            metric.encode_gauge(&one.expires_at())?;
        }
        let mut renewals = encoder.encode_descriptor(
            "skep_certificate_renewals",
            "New certificates by result: renewed or refused",
            None,
            MetricType::Counter,
        )?;
        for one in &all {
            let (renewed, refused) = one.changes();
            for (result, count) in [("renewed", renewed), ("refused", refused)] {
                let server = one.what;
                let label = Renewal { server, result };
                let mut metric = renewals.encode_family(&label)?;
                metric.encode_counter::<NoLabelSet, u64, f64>(&count, None)?;
            }
        }
        Ok(())
    }
}
