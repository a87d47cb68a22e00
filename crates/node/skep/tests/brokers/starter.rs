//! The projects of `skep init`, run with the commands of their READMEs.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::os::unix::fs::symlink;

use crate::common::restorable::files_below;
use crate::common::{Place, repository, text_of};

/// `libraries` stands for the installation: a folder of the project, and where `./test` has put it.
/// `worker` is the file of the worker.
fn project_works(language: &str, worker: &str, libraries: Option<(&str, &str)>) {
    let mut place = Place::without_store(2);
    place.serve_rest();
    let _broker = place.start();
    place.skep(&["init", "expenses", "--language", language]);
    let project = place.directory.path().join("expenses");
    if let Some((name, installed)) = libraries {
        symlink(
            repository().join(".tools").join(installed),
            project.join(name),
        )
        .unwrap();
    }
    let readme = std::fs::read_to_string(project.join("README.md")).unwrap();
    let commands = Vec::from_iter(readme.split("```sh\n").skip(1).map(|block| {
        let (lines, _) = block.split_once("\n```").unwrap();
        lines.lines().last().unwrap()
    }));
    let [run, start, test] = commands[..] else {
        panic!("{readme}");
    };
    let program = std::path::Path::new(crate::common::SKEP)
        .parent()
        .unwrap()
        .display();
    // The worker has a process group of its own, which ends with the script. While it runs, the
    // tests must fail with a broken one.
    let script = format!(
        "PATH={program}:$PATH; {test}; skep deploy models
        set -m; {run} </dev/null & trap 'kill -- -$!' EXIT; {start}
        sed -i s/receipt/recipe/g {worker}; if {test}; then exit 1; fi"
    );
    let mut shell = place.command("bash");
    let output = shell
        .current_dir(project)
        .args(["-euc", &script])
        .output()
        .unwrap();
    let text = text_of(&output);
    assert!(
        output.status.success() && text.contains(r#""receipt":"R-"#),
        "{text}"
    );
    // That of the README, and none of its tests.
    let completed = place.skep(&["instances", "expense", "completed"]);
    assert_eq!(completed.lines().count(), 1 + 1, "{completed}");
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test extended installs"]
fn python_project_works() {
    project_works(
        "python",
        "worker.py",
        Some((".venv", "workers/python/.venv")),
    );
}

#[test]
#[ignore = "needs @camunda8/orchestration-cluster-api, which ./test extended installs"]
fn typescript_project_works() {
    project_works(
        "typescript",
        "src/worker.ts",
        Some(("node_modules", "starter-node/node_modules")),
    );
}

#[test]
#[ignore = "needs camunda-client-java, which ./test extended installs"]
fn java_project_works() {
    project_works("java", "src/main/java/Worker.java", None);
}

#[test]
fn init_can_be_repeated_but_overwrites_nothing() {
    let place = Place::without_store(1);
    let root = place.directory.path();
    place.skep(&["init"]);
    std::fs::remove_file(root.join("requirements.txt")).unwrap();
    place.skep(&["init"]);
    std::fs::remove_file(root.join("requirements.txt")).unwrap();
    std::fs::write(root.join("worker.py"), "mine").unwrap();
    let (code, text) = place.fails(&["init"]);
    assert!(code == 2 && text.contains("worker.py exists"), "{text}");
    assert!(!root.join("requirements.txt").exists());
    assert_eq!(std::fs::read(root.join("worker.py")).unwrap(), b"mine");
}

#[test]
fn every_example_model_has_a_diagram_for_camunda_8() {
    let mut models = files_below(&repository().join("examples"));
    models.retain(|path| path.extension().is_some_and(|it| it == "bpmn"));
    assert!(models.len() >= 3);
    for model in models {
        let xml = std::fs::read_to_string(&model).unwrap();
        assert!(
            xml.contains("BPMNShape") && xml.contains("Camunda Cloud"),
            "{}",
            model.display()
        );
    }
}
