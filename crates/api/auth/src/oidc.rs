//! Tokens of an identity provider (OpenID Connect Core 1.0, OpenID Connect Discovery 1.0).

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use blake3::Hash;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, Header, Validation, decode, decode_header};
use quick_cache::sync::Cache;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::task::JoinHandle;
use tracing::warn;

use crate::claims::{ClaimMapping, overage_warning};
use crate::client::ClientOptions;
use crate::keys::{KeySource, Keys};
use crate::limits::{CACHED_FAILURES_MAX, CACHED_TOKENS_MAX};
use crate::session::now;
use crate::signatures::is_weak;
use crate::verified::{Validity, Verified};
use crate::{AuthError, Denied};

/// Longest token that is checked.
const TOKEN_BYTES_MAX: usize = 16 << 10;
/// Accepted algorithms: those that sign with a private key.
const ALGORITHMS: [Algorithm; 9] = [
    Algorithm::RS256,
    Algorithm::RS384,
    Algorithm::RS512,
    Algorithm::PS256,
    Algorithm::PS384,
    Algorithm::PS512,
    Algorithm::ES256,
    Algorithm::ES384,
    Algorithm::EdDSA,
];

/// An identity provider, and the tokens of it that are accepted.
#[derive(Debug, Clone, Default)]
pub struct OidcOptions {
    /// Accepted values of `iss`, separated by commas. The provider's keys are found through
    /// `/.well-known/openid-configuration` below the first, unless `keys` is set.
    pub issuer: String,
    /// Audiences, separated by commas; the `aud` of a token must contain one.
    pub audience: String,
    /// Where to read the keys, if not through the issuer.
    pub keys: Option<KeySource>,
    /// Further sources of keys.
    pub additional_keys: Vec<KeySource>,
    /// The tolerated difference between clocks.
    pub clock_skew: Duration,
    /// As whom the cluster lets people sign in with a browser; without it they cannot.
    pub client: Option<ClientOptions>,
    /// How a token names its caller.
    pub claims: ClaimMapping,
}

/// The provider with its current keys.
pub(crate) struct Provider {
    keys: Arc<Keys>,
    issuers: Vec<String>,
    audiences: Vec<String>,
    mapping: ClaimMapping,
    leeway_seconds: u64,
    /// By the digest of the token, with the generation of the keys that have verified it.
    verified: Cache<Hash, (u64, Verified)>,
    /// Digests of the warnings that have been logged.
    logged: Cache<Hash, ()>,
    refreshing: JoinHandle<()>,
}

/// The claims of a token or of its header, without any check; null if it is malformed.
pub(crate) fn unchecked_claims(token: &[u8]) -> Value {
    let claims = token.split(|byte| *byte == b'.').nth(1).unwrap_or_default();
    let claims = BASE64_URL_SAFE_NO_PAD.decode(claims).unwrap_or_default();
    serde_json::from_slice(&claims).unwrap_or_default()
}

fn elements(list: &str) -> Vec<String> {
    let elements = list.split(',').map(str::trim).filter(|one| !one.is_empty());
    elements.map(str::to_owned).collect()
}

impl Drop for Provider {
    fn drop(&mut self) {
        self.refreshing.abort();
    }
}

impl Provider {
    pub(crate) async fn open(options: OidcOptions) -> Result<Provider, AuthError> {
        crate::signatures::install();
        let keys = Arc::new(Keys::default());
        let refreshing = keys.start(&options).await?;
        Ok(Provider {
            keys,
            issuers: elements(&options.issuer),
            audiences: elements(&options.audience),
            mapping: options.claims,
            leeway_seconds: options.clock_skew.as_secs(),
            verified: Cache::new(CACHED_TOKENS_MAX),
            logged: Cache::new(CACHED_FAILURES_MAX),
            refreshing,
        })
    }

    pub(crate) fn issuer(&self) -> &str {
        self.issuers.first().map_or("", String::as_str)
    }

    /// The caller of the token with this digest, if it has been verified and is still valid.
    pub(crate) fn cached(&self, digest: &Hash) -> Option<Verified> {
        let (generation, verified) = self.verified.get(digest)?;
        let is_valid = generation == self.keys.generation()
            && matches!(verified.validity, Validity::Until(end) if now() < end);
        is_valid.then_some(verified)
    }

