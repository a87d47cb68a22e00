//! What operators see of a standby: the command line, its permissions, and the console.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use serde_json::Value;
use skep_admin::standby::{SiteRole, StandbyStatus};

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
        for prefix in ["CAMUNDA_BASIC_AUTH", "SKEP_MANAGEMENT"] {
            site.set(&format!("{prefix}_USERNAME"), "root");
            site.set(&format!("{prefix}_PASSWORD"), PASSWORD);
        }
    }
    let _old = old.start();
    old.places[0].insist(&["status"]);
    let _new = start_standby(&new);
    let place = &mut new.places[0];
    place.unset("SKEP_MANAGEMENT_USERNAME");
    place.unset("SKEP_MANAGEMENT_PASSWORD");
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

/// An old primary restarts as a standby by itself, at any moment of the command.
#[test]
fn rejoin_waits_for_a_broker_that_restarts() {
    let status = StandbyStatus {
        role: SiteRole::Standby,
        ..StandbyStatus::default()
    };
    let status = serde_json::to_string(&status).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut place = Place::without_store(1);
    let address = format!("http://{}", listener.local_addr().unwrap());
    place.set("SKEP_MANAGEMENT", &address);
    std::thread::spawn(move || {
        // Every other connection is cut off: both first reads of the status, and the change.
        for stream in listener.incoming().skip(1).step_by(2) {
            let mut stream = stream.unwrap();
            let mut lines = BufReader::new(&stream).lines().map_while(Result::ok);
            assert!(lines.next().unwrap().starts_with("GET /actuator/standby "));
            lines.find(String::is_empty);
            let length = status.len();
            let head = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}");
            write!(stream, "{head}\r\n\r\n{status}").unwrap();
        }
    });
    assert_eq!(json(&place, &["rejoin"])["status"]["role"], "STANDBY");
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
