//! Erasures, version numbers and the audit log survive every kind of restore.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::backed_up_index::{complete, post};
use crate::common::cluster::{Cluster, await_ready};
use crate::common::restorable::backup_files;
use crate::common::{Place, Running, repository, request, text_of};
use crate::documents::upload;
use crate::identity_recovery::{User, secure};
use crate::restore_preview::await_archive;
use crate::sinks::servers::eventually;
use crate::standby::{await_active, launch, primary, standby_of, start_standby};

fn port_of(place: &Place) -> u16 {
    place.variable("SERVER_PORT").parse().unwrap()
}

/// Deploys a changed model, and returns its version.
fn deploy(place: &Place, change: &str) -> u64 {
    let model = std::fs::read_to_string(repository().join("examples/order.bpmn")).unwrap();
    let path = place.directory.path().join("order.bpmn");
    std::fs::write(&path, format!("{model}<!-- {change} -->")).unwrap();
    let told = place.insist(&["deploy", path.to_str().unwrap()]);
    let version = told.split_once("version ").unwrap().1.split(' ').next();
    version.unwrap().parse().unwrap()
}

fn start(port: u16) -> String {
    let started = post(
        port,
        "process-instances",
        &json!({"processDefinitionId": "order"}),
    );
    started["processInstanceKey"].as_str().unwrap().to_owned()
}

fn act(port: u16, instance: &str, action: &str) {
    post(
        port,
        &format!("process-instances/{instance}/{action}"),
        &json!({}),
    );
}

fn search(port: u16, entity: &str, filter: &Value) -> Vec<Value> {
    let query = json!({"filter": filter, "page": {"limit": 1_000}});
    serde_json::from_value(post(port, &format!("{entity}/search"), &query)["items"].take()).unwrap()
}

fn instances(port: u16) -> BTreeSet<String> {
    let all = search(port, "process-instances", &json!({})).into_iter();
    all.map(|it| it["processInstanceKey"].as_str().unwrap().to_owned())
        .collect()
}

/// The entries that `skep audit` lists with these options.
fn audit(place: &Place, options: &[&str]) -> Vec<Value> {
    let output = place.run(&[&["audit", "--json"], options].concat());
    serde_json::from_slice(&output.stdout).unwrap_or_default()
}

fn keys(entries: &[Value]) -> BTreeSet<&str> {
    entries
        .iter()
        .map(|it| it["auditLogKey"].as_str().unwrap())
        .collect()
}

/// What a cluster has before the restore point.
struct Customers {
    ended: String,
    running: String,
    kept: String,
}

impl Customers {
    fn create(place: &Place) -> Customers {
        let port = port_of(place);
        assert_eq!(deploy(place, "first"), 1);
        let ended = start(port);
        complete(port, 1);
        upload(port, "passport", "secret", || ());
        Customers {
            ended,
            running: start(port),
            kept: start(port),
        }
    }

    /// The work after the restore point. Returns the whole audit log.
    fn erase(&self, place: &Place) -> Vec<Value> {
        let port = port_of(place);
        act(port, &self.running, "cancellation");
        act(port, &self.running, "deletion");
        act(port, &self.ended, "deletion");
        assert_eq!(request(port, "DELETE", "/v2/documents/passport", "").0, 204);
        assert_eq!(deploy(place, "second"), 2);
        start(port);
        audit(place, &[])
    }

    /// Checks the first answers after a restore, without waiting for anything but readiness.
    fn assert_erased(&self, place: &Place, version: u64) {
        let port = port_of(place);
        await_ready(place);
        assert_eq!(instances(port), [self.kept.clone()].into());
        let wanted =
            json!({"type": "payment", "maxJobsToActivate": 10, "timeout": 1, "requestTimeout": -1});
        let jobs = post(port, "jobs/activation", &wanted)["jobs"].take();
        let mut owners = jobs
            .as_array()
            .unwrap()
            .iter()
            .map(|it| &it["processInstanceKey"]);
        assert!(owners.all(|key| *key == self.kept), "{jobs}");
        assert_eq!(request(port, "GET", "/v2/documents/passport", "").0, 404);
        assert_eq!(deploy(place, &format!("version {version}")), version);
    }

    fn assert_restored(&self, place: &Place) {
        let port = port_of(place);
        await_ready(place);
        let all = [&self.ended, &self.running, &self.kept];
        assert_eq!(instances(port), all.into_iter().cloned().collect());
        assert_eq!(request(port, "GET", "/v2/documents/passport", "").0, 200);
    }
}

