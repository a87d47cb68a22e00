//! Arguments of the webhook exporter. `skep-push` checks their content.

use std::path::PathBuf;
use std::time::Duration;

use super::Arguments;
use crate::{ConfigError, Secret, units};

/// Every reduced record fits into a request of this size.
const REQUEST_BYTES_MIN: u64 = 4 << 10;

/// Settings of a webhook exporter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebhookConfig {
    /// Where batches are posted. Its path may contain a token.
    pub url: Secret,
    /// The signing secrets; several during a rotation.
    pub secrets: Vec<Secret>,
    /// Extra headers, each as `Name: value`.
    pub headers: Vec<Secret>,
    /// Trusted certificate authorities, as PEM; without it, the system's.
    pub authorities: Option<PathBuf>,
    /// Names of the record types to export; empty for all.
    pub record_types: Vec<String>,
    /// Names of the value types to export; empty for all.
    pub value_types: Vec<String>,
    /// Names of the intents to export; empty for all.
    pub intents: Vec<String>,
    /// Ids of the processes whose records are exported; empty for all records.
    pub process_ids: Vec<String>,
    /// Records in a request.
    pub batch_records: usize,
    /// Size of a request's body.
    pub request_bytes_max: usize,
    /// Time limit of a request.
    pub request_timeout: Duration,
    /// Time after which waiting records are sent.
    pub flush_interval: Duration,
}

impl WebhookConfig {
    pub(super) fn read(args: &Arguments<'_>) -> Result<WebhookConfig, ConfigError> {
        let url = Secret::new(args.required("url")?.trim());
        let secrets = args.required("secret")?.split(',');
        let headers = args.text("headers").unwrap_or_default().lines();
        let headers = headers.filter(|line| !line.trim().is_empty());
        let size = args.parse("maxRequestSize", "a size of at least 4KB", |text| {
            units::bytes(text).filter(|bytes| *bytes >= REQUEST_BYTES_MIN)
        })?;
        let timeout = args.parse("requestTimeout", "a duration from 1ms to 10m", |text| {
            units::duration(text).filter(|time| (1..=600_000).contains(&time.as_millis()))
        })?;
        Ok(WebhookConfig {
            url,
            secrets: secrets.map(|one| Secret::new(one.trim())).collect(),
            headers: headers.map(Secret::new).collect(),
            authorities: args.text("certificatePath").map(PathBuf::from),
            record_types: args.list("recordTypes"),
            value_types: args.list("valueTypes"),
            intents: args.list("intents"),
            process_ids: args.list("processIds"),
            batch_records: args.number("maxBatchSize", 1, 100_000)?.unwrap_or(1000) as usize,
            request_bytes_max: size.map_or(usize::MAX, |bytes| bytes as usize),
            request_timeout: timeout.unwrap_or(Duration::from_secs(30)),
            flush_interval: args.flush_interval()?.unwrap_or(Duration::from_secs(1)),
        })
    }
}
