//! The console in a real browser (web/test/browser and web/test/access), on a real broker.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use crate::common::{Place, repository, text_of};
use crate::restore_preview::await_archive;
use crate::search_access::with_checks;

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test extended installs"]
fn console_works_in_a_browser() {
    let mut place = Place::new(2);
    place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "hidden*");
    run_suite(place, "browser");
}

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test extended installs"]
fn console_offers_only_what_a_role_permits() {
    let mut place = Place::new(2);
    with_checks(&mut place);
    run_suite(place, "access");
}

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test extended installs"]
fn console_plays_the_starter_project_from_an_empty_broker() {
    run_suite(Place::new(2), "starter");
}

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test extended installs"]
fn console_rewinds_instances() {
    let mut place = Place::new(2);
    place.use_backup_defaults();
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "200ms");
    place.serve_rest();
    let broker = place.start();
    await_archive(&place);
    run_browser(&place, "rewind");
    assert_eq!(broker.stop(), Some(0));
}

fn run_suite(mut place: Place, suite: &str) {
    place.serve_rest();
    let broker = place.start();
    run_browser(&place, suite);
    assert_eq!(broker.stop(), Some(0));
}

/// Runs a suite of `web/test` against a running broker.
pub fn run_browser(place: &Place, suite: &str) {
    let address = place.variable("CAMUNDA_REST_ADDRESS");
    let output = place
        .command("node")
        .env("SKEP_CONSOLE", address)
        .arg(repository().join("web/tools/test.mjs"))
        .arg(suite)
        .output()
        .unwrap();
    let text = text_of(&output);
    assert!(output.status.success(), "{}\n{text}", output.status);
}
