//! The key rings in a store: reading, creating, repairing and retiring them.
//!
//! # Invariants
//! - A ring's name depends on its content, so concurrent writers never overwrite each other's data
//!   keys, even without conditional writes. Readers merge the rings.
//! - A ring is retired only after both copies of a later ring contain all its data keys.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::TryStreamExt;

use super::keys::{KeyId, MasterKey};
use super::ring::{DataKeys, KEYS, Ring, Slots, revision_of};
use super::{OBJECT_BYTES_MAX, SEALED, SETTING, names};
use crate::{BlobError, BlobErrorKind, BlobStore, Result, list_sorted};

/// Retired rings remain as empty objects where nothing can be deleted.
const OBJECTS_MAX: usize = 100_000;
/// Enough for 30,000 rotations.
pub const RING_BYTES_MAX: u64 = 1024 * 1024;
/// How often an operation starts over because another process has changed the rings.
pub const ATTEMPTS: usize = 5;

/// The keys of a store as one of the operator's keys opens them.
#[derive(Debug)]
pub struct Unlocked {
    /// The data keys of all rings.
    pub keys: DataKeys,
    /// The newest ring, or why nothing may be written.
    pub ring: Result<Ring>,
}

/// The content of `sealed-keys/`.
#[derive(Default)]
pub struct Rings {
    /// Newest first.
    pub all: Vec<Ring>,
    intact: BTreeSet<String>,
    /// The highest revision in any name, even of a damaged object.
    pub revision: Option<u64>,
}

pub fn refusal(store: &dyn BlobStore, detail: impl Into<String>) -> BlobError {
    BlobError::new(BlobErrorKind::Refused, &store.location(), KEYS, detail)
}

pub fn contended(store: &dyn BlobStore) -> BlobError {
    refusal(
        store,
        "another process is changing the encryption keys; check 'skep backup keys' and try again",
    )
}

/// Not of the kind `Damaged`, which would make callers discard intact backups.
fn unreadable(store: &dyn BlobStore, state: &str) -> BlobError {
    let detail = format!(
        "the key ring is {state}; restore {KEYS}/ from a copy or from earlier versions of its objects"
    );
    BlobError::new(BlobErrorKind::Other, &store.location(), KEYS, detail)
}

/// The path of an encrypted object, if there is one. Test objects do not count.
pub async fn any_sealed_object(store: &dyn BlobStore) -> Result<Option<String>> {
    let probes = format!("{SEALED}/probe/");
    let mut listing = store.list_after(SEALED, "");
    while let Some(meta) = listing.try_next().await? {
        if !meta.path.starts_with(&probes) {
            return Ok(Some(meta.path));
        }
    }
    Ok(None)
}

impl Rings {
    pub async fn read(store: &dyn BlobStore) -> Result<Rings> {
        for _ in 0..ATTEMPTS {
            match Rings::read_once(store).await {
                // A ring was retired after the listing.
                Err(error) if error.kind() == BlobErrorKind::NotFound => {}
                read => return read,
            }
        }
        // Reports the store's own error if it is the listing that fails.
        list_sorted(store, KEYS, OBJECTS_MAX).await?;
        Err(contended(store))
    }

    async fn read_once(store: &dyn BlobStore) -> Result<Rings> {
        let mut rings = Rings::default();
        for meta in list_sorted(store, KEYS, OBJECTS_MAX).await? {
            let revision = revision_of(&meta.path);
            rings.revision = rings.revision.max(revision);
            if revision.is_none() || meta.size == 0 {
                continue;
            }
            let bytes = store.get_range(&meta.path, 0..RING_BYTES_MAX).await?;
            if bytes.is_empty() {
                return Err(BlobError::new(
                    BlobErrorKind::NotFound,
                    &store.location(),
                    &meta.path,
                    "",
                ));
            }
            if let Some(ring) = Ring::decode(&meta.path, &bytes) {
                rings.all.push(ring);
                rings.intact.insert(meta.path);
            }
        }
        rings.all.dedup_by(|a, b| a.paths == b.paths);
        rings
            .all
            .sort_by_key(|ring| std::cmp::Reverse(ring.revision));
        Ok(rings)
    }

    /// There are several after concurrent changes.
    fn newest(&self) -> impl Iterator<Item = &Ring> {
        self.all
            .iter()
            .filter(|ring| Some(ring.revision) == self.revision)
    }

    /// The operator's keys that open new objects.
    pub fn holders(&self) -> BTreeSet<KeyId> {
        self.newest()
            .flat_map(|ring| ring.slots.keys().cloned())
            .collect()
    }

    pub fn next_revision(&self) -> u64 {
        self.revision.unwrap_or(0).saturating_add(1)
    }

