//! Stores with several timelines that release 6db3a4c5 wrote (`testdata/timelines/make`).

use std::process::Command;

use super::drill::{BACKUP, Orders, archive_often, await_everything, restored, scratch};
use crate::common::orders::create;
use crate::common::{Place, repository};

fn unpack(history: &str) -> (Place, Vec<(String, Orders)>) {
    let mut place = Place::new(2);
    let directory = place.directory.path().to_owned();
    let mut tar = Command::new("tar");
    tar.arg("-xzf")
        .arg(repository().join("testdata/timelines/6db3a4c5.tar.gz"));
    tar.args(["--strip-components=1", history])
        .current_dir(&directory);
    assert!(tar.status().unwrap().success());
    archive_often(&mut place);
    let key = directory.join("key");
    if key.exists() {
        place.set(
            &format!("{BACKUP}_ENCRYPTION_KEYFILE"),
            key.to_str().unwrap(),
        );
    }
    let points = std::fs::read_to_string(directory.join("points")).unwrap();
    let points = points.lines().map(|line| {
        let (time, keys) = line.split_once(' ').unwrap();
        (
            time.to_owned(),
            keys.split(' ').map(|key| key.parse().unwrap()).collect(),
        )
    });
    (place, points.collect())
}

/// `latest` has so many orders, and so has the abandoned timeline with the given number.
fn opens_and_continues(history: &str, latest: usize, abandoned: (u32, usize)) {
    let (place, points) = unpack(history);
    let restore = |arguments: &[&str]| restored(scratch(&place), arguments);
    let check_past = || {
        for (time, orders) in &points {
            assert_eq!(restore(&["--to", time]), *orders, "at {time}");
        }
        assert_eq!(
            restore(&[&format!("--timeline={}", abandoned.0)]).len(),
            abandoned.1
        );
    };
    let mut present = points.last().unwrap().1.clone();
    assert_eq!(restore(&[]), present);
    assert_eq!(restore(&["--backupId=latest"]).len(), latest);
    check_past();

    // First on the old data; then on restored data, which records the inferred history.
    for is_restored in [false, true] {
        if is_restored {
            place.lose_data();
            place.skep(&["restore"]);
        }
        let broker = place.start();
        present.extend(create(&place, 2).keys);
        await_everything(&place);
        broker.kill();
        assert_eq!(restore(&[]), present);
    }
    check_past();
}

#[test]
fn store_with_two_undone_restores_opens_and_continues() {
    opens_and_continues("undone", 0, (3, 6));
}

#[test]
fn encrypted_store_with_an_undone_undo_opens_and_continues() {
    opens_and_continues("encrypted", 0, (1, 8));
}

#[test]
fn store_with_an_empty_start_opens_and_continues() {
    opens_and_continues("emptied", 2, (2, 2));
}
