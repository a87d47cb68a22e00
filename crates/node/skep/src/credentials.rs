//! Credentials of the command line: user and password, a token, or a client id and secret, for
//! which an identity provider issues a token.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::{Method, header};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use crate::connection::{CredentialArguments, TlsArguments};
use crate::failure::{Code, Failure};
use crate::http::{Caller, Server};

/// The value of the `authorization` header; `None` without credentials.
pub async fn authorization(
    given: &CredentialArguments,
    tls: &TlsArguments,
) -> Result<Option<String>, Failure> {
    let usage = |text: &str| Failure::new(Code::Usage, text);
    match given {
        CredentialArguments {
            token: Some(token), ..
        } => Ok(Some(format!("Bearer {token}"))),
        CredentialArguments {
            client_id: Some(id),
            ..
        } => {
            let needed = "--client-id needs --client-secret and --authorization-server";
            let secret = given.client_secret.as_ref().ok_or_else(|| usage(needed))?;
            let server = given.authorization_server.as_ref();
            let server = server.ok_or_else(|| usage(needed))?;
            let token = fetch(given, id, secret, server, tls).await?;
            Ok(Some(format!("Bearer {token}")))
        }
        CredentialArguments {
            username: Some(name),
            ..
        } => {
            let password = given.password.as_ref();
            let password = password.ok_or_else(|| usage("--username needs a --password"))?;
            Ok(Some(basic(name, password)))
        }
        _ => Ok(None),
    }
}

/// The variable with the user name for the management API.
pub const OPERATOR_NAME: &str = "SKEP_MANAGEMENT_USERNAME";
/// The variable with that user's password.
pub const OPERATOR_PASSWORD: &str = "SKEP_MANAGEMENT_PASSWORD";
/// The variable with a token instead of both.
pub const OPERATOR_TOKEN: &str = "SKEP_MANAGEMENT_TOKEN";

/// The `authorization` header for the management API. A client's credentials are never sent there,
/// since that port has its own users and may lack the gateway's TLS.
pub fn of_operator() -> Result<Option<String>, Failure> {
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    match (variable(OPERATOR_NAME), variable(OPERATOR_PASSWORD)) {
        (Some(name), Some(password)) => Ok(Some(basic(&name, &password))),
        (None, None) => Ok(variable(OPERATOR_TOKEN).map(|token| format!("Bearer {token}"))),
        _ => Err(Failure::new(
            Code::Usage,
            format!("set both {OPERATOR_NAME} and {OPERATOR_PASSWORD}, or neither"),
        )),
    }
}

fn basic(name: &str, password: &str) -> String {
    format!(
        "Basic {}",
        BASE64_STANDARD.encode(format!("{name}:{password}"))
    )
}

/// Requests a token from an identity provider (RFC 6749, client credentials).
async fn fetch(
    given: &CredentialArguments,
    id: &str,
    secret: &str,
    server: &str,
    tls: &TlsArguments,
) -> Result<String, Failure> {
    let mut form = vec![
        ("grant_type", "client_credentials"),
        ("client_id", id),
        ("client_secret", secret),
    ];
    form.extend(
        given
            .audience
            .as_deref()
            .map(|audience| ("audience", audience)),
    );
    form.extend(given.scope.as_deref().map(|scope| ("scope", scope)));
    let form = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(form)
        .finish();
    let provider = Server {
        name: "identity provider",
        option: "--authorization-server",
        example: "https://idp.example.org/token",
    };
    let caller = Caller::new(server, provider, tls)?;
    let kind = "application/x-www-form-urlencoded";
    let body = Some((kind, form));
    let (status, body) = caller.call(Method::POST, "", body).await?;
    let token = serde_json::from_slice::<Value>(&body).ok();
    let token = token.and_then(|answer| Some(answer.get("access_token")?.as_str()?.to_owned()));
    match token {
        Some(token) if status.is_success() => Ok(token),
        // The response may contain the credentials that were sent, so it is not shown.
        _ => Err(Failure::new(
            Code::Refused,
            format!(
                "the identity provider at {server} did not issue a token: it answered {status}"
            ),
        )),
    }
}