    /// Checks a token.
    pub(crate) fn check(&self, token: &[u8]) -> Result<Verified, Denied> {
        let generation = self.keys.generation();
        let claims: Value = self.claims(token, &self.audiences)?;
        let expiry = claims["exp"].as_f64().unwrap_or_default() as u64;
        if let Some(warning) = overage_warning(&claims) {
            self.warn_once(&warning);
        }
        let principal = self.mapping.principal(claims).map_err(|reason| {
            self.log_refusal(&reason);
            Denied::Claim
        })?;
        let verified = Verified {
            principal: Arc::new(principal),
            validity: Validity::Until(expiry.saturating_add(self.leeway_seconds)),
        };
        let entry = (generation, verified.clone());
        self.verified.insert(blake3::hash(token), entry);
        Ok(verified)
    }

    /// Whether a refused token may be signed with a key that has not been loaded yet.
    pub(crate) fn may_lack_key(&self, token: &[u8]) -> bool {
        let is_unknown = |id: String| self.keys.of(Some(&id)).is_none_or(|keys| keys.is_empty());
        header(token).is_ok_and(|header| header.kid.is_none_or(is_unknown))
    }

    /// Runs a check, and repeats it with reloaded keys if the token's key is unknown: providers
    /// sign with a new key as soon as they publish it.
    pub(crate) async fn with_current_keys<T>(
        &self,
        token: &[u8],
        check: impl Fn(&Provider, &[u8]) -> Result<T, Denied>,
    ) -> Result<T, Denied> {
        // Determined first, since a refresh can finish during the check.
        let may_lack_key = self.may_lack_key(token);
        match check(self, token) {
            Err(Denied::Token) if may_lack_key => {}
            result => return result,
        }
        let reloaded = self.keys.reload().await;
        match check(self, token) {
            Err(Denied::Token) => reloaded.and(Err(Denied::Token)),
            result => result,
        }
    }

    fn log_refusal(&self, reason: &str) {
        self.warn_once(&format!(
            "a token that the identity provider has signed is refused: {reason}"
        ));
    }

    /// Logs each warning once, since clients repeat their requests.
    fn warn_once(&self, warning: &str) {
        let digest = blake3::hash(warning.as_bytes());
        if !self.logged.contains_key(&digest) {
            self.logged.insert(digest, ());
            warn!("{warning}");
        }
    }

    /// The claims of a token for one of these audiences, once it is checked.
    pub(crate) fn claims<C: DeserializeOwned>(
        &self,
        token: &[u8],
        audiences: &[String],
    ) -> Result<C, Denied> {
        let header = header(token)?;
        let candidates = self.keys.of(header.kid.as_deref()).ok_or(Denied::NoKeys)?;
        let mut validation = Validation::new(header.alg);
        validation.leeway = self.leeway_seconds;
        validation.validate_nbf = true;
        validation.set_issuer(&self.issuers);
        validation.set_audience(audiences);
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        let mut denied = Denied::Token;
        for key in candidates {
            let Ok(key) = DecodingKey::from_jwk(&key) else {
                continue;
            };
            if is_weak(&key) {
                self.warn_once(&Denied::WeakKey.to_string());
                // A token that names no key may be signed with any other.
                if header.kid.is_some() {
                    denied = denied.max(Denied::WeakKey);
                }
                continue;
            }
            match decode::<C>(token, &key, &validation) {
                Ok(decoded) => return Ok(decoded.claims),
                Err(error) => denied = denied.max(reason(error.kind())),
            }
        }
        // This reason is given only after the signature has been verified.
        if denied == Denied::Audience {
            let (claims, issuers) = (unchecked_claims(token), &self.issuers);
            self.log_refusal(&format!(
                "its iss is {} and its aud is {}, but the accepted issuers are {issuers:?} and the accepted audiences {audiences:?}; it also needs an exp",
                claims["iss"], claims["aud"]
            ));
        }
        Err(denied)
    }
}

/// The reason that the client gets.
fn reason(kind: &ErrorKind) -> Denied {
    match kind {
        ErrorKind::ExpiredSignature | ErrorKind::ImmatureSignature => Denied::Time,
        ErrorKind::InvalidAudience | ErrorKind::InvalidIssuer => Denied::Audience,
        ErrorKind::MissingRequiredClaim(_) => Denied::Audience,
        _ => Denied::Token,
    }
}

/// The header of a token whose size and algorithm are acceptable.
pub(crate) fn header(token: &[u8]) -> Result<Header, Denied> {
    if token.len() > TOKEN_BYTES_MAX {
        return Err(Denied::Token);
    }
    let header = decode_header(token).map_err(|_| Denied::Token)?;
    if !ALGORITHMS.contains(&header.alg) {
        return Err(Denied::Token);
    }
    Ok(header)
}
