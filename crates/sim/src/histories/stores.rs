//! The backup store, the stores for copies, and the clocks.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
use skep_blob::{
    BlobErrorKind, BlobRef, EncryptionGuard, GuardedStore, MasterKey, MemoryBlobStore,
    ReadOnlyStore, SealedStore,
};
use skep_system::clock::Clock;
use tokio::time::Instant;

/// Early enough for short numbers in a trace, and late enough for clocks that are set back.
const START_MS: u64 = 10_000_000_000;

/// The brokers' wall clock.
#[derive(Debug)]
pub struct WallClock {
    start: Instant,
    pub skew_ms: AtomicI64,
}

impl WallClock {
    pub fn new() -> WallClock {
        WallClock {
            start: Instant::now(),
            skew_ms: AtomicI64::new(0),
        }
    }

    fn true_ms(&self) -> u64 {
        START_MS + self.start.elapsed().as_millis() as u64
    }
}

impl Clock for WallClock {
    fn now_ms(&self) -> u64 {
        self.true_ms()
            .saturating_add_signed(self.skew_ms.load(Ordering::Relaxed))
    }
}

/// A set of backups with its own history. The first two share a bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum View {
    Plain,
    Encrypted,
    CopyOfPlain,
    CopyOfEncrypted,
}

impl View {
    pub const fn copy(self) -> View {
        match self {
            View::Plain | View::CopyOfPlain => View::CopyOfPlain,
            View::Encrypted | View::CopyOfEncrypted => View::CopyOfEncrypted,
        }
    }

    /// The other part of the bucket.
    pub const fn other(self) -> View {
        match self {
            View::Plain => View::Encrypted,
            _ => View::Plain,
        }
    }
}

pub struct Stores {
    pub bucket: Arc<MemoryBlobStore>,
    copies: [Arc<MemoryBlobStore>; 2],
    /// The brokers' connection. Operators and checks reach the bucket during an outage, too.
    link: Arc<FaultyBlobStore>,
    pub has_outage: bool,
    /// The number of the operator's encryption key.
    pub key: u64,
    time_ms: u64,
}

pub fn master_key(number: u64) -> MasterKey {
    MasterKey::parse(&format!("{number:016x}").repeat(4)).expect("64 hexadecimal digits are a key")
}

impl Stores {
    pub fn new() -> Stores {
        let bucket = Arc::new(MemoryBlobStore::new());
        Stores {
            link: Arc::new(FaultyBlobStore::new(bucket.clone(), Plan::None)),
            bucket,
            copies: Default::default(),
            has_outage: false,
            key: 1,
            time_ms: 0,
        }
    }

    /// Advances the stores' clocks, which are never wrong.
    pub fn follow(&mut self, clock: &WallClock) {
        let passed = clock.true_ms() - self.time_ms;
        self.time_ms += passed;
        for store in self.copies.iter().chain([&self.bucket]) {
            store.advance(Duration::from_millis(passed));
        }
    }

    /// Begins an outage after this number of requests, or ends it.
    pub fn set_outage(&mut self, after: Option<u64>) {
        self.has_outage = after.is_some();
        let fault = Fault::Refuse(BlobErrorKind::Unreachable);
        self.link
            .set_plan(after.map_or(Plan::None, |after| Plan::From(after, fault)));
    }

    pub fn for_broker(&self, view: View, allow_unencrypted: bool) -> BlobRef {
        let store: BlobRef = match view {
            View::Encrypted => Arc::new(SealedStore::new(self.link.clone(), master_key(self.key))),
            _ => self.link.clone(),
        };
        let guard = EncryptionGuard::new(store.clone(), allow_unencrypted);
        Arc::new(GuardedStore::new(store, Arc::new(guard)))
    }

    pub fn writable(&self, view: View) -> BlobRef {
        self.decrypted(view, self.raw(view))
    }

    pub fn read_only(&self, view: View) -> BlobRef {
        self.decrypted(view, Arc::new(ReadOnlyStore::new(self.raw(view))))
    }

    fn raw(&self, view: View) -> BlobRef {
        match view {
            View::Plain | View::Encrypted => self.bucket.clone(),
            View::CopyOfPlain => self.copies[0].clone(),
            View::CopyOfEncrypted => self.copies[1].clone(),
        }
    }

    fn decrypted(&self, view: View, store: BlobRef) -> BlobRef {
        match view {
            View::Encrypted => Arc::new(SealedStore::existing(store, master_key(self.key))),
            _ => store,
        }
    }
}
