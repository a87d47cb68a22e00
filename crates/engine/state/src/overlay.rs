//! The layered in-memory overlay over a partition's store, which is written back in the background.
//!
//! ```text
//! pending   writes of proposed but unapplied batches, one layer each; dropped with the leadership
//! active    applied writes
//! frozen    applied writes being written to the store, oldest first
//! store     durable writes
//! ```

use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;

use crate::{
    KeyBytes, KeyRange, Layer, LocalMeta, Op, Read, Snapshot, StateError, Store, Visitor, merge,
};

/// A frozen layer to be written to the store.
#[derive(Debug, Clone)]
pub struct FlushTicket {
    number: u64,
    layer: Arc<Layer>,
    meta: LocalMeta,
}

impl FlushTicket {
    /// Writes the layer to the store durably. Tickets of one overlay must be written in the order
    /// in which they were created.
    pub fn write_to(&self, store: &dyn Store) -> Result<(), StateError> {
        let mut writes = self
            .layer
            .iter()
            .map(|(key, op)| (key, op.value().map(Bytes::as_ref)));
        store.write(&mut writes, &self.meta)
    }

    /// The keys that the layer writes, in order.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> + Clone {
        self.layer.iter().map(|(key, _)| key)
    }

    /// The replica's own metadata that belongs to this layer.
    pub const fn meta(&self) -> &LocalMeta {
        &self.meta
    }
}

/// The complete state of a partition, as the leader's processor sees it.
pub struct Overlay {
    pending: VecDeque<Layer>,
    active: Layer,
    frozen: VecDeque<FlushTicket>,
    next_ticket: u64,
    store: Arc<dyn Store>,
}

impl Overlay {
    /// Creates an overlay without any layers.
    pub fn new(store: Arc<dyn Store>) -> Overlay {
        Overlay {
            pending: VecDeque::new(),
            active: Layer::default(),
            frozen: VecDeque::new(),
            next_ticket: 0,
            store,
        }
    }

    /// The store below all layers.
    pub fn store(&self) -> Arc<dyn Store> {
        Arc::clone(&self.store)
    }

    /// Starts a batch on top of all others.
    pub fn begin_batch(&mut self) {
        self.pending.push_back(Layer::default());
    }

    /// Adds a command's writes to the latest batch.
    pub fn absorb(&mut self, writes: Layer) {
        let batch = self.pending.back_mut().expect("a batch has been begun");
        if batch.is_empty() {
            *batch = writes;
            return;
        }
        for (key, op) in writes {
            batch.write(key, op);
        }
    }

    /// The writes of the latest batch.
    pub fn batch_writes(&self) -> &Layer {
        self.pending.back().expect("a batch has been begun")
    }

    /// Drops the latest batch, which has no writes.
    pub fn drop_empty_batch(&mut self) {
        let batch = self.pending.pop_back().expect("a batch has been begun");
        assert!(batch.is_empty(), "only an empty batch is dropped alone");
    }

    /// Number of pending batches.
    pub fn pending_batches(&self) -> usize {
        self.pending.len()
    }

    /// Applies the oldest pending batch.
    pub fn apply_pending(&mut self) {
        let batch = self
            .pending
            .pop_front()
            .expect("only pending batches are applied");
        self.apply(batch);
    }

    /// Applies writes that were not pending here: on a follower, or during a replay.
    pub fn apply(&mut self, writes: impl IntoIterator<Item = (impl Into<KeyBytes>, Op)>) {
        for (key, op) in writes {
            self.active.write(key, op);
        }
    }

    /// Whether a pending batch writes to the table with this prefix.
    pub fn has_pending_writes(&self, table: u8) -> bool {
        let mut writes = self.pending.iter().flat_map(Layer::iter);
        writes.any(|(key, _)| key.first() == Some(&table))
    }

    /// Drops all pending batches, after the leadership was lost.
    pub fn drop_pending(&mut self) {
        self.pending.clear();
    }

    /// Freezes the active layer, so that it can be written to the store.
    pub fn rotate(&mut self, meta: LocalMeta) -> FlushTicket {
        let ticket = FlushTicket {
            number: self.next_ticket,
            layer: Arc::new(self.active.take()),
            meta,
        };
        self.next_ticket += 1;
        self.frozen.push_back(ticket.clone());
        ticket
    }

