//! What `docs/guides/webhooks.md` promises, with real brokers.

use std::fs;
use std::process::Command;

use serde_json::Value;
use skep_bpmn::builder::ProcessBuilder;
use skep_tls::testkit::Authority;
use skep_tls::{Acceptor, Identity, Protocol};

use super::export_files;
use super::receiver::{ACCEPT, Mode, Receiver, SECRET};
use super::{Expected, await_error, await_reduced, configure};
use crate::common::cluster::await_ready;
use crate::common::orders::{create, deploy, fill};
use crate::common::{Place, Running, free_port, repository};
use crate::sinks::eventually;
use crate::standby::primary;

const OTHER_SECRET: &str = "whsec_YW5vdGhlciBzZWNyZXQgb2YgdGhlIHRlc3Rz";

fn raise_incident(place: &Place, process: &str) {
    let model = ProcessBuilder::new(process).start();
    let model = model.service_task("task", "=missing").xml();
    fs::write(place.directory.path().join("failing.bpmn"), model).unwrap();
    place.insist(&["deploy", "failing.bpmn"]);
    place.insist(&["start", process]);
}

#[test]
#[ignore = "needs Python with standardwebhooks, which ./test extended installs"]
fn receiver_of_the_webhook_guide_verifies_and_alerts() {
    let port = free_port().to_string();
    let guide = fs::read_to_string(repository().join("docs/guides/webhooks.md")).unwrap();
    let block = |language: &str| {
        let (_, rest) = guide.split_once(&format!("```{language} ")).unwrap();
        let (_file, rest) = rest.split_once('\n').unwrap();
        rest.split_once("```").unwrap().0.replace("8000", &port)
    };
    let mut python = Command::new(repository().join(".tools/webhook-venv/bin/python"));
    python.args(["-c", &block("python")]);
    let mut receiver = Running::spawn_until(python.env("WEBHOOK_SECRET", SECRET), "listening");

    let mut place = Place::without_store(1);
    let file = place.directory.path().join("alerts.yaml");
    fs::write(&file, block("yaml")).unwrap();
    place.set("SPRING_CONFIG_ADDITIONALLOCATION", file.to_str().unwrap());
    // As during a rotation, before the receiver has the new secret.
    place.set("WEBHOOK_SECRET", &format!("{OTHER_SECRET},{SECRET}"));
    let url = format!("http://127.0.0.1:{port}/");
    let args = [("URL", &*url), ("SECRET", OTHER_SECRET)];
    configure(&mut place, "forged", "WebhookExporter", &args);
    let _broker = place.start();
    await_error(&place, "forged", &["401", "Check secret"]);
    raise_incident(&place, "refund");
    assert!(receiver.line("incident in refund: ").contains("missing"));
}

