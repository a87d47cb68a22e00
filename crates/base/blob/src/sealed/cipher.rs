//! Encrypts single objects: AES-256-GCM, each with a key of its own.

use bytes::Bytes;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};

const MAGIC: &[u8; 4] = b"SKPE";
/// Magic bytes, version, and the checksum of the key id.
const HEAD: usize = 8;
const SALT: usize = 32;
const TAG: usize = 16;

/// How much longer an object is when it is encrypted.
pub const OVERHEAD: usize = HEAD + SALT + TAG;

/// Identifies a data key. In version 2 the salt begins with it, so both versions have one size.
pub type DataKeyId = [u8; 8];

/// A key from which those of objects or names are derived.
#[derive(Clone)]
pub struct DataKey([u8; 32]);

impl std::fmt::Debug for DataKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("DataKey")
    }
}

/// Random bytes of the system.
///
/// # Panics
/// If the system has none: nothing can be encrypted then.
fn random() -> [u8; 32] {
    let mut bytes = [0; 32];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.expect("the system has random numbers");
    bytes
}

fn head(key: Option<DataKeyId>) -> [u8; HEAD] {
    let mut head = [0; HEAD];
    head[..4].copy_from_slice(MAGIC);
    head[4] = 1;
    if let Some(id) = key {
        head[4] = 2;
        // Distinguishes a damaged object from one whose key is missing.
        head[5..].copy_from_slice(&blake3::hash(&id).as_bytes()[..3]);
    }
    head
}

/// The data key of an object; `None` if the object is of version 1 or damaged.
pub fn key_id_of(sealed: &[u8]) -> Option<DataKeyId> {
    let id = *sealed.get(HEAD..)?.first_chunk()?;
    sealed.starts_with(&head(Some(id))).then_some(id)
}

/// The head and the path are checked too, so that nobody can put one object in place of another.
fn checked_too(head: [u8; HEAD], path: &str) -> Vec<u8> {
    [&head[..], path.as_bytes()].concat()
}

impl DataKey {
    /// The key with these bytes.
    pub const fn new(bytes: [u8; 32]) -> DataKey {
        DataKey(bytes)
    }

    /// A new key.
    pub fn random() -> DataKey {
        DataKey(random())
    }

    /// Its id, which reveals nothing about it.
    pub fn id(&self) -> DataKeyId {
        let hash = blake3::derive_key("Skep backup store 2026: data key id", &self.0);
        std::array::from_fn(|at| hash[at])
    }

    /// Its bytes.
    pub const fn bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// A function of a name, which only those know who have the key.
    pub fn of_name(&self, round: u8, half: &[u8]) -> [u8; 32] {
        let key = blake3::derive_key("Skep backup store 2026: names", &self.0);
        let mut hasher = blake3::Hasher::new_keyed(&key);
        hasher.update(&[round]).update(half);
        *hasher.finalize().as_bytes()
    }

    /// The key of one object. No two have the same, so that the nonce can be constant.
    fn of_object(&self, salt: &[u8]) -> LessSafeKey {
        let key = blake3::derive_key("Skep backup store 2026: objects", &self.0);
        let key = blake3::keyed_hash(&key, salt);
        let key = UnboundKey::new(&AES_256_GCM, key.as_bytes());
        LessSafeKey::new(key.expect("a hash is as long as a key"))
    }

    /// Encrypts an object.
    pub fn seal(&self, path: &str, plain: &[u8]) -> Bytes {
        let (id, mut salt) = (self.id(), random());
        salt[..id.len()].copy_from_slice(&id);
        self.encrypt(head(Some(id)), salt, path, plain)
    }

    /// Encrypts an object without naming the key.
    pub fn seal_version_1(&self, path: &str, plain: &[u8]) -> Bytes {
        self.encrypt(head(None), random(), path, plain)
    }

    fn encrypt(&self, head: [u8; HEAD], salt: [u8; SALT], path: &str, plain: &[u8]) -> Bytes {
        let mut sealed = Vec::with_capacity(plain.len() + OVERHEAD);
        sealed.extend_from_slice(&head);
        sealed.extend_from_slice(&salt);
        sealed.extend_from_slice(plain);
        let nonce = Nonce::assume_unique_for_key([0; 12]);
        let content = &mut sealed[HEAD + SALT..];
        let tag = self.of_object(&salt).seal_in_place_separate_tag(
            nonce,
            Aad::from(checked_too(head, path)),
            content,
        );
        let tag = tag.expect("an object is shorter than the cipher allows");
        sealed.extend_from_slice(tag.as_ref());
        sealed.into()
    }

    /// Decrypts an object; `None` if it is damaged, or not from here.
    pub fn open(&self, path: &str, sealed: &[u8]) -> Option<Bytes> {
        let head = head(key_id_of(sealed));
        let rest = sealed.strip_prefix(&head[..])?;
        let (salt, content) = rest.split_at_checked(SALT)?;
        let mut content = content.to_vec();
        let nonce = Nonce::assume_unique_for_key([0; 12]);
        let aad = Aad::from(checked_too(head, path));
        let opened = self.of_object(salt).open_in_place(nonce, aad, &mut content);
        let length = opened.ok()?.len();
        content.truncate(length);
        Some(content.into())
    }
}
