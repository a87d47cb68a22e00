//! The simulated backup store: its latency, and the faults that strike at a request.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant, UNIX_EPOCH};

use antidote::Mutex;
use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt, TryStreamExt};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use skep_blob::{
    BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, MemoryBlobStore, PutOutcome, Result,
    Version,
};
use skep_sim_os as os;

use super::Host;
use super::simulated::Simulation;

/// Longer than the lease, and than the time limit of a switchover.
const DISCONNECTION: Duration = Duration::from_secs(10);
const LATENCY_MS: Range<u64> = 1..9;
/// Cents for a million requests, as in S3 Standard. A listing costs as much as a write.
const READ_PRICE: u64 = 40;
const WRITE_PRICE: u64 = 500;
const REPLICATION_MS: [u64; 5] = [0, 0, 200, 900, 3_000];

/// What happens after the store has executed a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    KillSender,
    KillSite,
    KillOtherSites,
    LoseResponse,
    /// The response is lost, and the sender's site loses the store for a while.
    Disconnect,
    /// The same, but a new object arrives only after its sender has given up.
    DelayWrite,
}

impl Fault {
    pub const ALL: [Fault; 6] = [
        Fault::KillSender,
        Fault::KillSite,
        Fault::KillOtherSites,
        Fault::LoseResponse,
        Fault::Disconnect,
        Fault::DelayWrite,
    ];
}

/// A class of requests. Each includes the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requests {
    All,
    Writes,
    /// Those that change the timeline history.
    Revisions,
}

/// A fault after a number of requests.
#[derive(Clone, Copy, Debug)]
pub struct Injection {
    pub fault: Fault,
    pub after: u64,
    pub counted: Requests,
}

#[derive(Debug)]
struct State {
    random: SmallRng,
    time: Duration,
    latency_min: Duration,
    /// Millionths of a cent, by site.
    bills: BTreeMap<u8, u64>,
    injection: Option<Injection>,
    disconnected: BTreeMap<u8, Instant>,
    /// The site that sees new objects late, as in a replicated bucket.
    replica: Option<u8>,
    delays: BTreeMap<String, Duration>,
}

#[derive(Debug)]
pub struct Bucket {
    objects: Arc<MemoryBlobStore>,
    simulation: Weak<Simulation>,
    state: Mutex<State>,
}

impl Bucket {
    pub fn new(seed: u64, simulation: Weak<Simulation>) -> Arc<Bucket> {
        let state = State {
            random: SmallRng::seed_from_u64(seed),
            time: Duration::ZERO,
            latency_min: Duration::ZERO,
            bills: BTreeMap::new(),
            injection: None,
            disconnected: BTreeMap::new(),
            replica: None,
            delays: BTreeMap::new(),
        };
        Arc::new(Bucket {
            objects: Arc::default(),
            simulation,
            state: Mutex::new(state),
        })
    }

    /// The objects, with the store's clock set to the true time.
    pub fn direct(&self) -> BlobRef {
        let now = os::true_time();
        self.objects
            .advance(now - std::mem::replace(&mut self.state.lock().time, now));
        self.objects.clone()
    }

    pub fn connect(self: &Arc<Self>, host: Host) -> BlobRef {
        Arc::new(Link {
            bucket: Arc::clone(self),
            host,
        })
    }

    pub fn set_latency(&self, latency: Duration) {
        self.state.lock().latency_min = latency;
    }

    /// The dollars that each site's requests have cost since the last call.
    pub fn take_bills(&self) -> Vec<f64> {
        let bills = std::mem::take(&mut self.state.lock().bills);
        bills.into_values().map(|bill| bill as f64 / 1e8).collect()
    }

    pub fn inject(&self, injection: Option<Injection>) {
        self.state.lock().injection = injection;
    }

    pub fn disconnect(&self, site: u8) {
        self.state
            .lock()
            .disconnected
            .insert(site, Instant::now() + DISCONNECTION);
    }

    pub fn is_connected(&self) -> bool {
        self.state
            .lock()
            .disconnected
            .values()
            .all(|until| *until <= Instant::now())
    }

    pub fn replicate_to(&self, site: Option<u8>) {
        self.state.lock().replica = site;
    }
}

#[derive(Clone, Debug)]
struct Link {
    bucket: Arc<Bucket>,
    host: Host,
}

impl Link {
    fn error(&self, kind: BlobErrorKind, path: &str) -> BlobError {
        BlobError::new(kind, &self.location(), path, "simulated")
    }

    fn charge(&self, price: u64) {
        *self
            .bucket
            .state
            .lock()
            .bills
            .entry(self.host.site)
            .or_default() += price;
    }

