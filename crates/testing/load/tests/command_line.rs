//! What the program answers to arguments that it cannot use.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::process::Command;

#[test]
fn a_missing_broker_is_named_with_how_to_build_it() {
    let place = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_skep-load"))
        .args(["startup", "--program", "missing"])
        .current_dir(place.path())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1));
    let told = String::from_utf8_lossy(&output.stderr);
    assert!(told.contains("find missing. Build it with"), "{told}");
}
