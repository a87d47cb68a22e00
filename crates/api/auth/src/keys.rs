//! The signing keys of an identity provider, and their refresh.
//!
//! **Invariant**: a source that fails keeps the keys that it last had.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use antidote::RwLock;
use jsonwebtoken::jwk::{Jwk, JwkSet};
use serde::Deserialize;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::fetch::Documents;
use crate::limits::KEY_RELOAD_WAIT;
use crate::{AuthError, Denied, OidcOptions};

/// Longest time between two refreshes of the keys.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
/// Shortest time between two refreshes, however many tokens name an unknown key.
const REFRESH_PAUSE: Duration = Duration::from_secs(2);
/// Pause between attempts while there are no keys at all.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// How long a start waits for the keys. An unavailable provider does not prevent a start.
const START_TIMEOUT: Duration = Duration::from_secs(2);

/// Source of the keys (JWK set, RFC 7517).
#[derive(Debug, Clone)]
pub enum KeySource {
    /// An address.
    Address(String),
    /// A file.
    File(PathBuf),
}

pub(crate) struct Keys {
    /// `None` until the keys have been read.
    known: RwLock<Option<Vec<Jwk>>>,
    /// Counts the changes of `known`, so that a withdrawn key ends its cached tokens.
    generation: AtomicU64,
    /// Notified when a token names an unknown key.
    wanted: Notify,
    refreshed: watch::Sender<Option<Refresh>>,
}

impl Default for Keys {
    fn default() -> Keys {
        Keys {
            known: RwLock::new(None),
            generation: AtomicU64::default(),
            wanted: Notify::new(),
            refreshed: watch::Sender::default(),
        }
    }
}

/// A finished attempt to read all sources.
#[derive(Clone, Copy)]
struct Refresh {
    began: Instant,
    is_complete: bool,
}

#[derive(Deserialize)]
struct Discovery {
    jwks_uri: String,
}

impl Keys {
    /// Loads the keys, and returns the task that refreshes them.
    pub async fn start(
        self: &Arc<Self>,
        options: &OidcOptions,
    ) -> Result<JoinHandle<()>, AuthError> {
        let mut readers = Reader::all(options);
        for reader in &mut readers {
            if let KeySource::File(_) = reader.source {
                reader.read().await?;
            }
        }
        self.set(&readers);
        let mut refreshed = self.refreshed.subscribe();
        let task = tokio::spawn(refresh(readers, Arc::clone(self)));
        let _ = timeout(START_TIMEOUT, refreshed.changed()).await;
        Ok(task)
    }

    /// Waits for a refresh that begins after this call. Concurrent calls share one.
    pub async fn reload(&self) -> Result<(), Denied> {
        let (called, mut refreshed) = (Instant::now(), self.refreshed.subscribe());
        self.wanted.notify_one();
        let next = refreshed.wait_for(|last| last.is_some_and(|it| it.began >= called));
        match timeout(KEY_RELOAD_WAIT, next).await {
            Ok(Ok(last)) if last.is_some_and(|it| it.is_complete) => Ok(()),
            _ => Err(Denied::NoKeys),
        }
    }

    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    fn set(&self, readers: &[Reader]) {
        let sets = Vec::from_iter(readers.iter().filter_map(|it| it.keys.as_deref()));
        let keys = (!sets.is_empty()).then(|| sets.concat());
        let mut known = self.known.write();
        if *known != keys {
            *known = keys;
            self.generation.fetch_add(1, Ordering::Release);
        }
    }

    /// Keys that may have signed a token: the one that it names, or all. `None` if no keys have
    /// been read yet.
    pub fn of(&self, id: Option<&str>) -> Option<Vec<Jwk>> {
        let known = self.known.read();
        let fits = |key: &&Jwk| id.is_none() || key.common.key_id.as_deref() == id;
        Some(known.as_ref()?.iter().filter(fits).cloned().collect())
    }

    fn are_known(&self) -> bool {
        let known = self.known.read();
        known.is_some()
    }
}

/// Reads the keys from their source.
struct Reader {
    documents: Documents,
    source: KeySource,
    /// Whether the source is the provider's configuration document, which says where the keys are.
    described: bool,
    /// The result of the last successful read.
    keys: Option<Vec<Jwk>>,
}

impl Reader {
    fn all(options: &OidcOptions) -> Vec<Reader> {
        let issuer = options.issuer.split(',').next().unwrap_or_default();
        let issuer = issuer.trim().trim_end_matches('/');
        let description = format!("{issuer}/.well-known/openid-configuration");
        let reader = |source: Option<&KeySource>| Reader {
            documents: Documents::new(),
            source: source
                .cloned()
                .unwrap_or_else(|| KeySource::Address(description.clone())),
            described: source.is_none(),
            keys: None,
        };
        let additional = options.additional_keys.iter().map(Some);
        [options.keys.as_ref()]
            .into_iter()
            .chain(additional)
            .map(reader)
            .collect()
    }

    async fn read(&mut self) -> Result<(), AuthError> {
        let set = self.read_source().await;
        self.keys = Some(set.map_err(|reason| failed(&self.source, reason))?.keys);
        Ok(())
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
/// keys stay valid.
async fn refresh(mut readers: Vec<Reader>, keys: Arc<Keys>) {
    let mut last_failure = String::new();
    loop {
        let (began, mut failure) = (Instant::now(), String::new());
        for index in 0..readers.len() {
            match readers[index].read().await {
                Ok(()) => keys.set(&readers),
                Err(error) => failure = error.to_string(),
            }
        }
        let is_complete = failure.is_empty();
        keys.refreshed
            .send_replace(Some(Refresh { began, is_complete }));
        // Log each cause once: it may last for hours.
        match (is_complete, keys.are_known()) {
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
        if keys.are_known() {
            sleep(REFRESH_PAUSE).await;
            // A missing key and the end of the interval have the same effect.
            let _ = timeout(REFRESH_INTERVAL, keys.wanted.notified()).await;
        } else {
            sleep(FIRST_PAUSE).await;
        }
    }
}
