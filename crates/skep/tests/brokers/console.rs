//! The console in a real browser (web/test/browser), on a real broker.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use crate::common::{Place, repository, text_of};

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test installs"]
fn console_works_in_a_browser() {
    let mut place = Place::new(2);
    place.serve_rest();
    place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "hidden*");
    let address = place.variable("CAMUNDA_REST_ADDRESS").to_owned();
    let broker = place.start();
    let output = place
        .command("node")
        .env("SKEP_CONSOLE", address)
        .arg(repository().join("web/tools/test.mjs"))
        .arg("browser")
        .output()
        .unwrap();
    let text = text_of(&output);
    assert!(output.status.success(), "{}\n{text}", output.status);
    assert_eq!(broker.stop(), Some(0));
}
