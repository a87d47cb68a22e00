//! A running cluster goes back to a backup by one command, and forth again.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::process::Stdio;

use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::{Created, Load, create, deploy, each_once, pay};
use crate::common::restorable::{self, with_backup};
use crate::common::{Running, SKEP, text_of};

const PARTITIONS: u32 = 3;
const INSTANCES: usize = 40;
const PAID: usize = 15;

/// What a broker says when it has to start again with other content.
const GOES_BACK: &str = "the cluster goes back: stopping";

/// Runs `skep restore` with these arguments. The last broker is killed while it switches, and
/// started again; `meanwhile` is called at that moment.
fn go(
    cluster: &Cluster,
    brokers: &mut Vec<Running>,
    arguments: &[&str],
    meanwhile: impl FnOnce(),
) -> String {
    let places = &cluster.places;
    let mut command = places[0].command(SKEP);
    command.arg("restore").args(arguments).arg("--yes");
    let restore = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut killed = brokers.pop().unwrap();
    killed.await_line(GOES_BACK);
    meanwhile();
    killed.kill();
    brokers.push(begin(&places[2]));
    let output = restore.wait_with_output().unwrap();
    let text = text_of(&output);
    assert!(output.status.success(), "{text}");
    places.iter().for_each(await_ready);
    text
}

#[test]
fn cluster_goes_back_under_load_and_forth_again() {
    let cluster = Cluster::new(3, PARTITIONS, 3);
    let mut brokers = cluster.start();
    let places = &cluster.places;
    let document = places[1].data().join("documents/contract");
    std::fs::create_dir_all(document.parent().unwrap()).unwrap();
    std::fs::write(&document, "of a user").unwrap();
    deploy(&places[0]);
    let before = create(&places[0], INSTANCES as u64);
    places[0].take_backup(1);
    let paid = pay(&places[0], PAID);

    let load = Load::begin(&[&places[0], &places[1]], 2);
    load.await_more(50);
    let mut since = Created::default();
    let back = ["cluster", "--backupId=1"];
    let said = go(&cluster, &mut brokers, &back, || since = load.end());
    assert!(said.contains("was restored to backup 1"), "{said}");
    // Whatever was done since the backup is undone.
    assert!(each_once(&before, &places[1]) >= INSTANCES);
    // The cluster goes on with its backup store.
    places[1].take_backup(2);

    let said = go(&cluster, &mut brokers, &["undo"], || {});
    assert!(said.contains("its data from before restore"), "{said}");
    let unpaid = before.keys.iter().filter(|key| !paid.contains(key));
    let unpaid = Created {
        keys: unpaid.copied().collect(),
        doubtful: before.doubtful,
    };
    // Nothing is lost that was acknowledged before the cluster went back.
    each_once(&unpaid.and(since), &places[2]);
    places[2].take_backup(3);

    let status = places[0].skep(&["status"]);
    assert!(status.contains("Kept from before the restore"), "{status}");
    let kept = places[0].data().join("before-restore");
    assert_eq!(std::fs::read_dir(&kept).unwrap().count(), 1);
    places[1].skep(&["restore", "discard-previous", "--yes"]);
    assert_eq!(std::fs::read_dir(&kept).unwrap().count(), 0);
    assert_eq!(std::fs::read_to_string(document).unwrap(), "of a user");
}

#[test]
fn undo_through_a_broker_without_partitions_to_lead_is_no_fork() {
    let cluster = Cluster::new(3, 2, 3);
    let _brokers = cluster.start();
    let last = &cluster.places[2];
    deploy(last);
    last.take_backup(1);
    for (backup, restore) in [(2, &["cluster", "--backupId=1"][..]), (3, &["undo"])] {
        last.skep(&[&["restore"], restore, &["--yes"]].concat());
        cluster.places.iter().for_each(await_ready);
        last.take_backup(backup);
    }
    let history = last.skep(&["backup", "timeline", "--json"]);
    assert!(history.contains("UNDO"), "{history}");
    assert!(!history.contains("TAKE_OVER"), "{history}");
    let status = last.skep(&["status"]);
    assert!(!status.contains("skep backup choose"), "{status}");
}

#[test]
fn container_restores_an_empty_directory_and_then_runs() {
    let mut place = with_backup(1);
    place.set("ZEEBE_RESTORE", "if-empty");
    place.set("ZEEBE_RESTORE_FROM_BACKUP_ID", "latest");
    let broker = place.start();
    place.skep(&["work", "payment", "--max", "5"]);
    place.take_backup(2);
    assert_eq!(broker.stop(), Some(0));
    // There is newer data now, and a newer backup: both stay alone.
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "1s"]);
    let left = format!("Completed {} jobs", restorable::INSTANCES - 5);
    assert!(worked.contains(&left), "{worked}");
    drop(broker);
}
