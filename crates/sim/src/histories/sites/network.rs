//! The connections of all sites to the store, and the faults that strike at a request.
//!
//! **Invariant**: requests of background tasks take effect at even milliseconds, and the operator
//! acts at odd ones. So the threads of an upload or a restore cannot change the order of events.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use skep_blob::{
    BlobError, BlobErrorKind, BlobMeta, BlobRef, BlobStore, PutOutcome, SealedStore, Version,
};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep};

use super::lock;
use crate::random::Random;

type Result<T> = std::result::Result<T, BlobError>;

/// Longer than the lease, and than the time limit of a switchover.
const DISCONNECTION: Duration = Duration::from_secs(10);

/// What happens at a request, after the store has executed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// All brokers in the role of a primary are killed.
    KillPrimary,
    /// All standby brokers are killed.
    KillStandby,
    /// The standby broker or the primary that has sent it is killed.
    KillSender,
    /// The response is lost.
    LoseResponse,
    /// The same, and the sender's site loses the store for a while.
    Disconnect,
    /// The same, but a new object reaches the store only after its sender has given up.
    DelayWrite,
}

impl Fault {
    /// Every kind.
    pub const ALL: [Fault; 6] = [
        Fault::KillPrimary,
        Fault::KillStandby,
        Fault::KillSender,
        Fault::LoseResponse,
        Fault::Disconnect,
        Fault::DelayWrite,
    ];
}

/// The requests among which a fault is placed. Each kind includes the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counted {
    /// All.
    Requests,
    /// Those that change the store.
    Writes,
    /// Those that change its history.
    Revisions,
}

#[derive(Clone, Copy, Debug)]
pub struct Strike {
    pub fault: Fault,
    pub after: u64,
    pub counted: Counted,
}

#[derive(Debug)]
pub struct Network {
    start: Instant,
    random: Random,
    processes: Vec<Weak<Process>>,
    pub strike: Option<Strike>,
    /// The request at which it has struck.
    pub struck: Option<String>,
    disconnected: BTreeMap<PathBuf, Instant>,
    /// While objects are late: from when on standbys see each.
    pub arrivals: Option<BTreeMap<String, Instant>>,
}

impl Network {
    pub fn new(seed: u64) -> Network {
        Network {
            start: Instant::now(),
            random: Random::new(seed),
            processes: Vec::new(),
            strike: None,
            struck: None,
            disconnected: BTreeMap::new(),
            arrivals: None,
        }
    }

    /// Extends a time so that it ends at an odd or even millisecond.
    pub fn aligned(&self, ms: u64, is_odd: bool) -> Duration {
        let end = self.start.elapsed().as_millis() as u64 + ms;
        Duration::from_millis(ms + (end + u64::from(is_odd)) % 2)
    }

    pub fn disconnect(&mut self, site: &Path) {
        self.disconnected
            .insert(site.to_owned(), Instant::now() + DISCONNECTION);
    }

    pub fn is_connected(&self) -> bool {
        self.disconnected
            .values()
            .all(|until| *until <= Instant::now())
    }

    /// Counts a request, and returns the fault that strikes it.
    fn count(&mut self, sender: &Process, kind: Counted, path: &str) -> Option<Fault> {
        let strike = self.strike.as_mut().filter(|one| one.counted <= kind)?;
        if strike.after > 0 {
            strike.after -= 1;
            return None;
        }
        let fault = self.strike.take()?.fault;
        self.struck = Some(format!(
            "{fault:?} at {path} ({kind:?}, of a {:?})",
            sender.role
        ));
        let all = self.processes.iter().filter_map(Weak::upgrade);
        let kill = |role| {
            all.filter(|one| one.role == role)
                .for_each(|one| one.kill())
        };
        match fault {
            Fault::KillPrimary => kill(Role::Primary),
            Fault::KillStandby => kill(Role::Standby),
            Fault::KillSender => sender.kill(),
            Fault::LoseResponse => {}
            Fault::Disconnect | Fault::DelayWrite => self.disconnect(&sender.site),
        }
        Some(fault)
    }

    fn has_arrived(&mut self, path: &str) -> bool {
        let Some(arrivals) = &mut self.arrivals else {
            return true;
        };
        let draw =
            || Instant::now() + Duration::from_millis(*self.random.pick(&[0, 0, 200, 900, 3_000]));
        // The names of key floors are random.
        path.contains("floor")
            || *arrivals.entry(path.to_owned()).or_insert_with(draw) <= Instant::now()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Primary,
    Standby,
}

/// What is killed as a whole: a standby broker, or all brokers of a primary.
#[derive(Debug)]
pub struct Process {
    network: Arc<Mutex<Network>>,
    site: PathBuf,
    role: Role,
    is_dead: AtomicBool,
    tasks: Mutex<Vec<AbortHandle>>,
}

impl Process {
    pub fn new(network: &Arc<Mutex<Network>>, site: &Path, role: Role) -> Arc<Process> {
        let process = Arc::new(Process {
            network: network.clone(),
            site: site.to_owned(),
            role,
            is_dead: AtomicBool::new(false),
            tasks: Mutex::default(),
        });
        lock(network).processes.push(Arc::downgrade(&process));
        process
    }

    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if !self.is_dead() {
            lock(&self.tasks).push(tokio::spawn(task).abort_handle());
        }
    }

