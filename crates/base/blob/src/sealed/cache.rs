//! The keys that a process has read, and when it reads them again.
//!
//! Invariant: every write first confirms that its ring has not been retired, so a rotation takes
//! effect at once and depends on no clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use antidote::Mutex;

use super::cipher::DataKeyId;
use super::keys::MasterKey;
use super::rings::{ATTEMPTS, RING_BYTES_MAX, Rings, Unlocked, contended, load, load_or_create};
use crate::{BlobErrorKind, BlobRef, Result};

#[derive(Debug)]
pub struct KeyCache {
    store: BlobRef,
    pub master: MasterKey,
    known: Mutex<Option<Arc<Unlocked>>>,
    /// Whether the last refresh has forbidden writing.
    refused: AtomicBool,
    loading: tokio::sync::Mutex<()>,
}

impl KeyCache {
    pub fn new(store: BlobRef, master: MasterKey) -> KeyCache {
        KeyCache {
            store,
            master,
            known: Mutex::default(),
            refused: AtomicBool::new(false),
            loading: tokio::sync::Mutex::default(),
        }
    }

    fn known(&self) -> Option<Arc<Unlocked>> {
        self.known.lock().clone()
    }

    fn remember(&self, unlocked: Unlocked) -> Arc<Unlocked> {
        let mut known = self.known.lock();
        Arc::clone(known.insert(Arc::new(unlocked)))
    }

    /// `None` if the store has no keys yet, or lacks the data key `needed`. Writes nothing.
    pub async fn for_reading(&self, needed: Option<DataKeyId>) -> Result<Option<Arc<Unlocked>>> {
        let suffices =
            |unlocked: &Unlocked| needed.is_none_or(|id| unlocked.keys.all.contains_key(&id));
        let cached = || self.known().filter(|known| suffices(known));
        if let Some(known) = cached() {
            return Ok(Some(known));
        }
        let _loading = self.loading.lock().await;
        if let Some(known) = cached() {
            return Ok(Some(known));
        }
        let (_, unlocked) = load(&*self.store, &self.master).await?;
        Ok(unlocked
            .filter(suffices)
            .map(|unlocked| self.remember(unlocked)))
    }

    pub async fn for_writing(&self) -> Result<Arc<Unlocked>> {
        if !self.refused.load(Ordering::Relaxed)
            && let Some(known) = self.known()
            && let Ok(ring) = &known.ring
        {
            match self
                .store
                .get_range(&ring.paths[0], 0..RING_BYTES_MAX)
                .await
            {
                Ok(stored) if stored == ring.bytes => return Ok(known),
                Err(error) if error.kind() != BlobErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        self.refresh().await
    }

    /// Reads the rings again, repairs the newest one, and finishes an interrupted rotation.
    pub async fn refresh(&self) -> Result<Arc<Unlocked>> {
        let _loading = self.loading.lock().await;
        let refreshed = self
            .load_and_repair()
            .await
            .map(|unlocked| self.remember(unlocked));
        if !matches!(&refreshed, Err(error) if error.is_transient()) {
            self.refused.store(refreshed.is_err(), Ordering::Relaxed);
        }
        refreshed
    }

    async fn load_and_repair(&self) -> Result<Unlocked> {
        let store = &*self.store;
        if let Some(known) = self.known()
            && let Ok(ring) = &known.ring
        {
            let rings = Rings::read(store).await?;
            if rings.have_lost(ring, &known.keys) {
                rings.write(store, ring).await?;
            }
        }
        for _ in 0..ATTEMPTS {
            let (rings, unlocked) = load_or_create(store, &self.master).await?;
            let ring = unlocked.ring.clone()?;
            match rings.write(store, &ring).await {
                // The ring may have been retired just before the repair.
                Ok(true) => continue,
                // A retention period may forbid retiring or repairing; backups must continue.
                Ok(false) => drop(rings.retire(store, &ring, &self.master).await),
                Err(error) if error.kind() == BlobErrorKind::Locked => {}
                Err(error) => return Err(error),
            }
            return Ok(unlocked);
        }
        Err(contended(store))
    }
}
