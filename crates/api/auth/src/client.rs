//! The cluster as an OAuth client: the provider's endpoints, and the requests to them.
//!
//! **Absent on purpose**: sessions, and the checking of tokens.

use std::fmt;
use std::time::{Duration, Instant};

use antidote::Mutex;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use tokio::time::timeout;
use tracing::warn;

use crate::SignInError;
use crate::fetch::{Documents, FetchError};
use crate::limits::SIGN_OUT_WAIT;

/// How long the provider's description is used.
const DESCRIPTION_TIME: Duration = Duration::from_secs(300);

/// As whom the cluster is known to the provider.
#[derive(Clone, Default)]
pub struct ClientOptions {
    /// The client's id.
    pub id: String,
    /// The client's secret, unless it is a public client.
    pub secret: Option<String>,
    /// What to ask for; it contains `openid`.
    pub scope: String,
    /// Where the provider sends people back to.
    pub redirect: String,
    /// Further parameters of the authorization request, such as `audience`.
    pub parameters: Vec<(String, String)>,
    /// Overrides the discovered authorization endpoint.
    pub authorization_endpoint: Option<String>,
    /// Overrides the discovered token endpoint.
    pub token_endpoint: Option<String>,
    /// Whether the secret is sent in the form instead of a header; `None` to discover it.
    pub posts_secret: Option<bool>,
    /// The required signature algorithm of ID tokens.
    pub id_token_algorithm: Option<String>,
    /// Whether sessions use the ID token instead of the access token.
    pub prefers_id_token: bool,
    /// Whether the first sign-in after a sign-out asks for credentials.
    pub reauthenticates: bool,
    /// How the provider's session is ended; `None` if it is kept.
    pub logout: Option<LogoutOptions>,
}

/// Logout at the identity provider.
#[derive(Debug, Clone)]
pub struct LogoutOptions {
    /// Overrides the discovered logout endpoint.
    pub endpoint: Option<String>,
    /// Where the provider redirects the browser afterwards.
    pub redirect: Option<String>,
}

impl fmt::Debug for ClientOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id)
    }
}

/// The provider's description.
#[derive(Clone, Default, Deserialize)]
struct Endpoints {
    authorization_endpoint: String,
    token_endpoint: String,
    end_session_endpoint: Option<String>,
    #[serde(default)]
    token_endpoint_auth_methods_supported: Vec<String>,
}

/// The answer of the token endpoint.
#[derive(Deserialize)]
pub(crate) struct Tokens {
    pub access_token: String,
    pub id_token: Option<String>,
    pub refresh_token: Option<String>,
}

/// Makes requests to the provider.
pub(crate) struct Client {
    pub options: ClientOptions,
    description: String,
    documents: Documents,
    known: Mutex<Option<(Instant, Endpoints)>>,
}

impl Client {
    pub fn new(options: ClientOptions, issuer: &str) -> Client {
        let issuer = issuer.trim_end_matches('/');
        Client {
            options,
            description: format!("{issuer}/.well-known/openid-configuration"),
            documents: Documents::new(),
            known: Mutex::default(),
        }
    }

    async fn discover(&self) -> Result<Endpoints, SignInError> {
        let known = || self.known.lock();
        if let Some((read, endpoints)) = &*known()
            && read.elapsed() < DESCRIPTION_TIME
        {
            return Ok(endpoints.clone());
        }
        let read = self.documents.get::<Endpoints>(&self.description).await;
        let endpoints = read.map_err(|error| {
            warn!(address = self.description, %error, "the identity provider's description cannot be read");
            SignInError::Unavailable
        })?;
        *known() = Some((Instant::now(), endpoints.clone()));
        Ok(endpoints)
    }

    /// The address of the provider's sign-in page, with the fields of one attempt.
    pub async fn authorization_url(
        &self,
        attempt: &[(&str, &str)],
        has_signed_out: bool,
    ) -> Result<String, SignInError> {
        let options = &self.options;
        let mut fields = vec![
            ("response_type", "code"),
            ("client_id", &options.id),
            ("redirect_uri", &options.redirect),
            ("scope", &options.scope),
        ];
        fields.extend(attempt);
        fields.extend(self.parameters());
        if has_signed_out && options.reauthenticates {
            // Both mean the same, and not every provider accepts two values of `prompt`.
            let demand = match self.parameters().any(|(name, _)| name == "prompt") {
                true => ("max_age", "0"),
                false => ("prompt", "login"),
            };
            fields.retain(|field| field.0 != demand.0);
            fields.push(demand);
        }
        let endpoint = match options.authorization_endpoint.clone() {
            Some(endpoint) => endpoint,
            None => self.discover().await?.authorization_endpoint,
        };
        Ok(with_query(&endpoint, &fields))
    }

