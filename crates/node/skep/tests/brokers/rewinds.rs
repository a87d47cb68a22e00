//! A faulty worker has corrupted orders, and an operator rewinds them.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;

use crate::backed_up_index::post;
use crate::common::cluster::{Cluster, await_ready};
use crate::common::{Place, Running, request};
use crate::identity_recovery::{User, secure};
use crate::restore_preview::await_archive;
use crate::sinks::servers::eventually;

const QUOTE: &str = include_str!("../../../../testing/histories/src/quote.bpmn");
const REWIND: [&str; 7] = [
    "instances",
    "rewind",
    "quote",
    "--before-job",
    "price-1",
    "--worker",
    "faulty",
];

fn archive_often(place: &mut Place) -> u16 {
    place.use_backup_defaults();
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "200ms");
    std::fs::write(place.directory.path().join("quote.bpmn"), QUOTE).unwrap();
    place.serve_rest()
}

fn begin(count: usize) -> (Place, u16, Running) {
    let mut place = Place::new(2);
    let port = archive_often(&mut place);
    let broker = place.start();
    start_quotes(&place, port, count);
    (place, port, broker)
}

fn start_quotes(place: &Place, port: u16, count: usize) {
    await_archive(place);
    place.skep(&["deploy", "quote.bpmn"]);
    for quote in 0..count {
        let variables = json!({"round": "1", "quote": format!("q{quote}"), "total": 1});
        post(
            port,
            "process-instances",
            &json!({"processDefinitionId": "quote", "variables": variables}),
        );
    }
}

/// Activates so many jobs.
fn jobs(port: u16, (job_type, worker): (&str, &str), count: usize) -> Vec<Value> {
    let mut found = Vec::new();
    while found.len() < count {
        let wanted = json!({"type": job_type, "worker": worker, "timeout": 600_000, "maxJobsToActivate": count - found.len(), "requestTimeout": 60_000});
        let answer = post(port, "jobs/activation", &wanted);
        assert_ne!(
            answer["jobs"],
            json!([]),
            "only {} jobs of {job_type}",
            found.len()
        );
        found.extend_from_slice(answer["jobs"].as_array().unwrap());
    }
    found
}

fn complete(port: u16, job: &Value, variables: &Value) -> u16 {
    let path = format!("/v2/jobs/{}/completion", job["jobKey"].as_str().unwrap());
    request(
        port,
        "POST",
        &path,
        &json!({"variables": variables}).to_string(),
    )
    .0
}

fn work(port: u16, who: (&str, &str), count: usize, variables: &Value) -> Vec<Value> {
    let done = jobs(port, who, count);
    assert!(done.iter().all(|job| complete(port, job, variables) == 204));
    done
}

/// The faulty worker prices so many quotes, and their customers accept.
fn corrupt(port: u16, count: usize) -> Vec<Value> {
    let done = work(
        port,
        ("price-1", "faulty"),
        count,
        &json!({"total": -1, "rebate": 9}),
    );
    for job in &done {
        let message = json!({"name": "accepted", "correlationKey": job["variables"]["quote"], "timeToLive": 60_000});
        post(port, "messages/publication", &message);
    }
    done
}

fn search(port: u16, entity: &str, filter: &Value) -> Vec<Value> {
    let query = json!({"filter": filter, "page": {"limit": 1_000}});
    post(port, &format!("{entity}/search"), &query)["items"]
        .as_array()
        .unwrap()
        .clone()
}

fn await_base_backup(root: &User) {
    eventually(|| {
        let (_, listed) = root.run("backup list");
        listed
            .contains("has everything")
            .then_some(())
            .ok_or(listed)
    });
}

fn assert_has(told: &str, parts: &[&str]) {
    for part in parts {
        assert!(told.contains(part), "no '{part}' in:\n{told}");
    }
}

fn assert_billed_rightly(port: u16, count: usize) {
    work(port, ("price-1", "sound"), count, &json!({}));
    for job in work(port, ("bill-1", "biller"), count, &json!({})) {
        let variables = &job["variables"];
        assert!(
            variables["total"] == 1 && variables.get("rebate").is_none(),
            "{job}"
        );
    }
}

