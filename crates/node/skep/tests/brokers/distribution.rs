//! Disaster recovery with the scripts of the distribution: a backup of three brokers under load to
//! S3, the loss of all data, and `bin/restore` on each node.
//!
//! `SKEP_DISTRIBUTION` names an unpacked archive to use instead of the program under test.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use serde_json::{Value, json};

use crate::common::cluster::{Cluster, await_ready};
use crate::common::orders::{Created, Load, deploy, each_once_at};
use crate::common::s3::{S3, store_in_s3};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, repository, request, text_of};

/// The `bin` directory of a distribution, which is laid out below `root` unless one is given.
fn bin_directory(root: &Path) -> PathBuf {
    if let Some(unpacked) = std::env::var_os("SKEP_DISTRIBUTION") {
        return repository().join(unpacked).join("bin");
    }
    let bin = root.join("bin");
    fs::create_dir(&bin).unwrap();
    symlink(SKEP, bin.join("skep")).unwrap();
    symlink(repository().join("config"), root.join("config")).unwrap();
    for name in ["broker", "restore"] {
        fs::copy(repository().join("tools/bin/launch"), bin.join(name)).unwrap();
    }
    bin
}

fn script(place: &Place, bin: &Path, name: &str) -> Command {
    place.command(bin.join(name).to_str().unwrap())
}

fn start(cluster: &Cluster, bin: &Path) -> Vec<Running> {
    let spawn =
        |place| Running::spawn_until(&mut script(place, bin, "broker"), "joins its cluster");
    let brokers = cluster.places.iter().map(spawn).collect();
    cluster.places.iter().for_each(await_ready);
    brokers
}

/// Waits until a search finds exactly this many process instances.
#[track_caller]
fn await_instances(rest: u16, filter: &Value, count: usize) {
    let query = json!({"filter": filter, "page": {"limit": 1}}).to_string();
    let end = Instant::now() + TIMEOUT;
    loop {
        let (_, body) = request(rest, "POST", "/v2/process-instances/search", &query);
        if serde_json::from_str::<Value>(&body).unwrap()["page"]["totalItems"] == count {
            return;
        }
        assert!(Instant::now() < end, "expected {count}: {body}");
        std::thread::sleep(PAUSE);
    }
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn distribution_restores_a_cluster_from_a_backup_under_load() {
    let root = tempfile::tempdir().unwrap();
    let bin = bin_directory(root.path());
    let s3 = S3::start(&root.path().join("s3"));
    let mut cluster = Cluster::new(3, 3, 3);
    for place in &mut cluster.places {
        store_in_s3(place, &s3.endpoint());
    }
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_S3_APICALLTIMEOUT", "60s");
    let rest = cluster.places[0].serve_rest();
    let places: Vec<&Place> = cluster.places.iter().collect();
    let brokers = start(&cluster, &bin);
    deploy(places[0]);

    let load = Load::begin(&places, 1);
    load.await_more(200);
    let keys = load.acknowledged();
    let (status, body) = places[1].ask("POST", "/actuator/backups/7", "");
    assert_eq!(status, 200, "{body}");
    places[2].insist(&["backup", "wait", "7"]);
    load.await_more(10);
    // Instances that were created after the request may or may not be in the backup.
    let doubtful = load.end().at_most() - keys.len();
    let created = Created { keys, doubtful };

    brokers.into_iter().for_each(Running::kill);
    cluster.places.iter().for_each(Place::lose_data);
    for place in &places {
        let output = script(place, &bin, "restore")
            .arg("--backupId=7")
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", text_of(&output));
    }
    let _brokers = start(&cluster, &bin);
    let restored = each_once_at(&created, places[1], "payment");
    assert_eq!(each_once_at(&created, places[2], "shipping"), restored);
    await_instances(rest, &json!({"state": "COMPLETED"}), restored);
    await_instances(rest, &json!({}), restored);
    println!(
        "{restored} instances completed; {} requests checked",
        s3.checker.requests()
    );
}
