//! The simulated backup store, as each node reaches it: with faults, and in some runs encrypted with
//! the operator's key, which changes meanwhile.
//!
//! **Invariant**: the store's clock is that of the simulation.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use futures::StreamExt;
use skep_blob::testkit::{FaultyBlobStore, Plan};
use skep_blob::{
    BlobErrorKind, BlobRef, BlobStore, MasterKey, MemoryBlobStore, SealedStore, add_key, key_ids,
    rotate_data_key,
};
use tokio::runtime::Runtime;

use crate::settings::Plant;
use crate::violation::{Check, Violation};
use crate::world::{Step, World};

/// Where an encrypted store may have something.
const SEALED: [&str; 2] = ["sealed/", "sealed-keys/"];

/// The first bytes of every encrypted object.
const MAGIC: &[u8] = b"SKPE";

/// Steps of changes of the key in the time with faults.
const KEY_STEPS: i64 = 12;

/// The store with its keys.
pub struct Stores {
    memory: Arc<MemoryBlobStore>,
    runtime: Runtime,
    /// Its clock.
    now: Arc<AtomicI64>,
    keys: Option<Keys>,
}

/// The operator's keys of an encrypted store.
#[derive(Debug, Clone)]
struct Keys {
    /// The number of the key that each node has.
    of_nodes: Vec<u8>,
    /// The number of the newest one.
    newest: u8,
    /// A planted bug: a new key also changes that of the objects.
    changes_objects: bool,
}

/// A step of a change of the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyStep {
    /// The new key is added to the store.
    Add,
    /// This node starts to use it.
    Use(usize),
    /// The old one is removed.
    Remove,
}

fn master(number: u8) -> MasterKey {
    let text = format!("{number:02x}").repeat(32);
    MasterKey::parse(&text).expect("64 digits are a key")
}

impl Stores {
    /// An empty store for so many nodes.
    pub fn new(nodes: usize, is_encrypted: bool, plant: Option<Plant>) -> Stores {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        Stores {
            memory: Arc::new(MemoryBlobStore::new()),
            runtime: runtime.expect("a runtime without I/O needs nothing from the system"),
            now: Arc::default(),
            keys: is_encrypted.then(|| Keys {
                of_nodes: vec![1; nodes],
                newest: 1,
                changes_objects: plant == Some(Plant::ObjectsRekeyed),
            }),
        }
    }

    /// Another store with the same objects and keys.
    pub fn copy(&self) -> Stores {
        let copy = Stores {
            keys: self.keys.clone(),
            ..Stores::new(0, false, None)
        };
        copy.wait(async {
            for path in self.memory.paths() {
                let bytes = self.memory.get(&path).await;
                let bytes = bytes.expect("nobody deletes it meanwhile");
                let put = copy.memory.put(&path, bytes).await;
                put.expect("the path is one of a store");
            }
        });
        copy
    }

    /// The same store for another life of the cluster. The keys must not change any more.
    pub fn share(&self) -> Stores {
        Stores {
            memory: Arc::clone(&self.memory),
            now: Arc::clone(&self.now),
            keys: self.keys.clone(),
            ..Stores::new(0, false, None)
        }
    }

    /// Sets the store's clock.
    pub fn set_clock(&self, now: i64) {
        let before = self.now.fetch_max(now, Ordering::Relaxed);
        let passed = u64::try_from(now - before).unwrap_or_default();
        self.memory.advance(Duration::from_millis(passed));
    }

    /// Waits for something that uses the store, at one simulated instant.
    pub fn wait<T>(&self, work: impl Future<Output = T>) -> T {
        self.runtime.block_on(work)
    }

    /// An error's text without the names of encrypted objects. They derive from a random key, so a
    /// log that recorded them would differ between two runs of a seed.
    pub fn repeatable(&self, reason: String) -> String {
        if self.keys.is_none() {
            return reason;
        }
        let words = reason.split(' ').filter(|word| !word.contains('/'));
        Vec::from_iter(words).join(" ")
    }

    /// The store without encryption.
    pub fn plain(&self) -> BlobRef {
        self.memory.clone()
    }

    /// The store as somebody reads it who has the newest key.
    pub fn read(&self) -> BlobRef {
        match &self.keys {
            Some(keys) => Arc::new(SealedStore::new(self.plain(), master(keys.newest))),
            None => self.plain(),
        }
    }

