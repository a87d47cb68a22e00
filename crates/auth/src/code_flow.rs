//! Lets people sign in with a browser at the identity provider: the authorization code flow with
//! PKCE (OpenID Connect Core 1.0, section 3.1; RFC 7636).
//!
//! Invariants:
//! - Only the browser that began can end it: what it has to bring back is in a cookie of its own.
//! - Several requests with the same expired token renew it once, even if the first of them is
//!   cancelled, since a provider can take the second attempt for theft.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use blake3::Hash;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::sync::OnceCell;
use tracing::warn;

use crate::Denied;
use crate::fetch::Documents;
use crate::oidc::Provider;
use crate::seal::{LateSealer, Sealer, random};
use crate::session::{Session, now};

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
#[derive(Clone)]
pub struct ClientOptions {
    /// The client's id.
    pub id: String,
    /// The client's secret, unless it is a public client.
    pub secret: Option<String>,
    /// What to ask for; it contains `openid`.
    pub scope: String,
    /// Where the provider sends people back to.
    pub redirect: String,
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
        let query = form(&[
            ("response_type", "code"),
            ("client_id", &self.options.id),
            ("redirect_uri", &self.options.redirect),
            ("scope", &self.options.scope),
            ("state", &attempt.state),
            ("nonce", &attempt.nonce),
            ("code_challenge", &BASE64_URL_SAFE_NO_PAD.encode(challenge)),
            ("code_challenge_method", "S256"),
        ]);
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
        (state, code): (&str, &str),
    ) -> Result<Ended, SignInError> {
        let sealer = self.sealer().await?;
        let plain = sealer.open(PURPOSE, cookie).ok_or(SignInError::Expired)?;
        let attempt: Attempt = serde_json::from_slice(&plain).map_err(|_| SignInError::Expired)?;
        // Comparing hashes takes the same time wherever they differ.
        let is_same = blake3::hash(attempt.state.as_bytes()) == blake3::hash(state.as_bytes());
        if !is_same || attempt.until < now() {
            return Err(SignInError::Expired);
        }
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
        let claims = claims.map_err(SignInError::Token)?;
        if claims.nonce.as_ref() != Some(&attempt.nonce) {
            return Err(SignInError::Expired);
        }
        let session = with_tokens(provider, tokens, None)?;
        Ok(Ended {
            session: session.seal(sealer),
            to: attempt.to,
            is_secure: self.is_secure(),
        })
    }

    /// Opens a session, with a new token if the one in it has expired. Says whether it has one.
    pub async fn open(
        self: &Arc<Self>,
        provider: &Arc<Provider>,
        cookie: &str,
    ) -> Option<(Session, bool)> {
        let session = Session::open(self.sealer().await.ok()?, cookie)?;
        if expiry(&session.authorization) > now() + EARLY_SECONDS {
            return Some((session, false));
        }
        let renewed = self.renewed(provider, &session).await;
        Some(renewed.map_or((session, false), |renewed| (renewed, true)))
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

    pub async fn seal(&self, session: &Session) -> Option<String> {
        Some(session.seal(self.sealer().await.ok()?))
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
        .filter(|token| provider.check(token.as_bytes()).is_ok());
    let token = match (checked, id_token) {
        (Ok(()), _) => tokens.access_token,
        (Err(_), Some(id_token)) => id_token,
        (Err(denied), None) => {
            warn!(reason = %denied, "somebody has signed in at the identity provider, whose token is not valid for this cluster");
            return Err(SignInError::Token(denied));
        }
    };
    let known = earlier.and_then(|earlier| earlier.refresh.clone());
    let mut session = Session::new(format!("Bearer {token}"), tokens.refresh_token.or(known));
    if let Some(earlier) = earlier {
        session.until = earlier.until;
    }
    Ok(session)
}

/// When the token in a header expires, in seconds since 1970; 0 if it does not say so.
fn expiry(authorization: &str) -> u64 {
    #[derive(Deserialize)]
    struct Claims {
        exp: f64,
    }
    let claims = authorization.split('.').nth(1).unwrap_or_default();
    let claims = BASE64_URL_SAFE_NO_PAD.decode(claims).unwrap_or_default();
    let claims = serde_json::from_slice::<Claims>(&claims);
    claims.map_or(0, |claims| claims.exp as u64)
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
