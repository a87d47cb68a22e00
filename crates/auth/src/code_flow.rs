//! Lets people sign in with a browser at the identity provider: the authorization code flow with
//! PKCE (OpenID Connect Core 1.0, section 3.1; RFC 7636).
//!
//! Invariants:
//! - Only the browser that began can end it: what it has to bring back is in a cookie of its own.
//! - Several requests with the same expired token renew it once, even if the first of them is
//!   cancelled, since a provider can take the second attempt for theft.
//! - A session that is too large for a proxy keeps only its refresh token in the cookie. Each gateway
//!   gets an access token with it, and caches that.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use blake3::Hash;
use quick_cache::sync::Cache;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::sync::OnceCell;
use tracing::warn;

use crate::fetch::Documents;
use crate::limits::{CACHED_TOKENS_MAX, SESSION_BYTES_TARGET};
use crate::oidc::{Provider, unchecked_claims};
use crate::seal::{LateSealer, Sealer, random};
use crate::session::{Session, now};
use crate::{Denied, Resumed};

/// How long somebody may take to sign in at the provider, in seconds.
pub const SIGN_IN_SECONDS: u64 = 600;
/// How long the provider's description is used.
const DESCRIPTION_TIME: Duration = Duration::from_secs(300);
/// How long before its end a token is renewed, in seconds.
const EARLY_SECONDS: u64 = 10;
/// How long a renewed token is kept for requests that still have the old one.
const RENEWAL_TIME: Duration = Duration::from_secs(60);
/// Renewed tokens that are kept: one for each who is signed in, and few are renewed in a minute.
const RENEWALS_MAX: usize = 10_000;

const PURPOSE: &str = "sign-in";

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
    /// The authorization and token endpoints, if they are not found through the issuer.
    pub endpoints: Option<(String, String)>,
}

impl fmt::Debug for ClientOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id)
    }
}

/// Why somebody cannot sign in at the provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum SignInError {
    /// The cluster has no client id, or no provider.
    #[error("nobody can sign in with a browser here")]
    NotOffered,
    /// It took too long, or another browser has begun it.
    #[error("it took too long, or was begun elsewhere")]
    Expired,
    /// The provider does not let the user in, or does not know the client.
    #[error("the identity provider has refused it")]
    Refused,
    /// The provider does not answer.
    #[error("the identity provider does not answer")]
    Unavailable,
    /// The provider's token is not valid for the API.
    #[error("the cluster does not accept the identity provider's token: {0}")]
    Token(Denied),
}

/// The way to the provider.
pub struct Begun {
    /// Address of the provider's page.
    pub address: String,
    /// What the browser has to bring back.
    pub cookie: String,
    /// Whether the browser talks to the cluster by TLS.
    pub is_secure: bool,
}

/// The way back.
pub struct Ended {
    /// The session.
    pub session: String,
    /// Where the user wanted to go.
    pub to: String,
    /// Whether the browser talks to the cluster by TLS.
    pub is_secure: bool,
}

/// What the browser keeps meanwhile.
#[derive(Serialize, Deserialize)]
struct Attempt {
    state: String,
    nonce: String,
    verifier: String,
    to: String,
    until: u64,
}

/// The provider's description.
#[derive(Clone, Deserialize)]
struct Endpoints {
    authorization_endpoint: String,
    token_endpoint: String,
    #[serde(default)]
    token_endpoint_auth_methods_supported: Vec<String>,
}

#[derive(Deserialize)]
struct Tokens {
    access_token: String,
    id_token: Option<String>,
    refresh_token: Option<String>,
}

#[derive(Clone, Deserialize)]
struct IdClaims {
    nonce: Option<String>,
}

/// A token that is being renewed, or has been.
struct Renewal {
    begun: Instant,
    session: OnceCell<Option<Session>>,
}