/// Waits until the audit log has these entries, each once and unchanged apart from its mark.
fn await_entries(place: &Place, before: &[Value]) -> Vec<Value> {
    let unmarked = |entry: &Value| {
        let mut entry = entry.clone();
        entry["abandonedTimeline"].take();
        entry
    };
    let now = eventually(|| {
        let now = audit(place, &[]);
        let found = Vec::from_iter(now.iter().map(unmarked));
        match before.iter().find(|it| !found.contains(&unmarked(it))) {
            Some(missing) => Err(format!("the audit log lacks {missing}")),
            None => Ok(now),
        }
    });
    assert_eq!(keys(&now).len(), now.len(), "{now:#?}");
    now
}

/// Waits until `skep audit` lists exactly one entry with these options.
fn await_one(place: &Place, options: &[&str]) -> Value {
    eventually(|| match &audit(place, options)[..] {
        [entry] => Ok(entry.clone()),
        other => Err(format!("{options:?}: {other:?}")),
    })
}

fn single(partitions: u32) -> (Place, Running, Customers) {
    let mut place = Place::new(partitions);
    place.use_backup_defaults();
    place.serve_rest();
    let broker = place.start();
    // A base backup that came later would have the work after the restore point.
    await_archive(&place);
    let customers = Customers::create(&place);
    place.take_backup(1);
    (place, broker, customers)
}

#[test]
fn facts_survive_an_in_place_restore_and_its_undo() {
    let mut cluster = Cluster::new(3, 2, 3);
    for place in &mut cluster.places {
        place.use_backup_defaults();
        place.serve_rest();
    }
    let _brokers = cluster.start();
    let place = &cluster.places[0];
    let (customers, port) = (Customers::create(place), port_of(place));
    place.take_backup(1);
    let before = customers.erase(place);

    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    cluster.places.iter().for_each(await_ready);
    customers.assert_erased(place, 3);
    let after = await_entries(place, &before);
    let cancelled = audit(place, &["--instance", &customers.running]);
    let marks = cancelled
        .iter()
        .filter(|it| it["operationType"] == "CANCEL");
    let marks = marks.map(|it| json!([it["actorId"], it["abandonedTimeline"]]));
    assert_eq!(
        Value::from_iter(marks),
        json!([["restore", null], [null, 1]])
    );
    let restored = audit(place, &["--action", "RESTORED"]);
    assert_eq!(restored.len(), 1, "{after:#?}");
    assert_eq!(
        restored[0]["entityDescription"],
        "In-place restore to backup 1"
    );

    // The previous data has not seen this erasure.
    act(port, &customers.kept, "cancellation");
    act(port, &customers.kept, "deletion");
    let before = audit(place, &[]);
    place.skep(&["restore", "undo", "--yes"]);
    cluster.places.iter().for_each(await_ready);
    let left = instances(port);
    assert!(
        left.len() == 1 && !left.contains(&customers.kept),
        "{left:?}"
    );
    assert_eq!(deploy(place, "after the undo"), 4);
    await_entries(place, &before);
}

#[test]
fn facts_survive_repeated_offline_restores() {
    let (place, mut broker, customers) = single(2);
    let mut before = customers.erase(&place);
    for version in [3, 4] {
        assert_eq!(broker.stop(), Some(0));
        place.lose_data();
        place.skep(&["restore", "offline", "--backupId=1"]);
        broker = place.start();
        customers.assert_erased(&place, version);
        before = await_entries(&place, &before);
    }
    assert_eq!(audit(&place, &["--action", "RESTORED"]).len(), 2);
}

#[test]
fn facts_survive_a_restore_of_an_empty_cluster() {
    let (place, broker, customers) = single(1);
    let before = customers.erase(&place);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    let _broker = launch(&place);
    place.insist(&["restore", "cluster", "--backupId=1", "--yes"]);
    customers.assert_erased(&place, 3);
    await_entries(&place, &before);
}

