//! Compatibility with earlier builds: their data directories can be used, and their backups
//! restored and loaded by a standby.
//!
//! `testdata/previous` contains an archive for each earlier build, named by its commit and made
//! with its `skep`: two partitions, the order process of the examples, 20 instances of which 5 were
//! paid, backup 1, 10 more instances, `kill -9`.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{Place, Running, SKEP, repository};
use crate::feature_level::await_latest;
use crate::pollers::await_job_types;
use crate::standby::{await_standby, launch};

fn archives() -> Vec<PathBuf> {
    let directory = repository().join("testdata/previous");
    let entries = std::fs::read_dir(directory).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

/// A place with the data of the earlier build.
pub fn place_of(archive: &Path) -> Place {
    let mut place = Place::new(2);
    place.serve_rest();
    let unpacked = Command::new("tar")
        .arg("-xzf")
        .arg(archive)
        .arg("-C")
        .arg(place.directory.path())
        .status();
    assert!(unpacked.unwrap().success());
    place
}

/// Waits until searches show so many orders.
pub fn await_orders(place: &Place, paid: u32, unpaid: u32) {
    // The index of an earlier release gets the phases of its jobs from the state.
    await_job_types(place, |types| {
        let waiting = types.iter().filter(|it| it["waiting"] != 0);
        let waiting = waiting.map(|it| (it["jobType"].as_str(), it["waiting"].as_u64()));
        waiting.eq([("payment", unpaid), ("shipping", paid)]
            .map(|(name, jobs)| (Some(name), Some(jobs.into()))))
    });
}

/// Completes all jobs and takes another backup.
pub fn goes_on(place: &Place, broker: Running, paid: u32, unpaid: u32) {
    await_orders(place, paid, unpaid);
    let work = |job_type: &str| place.skep(&["work", job_type, "--idle", "1s"]);
    let shipped = work("shipping");
    assert!(
        shipped.contains(&format!("Completed {paid} jobs")),
        "{shipped}"
    );
    let payments = work("payment");
    assert!(
        payments.contains(&format!("Completed {unpaid} jobs")),
        "{payments}"
    );
    let shipped = work("shipping");
    assert!(
        shipped.contains(&format!("Completed {unpaid} jobs")),
        "{shipped}"
    );
    place.skep(&["start", "order"]);
    place.skep(&["backup", "take", "2", "--wait"]);
    place.skep(&["backup", "verify", "2"]);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn the_data_directory_of_an_earlier_build_goes_on() {
    for archive in archives() {
        let place = place_of(&archive);
        // Its index and its partitions are being converted now. `skep-data-dir` tests a crash at
        // each step for the other files.
        let mut command = place.command(SKEP);
        Running::spawn_until(command.arg("broker"), "leads the partition").kill();
        let broker = place.start();
        await_latest(&place);
        assert!(!place.data().join("owner.json").exists());
        goes_on(&place, broker, 5, 25);
    }
}

#[test]
fn the_backup_of_an_earlier_build_can_be_restored() {
    for archive in archives() {
        let place = place_of(&archive);
        place.lose_data();
        place.skep(&["backup", "verify", "1"]);
        let output = place.run(&["restore", "--backupId=1"]);
        let text = crate::common::text_of(&output);
        assert!(output.status.success(), "{text}");
        let predates_documents = !["d2d9676e.tar.gz", "71da20f5.tar.gz", "4d0dc365.tar.gz"]
            .iter()
            .any(|name| archive.ends_with(name));
        assert_eq!(
            text.contains("contains no uploaded documents"),
            predates_documents,
            "{text}"
        );
        let broker = place.start();
        goes_on(&place, broker, 5, 15);
    }
}

#[test]
fn the_store_of_an_earlier_build_is_the_source_of_a_standby() {
    for archive in archives() {
        let mut place = place_of(&archive);
        place.lose_data();
        place.set("ZEEBE_BROKER_STANDBY_ENABLED", "true");
        place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
        let loading = launch(&place);
        await_standby(&place, |status| status["following"]["dataUntilMs"].is_i64());
        loading.kill();
        let _standby = launch(&place);
        await_standby(&place, |status| status["following"]["dataUntilMs"].is_i64());
        place.skep(&["standby", "promote", "--yes"]);
        await_standby(&place, |status| status["active"] == true);
        await_latest(&place);
        await_orders(&place, 5, 15);
    }
}
