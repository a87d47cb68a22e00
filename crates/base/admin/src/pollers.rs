//! The workers that ask a gateway for jobs.

use serde::{Deserialize, Serialize};

/// The pollers that a node knows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PollerReport {
    /// The pollers. One that uses several gateways occurs once for each.
    pub pollers: Vec<Poller>,
    /// Whether some were omitted because of a limit.
    pub is_truncated: bool,
}

/// The clients that ask for the same jobs under the same worker name and credentials.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Poller {
    /// The job type.
    pub job_type: String,
    /// The tenants; `None` for all.
    pub tenant_ids: Option<Vec<String>>,
    /// The worker name.
    pub worker: String,
    /// The user or client, if credentials are required.
    pub caller_id: Option<String>,
    /// Whether they use job streams.
    pub is_stream: bool,
    /// Their long polls or streams at present.
    pub open_requests: u64,
    /// The time since their last request ended. A duration, since clocks may differ.
    pub idle_ms: u64,
}
