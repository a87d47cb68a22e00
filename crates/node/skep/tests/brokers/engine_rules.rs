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
fn instances_of_the_previous_release_continue() {
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap();
    passes(
        "run_rules.py",
        &["--previous", &previous, "tests/engine/upgrade.yaml"],
    );
}
