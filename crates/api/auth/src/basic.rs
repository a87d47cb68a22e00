//! Basic authentication: the users of the configuration, and those stored in the cluster.
//!
//! **Invariants**
//! - A configured name hides a stored one. Otherwise the right to create users would give the roles
//!   of a configured user.
//! - A verified password is remembered together with its stored hash, so a new hash ends it.
//! - Whenever the cache shows that a password is wrong, the failure is counted at once: a caller
//!   who does not wait for slow answers guesses no faster.

use std::collections::HashMap;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use blake3::Hash;
use quick_cache::sync::Cache;
use skep_identity::Directory;

use crate::limits::{CACHED_FAILURES_MAX, CACHED_USERS_MAX, CREDENTIALS_BYTES_MAX};
use crate::peer::{Attempt, Failures};
use crate::seal::{LateSealer, Sealer};
use crate::session::Session;
use crate::verified::{Validity, Verified};
use crate::{Denied, password};

/// A user of the configuration.
#[derive(Clone)]
pub struct User {
    /// The name; it contains no colon.
    pub name: String,
    /// The password.
    pub password: String,
}

/// A name and a password, as a client has sent them.
pub(crate) struct Credentials {
    text: String,
    colon: usize,
    /// Comparing hashes takes the same time wherever they differ.
    digest: Hash,
}

impl Credentials {
    /// Reads `base64(name:password)`.
    pub fn decode(encoded: &[u8]) -> Result<Credentials, Denied> {
        if encoded.len() > CREDENTIALS_BYTES_MAX.div_ceil(3) * 4 {
            return Err(Denied::Unknown);
        }
        let bytes = BASE64_STANDARD.decode(encoded).unwrap_or_default();
        let text = String::from_utf8(bytes).unwrap_or_default();
        Ok(Credentials {
            colon: text.find(':').ok_or(Denied::Unknown)?,
            digest: blake3::hash(text.as_bytes()),
            text,
        })
    }

    pub fn name(&self) -> &str {
        &self.text[..self.colon]
    }
}

/// All users.
pub(crate) struct Users {
    /// A name can have two passwords while they are changed.
    configured: HashMap<String, Vec<Configured>>,
    /// Stored users by name, with the digest of their credentials.
    right: Cache<String, (Hash, Verified)>,
    /// Digests of credentials, and of the stored hashes that they do not fit.
    wrong: Cache<(Hash, Hash), ()>,
}

struct Configured {
    digest: Hash,
    verified: Verified,
    /// For the user's sessions. It follows from the password, so that a new one ends them, and
    /// nobody can try out the passwords of others on a cookie of their own.
    sealer: LateSealer,
}

impl Configured {
    /// Its key, which takes a while to make for the first time. `None` if the process is ending.
    async fn sealer(&self) -> Option<&Sealer> {
        let (digest, name) = (self.digest, self.verified.principal.id.clone());
        let make = move || Sealer::of(digest.as_bytes(), &name);
        self.sealer.get(make).await
    }
}

impl Users {
    pub fn new(users: &[User]) -> Users {
        let mut configured: HashMap<String, Vec<Configured>> = HashMap::new();
        for User { name, password } in users {
            let passwords = configured.entry(name.clone()).or_default();
            passwords.push(Configured {
                digest: blake3::hash(format!("{name}:{password}").as_bytes()),
                verified: Verified::user(name, Validity::Configured),
                sealer: LateSealer::default(),
            });
        }
        Users {
            configured,
            right: Cache::new(CACHED_USERS_MAX),
            wrong: Cache::new(CACHED_FAILURES_MAX),
        }
    }

    pub fn is_configured(&self, name: &str) -> bool {
        self.configured.contains_key(name)
    }

    fn find_configured(&self, given: &Credentials) -> Option<&Configured> {
        let mut passwords = self.configured.get(given.name())?.iter();
        passwords.find(|one| one.digest == given.digest)
    }

    pub fn check_configured(&self, given: &Credentials) -> Result<Verified, Denied> {
        let user = self.find_configured(given).ok_or(Denied::Unknown)?;
        Ok(user.verified.clone())
    }

    /// The stored user, if these credentials have been verified against this hash.
    pub fn cached(
        &self,
        given: &Credentials,
        stored: Option<&str>,
        (failures, attempt): (&Failures, &Attempt),
    ) -> Option<Verified> {
        let known = self.right.get(given.name());
        let (digest, verified) = known.filter(|(_, verified)| verified.fits(stored))?;
        if digest != given.digest {
            failures.count(attempt);
            return None;
        }
        Some(verified)
    }

