//! The metrics of a standby broker.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use skep_recovery::standby::follow::Status;
use skep_system::clock::now_ms;

use super::node::Standby;

impl fmt::Debug for Standby {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Standby")
    }
}

impl Standby {
    /// Name, description and value. What is unknown has no sample, because 0 would look healthy.
    fn gauges(&self, status: &Status) -> [(&'static str, &'static str, Option<f64>); 5] {
        let seconds = |ms: u64| ms as f64 / 1000.0;
        let verified = &status.verifications;
        [
            (
                "skep_standby_lag_seconds",
                "Age of the standby's state, including its delay",
                status.lag_ms(now_ms()).map(seconds),
            ),
            (
                "skep_standby_delay_seconds",
                "The configured delay",
                Some(self.config.standby.delay.as_secs_f64()),
            ),
            (
                "skep_standby_problems",
                "Problems that the standby's status names",
                Some(self.problems().len() as f64),
            ),
            (
                "skep_standby_mismatch",
                "Whether the state differs from a backup and is not repaired yet",
                Some(verified.mismatch.is_some().into()),
            ),
            (
                "skep_standby_verified_timestamp_seconds",
                "When the state last matched a backup",
                verified.last_match.map(|(_, time)| seconds(time)),
            ),
        ]
    }
}

impl Collector for Standby {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let status = self.follower.status();
        for (name, help, value) in self.gauges(&status) {
            let mut metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            value
                .iter()
                .try_for_each(|value| metric.encode_gauge(value))?;
        }
        let (name, help) = ("skep_standby_rebases", "Backups that were loaded");
        let mut metric = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        metric.encode_counter::<NoLabelSet, _, u64>(&status.rebases, None)?;
        let (name, help) = ("skep_standby_verifications", "Comparisons with backups");
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        let counts = status.verifications;
        for (result, count) in [
            ("match", counts.matched),
            ("mismatch", counts.mismatched),
            ("skipped", counts.skipped),
        ] {
            let labels = [("result", result)];
            family
                .encode_family(&labels)?
                .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
        }
        Ok(())
    }
}