    pub fn kill(&self) {
        self.is_dead.store(true, Ordering::Relaxed);
        lock(&self.tasks).drain(..).for_each(|task| task.abort());
    }

    pub fn is_dead(&self) -> bool {
        self.is_dead.load(Ordering::Relaxed)
    }

    /// Takes the time of one message. Never returns in a dead process.
    pub async fn latency(&self) {
        let time = {
            let mut network = lock(&self.network);
            let ms = 1 + network.random.below(8);
            network.aligned(ms, false)
        };
        sleep(time).await;
        if self.is_dead() {
            std::future::pending::<()>().await;
        }
    }

    /// A connection for background tasks.
    pub fn connect(self: &Arc<Self>, store: BlobRef) -> BlobRef {
        Arc::new(Link {
            process: self.clone(),
            store,
            has_latency: true,
        })
    }

    /// A connection for what the operations call directly. After a kill, its requests fail.
    pub fn connect_directly(self: &Arc<Self>, store: BlobRef) -> BlobRef {
        Arc::new(Link {
            process: self.clone(),
            store,
            has_latency: false,
        })
    }
}

#[derive(Clone, Debug)]
struct Link {
    process: Arc<Process>,
    store: BlobRef,
    has_latency: bool,
}

impl Link {
    fn error(&self, kind: BlobErrorKind, path: &str) -> BlobError {
        BlobError::new(kind, &self.location(), path, "simulated")
    }

    async fn send(&self, kind: Counted, path: &str) -> Result<Option<Fault>> {
        if self.has_latency {
            self.process.latency().await;
        }
        let mut network = lock(&self.process.network);
        if self.process.is_dead()
            || network.disconnected.get(&self.process.site) > Some(&Instant::now())
        {
            return Err(self.error(BlobErrorKind::Unreachable, path));
        }
        if let (Some(arrivals), Role::Standby) = (&mut network.arrivals, self.process.role)
            && kind >= Counted::Writes
        {
            arrivals.insert(path.to_owned(), Instant::now());
        }
        Ok(network.count(&self.process, kind, path))
    }

    async fn respond<T>(&self, fault: Option<Fault>, path: &str, response: Result<T>) -> Result<T> {
        match fault {
            _ if self.process.is_dead() && self.has_latency => std::future::pending().await,
            None | Some(Fault::KillPrimary | Fault::KillStandby) if !self.process.is_dead() => {
                response
            }
            _ => Err(self.error(BlobErrorKind::Unreachable, path)),
        }
    }

    async fn call<T>(
        &self,
        kind: Counted,
        path: &str,
        request: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let fault = self.send(kind, path).await?;
        self.respond(fault, path, request.await).await
    }

    fn sees(&self, path: &str) -> bool {
        self.process.role == Role::Primary || lock(&self.process.network).has_arrived(path)
    }

    async fn read<T>(&self, path: &str, request: impl Future<Output = Result<T>>) -> Result<T> {
        let found = self.call(Counted::Requests, path, request).await?;
        self.sees(path)
            .then_some(found)
            .ok_or_else(|| self.error(BlobErrorKind::NotFound, path))
    }
}

#[async_trait]
impl BlobStore for Link {
    fn location(&self) -> String {
        self.store.location()
    }

    async fn get(&self, path: &str) -> Result<Bytes> {
        self.read(path, self.store.get(path)).await
    }

    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.read(path, self.store.get_range(path, range)).await
    }

    async fn head(&self, path: &str) -> Result<BlobMeta> {
        self.read(path, self.store.head(path)).await
    }

    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)> {
        self.read(path, self.store.get_versioned(path)).await
    }

    async fn put(&self, path: &str, bytes: Bytes) -> Result<()> {
        self.call(Counted::Writes, path, self.store.put(path, bytes))
            .await
    }

    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome> {
        let kind = if path.starts_with("history/") {
            Counted::Revisions
        } else {
            Counted::Writes
        };
        let fault = self.send(kind, path).await?;
        if fault == Some(Fault::DelayWrite) && self.has_latency {
            let (store, late) = (self.store.clone(), path.to_owned());
            tokio::spawn(async move {
                sleep(DISCONNECTION - Duration::from_secs(1)).await;
                store.put_if_absent(&late, bytes).await
            });
            return Err(self.error(BlobErrorKind::Unreachable, path));
        }
        self.respond(fault, path, self.store.put_if_absent(path, bytes).await)
            .await
    }

    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()> {
        self.call(
            Counted::Writes,
            path,
            self.store.put_if_match(path, bytes, version),
        )
        .await
    }

    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>> {
        self.list_after(prefix, "")
    }

    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        let (link, prefix, after) = (self.clone(), prefix.to_owned(), after.to_owned());
        let listing = async move {
            let request = async { link.store.list_after(&prefix, &after).try_collect().await };
            let mut found: Vec<BlobMeta> = link.call(Counted::Requests, &prefix, request).await?;
            found.retain(|meta| link.sees(&meta.path));
            Ok::<_, BlobError>(stream::iter(found).map(Ok))
        };
        stream::once(listing).try_flatten().boxed()
    }

    async fn delete(&self, paths: &[String]) -> Result<()> {
        self.call(Counted::Writes, "", self.store.delete(paths))
            .await
    }

    fn sealed(&self) -> Option<&SealedStore> {
        self.store.sealed()
    }
}
