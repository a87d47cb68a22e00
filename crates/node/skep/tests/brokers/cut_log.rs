//! Log files that are truncated, emptied or deleted while their broker is stopped: no acknowledged
//! command is lost silently, and in a cluster of several brokers none is lost at all.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs::{self, File};
use std::path::PathBuf;

use crate::common::cluster::{Cluster, await_ready, begin};
use crate::common::orders::{create, deploy, each_once};
use crate::common::restorable::files_below;
use crate::common::{Place, Running};

/// The newest log file with any data, and the length of its used part.
fn newest(place: &Place) -> (PathBuf, u64) {
    let used = |file: PathBuf| {
        let content = fs::read(&file).unwrap();
        let end = content.iter().rposition(|byte| *byte != 0)?;
        (end >= 1024).then_some((file, end as u64))
    };
    let files = files_below(&place.data().join("log"));
    files.into_iter().rev().find_map(used).unwrap()
}

/// Truncates the newest log file to half of its used part.
fn cut(place: &Place) {
    let (file, used) = newest(place);
    let file = File::options().write(true).open(file).unwrap();
    file.set_len(used / 2).unwrap();
}

#[test]
fn single_broker_refuses_a_cut_log_until_it_is_put_back() {
    let place = Place::without_store(1);
    let broker = place.start();
    deploy(&place);
    let created = create(&place, 100);
    broker.kill();
    let (file, _) = newest(&place);
    let whole = fs::read(&file).unwrap();
    cut(&place);
    let mut broker = place.start();
    let said = broker.line("restore a backup");
    for part in [file.to_str().unwrap(), "Put it back", "the file was cut"] {
        assert!(said.contains(part), "{part}: {said}");
    }
    assert_eq!(place.get("/actuator/health/readiness").0, 503);
    assert!(!place.run(&["start", "order"]).status.success());
    broker.stop();
    fs::write(&file, whole).unwrap();
    let broker = place.start();
    each_once(&created, &place);
    drop(broker);
}

#[test]
fn a_log_that_is_an_older_copy_is_not_served() {
    let place = Place::without_store(1);
    let broker = place.start();
    deploy(&place);
    let before = create(&place, 10);
    broker.kill();
    let log = place.data().join("log");
    let older: Vec<_> = files_below(&log)
        .into_iter()
        .map(|file| (fs::read(&file).unwrap(), file))
        .collect();
    let broker = place.start();
    let created = before.and(create(&place, 10));
    broker.kill();
    let newer = log.with_extension("newer");
    fs::rename(&log, &newer).unwrap();
    fs::create_dir(&log).unwrap();
    for (content, file) in older {
        fs::write(file, content).unwrap();
    }
    let mut broker = place.start();
    broker.line("restore a backup");
    assert_eq!(place.get("/actuator/health/readiness").0, 503);
    broker.stop();
    fs::remove_dir_all(&log).unwrap();
    fs::rename(&newer, &log).unwrap();
    let broker = place.start();
    each_once(&created, &place);
    drop(broker);
}

#[test]
fn third_broker_restores_two_cut_logs() {
    let cluster = Cluster::new(3, 1, 3);
    let places = &cluster.places;
    let brokers = cluster.start();
    deploy(&places[0]);
    let created = create(&places[0], 100);
    brokers.into_iter().for_each(Running::kill);
    places[..2].iter().for_each(cut);
    let mut brokers: Vec<_> = places.iter().map(begin).collect();
    for broker in &mut brokers[..2] {
        broker.line("catches up from the other brokers");
    }
    places.iter().for_each(await_ready);
    // The other brokers have all the content that they received.
    brokers.remove(2).kill();
    each_once(&created, &places[0]);
}
