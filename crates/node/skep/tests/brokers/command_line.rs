//! The command line as users type it: files, folders, variables, addresses, and texts from other
//! sources.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::Write as _;
use std::process::Stdio;

use crate::common::{Place, Running, SKEP, repository, text_of};

const DECISION: &str = r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="rules" name="Rules" namespace="n">
  <decision id="discount" name="Discount"><variable name="discount"/>
    <literalExpression><text>7</text></literalExpression></decision>
</definitions>"#;
const FORM: &str = r#"{"id": "ask", "type": "default", "schemaVersion": 16, "components": []}"#;

fn write(place: &Place, path: &str, content: impl AsRef<[u8]>) {
    let path = place.directory.path().join(path);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, content).unwrap();
}

fn order() -> Vec<u8> {
    std::fs::read(repository().join("examples/order.bpmn")).unwrap()
}

#[test]
fn deploy_takes_folders_and_lists_all_deployed_resources() {
    let place = Place::without_store(1);
    let broker = place.start();
    write(&place, "models/ORDER.BPMN", order());
    write(&place, "models/more/rules.dmn", DECISION);
    write(&place, "models/more/ask.form", FORM);
    let text = place.skep(&["deploy", "models"]);
    for deployed in [
        "Deployed process order version 1 ",
        "Deployed decision discount version 1 ",
        "Deployed decision requirements rules version 1 ",
        "Deployed form ask version 1 ",
    ] {
        assert!(text.contains(deployed), "{text}");
    }
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn text_of_models_stays_on_its_line() {
    let place = Place::without_store(1);
    let broker = place.start();
    let process = String::from_utf8(order()).unwrap();
    let process = process.replace(r#"id="order""#, "id=\"a&#10;Deployed process b&#x9b;2J\"");
    write(&place, "odd.bpmn", process);
    let text = place.skep(&["deploy", "odd.bpmn"]);
    assert!(
        text.contains(r"process a\nDeployed process b\u{9b}2J"),
        "{text}"
    );
    assert_eq!(text.lines().count(), 1, "{text}");
    let (_, text) = place.fails(&["start", "no\nerror: such\u{9b}"]);
    assert!(text.contains(r"no\nerror: such\u{9b}"), "{text}");
    assert_eq!(text.lines().count(), 1, "{text}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn variables_are_read_before_jobs_are_taken() {
    let place = Place::without_store(1);
    let broker = place.start();
    write(&place, "order.bpmn", order());
    place.skep(&["deploy", "order.bpmn"]);
    write(&place, "item.json", "\u{feff}{\"item\": \"honey\"}");
    place.skep(&["start", "order", "--variables", "@item.json"]);
    let (code, text) = place.fails(&["work", "payment", "--max", "1", "--variables", "{paid}"]);
    assert_eq!(code, 2, "{text}");
    assert!(text.contains("not a JSON object"), "{text}");
    // The job is still available to other workers: nothing has activated it.
    let mut worker = place
        .command(SKEP)
        .args(["work", "payment", "--max", "1", "--variables", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = worker.stdin.take().unwrap();
    input.write_all(b"{\"paid\": true}").unwrap();
    drop(input);
    let text = text_of(&worker.wait_with_output().unwrap());
    assert!(text.contains("Completed 1 job "), "{text}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn empty_files_and_empty_input_are_usage_errors() {
    let mut place = Place::without_store(1);
    place.serve_rest();
    write(&place, "empty", "");
    for command in [
        "start order --variables @empty",
        "work payment --variables -",
        "publish paid --variables @empty",
        "tasks complete 2251799813685249 --variables -",
        "deploy empty",
        "restore --config empty",
    ] {
        let (code, text) = place.fails(&command.split(' ').collect::<Vec<_>>());
        assert!(code == 2 && text.contains("is empty"), "{command}: {text}");
    }
}

#[test]
fn status_names_skeps_version_and_the_clients_address() {
    let place = Place::without_store(2);
    let _broker = place.start();
    let (version, address) = (env!("CARGO_PKG_VERSION"), place.variable("ZEEBE_ADDRESS"));
    let text = place.skep(&["status"]);
    assert!(
        text.starts_with(&format!("Skep {version} at {address},")),
        "{text}"
    );
    assert!(text.contains("1 broker, 2 partitions"), "{text}");
    let json: serde_json::Value = serde_json::from_str(&place.skep(&["status", "--json"])).unwrap();
    assert_eq!([&json["version"], &json["gateway"]], [version, address]);
    assert_eq!(json["brokers"][0]["partitions"][1]["partitionId"], 2);
    // The topology's port is a constant on which nothing listens.
    assert!(json["brokers"][0].get("internalPort").is_none());
}

#[test]
fn wrong_port_is_reported_with_the_service_found_there() {
    let place = Place::without_store(1);
    let broker = place.start();
    let management = place.variable("MANAGEMENT_SERVER_PORT").to_owned();
    let (code, text) = place.fails(&["status", "--gateway", &format!("127.0.0.1:{management}")]);
    assert_eq!(code, 4, "{text}");
    assert!(text.contains("the management API answers there"), "{text}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn dev_has_everything_in_one_folder_for_this_machine() {
    let mut place = Place::without_store(1);
    place.use_backup_defaults();
    for name in [
        "ZEEBE_BROKER_DATA_DIRECTORY",
        "ZEEBE_BROKER_NETWORK_HOST",
        "MANAGEMENT_SERVER_ADDRESS",
    ] {
        place.variables.retain(|(set, _)| set != name);
    }
    let mut broker = Running::spawn(place.command(SKEP).arg("dev"));
    let gateway = broker.line("gateway (gRPC)");
    assert!(
        gateway.contains("127.0.0.1:") && !gateway.contains("on all addresses"),
        "{gateway}"
    );
    place.insist(&["backup", "wait", "0-base1"]);
    assert_eq!(broker.stop(), Some(0));
    let entries = std::fs::read_dir(place.directory.path()).unwrap();
    let names: Vec<_> = entries.map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(names, ["skep-data"]);
}

#[test]
fn dev_restores_the_latest_backup_and_goes_on() {
    let mut place = Place::without_store(1);
    place.use_backup_defaults();
    place
        .variables
        .retain(|(set, _)| set != "ZEEBE_BROKER_DATA_DIRECTORY");
    let broker = Running::spawn(place.command(SKEP).arg("dev"));
    place.insist(&["backup", "wait", "0-base1"]);
    write(&place, "order.bpmn", order());
    place.skep(&["deploy", "order.bpmn"]);
    place.skep(&["start", "order", "--variables", "{}"]);
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    std::fs::remove_dir_all(place.directory.path().join("skep-data/data")).unwrap();
    let broker = Running::spawn(place.command(SKEP).args(["dev", "--restore", "latest"]));
    let text = place.skep(&["work", "payment", "--max", "1"]);
    assert!(text.contains('1'), "{text}");
    assert_eq!(broker.stop(), Some(0));
    // `skep restore` finds the same store and data directory.
    let data = place.directory.path().join("skep-data/data");
    std::fs::remove_dir_all(&data).unwrap();
    let text = place.skep(&["restore", "--backupId=1"]);
    assert!(
        text.contains("\nSuccessfully restored") && !text.contains("INFO"),
        "{text}"
    );
    assert!(data.join("partitions").is_dir());
}

#[test]
fn second_dev_needs_one_option_for_its_ports() {
    let mut place = Place::without_store(1);
    place.unset("ZEEBE_BROKER_DATA_DIRECTORY");
    place.serve_rest();
    place.use_backup_defaults();
    let _first = Running::spawn(place.command(SKEP).arg("dev"));
    let (_, text) = place.fails(&["dev", "--directory", "second"]);
    assert!(text.contains("--port"), "{text}");
    let port = crate::common::free_port_block(3);
    let arguments = ["dev", "--directory", "second", "--port", &port.to_string()];
    let _second = Running::spawn(place.command(SKEP).args(arguments));
    let [rest, gateway, management] =
        [0, 1, 2].map(|offset| format!("127.0.0.1:{}", port + offset));
    place.skep(&["processes", "--rest", &rest]);
    assert!(
        place
            .skep(&["status", "--gateway", &gateway])
            .contains(&gateway)
    );
    place.skep(&["status", "--address", &gateway]);
    place.insist(&["backup", "wait", "0-base1", "--management", &management]);
}

#[test]
fn scripts_take_a_configuration_from_where_they_are_called() {
    let mut place = Place::without_store(1);
    place
        .variables
        .retain(|(name, _)| name != "ZEEBE_BROKER_DATA_DIRECTORY");
    let root = place.directory.path().to_owned();
    std::fs::create_dir_all(root.join("dist/bin")).unwrap();
    std::fs::copy(
        repository().join("tools/bin/launch"),
        root.join("dist/bin/broker"),
    )
    .unwrap();
    std::os::unix::fs::symlink(SKEP, root.join("dist/bin/skep")).unwrap();
    write(
        &place,
        "here/my.yaml",
        "zeebe.broker.data.directory: special\n",
    );
    let mut script = place.command("../dist/bin/broker");
    script
        .args(["--config", "my.yaml"])
        .current_dir(root.join("here"));
    let broker = Running::spawn(&mut script);
    assert!(root.join("dist/special/log").exists());
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn two_signals_at_once_stop_in_order() {
    let place = Place::without_store(1);
    let mut broker = place.start();
    // The same as `timeout` does: it signals the child process, then its whole group.
    broker.begin_to_stop("TERM");
    broker.begin_to_stop("TERM");
    assert_eq!(broker.ended(), Some(0));
}

/// The output is closed early, as in `skep backup list | head -1`.
#[test]
fn output_that_nobody_reads_is_no_error() {
    let place = Place::without_store(1);
    let broker = place.start();
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut status = place.command(SKEP);
    status.arg("status").stdout(writer).stderr(Stdio::piped());
    let output = status.spawn().unwrap();
    let output = output.wait_with_output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(text_of(&output), "");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn completions_and_manual_name_every_command() {
    let place = Place::without_store(1);
    let commands = ["backup", "restore", "deploy", "work", "dev"];
    for printed in [
        &["completions", "bash"][..],
        &["completions", "zsh"],
        &["man"],
    ] {
        let text = place.skep(printed);
        for command in commands {
            assert!(text.contains(command), "{printed:?} lacks {command}");
        }
    }
    place.skep(&["man", "pages"]);
    assert!(place.directory.path().join("pages/skep-restore.1").exists());
    let version = place.skep(&["--version"]);
    assert!(version.starts_with("skep 0."), "{version}");
    if repository().join(".git").exists() {
        assert!(version.contains(" ("), "the commit is missing: {version}");
    }
}
