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
use std::sync::Arc;
use std::time::{Duration, Instant};

use antidote::Mutex;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use blake3::Hash;
use quick_cache::sync::Cache;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::sync::OnceCell;
use tokio::time::timeout;
use tracing::warn;

use crate::client::{Client, ClientOptions, Tokens};
use crate::limits::{CACHED_TOKENS_MAX, SESSION_BYTES_TARGET, SIGN_OUT_WAIT};
use crate::oidc::{Provider, header, unchecked_claims};
use crate::seal::{LateSealer, Sealer, random};
use crate::session::{Session, now};
use crate::{Denied, Resumed};

/// How long somebody may take to sign in at the provider, in seconds.
pub const SIGN_IN_SECONDS: u64 = 600;
/// How long before its end a token is renewed, in seconds.
const EARLY_SECONDS: u64 = 10;
/// How long a renewed token is kept for requests that still have the old one.
const RENEWAL_TIME: Duration = Duration::from_secs(60);
/// Renewed tokens that are kept: one for each who is signed in, and few are renewed in a minute.
const RENEWALS_MAX: usize = 10_000;

const PURPOSE: &str = "sign-in";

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

#[derive(Clone, Deserialize)]
struct IdClaims {
    nonce: Option<String>,
}

/// A token that is being renewed, or has been.
struct Renewal {
    begun: Instant,
    session: OnceCell<Option<Session>>,
}

/// Starts, renews and ends sessions.
pub(crate) struct CodeFlow {
    client: Client,
    sealer: LateSealer,
    /// By the hash of the token that renews.
    renewals: Mutex<HashMap<Hash, Arc<Renewal>>>,
    /// The headers that do not fit into their cookies, by the id of the session.
    headers: Cache<u64, String>,
}

impl CodeFlow {
    pub fn scope(&self) -> &str {
        &self.client.options.scope
    }

    pub fn new(options: ClientOptions, issuer: &str) -> CodeFlow {
        CodeFlow {
            client: Client::new(options, issuer),
            sealer: LateSealer::default(),
            renewals: Mutex::default(),
            headers: Cache::new(CACHED_TOKENS_MAX),
        }
    }

    fn is_secure(&self) -> bool {
        self.client.options.redirect.starts_with("https:")
    }

    /// The key for cookies. Without a secret other gateways cannot have the same.
    async fn sealer(&self) -> Result<&Sealer, SignInError> {
        let ClientOptions { id, secret, .. } = self.client.options.clone();
        let make = move || match secret {
            Some(secret) => Sealer::of(secret.as_bytes(), &id),
            None => Sealer::random(),
        };
        self.sealer.get(make).await.ok_or(SignInError::Unavailable)
    }