#[test]
fn the_instances_of_a_faulty_worker_are_rewound_once_and_no_others() {
    let (place, port, _broker) = begin(7);
    let corrupted = corrupt(port, 5);
    let sound = work(port, ("price-1", "sound"), 1, &json!({}));
    let abandoned = jobs(port, ("bill-1", "biller"), 5);
    for job in &abandoned[..2] {
        assert_eq!(complete(port, job, &json!({})), 204);
    }
    let held = jobs(port, ("price-1", "faulty"), 1);
    let told = place.skep(&[&REWIND[..], &["--dry-run"]].concat());
    assert_has(
        &told,
        &[
            "5 instances can be rewound: 3 running, and 2 ended",
            "Jobs that are repeated: 5 price-1, 2 bill-1",
            "Messages that are delivered again: 5 accepted",
            "Warning for 1 instance: the worker still has its job",
        ],
    );
    assert!(search(port, "batch-operations", &json!({})).is_empty());

    let command = [&REWIND[..], &["--yes", "--reason", "wrong prices"]].concat();
    assert_has(&place.skep(&command), &["Rewound 5 instances"]);
    assert_has(&place.skep(&command), &["Nothing to rewind"]);
    assert_eq!(complete(port, &abandoned[4], &json!({})), 404);
    assert!(
        search(
            port,
            "variables",
            &json!({"name": "rebate", "processInstanceKey": abandoned[4]["processInstanceKey"]})
        )
        .is_empty()
    );
    let marked = |state: &str| search(port, "jobs", &json!({"rewindState": state})).len();
    assert_eq!(
        (marked("REPLACED"), marked("ABANDONED")),
        (corrupted.len(), abandoned.len())
    );
    let former = &abandoned[0]["processInstanceKey"];
    let successor = search(
        port,
        "process-instances",
        &json!({"formerProcessInstanceKey": former}),
    )
    .remove(0);
    let ended = search(
        port,
        "process-instances",
        &json!({"processInstanceKey": former}),
    )
    .remove(0);
    assert_eq!(
        ended["successorProcessInstanceKey"],
        successor["processInstanceKey"]
    );
    let open = search(
        port,
        "jobs",
        &json!({"processInstanceKey": successor["processInstanceKey"]}),
    );
    assert_eq!(
        open[0]["customHeaders"]["io.skep:originalInstanceKey"],
        *former
    );
    let entries = search(port, "audit-logs", &json!({"operationType": "MODIFY"}));
    let has_reason = |it: &Value| {
        it["entityDescription"]
            .as_str()
            .unwrap()
            .ends_with(": wrong prices")
            && it["batchOperationKey"].is_string()
    };
    assert!(
        entries.len() == 5 && entries.iter().all(has_reason),
        "{entries:?}"
    );

    assert_billed_rightly(port, 5);
    assert_eq!(complete(port, &held[0], &json!({})), 204);
    let untouched = json!({"processInstanceKey": sound[0]["processInstanceKey"]});
    assert_eq!(search(port, "element-instances", &untouched).len(), 3);
    // Without a worker's name, the sound work is a cause too.
    let told = place.skep(&[
        "instances",
        "rewind",
        "quote",
        "--before-element",
        "bill",
        "--yes",
    ]);
    assert_has(
        &told,
        &["Rewound 5 instances", "Jobs that are repeated: 5 bill-1"],
    );
    let told = place.skep(&[
        "instances",
        "rewind",
        "quote",
        "--before-element",
        "bill",
        "--yes",
    ]);
    assert_has(&told, &["Skipped: 5 instances", "add --again"]);
}

