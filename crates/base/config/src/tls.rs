//! TLS settings of a server.

use std::path::PathBuf;

use crate::names::{other_role, with_variable};
use crate::{ConfigError, Source};

/// Certificate files of a server or a node; all of them are PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsConfig {
    /// Its certificate, with intermediate certificates.
    pub certificate_chain: PathBuf,
    /// The certificate's private key.
    pub private_key: PathBuf,
    /// Authorities that must have signed the clients' certificates; `None` if clients need none.
    pub client_authorities: Option<PathBuf>,
}

/// The configuration keys for one server.
pub(crate) struct TlsKeys {
    enabled: String,
    certificate_chain: String,
    private_key: String,
    client_authorities: String,
    /// Spring's switch for client certificates. Its servers need no `enabled`.
    client_auth: Option<String>,
    /// Where the other role, broker or standalone gateway, has the same keys.
    other_role: Option<&'static str>,
}

impl TlsKeys {
    /// The keys of a gateway or a node, with Zeebe's names.
    pub(crate) fn of_zeebe(below: &str) -> TlsKeys {
        let key = |name: &str| format!("{below}.security.{name}");
        TlsKeys {
            enabled: key("enabled"),
            certificate_chain: key("certificateChainPath"),
            private_key: key("privateKeyPath"),
            client_authorities: key("clientAuthoritiesPath"),
            client_auth: None,
            other_role: other_role(below),
        }
    }

    /// The keys of an HTTP server, with Spring's names.
    pub(crate) fn of_http(below: &str) -> TlsKeys {
        let key = |name: &str| format!("{below}.ssl.{name}");
        TlsKeys {
            enabled: key("enabled"),
            certificate_chain: key("certificate"),
            private_key: key("certificatePrivateKey"),
            client_authorities: key("trustCertificate"),
            client_auth: Some(key("clientAuth")),
            other_role: None,
        }
    }

    /// The keys that are set and ask for TLS; none if it is explicitly switched off.
    fn asking(&self, source: &Source) -> Vec<&String> {
        if source.switch(&self.enabled) == Ok(Some(false)) {
            return Vec::new();
        }
        let keys = [
            &self.enabled,
            &self.certificate_chain,
            &self.private_key,
            &self.client_authorities,
        ];
        // A placeholder that only the other role can resolve counts as set.
        keys.into_iter()
            .filter(|key| source.is_explicit(key) != Ok(false))
            .collect()
    }

    /// The key that asks for client certificates without naming their authorities, if any.
    fn asking_for_mtls(&self, source: &Source) -> Result<Option<String>, ConfigError> {
        if let Some(key) = &self.client_auth {
            let value = source.text(key)?;
            return match value.trim().to_ascii_lowercase().as_str() {
                "" | "none" => Ok(None),
                "need" | "want" => Ok(Some(key.clone())),
                _ => Err(source.wrong(key, &value, "need, want or none")),
            };
        }
        let other = self.other_role.map(TlsKeys::of_zeebe);
        let other = other.filter(|other| other.asking(source).contains(&&other.client_authorities));
        Ok(other.map(|other| other.client_authorities))
    }
}

impl TlsConfig {
    /// Whether clients must present a certificate (mTLS).
    pub fn is_mutual(&self) -> bool {
        self.client_authorities.is_some()
    }

    /// Reads the settings of a server; `None` if it does not use TLS.
    pub(crate) fn from_source(
        source: &Source,
        keys: &TlsKeys,
    ) -> Result<Option<TlsConfig>, ConfigError> {
        let enabled = source.switch(&keys.enabled)?;
        if enabled == Some(false) {
            return Ok(None);
        }
        if !source.boolean(&keys.enabled)? {
            let other = keys.other_role.map(TlsKeys::of_zeebe);
            let mut asking = keys.asking(source);
            asking.extend(other.iter().flat_map(|other| other.asking(source)));
            return match asking.first() {
                None => Ok(None),
                Some(key) => Err(ConfigError::Incomplete(format!(
                    "{} is set, but this node would not use TLS: set {} to true. To run without TLS, set that variable to false.",
                    with_variable(key),
                    with_variable(&keys.enabled)
                ))),
            };
        }
        let client_authorities = path(source, &keys.client_authorities)?;
        if let (Some(key), None) = (keys.asking_for_mtls(source)?, &client_authorities) {
            return Err(ConfigError::Incomplete(format!(
                "{key} asks for client certificates, but this node would not check them: set {}.",
                with_variable(&keys.client_authorities)
            )));
        }
        match (
            path(source, &keys.certificate_chain)?,
            path(source, &keys.private_key)?,
        ) {
            (Some(certificate_chain), Some(private_key)) => Ok(Some(TlsConfig {
                certificate_chain,
                private_key,
                client_authorities,
            })),
            (None, None) if enabled.is_none() && client_authorities.is_none() => Ok(None),
            _ => Err(ConfigError::Incomplete(format!(
                "TLS needs both {} and {}: give PEM files, or set {} to false.",
                keys.certificate_chain, keys.private_key, keys.enabled
            ))),
        }
    }
}

/// A file, which may be written as a Spring resource: `file:/etc/tls.pem`.
fn path(source: &Source, key: &str) -> Result<Option<PathBuf>, ConfigError> {
    let Some(text) = source.optional_text(key)? else {
        return Ok(None);
    };
    if text.starts_with("classpath:") || text.contains("-----BEGIN") {
        return Err(source.wrong(
            key,
            "***",
            "the path of a PEM file, not its content or a classpath resource",
        ));
    }
    Ok(Some(text.strip_prefix("file:").unwrap_or(&text).into()))
}