#[test]
fn facts_survive_an_empty_start_in_between() {
    let (place, broker, customers) = single(1);
    let before = customers.erase(&place);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    let _broker = launch(&place);
    place.insist(&["cluster", "accept-empty", "--yes"]);
    assert_eq!(deploy(&place, "substitute"), 1);
    let substitute = start(port_of(&place));
    place.take_backup(2);
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    customers.assert_erased(&place, 3);
    await_entries(&place, &before);
    await_one(&place, &["--instance", &substitute]);
    await_one(&place, &["--action", "ACCEPT_EMPTY_START"]);

    // Keys may change, since both clusters began with the same ones.
    for _ in 0..2 {
        let started = start(port_of(&place));
        place.skep(&["restore", "undo", "--yes"]);
        await_ready(&place);
        for instance in [&started, &substitute, &customers.kept] {
            await_one(&place, &["--instance", instance]);
        }
    }
}

#[test]
fn audit_entries_survive_in_place_without_the_archive() {
    let mut place = Place::new(2);
    place.serve_rest();
    let _broker = place.start();
    let customers = Customers::create(&place);
    place.take_backup(1);
    let before = customers.erase(&place);
    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    customers.assert_erased(&place, 3);
    start(port_of(&place));
    let before = await_entries(&place, &before);
    place.skep(&["restore", "undo", "--yes"]);
    await_ready(&place);
    await_entries(&place, &before);
}