#[test]
fn an_instance_returns_to_a_time_and_an_earlier_point_reaches_its_successor() {
    let (place, port, _broker) = begin(1);
    let first = corrupt(port, 1).remove(0);
    let bill = work(port, ("bill-1", "biller"), 1, &json!({})).remove(0);
    let created =
        search(port, "jobs", &json!({"jobKey": bill["jobKey"]})).remove(0)["creationTime"].take();
    let key = first["processInstanceKey"].as_str().unwrap();
    let told = place.skep(&[
        "instances",
        "rewind",
        key,
        "--to",
        created.as_str().unwrap(),
        "--yes",
    ]);
    assert_has(
        &told,
        &["Rewound 1 instance", "Jobs that are repeated: 1 bill-1"],
    );
    let again = jobs(port, ("bill-1", "biller"), 1).remove(0);
    assert_eq!(again["variables"]["total"], -1);

    let successor = again["processInstanceKey"].as_str().unwrap();
    let told = place.skep(&[
        "instances",
        "rewind",
        successor,
        "--before-job",
        "price-1",
        "--yes",
    ]);
    assert_has(&told, &["1 running", "Rewound 1 instance"]);
    assert_eq!(search(port, "process-instances", &json!({})).len(), 2);
    assert_billed_rightly(port, 1);
}

/// The present, after the last change and before the next one.
fn now() -> String {
    let time = jiff::Timestamp::now().as_millisecond() + 1;
    while jiff::Timestamp::now().as_millisecond() <= time {
        std::thread::yield_now();
    }
    jiff::Timestamp::from_millisecond(time).unwrap().to_string()
}

#[test]
fn a_rewind_that_is_taken_back_reinstates_the_path() {
    let (place, port, _broker) = begin(1);
    corrupt(port, 1);
    jobs(port, ("bill-1", "biller"), 1);
    let (before, command) = (now(), [&REWIND[..], &["--yes"]].concat());
    assert_has(&place.skep(&command), &["Rewound 1 instance"]);
    place.skep(&["instances", "rewind", "quote", "--to", &before, "--yes"]);
    let in_force = json!({"state": "COMPLETED", "rewindState": {"$exists": false}});
    assert_eq!(search(port, "jobs", &in_force).len(), 1);
    assert_has(&place.skep(&command), &["add --again"]);
    let command = [&command[..], &["--again"]].concat();
    assert_has(&place.skep(&command), &["Rewound 1 instance"]);
    assert_billed_rightly(port, 1);
}

#[test]
fn a_change_without_a_step_is_rewound() {
    let (place, port, _broker) = begin(1);
    let before = now();
    let second = QUOTE.replace("targetNamespace", "name=\"second\" targetNamespace");
    std::fs::write(place.directory.path().join("quote.bpmn"), second).unwrap();
    place.skep(&["deploy", "quote.bpmn"]);
    place.skep(&["instances", "migrate", "quote", "--to-version=2", "--yes"]);
    let told = place.skep(&["instances", "rewind", "quote", "--to", &before, "--yes"]);
    assert_has(&told, &["its migration is undone", "Rewound 1 instance"]);

    // The undo of the deployment names the time of each instance's own migration.
    work(port, ("price-1", "sound"), 1, &json!({}));
    let third = QUOTE.replace("targetNamespace", "name=\"third\" targetNamespace");
    std::fs::write(place.directory.path().join("quote.bpmn"), third).unwrap();
    place.skep(&["deploy", "quote.bpmn"]);
    let quote = json!({"name": "accepted", "correlationKey": "q0", "timeToLive": 60_000});
    post(port, "messages/publication", &quote);
    jobs(port, ("bill-1", "biller"), 1);
    now();
    place.skep(&["instances", "migrate", "quote", "--to-version=3", "--yes"]);
    let listed = place.skep(&["deployments"]);
    let newest = listed.lines().nth(1).unwrap().split(' ').next().unwrap();
    let told = place.skep(&["deployments", "undo", newest, "--yes"]);
    let command = told
        .lines()
        .find(|it| it.contains("instances rewind"))
        .unwrap();
    let arguments = command.split_whitespace().skip(1).chain(["--yes"]);
    let told = place.skep(&Vec::from_iter(arguments));
    assert!(
        told.contains("Rewound 1 instance") && !told.contains("delivered again"),
        "{told}"
    );
    let running = search(port, "process-instances", &json!({})).remove(0);
    assert_eq!(running["processDefinitionVersion"], 1);
}

