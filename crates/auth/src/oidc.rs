//! Tokens of an identity provider (OpenID Connect Core 1.0, OpenID Connect Discovery 1.0).

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use blake3::Hash;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::{Jwk, JwkSet};
use jsonwebtoken::{Algorithm, DecodingKey, Validation, decode, decode_header};
use quick_cache::sync::Cache;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::claims::ClaimMapping;
use crate::code_flow::ClientOptions;
use crate::fetch::Documents;
use crate::limits::{CACHED_FAILURES_MAX, CACHED_TOKENS_MAX};
use crate::session::now;
use crate::verified::{Validity, Verified};
use crate::{AuthError, Denied};

/// Longest time between two refreshes of the keys.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
/// Shortest time between two refreshes, however many tokens name an unknown key.
const REFRESH_PAUSE: Duration = Duration::from_secs(10);
/// Pause between attempts while there are no keys at all.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// How long a start waits for the keys. An unavailable provider does not prevent a start.
const START_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest token that is checked.
const TOKEN_BYTES_MAX: usize = 16 << 10;
/// Tolerated difference between clocks, in seconds.
const LEEWAY_SECONDS: u64 = 60;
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
    /// As whom the cluster lets people sign in with a browser; without it they cannot.
    pub client: Option<ClientOptions>,
    /// How a token names its caller.
    pub claims: ClaimMapping,
}

/// Source of the keys (JWK set, RFC 7517).
#[derive(Debug, Clone)]
pub enum KeySource {
    /// An address.
    Address(String),
    /// A file.
    File(PathBuf),
}

/// The provider with its current keys.
pub(crate) struct Provider {
    keys: Arc<Keys>,
    issuers: Vec<String>,
    audiences: Vec<String>,
    mapping: ClaimMapping,
    /// By the digest of the token, with the generation of the keys that have verified it.
    verified: Cache<Hash, (u64, Verified)>,
    /// Digests of the reasons for refusals that have been logged.
    logged: Cache<Hash, ()>,
    refreshing: JoinHandle<()>,
}

#[derive(Default)]
struct Keys {
    /// `None` until the keys have been read.
    known: RwLock<Option<Vec<Jwk>>>,
    /// Counts the changes of `known`, so that a withdrawn key ends its cached tokens.
    generation: AtomicU64,
    /// Notified when a token names an unknown key.
    wanted: Notify,
}

