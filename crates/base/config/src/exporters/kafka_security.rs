//! TLS and SASL in the Kafka exporter's `producer.config`.
//!
//! **Invariant**: a security property that would have no effect is refused.

use std::path::PathBuf;

use super::kafka_login::login;
use super::kafka_oauth::{self, TokenSource};
use super::kafka_properties::Properties;
use crate::{ConfigError, Secret};

/// The PEM files for TLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KafkaTls {
    /// Trusted certificate authorities; without it, the system's.
    pub truststore: Option<PathBuf>,
    /// The client's certificate chain and its unencrypted key.
    pub keystore: Option<PathBuf>,
}

/// The credentials for SASL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KafkaSasl {
    /// A user and a password.
    Password {
        /// How they are presented.
        mechanism: SaslMechanism,
        /// The user's name.
        user: String,
        /// The user's password.
        password: Secret,
    },
    /// A token, with `OAUTHBEARER`.
    Token {
        /// Where each connection gets it.
        source: TokenSource,
        /// SASL extensions, such as Confluent Cloud's `logicalCluster`.
        extensions: Vec<(String, String)>,
    },
}

/// A value of `sasl.mechanism` that uses a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SaslMechanism {
    /// `PLAIN`
    Plain,
    /// `SCRAM-SHA-256`
    ScramSha256,
    /// `SCRAM-SHA-512`
    ScramSha512,
}

/// Takes the supported security properties.
pub(super) fn security(
    properties: &mut Properties<'_>,
) -> Result<(Option<KafkaTls>, Option<KafkaSasl>), ConfigError> {
    let expected = "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
    let protocol = properties.parse("security.protocol", expected, |text| {
        let protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
        let mut protocols = protocols.into_iter();
        protocols.find(|one| one.eq_ignore_ascii_case(text))
    })?;
    let protocol = protocol.unwrap_or("PLAINTEXT");
    let (has_tls, has_sasl) = (protocol.ends_with("SSL"), protocol.starts_with("SASL"));
    for (is_used, prefix) in [(has_tls, "ssl."), (has_sasl, "sasl.")] {
        if let Some(name) = properties.first_below(prefix).filter(|_| !is_used) {
            return Err(properties.error(&format!(
                "{name} has no effect while security.protocol is {protocol}. Change that, or remove it"
            )));
        }
    }
    Ok((
        has_tls.then(|| tls(properties)).transpose()?,
        has_sasl.then(|| sasl(properties)).transpose()?,
    ))
}

fn tls(properties: &mut Properties<'_>) -> Result<KafkaTls, ConfigError> {
    let name = "ssl.endpoint.identification.algorithm";
    properties.parse(name, "https: host names are always verified", |text| {
        text.eq_ignore_ascii_case("https").then_some(())
    })?;
    // Skep speaks both versions, as the Java producer does with these values.
    properties.parse("ssl.protocol", "TLS, TLSv1.2 or TLSv1.3", |text| {
        ["TLS", "TLSv1.2", "TLSv1.3"].contains(&text).then_some(())
    })?;
    let expected = "TLSv1.2,TLSv1.3: the server chooses between them";
    properties.parse("ssl.enabled.protocols", expected, |text| {
        let is_enabled = |version| text.split(',').any(|one| one.trim() == version);
        (is_enabled("TLSv1.2") && is_enabled("TLSv1.3")).then_some(())
    })?;
    Ok(KafkaTls {
        truststore: store(properties, "ssl.truststore")?,
        keystore: store(properties, "ssl.keystore")?,
    })
}

fn store(properties: &mut Properties<'_>, name: &str) -> Result<Option<PathBuf>, ConfigError> {
    const PEM: &str = "PEM. Convert a JKS or PKCS12 store with keytool or openssl";
    let kind = properties.parse(&format!("{name}.type"), PEM, |text| {
        text.eq_ignore_ascii_case("PEM").then_some(())
    })?;
    let path = properties.parse(&format!("{name}.location"), "a file", |text| {
        (!text.is_empty()).then(|| PathBuf::from(text))
    })?;
    match (kind, path) {
        (None, Some(_)) => Err(properties.error(&format!("{name}.type must be {PEM}"))),
        (Some(()), None) => Err(properties.error(&format!(
            "{name}.type needs a file in {name}.location; certificates and keys in the text are not supported"
        ))),
        (_, path) => Ok(path),
    }
}

fn sasl(properties: &mut Properties<'_>) -> Result<KafkaSasl, ConfigError> {
    const MECHANISMS: &str = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";
    const LOGIN: &str = r#"PlainLoginModule or ScramLoginModule, followed by: required username="..." password="...";"#;
    let mechanism = properties.parse("sasl.mechanism", MECHANISMS, |text| match text {
        "PLAIN" => Some(Some(SaslMechanism::Plain)),
        "SCRAM-SHA-256" => Some(Some(SaslMechanism::ScramSha256)),
        "SCRAM-SHA-512" => Some(Some(SaslMechanism::ScramSha512)),
        "OAUTHBEARER" => Some(None),
        _ => None,
    })?;
    let mechanism = mechanism
        .ok_or_else(|| properties.error(&format!("set sasl.mechanism to {MECHANISMS}")))?;
    let Some(mechanism) = mechanism else {
        let (source, extensions) = kafka_oauth::token(properties)?;
        return Ok(KafkaSasl::Token { source, extensions });
    };
    let sasl = properties.parse("sasl.jaas.config", LOGIN, |text| {
        let mut options = login(text, &["PlainLoginModule", "ScramLoginModule"])?;
        let sasl = KafkaSasl::Password {
            mechanism,
            user: options.remove("username")?,
            password: Secret::new(&options.remove("password")?),
        };
        options.is_empty().then_some(sasl)
    })?;
    sasl.ok_or_else(|| properties.error(&format!("set sasl.jaas.config to {LOGIN}")))
}
