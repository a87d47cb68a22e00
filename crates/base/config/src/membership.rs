//! How nodes prove to each other that they belong to the cluster.
//!
//! Brokers and standalone gateways read the keys of both roles, their own first.

use crate::names::with_variable;
use crate::{ConfigError, Secret, Source, TlsConfig};

pub(crate) const SECRET: [&str; 2] = [
    "zeebe.broker.cluster.secret",
    "zeebe.gateway.cluster.secret",
];
const TRUST: [&str; 2] = [
    "zeebe.broker.cluster.trustNetwork",
    "zeebe.gateway.cluster.trustNetwork",
];

/// A recorded handshake permits an offline search for a short secret.
const SECRET_BYTES_MIN: usize = 16;
/// A rotation needs two.
const SECRETS_MAX: usize = 2;

/// The kind of a node; an index into the pairs of keys.
#[derive(Clone, Copy)]
pub(crate) enum Role {
    Broker,
    Gateway,
}

/// The protection of a node's connections to other nodes.
#[derive(Debug, Clone)]
pub struct MembershipConfig {
    /// Its certificate for connections in both directions; `None` if nodes do not use TLS.
    pub tls: Option<TlsConfig>,
    /// The shared secrets, of which a peer must know one.
    pub secrets: Vec<Secret>,
    /// Whether the operator accepts peers that have no secret.
    pub trusts_network: bool,
}

impl MembershipConfig {
    pub(crate) fn from_source(
        source: &Source,
        role: Role,
        tls: Option<TlsConfig>,
    ) -> Result<MembershipConfig, ConfigError> {
        let effective = |keys: [&'static str; 2]| -> Result<&str, ConfigError> {
            let (own, other) = (keys[role as usize], keys[1 - role as usize]);
            let is_inherited = !source.is_explicit(own)? && source.is_explicit(other)?;
            Ok(if is_inherited { other } else { own })
        };
        let key = effective(SECRET)?;
        let secrets = source.list(key)?;
        if secrets.len() > SECRETS_MAX
            || secrets.iter().any(|it| it.len() < SECRET_BYTES_MIN)
            || secrets.is_empty() && source.given(key)?.is_some()
        {
            let expected = format!(
                "a secret of at least {SECRET_BYTES_MIN} characters, such as the output of 'openssl rand -hex 32', or two separated by a comma"
            );
            return Err(source.wrong(key, "***", &expected));
        }
        Ok(MembershipConfig {
            tls,
            secrets: secrets.iter().map(|it| Secret::new(it)).collect(),
            trusts_network: source.boolean(effective(TRUST)?)?,
        })
    }

    /// Whether peers need a certificate or a secret, or the operator has waived that.
    pub(crate) fn is_decided(&self) -> bool {
        self.has_mtls() || !self.secrets.is_empty() || self.trusts_network
    }

    /// Whether there is a secret, but anybody can connect without it.
    pub fn is_secret_optional(&self) -> bool {
        !self.secrets.is_empty() && self.trusts_network && !self.has_mtls()
    }

    fn has_mtls(&self) -> bool {
        self.tls.as_ref().is_some_and(TlsConfig::is_mutual)
    }

    /// Why a node with sign-in must not connect to others, if it must not.
    pub(crate) fn refusal(&self, role: Role) -> Option<String> {
        (!self.is_decided()).then(|| {
            format!(
                "Clients must sign in, but any host could join the cluster at the internal port and bypass that. Set {} to the same output of 'openssl rand -hex 32' on all brokers and gateways, or enable mTLS between them. While some nodes run without the secret, as in a rolling upgrade, or if a firewall protects the port, set {} to true.",
                with_variable(SECRET[role as usize]),
                with_variable(TRUST[role as usize])
            )
        })
    }
}
