//! The audit log, its export and the previews name who and what is concerned, with several tenants.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};

use crate::common::{Place, Running};
use crate::exporter::with_exporter;
use crate::identity_recovery::{User, secure};
use crate::sinks::control::exported_records;
use crate::sinks::servers::eventually;

const PAYOUT: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL"
    xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" targetNamespace="test">
  <process id="payout" isExecutable="true">
    <startEvent id="start"/>
    <sequenceFlow id="flow" sourceRef="start" targetRef="approve"/>
    <userTask id="approve"><extensionElements><zeebe:userTask/></extensionElements></userTask>
  </process>
</definitions>"#;

/// A broker with sign-in, on which the tenants `north` and `south` have two processes each.
fn with_tenants(mut place: Place) -> (Place, Running) {
    place.use_backup_defaults();
    secure(&mut place);
    std::fs::write(place.directory.path().join("payout.bpmn"), PAYOUT).unwrap();
    let broker = place.start();
    let root = User(&place, "root", "first");
    root.signs_in();
    for id in ["north", "south"] {
        root.does(&[
            &format!("identity tenant create {id}"),
            &format!("identity tenant assign {id} --user root"),
            &format!("deploy order.bpmn payout.bpmn --tenant {id}"),
        ]);
    }
    root.does(&["backup take 1 --wait"]);
    (place, broker)
}

#[test]
fn previews_count_by_tenant_and_process() {
    let (mut place, _broker) = with_tenants(Place::new(2));
    let root = User(&place, "root", "first");
    let started = [
        ("north", "order", 1),
        ("north", "payout", 2),
        ("south", "order", 3),
    ];
    for (tenant, process, count) in started {
        (0..count).for_each(|_| root.does(&[&format!("start {process} --tenant {tenant}")]));
    }
    let counts = |dropped: &Value| {
        let work = dropped["work"].as_array().unwrap().iter();
        let fields = ["tenantId", "processDefinitionId", "startedInstances"];
        Value::from_iter(work.map(|it| json!(fields.map(|field| &it[field]))))
    };
    let in_place = root.json("restore cluster --backupId=1 --dry-run");
    assert_eq!(counts(&in_place["plan"]["dropped"]), json!(started));

    let empty = place.directory.path().join("empty");
    place.set("ZEEBE_BROKER_DATA_DIRECTORY", empty.to_str().unwrap());
    eventually(|| {
        let told = place.run(&["restore", "offline", "--backupId=1", "--dry-run", "--json"]);
        let found = counts(&serde_json::from_slice::<Value>(&told.stdout).unwrap()["dropped"]);
        (found == json!(started))
            .then_some(())
            .ok_or(found.to_string())
    });
}

#[test]
fn exports_and_entries_name_the_actor_and_what_was_changed() {
    let (place, _broker) = with_tenants(with_exporter(Place::new(1)));
    let root = User(&place, "root", "first");
    root.does(&["start payout --tenant north"]);
    let tasks = root.asks("POST /v2/user-tasks/search", "{}");
    let task = tasks["items"][0]["userTaskKey"].as_str().unwrap();
    root.does(&[&format!(
        r#"tasks complete {task} --variables {{"amount":900}}"#
    )]);

    let (_, listed) = root.run("audit");
    let is_payout = |line: &&str| line.contains("COMPLETE USER_TASK");
    let entry = listed.lines().find(is_payout).expect(&listed);
    assert!(
        entry.contains("root") && entry.contains("amount"),
        "{entry}"
    );

    eventually(|| {
        let records = exported_records(&place);
        let of_type = |name: &'static str| records.iter().filter(move |it| it["valueType"] == name);
        let backup =
            of_type("AUDIT_ENTRY").find(|it| it["value"]["entry"]["action"] == "TAKE_BACKUP");
        let completion = of_type("USER_TASK").find(|it| it["intent"] == "COMPLETE");
        let (backup, completion) = backup.zip(completion).ok_or("not exported".to_owned())?;
        assert_eq!(backup["value"]["entry"]["actorId"], "root");
        assert_eq!(completion["authorizations"]["authorized_username"], "root");
        Ok(())
    });
}