    /// What a node sees of a store that answers like this one, with such faults.
    pub fn faulty(&self, node: usize, below: BlobRef, plan: Plan) -> BlobRef {
        let faulty: BlobRef = Arc::new(FaultyBlobStore::new(below, plan));
        match &self.keys {
            Some(keys) => Arc::new(SealedStore::new(faulty, master(keys.of_nodes[node]))),
            None => faulty,
        }
    }

    /// Takes a step of a change of the key, and returns the next one.
    pub fn change_key(&mut self, step: KeyStep) -> Check<KeyStep> {
        let Some(mut keys) = self.keys.take() else {
            return Ok(KeyStep::Add);
        };
        let next = match step {
            // No more keys have a number.
            KeyStep::Add if keys.newest == u8::MAX => KeyStep::Add,
            KeyStep::Add => {
                self.wait(add(&self.memory, &keys))?;
                keys.newest += 1;
                KeyStep::Use(0)
            }
            KeyStep::Use(node) => {
                keys.of_nodes[node] = keys.newest;
                match node + 1 < keys.of_nodes.len() {
                    true => KeyStep::Use(node + 1),
                    false => KeyStep::Remove,
                }
            }
            KeyStep::Remove => {
                self.wait(remove(&self.memory, &keys))?;
                KeyStep::Add
            }
        };
        self.keys = Some(keys);
        self.check_sealed()?;
        self.wait(check_opens(self.read()))?;
        Ok(next)
    }

    /// Checks that an encrypted store has nothing that anybody could read.
    pub fn check_sealed(&self) -> Check {
        if self.keys.is_none() {
            return Ok(());
        }
        for path in self.memory.paths() {
            let bytes = self.wait(self.memory.get(&path));
            let is_hidden = SEALED.iter().any(|place| path.starts_with(place));
            if !is_hidden || !bytes.is_ok_and(|bytes| bytes.starts_with(MAGIC)) {
                let detail = format!("{path} lies in the store without encryption");
                return Err(Violation::new("sealed", detail));
            }
        }
        Ok(())
    }
}

impl World {
    /// Schedules a step of a change of the key, if the store is encrypted.
    pub fn schedule_key_step(&mut self, step: KeyStep) {
        if self.settings.is_encrypted {
            let mean = self.settings.faulty_ms / KEY_STEPS;
            let after = self.journals.random.wait(mean.max(1));
            self.schedule(after, Step::ChangeKey(step));
        }
    }

    /// Takes a step of a change of the key.
    pub fn change_key(&mut self, step: KeyStep) -> Check {
        self.note(|| format!("the key of the store: {step:?}"));
        let next = self.backups.stores.change_key(step)?;
        self.schedule_key_step(next);
        Ok(())
    }
}

/// Checks that whoever has the newest key can read every object.
async fn check_opens(store: BlobRef) -> Check {
    let mut listing = store.list("");
    while let Some(meta) = listing.next().await {
        let path = meta.map_err(failed)?.path;
        store.get(&path).await.map_err(failed)?;
    }
    Ok(())
}

fn failed(error: skep_blob::BlobError) -> Violation {
    Violation::new("sealed", format!("a change of the key: {error}"))
}

async fn add(store: &Arc<MemoryBlobStore>, keys: &Keys) -> Check {
    let (old, new) = (master(keys.newest), master(keys.newest + 1));
    if keys.changes_objects {
        // Replaces the key ring with that of a new store.
        let other = MemoryBlobStore::new();
        add_key(&other, &old, &new).await.map_err(failed)?;
        let mut rings = store.paths();
        rings.retain(|path| path.starts_with("sealed-keys/"));
        store.delete(&rings).await.map_err(failed)?;
        for path in other.paths() {
            let ring = other.get(&path).await.map_err(failed)?;
            store.put(&path, ring).await.map_err(failed)?;
        }
        return Ok(());
    }
    add_key(&**store, &old, &new).await.map_err(failed)
}

async fn remove(store: &Arc<MemoryBlobStore>, keys: &Keys) -> Check {
    let (old, new) = (master(keys.newest - 1), master(keys.newest));
    // A restore may have interrupted an earlier change, whose key is still there.
    let mut others = key_ids(&**store).await.map_err(failed)?;
    others.retain(|id| *id != new.id());
    let removed = rotate_data_key(&**store, &new, &[], &others).await;
    removed.map_err(failed)?;
    let with_old = SealedStore::new(Arc::clone(store) as BlobRef, old);
    match with_old.list("").next().await {
        Some(Err(error)) if error.kind() == BlobErrorKind::WrongKey => Ok(()),
        _ => Err(Violation::new(
            "sealed",
            "a key that was removed still opens the store",
        )),
    }
}
