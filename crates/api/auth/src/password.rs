//! Password hashes: Argon2id with the library's default parameters, in the PHC string format.
//!
//! **Invariant**: requests compute hashes off the runtime, and only [`HASHINGS_MAX`] at a time, even
//! if they are cancelled meanwhile.

use argon2::password_hash::phc::{Output, Salt};
use argon2::password_hash::{self, CustomizedPasswordHasher};
use argon2::{Algorithm, Argon2, Block, Params, PasswordHash, PasswordVerifier, Version};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::Denied;
use crate::limits::{HASHING_WAIT, HASHINGS_MAX};
use crate::seal::random;

static TURNS: Semaphore = Semaphore::const_new(HASHINGS_MAX);

/// glibc always returns an allocation of this size to the system. It keeps smaller ones in the
/// arena of each thread that has computed a hash. Pages that are not used cost nothing.
const RESERVED_BYTES: usize = 64 << 20;

/// Argon2 in memory that is released afterwards.
struct Hasher;

impl CustomizedPasswordHasher<PasswordHash> for Hasher {
    type Params = Params;

    fn hash_password_customized(
        &self,
        password: &[u8],
        salt: &[u8],
        algorithm: Option<&str>,
        version: Option<u32>,
        params: Params,
    ) -> password_hash::Result<PasswordHash> {
        let algorithm = algorithm.map_or(Ok(Algorithm::default()), Algorithm::try_from)?;
        let version = version.map_or(Ok(Version::default()), Version::try_from)?;
        let mut memory = Vec::with_capacity(RESERVED_BYTES / Block::SIZE);
        memory.resize(params.block_count(), Block::default());
        let length = params.output_len().unwrap_or(Params::DEFAULT_OUTPUT_LEN);
        let argon2 = Argon2::new(algorithm, version, params);
        let mut hash = vec![0; length];
        argon2.hash_password_into_with_memory(password, salt, &mut hash, memory)?;
        Ok(PasswordHash {
            algorithm: algorithm.ident(),
            version: Some(version.into()),
            params: argon2.params().try_into()?,
            salt: Some(Salt::new(salt)?),
            hash: Some(Output::new(&hash)?),
        })
    }
}

/// Hashes a password with a new salt. Fails with [`Denied::Busy`] if too many others wait.
pub async fn hash_password(password: &str) -> Result<String, Denied> {
    let password = password.to_owned();
    in_turn(move || hash_password_blocking(&password)).await
}

/// The same on the calling thread.
pub fn hash_password_blocking(password: &str) -> String {
    let (salt, params) = (random::<16>(), Params::default());
    let hash = Hasher.hash_password_with_params(password.as_bytes(), &salt, params);
    hash.expect("no password has 4 GiB").to_string()
}

/// Whether a password has this hash. Failures are not counted, so it is not for requests.
pub async fn verify_password(password: &str, hash: &str) -> Result<bool, Denied> {
    let (password, hash) = (password.to_owned(), hash.to_owned());
    in_turn(move || verify(&password, Some(&hash))).await
}

/// Whether a password has this hash. Without one it takes as long, so that the time does not reveal
/// which users exist.
pub(crate) fn verify(password: &str, hash: Option<&str>) -> bool {
    let Some(Ok(hash)) = hash.map(PasswordHash::new) else {
        std::hint::black_box(hash_password_blocking(password));
        return false;
    };
    let verified = Hasher.verify_password(password.as_bytes(), &hash);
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
    fn hash_equals_that_of_the_library() {
        let (salt, params) = ([7; 16], Params::default());
        let expected = Argon2::default().hash_password_with_params(b"honey", &salt, params.clone());
        let found = Hasher.hash_password_with_params(b"honey", &salt, params);
        assert_eq!(found.unwrap(), expected.unwrap());
    }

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
