//! The source of the pairs.

/// Whether a scan continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Visit {
    /// Continue with the next pair.
    Continue,
    /// Stop; the scan returns `Ok`.
    Stop,
}

/// The frozen content of a partition at its checkpoint. It must not change while it is being read.
pub trait Content: Send + Sync + 'static {
    /// Visits all pairs with `key >= from` in strictly ascending key order until `visit` returns
    /// `Stop`. Blocking.
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> Result<(), ContentError>;

    /// When the partition was last purged, in milliseconds since 1970. Reads at most one pair.
    fn purged_at_ms(&self) -> Result<Option<u64>, ContentError> {
        Ok(None)
    }
}

/// The content cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("read the partition's content: {detail}")]
pub struct ContentError {
    /// What failed, as reported by the store below.
    pub detail: String,
}
