//! One address selects the cluster for every command, and what the commands print for scripts.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{Read, Write};
use std::net::TcpListener;

use serde_json::{Value, json};

use crate::common::orders::deploy;
use crate::common::{Place, Running, SKEP, free_port, text_of};
use crate::sinks::eventually;

const VARIABLES: [&str; 3] = ["ZEEBE_ADDRESS", "CAMUNDA_REST_ADDRESS", "SKEP_MANAGEMENT"];

fn cluster() -> (Place, Running) {
    let mut place = Place::new(1);
    place.serve_rest();
    let broker = place.start();
    deploy(&place);
    (place, broker)
}

/// The JSON that a command prints; nothing else may be on standard output.
fn result(place: &Place, line: &str) -> Value {
    let output = place.run(&Vec::from_iter(line.split(' ').chain(["--json"])));
    assert!(output.status.success(), "{line}: {}", text_of(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn await_active(place: &Place, count: usize) {
    eventually(|| {
        let found = result(place, "instances list --state active");
        let found = found.as_array().unwrap().len();
        (found == count)
            .then_some(())
            .ok_or(format!("{found} are active"))
    });
}

/// A user who has set only this variable.
fn user(variable: &str, value: &str) -> Place {
    let mut user = Place::without_store(1);
    VARIABLES.iter().for_each(|name| user.unset(name));
    user.set(variable, value);
    user
}

#[test]
fn any_address_of_a_cluster_leads_to_all_its_apis() {
    let (place, _broker) = cluster();
    let rest = place.variable("CAMUNDA_REST_ADDRESS");
    for named in VARIABLES {
        for variable in [named, "SKEP_ADDRESS"] {
            let user = user(variable, place.variable(named));
            user.skep(&["start", "order"]);
            await_active(&user, 1);
            let said = user.skep(&["instances", "cancel", "order"]);
            assert!(said.contains(&format!("Cluster: {rest}\n")), "{said}");
            await_active(&place, 0);
            assert_eq!(result(&user, "backup list"), json!([]));
        }
    }
}

#[test]
fn the_one_address_wins_over_the_variables_of_another_cluster() {
    let ((first, _first), (second, _second)) = (cluster(), cluster());
    first.skep(&["start", "order", "--count", "3"]);
    let address = format!("--address={}", second.variable("ZEEBE_ADDRESS"));
    first.skep(&[&address, "start", "order", "--count", "2"]);
    await_active(&first, 3);
    await_active(&second, 2);
    first.skep(&["instances", "cancel", "order", "--yes", &address]);
    await_active(&second, 0);
    await_active(&first, 3);
}

#[test]
fn what_is_configured_here_is_not_taken_for_the_selected_cluster() {
    let ((mut first, _first), (second, _second)) = (cluster(), cluster());
    first.take_backup(1);
    second.take_backup(1);
    let rest = first.variable("CAMUNDA_REST_ADDRESS");
    let address = format!("--address={}", second.variable("ZEEBE_ADDRESS"));
    let (code, said) = first.fails(&["backup", "delete", "1", "--store", &address]);
    assert!(code == 2 && said.contains("has other backups"), "{said}");
    let (code, said) = first.fails(&["backup", "delete", "1", "--store", "--address=127.0.0.1:1"]);
    assert!(code == 2 && said.contains("cannot confirm"), "{said}");
    let management = format!("--management={}", second.variable("SKEP_MANAGEMENT"));
    let (code, said) = first.fails(&["backup", "delete", "1", "--store", &management]);
    assert!(code == 2 && said.contains("has other backups"), "{said}");
    let (code, said) = first.fails(&["backup", "list", "--store", &management]);
    assert!(code == 2 && said.contains("has other backups"), "{said}");
    let (code, said) = first.fails(&["backup", "clean", "--management=127.0.0.1:1"]);
    assert!(code == 2 && said.contains("cannot confirm"), "{said}");
    let (code, said) = first.fails(&["backup", "list", &address, &format!("--rest={rest}")]);
    assert!(code == 2 && said.contains("different clusters"), "{said}");
    second.skep(&["backup", "verify", "1", &address]);
    let (code, said) = first.fails(&["restore", "--backupId=1", &address]);
    assert!(code == 2 && said.contains("restore cluster"), "{said}");
    assert_eq!(result(&first, "backup show 1")["state"], "COMPLETED");
    let tried = result(&first, "restore cluster --backupId=1 --dry-run");
    assert_eq!(tried["dryRun"], true);

    let cancel = ["instances", "cancel", "order", "--dry-run"];
    assert!(!text_of(&first.run(&cancel)).contains("different clusters"));
    // It may be another cluster, which is down.
    first.set("ZEEBE_ADDRESS", "127.0.0.1:1");
    let (code, said) = first.fails(&cancel);
    assert!(
        code == 4 && said.contains("does not tell its cluster"),
        "{said}"
    );
    first.skep(&["instances"]);
    first.set("ZEEBE_ADDRESS", second.variable("ZEEBE_ADDRESS"));
    for line in [&cancel[..], &["status"], &["restore", "undo", "--dry-run"]] {
        assert!(text_of(&first.run(line)).contains("different clusters"));
    }
    first.set("SKEP_MANAGEMENT", second.variable("SKEP_MANAGEMENT"));
    let own = first.variable("CAMUNDA_REST_ADDRESS").to_owned();
    first.set(
        "CAMUNDA_REST_ADDRESS",
        second.variable("CAMUNDA_REST_ADDRESS"),
    );
    let (code, said) = first.fails(&["backup", "delete", "1", "--store", "--dry-run"]);
    assert!(code == 2 && said.contains("has other backups"), "{said}");
    first.set("SKEP_ADDRESS", &own);
    assert!(text_of(&first.run(&cancel)).contains("different clusters"));
}

#[test]
fn a_store_is_not_taken_for_a_cluster_that_has_none() {
    let mut place = Place::without_store(1);
    let _broker = place.start();
    place.set("ZEEBE_BROKER_DATA_BACKUP_STORE", "FILESYSTEM");
    place.set("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH", ".");
    let (code, said) = place.fails(&["backup", "clean", "--dry-run"]);
    assert!(code == 2 && said.contains("cluster has none"), "{said}");
}

#[test]
fn exit_code_does_not_depend_on_a_reader_of_standard_error() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let user = user("SKEP_ADDRESS", "127.0.0.1:1");
    let status = user.command(SKEP).arg("instances").stderr(writer).status();
    assert_eq!(status.unwrap().code(), Some(4));
}

/// As behind a port-forward, where the numbers that a node tells belong to a local broker.
#[test]
fn port_of_another_cluster_is_not_used() {
    let (local, _broker) = cluster();
    local.take_backup(1);
    let port: u16 = local.variable("MANAGEMENT_SERVER_PORT").parse().unwrap();
    let ports = json!({
        "rest": {"port": 1, "tls": false},
        "management": {"port": port, "tls": false},
    });
    let body = json!({"api": "rest", "ports": ports, "node": "remote", "cluster": "remote"});
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            let (mut request, mut byte) = (Vec::new(), [0]);
            while !request.ends_with(b"\r\n\r\n") && socket.read_exact(&mut byte).is_ok() {
                request.push(byte[0]);
            }
            write!(socket, "HTTP/1.1 200 \r\nconnection: close\r\n\r\n{body}").unwrap();
        }
    });
    let (code, said) = local.fails(&["backup", "delete", "1", "--address", &address]);
    assert!(code == 4 && said.contains("with --management"), "{said}");
    let (code, said) = local.fails(&["backup", "delete", "1", "--address", "127.0.0.1:1"]);
    assert!(code == 4 && said.contains("cannot be reached"), "{said}");
    assert_eq!(result(&local, "backup show 1")["state"], "COMPLETED");
}

