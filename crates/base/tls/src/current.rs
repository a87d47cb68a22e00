//! Certificates in use, and their replacement when the files change.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use antidote::Mutex;
use tracing::{info, warn};

use crate::identity::{Identity, TlsError};

/// The value in use, which can be replaced. Copies taken before stay as they were.
pub(crate) struct Current<T>(Mutex<T>);

impl<T: Clone> Current<T> {
    pub fn new(first: T) -> Current<T> {
        Current(Mutex::new(first))
    }

    pub fn get(&self) -> T {
        let current = self.0.lock();
        current.clone()
    }

    pub fn replace(&self, next: T) {
        *self.0.lock() = next;
    }
}

/// Reads the files again and, if they are valid, uses them from then on.
type Renew = dyn Fn() -> Result<(), TlsError> + Send + Sync;

/// Watches the certificate files of a server.
pub struct Watched {
    /// The server's name, for logs.
    pub what: &'static str,
    identity: Identity,
    renew: Box<Renew>,
    /// Fingerprint of the files when they were last read.
    seen: Mutex<u64>,
    expires_at: AtomicI64,
    renewed: AtomicU64,
    refused: AtomicU64,
}

impl Watched {
    /// Opens the server's files with `open`; `renew` reads them again later. Blocking.
    pub fn open<T: Clone + Send + Sync + 'static>(
        what: &'static str,
        identity: Identity,
        open: impl FnOnce(&Identity) -> Result<T, TlsError>,
        renew: impl Fn(&T) -> Result<(), TlsError> + Send + Sync + 'static,
    ) -> Result<(T, Watched), TlsError> {
        // Taken before the files are read: a change in between then causes another read.
        let seen = identity.fingerprint();
        let opened = open(&identity)?;
        let expires_at = identity.expires_at();
        let user = opened.clone();
        let watched = Watched {
            what,
            identity,
            renew: Box::new(move || renew(&user)),
            seen: Mutex::new(seen),
            expires_at: AtomicI64::new(expires_at),
            renewed: AtomicU64::new(0),
            refused: AtomicU64::new(0),
        };
        Ok((opened, watched))
    }

    /// Reads the files again if they have changed; blocking. If they are invalid, the old ones stay
    /// in use, and this is logged once.
    pub fn look(&self) {
        let mut seen = self.seen.lock();
        let found = self.identity.fingerprint();
        if found == *seen {
            return;
        }
        *seen = found;
        match (self.renew)() {
            Ok(()) => {
                self.expires_at
                    .store(self.identity.expires_at(), Ordering::Relaxed);
                self.renewed.fetch_add(1, Ordering::Relaxed);
                info!(server = self.what, "a new certificate is in use");
            }
            Err(error) => {
                self.refused.fetch_add(1, Ordering::Relaxed);
                warn!(
                    server = self.what,
                    %error,
                    "a new certificate cannot be used; the earlier one stays in use"
                );
            }
        }
    }

    /// When the certificate in use expires, in seconds since 1970; 0 if it does not say.
    pub fn expires_at(&self) -> i64 {
        self.expires_at.load(Ordering::Relaxed)
    }

    /// How many new certificates were accepted, and how many refused.
    pub fn changes(&self) -> (u64, u64) {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        (load(&self.renewed), load(&self.refused))
    }
}

impl Identity {
    /// Fingerprint of the files' contents, not their times, which need not change with the
    /// contents.
    fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        let authorities = self.client_authorities.as_ref();
        for path in [&self.certificate_chain, &self.private_key]
            .into_iter()
            .chain(authorities)
        {
            match std::fs::read(path) {
                Ok(content) => content.hash(&mut hasher),
                Err(error) => error.kind().hash(&mut hasher),
            }
        }
        hasher.finish()
    }
}
