//! The tour of the README: runs all its commands in order.
//!
//! The first terminal runs the blocks marked `sh broker` until Ctrl-C, the second one those marked
//! `sh tour`.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use crate::common;
use std::os::unix::fs::symlink;
use std::process::Stdio;

use skep_blob::testkit::S3Checker;

use crate::common::cluster::await_status;
use crate::common::{Place, Running, SKEP, free_port_block, repository};

#[derive(Debug, PartialEq, Eq)]
enum Terminal {
    Broker,
    Tour,
}

/// The blocks of the tour.
fn blocks(readme: &str) -> Vec<(Terminal, String)> {
    let mut blocks = Vec::new();
    let mut lines = readme.lines();
    while let Some(line) = lines.next() {
        let terminal = match line {
            "```sh broker" => Terminal::Broker,
            "```sh tour" => Terminal::Tour,
            _ => continue,
        };
        let block: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
        blocks.push((terminal, block.join("\n")));
    }
    blocks
}

/// A directory that looks like a clone of the repository with everything built.
pub fn clone_of_the_repository() -> Place {
    let mut place = Place::without_store(1);
    let root = place.directory.path().to_owned();
    for name in ["run", "examples"] {
        symlink(repository().join(name), root.join(name)).unwrap();
    }
    std::fs::create_dir_all(root.join("target/release")).unwrap();
    symlink(SKEP, root.join("target/release/skep")).unwrap();
    place
        .variables
        .retain(|(name, _)| name != "ZEEBE_BROKER_DATA_DIRECTORY");
    place.use_backup_defaults();
    place.set("SKEP_PROGRAM", "target/release/skep");
    place
}

/// A clone for `./run cluster`, and the first of its ports.
fn clone_for_a_cluster() -> (Place, u16) {
    let mut place = clone_of_the_repository();
    let root = place.directory.path().to_owned();
    for name in ["tools", "tests", ".tools"] {
        symlink(repository().join(name), root.join(name)).unwrap();
    }
    // This place has no running broker, and its environment would apply to all commands.
    place.variables.retain(|(name, _)| name == "SKEP_PROGRAM");
    // Five nodes with ten ports each; their management ports are the sixth of each ten.
    let first = free_port_block(50);
    place.set("SKEP_CLUSTER_PORT", &first.to_string());
    place.set("SKEP_CLUSTER_MANAGEMENT_PORT", &(first + 5).to_string());
    place.set("SKEP_CLUSTER_REST_PORT", &(first + 6).to_string());
    (place, first)
}

/// Stops the script with SIGTERM also after a failure: SIGKILL would leave its brokers running.
struct Script(Option<Running>);

impl Drop for Script {
    fn drop(&mut self) {
        self.0.take().map(Running::stop);
    }
}

#[test]
#[ignore = "needs Chromium and the libraries of web/, which ./test extended installs"]
fn every_broker_of_run_cluster_serves_the_console() {
    let (mut place, first) = clone_for_a_cluster();
    place.set("ZEEBE_BROKER_CLUSTER_ELECTIONTIMEOUT", "5s");
    place.set("ZEEBE_ADDRESS", &format!("127.0.0.1:{first}"));
    place.set(
        "SKEP_MANAGEMENT",
        &format!("http://127.0.0.1:{}", first + 5),
    );
    let mut run = place.command("bash");
    let mut script = Script(Some(Running::spawn_until(
        run.args(["./run", "cluster"]),
        "broker 2: process",
    )));
    await_status(&place, |seen| {
        seen.count("LEADER, HEALTHY") == 3 && seen.count("HEALTHY") == 9
    });
    for node in 0..3 {
        let address = format!("http://127.0.0.1:{}", first + 6 + 10 * node);
        let line = script
            .0
            .as_mut()
            .unwrap()
            .line(&format!("broker {node}: process"));
        assert!(line.contains(&format!("console {address},")), "{line}");
        place.insist(&["incidents", "--rest", &address]);
        let output = place
            .command("node")
            .env("SKEP_CONSOLE", address)
            .arg(repository().join("web/tools/test.mjs"))
            .args(["browser", "served"])
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", common::text_of(&output));
    }
}

#[test]
fn run_names_data_in_its_former_folders() {
    let place = clone_of_the_repository();
    let root = place.directory.path();
    std::fs::create_dir(root.join("backups")).unwrap();
    let mut run = place.command("bash");
    let text = common::text_of(&run.args(["./run", "--version"]).output().unwrap());
    assert!(text.contains("mv backups skep-data/"), "{text}");
}

