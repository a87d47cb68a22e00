//! Configuration of a standalone gateway.

use crate::broker::gateway_at;
use crate::cluster::contacts;
use crate::http::management;
use crate::membership::Role;
use crate::tls::{TlsConfig, TlsKeys};
use crate::{
    ChecksConfig, ConfigError, GatewayListenConfig, ManagementConfig, MembershipConfig, Source,
};

/// All settings of a standalone gateway.
#[derive(Debug, Clone)]
pub struct GatewayConfig {
    /// Name of the cluster.
    pub cluster_name: String,
    /// Addresses of brokers, `host:port`.
    pub contacts: Vec<String>,
    /// The protection of its connections to brokers.
    pub membership: MembershipConfig,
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
    /// Why it must not connect to brokers with these settings, if it must not.
    pub fn refusal(&self) -> Option<String> {
        let refusal = self.membership.refusal(Role::Gateway);
        refusal.filter(|_| self.checks.has_sign_in)
    }

    /// Reads and checks all settings.
    pub fn from_source(source: &Source) -> Result<GatewayConfig, ConfigError> {
        let source = &source.of_program("gateway")?;
        source.check_protection()?;
        let hosts = ["zeebe.gateway.network.host"];
        let documents = source.optional_text("zeebe.gateway.documents.directory")?;
        let mut clients = gateway_at(source, "zeebe.gateway", "zeebe.gateway.documents", &hosts)?;
        clients.documents = documents.map(Into::into);
        let has_sign_in = clients.authentication.is_some();
        let management = management(source, Some(&mut clients), has_sign_in)?;
        let tls = TlsConfig::from_source(source, &TlsKeys::of_zeebe("zeebe.gateway.cluster"))?;
        let membership = MembershipConfig::from_source(source, Role::Gateway, tls)?;
        Ok(GatewayConfig {
            memory: crate::flow_control::memory_budget(source)?,
            cluster_name: source.text("zeebe.gateway.cluster.clusterName")?,
            contacts: contacts(source, "zeebe.gateway.cluster.initialContactPoints")?,
            checks: ChecksConfig::from_source(
                source,
                "zeebe.gateway",
                Some(&clients),
                &management,
                Some(&membership),
            )?,
            membership,
            management,
            clients,
        })
    }
}
