//! Configuration of a standalone gateway.

use crate::broker::gateway_at;
use crate::cluster::contacts;
use crate::http::{address, management};
use crate::tls::{TlsConfig, TlsKeys};
use crate::{ChecksConfig, ConfigError, GatewayListenConfig, ManagementConfig, Source};

/// All settings of a standalone gateway.
#[derive(Debug, Clone)]
pub struct GatewayConfig {
    /// Name of the cluster.
    pub cluster_name: String,
    /// Addresses of brokers, `host:port`.
    pub contacts: Vec<String>,
    /// Its certificate for connections to brokers; `None` if nodes do not use TLS.
    pub tls: Option<TlsConfig>,
    /// Settings for its clients.
    pub clients: GatewayListenConfig,
    /// Its access checks.
    pub checks: ChecksConfig,
    /// The memory of the node.
    pub memory: skep_system::memory::Budget,
    /// The management API.
    pub management: ManagementConfig,
}

impl GatewayConfig {
    /// Reads and checks all settings.
    pub fn from_source(source: &Source) -> Result<GatewayConfig, ConfigError> {
        let source = &source.of_program("gateway")?;
        source.check_protection()?;
        let host_key = "zeebe.gateway.network.host";
        let host = source.text(host_key)?;
        let address = address(source, host_key, &host, "zeebe.gateway.network.port")?;
        let documents = source.optional_text("zeebe.gateway.documents.directory")?;
        let mut clients = gateway_at(source, "zeebe.gateway", "zeebe.gateway.documents", address)?;
        clients.documents = documents.map(Into::into);
        let management = management(source, Some(&mut clients))?;
        Ok(GatewayConfig {
            memory: crate::flow_control::memory_budget(source)?,
            cluster_name: source.text("zeebe.gateway.cluster.clusterName")?,
            contacts: contacts(source, "zeebe.gateway.cluster.initialContactPoints")?,
            tls: TlsConfig::from_source(source, &TlsKeys::of_zeebe("zeebe.gateway.cluster"))?,
            checks: ChecksConfig::from_source(
                source,
                "zeebe.gateway",
                Some(&clients),
                &management,
            )?,
            management,
            clients,
        })
    }
}
