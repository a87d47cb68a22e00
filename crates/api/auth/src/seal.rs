//! Authenticated encryption of what a browser keeps for the server.

use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::pbkdf2::{PBKDF2_HMAC_SHA256, derive};
use ring::rand::{SecureRandom, SystemRandom};
use tokio::sync::OnceCell;

/// Rounds that make a key of a secret. Whoever has a cookie could try out passwords on it; this many
/// rounds cost a fraction of a second for each.
const ROUNDS: std::num::NonZeroU32 = std::num::NonZeroU32::new(600_000).expect("it is not 0");

const KEY_BYTES: usize = 32;

/// Random bytes from the system.
pub(crate) fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.expect("the system has random numbers, which TLS needs, too");
    bytes
}

/// Encrypts and decrypts with one key.
pub(crate) struct Sealer(LessSafeKey);

impl Sealer {
    /// The key that follows from a secret, on every node that knows it. This takes a while.
    pub fn of(secret: &[u8], whose: &str) -> Sealer {
        let salt = format!("skep sign-in 1 {whose}");
        let mut key = [0; KEY_BYTES];
        derive(
            PBKDF2_HMAC_SHA256,
            ROUNDS,
            salt.as_bytes(),
            secret,
            &mut key,
        );
        Sealer::new(&key)
    }

    /// The key that follows from a stored password hash. Its random salt makes stretching needless.
    pub fn of_password_hash(hash: &str) -> Sealer {
        Sealer::new(&blake3::derive_key("skep session 1", hash.as_bytes()))
    }

    /// A key that only this process has.
    pub fn random() -> Sealer {
        Sealer::new(&random::<KEY_BYTES>())
    }

    fn new(key: &[u8; KEY_BYTES]) -> Sealer {
        let key = UnboundKey::new(&AES_256_GCM, key).expect("the key has its length");
        Sealer(LessSafeKey::new(key))
    }

    /// Encrypts. The result can be a cookie, and is opened only for the same purpose.
    pub fn seal(&self, purpose: &str, plain: &[u8]) -> String {
        let nonce: [u8; NONCE_LEN] = random();
        let mut sealed = plain.to_vec();
        let aad = Aad::from(purpose.as_bytes());
        let done =
            self.0
                .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), aad, &mut sealed);
        done.expect("it is far shorter than what can be encrypted");
        BASE64_URL_SAFE_NO_PAD.encode([&nonce[..], &sealed].concat())
    }

    /// Decrypts what was encrypted with the same key; `None` if it was not.
    pub fn open(&self, purpose: &str, sealed: &str) -> Option<Vec<u8>> {
        let mut sealed = BASE64_URL_SAFE_NO_PAD.decode(sealed).ok()?;
        let (nonce, sealed) = sealed.split_at_mut_checked(NONCE_LEN)?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
        let aad = Aad::from(purpose.as_bytes());
        let plain = self.0.open_in_place(nonce, aad, sealed).ok()?;
        Some(plain.to_vec())
    }
}

/// A key that is made when somebody needs it for the first time. It is made once, even if whoever
/// needs it hangs up before it is there: otherwise each of them would cost a fraction of a second.
#[derive(Clone, Default)]
pub(crate) struct LateSealer(Arc<OnceCell<Sealer>>);

impl LateSealer {
    /// The key, made by `make` if there is none yet. `None` if the process is ending.
    pub async fn get(&self, make: impl FnOnce() -> Sealer + Send + 'static) -> Option<&Sealer> {
        if !self.0.initialized() {
            let place = Arc::clone(&self.0);
            let making = tokio::spawn(async move {
                let made = place.get_or_try_init(|| tokio::task::spawn_blocking(make));
                made.await.is_ok()
            });
            making.await.ok()?;
        }
        self.0.get()
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn a_key_is_made_once_though_the_first_hangs_up() {
        let (late, made) = (LateSealer::default(), Arc::new(AtomicUsize::new(0)));
        let make = || {
            let made = Arc::clone(&made);
            move || {
                made.fetch_add(1, Ordering::Relaxed);
                Sealer::random()
            }
        };
        for _ in 0..5 {
            tokio::select! {
                biased;
                _ = late.get(make()) => panic!("it takes a while"),
                () = ready(()) => {}
            }
        }
        assert!(late.get(make()).await.is_some());
        assert_eq!(made.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn only_the_same_secret_and_purpose_open() {
        let sealer = Sealer::of(b"honey", "bee");
        let sealed = sealer.seal("session", b"text");
        assert_eq!(
            Sealer::of(b"honey", "bee").open("session", &sealed),
            Some(b"text".to_vec())
        );
        assert_eq!(sealer.open("sign-in", &sealed), None);
        for other in [
            Sealer::of(b"honey", "wasp"),
            Sealer::of(b"wax", "bee"),
            Sealer::random(),
        ] {
            assert_eq!(other.open("session", &sealed), None);
        }
        assert_ne!(sealer.seal("session", b"text"), sealed);
    }

    #[test]
    fn changed_text_is_not_opened() {
        let sealer = Sealer::random();
        let sealed = sealer.seal("session", b"text");
        for place in 0..sealed.len() {
            let mut changed = sealed.clone().into_bytes();
            changed[place] = if changed[place] == b'A' { b'B' } else { b'A' };
            let changed = String::from_utf8(changed).unwrap();
            assert_eq!(sealer.open("session", &changed), None, "{changed}");
        }
        for nonsense in ["", "AAAA", "%", &sealed[..sealed.len() - 4]] {
            assert_eq!(sealer.open("session", nonsense), None, "{nonsense}");
        }
    }
}
