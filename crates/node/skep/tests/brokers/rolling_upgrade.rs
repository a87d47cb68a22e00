//! A cluster of two adjacent versions: brokers of an earlier build are replaced by the current
//! build, one after the other, under load.
//!
//! `SKEP_PREVIOUS_PROGRAM` is the program of the earlier build, which `tools/previous-build`
//! builds.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::common::cluster::{Cluster, Topology};
use crate::common::orders::incompressible;
use crate::common::{Place, Running, SKEP};
use crate::feature_level::{await_latest, level_of};
use crate::history::client::{Answers, Client};
use crate::history::ledger::{Cut, Ledger};
use crate::history::load::{Load, Size};
use crate::history::restored::{self, Restore};
use crate::history::{PARTITIONS, process};
use skep_protocol::FeatureLevel;
use tokio::runtime::Runtime;

const BROKERS: usize = 3;
/// Orders that must be delivered after each step.
const DELIVERIES: usize = 100;
/// Number of messages, and letters in each, that make the log so long that its beginning is
/// deleted.
const LONG: (u64, u64) = (240, 800_000);
const SIZE: Size = Size {
    window: 64,
    pause: Duration::from_millis(50),
};

/// Brokers of either build, under load.
struct Mixed {
    cluster: Cluster,
    client: Client,
    brokers: Vec<Option<Running>>,
    ledger: Arc<Ledger>,
    load: Load,
    cuts: Vec<Cut>,
}

fn whole(seen: &Topology) -> bool {
    seen.count("LEADER, HEALTHY") == PARTITIONS as usize
        && seen.count("FOLLOWER, HEALTHY") == (BROKERS - 1) * PARTITIONS as usize
}

fn start(place: &Place, program: &str) -> Running {
    Running::spawn_until(place.command(program).arg("broker"), "joins its cluster")
}

impl Mixed {
    /// Starts all brokers with the earlier build.
    fn begin(runtime: &Runtime, previous: &str) -> Mixed {
        // The earlier build only works with the default election timeout.
        let mut cluster =
            Cluster::new(BROKERS as u32, PARTITIONS, BROKERS as u32).failing_over_early();
        for place in &mut cluster.places {
            // The brokers keep so little of the log that a broker without data needs the leader's
            // content.
            let key = "ZEEBE_BROKER_EXPERIMENTAL_RAFT_PREFERSNAPSHOTREPLICATIONTHRESHOLD";
            place.set(key, "5");
            place.set("ZEEBE_BROKER_DATA_LOGSEGMENTSIZE", "8MB");
        }
        let places = &cluster.places;
        let mut brokers: Vec<_> = places.iter().map(|one| start(one, previous)).collect();
        for broker in &mut brokers {
            broker.line("the broker is running");
        }
        places[0].insist(&["deploy", process().to_str().unwrap()]);
        let addresses: Vec<&str> = places
            .iter()
            .map(|place| place.variable("ZEEBE_ADDRESS"))
            .collect();
        let _entered = runtime.enter();
        let client = Client::of(&addresses, Answers::MayBeLost);
        let ledger = Arc::new(Ledger::new(Answers::MayBeLost));
        let load = Load::start(runtime.handle(), client.clone(), Arc::clone(&ledger), SIZE);
        Mixed {
            cluster,
            client,
            brokers: brokers.into_iter().map(Some).collect(),
            ledger,
            load,
            cuts: Vec::new(),
        }
    }

    /// Checks that all replicas are available, orders are delivered, and a backup completes.
    fn goes_on(&mut self) {
        self.cluster.await_topology(0, whole);
        self.load.await_deliveries(DELIVERIES);
        let backup = self.cuts.len() as u64 + 1;
        let asked = self.ledger.now();
        let place = &self.cluster.places[backup as usize % BROKERS];
        place.begin_backup(backup);
        let answered = self.ledger.now();
        self.load.beside(|| {
            place.insist(&["backup", "wait", &backup.to_string()]);
        });
        self.cuts.push(Cut {
            backup,
            asked,
            answered,
        });
    }

    fn start(&mut self, node: usize, program: &str) {
        let broker = start(&self.cluster.places[node], program);
        self.brokers[node] = Some(broker);
    }

    /// Stops and restarts a broker with the current build, as an operator does.
    fn upgrade(&mut self, node: usize) {
        assert_eq!(self.brokers[node].take().unwrap().stop(), Some(0));
        self.start(node, SKEP);
        self.goes_on();
    }

    /// Kills a broker; the other brokers, of either build, elect leaders and deliver orders.
    fn kill(&mut self, node: usize) {
        self.brokers[node].take().unwrap().kill();
        let other = (node + 1) % BROKERS;
        self.cluster
            .await_topology(other, |seen| led_without(seen, node));
        self.load.await_deliveries(DELIVERIES);
    }

    /// Kills a broker and restarts it with its data.
    fn kill_and_start(&mut self, node: usize, program: &str) {
        self.kill(node);
        self.start(node, program);
        self.goes_on();
    }

    /// Kills a broker and restarts it without its data, after the others have deleted the beginning
    /// of the log.
    fn replace(&mut self, runtime: &Runtime, node: usize, program: &str) {
        self.kill(node);
        self.cluster.places[node].lose_data();
        let (messages, letters) = LONG;
        for number in 0..messages {
            let text = incompressible(number * letters, letters);
            runtime.block_on(self.client.publish_unheard(number, &text));
        }
        self.start(node, program);
        let broker = self.brokers[node].as_mut().unwrap();
        self.load.beside(|| {
            for _ in 0..PARTITIONS {
                broker.await_line("votes from now on");
            }
        });
        broker.line("has fetched the leader's");
        self.goes_on();
    }
}

fn led_without(seen: &Topology, node: usize) -> bool {
    (1..=PARTITIONS).all(|partition| seen.leader(partition).is_some_and(|leader| leader != node))
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn rolling_upgrade_loses_and_duplicates_nothing() {
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM");
    let previous = previous.expect("SKEP_PREVIOUS_PROGRAM, what tools/previous-build prints");
    let runtime = Runtime::new().unwrap();
    let mut mixed = Mixed::begin(&runtime, &previous);
    mixed.goes_on();
    mixed.upgrade(0);
    // One broker of the current build among those of the other: each build votes for, and sends its
    // content to, the other.
    mixed.kill_and_start(0, SKEP);
    mixed.replace(&runtime, 1, &previous);
    mixed.upgrade(1);
    mixed.replace(&runtime, 1, SKEP);
    mixed.kill_and_start(2, &previous);
    for place in &mixed.cluster.places[..2] {
        assert_eq!(level_of(place), Some(FeatureLevel::RELEASED));
    }
    mixed.upgrade(2);
    mixed.cluster.places.iter().for_each(await_latest);

    let Mixed {
        cluster,
        client,
        brokers,
        ledger,
        load,
        cuts,
    } = mixed;
    runtime.block_on(load.finish());
    let orders = ledger.orders().clone();
    let last = Cut {
        backup: cuts.last().unwrap().backup,
        asked: ledger.now(),
        answered: ledger.now(),
    };
    let place = &cluster.places[0];
    let backups = PathBuf::from(place.variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH"));
    runtime.block_on(restored::drive(place, client, &backups, last, &orders));
    for broker in brokers.into_iter().flatten() {
        assert_eq!(broker.stop(), Some(0));
    }
    let on_one = |cut: &Cut| Restore {
        cut: *cut,
        brokers: 1,
    };
    let restores: Vec<Restore> = cuts.iter().map(on_one).collect();
    restored::check_all(&runtime, &backups, &restores, &orders);
}
