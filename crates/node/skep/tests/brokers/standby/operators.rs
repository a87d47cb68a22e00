//! What operators see of a standby: the command line, its permissions, and the console.

use serde_json::Value;

use super::{await_standby, is_active, primary, standby_of, start_standby};
use crate::common::orders::{create, deploy};
use crate::common::{Place, text_of};
use crate::console::run_browser;
use crate::search_access::{PASSWORD, with_checks};

/// Runs `skep standby`, whose standard output must be one JSON document.
fn json(place: &Place, arguments: &[&str]) -> Value {
    let output = place.run(&[&["standby", "--json"], arguments].concat());
    assert!(output.status.success(), "{}", text_of(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn promotion_needs_a_permission_and_a_confirmation() {
    let mut old = primary(1, 1);
    let mut new = standby_of(&old, 1, 1);
    for site in [&mut old, &mut new] {
        with_checks(&mut site.places[0]);
        site.set("CAMUNDA_BASIC_AUTH_USERNAME", "root");
        site.set("CAMUNDA_BASIC_AUTH_PASSWORD", PASSWORD);
    }
    let _old = old.start();
    old.places[0].insist(&["status"]);
    let _new = start_standby(&new);
    let place = &mut new.places[0];
    let status = place.insist(&["status"]);
    assert!(status.contains("Role: standby"), "{status}");
    for change in ["promote", "switchover", "rejoin"] {
        let (code, text) = place.fails(&["standby", change, "--yes"]);
        assert!(code == 6 && text.contains("requires credentials"), "{text}");
    }
    assert_eq!(place.get("/actuator/standby/diverged").0, 401);

    place.set("SKEP_MANAGEMENT_USERNAME", "root");
    place.set("SKEP_MANAGEMENT_PASSWORD", PASSWORD);
    let (code, text) = place.fails(&["standby", "promote"]);
    assert!(
        code == 2 && text.contains("Data until") && text.contains("--yes"),
        "{text}"
    );
    assert_eq!(
        json(place, &["promote", "--dry-run", "--yes"])["outcome"],
        "DRY_RUN"
    );
    assert_eq!(json(place, &["status"])["role"], "STANDBY");
    assert!(!is_active(place));

    assert_eq!(json(place, &["promote", "--yes"])["outcome"], "COMPLETED");
    assert!(is_active(place));
    place.skep(&[
        "publish",
        "paid",
        "--correlation-key",
        "1",
        "--tenant",
        "<default>",
    ]);
    assert_eq!(json(place, &["promote"])["outcome"], "UNCHANGED");
    let timelines = place.skep(&["backup", "timeline"]);
    assert!(timelines.contains("promotion of a standby"), "{timelines}");
    await_standby(&old.places[0], |status| status["role"] == "STANDBY");
    assert_eq!(json(place, &["diverged"])["isComplete"], true);
}

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test extended installs"]
fn console_of_a_standby_is_read_only() {
    let old = primary(1, 1);
    let mut new = standby_of(&old, 1, 1);
    new.places[0].serve_rest();
    let _old = old.start();
    deploy(&old.places[0]);
    create(&old.places[0], 3);
    let _new = start_standby(&new);
    run_browser(&new.places[0], "standby");
}
