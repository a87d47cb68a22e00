//! One version of the directory in memory. A clone shares all entries, so it is cheap.

use std::fmt;
use std::ops::Bound;
use std::sync::Arc;

use prost::Message;
use rpds::RedBlackTreeMapSync;
use skep_protocol::DecodeError;
use skep_protocol::values::{Identity, IdentityDelta, IdentityHead};

use crate::defaults::{self, is_built_in};
use crate::limits::{DIRECTORY_BYTES_MAX, DIRECTORY_ENTRIES_MAX};
use crate::{Entry, Kind};

const SNAPSHOT_VERSION: u8 = 1;

type Map = RedBlackTreeMapSync<String, Arc<Entry>>;

/// All entities, memberships and authorizations. The default has only the built-in ones.
#[derive(Clone, PartialEq)]
pub struct Directory {
    /// Its version.
    pub head: IdentityHead,
    by_path: Map,
    /// Memberships and authorizations.
    by_owner: Map,
    bytes: usize,
}

impl Default for Directory {
    fn default() -> Directory {
        let mut directory = Directory {
            head: IdentityHead::default(),
            by_path: Map::default(),
            by_owner: Map::default(),
            bytes: 0,
        };
        directory.extend(defaults::entries());
        directory
    }
}

/// Adds or replaces entries without validation.
impl Extend<Entry> for Directory {
    fn extend<T: IntoIterator<Item = Entry>>(&mut self, entries: T) {
        for entry in entries {
            let (path, entry) = (entry.path(), Arc::new(entry));
            self.remove(&path);
            self.bytes += entry.encoded_len();
            if entry.owner_kind() != Kind::Unspecified {
                self.by_owner
                    .insert_mut(scope(&entry) + &entry.id, Arc::clone(&entry));
            }
            self.by_path.insert_mut(path, entry);
        }
    }
}

impl Directory {
    /// The entity with this id, or the authorization with this key.
    pub fn get(&self, kind: Kind, id: &str) -> Option<&Entry> {
        self.at(&Entry::new(kind, id).path())
    }

    /// The entry with this [path](Entry::path).
    pub fn at(&self, path: &str) -> Option<&Entry> {
        self.by_path.get(path).map(Arc::as_ref)
    }

    /// The hash of a user's password.
    pub fn password_hash(&self, username: &str) -> Option<&str> {
        Some(&self.get(Kind::User, username)?.password_hash)
    }

    /// All entities of a kind, by id.
    pub fn all(&self, kind: Kind) -> impl Iterator<Item = &Entry> {
        with_prefix(&self.by_path, (kind as i32).to_string()).filter(|it| !it.is_membership())
    }

    /// The memberships of an entity's direct members.
    pub fn members<'a>(&'a self, entity: &Entry) -> impl Iterator<Item = &'a Entry> + use<'a> {
        with_prefix(&self.by_path, entity.path()).filter(|it| it.is_membership())
    }

    /// The direct memberships of an owner, then its authorizations.
    pub fn owned_by<'a>(
        &'a self,
        kind: Kind,
        id: &str,
    ) -> impl Iterator<Item = &'a Entry> + use<'a> {
        // An id from a token can contain the separator, and so match the prefix of a shorter one.
        let length = id.len();
        with_prefix(&self.by_owner, format!("{}{id}\0", kind as i32))
            .filter(move |it| it.owner_id.len() == length)
    }

    /// The authorizations with the same owner and resource.
    pub(crate) fn similar<'a>(
        &'a self,
        authorization: &Entry,
    ) -> impl Iterator<Item = &'a Entry> + use<'a> {
        with_prefix(&self.by_owner, scope(authorization))
    }

    /// The stored entries after a path, in the order of their paths.
    pub fn stored_after<'a>(&'a self, path: &str) -> impl Iterator<Item = &'a Entry> + use<'a> {
        let range = self
            .by_path
            .range((Bound::Excluded(path.to_owned()), Bound::Unbounded));
        range
            .map(|(_, entry)| &**entry)
            .filter(|it| !is_built_in(it))
    }

    pub(crate) fn is_full(&self) -> bool {
        self.by_path.size() >= DIRECTORY_ENTRIES_MAX || self.bytes >= DIRECTORY_BYTES_MAX
    }

    pub(crate) fn remove(&mut self, path: &str) {
        if let Some(entry) = self.by_path.get(path) {
            self.bytes -= entry.encoded_len();
            self.by_owner.remove_mut(&(scope(entry) + &entry.id));
            self.by_path.remove_mut(path);
        }
    }

    /// Advances to the next version.
    pub fn apply(&mut self, delta: IdentityDelta) {
        for path in &delta.deleted {
            self.remove(path);
        }
        self.extend(delta.written);
        self.head = delta.head;
    }

    /// A snapshot, which contains the password hashes.
    pub fn encode(&self) -> Vec<u8> {
        let content = Identity {
            entries: self.stored_after("").cloned().collect(),
            head: self.head.clone(),
            ..Identity::default()
        };
        let mut bytes = vec![SNAPSHOT_VERSION];
        content.encode_raw(&mut bytes);
        bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
        bytes
    }

    /// Reads a snapshot.
    pub fn decode(bytes: &[u8]) -> Result<Directory, DecodeError> {
        let what = "identity snapshot";
        let intact = bytes
            .split_last_chunk()
            .filter(|(body, sum)| crc32c::crc32c(body).to_le_bytes() == **sum);
        let content = match intact {
            Some(([SNAPSHOT_VERSION, content @ ..], _)) => content,
            Some((&[version, ..], _)) => {
                return Err(DecodeError::Unknown {
                    what: "identity snapshot version",
                    code: version.into(),
                });
            }
            _ => return Err(DecodeError::invalid(what, "its checksum does not match")),
        };
        let content = Identity::decode(content).map_err(|it| DecodeError::invalid(what, it))?;
        Ok(Directory::new(content.head, content.entries))
    }

    /// The directory with these stored entries.
    pub fn new(head: IdentityHead, entries: Vec<Entry>) -> Directory {
        let mut directory = Directory {
            head,
            ..Directory::default()
        };
        directory.extend(entries);
        directory
    }
}

impl fmt::Debug for Directory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} entries at {:?}", self.by_path.size(), self.head)
    }
}

/// The owner, kind and resource of a membership or authorization. Stored markers contain it.
pub(crate) fn scope(entry: &Entry) -> String {
    let Entry {
        owner_kind,
        owner_id,
        kind,
        resource_type,
        property,
        resource_id,
        ..
    } = entry;
    format!("{owner_kind}{owner_id}\0{kind}{resource_type}\0{property}\0{resource_id}\0")
}

fn with_prefix(map: &Map, prefix: String) -> impl Iterator<Item = &Entry> {
    map.range(prefix.clone()..)
        .take_while(move |(key, _)| key.starts_with(&prefix))
        .map(|(_, entry)| &**entry)
}
