//! The format of a key ring: the data keys of a store, encrypted for each of the operator's keys.
//!
//! A key object of version 1 is treated as a ring of revision 0 with a single holder.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::cipher::{DataKey, DataKeyId, OVERHEAD, key_id_of};
use super::keys::{KeyId, MasterKey};

/// Directory of the key rings.
pub const KEYS: &str = "sealed-keys";

/// Magic bytes and version.
const HEAD: &[u8] = b"SKPEKEYS\x01";
const ID_DIGITS: usize = 16;
const SLOT_BYTES: usize = ID_DIGITS + 32 + OVERHEAD;

/// The current data key, encrypted with each of the operator's keys.
pub type Slots = BTreeMap<KeyId, Bytes>;

/// The decrypted content of a ring.
#[derive(Clone, Debug)]
pub struct DataKeys {
    /// Encrypts names. It never changes, because deduplication needs stable names.
    pub names: DataKey,
    /// Whether the store has objects of version 1, whose data key is `names`.
    pub has_version_1: bool,
    /// Encrypts new objects; `None` while they are written in version 1.
    pub current: Option<DataKey>,
    pub all: BTreeMap<DataKeyId, DataKey>,
}

impl DataKeys {
    pub fn version_1(key: DataKey) -> DataKeys {
        DataKeys {
            names: key,
            has_version_1: true,
            current: None,
            all: BTreeMap::new(),
        }
    }

    /// Adds a random data key and makes it the current one.
    pub fn rotate(&mut self) -> DataKey {
        let key = DataKey::random();
        self.all.insert(key.id(), key.clone());
        self.current.insert(key).clone()
    }

    /// Whether these keys open everything that `other` opens.
    pub fn include(&self, other: &DataKeys) -> bool {
        self.names.id() == other.names.id()
            && (self.has_version_1 || !other.has_version_1)
            && other.all.keys().all(|id| self.all.contains_key(id))
    }

    pub fn seal(&self, path: &str, plain: &[u8]) -> Bytes {
        match &self.current {
            Some(key) => key.seal(path, plain),
            None => self.names.seal_version_1(path, plain),
        }
    }

    pub fn open(&self, path: &str, sealed: &[u8]) -> Option<Bytes> {
        match key_id_of(sealed) {
            Some(id) => self.all.get(&id)?.open(path, sealed),
            None if self.has_version_1 => self.names.open(path, sealed),
            None => None,
        }
    }
}

/// A ring as it is stored. It is never modified: a change is a new ring with a higher revision.
#[derive(Clone, Debug)]
pub struct Ring {
    pub revision: u64,
    /// The paths of its identical copies.
    pub paths: Vec<String>,
    pub bytes: Bytes,
    pub slots: Slots,
    /// The hash of everything before the body, which the body's tag covers.
    context: String,
    body: Bytes,
}

/// The path of a key object of version 1, which the tag of every slot covers.
pub fn slot_path(holder: &str) -> String {
    format!("{KEYS}/{holder}")
}

fn is_key_id(text: &str) -> bool {
    text.len() == ID_DIGITS && text.bytes().all(|digit| digit.is_ascii_hexdigit())
}

/// The revision in the path of a ring; `None` for any other object.
pub fn revision_of(path: &str) -> Option<u64> {
    let name = path.strip_prefix(KEYS)?.strip_prefix('/')?;
    match name.strip_prefix("ring-") {
        Some(rest) => rest
            .split('-')
            .next()?
            .parse()
            .ok()
            .filter(|revision| *revision > 0),
        None => is_key_id(name).then_some(0),
    }
}

