//! Runs the examples of the manual: the workers of `examples/workers` as docs/guides/clients.md
//! shows them, and the commands of docs/start.md.
//!
//! The first terminal runs the blocks marked `sh broker` until Ctrl-C, the second one those marked
//! `sh tour`.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, repository, text_of};

/// A program in one language, and the command that the page shows for it.
struct Example {
    language: &'static str,
    /// The files that the page shows.
    files: &'static [&'static str],
    run: &'static str,
    /// The libraries that the page installs, if any.
    libraries: Option<&'static str>,
}

const JAVA: Example = Example {
    language: "java",
    files: &["src/main/java/PaymentWorker.java", "pom.xml"],
    run: "mvn compile exec:java",
    libraries: None,
};
const SPRING: Example = Example {
    language: "spring",
    files: &[
        "src/main/java/example/PaymentApplication.java",
        "src/main/resources/application.properties",
        "pom.xml",
    ],
    run: "mvn -q package && java -jar target/payment-worker-1.0.jar",
    libraries: None,
};
const PYTHON: Example = Example {
    language: "python",
    files: &["worker.py"],
    run: ".venv/bin/python worker.py",
    libraries: Some(".venv"),
};
const GO: Example = Example {
    language: "go",
    files: &["main.go"],
    run: "go build -o worker . && ./worker",
    libraries: None,
};
const NODE: Example = Example {
    language: "node",
    files: &["worker.mjs"],
    run: "node worker.mjs",
    libraries: Some("node_modules"),
};

impl Example {
    fn folder(&self) -> PathBuf {
        repository().join("examples/workers").join(self.language)
    }

    /// Runs the program in a copy of its folder, because some programs write files beside their
    /// sources.
    fn start(&self, place: &Place) -> Running {
        let copy = place.directory.path().join(self.language);
        let copied = Command::new("cp")
            .arg("-r")
            .args([self.folder(), copy.clone()])
            .output()
            .unwrap();
        assert!(copied.status.success(), "{}", text_of(&copied));
        if let Some(libraries) = self.libraries {
            let installed = repository().join(".tools/workers").join(self.language);
            let installed = installed.join(libraries);
            assert!(
                installed.exists(),
                "{} is installed by ./test",
                installed.display()
            );
            symlink(installed, copy.join(libraries)).unwrap();
        }
        // The program itself, not only the shell, must end with the test.
        let (before, last) = self.run.rsplit_once("&& ").unwrap_or(("true ", self.run));
        let mut shell = place.command("bash");
        shell
            .current_dir(copy)
            .arg("-c")
            .arg(format!("{before}&& exec {last}"))
            .env("PYTHONUNBUFFERED", "1");
        Running::spawn_until(&mut shell, "Collected the money for honey")
    }
}

/// Runs a program together with an order without an item, which it cannot process.
fn collects_money(example: &Example) {
    let mut place = Place::without_store(1);
    place.serve_rest();
    let _broker = place.start();
    let model = repository().join("examples/order.bpmn");
    place.skep(&["deploy", model.to_str().unwrap()]);
    place.skep(&["start", "order"]);

    let _worker = example.start(&place);
    place.skep(&["work", "shipping", "--max", "1"]);

    // The worker continues, and the order that it cannot process ends in an incident.
    let incident = r#"zeebe_pending_incidents_total{partition="1"} 1"#;
    let end = Instant::now() + TIMEOUT;
    while !place.get("/metrics").1.contains(incident) {
        assert!(Instant::now() < end, "no incident");
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn page_shows_the_programs_and_how_to_run_them() {
    let page = std::fs::read_to_string(repository().join("docs/guides/clients.md")).unwrap();
    for example in [JAVA, SPRING, PYTHON, GO, NODE] {
        for file in example.files {
            let path = example.folder().join(file);
            let text = std::fs::read_to_string(&path).unwrap();
            assert!(
                page.contains(&format!("\n{text}```\n")),
                "docs/guides/clients.md does not show {} as it is",
                path.display()
            );
        }
        assert!(
            page.contains(&format!("\n{}\n```\n", example.run)),
            "docs/guides/clients.md does not say: {}",
            example.run
        );
    }
}

/// Makes `skep` available to the commands of this place, as if it were installed.
pub fn find_program(place: &mut Place) {
    let program = Path::new(SKEP).parent().unwrap().display();
    let path = format!("{program}:{}", std::env::var("PATH").unwrap());
    place.set("PATH", &path);
}

#[test]
fn start_page_works() {
    let page = std::fs::read_to_string(repository().join("docs/start.md")).unwrap();
    let mut place = Place::without_store(1);
    place.use_backup_defaults();
    // The default of `skep dev`: beside the backups.
    place
        .variables
        .retain(|(name, _)| name != "ZEEBE_BROKER_DATA_DIRECTORY");
    find_program(&mut place);
    place.serve_rest();

    let mut broker: Option<Running> = None;
    let mut printed = String::new();
    for block in page.split("\n```sh ").skip(1) {
        let (terminal, rest) = block.split_once('\n').unwrap();
        let (commands, _) = rest.split_once("\n```").unwrap();
        let mut shell = place.command("bash");
        if terminal == "broker" {
            if let Some(broker) = broker.take() {
                assert_eq!(broker.signal("INT"), Some(0));
            }
            let (before, last) = commands.rsplit_once('\n').unwrap_or(("true", commands));
            shell.args(["-euc", &format!("{before}\nexec {last}")]);
            broker = Some(Running::spawn(&mut shell));
        } else {
            let output = shell.args(["-euc", commands]).output().unwrap();
            let text = text_of(&output);
            assert!(output.status.success(), "{commands}\n{text}");
            printed.push_str(&text);
        }
    }
    for expected in [
        "Deployed process expense version 1",
        "Started 20 instances",
        "Completed 5 jobs of type pay-out",
        "Completed 16 jobs of type pay-out",
    ] {
        assert!(printed.contains(expected), "{expected}:\n{printed}");
    }
}

#[test]
#[ignore = "needs camunda-client-java, which ./test extended installs"]
fn java_worker_collects_money() {
    collects_money(&JAVA);
}

#[test]
#[ignore = "needs camunda-client-java and Spring Boot, which ./test extended installs"]
fn spring_worker_collects_money() {
    collects_money(&SPRING);
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test extended installs"]
fn python_worker_collects_money() {
    collects_money(&PYTHON);
}

#[test]
#[ignore = "needs the Go client, which ./test extended installs"]
fn go_worker_collects_money() {
    collects_money(&GO);
}

#[test]
#[ignore = "needs @camunda8/orchestration-cluster-api, which ./test extended installs"]
fn node_worker_collects_money() {
    collects_money(&NODE);
}
