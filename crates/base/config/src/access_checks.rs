//! Which access checks the settings of a node enable, and which they disable explicitly.

use skep_protocol::values::check;

use crate::authentication::{
    AUTHORIZATIONS, MANAGEMENT_MODE, METHOD, TENANT_CHECKS, broker_checks, has_sign_in,
    is_explicitly_open, management_mode,
};
use crate::names::with_variable;
use crate::{
    ConfigError, GatewayListenConfig, ManagementConfig, ManagementMode, MembershipConfig, Source,
    TlsConfig,
};

/// Each check with its key, and the values that enable and disable it.
const SETTINGS: [(u8, &str, &str, &str); 4] = [
    (check::AUTHENTICATION, METHOD, "basic or oidc", "none"),
    (check::AUTHORIZATIONS, AUTHORIZATIONS, "true", "false"),
    (check::TENANTS, TENANT_CHECKS, "true", "false"),
    (
        check::OPERATORS,
        MANAGEMENT_MODE,
        "BASIC (or client certificates)",
        "PERMISSIONS or NONE",
    ),
];

/// The access checks of a node, as [`check`] bits. A check in neither set has no setting.
#[derive(Debug, Clone, Copy, Default)]
pub struct ChecksConfig {
    /// The checks that are on.
    pub enabled: u8,
    /// The checks that a setting turns off.
    pub disabled: u8,
    /// Whether the node has a gateway.
    pub serves_clients: bool,
    /// Whether its settings ask for sign-in, even if it has no gateway.
    pub has_sign_in: bool,
    /// Whether it has a cluster secret that its peers do not need.
    pub is_secret_optional: bool,
    /// The operator's choice for the management API.
    pub management: Option<ManagementMode>,
}

impl ChecksConfig {
    /// Reads the settings of the node whose gateway has its keys below `below`.
    pub(crate) fn from_source(
        source: &Source,
        below: &str,
        clients: Option<&GatewayListenConfig>,
        management: &ManagementConfig,
        membership: Option<&MembershipConfig>,
    ) -> Result<ChecksConfig, ConfigError> {
        let checks = clients.map_or_else(|| broker_checks(source), |it| Ok(it.security.checks))?;
        let mode = management_mode(source)?;
        if mode == Some(ManagementMode::Permissions) && !checks.authorizations {
            return Err(ConfigError::Incomplete(format!(
                "{MANAGEMENT_MODE} is PERMISSIONS, but authorizations are off: set {} to true, or use BASIC.",
                with_variable(AUTHORIZATIONS)
            )));
        }
        let is_mutual = |tls: Option<&TlsConfig>| tls.is_some_and(TlsConfig::is_mutual);
        let has_mtls = is_mutual(management.tls.as_ref())
            && management.also.iter().all(|it| is_mutual(it.tls.as_ref()));
        let bits = |bits, applies| if applies { bits } else { 0 };
        let enabled = bits(check::AUTHORIZATIONS, checks.authorizations)
            | bits(check::TENANTS, checks.tenants)
            | bits(
                check::AUTHENTICATION,
                clients.is_some_and(|it| it.authentication.is_some()),
            )
            | bits(
                check::OPERATORS,
                management.authentication.is_some() || has_mtls,
            );
        let chosen = bits(check::OF_CLIENTS, is_explicitly_open(source, below))
            | bits(check::AUTHORIZATIONS, source.is_explicit(AUTHORIZATIONS)?)
            | bits(check::TENANTS, source.is_explicit(TENANT_CHECKS)?)
            | bits(check::OPERATORS, mode.is_some());
        Ok(ChecksConfig {
            enabled,
            disabled: chosen & !enabled,
            serves_clients: clients.is_some(),
            has_sign_in: has_sign_in(source, below),
            is_secret_optional: membership.is_some_and(MembershipConfig::is_secret_optional),
            management: mode,
        })
    }

    /// The required checks that this node would drop only because their settings are absent.
    pub fn missing(&self, required: u8) -> u8 {
        let of_clients = if self.serves_clients {
            check::OF_CLIENTS
        } else {
            0
        };
        required & (of_clients | check::OPERATORS) & !(self.enabled | self.disabled)
    }

    /// Why this node must not serve data that requires these checks, if it must not.
    pub fn refusal(&self, required: u8) -> Option<String> {
        let missing = self.missing(required);
        let (on, off): (Vec<_>, Vec<_>) = SETTINGS
            .iter()
            .filter(|(bit, ..)| missing & bit != 0)
            .map(|(_, key, on, off)| {
                let variable = key.replace('.', "_").to_uppercase();
                (format!("{key}={on}"), format!("{variable}={off}"))
            })
            .unzip();
        (missing != 0).then(|| format!(
            "This node lacks access checks that protect the cluster's data or its backup store, and would expose them. Set {}. To run without these checks, set {}",
            on.join(", "),
            off.join(", ")
        ))
    }
}