#[derive(Deserialize)]
struct Discovery {
    jwks_uri: String,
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
        let reader = Reader::new(&options)?;
        let keys = Arc::new(Keys::default());
        if let KeySource::File(_) = reader.source {
            keys.set(reader.read().await?);
        }
        let (told, asked) = oneshot::channel();
        let refreshing = tokio::spawn(refresh(reader, Arc::clone(&keys), told));
        // A provider that works answers within this time; otherwise the background task keeps
        // asking.
        let _ = timeout(START_TIMEOUT, asked).await;
        Ok(Provider {
            keys,
            issuers: elements(&options.issuer),
            audiences: elements(&options.audience),
            mapping: options.claims,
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
        let is_valid = generation == self.keys.generation.load(Ordering::Acquire)
            && matches!(verified.validity, Validity::Until(end) if now() < end);
        is_valid.then_some(verified)
    }

    /// Checks a token.
    pub(crate) fn check(&self, token: &[u8]) -> Result<Verified, Denied> {
        let generation = self.keys.generation.load(Ordering::Acquire);
        let claims: Value = self.claims(token, &self.audiences)?;
        let expiry = claims["exp"].as_f64().unwrap_or_default() as u64;
        let principal = self.mapping.principal(claims).map_err(|reason| {
            self.log_refusal(&reason);
            Denied::Claim
        })?;
        let verified = Verified {
            principal: Arc::new(principal),
            validity: Validity::Until(expiry.saturating_add(LEEWAY_SECONDS)),
        };
        let entry = (generation, verified.clone());
        self.verified.insert(blake3::hash(token), entry);
        Ok(verified)
    }

    /// Logs each reason once, since clients repeat their requests.
    fn log_refusal(&self, reason: &str) {
        let digest = blake3::hash(reason.as_bytes());
        if !self.logged.contains_key(&digest) {
            self.logged.insert(digest, ());
            warn!("a token that the identity provider has signed is refused: {reason}");
        }
    }

    /// The claims of a token for one of these audiences, once it is checked.
    pub(crate) fn claims<C: DeserializeOwned>(
        &self,
        token: &[u8],
        audiences: &[String],
    ) -> Result<C, Denied> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(Denied::Token);
        }
        let header = decode_header(token).map_err(|_| Denied::Token)?;
        if !ALGORITHMS.contains(&header.alg) {
            return Err(Denied::Token);
        }
        let candidates = self.keys.of(header.kid.as_deref()).ok_or(Denied::NoKeys)?;
        if candidates.is_empty() {
            self.keys.wanted.notify_one();
            return Err(Denied::Token);
        }
        let mut validation = Validation::new(header.alg);
        validation.leeway = LEEWAY_SECONDS;
        validation.validate_nbf = true;
        validation.set_issuer(&self.issuers);
        validation.set_audience(audiences);
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        let mut denied = Denied::Token;
        for key in candidates {
            let Ok(key) = DecodingKey::from_jwk(&key) else {
                continue;
            };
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

impl Keys {
    fn set(&self, keys: JwkSet) {
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        if known.as_ref() != Some(&keys.keys) {
            *known = Some(keys.keys);
            self.generation.fetch_add(1, Ordering::Release);
        }
    }

    /// Keys that may have signed a token: the one that it names, or all. `None` if no keys have
    /// been read yet.
    fn of(&self, id: Option<&str>) -> Option<Vec<Jwk>> {
        let known = self.known.read().unwrap_or_else(PoisonError::into_inner);
        let fits = |key: &&Jwk| id.is_none() || key.common.key_id.as_deref() == id;
        Some(known.as_ref()?.iter().filter(fits).cloned().collect())
    }

    fn are_known(&self) -> bool {
        let known = self.known.read().unwrap_or_else(PoisonError::into_inner);
        known.is_some()
    }
}

/// Reads the keys from their source.
struct Reader {
    documents: Documents,
    source: KeySource,
    /// Whether the source is the provider's configuration document, which says where the keys are.
    described: bool,
}

impl Reader {
    fn new(options: &OidcOptions) -> Result<Reader, AuthError> {
        let issuer = options.issuer.split(',').next().unwrap_or_default();
        let issuer = issuer.trim().trim_end_matches('/');
        let description = format!("{issuer}/.well-known/openid-configuration");
        let source = options.keys.clone();
        let described = source.is_none();
        let source = source.unwrap_or(KeySource::Address(description));
        let documents = Documents::new();
        Ok(Reader {
            documents,
            source,
            described,
        })
    }

    async fn read(&self) -> Result<JwkSet, AuthError> {
        let keys = self.read_source().await;
        keys.map_err(|reason| failed(&self.source, reason))
    }

    async fn read_source(&self) -> Result<JwkSet, String> {
        match &self.source {
            KeySource::Address(address) if self.described => {
                let found: Discovery = self.documents.get(address).await?;
                let keys = self.documents.get(&found.jwks_uri).await;
                keys.map_err(|reason| format!("its keys at {}: {reason}", found.jwks_uri))
            }
            KeySource::Address(address) => self.documents.get(address).await,
            KeySource::File(path) => {
                let path = path.clone();
                let read = tokio::task::spawn_blocking(move || std::fs::read(path)).await;
                let bytes = read
                    .map_err(|error| error.to_string())?
                    .map_err(|error| error.to_string())?;
                serde_json::from_slice(&bytes).map_err(|error| error.to_string())
            }
        }
    }
}

fn failed(source: &KeySource, reason: String) -> AuthError {
    let from = match source {
        KeySource::Address(address) => address.clone(),
        KeySource::File(path) => path.display().to_string(),
    };
    AuthError::Keys { from, reason }
}

/// Refreshes the keys regularly, and when a token names an unknown key. If that fails, the known
/// keys stay valid. `told` is notified after the first attempt.
async fn refresh(reader: Reader, keys: Arc<Keys>, told: oneshot::Sender<()>) {
    let (mut told, mut last_failure) = (Some(told), String::new());
    loop {
        let failure = match reader.read().await {
            Ok(read) => {
                keys.set(read);
                String::new()
            }
            Err(error) => error.to_string(),
        };
        // Log each cause once: it may last for hours.
        match (failure.is_empty(), keys.are_known()) {
            _ if failure == last_failure => {}
            (true, _) => info!("loaded the keys of the identity provider"),
            (false, true) => {
                warn!(error = %failure, "the keys of the identity provider could not be refreshed; the earlier ones stay in use")
            }
            (false, false) => {
                warn!(error = %failure, "the keys of the identity provider could not be loaded; clients are refused until it answers");
            }
        }
        last_failure = failure;
        // The receiver has gone if the first attempt took too long.
        told.take().map(|told| told.send(()));
        if keys.are_known() {
            sleep(REFRESH_PAUSE).await;
            // A missing key and the end of the interval have the same effect.
            let _ = timeout(REFRESH_INTERVAL, keys.wanted.notified()).await;
        } else {
            sleep(FIRST_PAUSE).await;
        }
    }
}