/// The cluster as the provider's client.
pub(crate) struct CodeFlow {
    options: ClientOptions,
    description: String,
    documents: Documents,
    known: Mutex<Option<(Instant, Endpoints)>>,
    sealer: LateSealer,
    /// By the hash of the token that renews.
    renewals: Mutex<HashMap<Hash, Arc<Renewal>>>,
    /// The headers that do not fit into their cookies, by the id of the session.
    headers: Cache<u64, String>,
}

impl CodeFlow {
    pub fn new(options: ClientOptions, issuer: &str) -> CodeFlow {
        let issuer = issuer.trim_end_matches('/');
        CodeFlow {
            options,
            description: format!("{issuer}/.well-known/openid-configuration"),
            documents: Documents::new(),
            known: Mutex::default(),
            sealer: LateSealer::default(),
            renewals: Mutex::default(),
            headers: Cache::new(CACHED_TOKENS_MAX),
        }
    }

    fn is_secure(&self) -> bool {
        self.options.redirect.starts_with("https:")
    }

    /// The key for cookies. Without a secret other gateways cannot have the same.
    async fn sealer(&self) -> Result<&Sealer, SignInError> {
        let ClientOptions { id, secret, .. } = self.options.clone();
        let make = move || match secret {
            Some(secret) => Sealer::of(secret.as_bytes(), &id),
            None => Sealer::random(),
        };
        self.sealer.get(make).await.ok_or(SignInError::Unavailable)
    }

    async fn endpoints(&self) -> Result<Endpoints, SignInError> {
        if let Some((authorization_endpoint, token_endpoint)) = self.options.endpoints.clone() {
            return Ok(Endpoints {
                authorization_endpoint,
                token_endpoint,
                token_endpoint_auth_methods_supported: Vec::new(),
            });
        }
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((read, endpoints)) = &*known()
            && read.elapsed() < DESCRIPTION_TIME
        {
            return Ok(endpoints.clone());
        }
        let read = self.documents.get::<Endpoints>(&self.description).await;
        let endpoints = read.map_err(|error| {
            warn!(address = self.description, %error, "nobody can sign in, since the identity provider's description cannot be read");
            SignInError::Unavailable
        })?;
        *known() = Some((Instant::now(), endpoints.clone()));
        Ok(endpoints)
    }

    /// Begins to sign somebody in who wants to go to the path `to` then.
    pub async fn begin(&self, to: &str) -> Result<Begun, SignInError> {
        let text = || BASE64_URL_SAFE_NO_PAD.encode(random::<32>());
        let attempt = Attempt {
            state: text(),
            nonce: text(),
            verifier: text(),
            to: to.to_owned(),
            until: now() + SIGN_IN_SECONDS,
        };
        let challenge = digest(&SHA256, attempt.verifier.as_bytes());
        let mut query = form(&[
            ("response_type", "code"),
            ("client_id", &self.options.id),
            ("redirect_uri", &self.options.redirect),
            ("scope", &self.options.scope),
            ("state", &attempt.state),
            ("nonce", &attempt.nonce),
            ("code_challenge", &BASE64_URL_SAFE_NO_PAD.encode(challenge)),
            ("code_challenge_method", "S256"),
        ]);
        for (name, value) in &self.options.parameters {
            query += &format!("&{}={}", escaped(name), escaped(value));
        }
        let page = self.endpoints().await?.authorization_endpoint;
        let separator = if page.contains('?') { '&' } else { '?' };
        let plain = serde_json::to_vec(&attempt).expect("texts and a number can be written");
        Ok(Begun {
            address: format!("{page}{separator}{query}"),
            cookie: self.sealer().await?.seal(PURPOSE, &plain),
            is_secure: self.is_secure(),
        })
    }

