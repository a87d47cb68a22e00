//! Brokers as simulated processes, started by the constructor that the program uses.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use antidote::Mutex;
use skep_broker::{Environment, NoLoggers, Node, NodeExit};
use skep_config::BrokerConfig;
use skep_raft::testkit::Faults;
use skep_sim_os as os;
use skep_tls::Network;
use tokio::sync::Notify;
use tracing_subscriber::fmt::format::Writer;

use super::bucket::Bucket;
use super::network::Switch;
use super::{Host, Process, Variables};
use crate::plants::Plant;
use crate::violation::Check;

/// Small files make starts and snapshots of volumes cheap.
const LOG_SEGMENT_BYTES: u64 = 256 << 10;
const OPERATOR: Host = Host {
    site: u8::MAX,
    broker: 0,
};

/// For the log.
static HOSTS: Mutex<BTreeMap<os::Process, Host>> = Mutex::new(BTreeMap::new());

/// Simulates this process from now on. A panic on any thread ends it.
pub fn enter(seed: u64, plant: Option<&'static Plant>, log: Option<&str>) {
    std::panic::set_hook(Box::new(|panic| {
        println!("violation of 'panic': {panic}");
        std::process::exit(1);
    }));
    // With a short log, replicas catch up from snapshots.
    let compact_entries = if seed.is_multiple_of(3) { 10 } else { 10_000 };
    os::enter(seed, move || {
        skep_backup::testkit::simulate(plant.and_then(|plant| plant.bug));
        skep_partition::testkit::plant_stale_routing(
            plant.is_some_and(|plant| plant.stale_routing),
        );
        skep_raft::testkit::configure(
            compact_entries,
            plant.map_or(Faults::NONE, |plant| plant.faults),
        );
    });
    let prefix: fn(&mut Writer<'_>) -> std::fmt::Result = |line| {
        let host = HOSTS
            .lock()
            .get(&os::Process::current())
            .copied()
            .unwrap_or(OPERATOR);
        write!(
            line,
            "{} {}.{}",
            os::true_time().as_millis(),
            host.site,
            host.broker
        )
    };
    // Always installed, since it draws random numbers.
    let log = tracing_subscriber::fmt().with_env_filter(log.unwrap_or("skep=off"));
    log.with_ansi(false).with_timer(prefix).init();
}

pub struct Simulation {
    pub bucket: Arc<Bucket>,
    pub switch: Arc<Switch>,
    processes: Mutex<BTreeMap<Host, os::Process>>,
    skew_ms: Mutex<i64>,
}

/// A broker, across the restarts that it makes itself.
struct Broker {
    simulation: Arc<Simulation>,
    host: Host,
    config: BrokerConfig,
    termination: Notify,
    failure: Mutex<Option<String>>,
}

struct Handle(Arc<Broker>);

impl Simulation {
    pub fn new(seed: u64) -> Arc<Simulation> {
        Arc::new_cyclic(|simulation| Simulation {
            bucket: Bucket::new(seed, simulation.clone()),
            switch: Arc::default(),
            processes: Mutex::default(),
            skew_ms: Mutex::default(),
        })
    }

    pub fn operator_network(&self) -> Network {
        self.switch.attach(OPERATOR)
    }

    pub fn start(self: &Arc<Self>, host: Host, variables: Variables) -> Check<Box<dyn Process>> {
        let mut config = crate::settings::parse(variables)?;
        config.data.log_segment_bytes = LOG_SEGMENT_BYTES;
        let broker = Arc::new(Broker {
            simulation: Arc::clone(self),
            host,
            config,
            termination: Notify::new(),
            failure: Mutex::default(),
        });
        Arc::clone(&broker).spawn();
        Ok(Box::new(Handle(broker)))
    }

    pub fn kill(&self, is_victim: impl Fn(Host) -> bool) {
        for (host, process) in self
            .processes
            .lock()
            .extract_if(.., |host, _| is_victim(*host))
        {
            process.kill();
            self.switch.reset(host);
        }
    }

    /// The process of a running broker.
    pub fn process(&self, host: Host) -> os::Process {
        self.processes.lock()[&host]
    }

    pub fn skew_ms(&self) -> i64 {
        *self.skew_ms.lock()
    }

    /// Sets the error of all brokers' clocks.
    pub fn set_skew(&self, ms: i64) {
        *self.skew_ms.lock() = ms;
        self.processes
            .lock()
            .values()
            .for_each(|process| process.set_skew(ms));
    }
}

impl Broker {
    fn spawn(self: Arc<Self>) {
        let (simulation, host) = (Arc::clone(&self.simulation), self.host);
        let process = os::Process::spawn(move || {
            let runtime = tokio::runtime::Builder::new_multi_thread()
                .worker_threads(1)
                .enable_time()
                .build();
            let runtime = runtime.expect("a runtime without I/O can be built");
            let exit = runtime.block_on(self.run());
            self.simulation.kill(|victim| victim == host);
            match exit {
                Ok(None) => {}
                Ok(Some(NodeExit::Restart)) => self.spawn(),
                Ok(Some(exit)) => *self.failure.lock() = Some(format!("{exit:?}")),
                Err(error) => *self.failure.lock() = Some(error.to_string()),
            }
            os::reschedule();
        });
        process.set_skew(simulation.skew_ms());
        simulation.processes.lock().insert(host, process);
        HOSTS.lock().insert(process, host);
    }

    async fn run(&self) -> Result<Option<NodeExit>, Box<dyn Error>> {
        let environment = Environment {
            network: self.simulation.switch.attach(self.host),
            store: Some(self.simulation.bucket.connect(self.host)),
            loggers: Arc::new(NoLoggers),
        };
        let starting =
            Node::start::<Box<dyn Error>>(self.config.clone(), &environment, async |_| Ok(()));
        let node = tokio::select! {
            node = starting => node?,
            () = self.termination.notified() => return Ok(None),
        };
        let exit = tokio::select! {
            exit = node.run() => Some(exit),
            () = self.termination.notified() => None,
        };
        node.stop().await;
        Ok(exit)
    }
}

impl Process for Handle {
    fn terminate(&self) {
        self.0.termination.notify_one();
    }

    fn exit_reason(&mut self) -> Option<String> {
        let is_running = self
            .0
            .simulation
            .processes
            .lock()
            .contains_key(&self.0.host);
        (!is_running).then(|| {
            self.0
                .failure
                .lock()
                .clone()
                .unwrap_or_else(|| "stopped".to_owned())
        })
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.simulation.kill(|host| host == self.0.host);
    }
}
