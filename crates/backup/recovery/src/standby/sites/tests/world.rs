//! Sites that run the real protocol on a counter: cut `n` has the first `n` commands.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, ready};
use skep_admin::layout::Layout;
use skep_admin::standby::ChangeReport;
use skep_admin::standby_steps::{Point, Report, Step};
use skep_admin::{Promote, Reply, RequestError, Switchover};
use skep_backup::history::{Cause, Head, History, Origin, Recorded, Timeline, Wanted};
use skep_backup::{RestoreError, RetryPolicy, StoreOwner};
use skep_blob::testkit::{FaultyBlobStore, Plan};
use skep_blob::{BlobRef, MemoryBlobStore};
use skep_protocol::{CutId, Fence};
use skep_system::clock::SystemClock;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::standby::sites::{
    Local, Peers, Planned, Primary, Site, SiteOptions, Watch, WatchOptions,
};

pub const LOG: &str = "first";
pub const PROMOTE: Promote = Promote {
    dry_run: false,
    to: None,
    force: false,
    without_store: false,
    restore_identity: false,
    restore_erased: false,
};

pub async fn pass(seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
}

#[derive(Default)]
pub struct Facts {
    pub fence: Fence,
    pub lease: Option<Instant>,
    pub acknowledged: i64,
    pub archived: i64,
    /// Whether it kept its data, once it is demoted.
    pub demoted: Option<bool>,
    /// The timelines for which standby brokers have sealed.
    pub sealed: Vec<Timeline>,
    /// Whether the primary has acknowledged a command after that.
    pub has_overlapped: bool,
    pub head: Head,
    pub mismatch: Option<String>,
    pub needs_store: bool,
    pub is_unreadable: bool,
    pub activity: Option<u64>,
    pub is_follower: bool,
    pub misses_heartbeats: bool,
    /// Plans that were made while clients waited.
    pub fenced_plans: u32,
    pub planning: Duration,
}

#[derive(Default)]
pub struct Shared(Mutex<Facts>);

impl Shared {
    /// Clients send a command whenever anybody looks.
    pub fn facts(&self) -> MutexGuard<'_, Facts> {
        let mut facts = self.0.lock().unwrap();
        if facts.accepts() {
            facts.acknowledged += 1;
            facts.has_overlapped |= !facts.sealed.is_empty();
        }
        facts
    }
}

impl Facts {
    pub fn accepts(&self) -> bool {
        !self.fence.is_on() && self.lease.is_none_or(|end| Instant::now() < end)
    }
}

impl Primary for Shared {
    fn log<'a>(&'a self, _: &'a History) -> BoxFuture<'a, Option<String>> {
        ready(Some(LOG.to_owned())).boxed()
    }
    fn coordinates(&self) -> bool {
        !self.facts().is_follower
    }
    fn activity(&self) -> Option<u64> {
        self.facts().activity
    }
    fn expects_standby(&self) -> bool {
        false
    }
    fn fence(&self) -> Fence {
        self.facts().fence
    }
    fn raise(&self, fence: Fence) {
        let mut facts = self.facts();
        facts.fence = facts.fence.max(fence);
    }
    fn set_lease(&self, until: Option<Instant>) {
        self.facts().lease = until;
    }
    fn idle_cut(&self) -> BoxFuture<'_, Option<CutId>> {
        ready(Some(CutId(self.facts().archived))).boxed()
    }
    fn prepare(&self) -> BoxFuture<'_, Result<(), String>> {
        ready(Ok(())).boxed()
    }
    fn drain(&self, fence: Fence) -> BoxFuture<'_, Result<CutId, String>> {
        let mut facts = self.facts();
        facts.archived = facts.acknowledged;
        let cut = (facts.fence == fence).then_some(CutId(facts.archived));
        ready(cut.ok_or_else(|| "another fence".to_owned())).boxed()
    }
    fn exported(&self) -> BoxFuture<'_, Result<(), String>> {
        ready(Ok(())).boxed()
    }
    fn demote(&self, _: &Timeline, _: Option<u64>, keeps_data: bool) {
        self.facts().demoted = Some(keeps_data);
    }
}

struct Counter(Arc<Shared>, Mutex<i64>);

pub fn point(cut: i64) -> Point {
    Point {
        partition_count: 1,
        log: LOG.to_owned(),
        backup_id: skep_backup::BackupId::new(1),
        cut,
        time_ms: cut.unsigned_abs(),
    }
}

