//! `skep import zeebe`, from generated data directories to instances that end in a real broker.

use std::path::Path;
use std::time::Instant;

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_zeebe_import::testkit::Zeebe;

use crate::common::restorable::{contents_below, files_below};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, request};

const USAGE: i32 = 2;
const REFUSED: i32 = 6;

/// A Zeebe with two partitions, and the keys of what is in it.
struct Source {
    zeebe: Zeebe,
    /// An instance on partition 1, and its activated job.
    working: i64,
    job: i64,
    /// An instance on partition 2 that waits for a message of partition 1.
    waiting: i64,
    /// An instance that lacks its job.
    broken: i64,
}

fn source() -> Source {
    let model = ProcessBuilder::new("order")
        .start()
        .service_task("ship", "ship");
    let model = model.message_catch("paid", "paid", "=key").end();
    let mut zeebe = Zeebe::new(5, 2);
    let process = zeebe.deploy("order", &model.xml());
    let [working, waiting, broken] = [1, 2, 2].map(|partition| zeebe.start(partition, process));
    zeebe.variables(working, r#"{"key":"a"}"#);
    let task = zeebe.enter(working, "SERVICE_TASK", "ship");
    let job = zeebe.job(task);
    zeebe.activate(job);
    let event = zeebe.enter(waiting, "INTERMEDIATE_CATCH_EVENT", "paid");
    zeebe.subscribe(event, "paid", "b", true);
    zeebe.enter(broken, "SERVICE_TASK", "ship");
    Source {
        zeebe,
        working: working.key,
        job,
        waiting: waiting.key,
        broken: broken.key,
    }
}

fn post(port: u16, path: &str, body: &Value) {
    let (status, answer) = request(port, "POST", &format!("/v2/{path}"), &body.to_string());
    assert!((200..300).contains(&status), "{path}: {answer}");
}

/// Waits until a search finds this many items; the index first reads the imported state.
fn await_found(port: u16, entity: &str, filter: &Value, count: u64) {
    let (path, body) = (format!("/v2/{entity}/search"), json!({ "filter": filter }));
    let begun = Instant::now();
    loop {
        let (_, answer) = request(port, "POST", &path, &body.to_string());
        let page: Value = serde_json::from_str(&answer).unwrap_or_default();
        if page["page"]["totalItems"] == count {
            return;
        }
        assert!(begun.elapsed() < TIMEOUT, "{entity} {filter}: {answer}");
        std::thread::sleep(PAUSE);
    }
}

fn await_instance(port: u16, key: i64, state: &str) {
    let filter = json!({ "processInstanceKey": key.to_string(), "state": state });
    await_found(port, "process-instances", &filter, 1);
}

/// Neither dry runs nor a refused import write to the store.
fn rehearse(place: &Place, directory: &str, broken: i64) {
    assert_eq!(
        place.fails(&["import", "zeebe", "--dry-run", "backups"]).0,
        USAGE
    );
    for arguments in [
        &["import", "zeebe", directory, "--dry-run"][..],
        &["import", "zeebe", directory],
    ] {
        let (code, said) = place.fails(arguments);
        assert_eq!(code, REFUSED, "{said}");
        assert!(
            said.contains("lacks its job") && said.contains(&broken.to_string()),
            "{said}"
        );
    }
    let said = place.skep(&["import", "zeebe", directory, "--dry-run", "--skip-refused"]);
    assert!(said.contains("nothing was written"), "{said}");
    let written = files_below(&place.directory.path().join("backups"));
    assert!(written.is_empty(), "{written:?}");
}

#[test]
fn imported_instances_are_found_and_end_by_their_old_keys() {
    let (mut place, source) = (Place::new(2), source());
    let port = place.serve_rest();
    let directories = source.zeebe.write(place.directory.path()).unwrap();
    let directory = directories[0].to_str().unwrap();
    let before = contents_below(Path::new(directory));
    rehearse(&place, directory, source.broken);

    let import = ["import", "zeebe", directory, "--skip-refused"];
    let said = place.skep(&import);
    let id = said
        .split_whitespace()
        .find(|word| word.starts_with("--backupId="));
    assert_eq!(place.fails(&import).0, REFUSED, "the store is in use");
    assert!(contents_below(Path::new(directory)) == before);

    place.skep(&["restore", id.unwrap()]);
    let broker = place.start();
    await_instance(port, source.working, "ACTIVE");
    await_instance(port, source.waiting, "ACTIVE");
    await_found(port, "process-instances", &json!({}), 2);
    await_found(
        port,
        "jobs",
        &json!({ "jobKey": source.job.to_string() }),
        1,
    );
    let of_working = json!({ "processInstanceKey": source.working.to_string() });
    await_found(port, "variables", &of_working, 1);

    post(port, &format!("jobs/{}/completion", source.job), &json!({}));
    for key in ["a", "b"] {
        let message = json!({ "name": "paid", "correlationKey": key, "timeToLive": 600_000 });
        post(port, "messages/publication", &message);
    }
    await_instance(port, source.working, "COMPLETED");
    await_instance(port, source.waiting, "COMPLETED");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn only_a_cluster_that_is_restored_from_an_import_gets_its_store() {
    const BASE_PATH: &str = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    let (mut place, source) = (Place::new(2), source());
    let directories = source.zeebe.write(place.directory.path()).unwrap();
    let broker = place.start();
    place.take_backup(1);
    broker.stop();
    let store = place.directory.path().join("cut-over");
    std::fs::create_dir(&store).unwrap();
    place.set(BASE_PATH, store.to_str().unwrap());
    let directory = directories[0].to_str().unwrap();
    place.skep(&["import", "zeebe", directory, "--skip-refused"]);

    let before = files_below(&store);
    let refusal = "the imported backup";
    Running::spawn_until(place.command(SKEP).arg("broker"), refusal).kill();
    assert_eq!(files_below(&store), before);

    place.lose_data();
    place.skep(&["restore"]);
    let _broker = place.start();
    place.insist(&["backup", "take", "--wait"]);
}
