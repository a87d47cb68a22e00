//! Restores into a scratch directory, and asks a broker there which orders it has.

use std::collections::BTreeSet;
use std::time::Instant;

use crate::common::orders::unpaid;
use crate::common::{PAUSE, Place, TIMEOUT, text_of};

pub const BACKUP: &str = "ZEEBE_BROKER_DATA_BACKUP";
/// The exit code of a restore that leaves the choice to the operator.
pub const AMBIGUOUS: i32 = 17;

/// Keys of process instances.
pub type Orders = BTreeSet<i64>;

pub fn archive_often(place: &mut Place) {
    place.set(&format!("{BACKUP}_CONTINUOUS"), "true");
    place.set(&format!("{BACKUP}_CONTINUOUSINTERVAL"), "200ms");
    place.set(&format!("{BACKUP}_CHECKPOINTINTERVAL"), "100ms");
}

/// An empty place with the backup settings and the number of partitions of another one.
pub fn scratch(of: &Place) -> Place {
    let mut place = Place::without_store(
        of.variable("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT")
            .parse()
            .unwrap(),
    );
    let settings = of
        .variables
        .iter()
        .filter(|(name, _)| name.starts_with(BACKUP));
    place.variables.extend(settings.cloned());
    place
}

/// The orders that `skep restore` gives with these arguments, after a dry run.
#[track_caller]
pub fn restored(mut place: Place, arguments: &[&str]) -> Orders {
    place.skep(&[&["restore", "--dry-run"], arguments].concat());
    println!("{}", place.skep(&[&["restore"], arguments].concat()));
    // With the store, this broker would take it over.
    place
        .variables
        .retain(|(name, _)| !name.starts_with(BACKUP));
    let _broker = place.start();
    unpaid(&place)
}

/// If a restore asks which cluster is meant, the argument for the newest one.
pub fn newest_candidate(place: &Place) -> Option<String> {
    let output = place.run(&["restore", "--dry-run"]);
    let text = text_of(&output);
    let mut words = text
        .split_whitespace()
        .filter(|_| output.status.code() == Some(AMBIGUOUS));
    words
        .rfind(|word| word.starts_with("--timeline="))
        .map(str::to_owned)
}

/// Whether the status says that everything acknowledged can be restored; otherwise what it says.
pub fn claims_everything(place: &Place) -> Result<(), String> {
    let (_, body) = place.get("/actuator/backupSchedule");
    let status: serde_json::Value = serde_json::from_str(&body).unwrap_or_default();
    (status["millisecondsBehind"] == 0)
        .then_some(())
        .ok_or(body)
}

#[track_caller]
pub fn await_everything(place: &Place) {
    let end = Instant::now() + TIMEOUT;
    while let Err(status) = claims_everything(place) {
        assert!(
            Instant::now() < end,
            "the present does not become restorable: {status}"
        );
        std::thread::sleep(5 * PAUSE);
    }
}
