//! A drill serves any data with production's settings, and changes nothing outside of it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::{primary, standby_of, start_standby};
use crate::common::Place;
use crate::common::orders::{create, deploy, unpaid};
use crate::common::restorable::files_below;

fn store(place: &Place) -> BTreeMap<PathBuf, Vec<u8>> {
    let path = place.variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
    let files = files_below(path.as_ref()).into_iter();
    files
        .map(|file| (file.clone(), std::fs::read(file).unwrap()))
        .collect()
}

fn assert_is_refused(place: &Place) {
    let (_, text) = place.fails(&["broker"]);
    assert!(text.contains("belongs to a drill"), "{text}");
}

fn run_drill(place: &mut Place) {
    place.set("ZEEBE_BROKER_DRILL", "true");
    let broker = place.start();
    create(place, 1);
    assert_eq!(unpaid(place).len(), 2 + 1);
    let (status, health) = place.get("/actuator/health");
    assert!(status == 200 && health.contains("is a drill"), "{health}");
    assert_eq!(place.get("/actuator/health/active").0, 503);
    assert!(
        place
            .get("/actuator/backups?all=true")
            .1
            .contains("COMPLETED")
    );
    for (method, path) in [
        ("POST", "/actuator/backups"),
        ("DELETE", "/actuator/backups/1"),
    ] {
        let (_, text) = place.ask(method, path, r#"{"backupId": 7}"#);
        assert!(text.contains("is a drill"), "{text}");
    }
    broker.stop();
    place.unset("ZEEBE_BROKER_DRILL");
    assert_is_refused(place);
}

#[test]
fn drill_runs_a_volume_a_standby_or_a_backup() {
    let mut a = primary(1, 2);
    let mut b = standby_of(&a, 1, 2);
    let mut running = a.start();
    deploy(&a.places[0]);
    create(&a.places[0], 2);
    a.places[0].insist(&["backup", "take", "--wait"]);
    start_standby(&b).remove(0).stop();
    running.remove(0).stop();
    let place = &mut a.places[0];
    let before = store(place);
    run_drill(place);
    run_drill(&mut b.places[0]);
    place.lose_data();
    place.skep(&["restore", "offline", "--drill"]);
    assert_is_refused(place);
    run_drill(place);
    assert!(store(place) == before);

    place.set("ZEEBE_BROKER_ACCEPTDRILLDATA", "true");
    place.start().stop();
    place.unset("ZEEBE_BROKER_ACCEPTDRILLDATA");
    place.start().stop();
}
