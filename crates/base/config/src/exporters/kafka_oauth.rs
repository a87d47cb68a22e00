//! `OAUTHBEARER` in the Kafka exporter's `producer.config`, as the Java producer's own login
//! callback handler reads it.

use std::path::PathBuf;

use super::kafka_login::login;
use super::kafka_properties::Properties;
use crate::{ConfigError, Secret};

const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";

/// Where a token comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TokenSource {
    /// A file that another program renews.
    File(PathBuf),
    /// An identity provider, with the client credentials grant.
    Provider(TokenProvider),
}

/// An OAuth client of an identity provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenProvider {
    /// The token endpoint.
    pub url: Secret,
    /// The client's id.
    pub client_id: String,
    /// The client's secret.
    pub client_secret: Secret,
    /// The scope to ask for.
    pub scope: Option<String>,
    /// A PEM file with the authorities that sign its certificate; without it, the system's.
    pub truststore: Option<PathBuf>,
}

/// Takes the properties of `OAUTHBEARER`, and returns the token's source and the SASL extensions.
pub(super) fn token(
    properties: &mut Properties<'_>,
) -> Result<(TokenSource, Vec<(String, String)>), ConfigError> {
    const HANDLER: &str = "OAuthBearerLoginCallbackHandler, since Java classes cannot be loaded. Have another program write the token to a file, and name that in sasl.oauthbearer.token.endpoint.url";
    const URL: &str = "an https://, http:// or file: URL";
    const LOGIN: &str =
        r#"OAuthBearerLoginModule, followed by: required clientId="..." clientSecret="...";"#;
    properties.parse("sasl.login.callback.handler.class", HANDLER, |text| {
        (text.rsplit('.').next() == Some("OAuthBearerLoginCallbackHandler")).then_some(())
    })?;
    let url = properties.parse(ENDPOINT, URL, |text| {
        let schemes = ["https://", "http://", "file:/"];
        let is_known = schemes.iter().any(|scheme| text.starts_with(scheme));
        is_known.then(|| text.to_owned())
    })?;
    let url = url.ok_or_else(|| properties.error(&format!("set {ENDPOINT} to {URL}")))?;
    let options = properties.parse("sasl.jaas.config", LOGIN, |text| {
        login(text, &["OAuthBearerLoginModule"])
    })?;
    let mut options = options.unwrap_or_default();
    let source = if let Some(path) = url.strip_prefix("file:") {
        TokenSource::File(path.strip_prefix("//").unwrap_or(path).into())
    } else {
        // Kafka 4.1 has added a property for each of these options.
        let mut take = |option: &str, property: &str| {
            let value = properties.parse(property, "a text", |text| Some(text.to_owned()));
            value.map(|value| value.or(options.remove(option)))
        };
        let id = take("clientId", "sasl.oauthbearer.client.credentials.client.id")?;
        let secret = take(
            "clientSecret",
            "sasl.oauthbearer.client.credentials.client.secret",
        )?;
        let scope = take("scope", "sasl.oauthbearer.scope")?;
        let (client_id, secret) = (id.zip(secret))
            .ok_or_else(|| properties.error(&format!("set sasl.jaas.config to {LOGIN}")))?;
        let is_pem = options
            .get("ssl.truststore.type")
            .is_some_and(|it| it == "PEM");
        let truststore = is_pem.then(|| options.remove("ssl.truststore.location"));
        let truststore = truststore.flatten().map(PathBuf::from);
        options.retain(|name, _| truststore.is_none() || name != "ssl.truststore.type");
        TokenSource::Provider(TokenProvider {
            url: Secret::new(&url),
            client_id,
            client_secret: Secret::new(&secret),
            scope,
            truststore,
        })
    };
    let extension = |(name, value): (String, String)| {
        let name = name.strip_prefix("extension_")?;
        let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphabetic());
        is_name.then(|| (name.to_owned(), value))
    };
    let extensions: Option<_> = options.into_iter().map(extension).collect();
    let extensions = extensions.ok_or_else(|| {
        properties.error(
            "sasl.jaas.config has an option that would have no effect. It takes extension_NAME, and for an identity provider clientId, clientSecret, scope, and ssl.truststore.location with ssl.truststore.type=PEM",
        )
    })?;
    Ok((source, extensions))
}