#[test]
fn audit_entries_survive_the_loss_of_their_partition() {
    let (place, broker, _) = single(1);
    let port = port_of(&place);
    place.insist(&["cluster", "scale", "--partitions", "2", "--yes"]);
    let added = eventually(|| {
        let key = start(port);
        let partition = skep_protocol::Key(key.parse().unwrap()).partition();
        (partition == 2).then(|| key.clone()).ok_or(key)
    });
    await_one(&place, &["--action", "SCALE"]);
    let before = audit(&place, &[]);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1", "--configured-layout"]);
    let _broker = place.start();
    let topology = request(port, "GET", "/v2/topology", "").1;
    assert!(topology.contains(r#""partitionsCount":1"#), "{topology}");

    let assert_found = || {
        await_entries(&place, &before);
        let entry = await_one(&place, &["--instance", &added]);
        let path = format!("/v2/audit-logs/{}", entry["auditLogKey"].as_str().unwrap());
        assert_eq!(request(port, "GET", &path, "").0, 200);
    };
    assert_found();
    place.insist(&["cluster", "scale", "--partitions", "2", "--yes"]);
    assert_found();
}

#[test]
fn a_partition_that_a_restore_adds_lacks_no_history() {
    let (place, broker, _) = single(1);
    place.insist(&["cluster", "scale", "--partitions", "3", "--yes"]);
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1"]);
    let broker = place.start();
    place.take_backup(2);
    let status = text_of(&place.run(&["status"]));
    assert!(!status.contains("HISTORY_"), "{status}");

    // Its archive does not begin at position 1, which is no gap.
    let started = [(); 6].map(|()| start(port_of(&place)));
    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    let told = place.skep(&["restore", "offline", "--backupId=1"]);
    assert!(!told.contains("damaged"), "{told}");
    let _broker = place.start();
    for instance in &started {
        await_one(&place, &["--instance", instance]);
    }
    assert!(audit(&place, &["--action", "MERGE_TIMELINE"]).is_empty());
}

#[test]
fn damaged_archive_is_reported_and_read_past() {
    let (place, broker, customers) = single(1);
    let lost = start(port_of(&place));
    assert_eq!(broker.stop(), Some(0));
    let damaged = backup_files(&place, "journal");
    let broker = place.start();
    let mut before = customers.erase(&place);
    before.retain(|entry| entry["processInstanceKey"] != lost && entry["action"].is_null());
    assert_eq!(broker.stop(), Some(0));
    for segment in damaged {
        std::fs::write(segment, "damaged").unwrap();
    }

    place.lose_data();
    let told = place.skep(&["restore", "offline", "--backupId=1"]);
    assert!(told.contains("has a gap or a damaged segment"), "{told}");
    let _broker = place.start();
    customers.assert_erased(&place, 3);
    await_one(&place, &["--action", "MERGE_TIMELINE"]);
    await_entries(&place, &before);
}

#[test]
fn damaged_archive_costs_no_audit_entry_in_place() {
    let (place, broker, customers) = single(1);
    let before = customers.erase(&place);
    assert_eq!(broker.stop(), Some(0));
    for segment in backup_files(&place, "journal") {
        std::fs::write(segment, "damaged").unwrap();
    }
    let mut broker = place.start();
    place.insist(&["restore", "cluster", "--backupId=1", "--yes"]);
    customers.assert_erased(&place, 3);
    broker.line("merged the audit entries of an abandoned timeline");
    await_entries(&place, &before);
    assert!(audit(&place, &["--action", "MERGE_TIMELINE"]).is_empty());
}

#[test]
fn facts_survive_in_a_later_backup_without_the_archive() {
    for is_manifest_damaged in [false, true] {
        let mut place = Place::new(1);
        place.serve_rest();
        let mut broker = place.start();
        let customers = Customers::create(&place);
        place.take_backup(1);
        let before = customers.erase(&place);
        place.take_backup(2);
        broker.line(SECOND_MANIFEST);
        broker.kill();
        if is_manifest_damaged {
            std::fs::write(&backup_files(&place, "2/manifest.json")[0], "damaged").unwrap();
        }
        place.lose_data();
        let told = place.skep(&["restore", "offline", "--backupId=1"]);
        assert!(!told.contains("erase again"), "{told}");
        let _broker = place.start();
        customers.assert_erased(&place, 3);
        await_entries(&place, &before);
    }
}

#[test]
fn facts_survive_the_damage_of_the_newest_backup() {
    for damaged_part in ["chunks", "partition-00001.json"] {
        let mut place = Place::new(2);
        place.serve_rest();
        let broker = place.start();
        let customers = Customers::create(&place);
        place.take_backup(1);
        let before = customers.erase(&place);
        place.take_backup(2);
        let intact = backup_files(&place, damaged_part);
        deploy(&place, "third");
        place.take_backup(3);
        broker.kill();
        let mut newest = backup_files(&place, damaged_part);
        newest.retain(|file| !intact.contains(file));
        assert!(!newest.is_empty());
        for file in newest {
            std::fs::write(file, "damaged").unwrap();
        }

        place.lose_data();
        let told = place.skep(&["restore", "offline", "--backupId=1"]);
        assert!(told.contains("erase again what has returned"), "{told}");
        let _broker = place.start();
        customers.assert_erased(&place, 3);
        await_entries(&place, &before);
    }
}

/// A backup is complete with the manifests of its partitions, and gets its own just afterwards.
const SECOND_MANIFEST: &str = "the backup of all partitions is complete backup=2";

#[test]
fn a_damaged_manifest_does_not_hide_later_facts_silently() {
    for manifest in ["2/manifest.json", "2/partition-00001.json"] {
        let mut place = Place::new(1);
        secure(&mut place);
        let mut broker = place.start();
        let root = User(&place, "root", "first");
        root.signs_in();
        root.does(&[
            "backup take 1 --wait",
            "identity tenant create north",
            "backup take 2 --wait",
        ]);
        broker.line(SECOND_MANIFEST);
        broker.kill();
        std::fs::write(&backup_files(&place, manifest)[0], "damaged").unwrap();
        place.lose_data();

        let restore = ["restore", "offline", "--backupId=1"];
        let (_, told) = place.fails(&restore);
        assert!(told.contains("--restore-identity"), "{told}");
        let told = place.skep(&[&restore[..], &["--restore-identity"]].concat());
        let has_lost = told.contains("erase again what has returned");
        assert_eq!(has_lost, manifest.contains("partition"), "{told}");
    }
}

#[test]
fn the_preview_of_an_empty_cluster_names_lost_facts() {
    let mut place = Place::new(1);
    place.unset("ZEEBE_BROKER_DATA_BACKUP_ONEMPTYSTART");
    let mut broker = place.start();
    place.take_backup(1);
    place.take_backup(2);
    broker.line(SECOND_MANIFEST);
    broker.kill();
    let manifests = backup_files(&place, "2/partition-00001.json");
    std::fs::write(&manifests[0], "damaged").unwrap();
    place.lose_data();
    let _broker = launch(&place);
    let preview = ["restore", "cluster", "--backupId=1", "--dry-run"];
    eventually(|| {
        let told = place.insist(&preview);
        told.contains("erase again what has returned")
            .then_some(())
            .ok_or(told)
    });
    let told = place.insist(&[&preview[..], &["--restore-identity"]].concat());
    assert!(told.contains("erase again what has returned"), "{told}");
}

#[test]
fn erased_data_returns_on_request_and_then_stays() {
    let (place, broker, customers) = single(1);
    let before = customers.erase(&place);
    place.skep(&[
        "restore",
        "cluster",
        "--backupId=1",
        "--restore-erased",
        "--yes",
    ]);
    customers.assert_restored(&place);
    // The pass that brings the entries also finds the erasures.
    await_entries(&place, &before);
    customers.assert_restored(&place);
    assert_eq!(deploy(&place, "third"), 3);

    assert_eq!(broker.stop(), Some(0));
    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1"]);
    let _broker = place.start();
    await_entries(&place, &before);
    customers.assert_restored(&place);
}

#[test]
fn erased_instance_is_restored_only_on_request() {
    let (place, _broker, customers) = single(1);
    customers.erase(&place);
    let restore = [
        "restore",
        "instances",
        &customers.running,
        "--at",
        "1",
        "--yes",
    ];
    let (_, told) = place.fails(&restore);
    assert!(told.contains("--restore-erased"), "{told}");
    let count = instances(port_of(&place)).len();
    place.skep(&[&restore[..], &["--restore-erased"]].concat());
    assert_eq!(instances(port_of(&place)).len(), count + 1);
}

/// Promotes a delayed standby to the time before the erasures.
fn promote_before_erasures(options: &[&str], check: impl FnOnce(&Customers, &Place)) {
    let mut old = primary(1, 2);
    let mut new = standby_of(&old, 1, 2);
    old.places[0].serve_rest();
    new.places[0].serve_rest();
    let broker = old.start().remove(0);
    let customers = Customers::create(&old.places[0]);
    old.places[0].insist(&["backup", "take", "--wait"]);
    start_standby(&new).remove(0).stop();
    let time = jiff::Timestamp::now().to_string();
    new.set("ZEEBE_BROKER_STANDBY_DELAY", "1h");
    let place = &new.places[0];
    let _standby = launch(place);
    let before = customers.erase(&old.places[0]);
    assert_eq!(broker.stop(), Some(0));

    place.insist(&[&["standby", "promote", "--yes", "--to", &time], options].concat());
    await_active(&new);
    check(&customers, place);
    await_entries(place, &before);
    // The standby had no log to write it to.
    eventually(|| {
        audit(place, &["--action", "PROMOTE"])
            .pop()
            .ok_or("no entry".to_owned())
    });
}

#[test]
fn facts_survive_a_promotion() {
    promote_before_erasures(&[], |customers, place| customers.assert_erased(place, 3));
}

#[test]
fn promotion_brings_erased_data_back_on_request() {
    promote_before_erasures(&["--restore-erased"], Customers::assert_restored);
}

#[test]
fn audit_names_operators_variables_and_failed_sign_ins() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    secure(&mut place);
    let _broker = place.start();
    let root = User(&place, "root", "first");
    root.signs_in();
    root.does(&["deploy order.bpmn --tenant <default>"]);
    let (_, started) = root.run("start order --tenant <default>");
    let key = started.split(' ').nth(2).unwrap();
    root.does(&[
        &format!("variables set {key} payout=900 iban=DE02"),
        "backup take 1 --wait",
        "identity tenant create north",
        "identity tenant assign north --user root",
        "backup take 2 --wait",
        "backup delete 2 --yes",
    ]);
    eventually(|| {
        let (_, told) = root.run("identity whoami");
        told.contains("north").then_some(()).ok_or(told)
    });
    let all = r#"{"filter": {"processDefinitionId": "order"}}"#;
    root.asks("POST /v2/process-instances/cancellation", all);
    root.does(&["restore cluster --backupId=1 --yes"]);
    root.signs_in();
    User(&place, "root", "guess").run("identity whoami");
    User(&place, "a-mistyped-password", "guess").run("identity whoami");

    let expected = [
        ("root", "UPDATE VARIABLE", "iban, payout"),
        ("root", "CREATE BATCH", "on timeline 1"),
        ("restore", "CREATE TENANT", "north"),
        ("root", "TAKE_BACKUP", "Backup 1"),
        ("root", "DELETE_BACKUP", "Backup 2"),
        ("root", "RESTORE ", "To backup 1"),
        ("root", "SIGN_IN", "from 127.0.0.1"),
        (" - ", "SIGN_IN", "from 127.0.0.1"),
    ];
    let listed = eventually(|| {
        let (_, listed) = root.run("audit");
        let is_listed = |(actor, action, details): &(&str, &str, &str)| {
            let mut lines = listed.lines();
            lines.any(|line| {
                [actor, action, details]
                    .iter()
                    .all(|it| line.contains(**it))
            })
        };
        expected
            .iter()
            .all(is_listed)
            .then(|| listed.clone())
            .ok_or(listed)
    });
    assert!(
        !listed.contains("DE02") && !listed.contains("mistyped"),
        "{listed}"
    );
}