#[test]
fn dry_runs_change_nothing_and_results_are_json() {
    let (place, _broker) = cluster();
    let started = result(&place, "start order --count 2");
    let key = started["processInstanceKeys"][0].as_str().unwrap();
    await_active(&place, 2);
    place.take_backup(1);
    let tried = result(&place, "instances cancel order --dry-run");
    assert_eq!(tried["processInstanceKeys"].as_array().unwrap().len(), 2);
    assert_eq!(place.fails(&["instances", "delete", key, "--dry-run"]).0, 6);
    for line in [
        "processes delete order --version 1",
        "restore cluster --backupId 1",
    ] {
        assert_eq!(result(&place, &format!("{line} --dry-run"))["dryRun"], true);
    }
    assert_eq!(
        result(&place, "backup delete 1 --dry-run")["deleted"],
        false
    );
    let cancelled = result(&place, &format!("instances cancel {key}"));
    assert_eq!(cancelled["processInstanceKeys"], json!([key]));
    await_active(&place, 1);
    result(&place, &format!("instances delete {key} --dry-run"));
    assert!(place.skep(&["instances", "show", key]).contains(key));
    assert!(result(&place, "messages publish paid")["messageKey"].is_string());
    assert_eq!(result(&place, "backup delete 1")["deleted"], true);
}

#[test]
fn decisions_and_forms_are_listed() {
    let (place, _broker) = cluster();
    place.skep(&["init", "project"]);
    let deployed = result(&place, "deploy project/models");
    assert_eq!(deployed["definitions"].as_array().unwrap().len(), 5);
    eventually(|| {
        let said = place.skep(&["decisions"]) + &place.skep(&["forms", "list", "expense-claim"]);
        let is_listed = said.contains("expense-policy") && said.contains("expense-claim");
        (is_listed && !said.contains("expense-approval"))
            .then_some(())
            .ok_or(said)
    });
}

#[test]
fn dev_is_quiet_and_stops_if_its_rest_port_is_taken() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let taken = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let (code, said) = place.fails(&["dev"]);
    assert!(code == 3 && said.contains("--port"), "{said}");
    assert!(!place.data().exists());
    let mut broker = Running::spawn(place.command(SKEP).args(["dev", "--test", "--port", "0"]));
    assert!(broker.line("INFO").contains("the broker is running"));
    let export = broker.line("export SKEP_ADDRESS=");
    user("SKEP_ADDRESS", export.split_once('=').unwrap().1).skep(&["processes"]);
    drop(taken);
}

#[test]
fn file_of_another_broker_does_not_lead_to_the_default_cluster() {
    let mut place = Place::without_store(1);
    place.variables.clear();
    let (port, other) = (free_port(), free_port());
    std::fs::write(
        place.directory.path().join("b.yaml"),
        format!("management.server.port: {port}\nserver.port: {other}"),
    )
    .unwrap();
    for command in [
        "backup delete 1",
        "backup delete 2",
        "instances cancel order",
        "restore cluster --backupId=2",
    ] {
        let mut line = format!("{command} --dry-run");
        match command.ends_with('1') {
            true => line.push_str(" --config=b.yaml"),
            false => place.set("SKEP_CONFIG", "b.yaml"),
        }
        let port = if command.starts_with("instances") {
            other
        } else {
            port
        };
        let (code, said) = place.fails(&Vec::from_iter(line.split(' ')));
        assert!(
            code == 4 && said.contains(&format!("Add --address HOST:{port}")),
            "{said}"
        );
    }
}
