//! Configuration of the gateway.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use skep_auth::Authenticator;
use skep_identity::Checks;

use crate::access::{ProtectionGate, TenantLimits};
use crate::call_stats::CallStats;
use crate::identity::DirectoryFeed;
use crate::operations::Operations;
use crate::secrets::SecretStore;

/// The gateway's settings.
#[derive(Debug, Clone)]
pub struct GatewayConfig {
    /// How long the gateway waits for a broker's answer.
    pub request_timeout: Duration,
    /// Largest message to receive or send, in bytes.
    pub max_message_size: usize,
    /// Settings of long polling.
    pub long_polling: LongPollingConfig,
    /// Unfinished jobs that a new job stream may hold; 0 derives the number from the job timeout.
    pub initial_stream_window: usize,
    /// Authenticates clients; without it, every client is accepted.
    pub authenticator: Option<Arc<Authenticator>>,
    /// What is checked for authenticated clients.
    pub checks: Checks,
    /// Compares these checks with the cluster's; without it, they are taken to suffice.
    pub protection: Option<Arc<dyn ProtectionGate>>,
    /// Whether the REST API has the routes of tenants.
    pub tenants_api: bool,
    /// The node's copy of users, roles and tenants; without it, each server keeps its own.
    pub directory: Option<Arc<DirectoryFeed>>,
    /// The rate limits of tenants, which the servers of a node share.
    pub tenant_limits: Option<Arc<TenantLimits>>,
    /// Whether the REST API's port serves the web console.
    pub console: bool,
    /// The MCP servers on that port; `None` if they are disabled.
    pub mcp: Option<McpConfig>,
    /// Where documents are stored until the cluster replicates them.
    pub documents: Option<PathBuf>,
    /// Largest document to receive, in bytes.
    pub max_document_size: u64,
    /// Whether tenants need the content hash of a document that has no tenant.
    pub unowned_documents_need_hash: bool,
    /// Where the secrets of jobs are.
    pub secrets: SecretStore,
    /// Memory and connections.
    pub capacity: Arc<skep_dispatch::Capacity>,
    /// Metrics of calls.
    pub calls: Arc<CallStats>,
    /// Where requests of operators go; without it there are none.
    pub operations: Option<Arc<dyn Operations>>,
}

/// Settings of the MCP servers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct McpConfig {
    /// Whether their port uses TLS, for the addresses in the OAuth metadata.
    pub is_tls: bool,
}

impl McpConfig {
    /// For a port with or without TLS.
    pub const fn new(is_tls: bool) -> McpConfig {
        McpConfig { is_tls }
    }
}

/// Settings of long polling for jobs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LongPollingConfig {
    /// Whether a request waits if there are no jobs.
    pub enabled: bool,
    /// How long a request waits if it does not say so itself.
    pub timeout: Duration,
    /// After this time, a waiting request asks all partitions.
    pub probe_timeout: Duration,
    /// How many waiting requests are called when one leaves a backlog.
    pub min_empty_responses: u32,
}

impl Default for GatewayConfig {
    fn default() -> GatewayConfig {
        GatewayConfig {
            request_timeout: Duration::from_secs(15),
            max_message_size: 4 << 20,
            long_polling: LongPollingConfig::default(),
            initial_stream_window: 0,
            authenticator: None,
            checks: Checks::default(),
            protection: None,
            tenants_api: true,
            directory: None,
            tenant_limits: None,
            console: true,
            mcp: None,
            documents: None,
            max_document_size: 100 << 20,
            unowned_documents_need_hash: true,
            secrets: SecretStore::None,
            calls: Arc::default(),
            capacity: skep_dispatch::Capacity::new(Default::default()),
            operations: None,
        }
    }
}

impl Default for LongPollingConfig {
    fn default() -> LongPollingConfig {
        LongPollingConfig {
            enabled: true,
            timeout: Duration::from_secs(10),
            probe_timeout: Duration::from_secs(10),
            min_empty_responses: 3,
        }
    }
}
