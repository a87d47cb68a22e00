//! Brokers with simulated disks and a simulated network, in paused time.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_record::{
    ClusterRecord, Durable, Host, Identity, Member, Register, Request, Response, Switches,
};
use tokio::task::JoinHandle;
use tokio::time::sleep;

#[derive(Clone)]
pub struct Volume {
    pub id: String,
    pub state: Durable,
}

struct Process {
    id: u64,
    register: Arc<Register>,
    task: JoinHandle<()>,
}

#[derive(Default)]
pub struct Shared {
    random: u64,
    running: BTreeMap<u32, Process>,
    pub volumes: BTreeMap<u32, Volume>,
    /// The percentage of messages and writes that fail.
    pub loss: u64,
    pub are_disks_full: bool,
    /// Messages and writes so far.
    pub operations: u64,
    /// Every version that a broker has tried to store as chosen.
    pub chosen: Vec<ClusterRecord>,
}

#[derive(Clone)]
pub struct World {
    pub size: u32,
    shared: Arc<Mutex<Shared>>,
}

pub async fn settle() {
    sleep(Duration::from_secs(60)).await;
}

impl World {
    pub fn new(size: u32, seed: u64) -> World {
        let shared = Arc::default();
        let world = World { size, shared };
        world.lock().random = seed << 32;
        world.start_all();
        world
    }

    pub fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap()
    }

    pub fn below(&self, limit: u64) -> u64 {
        let mut shared = self.lock();
        shared.random += 1;
        BuildHasherDefault::<DefaultHasher>::new().hash_one(shared.random) % limit
    }

    pub fn running(&self, node: u32) -> Option<Arc<Register>> {
        Some(Arc::clone(&self.lock().running.get(&node)?.register))
    }

    pub fn at(&self, node: u32) -> Arc<Register> {
        self.running(node).unwrap()
    }

    pub fn start_all(&self) {
        (0..self.size).for_each(|node| self.start(node));
    }

    pub fn start(&self, node: u32) {
        if self.running(node).is_some() {
            return;
        }
        let (id, world) = (self.below(u64::MAX), self.clone());
        let mut shared = self.lock();
        let volume = shared.volumes.entry(node).or_insert(Volume {
            id: id.to_string(),
            state: Durable::default(),
        });
        let own = Identity {
            node,
            directory: Some(volume.id.clone()),
            first_members: (0..self.size).collect(),
        };
        let host = Arc::new(Broker { world, node, id });
        let register = Arc::new(Register::new(own, volume.state.clone(), host, id));
        for (other, process) in &shared.running {
            for (one, peer) in [(&process.register, node), (&register, *other)] {
                one.connected(peer);
                one.identified(peer);
            }
        }
        let task = tokio::spawn(run(Arc::clone(&register), self.size));
        shared.running.insert(node, Process { id, register, task });
    }

    pub fn crash(&self, node: u32) {
        let mut shared = self.lock();
        if let Some(process) = shared.running.remove(&node) {
            process.task.abort();
            shared
                .running
                .values()
                .for_each(|it| it.register.disconnected(node));
        }
    }

    pub fn crash_all(&self) {
        (0..self.size).for_each(|node| self.crash(node));
    }

    pub fn lose(&self, node: u32) {
        self.crash(node);
        self.lock().volumes.remove(&node);
    }

    /// The record, which all running brokers must have stored and be voters of.
    #[track_caller]
    pub fn agreed(&self) -> ClusterRecord {
        let shared = self.lock();
        let record = shared
            .running
            .values()
            .find_map(|it| it.register.record())
            .unwrap();
        for node in shared.running.keys() {
            let Volume { id, state } = &shared.volumes[node];
            assert_eq!(state.acceptor.chosen.as_ref(), Some(&record));
            assert_eq!(state.switches, record.switches);
            assert!(record.is_voter(*node, id));
        }
        record
    }
}

async fn run(register: Arc<Register>, size: u32) {
    let initial = ClusterRecord {
        members: (0..size).map(|node| (node, Member::default())).collect(),
        ..ClusterRecord::default()
    };
    let reconciling = async {
        loop {
            let changed = register.changed();
            match register.reconcile(Some(&initial), |_| {}).await {
                Ok(()) => changed.await,
                Err(_) => sleep(Duration::from_millis(500)).await,
            }
        }
    };
    tokio::join!(register.run(), reconciling);
}

#[derive(Clone)]
struct Broker {
    world: World,
    node: u32,
    id: u64,
}

impl Broker {
    /// Takes a random time; `None` if the operation fails or the process has crashed.
    async fn attempt(&self) -> Option<()> {
        let longest = if self.world.below(20) == 0 { 300 } else { 10 };
        sleep(Duration::from_millis(self.world.below(longest))).await;
        let luck = self.world.below(100);
        let mut shared = self.world.lock();
        shared.operations += 1;
        (shared.running.get(&self.node)?.id == self.id && luck >= shared.loss).then_some(())
    }
}

impl Host for Broker {
    fn send(&self, node: u32, request: Request) -> BoxFuture<'_, Option<Response>> {
        let sender = self.clone();
        // A request arrives even if its sender no longer waits.
        let delivery = tokio::spawn(async move {
            sender.attempt().await?;
            let response = sender.world.running(node)?.answer(request).await;
            sender.attempt().await.map(|()| response)
        });
        Box::pin(async { delivery.await.unwrap() })
    }

    fn store(&self, state: Durable) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            self.world
                .lock()
                .chosen
                .extend(state.acceptor.chosen.clone());
            if self.attempt().await.is_none() || self.world.lock().are_disks_full {
                return false;
            }
            self.world.lock().volumes.get_mut(&self.node).unwrap().state = state;
            true
        })
    }

    fn apply(&self, _: &Switches, _: bool) {}
}
