//! Runs the production `Watch` on each broker of a primary.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_backup::history::{History, Origin, Timeline};
use skep_backup_service::store::OwnedStore;
use skep_blob::BlobRef;
use skep_protocol::{CutId, Fence};
use skep_standby::sites::{Primary, Watch, WatchOptions};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

use super::lock;
use super::network::Process;
use crate::histories::cluster::Running;
use crate::histories::node::Node;

/// How long a broker waits for the history before it serves.
const START_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Default)]
struct Memory {
    serves: bool,
    lease: Option<Instant>,
    is_demoted: bool,
    /// The branch point, if a switchover has demoted it.
    handover: Option<Origin>,
}

struct Member {
    process: Arc<Process>,
    owned: Arc<OwnedStore>,
    leader: Arc<Node>,
    fence: Arc<Mutex<Fence>>,
    memory: Mutex<Memory>,
    archiver: Archiver,
}

type Archiver = mpsc::UnboundedSender<oneshot::Sender<Option<CutId>>>;

/// Flushes the archive on request, in a local task: the archive writer's futures are not `Send`.
fn spawn_archiver(process: Arc<Process>, leader: Arc<Node>) -> Archiver {
    let (archiver, mut requests): (Archiver, _) = mpsc::unbounded_channel();
    tokio::task::spawn_local(async move {
        while let Some(response) = requests.recv().await
            && !process.is_dead()
        {
            let _ = response.send(leader.flush().await);
        }
    });
    archiver
}

/// Dropping it kills the brokers.
pub struct Watches {
    pub process: Arc<Process>,
    brokers: Vec<(Arc<Member>, Arc<Watch>)>,
}

impl Drop for Watches {
    fn drop(&mut self) {
        self.process.kill();
    }
}

impl Watches {
    pub fn start(
        process: Arc<Process>,
        store: BlobRef,
        running: &Running,
        fence: &Arc<Mutex<Fence>>,
        lease: Option<Duration>,
    ) -> Watches {
        let store = process.connect(store);
        let options = WatchOptions {
            lease,
            heartbeat_interval: Some(Duration::from_secs(4)),
            ..WatchOptions::default()
        };
        let archiver = spawn_archiver(process.clone(), running.leader.clone());
        let start = |owned: &Arc<OwnedStore>| {
            let member = Arc::new(Member {
                process: process.clone(),
                owned: owned.clone(),
                leader: running.leader.clone(),
                fence: fence.clone(),
                memory: Mutex::default(),
                archiver: archiver.clone(),
            });
            let watch = Watch::new(
                store.clone(),
                member.clone(),
                running.leader.clock.clone(),
                options,
            );
            let broker = (member.clone(), watch.clone());
            process.spawn(async move {
                let _ = timeout(START_TIMEOUT, watch.look()).await;
                lock(&member.memory).serves = true;
                watch.run().await;
            });
            broker
        };
        Watches {
            brokers: running.brokers.iter().map(start).collect(),
            process,
        }
    }

    /// Whether the leader would acknowledge a command now.
    pub fn accepts(&self) -> bool {
        !self.process.is_dead()
            && self.brokers.iter().any(|(member, _)| {
                let memory = lock(&member.memory);
                member.coordinates()
                    && memory.serves
                    && !member.fence().is_on()
                    && memory.lease.is_none_or(|until| Instant::now() < until)
            })
    }

    /// Once all brokers are demoted: the branch point at which each may adopt its data.
    pub fn demotions(&self) -> Option<Vec<Option<Origin>>> {
        let memories = self.brokers.iter().map(|(member, _)| lock(&member.memory));
        memories
            .map(|one| one.is_demoted.then(|| one.handover.clone()))
            .collect()
    }

    pub fn problems(&self) -> Vec<String> {
        self.brokers
            .iter()
            .flat_map(|(_, watch)| watch.status().problems)
            .collect()
    }

    pub fn force_rejoin(&self) {
        for (_, watch) in &self.brokers {
            // A broker that has not seen its successor yet is asked again.
            let _ = watch.rejoin(true);
        }
    }
}

impl Primary for Member {
    fn log<'a>(&'a self, history: &'a History) -> BoxFuture<'a, Option<String>> {
        Box::pin(self.owned.log(history))
    }

    fn coordinates(&self) -> bool {
        Arc::ptr_eq(&self.owned, &self.leader.owned)
    }

    fn fence(&self) -> Fence {
        *lock(&self.fence)
    }

    fn raise(&self, fence: Fence) {
        let mut own = lock(&self.fence);
        *own = fence.max(*own);
    }

    fn set_lease(&self, until: Option<Instant>) {
        lock(&self.memory).lease = until;
    }

    fn idle_cut(&self) -> BoxFuture<'_, Option<CutId>> {
        Box::pin(async {
            self.process.latency().await;
            self.leader.archived_cut().await
        })
    }

    fn prepare(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { self.drain(self.fence()).await.map(drop) })
    }

    fn drain(&self, fence: Fence) -> BoxFuture<'_, Result<CutId, String>> {
        Box::pin(async move {
            self.raise(fence);
            self.process.latency().await;
            if self.fence() > fence {
                return Err("a partition has a higher fence".to_owned());
            }
            let (response, flushed) = oneshot::channel();
            let _ = self.archiver.send(response);
            let cut = flushed.await.ok().flatten();
            self.process.latency().await;
            cut.ok_or_else(|| "the log is not archived".to_owned())
        })
    }

    fn exported(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    fn demote(&self, successor: &Timeline, handover: Option<u64>, _: bool) {
        let mut memory = lock(&self.memory);
        (memory.is_demoted, memory.handover) = (true, handover.and(successor.origin.clone()));
    }
}
