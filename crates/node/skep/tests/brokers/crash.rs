//! Repeatedly kills a broker under load with `kill -9`, with backups in progress: no acknowledged
//! command is lost, nothing exists twice, and no backup remains in progress.
//!
//! If the log of a killed broker is truncated, nothing is lost silently either.
//!
//! `SKEP_CRASH_KILLS=200 cargo test --release -p skep --test brokers crash` kills 200 times.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Stdio};

use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::{Load, create, deploy, each_once};
use crate::common::{Place, SKEP, repository};

const KILLS: usize = 12;
const CLIENTS: usize = 8;

/// Requests a backup without waiting for the response.
fn take_backup(place: &Place, id: usize) -> Child {
    let mut command = place.command(SKEP);
    command
        .args(["backup", "take", &id.to_string()])
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.spawn().unwrap()
}

fn kills() -> usize {
    std::env::var("SKEP_CRASH_KILLS").map_or(KILLS, |kills| kills.parse().unwrap())
}

#[test]
fn killing_a_broker_under_load_loses_and_duplicates_nothing() {
    let place = Place::new(3);
    let mut broker = place.start();
    place.skep(&[
        "deploy",
        repository().join("examples/order.bpmn").to_str().unwrap(),
    ]);
    let load = Load::begin(&[&place], CLIENTS);
    for kill in 1..=kills() {
        // Between two kills the broker accepts some commands, a different number each time.
        load.await_more(50 + kill * 37 % 200);
        let taking = (kill % 3 == 0).then(|| take_backup(&place, kill));
        broker.kill();
        if let Some(mut taking) = taking {
            // The backup may have been accepted or not.
            taking.wait().unwrap();
        }
        broker = place.start();
    }
    let created = load.end();
    let found = each_once(&created, &place);
    println!(
        "{} kills, {} instances acknowledged, {} found",
        kills(),
        created.keys.len(),
        found
    );

    place.skep(&["backup", "take", "1000000"]);
    place.skep(&["backup", "wait", "1000000"]);
    let list = place.skep(&["backup", "list"]);
    assert!(
        !list.contains("IN_PROGRESS"),
        "a backup stays in progress:\n{list}"
    );
    broker.stop();
}

/// The first file of a broker's log.
fn first_segment(place: &Place) -> PathBuf {
    place.data().join("log/segment-0000000000000001.log")
}

/// Truncates the file to half of its used part.
fn cut_log(place: &Place) {
    let path = first_segment(place);
    let content = std::fs::read(&path).unwrap();
    let used = content.iter().rposition(|byte| *byte != 0).unwrap();
    let file = File::options().write(true).open(path).unwrap();
    file.set_len(used as u64 / 2).unwrap();
}

#[test]
fn single_broker_with_a_cut_log_reports_it_and_serves_nothing() {
    let place = Place::without_store(1);
    let broker = place.start();
    deploy(&place);
    let created = create(&place, 50);
    broker.kill();
    let kept = place.directory.path().join("kept.log");
    std::fs::copy(first_segment(&place), &kept).unwrap();
    cut_log(&place);
    let mut broker = place.start();
    let told = broker.line("the partition cannot start");
    for text in ["segment-0000000000000001.log", "entries", "missing"] {
        assert!(told.contains(text), "no '{text}' in: {told}");
    }
    let (code, text) = place.fails(&["start", "order"]);
    println!("{code}: {text}");
    broker.kill();
    std::fs::copy(kept, first_segment(&place)).unwrap();
    let broker = place.start();
    assert_eq!(each_once(&created, &place), 50);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn two_brokers_with_cut_logs_recover_from_the_third() {
    let cluster = Cluster::new(3, 1, 3);
    let brokers = cluster.start();
    deploy(&cluster.places[0]);
    let created = create(&cluster.places[0], 100);
    brokers.into_iter().for_each(|broker| broker.kill());
    cluster.places[..2].iter().for_each(cut_log);
    let brokers: Vec<_> = cluster.places.iter().map(begin).collect();
    cluster.places.iter().for_each(await_ready);
    assert_eq!(each_once(&created, &cluster.places[1]), 100);
    drop(brokers);
}