impl Local for Counter {
    fn report(&self) -> Report {
        let needs_store = self.0.facts().needs_store;
        Report {
            needs_store,
            point: Some(point(*self.1.lock().unwrap())),
            mismatch: self.0.facts().mismatch.clone(),
            ..Report::default()
        }
    }
    fn head(&self) -> Option<Head> {
        Some(self.0.facts().head.clone())
    }
    fn hold(&self) -> BoxFuture<'_, ()> {
        ready(()).boxed()
    }
    fn release(&self) {}
    fn misses_heartbeats(&self) -> bool {
        self.0.facts().misses_heartbeats
    }
    fn plan(&self, _: Wanted) -> BoxFuture<'_, Result<Planned, RestoreError>> {
        let mut facts = self.0.facts();
        facts.fenced_plans += u32::from(facts.fence.is_on());
        let point = point(facts.archived);
        let planned = Planned {
            newest_ms: point.time_ms,
            point,
            notes: Vec::new(),
        };
        match facts.planning {
            Duration::ZERO => ready(Ok(planned)).boxed(),
            time => sleep(time).map(|()| Ok(planned)).boxed(),
        }
    }
    fn check<'a>(&'a self, _: &'a Origin) -> BoxFuture<'a, Result<(), RestoreError>> {
        ready(Ok(())).boxed()
    }
    fn go_to<'a>(&'a self, origin: &'a Origin) -> BoxFuture<'a, Result<bool, RestoreError>> {
        let is_readable = !self.0.facts().is_unreadable;
        if is_readable {
            *self.1.lock().unwrap() = origin.cut;
        }
        ready(Ok(is_readable)).boxed()
    }
    fn seal<'a>(&'a self, timeline: &'a Timeline) -> BoxFuture<'a, Result<bool, RestoreError>> {
        self.0.facts().sealed.push(timeline.clone());
        ready(Ok(true)).boxed()
    }
}

/// A site of three brokers, of which the first few run.
pub struct Standby {
    pub store: Arc<FaultyBlobStore>,
    brokers: Mutex<Vec<Arc<Site>>>,
}

impl Standby {
    pub fn broker(&self, id: usize) -> Arc<Site> {
        Arc::clone(&self.brokers.lock().unwrap()[id])
    }

    pub async fn promote(&self, request: Promote) -> Reply<ChangeReport> {
        self.broker(0).promote(request).await
    }

    pub async fn switchover(&self) -> Reply<ChangeReport> {
        self.broker(0)
            .switchover(Switchover {
                dry_run: false,
                timeout_ms: Some(3000),
            })
            .await
    }
}

impl Peers for Standby {
    fn step(&self, broker: u32, step: Step) -> BoxFuture<'_, Reply<Report>> {
        let site = self.brokers.lock().unwrap().get(broker as usize).cloned();
        let site = site.ok_or(RequestError::Unavailable("not connected".to_owned()));
        Box::pin(async { site?.answer(step).await })
    }
}

pub struct World {
    pub bucket: BlobRef,
    /// The primary's connection to the bucket.
    pub store: Arc<FaultyBlobStore>,
    pub shared: Arc<Shared>,
    pub watches: JoinSet<()>,
    tasks: JoinSet<()>,
}

impl World {
    /// A primary that owns a store and is not running.
    pub async fn new() -> World {
        World::on(Arc::new(MemoryBlobStore::new())).await
    }

    pub async fn on(bucket: BlobRef) -> World {
        let mut world = World {
            store: Arc::new(FaultyBlobStore::new(bucket.clone(), Plan::None)),
            bucket: bucket.clone(),
            shared: Arc::default(),
            watches: JoinSet::new(),
            tasks: JoinSet::new(),
        };
        world.begin(Cause::Start, LOG).await;
        world.facts().archived = 1;
        let shared = Arc::clone(&world.shared);
        world.tasks.spawn(async move {
            loop {
                let head = Head::read(&*bucket, &RetryPolicy::never()).await.unwrap();
                shared.facts().head = head;
                pass(1).await;
            }
        });
        world
    }

    pub fn facts(&self) -> MutexGuard<'_, Facts> {
        self.shared.facts()
    }

    pub async fn recorded(&self) -> Recorded {
        Recorded::read(&*self.bucket, 0, &RetryPolicy::never())
            .await
            .unwrap()
    }

    pub async fn begin(&self, cause: Cause, log: &str) {
        let owner = StoreOwner {
            cluster: "east".to_owned(),
            key: log.to_owned(),
            place: String::new(),
            revision: None,
        };
        let (recorded, timeline) = (self.recorded().await, Timeline::new(cause, log, 1));
        recorded
            .begin(&*self.bucket, timeline, owner, &RetryPolicy::never())
            .await
            .unwrap()
            .unwrap();
    }

    /// Starts a broker of the primary. Each believes that it is the coordinator.
    pub fn start(&mut self, options: WatchOptions) -> Arc<Watch> {
        let watch = Watch::new(
            self.store.clone(),
            self.shared.clone(),
            Arc::new(SystemClock),
            options,
        );
        self.watches.spawn(Arc::clone(&watch).run());
        watch
    }

    pub fn standby(&mut self, name: &str, running: u32) -> Arc<Standby> {
        let store = Arc::new(FaultyBlobStore::new(self.bucket.clone(), Plan::None));
        let standby = Arc::new(Standby {
            store: store.clone(),
            brokers: Mutex::default(),
        });
        for id in 0..running {
            let options = SiteOptions {
                cluster: name.to_owned(),
                place: String::new(),
                token: format!("{name}-{id}"),
                layout: Layout::round_robin(1, 3, 3),
                delay: Duration::ZERO,
                lease: None,
            };
            let local = Counter(Arc::clone(&self.shared), Mutex::new(0));
            let site = Site::new(
                store.clone(),
                local,
                standby.clone(),
                Arc::new(SystemClock),
                options,
            );
            standby.brokers.lock().unwrap().push(Arc::clone(&site));
            self.tasks.spawn(async move { site.run().await });
        }
        standby
    }
}