    /// Verifies the password of a stored user.
    pub async fn verify(
        self: &Arc<Self>,
        given: Credentials,
        stored: Option<Arc<str>>,
        (failures, attempt): (Arc<Failures>, Attempt),
    ) -> Result<Verified, Denied> {
        let of_stored = blake3::hash(stored.as_deref().unwrap_or_default().as_bytes());
        let pair = (given.digest, of_stored);
        if self.wrong.contains_key(&pair) {
            return Err(Denied::Unknown);
        }
        let users = Arc::clone(self);
        let verify = move || {
            // Requests that were ahead in the queue may have decided it.
            failures.admit(&attempt)?;
            if let Some(known) = users.cached(&given, stored.as_deref(), (&failures, &attempt)) {
                return Ok(known);
            }
            let is_right = !users.wrong.contains_key(&pair)
                && password::verify(&given.text[given.colon + 1..], stored.as_deref());
            let Some(hash) = stored.filter(|_| is_right) else {
                users.wrong.insert(pair, ());
                failures.count(&attempt);
                return Err(Denied::Unknown);
            };
            let verified = Verified::user(given.name(), Validity::Stored(hash));
            let entry = (given.digest, verified.clone());
            users.right.insert(given.name().to_owned(), entry);
            Ok(verified)
        };
        password::in_turn(verify).await?
    }

    /// The session of a user with these credentials, which have been checked.
    pub async fn seal(&self, given: &Credentials, verified: &Verified) -> Option<String> {
        let authorization = format!("Basic {}", BASE64_STANDARD.encode(&given.text));
        let session = Session::new(authorization, None);
        let sealed = match &verified.validity {
            Validity::Stored(hash) => session.seal(&Sealer::of_password_hash(hash)),
            _ => session.seal(self.find_configured(given)?.sealer().await?),
        };
        let name = BASE64_URL_SAFE_NO_PAD.encode(given.name());
        Some(format!("{name}.{sealed}"))
    }

    /// Opens what [`Users::seal`] has made, here or on another gateway.
    pub async fn open(
        &self,
        cookie: &str,
        directory: Option<&Directory>,
    ) -> Result<Session, Denied> {
        let (name, sealed) = cookie.split_once('.').ok_or(Denied::Missing)?;
        let name = BASE64_URL_SAFE_NO_PAD.decode(name).unwrap_or_default();
        let name = String::from_utf8_lossy(&name);
        let Some(passwords) = self.configured.get(&*name) else {
            let hash = directory.ok_or(Denied::Unavailable)?.password_hash(&name);
            let sealer = Sealer::of_password_hash(hash.ok_or(Denied::Missing)?);
            return Session::open(&sealer, sealed).ok_or(Denied::Missing);
        };
        for user in passwords {
            let sealer = user.sealer().await.ok_or(Denied::Unavailable)?;
            if let Some(session) = Session::open(sealer, sealed) {
                return Ok(session);
            }
        }
        Err(Denied::Missing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(encoded: &str) -> Result<(), Denied> {
        let user = |name: &str, password: &str| User {
            name: name.to_owned(),
            password: password.to_owned(),
        };
        let users = Users::new(&[user("demo", "se:cret"), user("worker", "ä")]);
        let given = Credentials::decode(encoded.as_bytes())?;
        users.check_configured(&given).map(drop)
    }

    #[test]
    fn only_a_user_with_its_own_password_is_authenticated() {
        for (credentials, known) in [
            ("demo:se:cret", true),
            ("worker:ä", true),
            ("demo:ä", false),
            ("demo:", false),
            ("demo", false),
            ("", false),
            ("Demo:se:cret", false),
        ] {
            let encoded = BASE64_STANDARD.encode(credentials);
            assert_eq!(check(&encoded).is_ok(), known, "{credentials}");
        }
    }

    #[test]
    fn malformed_or_oversized_credentials_are_rejected() {
        let long = BASE64_STANDARD.encode("a".repeat(CREDENTIALS_BYTES_MAX + 1));
        for encoded in ["%%%", "ZGVtbzp", long.as_str()] {
            assert_eq!(check(encoded), Err(Denied::Unknown));
        }
    }
}