#[test]
fn webhook_filters_splits_and_loses_nothing_on_errors() {
    let mut places = [Place::without_store(1)];
    let place = &mut places[0];
    let authority = Authority::new("receivers");
    let files = authority.sign(place.directory.path(), "receiver");
    let identity = Identity {
        certificate_chain: files.certificate,
        private_key: files.key,
        client_authorities: None,
    };
    let tls = Acceptor::open(&identity, Protocol::Http1).unwrap();
    let secure = Receiver::start(ACCEPT, Some(tls));
    let trusted = authority.file(place.directory.path(), "authority");
    let args = [
        ("CERTIFICATEPATH", trusted.to_str().unwrap()),
        ("HEADERS", "Authorization: Bearer hush\nX-Site: a:b"),
        ("RECORDTYPES", "EVENT"),
        ("VALUETYPES", "JOB,INCIDENT,MESSAGE"),
        ("INTENTS", "created"),
        ("PROCESSIDS", "refund,audit"),
    ];
    secure.configure(place, "filtered", &args);
    secure.configure(place, "untrusted", &[]);
    let [small, limited] = [Mode::Accept(20_000), ACCEPT].map(|it| Receiver::start(it, None));
    small.configure(place, "small", &[]);
    limited.configure(place, "limited", &[("MAXREQUESTSIZE", "20KB")]);
    let refusing = [302, 400, 410, 429].map(|status| {
        let (id, receiver) = (format!("s{status}"), Receiver::start(ACCEPT, None));
        receiver.configure(place, &id, &[]);
        (id, status, receiver)
    });
    export_files(place);

    let place = &places[0];
    let mut broker = place.start();
    deploy(place);
    let first = Expected::after_orders(&places, 1);
    for (_, status, receiver) in &refusing {
        first.await_in(|| receiver.records());
        receiver.set(Mode::Refuse(*status));
    }
    raise_incident(place, "other");
    fill(place, 1, 60_000);
    raise_incident(place, "refund");
    let expected = Expected::after_orders(&places, 10);
    for (id, status, receiver) in &refusing {
        await_error(place, id, &[&format!("answers {status}"), "127.0.0.1:"]);
        receiver.set(ACCEPT);
    }
    for (_, _, receiver) in &refusing {
        assert_eq!(expected.await_in(|| receiver.records()), 0);
    }
    for (id, receiver) in [("small", small), ("limited", limited)] {
        let reduced = expected.await_in(|| receiver.records());
        assert!(reduced > 0);
        await_reduced(place, id, reduced);
    }
    broker.line("was sent in a reduced form");

    await_error(place, "untrusted", &["certificatePath"]);
    let first = eventually(|| secure.records().pop().ok_or("no incident".to_owned()));
    assert_eq!(first["valueType"], "INCIDENT");
    assert_eq!(first["value"]["bpmnProcessId"], "refund");
    assert_eq!(secure.records(), Vec::<Value>::from([first]));
    assert_eq!(secure.header("authorization"), "Bearer hush");
    assert_eq!(secure.header("x-site"), "a:b");
}

#[test]
fn webhook_agrees_with_files_after_faults_and_growth() {
    let (mut site, receiver) = (primary(1, 1), Receiver::start(ACCEPT, None));
    export_files(&mut site.places[0]);
    receiver.configure(&mut site.places[0], "hook", &[]);
    let (mut brokers, place) = (site.start(), &site.places[0]);
    deploy(place);
    Expected::after_orders(&site.places, 2).await_in(|| receiver.records());

    receiver.set(Mode::LoseAnswer);
    create(place, 2);
    await_error(place, "hook", &["the webhook at"]);
    receiver.set(Mode::Refuse(503));
    create(place, 2);
    brokers.remove(0).kill();
    let _brokers = site.start();
    // The backlog is then only in the log archive.
    create(place, 2);
    place.insist(&["backup", "take", "--wait"]);
    create(place, 2);
    place.skep(&["restore", "cluster", "--backupId=latest", "--yes"]);
    await_ready(place);
    place.skep(&["cluster", "scale", "--partitions", "2", "--yes"]);
    let expected = Expected::after_orders(&site.places, 4);
    receiver.set(ACCEPT);
    assert_eq!(expected.await_in(|| receiver.records()), 0);
    assert!(matches!(expected.extent(), (_, 2, 2)));
}

#[test]
fn partition_that_was_added_after_earlier_restores_is_caught_up_from_the_archive() {
    let (receiver, mut site) = (Receiver::start(ACCEPT, None), primary(1, 1));
    export_files(&mut site.places[0]);
    receiver.configure(&mut site.places[0], "hook", &[]);
    let (_broker, place) = (site.start(), &site.places[0]);
    let restore = || {
        place.insist(&["backup", "take", "--wait"]);
        place.skep(&["restore", "cluster", "--backupId=latest", "--yes"]);
        await_ready(place);
    };
    deploy(place);
    for _ in 0..2 {
        create(place, 10);
        restore();
    }
    place.insist(&["cluster", "scale", "--partitions", "2", "--yes"]);
    Expected::after_orders(&site.places, 4).await_in(|| receiver.records());

    receiver.set(Mode::Refuse(503));
    Expected::after_orders(&site.places, 4);
    restore();
    let expected = Expected::after_orders(&site.places, 4);
    receiver.set(ACCEPT);
    assert_eq!(expected.await_in(|| receiver.records()), 0);
    assert_eq!((expected.extent().1, expected.extent().2), (2, 4));
}