impl Ring {
    /// `slots` must contain the current key of `keys`.
    pub fn new(revision: u64, slots: &Slots, keys: &DataKeys) -> Ring {
        let count = u16::try_from(slots.len()).expect("the number of keys is limited");
        let mut bytes = [HEAD, &revision.to_be_bytes(), &count.to_be_bytes()].concat();
        for (holder, slot) in slots {
            bytes.extend_from_slice(holder.as_bytes());
            bytes.extend_from_slice(slot);
        }
        let mut body = vec![u8::from(keys.has_version_1)];
        for key in std::iter::once(&keys.names).chain(keys.all.values()) {
            body.extend_from_slice(key.bytes());
        }
        let context = blake3::hash(&bytes).to_hex();
        bytes.extend_from_slice(&keys.seal(&context, &body));
        let checksum = blake3::hash(&bytes);
        bytes.extend_from_slice(checksum.as_bytes());
        Ring::parse(&bytes.into()).expect("it has just been encoded")
    }

    /// `None` if the object is damaged or of a newer version.
    pub fn decode(path: &str, bytes: &Bytes) -> Option<Ring> {
        if revision_of(path)? > 0 {
            return Ring::parse(bytes).filter(|ring| ring.paths.iter().any(|copy| copy == path));
        }
        let holder = path.rsplit('/').next()?.to_owned();
        Some(Ring {
            revision: 0,
            paths: vec![path.to_owned()],
            bytes: bytes.clone(),
            slots: Slots::from([(holder, bytes.clone())]),
            context: String::new(),
            body: Bytes::new(),
        })
    }

    fn parse(bytes: &Bytes) -> Option<Ring> {
        let (content, checksum) = bytes.split_last_chunk::<32>()?;
        let hash = Some(blake3::hash(content)).filter(|hash| hash == checksum)?;
        let (revision, rest) = content.strip_prefix(HEAD)?.split_first_chunk()?;
        let (count, rest) = rest.split_first_chunk()?;
        let (slots, body) =
            rest.split_at_checked(usize::from(u16::from_be_bytes(*count)) * SLOT_BYTES)?;
        let slots = slots.chunks(SLOT_BYTES).map(|slot| {
            let holder = std::str::from_utf8(&slot[..ID_DIGITS])
                .ok()
                .filter(|id| is_key_id(id))?;
            Some((holder.to_owned(), bytes.slice_ref(&slot[ID_DIGITS..])))
        });
        let revision = u64::from_be_bytes(*revision);
        let name = format!("{KEYS}/ring-{revision:010}-{}", &hash.to_hex()[..ID_DIGITS]);
        Some(Ring {
            revision,
            paths: vec![format!("{name}.1"), format!("{name}.2")],
            bytes: bytes.clone(),
            slots: slots.collect::<Option<_>>()?,
            context: blake3::hash(&content[..content.len() - body.len()]).to_string(),
            body: bytes.slice_ref(body),
        })
    }

    pub fn open(&self, master: &MasterKey) -> Option<DataKeys> {
        let key = master.unwrap_key(self.slots.get(&master.id())?)?;
        match self.revision {
            0 => Some(DataKeys::version_1(key)),
            _ => self.open_body(&key),
        }
    }

    /// Opens the ring with the keys of a later one.
    pub fn open_with(&self, keys: &DataKeys) -> Option<DataKeys> {
        match self.revision {
            // All key objects of version 1 in a store contain the same key.
            0 => keys
                .has_version_1
                .then(|| DataKeys::version_1(keys.names.clone())),
            _ => self.open_body(keys.all.get(&key_id_of(&self.body)?)?),
        }
    }

    /// Whether no data key would be lost with this ring.
    pub fn is_included_in(&self, keys: &DataKeys) -> bool {
        self.open_with(keys).is_some_and(|own| keys.include(&own))
    }

    fn open_body(&self, current: &DataKey) -> Option<DataKeys> {
        let body = current.open(&self.context, &self.body)?;
        let (flag, keys) = body.split_first()?;
        let mut keys = keys.as_chunks::<32>().0.iter().copied().map(DataKey::new);
        Some(DataKeys {
            names: keys.next()?,
            has_version_1: *flag == 1,
            current: Some(current.clone()),
            all: keys.map(|key| (key.id(), key)).collect(),
        })
    }
}
