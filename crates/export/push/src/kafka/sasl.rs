//! The credentials of a connection.
//!
//! **Invariants**
//! - Each connection gets a new token, so none is used to sign in after its expiry.
//! - No error shows a secret, a token, or the identity provider's response.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use http::Request;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use rskafka::client::{Credentials, OauthBearerCredentials, SaslConfig};
use rskafka::messenger::SaslError;
use rskafka::protocol::error::Error as Code;
use skep_config::{KafkaSasl, SaslMechanism, TokenProvider, TokenSource};
use skep_http_client::{
    Client, ClientIdentity, Connector, Protocol, Proxies, ProxyUse, Tls, causes,
};

use crate::kafka::connection::innermost;
use crate::kafka::limits::TOKEN_BYTES_MAX;

const CHECK_SOURCE: &str =
    "Check sasl.oauthbearer.token.endpoint.url and sasl.jaas.config in producer.config";

/// The credentials for a new connection. `limit` is the time for a request for a token.
pub(super) async fn credentials(sasl: &KafkaSasl, limit: Duration) -> Result<SaslConfig, String> {
    match sasl {
        KafkaSasl::Password {
            mechanism,
            user,
            password,
        } => {
            let credentials = Credentials::new(user.clone(), password.reveal().to_owned());
            Ok(match mechanism {
                SaslMechanism::Plain => SaslConfig::Plain(credentials),
                SaslMechanism::ScramSha256 => SaslConfig::ScramSha256(credentials),
                SaslMechanism::ScramSha512 => SaslConfig::ScramSha512(credentials),
            })
        }
        KafkaSasl::Token { source, extensions } => {
            let token = token(source, limit).await;
            let token = token.map_err(|reason| format!("no token: {reason}. {CHECK_SOURCE}"))?;
            Ok(SaslConfig::Oauthbearer(OauthBearerCredentials {
                callback: Arc::new(move || Box::pin(std::future::ready(Ok(token.clone())))),
                authz_id: None,
                bearer_kvs: extensions.clone(),
            }))
        }
    }
}

/// Why the server has not accepted the credentials.
pub(super) fn refusal(sasl: &KafkaSasl, error: &SaslError) -> String {
    match (error, sasl) {
        (SaslError::ApiError(Code::SaslAuthenticationFailed), KafkaSasl::Password { user, .. }) => {
            format!(
                "it refuses the user '{user}' or the password. Check sasl.jaas.config in producer.config"
            )
        }
        // The server's first answer to a wrong token is a challenge.
        (
            SaslError::ApiError(Code::SaslAuthenticationFailed) | SaslError::SaslSessionError(_),
            KafkaSasl::Token { .. },
        ) => {
            format!("it refuses the token, and its log has the reason. {CHECK_SOURCE}")
        }
        _ => format!(
            "SASL has failed: {}. Check security.protocol and sasl.mechanism in producer.config",
            innermost(error)
        ),
    }
}

async fn token(source: &TokenSource, limit: Duration) -> Result<String, String> {
    let token = match source {
        TokenSource::File(path) => read(path).map_err(|it| format!("{}: {it}", path.display()))?,
        TokenSource::Provider(provider) => request(provider, limit).await?,
    };
    let token = token.trim();
    let is_token = token.len() < TOKEN_BYTES_MAX && token.chars().all(|c| c.is_ascii_graphic());
    match is_token && !token.is_empty() {
        true => Ok(token.to_owned()),
        false => Err("its source gives a text that is empty or is not a token".to_owned()),
    }
}

fn read(path: &Path) -> std::io::Result<String> {
    let (mut file, mut text) = (
        File::open(path)?.take(TOKEN_BYTES_MAX as u64),
        String::new(),
    );
    file.read_to_string(&mut text).map(|_| text)
}

/// The client credentials grant of RFC 6749.
async fn request(provider: &TokenProvider, limit: Duration) -> Result<String, String> {
    let url = provider.url.reveal();
    let tls = url
        .starts_with("https:")
        .then(|| match provider.truststore.clone() {
            None => Tls::of_public_servers(Protocol::Http1),
            authorities => {
                let own = None;
                Tls::of_client(&ClientIdentity { authorities, own }, Protocol::Http1)
            }
        });
    let tls = tls.transpose().map_err(|error| causes(&error))?;
    let connector = Connector::new(tls, Proxies::from_env(ProxyUse::Https), limit);
    let mut form = form_urlencoded::Serializer::new(String::new());
    form.append_pair("grant_type", "client_credentials");
    form.extend_pairs(provider.scope.iter().map(|scope| ("scope", scope)));
    // Like the Java producer, this does not encode the id and the secret as parts of a form.
    let client = format!("{}:{}", provider.client_id, provider.client_secret.reveal());
    let request = Request::post(url)
        .header(
            AUTHORIZATION,
            format!("Basic {}", BASE64_STANDARD.encode(client)),
        )
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .header(ACCEPT, "application/json")
        .body(Bytes::from(form.finish()));
    let request = request.map_err(|_| "the identity provider's URL is invalid")?;
    let response = Client::new(connector, limit)
        .fetch(request, TOKEN_BYTES_MAX)
        .await;
    let response = response.map_err(|it| format!("the identity provider: {}", causes(&it)))?;
    let body: serde_json::Value = serde_json::from_slice(response.body()).unwrap_or_default();
    match body["access_token"].as_str() {
        Some(token) if response.status().is_success() => Ok(token.to_owned()),
        _ => Err(format!(
            "the identity provider answers {} without one for the client '{}'",
            response.status(),
            provider.client_id
        )),
    }
}