/// Encodes a segment of a path.
pub fn segment(value: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'*');
    utf8_percent_encode(value, RESERVED).to_string()
}

/// Adds the credentials to every call.
#[derive(Clone)]
pub struct Authorize(Option<tonic::metadata::AsciiMetadataValue>);

impl Authorize {
    /// With this value of the `authorization` header.
    pub fn new(authorization: Option<&str>) -> Result<Authorize, Failure> {
        let value = authorization.map(|text| {
            let mut value = tonic::metadata::AsciiMetadataValue::try_from(text)?;
            value.set_sensitive(true);
            Ok(value)
        });
        let value: Result<_, tonic::metadata::errors::InvalidMetadataValue> = value.transpose();
        let wrong = |_| Failure::new(Code::Usage, "the token contains invalid characters");
        value.map(Authorize).map_err(wrong)
    }
}

impl tonic::service::Interceptor for Authorize {
    fn call(
        &mut self,
        mut request: tonic::Request<()>,
    ) -> Result<tonic::Request<()>, tonic::Status> {
        if let Some(value) = &self.0 {
            let name = header::AUTHORIZATION.as_str();
            request.metadata_mut().insert(name, value.clone());
        }
        Ok(request)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    fn given(set: impl FnOnce(&mut CredentialArguments)) -> CredentialArguments {
        let mut arguments = CredentialArguments::default();
        set(&mut arguments);
        arguments
    }

    async fn header_of(given: &CredentialArguments) -> Result<Option<String>, Failure> {
        authorization(given, &TlsArguments::default()).await
    }

    #[tokio::test]
    async fn credentials_are_sent_as_basic_or_bearer_headers() {
        let basic = given(|it| {
            it.username = Some("demo".to_owned());
            it.password = Some("sesame".to_owned());
        });
        let header = header_of(&basic).await.ok().unwrap();
        assert_eq!(header.as_deref(), Some("Basic ZGVtbzpzZXNhbWU="));
        let token = given(|it| it.token = Some("abc".to_owned()));
        let header = header_of(&token).await.ok().unwrap();
        assert_eq!(header.as_deref(), Some("Bearer abc"));
        assert!(header_of(&given(|_| ())).await.ok().unwrap().is_none());
        let half = given(|it| it.username = Some("demo".to_owned()));
        assert!(header_of(&half).await.is_err());
    }

    /// Answers one request and returns it.
    async fn provider(status: &str, answer: &str) -> (String, tokio::task::JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}/token", listener.local_addr().unwrap());
        let length = answer.len();
        let answer = format!("HTTP/1.1 {status}\r\ncontent-length: {length}\r\n\r\n{answer}");
        let served = tokio::spawn(async move {
            let (mut connection, _) = listener.accept().await.unwrap();
            let mut request = Vec::new();
            while !request.ends_with(b"scope=a+b") {
                assert!(connection.read_buf(&mut request).await.unwrap() > 0);
            }
            connection.write_all(answer.as_bytes()).await.unwrap();
            String::from_utf8(request).unwrap()
        });
        (address, served)
    }

    #[tokio::test]
    async fn a_token_is_fetched_for_client_id_and_secret() {
        for (status, answer, expected) in [
            ("200 OK", r#"{"access_token": "xyz"}"#, Some("Bearer xyz")),
            ("401 Unauthorized", r#"{"error": "s&cret"}"#, None),
        ] {
            let (address, served) = provider(status, answer).await;
            let client = given(|it| {
                it.client_id = Some("me".to_owned());
                it.client_secret = Some("s&cret".to_owned());
                it.audience = Some("zeebe-api".to_owned());
                it.scope = Some("a b".to_owned());
                it.authorization_server = Some(address);
            });
            let header = header_of(&client).await;
            let request = served.await.unwrap();
            assert!(request.starts_with("POST /token "), "{request}");
            let form = "grant_type=client_credentials&client_id=me&client_secret=s%26cret&audience=zeebe-api&scope=a+b";
            assert!(request.ends_with(form), "{request}");
            match expected {
                Some(expected) => assert_eq!(header.ok().unwrap().as_deref(), Some(expected)),
                None => assert!(!format!("{:?}", header.err()).contains("s&cret")),
            }
        }
    }
}
