//! Restores to any time. Three brokers with three replicas of three partitions work under load, with
//! messages between the partitions; each of two leaders is killed once, and in the end all brokers
//! at the same time. For some random times the state is then restored with `--to`, and compared with
//! that of the replicas' own logs right before the last cut until then, pair by pair. One of these
//! moments goes on: its instances complete, and searches find what had ended right before it.
//!
//! `SKEP_MOMENTS=100 cargo test --release -p skep --test brokers moments -- --nocapture` restores 100
//! moments.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod shadow;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use shadow::{Pairs, Shadow};
use skep_data_dir::{DataDirState, RestoreMarker, inspect_data_dir};
use skep_engine::tables::prefix;
use skep_partition::Bookkeeping;
use skep_state::{KeyRange, Read as _, Visit};
use skep_store::{PartitionStore, StoreOptions};
use tokio::runtime::{Handle, Runtime};

use crate::common::cluster::Cluster;
use crate::common::{Place, request};
use crate::history::client::{Answers, Client};
use crate::history::ledger::{Cut, Ledger};
use crate::history::load::{Load, Size};
use crate::history::{PARTITIONS, process, restored};

const MOMENTS: u64 = 6;
const SIZE: Size = Size {
    window: 64,
    pause: Duration::from_millis(5),
};
/// Table of the partition's progress.
const PROGRESS: u8 = 1;
/// How often the ledger's clock is compared with that of the wall.
const CLOCK_INTERVAL: Duration = Duration::from_millis(10);

fn moments() -> u64 {
    std::env::var("SKEP_MOMENTS").map_or(MOMENTS, |moments| moments.parse().unwrap())
}

fn now_ms() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    now.as_millis() as i64
}

/// Brokers that send their logs to the store at once, and keep them from the beginning, because
/// their exporters are paused.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(3, PARTITIONS, 3);
    for (key, value) in [
        ("DATA_BACKUP_CONTINUOUS", "true"),
        ("DATA_BACKUP_CONTINUOUSINTERVAL", "200ms"),
        ("DATA_BACKUP_CHECKPOINTINTERVAL", "100ms"),
        ("EXPORTERS_FILE_CLASSNAME", "JsonLinesExporter"),
    ] {
        cluster.set(&format!("ZEEBE_BROKER_{key}"), value);
    }
    for place in &mut cluster.places {
        let exports = place.directory.path().join("exports");
        let name = "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY";
        place.set(name, exports.to_str().unwrap());
        std::fs::create_dir(place.data()).unwrap();
        std::fs::write(place.data().join("exporting"), "PAUSED").unwrap();
    }
    cluster
}

/// Times by the clock of the wall, with those of the ledger.
struct Clocks(Arc<Mutex<Vec<(i64, u64)>>>);

impl Clocks {
    fn follow(ledger: &Arc<Ledger>, ended: &Arc<AtomicBool>) -> Clocks {
        let (ledger, ended) = (Arc::clone(ledger), Arc::clone(ended));
        let seen = Arc::<Mutex<Vec<_>>>::default();
        let clocks = Clocks(Arc::clone(&seen));
        std::thread::spawn(move || {
            while !ended.load(Ordering::Relaxed) {
                seen.lock().unwrap().push((now_ms(), ledger.now()));
                std::thread::sleep(CLOCK_INTERVAL);
            }
        });
        clocks
    }

    /// The ledger's times surely before the first time and surely after the second one.
    fn around(&self, from_ms: i64, to_ms: i64) -> (u64, u64) {
        let seen = self.0.lock().unwrap();
        let before = seen.iter().rev().find(|(wall, _)| *wall < from_ms);
        let after = seen.iter().find(|(wall, _)| *wall > to_ms);
        let end = after.map_or(u64::MAX, |(_, ledger)| *ledger);
        (before.map_or(0, |(_, ledger)| *ledger), end)
    }
}

/// Lets the brokers work, and kills them. Returns when the backup was complete, and when the last
/// broker was killed.
fn work(runtime: &Runtime, cluster: &Cluster, ledger: &Arc<Ledger>) -> (i64, i64) {
    let mut brokers: Vec<_> = cluster.start().into_iter().map(Some).collect();
    let places = &cluster.places;
    places[0].insist(&["deploy", process().to_str().unwrap()]);
    places[0].take_backup(1);
    let began = now_ms();
    let addresses: Vec<_> = places
        .iter()
        .map(|one| one.variable("ZEEBE_ADDRESS"))
        .collect();
    let entered = runtime.enter();
    let client = Client::of(&addresses, Answers::MayBeLost);
    let load = Load::start(&Handle::current(), client, Arc::clone(ledger), SIZE);
    drop(entered);
    load.await_deliveries(100);
    for victim in [0, 1] {
        brokers[victim].take().unwrap().kill();
        load.await_deliveries(100);
        brokers[victim] = Some(places[victim].start());
        load.await_deliveries(100);
    }
    runtime.block_on(load.finish());
    for broker in brokers.into_iter().flatten() {
        broker.kill();
    }
    (began, now_ms())
}

