//! An operator takes a bad deployment back, and migrates its instances.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;

use crate::backed_up_index::post;
use crate::common::Place;
use crate::identity_recovery::{User, secure};
use crate::sinks::servers::eventually;

/// Deploys a process that decides, and then has a user task and a job.
fn deploy(place: &Place, job_type: &str, time: &str) {
    let process = ProcessBuilder::new("claim")
        .start()
        .element("businessRuleTask", "assess", "")
        .extension(r#"<zeebe:calledDecision decisionId="risk" resultVariable="risk" bindingType="deployment"/>"#)
        .parallel_gateway("fork")
        .element("userTask", "review", "")
        .extension(r#"<zeebe:userTask/><zeebe:formDefinition formId="sheet"/>"#)
        .move_to("fork")
        .service_task("settle", job_type)
        .timer_boundary("late", "settle", "timeDuration", time)
        .end();
    let decision = format!(
        r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="g" name="g" namespace="n">
<decision id="risk" name="Risk"><literalExpression><text>"{job_type}"</text></literalExpression></decision>
</definitions>"#
    );
    let form = json!({"id": "sheet", "type": "default", "components": []});
    for (name, content) in [
        ("claim.bpmn", process.xml()),
        ("risk.dmn", decision),
        ("sheet.form", form.to_string()),
    ] {
        std::fs::write(place.directory.path().join(name), content).unwrap();
    }
    place.skep(&["deploy", "claim.bpmn", "risk.dmn", "sheet.form"]);
}

fn json_of(place: &Place, line: &str) -> Value {
    let output = place.run(&Vec::from_iter(line.split(' ').chain(["--json"])));
    assert!(output.status.success(), "{line}: {output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn start(port: u16) -> Value {
    post(
        port,
        "process-instances",
        &json!({"processDefinitionId": "claim"}),
    )
}

fn await_jobs(port: u16, job_type: &str, count: u64) {
    eventually(|| {
        let filter = json!({"filter": {"type": job_type, "state": "CREATED"}});
        let found = post(port, "jobs/search", &filter);
        (found["page"]["totalItems"] == count)
            .then_some(())
            .ok_or(found.to_string())
    });
}

/// A good deployment, a bad one, and two instances of the bad one.
fn spoil(place: &Place, port: u16) {
    deploy(place, "pay", "P2D");
    deploy(place, "pya", "P3D");
    start(port);
    start(port);
    await_jobs(port, "pya", 2);
}

#[test]
fn an_undo_withdraws_everything_and_names_the_repairs() {
    let mut place = Place::without_store(2);
    let port = place.serve_rest();
    let _broker = place.start();
    spoil(&place, port);
    deploy(&place, "pya", "P3D");
    let listed = json_of(&place, "deployments");
    assert_eq!(listed.as_array().unwrap().len(), 2, "{listed}");
    assert!(listed[0]["deploymentTime"].is_string(), "{listed}");
    let key = listed[0]["deploymentKey"].as_str().unwrap();

    let told = place.skep(&["deployments", "undo", key, "--dry-run"]);
    for part in [
        "decision risk version 2: without it, version 1 is the latest",
        "bound to the deployment: assess",
        "Open tasks (2) keep form sheet version 2",
        "2 instances running on process claim version 2",
        "2 instances that evaluated decision risk version 2",
        "--before-element=assess --after 2",
    ] {
        assert!(told.contains(part), "{part}: {told}");
    }
    assert_eq!(place.fails(&["deployments", "undo", key]).0, 2);
    assert_eq!(json_of(&place, "deployments"), listed);

    let undone = json_of(&place, &format!("deployments undo {key} --yes"));
    assert_eq!(undone["deployment"]["isUndone"], true);
    assert_eq!(start(port)["processDefinitionVersion"], 1);
    let decision = json!({"decisionDefinitionId": "risk"});
    let result = post(port, "decision-definitions/evaluation", &decision);
    assert_eq!(result["decisionDefinitionVersion"], 1);
    assert_eq!(json_of(&place, &format!("deployments undo {key}")), undone);

    let migration = undone["touched"]["commands"][1].as_str().unwrap();
    let arguments = Vec::from_iter(migration.split(' ').skip(1).chain(["--yes"]));
    let told = place.skep(&arguments);
    assert!(told.contains("Renewed:\n  2 jobs of type pya"), "{told}");
    await_jobs(port, "pay", 3);
    let listed = json_of(&place, "deployments");
    assert_eq!(listed[0]["resources"], undone["deployment"]["resources"]);
    assert_eq!(listed[1]["isUndone"], false);
    let audit = place.skep(&["audit"]);
    assert_eq!(audit.matches("DELETE RESOURCE").count(), 3, "{audit}");
}

#[test]
fn a_migration_names_what_it_keeps_and_a_batch_renews_it() {
    let mut place = Place::without_store(2);
    let port = place.serve_rest();
    let _broker = place.start();
    spoil(&place, port);
    let told = place.skep(&["instances", "migrate", "claim", "--to-version=1", "--yes"]);
    for part in [
        "These keep their old definition",
        "2 jobs of type pya at settle: the target has type pay",
        "2 timers of late",
    ] {
        assert!(told.contains(part), "{part}: {told}");
    }

    let target = json_of(&place, "deployments")[1]["resources"][0]["resourceKey"].take();
    let same = |id| json!({"sourceElementId": id, "targetElementId": id});
    let mapping = ["review", "settle", "late"].map(same);
    let batch = json!({
        "filter": {"processDefinitionId": "claim"},
        "migrationPlan": {"targetProcessDefinitionKey": target, "mappingInstructions": mapping, "renew": true},
    });
    let preview = post(port, "process-instances/migration?dryRun=true", &batch);
    let outdated = &preview["sample"][0]["preview"]["waitsOutdated"];
    assert_eq!(outdated[0]["targetJobType"], "pay", "{preview}");
    post(port, "process-instances/migration", &batch);
    await_jobs(port, "pay", 2);
}

#[test]
fn an_undo_rewinds_an_instance_that_began_later_and_was_migrated() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let _broker = place.start();
    spoil(&place, port);
    let first = json!({"processDefinitionId": "claim", "processDefinitionVersion": 1});
    let started = post(port, "process-instances", &first);
    let instance = started["processInstanceKey"].as_str().unwrap();
    await_jobs(port, "pay", 1);
    place.skep(&["instances", "migrate", instance, "--to-version=2"]);
    let key = json_of(&place, "deployments")[0]["deploymentKey"].take();
    eventually(|| {
        let told = place.skep(&["deployments", "undo", key.as_str().unwrap(), "--dry-run"]);
        let rewind = format!("skep instances rewind {instance} --to ");
        told.contains(&rewind).then_some(()).ok_or(told)
    });
}

#[test]
fn an_undo_names_the_instances_that_were_migrated_away() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let _broker = place.start();
    let deploy = |job_type: &str| {
        let process = ProcessBuilder::new("claim").start();
        let process = process.service_task("check", "check");
        let xml = process.service_task("settle", job_type).xml();
        std::fs::write(place.directory.path().join("claim.bpmn"), xml).unwrap();
        place.skep(&["deploy", "claim.bpmn"]);
        start(port)["processInstanceKey"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let (visitor, native) = (deploy("pay"), deploy("pya"));
    await_jobs(port, "check", 2);
    place.skep(&["instances", "migrate", &visitor, "--to-version=2"]);
    place.skep(&["work", "check", "--max", "2"]);
    await_jobs(port, "pya", 2);
    let both = ["instances", "migrate", &visitor, &native];
    place.skep(&[&both[..], &["--to-version=1", "--yes"]].concat());
    let key = json_of(&place, "deployments")[0]["deploymentKey"].take();
    eventually(|| {
        let told = place.skep(&["deployments", "undo", key.as_str().unwrap(), "--dry-run"]);
        let parts = [
            "2 instances migrated away from process claim version 2",
            "keep the work that they did there",
            &format!("skep instances rewind {visitor} --to "),
        ];
        let is_right = parts.iter().all(|part| told.contains(part))
            && told.matches("instances rewind").count() == 1;
        is_right.then_some(()).ok_or(told)
    });
}

#[test]
fn a_cluster_at_level_5_names_the_level_that_a_repair_needs() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_CLUSTER_MAXFEATURELEVEL", "5");
    let port = place.serve_rest();
    let _broker = place.start();
    spoil(&place, port);
    for (line, subject) in [
        ("deployments", "Listing or undoing deployments"),
        ("instances rewind claim --before-job pya --yes", "A rewind"),
    ] {
        let (_, told) = place.fails(&Vec::from_iter(line.split(' ')));
        let expected = format!("{subject} requires feature level 6");
        assert!(told.contains(&expected), "{told}");
    }
}

#[test]
fn an_undo_prefers_the_version_with_the_same_tag() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let _broker = place.start();
    for (job_type, tag) in [("pay", "v"), ("pya", "v"), ("other", "w")] {
        let xml = ProcessBuilder::new("claim")
            .start()
            .service_task("settle", job_type)
            .xml();
        let tagged = format!(
            r#"<bpmn:extensionElements><zeebe:versionTag value="{tag}"/></bpmn:extensionElements><bpmn:startEvent"#
        );
        let file = place.directory.path().join("claim.bpmn");
        std::fs::write(file, xml.replacen("<bpmn:startEvent", &tagged, 1)).unwrap();
        place.skep(&["deploy", "claim.bpmn"]);
    }
    let second = json!({"processDefinitionId": "claim", "processDefinitionVersion": 2});
    post(port, "process-instances", &second);
    await_jobs(port, "pya", 1);
    let key = json_of(&place, "deployments")[1]["deploymentKey"].take();
    let told = place.skep(&["deployments", "undo", key.as_str().unwrap(), "--yes"]);
    assert!(told.contains("--to-version 1 --renew"), "{told}");
}

#[test]
fn a_deployment_is_listed_and_undone_in_its_own_tenant() {
    let mut place = Place::new(1);
    secure(&mut place);
    let _broker = place.start();
    let root = User(&place, "root", "first");
    root.signs_in();
    for id in ["north", "south"] {
        root.does(&[
            &format!("identity tenant create {id}"),
            &format!("identity tenant assign {id} --user root"),
            &format!("deploy order.bpmn --tenant {id}"),
        ]);
    }
    let north = root.json("deployments list --tenant north");
    assert_eq!(north.as_array().unwrap().len(), 1, "{north}");
    let undo = format!(
        "deployments undo {} --yes",
        north[0]["deploymentKey"].as_str().unwrap()
    );
    let (code, told) = root.run(&format!("{undo} --tenant south"));
    assert!(code == 5 && told.contains("tenant 'north'"), "{told}");
    let (code, told) = root.run(&undo);
    assert!(
        code == 0 && told.contains("no other version remains"),
        "{told}"
    );
    assert_ne!(root.run("start order --tenant north").0, 0);
    root.does(&["start order --tenant south"]);
}