#[test]
#[ignore = "needs an S3 server, which ./test extended installs"]
fn tour_works_on_three_brokers_while_one_is_killed() {
    let (mut place, first) = clone_for_a_cluster();
    let root = place.directory.path().to_owned();
    let checker = S3Checker::start(first + 40).unwrap();
    place.set("SKEP_TOUR_S3_PROXY", &checker.endpoint());
    let output = place
        .command("bash")
        .args(["./run", "cluster", "tour", "s3"])
        .output()
        .unwrap();
    let text = common::text_of(&output);
    assert!(output.status.success(), "{text}");
    assert!(text.contains("the tour is complete"), "{text}");
    assert!(checker.requests() > 0);
    assert!(
        !root.join("skep-data").exists(),
        "that is the single broker's"
    );
}

#[test]
fn tour_on_three_brokers_needs_no_s3_server() {
    let (place, _) = clone_for_a_cluster();
    std::fs::remove_file(place.directory.path().join("tests")).unwrap();
    let mut run = place.command("bash");
    let output = run.args(["./run", "cluster", "tour"]).output().unwrap();
    let text = common::text_of(&output);
    assert!(
        output.status.success() && text.contains("the tour is complete"),
        "{text}"
    );
}

#[test]
fn standby_tour_continues_after_the_primary_is_destroyed() {
    let (place, _) = clone_for_a_cluster();
    let mut run = place.command("bash");
    let output = run.args(["./run", "standby", "tour"]).output().unwrap();
    let text = common::text_of(&output);
    for site in ["east", "west"] {
        let log = place
            .directory
            .path()
            .join(format!("standby/tour/{site}.log"));
        println!("{}", std::fs::read_to_string(log).unwrap_or_default());
    }
    assert!(output.status.success(), "{text}");
    assert!(text.contains("the tour is complete"), "{text}");
}

#[test]
fn run_standby_keeps_the_roles_across_a_restart() {
    let (place, first) = clone_for_a_cluster();
    let [east, west] = [5, 15].map(|port| format!("--management=127.0.0.1:{}", first + port));
    for standby in [west, east] {
        let mut run = place.command("bash");
        let _script = Script(Some(Running::spawn_until(
            run.args(["./run", "standby"]),
            "broker west: process",
        )));
        let text = place.insist(&["standby", "switchover", "--yes", &standby]);
        assert!(text.contains("is now the primary"), "{text}");
    }
}

/// Runs the tour of a README, and returns the output of the second terminal.
pub fn follow(readme: &str, mut place: Place) -> String {
    place.serve_rest();
    let blocks = blocks(&readme.replace("localhost:9600", place.variable("SKEP_MANAGEMENT")));
    let starts = blocks
        .iter()
        .filter(|(terminal, _)| *terminal == Terminal::Broker)
        .count();
    assert!(starts == 2 && blocks.len() >= 4);
    let mut broker: Option<Running> = None;
    let mut told = String::new();
    // The second terminal is a single shell, so the variables exported in one block exist in the
    // next.
    let mut exports = String::new();
    for (terminal, block) in blocks {
        let mut shell = place.command("bash");
        shell.args(["-euo", "pipefail", "-c"]);
        match terminal {
            Terminal::Broker => {
                if let Some(broker) = broker.take() {
                    assert_eq!(broker.signal("INT"), Some(0));
                }
                let ending = block.lines().last().unwrap().to_owned();
                let before = block.strip_suffix(&ending).unwrap();
                broker = Some(Running::spawn(
                    shell.arg(format!("{before}\nexec {ending}")),
                ));
            }
            Terminal::Tour => {
                let output = shell
                    .arg(format!("{exports}{block}"))
                    .stderr(Stdio::piped())
                    .output()
                    .unwrap();
                let text = common::text_of(&output);
                assert!(output.status.success(), "{block}\n{text}");
                told.push_str(&text);
                for line in block.lines().filter(|line| line.starts_with("export ")) {
                    exports.push_str(&format!("{line}\n"));
                }
            }
        }
    }
    assert_eq!(
        broker.expect("the tour ends with a broker").signal("INT"),
        Some(0)
    );
    told
}

/// The number of running instances at each `skep processes`.
pub fn running_in(told: &str) -> Vec<&str> {
    let rows = told.lines().zip(told.lines().skip(1));
    let rows = rows.filter(|(head, row)| head.contains("RUNNING") && row.starts_with("order "));
    rows.filter_map(|(_, row)| row.split_whitespace().nth(3))
        .collect()
}

#[test]
fn the_readmes_tour_works() {
    let readme = std::fs::read_to_string(repository().join("README.md")).unwrap();
    let told = follow(&readme, clone_of_the_repository());
    // After the restore, the work, the cancellation and its undo.
    assert_eq!(running_in(&told), ["1000", "0", "0", "100"], "{told}");
    assert!(
        told.contains("Completed 1000 jobs of type shipping")
            && told.contains("Rewound 10 instances"),
        "{told}"
    );
}