    /// Ends it with what the provider has given to the browser.
    pub async fn end(
        &self,
        provider: &Provider,
        cookie: &str,
        (state, code): (&str, Result<&str, &str>),
    ) -> Result<Ended, SignInError> {
        let sealer = self.sealer().await?;
        let plain = sealer.open(PURPOSE, cookie).ok_or(SignInError::Expired)?;
        let attempt: Attempt = serde_json::from_slice(&plain).map_err(|_| SignInError::Expired)?;
        // Comparing hashes takes the same time wherever they differ.
        let is_same = blake3::hash(attempt.state.as_bytes()) == blake3::hash(state.as_bytes());
        if !is_same || attempt.until < now() {
            return Err(SignInError::Expired);
        }
        let code = code.map_err(|error| {
            warn!(error, "the identity provider has refused a sign-in");
            SignInError::Refused
        })?;
        let tokens = self
            .tokens(&[
                ("grant_type", "authorization_code"),
                ("code", code),
                ("redirect_uri", &self.options.redirect),
                ("code_verifier", &attempt.verifier),
            ])
            .await?;
        let id_token = tokens.id_token.as_deref().unwrap_or_default();
        let claims = provider
            .claims::<IdClaims>(id_token.as_bytes(), std::slice::from_ref(&self.options.id));
        let claims = claims.map_err(|denied| {
            warn!(reason = %denied, "sign-in failed: the identity provider's ID token is missing or invalid");
            SignInError::Token(denied)
        })?;
        if claims.nonce.as_ref() != Some(&attempt.nonce) {
            return Err(SignInError::Expired);
        }
        let session = with_tokens(provider, tokens, None)?;
        let session = self.seal(session, sealer);
        if session.len() > SESSION_BYTES_TARGET {
            warn!(
                bytes = session.len(),
                "a session cookie may be too large for a reverse proxy: have the provider issue refresh tokens (scope offline_access), or raise the proxy's header buffer (nginx: proxy_buffer_size 16k)"
            );
        }
        Ok(Ended {
            session,
            to: attempt.to,
            is_secure: self.is_secure(),
        })
    }

    /// Opens a session, with a new token if the one in it has expired.
    pub async fn resume(
        self: &Arc<Self>,
        provider: &Arc<Provider>,
        cookie: &str,
    ) -> Option<Resumed> {
        let sealer = self.sealer().await.ok()?;
        let mut session = Session::open(sealer, cookie)?;
        if let Some(id) = session.id {
            session.authorization = self.headers.get(&id).unwrap_or_default();
        }
        if expiry(&session.authorization) <= now() + EARLY_SECONDS
            && let Some(renewed) = self.renewed(provider, &session).await
        {
            return Some(Resumed {
                authorization: renewed.authorization.clone(),
                session: Some(self.seal(renewed, sealer)),
            });
        }
        Some(Resumed {
            authorization: Some(session.authorization).filter(|header| !header.is_empty())?,
            session: None,
        })
    }

    /// The session with a new token, if the provider gives one.
    async fn renewed(
        self: &Arc<Self>,
        provider: &Arc<Provider>,
        session: &Session,
    ) -> Option<Session> {
        let refresh = session.refresh.clone()?;
        let renewal = self.renewal(blake3::hash(refresh.as_bytes()))?;
        let (flow, provider) = (Arc::clone(self), Arc::clone(provider));
        let session = session.clone();
        // A task of its own goes on when the browser has left the page.
        let renewing = tokio::spawn(async move {
            let renew = || async {
                let fields = [
                    ("grant_type", "refresh_token"),
                    ("refresh_token", &*refresh),
                ];
                let tokens = flow.tokens(&fields).await.ok()?;
                with_tokens(&provider, tokens, Some(&session)).ok()
            };
            renewal.session.get_or_init(renew).await.clone()
        });
        renewing.await.ok()?
    }

    fn seal(&self, mut session: Session, sealer: &Sealer) -> String {
        if session.id.is_none() {
            let whole = session.seal(sealer);
            if whole.len() <= SESSION_BYTES_TARGET || session.refresh.is_none() {
                return whole;
            }
        }
        let id = *session
            .id
            .get_or_insert_with(|| u64::from_le_bytes(random()));
        let header = std::mem::take(&mut session.authorization);
        self.headers.insert(id, header);
        session.seal(sealer)
    }