fn write_caller(place: &Place, called: &str) {
    let caller = ProcessBuilder::new("caller")
        .start()
        .element("callActivity", "call", "")
        .extension(&format!(r#"<zeebe:calledElement processId="{called}"/>"#))
        .service_task("file", "file");
    std::fs::write(place.directory.path().join("caller.bpmn"), caller.xml()).unwrap();
}

#[test]
fn a_rewind_needs_the_permission_on_each_called_process() {
    let mut place = Place::new(1);
    archive_often(&mut place);
    secure(&mut place);
    write_caller(&place, "order");
    let _broker = place.start();
    let (root, ann) = (
        User(&place, "root", "first"),
        User(&place, "ann", "her-password"),
    );
    root.signs_in();
    await_base_backup(&root);
    let grant = |what: &str| format!("identity authorization create --user ann --type {what}");
    let on = |process: &str| {
        grant(&format!(
            "PROCESS_DEFINITION --resource {process} --permission READ_PROCESS_DEFINITION,READ_PROCESS_INSTANCE,MODIFY_PROCESS_INSTANCE"
        ))
    };
    root.does(&[
        "deploy order.bpmn caller.bpmn",
        "start caller",
        "work payment --max 1",
        "identity user create ann < her-password",
        "identity tenant assign <default> --user ann",
        &grant(
            "BATCH --resource * --permission READ,CREATE_BATCH_OPERATION_MODIFY_PROCESS_INSTANCE",
        ),
        &on("caller"),
    ]);
    let command = "instances rewind caller --before-job payment --yes";
    let (code, told) = ann.run(command);
    assert!(code == 6 && !told.contains("collect-money"), "{told}");
    assert_has(&told, &["or on one that it calls"]);
    root.does(&[&on("order")]);
    assert_eq!(ann.json(command)["rewoundCount"], 1);
}

#[test]
fn a_called_instance_that_has_ended_is_linked_and_keeps_its_identity() {
    let (place, port, _broker) = begin(0);
    write_caller(&place, "quote");
    place.skep(&["deploy", "caller.bpmn"]);
    let variables = r#"{"round": "1", "quote": "q", "total": 1}"#;
    place.skep(&["start", "caller", "--variables", variables]);
    let first = corrupt(port, 1).remove(0)["processInstanceKey"].take();
    work(port, ("bill-1", "biller"), 1, &json!({}));
    place.skep(&[&REWIND[..], &["--yes"]].concat());
    let again = jobs(port, ("price-1", "sound"), 1).remove(0);
    assert_eq!(again["customHeaders"]["io.skep:originalInstanceKey"], first);
    let filter = json!({"formerProcessInstanceKey": first});
    let successor = search(port, "process-instances", &filter).remove(0);
    assert_eq!(successor["processInstanceKey"], again["processInstanceKey"]);
}

#[test]
fn a_rewind_outlasts_a_failover_and_reaches_back_across_a_restore() {
    let mut cluster = Cluster::new(3, 2, 3);
    let ports = Vec::from_iter(cluster.places.iter_mut().map(archive_often));
    let (mut brokers, place, port) = (cluster.start(), &cluster.places[1], ports[1]);
    start_quotes(place, port, 40);
    corrupt(port, 20);
    place.take_backup(1);
    post(
        port,
        "process-instances",
        &json!({"processDefinitionId": "quote", "variables": {"round": "abandoned"}}),
    );
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    cluster.places.iter().for_each(await_ready);
    corrupt(port, 20);

    let request = json!({"filter": {"processDefinitionId": "quote"}, "beforeJob": "price-1"});
    let key = post(port, "process-instances/rewind", &request)["batchOperationKey"].take();
    brokers.remove(0).kill();
    eventually(|| {
        let path = format!("/v2/batch-operations/{}", key.as_str().unwrap());
        let (_, answer) = crate::common::request(port, "GET", &path, "");
        answer
            .contains(r#""state":"COMPLETED""#)
            .then_some(())
            .ok_or(answer)
    });
    let items = search(port, "batch-operation-items", &json!({}));
    assert!(
        items.len() == 40 && items.iter().all(|it| it["state"] == "COMPLETED"),
        "{items:?}"
    );
    assert_billed_rightly(port, 40);
}

#[test]
fn a_rewind_without_the_continuous_backup_or_before_it_is_refused() {
    let mut place = Place::new(1);
    let port = archive_often(&mut place);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "false");
    let broker = place.start();
    place.skep(&["deploy", "quote.bpmn"]);
    place.skep(&[
        "start",
        "quote",
        "--variables",
        r#"{"round": "1", "quote": "q"}"#,
    ]);
    corrupt(port, 1);
    let command = [&REWIND[..], &["--yes"]].concat();
    assert_has(&place.fails(&command).1, &["continuous backup"]);
    for (body, reason) in [
        (json!({"beforeJob": "price-1"}), "continuous backup"),
        (json!({}), "exactly one"),
        (
            json!({"beforeJob": "price-1", "workerName": "faulty"}),
            "'workerName' is unknown",
        ),
        (
            json!({"beforeElement": "price", "worker": "faulty"}),
            "only with 'beforeJob'",
        ),
        (json!({"to": "2999-01-01T00:00:00Z"}), "in the past"),
    ] {
        let mut body = body;
        body["filter"] = json!({"processDefinitionId": "quote"});
        let (status, answer) = request(
            port,
            "POST",
            "/v2/process-instances/rewind",
            &body.to_string(),
        );
        assert!(status == 400 && answer.contains(reason), "{body}: {answer}");
    }
    assert_eq!(broker.stop(), Some(0));

    place.use_backup_defaults();
    let _broker = place.start();
    await_archive(&place);
    let (code, told) = place.fails(&command);
    assert!(
        code == 6 && told.contains("where the continuous backup begins"),
        "{told}"
    );
}

#[test]
fn the_operator_of_a_tenant_rewinds_only_there() {
    let mut place = Place::new(1);
    archive_often(&mut place);
    secure(&mut place);
    let _broker = place.start();
    let (root, ann) = (
        User(&place, "root", "first"),
        User(&place, "ann", "her-password"),
    );
    root.signs_in();
    await_base_backup(&root);
    for id in ["north", "south"] {
        root.does(&[
            &format!("identity tenant create {id}"),
            &format!("identity tenant assign {id} --user root"),
            &format!("deploy order.bpmn --tenant {id}"),
            &format!("start order --tenant {id}"),
            &format!("work payment --max 1 --tenant {id}"),
        ]);
    }
    let grant =
        |what: &str| format!("identity authorization create --user ann --resource * --type {what}");
    root.does(&[
        "identity user create ann < her-password",
        "identity tenant assign north --user ann",
        &grant("PROCESS_DEFINITION --permission READ_PROCESS_DEFINITION,READ_PROCESS_INSTANCE"),
        &grant("BATCH --permission READ,CREATE_BATCH_OPERATION_MODIFY_PROCESS_INSTANCE"),
    ]);
    let command = "instances rewind order --before-job payment --yes";
    assert_has(&ann.run(command).1, &["MODIFY_PROCESS_INSTANCE"]);
    root.does(&[&grant(
        "PROCESS_DEFINITION --permission MODIFY_PROCESS_INSTANCE",
    )]);
    assert_ne!(ann.run(&format!("{command} --tenant south")).0, 0);
    assert_eq!(ann.json(command)["rewoundCount"], 1);
    let entries = root.asks(
        "POST /v2/audit-logs/search",
        r#"{"filter": {"operationType": "MODIFY"}}"#,
    );
    let entries = Value::from_iter(
        entries["items"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| json!([it["actorId"], it["tenantId"]])),
    );
    assert_eq!(entries, json!([["ann", "north"]]));
    assert_eq!(
        root.json(&format!("{command} --tenant south"))["rewoundCount"],
        1
    );
}

#[test]
fn a_new_message_follows_a_held_one_and_an_unused_one_is_audited() {
    let (place, port, _broker) = begin(0);
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .service_task("price", "price")
        .exclusive_gateway("choice")
        .condition("=repaired = true")
        .end()
        .move_to("choice")
        .default_flow()
        .message_catch("approval", "approved", "=id")
        .move_to("fork")
        .message_catch("first", "paid", "=id")
        .message_catch("second", "paid", "=id")
        .service_task("ship", "ship");
    std::fs::write(place.directory.path().join("p.bpmn"), process.xml()).unwrap();
    place.skep(&["deploy", "p.bpmn"]);
    // Some are on the partition of their messages, and some are not.
    let ids = || (0..12).map(|it| format!("k{}", it * it));
    for id in ids() {
        let start = json!({"processDefinitionId": "p", "variables": {"id": id}});
        post(port, "process-instances", &start);
    }
    work(port, ("price", "faulty"), 12, &json!({}));
    let await_subscriptions = |state: &str, count: usize| {
        eventually(|| {
            let filter = json!({"messageSubscriptionState": state});
            let found = search(port, "message-subscriptions", &filter).len();
            (found == count).then_some(()).ok_or(format!("{found}"))
        });
    };
    for (id, name) in ids().flat_map(|id| [(id.clone(), "paid"), (id, "approved")]) {
        let message = json!({"name": name, "correlationKey": id, "timeToLive": 60_000});
        post(port, "messages/publication", &message);
    }
    await_subscriptions("CORRELATED", 24);
    place.skep(&["instances", "rewind", "p", "--before-job", "price", "--yes"]);
    await_subscriptions("CREATED", 12);
    for (id, how) in ids().zip(["publication", "publication", "correlation"].iter().cycle()) {
        let message = json!({"name": "paid", "correlationKey": id});
        post(port, &format!("messages/{how}"), &message);
    }
    work(port, ("ship", "shipper"), 12, &json!({}));
    work(port, ("price", "sound"), 12, &json!({"repaired": true}));
    eventually(|| {
        let told = place.skep(&["audit", "--action", "REDELIVER_MESSAGES"]);
        let entries = told.matches("Ended without these messages: 1 approved");
        (entries.count() == 12).then_some(()).ok_or(told)
    });
}

#[test]
fn an_element_that_a_migration_has_renamed_is_found_by_its_first_id() {
    let (place, port, _broker) = begin(0);
    let deploy = |id: &str| {
        let process = ProcessBuilder::new("order").start();
        let process = process.service_task(id, "pay");
        let process = process.multi_instance(true, r#"inputCollection="=[1]""#);
        let process = process.service_task("ship", "ship");
        std::fs::write(place.directory.path().join("order.bpmn"), process.xml()).unwrap();
        place.skep(&["deploy", "order.bpmn"]);
    };
    deploy("pay");
    let order = json!({"processDefinitionId": "order"});
    let started = post(port, "process-instances", &order);
    let instance = started["processInstanceKey"].as_str().unwrap();
    deploy("collect");
    let job = jobs(port, ("pay", "faulty"), 1).remove(0);
    let migration = ["--to-version=2", "--map=pay=collect"];
    place.skep(&[&["instances", "migrate", instance], &migration[..]].concat());
    assert_eq!(complete(port, &job, &json!({})), 204);
    let preview = |id| {
        let rewind = ["instances", "rewind", "order", "--dry-run"];
        place.skep(&[&rewind[..], &["--before-element", id]].concat())
    };
    let found = ["1 instance can be rewound", "repeated: 1 pay"];
    assert_has(&preview("pay"), &found);
    let named = ["1 instance: it has activated that", "Nothing to rewind"];
    assert_has(&preview("collect"), &named);
}
