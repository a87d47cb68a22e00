//! Adds and removes the operator's keys, and rotates the data key.
//!
//! Each change takes effect with the write of one object, and can be repeated if it is interrupted.

use std::collections::BTreeSet;

use super::keys::{KeyId, MasterKey};
use super::ring::{Ring, Slots, slot_path};
use super::rings::{ATTEMPTS, Rings, contended, load, load_or_create, refusal};
use crate::{BlobStore, Result};

/// Keys that a store can have at the same time.
const KEYS_MAX: usize = 100;

/// The ids of all keys that open backups of a store, including any whose removal is unfinished.
pub async fn key_ids(store: &dyn BlobStore) -> Result<Vec<KeyId>> {
    let rings = Rings::read(store).await?.all.into_iter();
    let ids: BTreeSet<KeyId> = rings.flat_map(|ring| ring.slots.into_keys()).collect();
    Ok(ids.into_iter().collect())
}

/// Whether new objects still use the data key that was derived from the store's first key.
pub async fn has_derived_data_key(store: &dyn BlobStore) -> Result<bool> {
    Ok(Rings::read(store).await?.revision == Some(0))
}

/// Lets a second key open the backups of a store.
pub async fn add_key(store: &dyn BlobStore, known: &MasterKey, new: &MasterKey) -> Result<()> {
    // Repeats until the result is confirmed: a starting broker may add a data key meanwhile.
    for _ in 0..ATTEMPTS {
        let (rings, unlocked) = load_or_create(store, known).await?;
        let (ring, keys) = (unlocked.ring?, unlocked.keys);
        let opens_all = |other: &Ring| {
            other.revision == ring.revision
                && other.open(new).is_some_and(|opened| opened.include(&keys))
        };
        if rings.all.iter().any(opens_all) {
            rings.write(store, &ring).await?;
            // An earlier ring grants nothing that this one does not.
            let _ = rings.retire(store, &ring, known).await;
            return Ok(());
        }
        if rings.holders().len() >= KEYS_MAX {
            return Err(refusal(
                store,
                format!("a store can have at most {KEYS_MAX} keys; remove one first"),
            ));
        }
        match &keys.current {
            // Brokers of an earlier release may still use this store.
            None => {
                store
                    .put(&slot_path(&new.id()), new.wrap_key(&keys.names))
                    .await?
            }
            Some(current) => {
                let mut slots = ring.slots;
                slots.insert(new.id(), new.wrap_key(current));
                rings
                    .write(store, &Ring::new(rings.next_revision(), &slots, &keys))
                    .await?;
            }
        }
    }
    Err(contended(store))
}

/// Removes one of a store's two keys; see [`rotate_data_key`].
pub async fn remove_key(store: &dyn BlobStore, kept: &MasterKey, removed: &KeyId) -> Result<()> {
    rotate_data_key(store, kept, &[], std::slice::from_ref(removed)).await
}

/// Encrypts all later writes with a new random data key that only `own` and `kept` open. Every
/// other key of the store must be in `removed`: the new data key cannot be passed on under any
/// secret in the store, because a removed key has had access to all of them.
pub async fn rotate_data_key(
    store: &dyn BlobStore,
    own: &MasterKey,
    kept: &[MasterKey],
    removed: &[KeyId],
) -> Result<()> {
    let (rings, Some(unlocked)) = load(store, own).await? else {
        return Err(refusal(
            store,
            "the store has no data key yet; the first backup creates one",
        ));
    };
    let mut keys = unlocked.keys;
    let current = keys.rotate();
    let slots = kept
        .iter()
        .chain([own])
        .map(|key| (key.id(), key.wrap_key(&current)));
    let slots: Slots = slots.collect();
    check_holders(&rings.holders(), &own.id(), &slots, removed)
        .map_err(|reason| refusal(store, reason))?;
    let ring = Ring::new(rings.next_revision(), &slots, &keys);
    rings.write(store, &ring).await?;

    let rings = Rings::read(store).await?;
    if rings.revision != Some(ring.revision) || !rings.holders().iter().eq(slots.keys()) {
        return Err(contended(store));
    }
    rings.retire(store, &ring, own).await.map_err(|error| {
        error.explained("the new data key is stored, but the previous key ring could not be deleted; repeat the command, or restart the brokers to make them use the new data key at once")
    })?;
    match rings
        .all
        .iter()
        .find(|old| old.revision < ring.revision && !old.is_included_in(&keys))
    {
        None => Ok(()),
        Some(old) => Err(refusal(
            store,
            format!(
                "the new data key is stored, but another key ring has unknown data keys; repeat the command, or delete {} if nothing written with them is needed",
                old.paths.join(" and ")
            ),
        )),
    }
}

/// No key may lose or gain access unless the operator has said so.
fn check_holders(
    holders: &BTreeSet<KeyId>,
    own: &KeyId,
    slots: &Slots,
    removed: &[KeyId],
) -> std::result::Result<(), String> {
    if removed.contains(own) {
        return Err(
            "the configured key cannot remove itself; configure the new key first".to_owned(),
        );
    }
    if let Some(id) = removed.iter().find(|id| slots.contains_key(*id)) {
        return Err(format!("the key {id} cannot be both kept and removed"));
    }
    if let Some(id) = slots.keys().find(|id| *id != own && !holders.contains(*id)) {
        return Err(format!(
            "the key {id} is not a key of this store; add it with --add first"
        ));
    }
    match holders
        .iter()
        .find(|id| !slots.contains_key(*id) && !removed.contains(id))
    {
        Some(id) => Err(format!(
            "the new data key must also be encrypted for the key {id}; pass that key with --keep FILE, or add --remove {id}"
        )),
        None => Ok(()),
    }
}