    /// The renewal by this token, which all who have it share; `None` if there are too many.
    fn renewal(&self, token: Hash) -> Option<Arc<Renewal>> {
        let mut all = self.renewals.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, renewal| renewal.begun.elapsed() < RENEWAL_TIME);
        if let Some(known) = all.get(&token) {
            return Some(Arc::clone(known));
        }
        let renewal = Arc::new(Renewal {
            begun: Instant::now(),
            session: OnceCell::new(),
        });
        let has_place = all.len() < RENEWALS_MAX;
        has_place.then(|| {
            all.insert(token, Arc::clone(&renewal));
            renewal
        })
    }

    /// Asks the provider for tokens.
    async fn tokens(&self, fields: &[(&str, &str)]) -> Result<Tokens, SignInError> {
        let endpoints = self.endpoints().await?;
        let methods = &endpoints.token_endpoint_auth_methods_supported;
        let has = |name: &str| methods.iter().any(|method| method == name);
        let in_form = has("client_secret_post") && !has("client_secret_basic");
        let id = &self.options.id;
        let mut fields = fields.to_vec();
        // RFC 8707 has this parameter in both requests.
        let resources = self
            .options
            .parameters
            .iter()
            .filter(|(name, _)| name == "resource");
        fields.extend(resources.map(|(name, value)| (&**name, &**value)));
        let mut authorization = None;
        match &self.options.secret {
            Some(secret) if !in_form => {
                let both = format!("{}:{}", escaped(id), escaped(secret));
                authorization = Some(format!("Basic {}", BASE64_STANDARD.encode(both)));
            }
            Some(secret) => fields.extend([("client_id", &**id), ("client_secret", secret)]),
            None => fields.push(("client_id", id)),
        }
        let address = &endpoints.token_endpoint;
        let answer = self.documents.post(address, authorization, form(&fields));
        answer.await.map_err(|error| {
            warn!(%address, %error, "the identity provider gives no token to somebody who signs in");
            SignInError::Refused
        })
    }
}

/// The session with these tokens, which continues `earlier` if that is given.
fn with_tokens(
    provider: &Provider,
    tokens: Tokens,
    earlier: Option<&Session>,
) -> Result<Session, SignInError> {
    let checked = provider.check(tokens.access_token.as_bytes());
    // Some providers have access tokens that only they can read.
    let id_token = tokens
        .id_token
        .filter(|token| checked.is_err() && provider.check(token.as_bytes()).is_ok());
    let token = match (checked, id_token) {
        (Ok(_), _) => tokens.access_token,
        (Err(_), Some(id_token)) => id_token,
        (Err(denied), None) => {
            let is_opaque = unchecked_claims(tokens.access_token.as_bytes()).is_null();
            let advice = is_opaque.then_some("the access token is no JWT: request the audience with oidc.scope or oidc.authorizeRequest");
            warn!(reason = %denied, advice, "somebody has signed in at the identity provider, whose token is not valid for this cluster");
            return Err(SignInError::Token(denied));
        }
    };
    let known = earlier.and_then(|earlier| earlier.refresh.clone());
    let mut session = Session::new(format!("Bearer {token}"), tokens.refresh_token.or(known));
    if let Some(earlier) = earlier {
        session.until = earlier.until;
        session.id = earlier.id;
    }
    Ok(session)
}

/// When the token in a header expires, in seconds since 1970; 0 if it does not say so.
fn expiry(authorization: &str) -> u64 {
    let claims = unchecked_claims(authorization.as_bytes());
    claims["exp"].as_f64().unwrap_or_default() as u64
}

/// Names and values as a form has them.
fn form(fields: &[(&str, &str)]) -> String {
    let field = |(name, value): &(&str, &str)| format!("{name}={}", escaped(value));
    fields.iter().map(field).collect::<Vec<_>>().join("&")
}

fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' => {
                escaped.push(char::from(byte));
            }
            _ => escaped.push_str(&format!("%{byte:02X}")),
        }
    }
    escaped
}