    /// Drops a layer after it was written durably; reads then use the store.
    pub fn flushed(&mut self, ticket: &FlushTicket) {
        let oldest = self
            .frozen
            .pop_front()
            .expect("only frozen layers are flushed");
        assert_eq!(oldest.number, ticket.number, "layers are flushed in order");
    }

    /// The frozen state after the last applied batch. The caller must have rotated, so that the
    /// active layer is empty.
    pub fn view(&self) -> Result<View, StateError> {
        assert!(
            self.active.is_empty(),
            "a view is taken right after the active layer was frozen"
        );
        let layers = self
            .frozen
            .iter()
            .rev()
            .map(|ticket| Arc::clone(&ticket.layer))
            .collect();
        Ok(View {
            layers,
            snapshot: self.store.snapshot()?,
        })
    }

    /// Approximate memory of applied writes that are not in the store yet.
    pub fn unflushed_bytes(&self) -> usize {
        self.active.bytes()
            + self
                .frozen
                .iter()
                .map(|ticket| ticket.layer.bytes())
                .sum::<usize>()
    }

    /// Approximate memory of the active layer.
    pub const fn active_bytes(&self) -> usize {
        self.active.bytes()
    }

    /// Number of layers that are not in the store yet.
    pub fn frozen_layers(&self) -> usize {
        self.frozen.len()
    }

    /// Approximate memory of pending batches.
    pub fn pending_bytes(&self) -> usize {
        self.pending.iter().map(Layer::bytes).sum()
    }

    /// The applied state, without pending batches.
    pub const fn applied(&self) -> Applied<'_> {
        Applied { overlay: self }
    }

    fn applied_layers(&self) -> impl Iterator<Item = &Layer> {
        std::iter::once(&self.active)
            .chain(self.frozen.iter().rev().map(|ticket| ticket.layer.as_ref()))
    }

    /// The store, without sharing it.
    pub(crate) fn base(&self) -> &dyn Read {
        &*self.store
    }

    /// All layers, the uppermost first.
    pub(crate) fn all_layers(&self) -> impl Iterator<Item = &Layer> {
        self.pending.iter().rev().chain(self.applied_layers())
    }
}

/// The value of a key of `base` as changed by `layers`, of which the first is the uppermost.
pub(crate) fn peek_through<'a>(
    mut layers: impl Iterator<Item = &'a Layer>,
    base: &dyn Read,
    key: &[u8],
) -> Result<Option<Cow<'a, Bytes>>, StateError> {
    let wanted = KeyBytes::from(key);
    match layers.find_map(|layer| layer.get(&wanted)) {
        Some(op) => Ok(op.value().map(Cow::Borrowed)),
        None => Ok(base.get(key)?.map(Cow::Owned)),
    }
}

fn get_through<'a>(
    layers: impl Iterator<Item = &'a Layer>,
    base: &dyn Read,
    key: &[u8],
) -> Result<Option<Bytes>, StateError> {
    Ok(peek_through(layers, base, key)?.map(Cow::into_owned))
}

impl Read for Overlay {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        get_through(self.all_layers(), &*self.store as &dyn Read, key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        let layers = self.all_layers();
        merge::scan(layers, &*self.store as &dyn Read, range, visit)
    }
}

/// The applied state of an overlay.
pub struct Applied<'a> {
    overlay: &'a Overlay,
}

impl Read for Applied<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        get_through(
            self.overlay.applied_layers(),
            &*self.overlay.store as &dyn Read,
            key,
        )
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        let layers = self.overlay.applied_layers();
        merge::scan(layers, &*self.overlay.store as &dyn Read, range, visit)
    }
}

/// The state after exactly one batch, whatever is written later.
#[derive(Clone)]
pub struct View {
    layers: Vec<Arc<Layer>>,
    snapshot: Arc<dyn Snapshot>,
}

impl Read for View {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        get_through(
            self.layers.iter().map(Arc::as_ref),
            &*self.snapshot as &dyn Read,
            key,
        )
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        let layers = self.layers.iter().map(Arc::as_ref);
        merge::scan(layers, &*self.snapshot as &dyn Read, range, visit)
    }
}

#[cfg(test)]
mod tests;