    fn unlock(&self, store: &dyn BlobStore, master: &MasterKey) -> Result<Unlocked> {
        let holders = self.holders();
        let opened = self
            .newest()
            .find_map(|ring| Some((ring, ring.open(master)?)));
        let Some((ring, mut keys)) = opened else {
            if holders.is_empty() || holders.contains(&master.id()) {
                return Err(unreadable(
                    store,
                    "damaged, or was written by a newer release",
                ));
            }
            let detail = format!(
                "the backups there are encrypted with the key {}, and the configured one is {}; set {SETTING} to the right key",
                Vec::from_iter(holders).join(" or "),
                master.id()
            );
            let error = BlobError::new(BlobErrorKind::WrongKey, &store.location(), KEYS, detail);
            return Err(error.of_configuration());
        };
        for other in &self.all {
            if let Some(other) = other.open(master).or_else(|| other.open_with(&keys)) {
                keys.has_version_1 |= other.has_version_1;
                keys.all.extend(other.all);
            }
        }
        let agreed = ring.revision == 0
            || self
                .newest()
                .all(|other| other.slots.len() == holders.len());
        let conflict = "the encryption keys were changed concurrently; list them with 'skep backup keys', then use --remove or --rotate";
        let ring = agreed
            .then(|| ring.clone())
            .ok_or_else(|| refusal(store, conflict));
        Ok(Unlocked { keys, ring })
    }

    /// Whether `known` has disappeared although nothing has replaced it.
    pub fn have_lost(&self, known: &Ring, keys: &DataKeys) -> bool {
        self.revision <= Some(known.revision)
            && self
                .all
                .iter()
                .all(|ring| ring.revision < known.revision && ring.is_included_in(keys))
    }

    /// Writes the missing or damaged copies of `ring`; returns whether there were any.
    pub async fn write(&self, store: &dyn BlobStore, ring: &Ring) -> Result<bool> {
        let mut written = false;
        for path in &ring.paths {
            if !self.intact.contains(path) {
                store.put(path, ring.bytes.clone()).await?;
                written = true;
            }
        }
        Ok(written)
    }

    /// Deletes the rings that `newest` replaces, which tells their users to read the rings again.
    pub async fn retire(
        &self,
        store: &dyn BlobStore,
        newest: &Ring,
        master: &MasterKey,
    ) -> Result<()> {
        let Some(keys) = newest.open(master) else {
            return Ok(());
        };
        for ring in &self.all {
            if ring.revision >= newest.revision || !ring.is_included_in(&keys) {
                continue;
            }
            for path in &ring.paths {
                match store.delete(std::slice::from_ref(path)).await {
                    Err(error) if !error.is_transient() => store.put(path, Bytes::new()).await?,
                    deleted => deleted?,
                }
            }
        }
        Ok(())
    }
}

/// Reads the keys of a store, which has none before its first write. Writes nothing.
pub async fn load(store: &dyn BlobStore, master: &MasterKey) -> Result<(Rings, Option<Unlocked>)> {
    let mut rings = Rings::read(store).await?;
    if rings.revision.is_none() {
        let Some(sample) = any_sealed_object(store).await? else {
            return Ok((rings, None));
        };
        // Another broker may have just created both the ring and the object.
        rings = Rings::read(store).await?;
        if rings.revision.is_none() {
            return Ok((rings, Some(derive(store, master, &sample).await?)));
        }
    }
    let unlocked = rings.unlock(store, master)?;
    Ok((rings, Some(unlocked)))
}

/// Objects of version 1 can be read without a key object if `master` was the store's first key.
async fn derive(store: &dyn BlobStore, master: &MasterKey, sample: &str) -> Result<Unlocked> {
    let keys = DataKeys::version_1(master.name_key());
    let sealed = match store.get_range(sample, 0..OBJECT_BYTES_MAX).await {
        Err(error) if error.kind() == BlobErrorKind::NotFound => Bytes::new(),
        read => read?,
    };
    let missing = unreadable(store, "missing, although there are encrypted objects");
    if keys
        .open(&names::show(&keys.names, super::relative(sample)), &sealed)
        .is_none()
    {
        return Err(missing);
    }
    let ring = Err(missing.explained("or create a new one with 'skep backup keys --rotate'"));
    Ok(Unlocked { keys, ring })
}

/// Like [`load`], but creates the first ring of a new store.
pub async fn load_or_create(
    store: &dyn BlobStore,
    master: &MasterKey,
) -> Result<(Rings, Unlocked)> {
    for _ in 0..ATTEMPTS {
        let rings = match load(store, master).await? {
            (rings, Some(unlocked)) => return Ok((rings, unlocked)),
            (rings, None) => rings,
        };
        let mut keys = DataKeys {
            has_version_1: false,
            ..DataKeys::version_1(master.name_key())
        };
        let slots = Slots::from([(master.id(), master.wrap_key(&keys.rotate()))]);
        rings.write(store, &Ring::new(1, &slots, &keys)).await?;
    }
    Err(unreadable(store, "not listed after it was written"))
}