    /// The address that ends the provider's session (OpenID Connect RP-Initiated Logout 1.0).
    pub async fn logout_url(&self, id_token: Option<&str>) -> Option<String> {
        let logout = self.options.logout.as_ref()?;
        let endpoint = match logout.endpoint.clone() {
            None if let Ok(Ok(found)) = timeout(SIGN_OUT_WAIT, self.discover()).await => {
                found.end_session_endpoint
            }
            configured => configured,
        };
        let Some(endpoint) = endpoint else {
            warn!(
                "a sign-out has not ended the session at the identity provider, whose logout endpoint is unknown: set camunda.security.authentication.oidc.endSessionEndpointUri"
            );
            return None;
        };
        let mut fields = vec![("client_id", &*self.options.id)];
        fields.extend(id_token.map(|token| ("id_token_hint", token)));
        fields.extend(
            logout
                .redirect
                .as_deref()
                .map(|to| ("post_logout_redirect_uri", to)),
        );
        Some(with_query(&endpoint, &fields))
    }

    /// Exchanges an authorization code.
    pub async fn redeem(&self, code: &str, verifier: &str) -> Result<Tokens, SignInError> {
        let fields = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &self.options.redirect),
            ("code_verifier", verifier),
        ];
        self.tokens(&fields, &[]).await
    }

    /// Exchanges a refresh token. Entra ID needs the scope, while a provider that has granted only
    /// part of it refuses it (RFC 6749, section 6).
    pub async fn renew(&self, refresh_token: &str) -> Result<Tokens, SignInError> {
        let fields = [
            ("grant_type", "refresh_token"),
            ("refresh_token", refresh_token),
        ];
        self.tokens(&fields, &[("scope", &self.options.scope)])
            .await
    }

    /// Requests tokens, and again without the `optional` fields if the provider objects.
    async fn tokens(
        &self,
        required: &[(&str, &str)],
        optional: &[(&str, &str)],
    ) -> Result<Tokens, SignInError> {
        let endpoints = match self.options.token_endpoint.clone() {
            Some(token_endpoint) => Endpoints {
                token_endpoint,
                ..Endpoints::default()
            },
            None => self.discover().await?,
        };
        let answer = match self.post(&endpoints, &[required, optional].concat()).await {
            Err(FetchError::Parameters(_)) if !optional.is_empty() => {
                self.post(&endpoints, required).await
            }
            answer => answer,
        };
        answer.map_err(|error| {
            warn!(address = %endpoints.token_endpoint, %error, "the identity provider has issued no token for a session");
            SignInError::Refused
        })
    }

    async fn post(
        &self,
        endpoints: &Endpoints,
        fields: &[(&str, &str)],
    ) -> Result<Tokens, FetchError> {
        let methods = &endpoints.token_endpoint_auth_methods_supported;
        let has = |name: &str| methods.iter().any(|method| method == name);
        let needs_form = has("client_secret_post") && !has("client_secret_basic");
        let in_form = self.options.posts_secret.unwrap_or(needs_form);
        let id = &self.options.id;
        let mut fields = fields.to_vec();
        // RFC 8707 has this parameter in both requests.
        fields.extend(self.parameters().filter(|(name, _)| *name == "resource"));
        let mut authorization = None;
        match &self.options.secret {
            Some(secret) if !in_form => {
                let both = format!("{}:{}", escaped(id), escaped(secret));
                authorization = Some(format!("Basic {}", BASE64_STANDARD.encode(both)));
            }
            Some(secret) => fields.extend([("client_id", &**id), ("client_secret", secret)]),
            None => fields.push(("client_id", id)),
        }
        self.documents
            .post(&endpoints.token_endpoint, authorization, form(&fields))
            .await
    }

    fn parameters(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options
            .parameters
            .iter()
            .map(|(name, value)| (&**name, &**value))
    }
}

fn with_query(endpoint: &str, fields: &[(&str, &str)]) -> String {
    let separator = if endpoint.contains('?') { '&' } else { '?' };
    format!("{endpoint}{separator}{}", form(fields))
}

/// Names and values as a form has them.
fn form(fields: &[(&str, &str)]) -> String {
    let field = |(name, value): &(&str, &str)| format!("{}={}", escaped(name), escaped(value));
    fields.iter().map(field).collect::<Vec<_>>().join("&")
}

fn escaped(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}
