//! Gaps and their acknowledgements outlive the data directory in which they were found.

use super::control::{await_gaps, export_files, write_gaps};
use super::eventually;
use crate::common::orders;
use crate::standby::{primary, standby_of, start_standby, switch_to};

#[test]
fn gaps_survive_a_restore_and_a_switchover() {
    let mut old = primary(1, 1);
    let mut new = standby_of(&old, 1, 1);
    export_files(&mut old.places[0]);
    export_files(&mut new.places[0]);
    let place = &old.places[0];
    let broker = place.start();
    orders::deploy(place);
    place.insist(&["backup", "take", "--wait"]);
    assert_eq!(broker.stop(), Some(0));

    write_gaps(place);
    let _old = old.start();
    await_gaps(place, [2, 0]);
    eventually(|| {
        let path = "/actuator/exporters/file/acknowledge";
        let (status, text) = place.ask("POST", path, r#"{"gapIds":[3]}"#);
        (status == 202).then_some(()).ok_or(text)
    });
    place.skep(&["restore", "cluster", "--backupId=latest", "--yes"]);
    await_gaps(place, [1, 1]);

    let _new = start_standby(&new);
    let text = switch_to(&new);
    assert!(text.contains("skep exporters list"), "{text}");
    await_gaps(&new.places[0], [1, 1]);
}
