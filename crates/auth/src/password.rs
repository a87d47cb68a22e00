//! Password hashes: Argon2id with the library's default parameters, in the PHC string format.
//!
//! **Invariant**: requests compute hashes off the runtime, and only [`HASHINGS_MAX`] at a time, even
//! if they are cancelled meanwhile.

use argon2::password_hash::SaltString;
use argon2::{Argon2, PasswordHash, PasswordHasher, PasswordVerifier};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::Denied;
use crate::limits::{HASHING_WAIT, HASHINGS_MAX};
use crate::seal::random;

static TURNS: Semaphore = Semaphore::const_new(HASHINGS_MAX);

/// Hashes a password with a new salt. Fails with [`Denied::Busy`] if too many others wait.
pub async fn hash_password(password: &str) -> Result<String, Denied> {
    let password = password.to_owned();
    in_turn(move || hash_password_blocking(&password)).await
}

/// The same on the calling thread.
pub fn hash_password_blocking(password: &str) -> String {
    let salt = SaltString::encode_b64(&random::<16>()).expect("the salt has a valid length");
    let hash = Argon2::default().hash_password(password.as_bytes(), &salt);
    hash.expect("no password has 4 GiB").to_string()
}

/// Whether a password has this hash. Without one it takes as long, so that the time does not reveal
/// which users exist.
pub(crate) fn verify(password: &str, hash: Option<&str>) -> bool {
    let Some(Ok(hash)) = hash.map(PasswordHash::new) else {
        std::hint::black_box(hash_password_blocking(password));
        return false;
    };
    let verified = Argon2::default().verify_password(password.as_bytes(), &hash);
    verified.is_ok()
}

/// Runs work that computes a hash.
pub(crate) async fn in_turn<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Denied> {
    let Ok(Ok(turn)) = timeout(HASHING_WAIT, TURNS.acquire()).await else {
        return Err(Denied::Busy);
    };
    let working = spawn_blocking(move || {
        let _turn = turn;
        work()
    });
    working.await.map_err(|_| Denied::Busy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hash_is_salted_and_fits_only_its_password() {
        let hash = hash_password_blocking("honey");
        assert!(
            hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"),
            "{hash}"
        );
        assert_ne!(hash, hash_password_blocking("honey"));
        assert!(verify("honey", Some(&hash)));
        assert!(!verify("wax", Some(&hash)));
        assert!(!verify("honey", Some("honey")));
        assert!(!verify("", None));
    }
}