#[test]
fn every_moment_is_restored_as_the_replicas_had_it() {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .unwrap();
    let cluster = cluster();
    let ledger = Arc::new(Ledger::new(Answers::MayBeLost));
    let ended = Arc::<AtomicBool>::default();
    let clocks = Clocks::follow(&ledger, &ended);
    let (began, end) = work(&runtime, &cluster, &ledger);
    ended.store(true, Ordering::Relaxed);
    assert!(ledger.crossings() > 0, "no message crossed partitions");

    let data: Vec<_> = cluster.places.iter().map(Place::data).collect();
    let data: Vec<&Path> = data.iter().map(AsRef::as_ref).collect();
    let shadows: Vec<_> = (1..=PARTITIONS).map(|one| Shadow::of(one, &data)).collect();
    let cuts: BTreeSet<i64> = shadows.iter().flat_map(Shadow::cuts).collect();
    let backups = cluster.places[0].directory.path().join("backups");
    let newest = restore(&backups, "now");
    let newest = newest.marker().cut;
    assert!(
        cuts.range(began..newest).count() > 20,
        "{began} to {newest}: {cuts:?}"
    );
    // Not what was lost: nothing happens while the load waits for the jobs of killed brokers.
    println!("the newest moment lies {} ms before the end", end - newest);

    let mut seed = end as u64;
    for number in 0..moments() {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let time = began + 500 + (seed >> 33) as i64 % (newest - began - 500);
        let drill = restore(&backups, &shown(time));
        let marker = drill.marker();
        let expected = cuts.range(..=time).next_back();
        assert_eq!(Some(&marker.cut), expected, "at {time}");
        for (partition, shadow) in (1..).zip(&shadows) {
            compare(&drill.0, partition, shadow, marker.cut);
        }
        if number == 0 {
            let passed = shadows.iter().map(|shadow| shadow.passed_at(marker.cut));
            let (asked, answered) = clocks.around(marker.cut, passed.max().unwrap());
            let cut = Cut {
                backup: marker.backup_id.number,
                asked,
                answered,
            };
            let ended = shadows
                .iter()
                .filter_map(|one| one.at(marker.cut).completed);
            runtime.block_on(go_on(drill, cut, &ledger, &ended.collect::<Vec<_>>()));
        }
    }
}

/// A time as `--to` takes it.
fn shown(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).unwrap().to_string()
}

/// A broker with a restored data directory.
struct Drill(Place);

impl Drill {
    fn marker(&self) -> RestoreMarker {
        match inspect_data_dir(&self.0.data()).unwrap() {
            DataDirState::Restored(marker) => marker,
            other => panic!("{other:?}"),
        }
    }
}

/// Restores a moment for a single broker, which takes its own backups elsewhere.
fn restore(backups: &Path, to: &str) -> Drill {
    let place = Cluster::new(1, PARTITIONS, 1).places.pop().unwrap();
    let restored = place
        .command(crate::common::SKEP)
        .args(["restore", "--to", to])
        .env("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH", backups)
        .output()
        .unwrap();
    let text = crate::common::text_of(&restored);
    assert!(restored.status.success(), "{text}");
    assert!(
        text.contains("and its log archive, the state of "),
        "{text}"
    );
    Drill(place)
}

/// Compares the restored state of a partition with that of its replicas.
fn compare(place: &Place, partition: u32, shadow: &Shadow, cut: i64) {
    let directory = place.data().join("partitions").join(partition.to_string());
    let store = PartitionStore::open(&directory, &StoreOptions::default()).unwrap();
    let mut found = Pairs::new();
    let scanned = store.scan(KeyRange::ALL, &mut |key, value| {
        found.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
        Visit::Next
    });
    scanned.unwrap();
    let mut expected = shadow.at(cut);
    // Backups belong to the cluster that takes them, and the progress is compared below.
    let counts = |key: &Bytes| ![PROGRESS, prefix::CHECKPOINT, prefix::BACKUPS].contains(&key[0]);
    found.retain(|key, _| counts(key));
    expected.pairs.retain(|key, _| counts(key));
    let differing = found
        .iter()
        .filter(|(key, value)| expected.pairs.get(*key) != Some(value));
    let missing = expected
        .pairs
        .keys()
        .filter(|key| !found.contains_key(*key));
    let differing: Vec<_> = differing
        .map(|(key, _)| key)
        .chain(missing)
        .take(5)
        .collect();
    assert!(
        differing.is_empty(),
        "partition {partition} at {cut}: {differing:02x?}"
    );
    assert!(
        found.len() > 10,
        "partition {partition} at {cut} has no work"
    );
    let applied = Bookkeeping::read(&store).unwrap();
    let applied = (applied.epoch, applied.sequence, applied.position);
    assert_eq!(applied, expected.applied, "partition {partition} at {cut}");
}

/// Starts the restored broker, and completes everything.
async fn go_on(drill: Drill, cut: Cut, ledger: &Ledger, ended: &[i64]) {
    let mut place = drill.0;
    let rest = place.serve_rest();
    let broker = place.start();
    assert!(!ended.is_empty(), "nothing had ended");
    for instance in ended {
        let path = format!("/v2/process-instances/{instance}");
        let (status, found) = request(rest, "GET", &path, "");
        assert!(
            status == 200 && found.contains("COMPLETED"),
            "{status} {found}"
        );
    }
    let backups = place.directory.path().join("backups");
    let client = Client::of(&[place.variable("ZEEBE_ADDRESS")], Answers::All);
    let orders = ledger.orders().clone();
    restored::drive(&place, client, &backups, cut, &orders).await;
    assert_eq!(broker.stop(), Some(0));
}
