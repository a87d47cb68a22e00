//! Settings of a store, with the reasons for the defaults.

use std::sync::Arc;

use lsm_tree::{Cache, DescriptorTable};

/// Memory and file descriptors shared by the stores of a node.
#[derive(Clone)]
pub struct SharedCache {
    pub(crate) blocks: Arc<Cache>,
    pub(crate) files: Arc<DescriptorTable>,
}

impl SharedCache {
    /// Caches about `bytes` bytes of blocks, and keeps at most `files` table files open.
    pub fn new(bytes: u64, files: usize) -> SharedCache {
        SharedCache {
            blocks: Arc::new(Cache::with_capacity_bytes(bytes)),
            files: Arc::new(DescriptorTable::new(files)),
        }
    }

    /// Current size of the cached blocks in bytes.
    pub fn bytes(&self) -> u64 {
        self.blocks.size()
    }
}

impl Default for SharedCache {
    /// 32 MiB: enough for the indexes and filters of several GiB of state. The system's page cache
    /// holds the rest.
    fn default() -> SharedCache {
        SharedCache::new(32 << 20, 256)
    }
}

/// Settings for opening a store.
#[derive(Clone, Default)]
pub struct StoreOptions {
    /// The cache, which all stores of a node should share.
    pub cache: SharedCache,
}
