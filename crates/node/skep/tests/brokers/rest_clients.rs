//! Unmodified clients of today, which use the REST API: each spends a first day with a broker of
//! its own (tests/clients/README.md).

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use crate::common::{Place, repository, request, text_of};
use serde_json::{Value, json};

/// A file that `./test` installs.
fn tool(path: &str) -> String {
    let path = repository().join(".tools").join(path);
    assert!(path.exists(), "{} is installed by ./test", path.display());
    path.to_str().unwrap().to_owned()
}

fn spends_its_first_day(client: impl Fn(&Place, PathBuf) -> Command) {
    passes(Place::without_store(2), client);
}

fn works_in_two_tenants(client: impl Fn(&Place, PathBuf) -> Command) {
    let mut place = Place::without_store(2);
    crate::search_access::with_checks(&mut place);
    passes(place, client);
}

/// Runs all scenarios of a client; `client` gives the command for a copy of `tests/clients`.
fn passes(mut place: Place, client: impl Fn(&Place, PathBuf) -> Command) {
    place.serve_rest();
    // Each client has its own name for the address.
    let address = place.variable("CAMUNDA_REST_ADDRESS").to_owned();
    place.set("ZEEBE_REST_ADDRESS", &address);
    place.set("CAMUNDA_BASE_URL", &address);
    let programs = place.directory.path().join("clients");
    let copied = Command::new("cp")
        .arg("-r")
        .args([&repository().join("tests/clients"), &programs])
        .output()
        .unwrap();
    assert!(copied.status.success(), "{}", text_of(&copied));

    let broker = place.start();
    let output = client(&place, programs).output().unwrap();
    let text = text_of(&output);
    assert!(output.status.success(), "{}\n{text}", output.status);
    assert!(text.contains(" passed, 0 failed"), "{text}");
    assert_eq!(broker.stop(), Some(0));
}

pub fn java(place: &Place, programs: PathBuf, class: &str) -> Command {
    let classes = tool("rest-java/target/classes");
    let libraries = tool("rest-java/target/dependency");
    let mut command = place.command("java");
    command
        .args(["-cp", &format!("{classes}:{libraries}/*"), class])
        .arg(programs.join("models"));
    command
}

fn python(place: &Place, programs: PathBuf, program: &str) -> Command {
    let mut command = place.command(&tool("rest-venv/bin/python"));
    command.arg(programs.join(program));
    command
}

/// A program for Node, which finds its libraries beside itself.
pub fn node(place: &Place, programs: PathBuf, program: &str) -> Command {
    let libraries = programs.join("node_modules");
    // Whoever has tried a program by hand has such a link already.
    let _ = std::fs::remove_file(&libraries);
    symlink(tool("rest-node/node_modules"), libraries).unwrap();
    let mut command = place.command("node");
    command.arg(programs.join(program));
    command
}

#[test]
#[ignore = "needs camunda-client-java, which ./test extended installs"]
fn java_client_spends_its_first_day() {
    spends_its_first_day(|place, programs| java(place, programs, "JavaFirstDay"));
}

#[test]
#[ignore = "needs camunda-client-java, which ./test extended installs"]
fn java_client_works_in_two_tenants() {
    works_in_two_tenants(|place, programs| java(place, programs, "JavaTenants"));
}

#[test]
#[ignore = "needs the Java client of 8.5, which ./test extended installs"]
fn java_client_of_8_5_works_on_a_user_task() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let address = place.variable("CAMUNDA_REST_ADDRESS").to_owned();
    place.set("ZEEBE_REST_ADDRESS", &address);
    let broker = place.start();
    let process = repository().join("tests/clients/models/approval.bpmn");
    place.skep(&["deploy", process.to_str().unwrap()]);
    place.skep(&["start", "approval"]);
    let task = || {
        let (_, found) = request(port, "POST", "/v2/user-tasks/search", "");
        let mut found: Value = serde_json::from_str(&found).unwrap();
        found["items"][0].take()
    };
    let (classes, libraries) = (tool("java/target/classes"), tool("java/target/dependency"));
    let output = place
        .command("java")
        .args(["-cp", &format!("{classes}:{libraries}/*"), "UserTasks"])
        .arg(task()["userTaskKey"].as_str().unwrap())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text_of(&output));
    let done = task();
    assert_eq!(
        (&done["state"], &done["assignee"]),
        (&json!("COMPLETED"), &json!("wasp"))
    );
    assert_eq!(done["candidateGroups"], json!(["hive"]));
    assert_eq!(done["dueDate"], "2099-12-31T00:00:00.000Z");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test extended installs"]
fn python_client_spends_its_first_day() {
    spends_its_first_day(|place, programs| python(place, programs, "python_first_day.py"));
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test extended installs"]
fn python_client_works_in_two_tenants() {
    works_in_two_tenants(|place, programs| python(place, programs, "python_tenants.py"));
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test extended installs"]
fn strict_fields_are_those_of_the_python_client() {
    let programs = repository().join("tests/clients");
    let output = python(&Place::without_store(1), programs, "api_fields.py")
        .output()
        .unwrap();
    let listed = repository().join("crates/api/rest/src/standard_fields.txt");
    assert_eq!(
        String::from_utf8(output.stdout).unwrap(),
        std::fs::read_to_string(listed).unwrap()
    );
}

#[test]
#[ignore = "needs the Python client of MCP, which ./test extended installs"]
fn mcp_client_uses_every_tool_within_its_rights() {
    let mut place = Place::without_store(2);
    crate::search_access::with_checks(&mut place);
    place.set("CAMUNDA_MCP_ENABLED", "true");
    passes(place, |place, programs| {
        let mut command = place.command(&tool("mcp-venv/bin/python"));
        command.arg(programs.join("python_mcp.py"));
        command
    });
}

#[test]
#[ignore = "needs @camunda8/orchestration-cluster-api, which ./test extended installs"]
fn typescript_client_spends_its_first_day() {
    spends_its_first_day(|place, programs| node(place, programs, "typescript_first_day.mjs"));
}

#[test]
#[ignore = "needs @camunda8/orchestration-cluster-api, which ./test extended installs"]
fn typescript_client_works_in_two_tenants() {
    works_in_two_tenants(|place, programs| node(place, programs, "typescript_tenants.mjs"));
}

#[test]
#[ignore = "needs @camunda8/sdk, which ./test extended installs"]
fn node_sdk_spends_its_first_day_over_rest() {
    spends_its_first_day(|place, programs| node(place, programs, "sdk_first_day.mjs"));
}

#[test]
#[ignore = "needs c8ctl, which ./test extended installs"]
fn c8ctl_spends_its_first_day() {
    spends_its_first_day(|place, programs| {
        let mut command = node(place, programs, "c8ctl_first_day.mjs");
        let program = "rest-node/node_modules/@camunda8/cli/dist/index.js";
        command.env("C8CTL", tool(program));
        command
    });
}
