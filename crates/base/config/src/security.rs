//! What a gateway checks besides credentials: authorizations and tenants.
//!
//! **Invariant**: Zeebe's authentication mode switches no authorizations on; Camunda's settings do.

use std::net::IpAddr;

use ipnet::IpNet;
use skep_identity::{Checks, External, Initialization, Kind};
use skep_protocol::access::IdSet;

use crate::authentication::{AUTHORIZATIONS, METHOD, TENANT_CHECKS, checks};
use crate::names::with_variable;
use crate::oidc::{GROUPS_CLAIM, REQUIRED_CLAIMS};
use crate::{AuthenticationConfig, ConfigError, Source, initialization};

const RATE_LIMIT: &str = "camunda.security.multiTenancy.rateLimit";

/// Access control of a gateway.
#[derive(Debug, Clone)]
pub struct SecurityConfig {
    /// Which checks are on.
    pub checks: Checks,
    /// The entities to create at the start.
    pub initialization: Initialization,
    /// Whether tenants can be managed over the REST API.
    pub tenants_api: bool,
    /// Requests per second of each tenant at this gateway; 0 for no limit.
    pub tenant_rate_limit: u32,
    /// Reverse proxies that name their clients in `X-Forwarded-For`.
    pub trusted_proxies: Vec<IpNet>,
}

impl SecurityConfig {
    /// Reads the settings of the gateway whose keys are below `below`.
    pub(crate) fn from_source(
        source: &Source,
        below: &str,
        authentication: Option<&AuthenticationConfig>,
    ) -> Result<SecurityConfig, ConfigError> {
        let config = SecurityConfig {
            checks: checks(source, below)?,
            initialization: Initialization {
                external: external(source, authentication)?,
                ..initialization::read(source)?
            },
            tenants_api: source.boolean("camunda.security.multiTenancy.apiEnabled")?,
            tenant_rate_limit: source.number(RATE_LIMIT, 0, 1_000_000_000)? as u32,
            trusted_proxies: trusted_proxies(source)?,
        };
        let invalid = || {
            config
                .initialization
                .validate()
                .err()
                .map(|error| error.to_string())
        };
        match config
            .contradiction(source, authentication)?
            .or_else(invalid)
        {
            Some(text) => Err(ConfigError::Incomplete(text)),
            None => Ok(config),
        }
    }

    fn contradiction(
        &self,
        source: &Source,
        authentication: Option<&AuthenticationConfig>,
    ) -> Result<Option<String>, ConfigError> {
        use AuthenticationConfig::{Basic, Oidc};
        let initial = &self.initialization;
        let has = |kind| initial.entries.iter().any(|entry| entry.kind() == kind);
        let is_initial = |name: &str| initial.users.iter().any(|user| user.username == name);
        Ok(Some(match authentication {
            _ if self.tenant_rate_limit > 0 && !self.checks.tenants => format!(
                "{RATE_LIMIT} limits nothing without tenants: set {} to true.",
                with_variable(TENANT_CHECKS)
            ),
            Some(Basic(users)) if let Some(user) = users.iter().find(|it| is_initial(&it.name)) => {
                format!(
                    "The user '{}' is in security.authentication.basic.users and in camunda.security.initialization.users: remove one of them.",
                    user.name
                )
            }
            Some(Basic(_)) if source.is_chosen(REQUIRED_CLAIMS)? => format!(
                "{} restricts nothing, since the authentication method is basic: remove it, or use oidc.",
                with_variable(REQUIRED_CLAIMS)
            ),
            Some(Oidc(_)) if !initial.users.is_empty() => {
                "With OIDC, users come from the identity provider: remove camunda.security.initialization.users, and give them roles with camunda.security.initialization.defaultRoles.".to_owned()
            }
            Some(Oidc(oidc)) if oidc.groups_claim.is_some() && has(Kind::Group) => format!(
                "With {}, groups come from tokens: remove it or camunda.security.initialization.groups.",
                with_variable(GROUPS_CLAIM)
            ),
            Some(_) if !self.checks.authorizations
                && !source.is_explicit(AUTHORIZATIONS)?
                && (has(Kind::Role) || has(Kind::Authorization)) => format!(
                "camunda.security.initialization has roles or authorizations, but with Zeebe's security.authentication.mode every client may do everything: set {} to true to enforce them, or to false to only store them.",
                with_variable(AUTHORIZATIONS)
            ),
            _ => return Ok(None),
        }))
    }
}

fn external(
    source: &Source,
    authentication: Option<&AuthenticationConfig>,
) -> Result<External, ConfigError> {
    let users = match authentication {
        Some(AuthenticationConfig::Basic(users)) => {
            IdSet::Only(users.iter().map(|user| user.name.clone()).collect())
        }
        None if !source.text(METHOD)?.trim().eq_ignore_ascii_case("oidc") => IdSet::NONE,
        Some(AuthenticationConfig::Oidc(_)) | None => IdSet::All,
    };
    let groups = users == IdSet::All && source.is_chosen(GROUPS_CLAIM)?;
    Ok(External { users, groups })
}

pub(crate) fn trusted_proxies(source: &Source) -> Result<Vec<IpNet>, ConfigError> {
    let key = "server.trustedProxies";
    let network = |text: &String| {
        let single = || text.parse::<IpAddr>().ok().map(IpNet::from);
        let expected = "IP addresses or networks, such as 10.0.0.5 or 10.1.0.0/16; with /0 every client could choose its own address";
        let network = text.parse().ok().or_else(single);
        let network = network.filter(|network| network.prefix_len() > 0);
        network.ok_or_else(|| source.wrong(key, text, expected))
    };
    source.list(key)?.iter().map(network).collect()
}