    async fn send(&self, class: Requests, path: &str) -> Result<Option<Fault>> {
        let latency = self.bucket.state.lock().random.random_range(LATENCY_MS);
        let latency = Duration::from_millis(latency).max(self.bucket.state.lock().latency_min);
        self.charge(if class == Requests::All {
            READ_PRICE
        } else {
            WRITE_PRICE
        });
        tokio::time::sleep(latency).await;
        self.bucket.direct();
        let mut state = self.bucket.state.lock();
        if state.disconnected.get(&self.host.site) > Some(&Instant::now()) {
            return Err(self.error(BlobErrorKind::Unreachable, path));
        }
        let due = state.injection.take_if(|injection| {
            let is_due = injection.counted <= class && injection.after == 0;
            injection.after -= u64::from(injection.counted <= class && !is_due);
            is_due
        });
        Ok(due.map(|injection| injection.fault))
    }

    fn respond<T>(&self, fault: Option<Fault>, path: &str, response: Result<T>) -> Result<T> {
        let Some((fault, simulation)) = fault.zip(self.bucket.simulation.upgrade()) else {
            return response;
        };
        println!("    injected {fault:?} at {path} of {:?}", self.host);
        match fault {
            Fault::KillSender => simulation.kill(|host| host == self.host),
            Fault::KillSite => simulation.kill(|host| host.site == self.host.site),
            Fault::KillOtherSites => {
                simulation.kill(|host| host.site != self.host.site);
                return response;
            }
            Fault::LoseResponse => {}
            Fault::Disconnect | Fault::DelayWrite => self.bucket.disconnect(self.host.site),
        }
        os::reschedule();
        Err(self.error(BlobErrorKind::Unreachable, path))
    }

    async fn call<T>(
        &self,
        class: Requests,
        path: &str,
        request: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let fault = self.send(class, path).await?;
        self.respond(fault, path, request.await)
    }

    fn sees(&self, object: &BlobMeta) -> bool {
        let State {
            replica,
            delays,
            random,
            time,
            ..
        } = &mut *self.bucket.state.lock();
        let draw =
            || Duration::from_millis(REPLICATION_MS[random.random_range(..REPLICATION_MS.len())]);
        *replica != Some(self.host.site)
            || object.modified + *delays.entry(object.path.clone()).or_insert_with(draw)
                <= UNIX_EPOCH + *time
    }

    async fn read<T>(&self, path: &str, request: impl Future<Output = Result<T>>) -> Result<T> {
        let found = self.call(Requests::All, path, request).await?;
        let is_visible = self.sees(&self.bucket.objects.head(path).await?);
        is_visible
            .then_some(found)
            .ok_or_else(|| self.error(BlobErrorKind::NotFound, path))
    }
}

#[async_trait]
impl BlobStore for Link {
    fn location(&self) -> String {
        self.bucket.objects.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.read(path, self.bucket.objects.get(path)).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.read(path, self.bucket.objects.get_range(path, range))
            .await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.read(path, self.bucket.objects.head(path)).await
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.read(path, self.bucket.objects.get_versioned(path))
            .await
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.call(Requests::Writes, path, self.bucket.objects.put(path, bytes))
            .await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        let class = if path.contains("history/") {
            Requests::Revisions
        } else {
            Requests::Writes
        };
        let fault = self.send(class, path).await?;
        if fault != Some(Fault::DelayWrite) {
            return self.respond(
                fault,
                path,
                self.bucket.objects.put_if_absent(path, bytes).await,
            );
        }
        let (bucket, late) = (Arc::clone(&self.bucket), path.to_owned());
        os::Process::spawn(move || {
            std::thread::sleep(DISCONNECTION - Duration::from_secs(1));
            bucket.direct().put_if_absent(&late, bytes).now_or_never();
        });
        self.respond(fault, path, Ok(PutOutcome::Created))
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        self.call(
            Requests::Writes,
            path,
            self.bucket.objects.put_if_match(path, bytes, version),
        )
        .await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.list_after(prefix, "")
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        let (link, prefix, after) = (self.clone(), prefix.to_owned(), after.to_owned());
        let listing = async move {
            link.charge(WRITE_PRICE - READ_PRICE);
            let request = async {
                link.bucket
                    .objects
                    .list_after(&prefix, &after)
                    .try_collect()
                    .await
            };
            let mut found: Vec<BlobMeta> = link.call(Requests::All, &prefix, request).await?;
            found.retain(|object| link.sees(object));
            Ok::<_, BlobError>(stream::iter(found).map(Ok))
        };
        stream::once(listing).try_flatten().boxed()
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        self.call(Requests::Writes, "", self.bucket.objects.delete(paths))
            .await
    }
}
