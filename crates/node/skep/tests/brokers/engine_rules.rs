//! Runs the rules and the model campaign of `tests/engine`.

use std::process::Command;

use crate::common::{SKEP, repository, text_of};

fn passes(script: &str, arguments: &[&str]) {
    let mut command = Command::new(repository().join(".tools/venv/bin/python"));
    command
        .current_dir(repository())
        .arg(format!("tests/engine/{script}"));
    let output = command
        .args(["--program", SKEP])
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text_of(&output));
}

#[test]
#[ignore = "needs Python with PyYAML, which ./test extended installs"]
fn every_rule_of_the_engine_holds() {
    passes("run_rules.py", &[]);
}

#[test]
#[ignore = "needs Python with PyYAML, which ./test extended installs"]
fn example_models_end_alike_with_a_restore() {
    passes("run_models.py", &["examples"]);
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn instances_that_release_0_2_0_left_in_faulty_states_continue() {
    let mut build = Command::new(repository().join("tools/previous-build"));
    let built = build.arg("71da20f5").env_remove("RUSTC_WRAPPER").output();
    let built = built.unwrap();
    assert!(built.status.success(), "{}", text_of(&built));
    let previous = String::from_utf8(built.stdout).unwrap();
    passes(
        "run_rules.py",
        &["--previous", previous.trim(), "tests/engine/upgrade.yaml"],
    );
}
