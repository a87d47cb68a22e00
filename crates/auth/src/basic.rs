//! Basic authentication: users with passwords.

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use blake3::Hash;

use crate::Denied;
use crate::seal::{LateSealer, Sealer};
use crate::session::Session;

/// Longest credentials (user, colon and password) that are checked.
const CREDENTIALS_BYTES_MAX: usize = 4096;

/// A user.
#[derive(Clone)]
pub struct User {
    /// The name; it contains no colon.
    pub name: String,
    /// The password.
    pub password: String,
}

/// All users.
pub(crate) struct Users(Vec<Known>);

/// A user, known by the hash of name and password. Comparing hashes takes the same time wherever
/// they differ.
struct Known {
    name: String,
    hash: Hash,
    /// For the user's sessions. It follows from the password, so that a new one ends them, and
    /// nobody can try out the passwords of others on a cookie of their own.
    sealer: LateSealer,
}

impl Known {
    /// Its key, which takes a while to make for the first time. `None` if the process is ending.
    async fn sealer(&self) -> Option<&Sealer> {
        let (hash, name) = (self.hash, self.name.clone());
        let make = move || Sealer::of(hash.as_bytes(), &name);
        self.sealer.get(make).await
    }
}

impl Users {
    pub(crate) fn new(users: &[User]) -> Users {
        let known = |user: &User| Known {
            name: user.name.clone(),
            hash: blake3::hash(format!("{}:{}", user.name, user.password).as_bytes()),
            sealer: LateSealer::default(),
        };
        Users(users.iter().map(known).collect())
    }

    /// The session of a user with these credentials, which have been checked.
    pub(crate) async fn seal(&self, credentials: &str) -> Option<String> {
        let hash = blake3::hash(credentials.as_bytes());
        let user = self.0.iter().find(|user| user.hash == hash)?;
        let authorization = format!("Basic {}", BASE64_STANDARD.encode(credentials));
        let sealed = Session::new(authorization, None).seal(user.sealer().await?);
        let name = BASE64_URL_SAFE_NO_PAD.encode(&user.name);
        Some(format!("{name}.{sealed}"))
    }

    /// Opens what [`Users::seal`] has made, here or on another gateway.
    pub(crate) async fn open(&self, cookie: &str) -> Option<Session> {
        let (name, sealed) = cookie.split_once('.')?;
        let name = BASE64_URL_SAFE_NO_PAD.decode(name).ok()?;
        // A name can have two passwords while they are changed.
        for user in self.0.iter().filter(|user| user.name.as_bytes() == name) {
            if let Some(session) = Session::open(user.sealer().await?, sealed) {
                return Some(session);
            }
        }
        None
    }

    /// Whether `base64(name:password)` has the name of a user.
    pub(crate) fn has_name(&self, encoded: &[u8]) -> bool {
        let given = BASE64_STANDARD.decode(encoded).unwrap_or_default();
        let name = given.split(|byte| *byte == b':').next();
        self.0.iter().any(|one| Some(one.name.as_bytes()) == name)
    }

    /// Checks `base64(name:password)`.
    pub(crate) fn check(&self, encoded: &[u8]) -> Result<(), Denied> {
        if encoded.len() > CREDENTIALS_BYTES_MAX.div_ceil(3) * 4 {
            return Err(Denied::Unknown);
        }
        let given = BASE64_STANDARD
            .decode(encoded)
            .map_err(|_| Denied::Unknown)?;
        let given = blake3::hash(&given);
        // Compare with all users, so that the time does not reveal which one matched. Comparing
        // hashes takes constant time.
        let known = self
            .0
            .iter()
            .fold(false, |known, one| known | (one.hash == given));
        known.then_some(()).ok_or(Denied::Unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn users() -> Users {
        let user = |name: &str, password: &str| User {
            name: name.to_owned(),
            password: password.to_owned(),
        };
        Users::new(&[user("demo", "se:cret"), user("worker", "ä")])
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
            assert_eq!(
                users().check(encoded.as_bytes()).is_ok(),
                known,
                "{credentials}"
            );
        }
    }

    #[test]
    fn malformed_or_oversized_credentials_are_rejected() {
        let long = BASE64_STANDARD.encode("a".repeat(CREDENTIALS_BYTES_MAX + 1));
        for encoded in ["%%%", "ZGVtbzp", long.as_str()] {
            assert_eq!(users().check(encoded.as_bytes()), Err(Denied::Unknown));
        }
    }
}
