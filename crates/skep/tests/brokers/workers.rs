//! Runs the examples of the manual: the workers of `examples/workers` as docs/guides/clients.md
//! shows them, the commands of docs/start.md, and the drill of docs/guides/backup-and-restore.md.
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
    for example in [JAVA, PYTHON, GO, NODE] {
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
fn find_program(place: &mut Place) {
    let program = Path::new(SKEP).parent().unwrap().display();
    let path = format!("{program}:{}", std::env::var("PATH").unwrap());
    place.set("PATH", &path);
}

#[test]
fn start_page_works() {
    let page = std::fs::read_to_string(repository().join("docs/start.md")).unwrap();
    let mut place = Place::without_store(1);
    // The default of `skep dev`: beside the backups.
    place
        .variables
        .retain(|(name, _)| name != "ZEEBE_BROKER_DATA_DIRECTORY");
    find_program(&mut place);
    let examples = place.directory.path().join("examples");
    symlink(repository().join("examples"), examples).unwrap();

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
        "Started 20 instances",
        "Backup 1 is completed",
        "Completed 5 jobs of type shipping",
        "Completed 15 jobs of type payment",
        "Completed 15 jobs of type shipping",
    ] {
        assert!(printed.contains(expected), "{expected}:\n{printed}");
    }
}

#[test]
fn drill_restores_and_leaves_the_store_to_its_cluster() {
    let page = repository().join("docs/guides/backup-and-restore.md");
    let page = std::fs::read_to_string(page).unwrap();
    let (_, section) = page.split_once("\n## Manual restore testing\n").unwrap();
    let mut blocks = section.split("```sh\n").skip(1);
    let mut block = || blocks.next().unwrap().split_once("```").unwrap().0;
    let (restore, run) = (block(), block());

    let place = Place::new(2);
    let _cluster = place.start();
    let model = repository().join("examples/order.bpmn");
    place.skep(&["deploy", model.to_str().unwrap()]);
    place.skep(&["start", "order", "--count", "3"]);
    place.take_backup(1);
    let store = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    let owner = Path::new(place.variable(store)).join("owner.json");
    let owner_before = std::fs::read_to_string(&owner).unwrap();

    let mut drill = Place::without_store(2);
    find_program(&mut drill);
    for name in ["ZEEBE_BROKER_DATA_BACKUP_STORE", store] {
        drill.set(name, place.variable(name));
    }
    // The broker itself, not only the shell, must end with the test.
    let run = run.replace("skep broker", "exec skep broker");
    let data = drill.data();
    let commands = format!("{restore}{run}").replace("/tmp/drill", data.to_str().unwrap());
    let _restored = Running::spawn(drill.command("bash").args(["-euc", &commands]));
    let worked = drill.skep(&["work", "payment", "--max", "3"]);
    assert!(worked.contains("Completed 3 jobs"), "{worked}");
    assert_eq!(std::fs::read_to_string(&owner).unwrap(), owner_before);
}

#[test]
#[ignore = "needs camunda-client-java, which ./test installs"]
fn java_worker_collects_money() {
    collects_money(&JAVA);
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test installs"]
fn python_worker_collects_money() {
    collects_money(&PYTHON);
}

#[test]
#[ignore = "needs the Go client, which ./test installs"]
fn go_worker_collects_money() {
    collects_money(&GO);
}

#[test]
#[ignore = "needs @camunda8/orchestration-cluster-api, which ./test installs"]
fn node_worker_collects_money() {
    collects_money(&NODE);
}