    /// Begins to sign somebody in who wants to go to the path `to` then.
    pub async fn begin(&self, to: &str, has_signed_out: bool) -> Result<Begun, SignInError> {
        let text = || BASE64_URL_SAFE_NO_PAD.encode(random::<32>());
        let attempt = Attempt {
            state: text(),
            nonce: text(),
            verifier: text(),
            to: to.to_owned(),
            until: now() + SIGN_IN_SECONDS,
        };
        let challenge = digest(&SHA256, attempt.verifier.as_bytes());
        let fields = [
            ("state", &*attempt.state),
            ("nonce", &attempt.nonce),
            ("code_challenge", &BASE64_URL_SAFE_NO_PAD.encode(challenge)),
            ("code_challenge_method", "S256"),
        ];
        let plain = serde_json::to_vec(&attempt).expect("texts and a number can be written");
        Ok(Begun {
            address: self
                .client
                .authorization_url(&fields, has_signed_out)
                .await?,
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
        let tokens = self.client.redeem(code, &attempt.verifier).await?;
        let id_token = tokens.id_token.as_deref().unwrap_or_default();
        let claims = self.id_claims(provider, id_token.as_bytes()).await;
        let claims = claims.map_err(|denied| {
            warn!(reason = %denied, "sign-in failed: the identity provider's ID token is missing or invalid");
            SignInError::Token(denied)
        })?;
        if claims.nonce.as_ref() != Some(&attempt.nonce) {
            return Err(SignInError::Expired);
        }
        let session = self.session(provider, tokens, None).await?;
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
                let tokens = flow.client.renew(&refresh).await.ok()?;
                flow.session(&provider, tokens, Some(&session)).await.ok()
            };
            renewal.session.get_or_init(renew).await.clone()
        });
        renewing.await.ok()?
    }

    fn seal(&self, mut session: Session, sealer: &Sealer) -> String {
        if session.id_token.is_some() && session.seal(sealer).len() > SESSION_BYTES_TARGET {
            session.id_token = None;
        }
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
        let mut all = self.renewals.lock();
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

    /// The address that ends a session at the provider, if that is configured.
    pub async fn logout_url(
        self: &Arc<Self>,
        provider: &Arc<Provider>,
        cookie: &str,
    ) -> Option<String> {
        self.client.options.logout.as_ref()?;
        let mut session = Session::open(self.sealer().await.ok()?, cookie);
        // Some providers require the ID token. If the cookie had no space for it, a renewal has one.
        if let Some(partial) = session.take_if(|it| it.id_token.is_none()) {
            session = timeout(SIGN_OUT_WAIT, self.renewed(provider, &partial))
                .await
                .unwrap_or_default();
        }
        let id_token = session.and_then(|it| it.id_token);
        self.client.logout_url(id_token.as_deref()).await
    }

    async fn id_claims(&self, provider: &Provider, token: &[u8]) -> Result<IdClaims, Denied> {
        let options = &self.client.options;
        let found = header(token)?.alg;
        if let Some(required) = &options.id_token_algorithm
            && required.parse().ok() != Some(found)
        {
            warn!(
                "an ID token is signed with {found:?}, but oidc.idTokenAlgorithm is {required}: change it, or the client at the provider"
            );
            return Err(Denied::Token);
        }
        let audiences = std::slice::from_ref(&options.id);
        provider
            .with_current_keys(token, |provider, token| provider.claims(token, audiences))
            .await
    }

    /// The token that authenticates a session's requests.
    async fn bearer<'a>(&self, provider: &Provider, tokens: &'a Tokens) -> Result<&'a str, Denied> {
        let check = |token: &'a str| async move {
            let checked = provider.with_current_keys(token.as_bytes(), Provider::check);
            checked.await.map(|_| token)
        };
        let id_token = tokens.id_token.as_deref().unwrap_or_default();
        if self.client.options.prefers_id_token {
            return check(id_token).await;
        }
        match check(&tokens.access_token).await {
            // Some providers have access tokens that only they can read.
            Err(denied) => check(id_token).await.or(Err(denied)),
            valid => valid,
        }
    }

    /// The session with these tokens, which continues `earlier` if that is given.
    async fn session(
        &self,
        provider: &Provider,
        tokens: Tokens,
        earlier: Option<&Session>,
    ) -> Result<Session, SignInError> {
        let token = self.bearer(provider, &tokens).await.map_err(|denied| {
            let is_opaque = unchecked_claims(tokens.access_token.as_bytes()).is_null();
            let advice = is_opaque.then_some("the access token is no JWT: request the audience with oidc.scope or oidc.authorizeRequest");
            warn!(reason = %denied, advice, "somebody has signed in at the identity provider, whose token is not valid for this cluster");
            SignInError::Token(denied)
        })?;
        let mut session = Session::new(format!("Bearer {token}"), tokens.refresh_token);
        session.id_token = tokens
            .id_token
            .filter(|_| self.client.options.logout.is_some());
        if let Some(earlier) = earlier.cloned() {
            session.refresh = session.refresh.or(earlier.refresh);
            session.id_token = session.id_token.or(earlier.id_token);
            session.until = earlier.until;
            session.id = earlier.id;
        }
        Ok(session)
    }
}

/// When the token in a header expires, in seconds since 1970; 0 if it does not say so.
fn expiry(authorization: &str) -> u64 {
    let claims = unchecked_claims(authorization.as_bytes());
    claims["exp"].as_f64().unwrap_or_default() as u64
}
